"""Decides for how long a drill observes the cluster for delayed effects of its faults."""

import math
from typing import Final

from raftfleet.journal import events as ev
from raftfleet.util.record import Record
from raftfleet.workload.rates import Rates

lazy from .declaration import Declaration

__all__ = ["Actions", "ObservationPeriod", "can_shorten", "period_after_restarts"]

_RESTARTING: Final = frozenset({"raft_crash", "raft_kill", "raft_start", "raft_stop"})
_PASSIVE: Final = frozenset(
    {"raft_check", "raft_read_back", "raft_status", "raft_wait", "raft_write"}
    | {"assert", "debug", "import_tasks", "include_tasks", "pause", "set_fact"}
)
"""The modules that inject no fault. Any other module can, such as `shell`."""
_LONGEST_AFTER_RESTARTS: Final = 5.0


def can_shorten(drill: Declaration) -> bool:
    """Return whether a drill neither sets its period, nor measures the cluster after its recovery."""
    listed = {*drill.expects, *drill.forbids}
    return (
        drill.watch is None
        and "no-busy-loop" not in listed
        and ("returns-to-normal" not in listed or drill.rests_later)
        and "latency" not in drill.budget
        and drill.rates == Rates()
    )


def period_after_restarts(reaction: float) -> float:
    """Return the seconds in which a restarted node has to keep running, even if it has caught up."""
    return min(reaction / 4, _LONGEST_AFTER_RESTARTS)


class ObservationPeriod(Record, frozen=True):
    """When an observation period began. If it ``ends_early``, writes stop once the nodes agree."""

    since: float
    ends_early: bool = False


class Actions:
    """Follows a drill's events, to find the end of its last fault and the kinds of its faults.

    A partition or a pause leaves old terms and hanging connections behind, which can cause an
    election much later. A stop or kill closes the connections, and the new process has no timers
    left from the old one.
    """

    def __init__(self) -> None:
        self._modules: dict[int, str] = {}
        self._last = -math.inf
        self._has_other_faults = False
        self._is_readable: dict[str, bool] = {}

    def note(self, event: ev.Event) -> None:
        """Take note of an event of the drill."""
        if isinstance(event, ev.ReadEnded):
            self._is_readable[event.via] = not event.reason
        elif event.high_volume:
            return
        elif isinstance(event, ev.TaskStarted):
            self._modules[event.task] = event.module.rpartition(".")[2]
        elif isinstance(event, ev.TaskResult) and event.status != "skipped":
            if (module := self._modules.get(event.task)) not in _PASSIVE:
                self._acted(event, is_restart=module in _RESTARTING)
        elif isinstance(event, ev.NodeStarted | ev.NodeReady | ev.AfterStartEnded):
            self._acted(event, is_restart=True)
            if isinstance(event, ev.NodeStarted) and event.node in self._is_readable:
                self._is_readable[event.node] = False
        elif isinstance(event, ev.FaultUndone | ev.MemberChanged | ev.OperationEnded):
            self._acted(event, is_restart=False)

    def all_serve_reads(self) -> bool:
        """Return whether each node's latest read succeeded. A node can catch up before it serves any."""
        return all(self._is_readable.copy().values())

    def _acted(self, event: ev.Event, *, is_restart: bool) -> None:
        self._last = max(self._last, event.t)
        self._has_other_faults |= not is_restart

    def period(
        self, drill: Declaration, now: float, *, has_outside_timers: bool
    ) -> ObservationPeriod:
        """Return the observation period of a drill that has undone its faults.

        ``has_outside_timers`` is true if proxies or clients react to a node only after it has
        recovered, so that the period cannot begin earlier.
        """
        if drill.watch is not None or has_outside_timers or math.isinf(self._last):
            return ObservationPeriod(now)
        return ObservationPeriod(self._last, not self._has_other_faults and can_shorten(drill))
