"""One drill's section of the journal, with the cluster state after each event."""

import math
from bisect import bisect_left, bisect_right
from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping, Sequence
from functools import cached_property
from itertools import accumulate, islice, pairwise
from typing import NamedTuple, cast

from msgspec.structs import replace

from raftfleet.domain.cluster.cluster_state import ISOLATING, ClusterState, ProcessState
from raftfleet.journal import events as ev
from raftfleet.journal.codec import traffic_kinds
from raftfleet.journal.fold import advance
from raftfleet.util.record import Record
lazy from raftfleet.domain.values import GroupStatus, Interval
lazy from raftfleet.journal.reader import Span

from .absences import Absence, FaultSpan, absences, fault_spans
from .lock_lapses import bounded_downtime, bounded_fault, lock_lapses
from .observed_absences import ObservedAbsence, observed_absences
from .operations import Operation, operations_in
lazy from .exits import Exit
lazy from .journal_holes import Hole
lazy from .processes import NodeProcess
lazy from .run import Run
lazy from .spans import TimeSpan

__all__ = ["Step", "View", "Window"]


_CAUSED_BY_DRILL = {"stop", "kill", "removal", *ISOLATING}
_JUST_BEFORE = 10.0
"""`Window.away` also accepts times up to this many seconds before the start of the drill."""


class Step(NamedTuple):
    """One journal event of a drill, with the cluster state before and after it.

    If the event is a status poll, ``news`` lists the Raft groups in which the node's state changed,
    for example to a new term or role. A mere increase of the log or applied index does not count.
    """

    event: ev.Event
    before: ClusterState
    after: ClusterState
    news: Sequence[str] = ()


class View(NamedTuple):
    """The status that one node reported for one Raft group in a poll at time ``t``.

    If the status differs from the previous poll, the change happened between ``since`` and ``t``.
    ``process`` increases with each restart of the node, so it identifies the reporting process.
    """

    node: str
    group: str
    since: float
    t: float
    status: GroupStatus
    process: int


class Window(Record, frozen=True, eq=False, dict=True):
    """The journal events of one drill, with cached lookups such as its faults and writes.

    Attributes:
        recorded: The drill's events, and the events that follow until the next drill.
        before: The cluster state when the drill began.
        generations: Events that mark a wipe of all nodes' data. They are added for wipes that the
            analysis inferred, but that the journal does not record.
    """

    run: Run
    span: Span
    recorded: Sequence[ev.Event]
    before: ClusterState
    generations: Sequence[ev.ClusterGeneration] = ()

    @cached_property
    def drill(self) -> ev.DrillStarted:
        """The `DrillStarted` event, which holds the drill's expected checks, limits and other settings."""
        event = self.recorded[0]
        assert isinstance(event, ev.DrillStarted)  # noqa: S101 - every span starts with one
        return event

    @cached_property
    def ended(self) -> ev.DrillEnded | None:
        """The drill's end event, or None if the journal ends before it."""
        event = self.recorded[self.last - self.span.start]
        return event if isinstance(event, ev.DrillEnded) else None

    @property
    def cut(self) -> bool:
        """Whether the drill was aborted or its journal is truncated, so events may be missing."""
        return self.ended is None or bool(self.ended.aborted)

    @cached_property
    def holes(self) -> tuple[Hole, ...]:
        """The stretches of events that a damaged journal is missing, up to and including this drill."""
        return tuple(hole for hole in self.run.holes if hole.index <= self.span.until)

    @cached_property
    def last(self) -> int:
        """The journal index of the drill's last event."""
        return self.span.until - 1 if self.span.end is None else self.span.end

    @cached_property
    def events(self) -> Sequence[ev.Event]:
        """The drill's events, from `drill.started` to `drill.ended`."""
        events = list(self.recorded[: self.last - self.span.start + 1])
        for generation in self.generations:
            position = next(
                (i for i, event in enumerate(events) if event.t >= generation.t), len(events)
            )
            events.insert(max(1, position), generation)
        return events

    @cached_property
    def notable(self) -> Sequence[tuple[int, ev.Event]]:
        """The drill's (journal index, event) pairs, without high-volume events such as writes."""
        return self.run.journal.notable_between(self.span.start, self.last + 1)

    @cached_property
    def logs(self) -> Sequence[ev.LogTally | ev.LogCollected | ev.LogMissing]:
        """The log collection events, from the start of this drill until the next drill."""
        notable = self.run.journal.notable_between(self.span.start, self.span.until)
        kinds = (ev.LogTally, ev.LogCollected, ev.LogMissing)
        events = (event for _, event in notable if isinstance(event, kinds))
        return [e for e in events if not (isinstance(e, ev.LogMissing) and e.output)]

    @property
    def unread_outputs(self) -> Sequence[ev.LogMissing]:
        """The events about the nodes' separate stderr that could not be read, in the period of `logs`."""
        notable = self.run.journal.notable_between(self.span.start, self.span.until)
        return [event for _, event in notable if isinstance(event, ev.LogMissing) and event.output]

    @property
    def afterwards(self) -> Sequence[ev.Event]:
        """The events between the end of this drill and the next, such as collected logs."""
        return self.recorded[self.last - self.span.start + 1 :]

    @cached_property
    def start(self) -> float:
        """When the drill began, on the controller's clock."""
        return self.drill.t

    @cached_property
    def end(self) -> float:
        """When the drill ended, or the time of its last event if it has no end event."""
        return self.ended.t if self.ended else max(event.t for event in self.events)

    @cached_property
    def _folded(self) -> tuple[Sequence[Step], ClusterState]:
        steps, cluster_state, now = [], self.before, self.before.t
        unconfirmed = {fault.fault for fault in self.unconfirmed_faults}
        of_clients = traffic_kinds() - {ev.StatusSeen}
        for event in self.events:
            now = event.t if event.t > now else now  # noqa: FURB136 - `max` takes four times as long
            if type(event) in of_clients:
                continue
            if now > event.t and now > cluster_state.t:
                cluster_state = replace(cluster_state, t=now)
            if unconfirmed and isinstance(event, ev.FaultIntent) and event.fault in unconfirmed:
                continue
            after = advance(cluster_state, event)
            news = _news(event, cluster_state, after) if isinstance(event, ev.StatusSeen) else ()
            steps.append(Step(event, cluster_state, after, news))
            cluster_state = after
        return steps, cluster_state if now <= cluster_state.t else replace(cluster_state, t=now)

    @property
    def steps(self) -> Sequence[Step]:
        """The drill's events, each with the cluster state before and after it.

        Client writes and reads are omitted, and so are the intents of unconfirmed faults.
        """
        return self._folded[0]

    @cached_property
    def notable_steps(self) -> Sequence[Step]:
        """The drill's main events, each with the cluster state before and after it.

        Client writes and reads are omitted, and so are status polls in which only log indices
        advanced.
        """
        return [
            step
            for step in self.steps
            if step.news
            or not isinstance(step.event, ev.StatusSeen)
            or step.before.node(step.event.node).silent_since is not None
        ]

    @property
    def after(self) -> ClusterState:
        """The cluster state at the end of the drill."""
        return self._folded[1]

    @property
    def cluster(self) -> ev.ClusterDescribed | None:
        """The product, nodes and timeouts of the cluster under test, or None if not recorded."""
        return self.after.cluster

    def of[E: ev.Event](self, kind: type[E]) -> Sequence[E]:
        """Return the drill's events of one type."""
        return cast("Sequence[E]", self._kinds.get(kind, ()))

    @cached_property
    def _kinds(self) -> Mapping[type[ev.Event], Sequence[ev.Event]]:
        kinds: dict[type[ev.Event], list[ev.Event]] = defaultdict(list)
        for event in self.events:
            kinds[type(event)].append(event)
        return kinds

    @cached_property
    def writes_via(self) -> Mapping[str, Sequence[ev.WriteEnded]]:
        """The drill's writes, by the node to which they were sent."""
        writes = defaultdict(list)
        for write in self.of(ev.WriteEnded):
            writes[write.via].append(write)
        return dict(writes)

    @cached_property
    def acknowledged(self) -> Sequence[float]:
        """The sorted times at which writes were acknowledged."""
        return sorted([write.t for write in self.of(ev.WriteEnded) if write.outcome == "ok"])

    @cached_property
    def last_written(self) -> Mapping[str, float]:
        """The time of each test client's last write.

        An acknowledged write has the time of its acknowledgement. A failed or skipped write has the
        time for which it was scheduled.
        """
        last: dict[str, float] = {}
        for write in self.of(ev.WriteEnded):
            at = write.t if write.outcome == "ok" else write.intended or write.sent
            if at > last.get(write.writer, -math.inf):
                last[write.writer] = at
        for skipped in self.of(ev.WriteSkipped):
            last[skipped.writer] = max(skipped.until, last.get(skipped.writer, skipped.until))
        return last

    def inside(self, index: int) -> bool:
        """Return whether the event at this journal index belongs to the drill."""
        return self.span.start <= index <= self.last

    @cached_property
    def opening(self) -> tuple[View, ...]:
        """The Raft status that each running node last reported before the drill began.

        There is one entry per node and Raft group.
        """
        return tuple(
            View(
                name,
                group,
                observation.since,
                observation.t,
                observation.status,
                self.process_at(name, observation.seen),
            )
            for name, node in sorted(self.before.nodes.items())
            if node.process is not ProcessState.DOWN
            for group, observation in sorted(node.groups.items())
        )

    @cached_property
    def deletions(self) -> Mapping[str, list[float]]:
        """The times at which dynamic Raft groups, such as queues, were deleted, by name."""
        times: dict[str, list[float]] = {}
        for event, before, after, _ in self.steps:
            if before.dynamic is not after.dynamic:
                for group in before.dynamic.keys() - after.dynamic.keys():
                    times.setdefault(group, []).append(event.t)
        return times

    @cached_property
    def views(self) -> tuple[View, ...]:
        """Every Raft status that a node reported during the drill, in order.

        Statuses from before the drill are in `opening`.
        """
        return tuple(
            View(event.node, group, event.since, event.t, status, process)
            for event in self.of(ev.StatusSeen)
            for process in [self.process_at(event.node, event.t)]
            for group, status in event.groups.items()
        )

    @cached_property
    def status_changes(self) -> Sequence[View]:
        """The Raft statuses that nodes reported just before and after each change of state.

        A change of state is, for example, a new role, term or set of voters, or an index that
        decreased. The first and last status of each process are included too. Checks run faster on
        this selection than on all statuses.
        """
        responses = [
            (step.event, step.news) for step in self.steps if isinstance(step.event, ev.StatusSeen)
        ]
        kept: set[tuple[int, str]] = set()
        rows: dict[tuple[str, int], dict[str, int]] = defaultdict(dict)
        for place, (event, news) in enumerate(responses):
            last = rows[event.node, self.process_at(event.node, event.t)]
            for group in event.groups:
                if group not in last:
                    kept.add((place, group))
                elif group in news:
                    kept |= {(last[group], group), (place, group)}
                last[group] = place
        kept |= {(place, group) for last in rows.values() for group, place in last.items()}
        return [self._view(responses[place][0], group) for place, group in sorted(kept)]

    def _view(self, event: ev.StatusSeen, group: str) -> View:
        process = self.process_at(event.node, event.t)
        return View(event.node, group, event.since, event.t, event.groups[group], process)

    def views_from(self, t: float) -> Iterator[View]:
        """Yield the Raft statuses that nodes reported, in order, starting at time ``t``."""
        first = bisect_left(self._newest_status, t)
        for event in islice(self.of(ev.StatusSeen), first, None):
            yield from (self._view(event, group) for group in event.groups)

    @cached_property
    def _newest_status(self) -> Sequence[float]:
        """For each status event of the drill, the latest timestamp up to and including that event.

        Events can be slightly out of order. This list is always sorted, so it allows binary search.
        """
        return list(accumulate((event.t for event in self.of(ev.StatusSeen)), max))

    def process_at(self, node: str, t: float) -> int:
        """Return the number of a node's process at time ``t``, as in `View.process`."""
        return bisect_right(self.run.beginnings.get(node, ()), t)

    @property
    def processes(self) -> Mapping[str, list[NodeProcess]]:
        """The processes of every node in the whole run, oldest first."""
        return self.run.processes

    @cached_property
    def present(self) -> Sequence[NodeProcess]:
        """The processes that existed at any time during the drill."""
        first, last = self.span.start, self.last
        return [
            process
            for processes in self.processes.values()
            for process in processes
            if process.index <= last
            and not 0 <= max(process.exited_index, process.vanished_index) < first
        ]

    def started(self) -> list[NodeProcess]:
        """Return the processes that began in the drill, in order."""
        return sorted(
            (
                process
                for process in self.present
                if process.started is not None and self.inside(process.index)
            ),
            key=lambda process: process.began,
        )

    @cached_property
    def exits(self) -> tuple[Exit, ...]:
        """Every process exit during the drill, and every stop signal that a process survived."""
        return tuple(exit_ for exit_ in self.run.exits if self.inside(exit_.index))

    @cached_property
    def faults(self) -> tuple[FaultSpan, ...]:
        """The faults that were injected during the drill, and were confirmed to have taken effect."""
        return tuple(fault for fault in self._all_faults if self.inside(fault.index))

    @cached_property
    def unconfirmed_faults(self) -> tuple[FaultSpan, ...]:
        """The attempts to inject a fault that may or may not have affected the nodes in this drill."""
        return tuple(
            fault
            for fault in self._attempts
            if fault.confirmed is None and fault.index <= self.last and fault.hi >= self.start
        )

    @cached_property
    def operations(self) -> tuple[Operation, ...]:
        """The switchovers and maintenance commands of the drill, in order."""
        return operations_in(event for _, event in self.notable)

    def operations_of(self, kind: str) -> list[Operation]:
        """Return the drill's planned operations of one kind: "switchover" or "maintenance"."""
        return [operation for operation in self.operations if operation.kind == kind]

    @cached_property
    def _all_faults(self) -> list[FaultSpan]:
        return [fault for fault in self._attempts if fault.confirmed]

    @cached_property
    def _attempts(self) -> list[FaultSpan]:
        faults = fault_spans(entry for entry in self.run.fault_events if entry[0] < self.span.until)
        return [bounded_fault(fault, self._lock_lapses, self.end) for fault in faults]

    @cached_property
    def _lock_lapses(self) -> Sequence[Interval]:
        notable = self.run.journal.notable_between(self.span.start, self.span.until)
        return lock_lapses(event for _, event in notable)

    @cached_property
    def absences(self) -> Sequence[Absence]:
        """The periods in which nodes were down, paused or partitioned, not only in this drill."""
        if self.drill.run_kind.infers_absences:
            return self.observed_absences
        downtimes = [bounded_downtime(down, self._lock_lapses) for down in self.run.downtimes]
        return absences(downtimes, self._all_faults)

    @cached_property
    def observed_absences(self) -> Sequence[ObservedAbsence]:
        """The absences during an observed procedure, with their evidence. A drill has none."""
        return observed_absences(self) if self.drill.run_kind.infers_absences else ()

    @cached_property
    def procedure(self) -> TimeSpan | None:
        """When the observed procedure ran, or None if this is a drill or it did not start."""
        ended = min((event.t for event in self.of(ev.ProcedureEnded)), default=self.end)
        return next(((started.t, ended) for started in self.of(ev.ProcedureStarted)), None)

    @cached_property
    def degrading_faults(self) -> tuple[FaultSpan, ...]:
        """The faults that degraded a node but left it reachable, such as a slow disk.

        Faults of the run's earlier drills are included.
        """
        return tuple(fault for fault in self._all_faults if fault.degrades)

    def strained(self, t: float, *nodes: str, after: float = 0.0) -> bool:
        """Return whether a fault such as a slow link or full disk affected any of the nodes at ``t``.

        A fault still counts for ``after`` seconds after it has ended.
        """
        return any(
            fault.lo <= t <= fault.hi + after and {*fault.targets, *fault.peers}.intersection(nodes)
            for fault in self.degrading_faults
        )

    def without_power(self, node: str, t: float) -> bool:
        """Return whether a node's power was off, or being cut, at time ``t``.

        A process may notice a simulated power cut, and exit, before it is killed. That can also
        happen if the power cut then fails on another host, and so is never confirmed.
        """
        return any(
            fault.kind == "power-off" and node in fault.targets and fault.intended <= t <= fault.hi
            for fault in (*self.faults, *self.unconfirmed_faults)
        )

    @cached_property
    def returns(self) -> tuple[Absence, ...]:
        """The downtimes, pauses and partitions that ended during the drill, ordered by their end."""
        ended = [absence for absence in self.absences if self.start <= absence.hi <= self.end]
        return tuple(sorted(ended, key=lambda absence: absence.hi))

    @cached_property
    def disruptions(self) -> Sequence[TimeSpan]:
        """The periods of all downtimes, faults and planned operations that overlap the drill."""
        spans = [(each.lo, each.hi) for each in self.absences]
        spans += [(each.lo, each.hi) for each in self.degrading_faults]
        spans += [(each.lo, each.hi) for each in self.operations]
        spans += [self.procedure] if self.procedure else []
        return [(lo, hi) for lo, hi in spans if lo <= self.end and hi >= self.start]

    @cached_property
    def dcs_leaderless(self) -> Sequence[TimeSpan]:
        """The periods in which the DCS (the store of the leader lock) had no leader."""
        seen = self.of(ev.StoreLed)
        ends = [*(event.since for event in seen[1:]), self.end]
        return [(event.t, end) for event, end in zip(seen, ends, strict=False) if not event.leader]

    @cached_property
    def voters(self) -> frozenset[str]:
        """The nodes that count for a quorum: all but those that stayed learners during the drill."""
        return frozenset(self.after.nodes) - (self.before.learners & self.after.learners)

    def without_quorum(self, lo: float, hi: float, *, tolerated: Iterable[FaultSpan] = ()) -> float:
        """Return the seconds from ``lo`` to ``hi`` in which the drill's faults left no quorum.

        Faults in ``tolerated`` are ignored, because the cluster is configured to survive them.
        An observed procedure is responsible for its own loss of the quorum, so its result is 0.
        """
        if not self.drill.run_kind.excuses_own_damage:
            return 0.0
        ignored = {(fault.kind, fault.lo) for fault in tolerated}
        caused_by_drill = [
            absence
            for absence in self.absences
            if absence.kind in _CAUSED_BY_DRILL and (absence.kind, absence.lo) not in ignored
        ]
        ends = {
            lo,
            hi,
            *(
                end
                for absence in caused_by_drill
                for end in (absence.lo, absence.hi)
                if lo < end < hi
            ),
        }
        size, seconds = len(self.voters), 0.0
        enough = self.after.votes.to_go_on(size)
        for begin, end in pairwise(sorted(ends)):
            down = {
                absence.node
                for absence in caused_by_drill
                if absence.lo <= begin and absence.hi >= end
            }
            if len(self.voters - down) < enough:
                seconds += end - begin
        return seconds

    def away(self, node: str, t: float, *, seen_from: str = "") -> bool:
        """Return whether a node was down, paused or partitioned at time ``t``.

        With ``seen_from``, a partition counts only if it separated the node from that other node.
        """
        for absence in self._absences_of.get(node, ()):
            if absence.lo <= t < absence.hi and (not seen_from or absence.concerns(seen_from)):
                return True
        return False

    @cached_property
    def _absences_of(self) -> Mapping[str, list[Absence]]:
        by_node: dict[str, list[Absence]] = {}
        for absence in self.absences:
            if absence.hi > self.start - _JUST_BEFORE:
                by_node.setdefault(absence.node, []).append(absence)
        return by_node


def _news(event: ev.StatusSeen, before: ClusterState, after: ClusterState) -> list[str]:
    old, new = before.node(event.node).groups, after.node(event.node).groups
    return [
        group
        for group, status in event.groups.items()
        if group not in old
        or group not in new
        or new[group].t == event.t  # something else changed
        or not _only_rose(old[group].status, status)
    ]


def _only_rose(old: GroupStatus, new: GroupStatus) -> bool:
    applied = new.last_applied or 0
    return (
        (old.last_applied or 0) <= applied
        and (old.last_log or 0) <= (new.last_log or 0)
        and (new.last_log is None or applied <= new.last_log)
        and old.history == new.history
    )
