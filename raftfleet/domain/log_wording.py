"""Classifies log messages by their wording, in the same way for every product.

The result only selects and ranks the lines that a failed drill quotes. It never affects a verdict.
"""

from __future__ import annotations

import re
from typing import Final

__all__ = [
    "describes_error",
    "is_exit_notice",
    "names_root_cause",
    "reports_delay",
    "reports_discarded_data",
    "reports_failure",
    "reports_lost_connection",
]

# The patterns match text in lower case, because `re.IGNORECASE` is several times slower.
_ROOT_CAUSE: Final = re.compile(
    r"noauth|wrongpass|noperm|unauthori[sz]ed|auth\w* (?:failed|failure|required|violation|error)"
    r"|(?:access|permission) denied|not permitted|x509|(?:bad|expired|unknown) certificate"
    r"|no space|read-only file system|input/output error|no such file|too many open files"
    r"|out ?of ?memory|address already in use|corrupt|mismatch|\bpanic|(?<!\.)assertion"
)
_NO_FAILURE: Final = re.compile(r"\b(?:0|no) (?:\w+ )?(?:failed|failures?|errors?)\b")
_FAILURE: Final = re.compile(
    r"\b(?:error|fail(?:ed|ure|s)?|fatal|cannot|can't|could not|unable to|abort(?:ed|ing)"
    r"|unexpected|invalid|refused|denied)\b"
)
_LOST_CONNECTION: Final = re.compile(
    r"connection (?:\w+ )?(?:refused|reset|lost|closed)|broken pipe|no route to host|unreachable"
    r"|timed? ?out|deadline exceeded|\beof\b|send to peer failed|closed the socket"
)
_EXIT_NOTICE: Final = re.compile(
    r"(?:unexpected exception, )?(?:exiting|aborting|terminating|shutting down)"
    r"(?: \w+)?(?: with (?:exit )?(?:code|status) \d+)?\W*"
)
_DELAY: Final = re.compile(r"too long|\bslow|overload|buffer is full")
_DISCARDED_DATA: Final = re.compile(
    r"truncat|discard|rewind|rewound|diverg|\btorn\b|rebuil[dt]|lost data"
)


def names_root_cause(message: str) -> bool:
    """Return whether a message names a problem that a failover cannot fix, such as a denied login."""
    return _ROOT_CAUSE.search(message.lower()) is not None


def is_exit_notice(message: str) -> bool:
    """Return whether a message only announces the exit of the process, without a reason."""
    return _EXIT_NOTICE.fullmatch(message.lower()) is not None


def reports_delay(message: str) -> bool:
    """Return whether a message reports a slow operation or an overload."""
    return _DELAY.search(message.lower()) is not None


def reports_discarded_data(message: str) -> bool:
    """Return whether a message states that a node dropped or rebuilt some of its data."""
    return _DISCARDED_DATA.search(message.lower()) is not None


def reports_failure(message: str) -> bool:
    """Return whether a message states that an operation failed."""
    return _FAILURE.search(_NO_FAILURE.sub("", message.lower())) is not None


def describes_error(message: str) -> bool:
    """Return whether a message is worded like an error. Some products log errors at any level."""
    return reports_failure(message) or names_root_cause(message)


def reports_lost_connection(message: str) -> bool:
    """Return whether a message reports an unreachable peer, which is the effect of most faults."""
    return _LOST_CONNECTION.search(message.lower()) is not None
