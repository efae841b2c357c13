"""Connects the health probes of `raft_probes` to a run's inventory, connections and signals."""

from __future__ import annotations

from dataclasses import replace
from functools import cached_property
from typing import TYPE_CHECKING
from urllib.parse import urlsplit

from raftfleet.errors import UsageError
from raftfleet.journal import events as ev

if TYPE_CHECKING:
    from raftfleet.clock import Clock
    from raftfleet.drills.probes.monitor import Monitor
    from raftfleet.drills.probes.settings import Probe
    from raftfleet.inventory import Host
    from raftfleet.journal import Recorder
    from raftfleet.transport import Transport

    from .connections import Connections
    from .ctrl_c import SignalHandler
    from .fleet import Fleet

__all__ = ["RunProbes"]


class RunProbes:
    """The health probes of a run's cluster. Each drill of the run gets its own `Monitor` for them."""

    def __init__(
        self,
        fleet: Fleet,
        connections: Connections,
        signals: SignalHandler,
        recorder: Recorder,
        clock: Clock,
    ) -> None:
        self._fleet = fleet
        self._connections = connections
        self._signals = signals
        self._recorder = recorder
        self._clock = clock
        self._hosts: dict[str, Host] = {}
        self._neighbours: dict[str, frozenset[str]] = {}
        self._lost: frozenset[str] = frozenset()
        self.in_cluster_task = False

    def check(self) -> tuple[Probe, ...]:
        """Return the cluster's probes, without contacting a host. Raise `UsageError` for a bad one."""
        return self._probes

    @cached_property
    def _probes(self) -> tuple[Probe, ...]:
        from raftfleet.drills.probes.settings import VARIABLE, read_probes  # noqa: PLC0415 - only for drills

        fleet, by_name = self._fleet, dict[str, "Probe"]()
        for name, host in fleet.hosts.items():
            value = fleet.variables(host).get(VARIABLE)
            for probe in read_probes(value, self._has_host, fleet.system_folders):
                if by_name.setdefault(probe.name, probe) != probe:
                    raise UsageError(
                        f"the health probe `{VARIABLE}.{probe.name}` has other settings on {name} than on the other nodes that define it",
                        hint="define the probe once for the cluster's inventory group, or give each node's probe its own name",
                    )
        return tuple(by_name.values())

    def _has_host(self, name: str) -> bool:
        host = self._fleet.hosts.get(name) or self._fleet.inventory.host(name)
        if host is not None and name not in self._hosts:
            self._hosts[name] = replace(host, variables=self._fleet.variables(host))
        return host is not None

    def monitor(self) -> Monitor | None:
        """Return a new `Monitor` that runs the probes during one drill, or None if there are none."""
        if not self._probes:
            return None
        from raftfleet.drills.probes.monitor import Monitor  # noqa: PLC0415 - it imports requests

        if not self._neighbours:
            self._neighbours = {probe.name: self._on_same_machine(probe) for probe in self._probes}
            self._recorder.subscribe(self._follow)
        self._lost = frozenset()
        return Monitor(self._probes, self, self._recorder, self._clock)

    def _on_same_machine(self, probe: Probe) -> frozenset[str]:
        """Return the inventory names of the machine on which a health probe depends.

        That is the machine that runs the probe's command, or the Prometheus server that it queries.
        One machine can have several inventory names. The result is empty for an HTTP probe.
        """
        from raftfleet.cluster import identity_of  # noqa: PLC0415 - only for a cluster

        hosts = {
            name: identity_of(name, self._fleet.location(name), name)
            for name in self._fleet.inventory.hosts
        }
        if probe.host in hosts:
            return frozenset(n for n in hosts if hosts[n].machine == hosts[probe.host].machine)
        server = urlsplit(probe.request.url).hostname if probe.kind == "promql" else None
        return frozenset(name for name in hosts if server in {name, hosts[name].address})

    def _follow(self, event: ev.Event) -> None:
        if isinstance(event, ev.TaskStarted):
            self.in_cluster_task = event.module.rpartition(".")[2].startswith("raft_")
        elif isinstance(event, ev.FaultAcrossClusters):
            self._lost = self._lost.union(*event.nodes.values())
        elif self._lost and isinstance(event, ev.FaultUndone | ev.NodeReady | ev.PlayEnded):
            state = self._recorder.cluster_state
            if not (state.faults or state.stopped_by_us):
                self._lost = frozenset()

    def host_is_down(self, probe: Probe) -> bool:
        """Return whether this run has reset, failed or partitioned the host that evaluates a probe."""
        faults = self._recorder.cluster_state.faults.values()
        reset = [fault.targets for fault in faults if fault.fault.startswith("reset-host")]
        return not self._neighbours[probe.name].isdisjoint(self._lost.union(*reset))

    def connect(self, host: str) -> Transport:
        """Return an open connection to the inventory host of a command probe."""
        return self._connections.connect(self._hosts[host])

    def halt(self) -> None:
        """End the run's tasks and waits, as Ctrl-C does."""
        self._signals.halt()

    @property
    def interrupted(self) -> bool:
        """Whether the user has interrupted the run."""
        return self._signals.interrupted
