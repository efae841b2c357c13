"""`raft_partition`: partition nodes from their peers."""

from collections.abc import Mapping
from typing import Any

from raftfleet.cluster import RaftView, select
from raftfleet.cluster.related.topology import stays_in_cluster
from raftfleet.errors import TaskError
from raftfleet.faults import Partition
from raftfleet.playbook.module import Argument, ModuleContext, Result
lazy from raftfleet.faults.across_clusters import AcrossClusters

from .fault_module import fault_arguments
from .for_a_while import SECONDS, inject_temporarily
from .host_wide import HostWideModule

__all__ = ["RaftPartition"]


class RaftPartition(HostWideModule):
    """Drop the network traffic between the target nodes and other nodes.

    The firewall rules are installed on the target nodes' hosts and match only the product's ports.
    SSH, clients, proxies and raftfleet are not affected. In a drill, the task fails if the fault would break
    the quorum. If raftfleet is killed, the hosts undo the fault automatically.

    The rules are in an nftables table of their own. With `node: [n1, n2]` and `others: [n4, n5]`,
    n3 stays connected to both sides.

    Arguments:
        node: The target nodes (required).
        others: The nodes on the other side of the partition (default: all other nodes).
        direction: The target nodes' traffic to drop: ``both`` (the default), ``in`` or ``out``.
        silent: Whether the hosts also drop the traffic of clients, as a lost host does. Only
            raftfleet's SSH gets through. It needs whole hosts in `node`, such as ``host of leader``.
        seconds: How long the fault lasts (default: until `raft_heal` or the end of the drill).

    The result has the keys `nodes` (the target nodes), `node` (the first of them) and `groups` (the
    Raft groups of which that node was leader). Check mode changes nothing, and reports "changed" if
    the fault would be injected.
    """

    name = "raft_partition"
    whole_hosts = True
    arguments = fault_arguments(
        others=Argument("raw"),
        direction=Argument(default="both", choices=("both", "in", "out")),
        silent=Argument("bool", default=False),
        seconds=SECONDS,
    )

    def check(self, arguments: Mapping[str, Any]) -> None:
        """Reject `silent` unless whole hosts are partitioned in both directions."""
        is_partial = stays_in_cluster(self.control.view, arguments["node"])
        if arguments["silent"] and (is_partial or arguments["direction"] != "both"):
            raise TaskError(
                f"{self.name}: `silent` applies to whole hosts, and to both directions",
                hint="select hosts, as in `node: host of leader`, and omit `direction`",
            )

    def inject_across_clusters(self, fault: AcrossClusters, arguments: Mapping[str, Any]) -> bool:
        """Partition whole hosts from all other hosts, as for `node: zone NAME`.

        This affects every cluster with a node on those hosts. Return whether it took effect.
        """
        return fault.partition(arguments["direction"], silent=arguments["silent"])

    def inject_into_cluster(
        self, view: RaftView, arguments: Mapping[str, Any], context: ModuleContext
    ) -> Result:
        """Partition the selected nodes from the nodes in the `others` argument (default: all others)."""
        nodes = self.within_limit(select(view, arguments["node"]))
        chosen = view.nodes if arguments["others"] is None else select(view, arguments["others"])
        others = [name for name in chosen if name not in nodes]
        if not others:
            raise TaskError(
                f"{self.name}: no other node is left to partition {', '.join(nodes)} from",
                hint="select fewer nodes in `node`, or different nodes in `others`",
            )
        fault = Partition(nodes, others, arguments["direction"])
        return inject_temporarily(self.control, nodes, fault, arguments["seconds"], context)
