"""`raft_reset_host`: hard-reset the hosts of nodes."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

from raftfleet.cluster import select
from raftfleet.faults import ResetHost

from .fault_module import FaultModule, fault_arguments
from .for_a_while import inject_temporarily

if TYPE_CHECKING:
    from collections.abc import Mapping

    from raftfleet.cluster import RaftView
    from raftfleet.playbook.module import ModuleContext, Result

__all__ = ["RaftResetHost"]


class RaftResetHost(FaultModule):
    """Hard-reset the hosts of nodes. This kills all their processes and discards unsynced data.

    The module needs root, and the nodes' systemd units must be enabled at boot. The task ends when
    the hosts have rebooted and the nodes are up. In a drill, the task fails if the fault would
    break the quorum.

    The reset uses `/proc/sysrq-trigger`. Containers and the controller's own host cannot be reset.

    Arguments:
        node: The target nodes (required).

    The result has the keys `nodes` (the target nodes), `node` (the first of them) and `groups` (the
    Raft groups of which that node was leader). Check mode changes nothing, and reports "changed" if
    the fault would be injected.
    """

    name = "raft_reset_host"
    arguments = fault_arguments()

    def inject_fault(
        self, view: RaftView, arguments: Mapping[str, Any], context: ModuleContext
    ) -> Result:
        """Reset the hosts of the selected nodes that are up."""
        nodes = self.within_limit(n for n in select(view, arguments["node"]) if n in view.up)
        return inject_temporarily(self.control, nodes, ResetHost(nodes), None, context)
