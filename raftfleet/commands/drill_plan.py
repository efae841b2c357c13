"""`drill --plan`: checks whether drills could start, and predicts their steps."""

from collections.abc import Callable, Iterator, Sequence
from contextlib import suppress
from typing import NamedTuple
lazy from pathlib import Path

from raftfleet.cluster import RaftView, host_failures, refusals, without_status
from raftfleet.cluster.inspection.running import listening_services
from raftfleet.domain.cluster.dynamic_groups import some_of
from raftfleet.domain.diagnosis import as_error
from raftfleet.domain.drill_names import listed_name
from raftfleet.drills.plan.dry_run import DryRun, dry_run, inspect_cluster, query_settings
from raftfleet.drills.preflight.disk_space import check_free_space
from raftfleet.drills.preflight.privileges import by_reason
from raftfleet.errors import (
    ConsentError,
    ExitCode,
    JournalError,
    TaskError,
    UnreachableError,
    worst,
)
from raftfleet.project.audit_settings import is_audit_enabled
from raftfleet.session.disruptions import declared_disruptions
from raftfleet.util.reasons import Cause
lazy from raftfleet.cluster.consent import Disruption
lazy from raftfleet.domain.audit import Audit
lazy from raftfleet.playbook import Playbook
lazy from raftfleet.session import Session, Step

from .applicability import refusal_of
from .audit import audit, audit_inventory
from .single_points import HOST_AND_ZONE_DRILLS, single_points

__all__ = ["Plan", "make_plan"]


class Plan(NamedTuple):
    """The dry run of each playbook, the audit, the exit code and the risks that need consent."""

    drills: Sequence[DryRun]
    audit: Audit
    exit_code: ExitCode
    risks: Sequence[str]


def make_plan(
    session: Session,
    prepared: Sequence[tuple[Step, Playbook]],
    say: Callable[[str], None],
    *,
    rehearse: bool,
) -> Plan:
    """Return the plan without changing any host. Warnings and blockers are passed to ``say``.

    With ``rehearse`` (`--live`), the cluster's health is checked and the probes run first.
    """
    steps, playbooks = zip(*prepared, strict=True)
    view, codes, seen = None, [ExitCode.PASSED], None
    if rehearse:
        with session.features.watching(session.control()):
            view, codes = inspect_cluster(session, say)
            for label, text in session.features.observations().items():
                say(f"{label}: {text}")
    no_failover = None
    try:
        seen = session.preflight.check_failover(playbooks)
    except TaskError as error:
        no_failover = error
    if not rehearse:
        if seen and all(session.control().view.leaders.values()):
            view = session.control().view
        say(_initial_state(session, view))
        for warning in query_settings(session):
            say(f"warning: {warning}")
    codes += session.features.describe(say, rehearse=rehearse)
    codes += _report_privileges(session, playbooks, say)
    unread = [*_report_access(session, say)] if rehearse or session.fleet.externally_managed else []
    codes += unread
    if no_failover and not any(unread):  # a node that denies access only seems unable to fail over
        say(f"blocker: {no_failover}")
        codes.append(ExitCode.TASK_FAILED)
    unavailable = session.preflight.unsupported_faults(playbooks)
    for why in [*by_reason(unavailable), *session.preflight.check_watchdogs(playbooks)]:
        say(f"warning: {why}")
    codes += _disk_full(session.options.runs, say)
    audited = _audit(session, steps, say)
    plans = list(dry_run(session, steps, view, unavailable, seen, supervised=True))
    _report_services(session, [host for plan in plans for host in plan.whole_hosts], say)
    codes += _report_refusals(session, steps, playbooks, say, rehearse=rehearse)
    disruptions = [*declared_disruptions(playbooks), *(d for p in plans for d in p.disruptions)]
    codes += _report_consent(session, disruptions, say)
    code = worst([*codes, *(plan.exit_code for plan in plans)])
    return Plan(plans, audited, code, [*session.consent.needed(disruptions)])


def _report_services(session: Session, names: Sequence[str], say: Callable[[str], None]) -> None:
    """Print the services of the hosts that a fault affects as a whole."""
    hosts = session.control().path.get().hosts if names and session.fleet.externally_managed else {}
    for host in (host for host in hosts.values() if host.name in names):
        with suppress(UnreachableError):
            services = [
                f"{program or 'unidentified programs'} (TCP {some_of([*map(str, ports)])})"
                for program, ports in listening_services(host.transport).items()
            ]
            say(f"affected: every service on {host.name}, including {', '.join(services)}")


def _report_consent(
    session: Session, disruptions: Sequence[Disruption], say: Callable[[str], None]
) -> Iterator[ExitCode]:
    """Print the risks that need consent, and yield an exit code if a cluster forbids faults."""
    try:
        session.consent.check_prohibition(disruptions)
    except ConsentError as error:
        say(f"blocker: {error}")
        yield error.exit_code
        return
    for risk, (cluster, action) in session.consent.needed(disruptions).items():
        verb = "permits it" if risk in session.consent.allowed else "is needed"
        say(f"consent: `--allow {risk}` {verb} to {action} on the cluster {cluster}")


def _report_access(session: Session, say: Callable[[str], None]) -> Iterator[ExitCode]:
    """Print why nodes cannot be read, and yield an exit code for each cause that prevents a drill.

    An unreachable host is only a warning, so that a plan can be reviewed without a network.
    """
    control = session.control()
    failures = host_failures(control)
    for diagnosis in failures:
        if diagnosis.cause == Cause.HOST_UNREACHABLE:
            say(f"warning: {as_error([diagnosis])}")
        else:
            say(f"blocker: {as_error([diagnosis])}")
            yield ExitCode.UNREACHABLE
    unread = {node for diagnosis in failures for node in diagnosis.messages}
    accesses = {name: at for name, at in control.accesses().items() if name not in unread}
    errors = refusals(control.system, accesses, writes=True)
    for error in errors:
        say(f"blocker: {error}")
        yield error.exit_code
    if not (failures or errors) and (silent := without_status(control.cluster)):
        say(f"{'blocker' if silent.final else 'warning'}: {silent.reason}")
        yield ExitCode.INCONCLUSIVE if silent.final else ExitCode.PASSED


def _audit(session: Session, steps: Sequence[Step], say: Callable[[str], None]) -> Audit:
    """Audit the cluster, and warn about the single points of other clusters that a drill affects."""
    # A plan for nodes that raftfleet deploys also has to work before their hosts exist.
    is_running = session.fleet.externally_managed or session.recorder.cluster_state.live()
    result = (audit if is_running and is_audit_enabled(session.fleet) else audit_inventory)(session)
    if any(step.path.stem in HOST_AND_ZONE_DRILLS for step in steps):
        for point in single_points(session.options, [result]):
            if point.cluster != result.facts.cluster:
                say(f"warning: {point}")
    return result


def _report_refusals(
    session: Session,
    steps: Sequence[Step],
    playbooks: Sequence[Playbook],
    say: Callable[[str], None],
    *,
    rehearse: bool,
) -> Iterator[ExitCode]:
    """Print why a feature would refuse each drill now, and yield an exit code for each refusal."""
    if not (rehearse or session.fleet.externally_managed):
        return  # a plan for nodes that raftfleet deploys contacts no host
    for step, playbook in zip(steps, playbooks, strict=True):
        if error := refusal_of(session, step, playbook):
            say(f"blocker: {listed_name(step.path.stem)}: {error}")
            yield error.exit_code
    if session.fleet.externally_managed:
        for feature in session.features:
            for obstacle in feature.obstacles(session.control()):
                say(f"blocker: {obstacle}")
                yield ExitCode.INCONCLUSIVE


def _report_privileges(
    session: Session, playbooks: Sequence[Playbook], say: Callable[[str], None]
) -> Iterator[ExitCode]:
    """Print each privilege that the SSH user is missing, and yield an exit code for each.

    A missing privilege to read logs is only a warning and yields PASSED. Any other missing
    privilege prevents the drill and yields TASK_FAILED.
    """
    missing = session.preflight.privileges_missing_for(playbooks)
    if names := ", ".join(session.preflight.nodes_with_root_scripts(playbooks)):
        say(f"note: on {names}, sudo permits all commands, so raftfleet's scripts run as root")
    for privilege in missing:
        reading = privilege.use == "read"
        say(f"{'warning' if reading else 'blocker'}: {privilege}")
        yield ExitCode.PASSED if reading else ExitCode.TASK_FAILED
    for hint in dict.fromkeys(privilege.hint for privilege in missing):
        say(f"hint: {hint}")


def _disk_full(runs: Path, say: Callable[[str], None]) -> Iterator[ExitCode]:
    """Print an error and yield an exit code if the disk for run directories is nearly full."""
    try:
        check_free_space(runs)
    except JournalError as error:
        say(f"blocker: {error}")
        yield error.exit_code


def _initial_state(session: Session, view: RaftView | None) -> str:
    """Return the line of `--plan` output that describes the cluster's state before the drill.

    ``view`` is the observed state. If it is None, every node is assumed to be up.
    """
    if view is None:
        system, first = session.fleet.system, session.fleet.nodes[0].name
        leads = (
            ""
            if "leaders" in system.inapplicable
            else f", and {first} is leader of {', '.join(system.groups)}"
        )
        return f"assumed: every node is up{leads} (--live checks this)"
    led = ", ".join(f"{leader} is leader of {group}" for group, leader in view.leaders.items())
    led += f"; {len(view.dynamic)} dynamic Raft groups" if view.dynamic else ""
    return f"observed: {led}" + (f"; down: {', '.join(view.down)}" if view.down else "")
