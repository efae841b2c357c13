"""The fault that partitions whole hosts from the hosts of all other nodes."""

from collections.abc import Sequence
from itertools import product
from typing import ClassVar

from raftfleet.cluster.hosts.host_faults import FaultPlan
lazy from raftfleet.cluster import TaskControl

from .host_fault import HostFault, functions_of
from .link_ends import LinkEnd, peer_address
from .link_probes import Probe, all_blocked, working_probes

__all__ = ["HostPartition"]


class HostPartition(HostFault):
    """A fault that drops all traffic, except SSH, between two sets of hosts.

    ``targets`` are the nodes on whose hosts the firewall rules are installed. ``peers`` are the
    nodes of the same cluster on the other side. ``outside`` holds the addresses of the nodes of all
    clusters on the other side. ``proxy_hosts`` run no node, and get the same rules as the targets.
    """

    kind: ClassVar[str] = "partition"
    effect: ClassVar[str] = "the partition cuts all traffic between {} and the other hosts"

    def __init__(
        self,
        targets: Sequence[str],
        peers: Sequence[str],
        outside: Sequence[LinkEnd],
        direction: str = "both",
        proxy_hosts: Sequence[str] = (),
    ) -> None:
        super().__init__(targets)
        self.hosts = (*targets, *proxy_hosts)
        self._peers = tuple(peers)
        self._outside = outside
        self._direction = direction
        self._probes: list[Probe] = []

    def missing(self, control: TaskControl) -> str:
        """Return why the hosts cannot be partitioned, or "" if they can."""
        outside = {address for end in self._outside for address in end.addresses}
        inside = {peer_address(control.node(target)) for target in self.targets}
        for address in sorted(inside & outside):
            return f"hosts on both sides have the address {address}, so firewall rules cannot separate them"
        return super().missing(control)

    def inject(self, control: TaskControl) -> bool:
        """Install the firewall rules, and return whether test connections confirm their effect."""
        running = [end for end in self._outside if end.network.listeners]
        self._probes = working_probes(control, list(product(self.targets, running)))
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
            dict.fromkeys(self.hosts, variables),
            self._peers,
            lambda: all_blocked(control, self._probes),
            does=dict.fromkeys(
                self.targets,
                f"partition its host, on all ports except SSH, from {', '.join(addresses)}",
            ),
            rights=("network",),
            whole_host=True,
            also_on=self.hosts[len(self.targets) :],
            note=self._note(control),
        )

    def _note(self, control: TaskControl) -> str:
        if not (parts := control.path.get().parts_on(self.hosts)):
            return ""
        return f"{self.effect.format(', '.join(self.hosts))}, including that of {', '.join(parts)}"
