"""Decides which results of live tests are still valid after a change. See docs/contributing.md."""
