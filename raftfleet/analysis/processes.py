"""All processes of every node: started, ready, signalled, gone; in order.

Events of one process are matched by its pid and start time. Checks ask processes and not events,
because a crash may be written long after it happened.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, NamedTuple

from msgspec import field

from raftfleet.journal import events as ev
from raftfleet.journal.fold import same_process
from raftfleet.journal.values import Interval, MemberState
from raftfleet.record import Record

from .supervisor_kills import SupervisorKills

if TYPE_CHECKING:
    from collections.abc import Sequence

    from raftfleet.journal.values import Incarnation

__all__ = ["NodeProcess", "Signal", "processes_of"]

_CLOCKS_AGREE = 2.0
"""Seconds by which two readings of one boot clock may disagree: it never steps."""


class Signal(Record):
    """A signal to a process, and the event that says that it outlived its grace period, if any."""

    index: int
    sent: ev.NodeSignalled
    not_exited: ev.NodeNotExited | None = None
    not_exited_index: int = -1


class SeenAlive(NamedTuple):
    """The host was asked and showed this process alive; ``position`` is the event's index."""

    position: int
    t: float


class NodeProcess(Record):
    """One process of a node; every index is the position of an event in the journal."""

    node: str
    incarnation: Incarnation
    index: int
    started: ev.NodeStarted | None = None
    ready: ev.NodeReady | None = None
    signals: list[Signal] = field(default_factory=list)
    exited: ev.NodeExited | None = None
    exited_index: int = -1
    vanished: float | None = None
    """Its host no longer showed it, or showed another process in its place, and nobody saw how it
    ended."""
    vanished_index: int = -1
    last_seen: float = float("-inf")
    """When it was still there."""
    stop_intent: ev.NodeStopIntent | None = None
    """We were about to signal it then, and whether the signal arrived is not known."""
    rebooted: bool = False
    """Its host rebooted meanwhile."""
    wiped_at: float | None = None
    """The node's data were removed, so it had ended before, and nobody wrote how."""
    removed_at: float | None = None
    """We were about to remove its node from the cluster then, and some systems end a removed node's
    process."""
    found: list[SeenAlive] = field(default_factory=list)
    wiped: bool = False
    """It began with empty data."""
    not_before: float = float("-inf")
    supervisor_kill: str = ""
    """For example "killed by systemd (WatchdogSec=)"; empty unless its supervisor ended it."""

    @property
    def over(self) -> bool:
        """Whether its end is known."""
        ends = (self.exited, self.vanished, self.wiped_at)
        return any(end is not None for end in ends)

    @property
    def began(self) -> float:
        """When it began, at the earliest; minus infinity when nothing says so."""
        return self.started.at.lo if self.started else self.not_before

    def ready_before(self, signalled: ev.NodeSignalled) -> bool:
        """Whether it was known to be ready when a signal came."""
        return self.ready is not None and self.ready.t <= signalled.at.hi

    @property
    def ended(self) -> Interval | None:
        """When its process was gone, when that is known."""
        return self.exited.at if self.exited else None

    @property
    def ended_by_removal(self) -> bool:
        """Whether it ended by itself after its node was removed from the cluster."""
        return (
            self.exited is not None
            and self.removed_at is not None
            and self.ending_signal is None
            and self.exited.at.hi >= self.removed_at
        )

    @property
    def ending_signal(self) -> ev.NodeSignalled | None:
        """The signal that ended it; None when it ended by itself, or has not ended."""
        if self.exited is None:
            return None
        sent = [s.sent for s in self.signals if s.sent.at.lo <= self.exited.at.hi]
        return max(sent, key=lambda one: one.at.lo, default=None)

    @property
    def asked_to_stop(self) -> bool:
        """Whether a signal ended it that it could act on."""
        signal = self.ending_signal
        return signal is not None and not signal.signal.upper().endswith("KILL")


def processes_of(events: Sequence[tuple[int, ev.Event]]) -> dict[str, list[NodeProcess]]:
    """Return every node's processes, oldest first; each event comes with its index."""
    collector = _Collector()
    for index, event in events:
        collector.take(index, event)
    for node, began in _reboots(events).items():
        for process in collector.processes.get(node, ()):
            if process.vanished is not None:
                process.rebooted = any(process.last_seen < t <= process.vanished for t in began)
    kills = SupervisorKills(events)
    for processes in collector.processes.values():
        for process in processes:
            process.supervisor_kill = _supervisor_kill(kills, process)
    return collector.processes


def _supervisor_kill(kills: SupervisorKills, process: NodeProcess) -> str:
    if reported := kills.reported(process.node, process.incarnation):
        return reported
    if process.signals or process.stop_intent or process.rebooted:
        return ""
    if process.ended is not None:
        return kills.inferred(process.node, process.ended.lo, process.ended.hi)
    if process.vanished is not None:
        return kills.inferred(process.node, process.last_seen, process.vanished)
    return ""


def _reboots(events: Sequence[tuple[int, ev.Event]]) -> dict[str, list[float]]:
    """Return when hosts rebooted, on our clock: their boot clocks restarted then."""
    found: dict[str, list[float]] = {}
    before: dict[str, float] = {}
    for _, event in events:
        if isinstance(event, ev.HostClockRead):
            booted = event.received - event.monotonic
            if booted > before.get(event.host, booted) + _CLOCKS_AGREE:
                found.setdefault(event.host, []).append(booted)
            before[event.host] = booted
    return found


class _Collector:
    """Collects processes while the events go by."""

    def __init__(self) -> None:
        self.processes: dict[str, list[NodeProcess]] = {}
        self.wiped: set[str] = set()
        self.shown: dict[str, float] = {}  # when a node's process was last known to be the same
        self.silent: dict[str, float] = {}  # since when a node first fell silent after that

    def take(self, index: int, event: ev.Event) -> None:
        match event:
            case ev.NodeBusy() | ev.CoverageSampled():
                pass  # most events, so they are not tried with every case
            case ev.NodeWiped():
                self._wiped(event)
            case ev.NodeFound():
                self._found(index, event)
            case ev.NodeStarted():
                process = self._process(index, event.node, event.incarnation)
                process.started, process.wiped = event, process.wiped or bool(event.empty)
            case ev.NodeReady():
                self._process(index, event.node, event.incarnation).ready = event
            case ev.NodeSignalled():
                process = self._process(index, event.node, event.incarnation)
                process.signals.append(Signal(index, event))
                process.stop_intent = None
            case ev.NodeStopIntent() | ev.MemberChangeIntent():
                self._intended(event)
            case ev.NodeNotExited():
                self._not_exited(index, event)
            case ev.NodeExited():
                process = self._process(index, event.node, event.incarnation)
                process.exited, process.exited_index = event, index
                self._add_intended_signal(process, event)
            case _:
                pass
        self._last_sign(event)

    def _intended(self, event: ev.NodeStopIntent | ev.MemberChangeIntent) -> None:
        """Keep what we were about to do to the latest process of a node."""
        for process in self.processes.get(event.node, [])[-1:]:
            if isinstance(event, ev.NodeStopIntent):
                process.stop_intent = event
            elif event.to is MemberState.ABSENT and not process.over:
                process.removed_at = event.t

    def _last_sign(self, event: ev.Event) -> None:
        """Keep when the latest process of a node last showed that it lived."""
        match event:
            case ev.NodeStarted():
                self._shown(event.node, event.incarnation, event.at.lo)
            case ev.NodeReady() | ev.NodeBusy() | ev.NodeFound():
                self._shown(event.node, event.incarnation, event.t)
            case ev.StatusMissed():
                self.silent.setdefault(event.node, event.since)
            case _:
                pass

    def _process(self, index: int, node: str, incarnation: Incarnation) -> NodeProcess:
        """Return the record of this process, a new one if need be."""
        processes = self.processes.setdefault(node, [])
        for process in reversed(processes):
            if same_process(process.incarnation, incarnation):
                return process
        process = NodeProcess(node, incarnation, index, wiped=node in self.wiped)
        if processes and processes[-1].ended is not None:
            process.not_before = processes[-1].ended.lo
        elif processes and processes[-1].vanished is not None:
            process.not_before = processes[-1].last_seen
        processes.append(process)
        self.wiped.discard(node)
        return process

    def _add_intended_signal(self, process: NodeProcess, event: ev.NodeExited) -> None:
        """Treat a process that ended while we were signalling it as signalled: the link broke then."""
        meant = process.stop_intent
        if meant is not None and meant.t <= event.at.hi and event.at.lo <= meant.t + meant.grace:
            sent = ev.NodeSignalled(
                node=process.node,
                signal=meant.signal,
                incarnation=process.incarnation,
                at=Interval(meant.t, event.at.hi),
            )
            process.signals.append(Signal(process.exited_index, sent))

    def _wiped(self, event: ev.NodeWiped) -> None:
        self.wiped.add(event.node)
        for process in self.processes.get(event.node, [])[-1:]:
            if not process.over:
                process.wiped_at = event.t

    def _not_exited(self, index: int, event: ev.NodeNotExited) -> None:
        process = self._process(index, event.node, event.incarnation)
        if process.signals:
            process.signals[-1].not_exited = event
            process.signals[-1].not_exited_index = index

    def _found(self, index: int, event: ev.NodeFound) -> None:
        before = self.processes.get(event.node, [])[-1:]
        shown = event.incarnation
        for process in before:
            if not process.over and not same_process(process.incarnation, shown):
                process.vanished, process.vanished_index = event.t, index
                shown_at = self.shown.get(event.node, process.began)
                process.last_seen = max(shown_at, self.silent.get(event.node, shown_at))
        if shown is not None:
            process = self._process(index, event.node, shown)
            process.found.append(SeenAlive(index, event.t))

    def _shown(self, node: str, incarnation: Incarnation | None, t: float) -> None:
        for process in self.processes.get(node, [])[-1:]:
            if same_process(process.incarnation, incarnation):
                self.shown[node] = t
                self.silent.pop(node, None)
