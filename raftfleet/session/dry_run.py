"""Run a drill's playbook dry: against a cluster that is only simulated in memory, step by step."""

from __future__ import annotations

from functools import cache
from typing import TYPE_CHECKING, Protocol, cast

from raftfleet.cluster import supervisor_of, timing_unsaid
from raftfleet.cluster.supervision import is_supervised
from raftfleet.errors import ExitCode, TaskError, worst
from raftfleet.journal.events import Event, TaskResult, TaskStarted
from raftfleet.modules.ansible import ALTERNATIVES, ansible_modules
from raftfleet.modules.ansible_library.plugin_folders import PluginFolders
from raftfleet.modules.raft import raft_modules
from raftfleet.modules.raft.check import check_cluster
from raftfleet.plan.dry_run_cluster import (
    DryRunCluster,
    DryRunExtension,
    DryRunModules,
    PlanStep,
    fresh_view,
)
from raftfleet.playbook import Engine, Options, load_playbook
from raftfleet.playbook.engine.transports import NoTransport
from raftfleet.record import Record

from .playbooks import libraries, other_modules, project_modules, role_folders

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator, Mapping, Sequence

    from raftfleet.clock import SystemClock
    from raftfleet.cluster import Control, RaftView
    from raftfleet.cluster.watchdogs import Watchdog
    from raftfleet.drills.time_limits import TimeLimit
    from raftfleet.inventory import Inventory
    from raftfleet.journal import ClusterState
    from raftfleet.systems.protocol import Node
    from raftfleet.transport.protocol import Transport

    from .fleet import Fleet
    from .options import RunOptions
    from .shipped_drills import Step

__all__ = ["DryRun", "ask_timing", "dry_run", "look_first"]


class Session(Protocol):
    """What a dry run needs of a `Session`, which makes one itself."""

    options: RunOptions
    fleet: Fleet
    inventory: Inventory
    clock: SystemClock

    @property
    def limits(self) -> tuple[Mapping[str, TimeLimit], Mapping[str, TimeLimit]]: ...

    @property
    def nodes_as_started(self) -> Sequence[Node]: ...

    @property
    def watchdogs(self) -> Mapping[str, Watchdog]: ...

    def control(self) -> Control: ...

    def limited_nodes(self) -> tuple[str, ...] | None: ...


class DryRun(Record, frozen=True):
    """What one playbook would do, step by step, and the tasks that would fail.

    ``skipped`` are tasks that cannot be done here, by name, and why. ``refused`` is the first fault that
    the quorum guard or the watchdog check would refuse. ``one_way`` says why an upgrade could not be taken
    back. ``given_up`` are the reasons for which the drill would be inconclusive. ``side_effects``
    describe what the nodes' supervisors would do in response. ``hashing`` says whether and how the nodes'
    data would be hashed; it is empty for products that cannot do that.
    """

    step: Step
    actions: Sequence[PlanStep]
    failures: Sequence[str]
    exit_code: ExitCode
    skipped: Mapping[str, str] = {}
    refused: TaskError | None = None
    one_way: str = ""
    given_up: Sequence[str] = ()
    side_effects: Sequence[str] = ()
    hashing: str = ""


def look_first(session: Session, report: Callable[[str], None]) -> tuple[RaftView, list[ExitCode]]:
    """Connect to every host and return who leads now; ``report`` what would be in the way."""
    codes = []
    control = session.control()
    for text in control.cluster.settings.compare():
        report(f"warning: {text}")
    control.cluster.describe()
    view = control.look()
    for node in view.nodes:
        state = "down" if node in view.down else f"up, leads {', '.join(view.led_by(node)) or '-'}"
        report(f"observed: {node}: {state}")
    trouble = control.waits.disagreement()
    if trouble:
        report(f"no steady state: {trouble}")
        codes.append(ExitCode.INCONCLUSIVE)
    try:
        if not session.fleet.foreign:
            check_cluster(control)
    except TaskError as error:
        report(f"blocker: {error}")
        codes.append(ExitCode.TASK_FAILED)
    return view, codes


def ask_timing(session: Session) -> str:
    """Ask the nodes how long elections take, where the inventory does not say it.

    Return how to say it, if they do not tell it either.
    """
    if not timing_unsaid(session.fleet.system, session.fleet.nodes[0]):
        return ""
    settings = session.control().cluster.settings
    settings.compare_running()
    return settings.timing_unsaid


def dry_run(
    session: Session,
    steps: Sequence[Step],
    view: RaftView | None = None,
    lacks: Mapping[tuple[str, str], str] | None = None,
    seen: ClusterState | None = None,
    *,
    supervised: bool = False,
) -> Iterator[DryRun]:
    """Run playbooks dry, one after another, on a cluster that begins with this ``view``.

    Without one every node is up, and the first leads all groups. ``lacks`` is what hosts are known to
    lack (`Session.faults_lacking`), ``seen`` what the nodes said, where they were asked. Nothing is
    changed. Hosts are queried only with ``supervised``, for the settings of the nodes' supervisors.
    """
    system, nodes = session.fleet.system, session.nodes_as_started
    view = view or fresh_view(system, nodes)
    cluster = DryRunCluster(system, nodes, view, session.limited_nodes(), lacks, seen)
    cluster.watchdogs = session.watchdogs
    if supervised and any(is_supervised(supervisor_of(system, node, "")) for node in nodes):
        _add_supervision(cluster, session.control())
    for step in steps:
        yield _dry_run_step(session, step, cluster)


def _add_supervision(cluster: DryRunCluster, control: Control) -> None:
    """Give a dry run the supervisors' settings. The related cluster is queried only on demand."""

    @cache
    def neighbour() -> DryRunCluster | None:
        other = control.dependent_nodes.neighbour()
        if other is None:
            return None
        system, nodes = other.cluster.system, other.cluster.nodes
        planned = DryRunCluster(system, nodes, fresh_view(system, nodes))
        planned.supervision.nodes = other.cluster.supervision()
        planned.supervision.neighbour = lambda: cluster
        return planned

    cluster.supervision.nodes = control.cluster.supervision()
    cluster.supervision.neighbour = neighbour


def _dry_run_step(session: Session, step: Step, cluster: DryRunCluster) -> DryRun:
    options = session.options
    before = len(cluster.steps)
    failures: list[str] = []
    names: dict[int, str] = {}
    skipped: dict[str, str] = {}
    cluster.given_up, cluster.refused, cluster.upgrades.one_way = [], None, ""

    def record(event: Event) -> None:
        if isinstance(event, TaskStarted):
            names[event.task] = event.name
        elif isinstance(event, TaskResult) and event.status == "skipped":
            why = str(event.result.get("msg", ""))
            if any(given.endswith(f": {why}") for given in cluster.given_up):
                skipped[names[event.task]] = why
        elif isinstance(event, TaskResult) and event.status == "failed" and not event.ignored:
            failures.append(str(event.result.get("msg", "")))

    control = cast("Control", cluster)
    acting = {**ansible_modules(), **project_modules()}
    modules = {**DryRunModules(acting, cluster), **raft_modules(lambda: control)}
    plugins = PluginFolders(step.path.absolute().parent, options.ansible.plugin_folders)
    load_library = libraries(modules, options.connection, plugins)
    extensions = {"drill": DryRunExtension(cluster, *session.limits)}
    playbook = load_playbook(
        step.path,
        modules=modules,
        extensions=extensions,
        role_paths=role_folders(step.path, options.ansible.role_paths),
        alternatives=ALTERNATIVES,
        load_library=lambda folder: DryRunModules(load_library(folder), cluster),
        module_folders=options.ansible.module_folders,
        other_modules=DryRunModules(other_modules(options.connection, plugins), cluster),
    )
    engine = Engine(
        playbook,
        session.inventory,
        Options(
            extra_vars={**options.extra_vars, **step.extra_vars},
            limit=options.limit,
            merge=options.ansible.merge,
            providers={"raft": cluster.variables},
            inventory_file=options.inventories[0],
        ),
        transports=lambda host, **_: cast("Transport", NoTransport(host.name)),
        record=record,
        clock=session.clock,
        extensions=extensions,
    )
    code = engine.run().exit_code
    if cluster.given_up:
        code = worst([code, ExitCode.INCONCLUSIVE])
    refused = cluster.refused if failures else None
    one_way = cluster.upgrades.one_way
    actions = cluster.steps[before:]
    effects = cluster.supervision.take_effects()
    return DryRun(
        step,
        actions,
        failures,
        code,
        skipped,
        refused,
        one_way,
        cluster.given_up,
        effects,
        cluster.hashing,
    )
