"""Helpers for the `unarchive` module: reading, filtering and extracting archives."""
