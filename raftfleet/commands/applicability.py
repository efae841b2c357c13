"""Determines whether a drill or a fault applies to a cluster, and if not, why.

`raftfleet validate`, `raftfleet drill --list -i` and `raftfleet explore` all use this module. A
drill applies if the product's adapter supports its checks, if the cluster meets the requirements
under its `requires:` key, if the login user has the privileges for it, and if a dry run on a healthy
cluster of this size carries out all its tasks.
"""

from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from functools import cache, partial
from typing import Any, Final

from msgspec.structs import replace

from raftfleet.audit.host import read_host
from raftfleet.cluster import Control, is_externally_managed
from raftfleet.cluster.membership.operations import why_unsupported
from raftfleet.domain.audit import Audit, Hazard
from raftfleet.domain.drill_names import listed_name
from raftfleet.drills.declaration import Declaration
from raftfleet.drills.plan.dry_run import DryRun, dry_run
from raftfleet.drills.plan.dry_run_cluster import fresh_view
from raftfleet.drills.plan.impact import impact_of
from raftfleet.drills.preflight.privileges import by_reason
from raftfleet.errors import ConsentError, RaftfleetError, TaskError
from raftfleet.faults import FillDisk, RemoveMember, injected_by, stalls_nodes
from raftfleet.faults.disruptions import watchdog_resets
from raftfleet.faults.link_ends import runs_on_controller
from raftfleet.faults.lose_proxy import LoseProxy
from raftfleet.judge.checks.all_checks import traits_of
from raftfleet.judge.checks.standard import requires_listings, requires_logs
from raftfleet.modules.raft.proxies import NO_STANDBY
from raftfleet.project import shipped_drills
from raftfleet.project.playbook_kinds import is_drill
from raftfleet.project.shipped_drills import Step, playbook_of
from raftfleet.session.disruptions import declared_disruptions
from raftfleet.systems.protocol import PARTS, System
from raftfleet.transport import Command
from raftfleet.util.portability import boot_id
from raftfleet.util.reasons import Cause, FaultSkipped, Reason, causes_of
from raftfleet.util.record import Record
from raftfleet.util.threads import parallel_dict
lazy from raftfleet.playbook import Playbook
lazy from raftfleet.session.session import Session

from .single_points import why_quorum_at_risk

__all__ = [
    "Applicability",
    "assess",
    "declarations",
    "refusal_of",
    "refused_drills",
    "unsupported_requirements",
    "why_fault_inapplicable",
]

_TIMEOUT: Final = 10.0
_OFFLINE: Final = frozenset(
    {"data-leaders", "known-log-size", "several-processes", "shared-hosts", "zones"}
)
"""The requirements that follow from the product and the inventory."""
_RARE_SYNCS: Final = 10.0
"""A disk fault of a few seconds has no effect on a node that syncs less often than this."""


class Applicability(Record, frozen=True):
    """Whether a drill applies to a cluster, and how long it is expected to take there.

    ``reason`` explains why the drill does not apply. It is empty if the drill applies.
    ``precautions`` has a warning for each maintenance command that would be skipped as unsafe.
    ``inherent`` is true if no setting, privilege or tool would make the drill apply.
    ``stops_all`` is true if all nodes of a cluster would be down at the same time.
    ``needs_consent`` names the missing values of `--allow`, and the actions that need them.
    """

    reason: str = ""
    seconds: float = 0.0
    precautions: tuple[str, ...] = ()
    inherent: bool = False
    stops_all: bool = False
    needs_consent: str = ""


def declarations(playbook: Playbook) -> list[Declaration]:
    """Return the settings under `drill:` of each play in a playbook that has this keyword."""
    parsed = (play.extensions.get("drill") for play in playbook.plays)
    return [drill for drill in parsed if isinstance(drill, Declaration)]


def assess(session: Session, drills: Sequence[tuple[Step, Playbook]]) -> Iterator[Applicability]:
    """Yield the applicability of each drill to the session's cluster, without changing any host.

    The result depends on the product, the topology and the hosts, but not on which node is
    currently the leader. A fault therefore has to be supported on every node.
    """
    control = session.control()
    control.cluster.settings.compare()
    playbooks = [playbook for _, playbook in drills]
    unsupported = _on_every_node(
        session.preflight.unsupported_faults(playbooks), control.cluster.names
    )
    unprivileged = any(p.use != "read" for p in session.preflight.privileges_missing_for(playbooks))
    session.preflight.check_watchdogs(playbooks)
    healthy = fresh_view(control.system, control.nodes)
    healthy = replace(healthy, log_keeps=control.view.log_keeps)
    for step, playbook in drills:
        reason = _first(
            _why_unverifiable(control.system, drill, playbook)
            or _why_unmet(control, drill.requires)
            for drill in declarations(playbook)
        )
        if not reason and unprivileged:
            missing = session.preflight.privileges_missing_for([playbook])
            reason = next((f"{p}; {p.hint}" for p in missing if p.use != "read"), "")
        if reason:
            yield Applicability(str(reason), inherent=_is_inherent(reason))
            continue
        (plan,) = dry_run(session, [step], healthy, unsupported, supervised=True)
        precautions = tuple(
            str(effect) for effect in plan.side_effects if Cause.PRECAUTION in causes_of(effect)
        )
        reason, seconds = _why_incomplete(plan), impact_of(plan.actions).seconds
        stops_all = any(hazard.event is Hazard.RESTART_ALL for hazard in plan.hazards)
        disruptions = [*declared_disruptions([playbook]), *plan.disruptions]
        try:
            session.consent.check_prohibition(disruptions)
        except ConsentError as error:
            reason = reason or error.message
        needs = "; ".join(
            f"it needs `--allow {risk}` to {need.action}"
            for risk, need in session.consent.missing(disruptions).items()
        )
        inherent = _is_inherent(reason)
        yield Applicability(str(reason), seconds, precautions, inherent, stops_all, needs)


def refusal_of(session: Session, step: Step, playbook: Playbook) -> TaskError | None:
    """Return the error with which a feature, such as the audit, would refuse a drill now."""

    def predict() -> DryRun:
        view, state = session.control().look(), session.recorder.cluster_state
        return next(dry_run(session, [step], view, seen=state, supervised=True))

    try:
        if is_drill(playbook):
            session.features.admit(session.control(), playbook, predict)
    except TaskError as error:
        return error
    return None


def refused_drills(session: Session, audit: Audit) -> tuple[str, ...] | None:
    """Return the built-in drills that an audit refuses with their default options, or None if unknown.

    No host is contacted, so the result can include a drill that the hosts do not support anyway.
    """
    control = session.control()
    view = fresh_view(control.system, control.nodes)
    for name, node in audit.facts.nodes.items():
        if node.values.get("own_cluster"):
            view = replace(view, leaders=dict.fromkeys(view.groups, name))
            break

    def is_refused(step: Step, playbook: Playbook) -> bool:
        required = {name for drill in declarations(playbook) for name in drill.requires}
        if "dcs-hosts" in required and not audit.facts.shared.values["coordinators"]:
            return False
        unverifiable = (
            _why_unverifiable(control.system, d, playbook) for d in declarations(playbook)
        )
        if any(unverifiable) or _why_unmet(control, required & _OFFLINE):
            return False
        predict = cache(lambda: next(dry_run(session, [step], view)))
        refusals = (feature.would_refuse(audit, playbook, predict) for feature in session.features)
        return any(refusals) and not _is_inherent(_why_incomplete(predict()))

    try:
        prepared = session.prepare(
            [
                Step(playbook_of(name))
                for name in shipped_drills.drills()
                if name != shipped_drills.UPGRADE
            ]
        )
        return (*sorted(listed_name(s.path.stem) for s, book in prepared if is_refused(s, book)),)
    except RaftfleetError:  # an invalid setting for drills must not fail an audit
        return None


def why_fault_inapplicable(control: Control, module: str, requirements: Iterable[str]) -> str:
    """Return why a task module cannot inject its fault into every node, or "" if it can.

    ``requirements`` are further conditions, with the names that a drill lists under `requires:`.
    """
    names = control.cluster.names
    for reset in watchdog_resets(control, names if stalls_nodes([module]) else ()):
        if not control.consent.covers(reset):
            return f"it needs `--allow {reset.risk}` to {reset.action}"
    unsupported = (
        fault.why_unsupported(control, node) for fault in injected_by([module]) for node in names
    )
    return str(_why_unmet(control, requirements) or _first(unsupported))


def unsupported_requirements(control: Control) -> tuple[str, ...]:
    """Return the requirements of drills that the product can never meet. No host is contacted."""
    system = control.system
    supported = {
        "data-leaders": not _data_leaders(control),
        "dcs-hosts": system.votes(control.nodes[0]).elsewhere,
        "known-log-size": not _known_log_size(control),
        "membership-changes": system.membership is not None,
        "several-processes": not _several_processes(control),
    }
    return tuple(name for name, is_supported in supported.items() if not is_supported)


def _is_inherent(reason: str) -> bool:
    return not {Cause.INHERENT, Cause.ADAPTER_INCOMPLETE}.isdisjoint(causes_of(reason))


def _first(reasons: Iterable[str]) -> str:
    return next(filter(None, reasons), "")


def _why_unverifiable(system: System, drill: Declaration, playbook: Playbook) -> str:
    """Return why a product's adapter cannot supply the data for a drill's checks, or "" if it can."""
    listings = ("cache-agrees", "node-list-complete") if requires_listings(playbook.modules) else ()
    standard = [
        *(("progress", *listings) if not drill.why_unverified else ()),
        *(("logs-clean",) if requires_logs(playbook.modules) else ()),
    ]
    standard = [name for name in standard if drill.standard and name not in drill.disables]
    for check in (*drill.expects, *drill.forbids, *standard):
        part = traits_of(check).needs
        if part == "writes" and system.messaging:  # its messages are judged instead
            continue
        if part in PARTS and getattr(system, part) is None and part not in system.inapplicable:
            missing = f"the adapter of {system.name} does not support {part}"
            why = system.why_lacking.get(part)
            return Reason(f"{missing}: {why}" if why else missing, Cause.ADAPTER_INCOMPLETE)
    return ""


def _on_every_node(
    unsupported: Mapping[tuple[str, str], str], nodes: Sequence[str]
) -> dict[tuple[str, str], str]:
    """Mark a fault kind as unsupported on all nodes if it is unsupported on any node.

    Any node can be the leader, and so the target, by the time a drill runs. Both mappings go from
    (fault kind, node name) to the reason.
    """
    everywhere: dict[tuple[str, str], str] = {}
    for kind in {kind for kind, _ in unsupported}:
        reasons = {key: why for key, why in unsupported.items() if key[0] == kind}
        text = by_reason(reasons)[0].removeprefix(f"{', '.join(nodes)}: ")
        reason = Reason(text, *causes_of(_first(reasons.values())))
        everywhere |= {(kind, node): reason for node in nodes}
    return everywhere


def _why_incomplete(plan: DryRun) -> str:
    """Return why a dry run skipped or failed a task, or "" if it carried out all tasks."""
    skipped = (
        reason.missing if isinstance(reason, FaultSkipped) else reason
        for reason in plan.inconclusive_reasons
    )
    reason = _first([*skipped, *plan.failures])
    parts = reason.replace("\nhint: ", "; ").split("; ")  # they are repeated for each target node
    return Reason("; ".join(dict.fromkeys(parts)), *causes_of(reason))


# --- the requirements that a drill can list under `requires:` ----------------------------------


def _why_unmet(control: Control, requirements: Iterable[str]) -> str:
    return _first(_REQUIREMENTS[name](control) for name in requirements)


def _data_disk(control: Control) -> str:
    return _first(FillDisk([node]).missing(control) for node in control.cluster.names)


def _data_leaders(control: Control) -> str:
    system = control.system
    if system.dynamic_groups or system.lists_topics:
        return ""
    return Reason(
        f"{system.name} reports no partitions, queues or streams with leaders of their own",
        Cause.INHERENT,
    )


def _dcs_hosts(control: Control) -> str:
    system = control.system
    if not system.votes(control.nodes[0]).elsewhere:
        return Reason(
            f"{system.name} does not use a DCS or other coordinator to choose its leader",
            Cause.INHERENT,
        )
    if control.dependent_nodes.neighbour() is None:
        return "the inventory does not list the DCS members; set `store_group` to their inventory group"
    return ""


def _frequent_syncs(control: Control) -> str:
    for node in control.cluster.settings.nodes:
        unsynced = control.system.may_forget(node)
        if unsynced and (unsynced.seconds is None or unsynced.seconds > _RARE_SYNCS):
            return f"{node.name} rarely syncs its data, so the fault has no effect ({unsynced.why})"
    return ""


def _known_log_size(control: Control) -> str:
    system = control.system
    if system.writes and system.writes.log_keeps:
        return ""
    return Reason(
        f"the number of writes that forces a snapshot transfer in {system.name} is unknown",
        Cause.INHERENT,
    )


def _maintenance(control: Control, *, discarding: bool = False) -> str:
    """Return why no node can run any maintenance command, such as a compaction, or "" if one can.

    If ``discarding`` is true, only commands that delete data irreversibly are considered. Otherwise
    the commands that keep all data are considered.
    """
    system = control.system
    commands = [each for each in system.maintenance if bool(each.discards) is discarding]
    if not commands and discarding:
        return Reason(f"no maintenance command of {system.name} discards history", Cause.INHERENT)
    reasons, operations = [], control.operations
    for command in commands or system.maintenance:
        for node in control.cluster.names:
            reason = operations.why_unavailable(command, node)
            if not (reason := reason or operations.why_unsafe(command, node, during_fault=False)):
                return ""
            reasons.append(reason)
    return "; ".join(dict.fromkeys(reasons)) or why_unsupported(system, "maintenance")


def _switchover(control: Control) -> str:
    command = control.system.switchover
    if command is None:
        return why_unsupported(control.system, "switchover")
    if len(control.nodes) == 1:
        return "the cluster has no other node that could become leader"
    operations = control.operations
    return _first(operations.why_unavailable(command, node) for node in control.cluster.names)


def _membership_changes(control: Control) -> str:
    if control.system.membership is None:
        return Reason(
            f"raftfleet cannot change the membership of a {control.system.name} cluster",
            Cause.INHERENT,
        )
    return _first(RemoveMember.cannot_put_back(control, node) for node in control.view.voters)


def _own_hosts(control: Control) -> str:
    for node in filter(runs_on_controller, control.nodes):
        return (
            f"{node.name} runs on the controller, so the fault would also affect raftfleet itself"
        )
    return why_quorum_at_risk(control, "host")


def _real_product(control: Control) -> str:
    return (
        Reason("the nodes run the simulator", Cause.INHERENT) if control.cluster.simulated() else ""
    )


def _replicated_writes(control: Control) -> str:
    votes = control.system.votes(control.cluster.settings.nodes[0])
    if votes.to_go_on(len(control.nodes)) > 1:
        return ""
    return "a single node of this cluster is allowed to accept writes, so it has no quorum to lose"


def _restart_policy(control: Control) -> str:
    names = control.cluster.names
    for name, facts in parallel_dict(lambda name: _host_facts(control, name), names).items():
        if facts["restarts"] is False:
            return f"{name} is not set to restart after a crash ({facts['restart_policy']})"
        if facts["restarts"] is not True:
            return f"no supervisor is known to restart {name} after a crash"
    return ""


def _standby_proxies(control: Control) -> str:
    hops = [hop for hop in control.path.get().hops if hop.is_redundant]
    return _first(LoseProxy(hop).missing(control) for hop in hops) if hops else NO_STANDBY


def _supervised(control: Control) -> str:
    for node in control.nodes:
        is_deployed = not is_externally_managed(node.variables)
        if is_deployed and _host_facts(control, node.name)["starts_at_boot"] is not True:
            return f"raftfleet deployed {node.name}, and nothing starts it at boot"
    return ""


def _host_facts(control: Control, node: str) -> dict[str, Any]:
    return read_host(control.cluster.process(node).shell, (), _TIMEOUT, responds=True)


def _several_processes(control: Control) -> str:
    system = control.system
    return (
        ""
        if system.processes[1:]
        else Reason(f"a node of {system.name} has only one process", Cause.INHERENT)
    )


def _separate_controller(control: Control) -> str:
    query = Command("cat /proc/sys/kernel/random/boot_id")
    for node in control.cluster.names:
        host_boot = control.transport(node).run(query, timeout=_TIMEOUT).stdout.strip()
        if host_boot and host_boot == boot_id().encode():
            return f"{node} runs on the controller, so the fault would also affect raftfleet itself"
    return ""


def _shared_hosts(control: Control) -> str:
    others = control.other_clusters
    placements = others.topology.placements
    machines = {placement.machine for placement in placements if placement.cluster == others.name}
    if len(others.topology.on_machines(machines)) == len(machines):
        return Reason(
            "no node shares its host with another node, so the drills for single nodes cover this",
            Cause.INHERENT,
        )
    return why_quorum_at_risk(control, "host")


def _zones(control: Control) -> str:
    others = control.other_clusters
    placements = others.topology.placements
    if not all(placement.zone for placement in placements if placement.cluster == others.name):
        return "`raft_zone` is not set on every host"
    return why_quorum_at_risk(control, "zone")


_REQUIREMENTS: Final[Mapping[str, Callable[[Control], str]]] = {
    "compaction": partial(_maintenance, discarding=True),
    "data-disk": _data_disk,
    "data-leaders": _data_leaders,
    "dcs-hosts": _dcs_hosts,
    "frequent-syncs": _frequent_syncs,
    "known-log-size": _known_log_size,
    "maintenance": _maintenance,
    "membership-changes": _membership_changes,
    "own-hosts": _own_hosts,
    "real-product": _real_product,
    "replicated-writes": _replicated_writes,
    "restart-policy": _restart_policy,
    "separate-controller": _separate_controller,
    "shared-hosts": _shared_hosts,
    "several-processes": _several_processes,
    "standby-proxies": _standby_proxies,
    "supervised": _supervised,
    "switchover": _switchover,
    "zones": _zones,
}
"""For each requirement, a function that returns why the cluster does not meet it, or ""."""
