"""The timeline of each failover: every stamp from the signal to the victim's being back, on one clock.

A stamp is None where something did not happen, or nobody saw when.
"""

from __future__ import annotations

from bisect import bisect_left
from itertools import accumulate
from typing import TYPE_CHECKING

from raftfleet.journal import events as ev
from raftfleet.journal.values import Interval
from raftfleet.record import Record

from .rejoins import ready_at

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from .drill import DrillFacts
    from .failovers import Failover

__all__ = ["GroupMoved", "Timeline", "timelines"]


class GroupMoved(Record, frozen=True):
    """How one group went from its leader to the next.

    ``raised`` is when a survivor first showed a higher term, ``elected`` when one led in it, and
    ``agreed`` when a majority of the live voters named it.
    """

    group: str
    old_term: int
    new_term: int | None
    new_leader: str | None
    raised: Interval | None
    elected: Interval | None
    agreed: Interval | None


class Timeline(Record, frozen=True):
    """What happened around one departure of a leader, all on our clock.

    ``gone`` is when its process was gone, or when contact with it ended. ``last_write`` is the
    last that was acknowledged before, ``first_writes`` the first one after, through each node;
    a write happened somewhere between its sending and its answer. ``started``, ``ready`` (it held
    all its ports) and ``caught_up`` are of the victim's next process; it has caught up when it is
    ready and has applied what every leader had by then.
    """

    victim: str
    cause: str
    signalled: Interval | None
    gone: Interval
    groups: tuple[GroupMoved, ...]
    last_write: Interval | None
    first_writes: Mapping[str, Interval | None]
    started: Interval | None
    ready: Interval | None
    caught_up: Interval | None

    @property
    def rejoin(self) -> Interval | None:
        """Seconds from the start of the victim's next process until it had caught up."""
        if self.started is None or self.caught_up is None:
            return None
        return self.caught_up.minus(self.started)


def timelines(window: DrillFacts) -> tuple[Timeline, ...]:
    """Return the timelines of a drill, one for each time that a leader departed."""
    found: dict[tuple[str, Interval], list[Failover]] = {}
    for failover in window.leadership_changes.failovers:
        found.setdefault((failover.victim, failover.counted_from), []).append(failover)
    if not found:
        return ()
    writes = _Acknowledged(window)
    return tuple(_timeline(window, writes, *key, moves) for key, moves in found.items())


def _timeline(
    window: DrillFacts,
    writes: _Acknowledged,
    victim: str,
    gone: Interval,
    failovers: Sequence[Failover],
) -> Timeline:
    processes = window.processes.get(victim, [])
    ended = next(
        (process for process in processes if process.exited and process.exited.at == gone), None
    )
    following = processes[processes.index(ended) + 1 :] if ended else []
    back = following[0] if following else None
    last, firsts = writes.around(gone)
    return Timeline(
        victim=victim,
        cause=failovers[0].cause,
        signalled=ended.ending_signal.at if ended and ended.ending_signal else None,
        gone=gone,
        groups=tuple(_moved(window, one) for one in failovers),
        last_write=last,
        first_writes=firsts,
        started=back.started.at if back and back.started else None,
        ready=ready_at(back) if back else None,
        caught_up=window.caught_up.get(back.index) if back else None,
    )


def _moved(window: DrillFacts, one: Failover) -> GroupMoved:
    raised = next(
        (
            Interval(view.since, view.t)
            for view in window.views_from(one.counted_from.lo)
            if view.group == one.group
            and view.node != one.victim
            and view.t >= one.counted_from.lo
            and (view.status.term or 0) > one.old_term
        ),
        None,
    )
    return GroupMoved(
        one.group,
        one.old_term,
        one.new_term,
        one.new_leader,
        raised,
        _after(one.counted_from, one.elected) if one.new_leader else None,
        _after(one.counted_from, one.agreed) if one.new_leader else None,
    )


def _after(start: Interval, passed: Interval | None) -> Interval | None:
    """Return the moment that lies so long after another; the reverse of `Interval.minus`."""
    return None if passed is None else Interval(passed.lo + start.hi, passed.hi + start.lo)


class _Acknowledged:
    """The acknowledged writes of a drill, by when they were sent."""

    def __init__(self, window: DrillFacts) -> None:
        writes = sorted(window.of(ev.WriteEnded), key=lambda write: write.sent)
        taken = [write for write in writes if write.outcome == "ok"]
        self._sent = [write.sent for write in taken]
        self._latest = list(accumulate(taken, _later))
        self._through: dict[str, list[ev.WriteEnded]] = {
            via: [] for via in sorted({write.via for write in writes})
        }
        for write in taken:
            self._through[write.via].append(write)
        self._earliest = {
            via: list(accumulate(reversed(own), _earlier))[::-1]
            for via, own in self._through.items()
        }

    def around(self, gone: Interval) -> tuple[Interval | None, dict[str, Interval | None]]:
        """Return the last write before a leader was gone and the first after, through each node.

        Only what was sent when the leader was gone was certainly taken by the next.
        """
        before = bisect_left(self._sent, gone.hi)
        last = _interval(self._latest[before - 1]) if before else None
        firsts: dict[str, Interval | None] = {}
        for via, own in self._through.items():
            after = bisect_left(own, gone.hi, key=lambda write: write.sent)
            firsts[via] = _interval(self._earliest[via][after]) if after < len(own) else None
        return last, firsts


def _later(one: ev.WriteEnded, other: ev.WriteEnded) -> ev.WriteEnded:
    return one if one.t > other.t else other


def _earlier(one: ev.WriteEnded, other: ev.WriteEnded) -> ev.WriteEnded:
    return one if one.t < other.t else other


def _interval(write: ev.WriteEnded) -> Interval:
    return Interval(write.sent, write.t)
