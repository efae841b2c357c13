"""Predicts how process supervisors such as systemd would react to the steps of a dry run.

A supervisor can stop dependent units, kill an unresponsive node or limit how often it is started.
"""

import math
from collections import Counter
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import contextmanager
from typing import Protocol

from raftfleet.cluster.process.dependent_nodes import nodes_stopped_with, with_cause
from raftfleet.domain.audit import Hazard
from raftfleet.domain.values import majority
from raftfleet.errors import TaskError
from raftfleet.util.reasons import prefixed
lazy from raftfleet.cluster import RaftView
lazy from raftfleet.cluster.inspection.supervision import Supervision

lazy from .hazards import DryRunHazards

__all__ = ["DryRunSupervision"]


class _Cluster(Protocol):
    """The attributes of `DryRunCluster` that `DryRunSupervision` needs."""

    view: RaftView
    guarded: bool
    hazards: DryRunHazards
    supervision: DryRunSupervision

    def require_quorum(self, nodes: Sequence[str]) -> None: ...
    def end_process(self, name: str) -> float: ...
    def bring_up(self, name: str) -> None: ...


class DryRunSupervision:
    """Predicts a supervisor's side effects in a dry run, such as systemd stopping dependent units.

    ``neighbour`` is a function that returns the simulation of a related cluster, such as Patroni's
    configuration store. It returns None if there is no related cluster.
    """

    def __init__(self, cluster: _Cluster) -> None:
        self.nodes: Mapping[str, Supervision] = {}
        self.neighbour: Callable[[], _Cluster | None] = lambda: None
        self._cluster = cluster
        self._effects: dict[str, dict[str, None]] = {}  # the nodes, by the text of the effect
        self._store_effects: list[str] = []
        self._warnings: list[str] = []
        self._starts: Counter[str] = Counter()
        self._stopped_with: dict[str, list[tuple[_Cluster, str]]] = {}

    def before_stop(self, name: str, signal: str, *, undo_later: bool) -> tuple[str, ...]:
        """Simulate systemd's reaction to stopping a node, and return the other units it would stop.

        Any cluster nodes that run in those units are marked as down. Raises `TaskError` if a real
        drill would refuse to stop the node, for example because the quorum would be lost.
        """
        units = self.note_stop(name, signal, undo_later=undo_later)
        if units:
            self._stop_dependent_nodes(name, signal)
        return units

    def note_stop(self, name: str, signal: str, *, undo_later: bool) -> tuple[str, ...]:
        """Return the other systemd units that would stop with a node, and note them for `--plan`.

        The simulated cluster state is not changed.
        """
        if name not in self.nodes:
            return ()
        target = self.nodes[name]
        target.check_stop(name, undo_later=undo_later)
        units = target.stopped_by(signal)
        if units:
            undo = "restarted with the node" if undo_later else "down until raftfleet up"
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
                cluster.end_process(dependent)
                self._stopped_with.setdefault(name, []).append((cluster, dependent))

    @contextmanager
    def stopping_store(self, members: int | None) -> Iterator[bool]:
        """Simulate an outage of Patroni's configuration store (DCS) inside a `with` block.

        ``members`` is the number of DCS members to stop, by default a majority. Yields whether
        systemd would also stop any node of the cluster under test as a result.
        """
        store = self.neighbour()
        if store is None:
            yield False
            return
        names = store.view.nodes
        voters = store.view.voters
        chosen = (*voters, *store.view.learners)[
            : members or len(voters) - majority(len(voters)) + 1
        ]
        for name in names:  # which members are stopped depends on the DCS's leader at that time
            store.supervision.note_stop(name, "TERM", undo_later=True)
            store.hazards.add(Hazard.RESTART, name)
        down = self._cluster.view.down
        try:
            for name in chosen:
                store.supervision.before_stop(name, "TERM", undo_later=True)
            yield self._cluster.view.down != down
        finally:
            for name in chosen:
                store.supervision.after_start(name)
            self._store_effects += store.supervision.take_effects()

    def after_start(self, name: str) -> None:
        """Simulate starting a node, along with any nodes that systemd had stopped together with it.

        Starts are counted, so that `--plan` can warn about systemd's start rate limit.
        """
        self._starts[name] += 1
        for cluster, dependent in self._stopped_with.pop(name, ()):
            cluster.bring_up(dependent)

    def before_fault(self, names: Sequence[str]) -> None:
        """Note for `--plan` that a supervisor's health check could kill these nodes during a fault.

        Nodes without a health check, such as a systemd watchdog, are skipped.
        """
        for name in names:
            if (node := self.nodes.get(name)) and node.killer:
                after = f"{node.kills_after:g} s"
                self._add(name, f"{node.killer} may kill it after {after} without a response")

    def warn(self, text: str) -> None:
        """Add a warning that is not about a particular node to the output of `--plan`."""
        self._warnings.append(prefixed("warning", text))

    def note(self, text: str) -> None:
        """Add a remark to the output of `--plan`, unless it is empty."""
        self._warnings += filter(None, [text])

    def take_effects(self) -> list[str]:
        """Return and clear the predicted side effects of supervisors such as systemd, as text."""
        for name, text in self._start_limits():
            self._add(name, text)
        lines = [f"{', '.join(sorted(names))}: {text}" for text, names in self._effects.items()]
        lines += dict.fromkeys([*self._store_effects, *self._warnings])
        self._warnings.clear()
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
