"""Determines the addresses and ports that a network fault has to match for each node."""

import socket
from collections import Counter
from collections.abc import Collection, Mapping, Sequence
from contextlib import suppress

from raftfleet.cluster.inspection.node_network import NodeNetwork
from raftfleet.errors import RaftfleetError
from raftfleet.util.addresses import is_ip_address
from raftfleet.util.record import Record
from raftfleet.util.threads import parallel_dict
lazy from raftfleet.cluster import TaskControl
lazy from raftfleet.systems import Node

__all__ = ["LinkEnd", "link_ends", "peer_address", "proxy_end", "runs_on_controller"]


class LinkEnd(Record, frozen=True):
    """One node as its peers reach it over the network.

    Attributes:
        machine: The SSH address and port of the node's host.
        addresses: The IP addresses and host names under which peers may reach the node.
        ports: The node's configured ports, and any others on which its process listens.
        probes: The addresses that a test connection can use, by port. The preferred port is first.
        network: The addresses and listening sockets that the node's host reported.
    """

    machine: str
    addresses: tuple[str, ...]
    ports: tuple[int, ...]
    probes: Mapping[int, Sequence[str]]
    network: NodeNetwork


def peer_address(node: Node) -> str:
    """Return the IP address or host name at which the other nodes connect to a node."""
    return str(node.variables.get("raft_peer_address") or node.identity.address)


def link_ends(control: TaskControl, names: Collection[str], *, query: bool) -> dict[str, LinkEnd]:
    """Return the addresses and ports of the named nodes, by node name.

    If ``query`` is true, the hosts are asked for their addresses and listening sockets, because
    nodes can communicate over addresses that the inventory does not list. Such an address is
    omitted if several machines have it, because it would not identify the node.
    """

    def ask(name: str) -> NodeNetwork:
        with suppress(RaftfleetError):
            return control.host_faults.network_of(name)
        return NodeNetwork()

    networks = parallel_dict(ask, names) if query else {}
    nodes = {name: control.node(name) for name in names}
    located = {
        (nodes[name].identity.machine, address)
        for name, network in networks.items()
        for address in _routable(network)
    }
    machines = Counter(address for _, address in located)
    ends = {}
    for name, node in nodes.items():
        network = networks.get(name, NodeNetwork())
        unique = [
            address
            for address in _routable(network)
            if machines[address] == 1 and not _is_controller_address(address)
        ]
        listed = [] if _is_controller_address(node.identity.address) else [node.identity.address]
        addresses = tuple(dict.fromkeys([peer_address(node), *listed, *unique]))
        ssh = node.identity.machine.rpartition(":")[2]
        ports = [port for port in control.system.ports(node) if str(port.number) != ssh]
        numbers = [*(port.number for port in ports), *(port for _, port in network.listeners)]
        matched = tuple(dict.fromkeys(_without_shared(control, node, numbers)))
        tcp = [port.number for port in ports if port.protocol == "tcp"]
        probes = _probes(addresses, matched, network) or dict.fromkeys(
            (number for number in tcp if number in matched), addresses[:1]
        )
        ends[name] = LinkEnd(node.identity.machine, addresses, matched, probes, network)
    return ends


def proxy_end(address: str) -> LinkEnd:
    """Return the end of a link at a host that runs no node."""
    return LinkEnd("", (address,), (), {}, NodeNetwork())


def _routable(network: NodeNetwork) -> list[str]:
    """Return a node's non-loopback addresses, starting with those that its sockets are bound to."""
    bound = [end.address for end in network.listeners if end.address and not end.is_loopback]
    return list(dict.fromkeys([*bound, *network.addresses]))


def _without_shared(control: TaskControl, node: Node, numbers: Sequence[int]) -> list[int]:
    """Return the port ``numbers`` without those of services that other nodes on this host also use.

    An example is a local DCS member. Blocking its port would affect those other nodes too.
    """
    shared = {
        port.number
        for other in control.nodes
        if other.name != node.name and other.identity.machine == node.identity.machine
        for port in control.system.ports(other)
        if port.beside
    }
    return [number for number in numbers if number not in shared]


def _probes(
    addresses: Sequence[str], ports: Sequence[int], network: NodeNetwork
) -> dict[int, Sequence[str]]:
    """Return the addresses on which a node listens for other hosts, by port.

    The first port is usually the client port, where products do not log a connection that sends
    nothing as an error.
    """
    probes: dict[int, Sequence[str]] = {}
    for port in ports:
        bound = network.bound_to(port)
        if reachable := [address for address in addresses if "" in bound or address in bound]:
            probes[port] = reachable
    return probes


def runs_on_controller(node: Node) -> bool:
    """Return whether a node's peers reach it at an address of the machine that runs raftfleet."""
    address = peer_address(node)
    if address == node.identity.address or is_ip_address(address):
        return _is_controller_address(address)
    # The product's host names may resolve differently here, so judge by the SSH address. With
    # another port than 22, a local address is usually forwarded to a virtual machine.
    direct = node.identity.machine == "local" or node.identity.machine.endswith(":22")
    return direct and _is_controller_address(node.identity.address)


def _is_controller_address(address: str) -> bool:
    """Return whether an IP address or host name belongs to the machine that runs raftfleet."""
    with suppress(OSError):
        family = socket.AF_INET6 if ":" in address else socket.AF_INET
        with socket.socket(family, socket.SOCK_DGRAM) as probe:
            probe.bind((address, 0))
            return True
    return False
