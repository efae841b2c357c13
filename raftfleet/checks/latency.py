"""`latency`: the 99th percentile of write latency must stay within the user's `max_latency` limit.

The limit applies separately to the writes during each fault and to the writes after it, both for
direct writes and for each client endpoint. It also applies to the end-to-end latency of messages.
With fewer than 100 writes, it applies to the maximum.

Writes that overlap an outage are exempt if the drill broke the quorum on purpose. They are also
exempt if the user set `max_outage`, because that limit states how long writes are allowed to stall.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, NamedTuple

from raftfleet.analysis.latency import P99_NEEDS, Latencies, split_by_phase
from raftfleet.analysis.spans import longest_of
from raftfleet.analysis.write_paths import MESSAGES, partition_by_overlap, path_name
from raftfleet.journal.values import Interval

from .finding import Check, Finding, Severity
from .missing_evidence import HINT_GAP

if TYPE_CHECKING:
    from collections.abc import Iterator

    from raftfleet.analysis.drill import DrillFacts
    from raftfleet.analysis.spans import TimeSpan
    from raftfleet.analysis.write_paths import WritePath

__all__ = ["LATENCY", "counted_latency"]

_NAME = "latency"
_HINT_WRITE = (
    "check in the drill's output why its write workload did not run, or remove `max_latency`"
)


class _Measured(NamedTuple):
    """The p99 latency of the ``writes`` in one phase of a drill, such as "during the kill of n1".

    The upper bound of ``p99`` includes the writes during observation gaps. The lower bound does not.
    """

    path: WritePath
    phase: str
    fault: str
    start: float
    writes: int
    p99: Interval


def counted_latency(window: DrillFacts) -> Interval | None:
    """Return the highest p99 write latency that counts against `max_latency`, if that limit is set."""
    if "latency" not in window.drill.budget:
        return None
    return longest_of(measured.p99 for measured in _measurements(window))


def _judge(window: DrillFacts) -> Iterator[Finding]:
    limit = window.drill.budget.get("latency")
    if limit is None:
        return
    source = window.drill.stated.get("latency", f"budget {limit:g} s")
    measurements = sorted(_measurements(window), key=lambda measured: -measured.p99.lo)
    began = window.fault_periods[0].start if window.fault_periods else window.start
    wrote = any(s.ended > began for path in window.write_paths for s in path.samples)
    if not measurements and not wrote:  # writes that are all exempt meet the limit
        text = f"the latency limit cannot be checked ({source}), because no write was measured"
        yield Finding(_NAME, Severity.GAP, text, stated=True, hint=_HINT_WRITE)
    reported: set[str] = set()  # only the worst phase of each endpoint, and of direct writes
    for path, phase, fault, start, writes, p99 in measurements:
        if p99.hi <= limit or path.endpoint in reported:
            continue
        reported.add(path.endpoint)
        which = f"writes through {path_name(path)}" if path.endpoint else "direct writes"
        of_messages = path.connection == MESSAGES
        which = path_name(path) if of_messages else which
        if p99.lo > limit:
            severity, hint = Severity.VIOLATION, ""
            statistic = "p99" if writes >= P99_NEEDS else "maximum"
            text = (
                f"the {statistic} latency of {writes} {which} {phase} was {p99.lo * 1000:.1f} ms, "
                f"over the limit ({source})"
            )
        else:
            severity, hint = Severity.GAP, HINT_GAP
            text = (
                f"{which} {phase} exceeded the latency limit ({source}), but only while the "
                "controller was stalled or could not reach the hosts"
            )
        yield Finding(
            _NAME,
            severity,
            text,
            t=start,
            cause=fault,
            stated=True,
            hint=hint,
            endpoint="" if of_messages else path.endpoint,
            workload=path.endpoint if of_messages else "",
        )


def _measurements(window: DrillFacts) -> Iterator[_Measured]:
    faults = window.fault_periods
    phases = [("in the drill", "", window.start)]
    for fault in faults:
        phases.append((f"during the {fault.name}", fault.name, fault.start))
        phases.append((f"after the {fault.name}", fault.name, fault.end))
    for path in window.write_paths:
        exempt = _exempt_periods(window, path)
        seen, unseen = (
            split_by_phase(partition_by_overlap(samples, exempt)[0], faults)
            for samples in (path.samples, path.unobserved)
        )
        # The writes before the first fault include the clients' first connection attempts.
        for number in range(bool(faults), len(phases)):
            observed = Latencies(seen[number])
            every = Latencies([*seen[number], *unseen[number]]) if unseen[number] else observed
            if every.count:
                lo = observed.percentile(99) or 0.0
                p99 = Interval(lo, max(lo, every.percentile(99) or 0.0))
                yield _Measured(path, *phases[number], observed.count, p99)


def _exempt_periods(window: DrillFacts, path: WritePath) -> list[TimeSpan]:
    """Return the time spans in which the writes in ``path`` are exempt from `max_latency`.

    These are the outages in which the drill broke the quorum on purpose. If the user set an outage
    limit, all outages are exempt, because that limit covers them.
    """

    def is_exempt(start: float, end: float) -> bool:
        return "outage" in window.drill.budget or window.excluded_from_limits(start, end).hi > 0

    cluster = [o for o in window.outages if not o.via and is_exempt(o.start, o.end)]
    # Clients of a single node can take longer than the cluster to recover from the same outage.
    periods = [(o.start, o.end) for o in window.outages if any(map(o.overlaps, cluster))]
    periods += [
        (stall.start, stall.end)
        for result in window.messaging
        for stall in result.stalls
        if (result.name, MESSAGES) == (path.endpoint, path.connection)
        and not stall.on_faulty_node
        and is_exempt(stall.start, stall.end)
    ]
    return periods + [
        (outage.start, outage.end)
        for endpoint in window.endpoints
        for outage in endpoint.outages
        if (endpoint.name, outage.connection) == (path.endpoint, path.connection)
        and is_exempt(outage.start, outage.end)
    ]


LATENCY = Check(
    _NAME,
    _judge,
    hint="see the latency chart in report.html. To allow writes to stall during a failover, also set `max_outage`",
)
