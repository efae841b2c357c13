"""Faults that waited for what a node did: when that began, when the fault was in effect, when it was over."""

from __future__ import annotations

from typing import TYPE_CHECKING

from raftfleet.journal import events as ev
from raftfleet.journal.conditions import Condition
from raftfleet.journal.values import Interval
from raftfleet.record import Record

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator, Mapping

    from raftfleet.journal.cluster_state import ClusterState

    from .window import Window

__all__ = ["Strike", "strikes"]

_ABSENCES = (ev.NodeExited, ev.NodeFound, ev.StatusMissed, ev.CoverageSampled, ev.HostLost)
"""Events by which a node is away: what struck it may be their cause."""


class Strike(Record):
    """One such fault.

    ``due`` is the event that the condition was seen, None if it did not come, and ``struck`` what
    came of it. ``effect`` is when the fault was in effect, and ``ended_by`` the event that shows that
    the condition did not hold any more.
    """

    awaits: ev.FaultAwaits
    due: ev.FaultDue | None = None
    struck: ev.FaultStruck | None = None
    effect: Interval | None = None
    ended_by: ev.Event | None = None

    @property
    def nodes(self) -> tuple[str, ...]:
        """The nodes that it was done to."""
        return self.struck.nodes if self.struck else ()

    @property
    def over(self) -> Interval | None:
        """When the condition did not hold any more, None when it did to the end."""
        return _time_of(self.ended_by) if self.ended_by else None

    @property
    def in_time(self) -> bool:
        """Whether the condition certainly held when the fault took effect."""
        if self.due is None or self.effect is None:
            return False
        over = self.over
        if over is None or self.effect.hi <= over.lo:
            return True
        by_itself = self.due.node in self.nodes and isinstance(self.ended_by, _ABSENCES)
        return by_itself and self.effect.lo <= over.hi


def strikes(window: Window) -> list[Strike]:
    """Return every fault of a drill that waited for a condition, in order."""
    found = {one.wait: Strike(one) for one in window.of(ev.FaultAwaits)}
    if not found:
        return []
    for due in window.of(ev.FaultDue):
        if due.wait in found:
            found[due.wait].due = due
    effects = list(_effects(window))
    for struck in window.of(ev.FaultStruck):
        if strike := found.get(struck.wait):
            strike.struck, strike.effect = struck, _effect(strike, struck, effects)
    _find_ends(window, found)
    return list(found.values())


def _effects(window: Window) -> Iterator[tuple[ev.Event, frozenset[str], Interval]]:
    """Yield what was done to nodes: the event, the nodes, and when it took effect."""
    targets = {one.fault: frozenset(one.targets) for one in window.of(ev.FaultIntent)}
    for confirmed in window.of(ev.FaultConfirmed):
        yield confirmed, targets.get(confirmed.fault, frozenset()), confirmed.at
    for signalled in window.of(ev.NodeSignalled):
        yield signalled, frozenset([signalled.node]), signalled.at


def _effect(
    strike: Strike,
    struck: ev.FaultStruck,
    effects: Iterable[tuple[ev.Event, frozenset[str], Interval]],
) -> Interval | None:
    """Return when a fault took effect: the latest that was done to its nodes since it was due."""
    due = strike.due
    done = [
        at
        for event, nodes, at in effects
        if due and due.seq < event.seq < struck.seq and at.hi >= due.t
        if nodes and nodes <= set(struck.nodes)
    ]
    return max(done, key=lambda at: at.lo, default=None)


def _find_ends(window: Window, found: Mapping[int, Strike]) -> None:
    """Find by which event each condition ended for the node that was seen."""
    watched: dict[int, _Watched] = {}
    for event, _, after, _ in window.steps:
        if isinstance(event, ev.FaultAwaits):
            watched[event.wait] = _Watched(Condition(event.condition, after))
        for wait, condition in watched.items():
            condition.look(event, after)
            due = found[wait].due
            if due and due.seq <= event.seq and found[wait].ended_by is None:
                found[wait].ended_by = condition.ended.get(due.node)


class _Watched:
    """A condition, and by which event it last ended for each node of which it does not hold."""

    def __init__(self, condition: Condition) -> None:
        self.ended: dict[str, ev.Event] = {}
        self._condition = condition
        self._holds: frozenset[str] = frozenset()

    def look(self, event: ev.Event, after: ClusterState) -> None:
        """Take the picture after an event."""
        holds = frozenset(self._condition.holds_of(after))
        self.ended |= dict.fromkeys(self._holds - holds, event)
        for node in holds:
            self.ended.pop(node, None)
        self._holds = holds


def _time_of(event: ev.Event) -> Interval:
    match event:
        case ev.NodeExited() | ev.NodeActivity():
            return event.at
        case ev.StatusSeen() | ev.StatusMissed():
            return Interval(event.since, event.t)
        case _:
            return Interval(event.t, event.t)
