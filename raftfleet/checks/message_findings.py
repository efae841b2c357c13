"""Helpers for the findings of the checks that examine a drill's producers and consumers."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from .finding import Finding

if TYPE_CHECKING:
    from raftfleet.analysis.messaging.result import MessagingResult

    from .finding import Severity

__all__ = [
    "HINT_BROKEN_BEFORE",
    "INTEGRITY_CHECKS",
    "MESSAGING_CHECKS",
    "count_of",
    "messaging_finding",
]

HINT_BROKEN_BEFORE: Final = (
    "check the client options in `raft_messaging`, the cluster's configuration, and the known "
    "defects on the product's page in docs/products/"
)
"""The next step if messages were not delivered even before a drill's first fault."""
INTEGRITY_CHECKS: Final = (
    "message-offsets",
    "no-phantom-messages",
    "no-duplicate-messages",
    "message-order",
)
"""The names of the checks that no message is overwritten, invented, stored twice or reordered."""
MESSAGING_CHECKS: Final = ("message-flow", "messages-delivered", *INTEGRITY_CHECKS)
"""The names of all checks that examine a drill's producers and consumers."""


def messaging_finding(
    check: str,
    result: MessagingResult,
    severity: Severity,
    text: str,
    hint: str = "",
    *,
    t: float | None = None,
) -> Finding:
    """Return a finding about a messaging workload. It counts even if `expects:` omits the check."""
    message = f"messaging client {result.name}: {text}"
    return Finding(check, severity, message, t=t, stated=True, hint=hint, workload=result.name)


def count_of(count: int, noun: str) -> str:
    """Return a number with a noun in the singular or plural, such as "1 message" or "2 messages"."""
    return f"{count} {noun}{'s' * (count != 1)}"
