"""Audits the clusters that a drill is about to affect, with only the rules that concern it."""

from collections.abc import Callable, Collection, Iterator
from functools import partial
from typing import Final

from msgspec.structs import replace

from raftfleet.audit import Rule, Target, collect, evaluate
from raftfleet.domain.audit import (
    AcceptedFinding,
    Audit,
    AuditFinding,
    ClusterFacts,
    Hazard,
    Trigger,
    Unchecked,
)
from raftfleet.errors import UsageError, nearest_hint
from raftfleet.journal.history_events import FaultsPermitted, RisksFound
from raftfleet.project.audit_settings import accepted_findings, is_audit_enabled
from raftfleet.project.cluster_variables import cluster_names
from raftfleet.project.proxy_hosts import listed_proxy_hosts, proxy_hosts
from raftfleet.session.feature_run import FeatureRun, RunContext
from raftfleet.util.messages import warn_once
from raftfleet.workload.participants import Participant, Participants
lazy from raftfleet.audit.acceptance import unmatched_items
lazy from raftfleet.audit.defects import Defect
lazy from raftfleet.audit.rules import RuleSet
lazy from raftfleet.audit.stop_diagnosis import Diagnosis, diagnose
lazy from raftfleet.cluster import Control
lazy from raftfleet.drills.declaration import Declaration, with_limits
lazy from raftfleet.drills.plan.dry_run import DryRun
lazy from raftfleet.drills.plan.hazards import PlannedHazard
lazy from raftfleet.journal.events import Event
lazy from raftfleet.playbook import Playbook
lazy from raftfleet.playbook.engine.interrupt import pause

from .events import DefectSuspected, ProxyFound, RisksUnchecked
lazy from .hazards import ANY_NODE, can_stop_other_clusters, possible_events, predicted_hazards
lazy from .rebuild_reader import RebuildReader
lazy from .refusal import refusal, refusal_after_timeouts, refuse_failing_restarts, unchecked_losses
lazy from .stop_model import AuditedStops
lazy from .stop_watcher import StopWatcher

__all__ = ["AuditRun"]

_RECOVERY_TIMEOUT: Final = 30.0
"""The seconds for which a transient finding has to persist before it refuses a drill."""
_RECOVERY_PERIOD: Final = 2.0


class AuditRun(FeatureRun):
    """Refuses drills that would cause lasting damage, and names the known defects for the others."""

    def __init__(self, run: RunContext) -> None:
        super().__init__(run)
        self._events: list[Event] = []
        self._persistent: set[tuple[str, str]] = set()
        self._stops: AuditedStops | None = None

    def check(self) -> None:
        """Raise an error for an invalid audit file, or if an ignored finding names no rule."""
        if not is_audit_enabled(self.run.fleet):
            return
        self._accepted("")  # warns about entries that can match nothing
        fleet = self.run.fleet
        listed_proxy_hosts(fleet)
        known = {*self.run.audit_rules(fleet.system).names}
        for cluster in fleet.clusters if self._ignored - known else ():
            known.update(self.run.audit_rules(self.run.related.fleet(cluster.group).system).names)
        for name in sorted(self._ignored - known):
            raise UsageError(
                f"`--ignore-finding` or `raft_ignore_findings`: there is no audit rule {name!r}",
                hint=nearest_hint(name, known, "see docs/reference/audit-rules.md"),
            )

    def admit(self, control: Control, playbook: Playbook, predict: Callable[[], DryRun]) -> None:
        """Raise `TaskError` if the audit predicts that the drill would cause lasting damage."""
        self._events = []
        if Hazard.RESTART in possible_events(playbook, killable=False):
            refuse_failing_restarts(control.cluster)
        if not is_audit_enabled(self.run.fleet):
            return
        supervision = control.cluster.supervision() if self.run.fleet.externally_managed else {}
        killable = any(node.killer for node in supervision.values())
        events = possible_events(playbook, killable=killable)
        defects, refusing = self._possible_defects(control, playbook), self._refusing(events)
        also = ["known-defects"] if defects else []
        also += self._triggerable(self.run.audit_rules(control.system), events)
        findings = []
        if also or any(map(refusing, self.run.audit_rules(control.system).rules.values())):
            audit = self._audit(control, "", refusing, also)
            findings = self._not_ignored(audit)
            self._events += _suspected(audit, defects)
            self._events += _proxies(audit.facts)
            self._events += (
                FaultsPermitted(rule=f.rule, items=f.items)
                for f in audit.findings
                if f.refuses and f.is_permitted
            )
            if risks := [f for f in audit.findings if f.triggered_by and not f.is_permitted]:
                self._events.append(RisksFound(findings=(*risks,)))
        # The usual case needs no dry run.
        if findings or (len(self.run.fleet.clusters) > 1 and can_stop_other_clusters(playbook)):
            self._refuse(
                control, findings, predicted_hazards(playbook, predict, control.cluster.names)
            )

    def would_refuse(self, audit: Audit, playbook: Playbook, predict: Callable[[], DryRun]) -> bool:
        """Return whether an audit's findings refuse a drill."""
        findings = {"": self._not_ignored(audit) if is_audit_enabled(self.run.fleet) else []}
        possible = [PlannedHazard(e, ANY_NODE) for e in possible_events(playbook, killable=False)]
        return bool(
            refusal(findings, possible)  # this saves most dry runs that cannot be refused
            and refusal(findings, predicted_hazards(playbook, predict, audit.facts.nodes))
        )

    def advice(self, control: Control) -> str:
        """Return the findings that rule out a failover, each with its fix."""
        if not is_audit_enabled(self.run.fleet):
            return ""
        return "; ".join(
            f"the audit reports {f.rule} on {', '.join(f.nodes)}: {f.observations[0]}. Fix: {f.fix}"
            for f in self._complete_findings(control, "")
            if {Hazard.FAILOVER, Hazard.NODE_LOSS} & {*f.refuses} and not f.is_permitted
        )

    def _complete_findings(self, control: Control, name: str) -> tuple[AuditFinding, ...]:
        """Audit with all rules that can withhold a fix, so that each fix is that of a full audit."""
        rules = self.run.audit_rules(control.system).only(lambda r: r.refuses or r.blocks_restarts)
        with control.cluster.polling_slowly():
            facts = collect(self._target(control, name), rules)
        return evaluate(facts, replace(rules, is_subset=False)).findings

    def _refuse(
        self, control: Control, own: list[AuditFinding], hazards: Collection[PlannedHazard]
    ) -> None:
        """Audit the other clusters that have hazards, and raise an error if any finding refuses."""
        findings = {"": own}
        names = {cluster.group: cluster.name for cluster in self.run.fleet.clusters}
        hazards = {replace(h, cluster=names.get(h.cluster, h.cluster)) for h in hazards}
        for name in sorted({hazard.cluster for hazard in hazards} & {*names.values()}):
            refusing = self._refusing({h.event for h in hazards if h.cluster == name})
            other = self.run.related.control_named(name)
            findings[name] = self._not_ignored(self._audit(other, name, refusing))
        for name, of_cluster in findings.items():
            if refusal({name: [f for f in of_cluster if f.fix_restarts]}, hazards):
                audited = self.run.related.control_named(name) if name else control
                complete = {f.rule: f for f in self._complete_findings(audited, name)}
                findings[name] = [complete.get(finding.rule, finding) for finding in of_cluster]
        if error := refusal(findings, hazards):
            raise error

    def join(self, control: Control, drill: Declaration) -> Participant:
        """Record the known defects, the proxies and the unchecked rules that `admit` has found."""
        watcher = StopWatcher(self.run.recorder, self.run.clock, partial(self._diagnose, control))
        target, rules = self._stop_target(control), partial(self.run.audit_rules, control.system)
        if self._stops is None:
            self._stops = AuditedStops(target, rules, self.run.signals.stop.is_set)
            self.run.recorder.subscribe(self._stops.note)
            control.cluster.predict_stops(self._stops)
        self._persistent.clear()
        events, self._events = self._events, []
        if not drill.run_kind.controls_faults and is_audit_enabled(self.run.fleet):
            events += self._find_proxies(control)
        for event in events if drill.leaves != "down" else ():
            self.run.recorder.record(event)
        return Participants([watcher, RebuildReader(target, rules, self.run.recorder)])

    def _find_proxies(self, control: Control) -> list[ProxyFound]:
        """Return the cluster's proxies for an observation, which has no `admit`."""
        target = self._target(control, "")
        rules = self.run.audit_rules(control.system).only(lambda r: r.name == "proxy-misses-node")
        return _proxies(collect(target, rules)) if target.proxy_hosts() else []

    def _diagnose(self, control: Control, node: str, operation: str) -> Diagnosis:
        rules = self.run.audit_rules(control.system)
        return diagnose(self._stop_target(control), rules, node, operation)

    def _stop_target(self, control: Control) -> Target:
        name, topology = self.run.related.selected_name, self.run.related.topology()
        return Target(name=name, cluster=control.cluster, topology=topology)

    @property
    def _ignored(self) -> set[str]:
        return {*cluster_names(self.run.fleet, "raft_ignore_findings")}

    def _possible_defects(self, control: Control, playbook: Playbook) -> list[Defect]:
        """Return the defects of the running versions that the playbook's faults can trigger."""
        state = self.run.recorder.cluster_state
        if not state.cluster or state.cluster.simulated:
            return []
        versions = {state.cluster.build, *(node.version for node in state.nodes.values())}
        return [
            defect
            for defect in self.run.audit_rules(control.system).defects
            if any(map(defect.remedy, versions))
            and not (defect.faults and playbook.modules.isdisjoint(defect.faults))
        ]

    def _refusing(self, events: Collection[Hazard]) -> Callable[[Rule], bool]:
        ignored = self._ignored
        harmful = {event for event in Hazard if any(cause in events for cause in event.causes)}
        return lambda rule: rule.name not in ignored and not harmful.isdisjoint(rule.refuses)

    def _triggerable(self, rules: RuleSet, events: Collection[Hazard]) -> list[str]:
        """Return the rules whose findings can take effect in a drill without refusing it."""
        triggers, ignored = {str(t) for t in Trigger if t.hazard in events}, self._ignored
        return [
            name
            for name, rule in rules.rules.items()
            if rule.triggered_by in triggers or (name in ignored and triggers & rule.refuses.keys())
        ]

    def _not_ignored(self, audit: Audit) -> list[AuditFinding]:
        return [
            f
            for f in audit.findings
            if f.refuses and not (f.rule in self._ignored or f.is_permitted)
        ]

    def _accepted(self, name: str) -> tuple[AcceptedFinding, ...]:
        """Return a cluster's accepted findings. An invalid entry only causes a warning."""
        groups = {cluster.name: cluster.group for cluster in self.run.fleet.clusters}
        fleet = self.run.related.fleet(groups[name]) if name else self.run.fleet
        try:
            return accepted_findings(fleet, self.run.audit_rules(fleet.system))
        except UsageError as error:
            warn_once(f"no finding is treated as accepted: {error}")
            return ()

    def _target(self, control: Control, name: str) -> Target:
        fleet, related = self.run.fleet, self.run.related
        variables = fleet.variables(next(iter(fleet.hosts.values())))
        limits = with_limits(Declaration("", ()), variables, *self.run.limits).budget
        return Target(
            name=name or related.selected_name,
            cluster=control.cluster,
            topology=related.topology(),
            objectives={} if name else limits,
            accepted=self._accepted(name),
            proxy_hosts=tuple
            if name
            else lambda: proxy_hosts(fleet, control.cluster, self.run.connections.unconnected),
            pause=lambda seconds: pause(seconds, control.cluster.clock, self.run.signals.stop),
        )

    def _audit(
        self,
        control: Control,
        name: str,
        refusing: Callable[[Rule], bool],
        also: Collection[str] = (),
    ) -> Audit:
        """Audit the cluster ``name``, or the cluster under test if that is "".

        Raises `TaskError` if a rule that could refuse the drill keeps timing out.
        """
        target = self._target(control, name)
        rules = self.run.audit_rules(control.system).only(lambda r: r.name in also or refusing(r))
        if control.stopped:  # the quorum guard accounts for the nodes that this run has stopped
            rules = rules.only(lambda rule: not (rule.out_now or rule.transient))
        with control.cluster.polling_slowly():
            audit = self._after_recovery(target, rules, refusing)
        if timed_out := _timed_out(audit, rules, refusing):
            raise refusal_after_timeouts(name, timed_out)
        for text in unmatched_items(audit, rules):
            warn_once(text)
        names = {rule.name for rule in rules.rules.values() if rule.refuses} - self._ignored
        if risks := {e.rule: e.cause for e in audit.unchecked if e.rule in names}:
            self._events.append(RisksUnchecked(cluster=name, rules=risks))
        return replace(audit, findings=(*audit.findings, *unchecked_losses(audit, rules)))

    def _after_recovery(
        self, target: Target, rules: RuleSet, refusing: Callable[[Rule], bool]
    ) -> Audit:
        """Repeat an audit while it has timeouts or transient findings, as just after another drill."""
        clock = target.cluster.clock
        deadline = clock.monotonic() + _RECOVERY_TIMEOUT
        while True:
            is_last = clock.monotonic() >= deadline
            audit = evaluate(collect(target, rules), rules)
            violated = (rules.rules[finding.rule] for finding in self._not_ignored(audit))
            transient = {(target.name, rule.name) for rule in violated if rule.transient}
            is_final = transient <= self._persistent and not _timed_out(audit, rules, refusing)
            if is_last or is_final:
                self._persistent |= transient  # a suite of refused drills waits only once
                return audit
            pause(_RECOVERY_PERIOD, clock, self.run.signals.stop)


def _timed_out(audit: Audit, rules: RuleSet, refusing: Callable[[Rule], bool]) -> list[Unchecked]:
    """Return the rules that could refuse the drill, and whose facts were not read in time."""
    names = {name for name, rule in rules.rules.items() if refusing(rule)}
    return [entry for entry in audit.unchecked if entry.timed_out and entry.rule in names]


def _proxies(facts: ClusterFacts) -> list[ProxyFound]:
    return [
        ProxyFound(name=entry["name"], addresses=(*entry["addresses"],), port=entry["port"])
        for entry in facts.shared.values.get("proxy_endpoints", ())
    ]


def _suspected(audit: Audit, defects: Collection[Defect]) -> Iterator[DefectSuspected]:
    """Yield an event for each of these defects that the audit has confirmed on a node."""
    confirmed = {
        entry["reference"]: entry
        for node in audit.facts.nodes.values()
        for entry in node.values.get("known_defects") or ()
    }
    for defect in defects:
        if entry := confirmed.get(defect.reference):
            yield DefectSuspected(
                reference=defect.reference,
                symptom=defect.symptom,
                version=entry["version"],
                remedy=entry["remedy"],
                checks=defect.checks,
                faults=defect.faults,
                requires=defect.requires,
            )
