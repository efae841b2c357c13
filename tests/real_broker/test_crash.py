"""The real RobustMQ replaces a killed leader within the expected range and loses no writes."""

from __future__ import annotations

import os
from typing import TYPE_CHECKING

import pytest

from raftfleet.checks import Verdict

from .cluster import BROKER, running_cluster
from .expectations import chosen

if TYPE_CHECKING:
    from pathlib import Path


@pytest.mark.hosts
def test_the_real_broker_replaces_a_leader_that_is_killed(tmp_path: Path) -> None:
    if BROKER is None:
        pytest.skip("set RAFTFLEET_TEST_BROKER to the path of RobustMQ's broker-server binary")
    (expected,) = chosen(["crash"])
    with running_cluster(f"crash-{os.getpid()}", tmp_path, BROKER) as cluster:
        done = cluster.drill(expected)
    answers = done.answers
    # A busy machine can make the drill inconclusive.
    assert answers.verdict is not Verdict.FAIL, answers.look_at
    assert answers.failovers
    assert all(failover.predicted for failover in answers.failovers), (
        "its version determines the timing"
    )
    assert not answers.unexpected
    assert list(answers.lost.values()) == [0, 0, 0]
