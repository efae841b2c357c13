"""A partition affects only the named nodes, and is confirmed by probe connections."""

from __future__ import annotations

from types import SimpleNamespace
from typing import Any, cast

import pytest

from raftfleet.faults import Partition
from raftfleet.journal.values import Port


class Links:
    """Two fake hosts that can connect to each other until they are partitioned."""

    def __init__(self, *, forwards: bool, cuts: bool) -> None:
        self.open, self.cuts = forwards, cuts
        self.system = SimpleNamespace(ports=lambda _: [Port("peer", 7000)])
        self.host_faults = SimpleNamespace(inject=self.inject, nodes_with=lambda _: ())

    def node(self, name: str) -> Any:
        return SimpleNamespace(identity=SimpleNamespace(address=name, machine=f"{name}:22"))

    def transport(self, _: str) -> Any:
        return SimpleNamespace(tunnel=self.connect, run=lambda *_, **__: SimpleNamespace(out=""))

    def connect(self, *_: object, **__: object) -> Any:
        if not self.open:
            raise OSError("no connection")
        return SimpleNamespace(close=lambda: None)

    def inject(self, plan: Any) -> bool:
        self.open = self.open and not self.cuts
        return cast("bool", plan.in_effect())


@pytest.mark.parametrize(
    ("forwards", "cuts", "seen"),
    [(True, True, True), (True, False, False), (False, True, False)],
    ids=["cut", "does nothing", "SSH forwards no connections"],
)
def test_a_partition_is_confirmed_only_if_a_working_connection_now_fails(
    forwards: bool, cuts: bool, seen: bool
) -> None:
    links = Links(forwards=forwards, cuts=cuts)
    assert Partition(["n1"], ["n2"]).inject(cast("Any", links)) is seen


@pytest.mark.parametrize(
    ("targets", "peers", "missing"),
    [
        (["n1"], ["n3"], "n1 and n2 share a host, so the fault must include both or neither"),
        (["n3"], ["n1"], "n1 and n2 share a host, so the fault must include both or neither"),
        (["n1", "n2"], ["n3"], ""),
    ],
)
def test_nodes_on_one_host_can_only_be_partitioned_together(
    targets: list[str], peers: list[str], missing: str
) -> None:
    hosts = {"n1": "192.0.2.1", "n2": "192.0.2.1", "n3": "192.0.2.3"}
    nodes = {
        name: SimpleNamespace(
            name=name, identity=SimpleNamespace(address=address, machine=f"{address}:22")
        )
        for name, address in hosts.items()
    }
    control = SimpleNamespace(
        nodes=nodes.values(),
        node=nodes.__getitem__,
        system=SimpleNamespace(ports=lambda _: [Port("peer", 7000)]),
        host_faults=SimpleNamespace(missing_prerequisites=lambda _: ""),
    )
    assert Partition(targets, peers).missing(cast("Any", control)) == missing
