"""Measures the application's outage from the product's count of its accepted writes."""

import math
from collections import defaultdict
from collections.abc import Iterator, Sequence
from itertools import pairwise
from typing import Final, Self

from msgspec.structs import replace

from raftfleet.domain.values import Interval
from raftfleet.features.clients.domain.writes import (
    ALL,
    STEADY_SECONDS,
    Counts,
    OwnWrite,
    Pace,
    State,
    Written,
    is_among,
    is_steady,
    longest_usual_pause,
    own_writes,
    state_of,
)
from raftfleet.features.clients.events import WriteCounters, WritesAwaited, WritesCounted
from raftfleet.features.endpoints.events import EndpointWrite
from raftfleet.judge.analysis.spans import TimeSpan, joined, longest_of, within, without
from raftfleet.util.record import Record
lazy from raftfleet.judge.analysis.drill import DrillFacts

__all__ = ["ApplicationWrites", "Gap", "ObjectWrites"]

_TAKES_EFFECT: Final = 0.5
"""A node can still accept writes for this many seconds after its stop or pause was requested."""
_LONGEST_AVERAGE: Final = 5.0
"""The writes of a longer period yield no rate, because their average could hide an outage."""


class Gap(Record, frozen=True):
    """A time without a write, which began in ``start`` and ended in ``end``.

    ``counted`` is its length without the time in which the drill's faults left no quorum.
    """

    start: Interval
    end: Interval
    length: Interval
    counted: Interval


class ObjectWrites(Record, frozen=True):
    """What became of the steady writes to one object, or to `ALL`.

    Attributes:
        rate: The writes per second at the end.
        gaps: The unusually long times without a write. The last has no end if the object is silent.
        needed: The node without which it had no writes, although it had them again later.
    """

    pace: Pace
    state: State
    rate: float
    gaps: tuple[Gap, ...]
    needed: str = ""


class ApplicationWrites(Record, frozen=True):
    """The application's writes in one drill.

    Attributes:
        objects: The objects with steady writes before the fault.
        has_written: Whether any write was counted before the fault.
        unknown: Why nothing can be said about the writes, or "".
        unread: Why a running node's counters could not be read at the end, or "".
        waited: The seconds for which the writes were awaited after the cluster had recovered.
        rates: The start of each second that was observed, and the writes to all objects in it.
    """

    objects: tuple[ObjectWrites, ...] = ()
    has_written: bool = False
    unknown: str = ""
    unread: str = ""
    waited: float = 0.0
    rates: tuple[tuple[float, float], ...] = ()

    @classmethod
    def of(cls, drill: DrillFacts, counters: WriteCounters) -> Self:
        """Derive the result from the readings of one drill."""
        before = [r for r in drill.of(WritesCounted) if r.after.hi <= counters.t]
        has_written = any(reading.counts for reading in before)
        if not (paces := Counts(counters, before).paces(counters.t)):
            unsteady = "they were too rare or irregular before the fault" * has_written
            return cls(has_written=has_written, unknown=counters.unknown or unsteady)
        if (awaited := next(iter(drill.of(WritesAwaited)), None)) is None:
            return cls(has_written=True, unknown="the drill did not wait for them")
        counts = _counts(drill, counters)
        objects = tuple(filter(None, (_object_writes(drill, p, counts, awaited) for p in paces)))
        if not objects:
            return cls(has_written=True, unknown="they had stopped before the first fault")
        unread = next((f"{node}: {why}" for node, why in awaited.unread.items()), "")
        waited, rates = awaited.t - awaited.since, tuple(_rates(drill, counts, awaited))
        return cls(objects, has_written=True, unread=unread, waited=waited, rates=rates)

    @property
    def is_silent(self) -> bool:
        """Whether the application wrote steadily before the fault, and does not write at the end."""
        return {each.state for each in self.objects} == {State.SILENT}

    @property
    def gaps(self) -> list[Gap]:
        """The application's outages. An object that alone stays silent can be that of a finished job."""
        gaps = (gap for each in self.objects for gap in each.gaps)
        return [gap for gap in gaps if self.is_silent or gap.length.hi < math.inf]

    @property
    def outage(self) -> Interval | None:
        """The longest outage, or None if the writes kept their usual pace."""
        return longest_of(gap.length for gap in self.gaps)


def _counts(drill: DrillFacts, counters: WriteCounters) -> Counts:
    """Return all readings of a drill, with the writes of all of raftfleet's clients."""
    own = [write for event in drill.events for write in own_writes(event)] if counters.own else []
    endpoint_writes = (w for w in drill.of(EndpointWrite) if w.outcome != "refused")
    own += (OwnWrite(w.sent, w.t, w.outcome == "ok") for w in endpoint_writes)
    readings = (
        replace(r, is_deposed=True)
        if any(stale.covers(r.node, r.before.lo, r.after.hi) for stale in drill.stale_leaders)
        else r
        for r in drill.of(WritesCounted)
    )
    return Counts(counters, readings, own)


def _rates(
    drill: DrillFacts, counts: Counts, awaited: WritesAwaited
) -> Iterator[tuple[float, float]]:
    """Yield the start of each second and the writes in it. A rate of 0 needs evidence, too."""
    readings = [reading for each in counts.by_node.values() for reading in each]
    began, ended = min(r.before.hi for r in readings), max(r.after.hi for r in readings)
    writes = defaultdict[int, float](float)
    for period in counts.written(ALL):
        lo, hi = period.lo - began, period.hi - began
        for second in range(int(lo), math.ceil(hi)) if hi - lo <= _LONGEST_AVERAGE else ():
            writes[second] += period.writes * (min(hi, second + 1) - max(lo, second)) / (hi - lo)
    possible, handovers = _possible_writes(drill, ALL, counts)
    doubts = {
        second
        for lo, hi in (*possible, *handovers)
        for second in range(int(lo - began), math.ceil(hi - began))
    }
    for second in range(int(ended - began)):
        if writes[second] or not (second in doubts or awaited.unread):
            yield began + second, writes[second]


def _object_writes(
    drill: DrillFacts, pace: Pace, counts: Counts, awaited: WritesAwaited
) -> ObjectWrites | None:
    """Return the result for one object, or None if its writes had paused before the first fault."""
    faults = (lo for lo, _ in drill.disruptions)
    first_fault = max(counts.counters.t, min(faults, default=awaited.since))
    readings = (
        reading for reading in drill.of(WritesCounted) if reading.before.lo >= awaited.since
    )
    final = Counts(counts.counters, readings).written(pace.name)  # raftfleet no longer wrote then
    state, rate = state_of(pace, final, awaited.t)
    possible, handovers = _possible_writes(drill, pace.name, counts)
    slack = max(longest_usual_pause(pace), STEADY_SECONDS)
    if not within(possible, first_fault - slack, first_fault):
        return None
    written = [period for run in _runs(counts.written(pace.name), slack) for period in run]
    if state is State.SILENT:
        written.append(Written(awaited.t, math.inf, 0))
        possible += [(first_fault, math.inf)] * bool(awaited.unread)
    else:
        written = sorted({*written, *final}, key=lambda period: period.hi)
    gaps, pause = [], longest_usual_pause(pace)
    for earlier, later in pairwise(written):
        if later.hi - earlier.hi > pause and later.hi > first_fault:
            # Writes that had resumed during a short handover would have continued after it.
            doubts = [
                (lo, hi)
                for lo, hi in handovers
                if hi - lo > slack or lo < earlier.hi + pause or hi > later.lo - pause
            ]
            doubts = within([*possible, *doubts], earlier.lo, later.hi)
            gaps.append(_gap(drill, earlier, later, doubts, awaited.t))
    needed = (node for node, names in awaited.missed.items() if pace.name in names)
    return ObjectWrites(pace, state, rate, tuple(gaps), next(needed, "") * bool(rate))


def _runs(written: Sequence[Written], slack: float) -> Iterator[Sequence[Written]]:
    """Yield the runs of steady writes. A stray write, or one that was counted late, ends no outage."""
    starts = [i for i in range(1, len(written)) if written[i].lo - written[i - 1].hi > slack]
    for start, end in pairwise([0, *starts, len(written)]):
        if is_steady(run := written[start:end]):
            yield run


def _possible_writes(
    drill: DrillFacts, name: str, counts: Counts
) -> tuple[list[TimeSpan], list[TimeSpan]]:
    """Return when the application can have written, and when a counter moved to or from a node."""
    possible: list[TimeSpan] = []
    handovers: list[TimeSpan] = []
    for node, readings in counts.by_node.items():
        stopped = [
            (absence.lo + _TAKES_EFFECT, absence.back)
            for absence in drill.absences
            if absence.node == node and (absence.kind == "pause" or not absence.isolated)
        ]
        stopped += ((s.since, s.until) for s in drill.stale_leaders if s.takeover.old == node)
        silent: set[int] = set()
        for last in range(len(readings)):
            for first, _, most in counts.merged(name, readings, last):
                silent.update(range(first, last + 1) if most <= 0 else ())
        for index, reading in enumerate(readings):
            is_gained, is_lost = is_among(name, reading.gained), is_among(name, reading.lost)
            period = reading.before.lo, reading.after.hi
            if index not in silent:
                possible += without([period], stopped)
            elif is_gained or is_lost:
                # A node that has returned without the counter has accepted no writes since then.
                handovers += without([period], stopped)[: None if is_gained else 1]
    return joined(possible), handovers


def _gap(
    drill: DrillFacts, earlier: Written, later: Written, possible: list[TimeSpan], end: float
) -> Gap:
    silences = without([(earlier.hi, min(later.lo, end))], possible)
    lo, hi = max(silences, key=lambda span: span[1] - span[0], default=(earlier.hi, earlier.hi))
    length = Interval(max(0.0, hi - lo), later.hi - earlier.lo)
    counted = Interval(
        max(0.0, length.lo - drill.excluded_from_limits(lo, hi).hi),
        length.hi - drill.excluded_from_limits(earlier.hi, max(earlier.hi, min(later.lo, end))).lo,
    )
    return Gap(Interval(earlier.lo, lo), Interval(hi, later.hi), length, counted)
