"""Determines on which nodes, and in which period, the cause of a violation can have been logged."""

import math
from collections.abc import Collection
from typing import NamedTuple

from raftfleet.judge.checks.all_checks import traits_of
from raftfleet.judge.checks.traits import Stage, Trait
lazy from raftfleet.judge.analysis.drill import DrillFacts
lazy from raftfleet.judge.checks.finding import Finding

__all__ = ["Affected", "affected_by"]


class Affected(NamedTuple):
    """The nodes that failed or should have taken over, from ``since`` to ``until``.

    Attributes:
        is_exact: False if the cause can lie long before or after that period.
        sources: Further nodes whose lasting errors matter, such as the leader of a lagging node.
    """

    nodes: Collection[str]
    since: float
    until: float
    is_exact: bool = True
    sources: Collection[str] = frozenset()


def affected_by(window: DrillFacts, finding: Finding) -> Affected:
    """Return the nodes and the period that a finding concerns."""
    traits, node, t = traits_of(finding.check), finding.node, finding.t
    everyone = frozenset(window.after.nodes)
    for failover in window.leadership_changes.failovers if Trait.FAILOVER in traits.flags else ():
        if (failover.victim, failover.group, failover.t) == (node, finding.group, t):
            waited = failover.elected.lo if failover.elected else math.inf
            until = min(window.end, failover.counted_from.hi + waited) if t is None else t
            return Affected(everyone - {failover.victim}, failover.counted_from.lo, until)
    nodes = {node} if node else everyone
    sources = {*window.after.leaders().values()} if Trait.REPLICATION in traits.flags else set()
    if t is None and node is None:
        return Affected((), math.inf, math.inf, sources=everyone)
    if t is None:
        return Affected(nodes, math.inf, math.inf, is_exact=False, sources=sources)
    spans = []
    if traits.stage is Stage.WRITES:
        spans = [(outage.start, outage.end) for outage in window.outages if outage.start == t]
    elif traits.stage is Stage.EXIT:
        spans = [
            (process.signals[0].sent.at.lo, process.ended.hi if process.ended else window.end)
            for process in window.present
            if process.node == node and process.signals
        ]
    since, until = next(((lo, hi) for lo, hi in spans if lo <= t <= hi), (t, t))
    return Affected(nodes, since, until, Trait.DATED_LATE not in traits.flags, sources)
