"""`raftfleet compare` reports only differences that are statistically significant."""

from __future__ import annotations

from pathlib import Path
from typing import TYPE_CHECKING

import pytest
from msgspec.structs import replace

from raftfleet.checks import Finding, Severity, Verdict, judge
from raftfleet.cli import run
from raftfleet.errors import ExitCode
from raftfleet.journal import read_journal
from raftfleet.journal.values import Interval
from raftfleet.report.comparison import differences, not_compared
from tests.report.test_simulated_nodes import stored_run

if TYPE_CHECKING:
    from collections.abc import Sequence

    from raftfleet.checks import Judgement

RUN = Path(__file__).parents[1] / "compatibility/run"


@pytest.fixture(scope="module")
def judged() -> Judgement:
    return judge(read_journal(RUN))


def with_failovers(judged: Judgement, seconds: Sequence[float]) -> Judgement:
    (drill,) = judged.drills
    failover = drill.failovers[0]
    failovers = tuple(replace(failover, elected=Interval(s, s + 0.02)) for s in seconds)
    return replace(judged, drills=(replace(drill, failovers=failovers),))


def test_a_run_does_not_differ_from_itself(judged: Judgement) -> None:
    assert list(differences(judged, judged)) == []


@pytest.mark.parametrize(
    ("old", "new", "worse"),
    [
        ([1.0, 1.2, 1.1], [2.0, 2.2, 2.4], [True]),
        ([2.0, 2.2, 2.4], [1.0, 1.2, 1.1], [False]),
        ([1.0], [2.0], [None]),
        ([1.0, 2.0], [3.0, 4.0], [None]),
        ([1.0, 1.2, 1.4, 1.6], [1.1, 1.3, 1.5, 1.7], [None]),
        ([1.0, 1.2, 1.4], [1.01, 1.21, 1.41], []),
        ([n / 10 for n in range(40)], [n / 10 + 2 for n in range(40)], [True]),
    ],
)
def test_durations_are_worse_only_where_chance_does_not_explain_it(
    judged: Judgement, old: list[float], new: list[float], worse: list[bool | None]
) -> None:
    found = list(differences(with_failovers(judged, old), with_failovers(judged, new)))
    assert [difference.worse for difference in found] == worse
    assert all("failover of" in difference.text for difference in found)


def test_a_new_violation_and_a_worse_verdict_are_said(judged: Judgement) -> None:
    (drill,) = judged.drills
    lost = Finding("writes-survive", Severity.VIOLATION, "2 acknowledged writes\nare lost")
    failed = replace(drill, verdict=Verdict.FAIL, findings=(*drill.findings, lost))
    bad = replace(judged, drills=(failed,))
    assert [(difference.text, difference.worse) for difference in differences(judged, bad)] == [
        ("verdict fail, was pass", True),
        ("writes-survive: 2 acknowledged writes are lost", True),
    ]
    assert [difference.worse for difference in differences(bad, judged)] == [False, False]


@pytest.mark.parametrize(
    ("cluster", "reason"),
    [({"system": "etcd"}, "different products"), ({"simulated": ["n1"]}, "used a simulator")],
)
def test_runs_of_different_products_are_refused(
    tmp_path: Path, capsys: pytest.CaptureFixture[str], cluster: dict[str, object], reason: str
) -> None:
    assert (
        run(["compare", str(RUN), str(stored_run(tmp_path / "new", **cluster))]) == ExitCode.USAGE
    )
    printed = capsys.readouterr()
    assert reason in printed.err
    assert "nothing got worse" not in printed.out


def test_an_inconclusive_run_does_not_show_that_nothing_got_worse(
    tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    journal = stored_run(tmp_path / "cut") / "journal.jsonl"
    journal.write_text(journal.read_text().rpartition('{"event": "drill.ended"')[0])
    assert run(["compare", str(journal.parent), str(journal.parent)]) == ExitCode.INCONCLUSIVE
    assert "cannot tell whether anything got worse" in capsys.readouterr().out


def test_an_inconclusive_run_is_not_better_than_a_failed_run(judged: Judgement) -> None:
    (drill,) = judged.drills
    lost = Finding("writes-survive", Severity.VIOLATION, "writes are lost")
    failed = replace(judged, drills=(replace(drill, verdict=Verdict.FAIL, findings=(lost,)),))
    unknown = replace(judged, drills=(replace(drill, verdict=Verdict.INCONCLUSIVE, findings=()),))
    assert list(differences(failed, unknown)) == []


def test_a_measurement_that_only_one_run_has_is_listed(judged: Judgement) -> None:
    assert list(not_compared(judged, judged)) == []
    (row,) = not_compared(with_failovers(judged, []), with_failovers(judged, [1.0]))
    assert "failover of" in row
    assert row.endswith("only in the new run")
