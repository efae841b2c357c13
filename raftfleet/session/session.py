"""`Session`, which assembles the inventory, connections, journal, cluster and playbooks of a run.

This is the only place that wires these components together.
"""

import os
import sys
from collections.abc import Callable, Iterable, Mapping, Sequence
from contextlib import ExitStack, suppress
from dataclasses import replace
from functools import cache, cached_property
from pathlib import Path
from typing import Any, Self
lazy from importlib.metadata import version
lazy from types import TracebackType

from raftfleet import __version__
from raftfleet.drills.preflight.disk_space import check_free_space
from raftfleet.drills.time_limits import LIMITS, TimeLimit, named_limit
from raftfleet.errors import (
    ExitCode,
    InterruptedRun,
    JournalError,
    RaftfleetError,
    TaskError,
    UsageError,
)
from raftfleet.journal import Journal, Recorder, make_run_folder, set_latest
from raftfleet.journal.error_events import all_errors, as_event, thread_failure
from raftfleet.journal.events import (
    DrillsRequested,
    DrillStarted,
    HostConnected,
    HostLost,
    RunAborted,
    RunEnded,
    RunStarted,
)
from raftfleet.journal.old_formats import FORMAT
from raftfleet.journal.run_folder import recorded_position
from raftfleet.judge.results.exports import Exports, write_junit
from raftfleet.judge.results.outcome import RunResult, finish, write_results
from raftfleet.playbook.templating.other_functions import close_ansible_fallback
from raftfleet.project.fleet import Fleet
from raftfleet.project.options import PROJECT, RunOptions
from raftfleet.project.playbook_kinds import (
    acts_on_cluster,
    begins_with_drill,
    drill_ids,
    is_drill,
    is_shipped,
)
from raftfleet.project.raftfleet_toml import project_settings
from raftfleet.project.shipped_drills import Step, steps_of
from raftfleet.shipped import shipped
from raftfleet.util.background import supervised
from raftfleet.util.clock import SystemClock, take_startup_time
from raftfleet.util.debug_log import internal_error_text, run_log
from raftfleet.util.messages import say
from raftfleet.util.redaction import without_secrets
lazy from raftfleet.cluster import Control, TaskControl
lazy from raftfleet.cluster.inspection.watchdogs import Watchdog
lazy from raftfleet.drills.misspelt_variables import MisnamedLimits
lazy from raftfleet.drills.preflight.build import require_build, steps_for_build
lazy from raftfleet.inventory import Host
lazy from raftfleet.judge.verdict import Judgement, judge
lazy from raftfleet.judge.verdict.certain import certain_violations, is_unproven
lazy from raftfleet.playbook import (
    FactCache,
    Options,
    Playbook,
    PlayExtension,
    index_of_start_playbook,
)
lazy from raftfleet.playbook.module import Module
lazy from raftfleet.playbook.syntax.problems import raise_together
lazy from raftfleet.project.accepted_failures import record_accepted_failures
lazy from raftfleet.systems import Node

from .cluster_access import ClusterAccess
from .connections import Connections
from .ctrl_c import SignalHandler
from .event_log import log_event
from .playbook_runner import PlaybookRunner
from .preflight import Preflight
from .related import RelatedClusters
from .variable_checks import check_variables, cluster_settings, misnamed_limits, refuse_overridden
lazy from .consent import RunConsent
lazy from .disruptions import declared_disruptions, is_disruptive, predicted_disruptions
lazy from .feature_run import FeatureRuns, RunContext
lazy from .history_marker import HistoryRun
lazy from .playbooks import read_playbook, read_playbooks, read_stubbed_playbook

__all__ = ["Session"]


@cache
def _library_versions() -> dict[str, str]:
    return {name: version(name) for name in ("fabric", "paramiko", "jinja2", "msgspec", "pyyaml")}


class Session:
    """A context manager for one run. It opens the journal on entry and closes all connections on exit.

    Call `drill` or `run` only once, because each run has its own journal and run directory.
    """

    def __init__(self, options: RunOptions) -> None:
        self.options = options
        self.clock = SystemClock()
        self.exports = Exports(options.exports, PROJECT)
        self._access = ClusterAccess(self)
        self.fleet: Fleet = Fleet(options, self._access.find_setups)
        if selection := self.fleet.selection_variables:
            given = {**selection, **options.extra_vars}
            self.options = options = replace(options, extra_vars=given)
        self.inventory = self.fleet.inventory
        self.related: RelatedClusters = RelatedClusters(self.fleet, self._access.connect_related)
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
            fail_fast=options.read_only and not options.retry,
        )
        self.signals = SignalHandler(self.recorder, immediately=options.read_only)
        self._runner = PlaybookRunner(self, self._report)
        self._playbook_folders: set[Path] = set()
        self.shows_timed_events = False
        """Whether a `DrillConsole` shows the run. Its verdict reports an interruption or a refusal."""
        self.has_unprinted_error = False
        self._owes_results = self._has_failed_thread = False
        self._loaded_drills: tuple[str, ...] = ()
        self._cleanup = ExitStack()

    @property
    def run_name(self) -> str:
        """The name of the run's directory, or `RunOptions.name` if the run is not saved."""
        return self.folder.name if self.folder else self.options.name

    def __enter__(self) -> Self:
        with ExitStack() as cleanup:
            cleanup.enter_context(run_log(self.folder))
            cleanup.enter_context(supervised(self._on_thread_failure))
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
                format=FORMAT,
                position=recorded_position(self.folder) if self.folder else 0.0,
                startup=take_startup_time(),
                argv=without_secrets(sys.argv),
                versions={"raftfleet": __version__} | (_library_versions() if self.folder else {}),
                seed=int.from_bytes(os.urandom(4), "big"),
                inventory={
                    name: str(host.variables.get("ansible_host", name))
                    for name, host in self.inventory.hosts.items()
                },
            )
        )
        self.signals.arm()
        self.exports.watch(self.recorder, self.clock)

    def _on_thread_failure(self, name: str, error: BaseException) -> None:
        """End the run, because a measurement or a safety mechanism has stopped working."""
        if not self._has_failed_thread:
            self._has_failed_thread, failure = True, thread_failure(name, error)
            with suppress(RaftfleetError):  # the journal can be closed already
                self.recorder.record(failure)
            self.signals.halt()
            if not isinstance(error, JournalError):  # the run reports a full disk by itself
                say(internal_error_text(failure.message))

    def _close(self, error: BaseException | None) -> None:
        if isinstance(error, RaftfleetError):
            # The discovery of the nodes can fail before `run` has recorded the request.
            if self.folder and self.contacted_hosts and not self.options.play.check:
                self._record_request(self._loaded_drills)
            for problem in all_errors(error):
                self.recorder.record(as_event(problem))
            self.recorder.record(RunEnded(exit_code=error.exit_code, reason=error.message))
        elif error is not None and self._owes_results:
            code = ExitCode.DEFECT if isinstance(error, Exception) else ExitCode.INTERRUPTED
            self.recorder.record(RunAborted(exit_code=code))
        with suppress(Exception):  # a full disk, for example, must not hide the first error
            self._deliver_unfulfilled()
        self.signals.disarm()
        self._access.close()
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

    @property
    def contacted_hosts(self) -> bool:
        """Whether the run has tried to connect to a host."""
        journal = self.recorder.journal()
        return bool(journal.of(HostLost) or journal.of(HostConnected))

    def _deliver_unfulfilled(self) -> None:
        """Write the results of a request that an error ended, so that no earlier pass stands for it."""
        if self._owes_results and self.folder is not None:
            judgement = judge(journal := self.recorder.journal())
            write_results(judgement, journal, self.folder, self.options.runs)
            set_latest(self.folder)
            self.export(judgement, journal)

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
        if self.fleet.hosts and any(step.build for step in steps):
            steps = steps_for_build(self.fleet, steps)
        playbooks = self.load_all([step.path for step in steps])
        raise_together([error for playbook in playbooks for error in playbook.blocking_errors])
        prepared = list(zip(steps, playbooks, strict=True))
        if self.options.refuses_unused:
            refuse_overridden(self.options.extra_vars, prepared)
        self.fleet.check_playbooks(playbooks)
        nodes = self.fleet.nodes if any(map(acts_on_cluster, playbooks)) else ()
        if any(map(is_shipped, playbooks)) and not self.fleet.hosts:  # or it would pass vacuously
            raise self.fleet.no_cluster()
        if nodes and (signal := self.options.extra_vars.get("stop_signal")) in ("INT", "TERM"):
            self.preflight.require_stop_signal(signal)
        installs = installs or any(
            step.path == shipped("playbooks", "upgrade.yml") for step in steps
        )
        for node in nodes if nodes and installs and not self.fleet.externally_managed else ():
            if deploy := self.fleet.system.deploy:
                deploy.artifacts(node)
        return prepared

    def run(
        self, prepared: Sequence[tuple[Step, Playbook]], *, remember: bool = False
    ) -> RunResult:
        """Run playbooks in order until one fails, and return the exit code and drill verdicts.

        ``prepared`` is the list of loaded playbooks that `Session.prepare` returns. If ``remember``
        is true, each playbook sees the facts and the `add_host` hosts of the earlier playbooks.
        """
        if self._runner.codes:
            raise UsageError(
                "this Session object has already run its playbooks, and cannot run again",
                hint="create a new Session for each run",
            )
        playbooks = [playbook for _, playbook in prepared]
        start = index_of_start_playbook(playbooks, self.options.play.start_at_task)
        if not self.options.play.check:
            self._record_request(drill_ids(playbooks[start:]))
        keeps_drills = self.folder is not None and any(map(is_drill, playbooks))
        if keeps_drills:
            check_free_space(self.options.runs)
        self.preflight.require_privileges(playbooks)
        if self.folder is not None and keeps_drills:
            set_latest(self.folder)
        self.preflight.check_faults(playbooks)
        if any(map(acts_on_cluster, playbooks)) and not self.options.play.check:
            if self.options.limit is None:
                self.preflight.require_one_cluster(playbooks)
            if prepared[start][0].build and self.fleet.externally_managed:
                require_build(self.fleet, self.control())  # before a needless question
            self.obtain_consent(prepared[start:])
        self._runner.run(prepared, start, FactCache() if remember else None)
        return self.conclude()

    def obtain_consent(self, prepared: Sequence[tuple[Step, Playbook]]) -> None:
        """Raise `ConsentError` unless the playbooks are allowed to cause their predicted disruptions.

        Each task checks again before it acts, because a dry run cannot predict every playbook.
        """
        steps, playbooks = zip(*prepared, strict=True)
        if not (self.fleet.hosts and any(map(is_disruptive, playbooks))):
            return
        if self.consent.is_unrestricted and not self.watchdogs:
            return
        declared, view = [*declared_disruptions(playbooks)], None
        self.consent.check_prohibition(declared)
        if self.watchdogs or not begins_with_drill(playbooks):  # a drill needs a healthy cluster
            self.control().cluster.describe()
            self.control().look_at_reachable()
            view = self.control().view
        predicted = predicted_disruptions(self, steps, view, self.preflight.unsupported)
        self.consent.obtain([*declared, *predicted])

    def _record_request(self, drills: tuple[str, ...]) -> None:
        """Record the ids of the drills without which the run cannot pass."""
        self._loaded_drills = ()
        if drills:
            cluster = self.fleet.cluster.name if self.fleet.cluster else ""
            self.recorder.record(
                DrillsRequested(
                    drills=drills, cluster=cluster, timed_events=self.shows_timed_events
                )
            )
            self._owes_results = True

    def verdict_explains(self, error: RaftfleetError) -> bool:
        """Return whether an error refused the first drill, and is left to the verdict's screen."""
        if not (self.shows_timed_events and isinstance(error, TaskError)):
            return False
        journal = self.recorder.journal()
        return bool(journal.of(DrillsRequested)) and not journal.of(DrillStarted)

    def _report(self, error: RaftfleetError) -> ExitCode:
        if isinstance(error, InterruptedRun):
            if not (self.shows_timed_events or self._has_failed_thread):
                say(f"interrupted: {error.message}")
        else:
            self.has_unprinted_error = self.verdict_explains(error)
            if not self.has_unprinted_error:
                say(f"error: {error}")
            self.recorder.record(as_event(error))
        return error.exit_code

    def conclude(self, *codes: ExitCode) -> RunResult:
        """Judge the run, and write its reports and metrics. ``codes`` count towards its exit code."""
        self._runner.codes += codes
        self._owes_results = False
        self._record_accepted_failures()
        interrupted = [ExitCode.INTERRUPTED] if self.signals.interrupted else []
        defect = [ExitCode.DEFECT] if self._has_failed_thread else []
        all_codes = [*self._runner.codes, *interrupted, *defect]
        result = finish(self.recorder, all_codes, self.folder, self.options.runs)
        if result.judgement is not None:
            self.export(result.judgement, result.journal)
        return result

    def _record_accepted_failures(self) -> None:
        if (
            self.folder
            and self.fleet.hosts
            and (drills := self.recorder.journal().of(DrillStarted))
        ):
            # A failed drill ends the run, so only the last playbook can have failed.
            last = self._runner.playing
            names = {last[0].path.stem: drills[-1].drill} if last else {}
            record_accepted_failures(self.fleet, self.recorder, names)

    def export(self, judgement: Judgement, journal: Journal | None = None) -> None:
        """Export the run's metrics if the run is saved to disk. A failure only causes a warning."""
        if self.folder is not None:
            self.exports.deliver(
                judgement, journal or self.recorder.journal(), self.folder, just_ended=True
            )

    # --- the cluster ---------------------------------------------------------------------------

    def control(self) -> Control:
        """Return the `Control` object through which tasks observe and change the cluster.

        The first call connects to the hosts. Raises `UsageError` if the inventory has no nodes.
        """
        return self._access.control()

    @property
    def nodes_as_started(self) -> tuple[Node, ...]:
        """The cluster's nodes, with the settings of their processes once those have been read."""
        return self._access.nodes_as_started

    @cached_property
    def consent(self) -> RunConsent:
        """The rule that decides which disruptions this run is allowed to cause."""
        return RunConsent(self.fleet, self.related, self.options, self.signals.stop.is_set)

    @cached_property
    def preflight(self) -> Preflight:
        """The checks of the hosts and the cluster that precede the playbooks."""
        return Preflight(self.fleet, self.control, lambda: self.features, self.connections)

    @property
    def watchdogs(self) -> Mapping[str, Watchdog]:
        """The watchdog devices that the preflight checks have found, by node."""
        return self.preflight.watchdogs

    def silent_host_timeout(self, hosts: Sequence[Host]) -> float | None:
        """Return how many seconds to wait for slow hosts after the first host has connected."""
        return self._access.silent_host_timeout(hosts)

    def limited_nodes(self) -> tuple[str, ...] | None:
        """Return the names of the nodes that `--limit` selects, or None if there is no limit."""
        return self._access.limited_nodes()

    @cached_property
    def features(self) -> FeatureRuns:
        """The optional features of drills, such as client endpoints and messaging."""
        context = RunContext(
            self.fleet,
            self.related,
            self.connections,
            self.options,
            self.signals,
            self.recorder,
            self.clock,
            # These import all checks on their first call, which an audit never makes.
            lambda journal, lines: certain_violations(journal, lines),  # noqa: PLW0108
            lambda journal, check: is_unproven(journal, check),  # noqa: PLW0108
            self.limits,
        )
        features = FeatureRuns(context)
        features.append(HistoryRun(context))
        return features

    # --- reading playbooks ---------------------------------------------------------------------

    def load(self, path: Path) -> Playbook:
        """Load and validate a playbook."""
        options = self.options
        return read_playbook(
            path, self.control, self._runner.extensions, options.ansible, options.connection
        )

    def load_all(self, paths: Sequence[Path]) -> list[Playbook]:
        """Load and validate playbooks. The errors of all playbooks are raised together."""
        options = self.options
        playbooks = read_playbooks(
            paths, self.control, self._runner.extensions, options.ansible, options.connection
        )
        self.check_variables(options.extra_vars, playbooks)
        return playbooks

    def load_stubbed(
        self,
        path: Path,
        control: Callable[[], TaskControl],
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
            tags=options.play.tags,
            skip_tags=options.play.skip_tags,
            start_at_task=options.play.start_at_task,
            retries=False,
            merge=options.ansible.merge,
            providers={"raft": raft},
            check_scope=cluster_settings(self.fleet, options, extra_vars).check_task,
            inventory_file=options.inventories[0],
        )

    def check_variables(self, given: Mapping[str, Any], playbooks: Sequence[Playbook]) -> None:
        """Reject or warn about misspelt and misplaced variables, if the playbooks act on the cluster."""
        self._playbook_folders.update(playbook.directory for playbook in playbooks)
        self._loaded_drills = drill_ids(playbooks)
        check_variables(self.fleet, self.options, lambda: self.features, given, playbooks)

    def misnamed_limits(self, names: Iterable[str]) -> tuple[str, ...]:
        """Warn about the variable names that only resemble a limit, and return the warnings."""
        return self._misnamed_limits(names)

    @cached_property
    def _misnamed_limits(self) -> MisnamedLimits:
        return misnamed_limits(self.options, self._playbook_folders)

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
        return {**stated, **self.options.limits}, project.limits_of(self.fleet.cluster_names)
