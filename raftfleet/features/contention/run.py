"""Runs contending clients beside a drill's direct writes, if the product supports that."""

from raftfleet.session.feature_run import FeatureRun, RunContext
from raftfleet.workload.participants import Participant
lazy from raftfleet.cluster import Control
lazy from raftfleet.drills.declaration import Declaration
lazy from raftfleet.workload.traffic import Traffic

lazy from .clients import Clients

__all__ = ["ContentionRun"]


class ContentionRun(FeatureRun):
    """Adds clients of a shared key, a lock and a lease to every drill that writes."""

    def join(self, control: Control, drill: Declaration) -> Participant:
        """Return the drill's contending clients."""
        del control, drill
        return _DrillContention(self.run)


class _DrillContention(Participant):
    def __init__(self, run: RunContext) -> None:
        self._run = run
        self._clients: Clients | None = None

    def prepare(self, traffic: Traffic) -> None:
        run = self._run
        self._clients = Clients(
            traffic.system, traffic.client, traffic.serving, run.recorder, run.clock, traffic.prefix
        )
        traffic.companions.append(self._clients)

    def begin(self) -> str:
        """Wait for the first round, so that the lock and the lease are held during the faults."""
        if self._clients:
            self._clients.await_round()
        return ""

    def await_recovery(self, without: str = "") -> str:
        """Request the last round, which shows whether the key, the lock and the lease survived."""
        if self._clients and not without:
            self._clients.request_round()
        return ""
