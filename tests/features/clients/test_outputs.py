"""Every output shows the same outage of the application, also if that outage has no end."""

import io
import json
from collections.abc import Callable
from itertools import pairwise
lazy from pathlib import Path

import pytest
from msgspec.structs import replace

from raftfleet.domain.values import Interval
from raftfleet.judge.analysis.contribution import PathOutage
from raftfleet.judge.analysis.feature_results import FeatureResults
from raftfleet.judge.history import read_history
from raftfleet.judge.history.extract import entries_of
from raftfleet.judge.history.samples import Sample
from raftfleet.judge.history.writer import add_entries
from raftfleet.judge.report.page.history_page import write_history_page
from raftfleet.judge.report.page.timeline import timeline
from raftfleet.judge.report.terminal import Terminal
from raftfleet.judge.report.verdict_lines import result_rows
from raftfleet.judge.report.verdict_screen import show_verdict_screen
from raftfleet.judge.verdict import judge
from tests.features.clients.test_drill import APP, World
from tests.judge.checks.test_summary_schema import accepts
from tests.stored_runs.test_agreement import Outputs, assert_agreement
lazy from raftfleet.journal import Journal


class WritingWorld(World):
    """A world with test writes, which stall while there is no leader. `max_outage` is 15 s."""

    def __init__(self, monkeypatch: pytest.MonkeyPatch) -> None:
        super().__init__(monkeypatch, outage=15)
        self.story.writer("n2", period=0.25)

    def _count(self, node: str, direct: int) -> None:
        super()._count(node, direct)
        if node == "n2":
            outcome = "ok" if self.leader in self.story.up else "refused"
            self.story.write("key", str(self.story.now), outcome, via="n2", took=0)


def journal_with(application: str) -> Journal:
    """Return a crash of the leader beside one of the applications that `EXPECTED` names, or "absent"."""
    with pytest.MonkeyPatch.context() as monkeypatch:
        world = WritingWorld(monkeypatch)
        after_census: dict[str, Callable[[], object]] = {
            "trying": lambda: world.reconnecting.add(APP),
            "unread": lambda: world.unreadable.add("n2"),
        }
        outage = {"slow": 18, "dead": 999, "trying": 999}.get(application, 0)
        if application != "absent":
            world.hidden["shop"] = lambda: 3 * (not world.is_out(outage))
        if application == "trying":
            world.readers[APP] = lambda: [world.leader]
        if application == "rejected":
            world.writers[APP] = lambda: ["n1"]
        world.crash(after_census.get(application, lambda: None))
        return world.story.journal()


EXPECTED = {
    "healthy": ("pass", "3.5-4.8 s", "is met"),
    "slow": ("fail", "17.2-18.3 s", "is EXCEEDED"),
    "dead": ("inconclusive", "> 136.0 s", "could not be checked"),
    "trying": ("fail", "> 136.0 s", "is EXCEEDED"),
    "unread": ("inconclusive", "unknown", "could not be checked"),
    "rejected": ("fail", "3.5-4.8 s", "could not be checked"),
}


@pytest.mark.parametrize("application", EXPECTED)
def test_all_outputs_agree(application: str, tmp_path: Path, monkeypatch) -> None:
    verdict, outage, limit = EXPECTED[application]
    shown = Outputs(journal_with(application), tmp_path, monkeypatch)
    assert_agreement(shown)
    assert shown.result.whole.verdict == verdict
    assert shown.rows["outage"].text.startswith(f"{outage} for the application")
    assert f"your limit of 15 s {limit}" in shown.rows["outage"].text
    assert "raft_endpoints" not in shown.rows["measured"].text
    (drill,) = shown.json["drills"]
    json.dumps(shown.json, allow_nan=False)
    assert accepts(shown.json)
    if application != "unread":
        assert shown.attempt.cells["outage"] == f"{outage} (application)"
        timing = {"seconds": drill["application_outage"], "of": "application"}
        assert drill["timings"]["outage"] == timing
        (metric,) = shown.metric("application_outage_min_seconds")
        assert metric.value == pytest.approx(drill["application_outage"][0])
    is_complete = application in {"healthy", "slow"}
    assert bool(shown.metric("application_outage_max_seconds")) == is_complete
    assert ("the application" in [s.kind for s in shown.history[0].samples]) == is_complete


@pytest.mark.parametrize(
    ("application", "label", "action"),
    [("dead", "missing", "restart it"), ("trying", "failed", "is still down")],
)
def test_the_screen_names_the_silence_as_the_cause(application, label, action) -> None:
    terminal = Terminal(screen := io.StringIO(), colour=False)
    show_verdict_screen(terminal, judge(journal_with(application)).summary, None)
    lines = screen.getvalue().splitlines()
    assert len(lines) <= 20, "the lines `report` and `again` need three more"
    assert max(map(len, lines)) <= 80
    assert any(line.startswith(f"{label:<10}the application wrote steadily") for line in lines)
    assert action in " ".join(screen.getvalue().split())


@pytest.mark.parametrize(("seconds", "is_shown"), [(5, False), (9, True)])
def test_a_far_longer_outage_of_the_standard_client_is_shown(monkeypatch, seconds, is_shown):
    summary = judge(journal_with("healthy")).summary
    standard = PathOutage(Interval(seconds, seconds), "endpoint client")
    both = replace(summary.whole.features.contribution, standard_outage=standard)
    monkeypatch.setattr(FeatureResults, "contribution", both)
    (line,) = (row.text for row in result_rows(summary) if row.about == "outage")
    assert line.startswith("3.5-4.8 s for the application")
    assert (f"{seconds}.0 s for the standard client" in line) == is_shown


def rates_after_the_fault(application: str) -> list[tuple[float, float]]:
    journal = journal_with(application)
    judgement = judge(journal)
    drawn = timeline(judgement, journal)
    fault = judgement.drills[0].failovers[0].counted_from.lo - drawn.zero
    assert {round(rate) for t, rate in drawn.application if t + 1 < fault} == {12}
    return [(t - fault, rate) for t, rate in drawn.application if t > fault]


def test_the_chart_falls_to_zero_during_the_outage() -> None:
    rates = rates_after_the_fault("slow")
    idle = [t for t, rate in rates if not rate]
    assert len(idle) >= 14
    assert max(idle) < 18
    assert {round(rate) for t, rate in rates if t > 18} == {12}


def test_the_timeline_marks_the_excess_over_the_limit() -> None:
    journal = journal_with("slow")
    (lane,) = (lane for lane in timeline(judge(journal), journal).lanes if lane.section == "Limits")
    assert [mark.label for mark in lane.marks] == ["limit 15 s", "exceeded by 2.28 s"]


def test_the_chart_omits_the_seconds_without_a_reading() -> None:
    assert rates_after_the_fault("unread") == []


def test_the_chart_omits_a_late_reading(monkeypatch: pytest.MonkeyPatch) -> None:
    world = WritingWorld(monkeypatch)
    world.hidden["shop"] = lambda: 3

    def unreadable_for_a_while() -> None:
        world.unreadable.add("n1")
        world.let(8)
        world.accepted["shop"] += 96
        world.unreadable.clear()
        world.let(3)

    world.crash(unreadable_for_a_while)
    journal = world.story.journal()
    starts = [t for t, _ in timeline(judge(journal), journal).application]
    assert max(later - earlier for earlier, later in pairwise(starts)) >= 7


def test_a_history_with_the_measure_of_release_1_6_opens(tmp_path: Path) -> None:
    journal = journal_with("healthy")
    (entry,) = entries_of(judge(journal), journal)
    samples = (Sample("clients", "the application", 4.0, 4.5),)
    earlier = replace(entry.run, id="earlier", started=entry.run.started - 60, samples=samples)
    add_entries(path := tmp_path / "history.sqlite", [replace(entry, run=earlier), entry])
    history = read_history(path)
    names = {series.name for series in history.series}
    assert {"outage (the application)", "clients (the application)"} <= names
    write_history_page(page := tmp_path / "history.html", history)
    assert "outage (the application)" in page.read_text()
