"""A drill can wait for in-sync replicas, and send a sample of messages through new clients."""

from __future__ import annotations

import threading
from typing import TYPE_CHECKING, Any

import pytest

from raftfleet.clock import SystemClock
from raftfleet.journal import Recorder
from raftfleet.journal import messaging_events as ev
from raftfleet.workload.messaging.sample import sample_delivery
from raftfleet.workload.messaging.workers import Context

from .fake_broker import Broker, FakeClient
from .test_traffic import PATIENT, live, running, workload_of  # noqa: F401 - a fixture

if TYPE_CHECKING:
    from collections.abc import Mapping


class Replicated(FakeClient):
    def replicas(self) -> Mapping[str, Mapping[str, bool]]:
        reported: Any = self.target.options["replicas"]
        return dict.fromkeys(self.partitions(), reported)


@pytest.mark.parametrize(
    ("up", "replicas", "problem"),
    [
        (["n1", "n2"], {"1": True, "2": True}, ""),
        (["n1"], {"1": True, "2": False}, ""),
        (["n1"], {"1": True, "2": True}, "p-0 lists n2 as in sync"),
        (["n1", "n2"], {"1": True, "2": False}, "p-0 lists n2 as out of sync"),
        (["n1", "n2"], {"1": True}, "p-0 is not reported to have more than one replica"),
    ],
)
def test_the_in_sync_replicas_must_be_the_running_ones(
    live: list[str],  # noqa: F811
    up: list[str],
    replicas: dict[str, bool],
    problem: str,
) -> None:
    live[:] = up
    with running(workload_of(Broker(), Replicated, replicas=replicas), begin=False) as traffic:
        assert traffic.await_replicas({"1": "n1", "2": "n2"}, 0.01) == problem
    (awaited,) = traffic.events(ev.ReplicasAwaited)
    assert (awaited.problem, awaited.down) == (problem, () if "n2" in up else ("n2",))


def sampled(broker: Broker, timeout: float = PATIENT) -> ev.DeliverySampled:
    context = Context(workload_of(broker), "p-", Recorder(None, SystemClock()), SystemClock())
    return sample_delivery(context, "n2", 5, 0.5, timeout, threading.Event())


def test_a_sample_measures_every_message_and_leaves_nothing_behind() -> None:
    broker = Broker()
    sample = sampled(broker)
    assert (len(sample.latencies), sample.problem) == (5, "")
    assert not broker.partitions
    assert not broker.queues


def test_a_sample_ends_at_a_lost_message() -> None:
    broker = Broker()
    broker.store = lambda _payload: []
    sample = sampled(broker, timeout=0.05)
    assert sample.latencies == ()
    assert sample.problem == "an acknowledged message did not arrive within 0.05 s"
