"""Triggers in a dry run: every condition comes, as soon as its fault is waited for."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any, Protocol

from raftfleet.cluster import in_words, possible

if TYPE_CHECKING:
    from collections.abc import Callable, Collection, Sequence

    from raftfleet.cluster import RaftView

__all__ = ["DryRunTriggers"]


class _Cluster(Protocol):
    """The part of `DryRunCluster` that is used here."""

    view: RaftView
    wait_timeout: float
    moment: tuple[str, str] | None

    def note(self, host: str, does: str, worst: float = 0.0) -> None: ...
    def elect(self) -> None: ...


class _Trigger:
    def __init__(
        self, cluster: _Cluster, condition: str, who: str | Sequence[str], within: float
    ) -> None:
        self._cluster = cluster
        self._condition = condition
        self._who = who
        self._within = within
        self.what = f"{in_words(who)} is {condition}"
        self.missed = f"nobody is left of whom that could be seen: {self.what}"

    def wait(self) -> str:
        """Return the node of which the condition would hold."""
        self._cluster.note("all", f"wait until {self.what}", self._within)
        self._cluster.elect()
        view = self._cluster.view
        meant = possible(view, self._who)
        node = next((one for one in view.leaders_last if one in meant and one in view.up), "")
        self._cluster.moment = (node, self._condition)
        return node

    def struck(self, nodes: Collection[str], reason: str = "") -> None:
        """What follows is done at no such moment."""
        del nodes, reason
        self._cluster.moment = None


class DryRunTriggers:
    """Stands in for `raftfleet.cluster.triggers.Triggers`."""

    def __init__(self, cluster: _Cluster) -> None:
        self._cluster = cluster
        self._armed = ""
        self._beside: list[Callable[[], Any]] = []

    @property
    def armed(self) -> bool:
        """Whether a fault has waited: whom it strikes, and when, is seen only then."""
        return bool(self._armed)

    def arm(
        self, fault: str, condition: str, who: str | Sequence[str], within: float | None
    ) -> _Trigger:
        """Return what waits for a condition; raise `TaskError` for an unknown name."""
        possible(self._cluster.view, who)
        seconds = self._cluster.wait_timeout if within is None else within
        trigger = _Trigger(self._cluster, condition, who, seconds)
        self._armed = f"{fault} strikes as soon as {trigger.what}, beside the next steps"
        return trigger

    def beside(self, work: Callable[[], Any]) -> None:
        """Do it when it is waited for."""
        self._cluster.note("all", self._armed)
        self._beside.append(work)

    def results(self) -> list[Any]:
        """Do all that was left to wait."""
        waiting, self._beside = self._beside, []
        return [work() for work in waiting]

    def cancel(self) -> None:
        """Add that what still waits does nothing."""
        if self._beside:
            does = "end the wait of faults that no raft_wait waited for: they do nothing"
            self._cluster.note("all", does)
        self._beside = []
