"""Effects that begin or persist after a fault has ended are reported."""

from typing import Any

import pytest

from raftfleet.journal.events import PeriodShortened
from raftfleet.judge.verdict import Severity, judge
from raftfleet.testing.journal import Story

lazy from .conftest import Ask


def healed(kind: str = "partition", **declared: Any) -> Story:
    story = Story().running().drill("progress", "bystanders-alive", **declared)
    story.writer("n1").writes(1).fault(kind, "n3").writes(2)
    return story.undo(kind, "n3").writes(1)


@pytest.mark.parametrize("kind", ["partition", "slow-disk"])
@pytest.mark.parametrize(
    ("seconds", "severities"), [(1, []), (3, [Severity.WARNING]), (90, [Severity.VIOLATION])]
)
def test_an_outage_after_the_faults_is_not_excused_by_an_allowed_quorum_loss(
    ask: Ask, kind: str, seconds: float, severities: list[Severity]
) -> None:
    story = healed(kind, allow_quorum_loss=True).writes(seconds, "refused").writes(2)
    assert [f.severity for f in ask("progress", story.end().journal())] == severities


def test_a_drill_does_not_pass_while_writes_are_still_failing(ask: Ask) -> None:
    (finding,) = ask("progress", healed().writes(3, "refused").end().journal())
    assert finding.severity is Severity.GAP
    assert "it is unknown whether writes resumed" in finding.message


@pytest.mark.parametrize(("seconds", "severity"), [(1, Severity.NOTE), (8, Severity.WARNING)])
def test_a_node_must_accept_writes_again_after_its_return(
    ask: Ask, seconds: int, severity: Severity
) -> None:
    def write(duration: int, through_n3: str) -> None:
        for _ in range(duration * 10):
            story.write("a", f"{story.now}", via="n1")
            story.write("b", f"{story.now}", through_n3, via="n3").let(0.08)

    story = Story().running().drill("progress", budget={"outage": 5}).writer("n1").writer("n3")
    write(1, "ok")
    story.fault("partition", "n3")
    write(6, "unknown")
    story.undo("partition", "n3")
    write(seconds, "unknown")
    write(2, "ok")
    (finding,) = ask("progress", story.end().journal())
    assert (finding.node, finding.severity) == ("n3", severity)


def test_writes_must_continue_after_a_fault_that_isolates_no_node(ask: Ask) -> None:
    story = healed("slow-disk", watch=10).writer_stops("n1").let(9)
    (finding,) = ask("progress", story.end().journal())
    assert "so a late outage would have been missed" in finding.message


def test_a_crash_just_after_a_fault_is_attributed_to_it() -> None:
    (drill,) = judge(healed("slow-link").gone("n3", status=1).end().journal()).drills
    (finding,) = drill.of(Severity.VIOLATION)
    assert finding.message == (
        "n3 exited unexpectedly (status 1), just after the link of n3 had been slow"
    )


@pytest.mark.parametrize(("observed", "is_enough"), [(3, True), (1, False)])
def test_a_shortened_period_needs_no_writes_but_has_to_be_observed(
    observed: float, *, is_enough: bool
) -> None:
    story = Story().running().drill("progress", watch=10).writer("n1").writes(1)
    story.stop("n3").writes(1).start("n3").writes(0.5).writer_stops("n1")
    story.record(PeriodShortened(seconds=2.5))
    journal = story.let(observed).end().journal()
    gaps = [finding.message for finding in judge(journal).drills[0].of(Severity.GAP)]
    assert not any("late outage" in gap for gap in gaps)
    assert any("(2.5 s required)" in gap for gap in gaps) is not is_enough
