"""Adds the application's topics and queues to each drill on a product that has them."""

from raftfleet.session.feature_run import FeatureRun
lazy from raftfleet.cluster import Control
lazy from raftfleet.drills.declaration import Declaration
lazy from raftfleet.workload.participants import Participant

lazy from .participant import DrillTopics

__all__ = ["TopicsRun"]


class TopicsRun(FeatureRun):
    """Records where the replicas and the leaders of the topics and queues are."""

    def join(self, control: Control, drill: Declaration) -> Participant | None:
        """Return a participant that lists them, if the product has any."""
        del drill
        system = control.system
        return DrillTopics(control) if system.lists_topics or system.dynamic_groups else None
