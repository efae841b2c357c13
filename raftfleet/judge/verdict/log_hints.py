"""Select the log lines that may explain the violations that other checks found."""

import math
from collections.abc import Iterator, Sequence
from itertools import islice

from msgspec.structs import replace

from raftfleet.domain.log_wording import (
    is_exit_notice,
    names_root_cause,
    reports_delay,
    reports_discarded_data,
    reports_failure,
    reports_lost_connection,
)
from raftfleet.domain.values import Chooser
from raftfleet.journal.events import CoordinatorLogRead
from raftfleet.judge.analysis.fault_periods import fault_periods
from raftfleet.judge.analysis.log_lines import LogLines, fills_disk, log_lines
from raftfleet.judge.checks.all_checks import traits_of
from raftfleet.judge.checks.finding import Finding, Severity
from raftfleet.judge.checks.logs_clean import LOGS_CLEAN, about_lines
from raftfleet.judge.checks.traits import Stage, Trait, Traits
lazy from raftfleet.judge.analysis.drill import DrillFacts

from .affected_nodes import Affected, affected_by
from .causes import causes

__all__ = ["log_hints"]

_MOST = 3
_OF_ELECTIONS = {Stage.ELECTION, Stage.WRITES, Stage.RECOVERY}
"""The stages of the violations that a coordinator's log can explain."""
_NEAR = 10.0
"""The maximum number of seconds between a log line and a violation that it may explain."""
_ONGOING = 10.0
"""Lines that repeat until this many seconds before the drill's end show an unresolved problem."""
_ONSET = 2.0
"""A line that first appears within this many seconds of a violation coincides with it."""
_FULL_DISK = 100
_CLOCK_ERROR = 1.0
"""Some products log their timestamps in whole seconds."""


def log_hints(window: DrillFacts, findings: Sequence[Finding]) -> Iterator[Finding]:
    """Yield warnings that quote the log lines most likely to explain a drill's first cause.

    The most relevant lines come first, and the first finding has `Finding.explains` set. If
    ``findings`` contains gaps but no violation, only lines that name a root cause are quoted. If it
    contains neither, or if the first violation names its cause, only lines about a full disk are.
    """
    independent = causes(findings)
    unexplained = [f for f in independent if f.check != LOGS_CLEAN.name or f.has_cause]
    violations = [finding for finding in unexplained if finding.check == unexplained[0].check]
    traits = traits_of(violations[0].check if violations else "")
    is_explained = bool(violations) and violations[0].has_cause
    has_gap = any(finding.severity is Severity.GAP for finding in findings)
    passes = not (violations or has_gap)
    coordinators = window.of(CoordinatorLogRead) if traits.stage in _OF_ELECTIONS else ()
    candidates = _unusual(window, [] if is_explained else violations, coordinators)
    if passes or is_explained:
        candidates = [lines for lines in candidates if lines.report_full_disk]
    elif not violations or traits.stage >= Stage.PATH:  # the nodes themselves have recovered
        candidates = [lines for lines in candidates if names_root_cause(lines.example)]
    if LOGS_CLEAN.name in window.drill.forbids:  # `logs-clean` has reported the unexpected lines
        candidates = [lines for lines in candidates if not lines.unexpected]
    explained = violations[:1] if Trait.ONE_PROCESS in traits.flags else violations
    members = {_label(window, read): read for read in coordinators}
    affected = [affected_by(window, violation) for violation in explained]
    affected = [each._replace(nodes={*each.nodes, *members}) for each in affected]
    scored = [(_relevance(window, lines, traits, affected), lines) for lines in candidates]
    kinds: dict[tuple[str, ...], LogLines] = {}
    # Among equally relevant lines, the earliest warning or error is most likely to be the cause.
    scored.sort(key=lambda pair: (-pair[0], pair[1].tally.level == "INFO", pair[1].bursts[0].first))
    for score, lines in scored:
        if score > 0 or (lines.report_full_disk and not fills_disk(window)):
            kinds.setdefault(lines.kind, lines)
    for rank, lines in enumerate(islice(kinds.values(), _MOST)):
        if any(lines.example in violation.message for violation in violations):
            continue
        finding = about_lines(
            window, lines if lines.rule else replace(lines, unexpected=""), Severity.WARNING
        )
        if read := members.get(lines.tally.node):
            hint = f"read the surrounding lines on that host ({read.path})"
            finding = replace(finding, node=None, hint=hint)
        yield replace(finding, explains=rank == 0 and scored[0][0] > 0 and not passes)
    for read in [read for read in coordinators if read.problem][:1]:
        text = f"the log of {_label(window, read)} was not read: {read.problem}"
        yield Finding(LOGS_CLEAN.name, Severity.WARNING, text, hint="read it on that host")


def _label(window: DrillFacts, read: CoordinatorLogRead) -> str:
    is_sentinel = window.after.votes.chosen_by is Chooser.WATCHERS
    return f"the {'Sentinel' if is_sentinel else 'DCS member'} {read.member}"


def _unusual(
    window: DrillFacts, violations: Sequence[Finding], coordinators: Sequence[CoordinatorLogRead]
) -> list[LogLines]:
    """Return the warnings and errors that are new since the first fault, and not raftfleet's doing."""
    began = [period.start for period in fault_periods(window)]
    began += window.procedure[:1] if window.procedure else ()
    first = min(began, default=math.inf) - _CLOCK_ERROR
    first = min([first, *(v.t - _NEAR for v in violations if v.t is not None and v.t < first)])
    logged = [*log_lines(window, with_filled_disks=True)] if violations else [*window.log_lines]
    logged += (
        LogLines(replace(tally, node=_label(window, read)), None, tally.spells, "unexpected")
        for read in coordinators
        for tally in read.lines
    )
    usual = {lines.kind for lines in logged if _is_usual(lines, window.start, first)}
    return [
        lines
        for lines in logged
        if lines.is_hint
        and (
            lines.report_full_disk
            or not (lines.kind in usual or lines.is_provoked or _is_of_normal_start(window, lines))
        )
    ]


def _is_usual(lines: LogLines, start: float, fault: float) -> bool:
    """Return whether lines had been logged before the fault, in this drill or earlier."""
    first, last = lines.bursts[0].first, lines.bursts[-1].last
    # An earlier run can have had the same failure. Such frequent lines had stopped before this one.
    had_stopped = (last - first) / max(1, lines.count - 1) < fault - start < last - first
    is_early = 0 <= first < fault and bool(lines.unexpected or lines.rule is None)
    return is_early or (lines.tally.logged_before and not had_stopped)


def _is_of_normal_start(window: DrillFacts, lines: LogLines) -> bool:
    """Return whether minor lines appeared only while a process started, and that start succeeded."""
    level, node = lines.tally.level, lines.tally.node
    if lines.rule or level == "ERROR" or (level == "WARN" and names_root_cause(lines.example)):
        return False
    starts = [
        (process.began, process.ready.t)
        for process in window.present
        if process.node == node and process.started and process.ready
    ]
    starts += (  # the time of a start that raftfleet did not cause is not known
        (absence.lo, absence.hi)
        for absence in window.absences
        if absence.node == node
        and absence.hi < window.end
        and not absence.isolated
        and (absence.kind in {"crash", "gone"} or window.drill.run_kind.infers_absences)
    )
    return not reports_discarded_data(lines.example) and all(
        any(
            lo - _CLOCK_ERROR <= burst.first and burst.last <= hi + _CLOCK_ERROR
            for lo, hi in starts
        )
        for burst in lines.bursts
    )


def _relevance(
    window: DrillFacts, lines: LogLines, traits: Traits, affected: Sequence[Affected]
) -> int:
    """Score how probably log lines explain the violations of a check. Unrelated lines score 0."""
    node, root_cause = lines.tally.node, names_root_cause(lines.example)
    own = [each for each in affected if node in each.nodes]
    lead = _CLOCK_ERROR if traits.stage is Stage.EXIT else _NEAR
    near = [each for each in own if _is_near(lines, each, lead)]
    is_empty = not lines.example.strip()
    if (
        is_empty
        or is_exit_notice(lines.example)
        or (Trait.ONE_PROCESS in traits.flags and not near)
    ):
        return 0
    if lines.report_full_disk and not fills_disk(window):
        return _FULL_DISK
    is_peer = any(node in each.sources or lines.tally.peer in each.nodes for each in affected)
    ongoing = lines.count > 1 and lines.bursts[-1].last >= window.end - _ONGOING
    closeness = 2 if near else any(not each.is_exact for each in own)
    if (
        Trait.WRONG_DATA in traits.flags and ongoing
    ):  # the node with the right data can report the conflict
        own, closeness = [*affected], max(1, closeness)
    is_connection = reports_lost_connection(lines.example) and not root_cause
    expected_effect = is_connection and not _is_of_other_service(window, lines)
    is_late = all(each.is_exact and lines.bursts[0].first > each.until + _NEAR for each in affected)
    if not (
        (root_cause and not (affected and is_late))
        or (ongoing and (own or is_peer))
        or (closeness and not expected_effect)
    ):
        return 0
    is_transient = is_connection or (reports_delay(lines.example) and not root_cause)
    if is_transient and Stage.CONSENSUS <= traits.stage <= Stage.CONSISTENCY:
        return 0
    severe = lines.tally.level == "ERROR" or reports_failure(lines.example)
    onset = lines.bursts[0].first
    coincides = any(each.since == each.until and abs(each.since - onset) <= _ONSET for each in near)
    score = 2 * closeness + 3 * root_cause + 2 * ongoing + severe + coincides
    return max(1, score + 3 * bool(own and not expected_effect) - 3 * is_connection)


def _is_near(lines: LogLines, affected: Affected, lead: float) -> bool:
    return any(
        burst.first - _ONSET <= affected.until and affected.since <= burst.last + lead
        for burst in lines.bursts
    )


def _is_of_other_service(window: DrillFacts, lines: LogLines) -> bool:
    """Return whether an error without a log rule names no node, unlike one about a stopped peer."""
    nodes = window.cluster.nodes if window.cluster else ()
    names = (name for node in nodes for name in (node.name, node.address) if name)
    is_unknown = lines.rule is None and lines.tally.level == "ERROR"
    return is_unknown and not any(name in lines.example for name in names)
