"""Finds the hosts and zones whose loss alone would cost a cluster its quorum."""

from __future__ import annotations

import dataclasses
from contextlib import suppress
from typing import TYPE_CHECKING, Final

from raftfleet.cluster.related.topology import by_cluster
from raftfleet.errors import RaftfleetError
from raftfleet.journal.values import majority
from raftfleet.record import Record

from .fleet import offline_fleet
from .options import ExportOptions
from .session import Session

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping, Sequence

    from raftfleet.cluster import Control
    from raftfleet.cluster.related.topology import Placement, Topology

    from .clusters import InventoryCluster
    from .options import RunOptions

__all__ = [
    "HOST_AND_ZONE_DRILLS",
    "Quorum",
    "SinglePoint",
    "describe_single_points",
    "find_single_points",
    "single_points",
    "why_quorum_at_risk",
]

HOST_AND_ZONE_DRILLS: Final = ("host-loss", "host-partition", "zone-loss", "zone-partition")
"""The built-in drills that inject a fault into all clusters on a host or in a zone."""


class Quorum(Record, frozen=True):
    """The voting nodes of a cluster, and how many of them have to be up for it to accept writes."""

    voters: tuple[str, ...]
    needed: int


class SinglePoint(Record, frozen=True):
    """A host or a zone whose loss alone would cost a cluster its quorum.

    Attributes:
        kind: "host" or "zone".
        name: The zone's name, or the name of the first node on the host.
        cluster: The cluster that would lose its quorum.
        remaining: How many of the cluster's voters would remain.
        quorum: The cluster's voters, and how many of them it needs.
        dependents: The clusters that could not fail over, because ``cluster`` elects their leader.
    """

    kind: str
    name: str
    cluster: str
    remaining: int
    quorum: Quorum
    dependents: tuple[str, ...] = ()

    def __str__(self) -> str:
        also = f"; {', '.join(self.dependents)} could not fail over" if self.dependents else ""
        return (
            f"losing {self.kind} {self.name} would cost {self.cluster} its quorum: {self.remaining} "
            f"of {len(self.quorum.voters)} voters would remain, {self.quorum.needed} needed{also}"
        )


def single_points(options: RunOptions) -> list[SinglePoint]:
    """Return each host and zone whose loss alone would cost a cluster of the inventory its quorum.

    Externally managed clusters are queried for their voters and settings. Nothing is changed. If a
    cluster cannot be queried, all its nodes count as voters.
    """
    variables = {name: value for name, value in options.extra_vars.items() if name != "raft_group"}
    options = dataclasses.replace(
        options,
        extra_vars=variables,
        keep=False,
        read_only=True,
        junit=None,
        exports=ExportOptions(),
    )
    with Session(options) as session:
        quorums = {cluster.name: _quorum(session, cluster) for cluster in session.fleet.clusters}
        return find_single_points(session.related.topology(), quorums)


def _quorum(session: Session, cluster: InventoryCluster) -> Quorum:
    """Return a cluster's voters and quorum size, from its nodes or else from the inventory."""
    with suppress(RaftfleetError):
        if session.related.fleet(cluster.group).externally_managed:
            control = session.related.control(cluster.group)
            control.cluster.settings.compare()
            control.cluster.describe()
            control.look_at_reachable()
            state = control.recorder.cluster_state
            reported = [
                voters for group in state.fixed_groups for voters in state.voters(group) or ()
            ]
            voters = cluster.hosts if state.votes.elsewhere or not reported else reported[0]
            return Quorum(tuple(voters), state.votes.to_go_on(len(voters)))
    with suppress(RaftfleetError):
        fleet = offline_fleet(session.options.for_group(cluster.group))
        votes = fleet.system.votes(fleet.nodes[0])
        return Quorum(cluster.hosts, votes.to_go_on(len(cluster.hosts)))
    return _assumed_quorum(cluster.hosts, has_coordinator=bool(cluster.depends_on))


def find_single_points(topology: Topology, quorums: Mapping[str, Quorum]) -> list[SinglePoint]:
    """Return each host and zone whose loss alone would cost a cluster its quorum.

    ``quorums`` maps each cluster's name to its voters and the number of them that it needs.
    """
    points = []
    for kind, name, placements in _failure_domains(topology):
        for cluster, lost in by_cluster(placements).items():
            quorum = quorums[cluster]
            remaining = len(set(quorum.voters).difference(lost))
            if remaining < quorum.needed:
                dependents = tuple(topology.dependents_of([cluster]))
                points.append(SinglePoint(kind, name, cluster, remaining, quorum, dependents))
    return points


def why_quorum_at_risk(control: Control, kind: str) -> str:
    """Describe a host or zone whose loss alone would break a quorum, or return "" if none would.

    ``kind`` is "host" or "zone". Only those that hold a node of the cluster under test are
    considered, but the broken quorum can be that of any cluster. Other clusters are not queried, so
    all their nodes count as voters.
    """
    topology, own = control.other_clusters.topology, control.other_clusters.name
    quorums = {
        name: _assumed_quorum(nodes, has_coordinator=bool(topology.depends_on.get(name)))
        for name, nodes in by_cluster(topology.placements).items()
    }
    votes, voters = control.system.votes(control.cluster.settings.nodes[0]), quorums[own].voters
    quorums[own] = Quorum(voters, votes.to_go_on(len(voters)))
    domains = {
        name
        for its_kind, name, placements in _failure_domains(topology)
        if its_kind == kind and own in by_cluster(placements)
    }
    points = find_single_points(topology, quorums)
    return next((str(p) for p in points if p.kind == kind and p.name in domains), "")


def _assumed_quorum(nodes: tuple[str, ...], *, has_coordinator: bool) -> Quorum:
    return Quorum(nodes, 1 if has_coordinator else majority(len(nodes)))


def _failure_domains(topology: Topology) -> Iterator[tuple[str, str, Sequence[Placement]]]:
    for machine in dict.fromkeys(placement.machine for placement in topology.placements):
        placements = topology.on_machines([machine])
        yield "host", placements[0].node, placements
    for zone in sorted({placement.zone for placement in topology.placements} - {""}):
        yield "zone", zone, topology.in_zone(zone)


def describe_single_points(points: Sequence[SinglePoint], options: RunOptions) -> list[str]:
    """Return the lines in which `--plan` reports the hosts and zones that a quorum depends on."""
    if points:
        return [f"warning: {point}" for point in points]
    hosts = offline_fleet(options).inventory.hosts.values()
    zoned = any("raft_zone" in host.variables for host in hosts)
    if zoned:
        return ["every cluster keeps its quorum if any single host or zone is lost"]
    return ["every cluster keeps its quorum if any single host is lost (no `raft_zone` is set)"]
