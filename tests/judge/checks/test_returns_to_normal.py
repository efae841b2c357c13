"""`returns-to-normal` tells the errors of unchanged code from those of a regression."""

import pytest
from msgspec.structs import replace

from raftfleet.domain.values import MissingKeys
from raftfleet.journal import events as ev
from raftfleet.judge.report.verdict_logs import analysis_rows
from raftfleet.judge.verdict import Severity, judge
from raftfleet.systems.log_rules import load_log_rules
from raftfleet.systems.log_tally import Line, tally
from raftfleet.testing.journal import Story, with_changes

from .test_build_check import REAL, as_build_check, changed, stored, violated

RULES = load_log_rules("robustmq")
CANCELLED = "[metadata] Failed to save last snapshot id for snapshot_id=1: background task failed"
RETRIED = "RPCError err=NetworkError: InstallSnapshot RPC timed out: deadline has elapsed"
UNSTORED = "SessionBatcher flush failed: Grpc call of the node failed,Grpc status was code: "
NO_LEADER = (
    f"{UNSTORED}'Internal error', message: has to forward request to: Some(1)",
    f"{UNSTORED}'The service is currently unavailable', message: tcp connect error",
    f"{UNSTORED}'Unknown error', source: tonic::transport::Error(Io, Kind(ConnectionReset))",
)


def drill(story=None):
    return (story or Story().running()).drill("returns-to-normal", "logs-clean", watch=35)


def log_error(story, message):
    (lines,) = tally("n2", [Line(None, "ERROR", "broker", message)], RULES, ())
    return story.lines("n2", message, rule=lines.rule, level="ERROR")


def fails(story):
    journal = changed(story.end().journal(), ev.ClusterDescribed, log_rules=RULES)
    return bool(judge(journal).drills[-1].of(Severity.VIOLATION))


@pytest.mark.parametrize(
    ("message", "affected", "stops", "is_regression"),
    [(CANCELLED, 3, 3, False), ("new", 1, 1, False), ("new", 3, 7, False), ("new", 3, 3, True)],
)
def test_an_error_in_a_shutdown_fails_if_it_is_new_and_systematic(
    message, affected, stops, is_regression
) -> None:
    story = drill()
    for number in range(stops):
        story.stop("n2")
        if number < affected:
            log_error(story, message)
        story.let(1).start("n2").let(1)
    assert fails(story) == is_regression


@pytest.mark.parametrize("message", [RETRIED, *NO_LEADER, "Heartbeat timeout (3s) for node 2"])
@pytest.mark.parametrize("times", [1, 8])
def test_a_retried_request_fails_only_if_it_keeps_failing(message, times) -> None:
    story = drill().stop("n2").start("n2")
    errors = [Line(story.now + 3 * n, "ERROR", "broker", message) for n in range(times)]
    story.let(25).record(next(tally("n2", errors, RULES, ())))
    assert fails(story) == (times > 1)


def test_a_request_that_fails_for_another_reason_is_not_excused_by_a_fault() -> None:
    assert fails(log_error(drill().stop("n1"), f"{UNSTORED}'Internal error'").let(1).start("n1"))


def test_an_error_between_two_drills_fails_the_second() -> None:
    story = log_error(drill().end().let(1), "new").let(1)
    assert fails(drill(story))


def rows(journal, label):
    return [
        row.text for row in analysis_rows(judge(journal).summary.analyses) if row.about == label
    ]


def test_each_node_has_a_line_with_its_counts_over_all_drills() -> None:
    story = drill().stop("n3").lines("n2", "retry", rule="retried", level="ERROR", count=7)
    story = drill(story.let(1).start("n3").end().let(1)).lines("n2", "new", count=2)
    journal = changed(story.end(missing=["n1"]).journal(), ev.ClusterDescribed, log_rules=RULES)
    assert [text.partition(";")[0] for text in rows(journal, "logs")] == [
        "n1: at least 0 ERROR, 0 WARN (0 unexplained)",
        "n2: 7 ERROR, 2 WARN (2 unexplained)",
        "n3: 0 ERROR, 0 WARN (0 unexplained)",
    ]


def test_the_lines_show_the_cpu_usage_and_the_node_lists() -> None:
    journal = with_changes(
        as_build_check("b-rejoin"),
        lambda e: replace(e, cpu=(e.t - e.since) / 4) if isinstance(e, ev.NodeBusy) else e,
    )
    assert [text.partition("; ")[2] for text in rows(journal, "logs")] == ["CPU at rest 25%"] * 3
    assert rows(journal, "node list") == ["every node lists all 3 nodes"]
    (line,) = rows(changed(journal, ev.PeersRead, peers=("n1", "n2")), "node list")
    assert line.startswith("n1 omits n3; ")
    assert not rows(stored(REAL / "b-rejoin"), "logs")


def test_a_busy_loop_fails_any_drill_that_expects_this_check() -> None:
    journal = changed(as_build_check("b-rejoin"), ev.DrillStarted, expects=("returns-to-normal",))
    assert violated(changed(journal, ev.NodeBusy, cpu=9.0)) == {"no-busy-loop"}


def known_defects(journal):
    return {f.known_defect for f in judge(journal).drills[0].of(Severity.VIOLATION)}


@pytest.mark.parametrize(
    ("listing", "defects"),
    [
        ({}, {"stale-cache"}),
        ({"count": 0, "lacks": MissingKeys(count=80)}, {"stale-cache", ""}),
        ({"extra": MissingKeys(count=1)}, {""}),
    ],
)
def test_only_keys_from_around_a_downtime_are_the_known_defect_of_the_cache(listing, defects):
    declared = {"forbids": ("cache-agrees",), "known_defects": ("stale-cache",)}
    journal = changed(as_build_check("d-rolling"), ev.DrillStarted, **declared)
    assert known_defects(changed(journal, ev.ListingRead, **listing)) == defects


@pytest.mark.parametrize(
    ("is_starting", "status", "defect"),
    [(True, 1, "exit-during-start"), (True, 101, ""), (False, 1, "")],
)
def test_only_status_1_during_a_start_is_a_known_defect(is_starting, status, defect) -> None:
    story = Story().running().drill("exits-graceful", known_defects=("exit-during-start",))
    story.stop("n2").spawn("n2") if is_starting else story.stop("n2").start("n2")
    story.let(0.5).stop("n2", status=status).start("n2")
    assert known_defects(story.end().journal()) == {defect}


@pytest.mark.parametrize(
    ("is_starting", "lines", "defect"),
    [
        (True, ["shutdown_requested"], "exit-during-start"),
        (True, [], ""),
        (True, ["shutdown_requested", "forced"], ""),
        (False, ["shutdown_requested"], ""),
    ],
)
def test_an_incomplete_shutdown_fails_without_an_exit_status(is_starting, lines, defect) -> None:
    story = Story().running().drill("exits-graceful", known_defects=("exit-during-start",))
    story.stop("n2").spawn("n2") if is_starting else story.stop("n2").start("n2")
    story.let(0.5).stop("n2", status=None, lines=lines).start("n2")
    assert known_defects(story.end().journal()) == {defect}


@pytest.mark.parametrize("is_shortened", [True, False])
def test_a_drill_whose_period_was_shortened_needs_no_time_at_rest(*, is_shortened: bool) -> None:
    story = drill().stop("n2").start("n2").let(1)
    if is_shortened:
        story.record(ev.PeriodShortened(seconds=0.5))
    (judged,) = judge(story.end().journal()).drills
    assert (judged.verdict == "pass") is is_shortened
