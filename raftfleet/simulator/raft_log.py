"""The in-memory Raft log."""

from __future__ import annotations

from typing import TYPE_CHECKING

from .values import MEMBERSHIP, Membership

if TYPE_CHECKING:
    from collections.abc import Sequence

    from .values import Entry, LogId, Snapshot

__all__ = ["Log"]


class Log:
    """A Raft log in memory, which also tracks the membership changes among its entries.

    ``purged`` is the ID of the last entry that was removed by compaction.
    """

    def __init__(self, entries: Sequence[Entry] = ()) -> None:
        self.purged: LogId | None = None
        self.entries: list[Entry] = []
        self.memberships: list[tuple[LogId | None, Membership]] = []
        for entry in entries:
            self.append(entry)

    @property
    def first(self) -> int:
        """The index of the first entry that compaction has not removed."""
        return self.purged.index + 1 if self.purged else 0

    @property
    def next(self) -> int:
        """The index at which the next entry will be appended."""
        return self.first + len(self.entries)

    @property
    def last(self) -> LogId | None:
        """The ID of the last entry, even if compaction has removed it, or None for a new log."""
        return self.entries[-1].id if self.entries else self.purged

    @property
    def membership(self) -> tuple[LogId | None, Membership]:
        """The latest membership entry, committed or not, as (log ID, membership)."""
        return self.memberships[-1] if self.memberships else (None, Membership((), ()))

    def membership_at(self, index: int) -> tuple[LogId | None, Membership]:
        """Return the last membership entry at or before ``index``, as (log ID, membership)."""
        known = [m for m in self.memberships if _index(m[0]) <= index]
        return known[-1] if known else (None, Membership((), ()))

    def at(self, index: int) -> Entry | None:
        """Return the entry at ``index``, or None if it has been compacted or does not exist yet."""
        place = index - self.first
        return self.entries[place] if 0 <= place < len(self.entries) else None

    def position(self, index: int) -> LogId | None:
        """Return the ID of the entry at ``index``, or None if the log does not have that entry.

        Of the compacted entries, only the last one's ID is still available.
        """
        if self.purged and index == self.purged.index:
            return self.purged
        entry = self.at(index)
        return entry.id if entry else None

    def holds(self, position: LogId | None) -> bool:
        """Return whether this log matches the leader's at ``position`` (the prevLogIndex check).

        It matches if it has an entry with that ID. It also matches if ``position`` is None (the
        start of the log) or lies in the compacted part, because compacted entries are committed.
        """
        if position is None or position.index < self.first - 1:
            return True
        return self.position(position.index) == position

    def between(self, start: int, end: int) -> list[Entry]:
        """Return the entries with ``start <= index < end`` that are in the log."""
        low = max(0, start - self.first)
        return self.entries[low : max(low, end - self.first)]

    def needed_from(self, previous: LogId, committed: int) -> int:
        """Return the index from which the leader must resend after a rejected AppendEntries.

        ``previous`` is the request's prevLogIndex and term, which did not match this follower's
        log. If the log is too short, the result is the index after its last entry. Otherwise it is
        the first index of the conflicting term. It is always above the commit index ``committed``.
        """
        index = min(previous.index, self.next)
        wrong = self.at(index)
        while wrong and index > committed + 1 and self._same_term(index - 1, wrong.id):
            index -= 1
        return max(index, committed + 1)

    def _same_term(self, index: int, position: LogId) -> bool:
        entry = self.at(index)
        return entry is not None and entry.id[:2] == position[:2]

    def append(self, entry: Entry) -> None:
        """Append an entry. Raise ValueError unless its index directly follows the last entry's."""
        if entry.id.index != self.next:
            raise ValueError(f"entry {entry.id} does not fit at {self.next}")
        self.entries.append(entry)
        if entry.kind == MEMBERSHIP:
            self.memberships.append((entry.id, entry.data))

    def cut(self, index: int) -> None:
        """Truncate the log, removing the entry at ``index`` and all later entries."""
        del self.entries[max(0, index - self.first) :]
        while self.memberships and _index(self.memberships[-1][0]) >= index:
            self.memberships.pop()

    def purge(self, index: int) -> None:
        """Compact the log by removing all entries up to and including ``index``.

        The current membership stays available even if its entry is removed.
        """
        position = self.position(index)
        if position is None:
            raise ValueError(f"entry {index} is not held and cannot be purged")
        del self.entries[: index + 1 - self.first]
        self.purged = position
        while len(self.memberships) > 1 and _index(self.memberships[1][0]) <= index:
            del self.memberships[0]

    def install(self, snapshot: Snapshot) -> None:
        """Discard the log entries that a received snapshot covers.

        Later entries are kept only if the log contains the snapshot's last entry.
        """
        if self.position(snapshot.last.index) == snapshot.last:
            self.purge(snapshot.last.index)
            return
        self.entries.clear()
        self.purged = snapshot.last
        self.memberships = [(snapshot.membership_at, snapshot.membership)]


def _index(position: LogId | None) -> int:
    return -1 if position is None else position.index
