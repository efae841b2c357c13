"""Computes one drill's metric samples for write latency and throughput."""

from __future__ import annotations

from typing import TYPE_CHECKING

from raftfleet.analysis.latency import Recovery

from .values import Sample

if TYPE_CHECKING:
    from collections.abc import Iterator

    from raftfleet.analysis.latency import PathLatency
    from raftfleet.checks import DrillJudgement

    from .values import Labels

__all__ = ["latency_samples"]


def latency_samples(drill: DrillJudgement, labels: Labels) -> Iterator[Sample]:
    """Yield gauge samples for the write latency and throughput during a drill.

    If the drill injected several faults, each gauge reports the worst value among those faults.
    """
    for path in drill.latency:
        yield from _path(path, (*labels, path.endpoint or "direct", path.connection or "direct"))
    if counted := drill.longest.get("latency"):
        yield Sample("raftfleet_latency_counted_seconds", labels, counted.lo)


def _path(path: PathLatency, labels: Labels) -> Iterator[Sample]:
    for phases in zip(*(fault.phases for fault in path.faults), strict=True):
        series = (*labels, phases[0].name)
        for statistic in ("p50", "p99", "max"):
            values = [getattr(phase, statistic) for phase in phases]
            if known := [value for value in values if value is not None]:
                yield Sample("raftfleet_latency_seconds", (*series, statistic), max(known))
        if rates := [phase.throughput for phase in phases if phase.throughput is not None]:
            yield Sample("raftfleet_throughput_writes_per_second", series, min(rates))
    times = [fault.recovered_after for fault in path.faults if fault.recovered_after is not None]
    unrecovered = sum(fault.recovery is Recovery.NOT_RECOVERED for fault in path.faults)
    if times or unrecovered:
        yield Sample("raftfleet_latency_unrecovered_faults", labels, unrecovered)
    if times and not unrecovered:
        yield Sample("raftfleet_latency_recovery_seconds", labels, max(times))
