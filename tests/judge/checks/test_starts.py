"""`starts` passes only if every started node really became ready."""

from pathlib import Path

import pytest
from msgspec.structs import replace

from raftfleet.domain.values import Port
from raftfleet.journal import events as ev
from raftfleet.journal.reader import read_journal
from raftfleet.judge.verdict import Severity, Verdict, judge
from raftfleet.testing.journal import Story, with_changes
from raftfleet.util.reasons import LAST_LINES, Cause, Reason

lazy from .conftest import Ask


def restarted() -> Story:
    return Story().running().drill("starts").stop("n3").let(1).start("n3").let(1)


def test_a_node_that_is_up_is_fine(ask: Ask) -> None:
    assert ask("starts", restarted().end().journal()) == []


def test_without_a_start_there_is_nothing_to_judge(ask: Ask) -> None:
    journal = Story().running().drill("starts").stop("n3").end().journal()
    assert [f.severity for f in ask("starts", journal)] == [Severity.GAP]


def test_nodes_that_live_through_a_fault_need_no_start(ask: Ask) -> None:
    struck = Story().running().drill("starts").fault("fill-disk", "n3").let(1)
    assert ask("starts", struck.undo("fill-disk", "n3").end().journal()) == []
    struck = Story().running().drill("starts").fault("fill-disk", "n3").let(1)
    journal = struck.gone("n3", status=1).undo("fill-disk", "n3").end().journal()
    assert [f.severity for f in ask("starts", journal)] == [Severity.GAP]


def test_a_node_that_never_became_ready_is_found(ask: Ask) -> None:
    def without_ready(event: ev.Event) -> ev.Event | None:
        return None if isinstance(event, ev.NodeReady) else event

    (finding,) = ask("starts", with_changes(restarted().end().journal(), without_ready))
    assert (finding.severity, finding.node) == (Severity.VIOLATION, "n3")
    assert "never became ready" in finding.message


@pytest.mark.parametrize(("waited", "severity"), [(4, Severity.GAP), (12, Severity.VIOLATION)])
def test_a_start_fails_only_after_its_whole_timeout(
    ask: Ask, waited: float, severity: Severity
) -> None:
    story = (
        Story().running().drill("starts", "rejoins").stop("n3").spawn("n3", lines=["recovering"])
    )
    with story.recorder.waiting("the nodes", 12, starting=("n2", "n3")) as wait:
        story.let(waited).say("n3")
        wait.met = False
    journal = story.let(10).end().journal()
    assert [f.severity for f in ask("starts", journal)] == [severity]
    assert [f.severity for f in ask("rejoins", journal)] == [severity]


def test_a_recorded_slow_start_that_was_not_awaited_is_inconclusive() -> None:
    """RabbitMQ was ready after 54 s, but the journal lacks that event."""
    journal = read_journal(Path(__file__).with_name("journals") / "rabbitmq-slow-start.jsonl.gz")
    (drill,) = judge(journal).drills
    assert drill.verdict is Verdict.INCONCLUSIVE
    (finding,) = [finding for finding in drill.findings if finding.check == "starts"]
    assert "stopped waiting for it after 34 s of the 120 s allowed" in finding.message


def test_a_drill_that_was_cut_leaves_readiness_open(ask: Ask) -> None:
    story = Story().running().drill("starts").stop("n3").spawn("n3")
    (finding,) = ask("starts", story.journal(ended=False))
    assert finding.severity is Severity.GAP


def test_a_node_that_dies_after_it_was_ready_is_found(ask: Ask) -> None:
    journal = restarted().gone("n3", status=1).end().journal()
    (finding,) = ask("starts", journal)
    assert finding.severity is Severity.VIOLATION
    assert "after it became ready (status 1)" in finding.message


def test_a_node_that_vanishes_unseen_after_it_was_ready_is_found(ask: Ask) -> None:
    story = restarted()
    story.up.discard("n3")
    (finding,) = ask("starts", story.end().journal())
    assert "disappeared after" in finding.message


def test_a_node_that_dies_before_it_is_ready_is_found(ask: Ask) -> None:
    story = Story().running().drill("starts").stop("n3").spawn("n3").let(0.3).gone("n3", status=101)
    (finding,) = ask("starts", story.end().journal())
    assert "before it was ready (status 101)" in finding.message


def test_the_last_error_of_a_node_that_exited_is_quoted(ask: Ask) -> None:
    cluster = Story().running().drill("starts").stop("n3").let(1).spawn("n3").let(0.5)
    cluster.lines("n3", "the port is taken", level="ERROR")
    cluster.lines("n1", "nothing of mine", level="ERROR")
    cluster.let(0.5).gone("n3", status=1)
    (finding,) = ask("starts", cluster.end().journal())
    assert finding.message.endswith("(status 1); last logged error: the port is taken")


def test_the_error_that_repeats_in_a_crash_loop_is_quoted() -> None:
    def repeating(event: ev.Event) -> ev.Event:
        if not isinstance(event, ev.LogTally):
            return event
        bursts = tuple(replace(burst, last=burst.first + 9, count=20) for burst in event.spells)
        return replace(event, spells=bursts)

    story = Story().running().drill("starts").stop("n3").let(1).spawn("n3").let(0.5)
    story.lines("n3", "failed to detect default host", level="INFO")
    story.let(0.1).lines("n3", "invalid datadir", level="ERROR").let(0.1).gone("n3", status=1)
    story.let(0.5).lines("n3", "an error of a later process", level="ERROR")
    (drill,) = judge(with_changes(story.let(10).end().journal(), repeating)).drills
    (exited,) = (finding for finding in drill.findings if finding.check == "starts")
    assert exited.message.endswith("last logged error: invalid datadir")
    assert not any(finding.explains for finding in drill.findings), "it is quoted only once"


def failing_start() -> Story:
    return Story().running().drill("starts").stop("n3").let(1).spawn("n3").let(0.5)


@pytest.mark.parametrize(
    ("status", "advice"),
    [(-11, "core dump"), (139, "core dump"), (-9, "OOM killer"), (-4, "CPU"), (-15, "supervisor")],
)
def test_the_advice_fits_the_signal(ask: Ask, status: int, advice: str) -> None:
    story = failing_start().lines("n3", "failed to detect default host", level="INFO")
    (finding,) = ask("starts", story.gone("n3", status=status).end().journal())
    assert advice in finding.hint
    assert "default host" not in finding.message
    assert "raft_start_timeout" not in finding.hint


def test_the_exception_is_quoted_instead_of_the_errors_that_follow_it(ask: Ask) -> None:
    cause = "SSLHandshakeException: Extended key usage does not permit client authentication"
    exceptions = {"Fatal error during startup.": cause, "Error in a task": "CancellationException"}

    def with_exception(event: ev.Event) -> ev.Event:
        is_tally = isinstance(event, ev.LogTally)
        return replace(event, exception=exceptions.get(event.template, "")) if is_tally else event

    story = failing_start()
    for message in (*exceptions, "Exiting Kafka due to fatal exception"):
        story.lines("n3", message, level="ERROR").let(0.1)
    journal = with_changes(story.gone("n3", status=1).end().journal(), with_exception)
    (finding,) = ask("starts", journal)
    assert finding.message.endswith(f"Fatal error during startup, caused by {cause}")
    assert "quorum" not in finding.hint


def test_a_final_error_at_a_low_level_is_quoted(ask: Ask) -> None:
    story = failing_start().lines("n3", "Can't open the append-only file", level="DEBUG")
    story.let(0.1).lines("n3", "WARNING a background save may fail", level="DEBUG")
    (finding,) = ask("starts", story.gone("n3", status=1).end().journal())
    assert finding.message.endswith("Can't open the append-only file")


def test_an_error_that_was_only_printed_is_quoted(ask: Ask) -> None:
    story = failing_start().gone("n3", status=1)
    text = f"n3 ended with exit status 1\n{LAST_LINES}\n  n3.conf:4: invalid port\n  bye"
    story.record(ev.TaskResult(task=1, host="n1", status="failed", seconds=1, result={"msg": text}))
    (finding,) = ask("starts", story.end().journal())
    assert finding.message.endswith("last logged error: n3.conf:4: invalid port")


def test_a_port_that_is_not_held_is_named(ask: Ask) -> None:
    def deaf(event: ev.Event) -> ev.Event:
        return replace(event, listening=()) if isinstance(event, ev.NodeReady) else event

    (finding,) = ask("starts", with_changes(restarted().end().journal(), deaf))
    assert "does not listen on raft (7000)" in finding.message


def test_a_port_of_a_process_beside_the_node_is_not_its_own(ask: Ask) -> None:
    def with_sentinel(event: ev.Event) -> ev.Event:
        if not isinstance(event, ev.ClusterDescribed):
            return event
        beside = Port("sentinel", 7001, beside=True)
        return replace(event, ports={name: (*own, beside) for name, own in event.ports.items()})

    assert ask("starts", with_changes(restarted().end().journal(), with_sentinel)) == []


def test_a_node_that_does_not_see_itself_as_a_voter_is_found(ask: Ask) -> None:
    def unseen(event: ev.Event) -> ev.Event:
        return replace(event, seen_by=("n1", "n2")) if isinstance(event, ev.NodeReady) else event

    (finding,) = ask("starts", with_changes(restarted().end().journal(), unseen))
    assert "as a voter" in finding.message


def test_an_intent_without_a_process_is_found(ask: Ask) -> None:
    story = Story().running().drill("starts").stop("n3")
    story.record(ev.NodeStartIntent(node="n3"))
    journal = story.collect().journal()
    assert [f.severity for f in ask("starts", journal)] == [Severity.GAP]
    story = Story().running().drill("starts").stop("n3")
    story.record(ev.NodeStartIntent(node="n3"))
    story.record(ev.DrillEnded(drill="told"))
    (finding,) = ask("starts", story.journal())
    assert finding.message == "n3 could not be started"
    assert finding.severity is Severity.VIOLATION


def awaited_in_vain(seconds: float) -> Story:
    """Return a drill that does not list `starts`, and whose restarted node stays alone."""
    story = Story().running().drill().stop("n3").spawn("n3")
    story.lines("n3", "an optional module failed to load", level="ERROR")
    story.lines("n3", "Cannot open channel to 1", last=seconds, count=9)
    with story.recorder.waiting("n3", 12, starting=("n3",)) as wait:
        story.let(seconds)
        wait.met = False
    return story


def failures(story: Story, aborted: str = "healing failed") -> list[str]:
    (drill,) = judge(story.end(aborted=aborted).journal()).drills
    return [f.message for f in drill.of(Severity.VIOLATION) if f.check == "starts"]


def test_a_node_that_does_not_rejoin_fails_every_drill_with_its_own_error() -> None:
    assert failures(awaited_in_vain(12)) == [
        "n3 was started and never became ready; it logged: Cannot open channel to 1"
    ]
    assert failures(awaited_in_vain(1).gone("n3", status=1))


def test_an_interruption_or_a_remaining_fault_is_no_failure_of_the_node() -> None:
    assert not failures(awaited_in_vain(4))
    assert not failures(awaited_in_vain(12).fault("partition", "n3"))


def test_only_the_last_start_counts_in_a_drill_that_does_not_list_the_check() -> None:
    assert not failures(awaited_in_vain(1).gone("n3", status=1).let(1).start("n3").let(1), "")


@pytest.mark.parametrize("causes", [(Cause.START_FAILED,), (Cause.LOCK_LOST,)])
def test_a_failed_start_command_fails_every_drill(causes) -> None:
    story = Story().running().drill().stop("n3")
    story.record(ev.NodeStartIntent(node="n3"))
    messages = failures(story, Reason("healing failed", *causes))
    assert messages == ["n3 could not be started"] * (Cause.START_FAILED in causes)
