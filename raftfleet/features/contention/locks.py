"""Lock workloads: a lock that clients contend for, and a lease held for the whole drill."""

import random
import threading
from collections.abc import Mapping
from typing import Final

from raftfleet.domain.cluster.cluster_state import ProcessState
from raftfleet.journal import Recorder
from raftfleet.journal import events as ev
from raftfleet.systems.protocol import (
    Access,
    Ack,
    CasMismatch,
    Locks,
    Refused,
    Unknown,
    WriteOutcome,
)
lazy from raftfleet.util.clock import Clock

__all__ = ["LastingLease", "Lock", "LockRequests"]

_TIMEOUT: Final = 3.0
_TAKE_TIMEOUT: Final = 2.0
"""A failover can drop the request, and the end of a short drill then waits for this timeout."""


class LockRequests:
    """Sends requests to acquire, renew and release locks, and records their outcomes."""

    def __init__(
        self, locks: Locks, accesses: Mapping[str, Access], recorder: Recorder, clock: Clock
    ) -> None:
        self._kinds = {"take": locks.take, "renew": locks.renew, "release": locks.release}
        self._seconds = locks.seconds
        self._accesses = accesses
        self._recorder = recorder
        self._clock = clock

    def take(self, via: str, lock: str) -> int:
        """Try to acquire a distributed lock of the system under test through the node ``via``.

        Returns a random ID that identifies the new holder in later requests, or 0 on failure.
        """
        holder = random.getrandbits(62) + 1
        return holder if self._ask("take", via, lock, holder) == "ok" else 0

    def renew(self, via: str, lock: str, holder: int) -> bool:
        """Renew a lock's lease, and return whether the client should assume that it still holds it.

        A timeout or an error returns True. Only a response that the lock was lost returns False.
        """
        return self._ask("renew", via, lock, holder) != "differs"

    def release(self, via: str, lock: str, holder: int) -> None:
        """Release a lock. If the request fails, the lock expires with its lease."""
        self._ask("release", via, lock, holder)

    def other(self, via: str, turn: int) -> str:
        """Pick a running node other than ``via``, or return ``via`` if there is none.

        Increasing values of ``turn`` rotate through the candidates.
        """
        live = [name for name in self._accesses if self._runs(name) and name != via]
        return live[turn % len(live)] if live else via

    def _runs(self, name: str) -> bool:
        return self._recorder.cluster_state.node(name).process is not ProcessState.DOWN

    def _ask(self, kind: str, via: str, lock: str, holder: int) -> str:
        at, sent = self._accesses[via], self._clock.monotonic()
        timeout = _TAKE_TIMEOUT if kind == "take" else _TIMEOUT
        outcome, reason = _outcome_of(self._kinds[kind](at, lock, holder, timeout=timeout))
        self._recorder.record(
            ev.SharedLockUsed(
                via=via,
                lock=lock,
                holder=holder,
                kind=kind,
                outcome=outcome,
                sent=sent,
                seconds=self._seconds,
                reason=reason,
            )
        )
        return outcome


class Lock:
    """A test workload in which several clients compete for one distributed lock.

    Each client acquires the lock through its own node, renews it through another node, and releases
    it.
    """

    def __init__(self, requests: LockRequests, name: str) -> None:
        self._requests = requests
        self._name = name
        self._held: dict[str, int] = {}
        self._renewed: set[int] = set()
        self.keys = [name]

    def act(self, via: str, at: Access, turn: int) -> None:
        """Acquire, renew or release the lock, as the next step of the client on node ``via``."""
        del at
        holder = self._held.get(via)
        if not holder:
            self._held[via] = self._requests.take(via, self._name)
        elif holder in self._renewed:
            self._requests.release(via, self._name, self._held.pop(via))
        else:
            self._renewed.add(holder)
            if not self._requests.renew(self._requests.other(via, turn), self._name, holder):
                del self._held[via]

    def end(self) -> None:
        """Release the test lock on behalf of every client that believes it holds the lock."""
        for via, holder in self._held.items():
            if holder:
                self._requests.release(via, self._name, holder)
        self._held.clear()


class LastingLease:
    """A client that tries to hold one lease for the whole drill, to test that it survives faults.

    The client renews the lease through the nodes round-robin.
    """

    def __init__(self, requests: LockRequests, name: str) -> None:
        self._requests = requests
        self._name = name
        self._holder = 0
        self._turn: int | None = None
        self._lock = threading.Lock()
        self.keys = [name]

    def act(self, via: str, at: Access, turn: int) -> None:
        """Acquire the test lease if it is not held, and otherwise renew it.

        ``turn`` numbers the workload's rounds. Every client thread calls this once per round, but
        only the first call of a round sends a request.
        """
        del at
        if not self._lock.acquire(blocking=False):  # two requests would acquire it twice
            return
        try:
            if turn != self._turn:
                self._turn = turn
                self._hold(self._requests.other("", turn) or via)
        finally:
            self._lock.release()

    def _hold(self, through: str) -> None:
        if not self._holder:
            self._holder = self._requests.take(through, self._name)
        elif not self._requests.renew(through, self._name, self._holder):
            self._holder = 0

    def end(self) -> None:
        """Release the lease if it is held."""
        if self._holder and (via := self._requests.other("", 0)):
            self._requests.release(via, self._name, self._holder)
        self._holder = 0


def _outcome_of(response: WriteOutcome | CasMismatch) -> tuple[str, str]:
    match response:
        case Ack():
            return "ok", ""
        case CasMismatch():
            return "differs", ""
        case Refused():
            return "refused", response.reason
        case Unknown():
            return "unknown", response.reason
