"""The write-ahead log (WAL) of a Raft group, which survives SIGKILL at any point.

Each record is a length and a CRC-32 (two little-endian u32 values), followed by JSON. A torn record
at the end was never acknowledged, so it is discarded at the next start. The file is rewritten once
log compaction has made most of its records obsolete.
"""

from __future__ import annotations

import json
import os
import struct
import time
import zlib
from typing import TYPE_CHECKING, Protocol

from .raft_log import Log
from .values import NO_VOTE, Entry, Membership, Snapshot, Vote, log_id

if TYPE_CHECKING:
    from collections.abc import Iterator
    from pathlib import Path

    from .values import Json

__all__ = ["Saved", "Storage", "WalFile"]

HEADER = struct.Struct("<II")
MAX_RECORDS_PER_ENTRY = 4
"""The WAL is rewritten when it has more than this many records per live entry."""


class Saved:
    """A Raft group's persistent state, recovered by replaying WAL records in order."""

    def __init__(self) -> None:
        self.vote = NO_VOTE
        self.log = Log()
        self.committed = -1
        self.snapshot: Snapshot | None = None

    @property
    def fresh(self) -> bool:
        """Whether no vote or log entry has ever been saved."""
        return self.vote == NO_VOTE and self.log.last is None

    def feed(self, record: Json) -> None:
        """Replay one WAL record."""
        kind, value = record
        if kind == "entry":
            self.log.append(Entry.decode(value))
        elif kind == "vote":
            self.vote = Vote(*value)
        elif kind == "cut":
            self.log.cut(value)
        elif kind == "committed":
            self.committed = value
        elif kind == "snapshot":
            self.snapshot = Snapshot.decode(value)
        elif kind == "purge":
            self.log.purge(value)
        elif kind == "install":
            self.snapshot = Snapshot.decode(value)
            self.log.install(self.snapshot)
            self.committed = max(self.committed, self.snapshot.last.index)
        elif kind == "base":
            purged, at, membership = value
            self.log.purged = log_id(purged)
            self.log.memberships = [(log_id(at), Membership.decode(membership))]


class Storage(Protocol):
    """The persistent storage of a Raft group. Changes are durable only after `flush` returns."""

    def save_vote(self, vote: Vote) -> None:
        """Record the node's current vote."""

    def append(self, entry: Entry) -> None:
        """Record an entry at the end of the log."""

    def cut(self, index: int) -> None:
        """Record that the entries from ``index`` onwards were truncated."""

    def save_committed(self, index: int) -> None:
        """Record the commit index. The record is not required to survive a power loss."""

    def save_snapshot(self, snapshot: Snapshot) -> None:
        """Record the metadata of a snapshot that this node has built and written to disk."""

    def purge(self, index: int) -> None:
        """Record that log compaction removed the entries up to and including ``index``."""

    def install(self, snapshot: Snapshot) -> None:
        """Record that a snapshot from the leader replaces the log up to the snapshot's last index.

        The snapshot's file must already be on disk.
        """

    def flush(self) -> None:
        """Make all recorded changes durable."""


class WalFile:
    """The write-ahead log file of one Raft group. Its methods raise OSError on disk errors.

    ``synced_every`` simulates the bug ``late-syncs``, in which writes are acknowledged before they
    are durable. It is the minimum number of seconds between two disk syncs.
    """

    def __init__(self, path: Path, synced_every: float = 0.0) -> None:
        self._synced_every = synced_every
        self._synced = float("-inf")
        self._path = path
        self._fd = os.open(path, os.O_RDWR | os.O_CREAT | os.O_CLOEXEC, 0o644)
        self._pending = bytearray()
        self._needs_sync = False
        self._records = 0
        self.saved = Saved()
        end = 0
        for record, end in _records(_read_all(self._fd)):  # noqa: B007 - the last end is needed
            self.saved.feed(record)
            self._records += 1
        os.ftruncate(self._fd, end)
        os.lseek(self._fd, end, os.SEEK_SET)
        _sync_directory(path)

    def save_vote(self, vote: Vote) -> None:
        """Record the node's current vote."""
        self.saved.vote = vote
        self._write("vote", vote)

    def append(self, entry: Entry) -> None:
        """Record an entry at the end of the log."""
        self._write("entry", entry.encode())

    def cut(self, index: int) -> None:
        """Record that the entries from ``index`` onwards were truncated."""
        self._write("cut", index)

    def save_committed(self, index: int) -> None:
        """Record the commit index. It is not synced to disk, so a power loss can discard it."""
        self.saved.committed = index
        self._write("committed", index, durable=False)

    def save_snapshot(self, snapshot: Snapshot) -> None:
        """Record the metadata of a snapshot that this node has built and written to disk."""
        self.saved.snapshot = snapshot
        self._write("snapshot", snapshot.encode())

    def purge(self, index: int) -> None:
        """Record that log compaction removed the entries up to and including ``index``.

        The file is then rewritten if most of its records are obsolete.
        """
        self._write("purge", index)
        if self._records > MAX_RECORDS_PER_ENTRY * (
            len(self.saved.log.entries) + MAX_RECORDS_PER_ENTRY
        ):
            self._rewrite()

    def install(self, snapshot: Snapshot) -> None:
        """Record that a snapshot from the leader replaces the log up to the snapshot's last index.

        The snapshot's file must already be on disk.
        """
        self.saved.snapshot = snapshot
        self.saved.committed = snapshot.last.index
        self._write("install", snapshot.encode())

    def flush(self) -> None:
        """Write the pending records to disk. A change of only the commit index is not synced."""
        while self._pending:
            del self._pending[: os.write(self._fd, self._pending)]
        if self._needs_sync and time.monotonic() - self._synced >= self._synced_every:
            os.fdatasync(self._fd)
            self._needs_sync = False
            self._synced = time.monotonic()

    def close(self) -> None:
        """Flush the pending records and close the file."""
        self.flush()
        os.close(self._fd)

    def _write(self, kind: str, value: Json, *, durable: bool = True) -> None:
        self._pending += _record(kind, value)
        self._records += 1
        self._needs_sync = self._needs_sync or durable

    def _rewrite(self) -> None:
        """Atomically replace the file with a copy that omits obsolete records."""
        saved, log = self.saved, self.saved.log
        records: list[tuple[str, Json]] = [("vote", saved.vote)]
        if saved.snapshot:
            records.append(("snapshot", saved.snapshot.encode()))
        at, membership = log.memberships[0]
        if at is None or at.index < log.first:
            records.append(("base", [log.purged, at, membership.encode()]))
        records += (("entry", entry.encode()) for entry in log.entries)
        records.append(("committed", saved.committed))
        fresh = self._path.with_suffix(".new")
        fd = os.open(fresh, os.O_RDWR | os.O_CREAT | os.O_TRUNC | os.O_CLOEXEC, 0o644)
        self._pending = bytearray(b"".join(_record(*record) for record in records))
        os.close(self._fd)
        self._fd, self._records, self._needs_sync = fd, len(records), True
        self.flush()
        fresh.replace(self._path)
        _sync_directory(self._path)


def _record(kind: str, value: Json) -> bytes:
    payload = json.dumps([kind, value], separators=(",", ":")).encode()
    return HEADER.pack(len(payload), zlib.crc32(payload)) + payload


def _read_all(fd: int) -> bytes:
    return os.pread(fd, os.fstat(fd).st_size, 0)


def _records(data: bytes) -> Iterator[tuple[Json, int]]:
    """Yield each valid record with its end offset, stopping at the first torn record."""
    offset = 0
    while offset + HEADER.size <= len(data):
        length, checksum = HEADER.unpack_from(data, offset)
        end = offset + HEADER.size + length
        payload = data[offset + HEADER.size : end]
        if length == 0 or len(payload) < length or zlib.crc32(payload) != checksum:
            return
        yield json.loads(payload), end
        offset = end


def _sync_directory(path: Path) -> None:
    directory = os.open(path.parent, os.O_RDONLY)
    try:
        os.fsync(directory)
    finally:
        os.close(directory)
