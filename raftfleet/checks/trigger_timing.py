"""Check that each triggered fault took effect while its trigger condition still held."""

from __future__ import annotations

from typing import TYPE_CHECKING

from raftfleet.analysis.triggered_faults import strikes
from raftfleet.journal import events as ev

from .finding import Finding, Severity

if TYPE_CHECKING:
    from collections.abc import Iterator

    from raftfleet.analysis.drill import DrillFacts
    from raftfleet.analysis.triggered_faults import Strike
    from raftfleet.journal.values import Interval

__all__ = ["struck_in_time"]

_NAME = "evidence"
_HINT = "make the condition last longer, for example with more data or a slow link"


def struck_in_time(window: DrillFacts) -> Iterator[Finding]:
    """Yield a note on the timing of each triggered fault, or a gap if it missed its condition."""
    said = [window.ended.aborted if window.ended else ""]
    said += [  # a failed task is already reported as a gap, unless its failure is ignored
        str(result.result.get("msg", ""))
        for result in window.of(ev.TaskResult)
        if result.status == "failed" and not (result.ignored or result.rescued)
    ]
    for strike in strikes(window):
        fault, reason = strike.awaits.fault, strike.struck.reason if strike.struck else ""
        if strike.due and strike.nodes:
            severity = Severity.NOTE if strike.in_time else Severity.GAP
            hint = "" if strike.in_time else _HINT
            yield Finding(
                _NAME, severity, _told(strike), strike.due.node, t=strike.due.t, hint=hint
            )
        elif strike.struck and not (reason and any(reason in text for text in said)):
            yield Finding(
                _NAME,
                Severity.GAP,
                f"{fault} was not injected: {reason or 'no target node was left'}",
            )


def _told(strike: Strike) -> str:
    """Describe how long after its trigger a fault took effect, and whether that was in time."""
    assert strike.due is not None  # noqa: S101 - checked by the caller
    node, condition = strike.due.node, strike.awaits.condition
    what = f"{strike.awaits.fault} of {', '.join(strike.nodes)}"
    if strike.effect is None:
        return f"{what} came too late: there was nothing left to inject it into after {node} was {condition}"
    after = _seconds(strike.effect.minus(strike.due.at))
    took = f"{what} took effect {after} after {node} was first {condition}"
    if strike.in_time or strike.over is None:
        return took
    lasted = _seconds(strike.over.minus(strike.due.at))
    return f"{took}, but that state lasted only {lasted} and may have ended before"


def _seconds(span: Interval) -> str:
    return f"{span.lo:.2f}-{span.hi:.2f} s"
