"""The fault that partitions whole hosts from the hosts of all other nodes."""

from __future__ import annotations

from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from typing import TYPE_CHECKING, ClassVar, Final

from raftfleet.cluster.hosts.host_faults import FaultPlan
from raftfleet.errors import RaftfleetError

from .host_fault import HostFault, functions_of
from .link_ends import peer_address

if TYPE_CHECKING:
    from collections.abc import Sequence

    from raftfleet.cluster import TaskControl

    from .link_ends import LinkEnd

__all__ = ["HostPartition"]

_CONNECT_WITHIN: Final = 0.4


class HostPartition(HostFault):
    """A fault that drops all TCP and UDP traffic, except SSH, between two sets of hosts.

    ``targets`` are the nodes on whose hosts the firewall rules are installed. ``peers`` are the
    nodes of the same cluster on the other side. ``outside`` holds the addresses of the nodes of all
    clusters on the other side.
    """

    kind: ClassVar[str] = "partition"

    def __init__(
        self,
        targets: Sequence[str],
        peers: Sequence[str],
        outside: Sequence[LinkEnd],
        direction: str = "both",
    ) -> None:
        super().__init__(targets)
        self._peers = tuple(peers)
        self._outside = outside
        self._direction = direction
        self._open: list[tuple[str, tuple[str, int]]] = []

    def missing(self, control: TaskControl) -> str:
        """Return why the hosts cannot be partitioned, or "" if they can."""
        outside = {address for end in self._outside for address in end.addresses}
        inside = {peer_address(control.node(target)) for target in self.targets}
        for address in sorted(inside & outside):
            return f"hosts on both sides have the address {address}, so firewall rules cannot separate them"
        return super().missing(control)

    def inject(self, control: TaskControl) -> bool:
        """Install the firewall rules, and return whether test connections confirm their effect."""
        probes = dict.fromkeys(end.probes[0] for end in self._outside if end.network.listeners)
        self._open = _working(control, [(node, probe) for node in self.targets for probe in probes])
        return super().inject(control)

    def plan(self, control: TaskControl) -> FaultPlan:
        """Return the firewall script and its variables: the addresses and directions to block."""
        machines = [control.node(target).identity.machine for target in self.targets]
        machines += [end.machine for end in self._outside]
        ports = {machine.rpartition(":")[2] for machine in machines}
        ssh = ",".join(sorted({"22", *filter(str.isdecimal, ports)}))
        addresses = dict.fromkeys(address for end in self._outside for address in end.addresses)
        both = self._direction == "both"
        variables = {
            "peers": "\n".join(f"{address} {ssh}" for address in addresses),
            "drops": "in out" if both else self._direction,
        }
        return FaultPlan(
            self.kind,
            self.kind if both else f"{self.kind}-{self._direction}",
            self.targets,
            functions_of("link", "host_partition"),
            dict.fromkeys(self.targets, variables),
            self._peers,
            lambda: bool(self._open) and not _working(control, self._open),
            does=dict.fromkeys(
                self.targets,
                f"partition its host, on all ports except SSH, from {', '.join(addresses)}",
            ),
            rights=("network",),
        )


def _working(
    control: TaskControl, links: Sequence[tuple[str, tuple[str, int]]]
) -> list[tuple[str, tuple[str, int]]]:
    """Return the (node, (address, port)) pairs for which the node's host can open a connection."""

    def connects(link: tuple[str, tuple[str, int]]) -> bool:
        with suppress(OSError, RaftfleetError):
            control.transport(link[0]).tunnel(*link[1], timeout=_CONNECT_WITHIN).close()
            return True
        return False

    with ThreadPoolExecutor(len(links) or 1, "connect") as pool:
        return [link for link, works in zip(links, pool.map(connects, links), strict=True) if works]
