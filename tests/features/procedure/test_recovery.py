"""Which nodes have to be healthy after a procedure that can have changed the members."""

from __future__ import annotations

import pytest

from raftfleet.procedures.recovery import ExpectedMembers

from .observed_story import ObservedStory


@pytest.mark.parametrize(
    ("voters", "retired", "problem"),
    [
        (("n1", "n2", "n3"), (), "n3 is not running"),
        (("n1", "n2", "n3"), ("n3",), "n3 is not running"),
        (("n1", "n2"), (), "only 2 of 3 voters remain, so no node is allowed to fail"),
        (("n1", "n2"), ("n3",), ""),
        (("#n4", "n1", "n2"), (), ""),
        (("#http://n4:2380", "n1", "n2"), (), "http://n4:2380 was added but never started"),
    ],
)
def test_a_stopped_node_is_excused_only_if_it_was_replaced_or_retired(
    voters: tuple[str, ...], retired: tuple[str, ...], problem: str
) -> None:
    story = ObservedStory().begin()
    expected = ExpectedMembers(story.recorder.cluster_state, retired)
    story.stopped("n3").everyone_says(voters=(voters,))
    assert expected.problem(story.recorder.cluster_state) == problem
