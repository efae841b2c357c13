"""Stops a node's process and measures how long it takes to exit.

A single command on the host does both, so SSH latency does not affect the measurement. If the host
has Python or Perl, a pidfd reports the exit immediately. Otherwise a shell polls for it, with a
resolution of 10 ms.
"""

import enum
from collections.abc import Mapping
from contextlib import nullcontext, suppress
from typing import Any

from msgspec import field
from msgspec.structs import replace

from raftfleet.cluster.hosts.host_clocks import METHODS, HostClocks, meet
from raftfleet.cluster.hosts.host_shell import (
    ConnectionBrokenError,
    HostShell,
    Reply,
    host_script,
    plain,
)
from raftfleet.cluster.hosts.undo_log import killed_at_logout
from raftfleet.domain.values import ExpectedExit, Incarnation, Interval
from raftfleet.errors import TaskError, UnreachableError, UsageError, nearest_hint
from raftfleet.journal import Recorder
from raftfleet.journal import events as ev
from raftfleet.transport.old_python import for_old_python
from raftfleet.transport.protocol import Outcome
from raftfleet.util.portability import LinuxSignal
from raftfleet.util.record import Record

from .processes import exit_in, find
lazy from .exit_wait import ExitWait

__all__ = ["Ending", "Stopped", "dead_man_scripts", "signal_name", "signal_number", "stop"]

_MARGIN = 15.0
"""Seconds beyond the grace period for connecting, starting interpreters and reading the result."""

_OF_SIGNAL = frozenset({"signalled", "sigign"})
"""The output that describes the signal. A further wait only probes the process with signal 0."""

_RIGHTS = "docs/guides/privileges.md lists what sudo must allow"
_ASKED = 0.001
"""The maximum seconds of CPU time between the beginning of a stop and its timestamp."""
_SYSTEMD_LAG = 0.02
"""How long systemd is assumed to have waited for a CPU, if the host could not measure that."""
_SHELL_TICK = 0.01
_SHELL_LAG = 0.05


class Ending(enum.StrEnum):
    """The outcome of an attempt to stop a node."""

    EXITED = "exited"
    ALIVE = "alive"
    NOT_RUNNING = "not running"
    UNKNOWN = "unknown"


class Stopped(Record, frozen=True):
    """The result of stopping a node, with its measurements.

    ``latency`` is the seconds from signal to exit, and ``status`` is the exit status. ``led`` maps
    the Raft groups that the node led to their terms. ``dependents`` are the active systemd units
    that depend on the node's unit. ``unfinished`` is set if the shutdown is still advancing.
    """

    node: str
    ending: Ending
    latency: Interval | None = None
    status: int | None = None
    led: Mapping[str, int] = field(default_factory=dict)
    sigign: str = ""
    method: str = ""
    dependents: tuple[str, ...] = ()
    unfinished: str = ""


def signal_number(name: str) -> int:
    """Return the number of a signal such as TERM or SIGTERM. Raise `UsageError` if it is unknown."""
    word = name.upper().removeprefix("SIG")
    try:
        return int(LinuxSignal[f"SIG{word}"])
    except KeyError:
        known = [member.name.removeprefix("SIG") for member in LinuxSignal]
        hint = nearest_hint(word, known, "for example INT, TERM, QUIT, HUP or KILL")
        raise UsageError(f"{name!r} is not a signal", hint=hint) from None


def signal_name(word: str) -> str:
    """Return a signal's name without SIG, given its name or number, or "" if it is unknown."""
    with suppress(ValueError, UsageError):
        number = int(word) if word.isdecimal() else signal_number(word)
        return LinuxSignal(number).name.removeprefix("SIG")
    return ""


def stop(
    shell: HostShell,
    incarnation: Incarnation,
    signal: str,
    grace: float,
    recorder: Recorder,
    clocks: HostClocks,
    methods: tuple[str, ...] = METHODS,
    *,
    undo: str = "",
    how_to_start: Mapping[str, str] | None = None,
    with_all: bool = False,
    unassisted: bool = False,
    expected: ExpectedExit | None = None,
    wait: ExitWait | None = None,
) -> Stopped:
    """Send a signal to a node's process, wait for its exit and record the result.

    ``incarnation`` holds the PID and start time of the process. If ``with_all`` is true, the other
    Kubernetes control plane components on the host are killed too. If ``unassisted`` is true, the
    supervisor is not kept from restarting the node.

    To have the host restart the node if raftfleet crashes, pass this run's identity as ``undo``
    and the shell variables for the start script as ``how_to_start``.

    With ``wait``, the wait continues after ``grace`` seconds while the shutdown makes progress.
    """
    name = signal.upper().removeprefix("SIG")
    led = recorder.cluster_state.leads(shell.node.name)
    intent = ev.NodeStopIntent(
        node=shell.node.name, signal=name, grace=grace, leads=tuple(sorted(led)), expected=expected
    )
    recorder.record(intent)
    process: dict[str, Any] = {
        "pid": incarnation.pid,
        "start": incarnation.start_time,
        "counter": incarnation.counter,
        "methods": " ".join(methods),
        "unassisted": "yes" if unassisted else "",
        "python": for_old_python(host_script("end_process.py")),
        "perl": host_script("end_process.pl"),
    }
    try:
        with wait.following(grace) if wait else nullcontext():
            reply = shell.change(
                "stop.sh",
                timeout=grace + _MARGIN,
                signal=signal_number(name),
                grace=grace,
                undo=undo,
                home=(how_to_start or {}).get("home", ""),
                with_all="yes" if with_all else "",
                **dead_man_scripts(shell, incarnation, undo, how_to_start or {}),
                **process,
            )
            clocks.learn(shell, reply)
            if wait and "alive" in reply:
                reply = _await_exit(shell, reply, wait, process)
    except ConnectionBrokenError as error:
        recorder.record(ev.HostLost(host=shell.host, reason=error.message, causes=error.causes))
        _record_running(shell, recorder)
        return Stopped(shell.node.name, Ending.UNKNOWN, led=led)
    except UnreachableError as error:
        recorder.record(ev.HostLost(host=shell.host, reason=error.message, causes=error.causes))
        raise
    if "killed_at_logout" in reply:
        raise killed_at_logout(shell.node.name)
    if "refused" in reply:
        raise TaskError(
            f"{shell.node.name} was not stopped: {plain(reply.last('refused'))}",
            hint=plain(reply.last("hint", _RIGHTS)),
        )
    dependents = tuple(reply.all("dependent"))
    if "signalled" not in reply:
        return Stopped(shell.node.name, Ending.NOT_RUNNING, led=led, dependents=dependents)
    if units := tuple(map(plain, reply.all("stopping"))):
        recorder.record(ev.DependentsStopped(node=shell.node.name, units=units))
    if "sends" in reply:  # an external supervisor chooses the signal
        name = signal_name(reply.last("sends")) or name
    activity, unfinished = (wait.activity, wait.unfinished) if wait else ("", "")
    record = _StopRecord(shell, incarnation, name, recorder, clocks, reply, activity, unfinished)
    stopped = record.write(led)
    if "again" in reply:
        raise TaskError(
            f"{shell.node.name} did not stay down: something on its host has started it again "
            f"(pid {reply.last('again')})",
            hint="docs/guides/supervisors.md explains how to keep externally managed nodes from being restarted",
        )
    return replace(stopped, dependents=dependents)


def _await_exit(
    shell: HostShell, first: Reply, wait: ExitWait, process: Mapping[str, Any]
) -> Reply:
    """Keep waiting for a process that has outlived `stop.sh`, and return the combined output."""
    reply = first
    while "gone" not in reply and (seconds := wait.extension()):
        try:
            later = shell.ask(
                "await_exit.sh",
                timeout=seconds + _MARGIN,
                grace=max(seconds, 1.0),
                by_supervisor="yes" if "sends" in first else "",
                **process,
            )
        except UnreachableError:  # the signal has been sent, so it still has to be recorded
            wait.unfinished = f"its host became unreachable during the {wait.activity}"
            break
        lines = [line for line in later.text.splitlines() if line.split(" ")[0] not in _OF_SIGNAL]
        if "absent" in later:  # it has exited between the two commands
            lines.append(f"gone {reply.last('ended')} {later.last('checked')}")
        output = "\n".join([first.text, *lines]).encode()
        reply = Reply.of(Outcome(stdout=output, began=first.sent, ended=later.received))
    return reply


def dead_man_scripts(
    shell: HostShell, incarnation: Incarnation, undo: str, how_to_start: Mapping[str, str]
) -> dict[str, Any]:
    """Return the scripts with which the host restarts a stopped node if raftfleet crashes.

    ``undo`` identifies this run. If it is empty, the scripts are empty and the node stays down.
    """
    if not undo:
        return {"undo_script": "", "deadman": ""}
    return shell.dead_man_scripts(
        host_script("start_again.sh"),
        undo,
        stopped=str(incarnation.counter),
        start_script=host_script("start.sh"),
        **how_to_start,
    )


def _record_running(shell: HostShell, recorder: Recorder) -> None:
    """After a broken connection, reconnect and record whether the node is still running."""
    try:
        running = find(shell)
    except UnreachableError:
        return
    recorder.record(ev.NodeFound(node=shell.node.name, incarnation=running))


class _StopRecord(Record, frozen=True):
    """Converts the output of `stop.sh`, which signals a node on its host, into journal events."""

    shell: HostShell
    incarnation: Incarnation
    signal: str
    recorder: Recorder
    clocks: HostClocks
    reply: Reply
    activity: str = ""
    unfinished: str = ""

    @property
    def node(self) -> str:
        return self.shell.node.name

    @property
    def _by_shell(self) -> bool:
        return self.reply.last("method") == "shell"

    @property
    def _signalled(self) -> Interval:
        asked = "asked" in self.reply
        lo, hi = self.reply.pair("asked" if asked else "signalled")
        if asked:
            hi += _ASKED
        elif "sends" in self.reply and "gone" in self.reply:
            # The service manager may act after our command returned.
            hi = self.reply.pair("gone")[1]
        signalled = Interval(lo, hi + (_SHELL_TICK if self._by_shell else 0.0))
        if "deactivating" in self.reply and "gone" in self.reply:
            return meet(signalled, self._signalled_by_systemd)
        return signalled

    @property
    def _signalled_by_systemd(self) -> Interval:
        """When systemd sent the signal, or started `ExecStop=`.

        systemd takes its timestamp afterwards, and the signalled process often preempts it in
        between. The time for which systemd waited for a CPU bounds that delay.
        """
        (lo, hi), (gone, _) = self.reply.pair("deactivating"), self.reply.pair("gone")
        # The wait is read at the exit, and does not include a wait that was still in progress.
        is_measured = "init_lag" in self.reply and hi <= gone
        lag = float(self.reply.last("init_lag")) if is_measured else _SYSTEMD_LAG
        return Interval(min(lo, gone) - lag - _ASKED, hi)

    @property
    def _gone(self) -> Interval:
        """The interval in which the stopped node's process exited, on the host's clock."""
        lo, hi = self.reply.pair("gone")
        if self._by_shell:
            lo, hi = max(lo - _SHELL_LAG, self._signalled.lo), hi + _SHELL_TICK
        ended = exit_in(self.reply)
        return meet(Interval(lo, hi), ended.at) if ended else Interval(lo, hi)

    def write(self, led: Mapping[str, int]) -> Stopped:
        """Write a node's stop signal and exit to the journal, and return the outcome of the stop.

        ``led`` maps the Raft groups that the node led before the signal to their terms.
        """
        sigign = self.reply.last("sigign")
        self.recorder.record(
            ev.NodeSignalled(
                node=self.node,
                signal=self.signal,
                incarnation=self.incarnation,
                at=self._ours(self._signalled),
                sigign=sigign,
            )
        )
        stopped = Stopped(
            self.node, Ending.ALIVE, led=led, sigign=sigign, method=self.reply.last("method")
        )
        if "gone" not in self.reply:
            self._write_alive(sigign)
            return replace(stopped, unfinished=self.unfinished)
        latency = self._gone.minus(self._signalled)
        ended = exit_in(self.reply)
        status = ended.status if ended else None
        self._write_gone(latency, status)
        return replace(stopped, ending=Ending.EXITED, latency=latency, status=status)

    def _ours(self, host_time: Interval) -> Interval:
        """Convert an interval from the host's clock to the controller's clock.

        The result is narrowed to the time during which the stop script ran.
        """
        while_asking = Interval(self.reply.sent, self.reply.received)
        return meet(self.clocks.to_controller_time(self.shell, host_time), while_asking)

    def _write_alive(self, sigign: str) -> None:
        ended = float(self.reply.last("ended"))
        self.recorder.record(
            ev.NodeNotExited(
                node=self.node,
                incarnation=self.incarnation,
                signal=self.signal,
                waited=max(0.0, ended - self._signalled.hi),
                sigign=sigign,
                unfinished=self.unfinished,
            )
        )

    def _write_gone(self, latency: Interval, status: int | None) -> None:
        self.recorder.record(
            ev.NodeExited(
                node=self.node,
                incarnation=self.incarnation,
                at=self._ours(self._gone),
                status=status,
                latency=latency,
                signal=self.signal,
                host_time=self._gone,
                activity=self.activity,
            )
        )
