"""Waits for hosts to come back after a forced reboot, and records when they went down."""

from __future__ import annotations

import threading
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from typing import TYPE_CHECKING, Final

from raftfleet.clock import Deadline
from raftfleet.errors import NodeError, UnreachableError
from raftfleet.journal.values import Interval

if TYPE_CHECKING:
    from collections.abc import Mapping

    from raftfleet.cluster.cluster import Cluster

__all__ = ["await_boots"]

_LONGEST_BOOT: Final = 600.0
_LOOK: Final = 0.5


def await_boots(cluster: Cluster, scheduled: Mapping[str, float]) -> dict[str, Interval]:
    """Wait until the nodes' hosts are back after a forced reboot. Return when each went down.

    ``scheduled`` holds the planned time of each reboot. Raises `NodeError` if a host is not back
    within ten minutes.
    """
    deadline = Deadline.after(_LONGEST_BOOT, cluster.clock)
    with ThreadPoolExecutor(len(scheduled), "boot") as pool:
        boots = pool.map(
            lambda node: _await_boot(cluster, node, scheduled[node], deadline), scheduled
        )
        reset_at = {
            node: Interval(scheduled[node], at) for node, at in zip(scheduled, boots, strict=True)
        }
    if cluster.lock is not None:
        cluster.lock.regain(timeout=deadline.left)
    for node, at in reset_at.items():
        cluster.process(node).ended_by_reset(at)
    return reset_at


def _await_boot(cluster: Cluster, node: str, after: float, deadline: Deadline) -> float:
    """Wait for a rebooted host to respond, and return an upper bound on the time of its boot."""
    shell, turn = cluster.process(node).shell, threading.Condition()
    while True:
        with suppress(UnreachableError):
            reading = cluster.clocks.read(shell)
            if (booted := reading.received - reading.host_time) > after:
                return booted
        if deadline.passed:
            raise NodeError(
                f"the host {shell.host} is not back {_LONGEST_BOOT:g} s after the drill reset it (a forced reboot)",
                hint="check the host's console. Its nodes start automatically when it boots",
            )
        with turn:
            cluster.clock.wait(turn, _LOOK)
