"""Immutable, ordered Raft values: log IDs, votes, memberships, entries and snapshots.

Their string forms, such as ``T1-N2-33`` and ``T1-N2:committed``, match openraft's logs.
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
        """Return the value in the JSON format of the status API."""
        leader = {"term": self.term, "node_id": self.node}
        return {"leader_id": leader, "index": self.index}


class Vote(NamedTuple):
    """The candidate or leader that a node supports in a term, as in openraft.

    Votes are ordered, and a node replaces its vote only with a greater one. ``committed`` means
    that a quorum granted the vote, so ``node`` is or was the leader of ``term``. Among candidates
    of one term the higher node ID is greater, which avoids split votes.
    """

    term: int
    committed: bool
    node: int

    def __str__(self) -> str:
        return f"T{self.term}-N{self.node}:{'committed' if self.committed else 'uncommitted'}"

    def status(self) -> Json:
        """Return the value in the JSON format of the status API."""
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
        """The IDs of all nodes in any voter set."""
        return frozenset(node for config in self.configs for node in config)

    @property
    def addresses(self) -> dict[int, str]:
        """The gRPC address of each member, by node ID."""
        return dict(self.nodes)

    def quorum(self, granted: frozenset[int] | set[int]) -> bool:
        """Return whether the given nodes form a majority of every voter set."""
        return bool(self.configs) and all(
            2 * len(granted.intersection(config)) > len(config) for config in self.configs
        )

    def status(self) -> Json:
        """Return the value in the JSON format of the status API."""
        return {
            "configs": [list(config) for config in self.configs],
            "nodes": {str(n): {"node_id": n, "rpc_addr": addr} for n, addr in self.nodes},
        }

    def encode(self) -> Json:
        """Encode the value for the write-ahead log and RPCs."""
        return [self.configs, self.nodes]

    @classmethod
    def decode(cls, data: Json) -> Membership:
        """Decode a value from the output of `encode`."""
        configs, nodes = data
        return cls(tuple(tuple(c) for c in configs), tuple((n, addr) for n, addr in nodes))


class Entry(NamedTuple):
    """A Raft log entry. ``data`` is a `Membership`, a JSON command or None."""

    id: LogId
    kind: str
    data: Any = None

    def encode(self) -> Json:
        """Encode the value for the write-ahead log and RPCs."""
        data = self.data.encode() if self.kind == MEMBERSHIP else self.data
        return [self.id, self.kind, data]

    @classmethod
    def decode(cls, data: Json) -> Entry:
        """Decode a value from the output of `encode`."""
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
        """Encode the value for the write-ahead log and RPCs."""
        return [self.name, self.last, self.membership_at, self.membership.encode()]

    @classmethod
    def decode(cls, data: Json) -> Snapshot:
        """Decode a value from the output of `encode`."""
        name, last, at, membership = data
        return cls(name, LogId(*last), log_id(at), Membership.decode(membership))


def log_id(data: Json) -> LogId | None:
    """Decode an optional log ID from an RPC or a write-ahead log record."""
    return None if data is None else LogId(*data)
