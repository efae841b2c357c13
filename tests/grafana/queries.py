"""PromQL that several panels need."""

from __future__ import annotations

from raftfleet.metrics.names import FIRST_OBSERVED, METRICS

CLUSTER = 'cluster=~"$cluster"'
DRILL = f'{CLUSTER},drill=~"$drill"'
FAILOVER = f'{DRILL},group=~"$group"'
RAFT = f'{CLUSTER},group=~"$group"'


def step_increase(name: str, labels: str, step: str, *, aligned: bool = True) -> str:
    """Return a query for the exact increase of a counter or histogram bucket in the next ``step``.

    `increase()` extrapolates, ignores a series' first value, and misses a reset after which the
    value is not lower. This query compares the step's last sample with the last earlier sample,
    which can be up to a week old. The whole value counts if the series is new or was reset: the
    time of its first observation is recent and has changed, or the value has decreased. An old
    series without an earlier sample, as at the end of the retention, counts from its first sample.

    Set ``aligned`` to false if the query can be evaluated between multiples of ``step``.
    """
    metric = next(metric for metric in METRICS.values() if name in metric.series)
    first = METRICS[FIRST_OBSERVED.get(metric.name, "raftfleet_drill_first_timestamp_seconds")]
    ignored = [label for label in metric.labels if label not in first.labels] or ["le"]
    series = f"{name}{{{labels}}}"
    since = f"{first.name}{{{labels if 'group' in first.labels else DRILL}}}"

    def after(selector: str, function: str = "last") -> str:
        return f"{function}_over_time({selector}[{step}] offset -{step})"

    def before(selector: str) -> str:
        # The subquery is much cheaper than a week of raw samples for every step.
        in_step = f"last_over_time({selector}[{step}])"
        earlier = f"last_over_time({in_step}[7d:{step}])"
        return earlier if aligned else f"({in_step} or {earlier})"

    is_new = f"{after(since)} > time() - 7 * 86400 unless {after(since)} == {before(since)}"
    baseline = f"({before(series)} or {after(series, 'min')}) unless ignoring ({', '.join(ignored)}) ({is_new})"
    return f"{after(series)} - ({baseline}) >= 0 or {after(series)}"


def within(name: str, by: str, labels: str) -> str:
    """Return a query for the increase of a counter or histogram bucket within the window."""
    steps = step_increase(name, labels, "$resolution")
    return f"sum_over_time(sum by ({by}) ({steps})[$window:$resolution])"


def quantile(part: float, histogram: str, by: str, labels: str) -> str:
    """Return a query for a quantile of a histogram's observations within the window."""
    return f"histogram_quantile({part}, {within(f'{histogram}_bucket', f'{by}, le', labels)})"


def last(metric: str, by: str, labels: str) -> str:
    """Return a query for a gauge that merges duplicates from different export methods."""
    return f"max by ({by}) ({metric}{{{labels}}})"


def in_interval(function: str, metric: str, labels: str) -> str:
    """Return a query for a gauge's min, max or last value since the previous point of a graph.

    At a range of seven days the points are about ten minutes apart, so a plain selector would
    miss shorter events. The plain selector is the fallback for an interval without a scrape.
    """
    series = f"{metric}{{{labels}}}"
    return f"({function}_over_time({series}[$__interval]) or {series})"


def extreme(function: str, metric: str, by: str, labels: str) -> str:
    """Return a query for a gauge's min or max over its duplicates and a graph's interval."""
    return f"{function} by ({by}) ({in_interval(function, metric, labels)})"


def peak(metric: str, by: str, labels: str) -> str:
    """Return a query for a gauge's highest value since the previous point of a graph."""
    return extreme("max", metric, by, labels)


def latest(metric: str, by: str, labels: str) -> str:
    """Return a query for a gauge's last value since the previous point of a graph."""
    return f"max by ({by}) ({in_interval('last', metric, labels)})"


def state(metric: str, label: str, values: tuple[str, ...], by: str, labels: str) -> str:
    """Return a query for the worst state since the previous point of a graph.

    ``values`` lists the states from best to worst. The result is a 1-based position in it.
    """
    each = " or ".join(
        f"{place} * " + in_interval("max", metric, f'{labels},{label}="{value}"')
        for place, value in enumerate(values, 1)
    )
    return f"max by ({by}) ({each}) > 0"
