"""Summarises what a drill would do to a cluster: its duration, faults and longest outage."""

from __future__ import annotations

import math
from typing import TYPE_CHECKING

from raftfleet.record import Record

if TYPE_CHECKING:
    from collections.abc import Sequence

    from .dry_run_cluster import PlanStep

__all__ = ["Impact", "PlannedFault", "impact_of"]


class PlannedFault(Record, frozen=True):
    """A fault that a dry run predicts on one node, timed in seconds from the start of the dry run.

    ``until`` is the end of the fault, or None if no step undoes it. ``undo`` explains to the user
    whether and how the fault is undone.
    """

    node: str
    what: str
    after: float
    until: float | None
    undo: str


class Impact(Record, frozen=True):
    """The predicted impact of a drill: its typical duration, longest write outage and faults.

    ``outage`` is infinite if the cluster would be left without a quorum.
    """

    seconds: float
    outage: float
    harms: tuple[PlannedFault, ...]


def impact_of(steps: Sequence[PlanStep]) -> Impact:
    """Predict the duration, write outage and faults of a drill from its dry-run steps.

    Each step is assumed to take its typical time.
    """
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
    """Return the longest write outage that these dry-run steps would cause, in seconds.

    An outage consists of any time without a quorum, followed by one election. The result is
    infinite if the cluster would be left without a quorum.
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
