"""Prints messages that are not journal events to standard error."""

from __future__ import annotations

import sys

__all__ = ["say", "warn"]


def say(text: str) -> None:
    """Write a line to standard error."""
    sys.stderr.write(f"{text}\n")
    sys.stderr.flush()


def warn(text: str) -> None:
    """Print a warning to standard error."""
    say(f"warning: {text}")
