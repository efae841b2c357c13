"""The steps around a drill's tasks: the health check before, and cleanup and evidence after."""

from collections.abc import Iterator
from contextlib import contextmanager
from types import SimpleNamespace
from typing import Any
from unittest.mock import MagicMock

import pytest
from msgspec.structs import replace

from raftfleet.cluster.awaited_nodes import AwaitedNodes
from raftfleet.cluster.recovery.deadline import Recovery
from raftfleet.drills.declaration import Declaration
from raftfleet.drills.live_steps import LiveSteps
from raftfleet.drills.run import run_drill
from raftfleet.errors import (
    AuthenticationError,
    InterruptedRun,
    LockLostError,
    NodeError,
    TaskError,
)
from raftfleet.journal import Recorder
from raftfleet.journal.events import DrillEnded, DrillStarted, NodeStopIntent, WritesSkipped
from raftfleet.journal.timing_events import DistanceMeasured
from raftfleet.session.drill_steps import PlaybookSteps
from raftfleet.util.clock import FakeClock
lazy from raftfleet.workload.rates import Rates

DRILL = Declaration(id="d", expects=("starts",), watch=3.0)


class Scene:
    """A fake `Control` that records the calls it receives."""

    names = ("n1", "n2", "n3")
    nodes = ()
    reaction = 7.0
    drill_obstacle = ""
    only_messages = False
    now = 0.0
    round_trips = {"n1": 0.001, "n2": 0.001, "n3": 0.001}  # noqa: RUF012

    def __init__(
        self,
        *,
        unsteady: str | None = None,
        healing: Exception | None = None,
        refused: str | None = None,
    ) -> None:
        self.recorder = Recorder(None, FakeClock())
        self.did: list[str] = []
        self.guarded = self.undoes_faults = False
        self.guarded_while_running = False
        self.inconclusive_reason = ""
        self._unsteady = unsteady
        self._healing = healing
        self._refused = refused
        self.traffic: object = None
        self.has_acknowledged = not refused
        self.triggers = SimpleNamespace(cancel=lambda: None)
        self.writes = self
        self.system = SimpleNamespace(
            check=lambda _: self.did.append("check"),
            writes=("register",),
            name="fake",
            setup=None,
            messaging={},
            forwards_reads=False,
        )
        self.cluster = SimpleNamespace(
            names=self.names,
            recorder=self.recorder,
            process=lambda name: SimpleNamespace(
                shell=SimpleNamespace(transport=SimpleNamespace(round_trip=self.round_trips[name]))
            ),
            lock=None,
            recovery=Recovery(self.recorder, FakeClock()),
            awaited_nodes=AwaitedNodes(self.recorder, FakeClock()),
            find=dict,
            find_residue=lambda: ([], {}),
            start=self.restart,
            supervision=lambda **_: {},
            restore_dependents=lambda: None,
            settings=SimpleNamespace(compare=lambda: self.did.append("compare"), unknown=""),
            describe=lambda: self.did.append("describe"),
            observing=self.observing,
            sampling=self.sampling,
            sample=lambda: self.did.append("sample"),
            remember_logs=lambda: self.did.append("remember"),
            collect_logs=lambda: self.did.append("collect"),
        )

    @contextmanager
    def drill_safety(self, *, guarded: bool, undoes_faults: bool) -> Iterator[None]:
        self.guarded, self.undoes_faults = guarded, undoes_faults
        try:
            yield
        finally:
            self.guarded = self.undoes_faults = False

    @contextmanager
    def observing(self) -> Iterator[None]:
        self.did.append("observe")
        yield
        self.did.append("look away")

    @contextmanager
    def sampling(self) -> Iterator[None]:
        yield

    def begin(self, rates: Rates, _verification: object) -> str | None:
        self.did.append(f"write {rates.total:g}")
        self.traffic = object()
        return self._refused

    def end(self) -> None:
        self.did.append("write no more")

    def read_back(self, timeout: float | None) -> None:
        assert timeout is None
        self.did.append("read back")

    def forget(self, *, keep_data: bool) -> None:
        self.traffic = None
        self.did.append("keep data" if keep_data else "remove data")

    def acquire_lock(self) -> None:
        self.did.append("acquire_lock")

    def accesses(self) -> dict[str, object]:
        return {}

    def await_steady(self, _view: object = None) -> str | None:
        return self._unsteady

    def restart(self, names: list[str]) -> None:
        self.did.append(f"restart {' '.join(names)}".strip())
        if self._healing:
            raise self._healing

    def await_started_nodes(self) -> None:
        """Do nothing: every node is up."""

    def observe_for(self, seconds: float, **_: object) -> None:
        self.did.append(f"watch {seconds:g}")

    def stops(self, *names: str, then: BaseException | None = None) -> Any:
        def tasks() -> None:
            self.guarded_while_running = self.guarded
            self.did.append("tasks")
            for name in names:
                self.recorder.record(NodeStopIntent(node=name, signal="INT", grace=1))
            if then:
                raise then

        return tasks

    @property
    def stopped(self) -> tuple[str, ...]:
        return self.recorder.cluster_state.stopped_by_us

    removed = ()

    def check_restart(self) -> None:
        """Accept every restart."""

    undoes_faults = True
    upgrades = SimpleNamespace(abandon=lambda: None)
    other_clusters = SimpleNamespace(
        restore_coordinators=lambda: None, restore=lambda: None, lock_dependents=lambda: None
    )
    host_faults = SimpleNamespace(
        nodes_with=lambda _: (), undo=lambda *_: (), record_undone_by_hosts=lambda: None
    )

    def run_drill(self, drill: Declaration, tasks: Any) -> DrillEnded:
        try:
            run_drill(LiveSteps(drill, self), tasks)
        finally:
            (self.ended,) = self.recorder.journal().of(DrillEnded)
        return self.ended


def test_a_broken_node_skips_the_observation_period_but_not_the_reads(monkeypatch) -> None:
    monkeypatch.setattr(AwaitedNodes, "given_up", {"n2": "it has made no progress"})
    broken, healthy = Scene(), Scene()
    broken.run_drill(DRILL, broken.stops("n2"))
    monkeypatch.undo()
    healthy.run_drill(DRILL, healthy.stops("n2"))
    assert [step for step in healthy.did if not step.startswith("watch")] == broken.did
    assert broken.did != healthy.did


def test_a_drill_runs_heals_watches_and_collects_in_this_order() -> None:
    scene = Scene()
    ended = scene.run_drill(DRILL, scene.stops("n2"))
    assert scene.did == [
        "check", "compare", "acquire_lock", "describe", "observe", "sample", "remember", "write 10", "tasks",
        "restart n2", "watch 3", "write no more", "read back", "collect", "sample", "remove data", "look away",
    ]  # fmt: skip
    assert ended.aborted == ""
    assert scene.guarded_while_running
    assert not scene.guarded


@pytest.mark.parametrize("later", ["", "cannot read `x`"])
def test_a_drill_runs_only_if_its_required_settings_can_be_read(later: str) -> None:
    scene = Scene()
    settings = scene.cluster.settings
    settings.unknown = "cannot read `x`"
    settings.compare_running = lambda: setattr(settings, "unknown", later)
    assert scene.run_drill(DRILL, scene.stops("n2")).aborted == later
    assert ("tasks" in scene.did) == (not later)
    assert scene.did.count("describe") == 2


def test_a_drill_that_a_task_gave_up_records_why_and_is_healed() -> None:
    scene = Scene()

    def tasks() -> None:
        scene.inconclusive_reason = "no single leader"

    ended = scene.run_drill(DRILL, tasks)
    assert ended.aborted == "no single leader"
    assert "watch 3" not in scene.did
    assert "restart" in scene.did


def deny(*_: object, **options: object) -> None:
    if options.get("writes", True):
        raise AuthenticationError("n1: denied")


@pytest.mark.parametrize(
    ("obstacle", "reason"),
    [
        ("adapter", "the adapter of fake does not support writes"),
        ("login", "no write access: n1: denied"),
        ("begin", "no write access: n1: denied"),
        ("observe_for", "no write access: n1: denied"),
        ("read_back", "no write access: n1: denied"),
        ("refusal", "the initial writes failed: read-only"),
        ("down", "the drill leaves the cluster down"),
        ("disables", "switched off by the drill"),
    ],
)
def test_a_drill_continues_without_writes_that_it_did_not_request(
    obstacle: str, reason: str
) -> None:
    scene: Any = Scene(refused="read-only" if obstacle == "refusal" else None)
    drill = {
        "down": replace(DRILL, leaves="down", allow_quorum_loss=True),
        "disables": replace(DRILL, standard=True, disables=("writes-survive", "stores-equal")),
    }.get(obstacle, DRILL)
    if obstacle == "adapter":
        scene.system.writes = None
    elif obstacle == "login":
        scene.accesses, scene.system.check_allowed = lambda: {"n1": (None, None)}, deny
    elif hasattr(scene, obstacle):
        setattr(scene, obstacle, deny)
    assert scene.run_drill(drill, scene.stops("n2")).aborted == ""
    assert "tasks" in scene.did
    assert "read back" not in scene.did
    assert [event.reason for event in scene.recorder.journal().of(WritesSkipped)] == [reason]


def test_the_standard_checks_request_writes() -> None:
    scene = Scene(refused="read-only")
    ended = scene.run_drill(replace(DRILL, standard=True), scene.stops("n2"))
    assert ended.aborted == "the initial writes failed: read-only"
    assert "tasks" not in scene.did


WRITING = Declaration(id="d", expects=("writes-survive",), watch=3.0)


def test_a_drill_that_expects_something_of_writes_writes_and_reads_back() -> None:
    scene = Scene()
    ended = scene.run_drill(WRITING, scene.stops("n2"))
    assert scene.did == [
        "check", "compare", "acquire_lock", "describe", "observe", "sample", "remember", "write 10", "tasks",
        "restart n2", "watch 3", "write no more", "read back", "collect", "sample", "remove data",
        "look away",
    ]  # fmt: skip
    assert ended.aborted == ""


def test_without_a_single_acknowledged_write_nothing_is_touched() -> None:
    scene = Scene(refused="n2: fewer than 3 writes acknowledged")
    ended = scene.run_drill(WRITING, scene.stops("n2"))
    assert "tasks" not in scene.did
    assert "initial writes failed: n2" in ended.aborted
    assert scene.did[-4:] == ["collect", "sample", "remove data", "look away"]


def test_an_interrupted_drill_stops_its_workload_and_deletes_its_keys() -> None:
    scene = Scene()
    with pytest.raises(InterruptedRun):
        scene.run_drill(WRITING, scene.stops("n1", then=InterruptedRun("interrupted")))
    assert "write no more" in scene.did
    assert "read back" not in scene.did
    assert "remove data" in scene.did


@pytest.mark.parametrize("keep", [True, False])
def test_keep_data_is_recorded_before_the_drill_and_followed(keep: bool) -> None:
    scene = Scene()
    scene.run_drill(replace(WRITING, keep_data=keep), scene.stops())
    assert ("keep data" in scene.did) is keep
    (started,) = scene.recorder.journal().of(DrillStarted)
    assert started.keep_data is keep


def test_without_a_steady_state_nothing_is_touched() -> None:
    scene = Scene(unsteady="n3 not running")
    ended = scene.run_drill(DRILL, scene.stops("n1"))
    assert "tasks" not in scene.did
    assert "n3 not running" in ended.aborted


@pytest.fixture(autouse=True)
def complete_inventory(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("raftfleet.session.drill_steps.compare_membership", lambda *_: None)


def playbook_steps(scene: Scene, down: str = "", up: str = "n1") -> tuple[PlaybookSteps, MagicMock]:
    """Return the steps of a drill, and a mock of its `wait`, its `dry_run` and its `audit`."""
    calls = MagicMock()
    calls.wait.side_effect, scene.await_steady = scene.await_steady, calls.wait
    scene.view = SimpleNamespace(up=up.split(), down=down.split())
    scene.look = lambda: scene.view
    session, features = MagicMock(control=lambda: scene), MagicMock(admit=calls.audit)
    scene.cluster.builds = MagicMock()
    steps = PlaybookSteps(
        session, features, (None, None), DRILL, check_support=False, upgrades=False
    )
    steps._dry_run = calls.dry_run
    return steps, calls


@pytest.mark.parametrize(
    ("up", "down", "unsteady", "order"),
    [
        ("n1 n2", "", "", "wait dry_run audit"),
        ("n1", "n2", "", "dry_run wait dry_run audit"),
        ("n1 n2", "", "no leader", "wait dry_run"),
        ("", "n1 n2", "no node is up", "wait"),
    ],
)
def test_the_order_of_admission(up: str, down: str, unsteady: str, order: str) -> None:
    steps, calls = playbook_steps(Scene(unsteady=unsteady), down, up)
    steps._features.advice.return_value = "the fix"
    assert steps.admit() == (f"{unsteady}; the fix" if unsteady and not down else unsteady)
    assert [name for name, *_ in calls.mock_calls] == order.split()


@pytest.mark.parametrize("refusing", ["dry_run", "audit"])
def test_a_refusal_ends_the_drill_before_any_change(refusing: str) -> None:
    scene = Scene()
    steps, calls = playbook_steps(scene)
    getattr(calls, refusing).side_effect = TaskError("refused")
    with pytest.raises(TaskError, match="refused"):
        run_drill(steps, scene.stops("n1"))
    assert not [call for call in scene.did if call.startswith(("write", "tasks", "restart"))]
    assert not scene.recorder.journal().of(DrillStarted)


@pytest.mark.parametrize(("has_residue", "readings"), [(False, 1), (True, 2)])
def test_the_supervision_is_read_again_after_residue_was_undone(
    monkeypatch: pytest.MonkeyPatch, *, has_residue: bool, readings: int
) -> None:
    monkeypatch.setattr("raftfleet.drills.live_steps.undo_first", lambda _: has_residue)
    scene: Any = Scene()
    scene.cluster.supervision = MagicMock(return_value={})
    with LiveSteps(DRILL, scene).prepared():
        assert scene.cluster.supervision.call_count == readings


def test_the_observation_period_defaults_to_the_systems_reaction_time() -> None:
    scene = Scene()
    scene.run_drill(Declaration(id="d", expects=("starts",)), scene.stops())
    assert "watch 7" in scene.did
    (started,) = scene.recorder.journal().of(DrillStarted)
    assert started.watch == 7.0


def test_an_interruption_heals_and_collects_but_does_not_watch() -> None:
    scene = Scene()
    with pytest.raises(InterruptedRun):
        scene.run_drill(DRILL, scene.stops("n1", then=InterruptedRun("interrupted by SIGINT")))
    assert "restart n1" in scene.did
    assert "collect" in scene.did
    assert not any(word.startswith("watch") for word in scene.did)
    assert scene.ended.aborted == "interrupted by SIGINT"


def test_faults_are_undone_after_an_internal_error_in_a_task() -> None:
    scene = Scene()
    with pytest.raises(ZeroDivisionError):
        scene.run_drill(DRILL, scene.stops("n1", then=ZeroDivisionError()))
    assert "restart n1" in scene.did
    assert scene.ended.aborted


def test_a_node_stopped_before_the_drill_stays_stopped() -> None:
    scene = Scene()
    scene.recorder.record(NodeStopIntent(node="n3", signal="INT", grace=1))
    scene.run_drill(DRILL, scene.stops("n1"))
    assert "restart n1" in scene.did


def test_a_drill_that_leaves_the_cluster_down_heals_nothing() -> None:
    scene = Scene()
    drill = Declaration(id="c", expects=("starts",), leaves="down", allow_quorum_loss=True)
    scene.run_drill(drill, scene.stops("n1"))
    assert not any(word.startswith("restart") for word in scene.did)
    assert not scene.guarded_while_running


@pytest.mark.parametrize(
    ("on_hosts", "outcome"),
    [
        (([], {}), "the nodes' hosts have undone the faults"),
        ((["stop"], {}), "healing failed"),
        (([], {"n1": NodeError("timeout")}), "the connection to n1 is lost"),
    ],
)
def test_without_the_lock_the_hosts_show_whether_healing_failed(
    on_hosts: object, outcome: str
) -> None:
    scene = Scene(healing=LockLostError("expired"))
    scene.cluster.find_residue = lambda: on_hosts if scene.stopped else ([], {})
    assert scene.run_drill(DRILL, scene.stops("n1")).aborted.startswith(outcome)


def test_a_failed_undo_is_recorded() -> None:
    scene = Scene(healing=NodeError("n1 exited immediately"))
    ended = scene.run_drill(DRILL, scene.stops("n1"))
    assert "healing failed: n1 exited immediately" in ended.aborted


@pytest.mark.parametrize(
    ("round_trip", "expected"), [(0.009, []), (0.02, [(0.02, ())]), (0.1, [(0.1, ("latency",))])]
)
def test_the_most_distant_host_is_recorded_before_the_tasks(round_trip, expected) -> None:
    scene, recorded = Scene(), []
    scene.round_trips = {**scene.round_trips, "n2": round_trip}
    drill = replace(DRILL, budget={"latency": 0.2, "outage": 5.0, "failover": 0.1})
    scene.run_drill(drill, lambda: recorded.extend(scene.recorder.journal().of(DistanceMeasured)))
    assert [(event.round_trip, event.short_limits) for event in recorded] == expected
