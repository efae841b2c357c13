"""The main loop of `serve`: runs scheduled drills, reloads on SIGHUP and exits on SIGTERM.

Drills run one at a time, also on different clusters, on the main thread that receives the signals. If SIGTERM arrives during a
drill, the drill restarts the nodes that it stopped and ends as interrupted.

A drill that comes due while another is running waits in a queue. A drill is skipped, and is not run
later, in these cases:

* The settings file has a `pause` that has not ended.
* The previous run of the same schedule is still in progress.
* The cluster is not healthy, or a host is unreachable.
* Another raftfleet process has locked the cluster for its own run.
* An earlier drill tripped a health probe or left damage, and no SIGHUP has arrived since.
* The drill was due while this process was not running.

Skipped drills are logged and counted in the metrics.

The configuration is reloaded only between drills. If the reload fails, the previous configuration
stays in effect.
"""

import logging
import signal
import threading
from collections import deque
from collections.abc import Callable, Mapping, Sequence
from typing import Any, Protocol

from raftfleet.errors import ExitCode, RaftfleetError, UnreachableError
from raftfleet.judge.metrics import Live, MetricValues
from raftfleet.util.background import Background
from raftfleet.util.record import Record
lazy from raftfleet.journal import Recorder
lazy from raftfleet.judge.metrics.definition import Labels
lazy from raftfleet.util.clock import Clock

from .log import cluster_logger
from .timetable import Timetable
lazy from .pause import PauseWatcher
lazy from .self_metrics import SelfMetrics
lazy from .serve_yml import Schedule
lazy from .suspension import Served

type Reload = Callable[[], tuple[Sequence[Schedule], Mapping[str, Served]]]

__all__ = ["STOP_SIGNALS", "Daemon", "DrillResult", "Runner"]

_log = logging.getLogger(__name__)

STOP_SIGNALS = (signal.SIGINT, signal.SIGTERM)
"""The signals that stop the daemon."""

_ACTIVE = "raftfleet_drill_active"
_SEEN = "raftfleet_raft_role"
_LONGEST_WAIT = 1.0
"""The maximum sleep of the main loop, in seconds.

It is short because the wall clock can be adjusted, and because a signal that arrives just before
the main thread starts to wait does not wake it.
"""


class DrillResult(Record, frozen=True):
    """The result of a scheduled run: its exit code, run directory name and log message.

    ``damage`` names the damage or the tripped health probe that suspends further drills, if any.
    """

    code: ExitCode
    run: str = ""
    message: str = ""
    damage: str = ""

    @property
    def result(self) -> str:
        """The outcome for metrics and logs: pass, fail, inconclusive, interrupted or error."""
        return {
            ExitCode.PASSED: "pass",
            ExitCode.DRILL_FAILED: "fail",
            ExitCode.INCONCLUSIVE: "inconclusive",
            ExitCode.INTERRUPTED: "interrupted",
        }.get(self.code, "error")


class Runner(Protocol):
    """A callback that runs the drills of one schedule when the schedule is due."""

    def __call__(self, schedule: Schedule, daemon: Daemon) -> DrillResult:
        """Run the schedule's drills on the calling thread, and return their result.

        An implementation has these duties:

        * Pass the run's event recorder to `Daemon.show`, so that `/metrics` includes the running
        drill.
        * Check `Daemon.stopping`, in case a signal arrived just before the run.
        * Handle SIGINT and SIGTERM during the run, and call `Daemon.stop` if either arrives.
        """
        ...


class Daemon:
    """Runs scheduled drills until a signal stops it. Call `run` on the main thread.

    ``clusters`` has the monitored clusters by name. The function ``reload`` is called after SIGHUP,
    and returns the new schedules and clusters. If ``reload`` raises an exception, the old
    configuration stays in use. The function ``refresh`` is called regularly between drills, and
    returns the clusters to use from then on.
    """

    def __init__(
        self,
        schedules: Sequence[Schedule],
        clusters: Mapping[str, Served],
        runner: Runner,
        self_metrics: SelfMetrics,
        clock: Clock,
        *,
        reload: Reload,
        refresh: Callable[[], Mapping[str, Served]],
        pauses: PauseWatcher,
    ) -> None:
        self._refresh = refresh
        self._pauses = pauses
        self._runner = runner
        self._self_metrics = self_metrics
        self._clock = clock
        self._wakeup = threading.Condition()
        self._reload = reload
        self._stopping = False
        self._reload_wanted = False
        self._queue: deque[str] = deque()
        self._live: Live | None = None
        self._ended_drills: set[Labels] = set()
        self._use(schedules, clusters, clock.wall())

    def _use(
        self, schedules: Sequence[Schedule], clusters: Mapping[str, Served], wall: float
    ) -> None:
        """Replace the schedules and the clusters, at startup or after a reload.

        The next due times are computed from the Unix time ``wall``.
        """
        self._scheduled = {schedule.name: schedule for schedule in schedules}
        self._clusters = clusters
        self._queue = deque(name for name in self._queue if name in self._scheduled)
        self.timetable = Timetable(
            {schedule.name: schedule.when for schedule in schedules},
            wall,
            jitter={schedule.name: schedule.jitter for schedule in schedules},
        )

    # --- metrics ------------------------------------------------------------

    def metric_values(self) -> MetricValues:
        """Return the current metrics of the monitored clusters, for `/metrics`.

        During a drill, its cluster's values come from the drill, because it polls the nodes more often than
        the background monitoring does. After a drill has ended, its `raftfleet_drill_active` gauge
        is still exported, with the value 0.
        """
        metric_values = MetricValues()
        if self._ended_drills:
            metric_values.values[_ACTIVE] = dict.fromkeys(sorted(self._ended_drills), 0.0)
        live = self._live
        drill_figures = live.metric_values() if live is not None else MetricValues()
        for cluster in self._clusters.values():
            if not (cluster.watch.paused.is_set() and _SEEN in drill_figures.values):
                metric_values.add(cluster.watch.live.metric_values())
        metric_values.add(drill_figures)
        return metric_values

    def show(self, recorder: Recorder) -> None:
        """Make `/metrics` show the live cluster state of a drill that is running.

        ``recorder`` is the object that records the drill's events.
        """
        self._live = Live(recorder, self._clock)

    # --- main loop and signals ------------------------------------------------------------

    @property
    def stopping(self) -> bool:
        """Whether the daemon has been asked to stop."""
        return self._stopping

    def stop(self) -> None:
        """Make `run` return after the current drill, if any. This is safe from any thread."""
        self._stopping = True
        self._wake()

    def run(self, on_ready: Callable[[], None] = lambda: None) -> ExitCode:
        """Run drills as they come due until a signal arrives, and return the exit code.

        ``on_ready`` is called first, as soon as the daemon handles signals.
        The exit code is 130 if the signal interrupted a drill, and 0 if it arrived between drills.
        """
        previous_handlers = {
            number: signal.signal(number, self._on_stop_signal) for number in STOP_SIGNALS
        }
        previous_handlers[signal.SIGHUP] = signal.signal(signal.SIGHUP, self._on_hangup)
        try:
            on_ready()
            for cluster in self._clusters.values():
                cluster.suspension.log()
            while not self._stopping:
                wall = self._clock.wall()
                self._pauses.active()  # logs the start and the end of a pause
                self._queue_due(wall)
                self._clusters = self._refresh()
                if self._reload_wanted:
                    self._try_reload(wall)
                elif not self._queue:
                    self._wait(min(_LONGEST_WAIT, self.timetable.left(self._clock.wall())))
                elif self._run_next(self._queue.popleft()) is ExitCode.INTERRUPTED:
                    return ExitCode.INTERRUPTED
        finally:
            for number, handler in previous_handlers.items():
                signal.signal(number, handler)
        return ExitCode.PASSED

    def _on_stop_signal(self, number: int, frame: Any) -> None:
        del frame
        self._stopping = True
        # The interrupted main thread could be holding any lock, so log and wake it from another
        # thread.
        Background("signal").start(self._log_and_stop, number)

    def _log_and_stop(self, number: int) -> None:
        _log.info("signal received, ending", extra={"signal": signal.Signals(number).name})
        self.stop()

    def _on_hangup(self, number: int, frame: Any) -> None:
        del number, frame
        self._reload_wanted = True
        Background("signal").start(self._wake)

    def _wake(self) -> None:
        with self._wakeup:
            self._wakeup.notify_all()

    def _try_reload(self, wall: float) -> None:
        """Reload the configuration files. If any is invalid, keep the current configuration."""
        self._reload_wanted = False
        try:
            schedules, clusters = self._reload()
        except Exception as error:  # noqa: BLE001 - neither a typo nor a bug may stop the daemon
            detail = (
                str(error) if isinstance(error, RaftfleetError) else f"internal error: {error!r}"
            )
            self._self_metrics.reloaded(None)
            _log.error(
                "reload failed, keeping the previous configuration",
                extra={"error": detail},
                exc_info=not isinstance(error, RaftfleetError),
            )
            return
        self._use(schedules, clusters, wall)
        for cluster in clusters.values():
            cluster.suspension.log()
        self._self_metrics.reloaded(wall)
        _log.info("reloaded", extra={"schedules": len(schedules)})

    def _wait(self, seconds: float) -> None:
        with self._wakeup:
            if not (self._stopping or self._reload_wanted) and seconds > 0:
                self._clock.wait(self._wakeup, seconds)

    # --- due drills --------------------------------------------------------------------------

    def _queue_due(self, wall: float) -> None:
        """Queue the schedules due at Unix time ``wall``, but skip any more than 60 s overdue."""
        for due in self.timetable.take(wall):
            if due.missed:
                self._skip(due.name, "late", f"it was due {due.late:.0f} s ago")
            elif due.name not in self._queue:
                self._queue.append(due.name)

    def _queue_due_during(self, running: str, since: float) -> None:
        """After a scheduled run has ended, queue the schedules that came due in the meantime.

        ``running`` names the schedule that has just run, and ``since`` is the Unix time at which it
        started. That schedule is not queued again, even if it came due during its own run.
        """
        for due in self.timetable.take(self._clock.wall()):
            if due.name == running:
                self._skip(due.name, "overlap", "its previous run was still in progress")
            elif due.missed and self._clock.wall() - due.late < since:
                self._skip(due.name, "late", f"it was due {due.late:.0f} s ago")
            elif due.name not in self._queue:
                self._queue.append(due.name)

    def _skip(self, name: str, reason: str, detail: str) -> None:
        self._self_metrics.skipped(name, reason)
        fields = {"schedule": name, "reason": reason, "why": detail}
        cluster_logger(self._scheduled[name].cluster).warning("schedule skipped", extra=fields)

    def _run_next(self, name: str) -> ExitCode | None:
        """Run the drills of the named schedule, and return their exit code.

        If the cluster is unhealthy, unreachable or in use by another run, the drills are skipped
        and None is returned.
        """
        reason, detail = self._obstacle(self._scheduled[name].cluster)
        if reason:
            self._skip(name, reason, detail)
        if reason or self._stopping:
            return None
        since = self._clock.wall()
        code = self._run(self._scheduled[name]).code
        self._queue_due_during(name, since)
        return code

    def _obstacle(self, name: str) -> tuple[str, str]:
        """Return (reason, details) if a drill on a cluster must be skipped, otherwise ("", "")."""
        if (cluster := self._clusters.get(name)) is None:
            return "unreachable", f"the nodes of {name} have not been discovered yet"
        if obstacle := cluster.suspension.obstacle():
            return "probe", obstacle
        if pause := self._pauses.active():
            return "paused", str(pause)
        problem = cluster.watch.lasting_problem()
        if problem is not None:
            return "unsteady", problem
        try:
            holder = cluster.watch.locked()
        except UnreachableError as error:
            return "unreachable", error.message
        return ("locked", f"by {holder}") if holder else ("", "")

    def _run(self, schedule: Schedule) -> DrillResult:
        cluster, log = self._clusters[schedule.cluster], cluster_logger(schedule.cluster)
        self._self_metrics.active = schedule.name
        cluster.watch.paused.set()
        began = self._clock.monotonic()
        log.info(
            "drill begins", extra={"schedule": schedule.name, "drills": "+".join(schedule.drills)}
        )
        try:
            result = self._runner(schedule, self)
        except RaftfleetError as error:
            result = DrillResult(error.exit_code, message=str(error))
        except Exception as error:  # a bug fails one run, not the daemon
            log.exception("internal error in raftfleet", extra={"schedule": schedule.name})
            result = DrillResult(ExitCode.DEFECT, message=f"internal error in raftfleet: {error!r}")
        finally:
            live, self._live = self._live, None
            if live is not None:
                self._ended_drills |= live.metric_values().values.get(_ACTIVE, {}).keys()
            cluster.watch.paused.clear()
            self._self_metrics.active = None
        self._self_metrics.ran(schedule.name, result.result)
        level = logging.INFO if result.code is ExitCode.PASSED else logging.WARNING
        seconds = f"{self._clock.monotonic() - began:.1f}"
        fields = {"schedule": schedule.name, "result": result.result, "seconds": seconds}
        fields |= {"run": result.run} if result.run else {}
        fields |= {"why": result.message} if result.message else {}
        log.log(level, "drill ended", extra=fields)
        if result.damage:
            cluster.suspension.begin(f"{result.damage} in {result.run}")
        return result
