"""`max_exit` limits each node's exit latency, which verdicts, tables and validations show."""

import json
lazy from pathlib import Path

import pytest
from msgspec.structs import replace

from raftfleet.commands.validate.record import Attempt
from raftfleet.commands.validate.result import attempt_result
from raftfleet.commands.validate.wording import figures
from raftfleet.domain.limits import PercentileLimit
from raftfleet.judge.report.run_list import run_rows
from raftfleet.judge.report.summary_json import judgement_json
from raftfleet.judge.report.table_cells import table_cells
from raftfleet.judge.report.verdict_lines import result_rows
from raftfleet.judge.verdict import ExitClass, Severity, judge
from raftfleet.judge.verdict.series import Series, SeriesRun
from raftfleet.testing.journal import Story, journal_bytes
lazy from raftfleet.journal import Journal
lazy from raftfleet.judge.report.rows import ResultRow


def limited(seconds: float, expects: str = "terms-monotonic") -> Story:
    limit = {"budget": {"exit": seconds}, "stated": {"exit": f"--max-exit {seconds}"}}
    return Story().running().drill(expects, **limit)


def rolling(story: Story) -> Journal:
    return story.stop("n2", took=0.011).start("n2").let(2).stop("n3", took=1.5).end().journal()


def problems(journal: Journal) -> list[tuple[str, Severity]]:
    findings = [finding for drill in judge(journal).drills for finding in drill.findings]
    return [(f.node, f.severity) for f in findings if f.check == "exits-graceful" and f.stated]


def exit_row(journal: Journal) -> ResultRow:
    rows = result_rows(judge(journal).summary)
    return next(row for row in rows if row.about == "exits")


@pytest.mark.parametrize(
    ("limit", "expected", "text"),
    [
        (1.6, [], "is met"),
        (1.5, [("n3", Severity.GAP)], "could not be checked"),
        (0.015, [("n3", Severity.VIOLATION)], "is EXCEEDED"),
        (0.008, [("n2", Severity.VIOLATION), ("n3", Severity.VIOLATION)], "is EXCEEDED"),
    ],
)
def test_the_limit_applies_to_each_node(limit: float, expected: list[object], text: str) -> None:
    journal = rolling(limited(limit))
    assert problems(journal) == expected
    assert exit_row(journal).text.endswith(
        f"(n3 1.49-1.51 s, n2 10-12 ms); your limit of {limit} s {text}"
    )


def test_the_limit_replaces_that_of_the_product_only_in_its_own_drill() -> None:
    story = limited(5, "exits-graceful").stop("n3", took=3).start("n3").end()
    journal = story.drill("exits-graceful").stop("n2", took=3).end().journal()
    assert [exit_.kind for exit_ in judge(journal).exits] == [ExitClass.GRACEFUL, ExitClass.SLOW]


@pytest.mark.parametrize(("limit", "severity"), [(1, Severity.VIOLATION), (600, Severity.GAP)])
def test_a_node_that_keeps_running_never_meets_the_limit(limit: int, severity: Severity) -> None:
    assert problems(limited(limit).resist("n3").end().journal()) == [("n3", severity)]


def test_a_kill_neither_meets_nor_exceeds_the_limit() -> None:
    journal = limited(0.01).stop("n3", "KILL", status=-9, lines=[]).end().journal()
    assert problems(journal) == []
    assert exit_row(journal).text.endswith("your limit of 0.01 s does not apply")


def test_the_table_does_not_call_a_kill_a_clean_exit() -> None:
    journal = limited(0.01).stop("n3", "KILL", status=-9, lines=[]).end().journal()
    assert table_cells(judge(journal).summary.whole)["exits"] == "killed"


def test_the_slowest_node_is_shown_without_a_limit(tmp_path: Path) -> None:
    journal = rolling(Story().running().drill("exits-graceful"))
    assert not exit_row(journal).is_unremarkable
    assert table_cells(judge(journal).summary.whole)["exits"] == "1.51 s"
    attempt = attempt_result(journal, Attempt(run="run"))
    assert (list(attempt.exits), figures(attempt)[3]) == (["n3", "n2"], "1.49-1.51 s")
    folder = tmp_path / "20260101T000000Z-d-rolling-0000"
    folder.mkdir()
    (folder / "journal.jsonl").write_bytes(journal_bytes(journal))
    (folder / "summary.json").write_text(json.dumps(judgement_json(judge(journal))))
    assert [row.exit_text for row in run_rows(tmp_path)] == ["1.49-1.51 s on n3"]


@pytest.mark.parametrize(("limit", "checks"), [(1, ["exits-graceful"]), (2, [])])
def test_a_percentile_of_repeated_runs_can_be_limited(limit: int, checks: list[str]) -> None:
    run = SeriesRun(judge(rolling(limited(9)))).in_brief()
    series = Series("series", 8, (PercentileLimit("exit", 50, limit, "an option"),), (run,) * 8)
    assert "exit" in series.measures
    assert [finding.check for finding in series.findings] == checks


def test_an_exit_during_a_start_is_shown_but_not_limited() -> None:
    story = limited(1).stop("n2", took=0.25).spawn("n2").let(0.5).stop("n2", took=4.1).start("n2")
    journal = story.end().journal()
    assert table_cells(judge(journal).summary.whole)["exits"] == "4.11 s"
    assert exit_row(journal).text == (
        "2 clean exits (n2 4.09-4.11 s), the slowest during a start; "
        "your limit of 1 s is met (it does not apply to a node that is starting)"
    )


def test_a_hidden_failover_leaves_the_table_without_an_upper_bound() -> None:
    story = Story().running().drill("leader-moves").stop("n1").let(3).elect("n2", term=2)
    whole = judge(story.start("n1").end().journal()).summary.whole
    hidden = replace(whole.failovers[0], unobserved=True)
    cells = table_cells(replace(whole, not_replaced=(hidden,)))
    assert cells["failover"].startswith("> ")
    assert cells["expected"] != "yes"
