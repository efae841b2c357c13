"""Value types used in events and by all packages, such as `Interval`, `GroupStatus` and `Timing`.

Nodes are identified by their inventory names. The product's own node IDs are mapped to these names
as soon as they are observed. An ID that is not in the inventory appears as, for example, ``#9``.
"""

import enum
from collections.abc import Sequence
from typing import Self

import msgspec

__all__ = [
    "IMPRECISE",
    "REBOOT",
    "Chooser",
    "ExpectedExit",
    "GroupStatus",
    "Incarnation",
    "Interval",
    "MayLose",
    "MemberState",
    "MissingKeys",
    "NodeIdentity",
    "NodeReturn",
    "Port",
    "RetentionLimit",
    "Role",
    "Timing",
    "VoteOrder",
    "Votes",
    "WriteRequest",
    "describe_group",
    "majority",
    "reaction_of",
]

IMPRECISE = 1.0
"""A measurement is shown as a range, not as one number, if it is wider than this many seconds."""


class Interval(msgspec.Struct, frozen=True, array_like=True):
    """A time or duration in seconds that is known to lie between ``lo`` and ``hi``, inclusive.

    ``hi`` is infinite if the event had not happened when the observation ended (a censored value).
    ``lo`` never exceeds ``hi``. Bounds that contradict each other give the interval between them.
    """

    lo: float
    hi: float

    def __post_init__(self) -> None:
        # An exception would cost a run its verdict, for as little as a rounding error.
        if (lo := self.lo) > self.hi:
            msgspec.structs.force_setattr(self, "lo", self.hi)
            msgspec.structs.force_setattr(self, "hi", lo)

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
        """Return the lower and upper bound of the time that passed from ``earlier`` to this time.

        A negative bound is raised to 0.
        """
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
    """The component that elects the leader of the cluster under test.

    It is the nodes themselves (`nodes`), an external configuration store (`store`), or Sentinels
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
    """Whether the leader keeps accepting writes when it loses its DCS but reaches all other nodes.

    The DCS is the external store that holds the leader lock. None means that the setting was not
    read.
    """
    arbitrators: int | None = None
    """How many members vote but cannot be observed, such as arbitrators without a client API.

    They are assumed to stay available. None means that the product has no such members.
    """
    embedded: int = 0
    """The number of voters of a DCS that runs inside the nodes' processes, or 0.

    Voters other than the nodes are assumed to stay available.
    """

    @property
    def elsewhere(self) -> bool:
        """Whether an external configuration store or Sentinels elect the leader, not the nodes.

        A single running node is then enough to have a leader, unless the DCS is ``embedded``.
        """
        return self.chosen_by is not Chooser.NODES

    def may_keep(self, fault: str) -> bool:
        """Return whether a partitioned leader is allowed to stay leader under this kind of fault.

        Raft requires a new election, but a leader that is chosen externally can keep its role. A
        leader lock in a configuration store moves only when another node requests it, and Sentinels
        on other hosts may still reach the partitioned leader.
        """
        return self.chosen_by is Chooser.STORE or (bool(self.hosts) and fault != "lose-store")

    def to_lead(self, size: int) -> int:
        """Return how many of ``size`` nodes must be available to elect a leader."""
        if self.embedded:
            return max(1, majority(self.embedded) - max(0, self.embedded - size))
        return 1 if self.elsewhere else self._majority(size)

    def to_write(self, size: int) -> int:
        """Return how many of ``size`` nodes, including the leader, must acknowledge a write."""
        return self._majority(size) if self.replicas is None else 1 + self.replicas

    def _majority(self, size: int) -> int:
        """Return how many of ``size`` nodes a majority needs, if all vote-only arbitrators are up."""
        arbitrators = self.arbitrators or 0
        return max(1, majority(size + arbitrators) - arbitrators)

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
    """The ID of the node's replication history, for products whose indexes restart with each ID."""
    sees: tuple[str, ...] | None = None
    """The nodes that this node considers candidates for a failover."""
    never_seen: bool = False
    """Whether this node's settings keep it out of every node's ``sees``."""
    no_failover: str | None = None
    """The reason why automatic failover is disabled, if it is."""
    cannot_lead: str | None = None
    """The reason why this node cannot be elected, if it cannot."""
    witness: bool = False
    """Whether the node has no current data: it only votes, or is delayed and cannot be elected."""
    not_ready: str | None = None
    """The reason why this running node takes no part in the cluster, such as being sealed."""
    in_sync: tuple[str, ...] | None = None
    """The in-sync replicas, if a controller chooses the leader from them instead of a majority."""
    min_in_sync: int | None = None
    """How many replicas must be in sync for a write to be accepted. None means one."""
    preferred: str | None = None
    """The replica to which leadership is allowed to move without any fault."""
    min_in_sync_unknown: str | None = None
    """The reason why ``min_in_sync`` could not be read, if it could not."""
    delay: int | None = None
    """The seconds by which the replica is configured to apply its log late."""


class ExpectedExit(msgspec.Struct, frozen=True, omit_defaults=True):
    """How long a node's graceful stop is expected to take, as predicted just before the signal.

    Attributes:
        seconds: The expected maximum of the exit latency.
        is_limit: Whether the product's design guarantees ``seconds``, so that a slower exit is a
            violation.
        step: The longest predicted step, such as "lame duck mode", or "" if there is none.
        step_seconds: The predicted duration of that step.
    """

    seconds: float
    is_limit: bool
    step: str = ""
    step_seconds: float = 0.0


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
    """Describes which acknowledged writes a product's configuration allows it to lose.

    In a failover, a write may be lost if it was acknowledged at most ``seconds`` before or after
    the old leader failed. If ``seconds`` is None, the new leader's replication lag takes the place
    of that limit for earlier writes. In a power failure, a write may be lost if it is at most
    ``seconds`` old.

    ``why`` explains the setting in reports. ``remedy`` is the advice that prevents the loss, and
    ``stale_remedy`` replaces it for writes that a former leader acknowledged. ``restarts_as_leader``
    is true if a replaced leader acknowledges writes after a restart, until it is demoted.
    """

    why: str
    seconds: float | None = None
    remedy: str = ""
    stale_remedy: str = ""
    restarts_as_leader: bool = False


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
    """The extra seconds that a node waits to start an election if a peer's log is longer.

    It is 0 if the Raft library has no such rule. Older journals have None, which stands for twice
    the maximum election timeout.
    """
    hands_over: bool = False
    """Whether a leader transfers its leadership before a graceful shutdown."""
    steps_down: float | None = None
    """How long a leader that receives no responses can remain leader. None means indefinitely."""
    silence_min: float = 0.0
    """The minimum extra seconds that followers need to detect a paused or partitioned leader.

    They detect a leader whose process exited sooner, because its connections are closed.
    """
    silence_max: float = 0.0
    """The maximum extra seconds that followers need to detect a paused or partitioned leader."""
    again: float | None = None
    """The duration of each additional election round. None means one more election timeout."""
    shares_terms: bool = False
    """Whether elections in other clusters also raise this cluster's term.

    If so, the increase of the term does not show how many elections a failover needed.
    """
    store_within: float | None = None
    """The seconds that the expected failover time includes for an election within the DCS itself.

    The DCS is the external store that holds the leader lock. If its election takes longer, the
    failover is allowed to take longer too. None if the system has no DCS.
    """
    stall: float = 0.0
    """For how long nodes are known to block status requests while a new leader takes over."""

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
        """Return for how many seconds a leader that can send but not receive holds off an election.

        Followers start no election while heartbeats arrive. Without TCP acknowledgements,
        heartbeats go out only with retransmissions, whose interval doubles until it exceeds the
        election timeout.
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
"""The seconds allowed for a failover if the election timeouts are unknown.

The slowest known product needs 41 seconds.
"""


def reaction_of(timing: Timing | None) -> float:
    """Return the longest time that replacing an unresponsive leader should take, in seconds.

    If the election settings are unknown, return a default that suits the slowest known product.
    """
    return timing.reaction if timing else _UNKNOWN_REACTION


def majority(size: int) -> int:
    """Return the size of a majority of ``size`` voters."""
    return size // 2 + 1


def describe_group(name: str) -> str:
    """Return how a message refers to a Raft group. A bare name would read like a log prefix."""
    return f"Raft group {name}"


class RetentionLimit(msgspec.Struct, frozen=True, kw_only=True, omit_defaults=True):
    """A setting of the broker that lets it drop acknowledged messages from a drill's partitions.

    If both ``messages`` and ``seconds`` are 0, the broker can drop a message in any drill.

    Attributes:
        setting: A sentence that names the setting, such as "the policy `all` sets max-length to 5".
        messages: The number of messages that a partition can hold without dropping any.
        seconds: For how long a partition keeps a message.
    """

    setting: str
    messages: int = 0
    seconds: float = 0.0


REBOOT = "REBOOT"
"""The ``signal`` of a stop by an orderly reboot, whose real signal and exit status are unknown."""


class NodeReturn(msgspec.Struct, frozen=True, kw_only=True):
    """Whether one node returned by itself after a crash or reboot.

    Attributes:
        cluster: The name of its cluster, or "" for the cluster under test.
        ready: When it was seen to be ready, or None if it was not.
        observed: False if its host did not respond at the end of the wait.
        cause: Why it did not return.
        lost_data: Why it no longer has its data, or "" if it has.
        hint: How to remove the cause.
        other_units: The systemd units on its host that ran before the reboot, but are not enabled.
    """

    node: str
    cluster: str = ""
    ready: float | None = None
    observed: bool = True
    cause: str = ""
    lost_data: str = ""
    hint: str = ""
    other_units: tuple[str, ...] = ()
