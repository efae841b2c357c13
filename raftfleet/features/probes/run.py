"""Connects the health probes of `raft_probes` to a run's inventory, connections and signals."""

from collections.abc import Callable, Iterator
from dataclasses import replace
from functools import cached_property
from urllib.parse import urlsplit

from raftfleet.errors import ExitCode, UsageError
from raftfleet.journal import events as ev
from raftfleet.session.feature_run import FeatureRun, RunContext
from raftfleet.util.redaction import one_line
lazy from raftfleet.cluster import Control, identity_of
lazy from raftfleet.drills.declaration import Declaration
lazy from raftfleet.drills.plan.dry_run_cluster import DryRunCluster
lazy from raftfleet.inventory import Host
lazy from raftfleet.transport import Transport
lazy from raftfleet.workload.participants import Participant

lazy from .monitor import Monitor
lazy from .participant import DrillProbes
lazy from .plan import PlannedProbes
lazy from .settings import VARIABLE, Probe, read_probes

__all__ = ["ProbesRun"]


class ProbesRun(FeatureRun):
    """The health probes of a run's cluster. Each drill of the run gets its own `Monitor` for them."""

    def __init__(self, run: RunContext) -> None:
        super().__init__(run)
        self._hosts: dict[str, Host] = {}
        self._neighbours: dict[str, frozenset[str]] = {}
        self._lost: frozenset[str] = frozenset()
        self.in_cluster_task = False

    def check(self) -> None:
        """Raise `UsageError` if `raft_probes` is invalid."""
        _ = self._probes

    def describe(self, say: Callable[[str], None], *, rehearse: bool) -> Iterator[ExitCode]:
        """Print the health probes. In a rehearsal, also run them and yield an exit code if one fails."""
        for probe in self._probes:
            where = f" on {probe.host}" if probe.host else ""
            where += f" (compare: {probe.compare})" if probe.compare else ""
            say(one_line(f"probe: {probe.name}, limit {probe.limit:g} s: {probe.text}{where}"))
        if rehearse and (monitor := self.monitor()):
            with monitor:
                failing = monitor.await_healthy()
            if failing:
                say(one_line(f"blocker: {failing}"))
                yield ExitCode.INCONCLUSIVE

    def join(self, control: Control, drill: Declaration) -> Participant | None:
        """Return the monitor of the health probes, if there are any."""
        del control
        monitor = self.monitor()
        return DrillProbes(monitor, drill) if monitor else None

    def plan(self, cluster: DryRunCluster, drill: Declaration) -> Participant | None:
        """Return the planned waits for the health probes, if there are any."""
        return PlannedProbes(cluster, self._probes, drill) if self._probes else None

    @cached_property
    def _probes(self) -> tuple[Probe, ...]:
        fleet, by_name = self.run.fleet, dict[str, "Probe"]()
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
        host = self.run.fleet.hosts.get(name) or self.run.fleet.inventory.host(name)
        if host is not None and name not in self._hosts:
            self._hosts[name] = replace(host, variables=self.run.fleet.variables(host))
        return host is not None

    def monitor(self) -> Monitor | None:
        """Return a new `Monitor` that runs the probes during one drill, or None if there are none."""
        if not self._probes:
            return None
        if not self._neighbours:
            self._neighbours = {probe.name: self._on_same_machine(probe) for probe in self._probes}
            self.run.recorder.subscribe(self._follow)
        self._lost = frozenset()
        return Monitor(self._probes, self, self.run.recorder, self.run.clock)

    def _on_same_machine(self, probe: Probe) -> frozenset[str]:
        """Return the inventory names of the machine on which a health probe depends.

        That is the machine that runs the probe's command, or the Prometheus server that it queries.
        One machine can have several inventory names. The result is empty for an HTTP probe.
        """
        hosts = {
            name: identity_of(name, self.run.fleet.location(name), name)
            for name in self.run.fleet.inventory.hosts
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
            state = self.run.recorder.cluster_state
            if not (state.faults or state.stopped_by_us):
                self._lost = frozenset()

    def host_is_down(self, probe: Probe) -> bool:
        """Return whether this run has rebooted, failed or partitioned the host that evaluates a probe."""
        faults = self.run.recorder.cluster_state.faults.values()
        reset = [
            fault.targets for fault in faults if fault.fault.startswith(("reset-host", "reboot"))
        ]
        return not self._neighbours[probe.name].isdisjoint(self._lost.union(*reset))

    def connect(self, host: str) -> Transport:
        """Return an open connection to the inventory host of a command probe."""
        return self.run.connections.connect(self._hosts[host])

    def halt(self) -> None:
        """End the run's tasks and waits, as Ctrl-C does."""
        self.run.signals.halt()

    @property
    def interrupted(self) -> bool:
        """Whether the user has interrupted the run."""
        return self.run.signals.interrupted
