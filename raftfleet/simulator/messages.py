"""The Raft RPC messages and their JSON encoding."""

from __future__ import annotations

from typing import NamedTuple

from .values import Entry, Json, LogId, Snapshot, Vote, log_id

__all__ = ["AppendReply", "AppendRequest", "SnapshotRequest", "VoteReply", "VoteRequest"]


class VoteRequest(NamedTuple):
    """A RequestVote request. ``last`` is the ID of the candidate's last log entry."""

    vote: Vote
    last: LogId | None

    def encode(self) -> Json:
        """Encode the message as JSON-compatible values."""
        return [self.vote, self.last]

    @classmethod
    def decode(cls, data: Json) -> VoteRequest:
        """Decode a message from the output of `encode`."""
        return cls(Vote(*data[0]), log_id(data[1]))


class VoteReply(NamedTuple):
    """The reply to a RequestVote request.

    ``granted`` is whether the candidate receives the vote. ``last`` is the ID of the voter's last
    log entry. ``vote`` is the voter's current term and the node that it supports in that term.

    A candidate must count only ``granted``, because ``vote`` can name the candidate even in a
    refusal. This happens if the voter is a deposed leader. It adopted ``vote`` from a follower's
    reply when it stepped down, and did not check the candidate's log at that time.
    """

    granted: bool
    vote: Vote
    last: LogId | None

    def encode(self) -> Json:
        """Encode the message as JSON-compatible values."""
        return [self.granted, self.vote, self.last]

    @classmethod
    def decode(cls, data: Json) -> VoteReply:
        """Decode a message from the output of `encode`."""
        granted, vote, last = data
        return cls(granted, Vote(*vote), log_id(last))


class AppendRequest(NamedTuple):
    """An AppendEntries request with the entries after ``previous``. A heartbeat has no entries.

    ``committed`` is the leader's commit index, or -1 if nothing is committed.
    """

    vote: Vote
    previous: LogId | None
    entries: list[Entry]
    committed: int

    @property
    def end(self) -> int:
        """The index up to which the follower matches the leader after accepting this request."""
        if self.entries:
            return self.entries[-1].id.index
        return self.previous.index if self.previous else -1

    def encode(self) -> Json:
        """Encode the message as JSON-compatible values."""
        return [self.vote, self.previous, [e.encode() for e in self.entries], self.committed]

    @classmethod
    def decode(cls, data: Json) -> AppendRequest:
        """Decode a message from the output of `encode`."""
        vote, previous, entries, committed = data
        decoded = [Entry.decode(entry) for entry in entries]
        return cls(Vote(*vote), log_id(previous), decoded, committed)


class SnapshotRequest(NamedTuple):
    """The metadata of an InstallSnapshot request, for a follower that needs compacted log entries.

    The snapshot's data is not part of this object, because the Raft algorithm does not need it.
    """

    vote: Vote
    snapshot: Snapshot

    @property
    def end(self) -> int:
        """The index of the last entry in the snapshot."""
        return self.snapshot.last.index

    @property
    def committed(self) -> int:
        """The follower's commit index after it has installed the snapshot."""
        return self.end

    def encode(self) -> Json:
        """Encode the message as JSON-compatible values."""
        return [self.vote, self.snapshot.encode()]

    @classmethod
    def decode(cls, data: Json) -> SnapshotRequest:
        """Decode a message from the output of `encode`."""
        vote, snapshot = data
        return cls(Vote(*vote), Snapshot.decode(snapshot))


class AppendReply(NamedTuple):
    """The reply to an AppendEntries or InstallSnapshot request. Both fields are None on success.

    If the sender is an outdated leader, ``higher`` holds the follower's newer term and vote. If the
    logs do not match, ``conflict`` is the index from which the leader must resend.
    """

    higher: Vote | None = None
    conflict: int | None = None

    def encode(self) -> Json:
        """Encode the message as JSON-compatible values."""
        return [self.higher, self.conflict]

    @classmethod
    def decode(cls, data: Json) -> AppendReply:
        """Decode a message from the output of `encode`."""
        higher, conflict = data
        return cls(Vote(*higher) if higher is not None else None, conflict)
