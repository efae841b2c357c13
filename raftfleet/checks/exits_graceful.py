"""`exits-graceful`: every node that was asked to stop must shut down cleanly and in time."""

from __future__ import annotations

from typing import TYPE_CHECKING

from raftfleet.analysis.exits import Exit, ExitClass

from .finding import Check, Finding, Severity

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
        yield Finding("exits-graceful", Severity.GAP, text, process.node, t=process.vanished)
    if not window.exits and not unseen:
        yield Finding(
            "exits-graceful", Severity.GAP, "no node was stopped, so there is no exit to check"
        )
    for one in window.exits:
        yield from _exit(one)


def _exit(one: Exit) -> Iterator[Finding]:
    t = one.at.hi if one.at else None
    if one.kind is ExitClass.UNKNOWN:
        text = f"it is unknown whether {one.node} exited gracefully: {one.why}"
        yield Finding("exits-graceful", Severity.GAP, text, one.node, t=t, hint=one.hint)
    elif one.kind is ExitClass.GRACEFUL or (one.kind, one.signal) == (ExitClass.KILLED, "KILL"):
        return
    elif one.process.supervisor_kill and one.kind is ExitClass.KILLED:
        # Without a stop request, `bystanders-alive` reports the kill.
        if one.signal:
            text = f"{one.node} did not exit after SIG{one.signal}, and was {one.why}"
            yield Finding("exits-graceful", Severity.VIOLATION, text, one.node, t=t)
    else:
        after = "" if one.latency is None else f" {one.latency.middle:.2f} s after SIG{one.signal}"
        text = f"{one.node} {_TEXTS[one.kind]}{after}: {one.why}"
        # The crash of a node that has just been removed does not affect the cluster.
        removed = one.process.ended_by_removal
        severity = Severity.WARNING if removed else Severity.VIOLATION
        yield Finding("exits-graceful", severity, text, one.node, t=t)


EXITS_GRACEFUL = Check(
    "exits-graceful", _judge, hint="read the end of the node's log in logs/ of the run directory"
)
