"""Finds the periods in which a product's nodes are known not to respond during a failover."""

from __future__ import annotations

from typing import TYPE_CHECKING

from .spans import without

if TYPE_CHECKING:
    from .drill import DrillFacts

__all__ = ["expected_stall"]


def expected_stall(window: DrillFacts, node: str, since: float, until: float) -> float:
    """Return how many seconds of a node's silence are explained by a new leader's takeover.

    Some products block status requests during a takeover, for up to `Timing.stall` seconds. Only
    time around an observed election counts, and only while the node's host responded.
    """
    timing = window.cluster.timing if window.cluster else None
    if timing is None or not timing.stall:
        return 0.0
    overlaps = [
        (max(since, failover.counted_from.lo), min(until, failover.t + timing.stall))
        for failover in window.leadership_changes.failovers
        if failover.t is not None and failover.new_leader and since <= failover.t
    ]
    observed = without(
        [(lo, hi) for lo, hi in overlaps if lo < hi], window.observation_gaps.hosts.get(node, ())
    )
    return min(timing.stall, max((hi - lo for lo, hi in observed), default=0.0))
