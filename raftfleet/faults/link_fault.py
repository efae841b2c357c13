"""The base class of network faults between nodes: partitions and slow links."""

from __future__ import annotations

import socket
import time
from collections import Counter
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from typing import TYPE_CHECKING, ClassVar, Final, Self

from raftfleet.errors import RaftfleetError
from raftfleet.transport.protocol import Command

from .host_fault import HostFault, functions_of

if TYPE_CHECKING:
    from collections.abc import Collection, Sequence

    from raftfleet.cluster import Control
    from raftfleet.journal.values import Port

__all__ = ["LinkFault"]

_TIMEOUT: Final = 10.0


class LinkFault(HostFault):
    """The base class of network faults between the target nodes and the nodes in ``peers``.

    Clients, the controller and SSH are not affected. The effect is confirmed by comparing test
    connections between the hosts before and after the injection. Links that were already down do
    not count as confirmation.

    Attributes:
        connect_within: The timeout of a test connection, in seconds.
        concurrently: Whether the test connections are opened in parallel, which slows them down.
        before: The seconds that each test connection took before the fault, or None if it failed.
    """

    peers: tuple[str, ...]
    connect_within: ClassVar[float]
    concurrently: ClassVar[bool]

    def __init__(self, targets: Sequence[str], peers: Sequence[str]) -> None:
        self.targets = tuple(targets)
        self.peers = tuple(peers)
        self.addresses: dict[str, list[str]] = {}
        self._tried = self.peers
        self.before: list[float | None] = []

    @classmethod
    def of_all(cls, nodes: Sequence[str]) -> Self:
        """Return a dummy fault, used only to check the prerequisites of the nodes' hosts."""
        return cls(nodes, nodes)

    def inject(self, control: Control) -> bool:
        """Inject the network fault, and return whether test connections confirm its effect.

        Connection times between the hosts are measured before and after the injection.
        """
        self.addresses = _addresses(control, {*self.targets, *self.peers})
        away = control.host_faults.nodes_with(
            "partition"
        )  # probes to these nodes would only time out
        self._tried = tuple(peer for peer in self.peers if peer not in away) or self.peers
        self.before = self.baseline(control)
        return super().inject(control)

    def baseline(self, control: Control) -> list[float | None]:
        """Measure the TCP connection time between target nodes and peers before the fault.

        Returns the seconds for each test connection, or None for a connection that failed.
        """
        return self.connections(control)

    def missing(self, control: Control) -> str:
        """Return why the network fault cannot be injected, or "" if it can.

        For example, it is refused if it would also affect the controller or an unrelated node.
        """
        nodes = {node.name: node.identity for node in control.nodes}
        for target in self.targets:
            for peer in self.peers:
                if nodes[target].address == nodes[peer].address:
                    return f"{target} and {peer} have the same address, so firewall rules cannot separate them"
        for side in (self.targets, self.peers):
            for node in side:
                if _is_controller_address(nodes[node].address):
                    return f"raftfleet runs on the host of {node}, so the fault would also affect the controller"
                for other, identity in nodes.items():
                    if other not in side and identity.machine == nodes[node].machine:
                        return f"{node} and {other} share a host, so the fault must include both or neither"
        return super().missing(control)

    def functions(self) -> str:
        """Return the shell script of this fault, preceded by the shared functions in link.sh."""
        return functions_of("link", self.kind.replace("-", "_"))

    def variables(self, control: Control, target: str) -> dict[str, str]:
        """Return the shell variables that tell the firewall script which traffic to match.

        ``ports`` lists the ports of the node ``target``. ``peers`` lists its peers' addresses and
        ports.
        """
        peers = "\n".join(
            f"{address} {_numbers(control, peer)}"
            for peer in self.peers
            for address in self.addresses.get(peer, [control.node(peer).identity.address])
        )
        return {"ports": _numbers(control, target), "peers": peers}

    def connections(self, control: Control) -> list[float | None]:
        """Open a test connection in each direction between every target node and every peer.

        Returns the seconds that each took, or None for a connection that failed.
        """
        pairs = [(target, peer) for target in self.targets for peer in self._tried]
        links = [*pairs, *((peer, target) for target, peer in pairs)]
        with ThreadPoolExecutor(len(links) if self.concurrently else 1, "connect") as pool:
            return list(
                pool.map(
                    lambda link: _connect(control, link[0], link[1], self.connect_within), links
                )
            )


def _addresses(control: Control, nodes: Collection[str]) -> dict[str, list[str]]:
    """Return the IP addresses of each node's host, so that firewall rules can match all of them.

    Nodes can communicate over addresses that the inventory does not list. An unlisted address is
    omitted if several machines have it, because it would not identify the node.
    """

    def ask(node: str) -> set[str]:
        with suppress(RaftfleetError):
            outcome = control.transport(node).run(Command("hostname -I"), timeout=_TIMEOUT)
            return set(outcome.out.split())
        return set()

    known = {node: control.node(node).identity for node in nodes}
    machines = {identity.machine: node for node, identity in known.items()}
    with ThreadPoolExecutor(len(machines), "addresses") as pool:
        by_machine = dict(zip(machines, pool.map(ask, machines.values()), strict=True))
    owners = Counter(address for addresses in by_machine.values() for address in addresses)
    unique = {
        machine: sorted(
            ip for ip in addresses if owners[ip] == 1 and not _is_controller_address(ip)
        )
        for machine, addresses in by_machine.items()
    }
    return {
        node: list(dict.fromkeys([identity.address, *unique[identity.machine]]))
        for node, identity in known.items()
    }


def _ports(control: Control, node: str) -> list[Port]:
    """Return the node's ports, excluding the SSH port."""
    ssh = control.node(node).identity.machine.rpartition(":")[2]
    return [port for port in control.system.ports(control.node(node)) if str(port.number) != ssh]


def _numbers(control: Control, node: str) -> str:
    return ",".join(str(port.number) for port in _ports(control, node))


def _connect(control: Control, source: str, target: str, within: float) -> float | None:
    """Return the seconds needed to connect from ``source`` to ``target``, or None on failure."""
    address = control.node(target).identity.address
    port = next(port for port in _ports(control, target) if port.protocol == "tcp")
    began = time.monotonic()
    with suppress(OSError, RaftfleetError):
        control.transport(source).tunnel(address, port.number, timeout=within).close()
        return time.monotonic() - began
    return None


def _is_controller_address(address: str) -> bool:
    with suppress(OSError):
        family = socket.AF_INET6 if ":" in address else socket.AF_INET
        with socket.socket(family, socket.SOCK_DGRAM) as probe:
            probe.bind((address, 0))
            return True
    return False
