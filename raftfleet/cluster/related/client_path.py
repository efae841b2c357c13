"""The virtual addresses and proxies through which applications reach a cluster."""

import ipaddress
from collections.abc import Callable, Collection, Mapping
from typing import Final
lazy from concurrent.futures import Future

from raftfleet.errors import UnreachableError
from raftfleet.transport import Command, Transport
from raftfleet.util.record import Record
from raftfleet.util.threads import submit
lazy from raftfleet.domain.client_path import LeadsTo

__all__ = ["ClientPath", "PathFinder", "PathHop", "PathHost", "Proxy", "additional_addresses"]

_TIMEOUT: Final = 5.0
_LIST: Final = "PATH=$PATH:/usr/sbin:/sbin; ip -o address show scope global"


class PathHost(Record, frozen=True):
    """A host that can run a proxy. It has the name of its first node, if it runs any ``nodes``."""

    name: str
    address: str
    transport: Transport
    nodes: tuple[str, ...] = ()
    zone: str = ""
    variables: Mapping[str, object] = {}


class PathHop(Record, frozen=True):
    """A running instance of HAProxy, PgBouncer or keepalived that leads to the cluster.

    Attributes:
        unit: Its systemd unit, or "" if it has none.
        addresses: The virtual addresses through which its clients arrive.
        is_redundant: Whether it can have clients now, and another host can take them over.
    """

    product: str
    host: str
    unit: str = ""
    addresses: tuple[str, ...] = ()
    is_redundant: bool = False

    @property
    def title(self) -> str:
        """The hop's name in messages."""
        return f"{self.product} on {self.host}"


class Proxy(Record, frozen=True):
    """A listener on the host of ``node``. ``address`` is "" if it is bound to all addresses."""

    product: str
    node: str
    address: str
    port: int
    log: str = ""

    @property
    def label(self) -> str:
        """The name under which its traffic and its rejections are recorded, in place of a node's."""
        return f"{self.product} on {self.node}"


class ClientPath(Record, frozen=True):
    """One reading of the hosts.

    Attributes:
        addresses: For each address that can be virtual, what it leads to.
        proxies: The listeners on the nodes' hosts that lead to a node.
        proxied_ports: The ports to which proxies on the nodes' hosts connect on other hosts.
    """

    hosts: Mapping[str, PathHost] = {}
    hops: tuple[PathHop, ...] = ()
    addresses: Mapping[str, LeadsTo] = {}
    proxies: tuple[Proxy, ...] = ()
    proxied_ports: frozenset[int] = frozenset()

    def parts_on(self, hosts: Collection[str]) -> list[str]:
        """Name the proxies on these hosts, and the virtual addresses that can be there."""
        products = dict.fromkeys(hop.product for hop in self.hops if hop.host in hosts)
        return [*products, *(f"the virtual address {address}" for address in self.addresses)]


class PathFinder:
    """Reads the `ClientPath` in the background, so that only its users wait for it."""

    def __init__(self, read: Callable[[], ClientPath] = ClientPath) -> None:
        self._read = read
        self._reading: Future[ClientPath] | None = None

    def refresh(self) -> None:
        """Begin a new reading."""
        self._reading = submit("client path", self._read)

    def get(self) -> ClientPath:
        """Return the latest reading."""
        self._reading = self._reading or submit("client path", self._read)
        return self._reading.result()


def additional_addresses(transport: Transport) -> dict[str, bool]:
    """Return a host's IP addresses, each with whether it was added to an interface's first one.

    Every tool adds a virtual address in that way. Raises `UnreachableError`.
    """
    outcome = transport.run(Command(_LIST, label="ip address"), timeout=_TIMEOUT)
    if not outcome.ok:
        raise UnreachableError(f"{transport.host}: cannot list its addresses with `ip address`")
    lines = [words for words in map(str.split, outcome.out.splitlines()) if words[3:]]
    # The kernel lists IPv6 addresses from the newest to the oldest.
    lines = [w for w in lines if w[2] == "inet"] + [w for w in lines[::-1] if w[2] == "inet6"]
    addresses, seen = {}, set()
    for _, device, family, address, *flags in lines:
        is_added = (device, family) in seen and "dynamic" not in flags
        addresses[str(ipaddress.ip_interface(address).ip)] = is_added
        seen.add((device, family))
    return addresses
