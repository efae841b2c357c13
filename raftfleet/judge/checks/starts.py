"""`starts`: every node that was started must become ready and keep running.

A node is ready when it listens on all its ports and the cluster reports it as a member. It is
allowed to make no progress for `raft_start_timeout` seconds. A node that does not return from its
last start fails every drill, even if the drill does not list this check. The finding quotes the
logged cause with its innermost exception, or names the signal that ended the process.

`build-check` and `full` also start the whole cluster between their drills. If it does not form, the
next drill fails without injecting a fault.
"""

import re
from collections.abc import Iterator

from msgspec.structs import replace

from raftfleet.domain.cluster.cluster_state import ProcessState
from raftfleet.domain.log_wording import describes_error
from raftfleet.domain.stack_traces import stack_traces
from raftfleet.journal import events as ev
from raftfleet.journal.fold import same_process
from raftfleet.judge.analysis.exits import describe_status
from raftfleet.judge.analysis.log_evidence import is_own_exit
from raftfleet.judge.analysis.readiness import abandoned_wait, expired_wait
from raftfleet.util.reasons import LAST_LINES, Cause
lazy from raftfleet.judge.analysis.drill import DrillFacts
lazy from raftfleet.judge.analysis.processes import NodeProcess

from .exit_advice import HINT_START_TIMEOUT, exit_advice, is_crash
from .finding import Check, Examines, Finding, Severity
from .missing_evidence import HINT_RERUN
from .standard import AFTER_START
from .traits import Excuse, Precedence, Stage, Trait, Traits

__all__ = ["STARTS", "unformed_cluster"]

_LONGEST = 400
_GO_FRAME = re.compile(r"\s*[\w.-]+/\S+\(.*\)")
"""A frame of a Go stack trace, whose function can be named like an error, such as `Panicf`."""


def _judge(window: DrillFacts) -> Iterator[Finding]:
    started = window.started()
    for process in started:
        for finding in _process(window, process):
            is_violation = finding.severity is Severity.VIOLATION
            yield replace(finding, stated=is_violation and _has_not_returned(window, process))
    yield from _never_began(window)
    if not started and not window.of(ev.NodeStartIntent) and not _survived(window):
        yield Finding(
            "starts",
            Severity.GAP,
            "no node was started during the drill, so there is no start to check",
            hint="add a `raft_start` task for a stopped node to the drill, or remove `starts` from `expects:`",
        )


def unformed_cluster(window: DrillFacts) -> Iterator[Finding]:
    """Yield a violation if the cluster did not form in a start that was under test before the drill."""
    if window.ended and Cause.CLUSTER_NOT_FORMED in window.ended.causes:
        text = f"the cluster did not start before this drill: {window.ended.aborted}"
        hint = "read the node's last output in the error of the failed task. If the node was only slow, raise `raft_start_timeout`"
        yield Finding("starts", Severity.VIOLATION, text, hint=hint)


def _has_not_returned(window: DrillFacts, process: NodeProcess) -> bool:
    """Return whether a node's last start failed, although no fault remains that could explain it."""
    is_last = not any(
        other.index > process.index and window.inside(other.index)
        for other in window.processes[process.node]
    )
    if not is_last or window.after.faults or window.drill.leaves == "down":
        return False
    if window.after.node(process.node).process is ProcessState.DOWN:
        return True
    # Readiness also depends on the status of the other nodes.
    is_observed = not any(
        window.observation_gaps.lost(n, process.began) for n in window.after.nodes
    )
    return process.ready is None and is_observed and expired_wait(window, process)


def _survived(window: DrillFacts) -> bool:
    """Return whether a fault took effect and no node was down at the end of the drill.

    Such a drill may have had no reason to start a node.
    """
    return bool(window.faults) and all(
        node.process is not ProcessState.DOWN for node in window.after.nodes.values()
    )


def _process(window: DrillFacts, process: NodeProcess) -> Iterator[Finding]:
    stop_wanted = (
        process.ending_signal is not None
        or process.stop_intent is not None
        or bool(process.signals)
    )
    if process.ready is None or (
        process.signals and not process.ready_before(process.signals[0].sent)
    ):
        yield from _never_ready(window, process, stop_wanted=stop_wanted)
        return
    yield from _incomplete(window, process, process.ready)
    if process.vanished is not None and window.inside(process.vanished_index):
        if process.stop_intent is None and not process.rebooted:
            text = "disappeared after it became ready"
            yield _ended(window, process, text, process.vanished)
    elif process.exited is not None and not stop_wanted and window.inside(process.exited_index):
        at = process.exited.at.hi
        if not window.without_power(process.node, at):
            text = f"exited after it became ready ({describe_status(process.exited.status)})"
            yield _ended(window, process, text, at)


def _never_ready(
    window: DrillFacts, process: NodeProcess, *, stop_wanted: bool
) -> Iterator[Finding]:
    if stop_wanted:
        yield Finding(
            "starts",
            Severity.NOTE,
            f"{process.node} was started and then stopped again before it was ready, so the drill did not check whether that start would have succeeded",
            process.node,
        )
    elif process.exited is not None:
        text = f"exited before it was ready ({describe_status(process.exited.status)})"
        yield _ended(window, process, text, process.exited.at.hi)
    elif process.rebooted:
        text = f"the host of {process.node} rebooted before the node was ready"
        hint = "find the cause of the reboot with `journalctl -b -1` on that host, and run the drill again"
        yield Finding("starts", Severity.GAP, text, process.node, hint=hint)
    elif process.vanished is not None:
        yield _ended(window, process, "disappeared before it was ready", process.vanished)
    elif process.wiped_at is not None:
        text = f"{process.node} was removed before it was observed to be ready"
        yield Finding("starts", Severity.GAP, text, process.node)
    elif failed := _failed_step(window, process):
        text = f"{process.node} did not become ready, because the step `{failed.step}` failed: {failed.error}"
        hint = f"check the inventory variables that the step `{failed.step}` uses, then run `raftfleet heal`"
        yield Finding("starts", Severity.GAP, text, process.node, hint=hint)
    elif window.observation_gaps.lost(process.node, process.began) or (
        window.cut and not _has_not_returned(window, process)
    ):
        text = f"it is unknown whether {process.node} became ready: raftfleet could not observe it after its start"
        yield Finding("starts", Severity.GAP, text, process.node, hint=HINT_RERUN)
    elif abandoned := abandoned_wait(window, process):
        text = f"it is unknown whether {process.node} became ready: {abandoned}"
        yield Finding("starts", Severity.GAP, text, process.node, hint=HINT_RERUN)
    else:
        why = window.after.node(process.node).not_ready
        text = "was started and never became ready" + (f", because {why}" if why else "")
        if error := window.run.logs.persistent_error(process, window.end):
            text += f"; it logged: {error[:_LONGEST]}"
        yield replace(_wrong(process, text, window.end), has_cause=bool(error))


def _failed_step(window: DrillFacts, process: NodeProcess) -> ev.AfterStartEnded | None:
    """Return the failure of an action that a node needs after starting, such as unsealing.

    Returns None if there was no such action, or if its last attempt succeeded.
    """
    attempts = [
        event
        for event in window.of(ev.AfterStartEnded)
        if event.node == process.node and event.t >= process.began
    ]
    return attempts[-1] if attempts and attempts[-1].error else None


def _incomplete(window: DrillFacts, process: NodeProcess, ready: ev.NodeReady) -> Iterator[Finding]:
    """Yield violations for a node that was recorded as ready but did not start properly.

    The node must listen on all its ports, be a voter, and run in the process that raftfleet
    started.
    """
    ports = window.cluster.ports.get(process.node, ()) if window.cluster else ()
    held = set(ready.listening)
    closed = [
        port for port in ports if not port.beside and not held & {port.name, str(port.number)}
    ]
    if closed:
        names = ", ".join(f"{port.name} ({port.number})" for port in closed)
        yield _wrong(process, f"does not listen on {names}", ready.t)
    if process.node not in ready.seen_by:
        yield _wrong(process, "does not report itself as a voter of every Raft group", ready.t)
    if not same_process(process.incarnation, ready.incarnation):
        yield _wrong(
            process,
            "became ready in a different process than the one that raftfleet started",
            ready.t,
        )


def _never_began(window: DrillFacts) -> Iterator[Finding]:
    """Report attempted starts that never produced a process."""
    causes = window.ended.causes if window.ended else ()
    has_failed = Cause.START_FAILED in causes and not window.after.faults
    meant: dict[str, ev.NodeStartIntent] = {}
    for _, event in window.notable:
        if isinstance(event, ev.NodeStartIntent):
            meant[event.node] = event
        elif isinstance(event, ev.NodeStarted | ev.NodeFound) and (
            event.incarnation or not has_failed
        ):
            meant.pop(event.node, None)
    for node, event in meant.items():
        unseen = (window.cut and not has_failed) or window.observation_gaps.lost(node, event.t)
        text = (
            f"it is unknown whether {node} was started: raftfleet could not observe it after the start command"
            if unseen
            else f"{node} could not be started"
        )
        severity = Severity.GAP if unseen else Severity.VIOLATION
        finding = Finding(
            "starts", severity, text, node, t=event.t, stated=has_failed and not unseen
        )
        error = "" if unseen else _error_of_start(window, event)
        hint = exit_advice(None, has_error=bool(error))
        yield replace(finding, message=text + _quoted(error), hint=hint)


def _error_of_start(window: DrillFacts, intent: ev.NodeStartIntent) -> str:
    failed = (result.t for result in window.of(ev.TaskResult) if result.t >= intent.t)
    until = next(failed, window.end)
    return window.run.logs.fatal_error(intent.node, intent.t, until, any_level=True)


def _ended(window: DrillFacts, process: NodeProcess, text: str, t: float) -> Finding:
    """Return a violation for an unexpected exit, with its logged cause and advice that fits it."""
    if (kill := process.supervisor_kill) and kill.is_start_timeout:
        finding = _wrong(process, f"{text}: it was {kill.text}", t)
        return replace(finding, hint=HINT_START_TIMEOUT, has_cause=True)
    status = process.exited.status if process.exited else None
    error = window.run.logs.last_error(process, t)
    if not error and is_own_exit(status):
        error = _printed_error(window, process.node, t)
    finding = _wrong(process, text + _quoted(error), t)
    hint = exit_advice(status, has_error=bool(error))
    return replace(finding, hint=hint, has_cause=is_crash(status))


def _printed_error(window: DrillFacts, node: str, since: float) -> str:
    """Return the error in the last output of a node, as the task that started it has quoted it.

    A node that fails before it has opened its log file reports the cause only there.
    """
    for result in window.of(ev.TaskResult):
        problem, _, output = str(result.result.get("msg", "")).partition(LAST_LINES)
        if result.t >= since and problem.startswith(f"{node} "):
            lines = [line for line in output.splitlines() if not _GO_FRAME.fullmatch(line)]
            errors = [trace.exception for trace in stack_traces(lines)]
            if errors := errors or [line for line in lines if describes_error(line)]:
                return errors[-1].strip()
    return ""


def _quoted(error: str) -> str:
    return f"; last logged error: {error[:_LONGEST]}" if error else ""


def _wrong(process: NodeProcess, text: str, t: float) -> Finding:
    return Finding("starts", Severity.VIOLATION, f"{process.node} {text}", process.node, t=t)


STARTS = Check(
    "starts",
    _judge,
    hint="fix the last error in the node's output in logs/. If there is none, check its quorum, or raise `raft_start_timeout`",
    examines=Examines(
        "start",
        lambda window: sum(process.ready is not None for process in window.started()),
        absent="no node was started and then seen to be ready",
    ),
    traits=Traits(
        Stage.PROCESS,
        Excuse.RECOVERY,
        own_node=Excuse.SLOWDOWN,
        flags=Trait.OWN_ACTIONS | Trait.DATED_LATE | Trait.IRREVERSIBLE,
        rank=6,
        standard=AFTER_START,
        precedence=Precedence.NODE_NOT_BACK,
    ),
)
