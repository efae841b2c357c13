"""Summarises a plan's impact: its duration, the affected nodes and the worst outage."""

from __future__ import annotations

import math
from typing import TYPE_CHECKING

from raftfleet.record import Record

if TYPE_CHECKING:
    from collections.abc import Sequence

    from .dry_run_cluster import PlanStep

__all__ = ["Impact", "PlannedFault", "impact_of"]


class PlannedFault(Record, frozen=True):
    """A fault on one node, with its start and end in seconds from the beginning of the plan.

    ``until`` is None if no step of the plan undoes the fault. ``undo`` is the text that explains to
    the user whether and how the fault is undone.
    """

    node: str
    what: str
    after: float
    until: float | None
    undo: str


class Impact(Record, frozen=True):
    """A plan's typical duration, its longest expected write outage, and its faults.

    ``outage`` is infinite if the plan ends without a quorum.
    """

    seconds: float
    outage: float
    harms: tuple[PlannedFault, ...]


def impact_of(steps: Sequence[PlanStep]) -> Impact:
    """Compute the impact of a plan, assuming that each step takes its typical time."""
    now, began = 0.0, []
    for step in steps:
        began.append(now)
        now += step.usual
    harms = []
    for number, step in enumerate(steps):
        if step.harm:
            later = range(number + 1, len(steps))
            restored = next(
                (n for n in later if steps[n].restores and steps[n].host == step.host), None
            )
            until = None if restored is None else began[restored] + steps[restored].usual
            harms.append(PlannedFault(step.host, step.harm, began[number], until, step.undo))
    return Impact(now, _outage(steps, began), tuple(harms))


def _outage(steps: Sequence[PlanStep], began: Sequence[float]) -> float:
    """Return the longest write outage that the plan predicts, in seconds.

    An outage lasts for one election, plus any time without a quorum before it. The result is
    infinite if the plan ends without a quorum.
    """
    worst = max((step.outage for step in steps), default=0.0)
    lost = None
    for step, at in zip(steps, began, strict=True):
        if step.margin < 0 and lost is None:
            lost = at
        elif step.margin >= 0 and lost is not None:
            outage = max((other.outage for other in steps), default=0.0)
            worst, lost = max(worst, at + step.usual - lost + outage), None
    return worst if lost is None else math.inf
