"""The fault of hosts that are reset: whatever they had not written to a disk is gone."""

from __future__ import annotations

from typing import TYPE_CHECKING, ClassVar

from raftfleet.clock import boot_id
from raftfleet.cluster.host_faults import FaultPlan

from .host_fault import HostFault, functions_of, neighbour

if TYPE_CHECKING:
    from raftfleet.cluster import Control

__all__ = ["ResetHost"]


class ResetHost(HostFault):
    """Reset the hosts of the nodes at the same moment, and wait until they are back.

    Nothing is left to undo: the hosts start the nodes as they boot.
    """

    kind: ClassVar[str] = "reset-host"

    def missing(self, control: Control) -> str:
        """Return what the hosts lack for it, or who else would lose its host."""
        for node in self.targets:
            other = neighbour(control, node)
            if other and other not in self.targets:
                return f"{node} shares its host with {other}, which would end, too"
        return super().missing(control)

    def plan(self, control: Control) -> FaultPlan:
        """Return which hosts are reset."""
        del control
        controller = boot_id()
        return FaultPlan(
            self.kind,
            "power-off",
            self.targets,
            functions_of("reset_host"),
            {node: {"controller": controller} for node in self.targets},
            does=dict.fromkeys(
                self.targets,
                "reset its whole host: all that runs there ends, and what was not written to a disk is lost",
            ),
            concurrently=True,
            reboots=True,
        )

    def inject(self, control: Control) -> bool:
        """Reset them; return whether they were, once they are back and the nodes are up again."""
        if not super().inject(control):
            return False
        control.cluster.start(self.targets)
        return True
