"""`returns-to-normal`: a drill must cause no unknown error, and no symptom that outlasts its faults.

This check is for the developers of a product, and runs only if the drill expects it. It reports:

- an ERROR line that matches no log rule;
- lines that are harmless during a fault, such as an unreachable peer, but continue in the second
  half of the time after all nodes are back;
- a running node that is missing from a node list at the end of the drill.

An error about a healthy peer that does not continue is a warning, because a busy host can cause it.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from msgspec.structs import replace

from raftfleet.journal import events as ev

from .finding import Check, Examines, Finding, Severity
from .logs_clean import about_lines, collected_logs

if TYPE_CHECKING:
    from collections.abc import Iterator

    from raftfleet.analysis.drill import DrillFacts
    from raftfleet.analysis.log_lines import LogLines

__all__ = ["RETURNS_TO_NORMAL"]

_NAME: Final = "returns-to-normal"
_SETTLES: Final = 5.0
"""The least number of seconds that the nodes get to reconnect."""
_CONTINUES: Final = 10.0
"""Lines that repeat for this many seconds are not caused by a momentary overload."""
_HINT: Final = "check the registration and the heartbeats of the named node, and its CPU usage"


def _judge(window: DrillFacts) -> Iterator[Finding]:
    if not _is_listed(window):
        return
    back, has_settled = _all_back(window), _has_settled(window)
    late = max(back + _SETTLES, (back + window.end) / 2)
    for lines in window.log_lines:
        if has_settled and _continues(lines, late):
            text = f"errors continued after all nodes were back: {lines}"
            yield Finding(_NAME, Severity.VIOLATION, text, lines.tally.node, t=late, has_cause=True)
        elif lines.unexpected and lines.tally.level == "ERROR":
            severity = Severity.WARNING if lines.rule else Severity.VIOLATION
            yield replace(about_lines(window, lines, severity), check=_NAME, has_cause=True)
    if has_settled:
        yield from _unlisted(window)


def _is_listed(window: DrillFacts) -> bool:
    return _NAME in {*window.drill.expects, *window.drill.forbids}


def _all_back(window: DrillFacts) -> float:
    return max([window.start, *(a.hi for a in window.absences), *(f.hi for f in window.faults)])


def _has_settled(window: DrillFacts) -> bool:
    return not window.cut and window.end > _all_back(window) + _SETTLES


def _continues(lines: LogLines, late: float) -> bool:
    seconds = [burst.last - burst.first for burst in lines.bursts if burst.last >= late]
    if not (lines.rule and seconds):
        return False
    return lines.rule.violates == _NAME or (bool(lines.rule.during) and max(seconds) >= _CONTINUES)


def _unlisted(window: DrillFacts) -> Iterator[Finding]:
    reads = window.run.journal.of(ev.PeersRead)
    latest = {read.node: read.peers for read in reads if read.t <= window.end}
    live = {*window.after.live()}
    for node in sorted(live & latest.keys()):
        if missing := sorted(live - {*latest[node]}):
            text = f"the node list of {node} is still missing {', '.join(missing)} at the end of the drill"
            yield Finding(_NAME, Severity.VIOLATION, text, node, t=window.end)


RETURNS_TO_NORMAL = Check(
    _NAME,
    _judge,
    hint=_HINT,
    examines=Examines(
        "log",
        lambda window: collected_logs(window) if _is_listed(window) and _has_settled(window) else 0,
        absent="no log was read after the nodes had had time to reconnect",
    ),
)
