"""Runs watch clients beside a drill's direct writes, if the product has watches."""

from raftfleet.session.feature_run import FeatureRun, RunContext
from raftfleet.workload.participants import Participant
lazy from raftfleet.cluster import Control
lazy from raftfleet.drills.declaration import Declaration
lazy from raftfleet.workload.traffic import Traffic

lazy from .watchers import Watchers

__all__ = ["WatchesRun"]


class WatchesRun(FeatureRun):
    """Adds watch clients to every drill that writes."""

    def join(self, control: Control, drill: Declaration) -> Participant | None:
        """Return the drill's watch clients, if the product has watches."""
        del drill
        return DrillWatches(self.run) if control.system.watches else None


class DrillWatches(Participant):
    """The watch clients of one drill."""

    def __init__(self, run: RunContext) -> None:
        self._run = run
        self._watchers: Watchers | None = None

    def prepare(self, traffic: Traffic) -> None:
        """Subscribe to the keys of the direct writes."""
        recorder, clock = self._run.recorder, self._run.clock
        self._watchers = Watchers(traffic.system, traffic.serving, recorder, clock, traffic.prefix)
        traffic.on_acknowledged.append(self._watchers.acknowledged)
        self._watchers.begin()

    def drain(self, *, verify: bool) -> None:
        """Wait until the clients have received the acknowledged writes, and stop them."""
        del verify
        self.close()

    def close(self) -> None:
        """Stop the clients, if they are still running."""
        watchers, self._watchers = self._watchers, None
        if watchers:
            watchers.end()
