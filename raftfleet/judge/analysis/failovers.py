"""Find and measure the failovers and other leadership changes of a drill.

A failover starts when the leader's process exits, or at the last contact with a paused or
partitioned leader. It ends at the first poll in which a surviving node reports itself as leader
in a higher term, unless that node steps down again before a majority follows it. Each Raft group
is measured separately. A planned switchover is measured as a failover that starts with its request.
"""

import enum
from collections.abc import Collection
from itertools import takewhile

from msgspec import field
from msgspec.structs import replace

from raftfleet.domain.cluster.cluster_state import FREEZING, ClusterState, ProcessState
from raftfleet.domain.cluster.dynamic_groups import (
    DYNAMIC,
    can_elect,
    has_no_successor,
    is_changing,
)
from raftfleet.domain.failover_causes import (
    HOST_LOSS,
    LOST,
    PROCESS_KILL,
    SWITCHOVER,
)
from raftfleet.domain.values import GroupStatus, Interval, Role, Timing, reaction_of
from raftfleet.journal import events as ev
from raftfleet.util.record import Record

from .departures import Departure, departures
from .host_timing import failover_seconds
from .spans import overlapping, within
lazy from .observation_gaps import ObservationGaps
lazy from .window import Window

__all__ = [
    "DCS_LEADERLESS",
    "Deposed",
    "Failover",
    "LeadershipChanges",
    "Move",
    "NodeLeft",
    "Outcome",
    "RetainedLeader",
    "leadership_changes",
]


DCS_LEADERLESS = "the DCS itself had no leader shortly before"


class Outcome(enum.StrEnum):
    """Whether a Raft group elected a successor after its leader exited, was paused or partitioned.

    Attributes:
        ELECTED: Another node was elected. Only this outcome is a complete measurement.
        CENSORED: No node was elected before observation ended, or before the old leader returned
            after more than the expected failover time.
        NOT_EXERCISED: The old leader returned before an election was due.
        NO_QUORUM: Too few voters were left to elect a leader.
    """

    ELECTED = "elected"
    CENSORED = "censored"
    NOT_EXERCISED = "not exercised"
    NO_QUORUM = "no quorum"


class Failover(Record, frozen=True):
    """The failover of one Raft group, from the failed leader ``victim`` to its successor."""

    victim: str
    group: str
    cause: str
    """One of `CAUSES`."""
    old_term: int
    outcome: Outcome
    counted_from: Interval
    """When the failover began, on the controller's clock."""
    elected: Interval | None = None
    """Seconds until a successor was elected. The upper bound is infinite if none was."""
    agreed: Interval | None = None
    """Seconds until a majority of the live voters reported the new leader."""
    new_leader: str | None = None
    new_term: int | None = None
    predicted: Interval | None = None
    """The duration that the election timeouts predict for this failover, or None if unknown."""
    t: float | None = None
    counts_from: str = "exit"
    """The event at which the failover began: "exit", "last contact", "removal" or "switchover request"."""
    unseen: bool = False
    """Whether raftfleet missed the old leader's failure. The duration then cannot fail a check."""
    elections: int = 0
    """The number of elections. More than one indicates split votes."""
    unobserved: bool = False
    """Whether missed status polls made ``elected`` less precise, or may have hidden an election."""
    dynamic: bool = False
    """Whether the Raft group is one of many that can be created and deleted, such as a queue."""
    leaderless: float = 0.0
    """If the old leader returned before an election was due, the seconds seen without a leader."""

    @property
    def group_label(self) -> str:
        """The Raft group's name in metrics and comparisons. All dynamic Raft groups share one name."""
        return DYNAMIC if self.dynamic else self.group

    @property
    def versus_expected(self) -> str:
        """How the failover time compares with the range that the election timeouts predict.

        The result is "below", "inside" or "above", or "" if that is unknown.
        """
        if self.elected is None or self.predicted is None or self.outcome is not Outcome.ELECTED:
            return ""
        if self.elected.hi < self.predicted.lo:
            return "" if self.cause == LOST else "below"  # it may have been a planned handover
        if self.elected.lo > self.predicted.hi:
            return "above"
        contained = self.elected.lo in self.predicted and self.elected.hi in self.predicted
        return "inside" if contained or not self.unobserved else ""


class Move(Record, frozen=True):
    """An election that deposed or re-elected a healthy leader.

    Attributes:
        returned: The nodes that had returned from downtime, a pause or a partition earlier in the
            drill.
        cause: The fault or stop from which a node returned last, such as "partition of n2".
        unseen: The nodes that did not respond shortly before, and so may have caused the election.
        dcs_leaderless: The DCS (the store of the leader lock) had no leader shortly before, which
            explains the election.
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
    dcs_leaderless: bool = False


class Deposed(Record, frozen=True):
    """The replacement of the leader ``old`` while it was running and not paused or partitioned.

    ``at`` is the time interval in which ``new`` was elected.
    """

    group: str
    old: str
    new: str
    at: Interval


class NodeLeft(Record, frozen=True):
    """A node that exited, was paused or was partitioned, and the Raft groups that it led.

    ``isolated`` is true for a pause or a partition. If the system has no leaders, ``groups`` lists
    all groups.
    """

    node: str
    groups: tuple[str, ...]
    isolated: bool


class RetainedLeader(Record, frozen=True):
    """A leader that kept its role during a network partition, in a system that allows this.

    The partition separated the leader from its peers, or from the DCS (the external store that
    holds the leader lock).
    """

    node: str
    group: str
    cause: str
    t: float


class LeadershipChanges(Record):
    """All leadership changes of one drill.

    Attributes:
        failovers: One entry for each Raft group whose leader exited, was paused or was partitioned.
        retained: Leaders that were partitioned for longer than a failover takes, and were allowed
            to keep their role.
        moves: Elections that deposed or re-elected a healthy leader.
        deposed: Leaders that were replaced while running and reachable, even if degraded by a
            fault.
        unknown: The (node, Raft group) pairs for which the role of a node in ``departed`` is
            unknown.
        departed: All nodes that exited, were paused or were partitioned.
        stranded: The (node, Raft group) pairs in which a departed node was the leader of a dynamic
            Raft group, such as a queue, that has too few replicas for a failover.
    """

    failovers: list[Failover] = field(default_factory=list)
    retained: list[RetainedLeader] = field(default_factory=list)
    moves: list[Move] = field(default_factory=list)
    deposed: list[Deposed] = field(default_factory=list)
    unknown: list[tuple[str, str]] = field(default_factory=list)
    departed: list[NodeLeft] = field(default_factory=list)
    stranded: list[tuple[str, str]] = field(default_factory=list)

    def of(self, outcome: Outcome) -> list[Failover]:
        """Return the failovers with this outcome."""
        return [failover for failover in self.failovers if failover.outcome is outcome]


_UNPLANNED = frozenset({"crash", "gone", HOST_LOSS})
_NO_VOTE = (-1, 0, "")
_POLL_GAP = 1.0
"""An election's time is imprecise if the polls before and after it are more seconds apart."""


class _PendingFailover(Record):
    """A failover whose outcome is not known yet."""

    departure: Departure
    group: str
    term: int
    out_of_quorum: bool = False
    gave_up: bool = False
    assigned: bool = False
    """Whether a controller assigns the leader. It can raise the term without any election."""
    logs: dict[str, int | None] = field(default_factory=dict)

    @property
    def survivor_lags(self) -> bool:
        """Whether one of the surviving nodes has a shorter log, and so cannot win the election."""
        return not self.assigned and len(set(self.logs.values()) - {None}) > 1

    def rounds(self, term: int) -> int:
        """Return how many election rounds a failover took, given the new leader's ``term``."""
        return 1 if self.assigned else term - self.term

    def note(self, node: str, status: GroupStatus | None) -> None:
        """Update this unfinished failover from a status that ``node`` reported.

        For the old leader, record whether it has stepped down. For a follower, record its last log
        index, which shows whether it can win the election. Only the old term counts for that,
        because afterwards the index may include entries of the new leader.
        """
        if status is None:
            return
        self.assigned = self.assigned or status.in_sync is not None
        if node == self.departure.node:
            self.gave_up = self.gave_up or status.role not in {None, Role.LEADER}
        elif status.term == self.term:
            self.logs[node] = status.last_log


def leadership_changes(window: Window, observation_gaps: ObservationGaps) -> LeadershipChanges:
    """Return the failovers and other leadership changes of a drill."""
    return _Tracker(window, observation_gaps).run()


class _Tracker:
    """Tracks the leader of every Raft group through the events of a drill."""

    def __init__(self, window: Window, observation_gaps: ObservationGaps) -> None:
        self._window = window
        self._observation_gaps = observation_gaps
        self._changes = LeadershipChanges()
        self._coming = list(departures(window))
        self._pending: list[_PendingFailover] = []
        self._agreeing: list[int] = []
        self._last_decided: dict[str, _PendingFailover] = {}
        self._leaders: dict[str, tuple[str, int]] = {}
        self._left: set[tuple[str, str]] = set()
        self._stepped_down: dict[str, float] = {}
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
                if after.generation != before.generation:
                    self._rebuilt(event)
                self._seen(event, before)
                self._agree(event, after)
                for group in sorted(before.dynamic.keys() - after.dynamic.keys()):
                    self._deleted(group, event.since)
            elif isinstance(event, ev.NodeExited | ev.NodeFound | ev.FaultIntent):
                self._count_voters(after)
        for pending in self._pending:
            self._finish(pending)
        if not self._window.drill.run_kind.records_changes:
            self._changes.failovers = [replace(f, predicted=None) for f in self._changes.failovers]
        self._changes.failovers.sort(key=lambda f: (f.counted_from.lo, f.t or 0.0, f.group))
        return self._changes

    def _finish(self, pending: _PendingFailover) -> None:
        """Record a failover for which no successor was observed until the end of the drill."""
        end = self._last_seen_leaderless(pending.departure)
        if self._window.after.can_have_unlisted_leader(pending.group):
            untimed = self._record(pending, Outcome.NOT_EXERCISED)
            self._changes.failovers.append(replace(untimed, unobserved=True))
        elif not self._retained(pending, end):
            self._close(pending, end)

    def _rebuilt(self, event: ev.StatusSeen) -> None:
        """Start over with the Raft groups that an observed procedure has rebuilt with lower terms."""
        for pending in [other for other in self._pending if other.group in event.groups]:
            self._pending.remove(pending)
            self._changes.failovers.append(self._record(pending, Outcome.NO_QUORUM))
        for group in event.groups:
            self._leaders.pop(group, None)

    def _deleted(self, group: str, t: float) -> None:
        """Stop tracking the leader of a Raft group that was deleted at time ``t``.

        If the Raft group was still waiting for a new leader, that failover is recorded only if it
        had already taken longer than expected.
        """
        self._leaders.pop(group, None)
        self._left = {pair for pair in self._left if pair[1] != group}
        for pending in [other for other in self._pending if other.group == group]:
            self._pending.remove(pending)
            if t - pending.departure.gone.hi > reaction_of(self._cluster_timing):
                self._close(pending, t)

    def _start_from(self, before: ClusterState) -> None:
        for group, claims in before.claims.items():
            term = max(claims)
            node = max(reversed(claims[term]), key=lambda claimant: before.vote(claimant, term))
            self._leaders[group] = (node, term)
            if before.process_state(node) is not ProcessState.ALIVE:
                self._left.add((node, group))

    def _leave(self, departure: Departure, cluster_state: ClusterState) -> None:
        node = departure.node
        departure.leads = _led_by(cluster_state, node)
        vacated = self._vacated_by(departure)
        departure.leads |= {group: self._leaders[group][1] for group in vacated}
        for group in [g for g in departure.leads if has_no_successor(cluster_state, g)]:
            self._changes.stranded.append((node, group))
            del departure.leads[group]
        for group in cluster_state.fixed_groups:
            status = cluster_state.status(node, group)
            if (status is None or status.role is None) and group not in vacated:
                self._changes.unknown.append((node, group))
        groups = cluster_state.groups if cluster_state.leaderless else departure.leads
        left = NodeLeft(node, tuple(sorted(groups)), departure.isolated)
        self._changes.departed.append(left)
        for group, term in departure.leads.items():
            if any((other.departure.node, other.group) == (node, group) for other in self._pending):
                continue  # an earlier pause or partition already started this failover
            pending = _PendingFailover(vacated.get(group, departure), group, term)
            for name in cluster_state.nodes:
                pending.note(name, cluster_state.status(name, group))
            self._pending.append(pending)
            self._leaders[group] = (node, term)
            self._left.add((node, group))
        if self._window.drill.run_kind.infers_absences:
            away = {n for n in cluster_state.nodes if self._window.away(n, departure.opens)}
            self._count_voters(cluster_state, away)

    def _vacated_by(self, departure: Departure) -> dict[str, Departure]:
        """Return the Raft groups whose leader stepped down, and then crashed without a successor.

        If it stepped down long before its exit, the failover began at some time in between.
        """
        vacated = {}
        for group, since in self._stepped_down.items() if departure.cause in _UNPLANNED else ():
            leader, _ = self._leaders.get(group, ("", 0))
            if leader == departure.node and (leader, group) not in self._left:
                vacated[group] = departure
                if departure.gone.lo - since > _POLL_GAP:
                    gone = Interval(since, departure.gone.hi)
                    vacated[group] = replace(departure, gone=gone, host_time=None)
        return vacated

    def _seen(self, event: ev.StatusSeen, before: ClusterState) -> None:
        for group, status in event.groups.items():
            for pending in self._pending:
                if pending.group == group:
                    pending.note(event.node, status)
            if status.role is Role.LEADER and status.term is not None:
                self._claim(event, group, status.term, before)
            elif status.role is not None and status.term is not None:
                self._reopen(event, group, status.term)
            if group in self._leaders and self._leaders[group][0] == event.node:
                if status.role is Role.LEADER:
                    self._stepped_down.pop(group, None)
                else:
                    self._stepped_down.setdefault(group, event.since)

    def _reopen(self, event: ev.StatusSeen, group: str, term: int) -> None:
        """Continue a failover if the successor stepped down at once, before a majority agreed on it."""
        pending = self._last_decided.get(group)
        for position in self._agreeing:
            failover = self._changes.failovers[position]
            if (
                pending
                and (failover.group, failover.old_term) == (group, pending.term)
                and failover.new_leader == event.node
                and term > (failover.new_term or 0)
                and event.t - (failover.t or 0.0) < _POLL_GAP
            ):
                del self._changes.failovers[position]
                self._agreeing = [n - (n > position) for n in self._agreeing if n != position]
                self._pending.append(pending)
                self._leaders[group] = (failover.victim, failover.old_term)
                self._left.add((failover.victim, group))
                return

    def _claim(self, event: ev.StatusSeen, group: str, term: int, before: ClusterState) -> None:
        old, old_term = self._leaders.get(group, ("", -1))
        if (old, old_term) == (event.node, term) and not self._pending:
            self._left.discard((old, group))
            return  # the leader is unchanged
        vote, old_vote = before.vote(event.node, term), before.vote(old, old_term)
        for pending in [other for other in self._pending if other.group == group]:
            if self._decided(pending, event, term, before):
                self._pending.remove(pending)
                self._last_decided[group] = pending
        if vote < old_vote or (vote == old_vote and event.node != old):
            return
        # A node can get a new partition between the request to stop it and its exit.
        is_stopped = before.node(old).process in {ProcessState.STOPPING, ProcessState.DOWN}
        untouched = (old, group) not in self._left and not is_stopped
        if vote > old_vote and old and untouched and not self._outvoted(event, group, term):
            self._moved(event, group, (old, old_term), before)
        if not self._is_departing(event, group):
            self._left.discard((event.node, group))
        self._leaders[group] = (event.node, term)

    def _is_departing(self, event: ev.StatusSeen, group: str) -> bool:
        # True while a failover away from the reporting node is still in progress.
        return any(
            pending.group == group and pending.departure.node == event.node
            for pending in self._pending
        )

    def _outvoted(self, event: ev.StatusSeen, group: str, term: int) -> bool:
        """Correct a recorded failover if a second node became leader in the same term.

        Some Raft implementations let a node with a higher ID replace a new leader until a majority
        has agreed on that leader. Return whether a failover was corrected.
        """
        for position in self._agreeing:
            failover = self._changes.failovers[position]
            if (failover.group, failover.new_term) == (group, term):
                self._changes.failovers[position] = replace(failover, new_leader=event.node)
                return True
        return False

    def _decided(
        self, pending: _PendingFailover, event: ev.StatusSeen, term: int, before: ClusterState
    ) -> bool:
        departure, gone = pending.departure, pending.departure.gone
        if event.node == departure.node:
            back = departure.is_back(event) or (departure.restart_unseen and term > pending.term)
            if back and departure.isolated and self._already_replaced(pending, event):
                return False
            if back and term >= pending.term and not self._retained(pending, event.since):
                self._changes.failovers.append(self._returned(pending, event, term))
            return back and term >= pending.term
        if before.vote(event.node, term) <= before.vote(departure.node, pending.term):
            return False
        earliest = self._earliest_election(pending, event, term)
        polled = Interval(earliest, event.t)
        elected = (
            polled.minus(gone)
            if earliest < event.since  # another node may have been elected first
            else failover_seconds(self._window, departure, event.node, pending.group, polled)
        )
        if departure.cause == LOST:  # it may have remained leader until just before the election
            elected = Interval(0.0, elected.hi)
        timing = self._cluster_timing
        self._agreeing.append(len(self._changes.failovers))
        self._changes.failovers.append(
            replace(
                self._record(pending, Outcome.ELECTED),
                elected=elected,
                agreed=Interval(elected.lo, float("inf")),
                new_leader=event.node,
                new_term=term,
                unseen=departure.unseen or self._may_have_moved_unseen(pending, event, term),
                predicted=self._predicted(pending.rounds(term), pending, event.t),
                elections=timing.elections(pending.rounds(term))
                if timing
                else max(1, pending.rounds(term)),
                t=event.t,
                unobserved=earliest < event.since
                or event.t - event.since > _POLL_GAP
                or departure.cause == LOST,
            )
        )
        return True

    def _already_replaced(self, pending: _PendingFailover, event: ev.StatusSeen) -> bool:
        # A successor that did not respond to polls is observed long after its election, so
        # later statuses can show that the old leader had been replaced before this event.
        return any(
            view.group == pending.group
            and view.node != event.node
            and view.status.role is Role.LEADER
            and (view.status.term or 0) > pending.term
            and view.since < event.t - _POLL_GAP
            for view in self._window.views_from(event.t)
        )

    def _earliest_election(
        self, pending: _PendingFailover, event: ev.StatusSeen, term: int
    ) -> float:
        gaps = self._holes
        if term > pending.term + 1:
            nodes = self._observation_gaps.nodes
            others = nodes.keys() - {event.node, pending.departure.node}
            gaps = [
                *gaps,
                *self._observation_gaps.stalls(_POLL_GAP),
                *(span for name in others for span in nodes[name]),
            ]
        return min(
            [event.since, *(lo for lo, _ in within(gaps, pending.departure.gone.lo, event.t))]
        )

    def _retained(self, pending: _PendingFailover, until: float) -> bool:
        """Return whether a partitioned leader legitimately stayed leader, and record it if so.

        The result is false if the leader stepped down, as it normally does when it cannot reach the
        DCS (the store of the leader lock).
        """
        departure, timing = pending.departure, self._cluster_timing
        cut = departure.isolated and departure.cause not in FREEZING and not pending.gave_up
        if not (cut and timing and self._window.after.votes.may_keep(departure.cause)):
            return False
        end = until if departure.back is None else departure.back
        if end - departure.gone.hi <= timing.reaction:
            return False
        self._changes.retained.append(
            RetainedLeader(departure.node, pending.group, departure.cause, departure.gone.hi)
        )
        return True

    def _returned(self, pending: _PendingFailover, event: ev.StatusSeen, term: int) -> Failover:
        departure, gone = pending.departure, pending.departure.gone
        predicted = self._predicted(pending.rounds(term), pending, event.t)
        away = (event.since if departure.back is None else departure.back) - gone.hi
        unseen = {*overlapping(self._observation_gaps.nodes, gone.lo, event.t)} - {departure.node}
        hidden = bool(unseen or within(self._holes, gone.lo, event.t))
        if pending.out_of_quorum:
            unobserved = hidden and term > pending.term + 1
            return replace(self._record(pending, Outcome.NO_QUORUM), unobserved=unobserved)
        longest = predicted.hi if predicted else reaction_of(None)
        # An isolated leader learns of a successor only later, so its term proves nothing.
        unobserved = hidden and (term > pending.term or departure.isolated)
        stayed_followers = not unobserved and all(
            self._seconds_as_follower(node, pending, gone.hi + longest, gone.hi + away) > longest
            for node in (self._window.after.nodes.keys() - {departure.node} if hidden else ())
        )
        if away <= longest or not stayed_followers:
            failover = self._record(pending, Outcome.NOT_EXERCISED)
            return replace(failover, unobserved=unobserved, leaderless=0.0 if hidden else away)
        elected = Interval(away, float("inf"))
        return replace(
            self._record(pending, Outcome.CENSORED), elected=elected, predicted=predicted
        )

    def _seconds_as_follower(
        self, node: str, pending: _PendingFailover, since: float, until: float
    ) -> float:
        """Return the time between a node's first and last status as a follower in a period.

        A survivor can stall for the same reason that prevents its election, such as a blocking lookup.
        """
        views = takewhile(lambda view: view.t < until, self._window.views_from(since))
        follower = (node, pending.group, Role.FOLLOWER)
        times = [view.t for view in views if (view.node, view.group, view.status.role) == follower]
        return times[-1] - times[0] if times else 0.0

    def _may_have_moved_unseen(
        self, pending: _PendingFailover, event: ev.StatusSeen, term: int
    ) -> bool:
        # Missed status polls may hide an intermediate leader or an earlier election.
        gone = pending.departure.gone
        unseen = overlapping(self._observation_gaps.nodes, gone.lo, event.t)
        if term > pending.term + 1 and {*unseen} - {event.node, pending.departure.node}:
            return True
        return event.since < gone.lo and event.node in unseen

    def _record(self, pending: _PendingFailover, outcome: Outcome) -> Failover:
        departure = pending.departure
        return Failover(
            victim=departure.node,
            group=pending.group,
            cause=departure.cause,
            old_term=pending.term,
            outcome=outcome,
            counted_from=departure.gone,
            unseen=departure.unseen,
            counts_from=departure.counts_from,
            dynamic=self._window.after.is_dynamic(pending.group),
        )

    def _moved(
        self, event: ev.StatusSeen, group: str, old: tuple[str, int], before: ClusterState
    ) -> None:
        term = event.groups[group].term or old[1]
        if event.node != old[0]:
            if departure := self._running_departure(old[0], event.t):
                pending = _PendingFailover(departure, group, old[1])
                if self._decided(pending, event, term, before):
                    return
            at = Interval(event.since, event.t)
            self._changes.deposed.append(Deposed(group, old[0], event.node, at))
        reaction = reaction_of(self._cluster_timing)
        if _moves_freely(before, event, group, old[0]):
            return
        if self._window.strained(event.since, old[0], event.node, after=reaction):
            return
        if any(
            ended.node == old[0] and ended.at.lo <= event.t <= ended.at.hi + reaction
            for ended in self._window.of(ev.FaultInterfered)
        ):
            return  # the fault itself or the interference can have caused this election
        since = self._elected_after(event, group, old[1]) - reaction
        unseen = overlapping(self._observation_gaps.nodes, since, event.t)
        if old[0] in unseen and event.node != old[0]:
            self._taken_over_unseen(event, group, old, since, before)
            return
        returned = [a for a in self._window.returns if a.back <= event.t]
        names = tuple(sorted({absence.node for absence in returned}))
        cause = returned[-1].name_among(returned) if returned else ""
        dcs_leaderless = any(lo < event.t and hi > since for lo, hi in self._window.dcs_leaderless)
        self._changes.moves.append(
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
                dcs_leaderless=dcs_leaderless,
            )
        )

    def _elected_after(self, event: ev.StatusSeen, group: str, old_term: int) -> float:
        """Return when the other nodes were last seen in the old term, or else the new leader was.

        A restarting node can be elected before it responds to its first poll.
        """
        latest = event.t - _POLL_GAP
        if latest <= event.since:
            return event.since
        # A node that reports the new term even later was in an observation gap.
        end = event.t + self._window.after.silence
        later = (
            view.since
            for view in takewhile(lambda view: view.t <= end, self._window.views_from(event.since))
            if view.group == group
            and view.node != event.node
            and (view.status.term or 0) > old_term
        )
        return max(event.since, min(min(later, default=event.since), latest))

    def _running_departure(self, node: str, t: float) -> Departure | None:
        """Return the switchover or `kill-process` fault that explains a running leader's replacement.

        ``t`` is the time at which its successor was observed. Returns None if there is neither.
        """
        for operation in self._window.operations_of(SWITCHOVER):
            if operation.node == node and operation.lo <= t <= operation.hi:
                return Departure(
                    node, operation.lo, Interval(operation.lo, operation.lo), SWITCHOVER
                )
        for fault in self._window.degrading_faults:
            killed = fault.confirmed if fault.kind == PROCESS_KILL else None
            if killed and node in fault.targets and fault.lo <= t <= fault.hi:
                host_time = fault.host_times.get(node)
                return Departure(node, fault.lo, killed, fault.kind, host_time=host_time)
        return None

    def _taken_over_unseen(
        self,
        event: ev.StatusSeen,
        group: str,
        old: tuple[str, int],
        since: float,
        before: ClusterState,
    ) -> None:
        """Record a failover for a leader that was replaced while it was not responding."""
        node, term = old
        lo = next(
            lo for lo, hi in self._observation_gaps.nodes[node] if lo < event.t and since < hi
        )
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
            failover = self._changes.failovers[position]
            leader = after.leader(failover.group)
            if leader is None or leader.term < (failover.new_term or 0):
                continue
            if leader.node == failover.new_leader and leader.term == failover.new_term:
                agreed = Interval(event.since, event.t).minus(failover.counted_from)
                self._changes.failovers[position] = replace(failover, agreed=agreed)
            self._agreeing.remove(position)

    def _count_voters(self, after: ClusterState, away: Collection[str] = ()) -> None:
        for pending in self._pending:
            pending.out_of_quorum = pending.out_of_quorum or not _can_elect(after, pending, away)

    def _last_seen_leaderless(self, departure: Departure) -> float:
        node, unseen = departure.node, self._observation_gaps
        started = [e.t for e in self._window.of(ev.NodeStartIntent) if e.node == node]
        back = [t for t in started if t >= departure.gone.lo and unseen.at_end(node)]
        holes = [lo for lo, _ in within(self._holes, departure.gone.lo, self._window.end)]
        if departure.interfered and departure.back is not None:
            back.append(departure.back)
        return min([unseen.last_full_view(but=node), *back, *holes])

    def _close(self, pending: _PendingFailover, end: float) -> None:
        gone = pending.departure.gone
        outcome = Outcome.NO_QUORUM if pending.out_of_quorum else Outcome.CENSORED
        elections = (
            1 if end >= self._window.end else 2
        )  # an unobserved first election may have failed
        self._changes.failovers.append(
            replace(
                self._record(pending, outcome),
                elected=Interval(max(0.0, end - gone.hi), float("inf")),
                predicted=self._predicted(elections, pending, end),
                unobserved=end < self._window.end,
            )
        )

    def _predicted(
        self, elections: int, pending: _PendingFailover, until: float
    ) -> Interval | None:
        """Return the failover time that the election timeouts predict, or None if they are unknown.

        If the DCS (the store of the leader lock) was slow to elect its own leader, that delay is
        added to the upper bound. A new etcd leader also extends every lease by its election timeout,
        which the duration of its election bounds.
        """
        timing, gone = self._cluster_timing, pending.departure.gone.hi
        if timing is None or pending.departure.cause == SWITCHOVER:
            return None
        predicted = timing.predict(
            timing.elections(elections),
            survivors_behind=pending.survivor_lags,
            asked_to_stop=pending.departure.cause in {"stop", PROCESS_KILL}
            or pending.departure.stays_up,
            still_heard=pending.departure.cause == "partition-in",
            silent=pending.departure.isolated,
        )
        if timing.store_within is None:
            return predicted
        led = [e.t for e in self._window.of(ev.StoreLed) if e.leader and gone < e.t <= until]
        election = max(led, default=gone) - gone
        late = 2 * election - timing.store_within if election > timing.store_within else 0.0
        return Interval(predicted.lo, predicted.hi + late)


def _led_by(cluster_state: ClusterState, node: str) -> dict[str, int]:
    """Return the Raft groups, with terms, in which a node last reported itself as leader.

    A Raft group is omitted if another node has since been elected its leader.
    """
    led = {}
    for group, observation in cluster_state.node(node).groups.items():
        term, role = observation.status.term, observation.status.role
        claims = cluster_state.claims.get(group, {}).items()
        votes = [cluster_state.vote(name, claimed) for claimed, names in claims for name in names]
        if role is not Role.LEADER or term is None:
            continue
        if cluster_state.vote(node, term) >= max(votes, default=_NO_VOTE):
            led[group] = term
    return led


def _moves_freely(before: ClusterState, event: ev.StatusSeen, group: str, old: str) -> bool:
    """Return whether a node's new term as leader of a Raft group is normal even without a fault."""
    status = event.groups[group]
    # A controller can raise the term whenever it changes the in-sync replicas.
    is_routine = status.in_sync is not None if event.node == old else status.preferred == event.node
    return is_routine or is_changing(before, group, event.t) or has_no_successor(before, group)


def _can_elect(
    cluster_state: ClusterState, pending: _PendingFailover, away: Collection[str]
) -> bool:
    """Return whether enough voters are running, and not paused or partitioned, to elect a leader."""
    up = {
        name for name, node in cluster_state.nodes.items() if node.process is not ProcessState.DOWN
    }
    up -= {*cluster_state.isolated, *away, pending.departure.node}
    groups: tuple[str, ...] = (pending.group,)
    if pending.group in cluster_state.dynamic:
        if not can_elect(cluster_state, pending.group, up):
            return False
        groups = cluster_state.fixed_groups if pending.assigned else ()  # the controller's quorum
    sets = [voters for group in groups for voters in _voter_sets(cluster_state, group)]
    to_lead = cluster_state.votes.to_lead
    return all(len(up & set(voters)) >= to_lead(len(voters)) for voters in sets if voters)


def _voter_sets(cluster_state: ClusterState, group: str) -> tuple[tuple[str, ...], ...]:
    shown = [
        observation.status.voters
        for node in cluster_state.nodes.values()
        if (observation := node.groups.get(group)) is not None and observation.status.voters
    ]
    return shown[0] if shown else (tuple(sorted(cluster_state.voting)),)
