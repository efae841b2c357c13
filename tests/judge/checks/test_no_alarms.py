"""`no-alarms` reports the alarms that nodes raise."""

import pytest

from raftfleet.domain.claims import Holds, UnknownClaim, Violated
from raftfleet.judge.verdict import Severity, Verdict, judge
from raftfleet.testing.journal import Story

from .test_product_traits import of_product
lazy from .conftest import Ask


def test_an_alarm_is_named_once_with_the_nodes_that_raised_it(ask: Ask) -> None:
    story = Story().running().drill("no-alarms")
    assert ask("no-alarms", story.end().journal()) == []
    story = Story().running().drill("no-alarms")
    for node in ("n2", "n1", "n2"):
        story.say(node, alarms=("NOSPACE",)).let(0.5)
    (finding,) = ask("no-alarms", story.end().journal())
    assert finding.severity is Severity.WARNING
    assert finding.message == "Raft group data: n1 and n2 raised the alarm NOSPACE"


@pytest.mark.parametrize(
    ("reports", "alarms", "outcome"),
    [(True, (), Holds), (False, (), UnknownClaim), (False, ("NOSPACE",), Violated)],
)
def test_the_claim_holds_only_if_the_product_reports_alarms(
    *, reports: bool, alarms: tuple[str, ...], outcome: type
) -> None:
    story = Story().running().drill("no-alarms").say("n1", alarms=alarms)
    (drill,) = judge(of_product(story, reports_alarms=reports)).drills
    assert [type(claim) for claim in drill.claims if claim.subject == "no-alarms"] == [outcome]
    assert drill.verdict is (Verdict.FAIL if alarms else Verdict.PASS)
