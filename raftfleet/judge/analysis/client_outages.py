"""Passes the periodic requests of a client or a probe to the outage meter."""

import math
from bisect import bisect_left
from collections.abc import Iterable, Iterator, Sequence
from typing import Final, NamedTuple

from msgspec.structs import replace

from raftfleet.domain.limits import PERIODS_SEEN, SHORTEST_SEEN
from raftfleet.domain.values import Interval
from raftfleet.util.record import Record

from .distance import request_delay
from .outage_meter import Excluded, OutageMeter, Pause, Successes
from .spans import TimeSpan, joined, longer, total, within, without
lazy from .drill import DrillFacts

__all__ = ["Attempt", "ClientOutage", "PeriodicClient", "excluded_in"]

_OVERDUE: Final = 1.0
"""A client that is idle for this many seconds beyond its period has an observation gap."""


def excluded_in(drill: DrillFacts) -> Excluded:
    """Return the function that excludes the time in which a drill's faults left no quorum."""
    if drill.holes:  # a damaged journal can be missing the start or the end of any fault
        return lambda lo, hi: Interval(0.0, hi - lo)
    return drill.excluded_from_limits


class Attempt(NamedTuple):
    """A client's request from ``sent`` to ``t``. ``ok`` is None if its result is no evidence."""

    sent: float
    t: float
    ok: bool | None
    error: str = ""


class ClientOutage(Record, frozen=True):
    """A period in which no request of a client succeeded.

    Attributes:
        end: The time of the next success, or the end of the observation if ``ended`` is false.
        bounds: The range in which the outage's duration lies.
        counted: The same range, without the time in which the drill's faults left no quorum.
        confirmed: The total seconds in which requests were seen to fail or wait.
        errors: The error of each failed request. There is none if the requests were only slow.
        has_gaps: Whether a part of the period was not observed.
    """

    start: float
    end: float
    ended: bool
    bounds: Interval
    counted: Interval
    confirmed: float
    errors: tuple[str, ...]
    has_gaps: bool

    @property
    def error(self) -> str:
        """The last error, or ""."""
        return self.errors[-1] if self.errors else ""


class PeriodicClient:
    """A client that sends a request every ``period`` seconds.

    ``unobserved`` adds the client's own observation gaps to those of the drill. ``paused`` are the
    periods in which it was stopped on purpose, and ``late`` those by which it was behind its
    schedule. With ``polls``, each request samples a state at an
    unknown moment, so that a slow success is not an outage.
    """

    def __init__(
        self,
        drill: DrillFacts,
        period: float,
        *,
        unobserved: Iterable[TimeSpan] = (),
        paused: Sequence[TimeSpan] = (),
        late: Sequence[TimeSpan] = (),
        polls: bool = False,
    ) -> None:
        self._drill = drill
        self._period = period
        self._paused = paused
        self._polls = polls
        self._meter = OutageMeter(
            drill.observation_gaps.suspensions,
            drill.derived(_gaps_of_controller),
            joined([*unobserved, *longer(_OVERDUE, late)]),
            joined(late),
        )

    def outages(
        self, attempts: Iterable[Attempt], *, since: float = math.inf, until: float = -math.inf
    ) -> Iterator[ClientOutage]:
        """Yield each period between two successes, however short, and the one after the last.

        The measurement begins with the first success and ends with the last request. ``since`` and
        ``until`` extend it to times at which the client should have been running.
        """
        ordered = sorted(attempts, key=lambda attempt: attempt.sent)
        sent = [attempt.sent for attempt in ordered]
        successes = Successes((each.sent, each.t) for each in ordered if each.ok)
        delay = request_delay(self._drill, ((each.sent, each.t) for each in ordered if each.ok))
        if since >= min(successes.times, default=math.inf):
            since = -math.inf
        for pause in successes.pauses(since):
            between = ordered[bisect_left(sent, pause.start) : bisect_left(sent, pause.end)]
            end = pause.end if pause.ended else max([until, *(each.t for each in between)])
            start = min(pause.start, pause.last_sent) if self._polls else pause.start
            if end > pause.start:
                yield self._outage(pause._replace(start=start, end=end), between, delay)

    def _outage(self, pause: Pause, attempts: Sequence[Attempt], delay: float) -> ClientOutage:
        start, end, ended = pause.start, pause.end, pause.ended
        errors = tuple(each.error for each in attempts if each.ok is False and each.t <= end)
        # A failure just before the client stopped does not show a lasting outage.
        is_lasting = self._polls or end - start > max(SHORTEST_SEEN, PERIODS_SEEN * self._period)
        is_open = bool(errors) and is_lasting and not ended
        seen = self._meter.measure(
            pause,
            self._unserved(attempts, end),
            failed=bool(errors),
            is_open=is_open,
            idle=self._paused,
        )
        if seen.lapses:  # a delay cannot have prolonged an outage that a later failure confirms
            last_failed = max((each.sent for each in attempts if each.ok is False), default=start)
            seen = replace(seen, lapses=within(seen.lapses, last_failed, end))
        if delay:
            seen = replace(seen, delay=delay + self._detours(attempts, delay))
        bounds = counted = seen.duration()
        if bounds.hi > SHORTEST_SEEN:  # the thousands of shorter periods are below any limit
            counted = seen.duration(excluded_in(self._drill))
        unobserved = seen.gaps or within(self._meter.unobserved, start, end)
        has_gaps = bool(unobserved) or any(attempt.ok is None for attempt in attempts)
        confirmed = max(0.0, total(without(seen.certain, seen.lapses)) - seen.delay)
        return ClientOutage(start, end, ended, bounds, counted, confirmed, errors, has_gaps)

    def _detours(self, attempts: Sequence[Attempt], delay: float) -> float:
        """Return the seconds that the round trips of failed requests can have added to an outage.

        A client can try each node in turn before it finds one that was working all along. ``delay``
        is the most that the round trips add to one request.
        """
        failed = [each for each in attempts if each.ok is False and not self._polls]
        last = failed[-len(self._drill.after.nodes) :]
        return total(joined((max(each.sent, each.t - delay), each.t) for each in last))

    def _unserved(self, attempts: Iterable[Attempt], end: float) -> list[TimeSpan]:
        """Return the periods in which consecutive requests were failing or waiting."""
        spans: list[TimeSpan] = []
        reached = -math.inf
        for sent, t, ok, _ in attempts:
            if ok is None or (ok and self._polls):
                reached = -math.inf
                continue
            # A quick success after an idle time does not show when the service returned.
            idle = SHORTEST_SEEN if ok and t - sent <= SHORTEST_SEEN else self._period + _OVERDUE
            start = spans.pop()[0] if sent - reached <= idle else sent
            reached = max(reached, min(t, end))
            spans.append((start, reached))
        return spans


def _gaps_of_controller(drill: DrillFacts) -> list[TimeSpan]:
    gaps = drill.observation_gaps
    return joined([*gaps.unsent(), *gaps.suspensions, *((h.lo, h.hi) for h in drill.holes)])
