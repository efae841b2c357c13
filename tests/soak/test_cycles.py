"""Actions that `serve` repeats do not use more memory, handles or threads each time."""

import gc
import os
from collections.abc import Callable
from concurrent.futures import ProcessPoolExecutor
from contextlib import ExitStack
from itertools import pairwise
from multiprocessing import get_context
from types import SimpleNamespace
lazy from pathlib import Path

import pytest

from raftfleet.commands.serve.address import Address, listen
from raftfleet.commands.serve.pages import Pages
from raftfleet.commands.serve.probe import Target
from raftfleet.commands.serve.self_metrics import SelfMetrics
from raftfleet.commands.serve.watch import ClusterMonitor
from raftfleet.commands.serve.web_config import Users
from raftfleet.commands.serve.web_server import WebServer
from raftfleet.journal import Recorder
from raftfleet.testing.system import FakeSystem
from raftfleet.transport import LocalOptions, make_transport
from raftfleet.util.clock import SystemClock
from tests.cluster.bench import Bench, end_lives, until
from tests.commands.serve.conftest import get
from tests.commands.serve.test_daemon import Scene
from tests.soak.usage import Usage, early_and_late, grown
lazy from raftfleet.cluster import Cluster

FEW, STEP, MANY = 5, 10, 40


def held(cycle: Callable[[], object], times: int) -> tuple[int, int, int]:
    """Run ``times`` cycles, and return the numbers of file descriptors, threads and objects."""
    for _ in range(times):
        cycle()
    gc.collect()
    usage = Usage.of(os.getpid())
    return int(usage.handles), int(usage.threads), len(gc.get_objects())


def assert_flat(cycle: Callable[[], object]) -> None:
    """Assert that no resource count grows by one or more per cycle.

    Only growth in every step counts. Lazy imports and a pool's further threads allocate in some steps.
    """
    counts = [held(cycle, times) for times in (FEW, *[STEP] * (MANY // STEP))]
    names = ("handles", "threads", "objects")
    growth = {n: min(b - a for a, b in pairwise(c)) for n, *c in zip(names, *counts, strict=True)}
    more = {name: count for name, count in growth.items() if count >= STEP}
    assert not more, f"more after each {STEP} cycles: {more}"


def in_own_process(measure: Callable[..., None], *args: object) -> None:
    """Run a measurement in a new process, where threads from earlier tests cannot affect it."""
    with ProcessPoolExecutor(1, mp_context=get_context("spawn")) as pool:
        pool.submit(measure, *args).result()


def measure_drills() -> None:
    scene = Scene({"a": 60}, runs=0, lasting=1)

    def drills() -> None:
        scene.runs += 10
        scene.daemon._stopping = False
        scene.daemon.run()

    assert_flat(drills)
    assert len(scene.ran) == 10 * (FEW + MANY)


def test_drills_leave_nothing_in_memory() -> None:
    in_own_process(measure_drills)


def served(bench: Bench, trio: Cluster) -> None:
    """Start a new watcher, as a reload does, and request every endpoint."""
    clock = SystemClock()
    transports = {name: make_transport(name, LocalOptions()) for name in trio.names}
    watch = ClusterMonitor(
        "bench",
        trio.system,
        trio.nodes,
        transports,
        clock,
        period=0.02,
        root=str(bench.state),
    )
    self_metrics = SelfMetrics(clock, dict)
    self_metrics.clusters = {
        "raft": SimpleNamespace(watch=watch, suspension=SimpleNamespace(reason=""))
    }
    accesses = {name: watch.cluster.access(name) for name in trio.names}
    pages = Pages(
        [watch.live.metric_values, self_metrics.metric_values],
        self_metrics.answered,
        Users({}),
        clock,
        targets=lambda _: Target("bench", trio.system, trio.nodes, accesses, trio.names),
        groups=("bench",),
        healthy=lambda: None,
        ready=lambda: None,
    )
    with listen(Address("127.0.0.1", 0)) as listener, WebServer(listener, pages) as server:
        host, port = listener.getsockname()
        with watch:
            until(lambda: watch.ready and watch.health_problem() is None, "a steady state")
            for page in ("/metrics", "/probe?target=bench", "/no-such-page"):
                get((host, port), page)
        until(lambda: server.open == 0, "the end of the connections")


def measure_reloads(folder: Path) -> None:
    bench = Bench(folder, Recorder(None, SystemClock()))
    trio = bench.cluster(FakeSystem(), bench.nodes(3))
    try:
        trio.start(["n1", "n2", "n3"])
        assert_flat(lambda: served(bench, trio))
    finally:
        end_lives(folder / "state")


def test_reloads_and_scrapes_leave_no_handle_and_no_thread(tmp_path: Path) -> None:
    in_own_process(measure_reloads, tmp_path)


def measure_open_files(file: Path) -> None:
    with ExitStack() as kept:
        assert_flat(lambda: kept.enter_context(file.open("w")))


def test_a_leak_of_one_file_descriptor_per_cycle_is_detected(tmp_path: Path) -> None:
    with pytest.raises(AssertionError, match="handles"):
        in_own_process(measure_open_files, tmp_path / "x")


def test_growth_after_the_warm_up_is_reported() -> None:
    flat = [Usage(20, 10, 60.0)] * 4
    leaking = [Usage(20 + i, 10, 60.0 + 5 * i) for i in range(20)]
    assert grown(*early_and_late(flat)) == []
    assert grown(*early_and_late(leaking)) == [
        "handles: 22.5, later 38.5",
        "memory: 72.5, later 152.5",
    ]
