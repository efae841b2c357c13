"""`exits-graceful`: every node that was asked to stop must shut down cleanly and in time.

An exit is graceful if the log shows a shutdown. For a system without a shutdown watchdog, the exit
status can also prove it. The other outcomes are `slow`, `forced` (by the system's own watchdog),
`killed`, `crashed`, `none` (still running) and `unknown`.

An exit is `slow` only if it exceeds a limit of the product's design, or `stop.within` of a
description. That limit includes the waits that the audit predicts, such as etcd's for its watches.
If `raft_recovery_limit` ends the wait for a shutdown that is still advancing, the result is unknown.

The user's `max_exit` replaces the product's time limit for each node. It applies even if the drill
does not list this check under `expects:`.

If a node is stopped during its start and exits with status 1, `known_defects` and `accepted_defects`
refer to the violation as `exit-during-start`. If the status is unknown, as for a node that was started
by hand, that applies to a shutdown that began and ended early.
"""

import math
from collections.abc import Iterator

from raftfleet.domain.values import Interval
from raftfleet.judge.analysis.exits import Exit, ExitClass
from raftfleet.judge.analysis.limits import meets
from raftfleet.judge.analysis.spans import longest_of
lazy from raftfleet.judge.analysis.drill import DrillFacts
lazy from raftfleet.judge.analysis.processes import NodeProcess

from .delayed_stops import delay_warnings
from .finding import Check, Examines, Finding, Severity
from .missing_evidence import HINT_RERUN
from .standard import AFTER_GRACEFUL_STOP
from .traits import Excuse, Stage, Trait, Traits

__all__ = ["EXITS_GRACEFUL", "slowest_exit"]

_TEXTS = {
    ExitClass.SLOW: "exited slowly",
    ExitClass.FORCED: "was terminated by its own watchdog",
    ExitClass.KILLED: "was killed early",
    ExitClass.CRASHED: "crashed",
    ExitClass.NONE: "did not exit",
}

_HINTS = {
    ExitClass.FORCED: "check the signal handler, and whether a step of the shutdown waits for other nodes, such as leaving the cluster",
    ExitClass.KILLED: "check that the process handles the stop signal, and that no wrapper such as `cargo run` receives it instead",
    ExitClass.CRASHED: "fix the error or panic at the end of the node's output, in logs/ of the run directory",
    ExitClass.NONE: "check that the process handles the stop signal, and that its shutdown does not wait for other nodes",
}
_HINT_UNFINISHED = "let the node finish, raise `raft_recovery_limit`, and run the drill again"
_HINT_UNUSUAL = "find the slow step at the end of the node's log in logs/. To make such an exit fail the drill, set `max_exit`"


def slowest_exit(window: DrillFacts) -> Interval | None:
    """Return the longest exit latency that `max_exit` limits, or None if no node was shut down."""
    times = [exit_.shutdown_time for exit_ in window.exits]
    if any(map(_was_shut_down, _unseen(window))) or (window.holes and any(times)):
        times.append(Interval(0.0, math.inf))
    return longest_of(times)


def _unseen(window: DrillFacts) -> list[NodeProcess]:
    return [
        process
        for process in window.present
        if process.stop_intent is not None and window.inside(process.vanished_index)
    ]


def _was_shut_down(process: NodeProcess) -> bool:
    return process.stop_intent is not None and process.stop_intent.signal != "KILL"


def _judge(window: DrillFacts) -> Iterator[Finding]:
    yield from delay_warnings(window, "exits-graceful", "stop")
    unseen, limited = _unseen(window), "exit" in window.drill.stated
    for process in unseen:
        text = f"it is unknown how {process.node} exited: its host was unreachable when the node was being stopped"
        yield Finding(
            "exits-graceful",
            Severity.GAP,
            text,
            process.node,
            t=process.vanished,
            hint=HINT_RERUN,
            stated=limited and _was_shut_down(process),
        )
    if not window.exits and not unseen:
        yield Finding(
            "exits-graceful",
            Severity.GAP,
            "no node was stopped during the drill, so there is no shutdown to check",
            hint="add a `raft_stop` task to the drill, or remove `exits-graceful` from `expects:`",
        )
    for exit_ in window.exits:
        if not (limited and exit_.kind is ExitClass.SLOW):
            yield from _exit(exit_, window.cluster.watchdog if window.cluster else None)
        if exit_.kind is ExitClass.GRACEFUL:
            yield from _explain_duration(exit_, limited=limited)
        if limited:
            yield from _check_limit(window, exit_)


def _explain_duration(exit_: Exit, *, limited: bool) -> Iterator[Finding]:
    """Name the cause of a long shutdown, or warn about an unusual one to which no limit applies."""
    took, expected = exit_.shutdown_time, exit_.process.expected_exit
    if took is None:
        return
    text = f"{exit_.node} took {took.middle:.1f} s to exit"
    if exit_.cause:
        text += f" because of {exit_.cause}"
        yield Finding("exits-graceful", Severity.NOTE, text, exit_.node, stated=True)
    elif expected and took.lo > expected.seconds and not limited:
        text += f", although it usually needs at most {expected.seconds:g} s"
        yield Finding("exits-graceful", Severity.WARNING, text, exit_.node, hint=_HINT_UNUSUAL)


def _check_limit(window: DrillFacts, exit_: Exit) -> Iterator[Finding]:
    """Yield a finding if an exit took, or may have taken, longer than the user's limit."""
    limit, source = window.drill.budget["exit"], window.drill.stated["exit"]
    took = exit_.shutdown_time
    if took is None or (is_met := meets(took, limit)):
        return
    if exit_.kind is ExitClass.NONE:
        text = f"{exit_.node} was still running {took.lo:.1f} s after SIG{exit_.signal}"
        hint = "wait longer for the exit: set `stop_grace` to more than the limit"
    else:
        text = f"{exit_.node} took {took.lo:.3f}-{took.hi:.3f} s to exit"
        hint = "run the drill again, or set a limit outside the measured range"
    if is_met is False:
        text += f" because of {exit_.cause}" if exit_.cause else ""
        severity, text, hint = Severity.VIOLATION, f"{text}, over the limit ({source})", ""
    else:
        severity, text = Severity.GAP, f"{text}, so it may have exceeded the limit ({source})"
    t = exit_.at.hi if exit_.at else None
    yield Finding("exits-graceful", severity, text, exit_.node, t=t, hint=hint, stated=True)


def _exit(exit_: Exit, watchdog: float | None) -> Iterator[Finding]:
    t = exit_.at.hi if exit_.at else None
    if exit_.kind is ExitClass.UNKNOWN:
        text = f"it is unknown whether {exit_.node} exited gracefully: {exit_.why}"
        yield Finding("exits-graceful", Severity.GAP, text, exit_.node, t=t, hint=exit_.hint)
    elif exit_.unfinished:
        text = f"it is unknown whether {exit_.node} will exit gracefully: it was {exit_.why}"
        yield Finding("exits-graceful", Severity.GAP, text, exit_.node, hint=_HINT_UNFINISHED)
    elif exit_.kind is ExitClass.GRACEFUL or (exit_.kind, exit_.signal) == (
        ExitClass.KILLED,
        "KILL",
    ):
        return
    elif exit_.process.supervisor_kill and exit_.kind is ExitClass.KILLED:
        # Without a stop request, `bystanders-alive` reports the kill.
        if exit_.signal:
            text = f"{exit_.node} did not exit after SIG{exit_.signal}, and was {exit_.why}"
            yield Finding("exits-graceful", Severity.VIOLATION, text, exit_.node, t=t)
    else:
        after = ""
        if latency := exit_.latency:
            took = (
                f"{latency.lo:.2f}-{latency.hi:.2f}"
                if latency.imprecise
                else f"{latency.middle:.2f}"
            )
            after = f" {took} s after SIG{exit_.signal}"
        what, hint = _TEXTS[exit_.kind], _HINTS.get(exit_.kind, "")
        if exit_.kind is ExitClass.FORCED and latency and latency.hi < (watchdog or 0) / 2:
            what = "exited without a complete shutdown"
            hint = "check that the stop signal starts the shutdown, and that no code exits before its end"
        text = f"{exit_.node} {what}{after}: {exit_.why}"
        # The crash of a node that has just been removed does not affect the cluster.
        removed = exit_.process.ended_by_removal
        severity = Severity.WARNING if removed else Severity.VIOLATION
        is_known = exit_.is_failed_start and (exit_.kind is ExitClass.CRASHED or not exit_.status)
        defect = "exit-during-start" if is_known else ""
        yield Finding("exits-graceful", severity, text, exit_.node, t=t, hint=hint, rule=defect)


EXITS_GRACEFUL = Check(
    "exits-graceful",
    _judge,
    hint="find the slow step of the shutdown, such as draining connections, from the timestamps at the end of the node's log in logs/",
    examines=Examines(
        "shutdown",
        lambda window: sum(exit_.signal != "KILL" for exit_ in window.exits),
        absent="no shutdown was observed",
    ),
    traits=Traits(
        Stage.EXIT,
        Excuse.HOLE,
        own_node=Excuse.ANY_FAULT | Excuse.OUTSIDE_RESTART,
        flags=Trait.OWN_ACTIONS
        | Trait.ONE_PROCESS
        | Trait.DATED_AT_ONSET
        | Trait.IRREVERSIBLE
        | Trait.TIMING,
        needs="logs",
        standard=AFTER_GRACEFUL_STOP,
    ),
)
