"""`returns-to-normal`: a drill must cause no unknown error, and no symptom that outlasts its faults.

This check is for the developers of a product, and runs only if the drill expects it. It reports:

- a panic, or an ERROR line that matches no log rule, including those since the run's previous drill;
- lines that are harmless during a fault, such as an unreachable peer, but continue in the second
  half of the time after all nodes are back;
- a running node that is missing from a node list at the end of the drill;
- a cache that was not rebuilt at a restart, or is not updated after all nodes are back;
- an election in a drill that only restarted followers.

An error about a healthy peer that does not continue is a warning, because a busy host can cause it.
So is an unknown error during a shutdown, unless it occurs in three or more shutdowns of the drill
and in most of them. A note quotes each WARN line that is not known to be benign.
"""

import math
from collections.abc import Iterator
from typing import Final

from msgspec.structs import replace

from raftfleet.domain.log_rules import STDERR
from raftfleet.journal import events as ev
from raftfleet.judge.analysis.spans import joined
lazy from raftfleet.judge.analysis.drill import DrillFacts
lazy from raftfleet.judge.analysis.log_lines import LogLines

from .finding import Check, Examines, Finding, Severity
from .leader_undisturbed import LEADER_UNDISTURBED
from .logs_clean import about_lines, collected_logs
from .traits import Excuse, Stage, Traits

__all__ = ["RETURNS_TO_NORMAL", "is_listed", "missing_peers", "unexplained_lines"]

_NAME: Final = "returns-to-normal"
_SETTLES: Final = 5.0
"""The least number of seconds that the nodes get to reconnect."""
_CONTINUES: Final = 10.0
"""Lines that repeat for this many seconds are not caused by a momentary overload."""
_RETRY: Final = 4.0
"""Lines with pauses of up to this many seconds count as repeating."""
_PROPAGATES: Final = 2.0
"""The seconds in which an acknowledged write reaches every running node."""
_SLACK: Final = 0.25
"""The tolerance for log timestamps, in seconds."""
_SYSTEMATIC: Final = 3
"""An error in fewer shutdowns than this can be a race between the tasks that are ending."""
_HINT: Final = "check the registration and the heartbeats of the named node, and its CPU usage"


def _judge(window: DrillFacts) -> Iterator[Finding]:
    if not is_listed(window):
        return
    back, has_settled, late = _all_back(window), _has_settled(window), _late(window)
    for lines in window.log_lines:
        if has_settled and _continues(lines, late):
            text = f"errors continued after all nodes were back: {lines}"
            yield Finding(_NAME, Severity.VIOLATION, text, lines.tally.node, t=late, has_cause=True)
        elif severity := _severity(window, lines):
            yield replace(about_lines(window, lines, severity), check=_NAME, has_cause=True)
    if has_settled:
        for node, missing in missing_peers(window).items():
            if missing:
                text = f"the node list of {node} is still missing {', '.join(missing)} at the end of the drill"
                yield Finding(_NAME, Severity.VIOLATION, text, node, t=window.end)
    if not window.faults:
        yield from _stale_caches(window, back)
        yield from _needless_elections(window)


def unexplained_lines(window: DrillFacts) -> list[LogLines]:
    """Return the lines that are not known to be benign, or not at the time when they were logged."""
    late = _late(window) if _has_settled(window) else math.inf
    return [
        lines
        for lines in window.log_lines
        if lines.is_defect or _severity(window, lines) or _continues(lines, late)
    ]


def _late(window: DrillFacts) -> float:
    """Return the time by which the symptoms of all faults have to be over."""
    back = _all_back(window)
    return max(back + _SETTLES, (back + window.end) / 2)


def _severity(window: DrillFacts, lines: LogLines) -> Severity | None:
    if lines.rule and lines.rule.violates == _NAME and lines.tally.target == STDERR:
        return Severity.VIOLATION
    if not lines.unexpected:
        return None
    if lines.tally.level != "ERROR":
        return Severity.NOTE
    is_excused = lines.rule or _is_shutdown_race(window, lines)
    return Severity.WARNING if is_excused else Severity.VIOLATION


def _is_shutdown_race(window: DrillFacts, lines: LogLines) -> bool:
    """Return whether the nodes logged these lines only while shutting down, and only occasionally."""
    stops = [
        (process.node, signal.at.lo - _SLACK, process.ended.hi + _SLACK)
        for process in window.present
        if (signal := process.ending_signal)
        and process.ended
        and window.inside(process.exited_index)
    ]
    affected = {
        next((lo for node, lo, hi in stops if node == other.tally.node and lo <= t <= hi), None)
        for other in window.log_lines
        if other.kind == lines.kind
        for burst in other.bursts
        for t in (burst.first, burst.last)
    }
    return None not in affected and len(affected) < max(_SYSTEMATIC, len(stops) // 2 + 1)


def is_listed(window: DrillFacts) -> bool:
    """Return whether a drill expects or forbids this check."""
    return _NAME in {*window.drill.expects, *window.drill.forbids}


def _all_back(window: DrillFacts) -> float:
    return max([window.start, *(a.hi for a in window.absences), *(f.hi for f in window.faults)])


def _has_period(window: DrillFacts) -> bool:
    return bool(window.drill.watch) and not window.of(ev.PeriodShortened)


def _has_settled(window: DrillFacts) -> bool:
    return _has_period(window) and not window.cut and window.end > _all_back(window) + _SETTLES


def _continues(lines: LogLines, late: float) -> bool:
    periods = joined((burst.first - _RETRY, burst.last) for burst in lines.bursts)
    seconds = [last - first - _RETRY for first, last in periods if last >= late]
    if not (lines.rule and seconds) or lines.is_defect:
        return False
    is_noted = lines.is_hint and lines.tally.level == "ERROR"
    must_end = bool(lines.rule.during) or is_noted
    return lines.rule.violates == _NAME or (must_end and max(seconds) >= _CONTINUES)


def _stale_caches(window: DrillFacts, back: float) -> Iterator[Finding]:
    """Report listings that omit keys which were not written near an absence of a node."""
    creators = {
        started.writer for started in window.of(ev.WriterStarted) if started.kind == "create"
    }
    created = [w for w in window.of(ev.WriteEnded) if w.writer in creators and w.outcome == "ok"]
    for node, listing in {read.node: read for read in window.of(ev.ListingRead)}.items():
        stops = (a.lo for a in window.absences if a.node == node and a.hi <= listing.sent)
        periods = {
            "was not rebuilt at its restart": (window.start, max(stops, default=window.start)),
            "is not updated while all nodes are up": (back + _SETTLES, listing.sent),
        }
        for problem, (since, until) in periods.items():
            due = {w.key for w in created if since <= w.sent and w.t <= until - _PROPAGATES}
            if due & {*listing.lacks.examples} or (
                listing.lacks.count and listing.count < len(due)
            ):
                text = f"the cache of {node} {problem}: its API omits {listing.lacks.count} keys that are in its local data"
                hint = "check how the node loads its cache at a start, and how it receives updates"
                yield Finding(_NAME, Severity.VIOLATION, text, node, t=listing.t, hint=hint)
                break


def _needless_elections(window: DrillFacts) -> Iterator[Finding]:
    if window.leadership_changes.failovers or window.drill.allow_quorum_loss:
        return
    for finding in LEADER_UNDISTURBED.judge(window):
        if finding.severity is Severity.WARNING:
            text = f"the restart of a follower caused an election: {finding.message}"
            hint = (
                "check that a starting node waits for its election timeout before it requests votes"
            )
            yield replace(
                finding, check=_NAME, severity=Severity.VIOLATION, message=text, hint=hint
            )


def _examined_logs(window: DrillFacts) -> int:
    is_complete = _has_settled(window) or not (_has_period(window) or window.cut)
    return collected_logs(window) if is_listed(window) and is_complete else 0


def missing_peers(window: DrillFacts) -> dict[str, tuple[str, ...]]:
    """Return the running nodes that each running node's list omits at the end of a drill."""
    reads = window.run.journal.of(ev.PeersRead)
    latest = {read.node: read.peers for read in reads if read.t <= window.end}
    live = {*window.after.live()}
    return {node: (*sorted(live - {*latest[node]}),) for node in sorted(live & latest.keys())}


RETURNS_TO_NORMAL = Check(
    _NAME,
    _judge,
    hint=_HINT,
    examines=Examines(
        "log",
        _examined_logs,
        absent="no log was read after the nodes had had time to reconnect",
    ),
    traits=Traits(Stage.RECOVERY, Excuse.HOLE | Excuse.ANY_FAULT, rank=7),
)
