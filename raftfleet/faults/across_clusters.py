"""Faults that affect the nodes of several clusters, such as the loss of a whole host or zone."""

from collections.abc import Collection, Iterator, Sequence
from contextlib import contextmanager
from functools import partial
from typing import Final

from raftfleet.cluster.consent import Disruption, quorum_loss
from raftfleet.cluster.related.topology import Placement, by_cluster
from raftfleet.errors import PrerequisiteError, TaskError
from raftfleet.journal.events import FaultAcrossClusters
lazy from raftfleet.cluster import TaskControl

from .disruptions import watchdog_resets
from .fault import Fault, undo
from .host_partition import HostPartition
from .link_ends import link_ends, proxy_end, runs_on_controller
from .silent_host import SilentHost
from .stop import Stop

__all__ = ["AcrossClusters"]

_TAKEOVER: Final = 10.0
"""A VRRP backup claims its address after three advertisement intervals, which are usually 1-3 s."""


class AcrossClusters:
    """Stops or partitions nodes in several clusters as one fault.

    Nothing is changed until every affected cluster has passed the quorum guard and is locked.
    `raftfleet.faults.undo` undoes the fault in all clusters.

    Args:
        control: The `TaskControl` of the cluster under test.
        placements: The target nodes.
        description: The task's selection of the targets, such as "zone a", for messages.

    Attributes:
        nodes: The names of the target nodes, by cluster.
    """

    def __init__(
        self, control: TaskControl, placements: Sequence[Placement], description: str
    ) -> None:
        self._control = control
        self._others = control.other_clusters
        self._placements = placements
        self._description = description
        self.nodes = by_cluster(placements)
        self._without_quorum: dict[str, str] = {}

    def stop(self, signal: str, grace: float) -> bool:
        """Send a signal to all target nodes, and return whether all their processes have exited.

        Killing whole hosts also takes their proxies and virtual addresses, if there are any. The
        hosts then drop all packets first, which works whichever tool moves an address.

        Raises `TaskError` if a cluster would lose its quorum, unless the drill allows that. Raises
        `PrerequisiteError` if a node could not be started again.
        """
        kind, others = "kill" if signal == "KILL" else "stop", self._others
        self._check_quorums({kind, "stop", "start"})
        faults: list[tuple[str, Fault]] = []
        for cluster, nodes in self.nodes.items():
            control = others.control(cluster)
            view = control.view
            running = [node for node in view.leaders_last if node in nodes and node in view.up]
            if signal == "KILL":
                self._control.consent.require(*watchdog_resets(control, running, cluster))
            faults += [(cluster, Stop(node, signal, grace)) for node in running]

        def order(entry: tuple[str, Fault]) -> tuple[bool, bool]:
            # The DCS goes first, so that no failover can begin with members that are about to be
            # lost. A node that other units require goes last, or systemd would stop them gracefully.
            cluster, fault = entry
            required = others.stops_dependents(
                cluster, fault.targets[0], "KILL" if kind == "kill" else "TERM"
            )
            return required, cluster == others.name

        is_loss = signal == "KILL" and any(self._selects(kind) for kind in ("host", "zone"))
        hosts = [*self.nodes.get(others.name, ()), *self._proxy_hosts(inside=True)]
        has_path = is_loss and self._control.path.get().parts_on(hosts)
        silence = self._partitions("both", SilentHost, [others.name]) if has_path else []
        exited = self._inject([*silence, *sorted(faults, key=order)])
        self._record(kind)
        return exited

    def partition(self, direction: str, *, silent: bool = False) -> bool:
        """Partition the target nodes' hosts from the other hosts, and return whether that worked.

        If ``silent`` is true, they are also partitioned from all clients.

        Raises `TaskError` if a cluster would lose its quorum, unless the drill allows that. Raises
        `PrerequisiteError` if a host is missing a tool or a privilege.
        """
        self._check_quorums(())
        faults = self._partitions(direction, SilentHost if silent else HostPartition, self.nodes)
        # The cluster under test goes last, so that its failover is timed from a complete partition.
        if not self._inject(faults[::-1]):
            return False
        self._record("partition")
        if not silent and self._control.path.get().addresses:
            # The application keeps working until a partitioned backup has claimed the address.
            self._control.waits.sleep_for(
                _TAKEOVER, "the virtual address to react to the partition"
            )
        return True

    def _selects(self, kind: str) -> bool:
        """Return whether the task selects a "host" or a "zone"."""
        return any(word.strip().startswith(f"{kind} ") for word in self._description.split(","))

    def _proxy_hosts(self, *, inside: bool) -> list[str]:
        """Return the proxies' hosts without a node that are inside the selected zones, or outside."""
        if not self._selects("zone"):
            return []
        zones = {placement.zone for placement in self._placements}
        hosts = self._control.path.get().hosts.values()
        return [h.name for h in hosts if h.zone and not h.nodes and (h.zone in zones) is inside]

    def _partitions(
        self, direction: str, kind: type[HostPartition], clusters: Collection[str]
    ) -> list[tuple[str, Fault]]:
        """Return the faults that partition the hosts on which these clusters have target nodes."""
        others = self._others
        inside = {placement.machine for placement in self._placements}
        related = self._affected()
        related += [
            name for cluster in related for name in others.topology.depends_on.get(cluster, ())
        ]
        outside = by_cluster(
            placement
            for placement in others.topology.placements
            if placement.cluster in related and placement.machine not in inside
        )
        if not outside:
            raise TaskError(
                f"`node: {self._description}` selects the hosts of all nodes, so no host is left to partition them from",
                hint="select fewer hosts in `node`",
            )
        for cluster, nodes in (*self.nodes.items(), *outside.items()):
            for node in filter(runs_on_controller, map(others.control(cluster).node, nodes)):
                raise PrerequisiteError(
                    f"raftfleet runs on the host of {node.name}, so the fault would also affect the controller",
                    hint="run raftfleet on a machine that is not one of the nodes' hosts",
                )
        ends = [
            end
            for cluster, nodes in outside.items()
            for end in link_ends(others.control(cluster), nodes, query=others.is_real).values()
        ]
        faults: list[tuple[str, Fault]] = []
        hosts = self._control.path.get().hosts
        ends += (proxy_end(hosts[name].address) for name in self._proxy_hosts(inside=False))
        for cluster in sorted(clusters, key=lambda name: name != others.name):
            placed = [p for p in self._placements if p.cluster == cluster and p.machine in inside]
            inside -= {placement.machine for placement in placed}  # one set of rules per host
            if placed:
                targets, peers = [p.node for p in placed], outside.get(cluster, ())
                proxies = self._proxy_hosts(inside=True) if cluster == others.name else ()
                faults.append((cluster, kind(targets, peers, ends, direction, proxies)))
        return faults

    def prepare_reboot(self, kind: str) -> None:
        """Check and lock the other clusters that a "reboot" or "reset" of the hosts affects.

        Raises `TaskError` if a cluster would lose its quorum, unless the drill allows that.
        """
        if len(self._affected()) > 1:
            self._check_quorums(())
            self._lock()
            self._others.record(self._event(kind))

    def _affected(self) -> list[str]:
        """Return the names of the clusters that this fault can affect.

        These are the cluster under test, every cluster with a target node, and every cluster whose
        leader is elected by a cluster with a target node.
        """
        dependents = self._others.topology.dependents_of(self.nodes)
        return list(dict.fromkeys([self._others.name, *self.nodes, *dependents]))

    def _check_quorums(self, uses: Collection[str]) -> None:
        """Find the clusters that would lose their quorum, and refuse the fault unless allowed."""
        others, consent = self._others, self._control.consent
        action = f"inject a fault into {self._description}"
        consent.require(*(Disruption(action, n, cluster=name) for name, n in self.nodes.items()))
        for cluster, nodes in self.nodes.items():
            if cluster != others.name:
                others.prepare(cluster, nodes, uses)
            try:
                others.control(cluster).require_quorum(nodes)
            except TaskError as error:
                self._without_quorum[cluster] = error.message
        if self._without_quorum and self._control.guarded:
            reasons = ". ".join(
                f"In the cluster {name}: {why}" for name, why in self._without_quorum.items()
            )
            others.refuse(
                TaskError(
                    f"not every cluster would survive the loss of {self._description}. {reasons}",
                    hint="spread the voters so that a majority remains. To inject the fault anyway, set "
                    "`allow_quorum_loss: true` under `drill:` (built-in drills: `-e allow_quorum_loss=true --allow break-quorum`)",
                )
            )
        consent.require(*(quorum_loss(self.nodes[name], name) for name in self._without_quorum))

    def _inject(self, faults: Sequence[tuple[str, Fault]]) -> bool:
        """Lock all affected clusters and inject the faults. Return whether all were confirmed."""
        for cluster, fault in faults:
            with self._healing(cluster) as control:
                if missing := fault.missing(control):
                    raise PrerequisiteError(missing)
        self._lock()
        confirmed = []
        for cluster, fault in faults:
            with self._healing(cluster) as control:
                confirmed.append(fault.inject(control))
        return all(confirmed)

    def _lock(self) -> None:
        others = self._others
        for cluster in self._affected():
            others.control(cluster).acquire_lock()
        for cluster in self._affected()[1:]:
            others.will_change(cluster, partial(undo, others.control(cluster)))

    @contextmanager
    def _healing(self, cluster: str) -> Iterator[TaskControl]:
        """Yield the `TaskControl` with which to inject a fault into the named cluster.

        In a cluster other than the one under test, no drill is running. Automatic undo is therefore
        enabled for the `with` block, so that the hosts undo the fault if raftfleet crashes.
        """
        control = self._others.control(cluster)
        if control is self._control:
            yield control
            return
        with control.drill_safety(guarded=False, undoes_faults=True):
            yield control

    def _record(self, kind: str) -> None:
        others = self._others
        targets = self.nodes.get(others.name, ())
        lost = tuple(name for name in others.coordinators if name in self._without_quorum)
        others.record(self._event(kind))
        if lost and (remaining := [n for n in self._control.view.up if n not in targets]):
            others.begin_dcs_outage(remaining)

    def _event(self, kind: str) -> FaultAcrossClusters:
        return FaultAcrossClusters(
            kind=kind,
            selection=self._description,
            cluster=self._others.name,
            nodes=self.nodes,
            without_quorum=tuple(self._without_quorum),
            coordinators=self._others.coordinators,
        )
