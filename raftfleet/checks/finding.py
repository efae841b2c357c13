"""The types `Check` and `Finding`, and the severities that a finding can have."""

from __future__ import annotations

import enum
from typing import TYPE_CHECKING

from raftfleet.record import Record

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable

    from raftfleet.analysis.drill import DrillFacts

__all__ = ["Check", "Finding", "Severity"]


class Severity(enum.StrEnum):
    """The effect of a finding on the verdict.

    A violation fails the drill. A gap in the evidence makes it inconclusive. A warning fails the
    drill only if the drill lists the check under `forbids:`. A note has no effect.
    """

    VIOLATION = "violation"
    GAP = "gap"
    WARNING = "warning"
    NOTE = "note"


class Finding(Record, frozen=True):
    """One thing that a check reports about a drill: a violation, missing evidence, warning or note.

    Attributes:
        t: When it happened, on the controller's clock.
        cause: The fault or stop to which it is attributed.
        stated: Whether it affects the verdict even if the check is not under `expects:`, for
            example because the user set a limit.
        hint: What the user should do next. If it is empty, the check's default hint is used.
        during: The end of ``message`` if that names the probable cause, as in "while n1 was
            paused".
        endpoint: The client endpoint that it concerns, if any.
        workload: The messaging workload that it concerns, if any.
        explains: Whether it quotes the log line that most probably explains the drill's failure.
    """

    check: str
    severity: Severity
    message: str
    node: str | None = None
    group: str | None = None
    t: float | None = None
    cause: str = ""
    stated: bool = False
    hint: str = ""
    during: str = ""
    endpoint: str = ""
    workload: str = ""
    explains: bool = False


class Check(Record, frozen=True):
    """The definition of a check: its name, and the function that examines a drill.

    Attributes:
        hint: Advice for the user, shown with findings that have no advice of their own.
        unexpected: The severity that a violation gets if the drill does not list the check
            under `expects:`.
        gap_hint: If set, the advice to show instead of ``hint`` when the check is inconclusive.
    """

    name: str
    judge: Callable[[DrillFacts], Iterable[Finding]]
    hint: str
    unexpected: Severity = Severity.NOTE
    gap_hint: str = ""
