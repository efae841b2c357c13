"""Raft's safety properties: one leader per term, and monotonic terms and indices."""

from __future__ import annotations

import re
from typing import TYPE_CHECKING, Any

import pytest
from msgspec.structs import replace

from raftfleet.checks import Outcome, Severity, judge
from raftfleet.cluster.waits import failover
from raftfleet.journal import Leader
from raftfleet.journal import events as ev
from raftfleet.journal.values import GroupStatus, Role, VoteOrder
from raftfleet.testing.journal import Story, with_changes

if TYPE_CHECKING:
    from raftfleet.journal import Journal

    from .conftest import Ask

SAFETY = ("one-leader-per-term", "terms-monotonic", "applied-monotonic", "applied-within-log")


def story() -> Story:
    return Story(groups=("data", "meta")).running().drill(*SAFETY)


def failed_over() -> Story:
    return (
        story().stop("n1").let(5).elect("n2", term=2).let(1).start("n1", term=2, role=Role.FOLLOWER)
    )


@pytest.mark.parametrize("name", SAFETY)
def test_a_failover_breaks_nothing(ask: Ask, name: str) -> None:
    assert ask(name, failed_over().let(1).end().journal()) == []


@pytest.mark.parametrize("name", SAFETY)
def test_without_a_single_view_there_is_a_gap(ask: Ask, name: str) -> None:
    def unseen(event: ev.Event) -> ev.Event | None:
        return None if isinstance(event, ev.StatusSeen) else event

    found = ask(name, with_changes(story().let(1).end().journal(), unseen))
    assert found
    assert {f.severity for f in found} == {Severity.GAP}


def test_two_leaders_in_one_term_are_found_once_in_their_group(ask: Ask) -> None:
    cluster = failed_over().say("n3", "meta", role=Role.LEADER, leader="n3").let(0.1)
    cluster.say("n3", "meta", role=Role.LEADER, leader="n3").let(1)
    (finding,) = ask("one-leader-per-term", cluster.end().journal(), Severity.VIOLATION)
    assert finding.group == "meta"
    assert "n2 and n3 were both leader in term 2" in finding.message


def test_a_leader_of_before_the_drill_counts_too(ask: Ask) -> None:
    cluster = story().say("n2", "data", role=Role.LEADER, leader="n2")
    (finding,) = ask("one-leader-per-term", cluster.end().journal(), Severity.VIOLATION)
    assert "n1 and n2 were both leader in term 1" in finding.message


def two_of_one_term(leader: str = "n3") -> Story:
    """Votes go by term and node id: n2 won term 2, and then n3, whose id is greater."""
    cluster = Story(vote_order=VoteOrder.TERM_AND_NODE).running().drill(*SAFETY, "leader-moves")
    cluster.stop("n1").let(5).say("n2", role=Role.LEADER, leader="n2", term=2).let(0.1)
    cluster.say("n3", role=Role.LEADER, leader=leader, term=2).let(0.1)
    return cluster.say("n2", role=Role.FOLLOWER, leader="n3").let(8)


def test_where_votes_go_by_node_too_a_term_may_have_two_leaders(ask: Ask) -> None:
    journal = two_of_one_term().end().journal()
    (finding,) = ask("one-leader-per-term", journal)
    assert finding.severity is Severity.NOTE
    assert re.search(r"n2 and n3 .*term 2\b.*different votes", finding.message)
    assert ask("leader-moves", journal) == []
    (failover,) = judge(journal).failovers
    assert (failover.new_leader, failover.new_term, failover.elections) == ("n3", 2, 1)
    assert failover.agreed is not None
    assert failover.agreed.hi < 6


def test_two_leaders_by_one_vote_are_found_there_too(ask: Ask) -> None:
    cluster = two_of_one_term(leader="n2")
    (finding,) = ask("one-leader-per-term", cluster.end().journal())
    assert (finding.severity, finding.node) == (Severity.VIOLATION, "n3")


def test_a_leader_may_be_followed_in_its_own_term() -> None:
    cluster = Story(vote_order=VoteOrder.TERM_AND_NODE).running().drill("leader-moves")
    cluster.fault("partition", "n1", peers=["n2", "n3"]).let(5).elect("n3", term=1).let(1)
    cluster_state = cluster.recorder.cluster_state
    assert cluster_state.leader("data") == Leader("n3", 1)
    assert failover(cluster_state, "n1", {"data": 1}).moved == {"data": Leader("n3", 1)}
    (measured,) = judge(cluster.end().journal()).failovers
    assert (measured.outcome, measured.new_leader, measured.elections) == (Outcome.ELECTED, "n3", 1)


def test_two_leaders_in_different_terms_are_legal_and_shown(ask: Ask) -> None:
    cluster = story().say("n2", "data", role=Role.LEADER, leader="n2", term=2).let(1)
    (finding,) = ask("one-leader-per-term", cluster.end().journal())
    assert finding.severity is Severity.NOTE
    assert "n1 (term 1) and n2 (term 2)" in finding.message


def test_a_new_generation_counts_its_terms_afresh(ask: Ask) -> None:
    cluster = story()
    for name in cluster.nodes:
        cluster.stop(name)
    cluster.record(ev.ClusterGeneration(generation=2))
    for name in cluster.nodes:
        cluster.spawn(name).let(0.1)
        leads = name == "n2"
        role = Role.LEADER if leads else Role.FOLLOWER
        cluster.say(name, role=role, leader="n2", term=1, last_log=1, last_applied=1).ready(name)
    journal = cluster.let(1).end().journal()
    assert [ask(name, journal, Severity.VIOLATION) for name in SAFETY] == [[], [], [], []]

    def same_generation(event: ev.Event) -> ev.Event | None:
        return None if isinstance(event, ev.ClusterGeneration) else event

    spoilt = with_changes(journal, same_generation)
    assert ask("one-leader-per-term", spoilt, Severity.VIOLATION)


def test_a_term_that_goes_back_is_found_even_across_a_restart(ask: Ask) -> None:
    cluster = failed_over().stop("n2").let(1).start("n2", term=1).let(1)
    found = ask("terms-monotonic", cluster.end().journal())
    assert {(f.node, f.group) for f in found} == {("n2", "data"), ("n2", "meta")}
    assert "term of n2 decreased from 2 to 1" in found[0].message


def test_a_replaced_leader_that_takes_the_lead_back_is_named(ask: Ask) -> None:
    cluster = story().fault("pause", "n1").let(5).elect("n2", term=2).let(1).undo("pause", "n1")
    cluster.let(1).elect("n1", term=1).let(1).say("n1", last_applied=99).let(1)
    found = ask("terms-monotonic", cluster.end().journal())
    back = "from 2 to 1: n1 became leader again, without the writes of term 2"
    assert found
    assert all(back in finding.message for finding in found)


def test_a_wiped_node_may_start_over(ask: Ask) -> None:
    cluster = failed_over().stop("n2").let(1)
    cluster.record(ev.NodeWiped(node="n2", paths=("/srv/n2",)))
    journal = cluster.start("n2", term=1, last_applied=0, last_log=0).let(1).end().journal()
    assert ask("terms-monotonic", journal) == []
    assert ask("applied-monotonic", journal) == []


NOTHING: dict[str, Any] = {
    "role": Role.LEARNER,
    "term": 0,
    "last_log": 0,
    "last_applied": 0,
    "voters": (),
    "leader": None,
}


def begun_anew(cluster: Story, *, empty: bool | None, marker: str = "joining") -> Journal:
    """n2 is stopped; who started it again, and on what data, is told otherwise."""
    cluster.stop("n2").let(1).start("n2", lines=[marker], **NOTHING).let(1)
    cluster.say("n2", term=1, last_log=3, last_applied=3, voters=(("n1", "n2", "n3"),)).let(1)
    cluster.say("n2", term=2, last_log=10, last_applied=10, leader="n3").let(1)

    def looked(event: ev.Event) -> ev.Event:
        started = isinstance(event, ev.NodeStarted) and event.node == "n2"
        return replace(event, empty=empty) if started else event

    return with_changes(cluster.end().journal(), looked)


def test_a_wipe_by_raftfleet_is_noted_once() -> None:
    cluster = failed_over().stop("n2").let(1)
    cluster.record(ev.NodeWiped(node="n2", paths=("/srv/n2",)))
    cluster.start("n2", lines=["joining"], **NOTHING).let(1)
    found = judge(cluster.end().journal()).drills[0].findings
    (message,) = [f.message for f in found if "wiped" in f.message]
    assert "n2 was wiped" in message
    assert "outside" not in message


@pytest.mark.parametrize("empty", [True, None])
def test_an_externally_wiped_node_may_start_over(ask: Ask, empty: bool | None) -> None:
    journal = begun_anew(failed_over(), empty=empty)
    assert [ask(name, journal) for name in SAFETY] == [[], [], [], []]
    (message,) = [f.message for f in judge(journal).drills[0].findings if "wiped" in f.message]
    assert "n2 was wiped outside raftfleet" in message


@pytest.mark.parametrize(("empty", "marker"), [(False, "joining"), (None, "recovering")])
def test_a_node_that_lost_its_state_is_found(ask: Ask, empty: bool | None, marker: str) -> None:
    journal = begun_anew(failed_over(), empty=empty, marker=marker)
    assert {f.node for f in ask("terms-monotonic", journal, Severity.VIOLATION)} == {"n2"}


def test_a_dip_of_one_sample_is_found(ask: Ask) -> None:
    cluster = story().say("n2", "meta", last_applied=9).let(0.02).say("n2", "meta", last_applied=10)
    (finding,) = ask("applied-monotonic", cluster.let(1).end().journal())
    assert (finding.node, finding.group) == ("n2", "meta")
    assert "decreased from 10 to 9" in finding.message


def test_a_new_process_may_replay_from_below(ask: Ask) -> None:
    cluster = story().stop("n3").start("n3", last_applied=4).let(0.1).say("n3", last_applied=10)
    assert ask("applied-monotonic", cluster.let(1).end().journal()) == []
    cluster = story().stop("n3").start("n3", last_applied=10).say("n3", last_applied=9)
    assert ask("applied-monotonic", cluster.let(1).end().journal()) != []


def test_a_new_process_has_to_reach_the_previous_applied_index(ask: Ask) -> None:
    cluster = story().stop("n3").start("n3", last_applied=4).let(5).say("n3", last_applied=9).let(1)
    found = ask("applied-monotonic", cluster.end().journal())
    assert {(f.severity, f.node, f.group) for f in found} == {
        (Severity.VIOLATION, "n3", group) for group in ("data", "meta")
    }
    assert re.search(r"index 10 before .*only 9\b", found[0].message)
    cut = ask("applied-monotonic", cluster.recorder.journal())
    assert {f.severity for f in cut} == {Severity.VIOLATION}


def test_an_answer_written_before_its_processs_start_belongs_to_the_new_process(ask: Ask) -> None:
    cluster = story().stop("n3").start("n3", last_applied=4).let(1).say("n3", last_applied=10)
    events = list(cluster.end().journal().events)
    start = next(i for i, e in enumerate(events) if isinstance(e, ev.NodeStarted))
    first = next(
        i
        for i, e in enumerate(events)
        if i > start and isinstance(e, ev.StatusSeen) and e.node == "n3"
    )
    moved = events[start]
    del events[start]
    events.insert(first, moved)
    order = iter(events)
    journal = with_changes(cluster.recorder.journal(), lambda _: next(order))
    assert ask("applied-monotonic", journal) == []


def test_applying_past_the_log_is_found(ask: Ask) -> None:
    cluster = story().say("n1", "data", last_applied=12, last_log=11).let(1)
    (finding,) = ask("applied-within-log", cluster.end().journal())
    assert re.search(r"n1 applied index 12\b.* ends at 11\b", finding.message)


def test_indices_that_are_not_known_are_passed_over(ask: Ask) -> None:
    def only_terms(event: ev.Event) -> ev.Event:
        if not isinstance(event, ev.StatusSeen):
            return event
        groups = {g: replace(s, last_log=None) for g, s in event.groups.items()}
        return replace(event, groups=groups)

    journal = with_changes(story().let(1).end().journal(), only_terms)
    assert [f.severity for f in ask("applied-within-log", journal)] == [Severity.GAP]


def all_emptied(*, concurrently: bool) -> Story:
    """Somebody else empties every node: all while they are down, or one after the other."""
    cluster = (
        Story().running().drill("one-leader-per-term", "terms-monotonic", "membership-unchanged")
    )
    empty = GroupStatus(term=0, role=Role.LEARNER, last_log=0, last_applied=0, voters=())
    if concurrently:
        for name in cluster.nodes:
            cluster.stop(name)
    for name in cluster.nodes:
        if not concurrently:
            cluster.let(1).stop(name)
        cluster.spawn(name, lines=["joining"]).let(0.5)
        cluster.views[name, "data"] = empty
        cluster.say(name)
        cluster.ready(name)
    for name in cluster.nodes:
        cluster.say(name, last_log=1, last_applied=1, voters=(cluster.nodes,))
    return cluster.elect("n2", term=1)


def test_an_externally_wiped_cluster_restarts_its_terms() -> None:
    (drill,) = judge(all_emptied(concurrently=True).let(9).end().journal()).drills
    assert drill.of(Severity.VIOLATION) == ()
    assert any("all nodes started with empty data" in f.message for f in drill.of(Severity.GAP))


def test_two_leaders_after_a_cluster_was_emptied_are_found(ask: Ask) -> None:
    cluster = all_emptied(concurrently=True)
    cluster.say("n3", role=Role.LEADER, leader="n3", term=1)
    (found,) = ask("one-leader-per-term", cluster.let(9).end().journal(), Severity.VIOLATION)
    assert re.fullmatch(r"Raft group data: n2 and n3 .*term 1", found.message)


def test_nodes_that_were_emptied_one_after_the_other_are_still_the_same_cluster(ask: Ask) -> None:
    journal = all_emptied(concurrently=False).let(9).end().journal()
    (found,) = ask("one-leader-per-term", journal, Severity.VIOLATION)
    assert re.fullmatch(r"Raft group data: n1 and n2 .*term 1", found.message)
