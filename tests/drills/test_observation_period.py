"""The observation period is shortened only after plain restarts, and counts from the last action."""

from typing import Any

import pytest
from msgspec.structs import replace

from raftfleet.domain.values import Incarnation, Interval
from raftfleet.drills.declaration import Declaration
from raftfleet.drills.observation_period import Actions, ObservationPeriod
from raftfleet.journal import events as ev
from raftfleet.workload.participants import Participant, Participants
from raftfleet.workload.rates import Rates

from .test_run import Scene

DRILL = Declaration(id="d", expects=(), standard=True)
NOW = 100.0


def task(module: str, ended: float, status: str = "changed") -> list[ev.Event]:
    number = int(ended)
    return [
        ev.TaskStarted(task=number, name="", module=module),
        ev.TaskResult(t=ended, task=number, host="n1", status=status, seconds=1),
    ]


def undone(t: float) -> ev.FaultUndone:
    return ev.FaultUndone(t=t, fault="f", at=Interval(t, t))


READY = ev.NodeReady(t=20, node="n1", incarnation=Incarnation(1, 1, 1), listening=(), seen_by=())
RESTART = [*task("raft_kill", 10), *task("raft_wait", 15), READY, *task("raft_wait", 30)]


def period(
    events: list[ev.Event], drill: Declaration = DRILL, *, has_outside_timers: bool = False
) -> ObservationPeriod:
    actions = Actions()
    for event in events:
        actions.note(event)
    return actions.period(drill, NOW, has_outside_timers=has_outside_timers)


@pytest.mark.parametrize(
    ("events", "since", "ends_early"),
    [
        (RESTART, 20, True),
        ([*RESTART, *task("raft_partition", 40, "skipped")], 20, True),
        ([*task("raft_partition", 5), undone(8), *task("raft_wait", 30)], 8, False),
        ([undone(8), *RESTART], 20, False),
        ([*task("raft_wipe", 12), *RESTART], 20, False),
        ([*RESTART, *task("ansible.builtin.shell", 40, "ok")], 40, False),
        (task("raft_wait", 30), NOW, False),
    ],
    ids=["restart", "skipped", "partition", "both", "wipe", "shell", "no fault"],
)
def test_only_plain_restarts_shorten_the_period(events, since: float, *, ends_early: bool) -> None:
    assert period(events) == ObservationPeriod(since, ends_early)


@pytest.mark.parametrize(
    "settings",
    [
        {"expects": ("no-busy-loop",)},
        {"forbids": ("returns-to-normal",)},
        {"budget": {"latency": 0.1}},
        {"rates": Rates(total=500)},
    ],
)
def test_a_drill_that_measures_the_recovered_cluster_keeps_its_period(settings) -> None:
    assert period(RESTART, replace(DRILL, **settings)) == ObservationPeriod(20)


def test_a_node_that_has_caught_up_also_has_to_serve_reads() -> None:
    actions = Actions()
    actions.note(ev.ReadEnded(via="n1", sent=1, reason="503 no responders"))
    actions.note(ev.ReadEnded(via="n2", sent=2))
    assert not actions.all_serve_reads()
    actions.note(ev.ReadEnded(via="n1", sent=3))
    assert actions.all_serve_reads()


def test_an_explicit_period_begins_after_the_tasks() -> None:
    assert period(RESTART, replace(DRILL, watch=3)) == ObservationPeriod(NOW)


def test_proxies_and_applications_get_the_whole_period_after_the_recovery() -> None:
    class Application(Participant):
        has_own_timers = True

    assert not Participants([Participant()]).has_own_timers
    assert Participants([Participant(), Participants([Application()])]).has_own_timers
    assert period(RESTART, has_outside_timers=True) == ObservationPeriod(NOW)


@pytest.mark.parametrize("agree", [True, False])
def test_the_data_is_verified_during_a_shortened_period(*, agree: bool) -> None:
    scene: Any = Scene()
    scene.now = READY.t + 1
    scene.observe_for = lambda seconds, **_: scene.did.append(f"write for {seconds:g}") or agree
    scene.waits = scene
    scene.sleep_for = lambda seconds, _: scene.did.append(f"wait for {seconds:g}")
    scene.run_drill(Declaration(id="d", expects=("starts",)), lambda: scene.recorder.record(READY))
    steps = scene.did[scene.did.index("write for 7") + 1 : scene.did.index("collect")]
    assert steps == ["write no more", "read back", *["wait for 0.75"] * agree]
    assert [e.seconds for e in scene.recorder.journal().of(ev.PeriodShortened)] == [1.75] * agree
