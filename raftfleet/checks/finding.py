"""The findings of checks, and the definition of a check."""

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
    """One result of a check.

    Attributes:
        t: When it happened, on the controller's clock.
        cause: The fault or stop to which it is attributed.
        stated: Whether it affects the verdict even if the check is not under `expects:`, for
            example because the user set a limit.
        hint: What the user should do next. If it is empty, the check's default hint is used.
        during: The phrase at the end of the message that describes the explaining fault.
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


class Check(Record, frozen=True):
    """A named, pure function from the facts of a drill to findings.

    Attributes:
        hint: What the user should do next, for findings that have no hint of their own.
        unexpected: The severity to which a violation is lowered in a drill that does not expect
            the check.
        gap_hint: Replaces ``hint`` for missing evidence, if ``hint`` presumes a violation.
    """

    name: str
    judge: Callable[[DrillFacts], Iterable[Finding]]
    hint: str
    unexpected: Severity = Severity.NOTE
    gap_hint: str = ""
