"""Select the log lines that may explain the violations that other checks found."""

from __future__ import annotations

from itertools import islice
from typing import TYPE_CHECKING

from raftfleet.analysis.log_lines import fault_periods

from .finding import Finding, Severity
from .logs_clean import LOGS_CLEAN, about_lines

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

    from raftfleet.analysis.drill import DrillFacts
    from raftfleet.analysis.log_lines import LogLines

__all__ = ["log_hints"]

_MOST = 3
_NEAR = 10.0
"""The maximum number of seconds between a log line and a violation that it may explain."""


def log_hints(window: DrillFacts, findings: Sequence[Finding]) -> Iterator[Finding]:
    """Yield warnings that quote the node log lines most likely to explain a drill's violations.

    The most relevant lines come first. If ``findings`` contains no violation, only lines about a
    full disk are quoted.
    """
    if LOGS_CLEAN.name in window.drill.forbids:
        return  # `logs-clean` has already reported every line
    violations = [
        finding
        for finding in findings
        if finding.severity is Severity.VIOLATION and finding.check != LOGS_CLEAN.name
    ]
    hints = [lines for lines in _unusual(window, violations) if _closeness(lines, violations)]
    hints.sort(
        key=lambda candidate: (-_closeness(candidate, violations), candidate.tally.level != "ERROR")
    )
    kinds: dict[tuple[str, ...], LogLines] = {}
    for lines in hints:
        kinds.setdefault(lines.kind, lines)
    for lines in islice(kinds.values(), _MOST):
        yield about_lines(window, lines, Severity.WARNING)


def _unusual(window: DrillFacts, violations: Sequence[Finding]) -> list[LogLines]:
    # Lines of a kind that also appeared before the first fault or violation are routine noise.
    began = [lo for lo, hi in fault_periods(window) if hi >= window.start]
    began += [violation.t - _NEAR for violation in violations if violation.t is not None]
    first = min(began, default=window.end)
    hints = [lines for lines in window.log_lines if lines.is_hint]
    usual = {
        lines.kind for lines in hints if lines.unexpected and 0 <= lines.bursts[0].first < first
    }
    return [lines for lines in hints if lines.kind not in usual or lines.report_full_disk]


def _closeness(lines: LogLines, violations: Sequence[Finding]) -> int:
    """Score the relevance of log lines to the violations.

    Being close in time and concerning the same node each add 1. A full disk always scores 3.
    """
    if lines.report_full_disk:
        return 3
    nodes = {lines.tally.node, lines.tally.peer}

    def near(t: float | None) -> bool:
        spans = ((burst.first - _NEAR, burst.last + _NEAR) for burst in lines.bursts)
        return t is not None and any(lo <= t <= hi for lo, hi in spans)

    return max(
        (near(violation.t) + (violation.node in nodes) for violation in violations), default=0
    )
