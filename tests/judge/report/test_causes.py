"""A failed drill leads with the first thing that went wrong, and states each symptom once."""

import io
import xml.etree.ElementTree as ET
from itertools import permutations

import pytest
from msgspec.structs import replace

from raftfleet.commands.validate.record import Attempt
from raftfleet.commands.validate.result import attempt_result
from raftfleet.domain.values import Role
from raftfleet.judge.report import Terminal, junit_xml, show_end
from raftfleet.judge.report.markdown import escaped, markdown
from raftfleet.judge.report.page import run_page
from raftfleet.judge.report.summary_json import judgement_json
from raftfleet.judge.report.verdict_screen import show_verdict_screen
from raftfleet.judge.verdict import Finding, Severity, judge
from raftfleet.judge.verdict.causes import cause_first
from raftfleet.testing.journal import Story
from tests.stored_runs.comparison import REPOSITORY
from tests.stored_runs.results import load

JOURNALS = REPOSITORY / "tests/stored_runs/journals"


def violation(check: str, node: str | None = None, t: float | None = None) -> Finding:
    return Finding(check, Severity.VIOLATION, f"{check} on {node}", node, t=t)


@pytest.mark.parametrize(
    ("name", "cause", "log"),
    [
        ("redis-sentinel-in-tilt", "no leader was elected", "Failed to resolve hostname 'kv-a'"),
        ("galera-second-cluster", "10.77.247.11 formed a second cluster", ""),
        ("patroni-split-brain", "10.77.62.13 acknowledged 316 writes after", ""),
    ],
)
def test_every_output_leads_with_the_cause(name: str, cause: str, log: str) -> None:
    journal = load(JOURNALS / f"{name}-fail.jsonl.xz")
    judgement, screen = judge(journal), io.StringIO()
    show_end(judgement, journal, None, Terminal(screen, colour=False))
    lines = screen.getvalue().partition("verdict: ")[2].splitlines()[1:]
    assert lines[0].startswith(f"failed    {cause}")
    assert any("for the application" in line for line in lines if line.startswith("outage"))
    quoted = [finding.message for finding in judgement.summary.whole.look_at if finding.explains]
    assert [log in text for text in quoted] == [True] * bool(log)
    assert escaped(cause) in markdown(judgement.summary).splitlines()[2]
    assert judgement_json(judgement)["findings"][0]["message"].startswith(cause)
    assert cause in next(ET.fromstring(junit_xml(journal)).iter("failure")).attrib["message"]
    assert attempt_result(journal, Attempt()).reason.startswith(cause)
    assert cause in run_page(judgement, journal).partition("<section>")[2].partition("<dl")[0]


def test_a_diverged_replica_is_described_once_below_the_cause() -> None:
    journal, screen = load(JOURNALS / "patroni-split-brain-fail.jsonl.xz"), io.StringIO()
    show_end(judge(journal), journal, None, Terminal(screen, colour=False))
    lines = screen.getvalue().strip().splitlines()
    labels = [line[:10].strip() for line in lines[1:] if line[0] != " "]
    assert labels[:4] == ["failed", "degraded", "way back", "cluster"]
    assert "way back  first copy the data of every node" in screen.getvalue()
    assert "is NOT healthy; no fault is active" in screen.getvalue()
    assert len(lines) <= 23


def test_the_outage_of_the_application_is_shown_after_fail_fast() -> None:
    summary, screen = (
        judge(load(JOURNALS / "galera-second-cluster-fail.jsonl.xz")).summary,
        io.StringIO(),
    )
    show_verdict_screen(Terminal(screen, colour=False), replace(summary, failed_fast="ended"), None)
    assert "s for the application" in screen.getvalue()


def test_unrelated_violations_have_one_order_whichever_was_found_first() -> None:
    order = [
        violation("leader-moves", "n1"),
        violation("starts", "n1", 70),
        violation("writes-survive", "n2", 1),
    ]
    for findings in permutations(order):
        ordered = cause_first(findings)
        assert [finding.check for finding in ordered] == [finding.check for finding in order]
        assert not any(finding.is_effect for finding in ordered)
        assert ordered[-1].urgent, "the screen must not omit an unexplained loss"


@pytest.mark.parametrize(("t", "is_effect"), [(60, True), (1, False)])
def test_two_leaders_explain_only_a_later_failure_to_start(t: float, is_effect: bool) -> None:
    first, second = cause_first([violation("starts", "n1", t), violation("split-brain", "n1", 30)])
    assert (first.check, second.is_effect) == ("split-brain", is_effect)


def test_a_symptom_is_stated_once() -> None:
    findings = [
        violation("split-brain", "n1", 1),
        *(violation(check, "n1", 9) for check in ("rejoins", "converges", "cluster-restored")),
        *(violation("writes-survive", node, 9) for node in ("n1", "n2")),
        violation("stores-equal", "n1", 9),
        Finding("writes-survive", Severity.GAP, "not read", "n1"),
        Finding("writes-survive", Severity.GAP, "not read", "n3"),
    ]
    assert [(f.check, f.node) for f in cause_first(findings) if not f.is_repeat] == [
        ("split-brain", "n1"),
        ("writes-survive", "n1"),
        ("rejoins", "n1"),
        ("writes-survive", "n3"),
    ]


@pytest.mark.parametrize(
    ("members", "outcome", "is_split"),
    [(("n1",), "ok", True), (("n1",), "refused", False), (("n1", "n2", "n3"), "ok", False)],
)
def test_peers_are_split_only_if_separate_members_acknowledge_writes(
    members: tuple[str, ...], outcome: str, is_split: bool
) -> None:
    story = Story().running()
    for node in story.nodes:
        story.say(node, role=Role.PEER, leader=None, term=None, sees=("n1", "n2", "n3"))
    story.drill().say("n2", sees=("n2", "n3")).say("n3", sees=("n2", "n3")).say("n1", sees=members)
    story.writes(1, via="n2").writes(1, outcome, via="n1").writes(1, via="n2")
    (drill,) = judge(story.end().journal()).drills
    assert any("n1 formed a second cluster" in f.message for f in drill.findings) is is_split
