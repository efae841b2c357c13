"""The metrics of past drills, which files preserve across restarts of `serve`."""

import time
from collections.abc import Callable, Mapping, Sequence
from contextlib import suppress
lazy from pathlib import Path

from raftfleet.judge.history import HistoryError
from raftfleet.judge.metrics import MetricsState, MetricValues
from raftfleet.judge.metrics.due_times import DUE, LAST_START, PERIOD
from raftfleet.judge.metrics.history_samples import history_metrics
from raftfleet.judge.metrics.publication import Publication
lazy from raftfleet.journal.events import ClusterDescribed
lazy from raftfleet.judge.metrics.definition import Labels

from .log import cluster_logger
lazy from .serve_yml import Schedule

__all__ = ["PastDrills"]


class PastDrills:
    """Reads a cluster's accumulated metrics and its history. A file is only read after it changed.

    ``schedules`` maps the labels `cluster` and `drill` to the schedules that run that drill. They
    were loaded at the Unix time ``loaded``.
    """

    def __init__(
        self,
        state: MetricsState,
        history: Path,
        schedules: Mapping[Labels, Sequence[Schedule]],
        loaded: float,
        wall: Callable[[], float] = time.time,
    ) -> None:
        self._state, self._history = state, history
        self._schedules, self._loaded = schedules, loaded
        self._wall = wall
        self._gauges = MetricValues()
        self._version: tuple[int, int, int] | None = None
        self._error = ""

    def metric_values(
        self, described: ClusterDescribed | None, pause_end: float = 0.0
    ) -> MetricValues:
        """Return the current metrics. Raises `UsageError` if the accumulated metrics are damaged.

        No drill is overdue before its first due time after the Unix time ``pause_end``.
        """
        if described is not None:
            self._refresh_gauges(described)
        published = Publication(self._gauges).of(self._state.metric_values())
        # A date from a clock that was ahead must not postpone the alert for an overdue drill.
        now = self._wall()
        self._loaded = min(self._loaded, now)
        for drill, schedules in self._schedules.items():
            ran_on_schedule = published.value(PERIOD, *drill)
            started = published.value(LAST_START, *drill)
            since = started if ran_on_schedule and started and started <= now else self._loaded
            since = max(since, pause_end)
            published.values[DUE][drill] = min(schedule.overdue_at(since) for schedule in schedules)
        return published

    def _refresh_gauges(self, described: ClusterDescribed) -> None:
        """Read the history. If that fails, keep the gauges, so that no alert is resolved."""
        version = None
        with suppress(OSError):
            stat = self._history.stat()
            version = stat.st_mtime_ns, stat.st_ino, stat.st_size
        if version == self._version:
            return
        try:
            self._gauges = history_metrics(self._history, described)
            self._version, self._error = version, ""
        except HistoryError as error:
            if error.message != self._error:
                fields = {"error": error.message}
                cluster_logger(described.cluster).error("cannot read the history", extra=fields)
            self._error = error.message
