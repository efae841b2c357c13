"""Computes the time at which each drill becomes overdue."""

from __future__ import annotations

from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from .definition import Labels
    from .values import MetricValues

__all__ = ["DUE", "LAST_START", "STALE_AFTER", "due_times"]

DUE = "raftfleet_drill_due_timestamp_seconds"
LAST_START = "raftfleet_drill_last_start_timestamp_seconds"

STALE_AFTER = 4 * 86400.0
"""The default for `--stale-after` in seconds. It covers a weekend without runs."""
_ONE_SESSION = 12 * 3600.0


def due_times(totals: MetricValues) -> dict[Labels, float]:
    """Return the Unix time by which each drill in a cluster's metrics has to run again.

    Without `--stale-after`, a drill is not expected again if all its runs were within twelve hours.
    Someone probably ran it by hand.
    """
    due = {}
    for drill, started in totals.values.get(LAST_START, {}).items():
        period = totals.value("raftfleet_drill_stale_after_seconds", *drill)
        first = totals.value("raftfleet_drill_first_timestamp_seconds", *drill) or 0.0
        if period is None and started - first > _ONE_SESSION:
            period = STALE_AFTER
        if period:
            due[drill] = started + period
    return due
