"""Computes gauges from a cluster's history: percentiles, changes and open regressions."""

import math
import re
from collections import Counter
from collections.abc import Iterator
from statistics import median
from textwrap import shorten
lazy from pathlib import Path

from msgspec.structs import replace

from raftfleet.domain.claims import UnknownClaim
from raftfleet.domain.state.settings_state import HIDDEN, Difference, causes_text
from raftfleet.judge.history import Change, History, read_history
from raftfleet.judge.history.database import brief_lock_waits
from raftfleet.judge.history.regression_claims import series_claims
lazy from raftfleet.journal.events import ClusterDescribed

from .definition import Labels, Sample
from .run_samples import cluster_name
from .values import MetricValues

__all__ = ["history_metrics"]

_RUNS = 30
_CHANGES = 30
_PUBLIC = re.compile(r"(?i)[v-]?\d{1,12}(\.\d+){0,2} ?[a-z]{0,3}|on|off|yes|no|true|false")
_LONGEST_LABEL = 200


def history_metrics(path: Path, described: ClusterDescribed) -> MetricValues:
    """Return one cluster's gauges from the history at ``path``. Raises `HistoryError`."""
    with brief_lock_waits():
        history = read_history(path, of=described, last=_RUNS)
    return MetricValues.of(_samples(history, cluster_name(described)))


def _samples(history: History, cluster: str) -> Iterator[Sample]:
    for drill, runs in Counter(run.drill for run in history.runs).items():
        yield Sample("raftfleet_history_runs", (cluster, drill), runs)
    comparisons = Counter(
        (cluster, series.drill, claim.reason if isinstance(claim, UnknownClaim) else "compared")
        for series, claim in zip(history.series, series_claims(history), strict=True)
    )
    for comparison, count in comparisons.items():
        yield Sample("raftfleet_history_timings", comparison, count)
    for series in history.series:
        labels = (cluster, series.drill, series.measure, series.kind)
        seconds = sorted(point.seconds for point in series.current[-_RUNS:])
        p95 = seconds[math.ceil(0.95 * len(seconds)) - 1]
        yield Sample("raftfleet_timing_seconds", (*labels, "p50"), median(seconds))
        yield Sample("raftfleet_timing_seconds", (*labels, "p95"), p95)
    for change in history.regressions:
        yield Sample(
            "raftfleet_timing_regression_ratio", _labels(change, cluster), change.current_ratio
        )
    for change in history.changes[-_CHANGES:]:
        name = "raftfleet_timing_change_timestamp_seconds"
        yield Sample(name, _labels(change, cluster), change.at)


def _labels(change: Change, cluster: str) -> Labels:
    # The size is left out. It can be refined by later runs, and new labels would be a new alert.
    cause = causes_text([*map(_public, change.causes)])
    text = f"{'slower' if change.ratio > 1 else 'faster'} since {change.date}: {cause}"
    return cluster, change.drill, change.measure, change.kind, shorten(text, _LONGEST_LABEL)


def _public(difference: Difference) -> Difference:
    """Hide the values of a setting unless they are numbers, versions or switches. Anyone can read metrics."""
    before, after = (
        value if value is None or _PUBLIC.fullmatch(value) else HIDDEN
        for value in (difference.before, difference.after)
    )
    return replace(difference, before=before, after=after)
