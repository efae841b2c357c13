"""A run that leaves its cluster unhealthy does not pass, unless that was planned or accepted."""

import pytest

from raftfleet.journal.cleanup_events import DisagreementRemained, SetupReplaced
from raftfleet.judge.analysis.final_state import Condition
from raftfleet.judge.verdict import Severity, judge
from raftfleet.testing.journal import Story

DIVERGED = DisagreementRemained(text="n2 has applied 7 of 9", timeout=10)


def drilled(**declared: object) -> Story:
    return Story().running().drill("terms-monotonic", **declared)


def outcome(story: Story) -> tuple[str, list[str]]:
    judgement = judge(story.journal())
    assert judgement.ending.final.condition is Condition.UNHEALTHY
    findings = judgement.drills[-1].findings
    return judgement.verdict, [f.check for f in findings if f.severity is Severity.VIOLATION]


def test_an_alarm_that_remains_fails_the_drill_unless_its_check_is_switched_off() -> None:
    assert outcome(drilled().say("n1", alarms=("NOSPACE",)).end()) == ("fail", ["no-alarms"])
    story = drilled(disables=("no-alarms",)).say("n1", alarms=("NOSPACE",)).end()
    assert outcome(story) == ("pass", [])


def test_an_alarm_that_has_ended_only_warns() -> None:
    story = drilled().say("n1", alarms=("NOSPACE",)).let(1).say("n1", alarms=()).end()
    assert judge(story.journal()).verdict == "pass"


def test_diverged_replicas_fail_the_drill_unless_they_were_only_those_of_the_test_data() -> None:
    story = drilled().end()
    story.record(DIVERGED)
    assert outcome(story) == ("fail", ["converges"])
    story.let(1).record(SetupReplaced(name="the stream", reason=DIVERGED.text))
    assert judge(story.journal()).verdict == "pass"


@pytest.mark.parametrize(("before", "verdict"), [("paused", "fail"), (None, "inconclusive")])
def test_only_a_lasting_problem_is_a_violation(before: str | None, verdict: str) -> None:
    story = Story().running()
    for node in story.nodes:
        story.say(node, no_failover=before)
    story.drill("terms-monotonic")
    for node in story.nodes:
        story.say(node, no_failover="paused")
    assert outcome(story.end())[0] == verdict


def test_only_a_node_that_raftfleet_has_stopped_is_allowed_to_stay_down() -> None:
    assert outcome(drilled(leaves="down").stop("n3").let(1).end()) == ("pass", [])
    assert outcome(drilled().end().gone("n3", status=1).let(1)) == ("fail", ["converges"])
