"""Build the data for the HTML report's timeline from a run's journal and check results."""

import math
from collections.abc import Iterator, Sequence
from typing import Final

import msgspec

from raftfleet.domain.drill_names import listed_name
from raftfleet.domain.failover_causes import SWITCHOVER
from raftfleet.domain.values import Interval
from raftfleet.journal import events as ev
from raftfleet.judge.report.feature_report import feature_reports, time_origin
from raftfleet.judge.report.marks import Curve, Lane, Mark, in_rows
from raftfleet.judge.report.text import duration_range
from raftfleet.judge.verdict import DrillJudgement, Failover, Finding, Judgement, Outage, Outcome
lazy from raftfleet.journal.reader import Journal

from .exceeded_limits import limit_lanes
from .group_lanes import dynamic_lane, folded_groups, main_groups
from .node_states import NodeStates
from .roles import Roles
from .write_runs import WriteRuns

__all__ = ["Timeline", "timeline"]

_LOGS: Final = "logs-clean"


class Timeline(msgspec.Struct, frozen=True):
    """The data from which `timeline.js` draws the timeline in the HTML report.

    Times are in seconds since the start of the first drill or procedure. ``zero`` is that start on
    the controller's monotonic clock, and ``wall`` is the same start in Unix time. ``whole`` is the
    (start, end) of the run. ``drills`` extends from the start of the first drill to the end of the
    last. ``curves``, ``faults`` and ``application`` are those of `Charts`.
    """

    zero: float
    wall: float
    whole: tuple[float, float]
    drills: tuple[float, float]
    groups: list[str]
    main_groups: list[str]
    """The Raft groups whose roles are drawn in the nodes' lanes unless the reader selects another."""
    lanes: list[Lane]
    curves: list[Curve]
    faults: list[tuple[float, float, str]]
    application: list[tuple[float, float]]


def timeline(judgement: Judgement, journal: Journal) -> Timeline:
    """Return the data for the HTML report's timeline: faults, leaders, nodes, writes and findings."""
    began = min(journal.times, default=0.0)
    ended = max(journal.times, default=0.0)
    zero = time_origin(judgement.drills[0]) if judgement.drills else began
    drills_start = judgement.drills[0].start if judgement.drills else began
    drills_end = judgement.drills[-1].end if judgement.drills else ended
    first = next(iter(journal.events), None)
    wall = first.wall + zero - first.t if first else 0.0
    over = Interval(ended, math.inf)
    described = journal.of(ev.ClusterDescribed)
    nodes = [node.name for node in described[-1].nodes] if described else []
    roles, writes = _traffic(judgement, journal, nodes)
    lanes = [
        *_lanes(judgement, journal, nodes, roles, writes, over),
        *(lane for report in feature_reports() for lane in report.lanes(judgement, journal)),
        *_finding_lanes(judgement, journal),
    ]
    lanes[2:2] = limit_lanes(judgement.drills, lanes)  # below the drills and the faults
    charts = [report.charts(judgement, zero) for report in feature_reports()]
    return Timeline(
        zero=zero,
        wall=round(wall, 3),
        whole=(began - zero, ended - zero),
        drills=(drills_start - zero, drills_end - zero),
        groups=roles.groups,
        main_groups=main_groups(journal, roles.groups),
        lanes=[_counted_from(zero, lane) for lane in lanes if lane.marks],
        curves=[curve for chart in charts for curve in chart.curves],
        faults=[fault for chart in charts for fault in chart.faults],
        application=[rate for chart in charts for rate in chart.application],
    )


def _traffic(judgement: Judgement, journal: Journal, nodes: list[str]) -> tuple[Roles, WriteRuns]:
    """Collect the nodes' roles and the client writes in one pass, because journals can be large."""
    roles, writes = Roles(nodes), WriteRuns()
    lost = {
        (write.key, write.value)
        for drill in judgement.drills
        for several in (drill.stores.gone, *(loss.writes for loss in drill.stores.failovers))
        for write in several
    }
    for event in journal.events:
        match event:
            case ev.StatusSeen():
                roles.saw(event)
            case ev.WriteEnded():
                writes.add(event.via, event, is_lost=(event.key, event.value) in lost)
            case ev.StatusMissed():
                roles.missed(event)
            case ev.WriteSkipped():
                writes.skipped(event.via, event, event.reason)
    roles.finish()
    return roles, writes


def _lanes(
    judgement: Judgement,
    journal: Journal,
    nodes: list[str],
    roles: Roles,
    writes: WriteRuns,
    over: Interval,
) -> Iterator[Lane]:
    states = NodeStates(journal)
    yield Lane("Run", "drill", [_drill(drill) for drill in judgement.drills])
    yield Lane("Run", "faults", states.faults(over), steps=True)
    failovers: dict[str, list[tuple[Failover, float]]] = {}
    for drill in judgement.drills:
        for failover in drill.failovers:
            failovers.setdefault(failover.group, []).append((failover, drill.end))
    main = main_groups(journal, roles.groups)
    dynamic = [group for group in roles.groups if group not in main]
    folded = folded_groups(judgement, dynamic)

    def leaders(group: str) -> Lane:
        marks = [*roles.of_group(group, over)]
        starts = [mark.start for mark in marks if mark.end]
        for failover, drill_end in failovers.get(group, ()):
            marks += _failover(failover, starts, drill_end)
        return Lane("Leaders", group, marks, group=group, steps=True, folded=group in folded)

    yield from map(leaders, main)
    if folded:
        yield dynamic_lane(judgement, len(dynamic))
    yield from map(leaders, sorted(dynamic, key=folded.__contains__))
    for node in nodes:
        silent = [
            Mark("silent", lo, hi or over, f"{node} gave no status response", "no response")
            for name, lo, hi in roles.silences
            if name == node
        ]
        marks = [*silent, *roles.of_node(node, over), *states.of_node(node, over)]
        yield Lane("Nodes", node, marks, by_group=True)
    wrote = [
        drill for drill in judgement.drills if not drill.features.scope.messaging.only_messages
    ]
    outages = [outage for drill in wrote for outage in drill.outages]
    whole = [_outage(outage) for outage in outages if not outage.via]
    yield Lane("Writes through", "any node", whole, steps=True)
    for via in writes.vias:
        via_outages = [_outage(outage) for outage in outages if outage.via == via]
        yield Lane("Writes through", via, [*via_outages, *writes.through(via)])


def _finding_lanes(judgement: Judgement, journal: Journal) -> Iterator[Lane]:
    findings = [(finding.check == _LOGS, _finding(finding)) for finding in _placed(judgement)]
    others = [mark for of_logs, mark in findings if not of_logs]
    yield Lane("Findings", "checks", in_rows(others), steps=True)
    yield Lane(
        "Findings", "logs", [*_log_lines(journal), *(mark for logs, mark in findings if logs)]
    )


def _drill(drill: DrillJudgement) -> Mark:
    name, seconds = listed_name(drill.drill), drill.end - drill.start
    return Mark(
        kind=f"drill {drill.verdict}",
        start=Interval(drill.start, drill.start),
        end=Interval(drill.end, drill.end),
        text=f"drill {name}, {seconds:.1f} s: {drill.verdict}",
        label=f"{name}: {drill.verdict}",
        brief=name,
    )


def _failover(failover: Failover, starts: Sequence[Interval], drill_end: float) -> Iterator[Mark]:
    """Yield two timeline bars for a failover: the time without a leader, and the expected range.

    The second bar shows when the election timeouts predict a new leader. It is omitted if there is
    no prediction. ``starts`` has the times at which a node became leader of the Raft group.
    """
    cause = f"{failover.cause} of {failover.victim}"
    if failover.outcome is Outcome.ELECTED and failover.elected is not None:
        took, end = failover.elected, _later(failover.counted_from, failover.elected)
        place = (
            f", which is {failover.versus_expected} the expected range"
            if failover.versus_expected
            else ""
        )
        text = f"{failover.group} had no leader for {took.lo:.3f} to {took.hi:.3f} s after the {cause}{place}"
        if failover.cause == SWITCHOVER:  # the old leader keeps its role for part of that time
            text = f"{failover.group} had a new leader {took.lo:.3f} to {took.hi:.3f} s after the request for the {cause}"
        label = (duration_range(took),) * 2 if failover.unobserved else _length(took.middle)
        yield Mark("leaderless", failover.counted_from, end, text, *label, group=failover.group)
    else:
        outcome = "not observed" if failover.unobserved else str(failover.outcome)
        text = f"{failover.group} after the {cause}: {outcome}"
        # Without a successor, the old leader can still return and resume its role.
        seconds = failover.elected.lo if failover.elected else failover.leaderless
        back = failover.counted_from.hi + seconds
        end = Interval(back, back) if failover.leaderless else Interval(drill_end, math.inf)
        end = next((start for start in starts if back <= start.hi <= drill_end), end)
        yield Mark("leaderless", failover.counted_from, end, text, outcome, group=failover.group)
    if failover.predicted is not None and math.isfinite(failover.predicted.hi):
        lo, hi = failover.predicted.lo, failover.predicted.hi
        start = Interval(failover.counted_from.lo + lo, failover.counted_from.hi + lo)
        end = Interval(failover.counted_from.lo + hi, failover.counted_from.hi + hi)
        text = f"expected from the configuration: a new leader of {failover.group} {lo:.2f} to {hi:.2f} s after the {cause}"
        yield Mark("expected", start, end, text, group=failover.group)


def _later(start: Interval, passed: Interval) -> Interval:
    """Convert a duration that was measured from the time ``start`` back into a point in time.

    This is the inverse of `Interval.minus`. Adding the bounds directly would count the uncertainty
    of ``start`` twice.
    """
    return Interval(passed.lo + start.hi, passed.hi + start.lo)


def _length(seconds: float) -> tuple[str, str]:
    """Return a duration as a long and a short label for a timeline bar, such as "1.25 s" and "1.2 s"."""
    return f"{seconds:.2f} s", f"{seconds:.0f} s" if seconds >= 10 else f"{seconds:.1f} s"


def _outage(outage: Outage) -> Mark:
    via = f"through {outage.via}" if outage.via else "through any node"
    cause = f"; attributed to: {outage.cause}" if outage.cause else ""
    text = f"no write {via} was acknowledged; {outage.failed} attempts failed{cause}"
    label = _length(outage.seconds)
    first, last = outage.start, outage.end
    if outage.gaps:  # only the longest confirmed part is drawn solid
        middle = (outage.start + outage.end) / 2
        first, last = max(
            outage.fragments, key=lambda part: part[1] - part[0], default=(middle, middle)
        )
        label = (duration_range(outage.bounds),) * 2
        text += f"; {outage.unobserved:.1f} s were not observed, so the outage was {label[0]}"
    end = Interval(last, outage.end if outage.ended else math.inf)
    return Mark(
        "outage", Interval(outage.start, first), end, text, *(("", "") if outage.via else label)
    )


def _placed(judgement: Judgement) -> Iterator[Finding]:
    for findings in (judgement.findings, *(drill.findings for drill in judgement.drills)):
        yield from (finding for finding in findings if finding.t is not None)


def _finding(finding: Finding) -> Mark:
    t = finding.t or 0.0
    text = f"{finding.severity}: {finding.message}"
    return Mark(f"found {finding.severity}", Interval(t, t), text=text, group=finding.group or "")


def _log_lines(journal: Journal) -> Iterator[Mark]:
    for line in journal.of(ev.LogLine):
        yield Mark(
            "line", line.at, text=f"{line.node} logged {line.level} {line.target}: {line.message}"
        )


def _counted_from(zero: float, lane: Lane) -> Lane:
    def moved(instant: Interval) -> Interval:
        return Interval(round(instant.lo - zero, 4), round(instant.hi - zero, 4))

    marks = [
        msgspec.structs.replace(mark, start=moved(mark.start), end=mark.end and moved(mark.end))
        for mark in lane.marks
    ]
    return msgspec.structs.replace(lane, marks=marks)
