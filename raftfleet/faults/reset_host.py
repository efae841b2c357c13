"""The host reset fault, which reboots hosts immediately and discards their unsynced data."""

from __future__ import annotations

from typing import TYPE_CHECKING, ClassVar

from raftfleet.cluster.hosts.host_faults import FaultPlan
from raftfleet.portability import boot_id

from .host_fault import HostFault, functions_of, neighbour

if TYPE_CHECKING:
    from raftfleet.cluster import TaskControl

__all__ = ["ResetHost"]


class ResetHost(HostFault):
    """A fault that resets the nodes' hosts simultaneously and waits until they have rebooted.

    There is nothing to undo, because the hosts start the nodes at boot.
    """

    kind: ClassVar[str] = "reset-host"

    def missing(self, control: TaskControl) -> str:
        """Return why the hosts cannot be reset, for example because another node shares one."""
        for node in self.targets:
            other = neighbour(control, node)
            if other and other not in self.targets:
                return f"{node} shares its host with {other}, which the reset would also kill"
        return super().missing(control)

    def plan(self, control: TaskControl) -> FaultPlan:
        """Return the shell script that reboots each target node's host without a clean shutdown."""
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
                "reset its whole host, which kills all processes and discards unsynced data",
            ),
            concurrently=True,
            reboots=True,
        )

    def inject(self, control: TaskControl) -> bool:
        """Reset the hosts and wait until the nodes are up. Return whether the reset was confirmed."""
        if not super().inject(control):
            return False
        control.cluster.start(self.targets)
        return True
