"""`progress`: writes must not stall for longer than the outage limit during a drill.

The user can set the limit with `max_outage`. It then applies even if the drill does
not list this check under `expects:`.

By default, the limit is the sum of the longest expected election, the time allowed for a node's
shutdown, and a few intervals between test writes. It is extended if a further fault delays the
recovery. The shutdown time does not excuse an election that never completes.

If the user set no limit and the election timeouts are unknown, an outage is a violation only if it
never ends.

A drill that breaks the quorum on purpose has no default limit for the outage that this causes. The
limit does apply to an outage that begins after the faults have ended. Within the limit, such a late
outage is a warning. If it has not ended when the drill does, the drill is inconclusive.

A stall through only one node is a warning, unless that node was down, paused or partitioned and
recovered in time afterwards.
"""

import math
from collections.abc import Iterator

from raftfleet.domain.claims import Evidence
from raftfleet.domain.limits import SHORTEST_SEEN
from raftfleet.domain.values import Interval, Timing, reaction_of
from raftfleet.journal import events as ev
from raftfleet.journal.progress import RecoveryProgressed
from raftfleet.judge.analysis.client_outages import excluded_in
from raftfleet.judge.analysis.failovers import Outcome
from raftfleet.judge.analysis.measurements import Measurement
from raftfleet.judge.analysis.outages import (
    Outage,
    longest_bounds,
    shortest_always_detectable,
    writing,
)
from raftfleet.judge.analysis.spans import overlapping, within
lazy from raftfleet.judge.analysis.drill import DrillFacts

from .distance import naming_distance
from .finding import Check, Examines, Finding, Severity
from .missing_evidence import HINT_COPY, HINT_GAP, HINT_NO_WRITES, HINT_WRITES_PAUSED
from .standard import WITH_WRITES
from .traits import Excuse, Stage, Trait, Traits

__all__ = ["PROGRESS", "longest_outage", "measured_outage", "outage_budget"]

_NAME = "progress"
_HINT_OFTEN = (
    "raise `write_rate`, and raise `write_budget` so that the writers can sustain that rate"
)
_HINT_LATE = (
    "run the drill again with a lower `write_rate`, or from a machine that is closer to the nodes"
)
_HINT_RECOVERING = "use a health check or a client that avoids a node until it has recovered"
_HINT_DONOR = (
    "if the stalled node was the donor, route clients around donors, or use a transfer method that "
    "does not block them"
)
_SLOTS = 4
_MOST_ROUNDS = 3
_JUST_BEFORE = 1.0
"""Writes may still be acknowledged for this many seconds after a fault's injection has begun."""
_NOTICEABLE = 2.0
"""An outage after the faults is reported if it lasts longer than this many seconds."""
_LAG = 0.1
"""The tolerance for test clients that stop writing before the drill's `watch:` time is over.

It is applied twice: as a fraction of that time, and as an additional number of seconds.
"""


def _judge(window: DrillFacts) -> Iterator[Finding]:
    yield from _demotions(window)
    budget = outage_budget(window)
    too_long = [outage for outage in window.outages if _is_too_long(window, outage, budget)]
    everywhere = [outage for outage in too_long if not outage.via]
    for outage in window.outages:
        if outage.via and (outage not in too_long or any(map(outage.overlaps, everywhere))):
            continue
        allowed = budget + _for_faults_in_a_row(window, outage)
        finding = _finding(window, outage, allowed) if outage in too_long else None
        if finding is None or finding.severity is Severity.NOTE:
            finding = _undecided(window, outage, allowed) or _late(window, outage) or finding
        if finding:
            yield finding
    seen = shortest_always_detectable(window)
    if "outage" in window.drill.stated and seen > budget:
        text = f"writes were too infrequent to detect outages shorter than {seen:.2g} s, but the limit is {budget:g} s"
        yield Finding(_NAME, Severity.GAP, text, stated=True, hint=_HINT_OFTEN)
    yield from _missing_writes(window)


def _has_limit(window: DrillFacts) -> bool:
    return "outage" in window.drill.budget or _timing(window) is not None


def _is_too_long(window: DrillFacts, outage: Outage, budget: float) -> bool:
    over = outage.bounds.lo > budget and (_has_limit(window) or outage.lasted_to_the_end)
    return over or _election_never_completed(window, outage)


def _finding(window: DrillFacts, outage: Outage, budget: float) -> Finding:
    stated = "outage" in window.drill.stated
    limit = window.drill.limit_source("outage", budget)
    if _election_never_completed(window, outage):
        limit = "no leader was elected within the expected range"
    text = _described(outage, limit)
    if any(
        s.since < s.takeover.t and s.since < outage.end and outage.start < s.until
        for s in window.stale_leaders
    ):
        text += "; writes that were lost later do not count"
    counted = _counted(window, outage)
    if counted.lo < outage.bounds.lo and not window.holes:
        text += f"; {counted.lo:.1f} s excluding the time in which the drill left no quorum"
    severity = Severity.WARNING if outage.via else Severity.VIOLATION
    unseen = _no_quorum_seen(window, outage)
    if unseen and not outage.via:
        text += (
            f"; {' and '.join(unseen)} could not be reached, and without them there is no quorum"
        )
        severity = Severity.GAP
    in_time = counted.lo <= budget and not _election_never_completed(window, outage)
    if in_time or _may_take_any_time(window, outage) or _was_away(window, outage, budget):
        severity = Severity.NOTE
    node, cause = outage.via or None, outage.cause
    remark, hint = _recovery_during(window, outage)
    return Finding(
        _NAME, severity, text + remark, node, t=outage.start, cause=cause, stated=stated, hint=hint
    )


def _recovery_during(window: DrillFacts, outage: Outage) -> tuple[str, str]:
    """Return a remark and a hint if a recovery can explain why writes through one node stalled."""
    work = [
        event.progress
        for event in window.of(RecoveryProgressed)
        if outage.via and outage.start <= event.t <= outage.end
    ]
    if own := [progress.activity for progress in work if progress.node == outage.via]:
        return f"; the node was recovering ({', '.join(dict.fromkeys(own))})", _HINT_RECOVERING
    if receivers := [progress.node for progress in work if progress.activity == "state transfer"]:
        return f"; {receivers[0]} was receiving a state transfer", _HINT_DONOR
    return "", ""


def _may_take_any_time(window: DrillFacts, outage: Outage) -> bool:
    """Return whether an outage has no time limit because the drill broke the quorum on purpose.

    Writes then only have to resume eventually, unless the user set a limit.
    """
    drill = window.drill
    return (
        drill.allow_quorum_loss
        and "outage" not in drill.stated
        and not outage.lasted_to_the_end
        and not _began_after_faults(window, outage)
    )


def _began_after_faults(window: DrillFacts, outage: Outage) -> bool:
    """Return whether a fault preceded an outage, but none overlapped it."""
    ended = max((hi for lo, hi in window.disruptions if lo < outage.end), default=math.inf)
    return ended < outage.start


def _late(window: DrillFacts, outage: Outage) -> Finding | None:
    """Return a finding for an outage within the limit that began or persisted after the faults."""
    if outage.via or outage.bounds.lo + outage.delay <= _NOTICEABLE or window.cut:
        return None
    last_write = max(span.hi for span in writing(window))
    ended = max((hi for _, hi in window.disruptions), default=math.inf)
    if outage.lasted_to_the_end and ended < last_write <= outage.end:
        text = (
            f"{_described(outage, 'until the drill ended')}; it is unknown whether writes resumed"
        )
        hint = "check the cluster with `raftfleet status`, and lengthen the drill's `watch:` period"
        return Finding(_NAME, Severity.GAP, text, t=outage.start, cause=outage.cause, hint=hint)
    if outage.ended and outage.bounds.lo > _NOTICEABLE and _began_after_faults(window, outage):
        text = _described(outage, "although no fault was active")
        hint = "find the reason for this delayed outage in logs/ of the run directory"
        return Finding(_NAME, Severity.WARNING, text, t=outage.start, cause=outage.cause, hint=hint)
    return None


def _undecided(window: DrillFacts, outage: Outage, budget: float) -> Finding | None:
    stated = "outage" in window.drill.stated
    if outage.via or not (outage.gaps or window.holes or stated or outage.delay):
        return None
    counted = _counted(window, outage)
    uncertain = outage.gaps or window.holes or stated or counted.lo + outage.delay > budget
    if not uncertain or counted.hi <= budget:
        return None
    if outage.ended and (_may_take_any_time(window, outage) or not _has_limit(window)):
        return None
    limit = window.drill.limit_source("outage", budget)
    text = f"{_described(outage, limit)}; it is unknown whether the outage exceeded the limit"
    otherwise = _HINT_LATE if outage.lead else HINT_WRITES_PAUSED
    hint = HINT_COPY if window.holes else HINT_GAP if outage.gaps else otherwise
    finding = Finding(
        _NAME, Severity.GAP, text, t=outage.start, cause=outage.cause, stated=stated, hint=hint
    )
    return finding if outage.gaps or window.holes else naming_distance(window, finding, counted)


def _described(outage: Outage, limit: str) -> str:
    text = (
        f"no write through {outage.via or 'any node'} was acknowledged for "
        f"{'' if outage.ended else 'at least '}{outage.seconds:.1f} s ({limit})"
    )
    if outage.cause:
        text += f": {outage.cause}"
    if outage.gaps:
        text += f"; {outage.unobserved:.1f} s were not observed"
    if outage.gaps and outage.fragments:
        text += f", and writes were seen to fail for {outage.bounds.lo:.1f} s in a row"
    if outage.lead > SHORTEST_SEEN:
        text += f"; it can have begun {outage.lead:.1f} s earlier, because the last acknowledgement was late"
    if store := outage.dcs_remark:
        text += f"; {store}"
    return text


def _counted(window: DrillFacts, outage: Outage) -> Interval:
    """Return an outage's duration, minus the time in which injected faults left no quorum."""
    counted = outage.unavailability.duration(excluded_in(window))
    # If a leader in failsafe mode may have lost another node too, its demotion may be legitimate.
    excusable = any(
        failsafe.silent and failsafe.fault.lo < outage.end and outage.start < failsafe.fault.hi
        for failsafe in window.failsafe_outages
    )
    if not excusable:
        return counted
    excused = outage.unavailability.duration(
        lambda lo, hi: Interval(0.0, window.without_quorum(lo, hi))
    )
    return Interval(min(counted.lo, excused.lo), counted.hi)


def _demotions(window: DrillFacts) -> Iterator[Finding]:
    """Yield a finding for each leader that stepped down on losing the DCS, despite failsafe mode.

    The DCS is the configuration store that holds the leader lock. In failsafe mode, a leader must
    keep accepting writes without it.
    """
    for failsafe in window.failsafe_outages:
        demoted, leader = failsafe.demoted, failsafe.leader
        if demoted is None:
            continue
        outages = [
            outage
            for outage in window.outages
            if not outage.via
            and within(outage.confirmed, demoted.lo - _JUST_BEFORE, demoted.hi + _JUST_BEFORE)
        ]
        if not outages:
            continue
        when = "during the DCS outage"
        if demoted.lo > failsafe.fault.hi:
            when = f"{demoted.hi - failsafe.fault.hi:.1f} s after the DCS outage had ended"
        text = (
            f"{leader} stepped down {when}, and no write was acknowledged for "
            f"{outages[0].seconds:.1f} s. In failsafe mode it must stay leader while it reaches "
            "all other nodes"
        )
        if failsafe.inferred:
            text += ". The mode is inferred: writes continued through an earlier DCS outage"
        severity, hint = Severity.VIOLATION, f"find the reason for the demotion in logs/{leader}/"
        if failsafe.silent:
            severity = Severity.GAP
            text += f". However, {' and '.join(failsafe.silent)} missed status polls shortly before"
        cause = failsafe.fault.name
        stated = "outage" in window.drill.stated and outages[0].bounds.lo > outage_budget(window)
        yield Finding(
            _NAME, severity, text, leader, t=demoted.hi, cause=cause, stated=stated, hint=hint
        )


def _election_never_completed(window: DrillFacts, outage: Outage) -> bool:
    """Return whether the outage was caused by an election that never completed.

    This is always false if the user set an outage limit, because that limit takes precedence.
    """
    return "outage" not in window.drill.budget and any(
        failover.outcome is Outcome.CENSORED
        and failover.predicted is not None
        and failover.elected is not None
        and failover.elected.lo >= failover.predicted.hi
        and outage.bounds.lo + outage.delay > failover.predicted.hi
        and outage.start < failover.counted_from.hi + failover.predicted.hi < outage.end
        for failover in window.leadership_changes.failovers
    )


def longest_outage(window: DrillFacts) -> Interval | None:
    """Return the duration of the longest cluster-wide outage, or None if no writes were sent.

    Any time in which the drill deliberately broke the quorum is subtracted. If no outage was
    detected, the result is the range from zero to the shortest detectable outage.
    """
    if not writing(window):
        return None
    low, high = 0.0, shortest_always_detectable(window)
    for outage in window.outages:
        if not outage.via:
            counted = _counted(window, outage)
            low = low if _no_quorum_seen(window, outage) else max(low, counted.lo)
            high = max(high, counted.hi)
    return Interval(low, high)


def measured_outage(window: DrillFacts) -> Iterator[Measurement]:
    """Yield the longest outage of the direct writes, unless messages take their place."""
    if not window.has_only_messages:
        writes = Evidence(len(window.of(ev.WriteEnded)), "write")
        missing = next((finding.message for finding in _missing_writes(window)), "")
        outages = [outage for outage in window.outages if not outage.via]
        yield Measurement(
            "outage",
            _NAME,
            longest_outage(window),
            writes,
            missing=missing,
            total=longest_bounds(outages),
            tracked=not any(outage.gaps for outage in outages),
        )


def _no_quorum_seen(window: DrillFacts, outage: Outage) -> list[str]:
    """Return the nodes on unreachable hosts, if their loss explains an outage, or else [].

    It explains the outage if the remaining nodes were too few for a quorum.
    """
    unseen = overlapping(window.observation_gaps.hosts, outage.start, outage.end)
    absent = {a.node for a in window.absences if a.lo < outage.end and a.hi > outage.start}
    left = len(window.voters - absent - set(unseen))
    return unseen if left < window.after.votes.to_go_on(len(window.voters)) else []


def _was_away(window: DrillFacts, outage: Outage, budget: float) -> bool:
    """Return whether an outage through one node is explained by its downtime, pause or partition.

    It is not explained if writes kept failing for too long after the node's return.
    """
    allowed = min(budget, reaction_of(_timing(window))) if outage.lasted_to_the_end else budget
    end = outage.end
    is_stale = any(stale.covers(outage.via, end - allowed, end) for stale in window.stale_leaders)
    return is_stale or any(
        absence.node == outage.via
        and absence.lo < outage.end <= absence.hi + allowed
        and absence.hi > outage.start
        for absence in window.absences
    )


def _timing(window: DrillFacts) -> Timing | None:
    return window.cluster.timing if window.cluster else None


def outage_budget(window: DrillFacts) -> float:
    """Return the drill's outage limit, or the default that follows from the cluster's timeouts."""
    given = window.drill.budget.get("outage")
    if given is not None:
        return given
    elections = [reaction_of(_timing(window))]
    elections += [
        failover.predicted.hi
        for failover in window.leadership_changes.failovers
        if failover.predicted
    ]
    slots = _SLOTS * max((span.period for span in writing(window)), default=0.0)
    exit_bound = window.cluster.exit_bound if window.cluster else 0.0
    # A leader can keep its role during a shutdown that is long by design, but serve no writes.
    explained = (exit_.latency.lo for exit_ in window.exits if exit_.latency and exit_.cause)
    return max(elections) + max([exit_bound, *explained]) + slots


def _for_faults_in_a_row(window: DrillFacts, outage: Outage) -> float:
    """Return by how many seconds to extend the default outage limit if faults came in a row.

    The default limit allows for one failover. Recovery takes longer if a second fault hits during
    the election, or hits the new leader before its first write.
    """
    timing = _timing(window)
    if timing is None or "outage" in window.drill.budget:
        return 0.0
    failover_starts: dict[str, list[float]] = {}
    for failover in window.leadership_changes.failovers:
        if outage.start - _JUST_BEFORE <= failover.counted_from.hi < outage.end:
            failover_starts.setdefault(failover.group, []).append(failover.counted_from.hi)
    longer = [max(times) - min(times) for times in failover_starts.values()]
    if any(outage.start - _JUST_BEFORE <= absence.lo < outage.end for absence in window.absences):
        for group in window.after.fixed_groups:
            if group not in failover_starts and (rounds := _terms_passed(window, outage, group)):
                elections = timing.elections(min(rounds, _MOST_ROUNDS))
                slowest = timing.predict(elections, survivors_behind=True, silent=True)
                longer.append(slowest.hi - timing.reaction)
    return max(longer, default=0.0)


def _terms_passed(window: DrillFacts, outage: Outage, group: str) -> int:
    views = [view for view in (*window.opening, *window.status_changes) if view.group == group]
    before, after = (
        max((view.status.term or 0 for view in views if view.t <= t), default=0)
        for t in (outage.start, outage.end)
    )
    return after - before


def _missing_writes(window: DrillFacts) -> Iterator[Finding]:
    """Yield a finding for each part of a drill in which no writes were sent to test availability.

    Writes are needed during each fault, and for the observation period (`watch:`) after it.
    """
    spans = writing(window)
    if not window.of(ev.WriteEnded):
        stated = "outage" in window.drill.stated
        text = "nothing was written during the drill, so write outages were not measured"
        yield Finding(_NAME, Severity.GAP, text, stated=stated, hint=HINT_NO_WRITES)
        return
    untested = [
        absence
        for absence in window.absences
        if window.start <= absence.lo <= window.end
        if not any(
            span.lo <= min(absence.hi, window.end) and span.hi >= absence.lo for span in spans
        )
    ]
    for name, absence in {each.name_among(untested): each for each in untested}.items():
        text = f"nothing was written during the {name}, so an outage would have been missed"
        yield Finding(
            _NAME, Severity.GAP, text, absence.node, t=absence.lo, hint=HINT_WRITES_PAUSED
        )
    if spans:  # the start of every writer may be missing from a damaged journal
        yield from _ended_early(window, max(span.hi for span in spans))


def _ended_early(window: DrillFacts, last: float) -> Iterator[Finding]:
    back = [hi for _, hi in window.disruptions if hi <= window.end]
    if window.cut or not back or window.of(ev.PeriodShortened):
        return
    writing_seconds = last - max(back)
    if writing_seconds < window.drill.watch * (1 - _LAG) - _LAG:
        unwatched = min(window.drill.watch - writing_seconds, window.end - last)
        text = f"nothing was written in the last {unwatched:.1f} s of the observation period, so a late outage would have been missed"
        yield Finding(_NAME, Severity.GAP, text, hint=HINT_WRITES_PAUSED)


PROGRESS = Check(
    _NAME,
    _judge,
    hint="check that an impaired leader steps down, and that the other nodes can commit without it. report.html shows each outage",
    examines=Examines("acknowledged write", lambda window: len(window.acknowledged)),
    traits=Traits(
        Stage.WRITES,
        Excuse.OUTAGE | Excuse.UNLISTED_VOTER,
        flags=Trait.DATED_AT_ONSET,
        needs="writes",
        standard=WITH_WRITES,
    ),
)
