"""Cuts the TCP connections that certain processes open. This script runs on the hosts.

A firewall rule cannot tell which process owns a connection. This script therefore adds one rule for
each established connection, and decides on each new connection by looking up its socket's owner.
After it exits, new connections are accepted again.
"""

from __future__ import annotations

import contextlib
import ipaddress
import json
import os
import socket
import struct
import subprocess
import sys
import time
from pathlib import Path
from typing import Any

from .netfilter_queue import add_queue_rule, open_queue, packets, release

SOCK_DIAG, BY_FAMILY, DUMP = 4, 20, 0x301
ESTABLISHED, ANY_STATE = 1 << 1, 0xFFFFFFFF
PIDS_VALID = 0.05
"""Seconds for which the list of a node's processes is reused."""


class Cut:
    """A rule that selects which of one node's outgoing TCP connections a partition blocks.

    The dictionary ``settings`` has these keys:

    * ``state``: the directory that holds the node's recorded PID.
    * ``unit``: the node's systemd unit, if it has one.
    * ``to``: the blocked (address, port) pairs. An empty address means any loopback address.
    * ``requests`` and ``replies``: whether to drop outgoing and incoming packets, respectively.

    With the key ``spared``, it needs only ``to``. The rule then selects the connections of all programs
    but those. The firewall drops every connection that is not in its set ``spared``.
    """

    def __init__(self, settings: dict[str, Any]) -> None:
        self.settings = settings
        self.spared = settings.get("spared", ())
        self.to = {(ip, port) for name, port in settings["to"] for ip in resolve(name)}
        self.pids: set[str] = set()
        self.listed = -PIDS_VALID

    def leads_to(self, address: str, port: int) -> bool:
        """Return whether this rule blocks connections to the given address and port."""
        return (address, port) in self.to or (
            ("", port) in self.to and ipaddress.ip_address(address).is_loopback
        )

    def list_processes(self) -> set[str]:
        """Return the PIDs of the node, or of the spared programs."""
        if not self.spared:
            return processes(self.settings["state"], self.settings["unit"])
        pids = filter(str.isdigit, entries("/proc"))
        return {pid for pid in pids if read(f"/proc/{pid}/comm").strip() in self.spared}

    def sockets(self) -> set[str]:
        """Return what the file descriptors of the node's processes refer to, as in `socket:[7]`."""
        if time.monotonic() - self.listed >= PIDS_VALID:
            self.pids = self.list_processes()
            self.listed = time.monotonic()
        links = set()
        for pid in self.pids:
            for name in entries(f"/proc/{pid}/fd"):
                with contextlib.suppress(OSError):
                    links.add(os.readlink(f"/proc/{pid}/fd/{name}"))  # noqa: PTH115 - Python 3.6
        return links


def resolve(name: str) -> set[str]:
    """Return the IP addresses of a host name or address. An empty name is returned unchanged."""
    with contextlib.suppress(OSError):
        return {str(info[4][0]) for info in socket.getaddrinfo(name, None)} if name else {""}
    return set()


def read(path: str) -> str:
    """Return the text of a file, or "" if it cannot be read."""
    with contextlib.suppress(OSError):
        return Path(path).read_text(encoding="utf-8", errors="replace")
    return ""


def entries(directory: str) -> list[str]:
    """Return the names in a directory, or an empty list if it no longer exists."""
    with contextlib.suppress(OSError):
        return [path.name for path in Path(directory).iterdir()]
    return []


def processes(state: str, unit: str) -> set[str]:
    """Return the PIDs of a node's process, its descendants, and all processes in its systemd unit.

    ``state`` is the directory in which raftfleet recorded the node's PID. ``unit`` can be empty.
    """
    record = read(f"{state}/life-{read(f'{state}/counter').strip()}").splitlines()
    pending = [line.split()[1] for line in record if line.startswith("pid ")]
    pids = set()
    while pending:
        pid = pending.pop()
        pids.add(pid)
        for thread in entries(f"/proc/{pid}/task"):
            pending += read(f"/proc/{pid}/task/{thread}/children").split()
    for pid in filter(str.isdigit, entries("/proc") if unit else ()):
        if f"/{unit}\n" in read(f"/proc/{pid}/cgroup"):
            pids.add(pid)
    return pids


def text_of(packed: bytes) -> str:
    """Format a packed IP address. An IPv4-mapped IPv6 address is formatted as IPv4."""
    address = ipaddress.ip_address(packed)
    return str(getattr(address, "ipv4_mapped", None) or address)


def query_sockets(family: int, ends: bytes = b"") -> list[tuple[str, int, str, int, int]]:
    """List TCP sockets as (local address, local port, remote address, remote port, inode).

    By default, all established sockets are listed. To look up a single socket, pass its ports and
    addresses in ``ends``, packed as in the kernel's `inet_diag_sockid`.
    """
    request = struct.pack("=BBxxI", family, socket.IPPROTO_TCP, ANY_STATE if ends else ESTABLISHED)
    request += ends.ljust(40, b"\0") + b"\xff" * 8
    found: list[tuple[str, int, str, int, int]] = []
    with socket.socket(socket.AF_NETLINK, socket.SOCK_RAW, SOCK_DIAG) as kernel:
        kernel.send(struct.pack("=IHHII", 72, BY_FAMILY, 1 if ends else DUMP, 0, 0) + request)
        while True:
            data = kernel.recv(1 << 16)
            while data:
                length, kind = struct.unpack_from("=IH", data)
                if kind != BY_FAMILY:  # the end of the list, or no such socket
                    return found
                local_port, remote_port = struct.unpack_from("!HH", data, 20)
                size = 4 if data[16] == socket.AF_INET else 16
                local, remote = text_of(data[24 : 24 + size]), text_of(data[40 : 40 + size])
                found.append(
                    (local, local_port, remote, remote_port, struct.unpack_from("=I", data, 84)[0])
                )
                data = data[length + 3 & ~3 :]
            if ends:
                return found


def is_cut(packet: bytes, cuts: list[Cut]) -> bool:
    """Return whether a packet opens a TCP connection that one of the rules in ``cuts`` blocks."""
    if packet[0] >> 4 == 4:
        family, addresses, start = (
            socket.AF_INET,
            (packet[12:16], packet[16:20]),
            (packet[0] & 15) * 4,
        )
    else:
        family, addresses, start = socket.AF_INET6, (packet[8:24], packet[24:40]), 40
    ports = packet[start : start + 4]
    destination = text_of(addresses[1]), struct.unpack("!HH", ports)[1]
    matching = [cut for cut in cuts if cut.leads_to(*destination)]
    if not matching:
        return False
    ends = ports + b"".join(address.ljust(16, b"\0") for address in addresses)
    names = {f"socket:[{found[4]}]" for found in query_sockets(family, ends)}
    return any(bool(names & cut.sockets()) != bool(cut.spared) for cut in matching)


def established_rules(table: str, cuts: list[Cut]) -> list[str]:
    """Return nftables commands that block, or spare, the already open connections of ``cuts``."""
    connections = query_sockets(socket.AF_INET) + query_sockets(socket.AF_INET6)
    commands = []
    for cut in cuts:
        owned = cut.sockets()
        if cut.spared:  # from now on, the queue passes only new connections of the spared programs
            commands.append(f"add rule inet {table} passed add @spared {{ tcp sport . tcp dport }}")
        for local, local_port, remote, remote_port, inode in connections:
            if f"socket:[{inode}]" not in owned or not cut.leads_to(remote, remote_port):
                continue
            if cut.spared:
                commands.append(
                    f"add element inet {table} spared {{ {local_port} . {remote_port} }}"
                )
                continue
            ip = "ip6" if ":" in remote else "ip"
            for key, chain, near, far in (
                ("requests", "outbound", "s", "d"),
                ("replies", "inbound", "d", "s"),
            ):
                if cut.settings[key]:
                    commands.append(
                        f"add rule inet {table} {chain} {ip} {near}addr {local} {ip} {far}addr {remote}"
                        f" tcp {near}port {local_port} tcp {far}port {remote_port} counter drop"
                    )
    return commands


def main(table: str, slot: int, settings: str) -> None:
    """Block the TCP connections that ``settings``, a JSON list of rules, selects. Run until killed.

    ``table`` is the partition's nftables table. Several copies of this script can share it, so each
    gets its own number, ``slot``, for its chains and its netfilter queue.
    """
    cuts = [Cut(cut) for cut in json.loads(settings)]
    queue = (int(table.rpartition("_")[2][:4], 16) + slot) % (1 << 16)
    netfilter = open_queue(queue, copied=80)
    add_queue_rule(table, f"new_{slot}", queue)
    commands = [*established_rules(table, cuts), f"add chain inet {table} ready_{slot}", ""]
    subprocess.run(["nft", "-f", "-"], input="\n".join(commands).encode(), check=True)
    while True:
        for number, packet in packets(netfilter.recv(1 << 16)):
            release(netfilter, queue, number, accept=not is_cut(packet, cuts))


if __name__ == "__main__":
    main(sys.argv[1], int(sys.argv[2]), sys.argv[3])
