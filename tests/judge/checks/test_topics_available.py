"""The check `topics-available`, on synthetic journals of a message broker."""

from typing import Any

import pytest

from raftfleet.cluster.selection import RaftView
from raftfleet.commands.validate.record import Attempt
from raftfleet.commands.validate.result import attempt_result
from raftfleet.domain.claims import unknowns
from raftfleet.features.topics.events import DataLeaderSelected, TopicsListed, TopicsMoved
from raftfleet.features.topics.result import Topics
from raftfleet.features.topics.tasks import data_leader
from raftfleet.judge.report.verdict_lines import result_rows
from raftfleet.judge.verdict import DrillJudgement, Finding, Severity, judge

from .broker_story import ELECTION, BrokerStory, crash


def limit(seconds: float) -> dict[str, Any]:
    return {"budget": {"outage": seconds}, "stated": {"outage": f"max_outage {seconds}"}}


def findings(drill: DrillJudgement) -> list[Finding]:
    return [finding for finding in drill.findings if finding.check == "topics-available"]


def row(story: BrokerStory, label: str = "topics") -> str:
    journal = story.journal()
    rows = result_rows(judge(journal).summary)
    return next((row.text for row in rows if row.about == label), "")


def down_for_40_s(story: BrokerStory, *nodes: str) -> DrillJudgement:
    story.poll().let(1).poll()
    for node in nodes:
        story.kill(node)
    story.replace_leader(nodes[0]).let(40 - ELECTION)
    for node in nodes:
        story.restart(node)
    return story.resync().judged()


def fragile(count: int = 1, **declared: Any) -> BrokerStory:
    story = BrokerStory(assigned=True).drill(**declared)
    for number in range(count):
        story.create(f"orders-{number}", ["n1", "n2"], min_in_sync=2)
    return story.create("safe-0", ["n1", "n2", "n3"], min_in_sync=2)


def test_a_topic_below_its_minimum_is_named_with_an_interval_around_the_truth() -> None:
    story = fragile()
    drill = down_for_40_s(story, "n2")
    (finding,) = findings(drill)
    assert finding.severity is Severity.WARNING
    assert finding.message.startswith("orders-0 had too few replicas")
    (outage,) = drill.features[Topics].outages
    assert 40 < outage.lasted.lo <= outage.lasted.hi < 42
    assert row(story).startswith("orders-0 unavailable for 4")


def test_that_time_counts_against_the_limit_and_in_a_validation() -> None:
    story = fragile(**limit(30))
    assert [f.severity for f in findings(down_for_40_s(story, "n2"))] == [Severity.VIOLATION]
    result = attempt_result(story.journal(), Attempt(run="run"))
    assert result.outage
    assert result.outage[0] > 40
    assert "orders-0" in dict(result.caveats)["topics"]


def test_a_thousand_partitions_give_one_finding() -> None:
    (finding,) = findings(down_for_40_s(fragile(1000, **limit(30)), "n2"))
    assert "and 995 more" in finding.message


def test_an_ordinary_election_counts_only_against_a_limit() -> None:
    assert findings(crash(BrokerStory().drill().create_many(5).let(6)).judged()) == []
    strict = BrokerStory().drill(**limit(ELECTION / 2)).create_many(5).let(6)
    (finding,) = findings(crash(strict).judged())
    assert finding.severity is Severity.VIOLATION
    assert finding.message.startswith("queue-1 had no leader")


def test_time_in_which_the_drill_breaks_the_quorum_does_not_count() -> None:
    story = BrokerStory().drill(allow_quorum_loss=True, **limit(10))
    drill = down_for_40_s(story.create("orders", ["n1", "n2", "n3"]), "n1", "n2", "n3")
    assert findings(drill) == []
    assert drill.features[Topics].outages[0].lasted.lo > 39


def test_listed_queues_are_measured_by_their_nodes_and_reported_as_unobserved() -> None:
    story = BrokerStory().drill()
    story.record(TopicsListed(node="n2", replicas={"tasks": 1, "events": 3, "raftfleet-1": 1}))
    story.record(TopicsListed(node="n3", replicas={"elsewhere": 1, "events": 3}))
    (finding,) = findings(drill := down_for_40_s(story, "n2"))
    assert finding.message.startswith("tasks had too few replicas")
    assert "elections of events" in {claim.subject for claim in unknowns(drill.claims)}


def test_a_raft_group_that_no_node_lists_is_not_a_queue() -> None:
    story = BrokerStory().create("coordinator", ["n2"]).create("payments", ["n2"]).poll().drill()
    story.record(TopicsListed(node="n2", replicas={"payments": 1}))
    assert [o.names for o in down_for_40_s(story, "n2").features[Topics].outages] == [("payments",)]


def test_a_failed_listing_is_reported() -> None:
    story = BrokerStory().drill()
    story.record(TopicsListed(node="n2", problem="no response in time"))
    assert [finding.severity for finding in findings(story.judged())] == [Severity.WARNING]
    assert "incomplete" in row(story)


def test_a_limit_is_not_met_if_the_topics_could_not_be_listed() -> None:
    story = BrokerStory().drill(**limit(10))
    story.record(TopicsListed(node="n2", problem="no response in time"))
    assert [finding.severity for finding in findings(story.judged())] == [Severity.GAP]


@pytest.mark.parametrize(
    ("led", "expected"),
    [
        ({"n1": ["a", "b"], "n2": ["c"], "n3": ["raftfleet-1", "raftfleet-2"]}, "n2"),
        ({"n1": ["a"], "n2": ["__consumer_offsets-0"], "n3": ["raftfleet-1"]}, "n1"),
        ({"n1": [], "n2": ["a"], "n3": ["b", "c"]}, "n3"),
        ({"n1": [], "n2": [], "n3": ["raftfleet-1"]}, "n3"),
        ({"n1": [], "n2": [], "n3": []}, "n1"),
    ],
)
def test_the_data_leader_is_another_node_than_the_leader_if_possible(led, expected) -> None:
    assert data_leader(RaftView((*led,), ("meta",), {"meta": "n1"}, ()), led) == expected


@pytest.mark.parametrize(("name", "counts"), [("orders", True), ("raftfleet-1", False)])
def test_only_a_leader_of_the_application_counts_as_the_data_leader(name, counts) -> None:
    story = BrokerStory().drill().create(name, ["n2", "n1", "n3"])
    assert ("data leader" in down_for_40_s(story, "n2").roles) is counts


@pytest.mark.parametrize(("seconds", "severities"), [(5, [Severity.VIOLATION]), (10, [])])
def test_the_polled_election_of_a_listed_stream_counts(seconds, severities) -> None:
    story = BrokerStory().drill(**limit(seconds)).poll()
    story.record(TopicsListed(node="n2", replicas={"events": 3}))
    story.record(DataLeaderSelected(node="n2", count=1))
    now, names = story.kill("n2").let(8).now, ("events",)
    story.record(TopicsMoved(node="n2", names=names, slowest=names, pending=now - 1, moved=now))
    drill = story.restart("n2").resync().judged()
    assert [finding.severity for finding in findings(drill)] == severities
    assert "data leader" in drill.roles
    assert drill.features[Topics].unobserved == ()
