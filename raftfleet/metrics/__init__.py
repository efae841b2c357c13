"""Prometheus metrics, computed from a run's judgement and journal.

`names` defines all metrics. Journals, live cluster state and state files each provide their
values as `Figures`. A `Collector` converts those to Prometheus metric families. It is not
imported here, because prometheus_client is slow to import.
"""

from __future__ import annotations

from .figures import Figures, Histogram, Sample
from .live import Live
from .names import BUCKETS, LABELS, LONG_BUCKETS, METRICS, TABLE, Kind, Metric
from .run_samples import run_figures
from .state import MetricsState, state_path
from .textfile import write_figures

__all__ = [
    "BUCKETS",
    "LABELS",
    "LONG_BUCKETS",
    "METRICS",
    "TABLE",
    "Figures",
    "Histogram",
    "Kind",
    "Live",
    "Metric",
    "MetricsState",
    "Sample",
    "run_figures",
    "state_path",
    "write_figures",
]
