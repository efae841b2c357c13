"""Warns of errors that a node began to log after it was promoted or restarted.

Such an error can show damage that no check examines, such as a plugin that no longer loads.
"""

import math
import re
from collections.abc import Iterator, Sequence
from typing import Final, NamedTuple

from raftfleet.domain.log_rules import HARMLESS_LINES
from raftfleet.domain.log_wording import (
    SYSLOG,
    concerns_failover,
    is_notable_error,
    names_root_cause,
    unreachable_address,
)
from raftfleet.judge.checks.finding import Finding, Severity, count_of
from raftfleet.judge.checks.logs_clean import LOGS_CLEAN
lazy from raftfleet.judge.analysis.drill import DrillFacts
lazy from raftfleet.judge.analysis.log_lines import LogLines

__all__ = ["NEW_ERROR", "new_errors"]

NEW_ERROR: Final = "logged a new error"
"""The words by which the warning can be recognized."""
_HINT: Final = (
    "check that whatever the error names still works. logs/ of the run directory has the whole log. "
    f"If the error is harmless, add it to `{HARMLESS_LINES}` in the inventory"
)
_CLOCK_ERROR: Final = 1.0
"""Some products log their timestamps in whole seconds."""


class _Change(NamedTuple):
    """The time from which a node had a new role or a new process, and the words for that event."""

    node: str
    since: float
    text: str


def new_errors(window: DrillFacts, findings: Sequence[Finding]) -> Iterator[Finding]:
    """Yield at most one warning, which quotes the most significant new error and counts the others.

    Errors that one of ``findings`` already quotes are left out.
    """
    if LOGS_CLEAN.name in window.drill.forbids:  # `logs-clean` has reported every unexpected line
        return
    changes = sorted(_changes(window), key=lambda change: change.since)
    errors = [
        (lines, *onset)
        for lines in _unexplained(window)
        if (onset := _onset(window, lines, changes))
        and not any(lines.example in finding.message for finding in findings)
    ]
    if not errors:
        return
    lines, t, change = min(errors, key=lambda e: (not names_root_cause(e[0].quotation), e[1]))
    text = f"{change.node} {NEW_ERROR} after {change.text}: {lines.quotation}"
    if others := len({error.kind for error, *_ in errors}) - 1:
        text += f" (and {count_of(others, 'other new error')})"
    passes = all(finding.severity in {Severity.WARNING, Severity.NOTE} for finding in findings)
    yield Finding(
        LOGS_CLEAN.name, Severity.WARNING, text, change.node, t=t, hint=_HINT, urgent=passes
    )


def _changes(window: DrillFacts) -> Iterator[_Change]:
    """Yield the promotions, and the starts that succeeded. `starts` reports those that failed."""
    leadership = window.leadership_changes
    promotions = [(f.new_leader, f.counted_from.lo) for f in leadership.failovers if f.new_leader]
    promotions += [(deposed.new, deposed.at.lo) for deposed in leadership.deposed]
    yield from (_Change(node, t, "it became leader") for node, t in promotions)
    for process in window.started():
        if process.ready:
            yield _Change(process.node, process.began, "its restart")
    for absence in window.observed_absences:
        yield _Change(absence.node, absence.lo, "its return")


def _unexplained(window: DrillFacts) -> Iterator[LogLines]:
    """Yield the errors that no node logged before the first fault, and that no failover explains.

    An application's errors move with the leader, so an error of any node counts as known.
    """
    first = min((lo for lo, _ in window.disruptions if lo >= window.start), default=window.start)
    known = {
        lines.kind
        for lines in window.log_lines
        if lines.tally.logged_before or 0 <= lines.bursts[0].first < first - _CLOCK_ERROR
    }
    translation = window.cluster.log_translation if window.cluster else ""
    for lines in window.log_lines:
        # In a translated log, the errors of every failover cannot be recognized by their wording.
        is_readable = not translation or names_root_cause(lines.quotation)
        # Some helper programs, such as those of Galera, send all their output to syslog as errors.
        trusts_level = translation is not None and lines.tally.target != SYSLOG
        is_error = is_notable_error(lines.tally.level, lines.quotation, trusts_level=trusts_level)
        is_new = is_readable and is_error and lines.rule is None and lines.kind not in known
        if is_new and not _is_of_failover(window, lines):
            yield lines


def _is_of_failover(window: DrillFacts, lines: LogLines) -> bool:
    """Return whether an error is about replication, a peer or a client's connection.

    Every failover causes such errors, and the checks examine whether the cluster recovers from them.
    """
    text = lines.quotation
    if names_root_cause(text):
        return False
    nodes = window.cluster.nodes if window.cluster else ()
    peers = (node for node in nodes if node.name != lines.tally.node)
    names = (name for peer in peers for name in (peer.name, peer.address, peer.id))
    patterns = (rf"\b{re.escape(name)}\b" for name in names if name and not name.isdigit())
    if lines.is_provoked or any(re.search(pattern, text) for pattern in patterns):
        return True
    is_internal = unreachable_address(text) in {"", *(node.address for node in nodes)}
    return concerns_failover(f"{lines.tally.target}: {text}", connections=is_internal)


def _onset(
    window: DrillFacts, lines: LogLines, changes: Sequence[_Change]
) -> tuple[float, _Change] | None:
    """Return when a node first logged an error after a change, and that change.

    Lines count only while the node was meant to run and no fault affected it.
    """
    node = lines.tally.node
    for t in (t for burst in lines.bursts for t in (burst.first, burst.last)):
        earlier = [c for c in changes if c.node == node and c.since - _CLOCK_ERROR <= t]
        if earlier and not _is_impaired(window, node, t):
            return t, earlier[-1]
    return None


def _is_impaired(window: DrillFacts, node: str, t: float) -> bool:
    """Return whether a node was stopping or had a fault at ``t``."""
    spans = [(fault.lo, fault.hi) for fault in window.faults if node in fault.targets]
    for process in window.present:
        if process.node == node and process.signals:
            ended = process.ended.hi if process.ended else process.vanished or math.inf
            spans.append((process.signals[0].sent.at.lo, ended))
    return any(lo - _CLOCK_ERROR <= t <= hi for lo, hi in spans)
