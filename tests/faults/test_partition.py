"""A partition cuts off those it names, and counts only where connections could be made before it."""

from __future__ import annotations

from types import SimpleNamespace
from typing import Any, cast

import pytest

from raftfleet.faults import Partition
from raftfleet.journal.values import Port


class Links:
    """Two nodes whose hosts connect to each other, until they are cut."""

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
def test_only_a_connection_that_was_there_can_be_seen_to_be_cut(
    forwards: bool, cuts: bool, seen: bool
) -> None:
    links = Links(forwards=forwards, cuts=cuts)
    assert Partition(["n1"], ["n2"]).inject(cast("Any", links)) is seen


@pytest.mark.parametrize(
    ("targets", "peers", "missing"),
    [
        (["n1"], ["n3"], "n1 and n2 share a host, and only both can be cut off together"),
        (["n3"], ["n1"], "n1 and n2 share a host, and only both can be cut off together"),
        (["n1", "n2"], ["n3"], ""),
    ],
)
def test_who_shares_a_host_is_cut_off_too_or_nobody_is(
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
        host_faults=SimpleNamespace(lacking=lambda _: ""),
    )
    assert Partition(targets, peers).missing(cast("Any", control)) == missing
