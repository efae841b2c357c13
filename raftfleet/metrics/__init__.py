"""Prometheus metrics, computed from a run's journal and from the results of its checks.

`names` defines all metrics. Journals, live cluster state and state files each provide their
values as `MetricValues`. A `Collector` converts those to Prometheus metric families. It is not
imported here, because prometheus_client is slow to import.
"""

from __future__ import annotations

from .live import Live
from .names import BUCKETS, LABELS, LONG_BUCKETS, METRICS, TABLE, Kind, Metric
from .run_samples import run_metrics
from .state import MetricsState, state_path
from .textfile import write_textfile
from .values import Histogram, MetricValues, Sample

__all__ = [
    "BUCKETS",
    "LABELS",
    "LONG_BUCKETS",
    "METRICS",
    "TABLE",
    "Histogram",
    "Kind",
    "Live",
    "Metric",
    "MetricValues",
    "MetricsState",
    "Sample",
    "run_metrics",
    "state_path",
    "write_textfile",
]
