"""Find the store, or the watchers, that choose the leader of a cluster: `raftfleet init` writes them down too."""

from __future__ import annotations

import dataclasses
from contextlib import suppress
from typing import TYPE_CHECKING, Final

from msgspec.structs import replace

from raftfleet.errors import RaftfleetError
from raftfleet.inventory import Host
from raftfleet.journal.values import Chooser
from raftfleet.record import Record
from raftfleet.systems import system_names
from raftfleet.systems.protocol import AccessError
from raftfleet.transport import CONNECTION_VARIABLES

from .cluster import asked, find_cluster

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from raftfleet.session.session import Session

    from .cluster import FoundCluster, FoundNode

__all__ = ["STORE", "FoundStore", "find_store", "with_watchers"]

STORE: Final = "store"
"""The group that drills take for the store."""
_TIMEOUT: Final = 5.0


class FoundStore(Record, frozen=True):
    """What chooses the leader: its own ``cluster``, or in one line why an inventory lacks that."""

    cluster: FoundCluster | None = None
    advice: str = ""


def find_store(session: Session, cluster: FoundCluster) -> FoundStore:
    """Find what chooses the leader of a cluster; nothing where its nodes do, or where a group names it."""
    if not cluster.system.choosers or STORE in session.inventory.groups:
        return FoundStore()
    chosen_by = cluster.system.votes(cluster.nodes[0].node).chosen_by
    what = "the store" if chosen_by is Chooser.STORE else "those"
    system, addresses = _chosen_on(cluster)
    if not addresses:
        return FoundStore(
            advice=f"add {what} that choose the leader as a group `{STORE}`, with its raft_system, to "
            "strike that too: no node told where it is"
        )
    where = f"{system} on {', '.join(addresses)}"
    if system not in system_names(session.fleet.system_folders):
        return FoundStore(
            advice=f"the leader is chosen by {where}: drills cut nodes off from it, and cannot stop it"
        )
    hosts = [_host(session, cluster, address, system) for address in addresses]
    taken = {one.host.name for one in cluster.nodes}
    suffix = f"-{system}" if taken & {host.name for host in hosts} else ""
    try:
        found = find_cluster(session, hosts, STORE, named=suffix)
        return FoundStore(_with_connections(session, found, cluster.nodes[0].host))
    except RaftfleetError as error:
        why = error.message.partition("\n")[0]
        return FoundStore(
            advice=f"add {where} as a group `{STORE}` with raft_system: {system}, to strike that too: {why}"
        )


def _chosen_on(cluster: FoundCluster) -> tuple[str, tuple[str, ...]]:
    """Return the system and the addresses that the first node tells which tells any."""
    for access, _ in cluster.accesses().values():
        told: Mapping[str, Sequence[str]] = {}
        with suppress(AccessError, RaftfleetError):
            told = cluster.system.chosen_on(access, timeout=_TIMEOUT)
        for system, addresses in told.items():
            return system, tuple(sorted(addresses))
    return "", ()


def _host(session: Session, cluster: FoundCluster, address: str, system: str) -> Host:
    """Return the host with this address, or one that is reached as the cluster's first."""
    for host in session.inventory.hosts.values():
        known = session.fleet.variables(host)
        if address in {host.name, known.get("ansible_host")}:
            break
    else:
        host = Host(address)
        known = {**session.fleet.variables(cluster.nodes[0].host), "ansible_host": address}
    # What else its variables say is about another node there.
    reached = {key: value for key, value in known.items() if key.startswith("ansible_")}
    return Host(host.name, {**reached, "raft_system": system}, own_variables=host.own_variables)


def _with_connections(session: Session, store: FoundCluster, like: Host) -> FoundCluster:
    """Add what the new inventory has to say of these nodes: their system, and how to reach new hosts."""
    said = session.inventory.hosts[like.name].variables
    how = {
        name: like.variables[name]
        for name in CONNECTION_VARIABLES
        if name in said and name != "ansible_host"
    }

    def complete(one: FoundNode) -> FoundNode:
        new = {} if one.host.name in session.inventory.hosts else how
        return replace(one, added={"raft_system": store.system.name, **new, **one.added})

    return replace(store, nodes=tuple(map(complete, store.nodes)))


def with_watchers(cluster: FoundCluster, store: FoundCluster) -> FoundCluster:
    """Let nodes know their watchers, where these run on other hosts."""
    variable = cluster.system.watchers_in
    hosts = [one.node.identity.address for one in store.nodes]
    if not variable or all(one.node.identity.address in hosts for one in cluster.nodes):
        return cluster

    def knowing(one: FoundNode) -> FoundNode:
        known = {variable: hosts}
        node = dataclasses.replace(one.node, variables={**one.node.variables, **known})
        one = replace(one, added={**one.added, **known}, node=node)
        with suppress(AccessError, RaftfleetError):  # they tell its timing
            return asked(cluster.system, one)
        return one

    return replace(cluster, nodes=tuple(map(knowing, cluster.nodes)))
