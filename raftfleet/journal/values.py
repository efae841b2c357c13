"""Values that all packages share: intervals, a node's view of a group, what timing promises.

Node names are inventory names. A system's own ids are mapped to names where they are observed, so
nothing above an adapter ever sees them; an id the inventory does not know appears as ``#9``.
"""

from __future__ import annotations

import enum
from typing import TYPE_CHECKING, Self

import msgspec

if TYPE_CHECKING:
    from collections.abc import Sequence

__all__ = [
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


class Interval(msgspec.Struct, frozen=True, array_like=True):
    """Seconds between which the truth lies, both ends included.

    ``hi`` may be infinite: the thing had not happened when watching ended (censored).
    """

    lo: float
    hi: float

    @property
    def width(self) -> float:
        """Seconds of uncertainty."""
        return self.hi - self.lo

    @property
    def middle(self) -> float:
        """The point halfway, for sorting and drawing only."""
        return (self.lo + self.hi) / 2

    def minus(self, earlier: Interval) -> Interval:
        """Return the time that passed since an earlier interval, never negative."""
        return Interval(max(0.0, self.lo - earlier.hi), max(0.0, self.hi - earlier.lo))

    def overlaps(self, other: Interval) -> bool:
        """Whether one truth could lie in both."""
        return self.lo <= other.hi and other.lo <= self.hi

    def __contains__(self, value: float) -> bool:
        return self.lo <= value <= self.hi


class Role(enum.StrEnum):
    """What a node says it is in a group.

    Where there is no leader, a `peer` takes writes like all others, and who is `waiting` takes none now.
    """

    LEADER = "leader"
    FOLLOWER = "follower"
    CANDIDATE = "candidate"
    LEARNER = "learner"
    STOPPED = "stopped"
    PEER = "peer"
    WAITING = "waiting"


class MemberState(enum.StrEnum):
    """What a node is to its cluster; a learner receives the log and does not vote."""

    VOTER = "voter"
    LEARNER = "learner"
    ABSENT = "absent"


class VoteOrder(enum.StrEnum):
    """The order of votes: it decides which node may replace which leader.

    By term alone, as in the paper, a term has one leader. By term and then node id, a node may
    replace a leader with a lower id in the same term: each leads by a vote of its own.
    """

    TERM = "term"
    TERM_AND_NODE = "term-and-node"


class Chooser(enum.StrEnum):
    """Who chooses a leader: the cluster's own nodes, a store that keeps its lock, or watchers beside it."""

    NODES = "nodes"
    STORE = "store"
    WATCHERS = "watchers"


class Votes(msgspec.Struct, frozen=True, omit_defaults=True):
    """Who chooses a leader, and how many ``replicas`` a write needs beside it.

    None: a majority of the nodes has to have it, the leader among them. A node whose position is more
    than ``max_lag`` behind the leader's is not chosen. ``hosts`` are the addresses of watchers that do not
    run beside the nodes. ``stopped_leave``: a node that is asked to stop leaves
    the voters, and the others need a majority of those that remain.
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
        """Whether others than the nodes choose, so that a single node can lead."""
        return self.chosen_by is not Chooser.NODES

    def may_keep(self, fault: str) -> bool:
        """Whether a leader may rightly go on that a fault of this kind cuts off.

        Watchers that run elsewhere still reach it then, unless they are who it is cut off from. A store
        takes its lock back only if another node asks for it.
        """
        return self.chosen_by is Chooser.STORE or (bool(self.hosts) and fault != "lose-store")

    def to_lead(self, size: int) -> int:
        """Return how many of so many nodes have to be there for one of them to lead."""
        return 1 if self.elsewhere else majority(size)

    def to_write(self, size: int) -> int:
        """Return how many of so many nodes a write needs, the leader among them."""
        return majority(size) if self.replicas is None else 1 + self.replicas

    def to_go_on(self, size: int) -> int:
        """Return how many of so many nodes have to be there for a leader that takes writes."""
        return max(self.to_lead(size), self.to_write(size))


class GroupStatus(msgspec.Struct, frozen=True, omit_defaults=True, gc=False):
    """One node's own view of one Raft group; anything it does not say is None."""

    term: int | None = None
    role: Role | None = None
    leader: str | None = None
    last_log: int | None = None
    last_applied: int | None = None
    voters: tuple[tuple[str, ...], ...] | None = None
    """Sets of voters, two during a joint change, each sorted by name."""
    learners: tuple[str, ...] | None = None
    quorum_ack_age: float | None = None
    """Seconds since a quorum last acknowledged this leader."""
    alarms: tuple[str, ...] = ()
    """The system's own words for what the node says is wrong."""
    history: str | None = None
    """What its indices count in, where they begin afresh with a new one."""
    sees: tuple[str, ...] | None = None
    """The nodes that it would let take over."""
    no_failover: str | None = None
    """Why nobody would take over from a leader that fails."""
    cannot_lead: str | None = None
    """Why this node would not."""


class Incarnation(msgspec.Struct, frozen=True):
    """One process of a node.

    ``start_time`` is field 22 of /proc/PID/stat (clock ticks since boot): with the pid it
    identifies a process for ever. ``counter`` counts the processes we started, from 1.
    """

    pid: int
    start_time: int
    counter: int


class MissingKeys(msgspec.Struct, frozen=True, omit_defaults=True):
    """Keys that are not where they should be: how many, and a few of them."""

    count: int = 0
    examples: tuple[str, ...] = ()

    @classmethod
    def of(cls, keys: Sequence[str]) -> Self:
        """Return how many there are, and the first five."""
        return cls(len(keys), tuple(keys[:5]))


class MayLose(msgspec.Struct, frozen=True, omit_defaults=True):
    """Which acknowledged writes a system may lose, as it is configured: when another node takes over.

    Or, as `ClusterDescribed.may_forget`, when power fails: then ``seconds`` are how old they may be.

    ``why`` says it in words. With ``seconds`` these are only the writes that were acknowledged within
    that time of the old leader's end or last contact: later it has to refuse them. Without, the lag of the
    new leader limits what was acknowledged before that.
    """

    why: str
    seconds: float | None = None


class WriteRequest(msgspec.Struct, frozen=True, omit_defaults=True):
    """One request of a write that took several: to which node, from when to when, what came."""

    via: str
    sent: float
    answered: float
    outcome: str
    reason: str = ""


class Port(msgspec.Struct, frozen=True):
    """A port a node must hold while it runs; ``name`` is the system's word for it.

    ``beside``: another process beside the node holds it, such as one that decides who leads.
    """

    name: str
    number: int
    protocol: str = "tcp"
    beside: bool = False


class NodeIdentity(msgspec.Struct, frozen=True):
    """A node as the inventory names it.

    ``id`` is the system's own id, ``address`` where its ports are reached, ``machine`` what two
    nodes share when they live on one machine (its SSH address and port).
    """

    name: str
    id: str
    address: str
    machine: str


_FIRST_REPETITION = 0.3
"""Seconds after which Linux repeats what was not confirmed, at the latest: 0.2 and a few round trips."""


class Timing(msgspec.Struct, frozen=True, tag_field="model"):
    """What a system's configuration promises about elections; all in seconds."""

    implementation: str
    """The model that predicts (`systems/` holds them): the same heartbeat and election timeout mean
    different failovers in different Raft libraries."""
    heartbeat: float
    election_min: float
    election_max: float
    leader_lease: float = 0.0
    tick: float = 0.0
    longer_log: float | None = None
    """How much longer a survivor waits that has seen a longer log than its own, 0 where the library
    has no such rule. None in journals from before it was recorded, which are all of a library with
    it."""
    hands_over: bool = False
    """A leader that is asked to stop first makes another node the leader."""
    steps_down: float | None = None
    """How long a leader that hears from nobody may go on leading; None: for ever."""
    silence_min: float = 0.0
    """How much longer the others wait, at least, for a leader that falls silent than for one whose
    process ended, where they notice that its connections were closed."""
    silence_max: float = 0.0
    """The same, at most."""
    again: float | None = None
    """What each further attempt costs, by default as much as the first."""
    shares_terms: bool = False
    """Terms count the elections of other clusters too, so they do not tell how many attempts it
    took."""
    store_within: float | None = None
    """How soon, as this counts on, the store that chooses the leader has one of its own again. Whatever
    that takes longer, a failover may take longer too. None: the store has no part in this."""

    def elections(self, terms: int) -> int:
        """Return how many elections a group needed in which this many terms began."""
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
        """Return the interval from a leader's exit to its successor's election.

        ``elections`` is the term delta: every split vote costs one more round. With
        ``survivors_behind`` one may wait as ``longer_log`` says. A leader that is ``asked_to_stop``
        may have a successor before it exits, and one that hears nobody but is ``still_heard``
        keeps the others from electing for a while. One that was paused or cut off is ``silent``.
        Contact with the leader ends up to one heartbeat before the exit, and timeouts are looked at
        only at ticks, hence half a heartbeat and one tick of slack.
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
            hi += self._heard_deaf()
        if silent:
            lo, hi = lo + self.silence_min, hi + self.silence_max
        return Interval(0.0 if asked_to_stop and self.hands_over else max(0.0, lo), hi)

    def _heard_deaf(self) -> float:
        """Return how long a leader that hears nobody can keep the others from electing.

        Nobody confirms what it sends. So TCP sends nothing new but with its repetitions, after gaps
        that double each time, until one is longer than the others wait.
        """
        heard, gap = 0.0, _FIRST_REPETITION
        while gap <= self.leader_lease + self.silence_max + self.election_max:
            heard, gap = heard + gap, 2 * gap
        return heard if self.steps_down is None else min(heard, self.steps_down)

    @property
    def reaction(self) -> float:
        """The longest the system can take to react to a fault: how long a drill watches on."""
        return self.predict(silent=True).hi


_UNKNOWN_REACTION = 45.0
"""Longer than any system takes whose timing is known: the slowest needs up to 41 s."""


def reaction_of(timing: Timing | None) -> float:
    """Return the longest that a system can take to react to a fault, also where nothing is promised."""
    return timing.reaction if timing else _UNKNOWN_REACTION


def majority(size: int) -> int:
    """Return how many of ``size`` voters make a quorum."""
    return size // 2 + 1
