"""A lock that one client after another holds, and a lease that is renewed as long as the drill lasts."""

from __future__ import annotations

import random
import threading
from typing import TYPE_CHECKING, Final

from raftfleet.journal import events as ev
from raftfleet.journal.cluster_state import ProcessState
from raftfleet.systems.protocol import Ack, CasMismatch, Refused, Unknown

if TYPE_CHECKING:
    from collections.abc import Mapping

    from raftfleet.clock import Clock
    from raftfleet.journal import Recorder
    from raftfleet.systems.protocol import Access, Locks, WriteOutcome

__all__ = ["LastingLease", "Lock", "LockRequests"]

_TIMEOUT: Final = 3.0


class LockRequests:
    """Takes, renews and gives back locks, and writes down what came of it."""

    def __init__(
        self, locks: Locks, accesses: Mapping[str, Access], recorder: Recorder, clock: Clock
    ) -> None:
        self._kinds = {"take": locks.take, "renew": locks.renew, "release": locks.release}
        self._seconds = locks.seconds
        self._accesses = accesses
        self._recorder = recorder
        self._clock = clock

    def take(self, via: str, lock: str) -> int:
        """Take a lock through a node; return its holder's number, 0 if another one has it."""
        holder = random.getrandbits(62) + 1
        return holder if self._ask("take", via, lock, holder) == "ok" else 0

    def renew(self, via: str, lock: str, holder: int) -> bool:
        """Renew the lease of a lock; return whether it may still be held."""
        return self._ask("renew", via, lock, holder) != "differs"

    def release(self, via: str, lock: str, holder: int) -> None:
        """Give a lock back; without an answer it ends with its lease."""
        self._ask("release", via, lock, holder)

    def other(self, via: str, turn: int) -> str:
        """Return a node that runs, another one than this if there is any."""
        live = [name for name in self._accesses if self._runs(name) and name != via]
        return live[turn % len(live)] if live else via

    def _runs(self, name: str) -> bool:
        return self._recorder.cluster_state.node(name).process is not ProcessState.DOWN

    def _ask(self, kind: str, via: str, lock: str, holder: int) -> str:
        at, sent = self._accesses[via], self._clock.monotonic()
        outcome, reason = _outcome_of(self._kinds[kind](at, lock, holder, timeout=_TIMEOUT))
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
    """Each client tries to take it, renews it once through another node, and gives it back."""

    def __init__(self, requests: LockRequests, name: str) -> None:
        self._requests = requests
        self._name = name
        self._held: dict[str, int] = {}
        self._renewed: set[int] = set()
        self.keys = [name]

    def act(self, via: str, at: Access, turn: int) -> None:
        """Do what comes next for the client of this node."""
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
        """Give it back."""
        for via, holder in self._held.items():
            if holder:
                self._requests.release(via, self._name, holder)
        self._held.clear()


class LastingLease:
    """Held from the beginning to the end, and renewed through one node after another."""

    def __init__(self, requests: LockRequests, name: str) -> None:
        self._requests = requests
        self._name = name
        self._holder = 0
        self._turn = -1
        self._lock = threading.Lock()
        self.keys = [name]

    def act(self, via: str, at: Access, turn: int) -> None:
        """Renew it, unless another client does so in this turn."""
        del at
        with self._lock:
            if turn == self._turn:
                return
            self._turn = turn
        through = self._requests.other("", turn) or via
        if not self._holder:
            self._holder = self._requests.take(through, self._name)
        elif not self._requests.renew(through, self._name, self._holder):
            self._holder = 0

    def end(self) -> None:
        """Give it back."""
        if self._holder and (via := self._requests.other("", 0)):
            self._requests.release(via, self._name, self._holder)
        self._holder = 0


def _outcome_of(said: WriteOutcome | CasMismatch) -> tuple[str, str]:
    """Return the word for an answer, and its reason."""
    match said:
        case Ack():
            return "ok", ""
        case CasMismatch():
            return "differs", ""
        case Refused():
            return "refused", said.reason
        case Unknown():
            return "unknown", said.reason
