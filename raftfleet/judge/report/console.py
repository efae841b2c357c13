"""Live terminal output of a run, in the format of `ansible-playbook`."""

import math
from collections.abc import Callable, Iterator, Mapping, Sequence
from typing import Any, Final, Self

from raftfleet.domain.cluster.product_terms import is_whole_cluster
from raftfleet.domain.drill_names import listed_name
from raftfleet.domain.values import REBOOT, Role
from raftfleet.journal import events as ev
from raftfleet.journal.cleanup_events import SetupReplaced
from raftfleet.journal.feature_events import Alert, Notice
from raftfleet.journal.progress import NodeErrorSeen, NodeGivenUp, RecoveryProgressed
from raftfleet.journal.timing_events import DistanceMeasured
from raftfleet.judge.analysis.exits import describe_status
from raftfleet.util.reasons import Cause
from raftfleet.util.redaction import one_line
from raftfleet.util.sizes import format_size
from raftfleet.util.suggestions import runnable
lazy from raftfleet.domain.check_names import check_name
lazy from raftfleet.journal.recap import Recap

from .diffs import diff_lines
from .event_warnings import warning_of
from .live_nodes import LiveNodes
from .results import STYLES, failure_handling_lines, outcome, result_lines
from .terminal import Terminal
from .text import cells, seconds

__all__ = ["ClusterLines", "LiveConsole", "recap_lines"]


_LONG_WAIT, _PROGRESS_EVERY = 5.0, 30.0
"""The seconds after which the progress of a wait gets its first line, and each further line."""
_MOST_ELECTIONS = 3
_SHOW_TASK_PATH = 2  # the verbosity at which each task's file and line are shown
_SHOW_COMMANDS = 3  # the verbosity at which connections and remote commands are shown


class LiveConsole:
    """Prints a run's events as they occur. Pass it to `Recorder.subscribe` as a listener.

    Used as a context manager, it prints the play recap on exit. If ``nodes`` is true, an
    interactive terminal also shows each node's current state during a drill.

    ``verbose`` is the number of ``-v`` options. Level 1 adds full task results and how long the
    drill waited for each condition. Level 2 adds each task's file and line. Level 3 adds
    connections and remote commands. Suggested commands repeat the options in ``argv``.
    """

    def __init__(
        self,
        terminal: Terminal | None = None,
        *,
        verbose: int = 0,
        nodes: bool = False,
        argv: Sequence[str] = (),
    ) -> None:
        self._terminal = terminal or Terminal()
        self._verbose = verbose
        self._argv = argv
        self._recap: Recap = Recap()
        self._tasks: dict[int, ev.TaskStarted] = {}
        self._placed: set[int] = set()
        self._warned: set[str] = set()
        self._included: tuple[ev.TaskResult, list[str]] | None = None
        self._items: set[tuple[int, str]] = set()
        self._cluster = ClusterLines(self._terminal, verbose=verbose)
        self._nodes = LiveNodes(self._terminal) if nodes and self._terminal.live else None

    @property
    def terminal(self) -> Terminal:
        """The terminal that the console prints on."""
        return self._terminal

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *error: object) -> None:
        self._terminal.clear()
        self._show_included()
        self.recap()

    def __call__(self, event: ev.Event) -> None:
        """Print a journal event, if it is of a type that the terminal output shows."""
        self._recap.add(event)
        if isinstance(event, ev.RunStarted):
            self._argv = event.argv
        if self._included is not None and not self._same_inclusion(event):
            self._show_included()
        show = _VIEWS.get(type(event))
        if show is not None:
            show(self, event)
        else:
            self._cluster(event)
        if self._nodes is not None:
            self._nodes(event)

    def recap(self) -> None:
        """Print the play recap: the counts of task results for each host."""
        if not self._recap.hosts:
            return
        self._terminal.header("PLAY RECAP")
        for line in recap_lines(self._recap.plain()):
            self._terminal.parts(*line)

    # --- plays and tasks ---------------------------------------------------------------------

    def _play(self, event: ev.PlayStarted) -> None:
        self._terminal.header(f"PLAY [{one_line(event.play)}]{_mode(check=event.check)}")
        for part in event.unmatched:
            self._warning(f"no host and no group matches {part}")
        if not event.hosts:
            self._terminal.line("skipping: no hosts matched", STYLES["skipped"])

    def _play_ended(self, event: ev.PlayEnded) -> None:
        if event.cut:
            self._terminal.header("NO MORE HOSTS LEFT")

    def _task(self, event: ev.TaskStarted) -> None:
        self._tasks[event.task] = event
        self._placed.discard(event.task)
        self._items = {key for key in self._items if key[0] != event.task}
        word = "RUNNING HANDLER" if event.handler else "TASK"
        through = f" ({one_line(event.through)})" if event.through else ""
        mode = _mode(check=event.check)
        self._terminal.header(f"{word} [{one_line(event.name)}]{through}{mode}")
        if self._verbose >= _SHOW_TASK_PATH and event.where:
            self._terminal.line(f"task path: {event.where}", "dim")

    def _progress(self, event: ev.TaskProgress) -> None:
        if event.left is not None:
            task = self._tasks.get(event.task)
            name = f": {one_line(task.name)}" if task else ""
            left = f"{event.left} {'retry' if event.left == 1 else 'retries'} left"
            text = f"FAILED - RETRYING: [{one_line(event.host)}]{name} ({left})."
            self._terminal.line(text, "bright_black")
            return
        amount = ""
        if event.done is not None and event.total:
            amount = f" {format_size(event.done)} of {format_size(event.total)}"
        text = f"  {event.host}: {one_line(event.text)}{amount}"
        if self._verbose:
            self._terminal.line(text, "dim")
        else:
            self._terminal.progress_line(text)

    def _result(self, event: ev.TaskResult) -> None:
        if "include" in event.result and event.status == "ok":
            self._include(event)
            return
        key = (event.task, event.host)
        if event.item is not None:
            self._items.add(key)
        elif key in self._items and event.status != "skipped":
            for line in failure_handling_lines(event):  # its loop items were already printed
                self._terminal.line(line, STYLES.get(outcome(event), ""))
            return
        self._warn(event)
        for line, style in diff_lines(event.result):
            self._terminal.line(line, style)
        task = self._tasks.get(event.task)
        module = task.module.rpartition(".")[2] if task else ""
        where = self._position(task) if task and event.status == "failed" else ""
        for line in result_lines(event, module=module, where=where, verbose=self._verbose):
            text = runnable(line, self._argv) if event.status in {"failed", "unreachable"} else line
            self._terminal.line(text, STYLES.get(outcome(event), ""))

    def _position(self, task: ev.TaskStarted) -> str:
        """Return a task's file and line, or "" if they were already printed for this task."""
        if self._verbose >= _SHOW_TASK_PATH or task.task in self._placed:
            return ""
        self._placed.add(task.task)
        return task.where

    def _warn(self, event: ev.TaskResult) -> None:
        warnings = event.result.get("warnings")
        for warning in warnings if isinstance(warnings, list) else []:
            self._warning(str(warning))

    def _event_warning(self, event: ev.Event) -> None:
        if isinstance(event, ev.ViolationSeen):
            text = f"[VIOLATION]: {event.message} [check: {check_name(event.check)}]"
            self._terminal.line(one_line(text), "red")
        elif text := warning_of(event):
            self._warning(text)

    def _warning(self, text: str) -> None:
        if text not in self._warned:
            self._warned.add(text)
            warning = one_line(runnable(text, self._argv))
            self._terminal.line(f"[WARNING]: {warning}", "bright_magenta")

    # --- includes: one line for all hosts that include the same file ---------------------------

    def _same_inclusion(self, event: ev.Event) -> bool:
        first = self._included[0] if self._included else None
        return (
            first is not None
            and isinstance(event, ev.TaskResult)
            and (event.task, event.result, event.status) == (first.task, first.result, first.status)
            and event.host not in (self._included or (None, ()))[1]
        )

    def _include(self, event: ev.TaskResult) -> None:
        if self._included is None:
            self._included = (event, [])
        self._included[1].append(one_line(event.host))

    def _show_included(self) -> None:
        if self._included is None:
            return
        event, hosts = self._included
        self._included = None
        text = f"included: {one_line(str(event.result['include']))} for {', '.join(hosts)}"
        if "item" in event.result:
            text += f" => (item={one_line(str(event.result['item']))})"
        self._terminal.line(text, STYLES["skipped"])

    # --- connections, for -vvv -----------------------------------------------------------------

    def _connected(self, event: ev.HostConnected) -> None:
        if self._verbose >= _SHOW_COMMANDS:
            text = f"<{one_line(event.host)}> CONNECTED {event.address} in {event.seconds:.2f} s"
            self._terminal.line(text, "bright_blue")

    def _command(self, event: ev.TaskCommand) -> None:
        if self._verbose >= _SHOW_COMMANDS:
            who = f" ({event.become})" if event.become else ""
            word = {"put": "PUT", "get": "FETCH"}.get(event.what, "EXEC")
            text = f"<{one_line(event.host)}> {word}{who} {event.line}"
            self._terminal.line(text, "bright_blue")


def _mode(*, check: bool) -> str:
    return " [CHECK MODE]" if check else ""


_VIEWS: dict[type[ev.Event], Callable[[LiveConsole, Any], None]] = {
    ev.PlayStarted: LiveConsole._play,  # noqa: SLF001 - dispatch table of the class above
    ev.PlayEnded: LiveConsole._play_ended,  # noqa: SLF001
    ev.HostConnected: LiveConsole._connected,  # noqa: SLF001
    ev.TaskCommand: LiveConsole._command,  # noqa: SLF001
    ev.TaskStarted: LiveConsole._task,  # noqa: SLF001
    ev.TaskProgress: LiveConsole._progress,  # noqa: SLF001
    ev.TaskResult: LiveConsole._result,  # noqa: SLF001
    ev.SettingsDiffer: LiveConsole._event_warning,  # noqa: SLF001
    ev.MembershipCompared: LiveConsole._event_warning,  # noqa: SLF001
    ev.LockNotShared: LiveConsole._event_warning,  # noqa: SLF001
    ev.StopDelayed: LiveConsole._event_warning,  # noqa: SLF001
    ev.UndoIncomplete: LiveConsole._event_warning,  # noqa: SLF001
    ev.ViolationSeen: LiveConsole._event_warning,  # noqa: SLF001
    DistanceMeasured: LiveConsole._event_warning,  # noqa: SLF001
    SetupReplaced: LiveConsole._event_warning,  # noqa: SLF001
    ev.WritesRemoved: LiveConsole._event_warning,  # noqa: SLF001
}


_HOST_WIDTH: Final = 26  # minimum width of the host name column
_COUNTED: Final = {**STYLES, "rescued": "green", "ignored": "blue"}


def recap_lines(hosts: Mapping[str, Mapping[str, int]]) -> Iterator[list[tuple[str, str]]]:
    """Yield each host's line of the play recap as (text, style) pairs, with aligned columns."""
    names = {host: one_line(host) for host in hosts}
    width = max([_HOST_WIDTH, *map(cells, names.values())])
    for host, counters in hosts.items():
        bad = counters["failed"] or counters["unreachable"]
        style = STYLES["failed"] if bad else STYLES["changed" if counters["changed"] else "ok"]
        parts = [(names[host], style), (" " * (width - cells(names[host])) + " : ", "")]
        for name, count in counters.items():
            text = f"{name}={count}"
            parts += [
                (text, _COUNTED[name] if count else ""),
                (" " * (len(name) + 6 - len(text)), ""),
            ]
        yield parts[:-1]


class ClusterLines:
    """Prints a line for notable events during a drill, such as a node's exit or a new leader.

    If ``line`` is given, it receives the text and the style of each line, and nothing is printed.
    """

    def __init__(
        self,
        terminal: Terminal,
        *,
        verbose: int = 0,
        line: Callable[[str, str], None] | None = None,
    ) -> None:
        self._terminal = None if line else terminal
        self._line = line or terminal.line
        self._most_elections = 1 if line else _MOST_ELECTIONS
        self._verbose = verbose
        self._terms: dict[str, int] = {}
        self._cluster: ev.ClusterDescribed | None = None
        self._dynamic_elections = 0
        self._waits: dict[int, ev.WaitBegan] = {}
        self._progress_shown = -math.inf
        self._has_given_up = False
        self._outlived: set[tuple[str, int]] = set()

    def __call__(self, event: ev.Event) -> None:
        """Print a journal event, if it is of a type that the terminal output shows."""
        show = _CLUSTER_VIEWS.get(type(event))
        if show is not None:
            show(self, event)
        elif isinstance(event, Alert):
            self._line(f"  {one_line(event.text)}", "red")
        elif isinstance(event, Notice) and event.text:
            self._line(f"  {one_line(event.text)}", "")

    def _described(self, event: ev.ClusterDescribed) -> None:
        self._cluster = event

    def _drill(self, event: ev.DrillStarted) -> None:
        self._line(f"  drill {one_line(listed_name(event.drill))} started", "bold")

    def _drill_ended(self, event: ev.DrillEnded) -> None:
        if event.aborted:
            self._line(f"  drill {listed_name(event.drill)} was aborted: {event.aborted}", "red")

    def _after_start(self, event: ev.AfterStartEnded) -> None:
        outcome = f"failed: {one_line(event.error)}" if event.error else "succeeded"
        text = f"  {event.node}: the step `{event.step}` {outcome}"
        self._line(text, "yellow" if event.error else "dim")

    def _ready(self, event: ev.NodeReady) -> None:
        seen = f", seen by {', '.join(event.seen_by)}" if event.seen_by else ""
        self._line(f"  {event.node} is up (pid {event.incarnation.pid}){seen}", "dim")

    def _exited(self, event: ev.NodeExited) -> None:
        status = describe_status(event.status)
        is_late = (event.node, event.incarnation.pid) in self._outlived
        if event.latency is None and is_late and not event.status:
            self._line(f"  {event.node} exited with {status} after the wait had ended", "yellow")
            return
        if event.latency is None:
            self._line(f"  {event.node} exited unexpectedly with {status}", "red")
            return
        if event.signal == REBOOT:
            self._line(f"  the host of {event.node} has rebooted", "dim")
            return
        signal = f"SIG{event.signal.removeprefix('SIG')}"
        how = "" if status == signal else f" with {status},"
        self._line(f"  {event.node} exited{how} {seconds(event.latency)} after {signal}", "dim")

    def _not_exited(self, event: ev.NodeNotExited) -> None:
        self._outlived.add((event.node, event.incarnation.pid))
        self._line(f"  {event.node} is still running after {event.waited:.1f} s", "red")

    def _seen(self, event: ev.StatusSeen) -> None:
        """Print a line when a node's status shows a new leader. Initial leaders are not printed."""
        for group, status in event.groups.items():
            if status.role is not Role.LEADER or status.term is None:
                continue
            known = self._terms.get(group)
            if known is not None and status.term > known and self._has_room(group):
                is_named = not is_whole_cluster(
                    group, self._cluster.system if self._cluster else ""
                )
                text = f"{group}: " * is_named + f"{event.node} is leader in term {status.term}"
                self._line(f"  {text}", "dim")
            self._terms[group] = max(status.term, known or 0)

    def _has_room(self, group: str) -> bool:
        """Return whether to print a line for the new leader of a Raft group.

        Only the first few elections of dynamic Raft groups, such as queues, are printed, because
        there can be hundreds.
        """
        if not (self._cluster and self._cluster.dynamic_groups) or group in self._cluster.groups:
            return True
        self._dynamic_elections += 1
        if self._dynamic_elections == self._most_elections + 1:
            self._line("  more dynamic Raft groups have a new leader", "dim")
        return self._dynamic_elections <= self._most_elections

    def _acted(self, event: ev.NodeStopIntent | ev.FaultIntent) -> None:
        del event
        self._dynamic_elections, self._has_given_up = 0, False

    def _began(self, event: ev.WaitBegan) -> None:
        self._waits[event.wait] = event
        if self._terminal is not None:
            self._terminal.progress_line(
                f"  waiting for {event.what} (at most {event.timeout:.0f} s)"
            )

    def _progressed(self, event: RecoveryProgressed) -> None:
        text = f"  {one_line(event.progress.describe(event.estimate))}"
        began = min((wait.t for wait in self._waits.values()), default=-math.inf)
        if event.t - began >= _LONG_WAIT and event.t - self._progress_shown >= _PROGRESS_EVERY:
            self._progress_shown = event.t
            self._line(text, "dim")
        elif self._terminal is not None:
            self._terminal.progress_line(text)

    def _logged(self, event: NodeErrorSeen) -> None:
        source = f"{event.peer} has" if event.peer else "has"
        text = f"  {event.node} is not back yet, and {source} logged: {one_line(event.message)}"
        self._line(text, "red" if event.is_probable_cause else "yellow")

    def _given_up(self, event: NodeGivenUp) -> None:
        self._has_given_up = True
        self._line(f"  no longer waiting for {event.node}, because {event.reason}", "red")

    def _ended(self, event: ev.WaitEnded) -> None:
        began = self._waits.pop(event.wait, None)
        if began is None:
            return
        took = event.t - began.t
        if not event.met and not (self._has_given_up and took < _LONG_WAIT):
            text = (
                f"  waited {took:.1f} s for {began.what}; last seen: {event.last_seen or 'nothing'}"
            )
            self._line(text, "yellow")
        elif self._verbose:
            self._line(f"  waited {took:.2f} s for {began.what}", "dim")

    def _lost(self, event: ev.HostLost) -> None:
        has_responded = {Cause.SSH_LOGIN_FAILED, Cause.HOST_KEY_REJECTED}.intersection(event.causes)
        label = "" if has_responded else f"{event.host} is unreachable: "
        self._line(f"  {label}{one_line(event.reason)}", "red")

    def _locked(self, event: ev.LockAcquired) -> None:
        if event.after:
            text = f"  took over the cluster lock of {one_line(event.after)}"
            self._line(text, "yellow")

    def _healed(self, event: ev.LeftoverHealed) -> None:
        self._line(f"  {one_line(event.text)}", "yellow")

    def _unlocked(self, event: ev.LockLost) -> None:
        self._line(f"  {one_line(event.reason)}", "red")

    def _missing(self, event: ev.LogMissing) -> None:
        state = "was truncated" if event.truncated else "is missing"
        text = f"  {event.node}: log {event.path} {state}: {one_line(event.reason)}"
        if not event.output:  # the verdict has that warning
            self._line(text, "yellow")


_CLUSTER_VIEWS: dict[type[ev.Event], Callable[[ClusterLines, Any], None]] = {
    ev.DrillStarted: ClusterLines._drill,  # noqa: SLF001 - dispatch table of the class above
    ev.ClusterDescribed: ClusterLines._described,  # noqa: SLF001
    ev.NodeStopIntent: ClusterLines._acted,  # noqa: SLF001
    ev.FaultIntent: ClusterLines._acted,  # noqa: SLF001
    ev.DrillEnded: ClusterLines._drill_ended,  # noqa: SLF001
    ev.AfterStartEnded: ClusterLines._after_start,  # noqa: SLF001
    ev.NodeReady: ClusterLines._ready,  # noqa: SLF001
    ev.NodeExited: ClusterLines._exited,  # noqa: SLF001
    ev.NodeNotExited: ClusterLines._not_exited,  # noqa: SLF001
    ev.StatusSeen: ClusterLines._seen,  # noqa: SLF001
    ev.WaitBegan: ClusterLines._began,  # noqa: SLF001
    RecoveryProgressed: ClusterLines._progressed,  # noqa: SLF001
    NodeErrorSeen: ClusterLines._logged,  # noqa: SLF001
    NodeGivenUp: ClusterLines._given_up,  # noqa: SLF001
    ev.WaitEnded: ClusterLines._ended,  # noqa: SLF001
    ev.LockAcquired: ClusterLines._locked,  # noqa: SLF001
    ev.LeftoverHealed: ClusterLines._healed,  # noqa: SLF001
    ev.LockLost: ClusterLines._unlocked,  # noqa: SLF001
    ev.HostLost: ClusterLines._lost,  # noqa: SLF001
    ev.LogMissing: ClusterLines._missing,  # noqa: SLF001
}
