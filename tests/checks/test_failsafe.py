"""In failsafe mode, a leader must survive a DCS outage while it reaches all other nodes."""

from __future__ import annotations

from typing import TYPE_CHECKING

import pytest
from msgspec.structs import replace

from raftfleet.checks import Verdict, judge
from raftfleet.journal import events as ev
from raftfleet.journal.values import Chooser, Role, Votes
from raftfleet.testing.journal import Story

if TYPE_CHECKING:
    from raftfleet.checks import DrillJudgement


def dcs_lost(*, failsafe: bool | None) -> Story:
    cluster = Story(("n1", "n2"))
    described = cluster.recorder.cluster_state.cluster
    assert described
    cluster.record(replace(described, votes=Votes(Chooser.STORE, replicas=0, failsafe=failsafe)))
    cluster.running().drill("progress", allow_quorum_loss=True).writer("n1").writes(1)
    return cluster.fault("lose-store", "n1").fault("lose-store", "n2").writes(1)


def demoted(cluster: Story) -> Story:
    return cluster.say("n1", role=Role.FOLLOWER, leader=None).writes(3, "refused")


def judged(cluster: Story) -> DrillJudgement:
    cluster.undo("lose-store", "n1").undo("lose-store", "n2").elect("n1", term=2).writes(8)
    return judge(cluster.end().journal()).drills[0]


def demotions(drill: DrillJudgement) -> list[str]:
    return [finding.severity for finding in drill.findings if "stepped down" in finding.message]


def test_a_leader_that_keeps_accepting_writes_passes() -> None:
    assert judged(dcs_lost(failsafe=True).writes(3)).verdict is Verdict.PASS


@pytest.mark.parametrize(
    ("failsafe", "verdict"), [(True, Verdict.FAIL), (False, Verdict.PASS), (None, Verdict.PASS)]
)
def test_a_demotion_fails_only_in_failsafe_mode(failsafe: bool | None, verdict: Verdict) -> None:
    assert judged(demoted(dcs_lost(failsafe=failsafe))).verdict is verdict


def test_the_leader_is_allowed_to_step_down_when_another_node_is_unreachable() -> None:
    cluster = demoted(dcs_lost(failsafe=True).fault("partition", "n2", peers=["n1"]))
    assert demotions(judged(cluster.undo("partition", "n2"))) == []


def test_a_demotion_is_inconclusive_if_another_node_stopped_responding() -> None:
    cluster = dcs_lost(failsafe=True)
    cluster.silent.add("n2")
    cluster.record(ev.StatusMissed(node="n2", since=cluster.now, reason="timed out"))
    demoted(cluster.writes(3)).silent.discard("n2")
    assert demotions(judged(cluster.say("n2"))) == ["gap"]
