"""Measure the outage, the recovery and the lost writes of each client endpoint in a drill."""

import math
import re
from collections import Counter
from collections.abc import Collection, Iterator, Mapping
from typing import Final

from msgspec.structs import asdict

from raftfleet.domain.values import Interval
from raftfleet.journal.events import ClusterGeneration, Event
from raftfleet.judge.analysis.client_hosts import hosts_down
from raftfleet.judge.analysis.client_outages import Attempt, ClientOutage, PeriodicClient
from raftfleet.judge.analysis.loss_origins import LossOrigin, loss_origins
from raftfleet.judge.analysis.spans import TimeSpan, joined, longest_of, total, within
from raftfleet.judge.analysis.takeovers import Takeover, takeovers
from raftfleet.util.record import Record
lazy from raftfleet.judge.analysis.allowed_losses import AllowedLosses
lazy from raftfleet.judge.analysis.drill import DrillFacts
lazy from raftfleet.judge.analysis.window import Window

from . import events as ev
from .domain import works_since

__all__ = [
    "EndpointOutage",
    "EndpointResult",
    "FailedRecovery",
    "endpoint_results",
    "lags_behind",
    "via_host_down",
]


_STILL_FAILING: Final = 50
"""This many failed writes in a row show that an endpoint is down, despite earlier observation gaps."""
_SHORTEST: Final = 0.3
"""A shorter gap between acknowledged writes counts as an outage only if a write failed in it."""
_LAG: Final = 2.5
"""The seconds by which an outage can exceed that on the nodes because of a single timeout."""
_LATE: Final = 0.1
"""A write that begins this many seconds behind schedule shows that the controller was stalled."""
_LATE_IN_SEQUENCE: Final = 1.0
_DISCARDED: Final = "a former leader acknowledged the write, which was lost later"


class EndpointOutage(ClientOutage, frozen=True):
    """A period in which one writer had no write acknowledged through a client endpoint.

    ``connection`` is the writer: "pooled" (long-lived connections) or "new" (one per operation).
    """

    connection: str


class FailedRecovery(Record, frozen=True):
    """A record that a client endpoint did not recover within ``timeout`` seconds after a fault.

    Attributes:
        without: The node that was unavailable during the wait, or "" if every fault was undone.
        connections: The test clients that kept failing: "pooled" (long-lived connections),
            "new" (one connection per operation) or both.
        failed: The number of their writes and reads that failed during the wait.
        sent: The number of writes that they sent during the wait.
        observed: False if, for much of the wait, the controller was stalled or disconnected, or
            the drill had taken down the host from which the clients connect (`via`). It is true
            regardless if the endpoint was seen to keep failing at the end of the wait.
        hanging: The number of their operations that were in flight for the whole second half of
            the wait.
    """

    t: float
    timeout: float
    without: str
    connections: tuple[str, ...]
    failed: int
    sent: int
    error: str
    observed: bool
    hanging: int = 0


class EndpointResult(Record, frozen=True):
    """What the clients of one endpoint experienced during a drill.

    Attributes:
        longest: For each writer, the bounds of its longest time without an acknowledged write.
        counted: The longest such time of any writer, without the time in which the drill's faults
            left no quorum. It is compared with the user's outage limit.
        recovered: Whether the endpoint worked again after every fault, or None if that is unknown.
        lost: The number of acknowledged writes that are missing although the configuration does
            not allow it, or None if the keys were not read back.
        lost_as_configured: The number of missing writes whose loss the configuration allows.
        evicted: The number of missing writes that eviction explains. They were not verified.
        lost_seconds: The longest period whose acknowledged writes were lost as configured.
        unbounded_seconds: The part of such a period that no setting of the product limits.
        loss_origins: Which former leaders acknowledged those writes, and in which state.
        read_back_error: Why the keys could not be read back, or "".
        bug: A description of a bug in the client class, which invalidates all measurements.
        via_down: Whether the drill reset, powered off or partitioned the endpoint's `via` host.
        standard: Whether it is the product's standard client.
        usual_error: The most frequent error of the standard client's longest outage.
        advice: What the standard client was waiting for in that outage, and how to shorten it.
        assumes: What an application has to do to get the standard client's outage.
        stalled_on: The partitioned or paused nodes that the standard client did not leave in time.
        write_only: Whether the client cannot read its writes back. Loss limits do not apply to it.
    """

    name: str
    address: str
    via: str = ""
    acknowledged: int = 0
    failed_writes: int = 0
    failed_reads: int = 0
    stale_reads: int = 0
    last_error: str = ""
    outages: tuple[EndpointOutage, ...] = ()
    longest: Mapping[str, Interval] = {}
    counted: Interval | None = None
    recovered: bool | None = None
    failed_recoveries: tuple[FailedRecovery, ...] = ()
    lost: int | None = None
    lost_as_configured: int = 0
    lost_seconds: float = 0.0
    unbounded_seconds: float = 0.0
    loss_origins: tuple[LossOrigin, ...] = ()
    evicted: int = 0
    read_back_error: str = ""
    bug: str = ""
    via_down: bool = False
    standard: bool = False
    usual_error: str = ""
    advice: str = ""
    assumes: str = ""
    stalled_on: tuple[str, ...] = ()
    write_only: bool = False

    @property
    def outage(self) -> Interval | None:
        """The longest time in which no write through this endpoint was acknowledged.

        The value is a range of seconds, or None if nothing was measured. Pooled and new connections
        are measured separately, and the longer outage counts.
        """
        return longest_of(self.longest.values())

    @property
    def label(self) -> str:
        """The endpoint's name in findings and JUnit reports."""
        return f"endpoint {self.name}"

    @property
    def total_lost(self) -> int:
        """The number of lost writes, including those whose loss the configuration allows."""
        return (self.lost or 0) + self.lost_as_configured

    @property
    def data_loss(self) -> Interval | None:
        """The longest period whose acknowledged writes were lost, or None if none were verified."""
        if self.lost is None and not self.read_back_error:
            return None
        return Interval(self.lost_seconds, self.lost_seconds if self.lost == 0 else math.inf)


def lags_behind(endpoint: EndpointResult, on_nodes: Interval | None) -> bool:
    """Return whether an endpoint's outage was much longer than the outage on the nodes."""
    nodes = on_nodes.hi if on_nodes else 0.0
    return endpoint.outage is not None and endpoint.outage.lo > max(1.5 * nodes, nodes + _LAG)


def via_host_down(window: Window, endpoint: str) -> list[TimeSpan]:
    """Return the periods in which a drill had taken down the `via` host of a client endpoint.

    The endpoint's clients connect from that host, so their failures in these periods are no
    evidence about the endpoint.
    """
    hosts = {e.via for e in window.of(ev.EndpointDescribed) if e.endpoint == endpoint and e.via}
    return hosts_down(window, hosts)


def endpoint_results(drill: DrillFacts) -> Iterator[EndpointResult]:
    """Yield the measurements of each client endpoint that a drill used."""
    skipped = {event.endpoint for event in drill.of(ev.EndpointSkipped)}
    for described in drill.of(ev.EndpointDescribed):
        if described.endpoint not in skipped:
            yield _Endpoint(drill, described).result(drill.allowed_losses)


class _Endpoint:
    """The journal events of one client endpoint in one drill."""

    def __init__(self, window: DrillFacts, described: ev.EndpointDescribed) -> None:
        self._window = window
        self._described = described
        self._writes = self._of(ev.EndpointWrite)
        self._reads = self._of(ev.EndpointRead)
        self._connections = tuple(
            dict.fromkeys(event.connection for event in self._of(ev.EndpointWriterStarted))
        )
        self._failures: list[ev.EndpointWrite | ev.EndpointRead] = sorted(
            [
                *(write for write in self._writes if write.outcome != "ok"),
                *(read for read in self._reads if read.outcome == "failed"),
            ],
            key=lambda event: event.t,
        )
        # A client that sends one write at a time has no exact schedule.
        delay = _LATE_IN_SEQUENCE if described.standard else _LATE
        self._late = [(w.intended, w.sent) for w in self._writes if w.sent - w.intended > delay]
        no_tunnel = [
            (event.since - _SHORTEST, event.t + _SHORTEST)  # covers the time between operations
            for event in self._of(ev.EndpointTunnelFailed)
        ]
        self._via_down = via_host_down(window, described.endpoint)
        unsent = window.observation_gaps.unsent()
        self._unsent = joined([*no_tunnel, *unsent, *self._via_down])
        self._unobserved = joined([*self._late, *self._unsent])

    def _of[E: Event](self, kind: type[E], connection: str = "") -> list[E]:
        return [
            event
            for event in self._window.of(kind)
            if getattr(event, "endpoint", "") == self._described.endpoint
            and connection in {"", getattr(event, "connection", "")}
        ]

    def result(self, allowed: AllowedLosses) -> EndpointResult:
        described = self._described
        if bugs := self._of(ev.EndpointClientFailed):
            return EndpointResult(
                described.endpoint, described.address, described.via, bug=bugs[0].message
            )
        read_back = next(reversed(self._of(ev.EndpointReadBack)), None)
        missing = {*(read_back.missing if read_back else ())}
        evicted = {w.key for w in self._writes if w.key in missing and allowed.can_be_evicted(w.t)}
        wiped = max((event.t for event in self._window.of(ClusterGeneration)), default=-math.inf)
        missing -= evicted | {write.key for write in self._writes if write.sent < wiped}
        gaps = {name: list(self._gaps(name, missing)) for name in self._connections}
        every_gap = [gap for connection in gaps.values() for gap in connection]
        counted = longest_of(gap.counted for gap in every_gap)
        stalled_on = tuple(
            event.without
            for event in self._of(ev.EndpointStalled)
            if not any(start <= event.t <= end for start, end in self._via_down)
        )
        # There is no upper bound if only the undo ended the outage, or a writer was not measured.
        if counted and (self._of(ev.EndpointStalled) or not all(gaps.values())):
            counted = Interval(counted.lo, math.inf)
        waits = self._of(ev.EndpointAwaited)
        failed = tuple(filter(None, map(self._failed_recovery, waits)))
        recovered = True if any(not wait.without for wait in waits) else None
        if failed:
            recovered = False if any(failure.observed for failure in failed) else None
        lost, excused, seconds = self._losses(missing, allowed)
        # Two single writes that were lost some seconds apart are not seconds of data.
        period = max((event.period for event in self._of(ev.EndpointWriterStarted)), default=0.0)
        unbounded = (span for cause, span in seconds.items() if not allowed.is_bounded(cause))
        acknowledged = sum(write.outcome == "ok" for write in self._writes)
        worst = max(every_gap, key=lambda gap: gap.end - gap.start, default=None)
        errors = Counter(worst.errors if worst and described.standard else ())
        error = max(errors, key=errors.__getitem__, default="")
        advice = (text for pattern, text in described.advice if error and re.search(pattern, error))
        return EndpointResult(
            name=described.endpoint,
            address=described.address,
            via=described.via,
            acknowledged=acknowledged,
            failed_writes=len(self._writes) - acknowledged,
            failed_reads=sum(read.outcome == "failed" for read in self._reads),
            stale_reads=sum(read.outcome == "stale" for read in self._reads),
            last_error=self._failures[-1].reason if self._failures else "",
            outages=tuple(gap for gap in every_gap if gap.error or gap.bounds.lo > _SHORTEST),
            longest={
                connection: bounds
                for connection in gaps
                if (bounds := longest_of(gap.bounds for gap in gaps[connection]))
            },
            counted=counted,
            recovered=recovered,
            failed_recoveries=failed,
            lost=lost if read_back and not read_back.reason else None,
            lost_as_configured=len(excused),
            loss_origins=loss_origins(allowed, ((t, "", 1) for cause, t in excused if cause.new)),
            lost_seconds=max(seconds.values(), default=0.0),
            unbounded_seconds=min(max(unbounded, default=0.0), len(excused) * period),
            evicted=len(evicted),
            read_back_error=read_back.reason if read_back else "",
            via_down=bool(self._via_down),
            standard=described.standard,
            usual_error=error,
            advice=next(advice, ""),
            assumes=described.assumes,
            stalled_on=stalled_on,
            write_only=described.write_only,
        )

    def _gaps(self, connection: str, missing: Collection[str]) -> Iterator[EndpointOutage]:
        """Yield each period, even if short, in which one writer had no write acknowledged."""
        first, *restarts = self._of(ev.EndpointWriterStarted, connection)
        stops = self._of(ev.EndpointWriterStopped, connection)
        paused = [(stop.t, start.t) for stop, start in zip(stops, restarts, strict=False)]
        client = PeriodicClient(
            self._window, first.period, unobserved=self._unsent, paused=paused, late=self._late
        )
        writes = self._of(ev.EndpointWrite, connection)
        changes = takeovers(self._window, self._window.leadership_changes) if missing else ()
        stale = [(takeover.lost.lo, takeover.rejoined + _LAG) for takeover in changes]
        for gap in client.outages(
            Attempt(w.sent, w.t, ok=False, error=_DISCARDED)
            if w.key in missing and within(stale, w.sent, w.t)
            else Attempt(w.sent, w.t, w.outcome == "ok", w.reason)
            for w in writes
        ):
            yield EndpointOutage(**asdict(gap), connection=connection)

    def _failed_recovery(self, wait: ev.EndpointAwaited) -> FailedRecovery | None:
        # A wait that ended early did not give the operations in flight time to end.
        halfway, expired = wait.since + wait.timeout / 2, wait.t > wait.since + wait.timeout - _LATE
        operations: list[ev.EndpointWrite | ev.EndpointRead] = [*self._writes, *self._reads]
        hanging = [
            e.connection for e in operations if expired and e.sent <= halfway and e.t > wait.t
        ]
        failing = tuple(
            connection
            for connection in self._connections
            if connection in hanging or not self._works(connection, wait)
        )
        if not failing:
            return None

        def is_counted(event: ev.EndpointWrite | ev.EndpointRead) -> bool:
            return event.connection in failing and wait.since <= event.sent <= wait.t

        failures = list(filter(is_counted, self._failures))
        unobserved = total(within(self._unobserved, wait.since, wait.t))
        still_failing = any(self._still_failing(connection, wait) for connection in failing)
        return FailedRecovery(
            t=wait.t,
            timeout=wait.timeout,
            without=wait.without,
            connections=failing,
            failed=len(failures),
            sent=sum(map(is_counted, self._writes)),
            error=failures[-1].reason if failures else "",
            hanging=len(hanging),
            observed=(unobserved < wait.timeout / 2 or still_failing) and not self._window.holes,
        )

    def _works(self, connection: str, wait: ev.EndpointAwaited) -> bool:
        if self._described.standard:  # no load balancer makes a single success accidental
            return any(w.outcome == "ok" and wait.since <= w.t <= wait.t for w in self._writes)
        reads = (r for r in self._reads if r.connection == connection and r.t <= wait.t)
        return works_since(reads, wait.since)

    def _still_failing(self, connection: str, wait: ev.EndpointAwaited) -> bool:
        """Return whether a writer's last observed writes in the second half of a wait all failed."""
        outcomes = [
            write.outcome
            for write in self._of(ev.EndpointWrite, connection)
            if (wait.since + wait.t) / 2 <= write.sent <= wait.t
            and (write.outcome == "ok" or not within(self._unobserved, write.sent, write.t))
        ][-_STILL_FAILING:]
        return len(outcomes) == _STILL_FAILING and "ok" not in outcomes

    def _losses(
        self, missing: Collection[str], allowed: AllowedLosses
    ) -> tuple[int, list[tuple[Takeover, float]], dict[Takeover, float]]:
        """Split an endpoint's ``missing`` keys into forbidden losses and allowed losses.

        Returns the number of forbidden losses, the cause and the time of each allowed loss,
        and the seconds of writes that each failover or power failure lost in an allowed way.
        """
        lost = 0
        excused: list[tuple[Takeover, float]] = []
        for write in self._writes:
            if write.key not in missing:
                continue
            takeover = allowed.lost_at(write.t, sent=write.sent)
            if takeover is None or (takeover.new and takeover.lost.lo - write.t > allowed.limit):
                lost += 1
            else:
                excused.append((takeover, write.t))
        seconds = {}
        for takeover in {takeover for takeover, _ in excused}:
            times = [t for cause, t in excused if cause is takeover]
            seconds[takeover] = max(takeover.lost.lo, *times) - min(times)
        return lost, excused, seconds
