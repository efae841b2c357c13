"""The history of writes: what was sent for each key, in order, and its outcome."""

from __future__ import annotations

from collections import Counter
from typing import TYPE_CHECKING

from raftfleet.journal import events as ev

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator, Mapping, Sequence


__all__ = ["OUTCOMES", "WriteHistory"]

OUTCOMES = ("recovered", "overwritten", "vanished", "still unknown")


class WriteHistory:
    """All writes since the cluster's data began, by key and in the order in which they were sent.

    Every key has one writer and its values never repeat, so the position of a value shows which
    writes are older. Of keys that no store was ever ``read`` for, only the writes whose outcome is
    unknown are kept.
    """

    def __init__(self, read: Iterable[str]) -> None:
        self._read = frozenset(read)
        self._writes: dict[str, list[ev.WriteEnded]] = {}
        self._places: dict[str, dict[str, int]] = {}
        self._unknown: list[ev.WriteEnded] = []

    def add(self, events: Iterable[ev.Event]) -> None:
        """Take the next events of the run."""
        for event in events:
            if type(event) is ev.WriteEnded:
                if event.outcome == "unknown":
                    self._unknown.append(event)
                if event.key in self._read:
                    self._add(event)
            elif type(event) is ev.WritesRemoved:
                self._forget(event.prefix)
            elif type(event) is ev.ClusterGeneration:
                self._forget("")

    def _add(self, write: ev.WriteEnded) -> None:
        writes, places = (
            self._writes.setdefault(write.key, []),
            self._places.setdefault(write.key, {}),
        )
        writes.append(write)
        if len(writes) > 1 and _sent(writes[-2]) > _sent(write):
            writes.sort(key=_sent)
            places.clear()
            places.update({w.value: i for i, w in enumerate(writes) if w.outcome != "refused"})
        elif write.outcome != "refused":
            places[write.value] = len(writes) - 1

    def _forget(self, prefix: str) -> None:
        """Forget what was written to all keys that begin so."""
        for key in [key for key in self._writes if key.startswith(prefix)]:
            del self._writes[key], self._places[key]
        self._unknown = [one for one in self._unknown if not one.key.startswith(prefix)]

    def knows(self, key: str) -> bool:
        """Whether anybody wrote this key."""
        return key in self._writes

    def position(self, key: str, value: str | None) -> int | None:
        """Return the place of a value in its key's order; None for one that nobody wrote."""
        return None if value is None else self._places.get(key, {}).get(value)

    def last_acknowledged(self, key: str, by: float) -> int | None:
        """Return the place of the last write that was acknowledged before this time."""
        writes = self._writes.get(key, [])
        for position in range(len(writes) - 1, -1, -1):
            if writes[position].outcome == "ok" and writes[position].t <= by:
                return position
        return None

    def acknowledged(
        self, key: str, after: int, by: float, *, read: int = -1
    ) -> Iterator[ev.WriteEnded]:
        """Yield the writes behind this place that were acknowledged before this time.

        Also those until the place ``read``, which were seen to be there.
        """
        for place, one in enumerate(self._writes.get(key, [])[after + 1 :], after + 1):
            seen = place <= read and one.outcome != "refused"
            if seen or (one.outcome == "ok" and one.t <= by):
                yield one

    def registers(self) -> Iterator[Sequence[ev.WriteEnded]]:
        """Yield the writes to each key that was written more than once, in order."""
        return (writes for writes in self._writes.values() if len(writes) > 1)

    def acknowledged_among(self, store: ev.StoreRead) -> int:
        """Return how many of the keys that were asked for had been acknowledged by then."""
        return sum(self.last_acknowledged(key, store.sent) is not None for key in store.values)

    def recovered(self, last: Mapping[str, tuple[str | None, float]]) -> list[ev.WriteEnded]:
        """Return the writes with an unknown outcome whose value is the ``last`` one read of its key."""
        return [
            write
            for write in self._unknown
            if self._outcome(write, last, frozenset()) == "recovered"
        ]

    def count_unknown_outcomes(
        self, last: Mapping[str, tuple[str | None, float]], listed: frozenset[str]
    ) -> Mapping[str, int]:
        """Return the real outcome of the writes whose outcome was unknown, by `OUTCOMES`.

        ``last`` is the last value read of each key, and when; ``listed`` are keys known to be there.
        """
        outcomes = Counter(dict.fromkeys(OUTCOMES, 0))
        for write in self._unknown:
            outcomes[self._outcome(write, last, listed)] += 1
        return outcomes

    def _outcome(
        self,
        write: ev.WriteEnded,
        last: Mapping[str, tuple[str | None, float]],
        listed: frozenset[str],
    ) -> str:
        key = write.key
        if key in listed:
            return "recovered"
        if key not in last or last[key][1] < write.t:
            return "still unknown"
        have, position = self.position(key, last[key][0]), self.position(key, write.value) or 0
        if have is None or have < position:
            return "vanished"
        return "recovered" if have == position else "overwritten"


def _sent(write: ev.WriteEnded) -> tuple[float, float]:
    return write.intended or write.sent, write.sent
