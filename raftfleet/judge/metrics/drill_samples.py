"""Computes one drill's metric samples, such as failover times, outages and write counts."""

import math
from collections import Counter
from collections.abc import Iterator, Sequence

from raftfleet.domain.values import IMPRECISE, Interval
from raftfleet.features import provided
from raftfleet.journal.events import (
    ClusterDescribed,
    DrillStarted,
    LogTally,
    WriteEnded,
    WriterStarted,
    WriteSkipped,
)
from raftfleet.judge.verdict import (
    DrillJudgement,
    ExitClass,
    Failover,
    Outage,
    Outcome,
    Severity,
    Timeline,
    Verdict,
    adds_up,
)
from raftfleet.judge.verdict.accepted import accepted_until
lazy from raftfleet.journal import Journal, Span

from .definition import FeatureMetrics, Labels, Sample
from .names import METRICS

__all__ = ["COUNTED", "LEVELS", "WRITES", "drill_samples"]

COUNTED = (Severity.VIOLATION, Severity.GAP, Severity.WARNING)
LEVELS = ("error", "warn", "info", "debug", "trace", "other")
WRITES = ("ok", "refused", "unknown", "skipped")


def drill_samples(
    drill: DrillJudgement, journal: Journal, span: Span, labels: Labels
) -> Iterator[Sample]:
    """Yield the metric samples of one drill. ``labels`` are the cluster's name and the drill's id."""
    offset = drill.ended_at - drill.end
    started = journal.events[span.start]
    yield from _outcome(drill, labels, offset)
    if until := accepted_until(drill, journal):
        yield Sample("raftfleet_drill_accepted_until_timestamp_seconds", labels, until)
    yield from _unfinished(drill, labels)
    for failover in drill.failovers:
        yield from _failover(failover, (*labels, failover.group_label, failover.cause), offset)
    unobserved = [failover.counted_from for failover in drill.failovers if failover.unobserved]
    if drill.failovers:
        yield Sample("raftfleet_failovers_unobserved", labels, len(unobserved))
    slowest = drill.longest.get("failover")
    if slowest and slowest.lo:  # an observation gap lowers the bound to 0
        yield Sample("raftfleet_failover_counted_min_seconds", labels, slowest.lo)
    for timeline in drill.timelines:
        if timeline.gone not in unobserved:
            yield from _phases(timeline, drill.outages, labels)
    yield from _exits(drill, labels, offset)
    yield from _rejoins(drill, labels, offset)
    yield from _outages(drill, labels, offset)
    yield from _writes(journal, span, labels)
    for feature in provided("metrics", FeatureMetrics):
        yield from feature.samples(drill, labels)
    yield from _logs(journal, span, labels)
    yield from _findings(drill, labels)
    yield from _evidence(drill, labels)
    for key, seconds in started.budget.items() if isinstance(started, DrillStarted) else ():
        if (name := f"raftfleet_{key}_budget_seconds") in METRICS:
            yield Sample(name, labels, seconds)


def _outcome(drill: DrillJudgement, labels: Labels, offset: float) -> Iterator[Sample]:
    seconds = drill.end - drill.start
    for verdict in Verdict:
        met_since_start = drill.verdict is verdict
        yield Sample("raftfleet_drills", (*labels, str(verdict)), met_since_start)
        yield Sample("raftfleet_drill_verdict", (*labels, str(verdict)), met_since_start)
    yield Sample("raftfleet_drill_duration_seconds", labels, seconds, drill.ended_at)
    yield Sample("raftfleet_drill_last_duration_seconds", labels, seconds)
    began = drill.start + offset
    yield Sample("raftfleet_drill_last_start_timestamp_seconds", labels, began)
    if drill.completed:
        name = "raftfleet_drill_last_completion_timestamp_seconds"
        yield Sample(name, labels, drill.ended_at)
    if drill.verdict is Verdict.PASS:
        yield Sample("raftfleet_drill_last_success_timestamp_seconds", labels, drill.ended_at)
        if not drill.verified_writes:
            yield Sample("raftfleet_drill_unverified", labels, 1)


def _unfinished(drill: DrillJudgement, labels: Labels) -> Iterator[Sample]:
    """Yield the numbers of failovers and shutdowns that did not complete, unless they are 0."""
    censored = (failover for failover in drill.failovers if failover.outcome is Outcome.CENSORED)
    for series, count in Counter((f.group_label, f.cause) for f in censored).items():
        yield Sample("raftfleet_drill_censored_failovers", (*labels, *series), count)
    for kind, count in Counter(exit_.kind for exit_ in drill.exits).items():
        if kind in {ExitClass.FORCED, ExitClass.NONE}:
            yield Sample("raftfleet_drill_unclean_exits", (*labels, str(kind)), count)


def _findings(drill: DrillJudgement, labels: Labels) -> Iterator[Sample]:
    counts = Counter((finding.check, finding.severity) for finding in drill.findings)
    for (check, severity), count in sorted(counts.items()):
        if severity in COUNTED:
            series = (*labels, check, str(severity))
            yield Sample("raftfleet_findings", series, count)
            yield Sample("raftfleet_drill_findings", series, count)


def _evidence(drill: DrillJudgement, labels: Labels) -> Iterator[Sample]:
    for kind, count in drill.evidence.items():
        if kind == "watched_percent":
            yield Sample("raftfleet_drill_watched_ratio", labels, count / 100)
            continue
        yield Sample("raftfleet_drill_evidence", (*labels, kind), count)
        if adds_up(kind):
            yield Sample("raftfleet_evidence", (*labels, kind), count)
    for kind, count in drill.needed.items():
        yield Sample("raftfleet_drill_evidence_needed", (*labels, kind), count)


# --- leaders ---------------------------------------------------------------------------------


def _failover(failover: Failover, labels: Labels, offset: float) -> Iterator[Sample]:
    outcome = failover.outcome
    yield Sample("raftfleet_failovers_censored", labels, outcome is Outcome.CENSORED)
    missed = outcome in {Outcome.NOT_EXERCISED, Outcome.NO_QUORUM}
    yield Sample("raftfleet_failovers_not_exercised", labels, missed)
    yield Sample("raftfleet_failovers_split", labels, failover.elections > 1)
    if failover.predicted is not None:
        for bound, seconds in (("min", failover.predicted.lo), ("max", failover.predicted.hi)):
            yield Sample(f"raftfleet_failover_predicted_{bound}_seconds", labels, seconds)
    if outcome is not Outcome.ELECTED or failover.unobserved:
        return
    at = failover.t + offset if failover.t is not None else 0.0
    elected, agreed = failover.elected, failover.agreed
    if elected and agreed and agreed.width - elected.width > IMPRECISE:
        agreed = None  # an observation gap began after the election
    for name, lasted in (("", elected), ("agreed_", agreed)):
        if lasted is not None and math.isfinite(lasted.hi):
            seconds = lasted.hi
            yield Sample(f"raftfleet_failover_{name}seconds", labels, seconds, at)
            yield Sample(f"raftfleet_failover_{name}last_seconds", labels, seconds, at)


def _phases(timeline: Timeline, outages: Sequence[Outage], labels: Labels) -> Iterator[Sample]:
    """Yield a metric sample with the duration of each phase of a failover, such as the election.

    A phase is skipped unless both its start and its end were observed.
    """
    write = _first_acknowledgement(timeline, outages)
    # Of the dynamic Raft groups, which share one series, only the last to be elected is exported.
    for moved in {
        moved.group_label: moved for moved in timeline.groups if moved.new_leader
    }.values():
        stamps = (
            ("exit", timeline.signalled, timeline.gone),
            ("detection", timeline.gone, moved.raised),
            ("election", moved.raised, moved.elected),
            ("agreement", moved.elected, moved.agreed),
            ("write", moved.agreed, write),
        )
        for phase, begin, end in stamps:
            if begin is not None and end is not None and not (begin.imprecise or end.imprecise):
                seconds = max(0.0, end.middle - begin.middle)
                series = (*labels, moved.group_label, timeline.cause, phase)
                yield Sample("raftfleet_failover_phase_last_seconds", series, seconds)


def _first_acknowledgement(timeline: Timeline, outages: Sequence[Outage]) -> Interval | None:
    """Return when a client write first succeeded after the old leader failed.

    The time is returned as an interval of length 0. The result is None if writes did not resume. It
    is also None if raftfleet was not observing the cluster for part of the outage, because writes
    might then have been possible earlier.
    """
    at = min((first.hi for first in timeline.first_writes.values() if first), default=None)
    gaps = (gap for outage in outages if not outage.via for gap in outage.gaps)
    if at is None or any(lo < at and hi > timeline.gone.lo for lo, hi in gaps):
        return None
    return Interval(at, at)


# --- nodes -----------------------------------------------------------------------------------


def _exits(drill: DrillJudgement, labels: Labels, offset: float) -> Iterator[Sample]:
    for kind in ExitClass if drill.exits else ():
        count = sum(exit_.kind is kind for exit_ in drill.exits)
        yield Sample("raftfleet_exits", (*labels, str(kind)), count)
    slowest: dict[str, float] = {}
    for exit_ in drill.exits:
        if exit_.latency and not exit_.latency.imprecise and exit_.kind is not ExitClass.NONE:
            series, seconds = (*labels, str(exit_.kind)), exit_.latency.hi
            at = exit_.at.hi + offset if exit_.at else 0.0
            yield Sample("raftfleet_exit_latency_seconds", series, seconds, at)
            yield Sample("raftfleet_exit_latency_last_seconds", series, seconds, at)
            if exit_.shutdown_time:
                slowest[exit_.node] = max(seconds, slowest.get(exit_.node, 0.0))
    for node, seconds in slowest.items():
        yield Sample("raftfleet_exit_latency_node_seconds", (*labels, node), seconds)


def _rejoins(drill: DrillJudgement, labels: Labels, offset: float) -> Iterator[Sample]:
    for rejoin in drill.rejoins:
        series, lasted = (*labels, rejoin.cause), rejoin.lasted
        yield Sample("raftfleet_rejoins_censored", series, lasted is None)
        if lasted is not None and not lasted.imprecise and rejoin.caught_up is not None:
            at = rejoin.caught_up.hi + offset
            yield Sample("raftfleet_rejoin_seconds", series, lasted.hi, at)
            yield Sample("raftfleet_rejoin_last_seconds", series, lasted.hi, at)


def _logs(journal: Journal, span: Span, labels: Labels) -> Iterator[Sample]:
    last = journal.seqs[span.until - 1]
    described = [event for event in journal.of(ClusterDescribed) if event.seq <= last]
    rules = {rule.name: str(rule.judge) for rule in described[-1].log_rules} if described else {}
    lines: Counter[tuple[str, str]] = Counter()
    for _, event in journal.notable_between(span.start, span.until):
        if isinstance(event, LogTally):
            level = event.level.lower() if event.level.lower() in LEVELS else "other"
            lines[level, rules.get(event.rule, "unknown")] += event.count
    for (level, verdict), count in sorted(lines.items()):
        yield Sample("raftfleet_log_lines", (*labels, level, verdict), count)


# --- writes ----------------------------------------------------------------------------------


def _outages(drill: DrillJudgement, labels: Labels, offset: float) -> Iterator[Sample]:
    everywhere = sorted(
        (outage for outage in drill.outages if not outage.via), key=lambda outage: outage.end
    )
    for outage in everywhere:
        yield Sample("raftfleet_outages_censored", labels, not outage.ended)
        yield Sample("raftfleet_outages_unobserved", labels, bool(outage.gaps))
        if outage.ended and not outage.gaps:
            at = outage.end + offset
            yield Sample("raftfleet_outage_seconds", labels, outage.bounds.hi, at)
            yield Sample("raftfleet_outage_last_seconds", labels, outage.bounds.hi, at)
    if everywhere or drill.evidence.get("acknowledged_writes"):
        longest = max((each.lead + each.seconds + each.hidden for each in everywhere), default=0.0)
        yield Sample("raftfleet_outage_longest_seconds", labels, longest)
        for name, key in (("longest", "total outage"), ("counted", "outage")):
            bounds = drill.longest.get(key)
            yield Sample(f"raftfleet_outage_{name}_min_seconds", labels, bounds.lo if bounds else 0)


def _writes(journal: Journal, span: Span, labels: Labels) -> Iterator[Sample]:
    end = span.until if span.end is None else span.end + 1
    results: Counter[str] = Counter()
    wrote = False
    for event in journal.events[span.start : end]:
        if isinstance(event, WriteEnded):
            results[event.outcome] += 1
        elif isinstance(event, WriteSkipped):
            results["skipped"] += event.count
        wrote = wrote or isinstance(event, WriterStarted)
    for result in WRITES if wrote or results else ():
        yield Sample("raftfleet_writes", (*labels, result), results[result])
