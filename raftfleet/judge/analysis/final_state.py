"""The state in which a run left its cluster: the faults that remain, and the nodes' health."""

import enum
import math
from typing import Final

from raftfleet.domain.claims import Claim, Evidence, Holds, Violated, decide
from raftfleet.domain.cluster.agreement import disagreement, reported_problem
from raftfleet.domain.cluster.cluster_state import ClusterState, ProcessState
from raftfleet.domain.fault_names import describe_fault
from raftfleet.journal import Journal
from raftfleet.journal import events as ev
from raftfleet.journal.cleanup_events import DisagreementRemained, SetupReplaced
from raftfleet.util.reasons import Cause
from raftfleet.util.record import Record
from raftfleet.util.suggestions import runnable

__all__ = ["Condition", "FinalState", "final_state"]

_CHANGES: Final = (ev.FaultIntent, ev.NodeStopIntent, ev.MemberChangeIntent, ev.FaultAcrossClusters)


class Condition(enum.StrEnum):
    """How a run left its cluster. `UP` means that the nodes agree, but a check found a problem."""

    HEALTHY = "healthy"
    UP = "up"
    DOWN = "down as planned"
    UNHEALTHY = "unhealthy"
    UNKNOWN = "unknown"


class FinalState(Record, frozen=True):
    """The last observation of a run's cluster.

    Attributes:
        cluster: The cluster's name, or "" if the journal has none.
        health: The claim that all nodes are up, agree with each other and report no alarm.
        leader: The leader of all fixed Raft groups, or "" if there is no such node.
        has_injected: Whether the run began to inject any fault.
        faults: The faults whose undo was not confirmed.
        stopped: The nodes that the run stopped, and that were not seen running again.
        removed: The members that the run removed and did not add again.
        leaves_down: Whether the last drill leaves its nodes stopped on purpose.
        is_uncertain: Whether further faults can be active, because an undo failed or the journal
            is incomplete.
        down: The nodes that were down when they were last observed.
        all_down: Whether that applies to every node.
        argv: The run's command line, whose options the next commands need.
        is_observed_only: Whether the run observed a procedure, whose faults raftfleet does not know.
        is_running: Whether the run has not ended. It will then undo its faults itself.
        damage: The lasting damage that the last drill found, such as a missing table.
        has_violation: Whether a check found a problem that the nodes' status does not show.
        delayed: The delayed replicas, whose status does not show whether they can catch up.
        has_diverged: Whether the nodes disagreed throughout the wait after the drill's clean-up.
    """

    cluster: str
    health: Claim
    leader: str
    has_injected: bool
    faults: tuple[ev.FaultIntent, ...]
    stopped: tuple[str, ...]
    removed: tuple[str, ...]
    leaves_down: bool
    is_uncertain: bool
    down: tuple[str, ...]
    all_down: bool
    argv: tuple[str, ...]
    is_observed_only: bool
    is_running: bool
    damage: str = ""
    has_violation: bool = False
    delayed: tuple[str, ...] = ()
    has_diverged: bool = False

    @property
    def condition(self) -> Condition:
        """The cluster's condition in one word."""
        if self.is_left_down:
            return Condition.DOWN
        if not isinstance(self.health, Holds):
            return Condition.UNHEALTHY if isinstance(self.health, Violated) else Condition.UNKNOWN
        return Condition.UP if self.damage or self.has_violation else Condition.HEALTHY

    @property
    def active_faults(self) -> list[str]:
        """The faults that can still be active, such as "partition of n3"."""
        faults = [describe_fault(fault.kind, ", ".join(fault.targets)) for fault in self.faults]
        faults += [f"removal of {node}" for node in self.removed]
        is_stopped = self.stopped and not self.is_left_down
        return faults + ([f"stop of {', '.join(self.stopped)}"] if is_stopped else [])

    @property
    def removes_hosts(self) -> bool:
        """Whether the run is a demo that removes its hosts, and so the cluster, when it ends."""
        command = next((word for word in self.argv[1:] if not word.startswith("-")), "")
        return command == "demo" and "--keep" not in self.argv and not self.is_uncertain

    @property
    def next_commands(self) -> list[str]:
        """The commands that restore the cluster, such as "raftfleet heal -i hosts.yml"."""
        if self.is_running or self.removes_hosts:
            return []
        names = ["heal"] if self.active_faults or self.is_uncertain else []
        names += ["up"] if self.leaves_down and self.stopped else []
        return [runnable(f"`raftfleet {name}`", self.argv).strip("`") for name in names]

    @property
    def needs_action(self) -> bool:
        """Whether the user has to restore the cluster, or to wait for the end of the run."""
        return self.is_running or bool(self.next_commands and not self.is_observed_only)

    @property
    def is_left_down(self) -> bool:
        """Whether the drill has stopped the whole cluster on purpose, and left no other fault."""
        has_others = self.faults or self.removed or self.is_uncertain
        return self.leaves_down and self.all_down and bool(self.stopped) and not has_others


def final_state(journal: Journal) -> FinalState:
    """Return the state of the cluster when the run last observed it."""
    state = journal.last_state
    # Polling ends before the run does, and the time after that makes no status stale.
    times = [node.heard or 0.0 for node in state.nodes.values()]
    for kind in (ev.CoverageSampled, ev.StatusMissed, ev.FaultUndone, *_CHANGES):
        times += [event.t for event in journal.of(kind)[-1:]]
    now = max(times, default=state.t)
    is_incomplete = bool(state.drill or journal.holes)
    problem, missing = ("", "the journal is incomplete") if is_incomplete else _health(state, now)
    drills, ends = journal.of(ev.DrillStarted)[-1:], journal.of(ev.DrillEnded)[-1:]
    if not (problem or missing) and (lag := disagreement(state, now=now)):
        missing = f"a replica was still catching up ({lag})"
    # Recreating the test object removes the replicas that disagreed.
    since = max((event.t for event in (*drills, *journal.of(SetupReplaced))), default=math.inf)
    is_observed = not state.has_unlisted_leader and len(state.live(now)) == len(state.nodes)
    remained = [
        e.text for e in journal.of(DisagreementRemained)[-1:] if e.t > since and is_observed
    ]
    problem = problem or "".join(remained)
    names = [state.cluster.cluster] if state.cluster else []
    names += [request.cluster for request in journal.of(ev.DrillsRequested)]
    leaders = {*map(state.leaders(now).get, state.fixed_groups)}
    down = tuple(state.nodes_in_state(ProcessState.DOWN))
    return FinalState(
        cluster=next(filter(None, names), ""),
        health=decide(
            "health", Evidence(len(state.nodes), "node"), problem=problem, missing=missing
        ),
        leader=(leaders.pop() or "") if len(leaders) == 1 and not state.leaderless else "",
        has_injected=any(journal.of(kind) for kind in _CHANGES),
        faults=tuple(state.faults.values()),
        stopped=tuple(node for node in state.stopped_by_us if node not in state.live(now)),
        removed=state.removed,
        down=down,
        delayed=tuple(state.delayed_replicas()),
        has_diverged=bool(remained),
        all_down=len(down) == len(state.nodes),
        argv=next((event.argv for event in journal.of(ev.RunStarted)), ()),
        leaves_down=any(drill.leaves == "down" for drill in drills),
        is_observed_only=not all(d.run_kind.controls_faults for d in journal.of(ev.DrillStarted)),
        is_running=journal.running,
        is_uncertain=is_incomplete or any(Cause.UNDO_UNCONFIRMED in end.causes for end in ends),
    )


def _health(state: ClusterState, now: float) -> tuple[str, str]:
    """Return the problem that the nodes show apart from lag, and why their health is unknown."""
    down = state.nodes_in_state(ProcessState.DOWN, now=now)
    silent = state.nodes_in_state(ProcessState.UNKNOWN, now=now)
    if down and not silent:
        return f"{', '.join(down)} {'are' if down[1:] else 'is'} down", ""
    if all(node.heard is None for node in state.nodes.values()):
        return "", "no node's status was read"
    if silent:  # the host of a stopped node can have restarted it since
        return "", f"no status from {', '.join(sorted([*down, *silent]))}"
    reported = reported_problem(state, now)
    if state.has_unlisted_leader:
        return reported, "the leader is not in the inventory"
    return disagreement(state, now=now, settles=math.inf) or reported, ""
