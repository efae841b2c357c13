"""`progress`: writes never stand still longer than the drill's budget, until its watch ends.

The budget is `budget: {outage: SECONDS}`, or what people promise elsewhere; it holds whether the
drill expects progress or not. Without one, the limit is the longest time that the elections which
were held may take, plus the exit before them and the writers' slots around them; a leader that nobody replaces in
time has no exit to wait for. Faults in a row add up. Where the timing is not known either, only an outage that never ended is too
long.
"""

from __future__ import annotations

import math
from typing import TYPE_CHECKING

from raftfleet.analysis.failovers import Outcome
from raftfleet.analysis.outages import seen_throughout, writing
from raftfleet.analysis.spans import overlapping
from raftfleet.journal import events as ev
from raftfleet.journal.values import Interval, reaction_of

from .finding import Check, Finding, Severity

if TYPE_CHECKING:
    from collections.abc import Iterator

    from raftfleet.analysis.drill import DrillFacts
    from raftfleet.analysis.outages import Outage
    from raftfleet.journal.values import Timing

__all__ = ["PROGRESS", "longest_outage"]

_NAME = "progress"
_HINT_WRITE = "let writers run through the whole drill"
_HINT_OFTEN = "write more often: write_rate; a greater write_budget lets writers go on as fast"
_SLOTS = 4
_MOST_ROUNDS = 3
_JUST_BEFORE = 1.0
"""Seconds for which writes may still be acknowledged once a node is being struck."""
_LAG = 0.1
"""Share of the watch, or as many seconds, by which writers may end early."""


def _judge(window: DrillFacts) -> Iterator[Finding]:
    budget = _budget(window)
    promised = "outage" in window.drill.budget or _timing(window) is not None
    found = [
        outage
        for outage in window.outages
        if (outage.seconds > budget and (promised or not outage.ended))
        or _nobody_took_over(window, outage)
    ]
    everywhere = [outage for outage in found if not outage.via]
    for outage in found:
        if not outage.via or not any(outage.overlaps(whole) for whole in everywhere):
            yield _finding(window, outage, budget + _for_faults_in_a_row(window, outage))
    seen = seen_throughout(window)
    if "outage" in window.drill.stated and seen > budget:
        text = (
            f"outages below {seen:.2g} s were not seen all the time, and your limit is {budget:g} s"
        )
        yield Finding(_NAME, Severity.GAP, text, stated=True, hint=_HINT_OFTEN)
    yield from _missing_writes(window)


def _finding(window: DrillFacts, outage: Outage, budget: float) -> Finding:
    stated = "outage" in window.drill.stated
    limit = window.drill.stated.get("outage", f"budget {budget:g} s")
    if _nobody_took_over(window, outage):
        limit = "nobody took over in the time that the configuration promises"
    how = "" if outage.ended else "at least "
    text = (
        f"no write through {outage.via or 'any node'} was acknowledged for {how}"
        f"{outage.seconds:.1f} s ({limit})"
    )
    if outage.cause:
        text += f": {outage.cause}"
    if store := outage.store_in_words:
        text += f"; {store}"
    share = window.without_quorum(outage.start, outage.end)
    if stated:
        lasted = (
            f"{outage.lasted.lo:.1f}-{outage.lasted.hi:.1f} s" if outage.ended else "to the end"
        )
        text += f"; nobody took any for {lasted}, and the drill's own share is {share:.1f} s"
    severity = Severity.WARNING if outage.via else Severity.VIOLATION
    unseen = _no_quorum_seen(window, outage)
    if unseen and not outage.via:
        text += (
            f"; {' and '.join(unseen)} could not be reached, and without them there is no quorum"
        )
        severity = Severity.GAP
    in_time = outage.seconds - share <= budget and not _nobody_took_over(window, outage)
    # Without a quorum nobody writes, and it may take a while until it is back; but it has to come back.
    excused = in_time or (window.drill.allow_quorum_loss and outage.ended)
    if excused or _was_away(window, outage):
        severity = Severity.NOTE
    node, cause = outage.via or None, outage.cause
    return Finding(_NAME, severity, text, node, t=outage.start, cause=cause, stated=stated)


def _nobody_took_over(window: DrillFacts, outage: Outage) -> bool:
    """Whether it lasted because no other node led by when the timing promises it, nor later.

    Who states how long an outage may last has said what matters to them.
    """
    return "outage" not in window.drill.budget and any(
        failover.outcome is Outcome.CENSORED
        and failover.predicted is not None
        and failover.elected is not None
        and failover.elected.lo >= failover.predicted.hi
        and outage.seconds > failover.predicted.hi
        and outage.start < failover.counted_from.hi + failover.predicted.hi < outage.end
        for failover in window.leadership_changes.failovers
    )


def longest_outage(window: DrillFacts) -> Interval | None:
    """Return how long the longest outage was as a limit counts it, None where nothing was written.

    Where none was seen it was shorter than what is seen.
    """
    if not writing(window):
        return None
    low, high = 0.0, seen_throughout(window)
    for outage in window.outages:
        if not outage.via:
            lasted = outage.seconds - window.without_quorum(outage.start, outage.end)
            low = low if _no_quorum_seen(window, outage) else max(low, lasted)
            high = max(high, lasted if outage.ended else math.inf)
    return Interval(low, high)


def _no_quorum_seen(window: DrillFacts, outage: Outage) -> list[str]:
    """Return whose hosts could not be reached meanwhile, if the others were too few to go on."""
    unseen = overlapping(window.blind_spots.hosts, outage.start, outage.end)
    absent = {a.node for a in window.absences if a.lo < outage.end and a.hi > outage.start}
    left = len(window.after.nodes.keys() - absent - set(unseen))
    return unseen if left < window.after.votes.to_go_on(len(window.after.nodes)) else []


def _was_away(window: DrillFacts, outage: Outage) -> bool:
    """Whether the node that was written through was itself away meanwhile."""
    return any(
        absence.node == outage.via and absence.lo < outage.end and absence.hi > outage.start
        for absence in window.absences
    )


def _timing(window: DrillFacts) -> Timing | None:
    return window.cluster.timing if window.cluster else None


def _budget(window: DrillFacts) -> float:
    given = window.drill.budget.get("outage")
    if given is not None:
        return given
    elections = [reaction_of(_timing(window))]
    elections += [one.predicted.hi for one in window.leadership_changes.failovers if one.predicted]
    slots = _SLOTS * max((span.period for span in writing(window)), default=0.0)
    exit_bound = window.cluster.exit_bound if window.cluster else 0.0
    return max(elections) + exit_bound + slots


def _for_faults_in_a_row(window: DrillFacts, outage: Outage) -> float:
    """Return how many seconds longer an outage may be because a fault met an election.

    The next leader may be struck before it took a write. Or nobody led when a node was struck, so that no failover
    counts the rounds of the election.
    """
    timing = _timing(window)
    if timing is None or "outage" in window.drill.budget:
        return 0.0
    struck: dict[str, list[float]] = {}
    for failover in window.leadership_changes.failovers:
        if outage.start - _JUST_BEFORE <= failover.counted_from.hi < outage.end:
            struck.setdefault(failover.group, []).append(failover.counted_from.hi)
    longer = [max(times) - min(times) for times in struck.values()]
    if any(outage.start - _JUST_BEFORE <= one.lo < outage.end for one in window.absences):
        for group in window.after.groups:
            if group not in struck and (rounds := _terms_passed(window, outage, group)):
                elections = timing.elections(min(rounds, _MOST_ROUNDS))
                slowest = timing.predict(elections, survivors_behind=True, silent=True)
                longer.append(slowest.hi - timing.reaction)
    return max(longer, default=0.0)


def _terms_passed(window: DrillFacts, outage: Outage, group: str) -> int:
    views = [view for view in (*window.opening, *window.turns) if view.group == group]
    before, after = (
        max((view.status.term or 0 for view in views if view.t <= t), default=0)
        for t in (outage.start, outage.end)
    )
    return after - before


def _missing_writes(window: DrillFacts) -> Iterator[Finding]:
    """Check that writers wrote while nodes were away, and to the end."""
    spans = writing(window)
    if not window.of(ev.WriteEnded):
        stated = "outage" in window.drill.stated
        text = "nothing was written during the drill"
        yield Finding(_NAME, Severity.GAP, text, stated=stated, hint=_HINT_WRITE)
        return
    for absence in window.absences:
        if absence.lo < window.start or absence.lo > window.end:
            continue
        if not any(
            span.lo <= min(absence.hi, window.end) and span.hi >= absence.lo for span in spans
        ):
            text = f"nothing was written during the {absence.kind} of {absence.node}"
            yield Finding(_NAME, Severity.GAP, text, absence.node, t=absence.lo, hint=_HINT_WRITE)
    if spans:  # a damaged journal may lack the start of every writer
        yield from _ended_early(window, max(span.hi for span in spans))


def _ended_early(window: DrillFacts, last: float) -> Iterator[Finding]:
    """Check that writers went on while the drill watched, after the last node was back.

    What comes after the watch, reading back and collecting logs, has no time limit.
    """
    back = [absence.hi for absence in window.returns]
    if window.cut or not back:
        return
    writing_seconds = last - max(back)
    if writing_seconds < window.drill.watch * (1 - _LAG) - _LAG:
        unwatched = min(window.drill.watch - writing_seconds, window.end - last)
        text = (
            f"nothing was written in the last {unwatched:.1f} s of watching after the last return"
        )
        yield Finding(_NAME, Severity.GAP, text, hint=_HINT_WRITE)


PROGRESS = Check(_NAME, _judge, hint="see which node was away: outages, above")
