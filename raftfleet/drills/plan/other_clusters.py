"""Predicts in a dry run what a fault on a whole host or zone does to the other clusters."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any, Final

from raftfleet.cluster.hosts.host_faults import FaultPlan
from raftfleet.cluster.related.other_clusters import OtherClusters

from .dry_run_cluster import DryRunCluster, fresh_view
from .hazards import DryRunHazards

if TYPE_CHECKING:
    from collections.abc import Callable, Collection, Sequence

    from raftfleet.cluster.related.topology import Topology
    from raftfleet.errors import TaskError
    from raftfleet.journal.events import FaultAcrossClusters
    from raftfleet.systems import Node, System

__all__ = ["DryRunOtherClusters"]

_DCS_OUTAGE: Final = "DCS outage"


class _OtherCluster(DryRunCluster):
    """A simulated cluster that adds its steps to the plan of the cluster under test."""

    def __init__(
        self, name: str, system: System, nodes: Sequence[Node], main: DryRunCluster
    ) -> None:
        super().__init__(system, nodes, fresh_view(system, nodes))
        self._name = name
        self._main = main
        self.hazards = DryRunHazards(name, main.hazards.events)

    def note(self, host: str, does: str, worst: float = 0.0, undo: str = "", **more: Any) -> None:
        """Add an action on this other cluster to the dry run's plan.

        No write outage is predicted for it, because test writes go only to the cluster under test.
        """
        more.pop("outage", None)
        if summary := more.get("summary"):  # its leader is only assumed
            more["summary"] = f"{summary.replace('the leader ', '')} (cluster {self._name})"
        self._main.note(f"{host} ({self._name})", does, worst, undo, **more)


class DryRunOtherClusters(OtherClusters[DryRunCluster]):
    """The other clusters of the inventory in a dry run. All their nodes are assumed to be up.

    ``nodes_of`` returns the product adapter and the nodes of a cluster, given its name.
    """

    def __init__(
        self,
        cluster: DryRunCluster,
        name: str,
        topology: Callable[[], Topology],
        nodes_of: Callable[[str], tuple[System, Sequence[Node]]],
    ) -> None:
        simulated: dict[str, DryRunCluster] = {}

        def simulate(other: str) -> DryRunCluster:
            if other not in simulated:
                simulated[other] = _OtherCluster(other, *nodes_of(other), cluster)
            return simulated[other]

        super().__init__(cluster, name, topology, simulate, is_real=False)
        self._cluster = cluster

    def prepare(self, cluster: str, nodes: Collection[str], uses: Collection[str]) -> None:
        """Do nothing, because a dry run does not query the other clusters."""

    def refuse(self, error: TaskError) -> None:
        """Record in the dry run that a fault would be refused for breaking a quorum. Raise ``error``."""
        self._cluster.refused = self._cluster.refused or error
        raise error

    def stops_dependents(self, cluster: str, node: str, signal: str) -> bool:
        """Return whether stopping a node of another cluster also stops dependent systemd units.

        This is always False, because a dry run does not read the other clusters' units.
        """
        del cluster, node, signal
        return False

    def record(self, event: FaultAcrossClusters) -> None:
        """Do nothing, because a dry run has no journal."""

    def begin_dcs_outage(self, nodes: Sequence[str]) -> None:
        """Simulate that these nodes are unavailable because their DCS (lock store) lost its quorum."""
        does = dict.fromkeys(nodes, "its DCS has no quorum")
        self._cluster.inject(FaultPlan(_DCS_OUTAGE, "lose-store", (*nodes,), "", {}, does=does))

    def await_recovery(self, cluster: str) -> None:
        """Record a dry-run step that waits until another cluster is healthy again."""
        self._cluster.waits.until(f"{cluster} has recovered", None)

    def restore_coordinators(self) -> None:
        """Simulate undoing the faults in the clusters that elect the tested cluster's leader.

        Such a cluster is, for example, Patroni's DCS or a set of Sentinels.
        """
        if self._undos:
            self._undo(self.coordinators)
            self._cluster.undo(_DCS_OUTAGE, self._cluster.view.nodes)
