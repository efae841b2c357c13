"""A partition affects only the named nodes, and is confirmed by probe connections."""

import json
from pathlib import PurePosixPath
from types import SimpleNamespace
from typing import Any, cast

import pytest

from raftfleet.cluster.inspection.node_network import Listener, NodeNetwork
from raftfleet.cluster.related.client_path import PathFinder
from raftfleet.domain.values import Chooser, NodeIdentity, Port, Votes
from raftfleet.errors import ForwardingError, PrerequisiteError, UnreachableError
from raftfleet.faults import Partition, SlowLink
from raftfleet.systems import Node


def node_at(name: str, address: str, **variables: object) -> Node:
    """Return a node whose host has this SSH address."""
    return Node(NodeIdentity(name, name, address, f"{address}:22"), PurePosixPath("/"), variables)


class Links:
    """Two fake hosts that can connect to each other until they are partitioned."""

    other_clusters = SimpleNamespace(is_real=True, coordinators=())
    path, limit = PathFinder(), None

    def __init__(self, *, cuts: bool) -> None:
        self.open, self.cuts = True, cuts
        self.system = SimpleNamespace(ports=lambda _: [Port("peer", 7000)])
        self.host_faults = SimpleNamespace(
            inject=self.inject, nodes_with=lambda _: (), network_of=lambda _: NodeNetwork()
        )
        self.nodes = [self.node("n1"), self.node("n2")]

    def node(self, name: str) -> Node:
        return node_at(name, f"203.0.113.{name[1:]}")

    def transport(self, _: str) -> Any:
        return SimpleNamespace(tunnel=self.connect)

    def connect(self, *_: object, **__: object) -> Any:
        if not self.open:
            raise OSError("no connection")
        return SimpleNamespace(close=lambda: None)

    def inject(self, plan: Any) -> bool:
        self.open = self.open and not self.cuts
        return cast("bool", plan.in_effect())


@pytest.mark.parametrize("cuts", [True, False])
def test_a_partition_is_confirmed_only_if_a_working_connection_now_fails(cuts: bool) -> None:
    assert Partition(["n1"], ["n2"]).inject(cast("Any", Links(cuts=cuts))) is cuts


class Hosts:
    """Fake hosts that report the given sockets, and record test connections and firewall inputs.

    A node's variable `ports` holds its configured ports.
    """

    other_clusters, path, limit = Links.other_clusters, Links.path, None

    def __init__(self, *nodes: tuple[Node, NodeNetwork], votes: Votes | None = None) -> None:
        self.nodes = [node for node, _ in nodes]
        self.node = {node.name: node for node in self.nodes}.__getitem__
        self.unroutable: set[str | int] = set()
        self.error: Exception = OSError("no connection")
        self.round_trip = 0.0
        self.probed: set[tuple[str, str, int]] = set()
        self.variables: dict[str, dict[str, str]] = {}
        self.system = SimpleNamespace(
            ports=lambda node: [Port(str(number), number) for number in node.variables["ports"]],
            votes=lambda _: votes or Votes(),
        )
        self.host_faults = SimpleNamespace(
            inject=self.inject,
            nodes_with=lambda _: (),
            network_of={node.name: network for node, network in nodes}.__getitem__,
            missing_prerequisites=lambda _: "",
            arbitrators=votes and votes.arbitrators,
        )

    def transport(self, source: str) -> Any:
        def connect(address: str, port: int, timeout: float) -> Any:
            if self.variables or self.unroutable & {address, port} or timeout < self.round_trip:
                raise self.error
            self.probed.add((source, address, port))
            return SimpleNamespace(close=lambda: None)

        return SimpleNamespace(tunnel=connect)

    def inject(self, plan: Any) -> bool:
        self.variables = plan.variables
        return cast("bool", plan.in_effect())


def test_a_partition_uses_the_addresses_and_ports_on_which_the_nodes_listen() -> None:
    def member(number: int) -> tuple[Node, NodeNetwork]:
        ssh, peer = f"203.0.113.{number}", f"2001:db8::{number}"
        node = node_at(f"n{number}", ssh, ports=[1, 2], raft_peer_address=f"n{number}.invalid")
        listeners = (Listener("127.0.0.1", 1), Listener(peer, 2), Listener("", 3))
        return node, NodeNetwork((ssh, "198.51.100.1"), listeners)

    hosts = Hosts(member(1), member(2))
    assert Partition(["n1"], ["n2"]).inject(cast("Any", hosts))
    assert hosts.probed == {("n1", "2001:db8::2", 2), ("n2", "2001:db8::1", 2)}
    assert hosts.variables["n1"]["ports"] == "1,2,3"
    assert hosts.variables["n1"]["peers"].splitlines() == [
        "n2.invalid 1,2,3",
        "203.0.113.2 1,2,3",
        "2001:db8::2 1,2,3",
    ]


def test_a_partition_is_confirmed_if_the_hosts_cannot_reach_each_others_ssh_address() -> None:
    hosts = Hosts(
        *(
            (
                node_at(f"n{number}", f"203.0.113.{number}", ports=[1]),
                NodeNetwork((f"198.51.100.{number}",), (Listener("", 1),)),
            )
            for number in (1, 2)
        )
    )
    hosts.unroutable = {"203.0.113.1", "203.0.113.2"}
    assert Partition(["n1"], ["n2"]).inject(cast("Any", hosts))
    assert hosts.probed == {("n1", "198.51.100.2", 1), ("n2", "198.51.100.1", 1)}


def with_two_ports() -> Hosts:
    network = NodeNetwork((), (Listener("", 1), Listener("", 2)))
    return Hosts(*((node_at(f"n{i}", f"203.0.113.{i}", ports=[1, 2]), network) for i in (1, 2)))


@pytest.mark.parametrize("round_trip", [0.0, 0.6])
def test_the_peer_port_is_probed_if_a_firewall_blocks_the_client_port(round_trip: float) -> None:
    hosts = with_two_ports()
    hosts.unroutable, hosts.round_trip = {1}, round_trip
    assert Partition(["n1"], ["n2"]).inject(cast("Any", hosts))
    assert hosts.probed == {("n1", "203.0.113.2", 2), ("n2", "203.0.113.1", 2)}


@pytest.mark.parametrize("kind", [Partition, SlowLink])
@pytest.mark.parametrize(
    ("error", "setting"),
    [(TimeoutError(), "raft_peer_address"), (ForwardingError("prohibited"), "AllowTcpForwarding")],
)
def test_a_fault_that_could_not_be_confirmed_is_not_injected(
    kind: type[Partition | SlowLink], error: Exception, setting: str
) -> None:
    hosts = with_two_ports()
    hosts.unroutable, hosts.error = {1, 2}, error
    with pytest.raises(PrerequisiteError, match=setting):
        kind(["n1"], ["n2"]).inject(cast("Any", hosts))
    assert not hosts.variables


def test_a_lost_ssh_connection_does_not_confirm_a_partition() -> None:
    hosts = with_two_ports()
    hosts.error = UnreachableError("connection lost")
    with pytest.raises(UnreachableError):
        Partition(["n1"], ["n2"]).inject(cast("Any", hosts))


def instance(name: str, host: int, port: int) -> tuple[Node, NodeNetwork]:
    """Return a node that listens on one port of all its host's addresses."""
    network = NodeNetwork((), (Listener("", port),), f"/state/{name}", f"{name}.service")
    return node_at(name, f"203.0.113.{host}", ports=[port]), network


@pytest.mark.parametrize("direction", ["in", "out", "both"])
def test_the_connections_of_nodes_on_one_host_are_cut_by_process(direction: str) -> None:
    hosts = Hosts(instance("n1", 1, 7), instance("n2", 1, 9), instance("n3", 3, 7))
    fault = Partition(["n1"], ["n2", "n3"], direction)
    assert fault.missing(cast("Any", hosts)) == ""
    assert fault.inject(cast("Any", hosts))
    variables = hosts.variables["n1"]
    assert (variables["peers"], variables["local_peers"]) == ("203.0.113.3 7", "n2")
    sends, receives = direction != "in", direction != "out"
    assert [
        (cut["unit"], cut["to"], cut["requests"], cut["replies"])
        for cut in json.loads(variables["cuts"])
    ] == [
        ("n1.service", [["", 9], ["203.0.113.3", 7]], sends, receives),
        ("n2.service", [["", 7]], receives, sends),
    ]


@pytest.mark.parametrize(
    ("second", "targets", "peers", "missing"),
    [
        (instance("n2", 1, 9), ["n1", "n2"], ["n3"], ""),
        (instance("n2", 1, 9), ["n1"], ["n3"], ""),
        (instance("n2", 1, 9), ["n3"], ["n1"], "n1 and n2 share a host, so n3 can only be"),
        (instance("n2", 1, 7), ["n1"], ["n2", "n3"], "both use port 7"),
    ],
)
def test_a_partition_that_would_affect_another_node_on_a_host_is_refused(
    second: tuple[Node, NodeNetwork], targets: list[str], peers: list[str], missing: str
) -> None:
    hosts = Hosts(instance("n1", 1, 7), second, instance("n3", 3, 7))
    reason = Partition(targets, peers).missing(cast("Any", hosts))
    assert missing in reason if missing else not reason


def test_slow_links_and_partitions_from_coordinators_need_whole_hosts() -> None:
    nodes = instance("n1", 1, 7), instance("n2", 1, 9)
    shared = "n1 and n2 share a host, so the fault must include both or neither"
    assert SlowLink(["n1"], ["n2"]).missing(cast("Any", Hosts(*nodes))) == shared
    watched = Hosts(*nodes, votes=Votes(Chooser.WATCHERS))
    assert Partition(["n1"], ["n2"]).missing(cast("Any", watched)).startswith(shared)


def test_a_partition_that_an_arbitrator_could_bridge_is_refused() -> None:
    hosts = Hosts(instance("n1", 1, 7), instance("n2", 2, 7), votes=Votes(arbitrators=1))
    assert "could relay messages" in Partition(["n1"], ["n2"]).missing(cast("Any", hosts))


def container(name: str, address: str, *published: int) -> tuple[Node, NodeNetwork]:
    """Return a node in a container with a network of its own. All of them share one host."""
    bridged = (address,) if address else ()
    network = NodeNetwork(("10.89.0.1",), is_separate=True, bridged=bridged, published=published)
    return node_at(name, "203.0.113.1", ports=[7]), network


def test_containers_on_a_bridge_are_separated_by_address_and_by_published_port() -> None:
    nodes = container("n1", "10.89.0.2", 17), container("n2", "10.89.0.3", 27)
    hosts = Hosts(*nodes, container("n3", "10.89.0.4", 37))
    assert Partition(["n1"], ["n2"], "out").inject(cast("Any", hosts))
    variables = hosts.variables["n1"]
    assert (variables["cuts"], variables["local_peers"]) == ("", "n2")
    port = "meta l4proto { tcp, udp } th"
    assert [
        rule.removesuffix(" counter drop") for rule in variables["bridge_rules"].split("\n")
    ] == [
        "ip saddr 10.89.0.2 ip daddr 10.89.0.3",
        f"ip saddr 10.89.0.2 ip daddr 203.0.113.1 {port} dport 27",
        f"ip saddr 10.89.0.2 ip daddr 10.89.0.1 {port} dport 27",
        f"ip saddr 203.0.113.1 ip daddr 10.89.0.3 {port} sport 17",
        f"ip saddr 10.89.0.1 ip daddr 10.89.0.3 {port} sport 17",
    ]


@pytest.mark.parametrize(("direction", "senders"), [("in", "3"), ("out", "2"), ("both", "23")])
def test_a_partition_on_a_bridge_has_the_requested_direction(direction: str, senders: str) -> None:
    hosts = Hosts(container("n1", "10.89.0.2"), container("n2", "10.89.0.3"))
    Partition(["n1"], ["n2"], direction).inject(cast("Any", hosts))
    rules = hosts.variables["n1"]["bridge_rules"].split("\n")
    assert [rule.split()[2] for rule in rules] == [f"10.89.0.{sender}" for sender in senders]


def test_an_isolated_container_is_also_separated_from_its_coordinators() -> None:
    hosts = Hosts(*(container(f"n{number}", f"10.89.0.{number}") for number in (2, 3, 4)))
    store = Hosts(container("s1", "10.89.0.9"))
    hosts.other_clusters = SimpleNamespace(
        is_real=True, coordinators=["dcs"], control=lambda _: store
    )
    for peers, is_cut in ((["n3", "n4"], True), (["n3"], False)):
        Partition(["n2"], peers).inject(cast("Any", hosts))
        assert ("10.89.0.9" in hosts.variables["n2"]["bridge_rules"]) is is_cut


@pytest.mark.parametrize("other", [container("n2", ""), instance("n2", 1, 9)])
def test_a_container_is_not_partitioned_from_a_local_node_without_a_bridge_address(other) -> None:
    hosts = Hosts(container("n1", "10.89.0.2"), other)
    with pytest.raises(PrerequisiteError, match="n2 has no address on a bridge"):
        Partition(["n1"], ["n2"]).inject(cast("Any", hosts))
    assert not hosts.variables
