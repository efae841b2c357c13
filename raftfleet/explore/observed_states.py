"""The states that a cluster was in during a drill, each in a few words.

Two states are the same if as many nodes lead, lag and are away in the same way: their names do not matter. They are
looked at as each task begins, which is when a fault strikes them.
"""

from __future__ import annotations

import sys
from typing import TYPE_CHECKING

from raftfleet.cluster.quorum_guard import LAG
from raftfleet.journal import ClusterState, ProcessState
from raftfleet.journal.events import DrillEnded, StatusSeen, TaskStarted
from raftfleet.journal.fold import advance

if TYPE_CHECKING:
    from collections.abc import Mapping

    from raftfleet.journal import Journal

__all__ = ["states_seen"]


def states_seen(journal: Journal, snapshot_after: int) -> frozenset[str]:
    """Return the states of a drill.

    ``snapshot_after`` is how many entries a node may lack before it needs a snapshot, 0 if that is not known.
    """
    cluster_state, found = ClusterState(), set()
    applied: dict[str, dict[str, int]] = {}
    for event in journal.events:
        cluster_state = advance(cluster_state, event)
        if isinstance(event, StatusSeen):
            for group, status in event.groups.items():
                if status.last_applied is not None:
                    applied.setdefault(group, {})[event.node] = status.last_applied
        elif isinstance(event, TaskStarted | DrillEnded) and cluster_state.cluster:
            found.add(sys.intern(_state(cluster_state, applied, snapshot_after)))  # most come again
    return frozenset(found)


def _state(
    cluster_state: ClusterState, applied: Mapping[str, Mapping[str, int]], snapshot_after: int
) -> str:
    leading = list(cluster_state.leaders().values())
    faults: dict[str, set[str]] = {}
    for fault in cluster_state.faults.values():
        for node in fault.targets:
            faults.setdefault(node, set()).add(fault.kind)
    nodes = []
    for name in cluster_state.nodes:
        behind = max(
            (max(of_all.values()) - of_all.get(name, 0) for of_all in applied.values()), default=0
        )
        words = [
            "leads" if name in leading else "",
            "down" if cluster_state.process_state(name) is ProcessState.DOWN else "",
            *sorted(faults.get(name, ())),
            "needs a snapshot" if 0 < snapshot_after < behind else "lags" if behind > LAG else "",
        ]
        nodes.append(" ".join(filter(None, words)) or "follows")
    return ", ".join(sorted(nodes))
