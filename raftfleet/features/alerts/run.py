"""Connects the alerts of `raft_alerts` to a run's inventory and drills."""

from collections.abc import Callable, Iterator
from functools import cached_property

from raftfleet.domain.drill_names import DRILL_ALIASES, listed_name
from raftfleet.errors import ExitCode, nearest
from raftfleet.session.feature_run import FeatureRun
from raftfleet.shipped import shipped
from raftfleet.util.redaction import one_line
lazy from raftfleet.cluster import Control
lazy from raftfleet.drills.declaration import Declaration
lazy from raftfleet.drills.plan.dry_run_cluster import DryRunCluster
lazy from raftfleet.workload.participants import Participant

lazy from .participant import DrillAlerts, obstacle_in, poll
lazy from .plan import PlannedAlerts
lazy from .servers import AlertReader
lazy from .settings import VARIABLE, Alert, read_alerts

__all__ = ["AlertsRun"]


class AlertsRun(FeatureRun):
    """The alerts of a run's cluster."""

    def check(self) -> None:
        """Raise `UsageError` if `raft_alerts` is invalid."""
        _ = self._alerts

    def describe(self, say: Callable[[str], None], *, rehearse: bool) -> Iterator[ExitCode]:
        """Print the alerts. In a rehearsal, also read them and yield an exit code for an obstacle."""
        self.survey(lambda text: say(one_line(f"warning: {text}")))
        for alert in self._alerts:
            where = f"{alert.server} at {alert.request.public_url}"
            say(
                one_line(
                    f"alert: {alert.name} in {where}, for {', '.join(map(listed_name, alert.drills))}"
                )
            )
            if rehearse and (obstacle := self._obstacle(alert)):
                say(one_line(f"blocker: {obstacle}"))
                yield ExitCode.INCONCLUSIVE

    def survey(self, warn: Callable[[str], None]) -> tuple[()]:
        """Warn of a name under `drills` that is not a shipped drill, because it can be misspelt."""
        for alert in self._alerts:
            known = [*DRILL_ALIASES, *(file.stem for file in shipped("playbooks").glob("*.yml"))]
            for drill in (drill for drill in alert.drills if drill not in known):
                if close := nearest(drill, known):
                    warn(
                        f"`{VARIABLE}.{alert.name}.drills` names {drill}, which is not a shipped drill. Did you mean {close}?"
                    )
        return ()

    def join(self, control: Control, drill: Declaration) -> Participant | None:
        """Return the poller of the alerts that list the drill, if there are any."""
        if not (alerts := self._alerts_of(drill)):
            return None
        run = self.run
        return DrillAlerts(
            alerts, drill, run.recorder, run.clock, control.waits.raise_if_interrupted
        )

    def plan(self, cluster: DryRunCluster, drill: Declaration) -> Participant | None:
        """Return the planned waits for the alerts that list the drill, if there are any."""
        alerts = self._alerts_of(drill)
        return PlannedAlerts(cluster, alerts, drill) if alerts else None

    @cached_property
    def _alerts(self) -> tuple[Alert, ...]:
        fleet = self.run.fleet
        values = {name: fleet.variables(host).get(VARIABLE) for name, host in fleet.hosts.items()}
        return read_alerts(values, fleet.system_folders)

    def _alerts_of(self, drill: Declaration) -> list[Alert]:
        return [
            alert
            for alert in self._alerts
            if {drill.id, listed_name(drill.id)} & {*alert.drills}
            and drill.run_kind.controls_faults
        ]

    def _obstacle(self, alert: Alert) -> str:
        reader, expected = AlertReader(alert), alert.expected(None)
        if obstacle := obstacle_in(expected, poll(reader, expected, self.run.clock)):
            return obstacle
        rule = reader.rule()
        return f"Prometheus has loaded no rule {alert.name}" if rule and not rule.query else ""
