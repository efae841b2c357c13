"""The journal events about the application's own clients. They hold no query and no data."""

from typing import ClassVar, NamedTuple

import msgspec

from raftfleet.domain.values import Interval
from raftfleet.journal.events import Event
from raftfleet.journal.feature_events import Notice

__all__ = [
    "ClientsFollowed",
    "ClientsFound",
    "RejectionsChecked",
    "WriteCounters",
    "WritesAwaited",
    "WritesCounted",
]

_NAMED = 3


class Client(msgspec.Struct, frozen=True, omit_defaults=True):
    """One address that used the cluster before the fault. Several applications can share it.

    Attributes:
        name: Its host's inventory name, if it has one.
        nodes: The nodes to which it was connected, or that responded to it.
        connects: The new connections that it opened per second, at most.
        proxy: The proxy on a node's host to which it was connected, such as "HAProxy", or "".
        logins: For each node, the logins of its sessions, if the product lists them.
        pause: The longest time between two responses, or None if it was idle.
        shared: Whether raftfleet's clients or a Sentinel use the same address, which hides outages.
        accepted: The reason for which the user accepts that it does not survive a failover.
    """

    address: str
    nodes: tuple[str, ...]
    name: str = ""
    connections: int = 0
    requests: int = 0
    connects: float = 0.0
    proxy: str = ""
    logins: dict[str, tuple[str, ...]] = msgspec.field(default_factory=dict)
    pause: float | None = None
    shared: bool = False
    accepted: str = ""

    @property
    def label(self) -> str:
        """Its inventory name, or else its address."""
        return self.name or self.address

    @property
    def login_names(self) -> list[str]:
        """The logins that it used on any node."""
        return sorted({login for logins in self.logins.values() for login in logins})

    @property
    def description(self) -> str:
        """Its label, logins and nodes, such as "app1 as shop on n1"."""
        logins = ", ".join(self.login_names[:_NAMED])
        path = f" on {', '.join(self.nodes)}" if self.nodes else f" through {self.proxy}"
        return f"{self.label}{f' as {logins}' * bool(logins)}{path}"


class ClientsFound(Notice, frozen=True, kw_only=True, tag="clients.found"):
    """The clients that used the cluster before the fault, the busiest first.

    Attributes:
        leader: The leader, if it is the only node that accepts writes.
        unknown: For each node whose connections cannot be seen, the reason.
        detects_rejections: Whether the product reports the requests that it rejects.
        disabled: Whether `raft_clients` switches the feature off.
    """

    clients: tuple[Client, ...] = ()
    leader: str = ""
    unknown: dict[str, str] = msgspec.field(default_factory=dict)
    detects_rejections: bool = False
    disabled: bool = False

    @property
    def is_accepted(self) -> bool:
        """Whether clients were active, and the user has accepted all of them."""
        return {bool(client.accepted) for client in self.clients if client.pause} == {True}

    @property
    def text(self) -> str:
        """A sentence that names the busiest clients, or "" if there are none."""
        count, named = len(self.clients), self.clients[:_NAMED]
        if not count:
            return ""
        others = f"; and {count - len(named)} more" * (count > len(named))
        subject = "1 other client uses" if count == 1 else f"{count} other clients use"
        return f"{subject} the cluster: {'; '.join(c.description for c in named)}{others}"

    @property
    def unknown_text(self) -> str:
        """A sentence about the nodes whose connections cannot be seen, or "" if there are none."""
        if not self.unknown:
            return ""
        (first, reason), nodes = next(iter(self.unknown.items())), ", ".join(self.unknown)
        return f"the clients of {nodes} are unknown ({first}: {reason})"


class Span(NamedTuple):
    """A period in which a node kept responding to a client.

    The first response was sent between ``since`` and ``first``, and the last one at ``last``.
    """

    since: float
    first: float
    last: float


class ClientsFollowed(Event, frozen=True, kw_only=True, tag="clients.followed"):
    """When the nodes responded to the clients of `ClientsFound`, until ``t``.

    Attributes:
        spans: The latest period of responses, by the client's address and by node or proxy.
        missed: For each client, the nodes without which it was awaited in vain.
        connects: For each client, its new connections per second after the cluster had recovered.
        gaps, late: The unobserved periods and the late clients, which only release 1.6 recorded.
    """

    spans: dict[str, dict[str, tuple[Span, ...]]] = msgspec.field(default_factory=dict)
    missed: dict[str, tuple[str, ...]] = msgspec.field(default_factory=dict)
    connects: dict[str, float] = msgspec.field(default_factory=dict)
    gaps: dict[str, tuple[tuple[float, float], ...]] = msgspec.field(default_factory=dict)
    late: int = 0


class Rejection(msgspec.Struct, frozen=True, omit_defaults=True):
    """The requests that one node rejected with one error, after raftfleet's clients had stopped.

    Attributes:
        kind: ``read_only`` or ``access``.
        readings: The number of readings in which ``count`` had grown.
        last: The time of the last such reading.
        address: The client's address, if the product reports it.
        is_new: Whether the counter is known not to have grown before the fault.
    """

    node: str
    kind: str
    text: str
    count: int
    readings: int
    last: float
    address: str = ""
    login: str = ""
    is_new: bool = False


class RejectionsChecked(Event, frozen=True, kw_only=True, tag="clients.rejections"):
    """The nodes' rejections were counted from ``since`` to ``t``, after the cluster had recovered.

    Attributes:
        leader: The leader at that time, if it is the only node that accepts writes.
        timeout: The seconds after ``since`` by which clients have to have recovered.
        requests: The requests in that period, by the client's address and by node.
        followers: The running nodes other than ``leader``.
        suspects: For each node, the clients whose latest command was ever of a rejected kind.
        harmless: For each node, the clients whose latest command was known, and never of that kind.
        unknown: For each node whose rejections could not be read, the reason.
        move_back: How to make the former leader the leader again, if that is possible.
    """

    since: float
    timeout: float
    leader: str = ""
    rejections: tuple[Rejection, ...] = ()
    requests: dict[str, dict[str, int]] = msgspec.field(default_factory=dict)
    followers: tuple[str, ...] = ()
    suspects: dict[str, tuple[str, ...]] = msgspec.field(default_factory=dict)
    harmless: dict[str, tuple[str, ...]] = msgspec.field(default_factory=dict)
    unknown: dict[str, str] = msgspec.field(default_factory=dict)
    move_back: str = ""


class WritesCounted(Event, frozen=True, kw_only=True, tag="clients.writes"):
    """A node's counters of accepted writes were read during ``before``, and again during ``after``.

    Attributes:
        counts: The increase for each object that had one.
        gained: The objects with a counter that only the later reading had, as after an election.
        lost: The objects with a counter that only the earlier reading had. One that was reset is
            both lost and gained.
        is_deposed: Whether another node had been elected, so that these writes will be discarded.
    """

    high_volume: ClassVar[bool] = True

    node: str
    before: Interval
    after: Interval
    counts: dict[str, int] = msgspec.field(default_factory=dict)
    gained: tuple[str, ...] = ()
    lost: tuple[str, ...] = ()
    is_deposed: bool = False


class WriteCounters(Event, frozen=True, kw_only=True, tag="clients.counters"):
    """The readings until ``t`` show the application's usual writes. raftfleet's own begin later.

    ``unknown`` is the reason if writes cannot be counted. ``own`` has the counters that include
    raftfleet's writes, each with the least and the most that one write adds.
    """

    own: dict[str, tuple[int, int]] = msgspec.field(default_factory=dict)
    unknown: str = ""


class WritesAwaited(Event, frozen=True, kw_only=True, tag="clients.awaited"):
    """The application's writes were awaited from ``since`` to ``t``, after raftfleet's had stopped.

    Attributes:
        missed: For each node, the objects that had no writes although it was kept unavailable.
        unread: For each running node whose counters could not be read at the end, the reason.
    """

    since: float
    missed: dict[str, tuple[str, ...]] = msgspec.field(default_factory=dict)
    unread: dict[str, str] = msgspec.field(default_factory=dict)
