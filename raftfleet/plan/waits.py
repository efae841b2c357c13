"""Waits in a dry run: whatever is waited for comes."""

from __future__ import annotations

from typing import TYPE_CHECKING, Protocol

if TYPE_CHECKING:
    from collections.abc import Sequence

    from raftfleet.cluster import RaftView

__all__ = ["USUAL", "DryRunWaits"]

USUAL = 0.5
"""Seconds that most steps take."""


class _Cluster(Protocol):
    """The part of `DryRunCluster` that is used here."""

    view: RaftView
    wait_timeout: float
    reaction: float

    def note(self, host: str, does: str, worst: float = 0.0, *, usual: float = USUAL) -> None: ...
    def elect(self) -> None: ...


class DryRunWaits:
    """Stands in for `raftfleet.cluster.waits.Waits`."""

    def __init__(self, cluster: _Cluster) -> None:
        self._cluster = cluster

    def until(self, what: str, timeout: float | None, *, usual: float = USUAL) -> None:
        """Add the step."""
        worst = self._cluster.wait_timeout if timeout is None else timeout
        self._cluster.note("all", f"wait until {what}", worst, usual=usual)

    def let_pass(self, seconds: float, what: str) -> None:
        """Let a fault last."""
        self._cluster.note("all", f"wait for {what}", seconds, usual=seconds)

    def failover(self, victim: str, timeout: float | None = None) -> None:
        """Elect new leaders for what a node led; who would really win is unknown."""
        cluster = self._cluster
        moving = [group for group, leader in cluster.view.leaders.items() if leader is None]
        cluster.elect()
        new = {leader for group in moving if (leader := cluster.view.leaders[group])}
        assumed = f" (assumed: {', '.join(sorted(new))})" if new else ""
        what = f"all that {victim} led has another leader{assumed}"
        self.until(what, timeout, usual=cluster.reaction if new else USUAL)

    def agreement(self, timeout: float | None = None) -> None:
        """Wait until all nodes agree."""
        self.until("all agree", timeout)

    def converged(self, timeout: float | None = None, names: Sequence[str] | None = None) -> None:
        """Wait until nodes have caught up."""
        self.until(f"{', '.join(names) if names else 'every node'} has caught up", timeout)

    def leaders(self, timeout: float | None = None) -> None:
        """Wait until every group has a leader; who would win is unknown."""
        self._cluster.elect()
        self.until("every group has a leader", timeout)

    def answers(self, names: Sequence[str], timeout: float | None = None) -> None:
        """Wait until nodes answer."""
        self.until(f"{', '.join(names)} answers", timeout)

    def ready(self, timeout: float | None = None) -> None:
        """Wait until every node is ready."""
        self.until("every node is up", timeout)
