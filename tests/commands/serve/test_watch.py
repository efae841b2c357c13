"""Monitoring survives node and host failures, reports them, and changes nothing."""

import os
import signal
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor, wait
from types import SimpleNamespace
from typing import cast
lazy import io

import pytest
from msgspec.structs import replace

from raftfleet.cluster import Cluster, Holder, LockStatus
from raftfleet.commands.serve.self_metrics import SelfMetrics
from raftfleet.commands.serve.watch import KEPT, ClusterMonitor
from raftfleet.domain.cluster.cluster_state import ProcessState
from raftfleet.errors import AuthenticationError, LockLostError, UnreachableError
from raftfleet.journal import Recorder
from raftfleet.journal import events as ev
from raftfleet.journal.events import StatusMissed
from raftfleet.testing.system import FakeSystem
from raftfleet.transport import Command, LocalOptions, Transport, make_transport
from raftfleet.util.clock import SystemClock
from tests.cluster.bench import Bench, end_lives, until
lazy from raftfleet.transport.protocol import Outcome


class Gate:
    """A way to a host that can be shut with an error."""

    def __init__(self, inner: Transport) -> None:
        self._inner = inner
        self.shut: UnreachableError | None = None
        self.knocks = 0

    def __getattr__(self, name: str) -> object:
        return getattr(self._inner, name)

    def connect(self, *, timeout: float) -> None:
        self.knocks += 1
        if self.shut:
            raise self.shut
        self._inner.connect(timeout=timeout)

    def run(self, command: Command, *, timeout: float, stdin: bytes = b"") -> Outcome:
        if self.shut:
            raise self.shut
        return self._inner.run(command, timeout=timeout, stdin=stdin)


@pytest.fixture(scope="module")
def bench(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Bench]:
    folder = tmp_path_factory.mktemp("watch")
    with Recorder(folder / "run", SystemClock()) as recorder:
        yield (bench := Bench(folder, recorder))
        bench.close()
    end_lives(folder / "state")


@pytest.fixture(scope="module")
def trio(bench: Bench) -> Cluster:
    """Three toys that run."""
    cluster = bench.cluster(FakeSystem(), bench.nodes(3))
    cluster.start(["n1", "n2", "n3"])
    return cluster


@pytest.fixture
def gates(trio: Cluster) -> dict[str, Gate]:
    return {name: Gate(make_transport(name, LocalOptions())) for name in trio.names}


@pytest.fixture
def watch(
    bench: Bench, trio: Cluster, gates: dict[str, Gate], monkeypatch: pytest.MonkeyPatch
) -> Iterator[ClusterMonitor]:
    monkeypatch.setattr("raftfleet.commands.serve.watch._HOST_CHECK_SECONDS", 0.1)
    monkeypatch.setattr("raftfleet.commands.serve.retry._FIRST_PAUSE", 0.05)
    monkeypatch.setattr("raftfleet.commands.serve.retry._FIRST_AFTER_REFUSAL", 0.05)
    with ClusterMonitor(
        "bench",
        trio.system,
        trio.nodes,
        cast("dict[str, Transport]", gates),
        SystemClock(),
        period=0.05,
        root=str(bench.state),
    ) as made:
        until(lambda: made.ready and made.health_problem() is None, "a steady state")
        yield made


def own_of(watch: ClusterMonitor) -> SelfMetrics:
    self_metrics = SelfMetrics(SystemClock(), dict)
    self_metrics.clusters = {
        "raft": SimpleNamespace(watch=watch, suspension=SimpleNamespace(reason=""))
    }
    return self_metrics


def test_a_whole_cluster_is_steady_and_watched(watch: ClusterMonitor) -> None:
    self_metrics, live = own_of(watch).metric_values(), watch.live.metric_values()
    assert self_metrics.value("raftfleet_cluster_steady", "bench") == 1
    assert self_metrics.value("raftfleet_host_reachable", "bench", "n2") == 1
    assert live.value("raftfleet_raft_has_leader", "bench", "main") == 1
    assert live.value("raftfleet_node_standing", "bench", "n3", "alive") == 1
    assert watch.alive
    assert watch.locked() is None


def test_a_host_check_waits_for_a_concurrent_check_of_the_same_node(
    watch: ClusterMonitor, gates: dict[str, Gate]
) -> None:
    """A skipped check made the watch ready too early, and reported a lost host as recovered."""
    gates["n3"].shut = UnreachableError("n3: no route to host")
    until(lambda: "n3" in watch.host_errors, "the failed check")
    with ThreadPoolExecutor(1) as pool, watch.cluster.process("n3")._lock:
        check = pool.submit(watch._check_host, "n3")
        assert not wait([check], timeout=0.2).done
    assert "n3" in watch.host_errors


def test_requests_that_the_end_of_monitoring_aborts_are_not_logged(
    watch: ClusterMonitor, gates: dict[str, Gate], lines: io.StringIO
) -> None:
    watch.__exit__()
    gates["n3"].shut = UnreachableError("the connection was closed by raftfleet")
    watch._check_host("n3")
    watch.recorder.record(ev.StatusMissed(node="n3", since=0.0, reason="closed by raftfleet"))
    assert "level=warn" not in lines.getvalue()


def test_a_node_that_dies_and_comes_back(
    watch: ClusterMonitor, trio: Cluster, lines: io.StringIO
) -> None:
    running = watch.cluster_state.node("n3").incarnation
    assert running is not None
    os.kill(running.pid, signal.SIGKILL)
    until(lambda: watch.cluster_state.process_state("n3") is ProcessState.DOWN, "the end of it")
    assert own_of(watch).metric_values().value("raftfleet_cluster_steady", "bench") == 0
    assert watch.live.metric_values().value("raftfleet_raft_term", "bench", "main", "n3") is None
    assert "n3" in str(watch.health_problem())
    trio.start(["n3"])
    until(lambda: watch.health_problem() is None, "its return")
    output = lines.getvalue()
    assert 'msg="node is not responding" cluster=bench node=n3' in output
    assert 'msg="node is responding again" cluster=bench node=n3' in output
    assert watch.alive


@pytest.mark.parametrize(
    ("error", "reason"),
    [
        (UnreachableError("n2: no route to host"), "unreachable"),
        (
            AuthenticationError("n2: wrong password", hint="look at ansible_password"),
            "authentication",
        ),
    ],
)
def test_an_unreachable_host_is_reported_and_noticed_when_it_is_back(
    watch: ClusterMonitor,
    gates: dict[str, Gate],
    lines: io.StringIO,
    error: UnreachableError,
    reason: str,
) -> None:
    gates["n2"].shut = error
    until(lambda: "n2" in watch.host_errors, "the trouble")
    metric_values = own_of(watch).metric_values()
    assert metric_values.value("raftfleet_host_reachable", "bench", "n2") == 0
    assert metric_values.value("raftfleet_host_trouble", "bench", "n2", reason) == 1
    assert metric_values.value("raftfleet_host_reachable", "bench", "n1") == 1
    assert watch.health_problem() is None  # its API answers all the same
    with pytest.raises(UnreachableError, match="n2"):
        watch.locked()
    until(lambda: "host check failed" in lines.getvalue(), "its line, which follows")
    assert error.message in lines.getvalue()
    assert lines.getvalue().count("host check failed") == 1
    gates["n2"].shut = None
    until(lambda: not watch.host_errors, "its return")
    until(lambda: "host is back" in lines.getvalue(), "its line, which follows")
    assert 'msg="host is back" cluster=bench node=n2' in lines.getvalue()


def test_the_lock_of_another_controller_is_seen(
    watch: ClusterMonitor, bench: Bench, trio: Cluster
) -> None:
    transports = {name: make_transport(name, LocalOptions()) for name in trio.names}
    other = Cluster(
        "bench",
        trio.system,
        trio.nodes,
        transports,
        Recorder(None, bench.clock),
        bench.clock,
        root=str(bench.state),
        holder=Holder.ourselves("run x", bench.clock.wall()),
    )
    assert other.lock is not None
    other.lock.acquire()
    try:
        assert "run x" in str(watch.locked())
    finally:
        other.lock.release()
    assert watch.locked() is None


def test_a_watch_cannot_change_anything(watch: ClusterMonitor) -> None:
    with pytest.raises(LockLostError):
        watch.cluster.stop("n1", "KILL", 1)
    assert watch.cluster_state.process_state("n1") is ProcessState.ALIVE


def test_its_journal_keeps_only_the_newest(watch: ClusterMonitor) -> None:
    for number in range(2 * KEPT):
        watch.recorder.record(StatusMissed(node=f"x{number % 3}", since=0.0, reason="-"))
    assert len(watch.recorder.journal().events) == KEPT


def test_hosts_are_not_checked_while_a_drill_runs(
    watch: ClusterMonitor, gates: dict[str, Gate]
) -> None:
    watch.paused.set()
    ticks = watch.recorder.cluster_state.t
    until(lambda: watch.recorder.cluster_state.t > ticks + 1, "a tick, after what was under way")
    knocks = gates["n1"].knocks
    ticks = watch.recorder.cluster_state.t
    until(lambda: watch.recorder.cluster_state.t > ticks + 1, "another tick")
    assert gates["n1"].knocks == knocks


@pytest.mark.parametrize(
    ("token", "held", "left", "disturbed"),
    [
        ("killed", True, 20, True),
        ("killed", False, -10, True),
        ("killed", False, -600, False),
        ("before a reboot", False, 600, False),
        ("", False, 0, False),
    ],
)
def test_a_killed_run_postpones_audits_for_a_limited_time(
    watch: ClusterMonitor, token: str, held: bool, left: float, disturbed: bool
) -> None:
    dead = replace(Holder.ourselves("run x", 0), start="-1")
    status = LockStatus(dead, token, held, left, epoch=1, now=0)
    watch.cluster.lock.look = lambda: {"n1": status}  # type: ignore[method-assign,union-attr]
    assert watch.locked() is None, "the next drill takes the lock over"
    assert watch.is_disturbed() is disturbed
