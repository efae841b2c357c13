"""Prints warnings and other messages for the user to standard error.

These messages are not recorded in the run's journal. Control characters are escaped, because the
text can come from hosts.
"""

from __future__ import annotations

import logging
import sys

from raftfleet.redaction import escape_controls, mask_concealed
from raftfleet.suggestions import runnable

__all__ = ["say", "warn"]

_log = logging.getLogger(__name__)


def say(text: str) -> None:
    """Write a line to standard error."""
    sys.stderr.write(f"{escape_controls(mask_concealed(text))}\n")
    sys.stderr.flush()


def warn(text: str) -> None:
    """Print a warning to standard error."""
    _log.warning("%s", text)
    say(f"warning: {runnable(text, sys.argv)}")
