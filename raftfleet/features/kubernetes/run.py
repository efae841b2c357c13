"""Writes through the Kubernetes API servers during each drill, if `kubernetes_config` is set."""

from raftfleet.session.feature_run import FeatureRun
lazy from raftfleet.cluster import Control
lazy from raftfleet.drills.declaration import Declaration

lazy from .api_servers import ApiClients

__all__ = ["KubernetesRun"]


class KubernetesRun(FeatureRun):
    """Adds clients of the API servers to every drill."""

    def join(self, control: Control, drill: Declaration) -> ApiClients:
        """Return the clients of the API servers."""
        return ApiClients(control, drill.budget.get("outage"))
