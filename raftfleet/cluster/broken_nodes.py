"""Tracks the nodes that cannot recover by themselves, so that waits for them end early."""

from __future__ import annotations

import math
from typing import TYPE_CHECKING, Final

from raftfleet.journal import ProcessState
from raftfleet.journal.events import NodeStartIntent

if TYPE_CHECKING:
    from collections.abc import Collection

    from raftfleet.journal import ClusterState, Recorder
    from raftfleet.journal.events import Event
    from raftfleet.util.clock import Clock

__all__ = ["BrokenNodes"]

_PATIENCE: Final = 3.0
"""The seconds for which a wait continues, because its condition may not depend on the node."""
_REJOINS_WITHIN: Final = 10.0
"""The seconds after its start in which a node that left the cluster can join it again."""


class BrokenNodes:
    """The nodes with a fatal violation. The drill has failed, however long it waits for them."""

    def __init__(self, recorder: Recorder, clock: Clock) -> None:
        self._recorder, self._clock = recorder, clock
        self._failed: dict[str, float] = {}
        self._left: frozenset[str] = frozenset()
        self._started: dict[str, float] = {}
        recorder.subscribe(self._note)

    def _note(self, event: Event) -> None:
        if isinstance(event, NodeStartIntent):
            self._started[event.node] = event.t

    def failed(self, node: str, t: float) -> None:
        """Note that a node logged a fatal error at the time ``t``. A later start clears it."""
        self._failed[node] = max(t, self._failed.get(node, t))

    def left(self, node: str) -> None:
        """Note that a node removed itself from the cluster. Joining it again clears that."""
        self._left |= {node}

    def obstacle(self, since: float, nodes: Collection[str] | None = None) -> str:
        """Return why a wait that began at ``since`` cannot succeed, or "".

        Only the running nodes count, or else ``nodes``.
        """
        now, state = self._clock.monotonic(), self._recorder.cluster_state
        if now - since < _PATIENCE or not (self._failed or self._left):
            return ""
        if nodes is None:
            nodes = state.nodes.keys() - state.nodes_in_state(ProcessState.DOWN)
        for name in sorted(nodes):
            started = self._started.get(name, -math.inf)
            if self._failed.get(name, -math.inf) > started:
                return f"{name} has logged a fatal error"
            is_late = name in self._left and now - started > _REJOINS_WITHIN
            if is_late and not _has_rejoined(state, name):
                return f"{name} has left the cluster"
        return ""


def _has_rejoined(state: ClusterState, node: str) -> bool:
    """Readiness is not enough, because a removed node can start normally with its old data."""
    reported = filter(None, map(state.voters, state.fixed_groups))
    return state.node(node).ready and all(node in set().union(*sets) for sets in reported)
