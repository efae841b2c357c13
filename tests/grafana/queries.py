"""PromQL that several panels need."""

from __future__ import annotations

CLUSTER = 'cluster=~"$cluster"'
DRILL = f'{CLUSTER},drill=~"$drill"'
FAILOVER = f'{DRILL},group=~"$group"'
RAFT = f'{CLUSTER},group=~"$group"'


def within(series: str, window: str = "$window") -> str:
    """Return a query for the increase of a counter within a window.

    `increase` ignores the first value of a new series, such as that of a cluster's first run or
    of a new drill or Raft group. For a series that is younger than the window, use its full value.
    """
    return f"(increase({series}[{window}]) and {series} offset {window} or {series})"


def quantile(part: float, series: str, by: str) -> str:
    """Return a query for a quantile of a histogram's observations within the window."""
    return f"histogram_quantile({part}, sum by ({by}, le) ({within(series)}))"


def last(metric: str, by: str, labels: str) -> str:
    """Return a query for a gauge that merges duplicates from different export methods."""
    return f"max by ({by}) ({metric}{{{labels}}})"


def state(metric: str, label: str, values: tuple[str, ...], by: str, labels: str) -> str:
    """Return a query for a metric's current state, as its 1-based position in ``values``."""
    each = " or ".join(
        f'{place} * {metric}{{{labels},{label}="{value}"}}' for place, value in enumerate(values, 1)
    )
    return f"max by ({by}) ({each}) > 0"
