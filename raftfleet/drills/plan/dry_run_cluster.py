"""An in-memory model of a cluster, which records each step of a dry run.

Stopping a node marks it as down, and waiting for a failover elects new leaders. Each step is
recorded with its worst-case duration and with how it is undone.
"""

from collections.abc import Collection, Iterator, Mapping, Sequence
from contextlib import contextmanager
from typing import Any, cast

from msgspec.structs import replace

from raftfleet.cluster import RaftView, check_fault_allowed, wait_timeout
from raftfleet.domain.audit import Hazard
from raftfleet.domain.values import MemberState, reaction_of
from raftfleet.errors import TaskError
from raftfleet.playbook.module import Argument, Module, ModuleContext, Result, Status
from raftfleet.util.record import Record
lazy from raftfleet.domain.cluster.cluster_state import ClusterState
lazy from raftfleet.systems import Node, System

from .hazards import DryRunHazards
from .predicted_state import healthy, predict_state
from .supervision import DryRunSupervision

__all__ = ["USUAL", "DryRunCluster", "DryRunModules", "PlanStep", "fresh_view", "is_predictable"]

USUAL = 0.5
"""The typical duration of a step, in seconds."""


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
    """The predicted state of a cluster in a dry run, and the steps that have led to it.

    ``view`` is the initial state, and defaults to `fresh_view`. ``seen`` is the status of the real
    nodes, if they were queried.

    Attributes:
        refused: The error for the first fault that a safety check would refuse.
        inconclusive_reasons: The reasons why the drill's verdict would be inconclusive.
        task: The name of the playbook task that is being predicted.
        background_fault: The description of the latest fault with a `while:` condition, or "".
        moment: The node and the condition that triggered the fault which is being injected.
        is_unassisted: Whether stopped nodes are expected to return by themselves.
    """

    def __init__(
        self,
        system: System,
        nodes: Sequence[Node],
        view: RaftView | None = None,
        seen: ClusterState | None = None,
        hazards: DryRunHazards | None = None,
    ) -> None:
        self.system = system
        self.nodes = tuple(nodes)
        view, unobserved = (
            view or fresh_view(system, nodes),
            "own" if seen and seen.nodes else "all",
        )
        self.view = replace(view, assumes=unobserved) if system.dynamic_groups else view
        self.seen = seen or healthy(system, self.nodes)
        self.members = {node.name: MemberState.VOTER for node in self.nodes}
        self.members |= dict.fromkeys(view.learners, MemberState.LEARNER)
        if seen:
            self.members |= {n: state for n in self.members if (state := seen.member_state(n))}
        self.guarded = self.undoes_faults = self.is_unassisted = False
        self.task = self.background_fault = ""
        self.moment: tuple[str, str] | None = None
        self.inconclusive_reasons: list[str] = []
        self.refused: TaskError | None = None
        self.steps: list[PlanStep] = []
        self.hazards = hazards or DryRunHazards()
        self.supervision: DryRunSupervision = DryRunSupervision(self)
        self._votes = system.votes(self.nodes[0])
        self._led: dict[str, str] = {}
        timing = system.timing.elections(self.nodes[0]) if system.timing else None
        self.wait_timeout = wait_timeout(timing)
        self.reaction = reaction_of(timing)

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

    def with_role(self, name: str) -> str:
        """Return a node's name for a summary, such as "the leader n1"."""
        is_leader = name in self.view.leaders.values() and "leaders" not in self.system.inapplicable
        return f"the leader {name}" if is_leader else name

    @property
    def margin(self) -> int:
        """The number of additional nodes that can fail without losing the quorum."""
        voters = self.voters
        return len(voters & {*self.view.up}) - self._votes.to_go_on(len(voters))

    @property
    def voters(self) -> set[str]:
        """The nodes that are predicted to be voters."""
        return {name for name, state in self.members.items() if state is MemberState.VOTER}

    def node(self, name: str) -> Node:
        """Return a node by name."""
        return next(node for node in self.nodes if node.name == name)

    def require_quorum(self, nodes: Sequence[str]) -> None:
        """Raise `TaskError` if losing these nodes would break the predicted quorum.

        The check applies even if the drill sets `allow_quorum_loss`.
        """
        check_fault_allowed(predict_state(self.seen, self.view, self.voters), nodes)

    @contextmanager
    def noting_refusal(self) -> Iterator[None]:
        """Save a `TaskError` of the block in ``refused``, unless the fault's target is a guess."""
        try:
            yield
        except TaskError as error:
            if not self.background_fault:
                self.refused = self.refused or error
            raise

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
        status = self.seen.status(name, group)
        return not (self.view.is_auxiliary(name) or (status and status.cannot_lead))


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
        return module if name in _COMPUTING else cast("Module", _Stub(module, self._cluster))

    def __contains__(self, name: object) -> bool:
        return name in self._modules

    def __iter__(self) -> Iterator[str]:
        return iter(self._modules)

    def __len__(self) -> int:
        return len(self._modules)


class _Stub:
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
