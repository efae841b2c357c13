"""Every output of a stored run shows the same verdict, timings, data loss and final state."""

import html
import io
import json
import re
import xml.etree.ElementTree as ET
lazy from pathlib import Path

import pytest
from msgspec.structs import replace

from raftfleet.commands.validate import result as validation
from raftfleet.commands.validate import wording
from raftfleet.commands.validate.record import Attempt
from raftfleet.domain.claims import Evidence
from raftfleet.domain.values import Interval
from raftfleet.features.recovery.result import Recovery
from raftfleet.journal import write_summary
from raftfleet.judge.analysis.contribution import USER_DATA, LossKind
from raftfleet.judge.analysis.measurements import Measurement, Owner
from raftfleet.judge.analysis.spans import longest_of
from raftfleet.judge.history.extract import entries_of
from raftfleet.judge.metrics.run_samples import per_run_samples, samples
from raftfleet.judge.report import Terminal, junit, show_end
from raftfleet.judge.report.json_values import json_interval
from raftfleet.judge.report.markdown import markdown
from raftfleet.judge.report.page import run_page
from raftfleet.judge.report.run_list import run_rows
from raftfleet.judge.report.summary_json import judgement_json
from raftfleet.judge.report.table_cells import result_cells, table_cells, wide_table_cells
from raftfleet.judge.report.text import duration_range, precise_range, seconds
from raftfleet.judge.report.verdict_cluster import cluster_rows
from raftfleet.judge.report.verdict_lines import result_rows
from raftfleet.judge.verdict import judge
from raftfleet.judge.verdict.series import SeriesRun
from tests.stored_runs.comparison import REPOSITORY, journals_in
from tests.stored_runs.good_news import contradictions
from tests.stored_runs.results import load

FILES = {str(f.relative_to(REPOSITORY / "tests")): f for f in journals_in(REPOSITORY / "tests")}
BEGINNINGS = {
    LossKind.LOST: "YES",
    LossKind.ALLOWED: "yes, as configured",
    LossKind.UNKNOWN: "not known",
    LossKind.UNTESTED: "not tested",
    LossKind.DELETED: "user data was deleted by a client",
    LossKind.DECREASED: "user data has decreased",
    LossKind.NONE: "none of",
}


def words(text: str) -> str:
    """Return a text without the line breaks and the markup that differ between formats."""
    return re.sub(r"[\s\\`*]", "", html.unescape(text))


class Outputs:
    """The outputs of one run."""

    def __init__(self, journal, runs: Path, monkeypatch: pytest.MonkeyPatch) -> None:
        judgement = judge(journal)
        for module in (junit, validation):  # each would judge the journal again
            monkeypatch.setattr(module, "judge", lambda _: judgement)
        self.result, self.exit_code = judgement.summary, judgement.exit_code
        self.rows = {row.about: row for row in result_rows(self.result)}
        show_end(judgement, journal, None, Terminal(paper := io.StringIO(), colour=False))
        self.screen = words(paper.getvalue())
        self.markdown = words(markdown(self.result))
        top = run_page(judgement, journal).partition("<body>")[2].partition("<h2>Timeline")[0]
        self.page = words(re.sub("<[^>]*>", "", top))
        outputs = ET.fromstring(junit.junit_xml(journal)).iterfind("testsuite/system-out")
        self.suites = [words(output.text) for output in outputs]
        self.json = json.loads(json.dumps(judgement_json(judgement)))
        (runs / "run").mkdir()
        write_summary(runs / "run", self.json)
        (self.listed,) = run_rows(runs)
        self.attempt = validation.attempt_result(journal, Attempt("run"))
        self.series_run = SeriesRun(judgement)
        self.history = [entry.run for entry in entries_of(judgement, journal)]
        self.samples = [sample for sample in samples(judgement, journal) if sample.value]
        self.samples += [s for s in per_run_samples(judgement, journal) if s.value]
        self.has_started = any(drill.started for drill in judgement.drills)

    def metric(self, name: str) -> list:
        return [sample for sample in self.samples if sample.metric == f"raftfleet_{name}"]


def assert_same_verdict(shown: Outputs) -> None:
    verdict, drills = shown.result.whole.verdict, shown.result.drills
    for text in (shown.screen, shown.markdown, shown.page):
        assert f"verdict:{verdict.upper()}" in text
    assert shown.json["verdict"] == shown.listed.verdict == verdict
    assert (shown.attempt.outcome == "failed") == (verdict == "fail")
    assert [run.verdict for run in shown.history] == [drill.verdict for drill in drills]
    assert [s.labels[-1] for s in shown.metric("drills")] == [drill.verdict for drill in drills]


def assert_same_loss(shown: Outputs) -> None:
    whole, line = shown.result.whole, shown.rows["lost"].text
    loss, cell = whole.loss, table_cells(whole)["lost"]
    assert whole.damaged or line.removeprefix("on the source: ").startswith(BEGINNINGS[loss.kind])
    assert (cell == "none") == (loss.kind is LossKind.NONE)
    assert (cell == USER_DATA) == line.startswith("YES, user data")
    assert words(line) in shown.markdown
    assert words(line) in shown.page
    if loss.kind is not LossKind.NONE and not shown.result.failed_fast:
        assert words(line) in shown.screen
    assert wording.figures(shown.attempt)[2] == cell
    assert shown.json["data_loss"] == shown.listed.data_loss
    assert (shown.json["data_loss"]["kind"], shown.attempt.lost_writes) == (loss.kind, loss.count)
    for drill, suite, stored in zip(
        shown.result.drills, shown.suites, shown.json["drills"], strict=True
    ):
        assert words(f"lost: {table_cells(drill)['lost']}") in suite
        assert stored["data_loss"]["kind"] == drill.loss.kind


def as_json(timings) -> dict:
    return {k: {"seconds": json_interval(t.bounds), "of": t.owner.name} for k, t in timings.items()}


def assert_same_timings(shown: Outputs) -> None:
    whole = shown.result.whole
    texts, timings = (shown.screen, shown.markdown, shown.page), whole.timings
    assert shown.json["timings"] == shown.listed.timings == as_json(timings)
    assert shown.attempt.cells == result_cells(whole)
    assert ("failover" in timings, "exit" in timings) == (
        bool(shown.listed.failover),
        bool(shown.listed.exit),
    )
    if failover := timings.get("failover"):
        took = "handover" if whole.only_handovers else seconds(failover.bounds)
        assert all(words(took) in text for text in texts)
        assert json_interval(shown.listed.failover) == json_interval(failover.bounds)
        assert shown.listed.group == failover.owner.name
    if exit_ := timings.get("exit"):
        assert all(words(precise_range(exit_.bounds)) in text for text in texts)
        assert json_interval(shown.listed.exit) == json_interval(exit_.bounds)
        assert next(iter(shown.attempt.exits.items())) == (
            shown.listed.exit_node,
            (*json_interval(exit_.bounds),),
        )
    if outage := whole.worst_outage:
        cell = duration_range(outage.bounds)
        assert table_cells(whole)["outage"] == cell
        assert wording.figures(shown.attempt)[1] == f"{cell} ({outage.owner.name})"
        own = [
            m.total or m.value
            for m in whole.measurements
            if (m.key, m.owner) == ("outage", outage.owner)
        ]
        assert longest_of(own).lo == outage.bounds.lo
    counted = shown.series_run.longest("outage")
    assert json_interval(counted) == (shown.attempt.outage and [*shown.attempt.outage])
    for drill, suite, run, stored in zip(
        shown.result.drills, shown.suites, shown.history, shown.json["drills"], strict=False
    ):
        assert stored["timings"] == as_json(drill.timings)
        assert all(words(f"{name}: {text}") in suite for name, text in result_cells(drill).items())
        if shown.result.drills[1:]:
            row = words("|".join(wide_table_cells(drill).values()))
            assert row in shown.markdown
            assert row.replace("|", "") in shown.page
        assert_same_samples(shown, drill, run)


def assert_same_samples(shown: Outputs, drill, run) -> None:
    """Each outage in the history is the measurement of its owner, and Prometheus gets the history."""
    outages = {m.owner.label: m.value for m in drill.measurements if m.key == "outage"}
    outages[""] = drill.longest["outage"]
    for sample in run.samples:
        if sample.measure == "outage":
            owner = sample.kind.removesuffix("no failover").removesuffix(", ")
            assert [sample.lo, sample.hi] == json_interval(outages[owner])
    for measure in {"failover", "exit"} & {sample.measure for sample in run.samples}:
        slowest = max(sample.hi for sample in run.samples if sample.measure == measure)
        is_whole = not any(f.unobserved or f.outcome != "elected" for f in drill.failovers)
        if measure == "exit":  # an exit during a start is not comparable, so it is no sample
            is_whole &= not any(exit_.late for exit_ in drill.exits)
        assert slowest == json_interval(drill.timings[measure].bounds)[1] or not is_whole
    exported = {(*s.labels[-2:], s.value) for s in shown.metric("drill_run_timing_seconds")}
    if not shown.result.drills[1:]:
        assert exported == {(s.measure, s.kind, s.hi) for s in run.samples if s.hi}


def assert_same_final_state(shown: Outputs) -> None:
    final, in_json = shown.result.final, shown.json["final_state"]
    assert in_json == shown.listed.final_state
    assert (in_json["condition"], in_json["active_faults"]) == (
        final.condition,
        final.active_faults,
    )
    assert {sample.labels[-1] for sample in shown.metric("node_left_down")} <= {*final.stopped}
    if final.is_observed_only:
        return
    line = shown.rows["cluster"].text
    for text in (shown.screen, shown.markdown, shown.page):
        assert words(line) in text
    line = cluster_rows(final)[0].text  # with the symptom, which no other line states here
    assert words(line) in "".join(shown.suites)
    assert all(command in line for command in in_json["next_commands"])
    assert shown.attempt.to_restore == (line if final.next_commands else "")


def assert_agreement(shown: Outputs) -> None:
    assert_same_verdict(shown)
    assert_same_final_state(shown)
    if shown.has_started:
        assert_same_loss(shown)
        assert_same_timings(shown)


@pytest.mark.parametrize("name", FILES)
def test_the_outputs_of_a_stored_run_agree_and_have_no_false_good_news(
    name, tmp_path, monkeypatch
) -> None:
    if (journal := load(FILES[name])).spans:
        assert_agreement(shown := Outputs(journal, tmp_path, monkeypatch))
        assert contradictions(shown, journal) == []
    else:
        assert not judge(journal).drills


def test_an_output_that_decides_by_itself_is_detected(tmp_path, monkeypatch) -> None:
    journal = load(FILES["stored_runs/journals/kafka-observe-fail.jsonl.xz"])
    shown = Outputs(journal, tmp_path, monkeypatch)
    shown.attempt = replace(shown.attempt, cells=shown.attempt.cells | {"lost": "none"})
    with pytest.raises(AssertionError, match="user data"):
        assert_agreement(shown)


def test_a_new_timing_of_a_feature_reaches_every_output(tmp_path, monkeypatch) -> None:
    """Only the feature's result changes. Its line below the verdict is in the feature's report."""
    took, cache = Interval(7.2, 7.4), Owner("cache app", "app")
    warm_up = Measurement(
        "warm_up", "", took, Evidence(1, "read"), cache, counts=False, tracked=True
    )
    monkeypatch.setattr(Recovery, "measurements", lambda *_: [warm_up])
    journal = load(FILES["stored_runs/journals/etcd-crash-pass.jsonl.xz"])
    shown = Outputs(journal, tmp_path, monkeypatch)
    assert_agreement(shown)
    assert shown.listed.as_json()["timings"]["warm_up"] == {"seconds": [7.2, 7.4], "of": "app"}
    assert words("warm_up: 7.2-7.4 s (app)") in shown.suites[0]
    assert wording.cells(shown.attempt)["warm_up"] == "7.2-7.4 s (app)"
    assert shown.history[0].samples[-1].measure == "warm_up"
    assert shown.metric("drill_run_timing_seconds")[-1].value == pytest.approx(7.4)


@pytest.mark.parametrize(
    ("name", "label", "cell"),
    [
        ("etcd-kubernetes-crash-pass", "kubectl", "kubectl"),
        ("nats-crash-data-leader-pass", "your topics and queues", "topics"),
        ("etcd-crash-pass", "endpoint client", "client"),
        ("vault-crash-pass", "", "nodes"),
    ],
)
def test_an_outage_is_shown_with_the_client_that_had_it(name, label, cell) -> None:
    journal = load(FILES[f"stored_runs/journals/{name}.jsonl.xz"])
    attempt = validation.attempt_result(journal, Attempt("run"))
    assert attempt.outage_of == label
    assert wording.figures(attempt)[1].endswith(f" s ({cell})")
