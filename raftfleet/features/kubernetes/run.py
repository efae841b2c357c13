"""Writes through the Kubernetes API servers during each drill, if `kubernetes_config` is set."""

from __future__ import annotations

from typing import TYPE_CHECKING

from raftfleet.session.feature_run import FeatureRun
from raftfleet.workload.participants import Background, Participant

from .api_servers import using_api_servers

if TYPE_CHECKING:
    from raftfleet.cluster import Control
    from raftfleet.drills.declaration import Declaration

__all__ = ["KubernetesRun"]


class KubernetesRun(FeatureRun):
    """Adds clients of the API servers to every drill."""

    def join(self, control: Control, drill: Declaration) -> Participant:
        """Return the clients of the API servers."""
        del drill
        return Background(using_api_servers(control))
