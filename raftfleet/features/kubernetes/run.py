"""Writes through the Kubernetes API servers during each drill, if `kubernetes_config` is set."""

from __future__ import annotations

from typing import TYPE_CHECKING

from raftfleet.session.feature_run import FeatureRun

from .api_servers import ApiClients

if TYPE_CHECKING:
    from raftfleet.cluster import Control
    from raftfleet.drills.declaration import Declaration

__all__ = ["KubernetesRun"]


class KubernetesRun(FeatureRun):
    """Adds clients of the API servers to every drill."""

    def join(self, control: Control, drill: Declaration) -> ApiClients:
        """Return the clients of the API servers."""
        return ApiClients(control, drill.budget.get("outage"))
