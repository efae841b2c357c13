"""Exports a run's results: metrics, Grafana annotations, JUnit XML and HTML reports."""

import logging
import os
import time
from collections.abc import Callable, Iterator
from importlib import import_module
lazy from pathlib import Path

from raftfleet.errors import RaftfleetError, UsageError
from raftfleet.journal.run_folder import INDEX, REPORT, write_file
from raftfleet.journal.run_order import Arrival
from raftfleet.util.background import Background
from raftfleet.util.debug_log import internal_error_text
from raftfleet.util.directories import write_private
from raftfleet.util.messages import say, warn
lazy from raftfleet.domain.audit import Audit
lazy from raftfleet.domain.export_options import ExportOptions
lazy from raftfleet.journal import Journal, Recorder
lazy from raftfleet.journal.events import (
    ClusterDescribed,
    DrillEnded,
    DrillStarted,
    Event,
    PeriodShortened,
)
lazy from raftfleet.judge.history import history_path
lazy from raftfleet.judge.metrics import (
    Live,
    MetricsState,
    MetricValues,
    Sample,
    run_metrics,
    state_path,
    write_textfile,
)
lazy from raftfleet.judge.metrics.annotations import marks
lazy from raftfleet.judge.metrics.audit_samples import audit_metrics
lazy from raftfleet.judge.metrics.backfill import write_openmetrics
lazy from raftfleet.judge.metrics.grafana import TOKEN, Grafana
lazy from raftfleet.judge.metrics.history_samples import history_metrics
lazy from raftfleet.judge.metrics.http_server import MetricsServer
lazy from raftfleet.judge.metrics.publication import Publication
lazy from raftfleet.judge.metrics.pushgateway import Pushgateway
lazy from raftfleet.judge.metrics.request_verdicts import RequestVerdicts
lazy from raftfleet.judge.metrics.run_samples import cluster_name, cluster_of, setting_samples
lazy from raftfleet.judge.metrics.state import run_time, single_run
lazy from raftfleet.judge.metrics.textfile import exported_history, write_audit, write_shared
lazy from raftfleet.judge.report import junit_xml
lazy from raftfleet.judge.report.feature_report import feature_reports
lazy from raftfleet.judge.report.junit import series_junit_xml
lazy from raftfleet.judge.report.page import all_runs_page, run_page, series_page
lazy from raftfleet.judge.verdict import Judgement
lazy from raftfleet.judge.verdict.drill_outcomes import not_passed
lazy from raftfleet.judge.verdict.series import Series
lazy from raftfleet.util.clock import Clock

__all__ = [
    "Exports",
    "write_index",
    "write_junit",
    "write_report",
    "write_series_junit",
    "write_series_page",
]

_log = logging.getLogger(__name__)


class Exports:
    """Exports the metrics of one run to files, a Pushgateway, Grafana and an HTTP endpoint.

    The constructor raises `UsageError` if an option is invalid or `--metrics-port` cannot be
    opened. An export that fails after the run only causes a warning. Counters that accumulate over
    all runs are stored under the directory ``project``.
    """

    def __init__(self, options: ExportOptions, project: Path) -> None:
        self._directory = _check_textfile_dir(options.textfile_dir)
        self._options = options
        self._project = project
        self._gateway = _open_gateway(options.push_gateway)
        self._grafana = _open_grafana(options.grafana_url)
        self._live: Live | None = None
        self._starting = Background("metrics export")
        self._listener = None
        self._just_ended = ""
        if options.metrics_port is not None:
            self._listener = MetricsServer(options.metrics_port, self._now)

    def watch(self, recorder: Recorder, clock: Clock) -> None:
        """Subscribe to a run's events, and serve live metrics if `--metrics-port` is set.

        If the run is saved to disk, each drill's counters are also exported when the drill starts.
        A new counter starts at 0, because Prometheus needs that sample to see its first increase.
        """
        if recorder.folder is not None:
            recorder.subscribe(lambda event: self._on_event(event, recorder))
        if self._listener is not None:
            self._live = Live(recorder, clock)
            say(f"metrics: {self._listener.start().url}")

    def _on_event(self, event: Event, recorder: Recorder) -> None:
        """When a drill starts, export its Prometheus counters in a background thread."""
        if isinstance(event, DrillStarted) and (described := recorder.cluster_state.cluster):
            self._starting.start(self._start_counters, described, event.drill)
        elif isinstance(event, PeriodShortened | DrillEnded):  # no more latencies are measured
            self._starting.start(_attempt, _import_reports)

    def _start_counters(self, described: ClusterDescribed, drill: str) -> None:
        cluster = cluster_name(described)
        metric_values = _attempt(lambda: self.state(cluster).begin(described, drill))
        for push in self._pushes(metric_values, cluster, described) if metric_values else ():
            _attempt(push)

    def close(self) -> None:
        """Close the metrics port."""
        if self._listener is not None:
            self._listener.close()

    def deliver(
        self, judgement: Judgement, journal: Journal, folder: Path, *, just_ended: bool = False
    ) -> None:
        """Add a finished run to the cluster's cumulative metrics, and export them.

        The metrics go to the run directory and to every configured destination. A failure only
        causes a warning. A run that has ``just_ended`` is the latest, whatever its date.
        """
        self._starting.join()
        self._just_ended = judgement.run if just_ended else ""
        metric_values: MetricValues | None = None
        if _has_cluster(journal):
            metric_values = _attempt(lambda: self.count(judgement, journal))
        elif judgement.not_run:
            self.deliver_verdicts(_request_verdicts(judgement, journal))
        file = folder / "raftfleet.prom"
        _attempt(lambda: write_textfile(metric_values or run_metrics(judgement, journal), file))
        _attempt(lambda: write_openmetrics(judgement, journal, folder / "metrics.om"))
        for push in self.pushes(metric_values, judgement, journal) if metric_values else ():
            _attempt(push)
        for push in self.annotations(judgement, journal):
            _attempt(push)

    def deliver_verdicts(self, verdicts: RequestVerdicts) -> None:
        """Export the verdicts of a whole request, such as a series. A failure only causes a warning."""
        if (cluster := verdicts.cluster) and (verdicts.verdicts or verdicts.accepted):
            totals = _attempt(lambda: self.state(cluster).record_verdicts(verdicts))
            for push in self._pushes(totals, cluster, verdicts=verdicts) if totals else ():
                _attempt(push)

    def deliver_series(self, series: Series, *, running: bool = False) -> None:
        """Export the verdict of a series, which its last run alone does not show."""
        self.deliver_verdicts(RequestVerdicts.of_series(series, running=running))

    def deliver_audit(self, audit: Audit) -> None:
        """Send an audit's metrics to every configured destination. A failure only causes a warning."""
        directory, gateway, cluster = self._directory, self._gateway, audit.facts.cluster
        if directory is None and gateway is None:
            return
        metric_values = audit_metrics(audit, self._options.stale_after)
        if directory is not None:
            _attempt(lambda: write_audit(metric_values, directory, cluster))
        if gateway is not None:
            _attempt(lambda: gateway.push_audit(metric_values, cluster))

    def count(self, judgement: Judgement, journal: Journal) -> MetricValues:
        """Add a run to its cluster's cumulative metrics, and return the updated metrics.

        A run that was already added is not counted again.
        """
        cluster, arrival = cluster_of(journal), self._arrival(judgement)
        state = self.state(cluster)
        previous = run_time(state.metric_values(), (cluster,)).date
        totals = state.record_run(judgement, journal, self._settings(judgement, journal), arrival)
        if (verdicts := _request_verdicts(judgement, journal)).verdicts:
            totals = state.record_verdicts(verdicts)
        if arrival.is_future(date := max(previous, journal.events[0].wall)):
            warn(
                f"a run on {cluster} is dated {time.strftime('%Y-%m-%d %H:%M', time.gmtime(date))} "
                "UTC, which is in the future. Check the clocks of this machine and of the controller "
                "of that run"
            )
        return totals

    def _arrival(self, judgement: Judgement | None) -> Arrival:
        return Arrival(time.time(), judgement is not None and judgement.run == self._just_ended)

    def _settings(self, judgement: Judgement, journal: Journal) -> Iterator[Sample]:
        options = self._options
        return setting_samples(judgement, journal, options.stale_after, options.report_url)

    def state(self, cluster: str) -> MetricsState:
        """Return the on-disk state in which a cluster's metrics accumulate from run to run."""
        return MetricsState(state_path(self._project, cluster))

    def pushes(
        self, metric_values: MetricValues, judgement: Judgement, journal: Journal
    ) -> Iterator[Callable[[], str]]:
        """Yield a function for each configured metrics destination, such as a Pushgateway.

        Calling a function sends the metrics and returns the path or URL that received them.
        ``metric_values`` is the result of `count` for the run.
        """
        verdicts, described = (
            _request_verdicts(judgement, journal),
            journal.of(ClusterDescribed)[-1],
        )
        return self._pushes(
            metric_values, verdicts.cluster, described, (judgement, journal), verdicts
        )

    def _pushes(
        self,
        metric_values: MetricValues,
        cluster: str,
        described: ClusterDescribed | None = None,
        run: tuple[Judgement, Journal] | None = None,
        verdicts: RequestVerdicts | None = None,
    ) -> Iterator[Callable[[], str]]:
        directory, gateway = self._directory, self._gateway
        if directory is None and gateway is None:
            return
        state = self.state(cluster)
        gauges = _attempt(lambda: history_metrics(history_path(), described) if described else None)
        if gauges is None and directory is not None:  # an unreadable history resolves no alert
            gauges = _attempt(lambda: exported_history(directory, cluster))
        publication = Publication(gauges or MetricValues(), self._options.compact_metrics, verdicts)
        if directory is not None:
            yield lambda: str(
                write_shared(publication.of(metric_values), directory, cluster, state.path)
            )
        if gateway is not None:
            yield lambda: gateway.add_runs(
                state,
                single_run(*run, self._settings(*run)) if run else None,
                warn,
                publication,
                self._arrival(run[0] if run else None),
            )

    def annotations(self, judgement: Judgement, journal: Journal) -> Iterator[Callable[[], str]]:
        """Yield a function that sends the run's annotations to Grafana, if it is configured."""
        grafana = self._grafana
        if grafana is not None:
            yield lambda: grafana.annotate(marks(judgement, journal), judgement.run)

    def _now(self) -> MetricValues:
        return self._live.metric_values() if self._live else MetricValues()


def _import_reports() -> None:
    """Import the modules for the end of the run, while the drill is waiting for its hosts."""
    feature_reports()
    for name in ("page", "summary_json", "verdict_screen"):
        import_module(f"raftfleet.judge.report.{name}")
    for name in ("raftfleet.judge.results.history", "prometheus_client"):
        import_module(name)


def _request_verdicts(judgement: Judgement, journal: Journal) -> RequestVerdicts:
    cluster = cluster_of(journal) or judgement.cluster
    return RequestVerdicts(cluster, not_passed(judgement, journal), journal.events[-1].wall)


def _check_textfile_dir(directory: Path | None) -> Path | None:
    if directory is None or (directory.is_dir() and os.access(directory, os.W_OK | os.X_OK)):
        return directory
    why = "is not a directory" if not directory.is_dir() else "cannot be written to"
    raise UsageError(
        f"--textfile-dir {directory} {why}",
        hint="use the directory that node_exporter reads (--collector.textfile.directory)",
    )


def _open_gateway(url: str | None) -> Pushgateway | None:
    if not url:
        return None
    return Pushgateway(url)


def _open_grafana(url: str | None) -> Grafana | None:
    if not url:
        return None
    return Grafana(url, os.environ.get(TOKEN, ""))


def _has_cluster(journal: Journal) -> bool:
    return bool(journal.of(ClusterDescribed))


def _attempt[T](action: Callable[[], T], what: str = "metrics") -> T | None:
    """Call ``action`` and turn any exception into a warning, so that it cannot fail the run."""
    try:
        return action()
    except RaftfleetError as error:
        warn(f"{what}: {error}")
    except Exception as error:  # noqa: BLE001 - an export failure must not change the verdict
        defect = f"{type(error).__name__}: {error}"
        _log.exception("%s: internal error", what)
        warn(
            internal_error_text(f"{what}: internal error in raftfleet: {defect}; please report it")
        )
    return None


def write_report(judgement: Judgement, journal: Journal, folder: Path) -> None:
    """Write a run's `report.html`. A failure only causes a warning."""

    def write() -> None:
        write_file(folder / REPORT, run_page(judgement, journal).encode())

    _attempt(write, REPORT)


def write_index(runs: Path) -> None:
    """Write the `index.html` that lists all runs in a directory. A failure only causes a warning."""

    def write() -> None:
        write_file(runs / INDEX, all_runs_page(runs).encode())

    _attempt(write, INDEX)


def write_series_page(series: Series, folder: Path) -> None:
    """Write the `report.html` of a series of runs. A failure only causes a warning."""

    def write() -> None:
        write_file(folder / REPORT, series_page(series).encode())

    _attempt(write, REPORT)


def write_junit(journal: Journal, path: Path) -> None:
    """Write a run as JUnit XML. Raises `UsageError` if the file cannot be written."""
    _write_xml(junit_xml(journal), path)


def write_series_junit(series: Series, path: Path) -> None:
    """Write a series of runs as JUnit XML. Raises `UsageError` if the file cannot be written."""
    _write_xml(series_junit_xml(series), path)


def _write_xml(text: str, path: Path) -> None:
    try:
        write_private(path, text)
    except OSError as error:
        raise UsageError(
            f"--junit: cannot write {path}: {error.strerror}",
            hint="pass a file in a directory that exists and is writable",
        ) from None
