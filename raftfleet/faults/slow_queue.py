"""Delays and randomly drops the packets in a netfilter queue. This script runs on the hosts.

It needs only Python 3 and does not reorder packets. After it exits, traffic flows normally again.
"""

from __future__ import annotations

import collections
import random
import select
import sys
import time

from .netfilter_queue import add_queue_rule, open_queue, packets, release


def main(table: str, delay: float, jitter: float, loss: float) -> None:
    """Delay packets until killed. ``delay`` and ``jitter`` are in seconds, ``loss`` in percent."""
    queue = int(table.rpartition("_")[2][:4], 16)
    netfilter = open_queue(queue)
    add_queue_rule(table, "late", queue)
    waiting: collections.deque[tuple[float, int, bool]] = collections.deque()
    due = 0.0
    while True:
        left = max(0.0, waiting[0][0] - time.monotonic()) if waiting else None
        if select.select([netfilter], [], [], left)[0]:
            for number, _ in packets(netfilter.recv(1 << 16)):
                due = max(due, time.monotonic() + delay + random.uniform(-jitter, jitter))  # noqa: S311
                waiting.append((due, number, random.uniform(0, 100) >= loss))  # noqa: S311
        while waiting and waiting[0][0] <= time.monotonic():
            _, number, passes = waiting.popleft()
            release(netfilter, queue, number, accept=passes)


if __name__ == "__main__":
    main(sys.argv[1], *map(float, sys.argv[2:5]))
