"""Reports name everything that was not tested, and show no good result without evidence."""

import xml.etree.ElementTree as ET
from typing import Any

import pytest
from msgspec.structs import replace

from raftfleet.domain.claims import UnknownClaim
from raftfleet.features.messaging.events import MessageReceived
from raftfleet.journal import Journal
from raftfleet.journal import events as ev
from raftfleet.judge.metrics import run_metrics
from raftfleet.judge.report import junit_xml
from raftfleet.judge.report.markdown import markdown
from raftfleet.judge.report.page.run_page import run_page
from raftfleet.judge.report.summary_json import judgement_json
from raftfleet.judge.report.table_cells import table_cells
from raftfleet.judge.report.unknown_claims import describe_unknowns
from raftfleet.judge.report.verdict_lines import result_rows
from raftfleet.judge.verdict import Verdict, judge
from raftfleet.testing.journal import Story
from tests.features.procedure.test_restore import restored
from tests.features.recovery.test_checks import crashed
from tests.judge.checks.test_claim_properties import healthy, stored, without
from tests.judge.checks.test_verdict import good


def lines(journal: Journal) -> dict[str, str]:
    return {row.about: row.text for row in result_rows(judge(journal).summary)}


def samples(journal: Journal, metric: str) -> Any:
    return run_metrics(judge(journal), journal).values.get(metric, {})


def test_claims_are_grouped_by_their_kind_and_reason() -> None:
    claims = [
        UnknownClaim("hashes", "too large", comparison=True),
        UnknownClaim("a", "off"),
        UnknownClaim("b", "off"),
    ]
    assert describe_unknowns(claims) == "not tested: a, b (off); not compared: hashes (too large)"
    assert describe_unknowns(claims, with_reasons=False) == "not tested: a, b; not compared: hashes"


def test_a_claim_of_only_some_drills_names_them() -> None:
    judgement = judge(healthy("core"))
    (drill,) = judgement.drills
    first = replace(
        drill, drill="stop", claims=(UnknownClaim("a", "off"), UnknownClaim("b", "off"))
    )
    second = replace(drill, claims=(UnknownClaim("a", "off"), UnknownClaim("c", "off", minor=True)))
    both = replace(judgement, drills=(first, second))
    text = describe_unknowns(both.summary.whole.unknown)
    assert text == "not tested: a (off), b (in stop, off)"


@pytest.mark.parametrize("name", ["etcd-watches-locks", "zookeeper-crash"])
def test_a_healthy_crash_has_no_such_line(name: str) -> None:
    assert "unknown" not in lines(stored(name))


def test_only_the_details_name_a_claim_on_which_the_user_cannot_act() -> None:
    story = good()
    story.record(ev.ReadMissed(node="n1", what="digest", reason="too large", round=1))
    journal = story.end().journal()
    judgement, text = judge(journal), "not compared: hashes (too large)"
    assert judgement.verdict is Verdict.PASS
    assert text not in markdown(judgement.summary)
    assert "too large" in run_page(judgement, journal)
    claims = judgement_json(judgement)["drills"][0]["claims"]
    assert {
        "subject": "hashes",
        "outcome": "unknown",
        "message": "not compared: too large",
    } in claims
    assert {"subject": "stores-equal", "outcome": "holds", "evidence": "3 replicas"} in claims


def test_every_report_names_a_claim_that_the_drill_should_have_tested() -> None:
    journal = good().let(1).write("late", "1", via="n2").end().journal()
    judgement, text = judge(journal), "not tested: the last writes"
    assert text in markdown(judgement.summary)
    assert text in run_page(judgement, journal)
    assert ET.fromstring(junit_xml(journal)).findall(".//testcase[@name='the last writes']/skipped")


def test_no_loss_is_reported_only_for_verified_writes() -> None:
    assert lines(Story().running().drill().let(1).end().journal())["lost"].startswith("not tested")
    journal = good().let(1).write("late", "1", via="n2").end().journal()
    assert lines(journal)["lost"].startswith("not known")
    whole = judge(journal).summary.whole
    assert table_cells(whole)["lost"] == "unknown"
    assert whole.is_unknown("writes-survive")


def test_writes_that_ended_before_the_fault_rule_out_no_outage() -> None:
    story = Story().running().drill().writer("n1").writes(1).writer_stops("n1").let(1)
    journal = story.stop("n3").start("n3").end().journal()
    assert lines(journal)["outage"].endswith("while writes were observed")


def test_messages_that_never_arrived_rule_out_no_anomaly() -> None:
    journal = without(healthy("messaging"), [MessageReceived], listed=())
    assert "none duplicated" not in lines(journal)["messages"]
    assert [key[-1] for key in samples(journal, "raftfleet_messaging_anomalies")] == ["undelivered"]


def test_an_unobserved_node_has_neither_failed_nor_returned() -> None:
    journal = crashed(back=False, observed=False).end().journal()
    assert lines(journal)["recovery"].startswith("not known: n2 could not be observed")
    assert not samples(journal, "raftfleet_nodes_not_returned")


def test_an_empty_restore_has_no_count_of_holes() -> None:
    outcome = restored(())
    assert outcome.json["restore"]["holes"] is None
    assert not samples(outcome.journal, "raftfleet_restore_holes")


def test_an_unobserved_procedure_has_no_certain_margin() -> None:
    assert samples(healthy("procedure"), "raftfleet_procedure_spare_nodes")
    journal = without(healthy("procedure"), [ev.CoverageSampled], listed=())
    assert lines(journal)["margin"].endswith("as far as observed")
    assert not samples(journal, "raftfleet_procedure_spare_nodes")
