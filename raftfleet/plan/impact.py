"""What the steps of a plan come to: how long it takes, who is touched when, the worst outage."""

from __future__ import annotations

import math
from typing import TYPE_CHECKING

from raftfleet.record import Record

if TYPE_CHECKING:
    from collections.abc import Sequence

    from .dry_run_cluster import PlanStep

__all__ = ["Harm", "Outlook", "outlook"]


class Harm(Record, frozen=True):
    """What is done to a node: how many seconds after the beginning, and until when.

    ``until`` is None where no step of the plan undoes it; ``undo`` says what happens then.
    """

    node: str
    what: str
    after: float
    until: float | None
    undo: str


class Outlook(Record, frozen=True):
    """A plan in short: seconds it usually takes, and the longest time without a write to expect.

    ``outage`` is infinite when the plan leaves too few nodes for a quorum.
    """

    seconds: float
    outage: float
    harms: tuple[Harm, ...]


def outlook(steps: Sequence[PlanStep]) -> Outlook:
    """Return what these steps come to if each takes as long as it usually does."""
    now, began = 0.0, []
    for step in steps:
        began.append(now)
        now += step.usual
    harms = []
    for number, step in enumerate(steps):
        if step.harm:
            later = range(number + 1, len(steps))
            mended = next((n for n in later if steps[n].mends and steps[n].host == step.host), None)
            until = None if mended is None else began[mended] + steps[mended].usual
            harms.append(Harm(step.host, step.harm, began[number], until, step.undo))
    return Outlook(now, _outage(steps, began), tuple(harms))


def _outage(steps: Sequence[PlanStep], began: Sequence[float]) -> float:
    """Return the longest wait for another leader, or for a quorum and then a leader."""
    worst = max((step.outage for step in steps), default=0.0)
    lost = None
    for step, at in zip(steps, began, strict=True):
        if step.margin < 0 and lost is None:
            lost = at
        elif step.margin >= 0 and lost is not None:
            outage = max((one.outage for one in steps), default=0.0)
            worst, lost = max(worst, at + step.usual - lost + outage), None
    return worst if lost is None else math.inf
