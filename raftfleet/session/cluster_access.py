"""Connects a run to its cluster, and to the other clusters of the inventory."""

import math
import threading
from collections.abc import Sequence
from dataclasses import replace
from functools import cached_property
from typing import Any, Protocol

from raftfleet.errors import (
    UnreachableError,
)
from raftfleet.journal import Recorder
from raftfleet.journal.events import Event, FaultInterfered, LockNotShared
from raftfleet.transport import SILENT_HOST_TIMEOUT, add_defaults
from raftfleet.util.threads import parallel_dict
lazy from raftfleet.cluster import Cluster, Control, Holder, find_setup
lazy from raftfleet.cluster.related.client_path import PathFinder
lazy from raftfleet.cluster.related.coordinator_members import stop_store_members
lazy from raftfleet.cluster.related.other_clusters import OtherClusters
lazy from raftfleet.cluster.watch.observer import PERIOD
lazy from raftfleet.drills.preflight.default_system import check_default_system
lazy from raftfleet.inventory import Host
lazy from raftfleet.project.client_path import read_client_path
lazy from raftfleet.project.fleet import Fleet, Variables
lazy from raftfleet.project.options import RunOptions
lazy from raftfleet.systems import Node
lazy from raftfleet.util.clock import SystemClock

lazy from .connections import Connections
lazy from .consent import RunConsent
lazy from .ctrl_c import SignalHandler
lazy from .related import RelatedClusters

__all__ = ["ClusterAccess"]


_STORE_PERIOD = 0.5
"""Seconds between status polls of the DCS. Only its leader matters, so this can be coarse."""


class _Run(Protocol):
    """The parts of a `Session` that are needed to reach a cluster."""

    options: RunOptions
    clock: SystemClock
    fleet: Fleet
    related: RelatedClusters
    recorder: Recorder
    connections: Connections
    signals: SignalHandler

    @property
    def run_name(self) -> str: ...

    @property
    def consent(self) -> RunConsent: ...


class ClusterAccess:
    """Creates the `Control` of each cluster when a run first needs it."""

    def __init__(self, run: _Run) -> None:
        self._run = run
        self._cluster_lock = threading.Lock()

    def close(self) -> None:
        """Release the locks of all connected clusters, and stop observing them."""
        for control in (self.__dict__.get("_control"), *self._run.related.controls.values()):
            if control is not None:
                control.release()
                control.cluster.close()

    def control(self) -> Control:
        """Return the `Control` object through which tasks observe and change the cluster.

        The first call connects to the hosts. Raises `UsageError` if the inventory has no nodes.
        """
        with self._cluster_lock:
            return self._control

    @property
    def nodes_as_started(self) -> tuple[Node, ...]:
        """The cluster's nodes, with the settings that their running processes use.

        These can differ from the inventory. Until the hosts have been queried, the inventory's
        settings are returned.
        """
        asked = "_control" in self.__dict__
        return self._control.cluster.settings.nodes if asked else self._run.fleet.nodes

    @cached_property
    def _control(self) -> Control:
        related, dcs = self._run.related, self._run.related.store
        cluster = self._cluster_of(self._run.fleet, self._run.recorder)
        control = Control(
            cluster,
            self._run.signals.stop,
            limit=self.limited_nodes(),
            neighbour=related.neighbour,
            stop_dcs_members=lambda control, count, seconds: stop_store_members(
                control, dcs, count, seconds
            ),
        )
        control.consent = self._run.consent
        connect = self._run.connections.unconnected
        control.path = PathFinder(lambda: read_client_path(self._run.fleet, cluster, connect))
        name = related.selected_name
        control.other_clusters = OtherClusters(
            control,
            name,
            related.topology,
            related.control_named,
            dependents=[each.name for each in self._run.fleet.clusters if name in each.depends_on],
        )
        return control

    def _cluster_of(self, fleet: Fleet, recorder: Recorder, period: float = 0.0) -> Cluster:
        """Connect to the nodes' hosts, and return a `Cluster` that records to ``recorder``.

        ``period`` overrides the default polling interval, in seconds.
        """
        if not fleet.nodes:
            raise fleet.no_cluster()
        hosts = [replace(fleet.hosts[node.name], variables=node.variables) for node in fleet.nodes]
        transports = self._run.connections.connect_all(hosts, self.silent_host_timeout(hosts))
        check_default_system(fleet, transports)
        return Cluster(
            fleet.group,
            fleet.system,
            fleet.nodes,
            transports,
            recorder,
            self._run.clock,
            holder=Holder.ourselves(f"run {self._run.run_name}", self._run.clock.wall()),
            period=period or PERIOD,
        )

    def connect_related(self, fleet: Fleet) -> Control:
        """Connect to a second cluster of the inventory, such as a DCS, and return its `Control`.

        Of that cluster's events, only lock warnings and interferences enter this run's journal.
        """
        cluster = self._cluster_of(fleet, Recorder(None, self._run.clock), period=_STORE_PERIOD)
        cluster.recorder.subscribe(lambda event: self._forward(cluster.name, event))
        return Control(
            cluster,
            self._run.signals.stop,
            limit=self.limited_nodes(),
            neighbour=lambda: self._control if self._run.fleet.hosts else None,
        )

    def _forward(self, cluster: str, event: Event) -> None:
        if isinstance(event, LockNotShared):
            self._run.recorder.record(LockNotShared(host=event.host, directories=event.directories))
        elif isinstance(event, FaultInterfered):
            self._run.recorder.record(
                FaultInterfered(node=event.node, at=event.at, reason=event.reason, cluster=cluster)
            )

    def find_setups(self, fleet: Fleet, variables: Variables) -> Variables:
        """Discover the nodes' configuration on their hosts. Inventory variables take precedence."""
        hosts = [replace(fleet.hosts[name], variables=values) for name, values in variables.items()]
        transports = self._run.connections.connect_all(hosts, self.silent_host_timeout(hosts))

        def ask(name: str) -> dict[str, Any]:
            try:
                return find_setup(
                    fleet.system, fleet.group, name, variables[name], transports[name]
                )
            except UnreachableError:  # reported later, when the node is needed
                return variables[name]

        return parallel_dict(ask, variables)

    def silent_host_timeout(self, hosts: Sequence[Host]) -> float | None:
        """Return how many seconds to wait for slow hosts after the first host has connected.

        Only read-only commands give up on slow hosts and get a finite timeout. For other commands
        the result is None (wait, and retry failed connections later), or infinity (wait, but do not
        retry) if `RunOptions.retry` is off.
        """
        if not self._run.options.read_only:
            return None if self._run.options.retry else math.inf
        variables = [add_defaults(host.variables, self._run.options.connection) for host in hosts]
        names = ("ansible_timeout", "ansible_ssh_timeout")
        timeouts = [values.get(name) for values in variables for name in names]
        return max([SILENT_HOST_TIMEOUT, *(float(str(seconds)) for seconds in timeouts if seconds)])

    def limited_nodes(self) -> tuple[str, ...] | None:
        """Return the names of the nodes that `--limit` selects, or None if there is no limit."""
        if self._run.options.limit is None:
            return None
        chosen = {
            host.name for host in self._run.fleet.inventory.select("all", self._run.options.limit)
        }
        return tuple(node.name for node in self._run.fleet.nodes if node.name in chosen)
