"""Runs a drill's playbook against an in-memory model of the cluster, without changing any host."""

from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from functools import cache, partial
from typing import Any, Protocol, cast
lazy from pathlib import Path

from raftfleet.cluster import Control, RaftView, TaskControl, missing_timing_hint, supervisor_of
from raftfleet.cluster.inspection.supervision import is_supervised
from raftfleet.domain.cluster.dynamic_groups import some_of
from raftfleet.drills.extension import DrillExtension, DrillTarget
from raftfleet.errors import ExitCode, TaskError, worst
from raftfleet.journal.events import Event, TaskResult, TaskStarted
from raftfleet.modules.raft.check import check_cluster
from raftfleet.playbook import Engine, Options, Playbook, PlayExtension
from raftfleet.playbook.engine.transports import NoTransport
from raftfleet.util.record import Record
lazy from raftfleet.cluster.consent import Consent, Disruption
lazy from raftfleet.cluster.inspection.watchdogs import Watchdog
lazy from raftfleet.cluster.related.topology import Topology
lazy from raftfleet.domain.cluster.cluster_state import ClusterState
lazy from raftfleet.drills.declaration import Declaration
lazy from raftfleet.drills.time_limits import TimeLimit
lazy from raftfleet.inventory import Inventory
lazy from raftfleet.journal import Recorder
lazy from raftfleet.playbook.module import Module
lazy from raftfleet.systems.protocol import Node, System
lazy from raftfleet.transport.protocol import Transport
lazy from raftfleet.util.clock import SystemClock
lazy from raftfleet.workload.participants import Participants

from .control import DryRunControl
from .dry_run_cluster import DryRunCluster, DryRunModules, PlanStep
from .hazards import DryRunHazards, PlannedHazard
from .other_clusters import DryRunOtherClusters
from .planned_steps import PlannedSteps
from .write_loss import write_loss_warnings

__all__ = ["DryRun", "dry_run", "inspect_cluster", "query_settings"]


class Step(Protocol):
    """A playbook to dry-run, with its extra variables. `raftfleet.session.Step` implements this."""

    @property
    def path(self) -> Path: ...

    @property
    def extra_vars(self) -> Mapping[str, Any]: ...


class Fleet(Protocol):
    """The inventory information that a dry run needs: the product's adapter and the nodes."""

    @property
    def system(self) -> System: ...

    @property
    def nodes(self) -> Sequence[Node]: ...

    @property
    def externally_managed(self) -> bool: ...

    @property
    def command_to_add_hosts(self) -> str: ...


class RelatedClusters(Protocol):
    """The information about the inventory's other clusters that a dry run needs."""

    @property
    def selected_name(self) -> str: ...

    def topology(self) -> Topology: ...

    def nodes_named(self, name: str) -> tuple[System, Sequence[Node]]: ...


class Features(Protocol):
    """The features of a run, which add their own steps to a plan."""

    def plan(self, cluster: DryRunCluster, drill: Declaration) -> Participants: ...


class Session(Protocol):
    """The methods and attributes of `raftfleet.session.Session` that a dry run uses."""

    inventory: Inventory
    clock: SystemClock
    recorder: Recorder

    @property
    def fleet(self) -> Fleet: ...

    @property
    def features(self) -> Features: ...

    @property
    def related(self) -> RelatedClusters: ...

    @property
    def limits(self) -> tuple[Mapping[str, TimeLimit], Mapping[str, TimeLimit]]: ...

    @property
    def nodes_as_started(self) -> Sequence[Node]: ...

    @property
    def watchdogs(self) -> Mapping[str, Watchdog]: ...

    @property
    def consent(self) -> Consent: ...

    def control(self) -> Control: ...

    def misnamed_limits(self, names: Iterable[str]) -> tuple[str, ...]: ...

    def limited_nodes(self) -> tuple[str, ...] | None: ...

    def load_stubbed(
        self,
        path: Path,
        control: Callable[[], TaskControl],
        extensions: Mapping[str, PlayExtension],
        stub: Callable[[Mapping[str, Module]], Mapping[str, Module]],
    ) -> Playbook: ...

    def dry_run_options(
        self, extra_vars: Mapping[str, Any], raft: Callable[[], object]
    ) -> Options: ...


class DryRun(Record, frozen=True):
    """The predicted steps and outcome of one playbook.

    Attributes:
        failures: The messages of the tasks that would fail.
        skipped: The reason for each task that would be skipped as unsupported, by task name.
        refused: The error for the first fault that would break the quorum or reboot a host.
        one_way: The reason why an upgrade could not be rolled back.
        inconclusive_reasons: The reasons why the drill would be inconclusive.
        side_effects: What the nodes' supervisors, such as systemd, would do in response to faults.
        hashing: A description of how the replicas' data would be compared by hash. Empty if the
            product does not support hashing.
        hazards: The restarts, failovers and other events that can turn a finding into damage.
        selects_any: Whether a task selects its target at random, with `node: any`.
        limits: The limits in force, each as its key, its amount and where it was set.
        write_loss: How the drill can cost the user's application acknowledged writes.
        disruptions: The faults and operations, for the check of the user's consent.
        whole_hosts: The hosts on which a fault would affect every service.
    """

    step: Step
    actions: Sequence[PlanStep]
    failures: Sequence[str]
    exit_code: ExitCode
    skipped: Mapping[str, str] = {}
    refused: TaskError | None = None
    one_way: str = ""
    inconclusive_reasons: Sequence[str] = ()
    side_effects: Sequence[str] = ()
    hashing: str = ""
    hazards: Sequence[PlannedHazard] = ()
    selects_any: bool = False
    limits: Sequence[tuple[str, float, str]] = ()
    write_loss: Sequence[str] = ()
    disruptions: Sequence[Disruption] = ()
    whole_hosts: Sequence[str] = ()


def inspect_cluster(
    session: Session, report: Callable[[str], None]
) -> tuple[RaftView, list[ExitCode]]:
    """Query the real cluster, and report each node's state and any problem that prevents a drill.

    Each line of output is passed to ``report``. Returns the observed cluster state and one exit
    code per problem.
    """
    codes = []
    control = session.control()
    for text in control.cluster.settings.compare():
        report(f"warning: {text}")
    control.cluster.describe()
    view = control.look()
    for node in view.nodes:
        state = "down" if node in view.down else f"up, leads {some_of(view.led_by(node), 3) or '-'}"
        report(f"observed: {node}: {state}")
    trouble = control.waits.disagreement()
    if trouble:
        report(f"no steady state: {trouble}")
        codes.append(ExitCode.INCONCLUSIVE)
    try:
        if not session.fleet.externally_managed:
            check_cluster(control)
    except TaskError as error:
        report(f"blocker: {error}")
        codes.append(ExitCode.TASK_FAILED)
    return view, codes


def query_settings(session: Session) -> list[str]:
    """Read the nodes' settings, and return warnings about differences and unknown timeouts.

    The election timeouts are stored in the session. A plan for nodes that raftfleet deploys also has
    to work before their hosts exist, so they are queried only if the inventory omits the timeouts.
    """
    fleet = session.fleet
    if not (fleet.externally_managed or missing_timing_hint(fleet.system, fleet.nodes[0])):
        return []
    settings = session.control().cluster.settings
    differences = settings.compare_running()
    warnings = (*(differences if fleet.externally_managed else ()), settings.missing_timing_hint)
    return [*filter(None, dict.fromkeys(warnings))]


def dry_run(
    session: Session,
    steps: Sequence[Step],
    view: RaftView | None = None,
    lacks: Mapping[tuple[str, str], str] | None = None,
    seen: ClusterState | None = None,
    *,
    supervised: bool = False,
) -> Iterator[DryRun]:
    """Simulate playbooks without changing any host, and yield the predicted outcome of each.

    Args:
        session: The source of the inventory and the options.
        steps: The playbooks, each with its extra variables.
        view: The leaders and the down nodes at the start. By default, all nodes are up and the
            first node is leader.
        lacks: The reason why a fault cannot be injected, by (fault kind, node).
        seen: The detailed status of the real nodes, if they were queried.
        supervised: Whether to read the nodes' systemd or container settings from the hosts, and
            to ask running nodes for the risks of maintenance. Otherwise no host is contacted.
    """
    system, nodes = session.fleet.system, session.nodes_as_started
    cluster = DryRunCluster(system, nodes, view, seen)
    control = DryRunControl(cluster, session.limited_nodes(), lacks, session.watchdogs)
    control.consent.real, related = session.consent, session.related
    control.other_clusters = DryRunOtherClusters(
        control, related.selected_name, related.topology, related.nodes_named
    )
    if supervised and any(is_supervised(supervisor_of(system, node, "")) for node in nodes):
        _add_supervision(cluster, session.control())
    # A plan for nodes that raftfleet deploys also has to work before their hosts exist.
    is_running = session.fleet.externally_managed or session.recorder.cluster_state.live()
    if supervised and is_running:
        control.path = session.control().path
    if supervised and is_running and system.maintenance:
        control.operations.real = session.control().operations
    for step in steps:
        yield _dry_run_step(session, step, control)


def _add_supervision(cluster: DryRunCluster, control: Control) -> None:
    """Read the nodes' systemd or container settings from the hosts into the simulated cluster.

    A related cluster, such as Patroni's configuration store, is queried only when a step needs it.
    """

    @cache
    def neighbour() -> DryRunCluster | None:
        other = control.dependent_nodes.neighbour()
        if other is None:
            return None
        hazards = DryRunHazards(other.cluster.name, cluster.hazards.events)
        planned = DryRunCluster(other.cluster.system, other.cluster.nodes, hazards=hazards)
        planned.supervision.nodes = other.cluster.supervision()
        planned.supervision.neighbour = lambda: cluster
        return planned

    cluster.supervision.nodes = control.cluster.supervision()
    cluster.supervision.neighbour = neighbour


def _dry_run_step(session: Session, step: Step, control: DryRunControl) -> DryRun:
    cluster, before = control.model, len(control.model.steps)
    cluster.hazards.events.clear()
    control.consent.disruptions.clear()
    control.host_faults.whole_hosts.clear()
    results: list[TaskResult] = []
    failures: list[str] = []
    names: dict[int, str] = {}
    skipped: dict[str, str] = {}
    limits: list[tuple[str, float, str]] = []
    cluster.inconclusive_reasons, cluster.refused, control.upgrades.one_way = [], None, ""

    def record(event: Event) -> None:
        if isinstance(event, TaskResult):
            results.append(event)
        if isinstance(event, TaskStarted):
            names[event.task] = cluster.task = event.name
        elif isinstance(event, TaskResult) and event.status == "skipped":
            why = str(event.result.get("msg", ""))
            if any(given.endswith(f": {why}") for given in cluster.inconclusive_reasons):
                skipped[names[event.task]] = why
        elif isinstance(event, TaskResult) and event.status == "failed" and not event.ignored:
            failures.append(str(event.result.get("msg", "")))

    def steps(drill: Declaration) -> PlannedSteps:
        limits.extend((key, drill.budget[key], source) for key, source in drill.stated.items())
        return PlannedSteps(drill, control, partial(session.features.plan, cluster, drill))

    target = DrillTarget(cluster.system, cluster.nodes, steps)
    extensions = {"drill": DrillExtension(lambda: target, *session.limits, session.misnamed_limits)}
    stub = partial(DryRunModules, cluster=cluster)
    engine = Engine(
        session.load_stubbed(step.path, lambda: control, extensions, stub),
        session.inventory,
        session.dry_run_options(step.extra_vars, control.variables),
        transports=lambda host, **_: cast("Transport", NoTransport(host.name)),
        record=record,
        clock=session.clock,
        extensions=extensions,
    )
    code = engine.run().exit_code
    if cluster.inconclusive_reasons:
        code = worst([code, ExitCode.INCONCLUSIVE])
    system, node = cluster.system, cluster.nodes[0]
    allowed_losses = system.may_lose(node), system.may_forget(node)
    return DryRun(
        step=step,
        actions=cluster.steps[before:],
        failures=failures,
        exit_code=code,
        skipped=skipped,
        refused=cluster.refused if failures else None,
        one_way=control.upgrades.one_way,
        inconclusive_reasons=cluster.inconclusive_reasons,
        side_effects=cluster.supervision.take_effects(),
        hashing=control.writes.hashing,
        hazards=tuple(cluster.hazards.events),
        limits=tuple(dict.fromkeys(limits)),
        write_loss=tuple(write_loss_warnings(cluster.hazards.events, *allowed_losses)),
        disruptions=tuple(control.consent.disruptions),
        whole_hosts=tuple(control.host_faults.whole_hosts),
        selects_any=any(event.result.get("random") for event in results),
    )
