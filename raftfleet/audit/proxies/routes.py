"""Follows the listeners of proxies, also through other proxies, to the nodes of a cluster."""

from collections.abc import Iterator, Sequence
from functools import cached_property
from itertools import chain
from typing import NamedTuple

from msgspec.structs import replace

from raftfleet.cluster.api.container_route import has_own_network
from raftfleet.cluster.api.settings import api_settings_of
from raftfleet.util.addresses import is_ip_address, is_loopback
from raftfleet.util.record import Record
lazy from raftfleet.systems import Node, System

from .listeners import Listener, Server, normalized
lazy from .hosts import ProxyHost

__all__ = ["ClientPort", "Network", "Route", "client_port"]


class ClientPort(Record, frozen=True):
    """The port on which a node accepts clients. ``host`` is the inventory host that runs the node.

    If the node's container has a network of its own, ``port`` is the published port, if any. Proxies
    on its host can also use the servers ``inside``, which have the container's addresses and names.
    """

    node: str
    host: str
    port: int
    addresses: frozenset[str] = frozenset()
    tls: bool = False
    inside: frozenset[tuple[str, int]] = frozenset()


def client_port(system: System, node: Node, name: str, host: str) -> ClientPort:
    """Return the port on which the node ``name``, which runs on ``host``, accepts clients.

    The port whose name is that of the product's driver, such as `postgresql`, is preferred. The
    next choice is the port named `client`, and the last choice is the node's first port.
    """
    ports = system.ports(node)
    port = min(ports, key=lambda port: (port.name != system.driver, port.name != "client"))
    scheme = node.variables.get("api_scheme")
    if isinstance(scheme, dict):
        scheme = scheme.get(port.name)
    elif port.beside:
        scheme = None
    address = normalized(node.identity.address)
    addresses = frozenset(() if is_loopback(address) else [address])
    client = ClientPort(name, host, port.number, addresses, scheme == "https")
    if not has_own_network(node):
        return client
    own = str(node.variables.get("raft_addresses") or "").split()
    published = api_settings_of(node, [each.name for each in ports]).ports
    inside = frozenset((normalized(each), port.number) for each in own)
    return replace(client, port=published.get(port.name, port.number), inside=inside)


class Route(NamedTuple):
    """An address on which a proxy listens, and the cluster nodes that it forwards connections to.

    If the proxy forwards to another proxy, such as HAProxy to PgBouncer, ``listener`` also includes
    the second proxy's settings, and ``inner`` has the second proxy's routes. ``reached`` has the
    nodes to which each of the listener's servers leads.
    """

    host: ProxyHost
    product: str
    listener: Listener
    reached: tuple[frozenset[str], ...]
    inner: tuple[Route, ...] = ()

    @property
    def nodes(self) -> frozenset[str]:
        """The nodes to which any server leads."""
        return frozenset().union(*self.reached)

    @property
    def behind(self) -> frozenset[tuple[str, int]]:
        """The host and port of each proxy to which the listener forwards connections."""
        return frozenset((route.host.name, route.listener.port) for route in self.inner)

    @property
    def title(self) -> str:
        """The route's name in messages."""
        port, database = self.listener.port, self.listener.database
        about = (
            f"database {database}"
            if self.product == "PgBouncer" and database
            else self.listener.name
        )
        return f"{self.product} on {self.host.name}, port {port} ({about})"


class Network:
    """The proxies and nodes on all hosts, for tracing where a connection can be forwarded."""

    def __init__(self, hosts: Sequence[ProxyHost], ports: Sequence[ClientPort]) -> None:
        self.hosts = hosts
        self.ports = ports

    def nodes_on(self, host: str) -> frozenset[str]:
        """Return the nodes that run on a host."""
        return frozenset(port.node for port in self.ports if port.host == host)

    def routes(self, *, without_nodes: bool = False) -> list[Route]:
        """Return the routes of all hosts, or else those of their listeners that lead to no node."""
        return [route for route in self._routes if bool(route.nodes) != without_nodes]

    @cached_property
    def _routes(self) -> list[Route]:
        return [route for host in self.hosts for route in self._routes_of(host)]

    def _routes_of(
        self, host: ProxyHost, port: int = 0, visited: frozenset[tuple[str, int]] = frozenset()
    ) -> Iterator[Route]:
        """Yield a route for each proxy address on ``host``.

        A non-zero ``port`` selects only that listening port. ``visited`` holds the (host, port)
        pairs that were already followed, to avoid forwarding loops.
        """
        for product, listeners in host.listeners.items():
            for listener in listeners:
                hop = host.name, listener.port
                if port in {0, listener.port} and hop not in visited:
                    yield self._route(host, product, listener, visited | {hop})

    def _route(
        self, host: ProxyHost, product: str, listener: Listener, visited: frozenset[tuple[str, int]]
    ) -> Route:
        nodes: list[ClientPort] = []
        inner: list[Route] = []
        reached = []
        for server in listener.servers:
            targets = self._hosts_at(host, server)
            addresses = {server[0], *host.resolved.get(server[0], ())}
            # `raft_addresses` of a container also has the IP addresses of its host.
            private = {(a, server[1]) for a in addresses - {*filter(is_ip_address, host.addresses)}}
            direct = [
                port
                for port in self.ports
                if (port.host == host.name and private & port.inside)
                or (
                    port.port == server[1]
                    and (port.host in {t.name for t in targets} or addresses & port.addresses)
                )
            ]
            hops = [r for t in targets for r in self._routes_of(t, server[1], visited) if r.nodes]
            nodes += direct
            inner += hops
            reached.append(frozenset(p.node for p in direct).union(*(r.nodes for r in hops)))
        writable = [route.listener for route in inner if not route.listener.read_only]
        inherited = inner[0].listener.read_only if inner and not (nodes or writable) else ""
        servers_use_tls = any(port.tls for port in nodes) or any(hop.tls for hop in writable)
        merged = replace(
            listener,
            read_only=listener.read_only or inherited,
            tls=listener.tls or (servers_use_tls and not listener.originates_tls),
            database=listener.database or next((hop.database for hop in writable), ""),
        )
        return Route(host, product, merged, tuple(reached), tuple(inner))

    def _hosts_at(self, origin: ProxyHost, server: Server) -> list[ProxyHost]:
        """Return the hosts that a connection from ``origin`` to a server can reach."""
        addresses = {server[0], *origin.resolved.get(server[0], ())}
        if holders := [h for h in self.hosts if addresses & {v.address for v in h.virtual}]:
            return holders
        if any(map(is_loopback, addresses)) or server[0] in origin.addresses:
            return [origin]
        return [host for host in self.hosts if addresses & host.addresses]

    def virtual_addresses(self, route: Route) -> list[str]:
        """Return the virtual IP addresses on which a listener accepts connections."""
        holders = self.hosts if route.listener.address else [route.host]
        addresses = dict.fromkeys(v.address for host in holders for v in host.virtual)
        return [address for address in addresses if route.listener.address in {"", address}]

    def direct_addresses(self) -> Iterator[tuple[str, str, ClientPort]]:
        """Yield the keepalived virtual IPs at which clients reach a node directly, without a proxy.

        Each item is (name, IP address, client port of a node whose host can hold that address).
        """
        proxied = {
            virtual.address
            for host in self.hosts
            for listener in chain(*host.listeners.values())
            for virtual in host.virtual
            if listener.servers and listener.address in {"", virtual.address}
        }
        for host in self.hosts:
            on_host = [port for port in self.ports if port.host == host.name][:1]
            for virtual in () if host.problems else host.virtual:
                if virtual.address not in proxied:
                    yield from ((virtual.name, virtual.address, port) for port in on_host)
