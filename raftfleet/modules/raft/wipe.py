"""`raft_wipe`: empty the data directories of stopped nodes."""

from collections.abc import Mapping
from typing import Any

from raftfleet.cluster import select
from raftfleet.cluster.consent import Disruption
from raftfleet.cluster.process.own_data import wipe_obstacle
from raftfleet.domain.risks import WIPE_DATA
from raftfleet.domain.values import MemberState
from raftfleet.errors import TaskError
from raftfleet.playbook.module import Argument, ModuleContext, Result, Status

from .base import RaftModule

__all__ = ["RaftWipe"]


class RaftWipe(RaftModule):
    """Delete the data of stopped nodes. Of a deployed node, only directories that raftfleet created are emptied.

    The module refuses to wipe a running node, or a member that could not rejoin without its data.
    After all nodes are wiped, the next start creates a new cluster. Nodes of etcd and RobustMQ that
    were started by hand can be wiped too, but only all together. Only the product's own files are deleted.

    Arguments:
        node: The nodes to wipe (required).

    The result has the key `nodes`. The module reports "changed" if a directory was not empty. Check
    mode deletes nothing, and fails if the nodes could not be wiped even after they were stopped.
    """

    name = "raft_wipe"
    arguments = frozendict({"node": Argument("raw", required=True)})

    def run(self, arguments: Mapping[str, Any], context: ModuleContext) -> Result:
        """Delete the data of the selected nodes, which must be stopped."""
        control = self.checked_control(context)
        view = control.look()
        wanted = self.within_limit(select(view, arguments["node"]))
        obstacles = (wipe_obstacle(control.system, node) for node in control.nodes)
        if len(wanted) < len(control.nodes) or any(obstacles):
            self.control_for_deployment(context)
        # Check mode assumes that the nodes are stopped. The membership is unknown without a quorum.
        if not context.check_mode or len({*view.up} - {*wanted}) >= view.quorum:
            self._check_members(wanted)
        control.cluster.check_wipe(wanted)
        if wanted and not context.check_mode:
            action = f"delete the data of {', '.join(wanted)}"
            control.consent.require(Disruption(action, (*wanted,), WIPE_DATA))
        changed = bool(wanted) if context.check_mode else control.wipe(wanted)
        status = Status.CHANGED if changed else Status.OK
        return Result(status, values={"nodes": wanted}, acted_on=tuple(wanted))

    def _check_members(self, nodes: list[str]) -> None:
        """Raise `TaskError` if a node to be wiped is still a member of the cluster.

        A member cannot restart without its data. The check is skipped if raftfleet does not support
        membership changes for the product.
        """
        if self.control.system.membership is None:
            return
        for node in nodes:
            if self.control.members.state(node) not in {None, MemberState.ABSENT}:
                raise TaskError(
                    f"{node} is still a cluster member and could not start without its data",
                    hint=f"remove it first with raft_member: {{node: {node}, state: absent}}, "
                    "or run the drill replace-member",
                )
