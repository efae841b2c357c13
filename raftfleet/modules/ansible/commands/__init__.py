"""Shared code of the `command`, `shell` and `script` modules, including `async` support."""
