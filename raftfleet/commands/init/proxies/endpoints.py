"""Follows the listeners of proxies to a cluster's nodes, and proposes them as `raft_endpoints`."""

from __future__ import annotations

import re
from typing import TYPE_CHECKING, Any, NamedTuple

from msgspec.structs import replace

from raftfleet.util.record import Record

from .listeners import Listener, is_local

if TYPE_CHECKING:
    from collections.abc import Collection, Iterator, Mapping, Sequence

    from .hosts import ProxyHost
    from .listeners import Server

__all__ = ["ClientPort", "Proposal", "propose"]

_LONGEST_NAME = 28


class ClientPort(Record, frozen=True):
    """The port on which a node accepts clients. ``host`` is the inventory host that runs the node."""

    node: str
    host: str
    port: int
    addresses: frozenset[str] = frozenset()
    tls: bool = False


class Proposal(Record, frozen=True):
    """A proposed value of `raft_endpoints`, and lines that explain it to the user."""

    endpoints: Mapping[str, Mapping[str, Any]] = {}
    notes: tuple[str, ...] = ()


class _Route(NamedTuple):
    """An address on which a proxy listens, and the cluster nodes that it forwards connections to.

    If the proxy forwards to another proxy, such as HAProxy to PgBouncer, ``listener`` also includes
    the second proxy's settings.
    """

    host: ProxyHost
    product: str
    listener: Listener
    nodes: frozenset[str]
    behind: frozenset[tuple[str, int]] = frozenset()

    @property
    def title(self) -> str:
        port, database = self.listener.port, self.listener.database
        about = (
            f"database {database}"
            if self.product == "PgBouncer" and database
            else self.listener.name
        )
        return f"{self.product} on {self.host.name}, port {port} ({about})"


def propose(
    hosts: Sequence[ProxyHost], ports: Sequence[ClientPort], in_inventory: Collection[str]
) -> Proposal:
    """Propose a value for `raft_endpoints`: the proxy addresses that forward writes to a cluster.

    ``hosts`` holds the proxies on each host, and ``ports`` the client port of each cluster node.
    ``in_inventory`` names the inventory hosts. An SSH tunnel to one of them can reach a proxy that
    listens only on loopback.
    """
    network = _Network(hosts, ports)
    routes = [route for host in hosts for route in network.routes_of(host)]
    internal = {hop for route in routes for hop in route.behind}
    notes: list[str] = []
    entries: dict[tuple[str, ...], tuple[str, str, dict[str, Any]]] = {}
    for route in sorted(routes, key=lambda route: bool(route.listener.read_only)):
        host, listener = route.host, route.listener
        local, addresses = is_local(listener.address), network.virtual_addresses(route)
        own_node = route.nodes <= {port.node for port in ports if port.host == host.name}
        pinned = own_node and not addresses and len(route.nodes) < len(ports)
        if (local or own_node) and (host.name, listener.port) in internal:
            continue
        if reason := _why_unsuitable(
            route, pinned=pinned, reachable=not local or host.name in in_inventory
        ):
            notes.append(f"not an endpoint: {route.title} {reason}")
            continue
        options = {"dbname": listener.database, "tls": listener.tls}
        options = {key: value for key, value in options.items() if value}
        for address in addresses or [listener.address or host.address]:
            entry: dict[str, Any] = {"address": _joined(address, listener.port)}
            entry |= {"options": options} if options else {}
            entry |= {"via": host.name} if local else {}
            through = "a virtual address for " if addresses else ""
            entries.setdefault(
                (*map(str, entry.values()),), (listener.name, through + route.title, entry)
            )
    for instance, address, port in network.direct_addresses():
        entry = {"address": _joined(address, port.port)}
        entry |= {"options": {"tls": True}} if port.tls else {}
        title = f"a virtual address of keepalived on the nodes' hosts ({instance})"
        entries.setdefault((*map(str, entry.values()),), (instance, title, entry))
    endpoints: dict[str, dict[str, Any]] = {}
    lines = []
    for wanted, title, entry in entries.values():
        endpoints[name := _free_name(wanted, endpoints)] = entry
        lines.append(f"endpoint {name}: {entry['address']}, {title}")
    return Proposal(endpoints, tuple(dict.fromkeys([*lines, *notes])))


def _why_unsuitable(route: _Route, *, pinned: bool, reachable: bool) -> str:
    if route.listener.read_only:
        return f"selects replicas, which reject writes: {route.listener.read_only}"
    if pinned:
        return "leads only to the node on its own host"
    return (
        ""
        if reachable
        else "listens only on loopback. Add its host to the inventory, and set `via`"
    )


class _Network:
    """The proxies and nodes on all hosts, for tracing where a connection can be forwarded."""

    def __init__(self, hosts: Sequence[ProxyHost], ports: Sequence[ClientPort]) -> None:
        self._hosts = hosts
        self._ports = ports

    def routes_of(
        self, host: ProxyHost, port: int = 0, visited: frozenset[tuple[str, int]] = frozenset()
    ) -> Iterator[_Route]:
        """Yield a route for each proxy address on ``host`` that forwards to a cluster node.

        A non-zero ``port`` selects only that listening port. ``visited`` holds the (host, port)
        pairs that were already followed, to avoid forwarding loops.
        """
        for product, listeners in host.listeners.items():
            for listener in listeners:
                hop = host.name, listener.port
                if port in {0, listener.port} and hop not in visited:
                    route = self._route(host, product, listener, visited | {hop})
                    yield from [route] if route.nodes else ()

    def _route(
        self, host: ProxyHost, product: str, listener: Listener, visited: frozenset[tuple[str, int]]
    ) -> _Route:
        nodes: list[ClientPort] = []
        inner: list[_Route] = []
        for server in listener.servers:
            targets = self._hosts_at(host, server)
            addresses = {server[0], *host.resolved.get(server[0], ())}
            nodes += [
                port
                for port in self._ports
                if port.port == server[1]
                and (port.host in {t.name for t in targets} or addresses & port.addresses)
            ]
            inner += [r for t in targets for r in self.routes_of(t, server[1], visited)]
        writable = [route.listener for route in inner if not route.listener.read_only]
        inherited = inner[0].listener.read_only if inner and not (nodes or writable) else ""
        servers_use_tls = any(port.tls for port in nodes) or any(hop.tls for hop in writable)
        merged = replace(
            listener,
            read_only=listener.read_only or inherited,
            tls=listener.tls or (servers_use_tls and not listener.originates_tls),
            database=listener.database or next((hop.database for hop in writable), ""),
        )
        reached = frozenset(port.node for port in nodes).union(*(route.nodes for route in inner))
        behind = frozenset((route.host.name, route.listener.port) for route in inner)
        return _Route(host, product, merged, reached, behind)

    def _hosts_at(self, origin: ProxyHost, server: Server) -> list[ProxyHost]:
        """Return the hosts that a connection from ``origin`` to a server can reach."""
        addresses = {server[0], *origin.resolved.get(server[0], ())}
        if holders := [h for h in self._hosts if addresses & {v.address for v in _virtual(h)}]:
            return holders
        if any(map(is_local, addresses)) or server[0] in origin.addresses:
            return [origin]
        return [host for host in self._hosts if addresses & host.addresses]

    def virtual_addresses(self, route: _Route) -> list[str]:
        """Return the virtual IP addresses on which a listener accepts connections."""
        return [
            v.address for v in _virtual(route.host) if route.listener.address in {"", v.address}
        ]

    def direct_addresses(self) -> Iterator[tuple[str, str, ClientPort]]:
        """Yield the keepalived virtual IPs at which clients reach a node directly, without a proxy.

        Each item is (name, IP address, client port of a node whose host can hold that address).
        """
        for host in self._hosts:
            bound = {
                listener.address
                for listeners in host.listeners.values()
                for listener in listeners
                if listener.servers
            }
            for virtual in () if host.problems else _virtual(host):
                if not bound & {"", virtual.address}:
                    on_host = [port for port in self._ports if port.host == host.name]
                    yield from ((virtual.name, virtual.address, port) for port in on_host[:1])


def _virtual(host: ProxyHost) -> list[Listener]:
    return [listener for listener in host.listeners.get("keepalived", ()) if not listener.port]


def _joined(address: str, port: int) -> str:
    return f"[{address}]:{port}" if ":" in address else f"{address}:{port}"


def _free_name(wanted: str, taken: Mapping[str, object]) -> str:
    """Return a valid endpoint name that resembles a listener's name and is not taken."""
    name = (
        re.sub(r"^[^A-Za-z]+", "", re.sub(r"[^A-Za-z0-9_-]", "-", wanted))[:_LONGEST_NAME] or "app"
    )
    names = (name, *(f"{name}-{number}" for number in range(2, len(taken) + 2)))
    return next(name for name in names if name not in taken)
