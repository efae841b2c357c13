"""Derives the history's entries from the journal of a run, which any release can have written."""

import math
from collections.abc import Iterator
from typing import Final
lazy from pathlib import Path

from raftfleet.domain.failover_causes import LOST
from raftfleet.journal import Journal, Span
from raftfleet.journal import events as ev
from raftfleet.journal.events.cluster import short_checksum
from raftfleet.journal.history_events import Moment, StateRecorded
from raftfleet.journal.run_folder import is_validation
from raftfleet.judge.verdict import DrillJudgement, Failover, Judgement, Outcome, Severity, Verdict
from raftfleet.judge.verdict.accepted import accepted_until
lazy from raftfleet.domain.state.settings_state import State
lazy from raftfleet.domain.values import Interval, Timing
lazy from raftfleet.judge.analysis.exits import Exit

from .identity import identity_of
from .model import Entry, Run
from .samples import MEASURES, Sample, measure_order

__all__ = [
    "HANDOVER",
    "OUTAGE_PER_FAILOVER",
    "drill_entries",
    "entries_of",
    "samples_of",
    "state_of",
]

HANDOVER: Final = "handover"
OUTAGE_PER_FAILOVER: Final = 2
"""An outage can outlast its failover by this factor, because clients wait for their timeouts."""
_GRACEFUL: Final = frozenset({"stop", "removal", "gone", LOST})
_LONGEST_REASON: Final = 300


def entries_of(judgement: Judgement, journal: Journal, folder: Path | None = None) -> list[Entry]:
    """Return an entry for each drill of a run. ``folder`` is the run directory."""
    return [entry for _, entry in drill_entries(judgement, journal, folder)]


def drill_entries(
    judgement: Judgement, journal: Journal, folder: Path | None = None
) -> Iterator[tuple[DrillJudgement, Entry]]:
    """Yield each drill with its entry. A drill whose cluster is not recorded is left out."""
    position = max((event.position for event in journal.of(ev.RunStarted)), default=0.0)
    for drill, span in zip(judgement.drills, journal.spans, strict=True):
        started, described = journal.events[span.start], _described(journal, span)
        if described is None or not isinstance(started, ev.DrillStarted):
            continue
        kind, violations = _kind(started, folder), drill.of(Severity.VIOLATION)
        problems = violations or drill.of(Severity.GAP)
        run = Run(
            id=judgement.run,
            drill=drill.drill,
            started=started.wall,
            ended=drill.ended_at,
            verdict=str(drill.verdict),
            kind=kind,
            product=described.product,
            directory=str(folder.resolve()) if folder else "",
            limits={name: limit for name, limit in started.budget.items() if name in MEASURES},
            failed_checks=tuple(dict.fromkeys(finding.check for finding in violations)),
            reason=problems[0].message[:_LONGEST_REASON] if problems else "",
            accepted=_accepted(drill, journal),
            # Each run of `explore` injects other faults.
            samples=() if kind == "exploration" else samples_of(drill, described.timing),
            position=position if position > started.wall else 0.0,
        )
        yield drill, Entry(run, identity_of(described), state_of(journal, span))


def _described(journal: Journal, span: Span) -> ev.ClusterDescribed | None:
    start, described = journal.events[span.start].seq, journal.of(ev.ClusterDescribed)
    return next(reversed([event for event in described if event.seq < start]), None)


def _kind(started: ev.DrillStarted, folder: Path | None) -> str:
    if not started.run_kind.controls_faults:
        return started.run_kind.name
    if started.drill == "explore":
        return "exploration"
    return "validation" if folder and is_validation(folder.resolve().parent) else "drill"


def _accepted(drill: DrillJudgement, journal: Journal) -> str:
    if drill.missing_evidence or accepted_until(drill, journal) is None:
        return ""
    checks = {"", *(finding.check for finding in drill.of(Severity.VIOLATION))}
    entries = (entry for event in journal.of(ev.FailuresAccepted) for entry in event.entries)
    return next(e.reason for e in entries if e.drill == drill.drill and e.check in checks)


# --- samples -----------------------------------------------------------------------------------


def samples_of(drill: DrillJudgement, timing: Timing | None = None) -> tuple[Sample, ...]:
    """Return a drill's longest duration of each kind, unless that was not measured to its end."""
    if drill.verdict is Verdict.INCONCLUSIVE or drill.damaged or not drill.completed:
        return ()
    failovers = list(_failovers(drill, timing))
    samples = [*failovers, *_exits(drill), *_tracked(drill, failovers), *_rejoins(drill)]
    samples += _unfinished(drill)
    longest = {(s.measure, s.kind): s for s in sorted(samples, key=lambda sample: sample.hi)}
    measured = (sample for sample in longest.values() if math.isfinite(sample.hi))
    return tuple(sorted(measured, key=lambda s: (measure_order(s.measure), s.kind)))


def _unfinished(drill: DrillJudgement) -> Iterator[Sample]:
    """Yield the endless durations of a failed drill, so that no shorter one stands for the drill."""
    if drill.verdict is Verdict.FAIL:
        censored = (f for f in drill.failovers if f.outcome is Outcome.CENSORED)
        yield from (Sample("failover", failover.cause, 0.0, math.inf) for failover in censored)
        yield from (Sample("rejoin", r.cause, 0.0, math.inf) for r in drill.rejoins if not r.lasted)


def _bounds(duration: Interval) -> tuple[float, float]:
    return round(duration.lo, 6), round(duration.hi, 6)


def _failovers(drill: DrillJudgement, timing: Timing | None) -> Iterator[Sample]:
    for failover in drill.failovers:
        is_measured = failover.outcome is Outcome.ELECTED and not failover.unobserved
        if failover.elected and is_measured:
            kind = HANDOVER if _is_handover(failover, failover.elected, timing) else failover.cause
            elections = max(1, failover.elections)
            expected = failover.predicted.hi / elections if failover.predicted else 0.0
            expected = round(expected, 3) if math.isfinite(expected) else 0.0
            lo, hi = _bounds(failover.elected)
            yield Sample("failover", kind, lo, hi, failover.victim, elections, expected)


def _is_handover(failover: Failover, elected: Interval, timing: Timing | None) -> bool:
    """Return whether a leader that was not killed had a successor before any timeout expired."""
    earliest = timing.predict().lo if timing and timing.hands_over else 0.0
    return failover.cause in _GRACEFUL and elected.lo <= earliest / 2


def _exits(drill: DrillJudgement) -> Iterator[Sample]:
    for exit_ in drill.exits:
        if duration := exit_.shutdown_time:
            role = "leader" if _was_leader(exit_, duration, drill) else "follower"
            yield Sample("exit", role, *_bounds(duration), exit_.node)


def _was_leader(exit_: Exit, duration: Interval, drill: DrillJudgement) -> bool:
    return exit_.at is not None and any(
        failover.victim == exit_.node
        and failover.counted_from.lo <= exit_.at.hi
        and failover.counted_from.hi >= exit_.at.lo - duration.hi
        for failover in drill.failovers
    )


def _tracked(drill: DrillJudgement, failovers: list[Sample]) -> Iterator[Sample]:
    """Yield the outage of the direct writes and of each client, and the timings of the features.

    Handovers and elections share a series here, which reveals a handover that no longer works.
    """
    elections = max((failover.elections for failover in failovers), default=1)
    expected = OUTAGE_PER_FAILOVER * max((failover.expected for failover in failovers), default=0.0)
    tracked = {(m.key, m.owner.label): m.value for m in drill.measurements if m.tracked}
    if not (drill.summary.has_direct_writes or drill.summary.unobserved_outage):
        tracked["outage", ""] = drill.longest["outage"]  # the messages stand for the direct writes
    for (measure, client), duration in tracked.items():
        if duration:
            kind = ", ".join(filter(None, [client, "" if drill.failovers else "no failover"]))
            lo, hi = _bounds(duration)
            yield Sample(measure, kind, lo, hi, "", elections, 0.0 if client else expected)


def _rejoins(drill: DrillJudgement) -> Iterator[Sample]:
    for rejoin in drill.rejoins:
        if rejoin.lasted:
            yield Sample("rejoin", rejoin.cause, *_bounds(rejoin.lasted), rejoin.node)


# --- state -------------------------------------------------------------------------------------


def state_of(journal: Journal, span: Span) -> State:
    """Return the state of the cluster at the start of a drill."""
    if (described := _described(journal, span)) is None:
        return {}
    first, last = journal.seqs[span.start], journal.seqs[span.until - 1]
    names = [node.name for node in described.nodes]
    versions = {e.node: e.version for e in journal.of(ev.NodeVersion) if e.seq < first}
    state: State = {
        "version": {node: {"the version": version or None} for node, version in versions.items()},
        "setting": {},
    }
    for setting in described.settings:
        for node in setting.nodes or names:
            state["setting"].setdefault(node, {})[setting.name.lstrip("-")] = setting.value
    for event in journal.of(StateRecorded):
        state |= event.state if first < event.seq <= last and event.moment is Moment.BEFORE else {}
    # A separate section, because the fingerprints of earlier runs in `build` are not comparable.
    if described.checksums:
        state["checksum"] = {
            node: {"the binary": short_checksum(digest)}
            for node, digest in described.checksums.items()
        }
    if timing := described.timing:
        state["timing"] = {
            "": {
                "the election timeout": f"{timing.election_min:g}-{timing.election_max:g} s",
                "the heartbeat interval": f"{timing.heartbeat:g} s",
            }
        }
    state["product"] = {"": {"the version": described.build or None}}
    state["member"] = {"": {node.name: node.address for node in described.nodes}}
    for run in journal.of(ev.RunStarted)[:1]:
        state["controller"] = {"": {"raftfleet's version": run.versions.get("raftfleet")}}
    return state
