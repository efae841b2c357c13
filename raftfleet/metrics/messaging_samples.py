"""Computes a drill's metric samples for the producers and consumers of a message broker.

The metrics have no label for the topic partition, because its name differs in every drill.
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
    """Yield metric samples for each producer and consumer workload that a drill ran on a broker.

    The samples count acknowledged messages and anomalies, such as lost or duplicated messages. They
    also give the longest stall and whether the workload recovered, if these could be measured.
    """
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
