"""Raft groups that come and go, with replicas on some nodes, cause no false alarm and hide no failure."""

from pathlib import Path

import pytest

from raftfleet.cluster.membership.quorum_guard import is_too_soon, may_stop
from raftfleet.cluster.waits import failover, silent_nodes
from raftfleet.domain.cluster.agreement import disagreement
from raftfleet.journal import read_journal
from raftfleet.journal.events import NodeSignalled, StatusSeen
from raftfleet.judge.verdict import Outcome, Severity, Verdict, judge
from tests.judge.checks.broker_story import CHECKS, NODES, BrokerStory, crash
lazy from raftfleet.judge.verdict.result import DrillJudgement

both = pytest.mark.parametrize("assigned", [False, True], ids=["majority", "in-sync"])


def started(*, assigned: bool = False) -> BrokerStory:
    """Return a drill that has created ten queues with three replicas each."""
    return BrokerStory(assigned=assigned).drill(*CHECKS).create_many(10).let(6)


def problems(drill: DrillJudgement) -> list[str]:
    return [f"{f.check}: {f.message}" for f in drill.findings if f.severity is not Severity.NOTE]


@both
def test_the_queues_of_a_crashed_node_fail_over(assigned: bool) -> None:
    drill = crash(started(assigned=assigned)).judged()
    assert problems(drill) == []
    outcomes = {(f.group, f.outcome, f.elections, f.dynamic) for f in drill.failovers}
    assert outcomes == {(name, Outcome.ELECTED, 1, True) for name in ("queue-1", "queue-6")}
    assert drill.rejoins[0].caught_up


@both
def test_a_queue_that_stays_without_a_leader_fails_the_drill(assigned: bool) -> None:
    drill = crash(started(assigned=assigned), but=["queue-6"]).judged()
    violations = drill.of(Severity.VIOLATION)
    assert {"leader-moves", "converges"} <= {finding.check for finding in violations}
    assert all("queue-6" in finding.message for finding in violations)


def test_a_failed_failover_counts_even_if_the_queue_is_deleted_later() -> None:
    story = crash(started(), but=["queue-6"])
    story.queues.clear()
    drill = story.poll().judged()
    assert [f.group for f in drill.failovers if f.outcome is Outcome.CENSORED] == ["queue-6"]
    assert drill.verdict is Verdict.FAIL


@both
def test_queues_can_be_deleted_and_created_again(assigned: bool) -> None:
    story = crash(started(assigned=assigned))
    story.queues.clear()
    assert story.poll().state.groups == ("controller",)
    story.create("queue-1", ["n4", "n3", "n2"]).poll()
    assert problems(story.judged()) == []


def test_a_partition_can_be_created_on_a_node_that_is_being_killed(monkeypatch) -> None:
    story = started(assigned=True)
    record = story.record

    def create_before_the_exit(event):
        if isinstance(event, NodeSignalled):
            story.create("late", ["n2", "n3", "n4"]).poll()
        return record(event)

    monkeypatch.setattr(story, "record", create_before_the_exit)
    assert problems(crash(story).judged()) == []
    assert story.queues["late"].leader == "n3"


def test_a_queue_can_be_deleted_just_before_its_leader_crashes() -> None:
    story = started()
    del story.queues["queue-6"]
    crash(story.poll(["n3", "n4"]))
    assert "queue-6" not in story.state.groups
    assert problems(story.judged()) == []


@pytest.mark.parametrize("order", [("n3", "n4"), ("n4", "n3")])
def test_a_queue_can_be_deleted_while_a_replica_is_down_and_another_misses_a_poll(order) -> None:
    story = started().kill("n2").replace_leader("n2").let(6).miss("n4")
    del story.queues["queue-6"]
    for node in order:
        story.poll([node])
    assert "queue-6" not in story.state.groups
    assert problems(story.restart("n2").judged()) == []


@both
def test_a_queue_can_be_deleted_while_every_node_misses_a_poll(assigned: bool) -> None:
    story = crash(started(assigned=assigned))
    for node in NODES:
        story.miss(node)
    del story.queues["queue-6"]
    assert problems(story.poll().judged()) == []


def test_a_queue_that_each_replica_loses_in_an_unseen_restart_was_not_deleted() -> None:
    story = started()
    del story.queues["queue-6"]
    for node in NODES:
        story.miss(node).poll([node])
    assert "queue-6 has no leader" in str(problems(story.judged()))


def test_a_queue_that_is_lost_after_it_moved_to_another_node_was_not_deleted() -> None:
    story = started().create("moved", ["n1", "n2"]).poll().let(6)
    story.change("moved", voters=(("n2",),), leader="n2", term=2).poll().let(6).miss("n2")
    del story.queues["moved"]
    assert "moved has no leader" in str(problems(story.poll().judged()))


def test_a_drill_can_end_while_queues_are_created_and_deleted() -> None:
    story = crash(started()).let(20)
    story.queues.clear()
    story.create("new", ["n1", "n2", "n3"], leader=None).poll(["n1"])
    assert disagreement(story.state) is None
    assert problems(judge(story.end().journal()).drills[-1]) == []


@both
@pytest.mark.parametrize("returns", [True, False])
def test_a_queue_with_one_replica_has_to_return_with_its_node(
    assigned: bool, returns: bool
) -> None:
    story = started(assigned=assigned).create("single", ["n2"]).poll().let(6)
    assert may_stop(story.state, "n2") is None
    led = story.state.leads("n2")
    story.kill("n2").replace_leader("n2")
    assert failover(story.state, "n2", led).pending_reason is None
    assert disagreement(story.state) is None
    story.change("single", leader="n2", term=5)
    if not returns:
        del story.queues["single"]
    drill = story.restart("n2").resync().judged()
    assert drill.verdict is (Verdict.PASS if returns else Verdict.FAIL)
    assert any("single: no failover was possible" in text for text in problems(drill))
    assert all("single" in text for text in problems(drill))


def test_a_stale_view_is_no_split_brain() -> None:
    story = started(assigned=True).create("pair", ["n2", "n3"]).poll().let(6)
    story.fault("partition", "n2")
    story.stale = {"n2"}
    story.replace_leader("n2")
    assert story.state.leaders()["pair"] == "n3"
    story.stale = set()
    story.undo("partition", "n2").poll().resync()
    assert [text for text in problems(story.judged()) if "no rejoin" not in text] == []


def test_two_leaders_of_a_queue_in_one_term_are_a_violation() -> None:
    story = crash(started()).change("queue-0", leader="n3").poll(["n3"])
    assert any("queue-0: n1 and n3 were both leader" in text for text in problems(story.judged()))


@pytest.mark.parametrize(("leader", "expected"), [("n2", 0), ("n4", 1)])
def test_only_the_preferred_replica_can_take_over_without_a_fault(
    leader: str, expected: int
) -> None:
    story = crash(started(assigned=True)).let(30).change("queue-1", leader=leader, term=9).poll()
    assert len(problems(story.judged())) == expected


def test_a_replica_that_stays_out_of_sync_has_not_rejoined() -> None:
    drill = started(assigned=True).kill("n2").replace_leader("n2").restart("n2").judged()
    assert {finding.check for finding in drill.of(Severity.VIOLATION)} == {"rejoins", "converges"}


def test_a_queue_can_move_to_other_nodes_but_must_not_lose_a_replica() -> None:
    story = crash(started()).change("queue-0", voters=(("n1", "n2", "n5"),))
    (problem,) = problems(story.change("queue-5", voters=(("n1", "n2"),)).poll().judged())
    assert (
        problem
        == "membership-unchanged: Raft group queue-5: the replicas are [n1 n2], but were [n1 n2 n3]"
    )


def test_the_quorum_guard_counts_the_replicas_of_each_queue() -> None:
    story = started()
    assert silent_nodes(story.state) == []
    assert may_stop(story.state, "n1") is None
    assert "`queue-0` would keep 1 of its 3 replicas (n3)" in str(may_stop(story.state, "n1", "n2"))
    assert not is_too_soon(story.state, ["n1", "n2"])


def test_the_quorum_guard_counts_in_sync_replicas() -> None:
    story = started(assigned=True)
    assert may_stop(story.state, "n1", "n2") is None
    story.change("queue-0", in_sync=("n1", "n2"), min_in_sync=2).poll()
    assert may_stop(story.state, "n3") is None
    assert "a write needs 2" in str(may_stop(story.state, "n2"))
    assert is_too_soon(story.state, ["n2"])


def test_the_quorum_guard_assumes_the_worst_if_the_minimum_is_unknown() -> None:
    story = started(assigned=True)
    story.change("queue-0", min_in_sync=None, min_in_sync_unknown="denied").poll()
    assert may_stop(story.state, "n1") is None
    assert "a write could need 2 (denied)" in str(may_stop(story.state, "n1", "n2"))


@pytest.mark.parametrize(("busy", "most"), [(False, 0), (True, 5 * 60)])
def test_many_queues_are_recorded_at_most_once_a_second(busy: bool, most: int) -> None:
    story = BrokerStory().create_many(100).let(1)
    since = story.now
    for index in range(25):
        for name in story.queues if busy else ():
            story.change(name, last_applied=index + 1)
        story.let(0.18).poll(["n1"]).recorder.flush()
    events = [event for event in story.journal().of(StatusSeen) if event.t > since]
    recorded = sum(group != "controller" for event in events for group in event.groups)
    assert most / 2 <= recorded <= most


def test_an_earlier_gap_does_not_explain_the_election_of_a_starting_node() -> None:
    """The old leader missed polls 25 s earlier, just before the new leader's last response."""
    path = Path(__file__).with_name("journals") / "rabbitmq-elected-while-starting.jsonl.gz"
    (problem,) = problems(judge(read_journal(path)).drills[0])
    assert problem.startswith("leader-undisturbed: Raft group invoices")
