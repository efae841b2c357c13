"""Delays and randomly drops the packets in a netfilter queue. This script runs on the hosts.

It needs only Python 3 and does not reorder packets. After it exits, traffic flows normally again.
"""

from __future__ import annotations

import collections
import os
import random
import select
import socket
import struct
import sys
import time

PACKET, VERDICT, CONFIGURE = 3 << 8 | 0, 3 << 8 | 1, 3 << 8 | 2
BEGIN, END, NEW_RULE = 16, 17, 10 << 8 | 6
REQUEST, ACKNOWLEDGE, CREATE, APPEND = 1, 4, 1 << 10, 1 << 11
INET = 1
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


def open_queue(queue: int) -> socket.socket:
    """Bind to the netfilter queue and return its socket. Exit if the kernel refuses."""
    netfilter = connect()
    netfilter.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 1 << 22)
    netfilter.setsockopt(270, 5, 1)  # NETLINK_NO_ENOBUFS: drop packets silently on overflow
    for kind, value in (
        (1, struct.pack("!BBH", 1, 0, 0)),  # bind this socket to the queue
        (2, struct.pack("!IB", 0, 1)),  # copy only metadata, not packet contents
        (3, struct.pack("!I", 1 << 16)),  # maximum queue length
    ):
        settings = message(CONFIGURE, REQUEST | ACKNOWLEDGE, 0, queue, attribute(kind, value))
        error = refused(netfilter, settings)
        if error:
            sys.exit(f"queue {queue}: {error}")
    return netfilter


def add_queue_rule(table: str, queue: int) -> None:
    """Add an nftables rule that sends packets to the netfilter queue in which they are delayed.

    The rule goes into the chain named ``late`` of ``table``. It is added through netlink because
    some kernels have only the iptables NFQUEUE target, which the nft command cannot create.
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
    where = attribute(1, table.encode() + b"\0") + attribute(2, b"late\0")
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


def packets(data: bytes) -> list[int]:
    """Return the IDs of the queued packets in a buffer of netlink messages."""
    ids = []
    while len(data) >= 28:
        length, kind = struct.unpack_from("=IH", data)
        if kind == PACKET:
            ids.append(struct.unpack_from("=I", data, 24)[0])
        data = data[length + 3 & ~3 :]
    return ids


def main(table: str, delay: float, jitter: float, loss: float) -> None:
    """Delay packets until killed. ``delay`` and ``jitter`` are in seconds, ``loss`` in percent."""
    queue = int(table.rpartition("_")[2][:4], 16)
    netfilter = open_queue(queue)
    add_queue_rule(table, queue)
    waiting: collections.deque[tuple[float, int, bool]] = collections.deque()
    due = 0.0
    while True:
        left = max(0.0, waiting[0][0] - time.monotonic()) if waiting else None
        if select.select([netfilter], [], [], left)[0]:
            for number in packets(netfilter.recv(1 << 16)):
                due = max(due, time.monotonic() + delay + random.uniform(-jitter, jitter))  # noqa: S311
                waiting.append((due, number, random.uniform(0, 100) >= loss))  # noqa: S311
        while waiting and waiting[0][0] <= time.monotonic():
            _, number, passes = waiting.popleft()
            verdict = struct.pack("!I", passes) + struct.pack("=I", number)
            netfilter.send(message(VERDICT, REQUEST, 0, queue, attribute(2, verdict)))


if __name__ == "__main__":
    main(sys.argv[1], *map(float, sys.argv[2:5]))
