"""Schedules run one at a time or are skipped with a reason, and a signal stops the daemon."""

import os
import signal
import threading
from collections.abc import Callable
from dataclasses import dataclass, field
from datetime import UTC, datetime
from pathlib import Path
lazy import io

import pytest

from raftfleet.commands.serve.daemon import Daemon, DrillResult
from raftfleet.commands.serve.pause import PauseWatcher
from raftfleet.commands.serve.self_metrics import SelfMetrics
from raftfleet.commands.serve.serve_yml import Schedule
from raftfleet.commands.serve.suspension import Suspension
from raftfleet.commands.serve.timetable import Every
from raftfleet.domain.values import GroupStatus, NodeIdentity, Role
from raftfleet.errors import ExitCode, TaskError, UnreachableError
from raftfleet.journal import Recorder
from raftfleet.journal.events import ClusterDescribed, DrillEnded, DrillStarted, StatusSeen
from raftfleet.judge.metrics import MetricValues, Sample
from raftfleet.util.clock import FakeClock

HOUR = 3600.0


@pytest.fixture(autouse=True)
def _project(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)


class Watched:
    """What the watch shows: that n1 leads."""

    def metric_values(self) -> MetricValues:
        return MetricValues.of(
            [
                Sample("raftfleet_raft_role", ("raft", "g", "n1", "leader"), 1),
                Sample("raftfleet_raft_leader_info", ("raft", "g", "n1"), 1),
            ]
        )


@dataclass
class Scene:
    """A daemon whose cluster and drills are made of words; its clock stands until it waits."""

    every: dict[str, float] = field(default_factory=lambda: {"a": HOUR})
    clock: FakeClock = field(default_factory=FakeClock)
    problem: str | None = None
    locked_: str | Exception | None = None
    paused: threading.Event = field(default_factory=threading.Event)
    ran: list[tuple[str, float]] = field(default_factory=list)
    codes: dict[str, ExitCode | Exception] = field(default_factory=dict)
    lasting: float = 60.0
    runs: int = 3
    during: Callable[[Recorder], None] = lambda _: None
    wrong: Exception | None = None
    live: Watched = field(default_factory=Watched)
    files: dict[str, float] | Exception = field(default_factory=dict)
    read: int = 0
    damage: str = ""

    def __post_init__(self) -> None:
        self.self_metrics = SelfMetrics(self.clock, lambda: self.daemon.timetable.due)
        schedules = [
            Schedule(name, (name,), Every(s), cluster="raft") for name, s in self.every.items()
        ]
        self.watch, self.suspension = self, Suspension(Path("serve"), "eu/raft")
        self.clusters = {"raft": self}
        self.daemon = Daemon(
            *(schedules, self.clusters, self.run, self.self_metrics, self.clock),
            reload=self.reload,
            refresh=lambda: self.clusters,
            pauses=PauseWatcher(Path("serve.yml"), self.clock.wall),
        )

    def reload(self) -> tuple[list[Schedule], dict]:
        assert not self.paused.is_set(), "in the middle of a drill"
        self.read += 1
        if isinstance(self.files, Exception):
            raise self.files
        return [
            Schedule(name, (name,), Every(s), cluster="raft") for name, s in self.files.items()
        ], self.clusters

    def lasting_problem(self) -> str | None:
        return self.problem

    def locked(self) -> str | None:
        if isinstance(self.locked_, Exception):
            raise self.locked_
        return self.locked_

    def run(self, schedule: Schedule, daemon: Daemon) -> DrillResult:
        self.ran.append((schedule.name, self.clock.wall()))
        if len(self.ran) >= self.runs:
            daemon.stop()
        try:
            return self._ran(schedule, daemon)
        except (AssertionError, LookupError, TypeError) as error:
            self.wrong = error  # the daemon takes it for a defect and goes on
            raise

    def _ran(self, schedule: Schedule, daemon: Daemon) -> DrillResult:
        assert self.paused.is_set()
        assert self.self_metrics.active == schedule.name
        recorder = Recorder(None, self.clock)
        daemon.show(recorder)
        self.during(recorder)
        self.clock.advance(self.lasting)
        code = self.codes.get(schedule.name, ExitCode.PASSED)
        if isinstance(code, Exception):
            raise code
        return DrillResult(code, f"run-{len(self.ran)}", damage=self.damage)

    def count(self, what: str, *labels: str) -> float | None:
        return self.self_metrics.metric_values().value(f"raftfleet_schedule_{what}", *labels)


def watched(scene: Scene, hours: int) -> None:
    """Have the daemon wait so many hours, and then end it."""
    until = scene.clock.wall() + hours * HOUR
    real = scene.clock.wait

    def wait(condition: threading.Condition, timeout: float) -> bool:
        if scene.clock.wall() >= until:
            scene.daemon.stop()
        return real(condition, timeout)

    scene.clock.wait = wait  # type: ignore[method-assign]
    assert scene.daemon.run() is ExitCode.PASSED


def test_signals_are_handled_once_the_daemon_is_ready() -> None:
    scene = Scene()
    assert scene.daemon.run(lambda: signal.raise_signal(signal.SIGTERM)) is ExitCode.PASSED
    assert not scene.ran


def test_no_drill_starts_during_a_pause_and_drills_resume_at_its_end(lines: io.StringIO) -> None:
    scene = Scene(runs=1)
    end = scene.clock.wall() + 3.5 * HOUR
    Path("serve.yml").write_text(
        f"pause: {{until: '{datetime.fromtimestamp(end, UTC)}', reason: INC-7}}"
    )
    assert scene.daemon.run() is ExitCode.PASSED
    assert end < scene.ran[0][1] <= end + HOUR
    assert scene.count("skips", "a", "paused") in {3, 4}
    assert lines.getvalue().count('msg="scheduled drills paused"') == 1
    assert "pause ended" in lines.getvalue()


def test_a_schedule_runs_at_its_slots(lines: io.StringIO) -> None:
    scene = Scene()
    assert scene.daemon.run() is ExitCode.PASSED
    times = [at for _, at in scene.ran]
    assert len(times) == 3
    assert all(at % HOUR < 1 for at in times)
    assert scene.count("runs", "a", "pass") == 3
    assert not scene.paused.is_set()
    assert scene.self_metrics.active is None
    assert "schedule=a result=pass seconds=60.0 run=run-1" in lines.getvalue()


@pytest.mark.parametrize(
    ("field_", "value", "reason"),
    [
        ("problem", "n2 is down", "unsteady"),
        ("locked_", "ann@desk (pid 7), run x", "locked"),
        ("locked_", UnreachableError("n1: no route"), "unreachable"),
    ],
)
def test_no_drill_runs_on_a_cluster_that_is_unsteady_locked_or_unreachable(
    lines: io.StringIO, field_: str, value: object, reason: str
) -> None:
    scene = Scene()
    setattr(scene, field_, value)
    watched(scene, 4)
    assert scene.ran == []
    assert (scene.count("skips", "a", reason) or 0) >= 3
    assert f"schedule=a reason={reason}" in lines.getvalue()


def test_it_runs_again_once_the_cluster_is_steady() -> None:
    scene = Scene(runs=1, problem="n2 is down")
    real = scene.self_metrics.skipped

    def skipped(schedule: str, reason: str) -> None:
        real(schedule, reason)
        scene.problem = None

    scene.self_metrics.skipped = skipped  # type: ignore[method-assign]
    scene.daemon.run()
    assert len(scene.ran) == 1
    assert scene.count("skips", "a", "unsteady") == 1


def test_two_schedules_due_at_the_same_time_run_one_after_the_other() -> None:
    scene = Scene({"a": HOUR, "b": 2 * HOUR}, runs=3)
    scene.daemon.run()
    names = [name for name, _ in scene.ran]
    assert sorted(names) in (["a", "a", "b"], ["a", "b", "b"])
    assert scene.count("skips", "b", "late") == 0


def test_a_schedule_that_comes_due_during_another_run_is_queued() -> None:
    scene = Scene({"long": HOUR, "short": 600}, lasting=1500, runs=4)
    scene.daemon.run()
    names = [name for name, _ in scene.ran]
    assert "long" in names
    assert (scene.count("skips", "short", "overlap") or 0) >= 1
    gaps = [b - a for (_, a), (_, b) in zip(scene.ran, scene.ran[1:], strict=False)]
    assert min(gaps) >= 1500  # never two at once


def test_a_schedule_that_comes_due_during_its_own_run_is_skipped() -> None:
    scene = Scene(lasting=1.5 * HOUR, runs=2)
    scene.daemon.run()
    (_, first), (_, second) = scene.ran
    assert second - first == pytest.approx(2 * HOUR, abs=1)
    assert scene.count("skips", "a", "overlap") == 2  # one for each run


def test_drills_missed_while_the_machine_slept_are_not_run_later() -> None:
    scene = Scene(runs=1)
    scene.clock.suspend(5 * HOUR + 600)
    scene.daemon.run()
    assert scene.count("skips", "a", "late") == 1
    assert scene.ran[0][1] % HOUR < 1


@pytest.mark.parametrize(
    ("code", "result"),
    [
        (ExitCode.DRILL_FAILED, "fail"),
        (ExitCode.INCONCLUSIVE, "inconclusive"),
        (ExitCode.UNREACHABLE, "error"),
        (TaskError("no room"), "error"),
        (ZeroDivisionError(), "error"),
    ],
)
def test_a_failed_run_does_not_end_the_daemon(code: ExitCode | Exception, result: str) -> None:
    scene = Scene(runs=2, codes={"a": code})
    assert scene.daemon.run() is ExitCode.PASSED
    assert scene.count("runs", "a", result) == 2


def test_an_interrupted_run_ends_the_daemon_with_its_code() -> None:
    scene = Scene(runs=9, codes={"a": ExitCode.INTERRUPTED})
    assert scene.daemon.run() is ExitCode.INTERRUPTED
    assert len(scene.ran) == 1


def hang_up(recorder: Recorder) -> None:
    del recorder
    os.kill(os.getpid(), signal.SIGHUP)


def reloads(scene: Scene) -> tuple[float | None, float | None]:
    """Return whether the last reload worked, and when one last did."""
    metric_values = scene.self_metrics.metric_values()
    name = "raftfleet_config_last_reload_success"
    return metric_values.value(f"{name}ful"), metric_values.value(f"{name}_timestamp_seconds")


def test_sighup_during_a_drill_reloads_when_it_is_over(lines: io.StringIO) -> None:
    scene = Scene(runs=2, during=hang_up, files={"b": HOUR / 2})
    began = scene.clock.wall()
    assert reloads(scene) == (1, began)
    assert scene.daemon.run() is ExitCode.PASSED
    assert scene.wrong is None
    assert [name for name, _ in scene.ran] == ["a", "b"]
    assert scene.daemon.timetable.due.keys() == {"b"}
    assert scene.count("runs", "b", "pass") == 1
    worked, at = reloads(scene)
    assert worked == 1
    assert at is not None
    assert began < at <= scene.ran[1][1]
    assert "msg=reloaded schedules=1" in lines.getvalue()


@pytest.mark.parametrize("error", [UnreachableError("no such drill"), ZeroDivisionError()])
def test_a_failed_reload_changes_nothing(lines: io.StringIO, error: Exception) -> None:
    scene = Scene(runs=2, during=hang_up, files=error)
    began = scene.clock.wall()
    assert scene.daemon.run() is ExitCode.PASSED
    assert [name for name, _ in scene.ran] == ["a", "a"]
    assert scene.read == 1
    assert reloads(scene) == (0, began)
    assert "keeping the previous configuration" in lines.getvalue()


def test_a_queued_schedule_that_was_removed_does_not_run() -> None:
    scene = Scene({"a": HOUR, "b": HOUR}, runs=2, during=hang_up, files={"b": HOUR})
    scene.daemon.run()
    assert [name for name, _ in scene.ran] == ["a", "b"]
    gone = Scene({"a": HOUR, "b": HOUR}, runs=2, during=hang_up, files={"c": HOUR})
    gone.daemon.run()
    assert [name for name, _ in gone.ran] == ["a", "c"]


def test_sighup_between_drills_reloads() -> None:
    scene = Scene({})
    before = signal.getsignal(signal.SIGHUP)
    waits = 0
    waiting = threading.Event()

    def wait(condition: threading.Condition, timeout: float) -> bool:
        nonlocal waits
        waits += 1
        if scene.read or waits > 60:
            scene.daemon.stop()
            return True
        waiting.set()
        return condition.wait(timeout)

    scene.clock.wait = wait  # type: ignore[method-assign]

    def send() -> None:
        waiting.wait(30)
        os.kill(os.getpid(), signal.SIGHUP)

    threading.Thread(target=send).start()
    assert scene.daemon.run() is ExitCode.PASSED
    assert scene.read == 1
    assert signal.getsignal(signal.SIGHUP) is before


@pytest.mark.parametrize("number", [signal.SIGTERM, signal.SIGINT])
def test_a_signal_between_drills_ends_the_daemon_with_0(number: int) -> None:
    scene = Scene({})
    before = signal.getsignal(number)
    ready = threading.Event()

    def wait(condition: threading.Condition, timeout: float) -> bool:
        ready.set()
        return condition.wait(timeout)

    scene.clock.wait = wait  # type: ignore[method-assign]

    def send() -> None:
        ready.wait(30)
        os.kill(os.getpid(), number)

    threading.Thread(target=send).start()
    assert scene.daemon.run() is ExitCode.PASSED
    assert signal.getsignal(number) is before


def described() -> ClusterDescribed:
    return ClusterDescribed(
        system="toy", nodes=(NodeIdentity("n1", "1", "-", "-"), NodeIdentity("n2", "2", "-", "-")),
        groups=("g",), timing=None, ports={}, markers={}, exit_bound=1, watchdog=None,
        poll_period=1, cluster="raft",
    )  # fmt: skip


def leaders(metric_values: MetricValues) -> list[str]:
    return [labels[2] for labels in metric_values.values.get("raftfleet_raft_leader_info", {})]


def test_the_drill_under_way_is_shown_and_then_that_it_is_over() -> None:
    shown: list[object] = []

    def during(recorder: Recorder) -> None:
        recorder.record(described())
        recorder.record(DrillStarted(drill="d", expects=("starts",)))
        shown.append(scene.daemon.metric_values().value("raftfleet_drill_active", "raft", "d"))
        recorder.record(DrillEnded(drill="d"))

    scene = Scene(runs=1, during=during)
    scene.daemon.run()
    assert scene.wrong is None
    assert shown == [1.0]
    assert scene.daemon.metric_values().value("raftfleet_drill_active", "raft", "d") == 0.0


def test_only_the_running_drill_gives_figures_once_it_polls_the_nodes() -> None:
    shown: list[list[str]] = []

    def during(recorder: Recorder) -> None:
        recorder.record(described())
        shown.append(leaders(scene.daemon.metric_values()))
        now = scene.clock.monotonic()
        for name, role in (("n1", Role.FOLLOWER), ("n2", Role.LEADER)):
            view = GroupStatus(term=2, role=role, leader="n2")
            recorder.record(StatusSeen(node=name, since=now, t=now, groups={"g": view}))
        shown.append(leaders(scene.daemon.metric_values()))

    scene = Scene(runs=1, during=during)
    scene.daemon.run()
    assert scene.wrong is None
    assert shown == [["n1"], ["n2"]]
    assert leaders(scene.daemon.metric_values()) == ["n1"]


def test_a_signal_during_a_run_ends_the_daemon_though_the_run_passed() -> None:
    scene = Scene(runs=99, during=lambda _: scene.daemon.stop())
    assert scene.daemon.run() is ExitCode.PASSED
    assert len(scene.ran) == 1


def test_damage_suspends_drills_until_its_file_is_deleted(lines: io.StringIO) -> None:
    first = Scene(runs=9, damage="writes were lost")
    watched(first, 3)
    assert len(first.ran) == 1
    assert first.count("skips", "a", "probe")
    restarted = Scene()
    watched(restarted, 2)
    assert not restarted.ran
    assert lines.getvalue().count('suspended" cluster=eu/raft why="writes were lost in run-1"') == 2
    reloaded = Scene(files={"a": HOUR})
    reloaded.daemon._on_hangup(signal.SIGHUP, None)
    watched(reloaded, 2)
    assert (reloaded.read, reloaded.ran) == (1, [])
    (file,) = Path("serve").iterdir()
    assert f"delete {file.absolute()}" in lines.getvalue()
    file.unlink()
    resumed = Scene()
    watched(resumed, 2)
    assert resumed.ran


def test_no_drill_runs_if_a_suspension_could_not_be_stored(lines: io.StringIO) -> None:
    Path("serve").touch()
    scene = Scene()
    watched(scene, 2)
    assert not scene.ran
    assert "is not writable" in lines.getvalue()


def test_a_suspension_that_cannot_be_stored_still_applies(lines: io.StringIO) -> None:
    scene = Scene(damage="lost", during=lambda _: (Path("serve").rmdir(), Path("serve").touch()))
    watched(scene, 3)
    assert len(scene.ran) == 1
    Path("serve").unlink()
    assert "lost in run-1" in scene.suspension.obstacle()
    assert [*Path("serve").iterdir()]
    assert "cannot store the suspension" in lines.getvalue()
