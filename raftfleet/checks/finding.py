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
    """How severe a finding is.

    A violation fails a drill, a gap in evidence leaves it inconclusive; a warning does neither
    unless the drill forbids it, a note never does.
    """

    VIOLATION = "violation"
    GAP = "gap"
    WARNING = "warning"
    NOTE = "note"


class Finding(Record, frozen=True):
    """One result of a check.

    ``t`` is when it happened, on the controller's clock; ``cause`` what it is put down to.
    ``stated``: it counts whatever the drill expects, above all because people stated a limit.
    ``hint`` is what to do next, empty for what its check always advises. ``during`` is the fault that
    explains it, in words; its message ends with them.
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
    """A pure function from a drill's part of the journal to findings, under its name.

    ``hint`` is what to do about its findings. ``unexpected`` is what a violation comes to in a drill
    that does not expect the check.
    """

    name: str
    judge: Callable[[DrillFacts], Iterable[Finding]]
    hint: str = ""
    unexpected: Severity = Severity.NOTE
