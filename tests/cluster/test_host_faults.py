"""Tests that faults are armed on all hosts first, and undone everywhere if one host fails."""

import os
import re
import signal
import subprocess
from collections.abc import Iterator
from dataclasses import replace
from pathlib import Path
from types import SimpleNamespace
from typing import Any, cast

import msgspec
import pytest

from raftfleet.cluster.hosts.host_faults import FaultPlan, HostFaults
from raftfleet.cluster.hosts.host_shell import Reply
from raftfleet.cluster.locking.heal import find_residue
from raftfleet.domain.values import Interval
from raftfleet.errors import NodeError, RaftfleetError, UnreachableError
from raftfleet.faults.host_fault import functions_of
from raftfleet.journal import Recorder
from raftfleet.journal import events as ev
from raftfleet.testing.system import FakeSystem, toy_node
from raftfleet.testing.transport import FakeTransport
from raftfleet.transport import Exited
from raftfleet.util.clock import SystemClock
from tests.cluster.bench import Bench, events_of, until
lazy from raftfleet.cluster import Cluster
lazy from raftfleet.systems import Node

NODES = ("n1", "n2", "n3")
SAYS = {"arm": "armed", "inject": "injected", "holds": "holds", "undo": "undone"}
SLEEPS = "exec sleep 600"


@pytest.fixture
def recorder(tmp_path: Path) -> Iterator[Recorder]:
    with Recorder(tmp_path / "run", SystemClock()) as made:
        yield made


class Hosts:
    """Three hosts that write down every step; ``replies`` are what single hosts say instead."""

    def __init__(self, recorder: Recorder, **replies: str | RaftfleetError) -> None:
        self.did: list[tuple[str, str]] = []
        self.replies = replies
        self.now = 1.0
        self.transports = {node: FakeTransport(node) for node in NODES}
        self.nodes: dict[str, Node] = {}
        self.cluster = SimpleNamespace(
            recorder=recorder,
            names=NODES,
            lock=None,
            remember_led=lambda _: None,
            restarts=SimpleNamespace(before_stop=lambda *_, **__: None),
            process=self.process,
            system=None,
            settings=SimpleNamespace(as_running=lambda node: self.process(node).shell.node),
            name="raft",
            collect_logs=lambda _: None,
            clock=SystemClock(),
            clocks=SimpleNamespace(
                fresh=lambda _: None,
                to_host_time=lambda _, ours: ours,
                to_controller_time=lambda _, theirs: theirs,
            ),
        )
        self.faults = HostFaults(cast("Cluster", self.cluster))

    def process(self, node: str) -> Any:
        def take(_: str, *, act: str = "log", **__: object) -> Reply:
            self.did.append((act, node))
            reply = self.replies.get(f"{act}_{node}", SAYS.get(act, ""))
            if isinstance(reply, RaftfleetError):
                raise reply
            lines = (line.partition(" ") for line in reply.splitlines())
            return Reply(reply, self.now, self.now + 1, {key: [value] for key, _, value in lines})

        dead_man_scripts = lambda *_, **__: {}  # noqa: E731
        shell = SimpleNamespace(
            ask=take,
            change=take,
            dead_man_scripts=dead_man_scripts,
            node=self.nodes.get(node, SimpleNamespace(name=node, variables={})),
            transport=self.transports[node],
        )
        return SimpleNamespace(shell=shell, start_again=lambda _: {})

    def steps(self) -> list[str]:
        return list(dict.fromkeys(act for act, _ in self.did))


def plan(*, in_effect: bool = True) -> FaultPlan:
    return FaultPlan(
        "pause", "pause", NODES, "", {node: {} for node in NODES}, (), lambda: in_effect
    )


@pytest.mark.parametrize(("last", "failed"), [(5.009, ""), (5.024, "its hosts were 22 ms apart")])
def test_simultaneous_faults_must_start_within_10_ms(
    recorder: Recorder, last: float, failed: str
) -> None:
    struck = {"n1": (5.0, 5.002), "n2": (5.001, 5.003), "n3": (last, last + 0.001)}
    replies = {f"inject_{node}": f"cut_at {lo} {hi}" for node, (lo, hi) in struck.items()}
    hosts = Hosts(recorder, **replies)
    assert hosts.faults.inject(msgspec.structs.replace(plan(), concurrently=True)) is not bool(
        failed
    )
    assert [event.reason for event in events_of(recorder, ev.FaultFailed)] == [failed] * bool(
        failed
    )
    for confirmed in events_of(recorder, ev.FaultConfirmed):
        assert confirmed.struck == {node: Interval(*at) for node, at in struck.items()}
        assert confirmed.at == Interval(5.0, last + 0.001)


def test_all_hosts_are_armed_before_any_fault_is_injected(recorder: Recorder) -> None:
    hosts = Hosts(recorder)
    assert hosts.faults.inject(plan())
    assert [act for act, _ in hosts.did] == ["arm"] * 3 + ["inject"] * 3 + ["holds"] * 3
    assert len(events_of(recorder, ev.FaultConfirmed)) == 1
    assert hosts.faults.nodes_with("pause") == NODES
    hosts.faults.undo("pause", ["n2"])
    assert sorted(hosts.did[9:]) == [("undo", node) for node in NODES]
    assert hosts.faults.nodes_with("pause") == ()


@pytest.mark.parametrize("step", ["arm", "inject", "holds"])
def test_a_failure_on_one_host_undoes_the_fault_everywhere(recorder: Recorder, step: str) -> None:
    hosts = Hosts(recorder, **{f"{step}_n1": UnreachableError("n1: no answer")})
    assert not hosts.faults.inject(plan())
    assert hosts.steps()[-2:] == [step, "undo"]
    assert sorted(hosts.did[-3:]) == [("undo", node) for node in NODES]
    assert [event.reason for event in events_of(recorder, ev.FaultFailed)] == ["n1: no answer"]
    assert hosts.faults.nodes_with("pause") == ()


@pytest.mark.parametrize(("holds_output", "outside"), [("", True), ("holds", False)])
def test_a_fault_without_effect_is_undone(
    recorder: Recorder, holds_output: str, outside: bool
) -> None:
    hosts = Hosts(recorder, holds_n2=holds_output)
    assert not hosts.faults.inject(plan(in_effect=outside))
    assert [event.reason for event in events_of(recorder, ev.FaultFailed)] == [
        "its effect was not seen"
    ]
    assert hosts.steps()[-1] == "undo"


@pytest.mark.parametrize(
    ("reply", "error"), [(UnreachableError("no answer"), UnreachableError), ("", NodeError)]
)
def test_a_failed_undo_stays_recorded_and_the_other_hosts_are_restored(
    recorder: Recorder, reply: str | RaftfleetError, error: type[RaftfleetError]
) -> None:
    hosts = Hosts(recorder, undo_n1=reply)
    assert hosts.faults.inject(plan())
    with pytest.raises(error):
        hosts.faults.undo("pause", ["n1"])
    assert sorted(hosts.did[-3:]) == [("undo", node) for node in NODES]
    assert hosts.faults.nodes_with("pause") == NODES


def test_an_undo_by_the_deadman_is_attributed_to_it(recorder: Recorder) -> None:
    hosts = Hosts(recorder, undo_n3="before")
    assert hosts.faults.inject(plan())
    hosts.faults.undo("pause", NODES)
    assert [event.by for event in events_of(recorder, ev.FaultUndone)] == ["deadman"]


@pytest.mark.parametrize("has_lock", [True, False])
@pytest.mark.parametrize(
    ("now", "log", "expected"),
    [
        (41.0, "began.{0} 51500\nended.{0} 51600\nnow 54000", (16, 18)),
        (5.0, "began.{0} 51500\nended.{0} 51600\nnow 54000", (2, 6)),
        (41.0, "now 1000", (31, 42)),
    ],
    ids=["stalled controller", "sleeping controller", "rebooted host"],
)
def test_a_fault_ends_when_its_host_undid_it(
    recorder: Recorder, has_lock: bool, now: float, log: str, expected: tuple[int, int]
) -> None:
    hosts = Hosts(recorder, inject_n1="injecting 500.0 500.1", undo_n1="before")
    assert hosts.faults.inject(msgspec.structs.replace(plan(), targets=("n1",)))
    (fault,) = recorder.cluster_state.faults
    hosts.replies["log_n1"] = f"armed {fault}\nnow 50100"
    hosts.faults.record_undone_by_hosts()
    assert hosts.faults.nodes_with("pause") == ("n1",)
    hosts.now, hosts.replies["log_n1"] = now, log.format(fault)
    if has_lock:
        hosts.faults.undo("pause", ["n1"])
    else:
        hosts.faults.record_undone_by_hosts()
    (undone,) = events_of(recorder, ev.FaultUndone)
    assert undone.by == "deadman"
    assert (undone.at.lo, undone.at.hi) == pytest.approx(expected, abs=0.02)


def test_a_missing_prerequisite_is_named(recorder: Recorder) -> None:
    hosts = Hosts(recorder, check_n2="missing nft")
    assert (
        hosts.faults.missing_prerequisites(plan())
        == "n2: its host lacks nft: install the package nftables"
    )


def test_a_missing_sudo_privilege_is_named_with_its_sudoers_line(
    recorder: Recorder, tmp_path: Path
) -> None:
    hosts = Hosts(recorder, check_n1="missing nft")
    toy, theirs = toy_node("n1", 1, tmp_path, 7000), {"raft_service": "db", "ansible_become": True}
    hosts.cluster.system, hosts.nodes["n1"] = FakeSystem(), replace(toy, variables=theirs)
    allowed = "".join(f"allowed.{number} /usr/bin/any\n" for number in (0, 1, 2, 3))
    output = f"login ops\nsudo asked\n{allowed}command.4 systemctl kill db\npath.4 /bin/systemctl\n"
    hosts.transports["n1"].on("*", Exited(status=0, stdout=output.encode()))
    wanting = msgspec.structs.replace(plan(), targets=("n1",), rights=("pause", "resume"))
    missing = hosts.faults.missing_prerequisites(wanting)
    assert missing is not None
    assert re.match(r"n1: .*sudo privilege for a pause", missing)
    assert missing.endswith(
        "/etc/sudoers.d/raftfleet: ops ALL=(root) NOPASSWD: /bin/systemctl kill db"
    )


def active_fault(bench: Bench, functions: str) -> tuple[HostFaults, FaultPlan, int]:
    """Start a real process on this machine; return it with a fault for it."""
    process = bench.process(SLEEPS)
    process.start()
    cluster = SimpleNamespace(
        recorder=bench.recorder,
        names=NODES,
        clock=bench.clock,
        lock=None,
        process=lambda _: process,
        remember_led=lambda _: None,
    )
    (life,) = bench.records().glob("life-*")
    pid = int(re.findall(r"^pid (\d+)", life.read_text(), re.MULTILINE)[0])
    fault = FaultPlan("pause", "pause", ("n1",), functions, {"n1": {}})
    return HostFaults(cast("Cluster", cluster)), fault, pid


def state_of(pid: int) -> str:
    with open(f"/proc/{pid}/stat", encoding="utf-8") as stat:  # noqa: PTH123
        return stat.read().rpartition(")")[2].split()[0]


def test_the_host_undoes_a_fault_when_no_run_holds_the_lock(bench: Bench) -> None:
    faults, fault, pid = active_fault(bench, functions_of("node_processes", "pause"))
    faults.inject(fault)  # before the deadman looks, or after that: then nothing is done any more
    until(lambda: not list((bench.records() / "armed").iterdir()), "the deadman's work")
    until(lambda: state_of(pid) == "S", "the process running")
    faults.undo("pause", ["n1"])
    assert {event.by for event in bench.all(ev.FaultUndone)} <= {"deadman"}


def test_a_pause_without_effect_is_detected(bench: Bench) -> None:
    faults, fault, pid = active_fault(
        bench, functions_of("node_processes", "pause") + "\nfault_inject() { :; }"
    )
    assert not faults.inject(fault)
    assert bench.only(ev.FaultFailed).reason == "its effect was not seen"
    assert state_of(pid) == "S"


@pytest.mark.hosts
@pytest.mark.parametrize("end", ["undo", "reboot"])
def test_a_full_disk_has_room_again(bench: Bench, tmp_path: Path, end: str) -> None:
    """Undone, or after a reboot: that ends all processes, and only what lies on disks stays."""
    small, wal, fault = tmp_path / "small", tmp_path / "the wal", "fill-disk-1f2e3d4c"
    (bench.records() / "armed").mkdir(parents=True)
    (bench.records() / "armed" / fault).touch()  # without a deadman, who would undo it at once
    functions = functions_of("process", "fill_disk")
    disk = {"data": f"{small}\n{small}/same-disk\n{wal}", "free": "0", "root_disk": "no"}

    def step(act: str) -> Reply:
        given = {"act": act, "functions": functions, "fault": fault, **disk}
        return bench.shell().ask("fault.sh", timeout=15, **given)

    def room() -> int:
        return os.statvfs(small).f_bfree + os.statvfs(wal).f_bfree

    for directory in (small, wal):
        directory.mkdir()
        subprocess.run(["mount", "-t", "tmpfs", "-o", "size=2m", "tmpfs", directory], check=True)
    try:
        before = room()
        assert "injected" in step("inject")
        assert "holds" in step("holds")
        assert room() == 0
        assert [*small.iterdir(), *wal.iterdir()] == []
        if end == "undo":
            (bench.records() / "armed" / fault).write_text(_undo(bench, functions, fault, disk))
            assert "undone" in step("undo")
        else:
            for pid in (bench.records() / f"runs-{fault}").read_text().split()[::2]:
                os.kill(int(pid), signal.SIGKILL)
        until(lambda: room() == before, "room")
        assert "holds" not in step("holds")
    finally:
        subprocess.run(["umount", small, wal], check=True)


def _undo(bench: Bench, functions: str, fault: str, disk: dict[str, str]) -> str:
    dead_man_scripts = bench.shell().dead_man_scripts(
        f"{functions}\nfault_undo", "", fault=fault, **disk
    )
    return dead_man_scripts["undo_script"]


def test_no_fault_is_reported_that_a_reboot_has_ended(bench: Bench) -> None:
    """Records outlast it where they lie in the home directory of a login that is not root."""
    boot = Path("/proc/sys/kernel/random/boot_id").read_text(encoding="ascii")
    (bench.records() / "armed").mkdir(parents=True)
    for fault, armed_in in (("pause-1", "an-earlier-boot\n"), ("pause-2", boot)):
        (bench.records() / "armed" / fault).write_text(f"# boot {armed_in}# by run one\n")
    found = find_residue(bench.shell())
    assert [(fault.fault, fault.by.run) for fault in found] == [("pause-2", "one")]
