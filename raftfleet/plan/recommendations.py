"""Finds the recommended changes of a product's settings that `drill --plan` shows."""

from __future__ import annotations

from typing import TYPE_CHECKING

from raftfleet.checks.recommendations import from_configuration
from raftfleet.cluster.inspection.tunable_settings import tunable_settings

if TYPE_CHECKING:
    from raftfleet.checks.recommendations import Recommendation
    from raftfleet.cluster import RaftView

    from .dry_run import Session

__all__ = ["recommendations_before_drill"]


def recommendations_before_drill(
    session: Session, view: RaftView | None
) -> tuple[Recommendation, ...]:
    """Return the recommendations that follow from a cluster's configuration alone.

    ``view`` is the observed state of the cluster, whose running nodes are asked for their settings.
    If it is None, no host is contacted and only the settings in the inventory are considered.
    """
    nodes, versions = session.fleet.nodes, {}
    if view is not None and view.up:
        cluster = session.control().cluster
        nodes = [cluster.settings.as_running(name) for name in view.up]
        versions = cluster.read_versions(view.up)
    return from_configuration(tunable_settings(session.fleet.system, nodes, versions))
