"""Grafana annotations match the run's journal and verdict."""

import pytest

from raftfleet.domain.values import Role
from raftfleet.journal import Journal
from raftfleet.journal import events as ev
from raftfleet.judge.metrics.annotations import Annotation, marks
from raftfleet.judge.verdict import judge
from raftfleet.testing.journal import Story


def journal_of_run(story: Story) -> dict[str, Annotation]:
    journal = story.journal()
    found = marks(judge(journal), journal)
    assert [mark.begin for mark in found] == sorted(mark.begin for mark in found)
    assert len({mark.text for mark in found}) == len(found)
    for mark in found:
        assert (mark.tags[0], mark.tags[1], mark.tags[-1]) == ("raftfleet", "raft", "told")
    return {mark.text: mark for mark in found}


def test_a_drill_with_a_failover() -> None:
    story = Story().running().drill("leader-moves")
    begun = story.clock.wall() - 1.0
    story.stop("n1").let(5.1).elect("n2", term=2).let(1).start("n1").let(1)
    found = journal_of_run(story.end())
    assert list(found) == [
        "drill told: pass",
        "INT to n1, until it exited",
        "data: n2 is leader in term 2, 5.10 s after the exit of n1",
    ]
    drill, stop, election = found.values()
    assert drill.begin == pytest.approx(begun)
    assert drill.end == pytest.approx(story.clock.wall())
    assert stop.begin == pytest.approx(begun + 1.0005)
    assert stop.end == pytest.approx(begun + 1.2 - 0.001)
    assert election.begin == pytest.approx(begun + 1.2 + 5.1 - 0.01)
    assert election.end is None
    assert drill.tags == ("raftfleet", "raft", "drill", "told", "told")
    assert stop.tags == ("raftfleet", "raft", "fault", "signal", "told")
    assert election.tags == ("raftfleet", "raft", "election", "data", "told")


def test_faults_last_from_when_they_held_until_they_were_undone() -> None:
    story = Story().running().drill("leader-moves")
    story.fault("pause", "n3").let(2).undo("pause", "n3")
    story.fault("partition", "n2", peers=("n1",)).let(1)
    story.record(ev.FaultIntent(fault="never", kind="slow-link", targets=("n1",)))
    story.record(ev.FaultFailed(fault="never", reason="no tc"))
    found = journal_of_run(story.end())
    pause = found["pause of n3"]
    assert pause.end is not None
    assert pause.end - pause.begin == pytest.approx(2)
    assert found["partition of n2 from n1, not undone in this run"].end is None
    assert not any("slow-link" in text for text in found)


def test_an_ignored_signal_and_an_unexpected_exit_are_annotated() -> None:
    story = Story().running().drill("exits-graceful").resist("n3")
    found = journal_of_run(story.gone("n2", status=-6).end())
    assert found["INT to n3, which did not exit"].end is None
    assert found["n2 exited unexpectedly"].tags[2:4] == ("fault", "exit")


def test_a_leader_deposed_without_a_departure_is_an_election_too() -> None:
    story = Story().running().drill("leader-undisturbed").elect("n3", term=4)
    found = journal_of_run(story.say("n3", term=4).let(1).end())
    assert "data: n3 is leader in term 4" in found


def test_a_recreated_cluster_is_not_an_election() -> None:
    story = Story().running().drill("starts").elect("n2", term=7)
    story.record(ev.ClusterGeneration(generation=2))
    story.say("n2", term=1, role=Role.FOLLOWER).elect("n1", term=1).let(1)
    assert [text for text in journal_of_run(story.end()) if "is leader" in text] == [
        "data: n2 is leader in term 7"
    ]


def test_an_empty_journal_marks_nothing() -> None:
    assert marks(judge(Journal()), Journal()) == ()
