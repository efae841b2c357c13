"""Find write outages, which last from one acknowledged write to the next.

Outages are measured for each node and for the whole cluster. The test clients (writers) send at
staggered times, so together they detect shorter outages than a single client can. On a large
cluster they send extra writes while none is acknowledged, so that the shortest detectable outage
does not depend on the number of nodes.

Part of an outage may be unobserved, for example because the controller was stalled. Its duration is
then a range. The lower bound is the longest period in which writes were seen to fail, and the upper
bound is the whole time between two acknowledgements. If the first of them arrived late, the upper
bound starts when that write was sent.
"""

from __future__ import annotations

import math
import statistics
from bisect import bisect_left, bisect_right
from functools import cached_property
from itertools import accumulate, chain
from operator import attrgetter, sub
from typing import TYPE_CHECKING, Self

from msgspec.structs import replace

from raftfleet.journal import events as ev
from raftfleet.journal.timing_events import GapWritesStarted, GapWritesStopped
from raftfleet.journal.values import Interval
from raftfleet.record import Record

from .operations import SWITCHOVER
from .spans import longest_of, total, within, without
from .unavailability import PERIODS_SEEN, SHORTEST_SEEN, Unavailability, earliest_start

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator, Mapping, Sequence

    from .observation_gaps import ObservationGaps
    from .spans import TimeSpan
    from .window import Window

__all__ = [
    "PERIODS_SEEN",
    "SHORTEST_SEEN",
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
    cause: str = ""
    ended: bool = True
    dcs_leaderless: float = 0.0
    gaps: tuple[TimeSpan, ...] = ()
    """The parts of the outage in which raftfleet could not observe whether writes were accepted."""
    fragments: tuple[TimeSpan, ...] = ()
    """The parts of the outage in which writes were seen to fail. Set only if there are ``gaps``."""
    hidden: float = 0.0
    """Extra seconds that the outage may have lasted, unseen by a stalled or sleeping controller."""
    lead: float = 0.0
    """The seconds by which the outage can precede ``start``, because that acknowledgement was late."""

    @property
    def seconds(self) -> float:
        """The seconds without an acknowledged write, including any time that was not observed."""
        return self.end - self.start

    @property
    def confirmed(self) -> tuple[TimeSpan, ...]:
        """The periods of this outage in which writes were observed to fail."""
        return self.fragments if self.gaps else ((self.start, self.end),)

    @property
    def bounds(self) -> Interval:
        """The shortest and longest possible duration of the outage, in seconds."""
        return self.unavailability.duration()

    @property
    def unavailability(self) -> Unavailability:
        """The observations from which the outage's duration is measured."""
        possible, open_at = [(self.start - self.lead, self.end)], None if self.ended else self.end
        return Unavailability(self.confirmed, possible, open_at, self.gaps, hidden=self.hidden)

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


def outages(window: Window, observation_gaps: ObservationGaps) -> list[Outage]:
    """Return the periods of a drill in which no write was acknowledged.

    The outages of individual nodes come first, followed by the outages of the whole cluster.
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
        via: _ThroughNode.of(_arrived(node_writes, unsent[via]))
        for via, node_writes in writes.items()
    }
    brief = observation_gaps.stalls(SHORTEST_SEEN)
    detected: list[Outage] = []
    for via in [*sorted({*vias, *writes}), ""]:
        tried = _Attempts({name: node for name, node in nodes.items() if via in {"", name}})
        seen = _seen_writing(window, via, unsent)
        observed = [
            _allow_late_start(outage, brief) for outage in _through(window, via, tried, seen)
        ]
        gaps = without(
            [(span.lo, span.hi) for span in writing(window, via)],
            [(span.lo, span.hi) for span in seen],
        )
        if gaps:
            observed = _widened(window, via, tried, observed, gaps, observation_gaps)
        detected += (_allow_late_acknowledgement(outage, tried) for outage in observed)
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


def _through(
    window: Window, via: str, tried: _Attempts, seen: Sequence[Writing]
) -> Iterator[Outage]:
    skipped = [e for e in window.of(ev.WriteSkipped) if via in {"", e.via}]
    each = [] if via else _sampled(window)
    for span in seen:
        acked = [
            times[bisect_left(times, span.lo) : bisect_right(times, span.hi)]
            for times in tried.taken
        ]
        acks = sorted(chain.from_iterable(acked))
        points = [max(span.lo, window.start), *acks[bisect_right(acks, window.start) :], span.hi]
        has_gap_writes = not via and window.of(GapWritesStarted)
        usual = span.period if has_gap_writes else max(span.period, _usual(acked))
        shortest = _SHORTEST if via else max(SHORTEST_SEEN, PERIODS_SEEN * usual)
        for position in [at for at, gap in enumerate(_gaps(points)) if gap > shortest]:
            start, end = points[position : position + 2]
            failed = tried.failures(start, end)
            failed += sum(e.count for e in skipped if start < e.until and e.intended < end)
            if via:
                long = 0.0 if failed else max(_LONG, _PERIODS * usual)
            elif failed or any(sent < end - _SHORTEST and t >= end for sent, t in tried.slow):
                # Writers may have been slower there.
                long = PERIODS_SEEN * max(_period(each, start), _period(each, end))
            else:  # no write was attempted
                continue
            if end - start > long:
                ended = position < len(points) - 2
                cause = outage_cause(window, start, end)
                lasted = tried.lasted(start, end, ended=ended)
                dcs_leaderless = total(within(window.dcs_leaderless, start, end))
                yield Outage(via, start, end, failed, lasted, cause, ended, dcs_leaderless)


def _allow_late_start(outage: Outage, stalls: Sequence[TimeSpan]) -> Outage:
    # A brief stall of the controller may have hidden the true start of the outage.
    if outage.ended and within(stalls, outage.start - _SHORTEST, outage.start):
        return replace(outage, hidden=outage.lasted.hi - outage.seconds)
    return outage


def _allow_late_acknowledgement(outage: Outage, tried: _Attempts) -> Outage:
    if not (outage.confirmed and outage.ended and tried.was_acknowledged_at(outage.start)):
        return outage
    lead = outage.start - earliest_start(tried.last_sent(outage.start), outage.start)
    return replace(outage, lead=max(0.0, lead - outage.hidden))


def _widened(
    window: Window,
    via: str,
    tried: _Attempts,
    observed: Sequence[Outage],
    gaps: Sequence[TimeSpan],
    observation_gaps: ObservationGaps,
) -> list[Outage]:
    # Extend outages into unobserved periods, and add outages that those periods could hide.
    each, widened = _written(window, via) if via else _sampled(window), list[Outage]()
    for earliest, start, end, ended in _between_acks(
        window, via, gaps, observation_gaps.suspensions
    ):
        overlaps = tuple(within(gaps, earliest, end))
        if not overlaps:
            continue
        parts = [outage for outage in observed if start <= outage.start and outage.end <= end]
        periods = (_PERIODS if via else PERIODS_SEEN) * max(
            _period(each, start), _period(each, end)
        )
        shortest = max(_LONG if via else SHORTEST_SEEN, periods)
        slept = sum(
            s for (lo, hi), s in observation_gaps.suspensions.items() if lo < end and hi > start
        )
        longest = end - earliest + slept
        if not parts and longest <= shortest:
            continue
        if (
            not (parts or slept)
            and end - start <= shortest
            and widened
            and widened[-1].end > earliest
        ):
            # The acknowledgements that ended the previous outage were all recorded late.
            previous = widened[-1]
            hidden = max(previous.hidden, longest - previous.seconds)
            lasted = Interval(previous.lasted.lo, max(previous.lasted.hi, longest))
            widened[-1] = replace(previous, hidden=hidden, lasted=lasted)
            continue
        during_fault = any(absence.lo < end and absence.hi > start for absence in window.absences)
        outage = Outage(
            via=via,
            start=start,
            end=end,
            failed=sum(part.failed for part in parts),
            lasted=Interval(
                max((part.lasted.lo for part in parts), default=0.0),
                max(longest, tried.lasted(start, end).hi) if ended else math.inf,
            ),
            cause=outage_cause(window, start, end) if parts or during_fault else "",
            ended=ended,
            dcs_leaderless=total(within(window.dcs_leaderless, start, end)),
            gaps=overlaps,
            fragments=tuple((part.start, part.end) for part in parts),
            hidden=longest - (end - start),
        )
        widened.append(outage)
    whole = [outage for outage in observed if not any(map(outage.overlaps, widened))]
    return sorted([*whole, *widened], key=attrgetter("start"))


def _between_acks(
    window: Window, via: str, gaps: Sequence[TimeSpan], suspensions: Iterable[TimeSpan]
) -> Iterator[tuple[float, float, float, bool]]:
    """Yield the intervals between consecutive acknowledged writes, which are possible outages.

    Each is (earliest start, start, end, whether an acknowledgement ended it). The earliest start is
    before ``start`` if that acknowledgement arrived during one of the observation ``gaps``, and so
    may have been recorded late.
    """
    writes = window.writes_via.get(via, ()) if via else window.of(ev.WriteEnded)
    acks = sorted(
        (write.t, write.sent)
        for write in writes
        if write.outcome == "ok" and not within(suspensions, write.t, write.t)
    )
    for span in writing(window, via):
        earliest = start = max(span.lo, window.start)
        for t, sent in acks:
            if start < t <= span.hi:
                yield earliest, start, t, True
                earliest, start = max(earliest, sent if within(gaps, sent, t) else t), t
        if start < span.hi:
            yield earliest, start, span.hi, False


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


class _Attempts:
    """The writes to one node or to all nodes, indexed for measuring outages."""

    def __init__(self, nodes: Mapping[str, _ThroughNode]) -> None:
        self.taken = [node.taken for node in nodes.values()]
        self.slow = [span for node in nodes.values() for span in node.slow]
        self._writes = {via: node.writes for via, node in nodes.items()}

    @cached_property
    def _failed(self) -> list[ev.WriteEnded]:
        writes = chain.from_iterable(self._writes.values())
        return sorted((write for write in writes if write.outcome != "ok"), key=attrgetter("sent"))

    @cached_property
    def _last_sent(self) -> tuple[list[float], list[float]]:
        # Sorted acknowledgement times, and for each the latest send time of any write up to it.
        writes = chain.from_iterable(self._writes.values())
        taken = sorted((write.t, write.sent) for write in writes if write.outcome == "ok")
        return [t for t, _ in taken], list(accumulate((sent for _, sent in taken), max))

    def failures(self, start: float, end: float) -> int:
        """Count the failed writes that were sent between ``start`` and ``end``."""
        sent = attrgetter("sent")
        return bisect_right(self._failed, end, key=sent) - bisect_right(
            self._failed, start, key=sent
        )

    def was_acknowledged_at(self, t: float) -> bool:
        """Return whether an acknowledgement arrived at exactly this time."""
        taken, _ = self._last_sent
        return bisect_left(taken, t) < bisect_right(taken, t)

    def last_sent(self, t: float) -> float:
        """Return when the latest write was sent that had been acknowledged by the time ``t``."""
        taken, last_sent = self._last_sent
        before = bisect_right(taken, t)
        return min(last_sent[before - 1], t) if before else t

    def lasted(self, start: float, end: float, *, ended: bool = True) -> Interval:
        """Return the lower and upper bound of an outage's duration, in seconds.

        ``start`` is the time of the last acknowledged write before the outage, and ``end`` is the
        time of the first one after it. Unless the outage has ``ended``, its observation stopped then.
        """
        first: dict[str, float] = {}
        last = {via: start for via, node_writes in self._writes.items() if node_writes}
        for write in self._failed:
            if write.t > start and write.sent < end:
                first[write.via] = min(write.t, first.get(write.via, math.inf))
                last[write.via] = max(write.sent, last[write.via])
        failed_everywhere = first and not first.keys() < last.keys()
        certain = [(max(first.values()), min(last.values()))] if failed_everywhere else []
        possible = [(self.last_sent(start), end)]
        return Unavailability(certain, possible, None if ended else end).duration()


def _usual(acked: Sequence[Sequence[float]]) -> float:
    # Use the node whose median interval between acknowledgements is longest.
    return max((statistics.median(_gaps(times)) for times in acked if len(times) > 1), default=0.0)


def _gaps(times: Sequence[float]) -> Iterator[float]:
    return map(sub, times[1:], times)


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
