"""A cluster has converged when all nodes agree on term, leader and voters, and have caught up."""

import re

import pytest
from msgspec.structs import replace

from raftfleet.domain.cluster.agreement import (
    behind,
    describe_views,
    disagreement,
    group_disagreements,
    minority,
    stalled_replicas,
)
from raftfleet.domain.cluster.cluster_state import SETTLES, ClusterState
from raftfleet.domain.values import Role
from raftfleet.testing.journal import POLL, Story


def cluster_state(cluster: Story) -> ClusterState:
    return cluster.recorder.cluster_state


def problems(cluster: Story) -> str:
    return disagreement(cluster_state(cluster)) or ""


def two_groups() -> Story:
    return Story(groups=("data", "meta")).running()


def grown(cluster: Story, index: int, *nodes: str) -> Story:
    """These nodes apply entries of the second group up to an index."""
    for node in nodes:
        cluster.say(node, "meta", last_log=index, last_applied=index)
    return cluster


def test_a_group_that_lags_on_one_node_is_named_once_it_had_the_time() -> None:
    cluster = grown(two_groups(), 40, "n1", "n2")
    assert problems(cluster) == "", "an entry needs a moment to get everywhere"
    cluster.let(SETTLES + 1)
    assert re.fullmatch(
        r"Raft group meta: n3 [^;]*applied 10 of 40 [^;]* 6 s ago\)", problems(cluster)
    )
    assert problems(grown(cluster, 40, "n3")) == ""


def test_a_node_that_keeps_up_with_writes_that_never_rest_agrees() -> None:
    cluster = two_groups()
    for index in range(11, 211):
        grown(cluster, index, "n1").let(POLL)
        grown(cluster, index, "n2", "n3").let(POLL)
    assert problems(grown(cluster, 300, "n1")) == ""


def test_a_node_that_moves_but_stays_behind_is_named() -> None:
    cluster = grown(two_groups(), 1000, "n1", "n2")
    for index in range(11, 18):
        grown(cluster.let(1), index, "n3")
    assert "n3 has applied 17 of 1000" in problems(cluster)


def test_a_former_leader_that_must_resynchronise_has_not_caught_up() -> None:
    cluster = Story().running()
    for node in cluster.nodes:
        cluster.say(node, last_log=20, last_applied=20, history="new")
    cluster.say("n3", last_log=90, last_applied=90, history="old")
    assert re.fullmatch(r"Raft group data: [^;]*n3 to resynchronise [^;]*n1", problems(cluster))
    assert behind(cluster_state(cluster), {"data": 20}, cluster.nodes).keys() == {"n3"}
    cluster.say("n3", last_log=20, last_applied=20, history="new")
    assert problems(cluster) == ""
    assert behind(cluster_state(cluster), {"data": 20}, cluster.nodes) == {}


def test_a_former_leaders_index_is_not_a_target_for_other_nodes() -> None:
    cluster = Story().running()
    for node in cluster.nodes:
        cluster.say(node, last_log=20, last_applied=20, history="new")
    cluster.say("n3", last_log=90, last_applied=90, history="old").let(1)
    cluster.say("n3", last_log=20, last_applied=20, history="new").let(SETTLES + 1)
    for node in ("n1", "n2"):
        cluster.say(node, last_log=30, last_applied=30, history="new")
    assert problems(cluster) == ""


def with_discarded_tail(seen: str) -> Story:
    """n2 is the new leader at index 10. n1 has discarded its entries up to 900, and follows n2."""
    cluster = Story().running()
    cluster.record(replace(cluster_state(cluster).cluster, discards=True))
    if seen != "after the restart":
        cluster.say("n1", last_log=900, last_applied=900)
    cluster.stop("n1").elect("n2", term=2)
    # PostgreSQL's crash recovery moves on to the next WAL segment, before `pg_rewind` runs.
    cluster.start("n1", role=Role.FOLLOWER, leader="n2", last_log=900, last_applied=900)
    cluster.say("n1", term=2, last_log=10, last_applied=10).say("n2")
    if seen == "in another history":
        for node in cluster.nodes:
            cluster.say(node, history="new")
    return cluster


TAILS = ("before the crash", "after the restart", "in another history")


@pytest.mark.parametrize("seen", TAILS)
def test_a_discarded_log_tail_does_not_make_new_entries_overdue(seen: str) -> None:
    cluster = with_discarded_tail(seen)
    for index in range(11, 31):
        cluster.say("n2", last_log=index, last_applied=index)
        assert problems(cluster) == ""
        for node in ("n1", "n3"):
            cluster.say(node, last_log=index, last_applied=index)
        cluster.let(1)


@pytest.mark.parametrize("seen", TAILS)
def test_a_replica_that_stalls_below_a_discarded_log_tail_is_named(seen: str) -> None:
    cluster = with_discarded_tail(seen)
    for index in range(11, 21):
        for node in ("n2", "n3"):
            cluster.say(node, last_log=index, last_applied=index)
        cluster.let(1)
    assert re.fullmatch(r"[^;]*n1 has applied 10 of 1[45] [^;]* [56] s ago\)", problems(cluster))


def test_a_follower_that_is_ahead_of_its_leader_in_the_same_term_is_a_disagreement() -> None:
    cluster = with_discarded_tail("before the crash").say("n3", last_log=50, last_applied=50)
    assert "n2 has applied 10 of 50" in problems(cluster.say("n2").let(SETTLES + 1).say("n2"))


def test_lag_in_the_first_observation_has_no_grace_period() -> None:
    for late in ("n1", "n3"):
        cluster = Story()
        cluster.views = Story().running().views
        for node in cluster.nodes:
            index = 4 if node == late else 10
            cluster.say(node, last_log=index, last_applied=index)
        assert f"data: {late} has applied 4 of 10" in problems(cluster)
        assert problems(cluster.say(late, last_log=10, last_applied=10)) == ""


def test_a_node_that_keeps_moving_but_always_six_seconds_behind_is_named() -> None:
    cluster = two_groups()
    for index in range(11, 111):
        grown(cluster, index, "n1", "n2")
        grown(cluster, max(10, index - 60), "n3").let(0.1)
    assert "meta: n3 has applied 50 of" in problems(cluster)


def test_a_leader_whose_log_grows_while_nothing_is_committed_is_named() -> None:
    cluster = two_groups().say("n1", "meta", last_log=15).let(SETTLES)
    assert re.fullmatch(
        r"Raft group meta: n1 [^;]*10 of the 15 [^;]*no progress for 6 s\)", problems(cluster)
    )


def test_a_restarted_node_has_to_catch_up_before_all_agree_again() -> None:
    cluster = two_groups().stop("n3").start("n3", last_applied=3)
    assert "n3 has applied 3 of 10" in problems(cluster)
    assert problems(cluster.say("n3", last_applied=10)) == ""


def test_the_first_index_of_a_node_that_raftfleet_started_has_a_grace_period() -> None:
    cluster = two_groups().stop("n3").start("n3", last_log=12, last_applied=12)
    assert problems(cluster) == "", "n1 and n2 applied the same, and were not written down yet"


def test_a_recreated_cluster_need_not_reach_the_old_index() -> None:
    cluster = two_groups().let(SETTLES + 1)
    for node in cluster.nodes:
        cluster.say(node, last_log=2, last_applied=2)
    assert problems(cluster) == ""


def test_every_group_that_disagrees_is_named() -> None:
    cluster = two_groups().say("n3", "data", voters=(("n3",),)).say("n2", "meta", term=7)
    assert "data: the nodes see different voters" in problems(cluster)
    assert re.search(r"meta: .*n1 in term 1: n2 reports n1 .*term 7", problems(cluster))


def test_the_node_that_sees_other_voters_is_named_beside_what_the_others_see() -> None:
    for odd, others in (("n1", "n2 and n3"), ("n3", "n1 and n2")):
        cluster = Story().running().say(odd, voters=((odd,),))
        text = f"Raft group data: the nodes see different voters: {odd} sees [{odd}], {others} see [n1 n2 n3]"
        assert problems(cluster) == text


def test_a_follower_that_is_not_yet_a_failover_candidate_is_reported() -> None:
    cluster = Story().running().say("n2", sees=("n3",)).say("n3", sees=("n2", "n3"))
    (problem,) = problems(cluster).split("; ")  # The leader need not be seen.
    assert re.fullmatch(r"Raft group data: n2 does not see n2 as .*candidate", problem)
    assert problems(cluster.say("n2", sees=("n2", "n3"))) == ""
    cluster.say("n1", sees=()).say("n2", sees=("n2",))
    of_n1, of_n2 = problems(cluster).split("; ")
    assert of_n1.startswith("Raft group data: n1 does not see n2 and n3 as")
    assert of_n2.startswith("Raft group data: n2 does not see n3 as")
    assert disagreement(cluster_state(cluster.say("n1", sees=("n2",))), nodes=["n1", "n2"]) is None


def test_a_follower_that_can_never_be_listed_as_a_candidate_is_not_awaited() -> None:
    cluster = Story().running().say("n1", sees=()).say("n3", never_seen=True)
    assert problems(cluster).startswith("Raft group data: n1 does not see n2 as")
    assert problems(cluster.say("n1", sees=("n2",))) == ""


def test_there_is_no_minority_without_a_majority() -> None:
    assert minority({"n1": 1, "n2": 2}) == ()
    assert minority({"n1": 1, "n2": 1}) == ()
    assert minority({"n1": 2, "n2": 1, "n3": 1}) == ("n1",)
    assert describe_views({"n1": 1, "n2": 2}, str) == "n1 sees 1, n2 sees 2"


def test_lag_is_reported_for_each_raft_group() -> None:
    cluster = two_groups().say("n3", role=Role.FOLLOWER, last_applied=1)
    lacks = behind(cluster_state(cluster), {"data": 5, "meta": 9}, ["n3"])
    assert lacks == {"n3": "data at 1 of 5, meta at 1 of 9"}


def test_a_lagging_node_without_progress_is_reported_as_stalled() -> None:
    cluster = grown(two_groups(), 40, "n1", "n2")
    before = cluster_state(cluster)
    assert stalled_replicas(before, cluster_state(cluster), cluster.nodes) == (), (
        "it may still come"
    )
    cluster.let(SETTLES + 1)
    assert stalled_replicas(before, cluster_state(cluster), cluster.nodes) == ("n3",)
    grown(cluster, 20, "n3")
    assert stalled_replicas(before, cluster_state(cluster), cluster.nodes) == (), "it is on its way"
    grown(cluster, 40, "n3").let(SETTLES + 1)
    assert stalled_replicas(cluster_state(cluster), cluster_state(cluster), cluster.nodes) == (), (
        "it has caught up"
    )


def test_a_leader_that_stopped_responding_is_not_shown_as_leading() -> None:
    state = cluster_state(Story().running().fault("pause", "n1").let(8))
    (problem,) = group_disagreements(state, "data", ["n1", "n2", "n3"])
    assert re.search(r"no responding leader .*last known: n1\): n1 .*not responded", problem.text)
    assert "reports itself as leader" not in problem.text


def test_a_leader_without_a_majority_of_followers_is_called_unconfirmed() -> None:
    cluster = Story().running().say("n1", term=7)
    assert re.search(r"most .*not follow n1 in term 7", problems(cluster))
