"""Value types used in events and by all packages, such as `Interval`, `GroupStatus` and `Timing`.

Nodes are identified by their inventory names. The product's own node IDs are mapped to these names
as soon as they are observed. An ID that is not in the inventory appears as, for example, ``#9``.
"""

from __future__ import annotations

import enum
from typing import TYPE_CHECKING, Self

import msgspec

if TYPE_CHECKING:
    from collections.abc import Sequence

__all__ = [
    "IMPRECISE",
    "Chooser",
    "GroupStatus",
    "Incarnation",
    "Interval",
    "MayLose",
    "MemberState",
    "MissingKeys",
    "NodeIdentity",
    "Port",
    "Role",
    "Timing",
    "VoteOrder",
    "Votes",
    "WriteRequest",
    "majority",
    "reaction_of",
]

IMPRECISE = 1.0
"""An interval that is wider than this many seconds is not reported as its midpoint."""


class Interval(msgspec.Struct, frozen=True, array_like=True):
    """A time or duration in seconds that is known to lie between ``lo`` and ``hi``, inclusive.

    ``hi`` is infinite if the event had not happened when the observation ended (a censored value).
    """

    lo: float
    hi: float

    @property
    def width(self) -> float:
        """The length of the interval, which is the uncertainty of the value."""
        return self.hi - self.lo

    @property
    def imprecise(self) -> bool:
        """Whether the interval is too wide to be reported as a single value instead of a range."""
        return self.width > IMPRECISE

    @property
    def middle(self) -> float:
        """The midpoint. Use it only for sorting and drawing, not as a measurement."""
        return (self.lo + self.hi) / 2

    def minus(self, earlier: Interval) -> Interval:
        """Return the shortest and longest possible time from ``earlier`` to this interval, at least 0."""
        return Interval(max(0.0, self.lo - earlier.hi), max(0.0, self.hi - earlier.lo))

    def overlaps(self, other: Interval) -> bool:
        """Return whether the two intervals have a point in common."""
        return self.lo <= other.hi and other.lo <= self.hi

    def __contains__(self, value: float) -> bool:
        return self.lo <= value <= self.hi


class Role(enum.StrEnum):
    """The role that a node reports for itself in a Raft group.

    In a leaderless system, a `peer` accepts writes and a `waiting` node currently does not.
    """

    LEADER = "leader"
    FOLLOWER = "follower"
    CANDIDATE = "candidate"
    LEARNER = "learner"
    STOPPED = "stopped"
    PEER = "peer"
    WAITING = "waiting"


class MemberState(enum.StrEnum):
    """A node's membership in the cluster. A learner receives the log but does not vote."""

    VOTER = "voter"
    LEARNER = "learner"
    ABSENT = "absent"


class VoteOrder(enum.StrEnum):
    """How a Raft implementation decides which of two leaders is the newer.

    With `TERM`, as in the Raft paper, each term has at most one leader. With `TERM_AND_NODE`, a
    node can legitimately replace a leader with a lower node ID within the same term.
    """

    TERM = "term"
    TERM_AND_NODE = "term-and-node"


class Chooser(enum.StrEnum):
    """Who elects the leader of the cluster under test.

    This is either the nodes themselves, an external configuration store (`store`), or Sentinels
    (`watchers`).
    """

    NODES = "nodes"
    STORE = "store"
    WATCHERS = "watchers"


class Votes(msgspec.Struct, frozen=True, omit_defaults=True):
    """A cluster's rules for electing a leader and acknowledging a write.

    Attributes:
        chosen_by: The component that elects the leader.
        replicas: How many replicas besides the leader must acknowledge a write. None means a
            majority of all nodes, including the leader.
        max_lag: A node that is further than this behind the leader cannot be elected.
        hosts: The addresses of the Sentinels, if they do not run on the nodes' hosts.
        stopped_leave: Whether a node that is stopped gracefully leaves the voters, so that the
            quorum becomes a majority of the remaining nodes.
    """

    chosen_by: Chooser = Chooser.NODES
    replicas: int | None = None
    max_lag: int | None = None
    hosts: tuple[str, ...] = ()
    stopped_leave: bool = False
    failsafe: bool | None = None
    """Whether the leader keeps accepting writes without the DCS while it reaches all other nodes.
    None if the setting was not read."""

    @property
    def elsewhere(self) -> bool:
        """Whether an external configuration store or Sentinels elect the leader, not the nodes.

        A single running node is then enough to have a leader.
        """
        return self.chosen_by is not Chooser.NODES

    def may_keep(self, fault: str) -> bool:
        """Return whether a leader is allowed to stay leader during this kind of network partition.

        That can be the case if the leader is chosen externally. A leader lock in a configuration
        store moves only when another node requests it, and Sentinels on other hosts may still reach
        the leader.
        """
        return self.chosen_by is Chooser.STORE or (bool(self.hosts) and fault != "lose-store")

    def to_lead(self, size: int) -> int:
        """Return how many of ``size`` nodes must be available to elect a leader."""
        return 1 if self.elsewhere else majority(size)

    def to_write(self, size: int) -> int:
        """Return how many of ``size`` nodes, including the leader, must acknowledge a write."""
        return majority(size) if self.replicas is None else 1 + self.replicas

    def to_go_on(self, size: int) -> int:
        """Return how many of ``size`` nodes must be available to both elect a leader and write."""
        return max(self.to_lead(size), self.to_write(size))


class GroupStatus(msgspec.Struct, frozen=True, omit_defaults=True, gc=False):
    """The status that one node reports for one Raft group. Unreported fields are None."""

    term: int | None = None
    role: Role | None = None
    leader: str | None = None
    last_log: int | None = None
    last_applied: int | None = None
    voters: tuple[tuple[str, ...], ...] | None = None
    """The sets of voters, each sorted by name. There are two during a joint consensus."""
    learners: tuple[str, ...] | None = None
    quorum_ack_age: float | None = None
    """Seconds since a quorum last acknowledged this leader."""
    alarms: tuple[str, ...] = ()
    """The alarms that the node reports, in the product's own wording."""
    history: str | None = None
    """The ID of the replication history that the indexes belong to, if a new one resets them."""
    sees: tuple[str, ...] | None = None
    """The nodes that this node considers candidates for a failover."""
    no_failover: str | None = None
    """The reason why automatic failover is disabled, if it is."""
    cannot_lead: str | None = None
    """The reason why this node cannot be elected, if it cannot."""


class Incarnation(msgspec.Struct, frozen=True):
    """Identifies one run of a node's process by PID and start time. Each restart changes it.

    ``start_time`` is field 22 of /proc/PID/stat (clock ticks since boot), which distinguishes
    processes with the same PID. ``counter`` numbers the processes that raftfleet started, from 1.
    """

    pid: int
    start_time: int
    counter: int


class MissingKeys(msgspec.Struct, frozen=True, omit_defaults=True):
    """A summary of missing or unexpected keys: their number and a few examples."""

    count: int = 0
    examples: tuple[str, ...] = ()

    @classmethod
    def of(cls, keys: Sequence[str]) -> Self:
        """Summarise a list of keys, with the first five as examples."""
        return cls(len(keys), tuple(keys[:5]))


class MayLose(msgspec.Struct, frozen=True, omit_defaults=True):
    """Which acknowledged writes a product's configuration allows it to lose.

    ``why`` is an explanation for reports.

    For a failover, only writes acknowledged within ``seconds`` before or after the old leader's
    failure may be lost. If ``seconds`` is None, the new leader's replication lag limits the loss of
    earlier writes.

    For a power failure (`ClusterDescribed.may_forget`), ``seconds`` is the maximum age of a lost
    write.
    """

    why: str
    seconds: float | None = None


class WriteRequest(msgspec.Struct, frozen=True, omit_defaults=True):
    """One request of a write that needed several, for example because of a redirect to the leader."""

    via: str
    sent: float
    answered: float
    outcome: str
    reason: str = ""


class Port(msgspec.Struct, frozen=True):
    """A port that a running node listens on. ``name`` is the product's name for it.

    ``beside`` is true if a companion process on the node's host, such as a Sentinel, owns the port.
    """

    name: str
    number: int
    protocol: str = "tcp"
    beside: bool = False


class NodeIdentity(msgspec.Struct, frozen=True):
    """The names and addresses of a node.

    ``name`` is its inventory name, ``id`` the product's own node ID, and ``address`` the address of
    its ports. ``machine`` is its SSH address and port, which is equal for nodes on the same host.
    """

    name: str
    id: str
    address: str
    machine: str


_FIRST_RETRANSMISSION = 0.3
"""An upper bound on Linux's first TCP retransmission timeout: 0.2 s plus a few round trips."""


class Timing(msgspec.Struct, frozen=True, tag_field="model"):
    """A product's election settings in seconds, from which the expected failover time is derived."""

    implementation: str
    """The Raft library or failover mechanism, as named by the models in `systems/`.

    The same heartbeat and election timeout give different failover times in different libraries.
    """
    heartbeat: float
    election_min: float
    election_max: float
    leader_lease: float = 0.0
    tick: float = 0.0
    longer_log: float | None = None
    """The extra delay before a node campaigns if it has seen a longer log than its own.

    It is 0 if the library has no such rule. It is None in older journals, whose library had the
    rule.
    """
    hands_over: bool = False
    """Whether a leader transfers its leadership before a graceful shutdown."""
    steps_down: float | None = None
    """How long a leader that receives no responses can remain leader. None means indefinitely."""
    silence_min: float = 0.0
    """The minimum extra time that followers need to detect a silent leader.

    It is relative to a leader whose process exited, which followers can detect by closed
    connections.
    """
    silence_max: float = 0.0
    """The maximum extra time that followers need to detect a silent leader."""
    again: float | None = None
    """The duration of each additional election round. None means one more election timeout."""
    shares_terms: bool = False
    """Whether other clusters' elections also raise the term, so it does not count election rounds."""
    store_within: float | None = None
    """The time that the prediction allows the DCS to elect a new leader of its own.

    If the DCS takes longer, the failover may take longer by the same amount. None if no DCS is
    involved.
    """

    def elections(self, terms: int) -> int:
        """Return the number of election rounds implied by a term increase of ``terms``."""
        return 1 if self.shares_terms else max(1, terms)

    def predict(
        self,
        elections: int = 1,
        *,
        survivors_behind: bool = False,
        asked_to_stop: bool = False,
        still_heard: bool = False,
        silent: bool = False,
    ) -> Interval:
        """Return the range of failover times that these election settings predict, in seconds.

        A failover lasts from the leader's exit to its successor's election.

        The last heartbeat can precede the exit, and timeouts are evaluated only at ticks. The range
        is therefore widened by 1.5 heartbeats, or at the upper end by one tick if that is longer.

        Args:
            elections: The number of election rounds. Each split vote adds one.
            survivors_behind: A surviving node has a shorter log, so ``longer_log`` applies.
            asked_to_stop: The leader was stopped gracefully, and may hand over before it exits.
            still_heard: The leader has an inbound partition, so its heartbeats delay the election.
            silent: The leader was paused or partitioned, so its connections stayed open.
        """
        slack = 1.5 * self.heartbeat
        lo = self.leader_lease + self.election_min - slack
        hi = self.leader_lease + self.election_max + max(slack, self.tick)
        split_votes = max(0, elections - 1)
        again = self.election_max + max(slack, self.tick) if self.again is None else self.again
        hi += split_votes * again
        if survivors_behind:
            hi += 2 * self.election_max if self.longer_log is None else self.longer_log
        if still_heard:
            hi += self._inbound_partition_delay()
        if silent:
            lo, hi = lo + self.silence_min, hi + self.silence_max
        return Interval(0.0 if asked_to_stop and self.hands_over else max(0.0, lo), hi)

    def _inbound_partition_delay(self) -> float:
        """Return how many seconds a leader that can send but not receive can delay an election.

        Without TCP acknowledgements, its heartbeats go out only with retransmissions. The interval
        between retransmissions doubles until it exceeds the followers' election timeout.
        """
        heard, gap = 0.0, _FIRST_RETRANSMISSION
        while gap <= self.leader_lease + self.silence_max + self.election_max:
            heard, gap = heard + gap, 2 * gap
        return heard if self.steps_down is None else min(heard, self.steps_down)

    @property
    def reaction(self) -> float:
        """The longest time, in seconds, that the cluster should need to replace an unresponsive leader."""
        return self.predict(silent=True).hi


_UNKNOWN_REACTION = 45.0
"""The reaction time to assume if the timing is unknown. The slowest known product needs 41 s."""


def reaction_of(timing: Timing | None) -> float:
    """Return the longest time that replacing an unresponsive leader should take, in seconds.

    If the election settings are unknown, return a default that suits the slowest known product.
    """
    return timing.reaction if timing else _UNKNOWN_REACTION


def majority(size: int) -> int:
    """Return the size of a majority of ``size`` voters."""
    return size // 2 + 1
