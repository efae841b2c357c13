"""What a drill and `status` report about a delayed replica that has lost its slot."""

from __future__ import annotations

import pytest

from raftfleet.journal.history_events import StateRecorded
from raftfleet.judge.report import Terminal, show_cluster_state
from raftfleet.judge.report.verdict_screen import show_verdict_screen
from raftfleet.judge.verdict import Verdict, judge
from raftfleet.testing.journal import Story
from tests.audit.helpers import check_rule, rules_of

RULE = "delayed-replica-stranded"


def with_delayed_replica():
    return Story().running().say("n3", witness=True, delay=3600).let(1)


def state(*, is_lost):
    usual = {"restores_wal": False, "slots": [], "leader": False, "state": {"witness": False}}
    usual |= {"receiver": "streaming", "member_name": "other"}
    primary = {"leader": True, "receiver": "primary", "slots": [{"name": "n3", "lost": is_lost}]}
    delayed = {"state": {"witness": True}, "receiver": "not connected", "member_name": "n3"}
    finding = check_rule("patroni", RULE, usual | primary, usual, usual | delayed)
    checked = [str(name) for name, rule in rules_of("patroni").rules.items() if rule.after_drill]
    findings = (finding,) if finding else ()
    return {"state": {}, "findings": findings, "failing_rules": (*checked,)}


@pytest.mark.parametrize(
    ("before", "after", "verdict", "text"),
    [
        (False, False, Verdict.PASS, ""),
        (False, True, Verdict.FAIL, "is new after the drill"),
        (True, True, Verdict.PASS, "existed before the drill"),
    ],
)
def test_a_drill_reports_a_lost_slot(before, after, verdict, text, capsys) -> None:
    story = with_delayed_replica().drill()
    story.record(StateRecorded(**state(is_lost=before)))
    story.let(1).record(StateRecorded(**state(is_lost=after)))
    journal = story.end().journal()
    judgement = judge(journal)
    show_verdict_screen(Terminal(), judgement.summary, None)
    screen = " ".join(capsys.readouterr().out.split())
    assert judgement.verdict is verdict, screen
    assert text in screen
    assert (RULE in screen) is after
    assert ("is healthy" in screen) is (verdict is Verdict.PASS)
    assert ("apart from delayed replicas" in screen) is (verdict is Verdict.PASS)


def test_status_does_not_claim_that_a_delayed_replica_agrees(capsys) -> None:
    show_cluster_state(with_delayed_replica().recorder.cluster_state, Terminal())
    assert "all agree, but delayed replicas were not compared: n3" in capsys.readouterr().out
