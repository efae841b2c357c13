"""How long each node took to come back: from its start until it was ready and had caught up."""

from __future__ import annotations

from typing import TYPE_CHECKING

from msgspec import field

from raftfleet.journal.agreement import behind, watermarks
from raftfleet.journal.fold import same_process
from raftfleet.journal.values import Interval
from raftfleet.record import Record

if TYPE_CHECKING:
    from collections.abc import Mapping

    from raftfleet.journal.cluster_state import ClusterState

    from .processes import NodeProcess
    from .window import Window

__all__ = ["Rejoin", "catch_ups", "ready_at", "rejoin_times"]


class Rejoin(Record, frozen=True):
    """One node that was started in a drill.

    ``cause`` is why it had been down: stop, kill, crash, gone, or start when it had not been there
    before. ``ready`` and ``caught_up`` are when that was, on our clock; None when it was not.
    """

    node: str
    cause: str
    started: Interval
    ready: Interval | None
    caught_up: Interval | None

    @property
    def lasted(self) -> Interval | None:
        """Seconds from its start until it had caught up."""
        return None if self.caught_up is None else self.caught_up.minus(self.started)


def rejoin_times(window: Window, caught_up: Mapping[int, Interval]) -> tuple[Rejoin, ...]:
    """Return every node that was started in a drill, in order."""
    return tuple(
        Rejoin(
            process.node,
            _cause(window, process),
            process.started.at,
            ready_at(process),
            caught_up.get(process.index),
        )
        for process in window.started()
        if process.started is not None
    )


def _cause(window: Window, process: NodeProcess) -> str:
    before = [
        absence
        for absence in window.absences
        if absence.node == process.node and not absence.isolated and absence.lo <= process.began
    ]
    return before[-1].kind if before else "start"


def ready_at(process: NodeProcess) -> Interval | None:
    """Return when a process held all its ports: after the last look that found one closed."""
    if process.ready is None:
        return None
    since = process.ready.since
    return Interval(
        min(process.began if since is None else since, process.ready.t), process.ready.t
    )


class _Pending(Record):
    """A process that is ready and has not caught up yet: what each group's leader had applied."""

    process: NodeProcess
    ready: Interval
    marks: dict[str, int] = field(default_factory=dict)

    def reached(self, cluster_state: ClusterState, leaders: dict[str, int]) -> bool:
        """Whether it has applied what every group's leader had when it was first asked."""
        for group, mark in leaders.items():
            self.marks.setdefault(group, mark)
        complete = set(cluster_state.groups) == set(self.marks)
        return complete and not behind(cluster_state, self.marks, [self.process.node])


def catch_ups(window: Window) -> dict[int, Interval]:
    """Return when each process was ready and had applied what every leader had by then, by its index."""
    waiting = [
        _Pending(process, ready)
        for process in window.present
        for ready in [ready_at(process)]
        if ready is not None and ready.hi <= window.end
    ]
    waiting.sort(key=lambda one: one.ready.hi, reverse=True)
    newest: dict[str, _Pending] = {}
    found: dict[int, Interval] = {}
    for event, _, after, _ in window.steps:
        while waiting and waiting[-1].ready.hi <= event.t:
            one = waiting.pop()
            newest[one.process.node] = one  # an earlier process of the node is over
        running = [one for one in newest.values() if _runs(one.process, after)]
        leaders = watermarks(after) if running else {}
        for one in running:
            if one.reached(after, leaders):
                found[one.process.index] = _moment(window, one, event.t)
                del newest[one.process.node]
        if not waiting and not newest:
            break
    return found


def _runs(process: NodeProcess, cluster_state: ClusterState) -> bool:
    return same_process(cluster_state.node(process.node).incarnation, process.incarnation)


def _moment(window: Window, one: _Pending, seen: float) -> Interval:
    reached = [_applied(window, one.process, group, mark) for group, mark in one.marks.items()]
    return Interval(min(max(one.ready.lo, *reached), seen), seen)


def _applied(window: Window, process: NodeProcess, group: str, mark: int) -> float:
    """Return when a process had, at the earliest, applied this index."""
    views = (
        view.since
        for view in window.views_from(process.began)
        if (view.node, view.group) == (process.node, group)
        and view.t >= process.began
        and (view.status.last_applied or -1) >= mark
    )
    return next(views, process.began)
