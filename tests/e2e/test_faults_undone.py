"""Hosts undo the faults of a dead controller, and leave existing firewall rules unchanged.

The controller is killed during and after the steps of every fault. Many faults are injected
concurrently, so that they share the 15 s wait until the hosts act. `make soak` covers every step,
and repeats this 20 times, half of them on hosts with systemd.
"""

import os
import signal
import socket
import subprocess
import sys
from collections import Counter
from collections.abc import Iterator

import pytest

from raftfleet.domain.values import Interval
from raftfleet.faults import Partition, inject, undo
from raftfleet.faults import fault as fault_module
from raftfleet.project.options import RunOptions
from raftfleet.session.session import Session
lazy from raftfleet.sandbox import SandboxHost

from .conftest import SOAK, Fleet, only_in_soak, sandbox_fleet
from .firewalls import firewalls_of_others
from .killed_controller import FAULTS, STEPS, STEPS_OF_STOPS
from .leftovers import left_on
from .test_cut_deploy import eventually
from .test_heal import hosts_of

pytestmark = pytest.mark.hosts

HOSTS = 8
TIMES = 10 if SOAK else 1
DEADMAN = 15.0 + 2.0
"""Seconds within which hosts must undo the faults of a dead controller."""
OF_PROCESS = {"pause", "disk", "clock-jump", "stop", "kill", "power-off"}
"""The faults that affect a node's process. A host can have only one of them at a time."""
RISKIEST = {"during inject", "after inject", "during undo", "during stop", "after stop"}
"""Outside a soak, the faults in `OF_PROCESS` are interrupted only at these steps."""
SHAPES = {
    "a node alone": (["n1"], ["n2", "n3"], "both"),
    "halves": (["n1", "n2"], ["n3"], "both"),
    "a bridge": (["n1"], ["n3"], "both"),
    "inbound": (["n1"], ["n2", "n3"], "in"),
    "outbound": (["n1"], ["n2", "n3"], "out"),
}


@pytest.fixture(scope="module", params=["plain", "systemd"] if SOAK else ["plain"])
def fleet(
    tmp_path_factory: pytest.TempPathFactory, request: pytest.FixtureRequest
) -> Iterator[Fleet]:
    """Many hosts with small disks."""
    folder, name = tmp_path_factory.mktemp("faults"), f"e2e-faults-{os.getpid()}"
    systemd = request.param == "systemd"
    with sandbox_fleet(folder, name, HOSTS, disk_mb=128, systemd=systemd) as made:
        yield made


@pytest.fixture
def guarded(cluster: Fleet) -> Iterator[Fleet]:
    """A cluster on hosts with pre-existing firewall rules, which must be unchanged at the end."""
    healed = cluster.run("heal", "-i", cluster.inventory)  # remove the residue of earlier tests
    assert healed.code == 0, healed.text
    with firewalls_of_others(hosts_of(cluster)):
        yield cluster


def changed(fleet: Fleet, controller: str, *words: str) -> tuple[int, str]:
    """Run one of the patched controllers in this directory, and return its exit code and output."""
    done = subprocess.run(
        [sys.executable, "-m", f"tests.e2e.{controller}", *words],
        cwd=fleet.folder,
        env=fleet.environment,
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
        text=True,
        timeout=180,
        check=False,
    )
    return done.returncode, done.stdout


def kills() -> list[list[str]]:
    """Distribute the pairs of fault and step over as few controller kills as possible."""
    steps = {fault: STEPS_OF_STOPS if fault in {"stop", "kill"} else STEPS for fault in FAULTS}
    every = [(f, f"{when} {s}") for f in FAULTS for s in steps[f] for when in ("during", "after")]
    rounds: list[list[str]] = []
    placed: Counter[str] = Counter()
    for fault, step in every:
        kind = "process" if fault in OF_PROCESS else fault
        if kind == "process" and not SOAK and step not in RISKIEST:
            continue
        number, place = divmod(placed[kind], HOSTS)
        placed[kind] += 1
        if number == len(rounds):
            rounds.append([])
        rounds[number].append(f"{fault}:{step}:n{place + 1}:n{(place + 1) % HOSTS + 1}")
    return rounds


def test_every_kind_of_fault_is_covered() -> None:
    """Six kinds are exempt.

    A removed member is restored by `raftfleet heal`, and a killed subprocess by its own node. The
    simulated nodes have no DCS to lose, and that fault uses the partition mechanism anyway. A
    host that is reset or rebooted needs no undo. `by_hand/test_virtual_address.py` covers a lost proxy.
    """
    kinds = {make("n1", "n2").kind for make in FAULTS.values()}
    others = {"remove-member", "kill-process", "lose-store", "reset-host", "reboot", "lose-proxy"}
    assert kinds == {kind.kind for kind in fault_module._KINDS} - others


def last_undone(host: SandboxHost) -> Interval:
    """Return the Unix time interval from the start of the host's last undo to its completion.

    Machine load makes an undo take longer, but does not delay its start.
    """
    (records,) = (host.root / "run/raftfleet/clusters/raft").iterdir()
    began, ended = records / "undoing", records / "armed"
    if not ended.exists():
        return Interval(0, 0)
    return Interval(began.stat().st_mtime if began.exists() else 0, ended.stat().st_mtime)


@pytest.mark.parametrize("_", range(TIMES))
@pytest.mark.parametrize("faults", kills(), ids=lambda faults: faults[0].partition(":")[0])
def test_hosts_undo_the_faults_of_a_killed_controller(
    guarded: Fleet, faults: list[str], _: int
) -> None:
    code, out = changed(guarded, "killed_controller", str(guarded.inventory), *faults)
    assert code == -signal.SIGKILL, out
    killed = float(out.split()[-1])
    hosts = hosts_of(guarded)
    assert any(map(left_on, hosts)), "it was killed before it had broken anything"
    assert eventually(lambda: not any(map(left_on, hosts)), 90), [*map(left_on, hosts)]
    last = max(map(last_undone, hosts), key=lambda undone: undone.hi)
    took = last.minus(Interval(killed, killed))
    print(f"the last fault was undone {took} after the kill")  # noqa: T201
    assert took.lo < DEADMAN
    assert eventually(lambda: guarded.run("status", "-i", guarded.inventory).code == 0, 60)
    healed = guarded.run("heal", "-i", guarded.inventory)
    assert healed.code == 0, healed.text
    did = [line for line in healed.text.splitlines() if not line.startswith("released the cluster")]
    assert did in ([], ["nothing to heal"]), healed.text


def test_no_partition_blocks_the_controller(
    guarded: Fleet, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.chdir(guarded.folder)
    asked = RunOptions(name="cut", inventories=[guarded.inventory], runs=guarded.runs, keep=False)
    with Session(asked) as session:
        control = session.control()
        control.look()
        for shape, (targets, peers, direction) in SHAPES.items():
            assert inject(control, Partition(targets, peers, direction)), shape
            for node in control.nodes:
                ports = [p.number for p in control.system.ports(node) if p.protocol == "tcp"]
                for port in (22, *ports):
                    socket.create_connection((node.identity.address, port), timeout=10).close()
            assert undo(control), shape
    assert eventually(lambda: not any(map(left_on, hosts_of(guarded))), 30)


@pytest.mark.parametrize(
    "drill", ["freeze-leader", pytest.param("isolate-leader", marks=only_in_soak)]
)
@pytest.mark.release_check
def test_a_fault_without_effect_makes_the_drill_inconclusive(cluster: Fleet, drill: str) -> None:
    code, out = changed(
        cluster, "harmless_controller", "drill", drill, "-i", str(cluster.inventory)
    )
    assert code == 6, out
    assert "its effect was not seen" in " ".join(out.split())
    assert "verdict: INCONCLUSIVE" in out
