"""The network partition fault, in both directions or in one."""

import json
from collections.abc import Sequence
from typing import ClassVar, Final

from raftfleet.cluster.hosts.host_faults import FaultPlan
from raftfleet.cluster.related.client_path import ClientPath
from raftfleet.domain.values import Chooser
lazy from raftfleet.cluster import TaskControl

from .bridge_rules import bridge_rules
from .host_fault import queue_program
from .link_ends import LinkEnd, link_ends
from .link_fault import LinkFault
from .link_probes import all_blocked
from .proxied_ports import sparing_proxies
from .shared_host import connections_to_cut, why_inseparable

__all__ = ["DIRECTIONS", "Partition"]

DIRECTIONS: Final = {"both": "partition", "in": "partition-in", "out": "partition-out"}
"""The fault's name in the journal for each direction in which the targets' traffic is dropped."""


class Partition(LinkFault):
    """A fault that drops the traffic between the target nodes and their peers."""

    kind: ClassVar[str] = "partition"

    def __init__(
        self, targets: Sequence[str], peers: Sequence[str], direction: str = "both"
    ) -> None:
        super().__init__(targets, peers)
        self.direction = direction

    def plan(self, control: TaskControl) -> FaultPlan:
        """Return the firewall script and its variables: the ports, peers and directions to block."""
        drops = "in out" if self.direction == "both" else self.direction
        variables = {n: {**self.variables(control, n), "drops": drops} for n in self.targets}
        is_real = {*self.peers} - {*self.targets}  # and not a check of the prerequisites
        path = control.path.get() if is_real else ClientPath()
        if len({node.identity.machine for node in control.nodes}) == len(control.nodes):
            variables = sparing_proxies(variables, self.ends(control), self.peers, path)
        parts = ", ".join(path.parts_on([*path.hosts]))
        return FaultPlan(
            self.kind,
            DIRECTIONS[self.direction],
            self.targets,
            self.functions(),
            variables,
            self.peers,
            lambda: all_blocked(control, self.probes),
            rights=("network",),
            also_on=tuple(node for node in variables if node not in self.targets),
            note=f"the partition cuts only the nodes' own protocol, and spares {parts}"
            * bool(parts),
        )

    def variables(self, control: TaskControl, target: str) -> dict[str, str]:
        """Return the shell variables that tell the firewall script which traffic to drop.

        If the host of ``target`` also runs a node that is not a target, they include a script that
        cuts connections by the process that opened them, or else rules for the containers' bridge.
        """
        variables = super().variables(control, target)
        variables |= {"cuts": "", "bridge_rules": "", "local_peers": "", "proxied": ""}
        if not (neighbours := self._neighbours(control, target)):
            return variables
        variables |= {"local_peers": " ".join(name for name in neighbours if name in self.peers)}
        ends = self.ends(control)
        if any(end.network.is_separate for end in ends.values()):
            outside = {name: ends[name] for name in self.peers} | self._coordinators(control)
            if rules := bridge_rules(target, ends[target], outside, self.direction):
                return {**variables, "bridge_rules": rules}
        peers = [ends[peer] for peer in self.peers]
        ports = {port for end in (ends[target], *peers) for port in end.ports}
        return {
            **variables,
            "cuts": json.dumps(connections_to_cut(ends[target], peers, self.direction)),
            "program": queue_program("connection_filter"),
            "slot": str(self.targets.index(target)),
            "all_ports": ",".join(map(str, sorted(ports))),
        }

    def _coordinators(self, control: TaskControl) -> dict[str, LinkEnd]:
        """Return the DCS members or Sentinels from which a single isolated container is also cut off.

        On hosts of their own, the nodes would have these beside them, on the other side too.
        """
        if len(self.targets) > 1 or len(self.peers) + 1 < len(control.nodes):
            return {}
        ends: dict[str, LinkEnd] = {}
        for cluster in control.other_clusters.coordinators:
            other = control.other_clusters.control(cluster)
            ends |= link_ends(other, [node.name for node in other.nodes], query=True)
        return {name: end for name, end in ends.items() if end.network.bridged}

    def _neighbours(self, control: TaskControl, target: str) -> list[str]:
        """Return the nodes on the host of ``target`` that are not targets of the partition."""
        machine = control.node(target).identity.machine
        return [
            node.name
            for node in control.nodes
            if node.name not in self.targets and node.identity.machine == machine
        ]

    def missing(self, control: TaskControl) -> str:
        """Return why the partition cannot be injected, or "" if it can."""
        if control.host_faults.arbitrators:
            return (
                "the cluster has an arbitrator whose address raftfleet cannot read. It could relay "
                "messages around the partition. To test partitions, use a cluster without an arbitrator"
            )
        if control.limit is not None and {*self.plan(control).hosts} - {*control.limit}:
            return "sparing the proxies needs firewall rules on the peers' hosts, which `--limit` excludes"
        return super().missing(control)

    def why_inseparable(self, control: TaskControl) -> str:
        """Return why firewall rules cannot separate exactly the chosen nodes, or "" if they can."""
        if not (shared := super().why_inseparable(control)):
            return ""
        votes = control.system.votes(control.nodes[0])
        if votes.chosen_by is Chooser.WATCHERS and not votes.hosts:
            return f"{shared}: the coordinators on that host cannot be assigned to one side"
        return why_inseparable(self.ends(control), self.targets, self.peers)

    def links(self, control: TaskControl) -> list[tuple[str, str]]:
        """Return the (source, destination) node pairs whose connections verify the partition.

        No connection is tested from a target node that shares its host with an unaffected node. On
        such a host only the target's own processes are blocked, so a test over SSH would succeed.
        Within one host, the firewall script confirms the partition by counting dropped packets.
        """
        return [
            (source, destination)
            for source, destination in super().links(control)
            if source not in self.targets or not self._neighbours(control, source)
        ]
