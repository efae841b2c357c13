"""A counted loss fails a drill whatever its size, unless the object can have been in use."""

import pytest
from msgspec.structs import replace

from raftfleet.domain.state.user_data import Usage
from raftfleet.domain.values import Interval
from raftfleet.features.clients.events import WriteCounters, WritesCounted
from raftfleet.features.state import participant
from raftfleet.journal.events import DrillStarted
from raftfleet.journal.history_events import StateRecorded
from raftfleet.judge.report.table_cells import table_cells
from raftfleet.judge.verdict import Severity, Verdict, judge
from raftfleet.testing.journal import with_changes
from tests.domain.state.test_data_changes import NODES, damage, state, table
from tests.features.state.test_deletions import LoggedDrill
from tests.features.state.test_gate import Drill

OTHER = table(name="shop.visits")


@pytest.fixture(autouse=True)
def _no_active_faults(monkeypatch):
    monkeypatch.setattr(participant, "injected", lambda control: control.faults)


def count_writes(drill: Drill, counted: list[str] | None) -> None:
    if counted is not None:
        now, counts = Interval(drill.now, drill.now), dict.fromkeys(counted, 1)
        drill.record(WritesCounted(node="n1", before=now, after=now, counts=counts))
        drill.record(WriteCounters())


def drilled(counted, before, after, fields=frozendict(), **settings) -> Drill:
    """Run a drill in which the readings of shop.orders have these numbers of rows."""
    drill = Drill(**settings)
    count_writes(drill, counted)
    drill.readings = [state(table(rows, **fields), OTHER) for rows in before]
    with drill.gate.observing(list):
        drill.gate.begin()
        drill.readings = [state(table(rows, **fields), OTHER) for rows in after]
        drill.end()
    return drill


@pytest.mark.parametrize(
    ("counted", "before", "after", "fails"),
    [
        pytest.param([], [100], [99], True, id="idle"),
        pytest.param([], [100, 101], [99], True, id="a test write is no use"),
        pytest.param([], [100], [97, 98], False, id="a rare writer appears"),
        pytest.param([], [100], [60, 61], True, id="a rare writer explains little"),
        pytest.param(["shop.visits"], [100], [99], True, id="another object is written"),
        pytest.param(["shop.orders"], [100], [60], False, id="it is written"),
        pytest.param(["shop.orders"], [100], [40], True, id="it is written and loses half"),
        pytest.param([""], [100], [91], False, id="any object can be written"),
        pytest.param([""], [100], [90], True, id="it was not seen in use"),
        pytest.param([""], [100, 101], [60], False, id="it grew before"),
        pytest.param([""], [100], [60, 61], False, id="it grows afterwards"),
        pytest.param([""], [100], [80, 60], True, id="the damage is no use"),
        pytest.param(None, [100], [91], False, id="few items without counters"),
        pytest.param(None, [100], [90], True, id="many items without counters"),
    ],
)
def test_a_decrease_fails_or_is_stated(counted, before, after, fails) -> None:
    drill = drilled(counted, before, after)
    assert drill.violated == ({"user-data-survives"} if fails else set())
    beginning = "YES, user data" if fails else "user data has decreased"
    assert f"{beginning}: the table shop.orders had 100 rows, and now has {after[-1]}".lower() in (
        drill.rows["lost"].lower()
    )
    assert "state" not in drill.rows
    assert table_cells(drill.summary.whole)["lost"] != "none"


def test_estimates_and_declared_losses_are_stated() -> None:
    estimated = drilled([], [100], [60], {"epoch": "a"})
    declared = drilled([], [100], [60], expected_losses=("orders",))
    for drill in (estimated, declared):
        assert drill.judgement.verdict is Verdict.PASS
        assert "has decreased" in drill.rows["lost"]


def test_a_run_of_an_earlier_release_keeps_its_thresholds() -> None:
    journal = with_changes(
        drilled([], [100], [60]).story.journal(),
        lambda event: replace(event, usage=None) if isinstance(event, StateRecorded) else event,
    )
    assert judge(journal).verdict is Verdict.PASS
    assert "decreased" in {loss.kind for loss in judge(journal).summary.whole.losses}


def test_max_data_loss_is_not_met_beside_a_lost_object() -> None:
    limit = {"budget": {"data_loss": 0}, "stated": {"data_loss": "the option"}}
    journal = with_changes(
        drilled([], [100], [99]).story.journal(),
        lambda event: replace(event, **limit) if isinstance(event, DrillStarted) else event,
    )
    (result,) = judge(journal).drills[0].limits
    assert result.is_undecided


@pytest.mark.parametrize(
    ("before", "after"),
    [
        pytest.param([table(durable=None)], [table(3, durable=None)], id="expiry or consumers"),
        pytest.param([table(durable=40)], [table(40)], id="some items expire"),
        pytest.param([table(name="tmp_rows")], [table(60, name="tmp_rows")], id="temporary"),
        pytest.param(
            [table(10, "/a"), table(3, "/a/b", parent="/a", temporary=True)],
            [table(6, "/a")],
            id="a temporary child is an item of its parent",
        ),
    ],
)
def test_an_idle_cluster_can_shrink_by_itself(before, after) -> None:
    texts = damage(state(*before), state(*after), usage=Usage(is_complete=True))
    assert [text for text in texts if text.startswith("lost")] == []


@pytest.mark.parametrize(
    ("on_leader", "on_others", "verdict"),
    [(85, 85, Verdict.PASS), (85, 100, Verdict.FAIL), (20, 85, Verdict.FAIL)],
)
def test_a_small_deletion_is_attributed_to_a_client(on_leader, on_others, verdict) -> None:
    drill = LoggedDrill().fault("n3")
    drill.tables = {node: [table(on_leader if node == "n3" else on_others)] for node in NODES}
    assert drill.end() is verdict
    if verdict is Verdict.PASS:
        assert "deleted by a client" in drill.finding(Severity.WARNING).message
