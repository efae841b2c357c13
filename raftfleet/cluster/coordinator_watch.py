"""Watches who leads the store beside a cluster: while nobody does, it chooses no leader for the cluster."""

from __future__ import annotations

import threading
from collections import Counter
from contextlib import contextmanager
from typing import TYPE_CHECKING, Final

from raftfleet.errors import RaftfleetError
from raftfleet.journal.cluster_state import ProcessState
from raftfleet.journal.events import StoreLed
from raftfleet.journal.values import majority

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator

    from raftfleet.journal import ClusterState

    from .control import Control

__all__ = ["leader_of_store", "watching_store"]

_EVERY: Final = 0.1


@contextmanager
def watching_store(control: Control, find_store: Callable[[], Control]) -> Iterator[None]:
    """Record who leads the store during the block; ``find_store`` returns its own controls.

    Where the inventory does not name its hosts nobody is asked.
    """
    try:
        store = find_store()
        store.look_at_reachable()
    except RaftfleetError:
        yield
        return
    ended = threading.Event()
    follower = threading.Thread(
        target=_follow, args=(control, store, ended), name="watch the store"
    )
    with store.cluster.observing():
        follower.start()
        try:
            yield
        finally:
            ended.set()
            follower.join()


def _follow(control: Control, store: Control, ended: threading.Event) -> None:
    leader, since = None, control.now
    while not ended.wait(_EVERY):
        now = control.now
        found = leader_of_store(store.recorder.cluster_state, store.cluster.names, now)
        if found is not None:
            if found != leader:
                control.recorder.record(StoreLed(since=since, leader=found))
            leader, since = found, now


def leader_of_store(
    cluster_state: ClusterState, members: tuple[str, ...], now: float
) -> str | None:
    """Return whom most members name as their leader, empty for certainly nobody.

    None when that is not known: members that are not heard may name anybody.
    """
    down = cluster_state.nodes_in_state(ProcessState.DOWN, now=now)
    for group in cluster_state.groups:
        views = cluster_state.views(group, now)
        named = Counter(
            one.leader for one in views.values() if one.leader and one.leader not in down
        )
        leader, count = max(named.items(), key=lambda one: one[1], default=("", 0))
        unheard = len(members) - len({*views, *down})
        if count >= majority(len(members)):
            return leader
        if count + unheard < majority(len(members)):
            return ""
    return None
