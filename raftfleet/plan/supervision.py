"""Predicts the side effects of supervisors in a plan: dependent units, watchdogs and start limits."""

from __future__ import annotations

import math
from collections import Counter
from contextlib import contextmanager
from typing import TYPE_CHECKING, Protocol

from raftfleet.cluster.dependent_nodes import nodes_stopped_with, with_cause
from raftfleet.errors import TaskError
from raftfleet.journal.values import majority

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator, Mapping, Sequence

    from raftfleet.cluster import RaftView
    from raftfleet.cluster.supervision import Supervision

__all__ = ["DryRunSupervision"]


class _Cluster(Protocol):
    """The part of `DryRunCluster` that is used here."""

    view: RaftView
    guarded: bool
    supervision: DryRunSupervision

    def require_quorum(self, nodes: Sequence[str]) -> None: ...
    def take_away(self, name: str) -> float: ...
    def bring_up(self, name: str) -> None: ...


class DryRunSupervision:
    """Follows the steps of a dry run and collects what the nodes' supervisors would do.

    ``neighbour`` returns the dry run of the related cluster (see `DependentNodes`), or None.
    """

    def __init__(self, cluster: _Cluster) -> None:
        self.nodes: Mapping[str, Supervision] = {}
        self.neighbour: Callable[[], _Cluster | None] = lambda: None
        self._cluster = cluster
        self._effects: dict[str, dict[str, None]] = {}  # the nodes, by the text of the effect
        self._store_effects: list[str] = []
        self._starts: Counter[str] = Counter()
        self._stopped_with: dict[str, list[tuple[_Cluster, str]]] = {}

    def before_stop(self, name: str, signal: str, *, heals: bool) -> tuple[str, ...]:
        """Return the units that stop with a node; raise `TaskError` where a drill would refuse."""
        units = self.note_stop(name, signal, heals=heals)
        if units:
            self._stop_dependent_nodes(name, signal)
        return units

    def note_stop(self, name: str, signal: str, *, heals: bool) -> tuple[str, ...]:
        """Like `before_stop`, but without any effect on the predicted state."""
        if name not in self.nodes:
            return ()
        target = self.nodes[name]
        target.check_stop(name)
        units = target.stopped_by(signal)
        if units:
            undo = "restarted with the node" if heals else "down until raftfleet up"
            self._add(name, f"systemd also stops {', '.join(units)} ({undo})")
        if spared := [unit for unit in target.dependents if unit not in units]:
            self._add(name, f"not stopped, unless Restart= restarts the node: {', '.join(spared)}")
        return units

    def _stop_dependent_nodes(self, name: str, signal: str) -> None:
        clusters = [self._cluster, *filter(None, [self.neighbour()])]
        for cluster in clusters:
            names = nodes_stopped_with(self.nodes[name], signal, cluster.supervision.nodes)
            try:
                if names and any(other.guarded for other in clusters):
                    cluster.require_quorum([name, *names] if cluster is self._cluster else names)
            except TaskError as error:
                raise with_cause(error, [name], names) from None
            for dependent in names:
                cluster.take_away(dependent)
                self._stopped_with.setdefault(name, []).append((cluster, dependent))

    @contextmanager
    def stopping_store(self, members: int | None) -> Iterator[bool]:
        """Stop this many DCS members for the duration of the block; by default a majority.

        Yields whether nodes of the cluster stop with them.
        """
        store = self.neighbour()
        if store is None:
            yield False
            return
        names = store.view.nodes
        chosen = names[: members or len(names) - majority(len(names)) + 1]
        for name in names:  # which members are stopped depends on the DCS's leader at that time
            store.supervision.note_stop(name, "TERM", heals=True)
        down = self._cluster.view.down
        try:
            for name in chosen:
                store.supervision.before_stop(name, "TERM", heals=True)
            yield self._cluster.view.down != down
        finally:
            for name in chosen:
                store.supervision.after_start(name)
            self._store_effects += store.supervision.take_effects()

    def after_start(self, name: str) -> None:
        """Count a start, and bring back the nodes that stopped with this one."""
        self._starts[name] += 1
        for cluster, dependent in self._stopped_with.pop(name, ()):
            cluster.bring_up(dependent)

    def before_fault(self, names: Sequence[str]) -> None:
        """Note the supervisors that kill a node which a fault makes unresponsive."""
        for name in names:
            if (node := self.nodes.get(name)) and node.killer:
                after = f"{node.kills_after:g} s"
                self._add(name, f"{node.killer} may kill it after {after} without a response")

    def take_effects(self) -> list[str]:
        """Return one line for each effect since the last call, with the nodes that it concerns."""
        for name, text in self._start_limits():
            self._add(name, text)
        lines = [f"{', '.join(sorted(names))}: {text}" for text, names in self._effects.items()]
        lines += dict.fromkeys(self._store_effects)
        self._store_effects.clear()
        self._effects.clear()
        self._starts.clear()
        return lines

    def _start_limits(self) -> Iterator[tuple[str, str]]:
        for name in self._starts.keys() & self.nodes.keys():
            node = self.nodes[name]
            if node.start_burst and node.start_interval:
                within = "" if math.isinf(node.start_interval) else f" in {node.start_interval:g} s"
                limit = f"StartLimitBurst={node.start_burst}{within}"
                yield name, f"{limit} is reset before each start, if permitted"

    def _add(self, name: str, effect: str) -> None:
        self._effects.setdefault(effect, {})[name] = None
