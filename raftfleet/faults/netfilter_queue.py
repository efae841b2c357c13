"""Receives packets from a netfilter queue, and accepts or drops them. This code runs on the hosts.

It is inlined into the scripts that import it (see `host_fault.queue_program`).
"""

from __future__ import annotations

import os
import socket
import struct
import sys

PACKET, VERDICT, CONFIGURE = 3 << 8 | 0, 3 << 8 | 1, 3 << 8 | 2
BEGIN, END, NEW_RULE = 16, 17, 10 << 8 | 6
REQUEST, ACKNOWLEDGE, CREATE, APPEND = 1, 4, 1 << 10, 1 << 11
INET, PAYLOAD = 1, 10
BYPASS = 1
"""The queue flag that accepts packets while no process is bound to the queue."""


def attribute(kind: int, value: bytes) -> bytes:
    """Encode a netlink attribute. ``value`` can contain nested attributes."""
    return struct.pack("=HH", 4 + len(value), kind) + value + bytes(-len(value) % 4)


def message(kind: int, flags: int, family: int, resource: int, attributes: bytes = b"") -> bytes:
    """Encode a netfilter netlink message."""
    head = struct.pack("=IHHII", 20 + len(attributes), kind, flags, 0, 0)
    return head + struct.pack("!BBH", family, 0, resource) + attributes


def refused(netfilter: socket.socket, messages: bytes) -> str:
    """Send netlink messages to the kernel. Return its error text, or "" if it accepted them."""
    netfilter.send(messages)
    (error,) = struct.unpack_from("=i", netfilter.recv(1 << 16), 16)
    return os.strerror(-error) if error else ""


def connect() -> socket.socket:
    """Open a netlink socket to netfilter."""
    netfilter = socket.socket(socket.AF_NETLINK, socket.SOCK_RAW, 12)
    netfilter.bind((0, 0))
    return netfilter


def open_queue(queue: int, copied: int = 0) -> socket.socket:
    """Bind to a netfilter queue and return its socket. Exit if the kernel refuses.

    The kernel copies the first ``copied`` bytes of each packet to the socket.
    """
    netfilter = connect()
    netfilter.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 1 << 22)
    netfilter.setsockopt(270, 5, 1)  # NETLINK_NO_ENOBUFS: drop packets silently on overflow
    for kind, value in (
        (1, struct.pack("!BBH", 1, 0, 0)),  # bind this socket to the queue
        (2, struct.pack("!IB", copied, 2 if copied else 1)),  # copy contents, or only metadata
        (3, struct.pack("!I", 1 << 16)),  # maximum queue length
    ):
        settings = message(CONFIGURE, REQUEST | ACKNOWLEDGE, 0, queue, attribute(kind, value))
        error = refused(netfilter, settings)
        if error:
            sys.exit(f"queue {queue}: {error}")
    return netfilter


def add_queue_rule(table: str, chain: str, queue: int) -> None:
    """Add an nftables rule that sends all packets of a chain to a netfilter queue.

    The rule is added through netlink because some kernels have only the iptables NFQUEUE target,
    which the nft command cannot create.
    """
    of_nftables = b"".join(
        attribute(kind, struct.pack("!H", value))
        for kind, value in ((1, queue), (2, 1), (3, BYPASS))
    )
    of_iptables = (
        attribute(1, b"NFQUEUE\0")
        + attribute(2, struct.pack("!I", 3))
        + attribute(3, struct.pack("=HHHxx", queue, 1, BYPASS))
    )
    where = attribute(1, table.encode() + b"\0") + attribute(2, chain.encode() + b"\0")
    flags = REQUEST | ACKNOWLEDGE | CREATE | APPEND
    error = ""
    for name, settings in ((b"queue\0", of_nftables), (b"target\0", of_iptables)):
        rule = where + attribute(4, attribute(1, attribute(1, name) + attribute(2, settings)))
        batch = (
            message(BEGIN, REQUEST, 0, 10)
            + message(NEW_RULE, flags, INET, 0, rule)
            + message(END, REQUEST, 0, 10)
        )
        with connect() as netfilter:
            error = refused(netfilter, batch)
        if not error:
            return
    sys.exit(f"table {table}: {error}")


def packets(data: bytes) -> list[tuple[int, bytes]]:
    """Return the ID and the copied bytes of each queued packet in a buffer of netlink messages."""
    queued = []
    while len(data) >= 28:
        length, kind = struct.unpack_from("=IH", data)
        if kind == PACKET:
            queued.append((struct.unpack_from("=I", data, 24)[0], payload(data[20:length])))
        data = data[length + 3 & ~3 :]
    return queued


def payload(attributes: bytes) -> bytes:
    """Return the packet contents among the netlink attributes of a queued packet, if any."""
    while len(attributes) >= 4:
        length, kind = struct.unpack_from("=HH", attributes)
        if kind == PAYLOAD:
            return attributes[4:length]
        attributes = attributes[max(4, length + 3 & ~3) :]
    return b""


def release(netfilter: socket.socket, queue: int, packet: int, *, accept: bool) -> None:
    """Tell the kernel to accept or to drop the queued packet that has the ID ``packet``."""
    verdict = struct.pack("!I", accept) + struct.pack("=I", packet)
    netfilter.send(message(VERDICT, REQUEST, 0, queue, attribute(2, verdict)))
