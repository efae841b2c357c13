"""Adds the gate to each drill and observation."""

from msgspec.structs import replace

from raftfleet.project.accepted_failures import accepted_losses
from raftfleet.session.feature_run import FeatureRun
from raftfleet.workload.participants import Participant
lazy from raftfleet.cluster import Control
lazy from raftfleet.drills.declaration import Declaration
lazy from raftfleet.drills.plan.dry_run_cluster import DryRunCluster

lazy from .participant import AWAITED, StateGate
lazy from .reader import StateReader
lazy from .settings import read_settings

__all__ = ["StateRun"]


class StateRun(FeatureRun):
    """Compares the cluster around each drill, and starts no drill after one that has damaged it."""

    _latest: StateGate | None = None

    def check(self) -> None:
        """Raise `UsageError` if a setting or an audit file is invalid."""
        read_settings(self.run.fleet)
        self.run.audit_rules(self.run.fleet.system)

    def join(self, control: Control, drill: Declaration) -> StateGate:
        """Return the drill's gate."""
        settings = read_settings(self.run.fleet)
        accepted = accepted_losses(
            self.run.fleet, drill.id, self.run.clock.wall(), observes=drill.observes
        )
        settings = replace(settings, accepted_losses=accepted)
        reader = StateReader(self.run, control, drill, settings)
        gate = StateGate(control, drill, reader, settings, self.run.signals.stop)
        gate.obstacle = self._latest.obstacle if self._latest else ""
        self._latest = gate
        return gate

    def plan(self, cluster: DryRunCluster, drill: Declaration) -> Participant | None:
        """Return a participant that describes the last wait."""
        settings = read_settings(self.run.fleet)
        if drill.leaves == "down" or not settings.compares:
            return None
        return _PlannedGate(cluster, settings.timeout or cluster.wait_timeout)


class _PlannedGate(Participant):
    def __init__(self, plan: DryRunCluster, timeout: float) -> None:
        self._plan, self._timeout = plan, timeout

    def conclude(self, *, verify: bool) -> None:
        if verify:
            self._plan.note("all", f"wait for {AWAITED}, as after each step", self._timeout)
