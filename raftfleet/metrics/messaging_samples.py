"""Computes the metric samples of a drill's producers and consumers.

Partitions are not a label, because their names differ in every drill.
"""

from __future__ import annotations

import math
from typing import TYPE_CHECKING

from .values import Sample

if TYPE_CHECKING:
    from collections.abc import Iterator

    from raftfleet.checks import DrillJudgement

    from .values import Labels

__all__ = ["messaging_samples"]


def messaging_samples(drill: DrillJudgement, labels: Labels) -> Iterator[Sample]:
    """Yield the message counts, stalls and recovery of each workload. Unknown values are omitted."""
    for result in drill.messaging:
        if result.bug:
            continue
        series, losses, anomalies = (*labels, result.name), result.losses, result.anomalies
        yield Sample("raftfleet_messaging_acknowledged_messages", series, result.acknowledged)
        counts = {
            "lost": losses.lost.count,
            "lost_as_configured": losses.as_configured.count,
            "undelivered": losses.undelivered.count,
            "late": losses.late,
            "phantom": len(anomalies.phantom),
            "duplicated": len(anomalies.duplicated),
            "redelivered": result.redelivered,
            "reordered": len(anomalies.reordered),
            "offset_conflicts": len(anomalies.conflicts),
        }
        for anomaly, count in counts.items():
            yield Sample("raftfleet_messaging_anomalies", (*series, anomaly), count)
        for side, bounds in result.longest.items():
            for bound, seconds in (("min", bounds.lo), ("max", bounds.hi)):
                if math.isfinite(seconds):
                    name = f"raftfleet_messaging_stall_{bound}_seconds"
                    yield Sample(name, (*series, side), seconds)
        if result.recovered is not None:
            yield Sample("raftfleet_messaging_recovered", series, result.recovered)
