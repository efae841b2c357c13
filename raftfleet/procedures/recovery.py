"""Waits until a cluster is healthy after an observed procedure, which may have changed its members."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from raftfleet.clock import Deadline
from raftfleet.journal import ProcessState
from raftfleet.journal.agreement import disagreement
from raftfleet.journal.events import RecoveryAwaited
from raftfleet.journal.membership import has_explicit_members, listed_members, never_started
from raftfleet.journal.values import MemberState, Role

if TYPE_CHECKING:
    from collections.abc import Collection, Mapping

    from raftfleet.cluster import Control
    from raftfleet.journal import ClusterState

__all__ = ["ExpectedMembers", "await_recovery"]

_BRIEF: Final = 1.5
"""A problem has to last this many seconds to interrupt a healthy period, unless a node restarts."""


class ExpectedMembers:
    """Decides which nodes have to be healthy after a procedure.

    ``before`` is the cluster state at its start. The user has declared that the procedure removes
    the nodes in ``retired`` for good.
    """

    def __init__(self, before: ClusterState, retired: Collection[str] = ()) -> None:
        self._initial = {*before.live()}
        self._listed = listed_members(before) or {}
        self._retired = {*retired}

    def members(self, state: ClusterState) -> set[str]:
        """Return the nodes of the inventory that belong to the cluster."""
        listed, responding = listed_members(state), {*state.answering()}
        if not has_explicit_members(state):
            joined = responding - self._initial
            unobserved = (listed or {}).keys() - state.nodes.keys() - self._listed.keys()
            missing = self._initial - responding - self._retired
            is_replaced = len(missing) <= len(joined) + len(unobserved)
            return (responding if is_replaced else responding | missing) - self._retired
        if listed is None:
            return (self._initial | responding) - self._retired
        removed = _voters(self._listed) - listed.keys()
        expected = (self._initial | listed.keys()) - removed - self._retired
        leaders = {name for name in responding if _reports_role(state, name, Role.LEADER)}
        return (expected | _voters(listed) | leaders) & state.nodes.keys()

    def problem(self, state: ClusterState) -> str:
        """Return why the cluster is degraded, or ""."""
        members, listed = self.members(state), listed_members(state) or {}
        responding = members.intersection(state.answering())
        problems = [_absent(state, name) for name in sorted(members - responding)]
        problems += [
            f"{name[1:]} was added but never started" for name in listed if never_started(name)
        ]
        problems.append(disagreement(state, nodes=responding) or "")
        before, now = len(_voters(self._listed)), len(_voters(listed))
        if listed and has_explicit_members(state) and not self._retired:
            needed = state.votes.to_go_on
            if before > needed(before) and now <= needed(now):
                problems.append(
                    f"only {now} of {before} voters remain, so no node is allowed to fail"
                )
        return "; ".join(filter(None, problems))


def _voters(listed: Mapping[str, MemberState]) -> set[str]:
    return {name for name, state in listed.items() if state is MemberState.VOTER}


def _reports_role(state: ClusterState, node: str, role: Role) -> bool:
    statuses = (state.status(node, group) for group in state.fixed_groups)
    return any(status and status.role is role for status in statuses)


def _absent(state: ClusterState, node: str) -> str:
    is_down = state.process_state(node) is ProcessState.DOWN
    return f"{node} is not running" if is_down else f"{node} does not respond"


def _unobserved_leader(state: ClusterState) -> str:
    """Return the leader that the responding nodes follow if it is not in the inventory, or ""."""
    for group in state.fixed_groups:
        leader, *others = {status.leader for status in state.views(group).values()} or {None}
        if leader and not others and leader not in state.nodes:
            return leader
    return ""


class _HealthyPeriod:
    """Tracks for how long a cluster has been healthy and accepted writes, without any restart."""

    def __init__(self, control: Control, expected: ExpectedMembers) -> None:
        self._control, self._expected = control, expected
        self._since: float | None = None
        self._last_healthy = 0.0
        self._processes: object = None
        self._acknowledged = 0
        self.problem = ""
        self.earlier_problem = ""

    def seconds(self, state: ClusterState) -> float | None:
        """Return the length of the current healthy period, or None if the cluster is not healthy."""
        now = self._control.now
        self.problem = "" if _unobserved_leader(state) else self._expected.problem(state)
        if self.problem:
            self.earlier_problem = self.problem
            return None
        members = self._expected.members(state)
        processes = {name: state.node(name).incarnation for name in members}
        if self._since is None or processes != self._processes or now - self._last_healthy > _BRIEF:
            self._since, self._processes, self._acknowledged = now, processes, self._writes()
        self._last_healthy = now
        if self._control.writes.traffic and self._writes() == self._acknowledged:
            self.problem = "no write is acknowledged"
            return None
        return now - self._since

    def _writes(self) -> int:
        traffic = self._control.writes.traffic
        return sum(traffic.acknowledged().values()) if traffic else 0


def await_recovery(
    control: Control, expected: ExpectedMembers, *, timeout: float, watch: float
) -> RecoveryAwaited:
    """Wait until the cluster has been healthy for ``watch`` seconds, and record the outcome.

    The healthy period has to begin within ``timeout`` seconds. It starts over if a node stops in
    it, because a procedure can return before its last action takes effect, as `reboot` does.
    """
    period, deadline = (
        _HealthyPeriod(control, expected),
        Deadline.after(timeout, control.cluster.clock),
    )

    def outcome(state: ClusterState) -> str | None:
        seconds = period.seconds(state)
        if seconds is not None and seconds >= watch:
            return ""
        return period.problem if seconds is None and deadline.passed else None

    problem = control.waits.find(
        outcome,
        f"the cluster to be healthy for {watch:.0f} s",
        timeout + watch + _BRIEF,
        last_seen=lambda _: period.problem,
    )
    if problem is None:
        problem = f"it did not stay healthy for {watch:.0f} s: {period.earlier_problem or 'a node restarted'}"
    state = control.recorder.cluster_state
    members, leader = expected.members(state), _unobserved_leader(state)
    listed = {*(listed_members(state) or ()), *filter(None, [leader])}
    return control.recorder.record(
        RecoveryAwaited(
            timeout=timeout,
            members=tuple(sorted(members)),
            excluded=tuple(sorted(state.nodes.keys() - members.intersection(state.answering()))),
            unobserved=tuple(sorted(name[1:] for name in listed - state.nodes.keys())),
            problem=f"its leader {leader[1:]} is not in the inventory" if leader else problem,
            undecidable=bool(leader),
        )
    )
