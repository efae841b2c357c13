"""Who could take over from a leader, by what the nodes said."""

from __future__ import annotations

from typing import Any

import pytest
from msgspec.structs import replace

from raftfleet.journal import ClusterState, in_the_way, no_failover, no_successor
from raftfleet.journal.values import Chooser, Votes
from raftfleet.testing.journal import Story

STORE = Votes(Chooser.STORE, replicas=0, max_lag=100)


def told(votes: Votes = STORE, **said: dict[str, Any]) -> ClusterState:
    """Return what nodes show that say this; n1 leads."""
    story = Story(("n1", "n2", "n3"))
    described = story.recorder.cluster_state.cluster
    assert described
    story.record(replace(described, votes=votes))
    story.running()
    for node, changes in said.items():
        story.say(node, **changes)
    return story.recorder.cluster_state


def test_a_paused_cluster_would_not_fail_over() -> None:
    paused = {"no_failover": "paused"}
    assert no_failover(told(n1=paused, n2=paused, n3=paused)) == "paused"
    assert no_failover(told(n1=paused, n2=paused)) is None
    assert no_failover(told()) is None
    alone = {"no_failover": "no watcher answers"}
    assert no_failover(told(n1=paused, n2=alone, n3=alone)) == (
        "n1: paused; n2, n3: no watcher answers"
    )


@pytest.mark.parametrize(
    ("n2", "n3", "why"),
    [
        ({}, {}, None),
        ({"cannot_lead": "tagged"}, {}, None),
        ({"last_applied": 900}, {"last_applied": 899, "cannot_lead": "tagged"}, None),
        (
            {"last_applied": 899},
            {"cannot_lead": "tagged"},
            "n2 (101 behind, and more than 100 is too much), n3 (tagged)",
        ),
    ],
)
def test_somebody_has_to_be_able_to_take_over(
    n2: dict[str, Any], n3: dict[str, Any], why: str | None
) -> None:
    applied = {"last_applied": 1000, "last_log": 1000}
    shown = told(n1=applied, n2={**applied, **n2}, n3={**applied, **n3})
    expected = why and f"nobody could take over data from n1: {why}"
    assert no_successor(shown, "n1") == expected
    assert no_successor(shown, "n2") is None  # it leads nothing


def test_a_node_that_is_struck_too_takes_nothing_over() -> None:
    assert no_successor(told(), "n1", "n2") is None
    assert no_successor(told(n3={"cannot_lead": "tagged"}), "n1", "n2") == (
        "nobody could take over data from n1: n3 (tagged)"
    )


def test_where_nodes_vote_too_few_are_the_matter_of_the_quorum_guard() -> None:
    assert no_successor(told(Votes()), "n1", "n2", "n3") is None
    assert no_successor(told(), "n1", "n2", "n3") == (
        "nobody could take over data from n1: there is no other node"
    )


def test_who_is_missing_for_an_election_is_said() -> None:
    story = Story(("n1", "n2", "n3"))
    story.running()
    assert list(in_the_way(story.recorder.cluster_state)) == []
    story.stop("n1")
    story.stop("n2")
    assert list(in_the_way(story.recorder.cluster_state)) == [
        "nobody leads data: it takes 2 of n1, n2, n3, so start n1 or n2"
    ]
