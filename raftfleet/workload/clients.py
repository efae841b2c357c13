"""Clients that use the same few things at the same time: a key that they read and replace, a lock, a lease.

There is one for each node. All act at the same moments, so that they get into each other's way; what
each was told is written down, and compared by the checks.
"""

from __future__ import annotations

import threading
from typing import TYPE_CHECKING, Final

from raftfleet.journal.cluster_state import ProcessState

from .locks import LastingLease, Lock, LockRequests
from .shared_key import SharedKey

if TYPE_CHECKING:
    from collections.abc import Mapping

    from raftfleet.clock import Clock
    from raftfleet.journal import Recorder
    from raftfleet.systems.protocol import Access, System

    from .client import WriteClient

__all__ = ["Clients"]

_LONGEST_TURN: Final = 5.0
"""Seconds. Each has a turn every second and for every node, so that they cost little beside the writers; but a
lease has to be renewed in time."""


class Clients:
    """What they do depends on what the system promises; where that is nothing, there are none."""

    def __init__(
        self,
        system: System,
        client: WriteClient,
        accesses: Mapping[str, Access],
        recorder: Recorder,
        clock: Clock,
        prefix: str,
    ) -> None:
        self._accesses = accesses
        self._recorder = recorder
        self._clock = clock
        self._jobs: list[SharedKey | Lock | LastingLease] = []
        if system.swaps:
            replaces, reads = system.swaps.replaces, system.reads
            shared = SharedKey(client, reads, recorder, clock, prefix, replaces=replaces)
            self._jobs.append(shared)
        if system.locks:
            requests = LockRequests(system.locks, accesses, recorder, clock)
            # Not below the prefix: one that is not given back ends while stores are compared.
            name = prefix.rstrip("-")
            self._jobs += [Lock(requests, f"{name}.lock"), LastingLease(requests, f"{name}.lease")]
        self._period = min(float(len(accesses)), _LONGEST_TURN)
        self._turn = threading.Condition()
        self._ending = False
        self._threads: list[threading.Thread] = []
        self._defect: Exception | None = None

    @property
    def keys(self) -> list[str]:
        """Every key that may be there because of them."""
        return [key for job in self._jobs for key in job.keys]

    def begin(self) -> None:
        """Let them work until `end`."""
        if self._threads or not self._jobs:
            return
        self._ending = False
        for via in self._accesses:
            client = threading.Thread(
                target=self._work, args=(via,), name=f"client: {via}", daemon=True
            )
            self._threads.append(client)
            client.start()

    def end(self) -> None:
        """Wait until nothing is under way, and give back what is held; raise a client's error."""
        with self._turn:
            self._ending = True
            self._turn.notify_all()
        if not self._threads:
            return
        while self._threads:
            self._threads.pop().join()
        for job in self._jobs:
            job.end()
        if self._defect is not None:
            raise self._defect

    def _work(self, via: str) -> None:
        try:
            while not self._ending:
                now = self._clock.monotonic()
                turn = int(now // self._period) + 1
                with self._turn:
                    if not self._ending:
                        self._clock.wait(self._turn, turn * self._period - now)
                down = self._recorder.cluster_state.node(via).process is ProcessState.DOWN
                if not (down or self._ending):
                    job = self._jobs[turn % len(self._jobs)]
                    job.act(via, self._accesses[via], turn // len(self._jobs))
        except Exception as error:  # noqa: BLE001 - kept, and raised by `end`
            self._defect = self._defect or error
