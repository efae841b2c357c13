"""Which acknowledged writes a system may lose as it is configured: the last ones before a failover.

Where a leader acknowledges writes before others have them, they are gone when another node takes over.
That is a choice of whoever configured it, and no defect, as long as it keeps within its bounds: those
that the settings promise, or else what a healthy replica may not have received yet.
"""

from __future__ import annotations

import math
from typing import TYPE_CHECKING

from raftfleet.journal.cluster_state import SETTLES

if TYPE_CHECKING:
    from collections.abc import Sequence

    from raftfleet.journal.events import WriteEnded
    from raftfleet.journal.values import MayLose

    from .takeovers import Takeover

__all__ = ["AllowedLosses"]

_UNDER_WAY = 1.0
"""Seconds for what was on its way between two looks at the old leader."""


class AllowedLosses:
    """The writes that the failovers of a drill may have lost.

    ``why`` says in words why they may, empty when none may be lost. ``limit`` is how many seconds before
    the old leader was lost they may have been acknowledged, ``promised`` whether the settings say so.
    ``why_forgotten`` says why a power failure may take writes. ``power_cuts`` are those of the drill, as
    takeovers by nobody.
    """

    def __init__(
        self,
        may_lose: MayLose | None,
        takeovers: Sequence[Takeover],
        may_forget: MayLose | None = None,
        power_cuts: Sequence[Takeover] = (),
    ) -> None:
        seconds = may_lose.seconds if may_lose else None
        self.why = may_lose.why if may_lose else ""
        self.promised = seconds is not None
        self.limit = SETTLES if seconds is None else seconds
        self.takeovers = takeovers if may_lose else ()
        self._after = math.inf if seconds is None else seconds
        self.why_forgotten = may_forget.why if may_forget else ""
        self.power_cuts = tuple(power_cuts) if may_forget else ()
        forgets = may_forget.seconds if may_forget else None
        self._forgets = math.inf if forgets is None else forgets

    def lost_with(self, write: WriteEnded) -> Takeover | None:
        """Return the failover that explains why this write is gone, be it within the limit or not.

        Or the power failure: that explains only what is within its limit.
        """
        for one in self.power_cuts:
            if one.lost.lo - self._forgets <= write.t <= one.lost.hi:
                return one
        for one in self.takeovers:
            if self._earliest(one) <= write.t <= self.until(one):
                return one
        return None

    def until(self, one: Takeover) -> float:
        """Return how long a leader that was replaced may go on acknowledging writes."""
        return max(one.lost.hi, one.alone) + self._after

    def _earliest(self, one: Takeover) -> float:
        """Return since when the new leader may lack what the old one acknowledged."""
        allowed, seen = one.lost.lo - self.limit, one.level - _UNDER_WAY
        if math.isinf(one.ahead):  # it was not seen to lack anything
            return allowed if self.promised else max(allowed, seen)
        return min(allowed, seen) if self.promised else seen
