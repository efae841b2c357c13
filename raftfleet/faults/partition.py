"""The network partition fault, in both directions or in one."""

from __future__ import annotations

from typing import TYPE_CHECKING, ClassVar, Final

from raftfleet.cluster.host_faults import FaultPlan

from .link_fault import LinkFault

if TYPE_CHECKING:
    from collections.abc import Sequence

    from raftfleet.cluster import Control

__all__ = ["DIRECTIONS", "Partition"]

DIRECTIONS: Final = {"both": "partition", "in": "partition-in", "out": "partition-out"}
"""The fault's name in the journal for each direction in which the targets' traffic is dropped."""


class Partition(LinkFault):
    """A fault that drops the traffic between the target nodes and their peers."""

    kind: ClassVar[str] = "partition"
    connect_within: ClassVar[float] = 0.4
    concurrently: ClassVar[bool] = True

    def __init__(
        self, targets: Sequence[str], peers: Sequence[str], direction: str = "both"
    ) -> None:
        super().__init__(targets, peers)
        self.direction = direction

    def plan(self, control: Control) -> FaultPlan:
        """Return the firewall script and its variables: the ports, peers and directions to block."""
        drops = "in out" if self.direction == "both" else self.direction
        return FaultPlan(
            self.kind,
            DIRECTIONS[self.direction],
            self.targets,
            self.functions(),
            {node: {**self.variables(control, node), "drops": drops} for node in self.targets},
            self.peers,
            lambda: self._cut(control),
            rights=("network",),
        )

    def _cut(self, control: Control) -> bool:
        """Return whether test connections confirm the partition.

        At least one must have succeeded before the fault, and all must fail now.
        """
        could = any(took is not None for took in self.before)
        return could and all(took is None for took in self.connections(control))
