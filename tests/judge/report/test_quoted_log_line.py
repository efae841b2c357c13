"""A failed drill quotes the log line that most probably explains the failure, in every report."""

import io

import pytest
from msgspec.structs import replace

from raftfleet.commands.validate.outcomes import DrillResult
from raftfleet.commands.validate.record import Attempt
from raftfleet.commands.validate.result import attempt_result
from raftfleet.commands.validate.wording import remarks
from raftfleet.domain.log_rules import LineBurst
from raftfleet.journal import events as ev
from raftfleet.judge.report.markdown import markdown
from raftfleet.judge.report.terminal import Terminal
from raftfleet.judge.report.verdict_screen import show_verdict_screen
from raftfleet.judge.verdict import Severity, Verdict, judge
from raftfleet.testing.journal import Story, with_changes
lazy from raftfleet.journal import Journal

NOAUTH = "Unexpected reply to PSYNC from master: -NOAUTH Authentication required."
AUDIT = 'core: post-unseal setup failed: error="failed to setup audit table"'


def failed_with(message: str, level: str, *, before_too: bool = False) -> Journal:
    """Return a drill in which n2 repeats a line instead of replacing the stopped leader n1."""
    story = Story().running().drill("leader-moves", "logs-clean")
    if before_too:
        story.lines("n3", message, level=level)
    story.let(3).stop("n1")
    for node in ("n2", "n3"):
        story.lines(node, "dial n1: connection refused", level="ERROR", last=40, count=400)
    story.lines("n3", "the election took long").lines("n2", "Retrying with SYNC", level="INFO")
    story.lines("n2", message, level=level, first=2, last=40, count=9)
    return story.let(120).end().journal()


def quoted(journal: Journal) -> list[str]:
    (drill,) = judge(journal).drills
    assert drill.verdict is Verdict.FAIL
    return [finding.message for finding in drill.findings if finding.explains]


@pytest.mark.parametrize(("message", "level"), [(NOAUTH, "DEBUG"), (AUDIT, "ERROR")])
def test_the_cause_outranks_the_usual_effects_of_a_fault(message: str, level: str) -> None:
    (text,) = quoted(failed_with(message, level))
    assert text.startswith("n2 logged 9 lines")
    assert message in text


def test_the_line_that_reports_the_failure_outranks_an_earlier_remark() -> None:
    story = Story().running().drill("exits-graceful").let(30).stop("n3", took=3)
    story.lines("n3", "(Non critical) Master does not understand REPLCONF: -NOAUTH", level="INFO")
    (text,) = quoted(
        story.lines("n3", NOAUTH, level="DEBUG", first=0.1, last=0.1).let(1).end().journal()
    )
    assert NOAUTH in text


def test_a_line_that_the_healthy_cluster_also_logged_is_not_the_cause() -> None:
    (text,) = quoted(failed_with(NOAUTH, "DEBUG", before_too=True))
    assert "NOAUTH" not in text


@pytest.mark.parametrize(("node", "delay", "count"), [("n3", 0, 1), ("n3", 20, 0), ("n1", 0, 0)])
def test_only_the_stopping_process_explains_a_slow_exit(node: str, delay: int, count: int) -> None:
    story = Story().running().drill("exits-graceful").let(30).stop("n3", took=3).let(delay)
    story.lines(node, NOAUTH, level="ERROR", last=5, count=9)
    assert len(quoted(story.let(5).end().journal())) == count


@pytest.mark.parametrize(("server", "count"), [("audit.example", 1), ("n1", 0)])
def test_a_lost_connection_is_quoted_unless_it_is_to_a_node(server: str, count: int) -> None:
    story = Story().running().drill("leader-moves").let(3).stop("n1").let(20)
    story.lines("n2", f"dial {server}: connection refused", level="ERROR")
    assert len(quoted(story.let(100).end().journal())) == count


def test_a_drill_that_passes_quotes_nothing() -> None:
    story = Story().running().drill("logs-clean").let(20).stop("n3")
    story.lines("n2", NOAUTH, level="ERROR", last=5, count=9).let(1).start("n3").let(4)
    (drill,) = judge(story.end().journal()).drills
    assert drill.verdict is Verdict.PASS
    assert not any("NOAUTH" in finding.message for finding in drill.findings)


def test_an_inconclusive_drill_quotes_only_a_line_that_names_a_root_cause() -> None:
    story = Story().running().drill("logs-clean").let(20).stop("n3")
    story.lines("n2", NOAUTH, level="DEBUG").lines("n1", "odd", level="ERROR", last=5, count=9)
    (drill,) = judge(story.let(1).start("n3").let(4).end(missing=["n3"]).journal()).drills
    assert drill.verdict is Verdict.INCONCLUSIVE
    (warning,) = drill.of(Severity.WARNING)
    assert warning.explains
    assert NOAUTH in warning.message


def test_the_line_follows_the_failure_in_the_verdict_and_in_validate() -> None:
    journal = failed_with(AUDIT, "ERROR")
    summary, screen = judge(journal).summary, io.StringIO()
    show_verdict_screen(Terminal(screen, colour=False), summary, None)
    assert AUDIT in " ".join(screen.getvalue().partition("\nlog ")[2].split())
    assert len(screen.getvalue().splitlines()) <= 24
    findings = [line for line in markdown(summary).splitlines() if line.startswith("- ")]
    assert AUDIT in findings[1]
    attempt = attempt_result(journal, Attempt())
    drill = DrillResult(drill="crash", outcome=attempt.outcome, attempts=(attempt,))
    assert AUDIT in dict(remarks(drill))["log"]


@pytest.mark.parametrize(
    ("message", "count"),
    [("apply request took too long", 0), ("", 0), ("the entry was skipped", 1)],
)
def test_neither_a_delay_nor_an_empty_line_explains_lost_data(message: str, count: int) -> None:
    story = Story().running().drill("writes-survive").writer("n1").write("key", "1").let(30)
    del story.stored["n3"]["key"]
    assert len(quoted(story.lines("n3", message).read().let(1).end().journal())) == count


@pytest.mark.parametrize(
    "message",
    [
        'relation "public.raftfleet" does not exist',
        "canceling statement due to user request",
        "If this has occurred more than once some data might be corrupted",
    ],
)
def test_neither_a_reaction_to_raftfleet_nor_a_routine_hint_is_quoted(message: str) -> None:
    level = "INFO" if message.startswith("If") else "ERROR"
    assert message not in str(quoted(failed_with(message, level)))


def test_a_directory_named_raftfleet_is_no_test_data() -> None:
    message = "open /srv/raftfleet/n2/wal: permission denied"
    assert message in quoted(failed_with(message, "ERROR"))[0]


@pytest.mark.parametrize(
    ("mark", "count", "is_quoted"),
    [("names_controller", 40, False), ("logged_before", 3, False), ("logged_before", 40, True)],
)
def test_a_line_of_an_earlier_log_is_new_only_if_it_had_stopped(
    mark: str, count: int, is_quoted: bool
) -> None:
    def marked(event: ev.Event) -> ev.Event:
        return replace(event, **{mark: True}) if isinstance(event, ev.LogTally) else event

    story = Story().running().drill("leader-moves").let(5).stop("n1")
    story.lines("n2", AUDIT, level="ERROR", first=2, last=40, count=count)
    assert bool(quoted(with_changes(story.let(120).end().journal(), marked))) is is_quoted


@pytest.mark.parametrize(("level", "count"), [("INFO", 0), ("ERROR", 1)])
def test_a_remark_during_a_successful_start_is_not_quoted(level: str, count: int) -> None:
    story = Story().running().drill("writes-survive").writer("n1").write("key", "1").let(30)
    story.stop("n3").let(1).lines("n3", "cannot raise the limit: not permitted", level=level)
    del story.start("n3").let(5).stored["n3"]["key"]
    assert len(quoted(story.read().let(1).end().journal())) == count


@pytest.mark.parametrize("is_readable", [True, False])
def test_the_coordinator_explains_a_missing_election(is_readable: bool) -> None:
    story = Story().running().drill("leader-moves").let(5).stop("n1")
    old, new = (
        ev.LogTally(
            node="e1", rule="", level="WARN", target="", template=text, examples=(text,),
            spells=(LineBurst(story.now + first, story.now + 30, 9),),
        )
        for text, first in (("permission denied", -4), ("database space exceeded", 3))
    )  # fmt: skip
    lines, problem = ((old, new), "") if is_readable else ((), "it does not exist")
    story.let(120).record(ev.CoordinatorLogRead(member="e1", path="", lines=lines, problem=problem))
    (drill,) = judge(story.end().journal()).drills
    (warning,) = (finding for finding in drill.findings if finding.check == "logs-clean")
    assert "the DCS member e1" in warning.message
    assert warning.message.endswith("space exceeded" if is_readable else problem)
    assert warning.explains is is_readable
