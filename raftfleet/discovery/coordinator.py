"""Discovers a cluster's coordinator: the external service that elects its leader.

Examples are Patroni's DCS (its distributed configuration store) and Redis Sentinels.
"""

from __future__ import annotations

import dataclasses
import shlex
from contextlib import suppress
from itertools import starmap
from typing import TYPE_CHECKING, Final

from msgspec.structs import replace

from raftfleet.cluster.api.routes import is_loopback
from raftfleet.cluster.node_network import is_ip_address
from raftfleet.errors import RaftfleetError
from raftfleet.inventory import Host
from raftfleet.journal.values import Chooser
from raftfleet.record import Record
from raftfleet.systems import system_names
from raftfleet.systems.protocol import AccessError
from raftfleet.transport import CONNECTION_VARIABLES
from raftfleet.transport.protocol import Command

from .cluster import find_cluster
from .node import query_node

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from raftfleet.session.session import Session
    from raftfleet.systems import Node, System

    from .cluster import FoundCluster
    from .node import FoundNode

__all__ = ["STORE", "FoundCoordinator", "find_coordinator", "with_watchers"]

STORE: Final = "store"
"""The default name of the coordinator's inventory group."""
_TIMEOUT: Final = 5.0


class FoundCoordinator(Record, frozen=True):
    """The result of searching for the service that elects the leader, such as Redis Sentinel.

    ``cluster`` holds the nodes of that service. If they could not be discovered, ``advice`` is a
    one-line explanation for the user.
    """

    cluster: FoundCluster | None = None
    advice: str = ""


def find_coordinator(session: Session, cluster: FoundCluster) -> FoundCoordinator:
    """Discover the external service that elects a cluster's leader, such as Redis Sentinel.

    The result is empty if the nodes elect their own leader, or if the inventory already lists that
    service in a group named `store`.
    """
    if not cluster.system.choosers or STORE in session.inventory.groups:
        return FoundCoordinator()
    chosen_by = cluster.system.votes(cluster.nodes[0].node).chosen_by
    what = "DCS" if chosen_by is Chooser.STORE else "coordinator"
    system, addresses = _chosen_on(cluster)
    if not addresses:
        return FoundCoordinator(
            advice=f"no node reported the address of its {what}. To inject faults into it too, "
            f"add its hosts as the inventory group `{STORE}` and set their raft_system"
        )
    where = f"{system} on {', '.join(addresses)}"
    if system not in system_names(session.fleet.system_folders):
        return FoundCoordinator(
            advice=f"the leader is chosen by {where}: drills can partition nodes from it, but cannot stop it"
        )
    places = dict.fromkeys(place for address in addresses for place in _places(cluster, address))
    hosts = [_host(session, cluster, place, system) for place in places]
    taken = {member.host.name for member in cluster.nodes}
    suffix = f"-{system}" if taken & {host.name for host in hosts} else ""
    try:
        coordinator = find_cluster(session, hosts, STORE, named=suffix)
        return FoundCoordinator(_with_connections(session, coordinator, cluster.nodes[0].host))
    except RaftfleetError as error:
        why = error.message.partition("\n")[0]
        return FoundCoordinator(
            advice=f"add {where} as the inventory group `{STORE}` with raft_system: {system} to inject faults into it too. Its discovery failed: {why}"
        )


def _chosen_on(cluster: FoundCluster) -> tuple[str, tuple[str, ...]]:
    """Ask the nodes which external service elects their leader, and return its name and addresses.

    Returns ``("", ())`` if no node reports such a service.
    """
    for access, _ in cluster.accesses().values():
        reported: Mapping[str, Sequence[str]] = {}
        with suppress(AccessError, RaftfleetError):
            reported = cluster.system.chosen_on(access, timeout=_TIMEOUT)
        for system, addresses in reported.items():
            return system, tuple(sorted(addresses))
    return "", ()


def _places(cluster: FoundCluster, address: str) -> list[str]:
    """Return the names of the nodes' hosts that have an address, or else the address itself.

    A node may reach its coordinator over loopback, on another network than SSH, or by a host name
    that only the hosts can resolve.
    """
    if is_loopback(address):
        return [member.host.name for member in cluster.nodes]
    resolved = {address}
    if not is_ip_address(address):
        command = Command(f"getent ahosts -- {shlex.quote(address)}")
        with suppress(RaftfleetError):
            resolved.update(cluster.nodes[0].transport.run(command, timeout=_TIMEOUT).out.split())
    names = {
        member.host.name
        for member in cluster.nodes
        if resolved.intersection(str(member.node.variables.get("raft_addresses", "")).split())
    }
    return [*names] if len(names) == 1 else [address]


def _host(session: Session, cluster: FoundCluster, address: str, system: str) -> Host:
    """Return the inventory host with this address, or create a host if there is none.

    A new host gets the SSH settings of the cluster's first node.
    """
    for host in session.inventory.hosts.values():
        known = session.fleet.variables(host)
        if address in {host.name, known.get("ansible_host")}:
            break
    else:
        host = Host(address)
        known = {**session.fleet.variables(cluster.nodes[0].host), "ansible_host": address}
    # Keep only the connection variables. The others describe a different node on the same host.
    reached = {key: value for key, value in known.items() if key.startswith("ansible_")}
    reached.setdefault("ansible_host", host.name)  # the coordinator's node gets another name
    return Host(host.name, {**reached, "raft_system": system}, own_variables=host.own_variables)


def _with_connections(session: Session, store: FoundCluster, like: Host) -> FoundCluster:
    """Return the discovered cluster ``store`` with the variables needed to connect to its nodes.

    Every node gets `raft_system`. A host that is not in the inventory yet also gets the SSH
    settings of the host ``like``.
    """
    configured = session.inventory.hosts[like.name].variables
    how = {
        name: like.variables[name]
        for name in CONNECTION_VARIABLES
        if name in configured and name != "ansible_host"
    }

    def complete(member: FoundNode) -> FoundNode:
        new = {} if member.host.name in session.inventory.hosts else how
        return replace(member, added={"raft_system": store.system.name, **new, **member.added})

    return replace(store, nodes=tuple(map(complete, store.nodes)))


def with_watchers(cluster: FoundCluster, store: FoundCluster) -> FoundCluster:
    """Return the cluster with the location of its Redis Sentinels added to each node's variables.

    ``store`` holds the Sentinels. Their addresses are added unless every node has a Sentinel on the
    same host, and a Sentinel's port is added unless it is the default.
    """
    variable = cluster.system.watchers_in
    if not variable:
        return cluster
    hosts = list(dict.fromkeys(member.node.identity.address for member in store.nodes))
    colocated = all(member.node.identity.address in hosts for member in cluster.nodes)

    def with_location(index: int, member: FoundNode) -> FoundNode:
        address = member.node.identity.address
        near = [other for other in store.nodes if other.node.identity.address == address]
        watcher = near[index % len(near)] if colocated else store.nodes[0]
        known: dict[str, object] = {} if colocated else {variable: hosts}
        known |= _other_ports(cluster.system, member.node, watcher)
        if not known:
            return member
        node = dataclasses.replace(member.node, variables={**member.node.variables, **known})
        member = replace(member, added={**member.added, **known}, node=node)
        with suppress(AccessError, RaftfleetError):  # the Sentinels report the failover timing
            return query_node(cluster.system, member)
        return member

    return replace(cluster, nodes=tuple(starmap(with_location, enumerate(cluster.nodes))))


def _other_ports(system: System, node: Node, watcher: FoundNode) -> dict[str, object]:
    """Return the port variables of a Sentinel that a node needs because they are not the default."""
    ports = {
        name: value
        for name, value in watcher.setup.items()
        if name.startswith(f"{system.name}_")
        and name.endswith("_port")
        and name not in node.variables
    }
    changed = dataclasses.replace(node, variables={**node.variables, **ports})
    return {} if system.ports(changed) == system.ports(node) else ports
