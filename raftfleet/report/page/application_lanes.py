"""Timeline lanes that show what the user's application sees: client endpoints and health probes."""

from __future__ import annotations

import math
from collections import defaultdict
from typing import TYPE_CHECKING, Final

from raftfleet.journal.endpoint_events import EndpointRead, EndpointWrite, EndpointWritesSkipped
from raftfleet.journal.probe_events import ProbeEnded, ProbeStarted, ProbeTripped
from raftfleet.journal.values import Interval
from raftfleet.report.text import duration_range

from .marks import Lane, Mark
from .write_runs import Attempt, WriteRuns, outcome_bars

if TYPE_CHECKING:
    from collections.abc import Iterator

    from raftfleet.analysis.endpoints import EndpointOutage
    from raftfleet.checks import Judgement
    from raftfleet.journal.events import Event
    from raftfleet.journal.reader import Journal

__all__ = ["EndpointLanes", "probe_lanes"]

_CONNECTIONS: Final = {"pooled": "long-lived", "new": "new"}
_READS: Final = {"failed": "failed", "stale": "did not return the preceding write"}
_PROBES: Final = {"ok": "succeeded", "failed": "failed", "unknown": "could not run"}


class EndpointLanes:
    """Builds two timeline lanes per client endpoint: long-lived connections and new connections."""

    def __init__(self) -> None:
        self._writes = WriteRuns()
        self._reads: dict[str, list[Attempt]] = defaultdict(list)
        self._endpoints: dict[str, None] = {}

    def add(self, event: Event) -> None:
        """Record an event if it is a write or a read through a client endpoint."""
        if not isinstance(event, EndpointWrite | EndpointWritesSkipped | EndpointRead):
            return
        self._endpoints[event.endpoint] = None
        lane = _lane_name(event.endpoint, event.connection)
        if isinstance(event, EndpointWrite):
            self._writes.add(lane, event)
        elif isinstance(event, EndpointWritesSkipped):
            self._writes.skipped(lane, event, "earlier writes still hung")
        else:
            self._reads[lane].append(Attempt(event.sent, event.t, event.outcome, event.reason))

    def lanes(self, judgement: Judgement) -> Iterator[Lane]:
        """Yield timeline lanes with each client endpoint's writes, failed reads and outages."""
        outages: dict[str, list[Mark]] = defaultdict(list)
        for drill in judgement.drills:
            for endpoint in drill.endpoints:
                for outage in endpoint.outages:
                    lane = _lane_name(endpoint.name, outage.connection)
                    outages[lane].append(_outage(lane, outage))
        for name in sorted(self._endpoints):
            for connection in _CONNECTIONS:
                lane = _lane_name(name, connection)
                reads = outcome_bars(self._reads[lane], "read", f"through {lane}", _READS)
                marks = [*self._writes.through(lane), *reads, *outages[lane]]
                yield Lane("Endpoints", lane, marks)


def _lane_name(endpoint: str, connection: str) -> str:
    return f"{endpoint} ({_CONNECTIONS.get(connection, connection)})"


def _outage(lane: str, outage: EndpointOutage) -> Mark:
    bounds = outage.bounds
    length = duration_range(bounds if bounds.imprecise else Interval(bounds.hi, bounds.hi))
    text = f"no write through {lane} was acknowledged for {duration_range(bounds)}"
    text += f"; last error: {outage.error}" if outage.error else ""
    end = Interval(outage.end, outage.end if outage.ended else math.inf)
    return Mark("outage", Interval(outage.start, outage.start), end, text, length)


def probe_lanes(journal: Journal) -> Iterator[Lane]:
    """Yield one timeline lane per health probe, with its results and when it exceeded its limit."""
    attempts: dict[str, list[Attempt]] = defaultdict(list)
    for event in journal.of(ProbeEnded):
        attempts[event.probe].append(Attempt(event.sent, event.t, event.outcome, event.reason))
    for name, probe in {probe.probe: probe for probe in journal.of(ProbeStarted)}.items():
        about = f"of the probe {name}"
        marks = list(outcome_bars(attempts[name], "attempt", about, _PROBES, probe.interval))
        marks += [
            Mark(
                "found violation",
                Interval(trip.t, trip.t),
                text=f"the probe {name} exceeded its limit, which ended the drill: {trip.reason}",
                label="limit exceeded",
            )
            for trip in journal.of(ProbeTripped)
            if trip.probe == name
        ]
        yield Lane("Probes", name, marks)
