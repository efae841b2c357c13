"""Derives when the application wrote from the readings of the product's write counters."""

import enum
import math
from bisect import bisect_left, bisect_right
from collections import Counter, defaultdict
from collections.abc import Collection, Iterable, Iterator, Sequence
from itertools import accumulate, pairwise
from typing import Final, NamedTuple

from raftfleet.journal.events import Event, SharedKeyUsed, SharedLockUsed, WriteEnded
from raftfleet.journal.load_events import LoadSampled
lazy from raftfleet.features.clients.events import Client, WriteCounters, WritesCounted

__all__ = [
    "ALL",
    "STEADY_SECONDS",
    "Counts",
    "OwnWrite",
    "Pace",
    "State",
    "Written",
    "is_among",
    "is_steady",
    "longest_usual_pause",
    "own_writes",
    "state_of",
]

ALL: Final = "*"
"""The name that stands for the sum of all objects."""
_STEADY_READINGS: Final = 3
STEADY_SECONDS: Final = 2.0
"""Writes are steady if they appear in `_STEADY_READINGS` readings, which span this many seconds."""
_FEWEST_WRITES: Final = 8
"""Fewer writes before the fault show no pace. They can be one round of several periodic writers."""
_FAR_LOWER: Final = 0.55
_MOST_OBJECTS: Final = 20
_MOST_MERGED: Final = 16
"""Up to this many readings are added up, if raftfleet's writes in flight make each one ambiguous."""


class OwnWrite(NamedTuple):
    """Writes of raftfleet that can have been applied. ``node`` is "" if it is unknown."""

    sent: float
    ended: float
    is_acknowledged: bool
    node: str = ""
    writes: int = 1


class Written(NamedTuple):
    """A period in which the application certainly wrote. ``writes`` is an estimate of how often."""

    lo: float
    hi: float
    writes: int


class Pace(NamedTuple):
    """The writes per second to one object before the fault, and the longest pause between them."""

    name: str
    rate: float
    pause: float

    @property
    def label(self) -> str:
        """The object's name, or "" if the count covers the whole cluster."""
        return "" if self.name == ALL else self.name


class State(enum.StrEnum):
    """How the application writes to an object at the end of a drill, from the worst to the best."""

    SILENT = "silent"
    SLOWER = "slower"
    WRITING = "writing"


def longest_usual_pause(usual: Client | Pace) -> float:
    """Return the seconds without a response or a write that do not yet indicate an outage."""
    return 1.5 * (usual.pause or 0.0) + 0.5


def own_writes(event: Event) -> Iterator[OwnWrite]:
    """Yield raftfleet's writes that an event records, except those that certainly had no effect."""
    match event:
        case WriteEnded(legs=()) if event.outcome != "refused":
            yield OwnWrite(event.sent, event.t, event.outcome == "ok", event.via)
        case WriteEnded():
            for leg in event.legs:
                if leg.outcome != "refused":
                    yield OwnWrite(leg.sent, leg.answered, leg.outcome == "ok", leg.via)
        case SharedKeyUsed() | SharedLockUsed() if event.kind != "read":
            is_acknowledged = isinstance(event, SharedKeyUsed) and event.outcome == "ok"
            yield OwnWrite(event.sent, event.t, is_acknowledged, event.via)
        case LoadSampled():
            sent = event.since - event.slowest
            yield OwnWrite(sent, event.t, is_acknowledged=False, writes=event.ok + event.unknown)


class _Tally:
    """Counts writes by their start and by their end."""

    def __init__(self, writes: Sequence[OwnWrite]) -> None:
        by_start, by_end = sorted(writes), sorted(writes, key=lambda write: write.ended)
        self._starts, self._ends = [w.sent for w in by_start], [w.ended for w in by_end]
        self._started = [0, *accumulate(write.writes for write in by_start)]
        self._ended = [0, *accumulate(write.writes for write in by_end)]

    def in_flight(self, *, started_by: float, ended_by: float) -> int:
        started = self._started[bisect_left(self._starts, started_by)]
        return started - self._ended[bisect_right(self._ends, ended_by)]


class Counts:
    """The increases of all nodes' counters, from which raftfleet's own writes are subtracted."""

    def __init__(
        self,
        counters: WriteCounters,
        readings: Iterable[WritesCounted],
        own: Sequence[OwnWrite] = (),
    ) -> None:
        self.counters = counters
        self.by_node: dict[str, list[WritesCounted]] = defaultdict(list)
        for reading in readings:
            self.by_node[reading.node].append(reading)
        self._own: dict[str, tuple[_Tally, _Tally]] = {}
        for node in self.by_node if own else ():
            possible = [w for w in own if w.node in {"", node}]
            certain = [w for w in possible if w.is_acknowledged and w.node]
            self._own[node] = _Tally(certain), _Tally(possible)

    def merged(
        self, name: str, readings: Sequence[WritesCounted], last: int
    ) -> Iterator[tuple[int, int, int]]:
        """Yield (first, least, most): the application's writes in ever more readings up to ``last``."""
        shared = self.counters.own
        factors = [shared[each] for each in shared if name in {ALL, each}]
        end, increase = readings[last], 0
        own = self._own.get(end.node) if factors else None
        for first in range(last, max(-1, last - (_MOST_MERGED if own else 1)), -1):
            start = readings[first]
            increase += sum(start.counts.values()) if name == ALL else start.counts.get(name, 0)
            if own is None:
                yield first, increase, increase
                return
            within = -own[0].in_flight(started_by=start.before.hi, ended_by=end.after.lo)
            around = own[1].in_flight(started_by=end.after.hi, ended_by=start.before.lo)
            least = increase - around * sum(most for _, most in factors)
            yield first, least, increase - max(0, within) * sum(fewest for fewest, _ in factors)
            if is_among(name, (*start.gained, *start.lost)):
                return

    def written(self, name: str) -> list[Written]:
        """Return the shortest periods in which the application certainly wrote, sorted by their end."""
        periods = []
        for readings in self.by_node.values():
            covered = -1
            for last, reading in enumerate(readings):
                for first, least, most in self.merged(name, readings, last):
                    if first > covered and least > 0 and not reading.is_deposed:
                        lo = readings[first].before.lo
                        periods.append(Written(lo, reading.after.hi, (least + most) // 2))
                        covered = last
                    if first <= covered:
                        break
        return sorted(periods, key=lambda period: period.hi)

    def paces(self, now: float) -> list[Pace]:
        """Return the busiest objects with steady writes until ``now``, or else their sum if it is steady."""
        totals = Counter[str]()
        for readings in self.by_node.values():
            for reading in readings:
                totals.update(reading.counts)
        busiest = [name for name, _ in totals.most_common(_MOST_OBJECTS)]
        for names in (busiest, [ALL]):
            if paces := [pace for name in names if (pace := _pace(name, self.written(name), now))]:
                return paces
        return []


def _pace(name: str, written: Sequence[Written], now: float) -> Pace | None:
    if not is_steady(written) or sum(period.writes for period in written) < _FEWEST_WRITES:
        return None
    pause = max(later.hi - earlier.hi for earlier, later in pairwise(written))
    pace = Pace(name, _rate_of(written, written[-1].hi), pause)
    return pace if now - written[-1].hi <= longest_usual_pause(pace) else None


def is_among(name: str, names: Collection[str]) -> bool:
    """Return whether an object is one of ``names``. `ALL` is any of them."""
    return bool(names) if name == ALL else name in names


def is_steady(written: Sequence[Written]) -> bool:
    """Return whether these writes are more than a single burst."""
    return len(written) >= _STEADY_READINGS and written[-1].hi - written[0].hi >= STEADY_SECONDS


def _rate_of(written: Sequence[Written], until: float) -> float:
    """Return the writes per second from the end of the first period, which can hold a backlog."""
    return sum(period.writes for period in written[1:]) / (until - written[0].hi)


def state_of(pace: Pace, written: Sequence[Written], now: float) -> tuple[State, float]:
    """Return the state of an object and its rate, given its writes since raftfleet's own stopped."""
    if not is_steady(written):
        return State.SILENT, 0.0
    until = max(written[-1].hi, now - longest_usual_pause(pace))
    rate, seconds = _rate_of(written, until), until - written[0].hi
    # Random arrivals vary by the square root of their number.
    is_significant = (pace.rate - rate) * seconds > 2 * math.sqrt(pace.rate * seconds)
    return State.SLOWER if is_significant and rate < _FAR_LOWER * pace.rate else State.WRITING, rate
