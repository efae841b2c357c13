"""Data types for the facts that an audit collects, and for its findings."""

import datetime as dt
import enum
from collections.abc import Iterable
from typing import Any, Final

import msgspec

from .claims import Claim
from .cluster.unlisted_members import UnlistedMembers
from .diagnosis import Diagnosis, summary_of
from .state.replicas import ReplicaReadings
from .state.user_data import DataState

__all__ = [
    "INCOMPLETE_AUDIT",
    "AcceptedFinding",
    "Audit",
    "AuditFinding",
    "ClientAddress",
    "ClientProbes",
    "ClusterFacts",
    "Evidence",
    "Facts",
    "Gap",
    "Hazard",
    "NodeSettings",
    "PeerRefusal",
    "Trigger",
    "Unchecked",
    "UnknownFact",
]

INCOMPLETE_AUDIT: Final = "incomplete-audit"
"""The name under which `accepted_findings` accepts unchecked rules."""
_LISTED: Final = 5
_SHORT_FIX: Final = 200
_SUBSTANTIAL: Final = 0.1
"""An audit is incomplete if it could not check more than this share of the rules that apply."""


class Gap(enum.StrEnum):
    """The kinds of missing evidence. Each keeps a rule from passing.

    Attributes:
        UNREADABLE: A fact could not be read or computed.
        UNDEFINED: No audit file of the product defines a fact.
        OUT_OF_SCOPE: The audit has no check for the set-up, or for a node that is stopped or is
            not in the inventory. No privilege changes that, so `--strict` ignores it.
    """

    UNREADABLE = "unreadable"
    UNDEFINED = "undefined"
    OUT_OF_SCOPE = "out-of-scope"


class UnknownFact(msgspec.Struct, frozen=True, omit_defaults=True):
    """The reason why a fact could not be read. ``needs`` names the missing privilege, if any.

    ``internal`` is true if the reason is an error in raftfleet. ``timed_out`` is true if another
    attempt could read the fact.
    """

    reason: str
    needs: str = ""
    internal: bool = False
    gap: Gap = Gap.UNREADABLE
    timed_out: bool = False


class Facts(msgspec.Struct, frozen=True):
    """The facts about one node or about a whole cluster, by name. Values are JSON data.

    A list that could be read only in part is in both ``values`` and ``unknown``.
    """

    values: dict[str, Any] = {}
    unknown: dict[str, UnknownFact] = {}


class AcceptedFinding(msgspec.Struct, frozen=True, kw_only=True, omit_defaults=True):
    """An entry of `accepted_findings`: a known finding that does not fail an audit.

    It is valid up to and including the day ``expires``. If it lists ``nodes`` or ``items``, it covers
    a finding only as long as that finding affects no others. With ``permit_faults``, the finding also
    refuses no drill, and drills expect the loss of the items.
    """

    rule: str
    reason: str
    expires: dt.date
    nodes: tuple[str, ...] = ()
    items: tuple[str, ...] = ()
    permit_faults: bool = False


class NodeSettings(msgspec.Struct, frozen=True, kw_only=True, omit_defaults=True):
    """The settings that determine a node's failover. None stands for an unknown value.

    Attributes:
        values: The timeouts and durability settings, by the product's names.
        expected_failover: The range of seconds in which a silent leader is replaced.
        loss_in_failover: The loss of acknowledged writes that the settings allow, such as "none".
        restart_delay: The seconds that the supervisor waits before it restarts the node.
    """

    values: dict[str, Any] = {}
    expected_failover: tuple[float, float] | None = None
    loss_in_failover: str | None = None
    loss_in_power_failure: str | None = None
    restart_delay: float | None = None


class ClientAddress(msgspec.Struct, frozen=True):
    """An address that ``nodes`` advertise to clients because of ``setting``, with its probes.

    Attributes:
        optional: Whether it is one of several addresses of a node, of which a client needs only one.
        reached: Whether a client could connect. It is None for a loopback address that was not tried.
        results: The result of each node's probe, if no client could connect.
        local: The nodes among these whose host has the address.
    """

    host: str
    port: int
    setting: str
    nodes: tuple[str, ...]
    optional: bool
    reached: bool | None
    results: dict[str, str]
    local: tuple[str, ...]


class ClientProbes(msgspec.Struct, frozen=True):
    """The addresses that ``source`` has probed as a client, and why further probes are missing."""

    source: str
    addresses: tuple[ClientAddress, ...] = ()
    gaps: tuple[UnknownFact, ...] = ()


class PeerRefusal(msgspec.Struct, frozen=True):
    """The ``reply`` with which a node refuses all other hosts, and the ``fix`` for its cluster."""

    node: str
    reply: str
    fix: str


class ClusterFacts(msgspec.Struct, frozen=True, kw_only=True):
    """Everything that an audit has read from one cluster. Findings are a pure function of it.

    Attributes:
        product: The system's name and version, for reports.
        collected: The Unix time at which the facts were read.
        shared: The facts about the cluster as a whole.
        nodes: The facts about each node.
        errors: Why hosts or nodes could not be reached at all.
        denials: The logins that the product rejected, each with the variables to set.
        diagnoses: The typed causes of ``errors`` and ``denials``, each once for all its nodes.
        peer_refusals: The nodes whose policy also refuses their peers.
        data: The nodes' health and the user's objects, or None if they were not read.
        replicas: The samples for the comparison of the replicas, or None if they were not read.
        client_probes: The probes of the advertised addresses, or None if there were none.
        unlisted: The members that the inventory does not list, or None if they were not read.
        settings: Each node's settings, for comparisons. Only an audit with all rules records them.
    """

    cluster: str
    system: str
    product: str
    collected: float
    shared: Facts
    nodes: dict[str, Facts]
    accepted: tuple[AcceptedFinding, ...] = ()
    errors: tuple[str, ...] = ()
    denials: tuple[str, ...] = ()
    diagnoses: tuple[Diagnosis, ...] = ()
    peer_refusals: tuple[PeerRefusal, ...] = ()
    data: DataState | None = None
    settings: dict[str, NodeSettings] = {}
    replicas: ReplicaReadings | None = None
    client_probes: ClientProbes | None = None
    unlisted: UnlistedMembers | None = None


class Hazard(enum.StrEnum):
    """The events of a drill that can turn a finding into lasting damage.

    Attributes:
        RESTART: An affected node is stopped or killed, and has to start again.
        QUICK_RESTART: An affected node starts again before the cluster has replaced it as leader.
        RESTART_ALL: All nodes are down at the same time.
        REBOOT: The host of an affected node is reset, or loses power.
        FAILOVER: Another node becomes leader.
        LEADER_CRASH: An affected node fails without a clean shutdown while it is leader.
        PARTITION: An affected node loses its connections, because it is partitioned or paused.
        NODE_LOSS: Any node is stopped, partitioned, paused or removed, even an unaffected node.
        STOP: An affected node is asked to shut down gracefully.
        STEP_DOWN: An affected leader has to give up its role while it keeps running.
    """

    RESTART = "restart"
    QUICK_RESTART = "quick-restart"
    RESTART_ALL = "restart-all"
    REBOOT = "reboot"
    FAILOVER = "failover"
    LEADER_CRASH = "leader-crash"
    PARTITION = "partition"
    NODE_LOSS = "node-loss"
    STOP = "stop"
    STEP_DOWN = "step-down"

    @property
    def causes(self) -> tuple[Hazard, ...]:
        """The events of a drill that count as this event."""
        return (self, Hazard.RESTART, Hazard.PARTITION) if self is Hazard.NODE_LOSS else (self,)

    @property
    def is_cluster_wide(self) -> bool:
        """Whether the event is harmful on any node, and not only on the affected nodes."""
        return self in {Hazard.RESTART_ALL, Hazard.FAILOVER, Hazard.NODE_LOSS}

    @property
    def is_in_rolling_restart(self) -> bool:
        """Whether a graceful restart of each node in turn can include the event."""
        of_node = {Hazard.STOP, Hazard.RESTART, Hazard.QUICK_RESTART}
        return self in {*of_node, Hazard.FAILOVER, Hazard.NODE_LOSS}

    def action(self, nodes: Iterable[str]) -> str:
        """Return the event as a verb phrase for advice and refusals, such as "stop n1"."""
        return _ACTIONS[self].format(", ".join(nodes))


_ACTIONS: Final = {
    Hazard.RESTART: "stop {}",
    Hazard.QUICK_RESTART: "restart {} before another node has become leader",
    Hazard.RESTART_ALL: "stop all nodes at the same time",
    Hazard.REBOOT: "reboot or power off the host of {}",
    Hazard.FAILOVER: "cause a failover",
    Hazard.LEADER_CRASH: "kill or disconnect {} while it is leader",
    Hazard.PARTITION: "partition or pause {}",
    Hazard.NODE_LOSS: "stop or disconnect any node",
    Hazard.STOP: "shut down {}",
    Hazard.STEP_DOWN: "make {} step down as leader",
}


class Trigger(enum.StrEnum):
    """The events of a drill after which a finding has taken effect.

    Attributes:
        RESTART: An affected node has started again.
        FAILOVER: Another node than before is the leader.
        PROMOTION: An affected node has become the leader.
    """

    RESTART = "restart"
    FAILOVER = "failover"
    PROMOTION = "promotion"

    @property
    def hazard(self) -> Hazard:
        """The event that a drill needs in order to cause this event."""
        return Hazard.RESTART if self is Trigger.RESTART else Hazard.FAILOVER


class Evidence(msgspec.Struct, frozen=True):
    """An observation that supports a finding, and the nodes on which it was made."""

    nodes: tuple[str, ...]
    text: str


class AuditFinding(msgspec.Struct, frozen=True, kw_only=True):
    """A weakness that one rule found in a cluster.

    Attributes:
        rule: The stable name of the rule.
        kind: The rule's category, such as `placement`.
        critical: Whether one ordinary event would stop the service, or lose data beyond the
            cluster's objectives. Otherwise the finding is a warning.
        items: The names of all affected objects, such as topics or files.
        evidence: The observations. For a long list of ``items``, only the first are described.
        consequence: What would happen.
        fix: The complete instructions, including ``restart_advice``.
        refuses: The events that the finding makes harmful. Advice and refusals derive from them.
        fix_restarts: Whether the fix stops or restarts nodes.
        restart_advice: The end of ``fix`` that explains how to restart nodes safely, or "". It is
            the same for all findings of a cluster.
        blocks_restarts: Whether a restart is unsafe until this finding is resolved.
        triggered_by: The event after which a drill's verdict reports the finding.
        triggered_action: What the user has to do after that event.
        accepted: The valid entry of `accepted_findings` that covers this finding, if any.
        note: A remark about an entry of `accepted_findings` that does not cover it.
        entry: The entry of `accepted_findings` for it, if a team can reasonably accept it.
        entry_permits: Whether that entry also permits the faults that the finding refuses.
    """

    rule: str
    kind: str
    critical: bool
    nodes: tuple[str, ...]
    items: tuple[str, ...] = ()
    evidence: tuple[Evidence, ...]
    consequence: str
    fix: str
    refuses: tuple[Hazard, ...] = ()
    fix_restarts: bool = False
    restart_advice: str = ""
    blocks_restarts: bool = False
    triggered_by: Trigger | None = None
    triggered_action: str = ""
    accepted: AcceptedFinding | None = None
    note: str = ""
    entry: str = ""
    entry_permits: bool = False

    @property
    def severity(self) -> str:
        """Either "critical" or "warning"."""
        return "critical" if self.critical else "warning"

    @property
    def fails(self) -> bool:
        """Whether the finding is critical and has not been accepted."""
        return self.critical and self.accepted is None

    @property
    def is_permitted(self) -> bool:
        """Whether the user permits the faults that the finding refuses."""
        return bool(self.accepted and self.accepted.permit_faults)

    @property
    def steps(self) -> str:
        """The fix without ``restart_advice``. Show it only together with that advice."""
        return self.fix.removesuffix(f". {self.restart_advice}")

    @property
    def short_fix(self) -> str:
        """The fix for a summary. A long fix is not shortened, because that could drop a precaution."""
        return self.fix if len(self.fix) <= _SHORT_FIX else "`raftfleet audit` prints the steps"

    @property
    def observations(self) -> list[str]:
        """The evidence as lines. A line names its nodes once, unless all nodes of the finding share it."""
        lines = [
            e.text
            if e.nodes in {(), self.nodes, (*e.text.split()[:1],)}
            else f"{', '.join(e.nodes)}: {e.text}"
            for e in self.evidence
        ]
        shown = " ".join(lines)
        if others := [item for item in self.items if item not in shown]:
            more = f" and {len(others) - _LISTED} more" if len(others) > _LISTED else ""
            lines.append(f"also {', '.join(others[:_LISTED])}{more}")
        return lines

    @property
    def details(self) -> list[tuple[str, str]]:
        """The (label, text) rows that explain the finding in a report."""
        rows = [("evidence", line) for line in self.observations]
        rows.append(("effect", self.consequence))
        rows += [("caution", f"do not {event.action(self.nodes)}") for event in self.refuses]
        rows.append(("fix", self.fix))
        if self.accepted:
            rows.append(("accepted", f"until {self.accepted.expires}: {self.accepted.reason}"))
        elif self.entry:
            rows.append(("or accept", f"add to `accepted_findings`: {self.entry}"))
        return [*rows, ("note", self.note)] if self.note else rows


class Unchecked(msgspec.Struct, frozen=True, kw_only=True):
    """A rule that could not be evaluated on ``nodes``. `UnknownFact` describes the other fields."""

    rule: str
    nodes: tuple[str, ...]
    reason: str
    needs: str = ""
    internal: bool = False
    gap: Gap = Gap.UNREADABLE
    timed_out: bool = False

    @property
    def cause(self) -> str:
        """The missing privilege or else the reason, for a summary."""
        return f"needs {self.needs}" if self.needs and self.gap is Gap.UNREADABLE else self.reason

    @property
    def explanation(self) -> str:
        """The reason, followed by the privilege or definition that is needed."""
        if self.gap is Gap.OUT_OF_SCOPE:
            return f"{self.reason} (out of scope)"
        return f"{self.reason} (needs {self.needs})" if self.needs else self.reason


class Audit(msgspec.Struct, frozen=True, kw_only=True):
    """The result of applying the rules to the facts of one cluster.

    Attributes:
        findings: At most one entry per rule, with the critical entries first.
        unchecked: The missing evidence. A rule with a finding can also be listed here.
        passed: The rules whose claim holds on every node to which they apply.
        claims: The outcome of each rule that applies. Releases before 1.3 did not store it.
        not_applicable: The rules whose subject the cluster does not have, such as zones.
        refused_drills: The built-in drills that the findings refuse, or None if they were not
            determined. Only `raftfleet audit` determines them, because that takes their dry runs.
        observed: Labelled lines about the cluster that no rule judges, such as its clients.
    """

    facts: ClusterFacts
    findings: tuple[AuditFinding, ...]
    unchecked: tuple[Unchecked, ...]
    passed: tuple[str, ...]
    claims: tuple[Claim, ...] = ()
    not_applicable: tuple[str, ...] = ()
    refused_drills: tuple[str, ...] | None = None
    observed: dict[str, str] = {}

    @property
    def refusing(self) -> list[AuditFinding]:
        """The findings that refuse drills, unless a run ignores them."""
        return [
            finding for finding in self.findings if finding.refuses and not finding.is_permitted
        ]

    @property
    def unchecked_in_scope(self) -> tuple[Unchecked, ...]:
        """The missing evidence that the user can supply, for which `--strict` fails the audit."""
        return tuple(entry for entry in self.unchecked if entry.gap is not Gap.OUT_OF_SCOPE)

    @property
    def fails(self) -> bool:
        """Whether there is a critical finding that has not been accepted."""
        return any(finding.fails for finding in self.findings)

    @property
    def internal_errors(self) -> tuple[str, ...]:
        """The errors in raftfleet that kept rules from being checked."""
        return (*dict.fromkeys(entry.reason for entry in self.unchecked if entry.internal),)

    @property
    def errors(self) -> tuple[str, ...]:
        """The reasons why the audit is incomplete: unreachable nodes, and internal errors."""
        return (*self.facts.errors, *self.internal_errors)

    @property
    def why_incomplete(self) -> str:
        """Why a substantial part of the cluster was not audited, or "" if none is missing."""
        facts = self.facts
        if facts.diagnoses or facts.denials:
            return summary_of(d.cause for d in facts.diagnoses) or "a login failed"
        if facts.errors:
            return "not all nodes could be read"
        unchecked = {entry.rule for entry in self.unchecked_in_scope}
        rules = {*self.passed, *(e.rule for e in self.unchecked), *(f.rule for f in self.findings)}
        if len(unchecked) > _SUBSTANTIAL * len(rules):
            return f"{len(unchecked)} of {len(rules)} rules could not be checked"
        return ""

    @property
    def gaps_accepted(self) -> AcceptedFinding | None:
        """The valid entry of `accepted_findings` that covers all unchecked rules, if any."""
        today = dt.datetime.fromtimestamp(self.facts.collected, dt.UTC).date()
        for entry in () if self.errors else self.facts.accepted:
            is_covered = all(
                gap.rule in (entry.items or [gap.rule])
                and {*gap.nodes} <= {*(entry.nodes or gap.nodes)}
                for gap in self.unchecked_in_scope
            )
            if entry.rule == INCOMPLETE_AUDIT and entry.expires >= today and is_covered:
                return entry
        return None

    @property
    def is_inconclusive(self) -> bool:
        """Whether the audit is incomplete, and the user has not accepted that."""
        return bool(self.why_incomplete) and not self.gaps_accepted

    @property
    def tally(self) -> str:
        """The numbers of findings and rules, such as "1 critical, 2 warnings, 20 passed"."""
        counted = [finding for finding in self.findings if not finding.accepted]
        critical = sum(finding.critical for finding in counted)
        warnings = len(counted) - critical
        parts = [f"{critical} critical", f"{warnings} warning{'s' * (warnings != 1)}"]
        optional = {
            "accepted": len(self.findings) - len(counted),
            "passed": len(self.passed),
            "not checked": len({entry.rule for entry in self.unchecked}),
        }
        text = ", ".join([*parts, *(f"{n} {label}" for label, n in optional.items() if n)])
        accepted = f" (accepted until {entry.expires})" if (entry := self.gaps_accepted) else ""
        why = self.why_incomplete
        return f"INCOMPLETE{accepted}, because {why}: {text}" if why else text
