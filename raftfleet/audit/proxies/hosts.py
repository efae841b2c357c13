"""Finds the running proxies on a host and reads their configuration, without changing anything."""

import re
from collections.abc import Iterable, Mapping, Sequence
from functools import cache, partial
from itertools import chain, pairwise
from posixpath import basename
from typing import Final

from msgspec.structs import replace

from raftfleet.cluster.hosts.host_shell import Reply, plain
from raftfleet.cluster.inspection.hidden_processes import HIDEPID
from raftfleet.cluster.inspection.running import listening_services
from raftfleet.transport.sudo import ROOT_IF_PERMITTED
from raftfleet.util.addresses import is_ip_address, is_loopback
from raftfleet.util.record import Record
lazy from raftfleet.transport import Transport

from . import haproxy, keepalived, pgbouncer
from .host_commands import decoded, read_files, read_statistics, run
from .listeners import ConfigError, Listener, Service, normalized
from .units import read_units

__all__ = ["ProxyHost", "read_proxies", "with_units"]

_PRODUCTS: Final = {"haproxy": "HAProxy", "pgbouncer": "PgBouncer", "keepalived": "keepalived"}
_FORWARDER: Final = "docker-proxy"
"""Docker runs this process for each published port. Its command line is readable without privileges."""
_PROGRAMS: Final = (*_PRODUCTS, _FORWARDER)
_RELOAD: Final = re.compile(r"\0-s[ft](?:\0\d+)*(?=\0)|\0-x\0[^\0]*")
"""The options that a reload adds to HAProxy's command line. Its former workers do not have them."""


class ProxyHost(Record, frozen=True):
    """The addresses of a host, and the listeners of the proxies that run on it.

    Attributes:
        address: The address at which clients on the controller can reach the host.
        addresses: All IP addresses and names of the host.
        listeners: The listeners of each proxy, by the proxy's product name.
        resolved: The IP addresses of each host name in the proxies' configuration.
        problems: A message for each proxy whose configuration could not be read.
        has_enabled_unit: Whether a unit that is named after a proxy is enabled.
    """

    name: str
    address: str
    addresses: frozenset[str]
    listeners: Mapping[str, tuple[Listener, ...]] = {}
    resolved: Mapping[str, frozenset[str]] = {}
    problems: tuple[str, ...] = ()
    has_enabled_unit: bool = False

    @property
    def virtual(self) -> list[Listener]:
        """The virtual IP addresses that keepalived on this host can hold."""
        return [listener for listener in self.listeners.get("keepalived", ()) if not listener.port]


def read_proxies(name: str, ssh_address: str, transport: Transport) -> ProxyHost:
    """Return the running proxies on the inventory host ``name``. Raises `UnreachableError`."""
    listing = reply = run(transport, "list", *_PROGRAMS)
    listeners: dict[str, tuple[Listener, ...]] = {}
    problems = []
    if "hidden" in listing:
        listing = run(transport, "list", *_PROGRAMS, become=ROOT_IF_PERMITTED)
    if "hidden" in listing:
        problems.append(f"the proxies on {name} are unknown, because {HIDEPID}")
    for program, product in _PRODUCTS.items():
        for (words, own), pids in _processes(listing, program).items():
            try:
                parsed = _listeners(transport, product, Service(words, (*pids,)))
                parsed = [_on_host(each, own, listing) for each in parsed] if own else parsed
                listeners[product] = (*listeners.get(product, ()), *parsed)
            except ConfigError as error:
                problems.append(
                    f"{product} runs on {name}, but {error}, so its client addresses are unknown{_ports(transport, product)}"
                )
    address = ssh_address if is_ip_address(ssh_address) else reply.last("reached") or ssh_address
    return ProxyHost(
        name,
        address,
        frozenset(map(normalized, (name, ssh_address, address, *reply.all("address")))),
        listeners,
        _resolved(transport, chain(*listeners.values())),
        tuple(dict.fromkeys(map(plain, problems))),
        "enabled" in reply,
    )


def with_units(host: ProxyHost, transport: Transport) -> ProxyHost:
    """Add the units of a host's running proxies, and the listeners of its stopped proxies."""
    running = {listener.service for listener in chain(*host.listeners.values())}
    units = [*read_units(transport, _PRODUCTS, running)]
    by_pids = {service.pids: service for service in units if service.is_running}
    listeners = {
        product: tuple(replace(e, service=by_pids.get(e.service.pids, e.service)) for e in parsed)
        for product, parsed in host.listeners.items()
    }
    added: list[Listener] = []
    problems = [*host.problems]
    for service in (service for service in units if not service.is_running):
        product = _PRODUCTS[basename(service.arguments[0])]
        try:
            parsed = _listeners(transport, product, service)
        except ConfigError as error:  # the proxy is installed, but probably not configured
            problem = plain(f"{service.unit} has failed on {host.name}, and {error}")
            problems += [problem] * (service.state == "failed")
            continue
        # A container or a process without a unit can use the same configuration.
        taken = {each.port or each.address for each in listeners.get(product, ())}
        if parsed := [each for each in parsed if (each.port or each.address) not in taken]:
            listeners[product] = (*listeners.get(product, ()), *parsed)
            added += parsed
    resolved = {**host.resolved, **_resolved(transport, added)}
    return replace(host, listeners=listeners, resolved=resolved, problems=(*problems,))


def _listeners(transport: Transport, product: str, service: Service) -> list[Listener]:
    pid = str(service.pids[0]) if service.pids else "self"
    read = cache(partial(read_files, transport, pid))
    if product == "HAProxy":
        ask = partial(read_statistics, transport, pid) if service.is_running else None
        parsed = haproxy.listeners(service.arguments, read, ask)
    else:
        parser = pgbouncer if product == "PgBouncer" else keepalived
        parsed = parser.listeners(service.arguments, read)
    return [replace(listener, service=service) for listener in dict.fromkeys(parsed)]


def _resolved(transport: Transport, listeners: Iterable[Listener]) -> dict[str, frozenset[str]]:
    servers = {host for listener in listeners for host, _ in listener.servers}
    names = sorted(host for host in servers if not (is_ip_address(host) or is_loopback(host)))
    lines = run(transport, "resolve", *names).all("name") if names else []
    answers = [line.split() for line in lines]
    return {host: frozenset(normalized(a[-1]) for a in answers if a[0] == host) for host in names}


def _processes(
    listing: Reply, name: str
) -> dict[tuple[tuple[str, ...], tuple[str, ...]], list[int]]:
    """Return the pids for each command line and container network, which a master shares with its workers."""
    addresses = [line.split(" ") for line in listing.all("own")]
    processes: dict[tuple[tuple[str, ...], tuple[str, ...]], list[int]] = {}
    for pid, program, encoded in (line.split(" ") for line in listing.all("process")):
        if program == name and encoded:
            own = sorted({address for holder, address in addresses if holder == pid})
            words = _RELOAD.sub("", decoded(encoded)).strip("\0").split("\0")
            processes.setdefault(((*words,), (*own,)), []).append(int(pid))
    return processes


def _on_host(listener: Listener, own: Sequence[str], listing: Reply) -> Listener:
    """Return the listener of a container with the addresses ``own``, at the port that publishes it."""
    for words, _ in _processes(listing, _FORWARDER):
        options = dict(pairwise(words))
        address, port = options.get("-host-ip", ""), options.get("-host-port", "")
        is_target = options.get("-container-port") == str(listener.port)
        if is_target and options.get("-container-ip") in own and port.isdecimal():
            return replace(listener, address=normalized(address), port=int(port))
    return replace(listener, address=listener.address or own[0], is_private=True)


def _ports(transport: Transport, product: str) -> str:
    """Describe the TCP ports on which a proxy may be listening, to append to an error message.

    An example is ". It listens on TCP 5000, 5001". Returns "" if no such port is found.
    """
    services = listening_services(transport) if product != "keepalived" else {}
    for program, subject in (
        (product.lower(), "It listens"),
        ("", "It may be one of the unidentified processes that listen"),
    ):
        if ports := services.get(program):
            return f". {subject} on TCP {', '.join(map(str, ports))}"
    return ""
