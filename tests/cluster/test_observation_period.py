"""The observation period at the end of a drill outlasts slow starts and late outages."""

import threading
from itertools import count
from types import SimpleNamespace
from typing import Any

import pytest

from raftfleet.cluster.api.direct_address import direct_address
from raftfleet.cluster.selection import view_of
from raftfleet.cluster.waits import Waits
from raftfleet.journal.events import FaultIntent, NodeReady, WaitBegan, WaitEnded
from raftfleet.testing.system import FakeSystem
from raftfleet.workload.drill_writes import DrillWrites
lazy from tests.cluster.bench import Bench


def test_it_begins_when_started_nodes_are_up_and_ends_when_writes_resume(bench: Bench) -> None:
    cluster = bench.cluster(FakeSystem(), bench.nodes(1))
    counts = iter([10, 20, 20, 20])  # at its start, at its end, and twice during an outage
    traffic: Any = SimpleNamespace(
        under_way=True,
        acknowledged=lambda: {"n1": next(counts, 21)},
        await_acknowledged=lambda *_, **__: None,
    )
    writes = DrillWrites(
        cluster, Waits(cluster), threading.Event(), lambda: view_of(cluster).down, direct_address
    )
    writes.traffic = traffic
    with cluster.observing():
        cluster.launch("n1")
        writes.await_started_nodes()
        writes.observe_for(0)
    waits = {wait.what: wait for wait in bench.all(WaitBegan)}
    assert bench.only(NodeReady).seq < waits["delayed effects of the faults"].seq
    assert next(counts, None) is None
    assert bench.all(WaitEnded)[-1].met


@pytest.mark.parametrize(
    ("drops_writes", "is_faulty", "expected"),
    [(True, False, [["n1"]]), (True, True, []), (False, False, [])],
)
def test_dropped_writes_are_abandoned_only_on_serving_nodes_of_a_healed_cluster(
    bench: Bench, *, drops_writes: bool, is_faulty: bool, expected: list[list[str]]
) -> None:
    system, counts, abandoned = FakeSystem(), count(step=10), []
    system.drops_writes = drops_writes
    cluster = bench.cluster(system, bench.nodes(2))
    if is_faulty:
        cluster.recorder.record(FaultIntent(fault="f", kind="pause", targets=("n2",)))
    writes = DrillWrites(cluster, Waits(cluster), threading.Event(), tuple, direct_address)
    writes.traffic = SimpleNamespace(
        under_way=True,
        acknowledged=lambda: {"n1": next(counts), "n2": 7},
        await_acknowledged=lambda *_, **__: None,
        abandon=lambda vias, _: abandoned.append(vias),
    )
    writes.observe_for(0)
    assert abandoned == expected


@pytest.mark.parametrize("step", [1, 0], ids=["writes succeed", "outage"])
def test_the_time_since_the_fault_counts_only_if_writes_succeed(bench: Bench, step: int) -> None:
    cluster, counts = bench.cluster(FakeSystem(), bench.nodes(1)), count(step=step)
    writes = DrillWrites(cluster, Waits(cluster), threading.Event(), tuple, direct_address)
    writes.traffic = SimpleNamespace(under_way=False, acknowledged=lambda: {"n1": next(counts)})
    assert writes.observe_for(60 if step else 0.05, elapsed=60) is bool(step)


@pytest.mark.parametrize("is_up", [True, False])
def test_it_ends_early_only_if_all_nodes_agree(bench: Bench, *, is_up: bool) -> None:
    cluster = bench.cluster(FakeSystem(), bench.nodes(1))
    writes = DrillWrites(cluster, Waits(cluster), threading.Event(), tuple, direct_address)
    with cluster.observing():
        if is_up:
            cluster.start(["n1"])
        assert writes.observe_for(60 if is_up else 0.05, until_agreement=True) is is_up
