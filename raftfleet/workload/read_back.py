"""Reads back what was written, from every node's own store and from its API's list."""

from __future__ import annotations

import hashlib
from concurrent.futures import ThreadPoolExecutor
from functools import partial
from typing import TYPE_CHECKING, TypeVar

from raftfleet.journal import events as ev
from raftfleet.journal.agreement import awaits_quorum
from raftfleet.journal.values import MissingKeys
from raftfleet.systems.protocol import AccessError, needed

if TYPE_CHECKING:
    from collections.abc import Callable, Collection, Mapping, Sequence

    from raftfleet.clock import Clock
    from raftfleet.journal import Recorder
    from raftfleet.systems.protocol import Access, Digests, Listing, System

    from .keys import WrittenKeys

__all__ = ["ReadBack"]

T = TypeVar("T")

_TIMEOUT = 20.0
"""Timeout in seconds for one node; a list of thousands is slow on a busy machine."""
_NAMED = 10_000
"""Missing keys that the journal names: whether they may be missing depends on when they were written."""


class ReadBack:
    """Reads all nodes at once, in numbered rounds; all our keys begin with ``prefix``."""

    def __init__(
        self,
        system: System,
        accesses: Mapping[str, Access],
        recorder: Recorder,
        clock: Clock,
        prefix: str,
    ) -> None:
        self._writes = needed(system.writes, "writes", system)
        self._store = system.store
        self._listing = system.listing
        self._digests = system.digests
        self._accesses = accesses
        self._recorder = recorder
        self._clock = clock
        self._prefix = prefix
        self._round = 0

    def read(self, nodes: Sequence[str], keys: WrittenKeys) -> dict[str, int]:
        """Read these nodes' stores; return how many acknowledged creations each lacks."""
        self._round += 1
        number = self._round
        with ThreadPoolExecutor(max(1, len(nodes)), "read") as pool:
            counts = list(pool.map(lambda name: self._node(name, number, keys), nodes))
            if digests := self._digests:
                self._compare(digests, nodes, number, pool)
        return dict(zip(nodes, counts, strict=True))

    def _compare(
        self, digests: Digests, nodes: Sequence[str], number: int, pool: ThreadPoolExecutor
    ) -> None:
        """Record digests of the whole stores, up to the latest point that all of them have."""

        def ask(name: str, read: Callable[[Access], T]) -> T | None:
            try:
                return read(self._accesses[name])
            except AccessError as error:
                self._missed(name, "digest", str(error), number)
                return None

        reached = pool.map(lambda one: ask(one, partial(digests.reached, timeout=_TIMEOUT)), nodes)
        points = {name: point for name, point in zip(nodes, reached, strict=True) if point}
        until = min(points.values(), default=0)
        read = partial(digests.read, until=until, timeout=_TIMEOUT)
        for name, found in zip(points, pool.map(lambda one: ask(one, read), points), strict=True):
            if found:
                self._recorder.record(
                    ev.StoreDigested(
                        node=name,
                        round=number,
                        since=found.since,
                        until=found.until,
                        digest=found.digest,
                    )
                )

    def _node(self, name: str, number: int, keys: WrittenKeys) -> int:
        sent = self._clock.monotonic()
        access, registers, uncertain = self._accesses[name], keys.registers, keys.uncertain
        wanted = keys.created
        try:
            values = dict(self._writes.read(access, registers, timeout=_TIMEOUT))
            created = self._created(access, [*wanted, *uncertain])
        except AccessError as error:
            self._missed(name, "store", str(error), number)
            return len(wanted)
        held = set(created)
        items = created | {key: value for key, value in values.items() if value is not None}
        values |= {key: value for key, value in created.items() if value != key}
        lacks = sorted(wanted - held)
        self._recorder.record(
            ev.StoreRead(
                node=name,
                round=number,
                sent=sent,
                values={key: key if key in held else None for key in uncertain} | values,
                count=len(items),
                digest=_digest(items),
                asked=len(wanted),
                lacks=MissingKeys(len(lacks), tuple(lacks[:_NAMED])),
                without_quorum=awaits_quorum(self._recorder.cluster_state, name),
            )
        )
        if self._listing:
            self._list(self._listing, name, number, held)
        return len(lacks)

    def _created(self, access: Access, keys: Sequence[str]) -> dict[str, str]:
        """Return the created keys that a node holds, with their values: all, or else those of ``keys``."""
        if self._store:
            names = self._store.keys(access, self._prefix, timeout=_TIMEOUT)
            return {name: name for name in names}  # a key's value is the key itself
        found = self._writes.read(access, keys, timeout=_TIMEOUT) if keys else {}
        return {key: value for key, value in found.items() if value is not None}

    def _list(self, listing: Listing, name: str, number: int, held: Collection[str]) -> None:
        sent = self._clock.monotonic()
        try:
            listed = set(listing.keys(self._accesses[name], self._prefix, timeout=_TIMEOUT))
        except AccessError as error:
            self._missed(name, "listing", str(error), number)
            return
        self._recorder.record(
            ev.ListingRead(
                node=name,
                round=number,
                sent=sent,
                count=len(listed),
                lacks=MissingKeys.of(sorted(set(held) - listed)),
                extra=MissingKeys.of(sorted(listed - set(held))),
            )
        )

    def _missed(self, name: str, what: str, reason: str, number: int) -> None:
        self._recorder.record(ev.ReadMissed(node=name, what=what, reason=reason, round=number))


def _digest(items: Mapping[str, str]) -> str:
    """Return a hash over keys and values in order."""
    text = "".join(f"{key}\0{value}\n" for key, value in sorted(items.items()))
    return hashlib.sha256(text.encode()).hexdigest()
