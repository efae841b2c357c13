"""Checks whether a node listens on its ports, and finds other processes that occupy them."""

from collections.abc import Iterable, Sequence

from raftfleet.cluster.hosts.host_shell import HostShell, Reply, plain
from raftfleet.util.record import Record
lazy from raftfleet.domain.values import Port

from .processes import Process, process_in

__all__ = ["PortStatus", "holders", "look", "used_by_connections"]

_TIMEOUT = 10.0
_HOLDERS = 30.0
_FIRST_EPHEMERAL = 32768


class PortStatus(Record, frozen=True):
    """A node's most recent process, and which of the node's ports are open.

    The node listens on the ports in ``held``, and nothing listens on those in ``missing``.
    ``foreign`` maps ports that other processes occupy to their socket inodes. If /proc/PID/fd is
    not readable, every open port is attributed to the node. ``asked_at`` is when the controller
    sent the query. ``unexpected`` lists the other TCP ports that the node is known to listen on.
    """

    process: Process | None
    held: tuple[Port, ...]
    foreign: dict[Port, tuple[str, ...]]
    missing: tuple[Port, ...]
    asked_at: float = 0.0
    unexpected: tuple[int, ...] = ()


def look(shell: HostShell, ports: Sequence[Port]) -> PortStatus:
    """Check on a node's host whether the node's process is running and listens on these ports."""
    return _port_status(shell.ask("ports.sh", timeout=_TIMEOUT), ports)


def _port_status(reply: Reply, ports: Sequence[Port]) -> PortStatus:
    sockets: dict[tuple[str, int], set[str]] = {}
    for line in reply.all("socket"):
        protocol, digits, inode = line.split()
        sockets.setdefault((protocol, int(digits, 16)), set()).add(inode)
    alive = reply.last("alive") == "yes"
    known = not alive or "owners" in reply
    owned = set(reply.all("owns"))
    held, foreign, missing = [], {}, []
    for port in ports:
        inodes = sockets.get((port.protocol, port.number), set())
        if inodes and (not known or inodes & owned):
            held.append(port)
        elif inodes:
            foreign[port] = tuple(sorted(inodes))
        else:
            missing.append(port)
    listening = {
        number
        for (protocol, number), inodes in sockets.items()
        if protocol == "tcp" and inodes & owned
    }
    unexpected = tuple(sorted(listening - {port.number for port in ports}))
    process = process_in(reply, alive=alive)
    return PortStatus(process, tuple(held), foreign, tuple(missing), reply.sent, unexpected)


def used_by_connections(shell: HostShell, ports: Iterable[Port]) -> list[int]:
    """Return the ports that a stopped node could not bind, because outgoing connections use them.

    Linux takes their source ports from the ephemeral range. A poll of a closed port in that range
    can even connect to itself.
    """
    exposed = {p.number for p in ports if p.protocol == "tcp" and p.number >= _FIRST_EPHEMERAL}
    if not exposed:
        return []
    reply = shell.ask("outgoing.sh", *(f"{number:04X}" for number in exposed), timeout=_TIMEOUT)
    return sorted(int(digits, 16) for digits in reply.all("outgoing"))


def holders(shell: HostShell, foreign: dict[Port, tuple[str, ...]]) -> list[str]:
    """Describe which other process occupies each of these ports that a node needs.

    ``foreign`` maps each port to the inodes of the sockets that are bound to it.
    """
    if not foreign:
        return []
    wanted = " ".join(inode for inodes in foreign.values() for inode in inodes)
    reply = shell.ask("holders.sh", timeout=_HOLDERS, inodes=wanted)
    by_inode = dict(line.split(" ", 1) for line in reply.all("holder"))
    return [
        f"{port.protocol} port {port.number} ({port.name}) is held by {_holder(by_inode, inodes)}"
        for port, inodes in foreign.items()
    ]


def _holder(by_inode: dict[str, str], inodes: Iterable[str]) -> str:
    for inode in inodes:
        if inode in by_inode:
            pid, _, command = by_inode[inode].partition(" ")
            return f"pid {pid} ({plain(command).strip()})"
    return "a process that is not visible to the login user"
