"""The gate waits for a node to return, stops the drill at damage, and decides the verdict."""

from contextlib import ExitStack, nullcontext
from types import SimpleNamespace

import pytest

from raftfleet.cluster.recovery.deadline import Recovery
from raftfleet.domain.audit import AuditFinding
from raftfleet.domain.claims import unknowns
from raftfleet.domain.state.user_data import DataObject, DataState
from raftfleet.drills.declaration import Declaration
from raftfleet.errors import TaskError, UnfinishedRecovery
from raftfleet.features.state import participant
from raftfleet.features.state.domain import new_findings
from raftfleet.features.state.settings import StateSettings
from raftfleet.journal import fold
from raftfleet.journal.events import ClusterGeneration
from raftfleet.journal.history_events import StateRecorded
from raftfleet.journal.progress import Progress
from raftfleet.judge.report.table_cells import table_cells
from raftfleet.judge.report.unknown_claims import describe_unknowns
from raftfleet.judge.report.verdict_lines import result_rows
from raftfleet.judge.verdict import Severity, Verdict, judge
from raftfleet.testing.journal import Story
from tests.audit.replicas import entry, readings_of
from tests.domain.state.test_data_changes import DENIED, NODES, state, table

HEALTHY = state(table())
UNHEALTHY = state(table(), n1=("the table could not be loaded", []))


class Drill:
    """Stands for the gate's control, recorder, reader and stop event. The last reading repeats."""

    def __init__(self, **settings):
        self.story = Story().running().drill("terms-monotonic")
        self.readings, self.faults, self.record = [HEALTHY], frozenset(), self.story.record
        self.replica_data = [entry(9)] * 3
        self.recorder = self.waits = self.writes = self
        self.rejecting = {}
        self.view, self.copying = SimpleNamespace(up=NODES), lambda _: []
        self.cluster = SimpleNamespace(
            names=NODES,
            awaited_nodes=SimpleNamespace(given_up={}),
            recovery=Recovery(self.story.recorder, self.story.clock, limit=100),
            progress=SimpleNamespace(probe=lambda _: self.copying),
        )
        self.other_clusters = self.triggers = SimpleNamespace(has_faults=False, armed=())
        self.unsubscribe = self.raise_if_interrupted = self.is_set = lambda *_: None
        self.gate = participant.StateGate(
            self, Declaration("", ()), self, StateSettings(timeout=5, **settings), self
        )

    now = property(lambda self: self.story.now)
    cluster_state = property(lambda self: fold(self.story.journal(ended=False).events))

    def await_serving(self, *_):
        return self.rejecting

    def defines(self, _):
        return False

    def journal(self):
        return self.story.journal(ended=False)

    def replicas(self):
        return readings_of(*self.replica_data)

    def data(self, **_):
        return self.readings.pop(0) if self.readings[1:] else self.readings[0]

    def subscribe(self, listener):
        self.notify = listener

    def configuration(self, **_):
        return StateRecorded(state={})

    def waiting(self, *_):
        return nullcontext(SimpleNamespace())

    def wait(self, seconds):
        self.story.let(seconds)

    def end(self):
        aborted = self.gate.after_tasks()
        if not aborted:
            self.gate.await_recovery()
        self.gate.conclude(verify=not aborted)
        journal = self.story.let(1).end(aborted=aborted).journal()
        self.judgement = judge(journal)
        self.summary = self.judgement.summary
        self.rows = {row.about: row.text for row in result_rows(self.summary)}
        self.violated = {f.check for f in self.judgement.drills[0].of(Severity.VIOLATION)}
        return self.judgement.verdict


@pytest.fixture
def drill(monkeypatch):
    """A drill whose first step has disrupted n1."""
    monkeypatch.setattr(participant, "injected", lambda control: control.faults)
    made = Drill()
    with ExitStack() as stack:
        stack.enter_context(made.gate.observing(list))
        made.gate.begin()
        made.gate.before_fault(["n1"])
        yield made


@pytest.mark.parametrize(
    ("data", "is_needed"),
    [
        (DataState(objects=(DataObject("key space", "k", count=0, unit="keys"),)), False),
        (DataState(objects=(DataObject("key space", "k", count=1, unit="keys"),)), True),
        (DataState(objects=(DataObject("table", "t", count=0, unit="rows"),)), True),
        (DataState(unlisted={"n1": DENIED}), True),
    ],
)
def test_only_an_empty_cluster_needs_no_time_before_the_first_fault(drill, data, is_needed) -> None:
    drill.readings, traffic = [data], SimpleNamespace()
    with drill.gate.observing(list):
        drill.gate.prepare(traffic)
    assert traffic.has_user_data is is_needed


def test_the_next_step_waits_until_the_node_is_healthy(drill) -> None:
    drill.readings = [*[UNHEALTHY] * 6, HEALTHY]
    drill.gate.before_fault(["n2"])
    assert drill.readings == [HEALTHY]
    assert drill.end() is Verdict.PASS
    assert not drill.judgement.features.halted


def test_the_timeout_starts_again_while_the_cluster_improves(drill) -> None:
    drill.readings = [*[UNHEALTHY] * 8, *[state(table(), n1=("", []))] * 8, HEALTHY]
    drill.gate.before_fault(["n2"])
    assert drill.end() is Verdict.PASS


def test_the_timeout_starts_again_while_a_node_copies_data(drill) -> None:
    drill.readings = [*[UNHEALTHY] * 60, HEALTHY]
    drill.copying = lambda waited: [Progress("n1", "state transfer", int(waited))]
    drill.gate.before_fault(["n2"])
    assert drill.end() is Verdict.PASS


def test_a_copy_that_outlasts_the_recovery_limit_ends_the_tasks(drill) -> None:
    drill.readings = [UNHEALTHY]
    drill.copying = lambda waited: [Progress("n1", "state transfer", int(waited))]
    with drill.cluster.recovery.ending_tasks(), pytest.raises(UnfinishedRecovery):
        drill.gate.before_fault(["n2"])
    assert not drill.gate.obstacle


def test_a_damaged_node_stops_the_drill_and_leads_the_verdict(drill) -> None:
    drill.readings = [UNHEALTHY]
    for node in ("n2", "n3"):  # also if the playbook ignores the first error
        with pytest.raises(TaskError, match="n1 fails its health check"):
            drill.gate.before_fault([node])
    assert (drill.end(), drill.violated) == (Verdict.FAIL, {"cluster-restored"})
    assert [*drill.rows][:2] == ["degraded", "way back"]
    assert "the table could not be loaded" in drill.rows["degraded"]
    assert drill.judgement.features.halted


@pytest.mark.parametrize(
    ("reading", "verdict"),
    [(UNHEALTHY, Verdict.FAIL), (state(table(), n1=(DENIED, DENIED)), Verdict.INCONCLUSIVE)],
)
def test_a_stopped_drill_does_not_pass_after_a_late_recovery(drill, reading, verdict) -> None:
    drill.readings = [reading]
    with pytest.raises(TaskError):
        drill.gate.before_fault(["n2"])
    drill.readings = [HEALTHY]
    assert drill.end() is verdict
    assert "degraded" not in drill.rows


def test_the_gate_applies_when_an_overlap_ends(drill) -> None:
    drill.readings = [UNHEALTHY]
    drill.gate.before_fault(["n1"])
    drill.faults = frozenset({("stop", "n1")})
    drill.gate.before_fault(["n2"])
    drill.faults = frozenset()
    drill.gate.set_overlap(active=True)
    drill.gate.before_fault(["n3"])
    drill.gate.set_overlap(active=False)
    with pytest.raises(TaskError):
        drill.gate.before_fault(["n1"])


def test_lost_data_after_the_last_step_fails_and_prevents_further_drills(drill) -> None:
    drill.readings = [state()]
    assert (drill.end(), drill.violated) == (Verdict.FAIL, {"user-data-survives"})
    assert next(iter(drill.rows.values())).startswith("YES, user data: the table shop.orders")
    assert table_cells(drill.summary.whole)["lost"] == "user data"
    with drill.gate.observing(list) as obstacle:
        assert "shop.orders is gone" in obstacle


def test_a_wipe_of_every_node_is_no_loss(drill) -> None:
    drill.notify(ClusterGeneration(generation=1))
    drill.readings = [state()]
    drill.gate.before_fault(["n2"])
    assert drill.end() is Verdict.PASS
    assert "the drill wiped every node" in describe_unknowns(unknowns(drill.summary.whole.claims))


def test_a_node_that_is_left_down_fails_a_drill_without_other_checks(drill) -> None:
    drill.story.stop("n3")
    assert (drill.end(), drill.violated) == (Verdict.FAIL, {"cluster-restored"})
    assert next(iter(drill.rows.items())) == ("left down", "n3 is not running")


@pytest.mark.parametrize(
    ("before", "after", "compares", "unknown"),
    [
        (HEALTHY, HEALTHY, True, ""),
        (state(table(epoch="a")), state(table(epoch="b")), True, "row counts of 1 table (the stat"),
        (state(), state(), True, "your objects (the cluster had none)"),
        (*[state({"kind": "mount", "name": "kv"})] * 2, True, "item counts (none were reported)"),
        (DataState(), DataState(), True, "cluster state (no health checks or objects"),
        (DataState(), DataState(), False, "cluster state (`raft_compare_state` is false)"),
    ],
)
def test_the_state_is_as_before_only_if_all_of_it_was_compared(
    monkeypatch, before, after, compares, unknown
) -> None:
    monkeypatch.setattr(participant, "injected", lambda control: control.faults)
    drill = Drill(compares=compares)
    drill.readings = [before]
    with drill.gate.observing(list):
        drill.gate.begin()
        drill.readings = [after]
        assert drill.end() is Verdict.PASS
    assert unknown in describe_unknowns(unknowns(drill.summary.whole.claims))
    is_actionable = not compares  # only the details list the other claims
    assert ("not compared" in drill.rows.get("unknown", "")) == is_actionable
    assert ("as before" in drill.rows.get("state", "")) == (not unknown)


def audited(nodes="1", items=(), *, critical=True, absent=()):
    texts = dict.fromkeys(("rule", "kind", "consequence", "fix"), "x")
    finding = AuditFinding(**texts, critical=critical, nodes=(*nodes,), items=items, evidence=())
    return StateRecorded(state={}, findings=(finding,), absent=absent)


@pytest.mark.parametrize(
    ("before", "after", "is_new"),
    [
        (audited(critical=False), audited(), True),
        (audited("1"), audited("12"), True),
        (audited("1"), audited("2"), False),
        (audited("1", absent=("2",)), audited("12"), False),
        (StateRecorded(state={}), audited("1", absent=("1",)), False),
        (audited(items=("job-1",)), audited(items=("job-2",)), False),
        (audited(items=("job-1",)), audited(items=("job-1", "job-2")), True),
    ],
)
def test_a_finding_is_new_if_it_got_worse(before, after, is_new) -> None:
    assert any(new_findings(before, after)) is is_new


@pytest.mark.parametrize("has_next_step", [True, False])
def test_diverged_replicas_fail_the_drill_and_prevent_further_faults(drill, has_next_step) -> None:
    drill.replica_data = [entry(8), entry(9), entry(9)]
    if has_next_step:
        with pytest.raises(TaskError, match="n1 has 8 keys in orders, but n2 and n3 have 9"):
            drill.gate.before_fault(["n2"])
    assert (drill.end(), drill.violated) == (Verdict.FAIL, {"replicas-agree"})
    assert drill.judgement.features.halted
    assert "n1 has 8 keys" in drill.gate.obstacle


def test_replicas_without_a_common_position_are_reported_as_not_compared(drill) -> None:
    drill.replica_data = [entry(count, count) for count in (7, 8, 9)]
    drill.gate.before_fault(["n2"])
    assert drill.end() is Verdict.PASS
    assert "not compared: replicas (no two nodes were seen at one position" in drill.rows["unknown"]


@pytest.mark.parametrize("has_further_step", [False, True])
def test_a_healthy_node_that_rejects_writes_fails_the_drill(drill, has_further_step) -> None:
    drill.rejecting = {"n1": "request is too large"}
    if has_further_step:
        with pytest.raises(TaskError, match="n1 no longer accepts writes"):
            drill.gate.before_fault(["n2"])
    assert (drill.end(), drill.violated) == (Verdict.FAIL, {"cluster-restored"})
    assert "request is too large" in drill.judgement.features.halted
    assert drill.gate.obstacle
