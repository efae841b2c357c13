"""Follows the creation and deletion of dynamic Raft groups through the nodes' statuses."""

import math
from collections.abc import Collection, Iterable, Mapping
from typing import Final

from msgspec.structs import replace

from raftfleet.domain.cluster.cluster_state import (
    ClusterState,
    DynamicGroup,
    NodeState,
    ProcessState,
)
from raftfleet.domain.cluster.dynamic_groups import newest_status
from raftfleet.domain.values import GroupStatus, majority

lazy from .events import StatusSeen

__all__ = ["with_dynamic_groups"]

_UNREPORTED: Final = GroupStatus()
"""The status that the journal records when a node stops reporting a Raft group."""


def with_dynamic_groups(
    cluster_state: ClusterState, before: NodeState, event: StatusSeen
) -> ClusterState:
    """Return the cluster state with its list of queues and partitions updated from a status poll.

    The statuses in ``event`` must already have been applied to ``cluster_state``. ``before`` is the
    state of the polled node before that.
    """
    dynamic, dropped = dict(cluster_state.dynamic), []
    for group, status in event.groups.items():
        if not cluster_state.is_dynamic(group):
            continue
        if status == _UNREPORTED:
            dropped.append(group)
            continue
        # The Raft groups in a node's first status are of unknown age.
        created = event.t if before.groups else -math.inf
        known = dynamic.get(group) or DynamicGroup((), created, created)
        replicas = known.replicas
        if not status.voters:
            replicas = tuple(sorted({*replicas, event.node}))
        elif status.voters != (replicas,) and newest_status(cluster_state, group) is status:
            replicas = tuple(sorted(set().union(*status.voters)))
        least = 0 if status.in_sync is None else status.min_in_sync or 1
        if status.min_in_sync_unknown:
            # The worst case. A Raft group that needs all of its replicas prevents no fault.
            least = max(1, len(replicas) - 1)
        dropped_by = known.dropped_by and known.dropped_by - {event.node}
        dynamic[group] = replace(known, replicas=replicas, min_in_sync=least, dropped_by=dropped_by)
    cluster_state = replace(cluster_state, dynamic=dynamic)
    if dropped:
        cluster_state = _without(cluster_state, before, dropped)
    # The last node that reported a deleted Raft group can have been stopped since.
    abandoned = [
        group
        for group, known in cluster_state.dynamic.items()
        if known.dropped_by
        and len(known.dropped_by.intersection(known.replicas)) >= majority(len(known.replicas))
    ]
    return _without_unreported(cluster_state, abandoned)


def _without(cluster_state: ClusterState, before: NodeState, dropped: list[str]) -> ClusterState:
    """Return the cluster state after a node has stopped reporting the Raft groups ``dropped``.

    ``before`` is that node's previous state. A Raft group counts as deleted once no node reports
    it. A node that is starting or stopping can omit Raft groups that still exist. During a drill,
    that is not a deletion, so that a Raft group that does not return after a restart is noticed.
    A missed poll can hide a restart, so another replica then has to confirm the deletion, unless
    a running replica is missing polls at the same time and therefore cannot do so.
    """
    node, dynamic = cluster_state.nodes[before.name], dict(cluster_state.dynamic)
    kept = {group: seen for group, seen in node.groups.items() if group not in dropped}
    cluster_state = replace(
        cluster_state, nodes={**cluster_state.nodes, node.name: replace(node, groups=kept)}
    )
    if node.process is ProcessState.STOPPING or node.not_ready:
        return cluster_state
    others = [other for other in cluster_state.nodes.values() if other.name != node.name]
    silent = {
        n.name for n in others if n.silent_since is not None and n.process is not ProcessState.DOWN
    }
    candidates = []
    for group in dynamic.keys() & dropped:
        known = dynamic[group]
        is_confirmed = not (known.dropped_by | silent).isdisjoint(known.replicas)
        is_in_doubt = before.silent_since is not None and not is_confirmed
        if cluster_state.drill and (group not in before.groups or is_in_doubt):
            continue
        dropped_by = known.dropped_by | {node.name}
        dynamic[group] = replace(known, changed=cluster_state.t, dropped_by=dropped_by)
        candidates.append(group)
    return _without_unreported(replace(cluster_state, dynamic=dynamic), candidates)


def _without_unreported(cluster_state: ClusterState, groups: Iterable[str]) -> ClusterState:
    """Delete those of these Raft groups that no responding node reports."""
    deleted = {group for group in groups if not cluster_state.views(group)}
    if not deleted:
        return cluster_state
    return replace(
        cluster_state,
        nodes={
            name: replace(node, groups=_except(node.groups, deleted))
            for name, node in cluster_state.nodes.items()
        },
        dynamic=_except(cluster_state.dynamic, deleted),
        claims=_except(cluster_state.claims, deleted),
        terms=_except(cluster_state.terms, deleted),
        marks=_except(cluster_state.marks, deleted),
    )


def _except[V](by_group: Mapping[str, V], deleted: Collection[str]) -> dict[str, V]:
    return {group: value for group, value in by_group.items() if group not in deleted}
