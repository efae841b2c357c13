"""Probes prevent a drill, end it or wait for recovery, around the real steps of a drill."""

import threading
from collections.abc import Callable, Iterator
from itertools import chain, repeat

import pytest
from msgspec.structs import replace

from raftfleet.drills.live_steps import LiveSteps
from raftfleet.drills.run import run_drill
from raftfleet.errors import InterruptedRun
from raftfleet.features.probes import monitor
from raftfleet.features.probes.attempts import Health
from raftfleet.features.probes.events import ProbeEnded, ProbeTripped
from raftfleet.features.probes.monitor import Monitor, StoppedByProbe
from raftfleet.features.probes.participant import DrillProbes
from raftfleet.features.probes.settings import Probe
from raftfleet.journal import Recorder
from raftfleet.journal.events import DrillEnded, Event
from raftfleet.session.ctrl_c import SignalHandler
from raftfleet.util.clock import SystemClock
from raftfleet.util.reasons import Cause
from raftfleet.workload.participants import Participants
from tests.drills.test_run import DRILL, Scene
lazy from raftfleet.drills.declaration import Declaration

OK, BAD = Health("ok"), Health("failed", "HTTP 503")
PATIENCE = 60.0


class Bench:
    """A fake cluster, and an application whose probe returns the items of ``results``."""

    interrupted = down = False
    in_cluster_task = True

    def __init__(self, patch: pytest.MonkeyPatch) -> None:
        self.results: Iterator[Health] = repeat(OK)
        self.clock = SystemClock()
        self.scene = Scene()
        self.scene.recorder = self.recorder = Recorder(None, self.clock)
        self.halted, self.undone = threading.Event(), threading.Event()
        self.halt = self.halted.set
        self.connect = None
        patch.setattr(monitor, "attempt", lambda *_: next(self.results))
        patch.setattr("raftfleet.drills.live_steps.check_access", lambda *_, **__: None)
        patch.setattr("raftfleet.drills.live_steps.injected", lambda _: ())
        patch.setattr(
            "raftfleet.drills.live_steps.LiveSteps.heal", lambda *_: self.undone.set() or ""
        )

    def host_is_down(self, _: Probe) -> bool:
        return self.down

    def run(self, tasks: Callable[[], None], limit: float, drill: Declaration = DRILL) -> None:
        probe = Probe("shop", "http", limit, interval=0.01, timeout=PATIENCE)
        probes = Participants(
            [DrillProbes(Monitor([probe], self, self.recorder, self.clock), drill)]
        )
        run_drill(LiveSteps(drill, self.scene, join=lambda: probes), tasks)

    def until_halted(self, results: Iterator[Health]) -> Callable[[], None]:
        def tasks() -> None:
            self.results = results
            assert self.halted.wait(PATIENCE)
            raise InterruptedRun("interrupted by a signal")

        return tasks

    def await_attempts(self, wanted: Callable[[list[ProbeEnded]], object]) -> None:
        assert self.recorder.wait_for(
            lambda _: wanted(self.events(ProbeEnded)) or None,
            what="attempts",
            timeout=PATIENCE,
            last_seen=str,
        )

    def events(self, kind: type[Event]) -> list:
        return list(self.recorder.journal().of(kind))

    @property
    def aborted(self) -> str:
        return self.events(DrillEnded)[-1].aborted


@pytest.fixture
def bench(monkeypatch: pytest.MonkeyPatch) -> Bench:
    return Bench(monkeypatch)


def test_a_failing_probe_prevents_the_drill(bench: Bench) -> None:
    bench.results = repeat(BAD)
    bench.run(lambda: pytest.fail("the tasks ran"), PATIENCE)
    assert bench.aborted == "a health probe is failing: shop: HTTP 503"
    assert bench.events(DrillEnded)[-1].causes == (Cause.PROBE_FAILING,)
    assert not bench.halted.is_set()


def test_a_probe_that_recovers_within_its_limit_is_waited_for(bench: Bench) -> None:
    def tasks() -> None:
        bench.results = chain(repeat(BAD, 5), repeat(OK))

    bench.run(tasks, PATIENCE)
    outcomes = [attempt.outcome for attempt in bench.events(ProbeEnded)]
    assert "failed" in outcomes
    assert (outcomes[-1], bench.aborted, bench.halted.is_set()) == ("ok", "", False)


def test_a_probe_beyond_its_limit_ends_the_drill_and_the_run(bench: Bench) -> None:
    with pytest.raises(StoppedByProbe):
        bench.run(bench.until_halted(repeat(BAD)), 0.3)
    (trip,) = bench.events(ProbeTripped)
    assert trip.t - trip.since >= 0.299
    assert bench.undone.is_set()
    assert bench.aborted.endswith("shop failed for more than 0.3 s: HTTP 503")
    assert bench.events(DrillEnded)[-1].causes == (Cause.PROBE_TRIPPED,)


def test_a_request_that_never_returns_ends_the_drill(bench: Bench) -> None:
    class Hanging:
        released = threading.Event()

        def __next__(self) -> Health:
            self.released.wait()
            return OK

    try:
        with pytest.raises(StoppedByProbe, match="no response within"):
            bench.run(bench.until_halted(Hanging()), 0.3)
    finally:
        Hanging.released.set()


def test_faults_are_undone_while_a_task_cannot_be_interrupted(bench: Bench) -> None:
    def shell_task() -> None:
        bench.in_cluster_task, bench.results = False, repeat(BAD)
        assert bench.undone.wait(PATIENCE)

    with pytest.raises(StoppedByProbe):
        bench.run(shell_task, 0.3, replace(DRILL, leaves="down"))


def test_a_probe_that_fails_after_the_undo_lets_the_drill_finish(bench: Bench) -> None:
    bench.scene.observe_for = lambda *_, **__: setattr(bench, "results", repeat(BAD))
    with pytest.raises(StoppedByProbe):
        bench.run(lambda: None, 0.3)
    assert bench.aborted == ""
    assert [trip.unknown for trip in bench.events(ProbeTripped)] == [False]


def test_a_probe_that_cannot_run_ends_the_drill_without_blaming_the_application(
    bench: Bench,
) -> None:
    with pytest.raises(StoppedByProbe, match="could not run"):
        bench.run(bench.until_halted(repeat(Health("unknown", "Prometheus: refused"))), 0.3)
    assert [trip.unknown for trip in bench.events(ProbeTripped)] == [True]


@pytest.mark.parametrize("cause", ["taken its host down", "stalled"])
def test_a_lost_host_and_a_stalled_controller_do_not_count(bench: Bench, cause: str) -> None:
    def tasks() -> None:
        if cause == "stalled":
            suspended = iter(range(0, 10**9, 5))
            bench.clock.boottime = lambda: next(suspended)
        else:
            bench.down = True
        bench.results = repeat(BAD)

        def excused_beyond_limit(attempts: list[ProbeEnded]) -> bool:
            excused = [attempt.t for attempt in attempts if cause in attempt.reason]
            return bool(excused) and excused[-1] - excused[0] > 0.45

        bench.await_attempts(excused_beyond_limit)
        bench.results = repeat(OK)

    bench.run(tasks, 0.3)
    assert (bench.events(ProbeTripped), bench.aborted) == ([], "")


def test_after_a_probe_stopped_the_run_the_first_ctrl_c_is_still_a_clean_stop(bench: Bench) -> None:
    signals = SignalHandler(bench.recorder)
    signals._exit_now = lambda _: pytest.fail("exited without cleanup")
    signals.halt()
    assert (signals.stop.is_set(), signals.interrupted) == (True, False)
    signals._received(2, None)
    assert signals.interrupted
