"""Determine which acknowledged writes a system's configuration allows it to lose.

With asynchronous replication, a failover loses the writes that the new leader had not received.
That is the operator's choice and not a defect, as long as the loss stays within a limit. The limit
comes from the system's settings, or else from the normal lag of a healthy replica.
"""

import math
from collections.abc import Sequence

from raftfleet.domain.cluster.cluster_state import SETTLES
lazy from raftfleet.domain.values import MayLose
lazy from raftfleet.journal.events import WriteEnded

lazy from .takeovers import Takeover

__all__ = ["AllowedLosses", "acknowledged_by"]

_UNDER_WAY = 1.0
"""Seconds of tolerance for writes that were in flight between two polls of the old leader."""


def acknowledged_by(write: WriteEnded) -> str:
    """Return the node that acknowledged a write, after any redirects."""
    return write.legs[-1].via if write.legs else write.via


class AllowedLosses:
    """Decides whether a lost write is expected, for example with asynchronous replication.

    ``starts`` are the times at which any node was started.

    Attributes:
        why: Why the configuration allows a failover to lose writes, or "" if it does not.
        remedy: The product's advice against such a loss, or "".
        stale_remedy: The same for the writes that a former leader acknowledged.
        limit: How many seconds old a lost write is allowed to be when the old leader fails.
        configured: Whether ``limit`` comes from the system's settings instead of a default.
        why_forgotten: Why the configuration allows a power failure to lose writes.
        power_cuts: The drill's power failures, each represented as a leader change (`Takeover`)
            that has no new leader.
        eviction: The setting under which the cluster has evicted keys during the drill, or "".
    """

    def __init__(
        self,
        may_lose: MayLose | None,
        takeovers: Sequence[Takeover],
        may_forget: MayLose | None = None,
        power_cuts: Sequence[Takeover] = (),
        eviction: str = "",
        *,
        starts: Sequence[float] = (),
    ) -> None:
        self._starts = starts
        seconds = may_lose.seconds if may_lose else None
        self.why = may_lose.why if may_lose else ""
        self.remedy = may_lose.remedy if may_lose else ""
        self.stale_remedy = may_lose.stale_remedy if may_lose else ""
        self.eviction = eviction
        self.configured = seconds is not None
        self.limit = SETTLES if seconds is None else seconds
        self.takeovers = takeovers if may_lose else ()
        self._after = math.inf if seconds is None else seconds
        self.why_forgotten = may_forget.why if may_forget else ""
        self.power_cuts = tuple(power_cuts) if may_forget else ()
        forgets = may_forget.seconds if may_forget else None
        self._forgets = math.inf if forgets is None else forgets

    def is_bounded(self, cause: Takeover | None) -> bool:
        """Return whether a setting limits the loss in a failover or, otherwise, in a power failure."""
        return self.configured if cause and cause.new else math.isfinite(self._forgets)

    def lost_with(self, write: WriteEnded) -> Takeover | None:
        """Return the leader change or power failure that explains why a write was lost, or None.

        For a leader change, the caller still has to check that the write's age is within the limit.
        """
        return self.lost_at(write.t, acknowledged_by(write))

    def lost_at(self, t: float, node: str = "", sent: float = math.inf) -> Takeover | None:
        """Return the failover or power failure that excuses losing a write, or None.

        ``t`` is when the write was acknowledged. With asynchronous replication, for example, a
        failover is allowed to lose the writes that were acknowledged shortly before it.
        ``node`` has acknowledged the write, and is "" if that is unknown.
        """
        causes = (c for c in self.periods_at(t) if not self._is_of_successor(c, min(t, sent), node))
        return next(causes, None)

    def periods_at(self, t: float) -> list[Takeover]:
        """Return the failovers and power failures that allow some node to lose a write of the time ``t``."""
        return [
            *(cut for cut in self.power_cuts if cut.lost.lo - self._forgets <= t <= cut.lost.hi),
            *(each for each in self.takeovers if self._earliest(each) <= t <= self.until(each)),
        ]

    def _is_of_successor(self, takeover: Takeover, t: float, node: str) -> bool:
        """Return whether a later leader acknowledged a write. Only its own failure can excuse that.

        Without a configured limit, a former leader can acknowledge writes until it has rejoined, and
        again after a restart.
        """
        if self.configured or not takeover.new or t <= takeover.t:
            return False
        if node:
            return node == max((e for e in self.takeovers if e.t < t), key=lambda e: e.t).new
        rejoined = takeover.rejoined + _UNDER_WAY
        return rejoined < t and not any(takeover.rejoined < start <= t for start in self._starts)

    def can_be_evicted(self, t: float, node: str = "") -> bool:
        """Return whether eviction explains a missing write that ``node`` acknowledged at ``t``.

        It does not explain a write that the next leader was not seen to receive.
        """
        for takeover in self.takeovers if self.eviction else ():
            since = takeover.lost.lo - _UNDER_WAY if math.isinf(takeover.level) else takeover.level
            until = takeover.rejoined if node == takeover.old else takeover.t
            if not node:  # the new leader acknowledges writes before it is observed as leader
                until = min(until, takeover.lost.hi + _UNDER_WAY)
            if since <= t <= until and node != takeover.new:
                return False
        return bool(self.eviction)

    def until(self, takeover: Takeover) -> float:
        """Return the latest time at which a deposed leader is allowed to acknowledge a write.

        The system's configuration sets this deadline. Writes that a leader acknowledges after it
        was replaced are lost when it rejoins the cluster.
        """
        return max(takeover.lost.hi, takeover.alone) + self._after

    def _earliest(self, takeover: Takeover) -> float:
        # This is the time of the oldest write that the new leader may be missing.
        allowed, seen = takeover.lost.lo - self.limit, takeover.level - _UNDER_WAY
        if math.isinf(takeover.ahead):  # the new leader was never observed to lag
            return allowed if self.configured else max(allowed, seen)
        return min(allowed, seen) if self.configured else seen
