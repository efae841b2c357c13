"""`Session`, which assembles the inventory, connections, journal, cluster and playbooks of a run.

This is the only place that wires these components together.
"""

from __future__ import annotations

import math
import os
import sys
import threading
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack
from dataclasses import dataclass, replace
from functools import cached_property
from importlib import metadata
from pathlib import Path
from typing import TYPE_CHECKING, Any, Self

import msgspec

from raftfleet import __version__
from raftfleet.clock import SystemClock
from raftfleet.debug_log import internal_error_text, run_log
from raftfleet.drills import DrillExtension
from raftfleet.drills.time_limits import LIMITS, named_limit
from raftfleet.errors import (
    ExitCode,
    InterruptedRun,
    RaftfleetError,
    TaskError,
    UnreachableError,
    UsageError,
    worst,
)
from raftfleet.journal import Recorder, make_run_folder, set_latest, write_summary
from raftfleet.journal.events import DrillStarted, FindingMade, RunEnded, RunStarted, VerdictGiven
from raftfleet.playbook import Engine, FactCache, Options, index_of_start_playbook, undefined
from raftfleet.playbook.syntax.problems import raise_together
from raftfleet.playbook.templating.other_functions import close_ansible_fallback
from raftfleet.redaction import without_secrets
from raftfleet.shipped import shipped
from raftfleet.transport import SILENT_HOST_TIMEOUT, add_defaults

from .connections import Connections
from .ctrl_c import SignalHandler
from .disk_space import check_free_space
from .endpoints import endpoints_of
from .errors import all_errors, as_event
from .event_log import log_event
from .exports import Exports, write_index, write_junit, write_report
from .fleet import Fleet
from .messages import say, warn
from .options import PROJECT
from .playbooks import read_playbook, read_playbooks, read_stubbed_playbook
from .privileges import by_reason, find_watchdogs, privileges_missing_for, unsupported_faults
from .probes import RunProbes
from .raftfleet_toml import project_settings
from .related import RelatedClusters
from .shipped_drills import steps_of
from .template_view import current_view

if TYPE_CHECKING:
    from collections.abc import Callable, Mapping, Sequence
    from types import TracebackType

    from raftfleet.checks import Judgement
    from raftfleet.cluster import Cluster, Control, MissingPrivilege, RaftView
    from raftfleet.cluster.watchdogs import Watchdog
    from raftfleet.drills.misplaced_settings import ClusterSettings
    from raftfleet.drills.time_limits import TimeLimit
    from raftfleet.inventory import Host
    from raftfleet.journal import ClusterState, Journal
    from raftfleet.playbook import Playbook, PlayExtension
    from raftfleet.playbook.module import Module
    from raftfleet.systems import Node

    from .fleet import Variables
    from .messaging import SessionMessaging
    from .options import RunOptions
    from .shipped_drills import Step

__all__ = ["RunResult", "Session"]

_STORE_PERIOD = 0.5
"""Seconds between status polls of the DCS. Only its leader matters, so this can be coarse."""
_PACKAGES = ("fabric", "paramiko", "jinja2", "msgspec", "pyyaml")


@dataclass(frozen=True, kw_only=True)
class RunResult:
    """The result of a run.

    ``judgement`` holds the verdict of every drill. It can be None for a run without drills.
    ``folder`` is the directory with the run's journal and reports, or None if the run was not
    saved.
    """

    exit_code: ExitCode
    judgement: Judgement | None
    journal: Journal
    folder: Path | None


class Session:
    """A context manager for one run. It opens the journal on entry and closes all connections on exit.

    Call `drill` or `run` only once, because each run has its own journal and run directory.
    """

    def __init__(self, options: RunOptions) -> None:
        self.options = options
        self.clock = SystemClock()
        self.exports = Exports(options.exports, PROJECT)
        self.fleet = Fleet(options, self._find_setups)
        if selection := self.fleet.selection_variables:
            given = {**selection, **options.extra_vars}
            self.options = options = replace(options, extra_vars=given)
        self.inventory = self.fleet.inventory
        self.related = RelatedClusters(self.fleet, self._related_cluster)
        keep = bool(self.fleet.hosts) if options.keep is None else options.keep
        self.folder = (
            make_run_folder(options.runs, options.folder_name, self.clock) if keep else None
        )
        self.recorder = Recorder(self.folder, self.clock)
        self.connections = Connections(
            PROJECT / "known_hosts",
            self.recorder,
            self.clock,
            options.connection,
            options.transports,
        )
        self.signals = SignalHandler(self.recorder, immediately=options.read_only)
        self.probes = RunProbes(
            self.fleet, self.connections, self.signals, self.recorder, self.clock
        )
        self._codes: list[ExitCode] = []
        self._playing: tuple[Step, Playbook] | None = None
        self._cluster_lock = threading.Lock()
        self._cleanup = ExitStack()
        self.watchdogs: Mapping[str, Watchdog] = {}
        self._unsupported: Mapping[tuple[str, str], str] = {}

    @property
    def run_name(self) -> str:
        """The name of the run's directory, or `RunOptions.name` if the run is not saved."""
        return self.folder.name if self.folder else self.options.name

    def __enter__(self) -> Self:
        with ExitStack() as cleanup:
            cleanup.enter_context(run_log(self.folder))
            self._open()
            cleanup.push(lambda _kind, error, _trace: self._close(error))
            self._cleanup = cleanup.pop_all()
        return self

    def __exit__(
        self,
        kind: type[BaseException] | None,
        error: BaseException | None,
        trace: TracebackType | None,
    ) -> None:
        self._cleanup.__exit__(kind, error, trace)

    def _open(self) -> None:
        self.recorder.subscribe(log_event)
        self.recorder.record(
            RunStarted(
                run=self.run_name,
                argv=without_secrets(sys.argv),
                versions={"raftfleet": __version__} | {n: metadata.version(n) for n in _PACKAGES},
                seed=int.from_bytes(os.urandom(4), "big"),
                inventory={
                    name: str(host.variables.get("ansible_host", name))
                    for name, host in self.inventory.hosts.items()
                },
            )
        )
        self.signals.arm()
        self.exports.watch(self.recorder, self.clock)

    def _close(self, error: BaseException | None) -> None:
        if isinstance(error, RaftfleetError):
            for problem in all_errors(error):
                self.recorder.record(as_event(problem))
            self.recorder.record(RunEnded(exit_code=error.exit_code, reason=error.message))
        self.signals.disarm()
        for control in (self.__dict__.get("_control"), *self.related.controls.values()):
            if control is not None:
                control.release()
                control.cluster.close()
        self.connections.close()
        close_ansible_fallback()
        self.exports.close()
        self.recorder.close()
        for defect in self.recorder.broken:
            what = f"the live output stopped early: {type(defect).__name__}: {defect}"
            say(
                internal_error_text(
                    f"internal error in raftfleet: {what}; the run itself was not affected"
                )
            )
        if self.options.junit is not None:
            write_junit(self.recorder.journal(), self.options.junit)

    # --- running playbooks and drills ----------------------------------------------------------

    def drill(self, *names: str, rounds: int | None = None, clean: bool = False) -> RunResult:
        """Run drills by name, like `raftfleet drill`, and return the verdicts and exit code."""
        steps = steps_of(names, rounds, clean=clean, given=self.options.extra_vars)
        return self.run(self.prepare(steps))

    def prepare(
        self, steps: Sequence[Step], *, installs: bool = False
    ) -> list[tuple[Step, Playbook]]:
        """Load and validate the playbooks of all steps before any of them runs.

        Returns (step, playbook) pairs to pass to `Session.run`. If a playbook acts on the cluster,
        the nodes' settings are validated too. The product binary that is to be installed is also
        checked if ``installs`` is true or if a step is the `upgrade` drill.
        """
        playbooks = self.load_all([step.path for step in steps])
        raise_together([error for playbook in playbooks for error in playbook.blocking_errors])
        nodes = self.fleet.nodes if any(map(_acts_on_cluster, playbooks)) else ()
        if any(map(_is_shipped, playbooks)) and not self.fleet.hosts:  # or it would pass vacuously
            raise self.fleet.no_cluster()
        installs = installs or any(
            step.path == shipped("playbooks", "upgrade.yml") for step in steps
        )
        for node in nodes if nodes and installs and not self.fleet.externally_managed else ():
            if deploy := self.fleet.system.deploy:
                deploy.artifacts(node)
        return list(zip(steps, playbooks, strict=True))

    def run(
        self, prepared: Sequence[tuple[Step, Playbook]], *, remember: bool = False
    ) -> RunResult:
        """Run playbooks in order until one fails, and return the exit code and drill verdicts.

        ``prepared`` is the list of loaded playbooks that `Session.prepare` returns. If ``remember``
        is true, each playbook sees the facts and the `add_host` hosts of the earlier playbooks.
        """
        if self._codes:
            raise UsageError(
                "this Session object has already run its playbooks, and cannot run again",
                hint="create a new Session for each run",
            )
        memory = FactCache() if remember else None
        playbooks = [playbook for _, playbook in prepared]
        keeps_drills = self.folder is not None and any(map(_is_drill, playbooks))
        if keeps_drills:
            check_free_space(self.options.runs)
        if missing := [
            privilege
            for privilege in self.privileges_missing_for(playbooks)
            if privilege.use != "read"
        ]:
            raise TaskError("\n".join(map(str, missing)), hint=missing[0].hint)
        if self.folder is not None and keeps_drills:
            set_latest(self.folder)
        self._unsupported = self.unsupported_faults(playbooks)
        for why in [*by_reason(self._unsupported), *self.check_watchdogs(playbooks)]:
            warn(why)
        if not _begins_with_drill(playbooks) or self._is_observable():
            self.check_failover(playbooks)
        start = index_of_start_playbook(playbooks, self.options.play.start_at_task)
        for number, (step, playbook) in enumerate(prepared[start:]):
            self._playing = step, playbook
            code = self._play(playbook, step.extra_vars, first=number == 0, memory=memory)
            if code is not ExitCode.PASSED:
                break
        return self._finish()

    def _is_observable(self) -> bool:
        from .before_drill import is_observable  # noqa: PLC0415 - only for drills

        return not self.fleet.hosts or is_observable(self.control())

    def privileges_missing_for(self, playbooks: Sequence[Playbook]) -> list[MissingPrivilege]:
        """Return the privileges that the playbooks need but the login user is missing.

        An example is a sudo rule to stop the operator's systemd unit. Only nodes that raftfleet did
        not deploy need such rules, so the result is empty for other clusters.
        """
        if any(map(_acts_on_cluster, playbooks)) and self.fleet.externally_managed:
            return privileges_missing_for(self.control(), playbooks)
        return []

    def unsupported_faults(self, playbooks: Sequence[Playbook]) -> Mapping[tuple[str, str], str]:
        """Return a mapping from (fault kind, node) to the reason why that fault cannot be injected.

        Only the faults that these playbooks use are checked.
        """
        return unsupported_faults(self.control, playbooks)

    def check_watchdogs(self, playbooks: Sequence[Playbook]) -> list[str]:
        """Return a warning for each host whose watchdog device could reboot it during these drills.

        A watchdog can fire when a drill kills or stalls its node. Only clusters that raftfleet did
        not deploy are checked. The devices are also stored in ``self.watchdogs``.
        """
        if not (any(map(_is_drill, playbooks)) and self.fleet.externally_managed):
            return []
        from raftfleet.faults import stalls_nodes  # noqa: PLC0415 - only for drills

        self.watchdogs = find_watchdogs(self.control())
        if not any(stalls_nodes(playbook.modules) for playbook in playbooks):
            return []
        return [
            f"{watchdog}: if the node is killed or stalls, the kernel resets its host"
            for watchdog in self.watchdogs.values()
        ]

    def check_failover(self, playbooks: Sequence[Playbook]) -> ClusterState | None:
        """Raise `TaskError` before a drill if the cluster reports that it could not fail over now.

        Returns the cluster state that was observed. The check is skipped, and None is returned, if
        the playbooks inject no faults or if the product does not report whether it can fail over.
        """
        drills = list(filter(_is_drill, playbooks))
        if not (drills and self.fleet.system.says_when_stuck):
            return None
        from raftfleet.faults import injects_faults  # noqa: PLC0415 - only for drills

        if not injects_faults(frozenset().union(*(drill.modules for drill in drills))):
            return None
        control = self.control()
        control.cluster.describe()
        control.look_at_reachable()
        control.check_failover()
        return self.recorder.cluster_state

    def refusals(self) -> list[RaftfleetError]:
        """Send a test request to each node's API, and return errors such as a rejected login."""
        from raftfleet.cluster import refusals  # noqa: PLC0415 - only for a cluster

        control = self.control()
        return refusals(control.system, control.accesses(), writes=True)

    def _play(
        self,
        playbook: Playbook,
        extra_vars: Mapping[str, Any],
        *,
        first: bool,
        memory: FactCache | None,
    ) -> ExitCode:
        """Run one playbook and return its exit code.

        ``first`` is true for the run's first playbook, the only one to which `--start-at-task`
        applies.
        """
        options, on_cluster = self.options, _acts_on_cluster(playbook)
        play = msgspec.structs.replace(
            options.play,
            extra_vars={**options.extra_vars, **extra_vars},
            limit=options.limit,
            start_at_task=options.play.start_at_task if first else None,
            forks=options.forks,
            verbosity=options.verbose,
            defaults=self._keywords(),
            providers={"raft": self._raft_variable},
            check_scope=self._cluster_settings(extra_vars).check_task if on_cluster else None,
            variables=options.ansible.variables,
            merge=options.ansible.merge,
            inventory_file=next(iter(options.inventories), None),
        )
        engine = Engine(
            playbook,
            self.inventory,
            play,
            transports=self.connections.connect,
            record=self.recorder.record,
            clock=self.clock,
            extensions=self._extensions,
            read_inventory=self.fleet.read_inventory,
            fact_cache=memory,
            ask=self._ask_person,
            stop=self.signals.stop,
        )
        code = self._run_engine(engine)
        self._codes.append(code)
        return code

    def _keywords(self) -> dict[str, Any]:
        names = {"connection": "ansible_connection", "remote_user": "ansible_user"}
        connection = self.options.connection
        keywords = {key: connection[name] for key, name in names.items() if name in connection}
        return {**keywords, **self.options.play.defaults}

    def _run_engine(self, engine: Engine) -> ExitCode:
        try:
            result = engine.run()
        except InterruptedRun as error:
            say(f"interrupted: {error.message}")
            return error.exit_code
        except RaftfleetError as error:
            say(f"error: {error}")
            self.recorder.record(as_event(error))
            return error.exit_code
        for defect in result.defects:
            say(
                internal_error_text(
                    f"internal error in raftfleet: {type(defect).__name__}: {defect}"
                )
            )
            self.recorder.record(as_event(defect))
        return result.exit_code

    def _ask_person(self, question: str, *, echo: bool) -> str | None:
        """Prompt the user on the terminal, or return None if there is no terminal."""
        from raftfleet.modules.prompt import PromptOptions, ask, has_terminal  # noqa: PLC0415 - only for who asks

        if not has_terminal():
            return None
        waiting = PromptOptions(math.inf, self.clock, self.signals.stop.is_set)
        return ask(question, waiting, echo=echo)

    def _raft_variable(self) -> object:
        """Return the template variable ``raft``, a snapshot of the cluster state for one task.

        The variable is undefined if the inventory has no cluster.
        """
        try:
            return current_view(self.control()).variables()
        except UsageError as error:
            return undefined(error)

    # --- evaluation ----------------------------------------------------------------------------

    def _finish(self) -> RunResult:
        """Compute the run's verdict from its journal, and write its summary, report and metrics.

        The files are written only if the run is saved to disk. An unsaved run without drills needs
        no verdict, so none is computed.
        """
        journal = self.recorder.journal()
        judgement = None
        if self.folder is not None or any(journal.of(DrillStarted)):
            from raftfleet.checks import judge  # noqa: PLC0415 - only where there is something

            judgement = judge(journal)
        codes = [*self._codes, judgement.exit_code if judgement else ExitCode.PASSED]
        if self.signals.interrupted:
            codes.append(ExitCode.INTERRUPTED)
        code = worst(codes)
        self._record_judgement(judgement)
        self.recorder.record(RunEnded(exit_code=code))
        if judgement is not None and self.folder is not None:
            from raftfleet.checks import judgement_json  # noqa: PLC0415 - as above

            write_summary(self.folder, judgement_json(judgement))
            if judgement.drills:
                write_report(judgement, self.recorder.journal(), self.folder)
                write_index(self.options.runs)
            self.export(judgement)
        return RunResult(
            exit_code=code,
            judgement=judgement,
            journal=self.recorder.journal(),
            folder=self.folder,
        )

    def _record_judgement(self, judgement: Judgement | None) -> None:
        for drill in judgement.drills if judgement else ():
            for finding in drill.findings:
                self.recorder.record(
                    FindingMade(
                        drill=drill.drill,
                        check=finding.check,
                        severity=str(finding.severity),
                        message=finding.message,
                        node=finding.node,
                        group=finding.group,
                        at=finding.t,
                        cause=finding.cause,
                    )
                )
            self.recorder.record(VerdictGiven(drill=drill.drill, verdict=str(drill.verdict)))

    def export(self, judgement: Judgement) -> None:
        """Export the run's metrics if the run is saved to disk. A failure only causes a warning."""
        if self.folder is not None:
            self.exports.deliver(judgement, self.recorder.journal(), self.folder)

    # --- the cluster ---------------------------------------------------------------------------

    def control(self) -> Control:
        """Return the `Control` object through which tasks observe and change the cluster.

        The first call connects to the hosts. Raises `UsageError` if the inventory has no nodes.
        """
        with self._cluster_lock:
            return self._control

    @property
    def nodes_as_started(self) -> tuple[Node, ...]:
        """The cluster's nodes, with the settings that their running processes use.

        These can differ from the inventory. Until the hosts have been queried, the inventory's
        settings are returned.
        """
        asked = "_control" in self.__dict__
        return self._control.cluster.settings.nodes if asked else self.fleet.nodes

    @cached_property
    def messaging(self) -> SessionMessaging:
        """The messaging workloads of the cluster."""
        from .messaging import SessionMessaging  # noqa: PLC0415 - only for a cluster

        return SessionMessaging(self.fleet, self.connections, self.options)

    @cached_property
    def _control(self) -> Control:
        from raftfleet.cluster import Control  # noqa: PLC0415
        from raftfleet.cluster.coordinator_members import stop_store_members  # noqa: PLC0415 - only for a cluster
        from raftfleet.cluster.coordinator_watch import watching_dcs  # noqa: PLC0415
        from raftfleet.cluster.other_clusters import OtherClusters  # noqa: PLC0415

        related, dcs = self.related, self.related.store
        cluster = self._cluster_of(self.fleet, self.recorder)
        uses_dcs = self.fleet.system.votes(self.fleet.nodes[0]).elsewhere
        control = Control(
            cluster,
            self.signals.stop,
            limit=self.limited_nodes(),
            neighbour=related.neighbour,
            stop_dcs_members=lambda control, count, seconds: stop_store_members(
                control, dcs, count, seconds
            ),
            watch_dcs=(lambda control: watching_dcs(control, dcs)) if uses_dcs else None,
        )
        control.writes.endpoints = lambda: endpoints_of(self.fleet, self.connections)
        control.writes.messaging.selection = lambda: self.messaging.selection(self.nodes_as_started)
        control.other_clusters = OtherClusters(
            control, related.selected_name, related.topology, related.control_named
        )
        return control

    def _cluster_of(self, fleet: Fleet, recorder: Recorder, period: float = 0.0) -> Cluster:
        """Connect to the nodes' hosts, and return a `Cluster` that records to ``recorder``.

        ``period`` overrides the default polling interval, in seconds.
        """
        from raftfleet.cluster import Cluster, Holder  # noqa: PLC0415 - only for a cluster
        from raftfleet.cluster.watch.observer import PERIOD  # noqa: PLC0415

        from .default_system import check_default_system  # noqa: PLC0415

        if not fleet.nodes:
            raise fleet.no_cluster()
        hosts = [replace(fleet.hosts[node.name], variables=node.variables) for node in fleet.nodes]
        transports = self.connections.connect_all(hosts, self.silent_host_timeout(hosts))
        check_default_system(fleet, transports)
        return Cluster(
            fleet.group,
            fleet.system,
            fleet.nodes,
            transports,
            recorder,
            self.clock,
            holder=Holder.ourselves(f"run {self.run_name}", self.clock.wall()),
            period=period or PERIOD,
        )

    def _related_cluster(self, fleet: Fleet) -> Control:
        """Connect to a second cluster of the inventory, such as a DCS, and return its `Control`.

        That cluster's events are not part of this run's journal or verdict.
        """
        from raftfleet.cluster import Control  # noqa: PLC0415 - only for a cluster

        cluster = self._cluster_of(fleet, Recorder(None, self.clock), period=_STORE_PERIOD)
        return Control(
            cluster,
            self.signals.stop,
            limit=self.limited_nodes(),
            neighbour=lambda: self._control if self.fleet.hosts else None,
        )

    def _find_setups(self, fleet: Fleet, variables: Variables) -> Variables:
        """Discover the nodes' configuration on their hosts. Inventory variables take precedence."""
        from raftfleet.cluster import find_setup  # noqa: PLC0415 - only for a cluster

        hosts = [replace(fleet.hosts[name], variables=values) for name, values in variables.items()]
        transports = self.connections.connect_all(hosts, self.silent_host_timeout(hosts))

        def ask(name: str) -> dict[str, Any]:
            try:
                return find_setup(
                    fleet.system, fleet.group, name, variables[name], transports[name]
                )
            except UnreachableError:  # reported later, when the node is needed
                return variables[name]

        with ThreadPoolExecutor(len(variables), "setup") as pool:
            return dict(zip(variables, pool.map(ask, variables), strict=True))

    def silent_host_timeout(self, hosts: Sequence[Host]) -> float | None:
        """Return how many seconds to wait for slow hosts after the first host has connected.

        Only read-only commands give up on slow hosts and get a finite timeout. For other commands
        the result is None (wait, and retry failed connections later), or infinity (wait, but do not
        retry) if `RunOptions.retry` is off.
        """
        if not self.options.read_only:
            return None if self.options.retry else math.inf
        variables = [add_defaults(host.variables, self.options.connection) for host in hosts]
        names = ("ansible_timeout", "ansible_ssh_timeout")
        timeouts = [values.get(name) for values in variables for name in names]
        return max([SILENT_HOST_TIMEOUT, *(float(str(seconds)) for seconds in timeouts if seconds)])

    def limited_nodes(self) -> tuple[str, ...] | None:
        """Return the names of the nodes that `--limit` selects, or None if there is no limit."""
        if self.options.limit is None:
            return None
        chosen = {host.name for host in self.inventory.select("all", self.options.limit)}
        return tuple(node.name for node in self.fleet.nodes if node.name in chosen)

    # --- reading playbooks ---------------------------------------------------------------------

    def load(self, path: Path) -> Playbook:
        """Load and validate a playbook."""
        options = self.options
        return read_playbook(
            path, self.control, self._extensions, options.ansible, options.connection
        )

    def load_all(self, paths: Sequence[Path]) -> list[Playbook]:
        """Load and validate playbooks. The errors of all playbooks are raised together."""
        options = self.options
        playbooks = read_playbooks(
            paths, self.control, self._extensions, options.ansible, options.connection
        )
        self.check_variables(options.extra_vars, playbooks)
        return playbooks

    def load_stubbed(
        self,
        path: Path,
        control: Callable[[], Control],
        extensions: Mapping[str, PlayExtension],
        stub: Callable[[Mapping[str, Module]], Mapping[str, Module]],
    ) -> Playbook:
        """Load a playbook for a dry run, with ``stub`` replacing the modules that act on hosts."""
        options = self.options
        return read_stubbed_playbook(
            path, control, extensions, options.ansible, options.connection, stub
        )

    def dry_run_options(self, extra_vars: Mapping[str, Any], raft: Callable[[], object]) -> Options:
        """Return the playbook engine's options for a dry run.

        ``raft`` is a function that supplies the cluster state which templates see as `raft`.
        """
        options = self.options
        return Options(
            extra_vars={**options.extra_vars, **extra_vars},
            limit=options.limit,
            merge=options.ansible.merge,
            providers={"raft": raft},
            check_scope=self._cluster_settings(extra_vars).check_task,
            inventory_file=options.inventories[0],
        )

    def check_variables(self, given: Mapping[str, Any], playbooks: Sequence[Playbook]) -> None:
        """Reject or warn about misspelt and misplaced variables, if the playbooks act on the cluster."""
        if not any(map(_acts_on_cluster, playbooks)):
            return
        from raftfleet.drills import misspelt_variables  # noqa: PLC0415 - only for clusters

        folders = [*self.options.ansible.role_paths, *project_settings(Path()).modules]
        hosts = self.fleet.hosts or self.inventory.hosts
        inventory = [host.variables for host in hosts.values()]
        settings = self._cluster_settings(given)
        for playbook in playbooks:
            settings.check_playbook(playbook)
        for warning in misspelt_variables.check_settings(given, inventory, playbooks, folders):
            warn(warning)
        drills = list(filter(_is_drill, playbooks))
        if not (drills and self.fleet.hosts):
            return
        self.probes.check()
        endpoints_of(self.fleet, self.connections)  # rejects invalid settings early
        self.messaging.selection()
        warnings = misspelt_variables.refuse_misspelt(
            given,
            drills,
            system=self.fleet.system.name,
            folders=folders,
            others=[str(host.variables) for host in self.inventory.hosts.values()],
        )
        for warning in warnings:
            warn(warning)

    def _cluster_settings(self, given: Mapping[str, Any]) -> ClusterSettings:
        from raftfleet.drills.misplaced_settings import ClusterSettings  # noqa: PLC0415 - only for clusters

        hosts = [*self.inventory.hosts.values(), self.inventory.implicit("localhost")]
        variables = (host.variables for host in hosts)
        return ClusterSettings({**self.options.extra_vars, **given}, variables)

    @cached_property
    def _extensions(self) -> dict[str, DrillExtension]:
        drill = DrillExtension(self.control, *self.limits, self._fail_early, self.probes.monitor)
        return {"drill": drill}

    def _fail_early(self, view: RaftView) -> None:
        """Do a dry run of the drill that is about to start, to find problems before any fault.

        If a safety check (such as the quorum check) would refuse one of the drill's faults, its
        error is raised now. If the hosts support none of the faults, the drill is marked as
        inconclusive.
        """
        from raftfleet.cluster.watchdogs import HostResetError  # noqa: PLC0415 - only for drills
        from raftfleet.plan.dry_run import dry_run  # noqa: PLC0415 - as above
        from raftfleet.plan.dry_run_cluster import is_predictable  # noqa: PLC0415 - only for drills

        if self._playing is None:
            return
        step, playbook = self._playing
        # The tasks of `import_tasks` are already included in `modules`.
        predictable = is_predictable(playbook.modules - {"import_tasks"})
        if not (predictable or (self.watchdogs and _is_shipped(playbook))):
            return
        # Check again, because an earlier playbook of this run may have installed the missing tools.
        unsupported = (
            self.unsupported_faults([playbook]) if self._unsupported and predictable else {}
        )
        (plan,) = dry_run(
            self, [step], view, unsupported, self.recorder.cluster_state, supervised=True
        )
        if plan.refused and (predictable or isinstance(plan.refused, HostResetError)):
            raise plan.refused
        if predictable and plan.skipped and not any(action.harm for action in plan.actions):
            for reason in plan.inconclusive_reasons:
                self.control().declare_inconclusive(reason)

    @cached_property
    def limits(self) -> tuple[Mapping[str, TimeLimit], Mapping[str, TimeLimit]]:
        """The limits such as `max_failover`, as a pair of mappings by name.

        The first mapping comes from the command line. The second holds the defaults from
        raftfleet.toml.
        """
        extra_vars, project = self.options.extra_vars, project_settings(Path())
        stated = {
            n: named_limit(n, extra_vars[n], f"-e {n}={extra_vars[n]}")
            for n in LIMITS.values()
            if n in extra_vars
        }
        cluster = self.fleet.cluster.name if self.fleet.cluster else self.fleet.group
        return {**stated, **self.options.limits}, project.limits_of(cluster)


def _is_shipped(playbook: Playbook) -> bool:
    return playbook.directory == shipped("playbooks")


def _is_drill(playbook: Playbook) -> bool:
    return any(play.extensions for play in playbook.plays)


def _begins_with_drill(playbooks: Sequence[Playbook]) -> bool:
    return any(play.extensions for playbook in playbooks[:1] for play in playbook.plays[:1])


def _acts_on_cluster(playbook: Playbook) -> bool:
    """Return whether a playbook is a drill or uses a `raft_*` module.

    Targeting the inventory group `raft` is not enough, because ordinary playbooks can do that too.
    """
    return _is_drill(playbook) or any(name.startswith("raft_") for name in playbook.modules)
