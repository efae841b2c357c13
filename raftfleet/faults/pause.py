"""The pause fault, which freezes a node's processes while its connections stay open."""

from __future__ import annotations

from typing import TYPE_CHECKING, ClassVar

from raftfleet.cluster.hosts.host_faults import FaultPlan

from .host_fault import HostFault, functions_of

if TYPE_CHECKING:
    from raftfleet.cluster import TaskControl

__all__ = ["Pause"]


class Pause(HostFault):
    """A fault that pauses a node's process tree with SIGSTOP. The undo resumes it."""

    kind: ClassVar[str] = "pause"

    def plan(self, control: TaskControl) -> FaultPlan:
        """Return the shell script that pauses and resumes each target node."""
        del control
        nothing: dict[str, dict[str, str]] = {node: {} for node in self.targets}
        functions = functions_of("node_processes", "pause")
        rights = ("pause", "resume")
        return FaultPlan(self.kind, self.kind, self.targets, functions, nothing, rights=rights)
