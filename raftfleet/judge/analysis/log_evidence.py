"""Search the collected logs for what a process logged, and detect missing or incomplete logs."""

import math
from bisect import bisect_left, bisect_right
from collections.abc import Iterable
from itertools import islice

from raftfleet.domain.log_wording import (
    concerns_failover,
    describes_error,
    is_exit_notice,
    names_root_cause,
)
from raftfleet.journal import events as ev
from raftfleet.util.record import Record
lazy from raftfleet.domain.log_rules import LineBurst
lazy from raftfleet.journal.reader import Journal

lazy from .processes import NodeProcess

__all__ = [
    "HINT_NOT_COLLECTED",
    "HINT_SILENT",
    "SIGNAL_BASE",
    "SILENT",
    "LogEvidence",
    "LogGap",
    "hint_for",
    "is_own_exit",
    "missing",
]

SIGNAL_BASE = 128
"""A shell or a container engine reports a signal as this exit status plus the signal's number."""
_AFTERWARDS = 1.0
"""A process's last log lines may be dated up to this many seconds after its exit."""
_SLACK = 0.5
"""The tolerance for log timestamps, in seconds."""
_FINAL = 5.0
"""The errors with which a process fails are logged within this many seconds."""
_LOGGED = 5.0
"""A node logs its recovery within this many seconds of its first status response."""


_HINT_TRUNCATED = "fix the cause of the many log lines, or raise `raft_log_max_size`"
_HINT_MISSING = (
    "check that the log is at the configured path and is readable, then run the drill again"
)
HINT_NOT_COLLECTED = "let the drill run to its end, so that logs are collected"
SILENT = "its log contains only warnings and errors"
HINT_SILENT = "set the log level of the nodes to info"


class LogGap(Record, frozen=True):
    """Why a node's log is missing or incomplete (``text``), and how to fix that (``hint``).

    If ``rotated`` is set, lines were only rotated or overwritten, so those that were read are valid evidence.
    """

    text: str
    hint: str = ""
    rotated: bool = False


class LogEvidence:
    """The collected logs of a run."""

    def __init__(self, journal: Journal) -> None:
        self._journal = journal
        self._lines: dict[str, list[ev.LogLine]] = {}
        for line in journal.of(ev.LogLine):
            self._lines.setdefault(line.node, []).append(line)
        self._placed = {node: _Placed(lines) for node, lines in self._lines.items()}
        self._unplaced = {
            node for node, lines in self._lines.items() if not all(map(_placed, lines))
        }
        collected = (
            *(event for event in journal.of(ev.LogMissing) if not event.output),
            *journal.of(ev.LogCollected),
            *journal.of(ev.DrillStarted),
        )
        self._collected = sorted(collected, key=lambda event: event.seq)
        self._seqs = [event.seq for event in self._collected]

    def markers(self, process: NodeProcess, following: list[NodeProcess]) -> set[str]:
        """Return the names of the lifecycle messages, such as "terminating", in a process's log.

        ``following`` lists the later processes of the same node. It is needed to exclude their
        lines, because they write to the same log.
        """
        end = float("inf") if process.ended is None else process.ended.hi + _AFTERWARDS
        if following:
            end = min(end, following[0].began)
        lines = self._placed.get(process.node)
        return {line.marker for line in lines.within(process.began, end)} if lines else set()

    def silent(self, node: str) -> bool:
        """Return whether a node's log level seems to be above INFO, as its log has no INFO line.

        The result is false if the logs of all nodes are empty, because a wrong log path could be
        the cause.
        """
        tallies, lines = self._journal.of(ev.LogTally), self._journal.of(ev.LogLine)
        written = {(tally.node, tally.level) for tally in tallies}
        written |= {(line.node, line.level) for line in lines}
        return bool(written) and (node, "INFO") not in written

    def overwritten(self, node: str) -> LogGap | None:
        """Return the gap in a log file that another node writes too, which can overwrite lines."""
        described = self._journal.of(ev.ClusterDescribed)
        machines = {other.name: other.machine for event in described for other in event.nodes}
        writers: dict[tuple[str | None, str, int], set[str]] = {}
        for event in self._journal.of(ev.LogCollected):
            if event.inode:
                file = (machines.get(event.node), event.path, event.inode)
                writers.setdefault(file, set()).add(event.node)
        for (_, path, _), nodes in writers.items():
            if node in nodes and (others := ", ".join(sorted(nodes - {node}))):
                text = f"its lines in {path} can have been overwritten by {others}"
                return LogGap(text, "give each node its own log file", rotated=True)
        return None

    def recovered(self, node: str, last: float, t: float) -> bool:
        """Return whether a node logged that it loaded existing data, and so had not been wiped.

        The log is searched from the time ``last`` until a few seconds after the time ``t``.
        """
        return any(
            line.marker == "recovering" and line.at.hi >= last and line.at.lo <= t + _LOGGED
            for line in self._lines.get(node, ())
        )

    def last_error(self, process: NodeProcess, until: float) -> str:
        """Return the error that best explains the end of a process at ``until``, or ""."""
        status = process.exited.status if process.exited else None
        return self.fatal_error(process.node, process.began, until, any_level=is_own_exit(status))

    def fatal_error(self, node: str, since: float, until: float, *, any_level: bool) -> str:
        """Return the most specific of the last errors that a node logged in a period, or "".

        A failing process often logs the cause first, and then the errors of its own shutdown. With
        ``any_level``, a final line that is only worded like an error counts if there is no other.
        """

        def latest(spell: LineBurst) -> float:
            # In a crash loop, the following processes extend the burst.
            return spell.last if spell.last <= until + _AFTERWARDS else spell.first

        lines = [
            (latest(spell), tally)
            for tally in self._journal.of(ev.LogTally)
            if tally.node == node and tally.examples
            for spell in tally.spells
            if since <= spell.last and (spell.first <= until or spell.last <= until + _AFTERWARDS)
        ]
        errors = [(t, tally) for t, tally in lines if tally.level == "ERROR"]
        if any_level and all(is_exit_notice(tally.quotation) for _, tally in errors):
            errors += [(t, tally) for t, tally in lines if t >= until - _FINAL and _is_fatal(tally)]
        last = max((t for t, tally in errors if not is_exit_notice(tally.quotation)), default=0.0)
        ranked = [
            (*_specificity(tally), t, tally.quotation) for t, tally in errors if t >= last - _FINAL
        ]
        return str(max(ranked)[-1]) if ranked else ""

    def persistent_error(self, process: NodeProcess, until: float) -> str:
        """Return the line that best explains why a running process is not ready, or an empty string.

        Lines that the log rules consider harmless count too, such as a failed connection to a peer.
        """
        errors = [
            (names_root_cause(text), tally.level == "ERROR", spell.last, text)
            for tally in self._journal.of(ev.LogTally)
            for text in ((tally.quotation,) if tally.exception else tally.examples[-1:])
            if tally.node == process.node and (tally.level == "ERROR" or describes_error(text))
            for spell in tally.spells
            if (process.began + until) / 2 <= spell.last and spell.first <= until
        ]
        return max(errors)[-1] if errors else self.last_error(process, until)

    def gap(self, node: str, since: int, reach: float) -> LogGap | None:
        """Return why a node's log cannot be used as evidence about an event, or None if it can.

        The event has the journal index ``since`` and happened at time ``reach``. The log is
        unusable in these cases:

        - It was not collected after the event, or one of its files is missing.
        - Its timestamps cannot be converted to the controller's clock.
        - It ends before the event, although the node logs at INFO level.
        """
        if node in self._unplaced:
            text = f"the timestamps in the log of {node} cannot be used: the clock offset of its host is unknown"
            return LogGap(
                text, "check that the host is reachable over SSH, so that its clock can be read"
            )
        collected: list[ev.LogCollected] = []
        gap: LogGap | None = None
        first = bisect_right(self._seqs, self._journal.seqs[since])
        for event in islice(self._collected, first, None):
            if isinstance(event, ev.LogMissing) and event.node == node:
                gap = LogGap(missing(event), hint_for(event), event.rotated)
                if not event.rotated:
                    return gap
            if isinstance(event, ev.LogCollected) and event.node == node:
                collected.append(event)
            if isinstance(event, ev.DrillStarted) and (collected or gap):
                break
        if gap:
            return gap
        if not collected:
            return LogGap(f"the log of {node} was not collected afterwards", HINT_NOT_COLLECTED)
        newest = [event.newest for event in collected if event.newest is not None]
        ends_early = len(newest) == len(collected) and max(newest) < reach - _SLACK
        if ends_early and not self.silent(node):
            return LogGap(
                f"the log of {node} ends {reach - max(newest):.1f} s before the event that it should show"
            )
        return None


def is_own_exit(status: int | None) -> bool:
    """Return whether an exit status reports a failure, but no signal, not even through a shell."""
    return status is not None and 0 < status <= SIGNAL_BASE


def _is_fatal(tally: ev.LogTally) -> bool:
    """Return whether a line at any level is worded like the reason for an exit."""
    text = tally.quotation
    is_error = bool(tally.exception) or describes_error(text)
    return is_error and not tally.rule and not text.lower().startswith("warning")


def _specificity(tally: ev.LogTally) -> tuple[bool, ...]:
    text = tally.quotation
    has_cause = bool(tally.exception) and not concerns_failover(tally.exception)
    return not is_exit_notice(text), has_cause, names_root_cause(text)


class _Placed:
    """The lines of a log that have usable timestamps, indexed by time."""

    def __init__(self, lines: Iterable[ev.LogLine]) -> None:
        self._lines = sorted(filter(_placed, lines), key=lambda line: line.at.hi)
        self._ends = [line.at.hi for line in self._lines]
        self._widest = max((line.at.width for line in self._lines), default=0.0)

    def within(self, since: float, until: float) -> list[ev.LogLine]:
        """Return the lines that may have been logged in this period."""
        first = bisect_left(self._ends, since)
        last = bisect_right(self._ends, until + self._widest)
        return [line for line in self._lines[first:last] if line.at.lo <= until]


def missing(event: ev.LogMissing) -> str:
    """Return a message that names a log that could not be read, and the reason."""
    state = (
        "was truncated" if event.truncated else "is incomplete" if event.rotated else "is missing"
    )
    return f"the log {event.path} of {event.node} {state}: {event.reason}"


def hint_for(event: ev.LogMissing) -> str:
    """Return advice on how to collect a missing or truncated log completely."""
    if event.rotated:
        return "keep the log outside the data directory, and rotate it by renaming it"
    return _HINT_TRUNCATED if event.truncated else _HINT_MISSING


def _placed(line: ev.LogLine) -> bool:
    return math.isfinite(line.at.hi)
