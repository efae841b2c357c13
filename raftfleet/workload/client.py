"""Sends one write to a node, and then to the leader if the node refuses and names it."""

from __future__ import annotations

from concurrent.futures import ThreadPoolExecutor
from typing import TYPE_CHECKING
from zlib import crc32

from msgspec import field

from raftfleet.journal.values import WriteRequest
from raftfleet.record import Record
from raftfleet.systems.protocol import Ack, CasMismatch, Refused, needed

if TYPE_CHECKING:
    from collections.abc import Callable, Mapping, Sequence

    from raftfleet.clock import Clock
    from raftfleet.systems.protocol import Access, System, WriteOutcome

__all__ = ["WriteClient", "WriteResult", "write_timeout"]

_MOST_LEGS = 3
_REMOVERS = 6


def write_timeout(kind: str) -> float:
    """Return the timeout in seconds of a write of this kind, including all its requests."""
    return 16.0 if kind == "create" else 5.0


class WriteResult(Record, frozen=True):
    """The result of a write: ``outcome`` is ok, refused, differs or unknown; ``legs`` are its requests."""

    outcome: str
    reason: str
    sent: float
    ended: float
    legs: tuple[WriteRequest, ...] = field(default=())


class WriteClient:
    """Writes through any node; ``timeout`` (seconds) includes all requests of a write."""

    def __init__(self, system: System, accesses: Mapping[str, Access], clock: Clock) -> None:
        self._writes = needed(system.writes, "writes", system)
        self._system, self._swaps = system, system.swaps
        self._clean_up = system.clean_up
        self._accesses = accesses
        self._clock = clock
        self._nodes = {access.node.identity.id: name for name, access in accesses.items()}
        for name, access in accesses.items():
            for port in system.ports(access.node):
                self._nodes[f"{access.node.identity.address}:{port.number}"] = name

    def write(self, via: str, kind: str, key: str, value: str, *, timeout: float) -> WriteResult:
        """Write, starting with this node."""
        write = self._writes.write
        return self._follow(
            via, lambda at, left: write(at, kind, key, value, timeout=left), timeout
        )

    def swap(
        self, via: str, key: str, expected: str | None, value: str, *, timeout: float
    ) -> WriteResult:
        """Replace a value if it is as expected, starting with this node."""
        swap = needed(self._swaps, "swaps", self._system).swap
        return self._follow(
            via, lambda at, left: swap(at, key, expected, value, timeout=left), timeout
        )

    def remove(self, via: str, kind: str, key: str, *, timeout: float) -> WriteResult:
        """Remove a key, starting with this node."""
        remove = self._writes.remove
        return self._follow(via, lambda at, left: remove(at, kind, key, timeout=left), timeout)

    def remove_all(
        self, keys: Mapping[str, str], vias: Sequence[str], *, turn: int = 0
    ) -> list[str]:
        """Remove keys, given with their kinds, several at once; return the removed ones.

        The keys are distributed among the nodes in ``vias`` by a hash of their names. With as many
        turns as there are nodes, every key is tried through each of them.
        """

        def one(named: tuple[str, str]) -> str | None:
            key, kind = named
            via = vias[(crc32(key.encode()) + turn) % len(vias)]
            done = self.remove(via, kind, key, timeout=write_timeout(kind))
            return key if done.outcome == "ok" else None

        with ThreadPoolExecutor(_REMOVERS, "remove") as pool:
            return [key for key in pool.map(one, keys.items()) if key is not None]

    def clean_up(self, vias: Sequence[str]) -> list[str]:
        """Remove what was made for the keys, when these are gone; return what is left."""
        clean_up, timeout = self._clean_up, write_timeout("create")
        for via in vias:
            done = self._follow(via, lambda at, left: clean_up(at, timeout=left), timeout)
            if done.outcome == "ok":
                return []
        return [f"what the writes needed: {done.reason}"] if vias else []

    def _follow(
        self, via: str, ask: Callable[[Access, float], WriteOutcome | CasMismatch], timeout: float
    ) -> WriteResult:
        """Send the write; after a refusal, which wrote nothing, try the leader it names."""
        legs: list[WriteRequest] = []
        first = self._clock.monotonic()
        until, node = first + timeout, via
        while True:
            sent = self._clock.monotonic()
            said = ask(self._accesses[node], max(0.001, until - sent))
            legs.append(_leg(node, sent, self._clock.monotonic(), said))
            following = self._nodes.get(said.leader) if isinstance(said, Refused) else None
            tried = {leg.via for leg in legs}
            if (
                following is None
                or following in tried
                or len(legs) == _MOST_LEGS
                or self._clock.monotonic() >= until
            ):
                break
            node = following
        last = legs[-1]
        return WriteResult(
            outcome=last.outcome,
            reason=last.reason,
            sent=first,
            ended=last.answered,
            legs=tuple(legs) if len(legs) > 1 else (),
        )


_LONGEST_REASON = 200


def _leg(via: str, sent: float, answered: float, said: WriteOutcome | CasMismatch) -> WriteRequest:
    if isinstance(said, Ack):
        return WriteRequest(via, sent, answered, "ok")
    if isinstance(said, CasMismatch):
        return WriteRequest(via, sent, answered, "differs")
    outcome = "refused" if isinstance(said, Refused) else "unknown"
    return WriteRequest(via, sent, answered, outcome, said.reason[:_LONGEST_REASON])
