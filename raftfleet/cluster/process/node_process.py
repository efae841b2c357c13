"""Finds, starts and stops one node's process, wipes its data, and records each step."""

import signal as signals
import threading
import time
from collections.abc import Callable, Mapping
from contextlib import suppress
from pathlib import PurePosixPath
from typing import Any

from msgspec.structs import replace

from raftfleet.cluster.hosts.host_clocks import HostClocks, meet
from raftfleet.cluster.hosts.host_shell import HostShell, Reply, host_script, plain
from raftfleet.cluster.hosts.undo_log import UndoLog
from raftfleet.cluster.inspection.hidden_processes import HiddenProcessError
from raftfleet.cluster.inspection.supervision import Supervision, read_supervision
from raftfleet.cluster.supervisors import SUPERVISORS, supervisor_of, unit_of
from raftfleet.cluster.supervisors.external import ExternalSupervisor
from raftfleet.domain.cluster.cluster_state import ProcessState
from raftfleet.domain.values import ExpectedExit, Incarnation, Interval
from raftfleet.errors import NodeError, RaftfleetError, UnreachableError
from raftfleet.journal import Recorder
from raftfleet.journal import events as ev
from raftfleet.journal.fold import same_process
from raftfleet.systems.log_values import mask_values
from raftfleet.systems.protocol import JOINS, MARKER, System, needed
from raftfleet.util.reasons import Cause, Reason

from . import stop as stopping
from .dependent_units import DependentUnits
from .own_starts import has_started_between, remember_start
from .processes import ExitRecord, Process, latest_process, process_in, program_of
from .start_script import start_file
lazy from .exit_wait import ExitWait
lazy from .own_data import wipe_own_data
lazy from .stop import Stopped

__all__ = ["CONSOLE", "NodeProcess"]

CONSOLE = "logs/console.log"
"""The file with a node's stdout and stderr, relative to its home directory."""

_LAUNCH = 15.0
_PREPARATION_SLICE = 500
"""The hundredths of a second after which the wait for `ExecStartPre=` returns to check its progress."""
_WIPE = 120.0
_TIMEOUT = 10.0
_LAST_LINES = 15
_CONTEXT_LINES = 1000
"""The lines that are read, so that a statement that ends in the last lines is recognised and masked."""
_RECENT = 120
"""How many seconds of a node's most recent output are fetched to quote in an error message."""
_LONGEST_LINE = 300
_SENT_BY_SYSTEMD = frozenset({-signals.SIGKILL, -signals.SIGABRT})
"""The exit statuses of a process that systemd killed after a stop or watchdog timeout."""


class NodeProcess:
    """Finds, starts and stops one node's process.

    Operations run one at a time, except that a kill can interrupt a graceful stop. ``deployed``
    maps the installed binaries to their digests, so that a start can verify which binary runs.
    """

    def __init__(
        self, shell: HostShell, system: System, recorder: Recorder, clocks: HostClocks
    ) -> None:
        supervisor = supervisor_of(system, shell.node, shell.cluster, shell.root)
        self.shell = replace(shell, supervisor=supervisor)
        self.supervisor = supervisor
        self.deployed: dict[str, str] = {}
        self.dependents = DependentUnits(self.shell, recorder)
        self._supervision: Supervision | None = None
        self._system = system
        self._recorder = recorder
        self._clocks = clocks
        self._lock = threading.RLock()
        self._recorded_exits: set[tuple[int, int]] = set()
        self._stopping: Incarnation | None = None
        self._is_exiting = False
        self._lost = ""
        self._kept_down_since: float | None = None
        self.hidden = False
        """Whether the login user could not see the process at the latest check."""
        self.unassisted = False
        """Whether the node is left to return by itself. `Unassisted` then records its process."""

    @property
    def name(self) -> str:
        """The node's name."""
        return self.shell.node.name

    @property
    def console(self) -> PurePosixPath:
        """The path of the file on the host that receives the node's stdout and stderr."""
        return self.shell.node.home / CONSOLE

    @property
    def supervision(self) -> Supervision:
        """How systemd or the kubelet would react if the node stopped or hung. Cached on first use."""
        return self._supervision or self.read_supervision()

    def read_supervision(self) -> Supervision:
        """Read from the host how systemd or the kubelet would react if the node stopped or hung.

        If a systemd watchdog or a liveness probe would kill a hung node, the journal records that.
        """
        current = self._supervision = read_supervision(self.shell, self._system)
        if current.killer:
            self._recorder.record(
                ev.NodeSupervised(
                    node=self.name, by=current.killer, kills_after=current.kills_after
                )
            )
        return current

    # --- process state ---------------------------------------------------------------------

    def found(self) -> bool:
        """Return whether the node's process is running, and record its state in the journal.

        The state is recorded even if it is unchanged, as evidence that the node was not restarted.
        A ``hidden`` process counts as running, but its state in the journal stays unknown.
        """
        with self._lock:
            try:
                process = self._look()
            except HiddenProcessError:
                return True
            if process is None or not process.alive:
                self._reconcile(process)
                return False
            self._explain_end(process)
            self._record_running(process)
            return True

    def _record_running(self, process: Process) -> None:
        """Record a running process, with its start if something else has ended this run's stop."""
        known = self._recorder.cluster_state.node(self.name)
        restored = interference = None
        if known.stopped_by_us and not same_process(known.incarnation, process.incarnation):
            with suppress(RaftfleetError):
                restored = UndoLog(self.shell).restart(process.began)
                interference = self._interference(process) if restored is None else None
            self._kept_down_since = None
        self._recorder.record(
            ev.NodeFound(node=self.name, incarnation=process.incarnation, restored=restored)
        )
        if interference:
            self._recorder.record(interference)

    def _interference(self, process: Process) -> ev.FaultInterfered | None:
        """Return an event if a new process was started while this run kept the node down."""
        if self._kept_down_since is None or self.unassisted:
            return None
        at = self._clocks.to_controller_time(self.shell, process.began)
        since, machine = self._kept_down_since, self.shell.node.identity.machine
        if at.hi < since or has_started_between(machine, since, at.hi):  # a reboot resets the clock
            return None
        reason = f"the node was started (pid {process.incarnation.pid}), as configuration management does"
        return ev.FaultInterfered(node=self.name, at=at, reason=reason)

    def reconcile(self, *, blocking: bool = False) -> bool:
        """Return whether the node's process is running, and record any change in the journal.

        This is called when a node stops responding, to detect a crash. It returns True without
        checking while the node is ``unassisted``. It also does so while another thread starts, stops or
        checks the node, unless ``blocking`` is true.
        """
        if self.unassisted or not self._lock.acquire(blocking=blocking):
            return True
        try:
            process = self._look(wait=0.2)
        except HiddenProcessError:
            return True
        else:
            self._reconcile(process)
            return process is not None and process.alive
        finally:
            self._lock.release()

    def _look(self, *, wait: float = 0.0) -> Process | None:
        try:
            process = latest_process(self.shell, wait=wait)
        except UnreachableError as error:
            self.lost(error)
            raise
        except HiddenProcessError:
            self._lost, self.hidden = "", True
            raise
        self._lost, self.hidden = "", False
        return process

    def lost(self, error: UnreachableError) -> None:
        """Record that the node's host is unreachable, unless the same error was just recorded."""
        if self._lost != error.message:
            self._lost = error.message
            self._recorder.record(
                ev.HostLost(host=self.shell.host, reason=error.message, causes=error.causes)
            )

    def _explain_end(self, process: Process | None) -> None:
        """If the last known process has ended unexpectedly, check whether systemd killed it."""
        known = self._recorder.cluster_state.node(self.name)
        if known.incarnation is None or known.process is ProcessState.DOWN:
            return
        if not (process and process.alive and same_process(known.incarnation, process.incarnation)):
            # A stop timeout proves nothing here: it also follows a crash that leaves children behind.
            self._record_supervisor_kill(known.incarnation, "watchdog", "start-timeout")
            # Units with BindsTo= stop whatever ended the node, such as a crash on a failing disk.
            self.dependents.expect(self._supervision.dependents if self._supervision else ())

    def _record_supervisor_kill(self, incarnation: Incarnation, *reasons: str) -> None:
        if not unit_of(self.supervisor):
            return
        with suppress(UnreachableError):
            reply = self.shell.ask("killed_by.sh", timeout=_TIMEOUT, start=incarnation.start_time)
            if reason := next((r for r in reasons if r in reply.all("result")), ""):
                self._recorder.record(
                    ev.SupervisorKilled(node=self.name, incarnation=incarnation, reason=reason)
                )

    def _reconcile(self, process: Process | None) -> None:
        self._explain_end(process)
        known = self._recorder.cluster_state.node(self.name)
        if process is not None and process.alive:
            same = same_process(known.incarnation, process.incarnation)
            if not same or known.process not in {ProcessState.ALIVE, ProcessState.STOPPING}:
                self._record_running(process)
        elif known.process is not ProcessState.DOWN:
            ended = (
                process.ended
                if process and same_process(known.incarnation, process.incarnation)
                else None
            )
            if process and ended and _process(process.incarnation) not in self._recorded_exits:
                self._write_exit(process.incarnation, ended)
            else:
                self._recorder.record(ev.NodeFound(node=self.name, incarnation=None))

    def _write_exit(self, incarnation: Incarnation, ended: ExitRecord) -> None:
        """Record in the journal that the node exited although raftfleet did not stop it."""
        self._recorded_exits.add(_process(incarnation))
        self._recorder.record(
            ev.NodeExited(
                node=self.name,
                incarnation=incarnation,
                at=self._clocks.of_exit(self.shell, ended),
                status=ended.status,
                host_time=ended.at,
            )
        )

    def ended_by_reboot(self, signal: str, signalled: Interval, at: Interval) -> None:
        """Record that a reboot sent ``signal`` to the node, and ended it at the time ``at``."""
        with self._lock:
            known = self._recorder.cluster_state.node(self.name)
            if known.incarnation is None or known.process is ProcessState.DOWN:
                return
            process: dict[str, Any] = {
                "node": self.name,
                "incarnation": known.incarnation,
                "signal": signal,
            }
            self._recorder.record(ev.NodeSignalled(at=signalled, **process))
            self._recorder.record(
                ev.NodeExited(at=at, status=None, latency=at.minus(signalled), **process)
            )

    # --- start -----------------------------------------------------------------------------

    def start(self, *, begins: bool = False, advances: Callable[[], bool] | None = None) -> bool:
        """Start the node's process without waiting for it to serve. Return False if it was running.

        If ``begins`` is true, the node bootstraps a cluster in which no other node is running.
        The wait for a command such as `ExecStartPre=` continues while ``advances`` returns true.
        Raises `NodeError` if the host cannot start the node.
        """
        with self._lock:
            self._clocks.fresh(self.shell)
            if self._is_exiting and self.found():  # a start would cancel the host's restart
                raise NodeError(
                    f"{self.name} is still shutting down, so it was not started",
                    hint="its host starts it if it exits within 30 minutes. Otherwise run `raftfleet heal`",
                )
            self._is_exiting = False
            intent = self._recorder.record(ev.NodeStartIntent(node=self.name))
            remember_start(self.shell.node.identity.machine, intent.t)
            process, reply = self._launch(advances, begins=begins)
            if "begun" not in reply:
                self._record_running(process)
                return False
            if begins:
                self._recorder.record(
                    ev.Assisted(action=f"bootstrapped the cluster on {self.name}")
                )
            at = self._clocks.to_controller_time(self.shell, process.began)
            empty = {"nothing": True, "something": False}.get(reply.last("held"))
            self._started(process, meet(at, Interval(intent.t, reply.received)), empty=empty)
            return True

    def record_external_start(self) -> None:
        """Record in the journal that a playbook task, a supervisor or a boot started the node."""
        with self._lock:
            process, known = self._look(), self._recorder.cluster_state.node(self.name)
            is_recorded = (
                process and known.started and same_process(known.incarnation, process.incarnation)
            )
            if process is not None and process.alive and not is_recorded:
                self._started(
                    process, self._clocks.to_controller_time(self.shell, process.began), empty=None
                )

    def _launch(
        self, advances: Callable[[], bool] | None, *, begins: bool
    ) -> tuple[Process, Reply]:
        try:
            reply = self._ask_to_start(advances, begins=begins)
        except UnreachableError as error:
            self.lost(error)
            raise
        if "hidden" in reply:
            raise HiddenProcessError.of(self.name)
        self.dependents.expect(reply.all("dependent"))
        process = process_in(reply, alive="exit.status" not in reply)
        if process is None:
            text = f"{self.name} was not started: {plain(reply.last('refused', reply.text))}"
            raise NodeError(
                Reason(text, Cause.START_FAILED) if "failed" in reply else text,
                hint=plain(
                    reply.last(
                        "hint",
                        "deploy the node with `raftfleet up`, and check that its disk is not full",
                    )
                ),
            )
        return process, reply

    def _ask_to_start(self, advances: Callable[[], bool] | None, *, begins: bool) -> Reply:
        if begins and "begin" not in getattr(self.supervisor, "root_commands", ()):
            raise NodeError(
                f"{self.name} has to bootstrap the cluster, but raftfleet can do that only for a node that runs as a systemd unit",
                hint="bootstrap it manually on its host, then start the other nodes with `raftfleet up`",
            )
        if isinstance(self.supervisor, ExternalSupervisor):
            how = self._how_to_start()
            how["begins"] = "yes" if begins else ""
            how["in_slices"] = _PREPARATION_SLICE if advances else ""
            within = _LAUNCH + self.supervisor.starts_within
            ends = time.monotonic() + self.supervisor.starts_within
            reply = self.shell.change("start.sh", timeout=within, **how)
            while "preparing" in reply and advances and (advances() or time.monotonic() < ends):
                left = max(ends - time.monotonic(), ExternalSupervisor.starts_within)
                how["resumes"] = round(100 * left)
                reply = self.shell.change("start.sh", timeout=within, **how)
            return reply
        deploy = needed(self._system.deploy, "deploy", self._system)
        return self.shell.change(
            "start.sh",
            *map(str, deploy.data_paths(self.shell.node)),
            timeout=_LAUNCH,
            marker=MARKER,
            stdin=host_script("waiter.sh").encode(),
            **self._how_to_start(),
        )

    def _how_to_start(self) -> dict[str, Any]:
        """Return the variables that `start.sh` needs to start the node."""
        if self.supervisor.externally_managed:
            return {"home": ""}
        shell = self.shell
        known = {
            name: kind(self._system, shell.node, shell.cluster, shell.root)
            for name, kind in SUPERVISORS.items()
        }
        variables = {
            name: text
            for supervisor in known.values()
            for name, text in supervisor.variables.items()
        }
        return {
            "home": str(shell.node.home),
            "console": str(self.console),
            "begin": start_file(self._system, shell.node),
            **{f"supervisor_{name}": supervisor.functions for name, supervisor in known.items()},
            **variables,
        }

    def _started(self, process: Process, at: Interval, *, empty: bool | None) -> None:
        try:
            program = program_of(self.shell, process.incarnation)
        except UnreachableError as error:
            program = None
            self.lost(error)
        self._recorder.record(
            ev.NodeStarted(
                node=self.name,
                incarnation=process.incarnation,
                at=at,
                executable=program.digest if program else "",
                sigign=process.sigign,
                empty=empty,
            )
        )
        wanted = self.deployed.get(program.path) if program else None
        if program and wanted is not None and program.digest != wanted:
            raise NodeError(
                f"{self.name} does not run what was deployed: its binary {program} has the checksum "
                f"{program.digest[:12]}, but the binary last deployed had {wanted[:12]}",
                hint=f"stop the node with `raftfleet down --limit {self.name}`, then deploy and start it with `raftfleet up`",
            )

    # --- output ----------------------------------------------------------------------------

    def last_output(self, process: Process | None) -> str:
        """Return the last lines of a node's stdout and stderr, with secrets and users' data masked.

        If the node printed nothing, the last lines of its log file are returned instead.
        """
        logs, supervisor, output = self._system.logs, self.supervisor, ""
        if (
            isinstance(supervisor, ExternalSupervisor)
            and supervisor.keeps_output
            and not supervisor.output_file
        ):
            reply = self.shell.ask("output.sh", timeout=_TIMEOUT, since=int(time.time()) - _RECENT)
            printed = [line.text for line in supervisor.output_lines(reply.text)]
            output = "\n".join(printed)
        if not output.strip():
            output_file = (
                supervisor.output_file if isinstance(supervisor, ExternalSupervisor) else ""
            )
            output = self.shell.ask(
                "console.sh",
                *(logs.files(self.shell.node) if logs else ()),
                timeout=_TIMEOUT,
                home=str(self.shell.node.home),
                console=output_file or str(self.console),
                offset=process.console if process else 0,
                lines=_CONTEXT_LINES,
            ).text
        output = "\n".join(mask_values(self._system.name, output).splitlines()[-_LAST_LINES:])
        text = plain(self._system.redact(output.encode()).decode("utf-8", "replace"))
        lines = [line[:_LONGEST_LINE] for line in text.splitlines() if line.strip()]
        if (
            not lines
            and isinstance(supervisor, ExternalSupervisor)
            and not (supervisor.keeps_output or supervisor.output_file)
        ):
            return f"    (not known: {supervisor.no_output})"
        return "\n".join(f"    {line}" for line in lines) or "    (it printed nothing)"

    # --- stop and wipe ---------------------------------------------------------------------

    def stop(
        self,
        signal: str,
        grace: float,
        *,
        undo: str = "",
        with_all: bool = False,
        expected: ExpectedExit | None = None,
        wait: ExitWait | None = None,
    ) -> Stopped:
        """Send a signal to the node and wait up to ``grace`` seconds for it to exit.

        To have the host restart the node if raftfleet crashes, pass this run's identity as
        ``undo``. If ``with_all`` is true, the other Kubernetes control plane components on the host
        are killed too. ``wait`` extends the wait while the shutdown makes progress. Raises
        `UsageError` for an unknown signal.
        """

        def send(incarnation: Incarnation) -> Stopped:
            return stopping.stop(
                self.shell,
                incarnation,
                signal,
                grace,
                self._recorder,
                self._clocks,
                undo=undo,
                how_to_start=self._how_to_start() if undo else None,
                with_all=with_all,
                unassisted=self.unassisted,
                expected=expected,
                wait=wait,
            )

        being_stopped = self._stopping
        if stopping.signal_number(signal) == signals.SIGKILL and being_stopped is not None:
            return send(being_stopped)
        with self._lock:
            self._clocks.fresh(self.shell)
            process = self._look()
            if process is None or not process.alive:
                self._reconcile(process)
                return stopping.Stopped(self.name, stopping.Ending.NOT_RUNNING)
            self._reconcile(process)
            self._stopping, self._kept_down_since = process.incarnation, None
            began = self._recorder.cluster_state.t
            try:
                stopped = send(process.incarnation)
            finally:
                self._stopping = None
            if undo and stopped.ending is stopping.Ending.EXITED and not self.unassisted:
                self._kept_down_since = began
            self._is_exiting = bool(stopped.unfinished)
            self.dependents.expect(stopped.dependents)
            if stopped.status in _SENT_BY_SYSTEMD - {-stopping.signal_number(signal)}:
                self._record_supervisor_kill(process.incarnation, "watchdog", "timeout")
            # If the connection broke, it is unknown whether the signal was sent or caused the exit.
            if stopped.ending in {stopping.Ending.EXITED, stopping.Ending.UNKNOWN}:
                self._recorded_exits.add(_process(process.incarnation))
            elif stopped.ending is stopping.Ending.NOT_RUNNING:
                self._reconcile(self._look(wait=1.0))
            return stopped

    def start_again(self, undo: str) -> Mapping[str, str]:
        """Return the shell variables with which the host restarts the node if raftfleet crashes.

        ``undo`` identifies this run. If it is empty, the variables are empty and the node stays
        down.
        """
        known = self._recorder.cluster_state.node(self.name).incarnation
        if known is None or not undo:
            return {"undo": "", "start_again": ""}
        armed = stopping.dead_man_scripts(self.shell, known, undo, self._how_to_start())
        return {"undo": undo, "start_again": armed["undo_script"]}

    def dead_man_scripts(self, undo: str, by: str, **variables: str) -> Mapping[str, str]:
        """Return the scripts with which the host undoes a fault by itself if raftfleet crashes.

        The result is that of `HostShell.dead_man_scripts`, except that the shell code ``undo`` can also start
        this node, by running `$start_script`. ``by`` identifies this run.
        """
        how = {"start_script": host_script("start.sh"), **self._how_to_start()}
        return self.shell.dead_man_scripts(undo, by, **how, **variables)

    def keep_down(self) -> None:
        """Cancel the automatic restart that the host has scheduled for this stopped node.

        Such a restart is pending if the run that stopped the node was interrupted.
        """
        self.shell.change("keep_down.sh", timeout=_TIMEOUT)

    def has_unmarked_data(self) -> bool:
        """Return whether the node has a data directory that raftfleet did not create.

        Such a directory has no marker file, so `wipe` refuses to empty it.
        """
        return self.supervisor.externally_managed or "unmarked" in self._inspect_data()

    def check_wipe(self) -> None:
        """Raise `NodeError` if `wipe` would refuse although the node is stopped."""
        if self.supervisor.externally_managed:
            wipe_own_data(self._system, self.shell, check=True)
        else:
            self._raise_if_refused(self._inspect_data())

    def _inspect_data(self) -> Reply:
        return self.shell.ask("unmarked.sh", *self._data_paths(), timeout=_TIMEOUT, marker=MARKER)

    def _raise_if_refused(self, reply: Reply) -> None:
        if "unmarked" in reply:
            path = reply.last("unmarked")
            raise NodeError(
                f"{self.name}: {path} on its host carries no {MARKER} file, which marks directories that raftfleet created: nothing was wiped",
                hint=f"if the directory holds only this node's data, allow raftfleet to wipe it by running on that host: touch {path}/{MARKER}",
            )
        if "refused" in reply:
            raise NodeError(
                f"{self.name} was not wiped: {reply.last('refused')}",
                hint="raftfleet deletes a node's data only while the node is stopped, and never through a symbolic link",
            )

    def wipe(self) -> tuple[str, ...]:
        """Empty the node's data directories, and return those that had content.

        Raises `NodeError` and removes nothing if the node is running or a directory does not have
        raftfleet's marker file. A node that was started by hand has the rules of `wipe_own_data`.
        """
        with self._lock:
            if self.supervisor.externally_managed:
                wiped = wipe_own_data(self._system, self.shell, check=False)
            else:
                paths, joins = self._data_paths(), str(self.shell.node.home / JOINS)
                reply = self.shell.change(
                    "wipe.sh", *paths, timeout=_WIPE, marker=MARKER, joins=joins
                )
                self._raise_if_refused(reply)
                wiped = tuple(reply.all("wiped"))
            self._recorder.record(ev.NodeWiped(node=self.name, paths=wiped))
            return wiped

    def _data_paths(self) -> list[str]:
        """Return the directories that a wipe has to empty, so that no part of the old data remains."""
        node = self.shell.node
        deployed = needed(self._system.deploy, "deploy", self._system).data_paths(node)
        others = map(PurePosixPath, self._system.other_data_folders(node))
        outside = [path for path in others if not any(map(path.is_relative_to, deployed))]
        return [str(path) for path in (*deployed, *outside)]


def _process(incarnation: Incarnation) -> tuple[int, int]:
    return incarnation.pid, incarnation.start_time
