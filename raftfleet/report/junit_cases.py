"""The test cases of JUnit reports."""

from __future__ import annotations

from typing import Final

from raftfleet.checks import Severity, Verdict
from raftfleet.record import Record

__all__ = ["NOT_PASSED", "Case"]

NOT_PASSED: Final = {
    Verdict.FAIL: ("failure", Severity.VIOLATION),
    Verdict.INCONCLUSIVE: ("error", Severity.GAP),
}
"""For each verdict other than PASS, the kind of test case and the severity that causes it."""


class Case(Record, frozen=True):
    """A JUnit test case. ``kind`` is "failure", "error", "skipped", or "" if it passed.

    The ``text`` of a passed case is written as its `system-out`.
    """

    name: str
    where: str
    seconds: float
    kind: str = ""
    message: str = ""
    text: str = ""
    type: str = ""
