"""Finds the running proxies on a host and reads their configuration, without changing anything."""

from __future__ import annotations

from base64 import b64decode
from contextlib import suppress
from functools import cache, partial
from itertools import chain
from shlex import join
from typing import TYPE_CHECKING, Final

from raftfleet.cluster.hosts.host_shell import Reply, host_script, plain
from raftfleet.cluster.inspection.hidden_processes import HIDEPID
from raftfleet.cluster.inspection.running import listening_services
from raftfleet.errors import RaftfleetError, UnreachableError
from raftfleet.transport import Command, Exited
from raftfleet.transport.sudo import ROOT_IF_PERMITTED
from raftfleet.util.record import Record

from . import haproxy, keepalived, pgbouncer
from .listeners import ConfigError, Listener, is_address, is_local, normalized

if TYPE_CHECKING:
    from collections.abc import Mapping

    from raftfleet.transport import Transport

__all__ = ["ProxyHost", "read_proxies"]

_PARSERS: Final = {
    "HAProxy": haproxy.listeners,
    "PgBouncer": pgbouncer.listeners,
    "keepalived": keepalived.listeners,
}
_TIMEOUT: Final = 20.0


class ProxyHost(Record, frozen=True):
    """The addresses of a host, and the listeners of the proxies that run on it.

    Attributes:
        address: The address at which clients on the controller can reach the host.
        addresses: All IP addresses and names of the host.
        listeners: The listeners of each proxy, by the proxy's product name.
        resolved: The IP addresses of each host name in the proxies' configuration.
        problems: A message for each proxy whose configuration could not be read.
    """

    name: str
    address: str
    addresses: frozenset[str]
    listeners: Mapping[str, tuple[Listener, ...]] = {}
    resolved: Mapping[str, frozenset[str]] = {}
    problems: tuple[str, ...] = ()


def read_proxies(name: str, ssh_address: str, transport: Transport) -> ProxyHost:
    """Return the proxies on the inventory host ``name``. Raises `UnreachableError`."""
    reply = _run(transport, "list", *map(str.lower, _PARSERS))
    listeners: dict[str, tuple[Listener, ...]] = {}
    problems = []
    listing = reply
    if "hidden" in listing:
        listing = _run(transport, "list", *map(str.lower, _PARSERS), become=ROOT_IF_PERMITTED)
    if "hidden" in listing:
        problems.append(f"the proxies on {name} are unknown, because {HIDEPID}")
    for product, parse in _PARSERS.items():
        command_lines: dict[str, str] = {}  # a master and its workers have the same one
        for pid, program, encoded in (line.split(" ") for line in listing.all("process")):
            if program == product.lower() and encoded:
                command_lines.setdefault(_decoded(encoded).strip("\0"), pid)
        for line, pid in command_lines.items():
            try:
                found = list(parse(line.split("\0"), cache(partial(_read, transport, pid))))
                listeners[product] = tuple(dict.fromkeys([*listeners.get(product, ()), *found]))
            except ConfigError as error:
                problems.append(
                    f"{product} runs on {name}, but {error}, so its client addresses are unknown{_ports(transport, product)}"
                )
    servers = {host for listener in chain(*listeners.values()) for host, _ in listener.servers}
    names = sorted(host for host in servers if not (is_address(host) or is_local(host)))
    answers = (
        [line.split() for line in _run(transport, "resolve", *names).all("name")] if names else []
    )
    address = ssh_address if is_address(ssh_address) else reply.last("reached") or ssh_address
    return ProxyHost(
        name,
        address,
        frozenset(map(normalized, (name, ssh_address, address, *reply.all("address")))),
        listeners,
        {host: frozenset(normalized(a[-1]) for a in answers if a[0] == host) for host in names},
        tuple(dict.fromkeys(map(plain, problems))),
    )


def _run(transport: Transport, act: str, *words: str, become: str | None = None) -> Reply:
    script = f"act={act}; set -- {join(words)}\n{host_script('proxies.sh')}"
    outcome = transport.run(Command(script, become=become, label="proxies.sh"), timeout=_TIMEOUT)
    if not (isinstance(outcome, Exited) and outcome.ok):
        raise UnreachableError(
            f"{transport.host}: the search for proxies did not finish. If applications connect through a proxy on this host, add its address to `raft_endpoints`"
        )
    return Reply.of(outcome)


def _read(transport: Transport, pid: str, pattern: str) -> list[tuple[str, str]]:
    """Read the files that match a pattern, with sudo if the login user is not permitted to."""
    reply = _run(transport, "read", pid, pattern)
    if "denied" in reply:
        with suppress(RaftfleetError):
            reply = _run(transport, "read", pid, pattern, become=ROOT_IF_PERMITTED)
    if "denied" in reply:
        raise ConfigError(f"the login user is not permitted to read {pattern}")
    files = [line.split(" ") for line in reply.all("file")]
    return [(_decoded(path), _decoded(text).removeprefix("\ufeff")) for path, text in files]


def _decoded(text: str) -> str:
    return b64decode(text).decode(errors="replace")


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
