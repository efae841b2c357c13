"""`exits-graceful`: every node that was asked to stop must shut down cleanly and in time.

An exit is graceful if the log shows a shutdown. For a system without a shutdown watchdog, the exit
status can also prove it. The other outcomes are `slow`, `forced` (by the system's own watchdog),
`killed`, `crashed`, `none` (still running) and `unknown`.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from raftfleet.analysis.exits import Exit, ExitClass

from .finding import Check, Finding, Severity
from .missing_evidence import HINT_RERUN

if TYPE_CHECKING:
    from collections.abc import Iterator

    from raftfleet.analysis.drill import DrillFacts

__all__ = ["EXITS_GRACEFUL"]

_TEXTS = {
    ExitClass.SLOW: "exited slowly",
    ExitClass.FORCED: "was terminated by its own watchdog",
    ExitClass.KILLED: "was killed early",
    ExitClass.CRASHED: "crashed",
    ExitClass.NONE: "did not exit",
}


def _judge(window: DrillFacts) -> Iterator[Finding]:
    unseen = [
        process
        for process in window.present
        if process.stop_intent is not None and window.inside(process.vanished_index)
    ]
    for process in unseen:
        text = f"it is unknown how {process.node} exited: its host was unreachable when the node was being stopped"
        yield Finding(
            "exits-graceful", Severity.GAP, text, process.node, t=process.vanished, hint=HINT_RERUN
        )
    if not window.exits and not unseen:
        yield Finding(
            "exits-graceful",
            Severity.GAP,
            "no node was stopped during the drill, so there is no shutdown to check",
            hint="add a `raft_stop` task to the drill, or remove `exits-graceful` from `expects:`",
        )
    for exit_ in window.exits:
        yield from _exit(exit_)


def _exit(exit_: Exit) -> Iterator[Finding]:
    t = exit_.at.hi if exit_.at else None
    if exit_.kind is ExitClass.UNKNOWN:
        text = f"it is unknown whether {exit_.node} exited gracefully: {exit_.why}"
        yield Finding("exits-graceful", Severity.GAP, text, exit_.node, t=t, hint=exit_.hint)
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
        text = f"{exit_.node} {_TEXTS[exit_.kind]}{after}: {exit_.why}"
        # The crash of a node that has just been removed does not affect the cluster.
        removed = exit_.process.ended_by_removal
        severity = Severity.WARNING if removed else Severity.VIOLATION
        yield Finding("exits-graceful", severity, text, exit_.node, t=t)


EXITS_GRACEFUL = Check(
    "exits-graceful", _judge, hint="read the end of the node's log in logs/ of the run directory"
)
