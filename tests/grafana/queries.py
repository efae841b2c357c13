"""PromQL that several panels need."""

from __future__ import annotations

CLUSTER = 'cluster="$cluster"'
DRILL = f'{CLUSTER},drill=~"$drill"'
FAILOVER = f'{DRILL},group=~"$group"'
RAFT = f'{CLUSTER},group=~"$group"'


def last(metric: str, by: str, labels: str) -> str:
    """Return a query for a gauge that merges duplicates from different export methods."""
    return f"max by ({by}) ({metric}{{{labels}}})"


def extreme(function: str, metric: str, by: str, labels: str) -> str:
    """Return a query for a gauge's min or max since the previous point of a graph.

    At a range of seven days the points are about ten minutes apart, so a plain selector would
    miss shorter events.
    """
    return f"{function} by ({by}) ({function}_over_time({metric}{{{labels}}}[$__interval]))"


def peak(metric: str, by: str, labels: str) -> str:
    """Return a query for a gauge's highest value since the previous point of a graph."""
    return extreme("max", metric, by, labels)
