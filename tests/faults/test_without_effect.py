"""A fault of any kind that the host accepts but that has no effect makes the drill inconclusive."""

from pathlib import PurePosixPath
from types import SimpleNamespace
from typing import cast

import pytest

from raftfleet.cluster.consent import Unrestricted
from raftfleet.cluster.related.client_path import PathHop
from raftfleet.domain.values import Chooser, NodeIdentity, Port, Votes
from raftfleet.drills.declaration import Declaration
from raftfleet.errors import ExitCode
from raftfleet.faults import (
    ClockJump,
    CpuLoad,
    Disk,
    Fault,
    FillDisk,
    KillProcess,
    LoseStore,
    Partition,
    Pause,
    PowerOff,
    Reboot,
    RemoveMember,
    ResetHost,
    SlowLink,
    Stop,
)
from raftfleet.faults.fault import _KINDS
from raftfleet.faults.link_fault import LinkFault
from raftfleet.faults.lose_proxy import LoseProxy
from raftfleet.judge.verdict import judge
from raftfleet.modules.raft.for_a_while import inject_temporarily
from raftfleet.playbook.module import ModuleContext, Status
from raftfleet.systems import Node
from raftfleet.testing.journal import Story
from tests.cluster.test_host_faults import Hosts
from tests.drills.test_run import Scene
from tests.faults.test_clock_jump import Dated
from tests.faults.test_partition import Links

FAULTS: dict[str, Fault] = {
    fault.kind: fault
    for fault in (
        Pause(["n1"]),
        Partition(["n1"], ["n2"]),
        LoseStore(["n1"]),
        SlowLink(["n1"], ["n2"], 0.1),
        FillDisk(["n1"]),
        CpuLoad(["n1"], 80),
        Disk(["n1"]),
        ClockJump(["n1"], 60),
        KillProcess(["n1"]),
        PowerOff(["n1"]),
        LoseProxy(PathHop("HAProxy", "n1", "haproxy.service")),
    )
}
"""The faults that host scripts inject, by kind."""
CONTEXT = cast("ModuleContext", SimpleNamespace(check_mode=False, progress=lambda _: None))


class Idle(Scene):
    """A cluster on whose hosts faults are injected without an error, and without an effect."""

    consent, path, limit = Unrestricted(), Links.path, None

    def __init__(self, **replies: str) -> None:
        super().__init__()
        links = Links(cuts=False)
        self.host_faults = Hosts(self.recorder, **replies).faults  # type: ignore[assignment]
        self.host_faults.network_of = links.host_faults.network_of
        self.transport = links.transport
        self.other_clusters = SimpleNamespace(**vars(self.other_clusters), is_real=True)
        self.nodes = tuple(map(toy, (1, 2)))  # type: ignore[assignment]
        dated = Dated(0)
        folder = {"data_folders": lambda _: ("/data",)}
        self.live = self
        self.cluster = SimpleNamespace(**vars(self.cluster) | vars(dated.cluster), **folder)
        shell = SimpleNamespace(host="n1", transport=SimpleNamespace(round_trip=0.0))
        self.cluster.process = lambda _: SimpleNamespace(shell=shell)
        self.system = SimpleNamespace(
            **vars(self.system),
            **vars(dated.system),
            ports=lambda node: (*links.system.ports(node), Port("store", 2379, beside=True)),
            votes=lambda _: Votes(Chooser.STORE),
            processes=("keeper", "database"),
        )
        self.view = SimpleNamespace(led_by=lambda _: ())

    def node(self, name: str) -> Node:
        return self.nodes[int(name[1:]) - 1]

    def check_quorum(self, nodes: object) -> None:
        """Accept every fault."""

    def declare_inconclusive(self, reason: str) -> bool:
        self.inconclusive_reason = reason
        return self.recorder.cluster_state.drill is not None


def toy(number: int) -> Node:
    identity = NodeIdentity(
        name=f"n{number}",
        id=str(number),
        address=f"203.0.113.{number}",
        machine=f"203.0.113.{number}:22",
    )
    return Node(identity, PurePosixPath("/"), {})


@pytest.mark.parametrize("kind", FAULTS)
def test_a_host_fault_without_effect_is_inconclusive(kind: str) -> None:
    fault, done = FAULTS[kind], []
    scene = Idle() if isinstance(fault, LinkFault) else Idle(holds_n1="")

    def tasks() -> None:
        done.append(inject_temporarily(scene, ["n1"], fault, 0.0, CONTEXT))

    scene.run_drill(Declaration(id="d", expects=("starts",)), tasks)
    assert done[0].status is not Status.FAILED
    judgement = judge(scene.recorder.journal())
    why = f"{kind} of n1: its effect was not seen, so it was undone"
    assert judgement.exit_code is ExitCode.INCONCLUSIVE
    assert why in scene.inconclusive_reason
    assert why in str(judgement.drills[0].findings)


def test_a_kill_without_effect_is_inconclusive() -> None:
    cluster = Story().running().drill("membership-agrees", evidence={"kills": 1})
    judgement = judge(cluster.resist("n2", "KILL").collect().end().journal())
    assert judgement.exit_code is ExitCode.INCONCLUSIVE
    assert "too few kills: 0" in str(judgement.drills[0].findings)


def test_every_kind_of_fault_has_such_a_test() -> None:
    """Every kind of fault is tested here, with two exceptions.

    `tests/cluster` covers member removal, and `tests/e2e/unassisted` covers reboots and resets.
    """
    assert {kind.kind for kind in _KINDS} == {
        *FAULTS,
        Stop.kind,
        RemoveMember.kind,
        Reboot.kind,
        ResetHost.kind,
    }
