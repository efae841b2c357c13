"""What a failover is: a group's way from a leader that departed to the next one.

Counted from the moment the leader's process was gone, or from its last contact when it was paused
or cut off, to the first poll in which a survivor says it leads at a higher term. Groups move one
by one. `leadership_changes` finds them in a journal.
"""

from __future__ import annotations

import enum
from typing import TYPE_CHECKING, NamedTuple

from msgspec import field
from msgspec.structs import replace

from raftfleet.journal import events as ev
from raftfleet.journal.cluster_state import FREEZING, ISOLATING, ProcessState
from raftfleet.journal.values import Interval, Role, reaction_of
from raftfleet.record import Record

from .departures import Departure, departures
from .spans import overlapping, within

if TYPE_CHECKING:
    from raftfleet.journal.cluster_state import ClusterState
    from raftfleet.journal.values import GroupStatus, Timing

    from .observation_gaps import ObservationGaps
    from .window import Window

__all__ = [
    "CAUSES",
    "LOST",
    "STORELESS",
    "Deposed",
    "Failover",
    "LeadershipChanges",
    "Move",
    "NodeLeft",
    "Outcome",
    "WentOn",
    "leadership_changes",
]


STORELESS = "the DCS itself had no leader shortly before"
LOST = "loss of contact"
"""The cause of a failover from a leader that was not seen when another took over."""

PROCESS_KILL = "kill-process"
"""The fault, and the cause of a failover, that takes one of its processes from a leader that stays."""

CAUSES = (
    *("stop", "kill", PROCESS_KILL, "removal", "crash", "gone", "host loss", LOST),
    *sorted(ISOLATING),
)
"""All causes of a failover."""


class Outcome(enum.StrEnum):
    """What happened to a group after its leader departed.

    Only `elected` is a measured failover. `censored`: nobody led when watching ended, or when the
    old leader was back after more time than the system promises. `not exercised`: it was back sooner,
    before anybody else led. `no quorum`: the voters that were left could not elect anybody.
    """

    ELECTED = "elected"
    CENSORED = "censored"
    NOT_EXERCISED = "not exercised"
    NO_QUORUM = "no quorum"


class Failover(Record, frozen=True):
    """A group's way from one leader to the next."""

    victim: str
    group: str
    cause: str
    """One of `CAUSES`."""
    old_term: int
    outcome: Outcome
    counted_from: Interval
    """On our clock."""
    elected: Interval | None = None
    """Seconds until a survivor led; without an upper end when that had not happened."""
    agreed: Interval | None = None
    """Seconds until a majority of the live voters named it."""
    new_leader: str | None = None
    new_term: int | None = None
    predicted: Interval | None = None
    """What the system's timing promises for this number of elections; None when it promises
    nothing."""
    t: float | None = None
    counts_from: str = "exit"
    """What the seconds count from: exit or last contact."""
    unseen: bool = False
    """Nobody saw the old leader leave, so its duration violates no limit."""
    elections: int = 0
    """How many it took: more than one means split votes."""
    unobserved: bool = False
    """An observation gap widened ``elected``, or hid whether another node was elected at all."""

    @property
    def versus_promise(self) -> str:
        """Where the time lies: below, inside or above the expected range; empty if that is unknown."""
        if self.elected is None or self.predicted is None or self.outcome is not Outcome.ELECTED:
            return ""
        if self.elected.hi < self.predicted.lo:
            return "" if self.cause == LOST else "below"  # it may have been a planned handover
        if self.elected.lo > self.predicted.hi:
            return "above"
        contained = self.elected.lo in self.predicted and self.elected.hi in self.predicted
        return "inside" if contained or not self.unobserved else ""


class Move(Record, frozen=True):
    """A group whose healthy leader was deposed, or had to be elected anew.

    ``returned`` names the nodes that had come back in the drill before, ``cause`` how the last of
    them had been away. ``unseen`` names those that we had lost sight of shortly before: what they
    did then may be the reason. ``storeless``: shortly before, the store that chooses the leader had none
    itself, and that is the reason.
    """

    group: str
    old: str
    new: str
    old_term: int
    new_term: int
    t: float
    returned: tuple[str, ...]
    cause: str = ""
    unseen: tuple[str, ...] = ()
    storeless: bool = False


class Deposed(NamedTuple):
    """Another node replaced a leader that had not left; it was first seen to lead within ``at``."""

    group: str
    old: str
    new: str
    at: Interval


class NodeLeft(NamedTuple):
    """A node that left: the groups it led then, and whether it was paused or cut off.

    Where every node takes writes, each counts as one that led.
    """

    node: str
    groups: tuple[str, ...]
    isolated: bool


class WentOn(NamedTuple):
    """A leader that rightly went on, though the other nodes or the store could not be reached."""

    node: str
    group: str
    cause: str
    t: float


class LeadershipChanges(Record):
    """All that happened to leadership in one drill.

    ``unknown`` lists (victim, group) where nothing says whether the victim led the group.
    ``departed`` names each node that left, ``deposed`` the leaders that were replaced and had not left, be
    they healthy or under the strain of a fault. ``went_on`` are leaders without which the
    others did for longer than a failover takes, and that did not have to be replaced.
    """

    failovers: list[Failover] = field(default_factory=list)
    went_on: list[WentOn] = field(default_factory=list)
    moves: list[Move] = field(default_factory=list)
    deposed: list[Deposed] = field(default_factory=list)
    unknown: list[tuple[str, str]] = field(default_factory=list)
    departed: list[NodeLeft] = field(default_factory=list)

    def of(self, outcome: Outcome) -> list[Failover]:
        """Return the failovers with this outcome."""
        return [failover for failover in self.failovers if failover.outcome is outcome]


_NO_VOTE = (-1, 0, "")
_POLL_GAP = 1.0
"""Seconds between two status responses from which on an election counts as not observed."""


class _PendingFailover(Record):
    """A failover that is not decided yet."""

    departure: Departure
    group: str
    term: int
    out_of_quorum: bool = False
    gave_up: bool = False
    logs: dict[str, int | None] = field(default_factory=dict)

    @property
    def one_is_behind(self) -> bool:
        """Whether the survivors' logs differed in length: the shorter one has to wait longer."""
        return len(set(self.logs.values()) - {None}) > 1

    def note(self, node: str, status: GroupStatus | None) -> None:
        """Keep whether the old leader still says that it leads, and how long the logs of the others are.

        Of the others only what they say before they have heard of the new leader's entries.
        """
        if status is None:
            return
        if node == self.departure.node:
            self.gave_up = self.gave_up or status.role not in {None, Role.LEADER}
        elif status.term == self.term:
            self.logs[node] = status.last_log


def leadership_changes(window: Window, blind_spots: ObservationGaps) -> LeadershipChanges:
    """Return what happened to leadership in a drill."""
    return _Tracker(window, blind_spots).run()


class _Tracker:
    """Follows every group's leadership through the drill."""

    def __init__(self, window: Window, blind_spots: ObservationGaps) -> None:
        self._window = window
        self._blind_spots = blind_spots
        self._found = LeadershipChanges()
        self._coming = list(departures(window))
        self._pending: list[_PendingFailover] = []
        self._agreeing: list[int] = []
        self._leaders: dict[str, tuple[str, int]] = {}
        self._left: set[tuple[str, str]] = set()
        self._holes = [(hole.lo, hole.hi) for hole in window.holes]

    @property
    def _cluster_timing(self) -> Timing | None:
        return self._window.cluster.timing if self._window.cluster else None

    def run(self) -> LeadershipChanges:
        self._start_from(self._window.before)
        for event, before, after, _ in self._window.steps:
            while self._coming and self._coming[0].opens <= event.t:
                self._leave(self._coming.pop(0), before)
            if isinstance(event, ev.StatusSeen):
                self._seen(event, before)
                self._agree(event, after)
            elif isinstance(event, ev.NodeExited | ev.NodeFound | ev.FaultIntent):
                self._count_voters(after)
        for one in self._pending:
            end = self._last_seen_leaderless(one.departure)
            if not self._went_on(one, end):
                self._close(one, end)
        self._found.failovers.sort(key=lambda f: (f.counted_from.lo, f.t or 0.0, f.group))
        return self._found

    def _start_from(self, before: ClusterState) -> None:
        for group, claims in before.claims.items():
            term = max(claims)
            node = max(reversed(claims[term]), key=lambda one: before.vote(one, term))
            self._leaders[group] = (node, term)
            if before.process_state(node) is not ProcessState.ALIVE:
                self._left.add((node, group))

    def _leave(self, departure: Departure, cluster_state: ClusterState) -> None:
        node = departure.node
        departure.leads = _led_by(cluster_state, node)
        for group in cluster_state.groups:
            status = cluster_state.status(node, group)
            if status is None or status.role is None:
                self._found.unknown.append((node, group))
        groups = cluster_state.groups if cluster_state.leaderless else departure.leads
        left = NodeLeft(node, tuple(sorted(groups)), departure.isolated)
        self._found.departed.append(left)
        for group, term in departure.leads.items():
            if any((one.departure.node, one.group) == (node, group) for one in self._pending):
                continue  # it had been paused or cut off before it ended: contact ended then
            one = _PendingFailover(departure, group, term)
            for name in cluster_state.nodes:
                one.note(name, cluster_state.status(name, group))
            self._pending.append(one)
            self._leaders[group] = (node, term)
            self._left.add((node, group))

    def _seen(self, event: ev.StatusSeen, before: ClusterState) -> None:
        for group, status in event.groups.items():
            for one in self._pending:
                if one.group == group:
                    one.note(event.node, status)
            if status.role is Role.LEADER and status.term is not None:
                self._claim(event, group, status.term, before)

    def _claim(self, event: ev.StatusSeen, group: str, term: int, before: ClusterState) -> None:
        old, old_term = self._leaders.get(group, ("", -1))
        if (old, old_term) == (event.node, term) and not self._pending:
            self._left.discard((old, group))
            return  # it leads as before
        vote, old_vote = before.vote(event.node, term), before.vote(old, old_term)
        for one in [one for one in self._pending if one.group == group]:
            if self._decided(one, event, term, before):
                self._pending.remove(one)
        if vote < old_vote or (vote == old_vote and event.node != old):
            return
        untouched = (old, group) not in self._left and (
            before.node(old).process is not ProcessState.STOPPING
        )
        if vote > old_vote and old and untouched and not self._outvoted(event, group, term):
            self._moved(event, group, (old, old_term), before)
        if not self._is_departing(event, group):
            self._left.discard((event.node, group))
        self._leaders[group] = (event.node, term)

    def _is_departing(self, event: ev.StatusSeen, group: str) -> bool:
        """Whether the claim is one of the leader that is on its way out, not of its next process."""
        return any(one.group == group and one.departure.node == event.node for one in self._pending)

    def _outvoted(self, event: ev.StatusSeen, group: str, term: int) -> bool:
        """Give a failover to a greater vote of the same term that came before all had agreed."""
        for position in self._agreeing:
            failover = self._found.failovers[position]
            if (failover.group, failover.new_term) == (group, term):
                self._found.failovers[position] = replace(failover, new_leader=event.node)
                return True
        return False

    def _decided(
        self, one: _PendingFailover, event: ev.StatusSeen, term: int, before: ClusterState
    ) -> bool:
        departure, gone = one.departure, one.departure.gone
        if event.node == departure.node:
            back = departure.is_back(event) or (departure.restart_unseen and term > one.term)
            if back and departure.isolated and self._already_replaced(one, event):
                return False
            if back and term >= one.term and not self._went_on(one, event.since):
                self._found.failovers.append(self._returned(one, event, term))
            return back and term >= one.term
        if before.vote(event.node, term) <= before.vote(departure.node, one.term):
            return False
        earliest = self._earliest_election(one, event, term)
        elected = Interval(earliest, event.t).minus(gone)
        if departure.cause == LOST:  # it may have remained leader until just before the election
            elected = Interval(0.0, elected.hi)
        timing = self._cluster_timing
        self._agreeing.append(len(self._found.failovers))
        self._found.failovers.append(
            replace(
                self._record(one, Outcome.ELECTED),
                elected=elected,
                agreed=Interval(elected.lo, float("inf")),
                new_leader=event.node,
                new_term=term,
                unseen=departure.unseen or self._may_have_moved_unseen(one, event, term),
                predicted=self._predicted(term - one.term, one, event.t),
                elections=timing.elections(term - one.term) if timing else max(1, term - one.term),
                t=event.t,
                unobserved=earliest < event.since
                or event.t - event.since > _POLL_GAP
                or departure.cause == LOST,
            )
        )
        return True

    def _already_replaced(self, one: _PendingFailover, event: ev.StatusSeen) -> bool:
        """Return whether a successor that is observed only later may have been elected by now."""
        return any(
            view.group == one.group
            and view.node != event.node
            and view.status.role is Role.LEADER
            and (view.status.term or 0) > one.term
            and view.since < event.t - _POLL_GAP
            for view in self._window.views_from(event.t)
        )

    def _earliest_election(self, one: _PendingFailover, event: ev.StatusSeen, term: int) -> float:
        """Return when the first successor was elected at the earliest: it may have gone unobserved."""
        gaps = self._holes
        if term > one.term + 1:
            nodes = self._blind_spots.nodes
            others = nodes.keys() - {event.node, one.departure.node}
            gaps = [
                *gaps,
                *self._blind_spots.stalls(_POLL_GAP),
                *(span for name in others for span in nodes[name]),
            ]
        return min([event.since, *(lo for lo, _ in within(gaps, one.departure.gone.lo, event.t))])

    def _went_on(self, one: _PendingFailover, until: float) -> bool:
        """Whether a leader kept its lead though the other nodes could not reach it, and note that.

        One that does not reach the store that chooses leaders gives up, and another takes over.
        """
        departure, timing = one.departure, self._cluster_timing
        cut = departure.isolated and departure.cause not in FREEZING and not one.gave_up
        if not (cut and timing and self._window.after.votes.may_keep(departure.cause)):
            return False
        end = until if departure.back is None else departure.back
        if end - departure.gone.hi <= timing.reaction:
            return False
        self._found.went_on.append(
            WentOn(departure.node, one.group, departure.cause, departure.gone.hi)
        )
        return True

    def _returned(self, one: _PendingFailover, event: ev.StatusSeen, term: int) -> Failover:
        """Record a leader that leads again: it was back too early, or nobody had taken over in time."""
        departure, gone = one.departure, one.departure.gone
        predicted = self._predicted(term - one.term, one, event.t)
        away = (event.since if departure.back is None else departure.back) - gone.hi
        unseen = {*overlapping(self._blind_spots.nodes, gone.lo, event.t)} - {departure.node}
        hidden = bool(unseen or within(self._holes, gone.lo, event.t))
        if one.out_of_quorum:
            unobserved = hidden and term > one.term + 1
            return replace(self._record(one, Outcome.NO_QUORUM), unobserved=unobserved)
        longest = predicted.hi if predicted else reaction_of(None)
        if away <= longest or hidden:
            # An isolated leader does not learn of a successor at once, so its term proves nothing.
            unobserved = hidden and (term > one.term or departure.isolated)
            return replace(self._record(one, Outcome.NOT_EXERCISED), unobserved=unobserved)
        elected = Interval(away, float("inf"))
        return replace(self._record(one, Outcome.CENSORED), elected=elected, predicted=predicted)

    def _may_have_moved_unseen(
        self, one: _PendingFailover, event: ev.StatusSeen, term: int
    ) -> bool:
        """Whether nobody saw if others led in between, or if this one led before the old one went."""
        gone = one.departure.gone
        unseen = overlapping(self._blind_spots.nodes, gone.lo, event.t)
        if term > one.term + 1 and {*unseen} - {event.node, one.departure.node}:
            return True
        return event.since < gone.lo and event.node in unseen

    def _record(self, one: _PendingFailover, outcome: Outcome) -> Failover:
        departure = one.departure
        return Failover(
            victim=departure.node,
            group=one.group,
            cause=departure.cause,
            old_term=one.term,
            outcome=outcome,
            counted_from=departure.gone,
            unseen=departure.unseen,
            counts_from="last contact" if departure.isolated or departure.unseen else "exit",
        )

    def _moved(
        self, event: ev.StatusSeen, group: str, old: tuple[str, int], before: ClusterState
    ) -> None:
        term = event.groups[group].term or old[1]
        if event.node != old[0]:
            if self._replaced_without_a_process(event, group, old, before):
                return
            at = Interval(event.since, event.t)
            self._found.deposed.append(Deposed(group, old[0], event.node, at))
        reaction = reaction_of(self._cluster_timing)
        if self._window.strained(event.since, old[0], event.node, after=reaction):
            return
        since = event.since - reaction
        unseen = overlapping(self._blind_spots.nodes, since, event.t)
        if old[0] in unseen and event.node != old[0]:
            self._taken_over_unseen(event, group, old, since, before)
            return
        returned = [a for a in self._window.returns if a.back <= event.t]
        names = tuple(sorted({absence.node for absence in returned}))
        cause = f"{returned[-1].kind} of {returned[-1].node}" if returned else ""
        storeless = any(lo < event.t and hi > since for lo, hi in self._window.storeless)
        self._found.moves.append(
            Move(
                group=group,
                old=old[0],
                new=event.node,
                old_term=old[1],
                new_term=term,
                t=event.t,
                returned=names,
                cause=cause,
                unseen=tuple(unseen),
                storeless=storeless,
            )
        )

    def _replaced_without_a_process(
        self, event: ev.StatusSeen, group: str, old: tuple[str, int], before: ClusterState
    ) -> bool:
        """Take a leader that had lost one of its processes for one that was away."""
        node, term = old
        for fault in self._window.strains:
            killed = fault.confirmed if fault.kind == PROCESS_KILL else None
            if killed and node in fault.targets and fault.lo <= event.t <= fault.hi:
                pending = _PendingFailover(
                    Departure(node, fault.lo, killed, fault.kind), group, term
                )
                return self._decided(pending, event, event.groups[group].term or term, before)
        return False

    def _taken_over_unseen(
        self,
        event: ev.StatusSeen,
        group: str,
        old: tuple[str, int],
        since: float,
        before: ClusterState,
    ) -> None:
        """Take a leader that was replaced while nobody saw it for one that was away."""
        node, term = old
        lo = next(lo for lo, hi in self._blind_spots.nodes[node] if lo < event.t and since < hi)
        missed = [e.t for e in self._window.of(ev.StatusMissed) if e.node == node and e.t >= lo]
        gone = Interval(lo, min(missed[0] if missed else lo, event.t))
        departure = Departure(node, lo, gone, LOST, unseen=True)
        self._decided(
            _PendingFailover(departure, group, term),
            event,
            event.groups[group].term or term,
            before,
        )

    def _agree(self, event: ev.StatusSeen, after: ClusterState) -> None:
        for position in list(self._agreeing):
            failover = self._found.failovers[position]
            leader = after.leader(failover.group)
            if leader is None or leader.term < (failover.new_term or 0):
                continue
            if leader.node == failover.new_leader and leader.term == failover.new_term:
                agreed = Interval(event.since, event.t).minus(failover.counted_from)
                self._found.failovers[position] = replace(failover, agreed=agreed)
            self._agreeing.remove(position)

    def _count_voters(self, after: ClusterState) -> None:
        for one in self._pending:
            one.out_of_quorum = one.out_of_quorum or not _can_elect(after, one)

    def _last_seen_leaderless(self, departure: Departure) -> float:
        """Return until when it was seen that nobody led; a node that was started unseen may lead on."""
        node, unseen = departure.node, self._blind_spots
        started = [e.t for e in self._window.of(ev.NodeStartIntent) if e.node == node]
        back = [t for t in started if t >= departure.gone.lo and unseen.at_end(node)]
        holes = [lo for lo, _ in within(self._holes, departure.gone.lo, self._window.end)]
        return min([unseen.last_full_view(but=node), *back, *holes])

    def _close(self, one: _PendingFailover, end: float) -> None:
        """Record a failover that nobody had completed when the others were last seen."""
        gone = one.departure.gone
        outcome = Outcome.NO_QUORUM if one.out_of_quorum else Outcome.CENSORED
        elections = 1 if end >= self._window.end else 2  # nobody saw whether the first was lost
        self._found.failovers.append(
            replace(
                self._record(one, outcome),
                elected=Interval(max(0.0, end - gone.hi), float("inf")),
                predicted=self._predicted(elections, one, end),
                unobserved=end < self._window.end,
            )
        )

    def _predicted(self, elections: int, one: _PendingFailover, until: float) -> Interval | None:
        """Return what the timing promises, later by what the store needed too long for its own leader."""
        timing, gone = self._cluster_timing, one.departure.gone.hi
        if timing is None:
            return None
        predicted = timing.predict(
            timing.elections(elections),
            survivors_behind=one.one_is_behind,
            asked_to_stop=one.departure.cause in {"stop", PROCESS_KILL},
            still_heard=one.departure.cause == "partition-in",
            silent=one.departure.isolated,
        )
        if timing.store_within is None:
            return predicted
        led = [e.t for e in self._window.of(ev.StoreLed) if e.leader and gone < e.t <= until]
        late = max(0.0, max(led, default=gone) - gone - timing.store_within)
        return Interval(predicted.lo, predicted.hi + late)


def _led_by(cluster_state: ClusterState, node: str) -> dict[str, int]:
    """Return what a node led by its own last word, unless somebody led by a greater vote."""
    led = {}
    for group, sight in cluster_state.node(node).groups.items():
        term, role = sight.status.term, sight.status.role
        claims = cluster_state.claims.get(group, {}).items()
        votes = [cluster_state.vote(name, claimed) for claimed, names in claims for name in names]
        if role is not Role.LEADER or term is None:
            continue
        if cluster_state.vote(node, term) >= max(votes, default=_NO_VOTE):
            led[group] = term
    return led


def _can_elect(cluster_state: ClusterState, one: _PendingFailover) -> bool:
    """Whether enough processes of every voter set are not known to be down."""
    sets = _voter_sets(cluster_state, one.group)
    up = {
        name for name, node in cluster_state.nodes.items() if node.process is not ProcessState.DOWN
    }
    up -= {*cluster_state.isolated, one.departure.node}
    to_lead = cluster_state.votes.to_lead
    return all(len(up & set(voters)) >= to_lead(len(voters)) for voters in sets if voters)


def _voter_sets(cluster_state: ClusterState, group: str) -> tuple[tuple[str, ...], ...]:
    shown = [
        sight.status.voters
        for node in cluster_state.nodes.values()
        if (sight := node.groups.get(group)) is not None and sight.status.voters
    ]
    return shown[0] if shown else (tuple(sorted(cluster_state.nodes)),)
