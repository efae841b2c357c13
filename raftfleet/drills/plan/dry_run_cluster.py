"""An in-memory model of a cluster, which records each step of a dry run.

`DryRunCluster` replaces the `Control` object of a real cluster, so no host is contacted. Stopping a
node marks it as down, and waiting for a failover elects new leaders. Each step is recorded with its
worst-case duration and with how it is undone.
"""

from __future__ import annotations

from collections.abc import Mapping
from contextlib import contextmanager
from typing import TYPE_CHECKING, Any, cast

from msgspec.structs import replace

from raftfleet.cluster import (
    Ending,
    RaftView,
    Stopped,
    check_fault_allowed,
    start_timeout,
    wait_timeout,
)
from raftfleet.cluster.inspection.node_network import NodeNetwork
from raftfleet.cluster.inspection.watchdogs import refuse_host_reset
from raftfleet.cluster.process.after_start import after_start_obstacle, host_undo_warning
from raftfleet.cluster.related.other_clusters import OtherClusters
from raftfleet.cluster.supervisors import external_supervisor
from raftfleet.errors import PrerequisiteError, TaskError, UnreachableError
from raftfleet.faults import undo
from raftfleet.journal.audit import Hazard
from raftfleet.journal.cluster_state import ISOLATING
from raftfleet.journal.fault_names import describe_fault
from raftfleet.journal.values import MemberState, majority, reaction_of
from raftfleet.playbook.module import Result, Status
from raftfleet.systems import needed
from raftfleet.util.reasons import FaultSkipped, joined
from raftfleet.util.record import Record
from raftfleet.workload.participants import Participants, Producer
from raftfleet.workload.verification import REQUEST_TIMEOUT, Verification

from .hazards import DryRunHazards
from .operations import DryRunOperations
from .predicted_state import healthy, predict_state
from .supervision import DryRunSupervision
from .triggers import DryRunTriggers
from .unassisted import DryRunUnassisted
from .upgrades import DryRunUpgrades
from .waits import USUAL, DryRunWaits

if TYPE_CHECKING:
    from collections.abc import Collection, Iterator, Sequence

    from raftfleet.cluster.hosts.host_faults import FaultPlan
    from raftfleet.cluster.inspection.watchdogs import Watchdog
    from raftfleet.cluster.live_control import LiveControl
    from raftfleet.errors import RaftfleetError
    from raftfleet.journal import ClusterState
    from raftfleet.playbook.module import Argument, Module, ModuleContext
    from raftfleet.systems import Node, System
    from raftfleet.transport.protocol import Transport

__all__ = [
    "WRITE_TIMEOUT",
    "DryRunCluster",
    "DryRunModules",
    "PlanStep",
    "fresh_view",
    "is_predictable",
]


_MARGIN = 15.0
"""Seconds beyond a grace period, for connections and interpreters (see `cluster/process/stop.py`)."""
_STARTS = 1.5
WRITE_TIMEOUT = 16.0
_BURST = 500
"""Writes per second that a burst usually reaches."""
_WIPE = 120.0
_BY_HOST = "or by its host 15 s after it loses contact with raftfleet"
_HEAL = f"started again at the end, {_BY_HOST}"
_STAYS = "none: it stays down until raftfleet up"
_REQUESTS = {
    MemberState.ABSENT: "remove {} from the cluster",
    MemberState.LEARNER: "add {} to the cluster as a learner",
    MemberState.VOTER: "make {} a voter",
}


class PlanStep(Record, frozen=True):
    """One action that a dry run (`--plan`) predicts. All durations are in seconds.

    Attributes:
        host: The affected host, or "all".
        does: The action or command.
        undo: How the action is undone.
        worst: The worst-case duration.
        margin: How many more nodes can fail after this step. Negative if the quorum is lost.
        usual: The typical duration.
        harm: A short name for the fault that the step injects, or empty if there is none.
        outage: How long clients may have to wait for a new leader.
        restores: Whether the step ends a fault, for example by restarting the node.
        host_undoes: Whether the host undoes the fault by itself if raftfleet is killed.
        summary: The action in plain words, for the outline of the plan. The outline omits a step
            without one, unless that step begins or ends a fault.
        closing: Whether the step belongs to the verification after the drill's tasks.
    """

    host: str
    does: str
    undo: str
    worst: float
    margin: int
    usual: float = 0.0
    harm: str = ""
    outage: float = 0.0
    restores: bool = False
    host_undoes: bool = False
    summary: str = ""
    closing: bool = False


def fresh_view(system: System, nodes: Sequence[Node]) -> RaftView:
    """Return a dry run's default initial state: all nodes are up, and the first node is leader."""
    names, votes = tuple(node.name for node in nodes), system.votes(nodes[0])
    return RaftView(
        nodes=names,
        groups=tuple(system.groups),
        leaders=dict.fromkeys(system.groups, names[0]),
        down=(),
        terms=dict.fromkeys(system.groups, 1),
        stopped_leave=votes.stopped_leave,
        quorum=votes.to_lead(len(nodes)),
    )


class DryRunCluster:
    """A simulated cluster for dry runs, which records each action instead of performing it.

    It implements `raftfleet.cluster.TaskControl`, and also the parts of that interface.

    Attributes:
        view: The predicted cluster state, which each action updates.
        limit: The nodes that tasks are allowed to change, or None for all.
        unsupported: The reasons why faults cannot be injected, keyed by fault kind and node.
        refused: The error for the first fault that a safety check would refuse.
        inconclusive_reasons: The reasons why the drill's verdict would be inconclusive.
        task: The name of the playbook task that is being predicted.
    """

    def __init__(
        self,
        system: System,
        nodes: Sequence[Node],
        view: RaftView,
        limit: tuple[str, ...] | None = None,
        unsupported: Mapping[tuple[str, str], str] | None = None,
        seen: ClusterState | None = None,
    ) -> None:
        self.system = system
        self.nodes = tuple(nodes)
        unobserved = "own" if seen and seen.nodes else "all"
        self.view = replace(view, assumes=unobserved) if system.dynamic_groups else view
        self.guarded = self.in_drill = False
        self.hashing = ""
        self.verification = Verification()
        self.limit = limit
        self.unsupported = unsupported or {}
        self.watchdogs: Mapping[str, Watchdog] = {}
        self.inconclusive_reasons: list[str] = []
        self.task = ""
        self.refused: TaskError | None = None
        self.steps: list[PlanStep] = []
        self.hazards = DryRunHazards()
        self._votes = system.votes(self.nodes[0])
        self.arbitrators = self._votes.arbitrators or 0
        self._led: dict[str, str] = {}
        self._seen = seen or healthy(system, self.nodes)
        self._members = {node.name: MemberState.VOTER for node in self.nodes}
        self._members |= dict.fromkeys(view.learners, MemberState.LEARNER)
        if seen:
            states = {name: seen.member_state(name) for name in self._members}
            self._members |= {name: state for name, state in states.items() if state}
        self._removed: set[str] = set()
        self.undoes_faults = False
        self.cluster = self.host_faults = self.members = self.writes = self
        self.other_clusters: OtherClusters[DryRunCluster] = OtherClusters(self, is_real=False)
        self.triggers = DryRunTriggers(self)
        self.supervision = DryRunSupervision(self)
        self.waits = DryRunWaits(self)
        self.unassisted = DryRunUnassisted(self)
        self.participants = Participants()
        self.operations = DryRunOperations(self, self.supervision.warn)
        self.upgrades = DryRunUpgrades(
            self, {node.name: self._seen.node(node.name).version for node in self.nodes}
        )
        # The node and condition that triggered the fault which is being injected, if any.
        self.moment: tuple[str, str] | None = None
        self._isolated: dict[str, tuple[str, ...]] = {}
        self.remaining_budget: int | None = None
        timing = system.timing.elections(self.nodes[0]) if system.timing else None
        self.wait_timeout = wait_timeout(timing)
        self.reaction = reaction_of(timing)
        exits = [system.timing.exits(node).bound for node in self.nodes] if system.timing else []
        self._exit_bound = max(exits, default=0.0)

    # --- steps -------------------------------------------------------------------------------

    def note(
        self,
        host: str,
        does: str,
        worst: float = 0.0,
        undo: str = "",
        *,
        usual: float = USUAL,
        **more: Any,
    ) -> None:
        """Record one step of the dry run: its host, action, duration and how it is undone."""
        if self.moment and more.get("harm"):
            node, condition = self.moment
            during = f" while {condition if host == node else f'{node} is {condition}'}"
            more["harm"] += during
            more["summary"] = more.get("summary", does) + during
        step = PlanStep(host, does, undo, worst, self.margin, min(worst, usual), **more)
        self.steps.append(step)

    def _with_role(self, name: str) -> str:
        is_leader = name in self.view.leaders.values() and "leaders" not in self.system.inapplicable
        return f"the leader {name}" if is_leader else name

    @property
    def margin(self) -> int:
        """The number of additional nodes that can fail without losing the quorum."""
        voters = self._voters
        return len(voters & {*self.view.up}) - self._votes.to_go_on(len(voters))

    @property
    def _voters(self) -> set[str]:
        return {name for name, state in self._members.items() if state is MemberState.VOTER}

    # --- queries -----------------------------------------------------------------------------

    @property
    def live(self) -> LiveControl:
        """Raise `UnreachableError`, because a dry run does not connect to hosts."""
        raise self._needs_connection("the hosts")

    @property
    def stopped(self) -> tuple[str, ...]:
        """The nodes that are down."""
        return self.view.down

    @property
    def removed(self) -> tuple[str, ...]:
        """The nodes that were removed from the cluster and have not become voters again."""
        return tuple(name for name in self._members if name in self._removed)

    def variables(self) -> dict[str, Any]:
        """Return the predicted cluster state as the value of the playbook variable ``raft``."""
        return {**self.view.variables(), "imagined": True}

    def look(self) -> RaftView:
        """Return the predicted cluster state after the steps so far."""
        return self.view

    def await_fresh_status(self) -> None:
        """Do nothing, because the predicted cluster state is always current."""

    def look_at_reachable(self) -> dict[str, RaftfleetError]:
        """Return no errors, because a dry run assumes that every host is reachable."""
        return {}

    def node(self, name: str) -> Node:
        """Return a node by name."""
        return next(node for node in self.nodes if node.name == name)

    def data_folders(self, name: str) -> tuple[str, ...]:
        """Return a node's data directories for display, with the words "its data" if unknown."""
        node = self.node(name)
        main = self.system.data_folder(node) or "its data"
        return tuple(dict.fromkeys((main, *self.system.other_data_folders(node))))

    def transport(self, name: str) -> Transport:
        """Raise `UnreachableError`, because a dry run does not connect to hosts."""
        raise self._needs_connection(name)

    def _needs_connection(self, target: str) -> UnreachableError:
        return UnreachableError(
            f"`--plan` cannot predict the task {self.task!r}, which needs a connection to {target}: `--plan` does not connect to hosts",
            hint="the task needs no change, and runs normally without `--plan`",
        )

    # --- actions -----------------------------------------------------------------------------

    def nodes_of_other_users(self, user: str) -> dict[str, str]:
        """Return ``{}``, because a dry run assumes that no node belongs to another user."""
        del user
        return {}

    @contextmanager
    def drill_safety(self, *, guarded: bool, undoes_faults: bool) -> Iterator[None]:
        """Apply a drill's safety settings to the simulated faults inside a `with` block.

        With ``guarded``, a fault that would break the quorum is refused. With ``undoes_faults``, faults are
        undone when the drill ends.
        """
        before, (self.guarded, self.undoes_faults) = (
            (self.guarded, self.undoes_faults),
            (guarded, undoes_faults),
        )
        try:
            yield
        finally:
            self.guarded, self.undoes_faults = before

    def check_quorum(self, nodes: Sequence[str]) -> None:
        """Raise `TaskError` if losing these nodes would break the quorum during a drill.

        The check is skipped if the drill sets `allow_quorum_loss`.
        """
        if self.guarded:
            with self._noting_refusal():
                self.require_quorum(nodes)

    def require_quorum(self, nodes: Sequence[str]) -> None:
        """Raise `TaskError` if losing these nodes would break the predicted quorum.

        The check applies even if the drill sets `allow_quorum_loss`.
        """
        check_fault_allowed(predict_state(self._seen, self.view, self._voters), nodes)

    @contextmanager
    def _noting_refusal(self) -> Iterator[None]:
        try:
            yield
        except TaskError as error:
            if not self.triggers.armed:
                self.refused = self.refused or error
            raise

    def check_watchdogs(self, fault: str, nodes: Sequence[str]) -> None:
        """Raise `TaskError` if this fault would cause a watchdog device to reboot a node's host."""
        try:
            refuse_host_reset(fault, map(self.watchdogs.get, nodes))
        except TaskError as error:
            self.refused = self.refused or error
            raise

    def check_restart(self) -> None:
        """Raise `PrerequisiteError` if raftfleet could not make a node ready again after a restart.

        Some products need an action after each start, such as unsealing. If the hosts cannot
        perform that action on their own, a warning is added to the plan.
        """
        if obstacle := after_start_obstacle(self.system, self.nodes):
            raise PrerequisiteError(obstacle)
        if warning := host_undo_warning(self.system, self.nodes):
            self.supervision.warn(warning)

    def acquire_lock(self) -> None:
        """Do nothing, because a dry run does not need to lock the cluster against other runs."""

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
        del keep_led
        with self._noting_refusal():
            units = self.supervision.before_stop(name, signal, undo_later=undo_later)
        if signal == "KILL" and self.view.led_by(name):
            self.hazards.add(Hazard.LEADER_CRASH, name)
        if signal != "KILL":
            self.hazards.add(Hazard.STOP, name)
        target = self._with_role(name)
        summary = f"kill {target} with SIGKILL" if signal == "KILL" else f"stop {target} gracefully"
        outage = self.end_process(name)
        undo = f"{name} is {_HEAL}" if undo_later else _STAYS
        if self.unassisted.is_active:
            undo = f"by its supervisor. Otherwise {undo}"
        default = f"kill -{signal} its process"
        does = self._external_command(name, "kill" if signal == "KILL" else "stop") or default
        if with_all:
            does = "kill the kubelet and all static pods of its host; with k3s, its server"
            summary = f"kill the kubelet and all static pods on the host of {target}"
        if units:
            does += f" (also stops {', '.join(units)})"
            if not all(self.view.leaders.values()):  # one of these units may be the leader
                outage = self.reaction
        if outage and signal != "KILL":
            outage += self._exit_bound
        harm = self.upgrades.harm(name) or ("kill" if signal == "KILL" else "stop")
        if self.upgrades.harm(name):
            summary = f"stop {target} for its {harm}"
        self.note(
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
        who = f"{members} members" if members else "a majority of the members"
        harm, outage = "stop", 0.0 if members else seconds + self.reaction
        undo = f"{who} are {_HEAL}"
        does = f"stop {who} of the DCS for {seconds:g} s"
        if members != 1:
            self.hazards.add(Hazard.FAILOVER, "")
            self.hazards.add(Hazard.STEP_DOWN, self.view.leader or "")
        with self._noting_refusal(), self.supervision.stopping_store(members) as stops_nodes:
            outage = max(outage, self.reaction if stops_nodes else 0.0)
            self.note(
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

    def keep_down(self, names: Collection[str]) -> bool:
        """Return False, because a dry run has no automatic restarts to cancel.

        On a real cluster, this method keeps the hosts from restarting nodes that an interrupted run
        had stopped, and returns whether any such restart was pending.
        """
        del names
        return False

    def end_process(self, name: str) -> float:
        """Mark a node as stopped, and return the predicted write outage like `take_away`."""
        self.hazards.stopped(name, self.view)
        return self.take_away(name)

    def take_away(self, name: str) -> float:
        """Mark a node as unavailable, and return the predicted write outage in seconds.

        The outage is 0 if the node is a follower and the quorum survives. Otherwise it is the
        expected duration of an election.
        """
        led = self.view.led_by(name)
        self._led |= dict.fromkeys(led, name)
        leaders = {g: None if n == name else n for g, n in self.view.leaders.items()}
        down = tuple(dict.fromkeys((*self.view.down, name)))
        dynamic = {
            group: next((n for n in self.view.replicas[group] if n not in down), name)
            for group, leader in self.view.dynamic.items()
            if leader == name
        }
        self.view = replace(
            self.view, down=down, leaders=leaders, dynamic={**self.view.dynamic, **dynamic}
        )
        if led or self.margin < 0:
            self.hazards.add(Hazard.FAILOVER, name)
            return self.reaction
        return 0.0

    def network_of(self, node: str) -> NodeNetwork:
        """Return no addresses or sockets, because a dry run does not connect to hosts."""
        del node
        return NodeNetwork()

    def missing_prerequisites(self, plan: FaultPlan) -> str:
        """Return why the hosts cannot run this fault, such as a missing tool, or "" if they can."""
        return joined(self.unsupported.get((plan.kind, node), "") for node in plan.targets)

    def inject(self, plan: FaultPlan) -> bool:
        """Simulate injecting the fault that ``plan`` describes, and return True.

        If the fault isolates its target nodes from the cluster, they are marked as unavailable.
        """
        others = f" from {', '.join(plan.peers)}" if plan.peers else ""
        self.supervision.before_fault(plan.targets)
        for name in plan.targets:
            supervision = self.supervision.nodes.get(name)
            killable = bool(supervision and supervision.killer)
            self.hazards.injected(plan, name, self.view, killable=killable)
            target = self._with_role(name)
            summary = f"inject a fault: {describe_fault(plan.shown, target)}{others}"
            outage = self.take_away(name) if plan.shown in ISOLATING else 0.0
            harm = f"{plan.shown}{others}"
            if plan.reboots:
                harm = f"{plan.kind.removesuffix('-host')} of its whole host"
                summary = f"{plan.kind.removesuffix('-host')} the whole host of {target}"
            does = plan.does.get(name, harm)
            undo = "none: its host boots again" if plan.reboots else f"at the end, {_BY_HOST}"
            self.note(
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

    def heal(self) -> None:
        """Simulate undoing all faults."""
        self.triggers.cancel()
        for kind, nodes in tuple(self._isolated.items()):
            self.undo(kind, nodes)
        undo(self)

    def nodes_with(self, kind: str) -> tuple[str, ...]:
        """Return the nodes on which a fault of this kind is active."""
        return self._isolated.get(kind, ())

    def undo(self, kind: str, nodes: Sequence[str]) -> None:
        """Simulate undoing a fault of this kind, and mark the nodes as available again."""
        for name in set(self._isolated.get(kind, ())).intersection(nodes):
            self.bring_up(name)
            self.note(name, f"undo the {kind}", _MARGIN, restores=True, summary="remove the fault")
        self._isolated.pop(kind, None)

    def start(self, names: Sequence[str], *, timeout: float | None = None) -> tuple[str, ...]:
        """Simulate starting these nodes: record a step for each and mark it as up."""
        for name in names:
            self.bring_up(name)
            self.supervision.after_start(name)
            default = start_timeout(self.system, self.nodes) or self.wait_timeout
            does, step = self._start_command(name), self.system.after_start
            if step and step.is_needed(self.node(name)):
                does += f", then {step.name}"
            worst = default if timeout is None else timeout
            self.note(name, does, worst, usual=_STARTS, restores=True, summary=f"start {name}")
        return tuple(names)

    def launch(self, name: str) -> None:
        """Simulate starting a node without waiting until it is ready."""
        self.start([name], timeout=_MARGIN)

    def bring_up(self, name: str) -> None:
        """Mark a node as up. If it was a leader and has not been replaced, it is leader again."""
        leaders = {
            group: name if leader is None and self._led.get(group) == name else leader
            for group, leader in self.view.leaders.items()
        }
        self.hazards.returned(name, still_leader=name in leaders.values())
        down = tuple(node for node in self.view.down if node != name)
        self.view = replace(self.view, down=down, leaders=leaders)
        self.elect()

    def elect(self) -> None:
        """Predict a new leader for each Raft group that has none, provided that there is a quorum.

        The eligible node that already leads the most Raft groups is assumed to win.
        """
        if self.margin < 0:
            return
        terms = dict(self.view.terms)
        leaders = dict(self.view.leaders)
        for group, leader in self.view.leaders.items():
            if leader is None:
                self.hazards.guessing = True
                eligible = [name for name in self.view.up if self._can_lead(name, group)]
                leaders[group] = max(eligible or self.view.up, key=list(leaders.values()).count)
                terms[group] = (terms.get(group) or 0) + 1
        self.view = replace(self.view, leaders=leaders, terms=terms)

    def _can_lead(self, name: str, group: str) -> bool:
        status = self._seen.status(name, group)
        return not (self.view.is_auxiliary(name) or (status and status.cannot_lead))

    def _start_command(self, name: str) -> str:
        if line := self._external_command(name, "start"):
            return line
        if self.system.deploy is None:
            return "start it"
        command = self.system.deploy.command(self.node(name))
        return f"cd {command.cwd} && {command.line}" if command.cwd else command.line

    def _external_command(self, name: str, use: str) -> str:
        """Return the command, such as a `systemctl` call, that would start, stop or kill a node.

        ``use`` is "start", "stop" or "kill". Returns "" for a node that raftfleet deployed itself.
        """
        supervisor = external_supervisor(self.system, self.node(name), "")
        if supervisor is None:
            return ""
        return supervisor.planned(use)

    def check_wipe(self, names: Sequence[str]) -> None:
        """Do nothing, because a dry run does not inspect the data directories."""

    def wipe(self, names: Sequence[str]) -> bool:
        """Record a dry-run step that empties the data directories of each of these nodes."""
        for name in names:
            deploy = needed(self.system.deploy, "deploy", self.system)
            paths = ", ".join(map(str, deploy.data_paths(self.node(name))))
            undo = "none: it recovers its data from the other nodes"
            does = f"empty {paths} (only if it contains raftfleet's marker file)"
            self.note(
                name, does, _WIPE, undo, harm="empty its data", summary=f"DELETE the data of {name}"
            )
        return True

    def state(self, name: str) -> MemberState | None:
        """Return whether a node is predicted to be a voter, a learner or absent from the cluster.

        Returns None if the cluster has no leader.
        """
        return self._members[name] if self.view.leader else None

    def may_wipe(self, name: str) -> bool:
        """Return True, because a dry run assumes that wiping the node's data is permitted."""
        del name
        return True

    def check_removal(self, name: str) -> None:
        """Raise `TaskError` if removing this member would break the quorum."""
        left = self._voters - {name}
        if len(left.intersection(self.view.up)) < majority(len(left)):
            down = ", ".join(sorted(left.difference(self.view.up))) or "none"
            raise TaskError(
                f"removing {name} would cost the quorum: too few of the remaining voters would be up (down at that point: {down})",
                hint="start the voters that are down before removing a member",
            )

    def has_old_data(self, name: str) -> bool:
        """Return False, because a dry run assumes that the node's data was wiped."""
        del name
        return False

    def lags(self, name: str) -> str:
        """Report no replication lag, because a dry run assumes that the node has caught up."""
        del name
        return ""

    def change_member(self, name: str, to: MemberState, timeout: float | None) -> None:
        """Simulate a membership change: removing a node, or making it a learner or a voter."""
        self._members[name] = to
        if to is MemberState.ABSENT:
            self._removed.add(name)
        elif to is MemberState.VOTER:
            self._removed.discard(name)
        undo = harm = ""
        if to is MemberState.ABSENT:
            harm = "remove from the cluster"
            self.hazards.add(Hazard.NODE_LOSS, name)
            if self.view.led_by(name):
                self.hazards.add(Hazard.FAILOVER, name)
            undo = f"{name} is added again at the end, or when the run is interrupted"
            leaders = {g: None if n == name else n for g, n in self.view.leaders.items()}
            self.view = replace(self.view, leaders=leaders)
            if not self.undoes_faults:
                undo = "none: it stays out of the cluster"
        worst = self.wait_timeout if timeout is None else timeout
        restores = to is MemberState.VOTER
        self.note(name, _REQUESTS[to].format(name), worst, undo, harm=harm, restores=restores)

    def rejoin(self, name: str) -> None:
        """Simulate rejoining a removed node: wipe its data, start it and make it a voter."""
        if not self.system.rejoins_with_data:
            self.wipe([name])
        self.start([name])
        self.change_member(name, MemberState.VOTER, None)

    @property
    def only_messages(self) -> bool:
        """Whether the drill would send messages, on a product that has no key-value writes."""
        producer = self.participants.find(Producer)
        return producer is not None and producer.is_running and self.system.writes is None

    def recovery(self, node: str, timeout: float | None, *, follow_progress: bool = False) -> None:
        """Record a dry-run step that waits until a node accepts writes again."""
        del follow_progress
        self.waits.until(f"{node} has recovered", timeout)

    def await_writes_without(self, victim: str, timeout: float | None) -> None:
        """Do nothing: a dry run assumes that writes still succeed while node ``victim`` is down."""

    def burst(self, kind: str, count: int, names: Sequence[str]) -> int:
        """Simulate sending ``count`` writes to the nodes ``names``, and return how many succeed.

        All writes are predicted to succeed if the cluster has a quorum, and none otherwise.
        """
        worst = WRITE_TIMEOUT * -(-count // len(names))
        through = ", ".join(names)
        room = self.remaining_budget
        past = room is not None and self.view.down and count > room
        does = f"write {count} of kind {kind}{', past the entry budget' if past else ''}"
        undo = "removed at the end, unless keep_data is set"
        self.note(
            through, does, worst, undo, usual=count / _BURST, summary="write a burst of test keys"
        )
        return count if self.margin >= 0 else 0

    def read_back(self, timeout: float | None) -> tuple[dict[str, int], str | None]:
        """Record dry-run steps that verify the acknowledged writes and compare the replicas."""
        rest = 2 * (self.wait_timeout if timeout is None else timeout)
        settings = self.verification
        does = f"wait for convergence, and read the writes back {settings.describe_timeout()}"
        self.note("all", does, rest + settings.seconds_for(0))
        if self.system.digests:
            self.hashing = settings.describe_comparison()
            worst = REQUEST_TIMEOUT * len(self.view.up) if settings.compare_data else 0.0
            self.note("all", self.hashing, worst)
        return dict.fromkeys(self.view.up, 0), None

    def without_quorum(self) -> list[str]:
        """Return the running nodes if the cluster has lost its quorum, and an empty list otherwise."""
        return list(self.view.up) if self.margin < 0 else []

    def declare_inconclusive(self, reason: str) -> bool:
        """Record in the dry run's plan why the drill would be inconclusive, and return True.

        The same method of a real cluster returns False if no drill is running.
        """
        self.inconclusive_reasons.append(reason)
        if isinstance(reason, FaultSkipped):
            self.note("all", does := f"skip the {reason.fault}", summary=does)
        else:
            self.note("all", f"inconclusive: {reason}")
        return True


_COMPUTING = frozenset(
    {"add_host", "assert", "debug", "fail", "group_by", "include_vars", "set_fact"}
)
"""Modules that only use variables and the inventory, and therefore really run in a dry run."""


def is_predictable(modules: Collection[str]) -> bool:
    """Return whether a dry run can reliably predict a playbook that uses these modules.

    The result is False for modules such as `shell`. A dry run does not execute them, and later
    tasks may depend on their output.
    """
    return all(
        name.startswith("raft_") or name in {*_COMPUTING, "pause", "wait_for"} for name in modules
    )


class DryRunModules(Mapping[str, "Module"]):
    """The task modules of a dry run, by name.

    Each module that would act on a host is replaced by a stub, which only records its task.
    """

    def __init__(self, modules: Mapping[str, Module], cluster: DryRunCluster) -> None:
        self._modules = modules
        self._cluster = cluster

    def __getitem__(self, name: str) -> Module:
        module = self._modules[name]
        computes = name in _COMPUTING
        return module if computes else cast("Module", _DryRunModule(module, self._cluster))

    def __contains__(self, name: object) -> bool:
        return name in self._modules

    def __iter__(self) -> Iterator[str]:
        return iter(self._modules)

    def __len__(self) -> int:
        return len(self._modules)


class _DryRunModule:
    """A stub for a module that would act on a host."""

    local = True

    def __init__(self, module: Module, cluster: DryRunCluster) -> None:
        self.name = module.name
        self.arguments: Mapping[str, Argument] = module.arguments
        self.free_form = module.free_form
        self.once = module.once
        self.raw = module.raw
        self._cluster = cluster

    def run(self, arguments: Mapping[str, Any], context: ModuleContext) -> Result:
        """Add the task to the dry run's plan instead of running it, and return success."""
        given = {
            name: value
            for name, value in arguments.items()
            if value is not None
            and (name not in self.arguments or value != self.arguments[name].default)
        }
        shown = " ".join(f"{name}={value}" for name, value in given.items())
        waits = self.name == "wait_for" and given.keys() == {"timeout"}  # a plain delay
        pauses = self.name == "pause" or waits
        lasts = given.get("timeout" if waits else "seconds", 0) or 0
        seconds = float(lasts) if pauses else context.deadline
        self._cluster.note(
            "all" if waits else context.host.name,
            f"{self.name} {shown}".strip(),
            seconds,
            usual=seconds if pauses else USUAL,
            summary=f"wait {seconds:g} s" if pauses else f'run the task "{self._cluster.task}"',
        )
        return Result(Status.OK, values={"stdout": "", "stdout_lines": [], "rc": 0})
