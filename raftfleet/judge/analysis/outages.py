"""Find write outages, which last from one acknowledged write to the next.

Outages are measured for each node and for the whole cluster. The test clients (writers) send at
staggered times, so together they detect shorter outages than a single client can. On a large
cluster they send extra writes while none is acknowledged, so that the shortest detectable outage
does not depend on the number of nodes.

Part of an outage may be unobserved, for example because the controller was stalled. Its duration is
then a range. The lower bound is the longest period in which writes were seen to fail, and the upper
bound is the whole time between two acknowledgements. If the first of them arrived late, the upper
bound starts when that write was sent. The lower bound excludes a distant controller's round trips.
"""

import math
import statistics
from bisect import bisect_left, bisect_right
from collections.abc import Iterable, Mapping, Sequence
from functools import cached_property
from itertools import chain
from operator import attrgetter, sub
from typing import Self

from msgspec.structs import replace

from raftfleet.domain.failover_causes import SWITCHOVER
from raftfleet.domain.limits import PERIODS_SEEN, SHORTEST_SEEN
from raftfleet.domain.values import Interval
from raftfleet.journal import events as ev
from raftfleet.journal.timing_events import GapWritesStarted, GapWritesStopped
from raftfleet.util.record import Record

from .allowed_losses import acknowledged_by
from .distance import request_delay
from .outage_meter import OutageMeter, Pause, Successes, Unavailability
from .spans import TimeSpan, longest_of, total, within, without
lazy from .observation_gaps import ObservationGaps
lazy from .stale_leaders import StaleLeader
lazy from .window import Window

__all__ = [
    "Outage",
    "Writing",
    "longest_bounds",
    "outage_cause",
    "outages",
    "shortest_always_detectable",
    "shortest_seen",
    "writing",
]

_DCS_LEADERLESS_MINIMUM = 0.5
_LONG = 1.0
"""Without a failed write, a node's outage must last longer than this many seconds to count."""
_SHORTEST = 0.1
_PERIODS = 4
"""A node's outage without a failed write must also last this many usual write intervals."""


class Outage(Record, frozen=True):
    """A period from ``start`` to ``end`` in which no write was acknowledged.

    Attributes:
        via: The node to which the writes were sent, or an empty string for the whole cluster.
        failed: The number of writes that failed or were skipped.
        lasted: The lower and upper bound of the service's unavailability. The lower bound is the
            time during which every attempted write failed. The upper bound runs from the sending
            of the last successful write to the next acknowledgement.
        unavailability: The observations from which ``bounds`` follows.
        cause: The most recent fault or node failure, to which the outage is attributed.
        ended: False if the writers stopped before another write was acknowledged.
        dcs_leaderless: The seconds of the outage in which the external coordinator (such as
            Patroni's DCS) had no leader.
    """

    via: str
    start: float
    end: float
    failed: int
    lasted: Interval
    unavailability: Unavailability
    cause: str = ""
    ended: bool = True
    dcs_leaderless: float = 0.0

    @property
    def gaps(self) -> tuple[TimeSpan, ...]:
        """The parts of the outage in which raftfleet could not observe whether writes were accepted."""
        return tuple(self.unavailability.gaps)

    @property
    def fragments(self) -> tuple[TimeSpan, ...]:
        """The parts of the outage in which writes were seen to fail, if there are ``gaps``."""
        return self.confirmed if self.gaps else ()

    @property
    def hidden(self) -> float:
        """Extra seconds that the outage may have lasted, unseen by a stalled or sleeping controller."""
        return self.unavailability.hidden

    @property
    def lead(self) -> float:
        """The seconds by which the outage can precede ``start``, because that acknowledgement was late."""
        return self.unavailability.lead

    @property
    def seconds(self) -> float:
        """The seconds without an acknowledged write, including any time that was not observed."""
        return self.end - self.start

    @property
    def confirmed(self) -> tuple[TimeSpan, ...]:
        """The periods of this outage in which writes were observed to fail."""
        return tuple(self.unavailability.certain)

    @property
    def bounds(self) -> Interval:
        """The shortest and longest possible duration of the outage, in seconds."""
        return self.unavailability.duration()

    @property
    def delay(self) -> float:
        """The seconds that the lower bound excludes because of the controller's distance."""
        return self.unavailability.discounted

    @property
    def unobserved(self) -> float:
        """The seconds of this outage during which raftfleet could not observe the cluster."""
        return total(within(self.gaps, self.start, self.end))

    @property
    def lasted_to_the_end(self) -> bool:
        """Whether writes were still failing when the test clients stopped."""
        return not self.ended and any(hi >= self.end for _, hi in self.confirmed)

    @property
    def dcs_remark(self) -> str:
        """A phrase such as "the DCS itself had no leader for 3.0 s of that time", or "".

        Messages use it to explain this outage. The DCS is the external store that holds the leader
        lock. The phrase is empty if the DCS was without a leader for less than half a second.
        """
        if self.dcs_leaderless < _DCS_LEADERLESS_MINIMUM:
            return ""
        return f"the DCS itself had no leader for {self.dcs_leaderless:.1f} s of that time"

    def overlaps(self, other: Outage) -> bool:
        """Return whether this outage and ``other`` overlap in time."""
        return self.start < other.end and other.start < self.end


class Writing(Record, frozen=True):
    """A time span in which test clients were writing.

    ``period`` is the number of seconds between two writes of the fastest client, which determines
    the shortest detectable outage.
    """

    lo: float
    hi: float
    period: float


def outages(
    window: Window, observation_gaps: ObservationGaps, stale: Sequence[StaleLeader] = ()
) -> list[Outage]:
    """Return the periods of a drill in which no write was acknowledged.

    The outages of individual nodes come first, followed by the outages of the whole cluster.
    The writes that ``stale`` leaders acknowledged count as failed.
    """
    vias = {event.via for event in window.of(ev.WriteSkipped)}
    writers = {event.via for event in window.run.journal.of(ev.WriterStarted)}
    writes = window.writes_via
    blind = [
        *observation_gaps.stalls(shortest_seen(window) or math.inf),
        *observation_gaps.suspensions,
        *((hole.lo, hole.hi) for hole in window.holes),
    ]
    unsent = {
        name: observation_gaps.unsent(name) + blind for name in {"", *vias, *writes, *writers}
    }
    nodes = {
        via: _ThroughNode.of(_arrived(_lasting(node_writes, stale), unsent[via]))
        for via, node_writes in writes.items()
    }
    detected: list[Outage] = []
    for via in [*sorted({*vias, *writes}), ""]:
        selected = {name: node for name, node in nodes.items() if via in {"", name}}
        seen = _seen_writing(window, via, unsent)
        detected += _Writes(window, via, selected, seen, observation_gaps).outages()
    return detected


def longest_bounds(outages: Iterable[Outage]) -> Interval | None:
    """Return the lower and upper bound of the longest outage's duration, or None without any."""
    return longest_of(outage.bounds for outage in outages)


def shortest_seen(window: Window) -> float:
    """Return the duration of the shortest cluster-wide outage that the test writes could detect.

    The result is in seconds, and is 0 if no test client wrote.
    """
    periods = [span.period for span in _joined(_sampled(window)) if span.period]
    return max(SHORTEST_SEEN, PERIODS_SEEN * min(periods)) if periods else 0.0


def shortest_always_detectable(window: Window) -> float:
    """Return the shortest outage, in seconds, that was detectable at every moment of a drill.

    An outage that fits between two test writes goes unnoticed, so the drill's lowest write rate
    sets this duration. Test clients slow down, for example, when a node has been down for long.
    """
    each = _sampled(window)
    periods = [_period(each, (span.lo + span.hi) / 2) for span in each if span.period]
    return PERIODS_SEEN * max(periods, default=0.0)


def writing(window: Window, via: str = "") -> list[Writing]:
    """Return the periods in which test clients were writing, merged so that they do not overlap."""
    return _joined(_written(window, via))


def _written(window: Window, via: str = "") -> list[Writing]:
    """Return the period in which each test client was sending writes.

    The final wait for outstanding responses is not included.
    """
    began: dict[str, ev.WriterStarted] = {}
    spans: list[Writing] = []
    for index, event in window.run.writer_events:
        if index > window.last:
            break
        if isinstance(event, ev.WriterStarted) and via in {"", event.via}:
            began[event.writer] = event
        elif isinstance(event, ev.WriterStopped) and event.writer in began:
            first = began.pop(event.writer)
            end = min(event.t, window.last_written.get(event.writer, event.t) + first.period)
            if first.period:  # on a large cluster, one period is longer than a detectable outage
                end = min([end, *(e.t for e in window.of(GapWritesStopped) if e.t > first.t)])
            spans.append(Writing(first.t, end, first.period))
    spans += [Writing(first.t, window.end, first.period) for first in began.values()]
    if window.holes:
        spans += _without_recorded_start(window, via)
    return [span for span in spans if span.hi >= window.start]


def _sampled(window: Window, via: str = "") -> list[Writing]:
    """Return the time spans in which test clients were writing, each with its write interval.

    The interval is the one that applies during a cluster-wide outage, when clients can send extra
    writes to time the outage more precisely. ``via`` selects the clients of one node.
    """
    fills = window.of(GapWritesStarted)
    return [
        replace(
            span,
            period=min([span.period, *(e.period for e in fills if span.lo <= e.t <= span.hi)]),
        )
        for span in _written(window, via)
    ]


def _without_recorded_start(window: Window, via: str) -> list[Writing]:
    # A damaged journal may have lost a client's start event, so infer it from the writes.
    started = {event.writer for event in window.run.journal.of(ev.WriterStarted)}
    first_sent: dict[str, float] = {}
    for write in window.of(ev.WriteEnded):
        if write.writer not in started and via in {"", write.via}:
            first_sent.setdefault(write.writer, min(write.sent, window.holes[0].lo))
    return [Writing(sent, window.last_written[writer], 0.0) for writer, sent in first_sent.items()]


def _joined(spans: list[Writing]) -> list[Writing]:
    joined: list[Writing] = []
    for span in sorted(spans, key=lambda span: span.lo):
        if joined and span.lo <= joined[-1].hi:
            last = joined.pop()
            period = min((p for p in (last.period, span.period) if p), default=0.0)
            joined.append(Writing(last.lo, max(last.hi, span.hi), period))
        else:
            joined.append(span)
    return joined


def _period(spans: Sequence[Writing], t: float) -> float:
    """Return the seconds between two writes of the fastest test client at time ``t``."""
    return min(
        (span.period for span in spans if span.lo <= t <= span.hi and span.period), default=0.0
    )


def _seen_writing(
    window: Window, via: str, unsent: Mapping[str, Sequence[TimeSpan]]
) -> list[Writing]:
    vias = [via] if via else sorted(unsent.keys() - {""})
    written = _written if via else _sampled
    spans = [
        span for name in vias for span in _arriving(_joined(written(window, name)), unsent[name])
    ]
    return _arriving(_joined(spans), unsent[""])


def _arriving(spans: Sequence[Writing], unsent: Sequence[TimeSpan]) -> list[Writing]:
    return [
        Writing(lo, hi, span.period)
        for span in spans
        for lo, hi in without([(span.lo, span.hi)], unsent)
    ]


def _lasting(
    writes: Sequence[ev.WriteEnded], stale: Sequence[StaleLeader]
) -> Sequence[ev.WriteEnded]:
    for leader in stale:
        writes = [
            replace(w, outcome="unknown") if leader.covers(acknowledged_by(w), w.t, w.t) else w
            for w in writes
        ]
    return writes


def _arrived(
    writes: Sequence[ev.WriteEnded], unsent: Sequence[TimeSpan]
) -> Sequence[ev.WriteEnded]:
    # Drop the writes that failed while the controller could not deliver them.
    for lo, hi in unsent:
        writes = [write for write in writes if write.outcome == "ok" or not lo <= write.sent <= hi]
    return writes


class _ThroughNode(Record, frozen=True):
    """The writes that were sent to one node, indexed for finding outages."""

    writes: Sequence[ev.WriteEnded]
    taken: Sequence[float]  # the sorted acknowledgement times
    slow: Sequence[TimeSpan]  # (sent, ended) of each write that took longer than _SHORTEST

    @classmethod
    def of(cls, writes: Sequence[ev.WriteEnded]) -> Self:
        taken = sorted([write.t for write in writes if write.outcome == "ok"])
        slow = [(write.sent, write.t) for write in writes if write.t - write.sent > _SHORTEST]
        return cls(writes, taken, slow)


class _Writes:
    """The writes to the node ``via`` or to all nodes, which were observed in the periods ``seen``."""

    def __init__(
        self,
        window: Window,
        via: str,
        nodes: Mapping[str, _ThroughNode],
        seen: Sequence[Writing],
        observation_gaps: ObservationGaps,
    ) -> None:
        self._window, self._via, self._nodes = window, via, nodes
        self._writing = [(span.lo, span.hi) for span in writing(window, via)]
        self._writers = _written(window, via) if via else _sampled(window)
        self._seen = [((span.lo, span.hi), self._usual_interval(span)) for span in seen]
        self._stalls, suspensions = (
            observation_gaps.stalls(SHORTEST_SEEN),
            observation_gaps.suspensions,
        )
        self._meter = OutageMeter(
            suspensions, without(self._writing, (span for span, _ in self._seen))
        )
        self._successes = Successes(
            (write.sent, write.t)
            for node in nodes.values()
            for write in node.writes
            if write.outcome == "ok" and not (suspensions and within(suspensions, write.t, write.t))
        )
        self._delay = request_delay(
            window,
            ((w.sent, w.t) for node in nodes.values() for w in node.writes if w.outcome == "ok"),
        )

    def outages(self) -> list[Outage]:
        """Return the pauses that were outages, or in which an observation gap can hide one."""
        gaps, detected = self._meter.gaps, list[Outage]()
        for lo, hi in self._writing:
            earliest = max(lo, self._window.start)
            for pause in self._successes.pauses(earliest, hi, longer_than=0 if gaps else _SHORTEST):
                if within(gaps, earliest, pause.end):
                    self._add_with_gaps(pause, earliest, detected)
                elif parts := self._unserved(pause):
                    detected.append(self._without_gaps(pause, parts))
                # An acknowledgement during a gap may have been recorded late.
                is_late = within(gaps, pause.next_sent, pause.end)
                earliest = max(earliest, pause.next_sent if is_late else pause.end)
        return detected

    def _without_gaps(self, pause: Pause, parts: Sequence[TimeSpan]) -> Outage:
        start, lasted = pause.start, self._lasted(pause.start, pause.end, ended=pause.ended)
        seen = self._meter.measure(pause, parts, failed=True, is_open=not pause.ended)
        # A brief stall of the controller may have hidden the true start of the outage.
        if pause.ended and within(self._stalls, start - _SHORTEST, start):
            earlier = start - self._successes.last_sent(start)
            seen = replace(self._meter, gaps=()).measure(pause, parts, earlier=earlier)
        return self._outage(pause, seen, lasted)

    def _add_with_gaps(self, pause: Pause, earliest: float, detected: list[Outage]) -> None:
        start, end, parts = pause.start, pause.end, self._unserved(pause)
        seen = self._meter.measure(
            pause, parts, failed=bool(parts), is_open=not pause.ended, earlier=start - earliest
        )
        longest, shortest = end - start + seen.hidden, self._shortest(self._interval(start, end))
        if not parts and longest <= shortest:
            return
        is_only_late = not parts and seen.hidden == start - earliest and end - start <= shortest
        if is_only_late and detected and (last := detected[-1]).gaps and last.end > earliest:
            # The acknowledgements that ended the previous outage were all recorded late.
            hidden = max(last.hidden, longest - last.seconds - last.lead)
            detected[-1] = replace(
                last,
                unavailability=replace(last.unavailability, hidden=hidden),
                lasted=Interval(last.lasted.lo, max(last.lasted.hi, longest)),
            )
            return
        least = max((self._lasted(*part).lo for part in parts), default=0.0)
        most = max(longest, self._lasted(start, end, ended=pause.ended).hi)
        detected.append(self._outage(pause, seen, Interval(least, most)))

    def _outage(self, pause: Pause, seen: Unavailability, lasted: Interval) -> Outage:
        window, start, end = self._window, pause.start, pause.end
        has_cause = seen.certain or any(a.lo < end and a.hi > start for a in window.absences)
        return Outage(
            via=self._via,
            start=start,
            end=end,
            failed=sum(self._failures(*part) for part in seen.certain),
            lasted=lasted,
            unavailability=replace(seen, delay=self._delay),
            cause=outage_cause(window, start, end) if has_cause else "",
            ended=pause.ended,
            dcs_leaderless=total(within(window.dcs_leaderless, start, end)),
        )

    def _unserved(self, pause: Pause) -> list[TimeSpan]:
        """Return the observed parts of a pause that the interval between writes does not explain."""
        return [
            part
            for span, usual in (self._seen if pause.end - pause.start > _SHORTEST else ())
            for part in within([span], pause.start, pause.end)
            if self._is_outage(*part, usual)
        ]

    def _is_outage(self, start: float, end: float, usual: float) -> bool:
        is_long = end - start > self._shortest(usual)
        if self._via:
            return is_long or (end - start > _SHORTEST and self._failures(start, end) > 0)
        if not is_long or end - start <= self._shortest(self._interval(start, end)):
            return False
        slow = (span for node in self._nodes.values() for span in node.slow)
        return self._failures(start, end) > 0 or any(
            lo < end - _SHORTEST and hi >= end for lo, hi in slow
        )

    def _shortest(self, interval: float) -> float:
        """Return the shortest pause that is abnormal at this interval between writes."""
        if self._via:
            return max(_LONG, _PERIODS * interval)
        return max(SHORTEST_SEEN, PERIODS_SEEN * interval)

    def _interval(self, start: float, end: float) -> float:
        return max(_period(self._writers, start), _period(self._writers, end))

    def _usual_interval(self, span: Writing) -> float:
        """Return the median interval between the acknowledgements of the slowest node."""
        if not self._via and self._window.of(GapWritesStarted):
            return span.period
        acknowledged = (
            node.taken[bisect_left(node.taken, span.lo) : bisect_right(node.taken, span.hi)]
            for node in self._nodes.values()
        )
        medians = (
            statistics.median(map(sub, t[1:], t, strict=False)) for t in acknowledged if len(t) > 1
        )
        return max([span.period, *medians])

    @cached_property
    def _failed(self) -> list[ev.WriteEnded]:
        writes = chain.from_iterable(node.writes for node in self._nodes.values())
        return sorted((write for write in writes if write.outcome != "ok"), key=attrgetter("sent"))

    @cached_property
    def _skipped(self) -> list[ev.WriteSkipped]:
        return [event for event in self._window.of(ev.WriteSkipped) if self._via in {"", event.via}]

    def _failures(self, start: float, end: float) -> int:
        """Count the writes between ``start`` and ``end`` that failed or were skipped."""
        first, last = (bisect_right(self._failed, t, key=attrgetter("sent")) for t in (start, end))
        skipped = sum(e.count for e in self._skipped if start < e.until and e.intended < end)
        return last - first + skipped

    def _lasted(self, start: float, end: float, *, ended: bool = True) -> Interval:
        """Return `Outage.lasted` for a period without an acknowledgement."""
        first: dict[str, float] = {}
        last = {via: start for via, node in self._nodes.items() if node.writes}
        for write in self._failed:
            if write.t > start and write.sent < end:
                first[write.via] = min(write.t, first.get(write.via, math.inf))
                last[write.via] = max(write.sent, last[write.via])
        failed_everywhere = first and not first.keys() < last.keys()
        certain = [(max(first.values()), min(last.values()))] if failed_everywhere else []
        possible = [(self._successes.last_sent(start), end)]
        return Unavailability(certain, possible, None if ended else end).duration()


def outage_cause(window: Window, start: float, end: float) -> str:
    """Return the fault to which an outage is attributed, such as "kill of n1", or "" if none."""
    begun = [a for a in window.absences if a.hi >= window.start and a.lo <= end and a.known]
    before = [absence for absence in begun if absence.lo <= start + _LONG] or begun[:1]
    if before and before[-1].hi > start:
        return before[-1].name_among(absence for absence in before if absence.hi > start)
    degrading_faults = [
        fault for fault in window.degrading_faults if fault.lo <= start + _LONG and fault.hi > start
    ]
    if degrading_faults:
        return degrading_faults[-1].name
    for operation in reversed(window.operations):
        if operation.lo <= min(end, start + _LONG) and operation.hi > start:
            what = SWITCHOVER if operation.kind == SWITCHOVER else operation.name
            return f"{what} of {operation.node}"
    if not before:
        return ""
    last = before[-1]
    return f"{last.name_among(before)}, over {start - last.hi:.1f} s before"
