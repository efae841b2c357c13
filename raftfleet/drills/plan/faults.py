"""Models stopped nodes and host faults in a dry run."""

from collections.abc import Callable, Mapping, Sequence

from raftfleet.cluster import Ending, Stopped, start_timeout
from raftfleet.cluster.inspection.node_network import NodeNetwork
from raftfleet.cluster.supervisors import external_supervisor
from raftfleet.domain.audit import Hazard
from raftfleet.domain.cluster.cluster_state import ISOLATING
from raftfleet.domain.fault_names import describe_fault
from raftfleet.systems import needed
from raftfleet.util.reasons import joined
lazy from raftfleet.cluster.hosts.host_faults import FaultPlan
lazy from raftfleet.cluster.inspection.watchdogs import Watchdog
lazy from raftfleet.cluster.process.own_data import own_data_patterns

lazy from .dry_run_cluster import DryRunCluster

__all__ = ["DryRunHostFaults", "DryRunNodes"]

_MARGIN = 15.0
"""Seconds beyond a grace period, for connections and interpreters (see `cluster/process/stop.py`)."""
_STARTS = 1.5
_WIPE = 120.0
_BY_HOST = "or by its host 15 s after it loses contact with raftfleet"
_HEAL = f"started again at the end, {_BY_HOST}"
_STAYS = "none: it stays down until raftfleet up"


class DryRunNodes:
    """Records the stops, starts and wipes of a dry run, in place of `raftfleet.cluster.Cluster`."""

    def __init__(self, model: DryRunCluster, upgrade_of: Callable[[str], str]) -> None:
        self._model, self._upgrade_of = model, upgrade_of

    def await_fresh_status(self) -> None:
        """Do nothing, because the predicted cluster state is always current."""

    def data_folders(self, name: str) -> tuple[str, ...]:
        """Return a node's data directories for display, with the words "its data" if unknown."""
        node = self._model.node(name)
        main = self._model.system.data_folder(node) or "its data"
        return tuple(dict.fromkeys((main, *self._model.system.other_data_folders(node))))

    def stop(
        self,
        name: str,
        signal: str,
        grace: float,
        *,
        undo_later: bool,
        with_all: bool = False,
        keep_led: bool = False,
    ) -> Stopped:
        """Simulate stopping a node: record the step and mark the node as down.

        ``undo_later`` is true if the node is to be restarted at the end of the drill. ``with_all`` also
        stops the Kubernetes control plane on the node's host.
        """
        model = self._model
        del keep_led
        with model.noting_refusal():
            units = model.supervision.before_stop(name, signal, undo_later=undo_later)
        if signal == "KILL" and model.view.led_by(name):
            model.hazards.add(Hazard.LEADER_CRASH, name)
        if signal != "KILL":
            model.hazards.add(Hazard.STOP, name)
        target = model.with_role(name)
        summary = f"kill {target} with SIGKILL" if signal == "KILL" else f"stop {target} gracefully"
        outage = model.end_process(name)
        undo = f"{name} is {_HEAL}" if undo_later else _STAYS
        if model.is_unassisted:
            undo = f"by its supervisor. Otherwise {undo}"
        default = f"kill -{signal} its process"
        does = (
            self._external_command(name, "kill" if signal == "KILL" else "stop", signal) or default
        )
        if with_all:
            does = "kill the kubelet and all static pods of its host; with k3s, its server"
            summary = f"kill the kubelet and all static pods on the host of {target}"
        if units:
            does += f" (also stops {', '.join(units)})"
            if not all(model.view.leaders.values()):  # one of these units may be the leader
                outage = model.reaction
        if outage and signal != "KILL":
            timing = model.system.timing
            outage += max(timing.exits(node).bound for node in model.nodes) if timing else 0.0
        harm = self._upgrade_of(name) or ("kill" if signal == "KILL" else "stop")
        if self._upgrade_of(name):
            summary = f"stop {target} for its {harm}"
        model.note(
            name,
            does,
            grace + _MARGIN,
            undo,
            summary=summary,
            harm=harm,
            outage=outage,
            host_undoes=undo_later,
        )
        return Stopped(name, Ending.EXITED)

    def stop_dcs_members(self, members: int | None, seconds: float) -> tuple[str, ...]:
        """Simulate stopping members of the DCS (Patroni's configuration store) for ``seconds``.

        By default a majority is stopped, and writes are then predicted to fail for that whole time.
        """
        model = self._model
        who = f"{members} members" if members else "a majority of the members"
        harm, outage = "stop", 0.0 if members else seconds + model.reaction
        undo = f"{who} are {_HEAL}"
        does = f"stop {who} of the DCS for {seconds:g} s"
        if members != 1:
            model.hazards.add(Hazard.FAILOVER, "")
            model.hazards.add(Hazard.STEP_DOWN, model.view.leader or "")
        with model.noting_refusal(), model.supervision.stopping_store(members) as stops_nodes:
            outage = max(outage, model.reaction if stops_nodes else 0.0)
            model.note(
                "store",
                does,
                seconds + _MARGIN,
                undo,
                usual=seconds,
                host_undoes=True,
                harm=harm,
                outage=outage,
            )
        return ()

    def start(self, names: Sequence[str], *, timeout: float | None = None) -> tuple[str, ...]:
        """Simulate starting these nodes: record a step for each and mark it as up."""
        model = self._model
        for name in names:
            model.bring_up(name)
            model.supervision.after_start(name)
            default = start_timeout(model.system, model.nodes) or model.wait_timeout
            does, step = self._start_command(name), model.system.after_start
            if step and step.is_needed(model.node(name)):
                does += f", then {step.name}"
            worst = default if timeout is None else timeout
            model.note(name, does, worst, usual=_STARTS, restores=True, summary=f"start {name}")
        return tuple(names)

    def launch(self, name: str) -> None:
        """Simulate starting a node without waiting until it is ready."""
        self.start([name], timeout=_MARGIN)

    def _start_command(self, name: str) -> str:
        if line := self._external_command(name, "start"):
            return line
        if self._model.system.deploy is None:
            return "start it"
        command = self._model.system.deploy.command(self._model.node(name))
        return f"cd {command.cwd} && {command.line}" if command.cwd else command.line

    def _external_command(self, name: str, use: str, signal: str = "") -> str:
        """Return the command, such as a `systemctl` call, that would start, stop or kill a node.

        ``use`` is "start", "stop" or "kill". Returns "" for a node that raftfleet deployed itself.
        """
        supervisor = external_supervisor(self._model.system, self._model.node(name), "")
        if supervisor is None:
            return ""
        return supervisor.planned(signal if use == "stop" and supervisor.takes_signal else use)

    def check_wipe(self, names: Sequence[str]) -> None:
        """Do nothing, because a dry run does not inspect the data directories."""

    def wipe(self, names: Sequence[str]) -> bool:
        """Record a dry-run step that empties the data directories of each of these nodes."""
        for name in names:
            system, node = self._model.system, self._model.node(name)
            undo = "none: it recovers its data from the other nodes"
            if external_supervisor(system, node, ""):
                does, undo = f"delete {', '.join(own_data_patterns(system, node))}", "none"
            else:
                paths = ", ".join(
                    map(str, needed(system.deploy, "deploy", system).data_paths(node))
                )
                does = f"empty {paths} (only if it contains raftfleet's marker file)"
            self._model.note(
                name, does, _WIPE, undo, harm="empty its data", summary=f"DELETE the data of {name}"
            )
        return True


class DryRunHostFaults:
    """Records the faults that a dry run would inject on hosts, in place of `HostFaults`.

    ``unsupported`` holds the reasons why faults cannot be injected, by fault kind and node.
    """

    def __init__(
        self,
        model: DryRunCluster,
        unsupported: Mapping[tuple[str, str], str],
        watchdogs: Mapping[str, Watchdog],
    ) -> None:
        self._model, self._unsupported, self._watchdogs = model, unsupported, watchdogs
        self.arbitrators = model.system.votes(model.nodes[0]).arbitrators or 0
        self.whole_hosts: list[str] = []
        self._isolated: dict[str, tuple[str, ...]] = {}

    def watchdog(self, node: str) -> Watchdog | None:
        """Return the kernel watchdog device that a node has open or would open as leader, if any."""
        return self._watchdogs.get(node)

    def network_of(self, _node: str) -> NodeNetwork:
        """Return no addresses or sockets, because a dry run does not connect to hosts."""
        return NodeNetwork()

    def missing_prerequisites(self, plan: FaultPlan) -> str:
        """Return why the hosts cannot run this fault, such as a missing tool, or "" if they can."""
        return joined(self._unsupported.get((plan.kind, node), "") for node in plan.targets)

    def inject(self, plan: FaultPlan) -> bool:
        """Simulate injecting the fault that ``plan`` describes, and return True.

        If the fault isolates its target nodes from the cluster, they are marked as unavailable.
        """
        model = self._model
        others = f" from {', '.join(plan.peers)}" if plan.peers else ""
        model.supervision.before_fault(plan.targets)
        model.supervision.note(plan.note)
        self.whole_hosts += plan.hosts if plan.whole_host or plan.reboots else ()
        for name in plan.targets:
            supervision = model.supervision.nodes.get(name)
            killable = bool(supervision and supervision.killer)
            model.hazards.injected(plan, name, model.view, killable=killable)
            target = model.with_role(name)
            summary = (
                plan.summary or f"inject a fault: {describe_fault(plan.shown, target)}{others}"
            )
            outage = model.take_away(name) if plan.shown in ISOLATING else 0.0
            harm = f"{plan.shown}{others}"
            if plan.reboots:
                harm = f"{plan.kind.removesuffix('-host')} of its whole host"
                summary = f"{plan.kind.removesuffix('-host')} the whole host of {target}"
            does = plan.does.get(name, harm)
            undo = "none: its host boots again" if plan.reboots else f"at the end, {_BY_HOST}"
            model.note(
                name,
                does,
                _MARGIN,
                undo,
                summary=summary,
                harm=harm,
                outage=outage,
                host_undoes=not plan.reboots,
            )
        if not plan.reboots:
            self._isolated[plan.kind] = (*self._isolated.get(plan.kind, ()), *plan.targets)
        return True

    def nodes_with(self, kind: str) -> tuple[str, ...]:
        """Return the nodes on which a fault of this kind is active."""
        return self._isolated.get(kind, ())

    def undo(self, kind: str, nodes: Sequence[str]) -> None:
        """Simulate undoing a fault of this kind, and mark the nodes as available again."""
        for name in set(self._isolated.get(kind, ())).intersection(nodes):
            self._model.bring_up(name)
            self._model.note(
                name, f"undo the {kind}", _MARGIN, restores=True, summary="remove the fault"
            )
        self._isolated.pop(kind, None)

    def undo_all(self) -> None:
        """Simulate undoing the faults of all kinds."""
        for kind, nodes in tuple(self._isolated.items()):
            self.undo(kind, nodes)
