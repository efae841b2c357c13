"""Slow and hung nodes in each kind of wait, the gate between faults and the screen, on a fake clock."""

import io
import threading
from types import SimpleNamespace

import pytest

from raftfleet.cluster import Control
from raftfleet.cluster.process import start
from raftfleet.cluster.process.returning_node import ReturningNode
from raftfleet.cluster.recovery.deadline import HINT_LIMIT
from raftfleet.commands.serve.watch import ClusterMonitor
from raftfleet.domain.values import Incarnation, Interval, NodeReturn, Votes
from raftfleet.drills import recovery_gate
from raftfleet.errors import ExitCode, NodeError, TaskError, UnfinishedRecovery
from raftfleet.journal import events as ev
from raftfleet.journal.progress import Progress
from raftfleet.judge.report import Terminal
from raftfleet.judge.report.drill_console import DrillConsole
from raftfleet.judge.verdict import Verdict, judge
from raftfleet.testing.journal import Story
from raftfleet.util.reasons import Cause, Reason
from tests.cluster.test_waits import Scene
from tests.judge.report.test_screens import InteractiveTerminal

TIMEOUT, LIMIT, RATE = 60.0, 900.0, 1000
"""The default timeout is the whole wait of release 1.4.0. The leader writes RATE entries a second."""


class BusyCluster(Scene):
    """The leader n1 and n2 advance steadily. ``n3`` returns that node's position at a time."""

    def __init__(self, n3, max_lag=None):
        super().__init__()
        described = Story().running().journal(ended=False).of(ev.ClusterDescribed)[0]
        fields = {name: getattr(described, name) for name in described.__struct_fields__}
        fields |= {"groups": ("main",), "votes": Votes(max_lag=max_lag), "t": 0.0}
        self.recorder.record(ev.ClusterDescribed(**fields))
        self.recovery.limit, self._origin, self.n3 = LIMIT, self.clock.monotonic() + 6, n3
        self._tick()
        self.waits.sleep_for(6, "the lag to be older than the allowance for recent entries")

    @property
    def seconds(self):
        return self.clock.monotonic() - self._origin

    def _tick(self):
        leader = 100 * RATE + int(RATE * self.seconds)
        applied = {
            "n1": leader,
            "n2": leader,
            "n3": min(leader, int(self.n3(max(0, self.seconds)))),
        }
        self.say("n1", 1, applied=applied)
        self.after(0.5, self._tick)


def hung(_):
    return 10


def slow(seconds):
    """Gain 400 entries a second on the leader, which takes 250 s."""
    return 10 + 1400 * seconds


def falling_behind(seconds):
    return 10 + 500 * seconds


def await_start(cluster, monkeypatch, launch=lambda **_: True):
    """Wait with the real `Starter` for n3, which is ready once it has caught up."""

    class Readiness(SimpleNamespace):
        def __init__(self, process, *_):
            super().__init__(process=process, unmet="not listening", other_ports=(), explain=str)

        def look(self):
            self.unmet = "" if has_caught_up(cluster) else self.unmet
            return not self.unmet

    monkeypatch.setattr(start, "Readiness", Readiness)
    cluster.system.answers_alone, cluster.system.ports = True, lambda _: ()
    steps = SimpleNamespace(request=str, untried=lambda _: False)
    starter = start.Starter(
        cluster.system, cluster.recorder, cluster.clock, list, steps, cluster.awaited_nodes
    )
    shell = SimpleNamespace(node=SimpleNamespace(variables={}))
    process = SimpleNamespace(name="n3", start=launch, shell=shell)
    try:
        starter.start(process, lambda: deadline_of(cluster), None)
    except NodeError as error:
        return error.message
    return cluster.recovery.unfinished


def await_preparation(cluster, monkeypatch):
    """Wait for an `ExecStartPre=` command that ends once n3 has caught up."""

    def launch(advances, **_):
        while not has_caught_up(cluster):
            if not advances() and cluster.seconds >= TIMEOUT:
                raise NodeError("n3 was not started")
            cluster.waits.sleep_for(5, "the next slice")
        return True

    return await_start(cluster, monkeypatch, launch)


def await_return(cluster, _):
    node = object.__new__(ReturningNode)
    node.cluster, node.cluster_name, node.name, node.ready = cluster, "", "n3", None
    node._is_back = lambda: has_caught_up(cluster)
    node._outcome = lambda _: NodeReturn(node="n3", cause="" if node._is_back() else "not back")
    outcome = node.await_return(deadline_of(cluster), threading.Event(), ())
    assert outcome.observed == (not cluster.recovery.unfinished)
    return outcome.cause


def deadline_of(cluster):
    return cluster.recovery.deadline(TIMEOUT, cluster.progress.probe(lambda _: ["n3"]))


def has_caught_up(cluster):
    views = cluster.recorder.cluster_state.views("main")
    return views["n3"].last_applied == views["n1"].last_applied


WAITS = {
    "start": await_start,
    "return": await_return,
    "agreement": lambda cluster, _: cluster.waits.agreement(),
}
EVERY_WAIT = {
    **WAITS,
    "catch-up": lambda cluster, _: cluster.waits.converged(None, ["n3"]),
    "preparation": await_preparation,
}


@pytest.mark.parametrize("kind", EVERY_WAIT)
def test_a_slow_node_is_awaited_for_as_long_as_it_needs(kind, monkeypatch):
    cluster = BusyCluster(slow)
    assert not EVERY_WAIT[kind](cluster, monkeypatch)
    assert TIMEOUT < cluster.seconds <= 251


@pytest.mark.parametrize("kind", EVERY_WAIT)
@pytest.mark.parametrize(
    "n3",
    [hung, lambda t: slow(min(t, 20)), lambda t: slow(t % 10)],
    ids=["hung", "hangs later", "starts again"],
)
def test_a_planted_hang_fails_within_one_and_a_half_timeouts(kind, n3, monkeypatch):
    cluster = BusyCluster(n3)
    assert EVERY_WAIT[kind](cluster, monkeypatch)
    assert TIMEOUT <= cluster.seconds <= 1.5 * TIMEOUT
    assert not cluster.recovery.unfinished


@pytest.mark.parametrize("kind", WAITS)
def test_the_overall_limit_names_the_work_that_is_still_going_on(kind, monkeypatch):
    cluster = BusyCluster(falling_behind)
    problem = WAITS[kind](cluster, monkeypatch)
    assert "still advancing after 900 s (`raft_recovery_limit`): log replay on n3" in problem
    assert LIMIT <= cluster.seconds <= LIMIT + 2


def test_late_statuses_of_a_healthy_node_do_not_extend_the_wait_for_a_hung_node():
    cluster = BusyCluster(hung)
    say = cluster.say

    def say_with_gaps(*args, **options):
        say(*args, names=("n1", "n3") if cluster.seconds % 10 else ("n1", "n2", "n3"), **options)

    cluster.say = say_with_gaps
    assert cluster.waits.agreement()
    assert cluster.seconds == TIMEOUT


def test_a_timeout_in_a_task_is_fixed_unless_it_follows_progress():
    cluster = BusyCluster(slow)
    assert cluster.waits.agreement(20)
    assert cluster.seconds == 20
    assert not cluster.waits.agreement(20, follow_progress=True)


def test_a_replica_is_not_back_until_the_product_would_promote_it():
    def n3(seconds):  # two seconds behind, which is not yet a disagreement
        return RATE * (100 + seconds - 2 * (seconds < 200))

    for max_lag, seconds in ((None, 3), (RATE, 200)):
        cluster = BusyCluster(n3, max_lag)
        assert cluster.waits.agreement() is None
        assert cluster.seconds == pytest.approx(seconds, abs=3)


def test_serve_skips_its_drills_until_a_lagging_replica_has_caught_up():
    cluster = BusyCluster(slow)
    for seconds, is_lagging in ((200, True), (60, False)):
        cluster.waits.sleep_for(seconds, "the next scheduled run")
        state = cluster.recorder.cluster_state
        watch = SimpleNamespace(cluster_state=state, names=[*state.nodes], _clock=cluster.clock)
        assert ("n3 has applied" in str(ClusterMonitor.health_problem(watch))) == is_lagging


def test_no_drill_begins_while_the_product_would_not_promote_a_replica(monkeypatch):
    """`serve` can start a run then, because the lag is no disagreement yet."""
    cluster = BusyCluster(lambda seconds: RATE * (98 + seconds), max_lag=RATE)
    cluster.recovery.limit = 100
    monkeypatch.setattr("raftfleet.cluster.control.status_errors", lambda *_: {})
    control = SimpleNamespace(
        waits=cluster.waits, nodes=(), stopped=(), cluster=cluster, _awaits_after_start=bool
    )
    control.view = SimpleNamespace(up=("n1", "n2", "n3"), down=(), quorum=2)
    assert "the replay on n3 lags" in Control.await_steady(control, control.view)


def gate_of(cluster, monkeypatch, touched=("n3",)):
    """Return the gate of a drill that has disrupted these nodes, and its control."""
    monkeypatch.setattr(recovery_gate, "injected", lambda control: control.faults)
    others = SimpleNamespace(has_faults=False, armed=())
    control = SimpleNamespace(
        cluster=cluster,
        recorder=cluster.recorder,
        waits=cluster.waits,
        faults=frozenset(),
        other_clusters=others,
        triggers=others,
    )
    gate = recovery_gate.RecoveryGate(control)
    gate.before_fault(touched)
    return gate, control


def test_the_next_fault_waits_for_a_node_whose_wait_has_timed_out(monkeypatch):
    gate, _ = gate_of(cluster := BusyCluster(slow), monkeypatch)
    assert cluster.waits.agreement(5)
    gate.before_fault(["n2"])
    assert cluster.seconds > 230


def test_no_fault_follows_a_node_that_has_stalled(monkeypatch):
    gate, _ = gate_of(BusyCluster(hung), monkeypatch)
    for node in ("n2", "n1"):  # also if the playbook ignores the first error
        with pytest.raises(TaskError, match=r"no further node is touched.*n3 has applied 10"):
            gate.before_fault([node])
    assert not gate.halted()


def test_a_node_is_not_disrupted_again_while_another_replica_has_stalled(monkeypatch):
    gate, _ = gate_of(BusyCluster(hung), monkeypatch, ["n2"])
    with pytest.raises(TaskError, match="n3 has applied 10"):
        gate.before_fault(["n2"])


def test_the_first_fault_waits_for_a_node_that_the_drill_has_started(monkeypatch):
    gate, _ = gate_of(cluster := BusyCluster(hung), monkeypatch, ())
    now = cluster.clock.monotonic() + 0.1
    cluster.recorder.record(
        ev.NodeStarted(node="n3", incarnation=Incarnation(9, 9, 2), at=Interval(now, now))
    )
    with pytest.raises(TaskError, match="n3 has applied 10"):
        gate.before_fault(["n2"])


def test_a_drill_can_restart_the_stalled_node_and_can_combine_faults(monkeypatch):
    gate, control = gate_of(cluster := BusyCluster(hung), monkeypatch)
    gate.before_fault(["n3"])
    control.faults = frozenset({("pause", "n3")})
    gate.before_fault(["n2"])
    control.faults = frozenset()
    gate.set_overlap(active=True)
    gate.before_fault(["n1"])
    assert cluster.seconds == 0


def test_the_overall_limit_ends_the_tasks_and_protects_the_node_itself(monkeypatch):
    gate, _ = gate_of(cluster := BusyCluster(falling_behind), monkeypatch)
    cluster.recorder.record(ev.DrillStarted(drill="d", expects=()))
    with cluster.recovery.ending_tasks():
        with pytest.raises(UnfinishedRecovery) as raised:
            cluster.waits.agreement()
        with pytest.raises(UnfinishedRecovery):
            gate.before_fault(["n3"])
    assert (raised.value.exit_code, raised.value.causes) == (
        ExitCode.INCONCLUSIVE,
        (Cause.RECOVERY_UNFINISHED,),
    )
    cluster.n3 = lambda _: 10**9
    assert cluster.waits.agreement() is None
    assert gate.halted(), "the drill has skipped steps, so a late recovery cannot make it pass"
    cluster.recorder.record(ev.DrillEnded(drill="d"))
    assert cluster.waits.agreement() is None
    assert not cluster.recovery.unfinished


@pytest.mark.parametrize(
    ("unfinished", "verdict"), [(True, Verdict.INCONCLUSIVE), (False, Verdict.FAIL)]
)
def test_only_a_start_that_has_stalled_fails_the_drill(unfinished, verdict):
    story = Story().running().drill("starts", "rejoins", "converges").stop("n3")
    story.spawn("n3")
    with story.recorder.waiting("n3 to be up", 60, starting=("n3",)) as wait:
        story.let(300)
        wait.met, wait.unfinished = False, unfinished
    story.end(aborted=Reason("n3 is not up", *[Cause.RECOVERY_UNFINISHED] * unfinished))
    (drill,) = judge(story.journal()).drills
    assert drill.verdict is verdict
    assert (HINT_LIMIT in {finding.hint for finding in drill.findings}) == unfinished


@pytest.mark.parametrize("terminal_type", [InteractiveTerminal, Terminal])
def test_the_screen_shows_the_activity_its_progress_and_an_estimate(terminal_type):
    cluster, terminal = Scene(), terminal_type(paper := io.StringIO())
    started = ev.RunStarted(run="r", argv=(), versions={}, seed=1, t=cluster.clock.monotonic())
    cluster.recorder.subscribe(DrillConsole(terminal, started))

    def probe(waited):
        return [Progress("n3", "state transfer", int(waited * 10**7), 10**9)]

    deadline = cluster.recovery.deadline(TIMEOUT, probe)
    with cluster.recorder.waiting("n3 to catch up", TIMEOUT):
        for _ in range(100):
            assert not deadline.passed
            cluster.clock.advance(1)
    lines = [line for line in paper.getvalue().splitlines() if "state transfer" in line]
    assert len(lines) == 4
    assert lines[1].endswith("state transfer on n3, 360 MB of 1 GB, about 64 s left")
    if terminal_type is InteractiveTerminal:
        assert "state transfer on n3, 500 MB of 1 GB, about 50 s left" in terminal.displayed
