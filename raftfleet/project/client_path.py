"""Reads the path from the applications to a cluster, with the audit's search for proxies."""

from collections.abc import Callable, Collection, Mapping, Sequence
from concurrent.futures import Future, wait
from typing import Any, Final

from raftfleet.audit.proxies.hops import Hop, find_hops
from raftfleet.audit.proxies.hosts import ProxyHost, read_proxies, with_units
from raftfleet.audit.proxies.routes import Network, Route, client_port
from raftfleet.cluster.related.client_path import (
    ClientPath,
    PathHop,
    PathHost,
    Proxy,
    additional_addresses,
)
from raftfleet.domain.client_path import KEEPALIVED, LeadsTo
from raftfleet.faults.link_ends import peer_address
from raftfleet.transport import Command, Transport
from raftfleet.util.threads import submit
lazy from raftfleet.cluster import Cluster
lazy from raftfleet.inventory import Host

from .proxy_hosts import listed_proxy_hosts, proxy_hosts
lazy from .fleet import Fleet

__all__ = ["client_path", "read_client_path"]

_TIMEOUT: Final = 10.0


def read_client_path(
    fleet: Fleet, cluster: Cluster, transport_to: Callable[[Host], Transport]
) -> ClientPath:
    """Read the nodes' hosts and `raft_proxy_hosts`. The audit reports a host that cannot be read."""
    listed = {host.name: host.variables for host in listed_proxy_hosts(fleet)}
    hosts = {}
    for host in proxy_hosts(fleet, cluster, transport_to):
        if host.nodes or host.is_listed:
            name, variables = (*host.nodes, host.name)[0], listed.get(host.name, {})
            zone = str(variables.get("raft_zone") or "")
            hosts[name] = PathHost(name, host.address, host.transport, host.nodes, zone, variables)
    own = {a for node in cluster.nodes for a in (node.identity.address, peer_address(node))}
    own |= {host.address for host in hosts.values()}
    proxies = {name: submit("proxies", _proxies, host) for name, host in hosts.items()}
    added = {name: submit("addresses", _addresses, host, own) for name, host in hosts.items()}
    readings: list[Future[Any]] = [*proxies.values(), *added.values()]
    wait(readings, _TIMEOUT)
    system, first = cluster.system, {n: host.name for host in hosts.values() for n in host.nodes}
    nodes = [node for node in cluster.nodes if hosts and system.ports(node)]
    ports = [client_port(system, node, node.name, first[node.name]) for node in nodes]
    network = Network([*_results(proxies).values()], ports)
    client_ports = {port for node in nodes for port in system.client_ports(node)}
    return client_path(hosts, network, _results(added), client_ports | {p.port for p in ports})


def _results[T](readings: Mapping[str, Future[T]]) -> dict[str, T]:
    return {name: r.result() for name, r in readings.items() if r.done() and not r.exception()}


def _proxies(host: PathHost) -> ProxyHost:
    proxies = read_proxies(host.name, host.address, host.transport)
    return with_units(proxies, host.transport) if proxies.listeners else proxies


def _addresses(host: PathHost, own: Collection[str]) -> dict[str, set[int] | None]:
    """Return a host's addresses. An additional address has the local ports of its connections."""
    return {
        address: _used_ports(host.transport, address) if is_added and address not in own else None
        for address, is_added in additional_addresses(host.transport).items()
    }


def _used_ports(transport: Transport, address: str) -> set[int]:
    line = f"PATH=$PATH:/usr/sbin:/sbin; ss -tn state connected src '[{address}]' | head -n 200"
    lines = transport.run(Command(line), timeout=_TIMEOUT).out.splitlines()[1:]
    ports = (words[-2].rpartition(":")[2] for words in map(str.split, lines) if words[1:])
    return {int(port) for port in ports if port.isdecimal()}


def client_path(
    hosts: Mapping[str, PathHost],
    network: Network,
    held: Mapping[str, Mapping[str, set[int] | None]],
    client_ports: set[int],
) -> ClientPath:
    """Combine the proxies with each host's addresses, as `_addresses` returns them."""
    hops = [hop for hop in find_hops(network) if hop.service.is_running]
    routes = [route for route in network.routes() if route.listener.service.is_running]
    configured = {address for hop in hops for address in hop.virtual_addresses}
    used = {a: ports for own in held.values() for a, ports in own.items() if ports is not None}
    holders = {a: tuple(h for h in held if a in held[h]) for a in sorted({*configured, *used})}
    # An address that several hosts have on purpose, as for anycast, never moves.
    holders = {a: at for a, at in holders.items() if a in configured or len(at) == 1}
    accepted = {
        hop: [a for a in holders if _accepts(hop, a, used.get(a, set()), routes)] for hop in hops
    }

    # If every host has an address of its own, these are probably static aliases.
    has_aliases = len(held) > 1 and {*held} == {
        at[0] for a, at in holders.items() if used.get(a) and a not in configured
    }

    def leads_to(address: str) -> LeadsTo:
        if has_aliases and address not in configured:
            return LeadsTo.UNKNOWN
        proxies = [hop for hop in hops if hop.ports and address in accepted[hop]]
        if not all(hop.is_local for hop in proxies):
            return LeadsTo.PROXY
        if used.get(address, set()) & client_ports.union(*(hop.ports for hop in proxies)):
            return LeadsTo.NODE
        return LeadsTo.OTHER if used.get(address) or address in configured else LeadsTo.UNKNOWN

    def path_hop(hop: Hop) -> PathHop:
        is_active = not accepted[hop] or any(hop.host in holders[a] for a in accepted[hop])
        # An address that has to follow the leader cannot move to a standby.
        can_move = all(leads_to(address) is LeadsTo.PROXY for address in accepted[hop])
        is_redundant = bool(hop.standbys and is_active and can_move)
        return PathHop(hop.product, hop.host, hop.service.unit, (*accepted[hop],), is_redundant)

    return ClientPath(
        hosts,
        tuple(sorted(map(path_hop, hops), key=lambda hop: hop.product == KEEPALIVED)),
        {address: leads_to(address) for address in holders},
        tuple(
            Proxy(product, host.name, listener.address, listener.port, listener.log)
            for host, product, listener, *_ in routes
            if hosts[host.name].nodes and product != KEEPALIVED  # which has no sockets
        ),
        frozenset(
            port
            for route in routes
            if (local := {*hosts[route.host.name].nodes}) and not route.nodes <= local
            for port in (
                *(port for _, port in route.listener.servers),
                *(check.port for _, check in route.listener.backend.checks),
            )
        ),
    )


def _accepts(hop: Hop, address: str, used: set[int], routes: Sequence[Route]) -> bool:
    """Return whether clients can reach a hop through an address, whichever tool moves that."""
    is_bound = any(
        (route.host.name, route.listener.address) == (hop.host, address)
        and route.listener.port in hop.ports
        for route in routes
    )
    return bool(is_bound or address in hop.virtual_addresses or used & hop.ports)
