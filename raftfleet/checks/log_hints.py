"""Select the log lines that may explain the violations that other checks found."""

from __future__ import annotations

from itertools import islice
from typing import TYPE_CHECKING

from msgspec.structs import replace

from raftfleet.analysis.log_lines import fault_periods, fills_disk, log_lines
from raftfleet.analysis.log_wording import (
    is_exit_notice,
    names_root_cause,
    reports_delay,
    reports_discarded_data,
    reports_failure,
    reports_lost_connection,
)

from .causes import causes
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
_ONGOING = 10.0
"""Lines that repeat until this many seconds before the drill's end show an unresolved problem."""
_ONSET = 2.0
"""A line that first appears within this many seconds of a violation coincides with it."""
_DETECTED_LATE = {"converges", "rejoins", "starts", "stores-equal", "upgraded", "writes-survive"}
"""The checks whose violations can be dated long before or after the line that explains them."""
_OF_WRONG_DATA = {"reads-and-writes-in-order", "stores-equal", "watches-complete", "writes-survive"}
"""The checks whose violations neither a delay nor a lost connection explains."""
_FULL_DISK = 100
_CLOCK_ERROR = 1.0
"""Some products log their timestamps in whole seconds."""


def log_hints(window: DrillFacts, findings: Sequence[Finding]) -> Iterator[Finding]:
    """Yield warnings that quote the node log lines most likely to explain a drill's first cause.

    The most relevant lines come first, and the first finding has `Finding.explains` set. If
    ``findings`` contains gaps but no violation, only lines that name a root cause are quoted. If it
    contains neither, or if a logged defect is the cause, only lines about a full disk are quoted.
    """
    independent = causes(findings)
    is_logged = any(first.check == LOGS_CLEAN.name and first.has_cause for first in independent[:1])
    unexplained = [f for f in independent if f.check != LOGS_CLEAN.name and not f.has_cause]
    violations = [finding for finding in unexplained if finding.check == unexplained[0].check]
    candidates = _unusual(window, violations)
    passes = not violations and not any(finding.severity is Severity.GAP for finding in findings)
    if passes or is_logged:
        candidates = [lines for lines in candidates if lines.report_full_disk]
    elif not violations:
        candidates = [lines for lines in candidates if names_root_cause(lines.example)]
    if LOGS_CLEAN.name in window.drill.forbids:  # `logs-clean` has reported the unexpected lines
        candidates = [lines for lines in candidates if not lines.unexpected]
    scored = [(_relevance(window, lines, violations), lines) for lines in candidates]
    kinds: dict[tuple[str, ...], LogLines] = {}
    # Among equally relevant lines, the earliest warning or error is most likely to be the cause.
    scored.sort(key=lambda pair: (-pair[0], pair[1].tally.level == "INFO", pair[1].bursts[0].first))
    for score, lines in scored:
        if score > 0:
            kinds.setdefault(lines.kind, lines)
    for rank, lines in enumerate(islice(kinds.values(), _MOST)):
        finding = about_lines(window, lines, Severity.WARNING)
        yield replace(finding, explains=rank == 0 and not passes)


def _unusual(window: DrillFacts, violations: Sequence[Finding]) -> list[LogLines]:
    # Lines of a kind that also appeared before the first fault or violation are routine noise.
    began = [lo for lo, hi in fault_periods(window) if hi >= window.start]
    began += [violation.t - _NEAR for violation in violations if violation.t is not None]
    first = min(began, default=window.end)
    logged = log_lines(window, with_filled_disks=True) if violations else window.log_lines
    hints = [lines for lines in logged if lines.is_hint and not _is_of_normal_start(window, lines)]
    usual = {
        lines.kind
        for lines in hints
        if (lines.unexpected or lines.rule is None) and 0 <= lines.bursts[0].first < first
    }
    return [lines for lines in hints if lines.kind not in usual or lines.report_full_disk]


def _is_of_normal_start(window: DrillFacts, lines: LogLines) -> bool:
    """Return whether minor lines appeared only while a process started, and that start succeeded."""
    if lines.rule or lines.tally.level == "ERROR" or names_root_cause(lines.example):
        return False
    starts = [
        (process.began - _CLOCK_ERROR, process.ready.t)
        for process in window.present
        if process.node == lines.tally.node and process.started and process.ready
    ]
    return not reports_discarded_data(lines.example) and all(
        any(lo <= burst.first and burst.last <= hi for lo, hi in starts) for burst in lines.bursts
    )


def _relevance(window: DrillFacts, lines: LogLines, violations: Sequence[Finding]) -> int:
    """Score how probably log lines explain the violations. Unrelated lines score 0."""
    if lines.report_full_disk and not fills_disk(window):
        return _FULL_DISK
    if is_exit_notice(lines.example):
        return 0
    closeness, root_cause = _closeness(lines, violations), names_root_cause(lines.example)
    ongoing = lines.count > 1 and lines.bursts[-1].last >= window.end - _ONGOING
    expected_effect = reports_lost_connection(lines.example) and not root_cause
    if not (root_cause or ongoing or (closeness and not expected_effect)):
        return 0
    is_transient = expected_effect or (reports_delay(lines.example) and not root_cause)
    if is_transient and any(violation.check in _OF_WRONG_DATA for violation in violations):
        return 0
    severe = lines.tally.level == "ERROR" or reports_failure(lines.example)
    onset = lines.bursts[0].first
    coincides = closeness == 2 and any(v.t and abs(v.t - onset) <= _ONSET for v in violations)
    score = 2 * closeness + 3 * root_cause + 2 * ongoing + severe + coincides
    return max(1, score - 3 * expected_effect)


def _closeness(lines: LogLines, violations: Sequence[Finding]) -> int:
    """Return 0, 1 or 2: being close in time to a violation and concerning its node each add 1."""
    nodes = {lines.tally.node, lines.tally.peer}

    def closeness(violation: Finding) -> int:
        t = violation.t
        is_near = t is not None and any(
            burst.first - _ONSET <= t <= burst.last + _NEAR for burst in lines.bursts
        )
        is_possible = is_near or t is None or violation.check in _DETECTED_LATE
        return is_near + (is_possible and violation.node in nodes)

    return max(map(closeness, violations), default=0)
