"""Determine when a leader that had already failed acknowledged writes which were lost later.

Such an acknowledgement does not show that the cluster was available, so it ends no outage.
"""

from collections.abc import Iterator
from typing import NamedTuple

from .allowed_losses import acknowledged_by
from .takeovers import Takeover, takeovers
lazy from .failovers import LeadershipChanges
lazy from .lost_writes import StoresChecked
lazy from .window import Window

__all__ = ["StaleLeader", "stale_leaders"]


class StaleLeader(NamedTuple):
    """All writes that the old leader of ``takeover`` acknowledged from ``since`` to ``until`` are lost."""

    takeover: Takeover
    since: float
    until: float

    def covers(self, node: str, lo: float, hi: float) -> bool:
        """Return whether a write that ``node`` acknowledged between two times can be among them."""
        return node == self.takeover.old and self.since <= hi and lo <= self.until


def stale_leaders(
    window: Window, changes: LeadershipChanges, stores: StoresChecked
) -> Iterator[StaleLeader]:
    """Yield a period for each replaced leader that can have acknowledged writes on its own.

    A leader that has only lost its coordinator still replicates, so a lost write has to show that
    a period began before the election.
    """
    may_lose = window.cluster and window.cluster.may_lose
    lost = [*stores.gone, *(write for loss in stores.failovers for write in loss.writes)]
    replacements = takeovers(window, changes) if may_lose or lost else ()
    for takeover in replacements:
        old = takeover.old
        returns = (each.lost.lo for each in replacements if each.new == old and each.t > takeover.t)
        until = min([takeover.rejoined, *returns])
        times = [w.t for w in lost if acknowledged_by(w) == old and takeover.lost.lo < w.t <= until]
        if may_lose:
            yield StaleLeader(takeover, min([takeover.t, *times]), until)
        elif times:  # such a product can also forward writes to the new leader
            yield StaleLeader(takeover, min(times), max(times))
