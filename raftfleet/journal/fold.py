"""Derives the `ClusterState` by applying a journal's events in order.

A node's API can respond before its host reports that the process has started or exited. Each status
is therefore assigned to a process by its timestamp, and not by its position in the journal.
"""

import math
from collections.abc import Callable, Collection, Iterable, Mapping
from functools import cache
from typing import Any

from msgspec.structs import replace

from raftfleet.domain.cluster.cluster_state import (
    SETTLES,
    Activity,
    ClockJump,
    ClusterState,
    Mark,
    NodeState,
    Observation,
    ProcessState,
)
from raftfleet.domain.values import GroupStatus, Incarnation, MemberState, Role

from . import events as ev
from .feature_events import PartitionsCreated
from .fold_dynamic_groups import with_dynamic_groups

__all__ = ["advance", "fold", "same_but_for_indices", "same_process", "without_old_terms"]

_MARKED_EVERY = 0.1


def fold(events: Iterable[ev.Event], cluster_state: ClusterState | None = None) -> ClusterState:
    """Apply events to a cluster state, by default an empty one, and return the resulting state."""
    cluster_state = cluster_state or ClusterState()
    now = cluster_state.t
    for event in events:
        now = event.t if event.t > now else now  # noqa: FURB136 - `max` takes four times as long
        if step := _step_for(type(event)):
            cluster_state = step(cluster_state, event)
    return replace(cluster_state, t=now)


def advance(cluster_state: ClusterState, event: ev.Event) -> ClusterState:
    """Return the cluster state that results from applying one event."""
    step = _step_for(type(event))
    if step is not None:
        cluster_state = step(cluster_state, event)
    return replace(cluster_state, t=event.t) if event.t > cluster_state.t else cluster_state


def same_process(first: Incarnation | None, other: Incarnation | None) -> bool:
    """Return whether both arguments identify the same process, by PID and start time.

    The result is false if either argument is None.
    """
    if first is None or other is None:
        return False
    return (first.pid, first.start_time) == (other.pid, other.start_time)


def same_but_for_indices(first: GroupStatus, other: GroupStatus) -> bool:
    """Return whether two Raft statuses are equal, ignoring their log and applied indexes."""
    return (
        first.term == other.term
        and first.role == other.role
        and first.leader == other.leader
        and first.voters == other.voters
        and first.learners == other.learners
        and first.alarms == other.alarms
        and first.sees == other.sees
        and first.never_seen == other.never_seen
        and first.no_failover == other.no_failover
        and first.cannot_lead == other.cannot_lead
        and first.witness == other.witness
        and first.delay == other.delay
        and first.not_ready == other.not_ready
        and first.in_sync == other.in_sync
        and first.min_in_sync == other.min_in_sync
        and first.min_in_sync_unknown == other.min_in_sync_unknown
        and first.preferred == other.preferred
    )


def without_old_terms(cluster_state: ClusterState, keep: int) -> ClusterState:
    """Return a copy of the cluster state without the leaders of old terms, to save memory.

    Nothing is dropped until some Raft group has more than ``2 * keep`` recorded terms. Then each
    Raft group keeps only its newest ``keep`` terms.
    """
    if all(len(terms) <= 2 * keep for terms in cluster_state.claims.values()):
        return cluster_state
    newest = {
        group: {term: terms[term] for term in sorted(terms)[-keep:]}
        for group, terms in cluster_state.claims.items()
    }
    return replace(cluster_state, claims=newest)


def _with(cluster_state: ClusterState, node: NodeState) -> ClusterState:
    return replace(cluster_state, nodes={**cluster_state.nodes, node.name: node})


# --- cluster and drill -----------------------------------------------------------------------


def _described(cluster_state: ClusterState, event: ev.ClusterDescribed) -> ClusterState:
    named = {node.name: cluster_state.node(node.name) for node in event.nodes}
    return replace(cluster_state, cluster=event, nodes={**cluster_state.nodes, **named})


def _generation(cluster_state: ClusterState, event: ev.ClusterGeneration) -> ClusterState:
    nodes = {
        name: replace(node, groups={}, wiped=False) for name, node in cluster_state.nodes.items()
    }
    return replace(
        cluster_state,
        generation=event.generation,
        nodes=nodes,
        claims={},
        terms={},
        marks={},
        dynamic={},
    )


def _drill_started(cluster_state: ClusterState, event: ev.DrillStarted) -> ClusterState:
    return replace(cluster_state, drill=event)


def _drill_ended(cluster_state: ClusterState, event: ev.DrillEnded) -> ClusterState:
    del event
    return replace(cluster_state, drill=None, own_partitions=())


def _membership_compared(cluster_state: ClusterState, event: ev.MembershipCompared) -> ClusterState:
    return replace(cluster_state, unlisted=event.unlisted)


def _partitions_created(cluster_state: ClusterState, event: PartitionsCreated) -> ClusterState:
    return replace(cluster_state, own_partitions=(*cluster_state.own_partitions, *event.partitions))


# --- processes -------------------------------------------------------------------------------


def _found(cluster_state: ClusterState, event: ev.NodeFound) -> ClusterState:
    node = cluster_state.node(event.node)
    if event.incarnation is None or event.node in cluster_state.excluded:
        return _with(cluster_state, _gone(node, event.t))
    same = same_process(node.incarnation, event.incarnation)
    stopping = same and node.process is ProcessState.STOPPING and not node.resisted
    return _with(
        cluster_state,
        replace(
            node,
            process=ProcessState.STOPPING if stopping else ProcessState.ALIVE,
            incarnation=event.incarnation,
            gone=None,
            ready=node.ready and same,
            wiped=False,
            groups=node.groups if same or node.incarnation is None else {},
            version=node.version if same or node.incarnation is None else "",
        ),
    )


def _gone(node: NodeState, at: float) -> NodeState:
    return replace(node, process=ProcessState.DOWN, gone=at, ready=False, groups={}, activities={})


def _started(cluster_state: ClusterState, event: ev.NodeStarted) -> ClusterState:
    node, since = cluster_state.node(event.node), event.at.lo
    heard = node.heard if node.heard is not None and node.heard >= since else None
    return _with(
        cluster_state,
        NodeState(
            event.node,
            process=ProcessState.ALIVE,
            incarnation=event.incarnation,
            started=since,
            heard=heard,
            silent_since=node.silent_since,
            groups={
                name: observation
                for name, observation in node.groups.items()
                if observation.seen >= since
            },
            activities={
                name: activity
                for name, activity in node.activities.items()
                if activity.at.hi >= since
            },
        ),
    )


def _ready(cluster_state: ClusterState, event: ev.NodeReady) -> ClusterState:
    node = cluster_state.node(event.node)
    if not same_process(node.incarnation, event.incarnation):
        return cluster_state
    return _with(cluster_state, replace(node, ready=True))


def _stop_intent(cluster_state: ClusterState, event: ev.NodeStopIntent) -> ClusterState:
    return _with(cluster_state, replace(cluster_state.node(event.node), stopped_by_us=True))


def _signalled(cluster_state: ClusterState, event: ev.NodeSignalled) -> ClusterState:
    node = replace(cluster_state.node(event.node), stopped_by_us=True, resisted=False)
    if node.process is not ProcessState.DOWN:
        node = replace(node, process=ProcessState.STOPPING, incarnation=event.incarnation)
    return _with(cluster_state, node)


def _not_exited(cluster_state: ClusterState, event: ev.NodeNotExited) -> ClusterState:
    return _with(cluster_state, replace(cluster_state.node(event.node), resisted=True))


def _exited(cluster_state: ClusterState, event: ev.NodeExited) -> ClusterState:
    node = cluster_state.node(event.node)
    if node.incarnation is not None and not same_process(node.incarnation, event.incarnation):
        return cluster_state
    return _with(cluster_state, _gone(node, event.at.hi))


def _activity(cluster_state: ClusterState, event: ev.NodeActivity) -> ClusterState:
    node = cluster_state.node(event.node)
    before = node.activities.get(event.activity)
    began = event.at if event.begins or before is None else before.at
    latest = {event.activity: Activity(began, under_way=event.begins)}
    return _with(cluster_state, replace(node, activities={**node.activities, **latest}))


def _wiped(cluster_state: ClusterState, event: ev.NodeWiped) -> ClusterState:
    # Treat a wiped node as down, because data is never deleted under a running process.
    node = cluster_state.node(event.node)
    if node.process is not ProcessState.DOWN:
        node = _gone(node, event.t)
    return _with(cluster_state, replace(node, groups={}, wiped=True))


def _version(cluster_state: ClusterState, event: ev.NodeVersion) -> ClusterState:
    return _with(cluster_state, replace(cluster_state.node(event.node), version=event.version))


def _upgrade_began(cluster_state: ClusterState, event: ev.UpgradeBegan) -> ClusterState:
    left = tuple(name for name in cluster_state.upgraded if name != event.node)
    return replace(cluster_state, upgraded=left)


def _upgrade_ended(cluster_state: ClusterState, event: ev.UpgradeEnded) -> ClusterState:
    return (
        cluster_state
        if event.back
        else replace(cluster_state, upgraded=(*cluster_state.upgraded, event.node))
    )


# --- membership ------------------------------------------------------------------------------


def _removing(cluster_state: ClusterState, event: ev.MemberChangeIntent) -> ClusterState:
    if event.to is not MemberState.ABSENT or event.node in cluster_state.removed:
        return cluster_state
    return replace(cluster_state, removed=(*cluster_state.removed, event.node))


def _member_changed(cluster_state: ClusterState, event: ev.MemberChanged) -> ClusterState:
    return (
        _member_again(cluster_state, event.node) if event.to is MemberState.VOTER else cluster_state
    )


def _not_removed(cluster_state: ClusterState, event: ev.MemberChangeFailed) -> ClusterState:
    refused = event.refused and event.to is MemberState.ABSENT
    return _member_again(cluster_state, event.node) if refused else cluster_state


def _recovery_awaited(cluster_state: ClusterState, event: ev.RecoveryAwaited) -> ClusterState:
    for name in event.excluded:
        cluster_state = _with(cluster_state, _gone(cluster_state.node(name), event.t))
    return replace(cluster_state, excluded=frozenset(event.excluded))


def _member_again(cluster_state: ClusterState, node: str) -> ClusterState:
    return replace(
        cluster_state, removed=tuple(name for name in cluster_state.removed if name != node)
    )


# --- faults ----------------------------------------------------------------------------------


def _fault_announced(cluster_state: ClusterState, event: ev.FaultIntent) -> ClusterState:
    jumps = cluster_state.clock_jumps
    if ahead := event.clock_ahead:
        jumps += tuple(ClockJump(event.fault, node, ahead, event.t) for node in event.targets)
    return replace(
        cluster_state, faults={**cluster_state.faults, event.fault: event}, clock_jumps=jumps
    )


def _fault_confirmed(cluster_state: ClusterState, event: ev.FaultConfirmed) -> ClusterState:
    return replace(cluster_state, confirmed={**cluster_state.confirmed, event.fault: event.at.hi})


def _fault_over(
    cluster_state: ClusterState, event: ev.FaultUndone | ev.FaultFailed
) -> ClusterState:
    left = {name: fault for name, fault in cluster_state.faults.items() if name != event.fault}
    jumps = tuple(
        replace(jump, hi=event.t) if jump.fault == event.fault else jump
        for jump in cluster_state.clock_jumps
    )
    return replace(cluster_state, faults=left, clock_jumps=jumps)


# --- node status -----------------------------------------------------------------------------


def _seen(cluster_state: ClusterState, event: ev.StatusSeen) -> ClusterState:
    node = cluster_state.node(event.node)
    if node.process is ProcessState.DOWN:
        if event.node in cluster_state.excluded:
            return cluster_state
        if node.gone is not None and event.since < node.gone:
            return cluster_state  # The response was in flight when the process exited.
        node = replace(node, process=ProcessState.UNKNOWN, incarnation=None, gone=None)
    before, groups = node, dict(node.groups)
    dynamic = cluster_state.cluster is not None and cluster_state.cluster.dynamic_groups
    for name, status in event.groups.items():
        groups[name] = _observation(groups.get(name), status, event, renewed=not dynamic)
    known = event.groups if node.started is not None else node.groups
    marks = _marked(cluster_state.marks, event, known)
    claims, terms = _claimed(cluster_state, event)
    node = replace(node, heard=event.t, silent_since=None, groups=groups)
    nodes = {**cluster_state.nodes, node.name: node}
    now = max(cluster_state.t, event.t)
    for name, status in event.groups.items():
        has_kinds = status.learners or status.witness or cluster_state.learners
        if has_kinds and not cluster_state.is_dynamic(name):
            cluster_state = _with_member_kinds(cluster_state, event.node, status)
    after = replace(cluster_state, nodes=nodes, claims=claims, terms=terms, marks=marks, t=now)
    if not after.run_kind.records_changes:
        after = _after_rebuild(after, event)
    if after.cluster and after.cluster.discards:
        after = _without_discarded_marks(after, event)
    return with_dynamic_groups(after, before, event) if dynamic else after


def _after_rebuild(cluster_state: ClusterState, event: ev.StatusSeen) -> ClusterState:
    """Forget the terms and indexes of a Raft group that an observed procedure has rebuilt.

    The sign of a rebuild, such as a restore, is an undisputed leader whose term or log is not newer
    than that of an earlier leader. Unlike `ClusterGeneration`, it excuses no lost write.
    """
    for group, status in event.groups.items():
        if status.role is not Role.LEADER or status.term is None:
            continue
        claims, marks = cluster_state.claims[group], cluster_state.marks.get(group, ())
        is_reused = max(claims) > status.term or len(claims[status.term]) > 1
        if not (is_reused or (marks and marks[-1].index > (status.last_applied or 0))):
            continue
        views = cluster_state.views(group)
        others = [view for name, view in views.items() if name != event.node]
        if any(view.role is Role.LEADER or (view.term or 0) > status.term for view in others):
            continue
        reached = max((view.last_applied or 0 for view in views.values()), default=0)
        kept = tuple(mark for mark in marks if mark.index <= reached)
        cluster_state = replace(cluster_state, marks={**cluster_state.marks, group: kept})
        if is_reused:
            cluster_state = replace(
                cluster_state,
                generation=cluster_state.generation + 1,
                claims={**cluster_state.claims, group: {status.term: (event.node,)}},
                terms={**cluster_state.terms, group: status.term},
            )
    return cluster_state


def _without_discarded_marks(cluster_state: ClusterState, event: ev.StatusSeen) -> ClusterState:
    """Lower the marks above a leader's log to the highest index in its term and history.

    Such a mark comes from a log tail that a former leader has discarded or will discard. Until the
    cluster passes it, no further progress would be marked, and every new entry would seem overdue.
    """
    for group, led in event.groups.items():
        marks = cluster_state.marks.get(group)
        if led.role is not Role.LEADER or led.last_applied is None or not marks:
            continue
        if led.last_applied >= marks[-1].index:
            continue
        nodes = cluster_state.nodes.values()
        reached = max(
            status.last_applied or 0
            for status in (node.groups[group].status for node in nodes if group in node.groups)
            if (status.term or 0) >= (led.term or 0) and status.history == led.history
        )
        if reached < marks[-1].index:
            since = next(mark.t for mark in marks if mark.index >= reached)
            kept = (*(mark for mark in marks if mark.index < reached), Mark(reached, since))
            cluster_state = replace(cluster_state, marks={**cluster_state.marks, group: kept})
    return cluster_state


def _with_member_kinds(cluster_state: ClusterState, node: str, status: GroupStatus) -> ClusterState:
    """Return the cluster state with its sets of learners and witnesses updated from a node's status.

    A leader's list of learners is trusted. A follower's list can be outdated, so it is used only to
    learn that the follower itself is a learner, and only while there is no leader.
    """
    learners, listed = cluster_state.learners, frozenset(status.learners or ())
    if status.role in {Role.LEADER, Role.PEER}:
        learners = learners.difference(*status.voters or ()) | listed
    elif node in listed and not any(map(cluster_state.leader, cluster_state.fixed_groups)):
        learners |= {node}
    witnesses = cluster_state.witnesses | {node} if status.witness else cluster_state.witnesses
    return replace(cluster_state, learners=learners, witnesses=witnesses)


def _observation(
    before: Observation | None, status: GroupStatus, event: ev.StatusSeen, *, renewed: bool
) -> Observation:
    moved = before.moved if before else -math.inf
    if before and not renewed and before.status.last_applied == before.status.last_log:
        moved = event.since  # it was idle until now, but an unchanged status was not recorded again
    rests = status.last_applied == status.last_log
    if rests or (before and before.status.last_applied != status.last_applied):
        moved = event.t
    if before is not None and same_but_for_indices(before.status, status):
        return Observation(status, before.since, before.t, event.t, moved)
    return Observation(status, event.since, event.t, event.t, moved)


def _marked(
    marks: Mapping[str, tuple[Mark, ...]], event: ev.StatusSeen, known: Collection[str]
) -> Mapping[str, tuple[Mark, ...]]:
    """Update, from a status event, the record of when each Raft group reached which applied index.

    That record (``marks``) later shows for how long a replica has been behind. A Raft group that is
    not in ``known`` is observed for the first time, so its index is stored without a known time.
    """
    for group, status in event.groups.items():
        before = marks.get(group, ())
        index = status.last_applied
        if index is None or (before and index <= before[-1].index):
            continue
        if status.history is not None and status.role not in {Role.LEADER, Role.PEER}:
            continue  # A follower's index may belong to an earlier leader's history, where it can be higher.
        if group not in known:
            marks = {**marks, group: (Mark(index, -math.inf),)}
            continue
        oldest = event.t - SETTLES - _MARKED_EVERY
        old = 0
        while old < len(before) and before[old].t < oldest:
            old += 1
        kept = before[max(0, old - 1) :]
        if len(kept) > 1 and event.t - kept[-2].t < _MARKED_EVERY:
            kept = kept[:-1]
        marks = {**marks, group: (*kept, Mark(index, event.t))}
    return marks


def _claimed(
    cluster_state: ClusterState, event: ev.StatusSeen
) -> tuple[Mapping[str, Mapping[int, tuple[str, ...]]], Mapping[str, int]]:
    claims, terms = cluster_state.claims, cluster_state.terms
    for group, status in event.groups.items():
        if status.term is None:
            continue
        if status.term > terms.get(group, -1):
            terms = {**terms, group: status.term}
        if status.role is Role.LEADER:
            claims = _claim(claims, group, status.term, event.node)
    return claims, terms


def _claim(
    claims: Mapping[str, Mapping[int, tuple[str, ...]]], group: str, term: int, node: str
) -> Mapping[str, Mapping[int, tuple[str, ...]]]:
    before = claims.get(group, {})
    nodes = before.get(term, ())
    if node in nodes:
        return claims
    return {**claims, group: {**before, term: (*nodes, node)}}


def _missed(cluster_state: ClusterState, event: ev.StatusMissed) -> ClusterState:
    node = cluster_state.node(event.node)
    if node.silent_since is not None:
        return cluster_state
    return _with(cluster_state, replace(node, silent_since=event.since))


def _covered(cluster_state: ClusterState, event: ev.CoverageSampled) -> ClusterState:
    nodes = dict(cluster_state.nodes)
    for name, polls in event.polls.items():
        node = cluster_state.node(name)
        misses, gap = event.misses.get(name, 0), event.gap.get(name, 0.0)
        if polls > 0 and not misses:
            heard = max(node.heard or 0.0, event.t - gap)
            nodes[name] = replace(node, heard=heard, silent_since=None)
        elif polls <= misses and node.silent_since is None and name not in event.pending:
            nodes[name] = replace(node, silent_since=event.t - gap)
    return replace(cluster_state, nodes=nodes)


def _host_lost(cluster_state: ClusterState, event: ev.HostLost) -> ClusterState:
    if event.host not in cluster_state.nodes:
        return cluster_state
    node = cluster_state.node(event.host)
    since = event.t if node.silent_since is None else node.silent_since
    return _with(cluster_state, replace(node, silent_since=since))


_STEPS: dict[type[ev.Event], Callable[[ClusterState, Any], ClusterState]] = {
    ev.ClusterDescribed: _described,
    ev.ClusterGeneration: _generation,
    ev.DrillStarted: _drill_started,
    ev.DrillEnded: _drill_ended,
    ev.MembershipCompared: _membership_compared,
    PartitionsCreated: _partitions_created,
    ev.NodeFound: _found,
    ev.NodeStarted: _started,
    ev.NodeReady: _ready,
    ev.NodeStopIntent: _stop_intent,
    ev.NodeSignalled: _signalled,
    ev.NodeNotExited: _not_exited,
    ev.NodeExited: _exited,
    ev.NodeActivity: _activity,
    ev.NodeWiped: _wiped,
    ev.NodeVersion: _version,
    ev.UpgradeBegan: _upgrade_began,
    ev.UpgradeEnded: _upgrade_ended,
    ev.MemberChangeIntent: _removing,
    ev.MemberChanged: _member_changed,
    ev.MemberChangeFailed: _not_removed,
    ev.RecoveryAwaited: _recovery_awaited,
    ev.StatusSeen: _seen,
    ev.StatusMissed: _missed,
    ev.CoverageSampled: _covered,
    ev.HostLost: _host_lost,
    ev.FaultIntent: _fault_announced,
    ev.FaultConfirmed: _fault_confirmed,
    ev.FaultUndone: _fault_over,
    ev.FaultFailed: _fault_over,
}


@cache
def _step_for(kind: type[ev.Event]) -> Callable[[ClusterState, Any], ClusterState] | None:
    return next((step for base, step in _STEPS.items() if issubclass(kind, base)), None)
