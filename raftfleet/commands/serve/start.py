"""Starts `raftfleet serve`: validates the configuration, then assembles and runs the daemon."""

import logging
import socket
import sys
from collections.abc import Iterable, Iterator, Mapping, Sequence
from contextlib import ExitStack
from datetime import UTC, datetime
from ipaddress import ip_address
lazy from pathlib import Path

from raftfleet.errors import ExitCode, RaftfleetError, UsageError
from raftfleet.judge.metrics import MetricValues
from raftfleet.judge.metrics.compact import compacted
from raftfleet.judge.report.page.history_page import Schedules
from raftfleet.session import RunOptions, Session
from raftfleet.util.clock import Deadline, SystemClock
from raftfleet.util.messages import warn
from raftfleet.util.portability import release_memory, use_one_malloc_arena
from raftfleet.util.record import Record
from raftfleet.util.threads import parallel_map

from .address import Address, listen, require_protection
from .cluster import ServedCluster
from .configuration import Configuration, Undiscovered, discover, read_configuration
from .daemon import Daemon, DrillResult
from .discovery_retry import FIRST_PAUSE, LONGEST_PAUSE
from .log import cluster_logger, log_to
from .pages import Pages
from .pause import PauseWatcher
from .report_token import TOKEN_FILE, stored_token
from .self_metrics import SelfMetrics
from .summary import DEFAULT_FILE, describe_schedule, describe_source
from .web_config import WebConfig, read_web_config
from .web_server import WebServer
lazy from .history_pages import ReportAccess
lazy from .probe import Target
lazy from .serve_yml import Schedule
lazy from .suspension import Served

__all__ = ["ServeOptions", "check_files", "serve"]

_log = logging.getLogger(__name__)

_RELEASE_EVERY = 600.0


class ServeOptions(Record, frozen=True, kw_only=True):
    """The options of `serve`. ``run`` holds the options that all commands share."""

    run: RunOptions
    config: Path | None = None
    listen: str = "127.0.0.1"
    web_config: Path | None = None
    report_access: ReportAccess = "local"


def check_files(options: ServeOptions) -> Iterator[str]:
    """Validate the configuration for `serve --check`, and yield a summary of it line by line."""
    use_one_malloc_arena()
    address = _address(options)
    _read_web_config(options)
    files = read_configuration(options.run, options.config)
    for name, cluster in files.clusters.items():
        if isinstance(cluster, Session):
            names = ", ".join(node.name for node in cluster.fleet.nodes)
            yield f"would watch {cluster.fleet.group} ({cluster.fleet.system.name}): {names}"
        elif name == files.default or files.drills[name]:
            raise cluster.error
        else:
            warn(f"{name} cannot be monitored yet: {cluster.error.message}")
    yield f"would listen on {address}"
    if every := files.settings.audit_every:
        yield f"would audit {'each' if len(files.clusters) > 1 else 'it'} every {every:g} s"
    yield describe_source(files.settings)
    now = SystemClock().wall()
    for schedule in files.settings.schedules:
        yield f"schedule {schedule.title}"
        for label, lines in _described(schedule, files, now).items():
            for number, line in enumerate(lines):
                yield f"  {'' if number else label:<11}{line}"
    if (pause := files.settings.pause) and now < pause.until:
        yield str(pause)
    for warning in files.warnings:
        warn(warning)


def serve(options: ServeOptions) -> ExitCode:
    """Run `raftfleet serve`: monitor the clusters, serve HTTP and run drills until stopped.

    The configuration is validated first.
    """
    use_one_malloc_arena()
    address = _address(options)
    web = _read_web_config(options)
    log_to(sys.stderr)
    # A non-root session enters the sandbox's network namespace, so open the port before that.
    with listen(address) as listener:
        files = read_configuration(options.run, options.config, await_hosts=True)
        return _Server(options, files, web, listener).run()


def _address(options: ServeOptions) -> Address:
    if options.run.limit:
        raise UsageError(
            "`raftfleet serve` monitors whole clusters, so --limit cannot be used with it",
            hint="leave out --limit. To select one of several clusters, use --cluster NAME",
        )
    return Address.of(options.listen)


def _utc(wall: float) -> str:
    return f"{datetime.fromtimestamp(wall, UTC):%Y-%m-%d %H:%M:%S} UTC"


def _described(schedule: Schedule, files: Configuration, wall: float) -> dict[str, list[str]]:
    cluster = {"cluster": [schedule.cluster]} if len(files.clusters) > 1 else {}
    return cluster | describe_schedule(schedule, wall)


def _read_web_config(options: ServeOptions) -> WebConfig:
    """Load `--web-config`. Require TLS and credentials unless `--listen` is a loopback address."""
    web = read_web_config(options.web_config) if options.web_config else WebConfig()
    require_protection(Address.of(options.listen), web)
    return web


class _Retry(Record, frozen=True):
    """The next attempt to discover a cluster that is not monitored yet."""

    failure: Undiscovered
    due: Deadline


class _Server:
    """The running `serve` process: cluster monitoring, the drill scheduler and the HTTP server.

    Only the main thread changes the clusters. It replaces their mapping, which other threads read.
    """

    def __init__(
        self, options: ServeOptions, files: Configuration, web: WebConfig, listener: socket.socket
    ) -> None:
        self._options = options
        self._files = files
        self._listener = listener
        self._clock = SystemClock()
        self._next_release = 0.0
        self._self_metrics = SelfMetrics(self._clock, lambda: self._daemon.timetable.due)
        self._pauses = PauseWatcher(options.config or DEFAULT_FILE, self._clock.wall)
        self._self_metrics.pauses = self._pauses
        self._clusters: dict[str, ServedCluster] = {}
        self._retries: dict[str, _Retry] = {}
        self._use(files, self._discovered(files))
        self._daemon = Daemon(
            schedules=files.settings.schedules,
            clusters=self._clusters,
            runner=self._run_drills,
            self_metrics=self._self_metrics,
            clock=self._clock,
            reload=self._reload,
            refresh=self._refresh,
            pauses=self._pauses,
        )
        self._token = stored_token() if options.report_access == "local" else ""
        self._pages = Pages(
            sources=(self._metric_values,),
            count_response=self._self_metrics.answered,
            users=web.users,
            report_access=options.report_access,
            token=self._token,
            schedules=self._schedules,
            clock=self._clock,
            targets=self._target,
            groups=self._inventory_groups(),
            healthy=lambda: (
                None
                if all(cluster.watch.alive for cluster in self._clusters.values())
                else "cluster monitoring has stopped"
            ),
            ready=lambda: (
                None
                if all(cluster.watch.ready for cluster in self._clusters.values())
                else "not all nodes and hosts have been checked yet"
            ),
        )
        self._http = self._self_metrics.http = WebServer(listener, self._pages, web.tls)

    def run(self) -> ExitCode:
        """Serve until a signal arrives, and return the exit code."""
        host, port, *_ = self._listener.getsockname()
        url = f"{'https' if self._http.tls else 'http'}://{Address(host, port)}"

        def start() -> None:
            _log.info("listening", extra={"url": f"{url}/metrics"})
            if self._token:
                # Other users can often read a log file or the journal, so only a terminal shows it.
                page = f"{url}/?token={self._token}" if sys.stderr.isatty() else f"{url}/"
                _log.info("reports", extra={"page": page, "token_file": TOKEN_FILE.absolute()})
            for cluster in self._clusters.values():
                cluster.start()
            self._log_settings()

        try:
            with self._http:
                code = self._daemon.run(start)
        finally:
            _stop(self._clusters.values())
        _log.info("ended", extra={"exit_code": int(code)})
        return code

    def _schedules(self) -> Schedules:
        settings, now = self._files.settings, self._clock.wall()
        pause = self._pauses.active()
        suspended = [
            f"scheduled drills on {name} are suspended: {reason}. {cluster.suspension.advice}"
            for name, cluster in self._clusters.items()
            if (reason := cluster.suspension.reason)
        ]
        missing = [f"the discovery of {name} failed, and is repeated" for name in self._retries]
        notices = (pause, *suspended, *missing, *self._files.warnings)
        return Schedules(
            describe_source(settings),
            [str(notice) for notice in notices if notice],
            [(each.title, _described(each, self._files, now)) for each in settings.schedules],
        )

    def _log_settings(self) -> None:
        settings, now = self._files.settings, self._clock.wall()
        _log.info("settings", extra={"source": describe_source(settings)})
        for schedule in settings.schedules:
            fields = {"schedule": schedule.name, "next": _utc(schedule.when.after(now))}
            described = describe_schedule(schedule, now).items()
            cluster_logger(schedule.cluster).info(
                "schedule", extra=fields | {key: "; ".join(lines) for key, lines in described}
            )
        for warning in self._files.warnings:
            _log.warning("check the settings", extra={"why": warning})

    # --- the clusters --------------------------------------------------------------------------

    def _served(self, name: str, session: Session, files: Configuration) -> ServedCluster:
        cluster = ServedCluster(name, session, files, lambda: self._self_metrics.active is not None)
        previous = self._clusters.get(name)
        if previous and previous.suspension.cluster == cluster.suspension.cluster:
            cluster.suspension = previous.suspension  # which may not have been able to store itself
        elif previous and (reason := previous.suspension.reason):  # the cluster was renamed
            cluster.suspension.begin(reason)
        return cluster

    def _discovered(self, files: Configuration) -> dict[str, ServedCluster]:
        """Return the clusters of a configuration. One whose discovery failed stays as it was."""
        return {
            name: self._served(name, it, files) if isinstance(it, Session) else self._clusters[name]
            for name, it in files.clusters.items()
            if isinstance(it, Session) or name in self._clusters
        }

    def _use(self, files: Configuration, clusters: dict[str, ServedCluster]) -> None:
        retries = {}
        for name, failure in files.clusters.items():
            if isinstance(failure, Undiscovered):
                failure.log(name, FIRST_PAUSE)
                retries[name] = _Retry(failure, Deadline.after(FIRST_PAUSE, self._clock))
        self._files = files
        self._publish(clusters, retries)

    def _publish(self, clusters: dict[str, ServedCluster], retries: dict[str, _Retry]) -> None:
        previous, self._clusters, self._retries = self._clusters, clusters, retries
        self._self_metrics.clusters = clusters
        self._self_metrics.undiscovered = {
            name: it.failure.unreachable for name, it in retries.items() if name not in clusters
        }
        _stop(cluster for cluster in previous.values() if cluster not in clusters.values())
        self._next_release = 0.0

    def _start(self, clusters: Iterable[ServedCluster]) -> None:
        """Start all of these clusters that are not monitored yet, or none of them."""
        with ExitStack() as on_failure:
            for cluster in clusters:
                if cluster not in self._clusters.values():
                    on_failure.callback(cluster.stop)
                    cluster.start()
            on_failure.pop_all()

    def _reload(self) -> tuple[Sequence[Schedule], Mapping[str, Served]]:
        """Reload the configuration files. Nothing changes unless all of them are valid."""
        web = _read_web_config(self._options)
        files = read_configuration(self._options.run, self._options.config)
        clusters = self._discovered(files)
        self._start(clusters.values())
        self._use(files, clusters)
        self._http.tls, self._pages.users = web.tls, web.users
        self._pages.groups = self._inventory_groups()
        self._log_settings()
        return files.settings.schedules, clusters

    def _refresh(self) -> Mapping[str, Served]:
        """Repeat the discovery of each cluster for which that is due, and return the clusters.

        This is called between drills, so it also frees the memory of earlier drills and audits.
        """
        if self._clock.monotonic() >= self._next_release:
            release_memory()
            self._next_release = self._clock.monotonic() + _RELEASE_EVERY
        for name in self._files.clusters:
            try:
                if session := self._discovered_again(name):
                    self._start([cluster := self._served(name, session, self._files)])
                    retries = {other: it for other, it in self._retries.items() if other != name}
                    self._publish(self._clusters | {name: cluster}, retries)
                    _log.info("nodes discovered again", extra={"cluster": name})
            except RaftfleetError as error:
                _log.error("discovery failed", extra={"cluster": name, "error": str(error)})
            except Exception:  # noqa: BLE001 - a bug fails one attempt, not the daemon
                _log.exception("internal error in raftfleet", extra={"cluster": name})
        return self._clusters

    def _discovered_again(self, name: str) -> Session | None:
        if (retry := self._retries.get(name)) is None:
            return self._clusters[name].discovered_again()
        if not retry.due.passed:
            return None
        pause = min(2 * retry.due.seconds, LONGEST_PAUSE)
        self._retries[name] = _Retry(retry.failure, Deadline.after(pause, self._clock))
        if isinstance(result := discover(retry.failure.options), Session):
            return result
        result.log(name, pause)
        return None

    # --- pages and drills ----------------------------------------------------------------------

    def _inventory_groups(self) -> tuple[str, ...]:
        sessions = (it for it in self._files.clusters.values() if isinstance(it, Session))
        return tuple(next(sessions).inventory.groups)

    def _target(self, group: str) -> Target:
        """Return the target of a probe, from the group's own cluster or else from the default one."""
        clusters = self._clusters
        own = [name for name, cluster in clusters.items() if cluster.watch.group == group]
        name = next(name for name in (*own, self._files.default, *clusters) if name in clusters)
        return clusters[name].targets(group)

    def _metric_values(self) -> MetricValues:
        clusters, pause_end = self._clusters.values(), self._pauses.end()
        past_drills = [cluster.past_drill_metrics(pause_end) for cluster in clusters]
        self._self_metrics.state_readable = all(cluster.state_readable for cluster in clusters)
        audits = (cluster.auditor.metric_values() for cluster in clusters)
        merged = MetricValues.merged(
            [
                *past_drills,
                self._daemon.metric_values(),
                self._self_metrics.metric_values(),
                *audits,
            ]
        )
        return compacted(merged) if self._options.run.exports.compact_metrics else merged

    def _run_drills(self, schedule: Schedule, daemon: Daemon) -> DrillResult:
        self._next_release = 0.0
        host, port, *_ = self._listener.getsockname()
        address = Address(socket.gethostname() if ip_address(host).is_unspecified else host, port)
        report_url = f"{'https' if self._http.tls else 'http'}://{address}/runs/{{run}}"
        return self._clusters[schedule.cluster].run_drills(schedule, daemon, report_url)


def _stop(clusters: Iterable[ServedCluster]) -> None:
    parallel_map(ServedCluster.stop, [*clusters])
