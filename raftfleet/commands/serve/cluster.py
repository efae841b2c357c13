"""One cluster in `serve`: its monitoring, audits, metrics and scheduled drills."""

import threading
from collections.abc import Callable
from contextlib import ExitStack
from dataclasses import replace

import msgspec

from raftfleet.commands.audit import audit_clusters
from raftfleet.domain.cluster.dynamic_groups import DYNAMIC
from raftfleet.drills.preflight.disk_space import check_free_space
from raftfleet.errors import ExitCode, UsageError
from raftfleet.journal import Recorder
from raftfleet.judge.checks import Severity
from raftfleet.judge.history import history_path
from raftfleet.judge.metrics import MetricValues
from raftfleet.judge.metrics.state import MetricsState, state_path
from raftfleet.judge.metrics.zero_counters import zeros
from raftfleet.judge.results.exports import Exports
from raftfleet.project.options import PROJECT
from raftfleet.session import ExportOptions, RunResult, Session
from raftfleet.session.connections import Connections
lazy from raftfleet.domain.audit import Audit

from .auditor import Auditor
from .configuration import Configuration, Undiscovered, discover, scheduled_steps, unreached
from .daemon import STOP_SIGNALS, Daemon, DrillResult
from .discovery_retry import DiscoveryRetry
from .log import cluster_logger
from .past_drills import PastDrills
from .probe import Targets, unconnected_transports
from .serve_yml import GRACE, Schedule
from .suspension import Suspension, reason_to_suspend
from .watch import KEPT, ClusterMonitor

__all__ = ["ServedCluster"]

_FINDINGS_IN_LOG = 3
_audits = threading.Semaphore(2)
"""Limits the concurrent audits, because those of all clusters come due at the same time."""


class ServedCluster:
    """A discovered cluster, which is replaced on each reload and after a new discovery.

    ``is_drilling`` returns whether `serve` is drilling any cluster. An audit in the same process
    would delay that drill's polls.
    """

    def __init__(
        self,
        name: str,
        session: Session,
        configuration: Configuration,
        is_drilling: Callable[[], bool],
    ) -> None:
        fleet, options, settings = session.fleet, session.options, configuration.settings
        self.session = session
        recorder = Recorder(None, session.clock, keep=KEPT)
        self._connections = Connections(
            PROJECT / "known_hosts", recorder, session.clock, options.connection
        )
        self.watch = ClusterMonitor(
            fleet.group,
            fleet.system,
            fleet.nodes,
            transports=unconnected_transports(session, self._connections),
            clock=session.clock,
            period=settings.poll_interval,
            command_to_add_hosts=fleet.command_to_add_hosts,
        )
        label = self.watch.cluster.display_name
        self._log = cluster_logger(label)
        self.suspension = Suspension(PROJECT / "serve", label)
        self.targets = Targets(session, self.watch, self._connections)
        self._discovery_retry = DiscoveryRetry(self.watch, unreached(session), session.clock)
        self._audit_every = settings.audit_every
        exports = _with_defaults(options.exports, stale_after=(self._audit_every or 0.0) + GRACE)
        self.auditor = Auditor(
            label,
            self._audit,
            Exports(exports, PROJECT).deliver_audit,
            lambda: is_drilling() or self.watch.is_disturbed(),
            self._audit_every or 0.0,
            exports.stale_after,
            lambda: self.watch.lasting_problem() is None and not self.watch.host_errors,
        )
        drills = configuration.drills[name]
        self._past_drills = PastDrills(
            MetricsState(state_path(PROJECT, label)),
            history_path(),
            {
                (label, drill): drills[drill]
                for drill in drills
                if options.exports.stale_after is None
            },
            session.clock.wall(),
            session.clock.wall,
        )
        groups = (*fleet.system.groups, *([DYNAMIC] if fleet.system.dynamic_groups else []))
        self._zeros = zeros(label, groups, drills)
        self.state_readable = True
        self._stack = ExitStack()

    def start(self) -> None:
        """Start monitoring the cluster."""
        self._stack.callback(self._connections.close)
        self._stack.enter_context(self.watch)
        if self._audit_every:
            self.auditor.start()
            self._stack.callback(self.auditor.stop)
        self._log.info("watching", extra={"nodes": ",".join(self.watch.names)})

    def stop(self) -> None:
        """Stop monitoring and close the connections."""
        self._stack.close()

    def _audit(self) -> Audit:
        with _audits:
            return audit_clusters(self.session.options.for_group(self.session.fleet.group))[0]

    def discovered_again(self) -> Session | None:
        """Repeat the discovery if that is due, and return the new session if its nodes differ."""
        known = self.session
        if not (known.fleet.externally_managed and self._discovery_retry.is_due()):
            return None
        if isinstance(session := discover(known.options), Undiscovered):
            raise session.error
        self._require_same_nodes(session)
        has_changed = session.fleet.nodes != known.fleet.nodes
        return session if has_changed or unreached(known) - unreached(session) else None

    def _require_same_nodes(self, session: Session) -> None:
        if _listed_nodes(session) != _listed_nodes(self.session):
            raise UsageError(
                "the nodes in the inventory have changed since `raftfleet serve` loaded it",
                hint="send SIGHUP (systemctl reload) to make it reload the inventory",
            )

    def past_drill_metrics(self, pause_end: float) -> MetricValues:
        """Return the metrics of past drills, with zeros for scheduled drills that never ran.

        If the file that stores these metrics is damaged, return no metrics instead of zeros.
        Prometheus would read a counter that drops to 0 and later recovers as a burst of new drills.
        """
        try:
            described = self.watch.recorder.cluster_state.cluster
            metric_values = self._past_drills.metric_values(described, pause_end)
        except UsageError as error:
            if self.state_readable:
                self._log.error(
                    "cannot read the metrics of past drills", extra={"error": error.message}
                )
            self.state_readable = False
            return MetricValues()
        self.state_readable = True
        metric_values.add(self._zeros)
        return metric_values

    def run_drills(self, schedule: Schedule, daemon: Daemon, report_url: str) -> DrillResult:
        """Run a schedule's drills on this cluster, as `Runner` describes."""
        known, now = self.session.options, self.session.clock.wall()
        extra_vars = {**known.extra_vars, **schedule.variables}
        options = replace(
            known, name=schedule.name, keep=True, extra_vars=extra_vars, allow=schedule.allow
        )
        options.exports = _with_defaults(
            options.exports, stale_after=schedule.overdue_at(now) - now, report_url=report_url
        )
        check_free_space(options.runs)  # before a run directory is created
        session = Session(options)
        session.signals.handled = STOP_SIGNALS  # the daemon handles SIGHUP itself
        with session:
            daemon.show(session.recorder)
            if daemon.stopping:
                session.signals.stop.set()
            try:
                result = self._run_steps(session, schedule)
            finally:
                if session.signals.interrupted:
                    daemon.stop()
        directory = result.folder.name if result.folder else ""
        if (judgement := result.judgement) is None:
            return DrillResult(result.exit_code, directory)
        damage = reason_to_suspend(judgement, result.journal, self.watch.lasting_problem)
        if result.exit_code is ExitCode.PASSED:
            return DrillResult(result.exit_code, directory, damage=damage)
        every = [finding for drill in judgement.drills for finding in drill.findings]
        findings = [f.message for f in sorted(every, key=lambda f: f.severity is Severity.NOTE)]
        message = "; ".join(findings[:_FINDINGS_IN_LOG])
        return DrillResult(result.exit_code, directory, message, damage)

    def _run_steps(self, session: Session, schedule: Schedule) -> RunResult:
        self._require_same_nodes(session)
        steps = [
            replace(step, extra_vars={**step.extra_vars, **schedule.variables})
            for step in scheduled_steps(session, schedule)
        ]
        return session.run([(step, session.load(step.path)) for step in steps])


def _listed_nodes(session: Session) -> list[tuple[str, dict[str, str], object, object]]:
    """Return what identifies the nodes in the inventory, without the results of discovery."""
    fleet = session.fleet
    return [
        (name, fleet.location(name), variables.get("raft_node_id"), variables.get("raft_address"))
        for name, host in fleet.hosts.items()
        for variables in [fleet.variables(host)]
    ]


def _with_defaults(exports: ExportOptions, **defaults: object) -> ExportOptions:
    """Return export options in which ``defaults`` replace those that the user did not set."""
    unset = {name: value for name, value in defaults.items() if getattr(exports, name) is None}
    return msgspec.structs.replace(exports, **unset)
