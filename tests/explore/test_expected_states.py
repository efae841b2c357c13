"""The states that a fault sequence reaches, and their probabilities, are predicted in advance."""

from __future__ import annotations

from raftfleet.explore.expected_states import expected_states
from raftfleet.explore.sequences import LEADER, Step


def states(*steps: tuple[str, str], nodes: int = 3) -> dict[str, float]:
    return expected_states([Step(what, node) for what, node in steps], nodes)


def chance_of(words: str, found: dict[str, float]) -> float:
    return sum(likely for state, likely in found.items() if words in state)


def test_names_of_followers_do_not_matter() -> None:
    assert states(("stop", "B")) == states(("stop", "C")) != states(("stop", "A"))


def test_a_leader_that_is_back_at_once_may_lead_on() -> None:
    assert (
        states(("kill", "A"), ("start", "A"), ("freeze", "A"))[
            "the one that leads on, restarted is cut off"
        ]
        == 0.5
    )
    waited = states(("kill", "A"), ("failover", "A"), ("start", "A"), ("freeze", "A"))
    assert chance_of("leads on", waited) == 0


def test_without_a_majority_nobody_takes_over() -> None:
    found = states(("stop", "B"), ("stop", "A"), ("failover", "A"), ("start", "B"))
    assert found["a follower is restarted; the leader is away"] == 1


def test_what_a_leader_missed_may_be_lacking_elsewhere() -> None:
    """E goes down, B restarts after that, and B is then one of three candidates for leader."""
    steps = (("stop", "E"), ("stop", "B"), ("start", "B"), ("stop", "A"), ("failover", "A"))
    assert 0 < chance_of("lacks what", states(*steps, ("start", "E"), nodes=5)) <= 1
    assert chance_of("lacks what", states(*steps[1:], ("stop", "E"), nodes=5)) == 0


def test_the_leader_of_the_moment_is_struck_whoever_it_is() -> None:
    moved = (("stop", "A"), ("failover", "A"), ("start", "A"))
    assert states(*moved, ("freeze", LEADER))["the one that took over is cut off"] == 1
    assert states(*moved, ("freeze", "B"))["the one that took over is cut off"] == 0.5


def test_a_node_that_is_cut_off_for_a_moment_is_not_missed() -> None:
    again = [Step("heal", "B"), Step("stop", "B")]
    brief = expected_states([Step("freeze", "B"), *again], 3)
    long = expected_states([Step("freeze", "B"), Step("wait", amount=8), *again], 3)
    assert "a follower that was reconnected goes down" in long.keys() - brief.keys()


def test_a_node_needs_a_snapshot_after_many_writes() -> None:
    assert chance_of("needs a snapshot", states(("stop", "B"), ("write", ""))) == 1
    assert chance_of("needs a snapshot", states(("stop", "B"))) == 0
