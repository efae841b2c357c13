"""Classify the exits of processes as graceful, slow, forced, killed or crashed.

Exit status 0 normally proves a graceful shutdown. However, some systems abort a hung shutdown and
still exit with status 0. Their exits are classified by the shutdown's duration and by the node's
log. The class is `unknown` if that log is missing or contains only warnings.

Other systems exit with a nonzero status after a graceful shutdown. Their usual status counts as
proof if raftfleet knows no log line that would confirm the shutdown.
"""

import enum
import math
from collections.abc import Callable, Mapping
from typing import NamedTuple

from raftfleet.domain.values import REBOOT, Interval
from raftfleet.util.portability import LinuxSignal
from raftfleet.util.record import Record
lazy from raftfleet.journal import events as ev

from .log_evidence import HINT_SILENT, SILENT, LogEvidence, LogGap
lazy from .processes import NodeProcess, Signal

__all__ = ["Exit", "ExitClass", "describe_status", "exits_of", "plain_signal"]

_SHUTDOWN_LINES = ("shutdown_requested", "terminating")
_LONG = 5.0
"""The seconds from which the cause of a shutdown's duration is worth naming."""


class ExitClass(enum.StrEnum):
    """How a process exited. `NONE` means that it kept running, `UNKNOWN` that it is unclear."""

    GRACEFUL = "graceful"
    SLOW = "slow"
    FORCED = "forced"
    KILLED = "killed"
    CRASHED = "crashed"
    NONE = "none"
    UNKNOWN = "unknown"


class Exit(Record, frozen=True):
    """How a node's process exited, or that it kept running after a signal to stop.

    Attributes:
        index: The position of the exit event in the journal.
        kind: The classification of the exit, such as graceful or crashed.
        signal: The signal's name without SIG, or an empty string if none was sent.
        latency: Seconds from the signal to the exit, or the time waited if there was no exit. None
            if no signal was sent.
        why: The evidence for ``kind``, or the evidence that is missing.
        late: The signal arrived during startup, so the exit is allowed to be late.
        hint: How to obtain the missing evidence.
        unfinished: The process kept running, but its shutdown was still making progress.
        is_failed_start: The signal arrived during startup, and the startup then failed.
    """

    node: str
    process: NodeProcess
    index: int
    kind: ExitClass
    signal: str
    latency: Interval | None
    status: int | None
    why: str
    late: bool = False
    at: Interval | None = None
    hint: str = ""
    unfinished: bool = False
    is_failed_start: bool = False

    @property
    def cause(self) -> str:
        """The work or the deliberate wait that explains a long shutdown, or "" if none is known."""
        expected, event, took = self.process.expected_exit, self.process.exited, self.latency
        if event is None or took is None or took.hi < _LONG or self.kind is ExitClass.NONE:
            return ""
        if event.activity:
            return f"its {event.activity}"
        if expected and expected.step_seconds and took.lo <= expected.seconds:
            return f"{expected.step} (predicted: up to {expected.step_seconds:.0f} s)"
        return ""

    @property
    def stop_time(self) -> Interval | None:
        """The exit latency after a signal other than SIGKILL. It is unbounded without an exit."""
        if self.latency is None or self.signal == "KILL":
            return None
        return Interval(self.latency.lo, math.inf) if self.kind is ExitClass.NONE else self.latency

    @property
    def shutdown_time(self) -> Interval | None:
        """The `stop_time` that `max_exit` limits. It is None after a signal during startup."""
        return None if self.late else self.stop_time


def plain_signal(name: str) -> str:
    """Return a signal's name without its prefix, such as INT for SIGINT."""
    return name.upper().removeprefix("SIG")


def exits_of(
    logs: LogEvidence,
    cluster: ev.ClusterDescribed | None,
    processes: Mapping[str, list[NodeProcess]],
    limit_at: Callable[[int], float | None],
) -> list[Exit]:
    """Return every exit of a node's process during a run, in journal order.

    Exits in an orderly reboot are omitted, because neither their status nor their latency is known.
    ``limit_at`` returns the user's `max_exit` at a position in the journal, if one is set there.
    """
    exits = [
        exit_
        for node_processes in processes.values()
        for position, process in enumerate(node_processes)
        for exit_ in _exits(
            logs,
            cluster,
            process,
            node_processes[position + 1 : position + 2],
            limit_at(process.exited_index),
        )
    ]
    return sorted(exits, key=lambda exit_: exit_.index)


def _exits(
    logs: LogEvidence,
    cluster: ev.ClusterDescribed | None,
    process: NodeProcess,
    following: list[NodeProcess],
    limit: float | None,
) -> list[Exit]:
    exits = [_not_exited(process, sent) for sent in process.signals if sent.not_exited is not None]
    if process.exited is not None and process.exited.signal != REBOOT:
        exits = [exit_ for exit_ in exits if not exit_.unfinished]  # its result is now known
        exits.append(_ended(logs, cluster, process, process.exited, following, limit))
    return exits


def _not_exited(process: NodeProcess, sent: Signal) -> Exit:
    event = sent.not_exited
    assert event is not None  # noqa: S101 - checked by the caller
    name = plain_signal(event.signal)
    why = f"still running {event.waited:.1f} s after SIG{name}"
    if event.unfinished:
        why += f", and {event.unfinished}"
    elif event.sigign and _ignores(event.sigign, name):
        why += f", which the process ignores (SigIgn {event.sigign})"
    elif event.sigign:
        why += f" (SigIgn {event.sigign})"
    return Exit(
        node=process.node,
        process=process,
        index=sent.not_exited_index,
        kind=ExitClass.NONE,
        signal=name,
        latency=Interval(event.waited, event.waited),
        status=None,
        why=why,
        unfinished=bool(event.unfinished),
    )


def _ignores(sigign: str, name: str) -> bool:
    """Return whether a hexadecimal SigIgn mask contains a signal. Bit 0 is signal 1."""
    try:
        return bool(int(sigign, 16) >> (_number(name) - 1) & 1)
    except ValueError:
        return False


def _number(name: str) -> int:
    try:
        return int(LinuxSignal[f"SIG{name}"])
    except KeyError:
        return 0


def _ended(
    logs: LogEvidence,
    cluster: ev.ClusterDescribed | None,
    process: NodeProcess,
    event: ev.NodeExited,
    following: list[NodeProcess],
    limit: float | None,
) -> Exit:
    signalled = process.ending_signal
    name = plain_signal(signalled.signal) if signalled else ""
    by_another = event.signal and plain_signal(event.signal) != name
    latency = None if by_another else event.latency
    if latency is None and signalled is not None:
        latency = event.at.minus(signalled.at)
    late = signalled is not None and _came_early(process, signalled)
    case = _Case(logs, cluster, process, event, name, latency, late, following, limit)
    kind, why, hint = case.judged()
    return Exit(
        node=process.node,
        process=process,
        index=process.exited_index,
        kind=kind,
        signal=name,
        latency=latency if signalled else None,
        status=event.status,
        why=why,
        late=late,
        at=event.at,
        hint=hint,
        is_failed_start=case.is_failed_start(),
    )


def describe_status(status: int | None) -> str:
    """Return a journal's exit status as text: "status 1", or the signal's name if it is negative."""
    if status is None:
        return "an unknown status"
    if status >= 0:
        return f"status {status}"
    return next((signal.name for signal in LinuxSignal if signal == -status), f"signal {-status}")


def _came_early(process: NodeProcess, signalled: ev.NodeSignalled) -> bool:
    return process.started is not None and not process.ready_before(signalled)


class _Class(NamedTuple):
    """The classification of an exit, the reason for it, and a hint if evidence is missing."""

    kind: ExitClass
    why: str
    hint: str = ""


class _Case(Record, frozen=True):
    """Classifies one process exit from its signal, exit status, latency and log lines."""

    logs: LogEvidence
    cluster: ev.ClusterDescribed | None
    process: NodeProcess
    event: ev.NodeExited
    signal: str
    latency: Interval | None
    late: bool
    following: list[NodeProcess]
    limit: float | None

    def judged(self) -> _Class:
        status = self.event.status
        if self.process.supervisor_kill:
            return _Class(ExitClass.KILLED, self.process.supervisor_kill.text)
        if not self.signal:
            shown = f"with {describe_status(status)}"
            if self.process.ended_by_removal:
                kind = ExitClass.CRASHED if status else ExitClass.GRACEFUL
                return _Class(kind, f"it had been removed from its cluster, and exited {shown}")
            return _Class(ExitClass.CRASHED, f"it exited unexpectedly {shown}")
        if self.signal == "KILL" and status in (None, -_number("KILL")):
            return _Class(ExitClass.KILLED, "terminated by SIGKILL from raftfleet")
        if status and status < 0 and not (self._by_sent_signal or status == self._graceful_status):
            why = f"terminated by {describe_status(status)}, which raftfleet did not send"
            return _Class(ExitClass.CRASHED, why)
        return self._asked_to_stop(status)

    def _asked_to_stop(self, status: int | None) -> _Class:
        markers = self._markers()
        status_text = (
            "its exit status was not recorded" if status is None else describe_status(status)
        )
        if "forced" in markers:
            return _Class(ExitClass.FORCED, f"its log shows a forced exit ({status_text})")
        watchdog = self.cluster.watchdog if self.cluster else None
        if watchdog is not None and self.latency is not None and self.latency.hi >= watchdog:
            return _Class(
                ExitClass.FORCED, f"the exit took as long as the watchdog timeout ({watchdog:g} s)"
            )
        if status and status > 0 and status != self._graceful_status:
            return _Class(ExitClass.CRASHED, status_text)
        gap = self._gap()
        if self._wanted and markers.issuperset(self._wanted) and (not gap or gap.rotated):
            return self._in_time()
        return self._without_lines(status, status_text, gap)

    def _without_lines(self, status: int | None, status_text: str, gap: LogGap | None) -> _Class:
        silent = self.logs.silent(self.process.node)
        contradicts = bool(self._wanted) and not (gap or silent)
        if self._proves(status, contradicts=contradicts):
            return self._in_time()
        if self._by_sent_signal:
            # A program may shut down cleanly and then re-raise the signal for its parent to see.
            status_text = (
                f"SIG{self.signal} terminated it, either before or after a graceful shutdown"
            )
        elif status == 0:
            status_text = "status 0 alone does not prove a graceful shutdown"
        if gap:
            return _Class(ExitClass.UNKNOWN, f"{status_text}, and {gap.text}", gap.hint)
        if self.cluster is None:
            return _Class(ExitClass.UNKNOWN, "the journal does not describe how this system exits")
        if self._by_sent_signal and not (self._wanted and silent):
            return _Class(ExitClass.KILLED, f"it had no handler for SIG{self.signal}")
        if not self._wanted:
            return _Class(
                ExitClass.UNKNOWN, "the adapter defines no log line that proves a graceful shutdown"
            )
        # If the product can force an exit, no status would make up for a missing line.
        if status is None and (silent or not self._may_force):
            return _Class(
                ExitClass.UNKNOWN, f"{status_text}, and its log shows no complete shutdown"
            )
        if silent:
            return _Class(ExitClass.UNKNOWN, f"{status_text}, and {SILENT}", HINT_SILENT)
        missing_marker = next(name for name in self._wanted if name not in self._markers())
        kind = ExitClass.FORCED if self._may_force else ExitClass.CRASHED
        text = f"its log does not contain {self.cluster.markers[missing_marker]!r}"
        return _Class(kind, text if status is None else f"{describe_status(status)}, but {text}")

    def is_failed_start(self) -> bool:
        """Return whether a starting node has handled the signal, but then exited with an error."""
        if not self.late or self.event.status is not None:
            return self.late and self.event.status == 1
        watchdog = (self.cluster and self.cluster.watchdog) or math.inf
        is_early = self.latency is not None and self.latency.hi < watchdog
        return is_early and self._markers() & {*_SHUTDOWN_LINES, "forced"} == {_SHUTDOWN_LINES[0]}

    def _proves(self, status: int | None, *, contradicts: bool) -> bool:
        """Return whether the exit status alone proves a graceful shutdown.

        ``contradicts`` is true if the log should show the shutdown but does not.
        """
        if status is None or self.cluster is None:
            return False
        if status == 0:
            return not self._may_force
        if status < 0:  # the process re-raised the signal, or exited with 128 plus its number
            return self._graceful_status < 0 and not (contradicts or (self._wanted and self.late))
        return not self._wanted

    @property
    def _may_force(self) -> bool:
        """Whether the product can abort a hung shutdown and still exit as if it had been graceful."""
        return self.cluster is not None and (
            self.cluster.watchdog is not None or "forced" in self.cluster.markers
        )

    @property
    def _by_sent_signal(self) -> bool:
        return self.event.status == -_number(self.signal)

    @property
    def _graceful_status(self) -> int:
        """The exit status that a graceful shutdown has in the journal.

        A shell's status of 128 + N is recorded as -N, so 143 (SIGTERM) becomes -15.
        """
        status = self.cluster.exit_status if self.cluster else 0
        return 128 - status if status > 128 else status

    def _markers(self) -> set[str]:
        return self.logs.markers(self.process, self.following)

    def _gap(self) -> LogGap | None:
        signalled = self.process.ending_signal
        reach = self.event.at.lo if signalled is None else signalled.at.lo
        return self.logs.gap(self.process.node, self.process.exited_index, reach)

    @property
    def _wanted(self) -> list[str]:
        """The kinds of log line, such as "terminating", that this product logs in a clean shutdown."""
        return [name for name in _SHUTDOWN_LINES if self.cluster and name in self.cluster.markers]

    @property
    def _product_limit(self) -> float:
        """The limit by the product's design. A supervisor enforces its own limit with a kill."""
        if expected := self.process.expected_exit:
            return expected.seconds if expected.is_limit else math.inf
        return self.cluster.exit_bound if self.cluster else math.inf

    def _in_time(self) -> _Class:
        """Classify a clean shutdown as graceful or slow, depending on its latency."""
        bound = self.limit or self._product_limit
        if self.latency is not None and self.latency.lo > bound and not self.late:
            return _Class(ExitClass.SLOW, f"over the limit of {bound:g} s")
        return _Class(
            ExitClass.GRACEFUL, "late: the signal came during start-up" if self.late else ""
        )
