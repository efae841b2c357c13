"""A switchover is retried while it is refused, and is confirmed only by the nodes' status."""

from __future__ import annotations

from typing import TYPE_CHECKING

import pytest

from raftfleet.cluster.membership.operations import Operations
from raftfleet.cluster.waits import Waits
from raftfleet.journal.events import OperationEnded
from raftfleet.systems.protocol import Ack, Refused, Switchover, Unknown

from .test_member_changes import cluster, system  # noqa: F401 - fixtures

if TYPE_CHECKING:
    from raftfleet.cluster import Cluster
    from raftfleet.systems.protocol import Access, Node, WriteOutcome
    from tests.cluster.bench import Bench

    from .test_member_changes import Members


class Scripted(Switchover):
    """Returns the given outcomes in order. If ``moves`` is true, the last request takes effect."""

    command = "promote"

    def __init__(self, toys: Members, *outcomes: WriteOutcome, moves: bool) -> None:
        self.toys, self.outcomes, self.moves = toys, list(outcomes), moves

    def request(self, at: Access, candidate: Node | None, *, timeout: float) -> WriteOutcome:
        assert timeout > 0
        assert candidate
        assert at.node.identity.id == self.toys.leads
        if self.moves and len(self.outcomes) == 1:
            self.toys.leads = candidate.identity.id
        return self.outcomes.pop(0)


def test_a_refused_request_is_retried_and_a_lost_response_does_not_matter(
    bench: Bench,
    system: Members,  # noqa: F811 - a fixture
    cluster: Cluster,  # noqa: F811 - a fixture
) -> None:
    command = Scripted(system, Refused("busy"), Unknown("connection reset"), moves=True)
    assert Operations(cluster, Waits(cluster)).switch_over(command, "n1", "n2", 60) == ""
    assert (command.outcomes, bench.only(OperationEnded).problem) == ([], "")


@pytest.mark.parametrize(
    ("outcome", "problem"), [(Ack(), "was accepted, but"), (Refused("no way"), "failed: no way")]
)
def test_a_request_that_moves_nothing_is_recorded_as_failed(
    bench: Bench,
    system: Members,  # noqa: F811 - a fixture
    cluster: Cluster,  # noqa: F811 - a fixture
    outcome: WriteOutcome,
    problem: str,
) -> None:
    command = Scripted(system, outcome, moves=False)
    assert problem in Operations(cluster, Waits(cluster)).switch_over(command, "n1", "n2", 0.1)
    assert problem in bench.only(OperationEnded).problem
