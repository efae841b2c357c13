"""`split-brain`: a leader that was replaced acknowledges no more writes.

One that is cut off, or whose keeper died, may not know that another node has taken over. What it
acknowledges from then on is thrown away when it is back. Where the configuration lets a leader go on
alone for as long as it likes, that is a note; where only for some seconds, what comes later counts.
"""

from __future__ import annotations

from bisect import bisect_right
from typing import TYPE_CHECKING

from raftfleet.analysis.failovers import Outcome
from raftfleet.journal import events as ev

from .finding import Check, Finding, Severity

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping

    from raftfleet.analysis.drill import DrillFacts

__all__ = ["SPLIT_BRAIN"]

_NAME = "split-brain"


def _judge(window: DrillFacts) -> Iterator[Finding]:
    failovers = window.leadership_changes.of(Outcome.ELECTED)
    acknowledged = _acknowledged(window) if failovers else {}
    may_lose = window.cluster.may_lose if window.cluster else None
    allowed = may_lose.why if may_lose and may_lose.seconds is None else ""
    for failover in failovers:
        if failover.t is None or failover.new_leader == failover.victim:
            continue
        victim, group, replaced = failover.victim, failover.group, failover.t
        # If the election was seen late, the node may have returned and left again in the meantime.
        away_at = failover.counted_from.hi if failover.unobserved else replaced
        since, until = (
            max(replaced, failover.counted_from.hi),
            _alone_until(window, victim, away_at),
        )
        requests = acknowledged.get(victim, [])
        first = bisect_right(requests, (since, since))
        may = 0.0 if allowed else _may_go_on_until(window, victim, replaced)
        late = [answered for _, answered in requests[first:] if may < answered < until]
        if late:
            text = (
                f"{group}: {victim} acknowledged {len(late)} writes after {failover.new_leader} had"
                f" replaced it as leader, the last {late[-1] - replaced:.1f} s later"
                + (f", as the configuration allows: {allowed}" if allowed else "")
            )
            severity = Severity.NOTE if allowed else Severity.VIOLATION
            yield Finding(_NAME, severity, text, victim, group, replaced, stated=not allowed)


def _may_go_on_until(window: DrillFacts, node: str, replaced: float) -> float:
    """Return how long the configuration lets a leader go on that was replaced at this moment."""
    losses = window.allowed_losses
    taken = [one for one in losses.takeovers if (one.old, one.t) == (node, replaced)]
    return max((losses.until(one) for one in taken), default=0.0)


def _acknowledged(window: DrillFacts) -> Mapping[str, list[tuple[float, float]]]:
    """Return when the requests through each node were sent and answered that acknowledged a write."""
    found: dict[str, list[tuple[float, float]]] = {}
    for write in window.of(ev.WriteEnded):
        if write.outcome == "ok":
            last = write.legs[-1] if write.legs else None
            via, sent = (last.via, last.sent) if last else (write.via, write.sent)
            found.setdefault(via, []).append((sent, last.answered if last else write.t))
    return {via: sorted(requests) for via, requests in found.items()}


def _alone_until(window: DrillFacts, node: str, t: float) -> float:
    """Return until when a node that was away could certainly not pass a write on to another."""
    others = window.after.nodes.keys() - {node}
    away = (
        one
        for one in window.absences
        if one.node == node and one.lo <= t and one.kind != "hanging-disk"  # it still reaches them
    )
    return max((one.back for one in away if not one.peers or one.peers >= others), default=t)


SPLIT_BRAIN = Check(
    _NAME,
    _judge,
    hint="check the fencing: a leader must stop accepting writes when it cannot confirm its leadership",
)
