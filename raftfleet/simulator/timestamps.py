"""Record exact event times as ground truth for tests of raftfleet's time measurements.

Events are written only if ``RAFTFLEET_SIMULATOR_STAMPS`` names a file. Each line is ``<Unix time in
ns> <event> <Raft group> <term or index>``.
"""

from __future__ import annotations

import os
import time
from functools import cache

__all__ = ["Timestamps"]

VARIABLE = "RAFTFLEET_SIMULATOR_STAMPS"


class Timestamps:
    """Records when a node becomes leader of a Raft group, applies entries or stops, for tests."""

    def __init__(self, group: str) -> None:
        self._group = group
        self._led: int | None = None
        self._applied = -1

    def after_step(self, led: int | None, applied: int) -> None:
        """Record a timestamp if this node has become leader or its applied index has changed.

        ``led`` is the term in which the node is leader, or None if it is not the leader.
        """
        if led is not None and led != self._led:
            self._write("leads", led)
        if applied != self._applied:
            self._write("applied", applied)
        self._led, self._applied = led, applied

    def stopped(self) -> None:
        """Record the time at which the Raft group stopped on this node."""
        self._write("stopped", self._applied)

    def _write(self, what: str, number: int) -> None:
        descriptor = _file()
        if descriptor is not None:
            os.write(descriptor, f"{time.time_ns()} {what} {self._group} {number}\n".encode())


@cache
def _file() -> int | None:
    path = os.environ.get(VARIABLE)
    if not path:
        return None
    return os.open(path, os.O_WRONLY | os.O_CREAT | os.O_APPEND | os.O_CLOEXEC, 0o644)
