"""Concurrent clients that contend for a shared key, a lock and a lease.

There is one client per node. All clients act at the same moments to provoke conflicts. Their
responses are recorded, so that linearizability and mutual exclusion can be checked afterwards.
"""

from __future__ import annotations

from contextlib import suppress
from typing import TYPE_CHECKING, Final

from raftfleet.errors import RaftfleetError, UnreachableError
from raftfleet.journal.cluster_state import ProcessState
from raftfleet.util.background import Background
from raftfleet.workload.shared_key import SharedKey

from .locks import LastingLease, Lock, LockRequests

if TYPE_CHECKING:
    from collections.abc import Mapping

    from raftfleet.journal import Recorder
    from raftfleet.systems.protocol import Access, System
    from raftfleet.util.clock import Clock
    from raftfleet.workload.client import WriteClient

__all__ = ["Clients"]

_MAX_PERIOD: Final = 5.0
"""Maximum seconds between two operations of a client, so that leases are renewed in time.

Below this limit, the interval equals the number of nodes, which keeps the total load low.
"""


class Clients:
    """Runs one client per node, all competing for the same key, lock and lease.

    The key is skipped if the system has no compare-and-swap. The lock and the lease are skipped if
    it has no locks.
    """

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
            # These names are outside the key prefix, because an unreleased lock could expire while
            # the replicas' data is being compared.
            name = prefix.rstrip("-")
            self._jobs += [Lock(requests, f"{name}.lock"), LastingLease(requests, f"{name}.lease")]
        self._period = min(float(len(accesses)), _MAX_PERIOD)
        self._clients: Background | None = None

    @property
    def keys(self) -> list[str]:
        """All keys that these clients may have created."""
        return [key for job in self._jobs for key in job.keys]

    def begin(self) -> None:
        """Start the clients. They run until `end` is called."""
        if self._jobs and not self._clients:
            self._clients = Background("client: contention", self._clock, RaftfleetError)
            for via in self._accesses:
                self._clients.start(self._work, via, self._clients)

    def end(self) -> None:
        """Stop the clients and release their locks. Raise the error that ended a client, if any."""
        clients, self._clients = self._clients, None
        if clients:
            try:
                clients.stop()
            finally:
                for job in self._jobs:
                    job.end()

    def _work(self, via: str, clients: Background) -> None:
        is_tolerant = self._recorder.cluster_state.run_kind.tolerates_access_errors
        while not clients.stopping:
            now = self._clock.monotonic()
            turn = int(now // self._period) + 1
            clients.sleep(turn * self._period - now)
            down = self._recorder.cluster_state.node(via).process is ProcessState.DOWN
            if not (down or clients.stopping):
                job = self._jobs[turn % len(self._jobs)]
                with suppress(*[UnreachableError] * is_tolerant):
                    job.act(via, self._accesses[via], turn // len(self._jobs))
