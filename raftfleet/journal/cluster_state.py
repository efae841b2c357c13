"""The picture: what the events so far say about the cluster right now.

It is a value. Live waits, the quorum guard and the offline checks all look at pictures made by the
same fold (`fold.advance`), so what a drill waited for is what its verdict saw.
"""

from __future__ import annotations

import enum
from collections.abc import Mapping

import msgspec

from .events import ClusterDescribed, DrillStarted, FaultIntent
from .values import GroupStatus, Incarnation, Interval, MemberState, Role, Votes, majority

__all__ = [
    "ISOLATING",
    "SETTLES",
    "STANDSTILLS",
    "ClockJump",
    "ClusterState",
    "Leader",
    "Mark",
    "NodeState",
    "Observation",
    "ProcessState",
]

STANDSTILLS = frozenset({"pause", "hanging-disk", "power-off"})
"""Kinds of fault under which a node may answer nobody, while its connections stay open."""
ISOLATING = STANDSTILLS | frozenset({"partition", "partition-in", "partition-out", "lose-store"})
"""Kinds of fault under which a node cannot take part in the cluster, though its process lives."""
SETTLES = 5.0
"""Seconds that a node may take to apply what others have, or to hear of a change of voters."""
_SILENT_PERIODS = 5
_SILENT_AT_LEAST = 0.25
_STALE = 3.0
"""Seconds without any event, not even the tick of each second, after which a node is unknown."""


class ProcessState(enum.StrEnum):
    """How a node is doing; a quorum counts UNKNOWN and STOPPING as down."""

    ALIVE = "alive"
    STOPPING = "stopping"
    DOWN = "down"
    UNKNOWN = "unknown"


class Mark(msgspec.Struct, frozen=True, gc=False):
    """An index that somebody had applied at ``t``.

    Minus infinity: it was there at the first look at a node, so nobody knows for how long.
    """

    index: int
    t: float


class Observation(msgspec.Struct, frozen=True, gc=False):
    """A node's own view of one group.

    Its term, role, leader or voters last changed somewhere in ``(since, t]``; ``seen`` is when
    anything of it was last written. ``moved`` is when it last applied something or had applied its
    whole log, minus infinity when that was not seen yet.
    """

    status: GroupStatus
    since: float
    t: float
    seen: float
    moved: float = float("-inf")


class Leader(msgspec.Struct, frozen=True):
    """Who leads a group, and in which term."""

    node: str
    term: int


class Activity(msgspec.Struct, frozen=True):
    """What a node's log said that it began, at ``at``, and whether it is still under way."""

    at: Interval
    under_way: bool


class NodeState(msgspec.Struct, frozen=True):
    """What is known of one node."""

    name: str
    process: ProcessState = ProcessState.UNKNOWN
    """What its host said of the process."""
    incarnation: Incarnation | None = None
    started: float | None = None
    """When its process existed at the earliest."""
    gone: float | None = None
    """When its process was gone at the latest."""
    ready: bool = False
    stopped_by_us: bool = False
    resisted: bool = False
    """It was still alive when the grace of its last signal was over."""
    wiped: bool = False
    """Its data were removed and it has not run since."""
    heard: float | None = None
    """When its API last answered."""
    silent_since: float | None = None
    """The last answer before the polls that are missing now."""
    groups: Mapping[str, Observation] = {}
    activities: Mapping[str, Activity] = {}
    """The latest of each kind that its process began."""
    version: str = ""
    """That of its program, as it said itself."""

    def process_state(self, now: float, silence: float) -> ProcessState:
        """Return how the node is doing at ``now``; ``silence`` seconds unheard make it unknown."""
        if self.process is ProcessState.DOWN:
            return ProcessState.DOWN
        if self.heard is None or now - self.heard > _STALE:
            return ProcessState.UNKNOWN
        if self.silent_since is not None and now - self.silent_since > silence:
            return ProcessState.UNKNOWN
        return ProcessState.ALIVE if self.process is ProcessState.UNKNOWN else self.process


class ClockJump(msgspec.Struct, frozen=True):
    """The clock of a node was so many seconds ``ahead`` of the time, at the longest in this one."""

    fault: str
    node: str
    ahead: int
    lo: float
    hi: float = float("inf")


class ClusterState(msgspec.Struct, frozen=True):
    """The cluster as the events up to ``t`` show it.

    Every ``now`` below defaults to ``t``.
    """

    t: float = 0.0
    generation: int = 0
    cluster: ClusterDescribed | None = None
    drill: DrillStarted | None = None
    nodes: Mapping[str, NodeState] = {}
    claims: Mapping[str, Mapping[int, tuple[str, ...]]] = {}
    """For each group and term of this generation, the nodes that said they led it."""
    terms: Mapping[str, int] = {}
    """The highest term anybody showed, by group."""
    marks: Mapping[str, tuple[Mark, ...]] = {}
    """For each group, what had been applied when, for as far back as `SETTLES`."""
    faults: Mapping[str, FaultIntent] = {}
    """Those that were meant and are not undone."""
    removed: tuple[str, ...] = ()
    """The nodes that we removed from the cluster and that are no voters again."""
    clock_jumps: tuple[ClockJump, ...] = ()
    """Those that faults made, also when they are over."""
    upgraded: tuple[str, ...] = ()
    """The nodes that we upgraded and that did not go back, in this order."""

    @property
    def isolated(self) -> dict[str, float]:
        """The nodes that are paused or cut off by a fault that is not undone, and since when."""
        active = [one for one in self.faults.values() if one.kind in ISOLATING]
        active.sort(key=lambda one: -one.t)
        return {name: one.t for one in active for name in one.targets}

    @property
    def groups(self) -> tuple[str, ...]:
        """Every group that a node showed in this generation, sorted.

        Until then, those that the system's adapter names: only the cluster knows how many it has.
        """
        shown = set(self.terms).union(*(node.groups for node in self.nodes.values()))
        return tuple(sorted(shown or (self.cluster.groups if self.cluster else ())))

    @property
    def silence(self) -> float:
        """Seconds without an answer after which a node counts as unknown."""
        period = self.cluster.poll_period if self.cluster else 0.0
        return max(_SILENT_PERIODS * period, _SILENT_AT_LEAST)

    @property
    def votes(self) -> Votes:
        """Who chooses leaders, and what a write needs."""
        return self.cluster.votes if self.cluster else Votes()

    @property
    def leaderless(self) -> bool:
        """Whether every node takes writes, as the nodes' own roles say."""
        sights = (sight for node in self.nodes.values() for sight in node.groups.values())
        return any(sight.status.role in {Role.PEER, Role.WAITING} for sight in sights)

    def node(self, name: str) -> NodeState:
        """Return what is known of a node, which may be nothing."""
        return self.nodes.get(name) or NodeState(name)

    def process_state(self, name: str, now: float | None = None) -> ProcessState:
        """Return how a node is doing."""
        return self.node(name).process_state(self.t if now is None else now, self.silence)

    def standing_in(self, *wanted: ProcessState, now: float | None = None) -> tuple[str, ...]:
        """Return the nodes that are doing so, sorted."""
        return tuple(name for name in sorted(self.nodes) if self.process_state(name, now) in wanted)

    def live(self, now: float | None = None) -> tuple[str, ...]:
        """Return the nodes that are up and answering, and were not told to stop."""
        return self.standing_in(ProcessState.ALIVE, now=now)

    def answering(self, now: float | None = None) -> tuple[str, ...]:
        """Return the nodes whose own view counts: those that answer, on their way out or not."""
        return self.standing_in(ProcessState.ALIVE, ProcessState.STOPPING, now=now)

    @property
    def stopped_by_us(self) -> tuple[str, ...]:
        """The nodes we told to stop and have not started since: what an abort must start again."""
        return tuple(name for name in sorted(self.nodes) if self.nodes[name].stopped_by_us)

    def status(self, node: str, group: str) -> GroupStatus | None:
        """Return a node's own view of a group as last seen."""
        sight = self.node(node).groups.get(group)
        return sight.status if sight else None

    def views(self, group: str, now: float | None = None) -> dict[str, GroupStatus]:
        """Return the views of a group that all answering nodes have of it."""
        shown = {name: self.status(name, group) for name in self.answering(now)}
        return {name: status for name, status in shown.items() if status is not None}

    def vote(self, node: str, term: int) -> tuple[int, int, str]:
        """Return a node's vote for itself in a term, see `ClusterDescribed.vote`."""
        return self.cluster.vote(node, term) if self.cluster else (term, 0, "")

    def claimant(self, group: str, now: float | None = None) -> Leader | None:
        """Return the answering node that says it leads a group by the greatest vote."""
        claims = [
            Leader(name, status.term)
            for name, status in self.views(group, now).items()
            if status.role is Role.LEADER and status.term is not None
        ]
        return max(claims, key=lambda claim: self.vote(claim.node, claim.term), default=None)

    def leader(self, group: str, now: float | None = None) -> Leader | None:
        """Return who leads a group: it says so, and a majority of the live voters names it.

        A leader that is gone does not count, though its followers name it until they elect. Where others
        choose the leader, its own word is enough: the nodes may not even know it yet. Where there is none,
        a node that takes writes stands for all that do, in no term (0).
        """
        leader, views = self.claimant(group, now), self.views(group, now)
        if leader is None:
            peers = [name for name, status in views.items() if status.role is Role.PEER]
            peers.sort(key=lambda name: name in self.isolated)
            return Leader(peers[0], 0) if peers else None
        if self.votes.elsewhere:
            return leader
        voters = {name for part in views[leader.node].voters or () for name in part} or set(views)
        live = voters & views.keys()
        naming = [n for n in live if (views[n].leader, views[n].term) == (leader.node, leader.term)]
        return leader if live and len(naming) >= majority(len(live)) else None

    def leaders(self, now: float | None = None) -> dict[str, str]:
        """Return the leader of each group that has one."""
        found = {group: self.leader(group, now) for group in self.groups}
        return {group: leader.node for group, leader in found.items() if leader}

    def leads(self, node: str, now: float | None = None) -> dict[str, int]:
        """Return the groups that a node itself says it leads, with their terms.

        A node that has been replaced and does not know it yet leads nothing.
        """
        found = {group: self.claimant(group, now) for group in self.groups}
        return {g: leader.term for g, leader in found.items() if leader and leader.node == node}

    def voters(self, group: str, now: float | None = None) -> tuple[tuple[str, ...], ...] | None:
        """Return a group's voter sets: the leader's view, else the one that all answering share."""
        views = self.views(group, now)
        leader = self.leader(group, now)
        if leader is not None and views[leader.node].voters:
            return views[leader.node].voters
        shown = {status.voters for status in views.values() if status.voters}
        return shown.pop() if len(shown) == 1 else None

    def member_state(self, node: str, now: float | None = None) -> MemberState | None:
        """Return what a node is in every group, as the groups' leaders see it.

        None while a group has no leader, is in the middle of a change, or differs from the others.
        """
        found = set()
        for group in self.groups:
            leader = self.leader(group, now)
            status = self.status(leader.node, group) if leader else None
            if status is None or not status.voters or len(status.voters) > 1:
                return None
            if node in status.voters[0]:
                found.add(MemberState.VOTER)
            else:
                learner = node in (status.learners or ())
                found.add(MemberState.LEARNER if learner else MemberState.ABSENT)
        return found.pop() if len(found) == 1 else None
