"""Tests that nodes start one at a time, and the error for a node that does not come up."""

import os
import socket
import struct
import subprocess
import sys
import threading
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor

import pytest

from raftfleet.cluster.process.start import _not_a_member
from raftfleet.cluster.waits import Waits
from raftfleet.domain.cluster.agreement import awaits_quorum
from raftfleet.domain.cluster.cluster_state import ClusterState, ProcessState
from raftfleet.domain.values import GroupStatus, Incarnation, NodeIdentity, Port, Role
from raftfleet.errors import InterruptedRun, NodeError
from raftfleet.journal.events import (
    ClusterDescribed,
    CoverageSampled,
    NodeExited,
    NodeFound,
    NodeReady,
    NodeStarted,
    StatusSeen,
    WaitBegan,
    WaitEnded,
)
from raftfleet.journal.fold import fold
from raftfleet.systems.protocol import AccessError, Node
from raftfleet.testing.journal import Story
from raftfleet.testing.running_cluster import free_ports
from raftfleet.testing.system import FakeSystem, toy_node, toy_status
from tests.cluster.bench import Bench, until
lazy from raftfleet.cluster import Cluster


def test_the_next_is_started_when_the_one_before_is_up(bench: Bench) -> None:
    cluster = bench.cluster(FakeSystem(), bench.nodes(3))
    assert cluster.start(["n1", "n2", "n3"]) == ("n1", "n2", "n3")
    told = [
        (type(event).__name__, event.node)
        for event in bench.recorder.journal().events
        if isinstance(event, NodeStarted | NodeReady)
    ]
    assert told == [
        (kind, name) for name in ("n1", "n2", "n3") for kind in ("NodeStarted", "NodeReady")
    ]
    ready = bench.all(NodeReady)[-1]
    assert ready.seen_by == ("n1", "n2", "n3")
    assert ready.listening == ("status",)
    for began, up in zip(bench.all(NodeStarted), bench.all(NodeReady), strict=True):
        assert up.since is None or began.at.lo <= up.since <= up.t
    assert cluster.start(["n1", "n2", "n3"]) == ()
    assert len(bench.all(NodeStarted)) == 3


def test_a_node_is_up_without_the_ports_of_processes_beside_it(bench: Bench) -> None:
    class WithWatcher(FakeSystem):
        def ports(self, node: Node) -> list[Port]:
            (beside,) = free_ports(1)
            return [*super().ports(node), Port("watcher", beside, beside=True)]

    cluster = bench.cluster(WithWatcher(), bench.nodes(1))
    assert cluster.start(["n1"]) == ("n1",)
    assert bench.all(NodeReady)[-1].listening == ("status",)


def test_a_start_waits_for_a_connection_that_has_the_nodes_port(bench: Bench) -> None:
    client = socket.socket()
    client.bind(("127.0.0.1", 0))
    client.connect(client.getsockname())
    client.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
    node = toy_node("n1", 1, bench.folder / "n1", client.getsockname()[1])
    cluster = bench.cluster(FakeSystem(), [node])

    def release(event) -> None:
        if isinstance(event, WaitBegan) and "outgoing connection" in event.what:
            client.close()

    bench.recorder.subscribe(release)
    with client:
        assert cluster.start(["n1"]) == ("n1",)


def test_a_node_that_was_only_launched_is_waited_for_later(bench: Bench) -> None:
    cluster = bench.cluster(FakeSystem(), bench.nodes(2))
    assert cluster.launch("n1")
    assert cluster.launch("n2")
    assert bench.all(NodeReady) == []
    assert cluster.await_ready() == ()
    assert {event.node for event in bench.all(NodeReady)} == {"n1", "n2"}
    assert not cluster.launch("n1")
    assert cluster.await_ready() == ()
    assert len(bench.all(NodeReady)) == 2


def test_a_node_that_was_launched_and_stopped_is_waited_for_no_more(bench: Bench) -> None:
    cluster = bench.cluster(FakeSystem(), bench.nodes(1))
    cluster.launch("n1")
    with cluster.observing():
        assert Waits(cluster).answers(["n1"], 30.0) is None
        cluster.stop("n1", "TERM", 10.0)
        assert cluster.await_ready() == ()
    assert bench.all(NodeReady) == []


def test_a_node_that_was_launched_and_died_says_how(bench: Bench) -> None:
    cluster = bench.cluster(FakeSystem(), bench.nodes(1, dies=3))
    cluster.launch("n1")
    with pytest.raises(NodeError, match="exit status 3"):
        cluster.await_ready()


def test_a_node_that_exits_at_once_shows_status_and_last_lines(bench: Bench) -> None:
    (node,) = bench.nodes(1, dies=3)
    cluster = bench.cluster(FakeSystem(), [node])
    with pytest.raises(NodeError) as caught:
        cluster.start(["n1"])
    text = str(caught.value)
    assert "n1 ended" in text
    assert "exit status 3" in text
    assert "cannot go on: the toy is configured to exit" in text
    assert "\x1b" not in text
    assert "secret-of-the-toy" not in text
    assert len(text.splitlines()) < 30
    exited = bench.only(NodeExited)
    assert exited.status == 3
    assert exited.latency is None
    assert bench.all(NodeReady) == []
    assert not bench.all(WaitEnded)[-1].met
    assert bench.recorder.cluster_state.process_state("n1") is ProcessState.DOWN


@pytest.fixture
def holder() -> Iterator[tuple[int, int]]:
    """A process that holds a port: (port, pid)."""
    (port,) = free_ports(1)
    code = f"import socket; s = socket.create_server(('', {port})); print(1, flush=True); input()"
    process = subprocess.Popen(
        [sys.executable, "-c", code], stdin=subprocess.PIPE, stdout=subprocess.PIPE
    )
    assert process.stdout is not None
    process.stdout.readline()
    try:
        yield port, process.pid
    finally:
        process.communicate(b"\n")


def test_whoever_holds_a_port_is_named(bench: Bench, holder: tuple[int, int]) -> None:
    port, pid = holder
    (node,) = bench.nodes(1, extra_ports=[port])
    cluster = bench.cluster(FakeSystem(), [node])
    with pytest.raises(NodeError) as caught:
        cluster.start(["n1"])
    text = str(caught.value)
    assert f"tcp port {port} (extra1) is held by pid {pid} " in text
    assert "Address already in use" in text


def test_a_node_that_never_listens_is_too_late_and_says_on_what(bench: Bench) -> None:
    (port,) = free_ports(1)
    (node,) = bench.nodes(1)
    system = FakeSystem()
    cluster = bench.cluster(system, [node])
    node.variables["toy_extra_ports"] = [port]  # type: ignore[index]  # after its files were written
    with pytest.raises(NodeError, match=rf"not listening on tcp {port} \(extra1\)") as caught:
        cluster.start(["n1"], timeout=2.0)
    assert "toy node is ready" in str(caught.value), "its log said so, and was not believed"
    assert bench.all(NodeReady) == []
    assert f"tcp {port}" in bench.all(WaitEnded)[-1].last_seen


def test_a_node_that_listens_on_another_port_has_that_port_in_the_hint(bench: Bench) -> None:
    actual, expected = free_ports(2)
    (node,) = bench.nodes(1, extra_ports=[actual])
    cluster = bench.cluster(FakeSystem(), [node])
    node.variables["toy_extra_ports"] = [expected]  # type: ignore[index]
    with pytest.raises(NodeError, match=f"not listening on tcp {expected}") as caught:
        cluster.start(["n1"], timeout=2.0)
    assert f"The node listens on tcp {actual}." in caught.value.hint


@pytest.mark.parametrize("asked", ["n1", "n2"])
def test_a_node_that_no_view_names_a_voter_is_not_up(bench: Bench, asked: str) -> None:
    """Either its own view lacks it, or that of another live node."""
    system = FakeSystem()
    cluster = bench.cluster(system, bench.nodes(2))
    without = {"main": toy_status(1, 1, (1,), 1)}
    whole = {"main": toy_status(1, 1, (1, 2), 1)}
    system.answers = {name: lambda: whole for name in ("n1", "n2")}
    cluster.start(["n1"])
    system.answers[asked] = lambda: without
    with pytest.raises(
        NodeError, match=f"{asked} does not list it as a voter of the Raft group `main`"
    ):
        cluster.start(["n2"], timeout=4)
    assert [event.node for event in bench.all(NodeReady)] == ["n1"]


def test_a_node_that_responds_without_a_role_has_not_rejoined() -> None:
    story = Story().running()
    assert not _not_a_member(story.recorder.cluster_state, "n3", FakeSystem())[0]
    story.say("n3", role=None, last_applied=None)
    assert "reports no role" in _not_a_member(story.recorder.cluster_state, "n3", FakeSystem())[0]


def test_nodes_that_need_a_quorum_are_started_together(bench: Bench) -> None:
    """After a shutdown of all, no node opens its last port before a majority runs."""
    (late,) = free_ports(1)
    nodes = bench.nodes(3)
    cluster = bench.cluster(FakeSystem(), nodes)
    nodes[0].variables["toy_extra_ports"] = [late]  # type: ignore[index]
    with cluster.observing():
        assert cluster.start(["n1"], timeout=20) == ("n1",)
        assert bench.all(NodeReady) == [], "it was left waiting, and not said to be up"
        assert not bench.all(WaitEnded)[-1].met
        # Now a majority runs, and the port is still another's: nothing excuses that.
        stranger = socket.create_server(("", late))
        with stranger, pytest.raises(NodeError, match=f"n1 is not up.*tcp {late}"):
            cluster.start(["n2"], timeout=3)
    assert [event.node for event in bench.all(NodeReady)] == ["n2"]


def test_a_node_left_waiting_is_waited_for_by_the_next_start(bench: Bench) -> None:
    (late,) = free_ports(1)
    nodes = bench.nodes(3)
    cluster = bench.cluster(FakeSystem(), nodes)
    nodes[0].variables["toy_extra_ports"] = [late]  # type: ignore[index]
    with cluster.observing():
        cluster.start(["n1"], timeout=20)
        nodes[0].variables["toy_extra_ports"] = []  # type: ignore[index]  # as if it had opened it
        cluster.start(["n2"], timeout=20)
    assert sorted(event.node for event in bench.all(NodeReady)) == ["n1", "n2"]


def slow_node(bench: Bench, system: FakeSystem) -> tuple[Cluster, Callable[[], None]]:
    """Return a cluster in which n1 and n2 are up, and a function that lets n3 become ready."""
    (late,) = free_ports(1)
    nodes = bench.nodes(3)
    cluster = bench.cluster(system, nodes)
    cluster.start(["n1", "n2"])
    nodes[2].variables["toy_extra_ports"] = [late]  # type: ignore[index]
    return cluster, nodes[2].variables["toy_extra_ports"].clear


def test_the_wait_for_a_slow_start_continues_while_its_peers_are_silent(bench: Bench) -> None:
    def no_response() -> dict[str, GroupStatus]:
        raise AccessError("timed out")

    system = FakeSystem()
    cluster, finish_start = slow_node(bench, system)
    with cluster.observing(), ThreadPoolExecutor(1) as pool:
        system.answers = {"n1": no_response, "n2": no_response}
        start = pool.submit(cluster.start, ["n3"], timeout=60)
        until(lambda: bench.recorder.cluster_state.live() == ("n3",), "the silence of the peers")
        samples = len(bench.all(CoverageSampled))
        until(lambda: len(bench.all(CoverageSampled)) > samples + 2, "more than the quorum wait")
        assert not start.done()
        system.answers = {}
        finish_start()
        assert start.result() == ("n3",)
    assert bench.all(NodeReady)[-1].node == "n3"


def test_readiness_is_recorded_after_the_wait_has_timed_out(bench: Bench) -> None:
    cluster, finish_start = slow_node(bench, FakeSystem())
    with cluster.observing(), cluster.sampling():
        with pytest.raises(NodeError, match="n3 is not up"):
            cluster.start(["n3"], timeout=0.5)
        finish_start()
        until(lambda: bench.recorder.cluster_state.node("n3").ready, "the readiness of n3")
        assert cluster.start(["n3"]) == ()
    assert [event.node for event in bench.all(NodeReady)].count("n3") == 1


def test_of_many_missing_ports_only_some_are_listed(bench: Bench) -> None:
    ports = free_ports(7)
    (node,) = bench.nodes(1)
    cluster = bench.cluster(FakeSystem(), [node])
    node.variables["toy_extra_ports"] = ports  # type: ignore[index]
    with pytest.raises(NodeError, match=rf"tcp {ports[3]} \(extra4\) and 3 more") as caught:
        cluster.start(["n1"], timeout=1.0)
    assert str(ports[4]) not in str(caught.value)


def test_an_interruption_ends_the_wait(bench: Bench) -> None:
    (port,) = free_ports(1)
    (node,) = bench.nodes(1)
    cluster = bench.cluster(FakeSystem(), [node])
    node.variables["toy_extra_ports"] = [port]  # type: ignore[index]
    stop = threading.Event()
    stop.set()
    with pytest.raises(InterruptedRun):
        cluster.start(["n1"], stop=stop)


def test_a_node_that_dies_later_in_its_start_is_told_from_one_that_is_late(bench: Bench) -> None:
    def answer() -> dict[str, GroupStatus]:
        return {"main": toy_status(1, 1, (2,), 1)}

    system = FakeSystem()
    cluster = bench.cluster(system, bench.nodes(1))
    system.answers["n1"] = answer
    failure: list[BaseException] = []

    def start() -> None:
        try:
            cluster.start(["n1"])
        except NodeError as error:
            failure.append(error)

    starting = threading.Thread(target=start)
    starting.start()
    until(lambda: bench.all(NodeStarted), "the start")
    running = bench.all(NodeStarted)[0].incarnation
    os.kill(running.pid, 9)
    starting.join(30)
    assert "signal 9" in str(failure[0])


def cluster_state(
    views: dict[str, tuple[tuple[str, ...], ...]], down: tuple[str, ...] = ()
) -> ClusterState:
    """Return a picture in which these nodes answer with these voters."""
    names = sorted({*views, *down})
    told: list[ClusterDescribed | NodeFound | StatusSeen] = [
        ClusterDescribed(
            system="toy",
            nodes=tuple(NodeIdentity(name, name[1:], "", "") for name in names),
            groups=("main",),
            timing=None,
            ports={},
            markers={},
            exit_bound=1,
            watchdog=None,
            poll_period=0.02,
            t=1,
        )
    ]
    for name in names:
        running = None if name in down else Incarnation(int(name[1:]), 1, 1)
        told.append(NodeFound(node=name, incarnation=running, t=1))
    for name, voters in views.items():
        status = GroupStatus(term=1, role=Role.FOLLOWER, voters=voters)
        told.append(StatusSeen(node=name, since=1, t=1, groups={"main": status}))
    return fold(told)


TRIO = (("n1", "n2", "n3"),)


@pytest.mark.parametrize(
    ("views", "lacking"),
    [
        ({"n1": TRIO}, True),
        ({"n1": TRIO, "n2": TRIO}, False),
        ({"n1": (("n1",),)}, False),
        ({"n1": TRIO, "n4": TRIO}, True),
        ({"n1": (("n1", "n2"), ("n1", "n2", "n3")), "n2": TRIO}, False),
        ({"n1": (("n1",), ("n1", "n2", "n3"))}, True),
    ],
)
def test_a_node_waits_for_others_when_its_voters_are_down(
    views: dict[str, tuple[tuple[str, ...], ...]], lacking: bool
) -> None:
    down = tuple(name for name in ("n2", "n3") if name not in views)
    assert awaits_quorum(cluster_state(views, down), "n1") is lacking


def test_of_a_node_that_does_not_answer_nothing_is_known() -> None:
    assert not awaits_quorum(cluster_state({"n2": TRIO}, ("n1", "n3")), "n1")
