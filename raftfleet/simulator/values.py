"""Immutable Raft values: log IDs, votes, memberships, entries and snapshots.

Log IDs and votes print as in the real broker's logs. For example, ``T1-N2-33`` is the entry at
index 33, proposed by node 2 in term 1.
"""

from __future__ import annotations

from typing import Any, NamedTuple

__all__ = [
    "BLANK",
    "COMMAND",
    "MEMBERSHIP",
    "NO_VOTE",
    "Entry",
    "Json",
    "LogId",
    "Membership",
    "Snapshot",
    "Vote",
    "log_id",
]

Json = Any
"""Any JSON-serialisable value."""

BLANK = "blank"
MEMBERSHIP = "membership"
COMMAND = "command"


class LogId(NamedTuple):
    """The ID of a log entry: the term, the leader that proposed it, and the index."""

    term: int
    node: int
    index: int  # type: ignore[assignment]  # shadows tuple.index, which is not needed

    def __str__(self) -> str:
        return f"T{self.term}-N{self.node}-{self.index}"

    def status(self) -> Json:
        """Return the log ID as JSON values, for the response to the `ClusterStatus` RPC."""
        leader = {"term": self.term, "node_id": self.node}
        return {"leader_id": leader, "index": self.index}


class Vote(NamedTuple):
    """A term, together with the candidate or leader that a node supports in that term.

    ``committed`` means that a quorum has elected ``node`` as the leader of ``term``. Votes compare
    by term, then by ``committed``, then by node ID. A node replaces its vote only with a greater
    vote. Of two candidates in one term, the lower node ID therefore yields, which avoids split
    votes.
    """

    term: int
    committed: bool
    node: int

    def __str__(self) -> str:
        return f"T{self.term}-N{self.node}:{'committed' if self.committed else 'uncommitted'}"

    def status(self) -> Json:
        """Return the vote as JSON values, for the response to the `ClusterStatus` RPC."""
        leader = {"term": self.term, "node_id": self.node}
        return {"leader_id": leader, "committed": self.committed}


NO_VOTE = Vote(0, False, 0)  # noqa: FBT003 - a plain tuple value


class Membership(NamedTuple):
    """A Raft configuration: voter sets (two during joint consensus) and all member addresses."""

    configs: tuple[tuple[int, ...], ...]
    nodes: tuple[tuple[int, str], ...]

    @classmethod
    def of(cls, voters: tuple[tuple[int, ...], ...], nodes: dict[int, str]) -> Membership:
        """Create a membership with its voters and addresses sorted."""
        configs = tuple(tuple(sorted(config)) for config in voters)
        return cls(configs, tuple(sorted(nodes.items())))

    @property
    def voters(self) -> frozenset[int]:
        """The IDs of all voters. During joint consensus, these are the old and new voters."""
        return frozenset(node for config in self.configs for node in config)

    @property
    def addresses(self) -> dict[int, str]:
        """The gRPC address of each member, by node ID."""
        return dict(self.nodes)

    def quorum(self, granted: frozenset[int] | set[int]) -> bool:
        """Return whether the nodes in ``granted`` are a majority of the voters.

        During joint consensus, they must be a majority of both the old and the new voters.
        """
        return bool(self.configs) and all(
            2 * len(granted.intersection(config)) > len(config) for config in self.configs
        )

    def status(self) -> Json:
        """Return the membership as JSON values, for the response to the `ClusterStatus` RPC."""
        return {
            "configs": [list(config) for config in self.configs],
            "nodes": {str(n): {"node_id": n, "rpc_addr": addr} for n, addr in self.nodes},
        }

    def encode(self) -> Json:
        """Encode the membership as JSON values, for the write-ahead log and RPCs."""
        return [self.configs, self.nodes]

    @classmethod
    def decode(cls, data: Json) -> Membership:
        """Decode a membership from a write-ahead log record or an RPC."""
        configs, nodes = data
        return cls(tuple(tuple(c) for c in configs), tuple((n, addr) for n, addr in nodes))


class Entry(NamedTuple):
    """A Raft log entry. ``data`` is a `Membership`, a JSON command or None."""

    id: LogId
    kind: str
    data: Any = None

    def encode(self) -> Json:
        """Encode the log entry as JSON values, for the write-ahead log and RPCs."""
        data = self.data.encode() if self.kind == MEMBERSHIP else self.data
        return [self.id, self.kind, data]

    @classmethod
    def decode(cls, data: Json) -> Entry:
        """Decode a log entry from a write-ahead log record or an RPC."""
        position, kind, value = data
        if kind == MEMBERSHIP:
            value = Membership.decode(value)
        return cls(LogId(*position), kind, value)


class Snapshot(NamedTuple):
    """A snapshot's metadata: its name, its last log ID and the membership at that point."""

    name: str
    last: LogId
    membership_at: LogId | None
    membership: Membership

    def encode(self) -> Json:
        """Encode the snapshot's metadata as JSON values, for the write-ahead log and RPCs."""
        return [self.name, self.last, self.membership_at, self.membership.encode()]

    @classmethod
    def decode(cls, data: Json) -> Snapshot:
        """Decode a snapshot's metadata from a write-ahead log record or an RPC."""
        name, last, at, membership = data
        return cls(name, LogId(*last), log_id(at), Membership.decode(membership))


def log_id(data: Json) -> LogId | None:
    """Decode an optional log ID from an RPC or a write-ahead log record."""
    return None if data is None else LogId(*data)
