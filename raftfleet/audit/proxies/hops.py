"""The proxies and virtual addresses through which applications reach a cluster."""

from collections.abc import Iterator

from msgspec.structs import replace

from raftfleet.util.addresses import is_loopback
from raftfleet.util.record import Record

lazy from .listeners import Service
lazy from .routes import Network

__all__ = ["Hop", "find_hops"]


class Hop(Record, frozen=True):
    """One instance of HAProxy, PgBouncer or keepalived that leads to the cluster.

    Attributes:
        host: The name of its `ProxyHost`.
        ports: The TCP ports on which it accepts connections for the cluster.
        virtual_addresses: The virtual IP addresses that keepalived can hold, or on which a proxy
            accepts connections.
        nodes: The nodes to which it leads.
        is_local: Whether it serves only its own host, as a pooler in front of one node or a proxy
            on loopback does. No other instance can replace it.
        is_behind_proxy: Whether a running proxy forwards connections to it.
        standbys: The other hosts on which a running instance can take over its clients.
    """

    product: str
    host: str
    service: Service
    ports: frozenset[int] = frozenset()
    virtual_addresses: frozenset[str] = frozenset()
    nodes: frozenset[str] = frozenset()
    is_local: bool = False
    is_behind_proxy: bool = False
    standbys: tuple[str, ...] = ()

    @property
    def title(self) -> str:
        """The hop's name in messages."""
        return f"{self.product} on {self.host}"

    def resembles(self, other: Hop) -> bool:
        """Return whether both are the same product, and have a port or else an address in common."""
        if self.ports or other.ports:
            return self.product == other.product and bool(self.ports & other.ports)
        return bool(self.virtual_addresses & other.virtual_addresses)


def find_hops(network: Network) -> list[Hop]:
    """Return the running hops, and the stopped hops that the cluster's clients can need.

    A stopped proxy that is disabled, and that nothing else refers to, has been retired.
    """
    hops: dict[tuple[str, Service], Hop] = {}
    for part in _parts(network):
        hop = hops.get(key := (part.host, part.service), part)
        hops[key] = replace(
            hop,
            ports=hop.ports | part.ports,
            virtual_addresses=hop.virtual_addresses | part.virtual_addresses,
            nodes=hop.nodes | part.nodes,
            is_local=hop.is_local and part.is_local,
            is_behind_proxy=hop.is_behind_proxy or part.is_behind_proxy,
        )
    running = [hop for hop in hops.values() if hop.service.is_running]

    def is_needed(hop: Hop) -> bool:
        is_enabled = not hop.service.boot_obstacle
        return is_enabled or hop.is_behind_proxy or any(map(hop.resembles, running))

    def can_replace(other: Hop, hop: Hop) -> bool:
        holders = (h for h in running if h.host == other.host and h.product == "keepalived")
        held = {address for holder in holders for address in holder.virtual_addresses}
        return (
            other.host != hop.host
            and not (hop.is_local or other.is_local)
            and hop.resembles(other)
            and hop.virtual_addresses <= held
        )

    return [
        replace(hop, standbys=tuple(other.host for other in running if can_replace(other, hop)))
        for hop in hops.values()
        if hop.service.is_running or is_needed(hop)
    ]


def _parts(network: Network) -> Iterator[Hop]:
    """Yield a hop for each listener and each virtual address that leads to the cluster."""
    served: dict[str, frozenset[str]] = {}
    for _, address, port in network.direct_addresses():
        served[address] = served.get(address, frozenset()) | {port.node}
    routes = network.routes()
    targets = {at for route in routes if route.listener.service.is_running for at in route.behind}
    for route in routes:
        host, listener = route.host.name, route.listener
        virtual = frozenset(network.virtual_addresses(route))
        served |= {address: served.get(address, frozenset()) | route.nodes for address in virtual}
        yield Hop(
            route.product,
            host,
            listener.service,
            frozenset([listener.port]),
            virtual,
            route.nodes,
            is_local=is_loopback(listener.address) or route.nodes <= network.nodes_on(host),
            is_behind_proxy=(host, listener.port) in targets,
        )
    for holder in network.hosts:
        for listener in holder.virtual:
            if nodes := served.get(listener.address):
                virtual = frozenset([listener.address])
                yield Hop("keepalived", holder.name, listener.service, frozenset(), virtual, nodes)
