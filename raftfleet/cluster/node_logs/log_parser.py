"""Parses a node's log text into lines with times on the controller's clock, and classifies them."""

import re
from collections.abc import Iterable, Iterator, Sequence
from contextlib import contextmanager
from functools import lru_cache
lazy from datetime import tzinfo

from raftfleet.cluster.supervisors.external import ExternalSupervisor, OutputLine
from raftfleet.domain.log_rules import STDERR, LogVerdict
from raftfleet.domain.stack_traces import stack_traces
from raftfleet.domain.values import Interval, NodeIdentity
from raftfleet.journal import Recorder
from raftfleet.journal import events as ev
from raftfleet.systems.log_tally import Line, tally
from raftfleet.util.redaction import mask_concealed
lazy from raftfleet.cluster.hosts.host_clocks import HostClocks
lazy from raftfleet.cluster.hosts.host_shell import HostShell
lazy from raftfleet.systems.protocol import System

from .log_settings import log_rules

type LogLine = tuple[float, str, str, str]

__all__ = ["LogParser"]

_CONTROL = re.compile(rb"\x1b\[[0-9;:]*[A-Za-z]")
_LONGEST_MESSAGE = 2000
_DAY = 86400
_ZONE_SAMPLE = 65536
_ZONE_STEP = 900
_WRITE_DELAY = 5
"""A file's modification time is within this many seconds of its last line's timestamp."""


class LogParser:
    """Parses and classifies the log lines of one node.

    ``collected`` is the time of the last collection, before which no new line can have been written.
    """

    def __init__(
        self,
        shell: HostShell,
        system: System,
        recorder: Recorder,
        clocks: HostClocks,
        nodes: Sequence[NodeIdentity],
    ) -> None:
        self._shell = shell
        self._node = shell.node.name
        self._system = system
        self._recorder = recorder
        self._clocks = clocks
        self._nodes = tuple(nodes)
        self._zone_error = 0
        self._logs = system.logs
        self.collected = float("-inf")
        self.rules = log_rules(system, [shell.node])
        markers = self._logs.markers if self._logs else {}
        self._markers = {meaning: text.encode() for meaning, text in markers.items()}

    @property
    def _is_external(self) -> bool:
        return isinstance(self._shell.supervisor, ExternalSupervisor)

    def set_host_zone(self, zone: tzinfo) -> None:
        """Set the time zone of the host. It does not apply to deployed nodes, which run in UTC."""
        if self._is_external:
            self._logs = self._system.logs_in(zone)

    def tally(self, lines: Iterable[Line]) -> Iterator[ev.LogTally]:
        """Group and count similar lines."""
        return tally(self._node, lines, self.rules, self._nodes, redact=self.redact)

    def record_of(self, line: OutputLine) -> LogLine:
        """Parse a line of captured output into its time, level, component and message.

        The time comes from journald or the container engine. The timestamp in the line itself can
        be in local time or missing.
        """
        parsed = self.parse(line.text.encode())
        level, target, message = parsed[0][1:] if parsed else (line.level, line.target, line.text)
        return line.time, level, target, message

    @property
    def expects_printed_errors(self) -> bool:
        """Whether the product has errors that it writes only to stderr."""
        return any(rule.target == STDERR for rule in self.rules)

    def console_errors(self, content: bytes) -> list[Line]:
        """Return the lines of a process's own output that a rule for `stderr` or for a defect matches.

        Log records are omitted, because the log has them too.
        """
        patterns = [
            re.compile(rule.message)
            for rule in self.rules
            if rule.target == STDERR or (rule.judge is LogVerdict.PROBLEM and not rule.target)
        ]
        # The message of a panic is on the line after its location.
        text = content.decode(errors="replace").replace(":\n", ": ") if patterns else ""
        return [
            Line(None, "ERROR", STDERR, line)
            for line in text.splitlines()
            if any(pattern.search(line) for pattern in patterns) and not self.parse(line.encode())
        ]

    def redact(self, message: str) -> str:
        """Mask the secrets in a message."""
        masked = self._system.redact(message.encode(errors="replace")).decode(errors="replace")
        return mask_concealed(masked)

    def parse_file_lines(self, lines: Sequence[bytes]) -> list[Line]:
        """Parse lines of a log file, and convert their times to the controller's clock."""
        parsed: list[Line] = []
        start = 0
        for trace in stack_traces(line.decode(errors="replace").rstrip() for line in lines):
            above = self._on_controller_clock(self.parse(b"".join(lines[start : trace.line])))
            parsed += [
                *above[:-1],
                *(line._replace(exception=trace.exception) for line in above[-1:]),
            ]
            start = trace.line
        return parsed + self._on_controller_clock(self.parse(b"".join(lines[start:])))

    def parse_output(self, lines: Sequence[OutputLine]) -> list[tuple[LogLine, Line]]:
        """Parse captured output. Return each line with its Unix time, and on the controller's clock.

        A stack trace belongs to the warning or error above it, or else to its own first line.
        """
        records = [self.record_of(line) for line in lines]
        parsed = self._on_controller_clock(records)
        for trace in stack_traces(line.text.rstrip() for line in lines):
            has_message = trace.line > 0 and parsed[trace.line - 1].level in {"WARN", "ERROR"}
            index = trace.line - has_message
            parsed[index] = parsed[index]._replace(exception=trace.exception)
        return list(zip(records, parsed, strict=True))

    def _on_controller_clock(self, records: Sequence[LogLine]) -> list[Line]:
        written = lru_cache(maxsize=1)(self.written)  # a flood of lines repeats timestamps
        return [
            Line(at.middle if (at := written(stamp)) else None, level, target, message)
            for stamp, level, target, message in records
        ]

    def written(self, stamp: float) -> Interval | None:
        """Convert a log timestamp to an interval on the controller's clock.

        If a clock-skew fault may have been active when the line was written, the interval covers
        both the skewed and the true time.
        """
        at = self._clocks.of_wall(self._shell.host, stamp)
        if at and stamp == int(stamp):  # the log has only whole seconds
            at = Interval(at.lo, at.hi + 1)
        cluster_state = self._recorder.cluster_state
        candidates = []
        for jump in cluster_state.clock_jumps:
            if at and jump.node == self._node:
                jumped = Interval(at.lo - jump.ahead, at.hi - jump.ahead)
                candidates += [jumped] if jumped.overlaps(Interval(jump.lo, jump.hi)) else []
        if not (at and candidates):
            return at
        if at.overlaps(Interval(self.collected, cluster_state.t)):
            candidates.append(at)
        return Interval(
            min(candidate.lo for candidate in candidates),
            max(candidate.hi for candidate in candidates),
        )

    def parse(self, text: bytes) -> Sequence[LogLine]:
        """Parse log text into (Unix time, level, logger name, message) records."""
        records = self._logs.parse(text) if self._logs else ()
        if not self._zone_error:
            return records
        return [(record[0] + self._zone_error, *record[1:]) for record in records]

    @contextmanager
    def in_zone_of(self, modified: int, content: bytes) -> Iterator[None]:
        """Correct the times of a file in another zone than assumed, as with a container's log.

        ``modified`` is the file's modification time. The correction ends with the `with` block.
        """
        if self._is_external and self._logs and not self._recorder.cluster_state.clock_jumps:
            for stamp, *_ in self._logs.parse(content[-_ZONE_SAMPLE:])[-1:]:
                error = round((modified - stamp) / _ZONE_STEP) * _ZONE_STEP
                if abs(modified - stamp - error) < _WRITE_DELAY and abs(error) < _DAY:
                    self._zone_error = error
        try:
            yield
        finally:
            self._zone_error = 0

    def record_markers(self, content: bytes, start: int) -> None:
        """Record the lifecycle messages in a part of a file that begins at the offset ``start``."""
        offset, plain = start, _CONTROL.sub(b"", content)
        markers = [text for text in self._markers.values() if text in plain]
        if not markers:
            return
        for line in content.splitlines(keepends=True):
            text_only = _CONTROL.sub(b"", line) if b"\x1b" in line else line
            if any(text in text_only for text in markers):
                self._record_line(line, offset)
            offset += len(line)

    def _record_line(self, line: bytes, offset: int) -> None:
        for record in self.parse(line):
            self.record_markers_in(record, offset)

    def record_markers_in(self, record: LogLine, offset: int) -> None:
        """Record a parsed line if it is a lifecycle message."""
        stamp, level, target, message = record
        for meaning, text in self._markers.items():
            if text.decode() in message:
                at = self.written(stamp)
                self._recorder.record(
                    ev.LogLine(
                        node=self._node,
                        marker=meaning,
                        level=level,
                        target=target,
                        message=self.redact(message)[:_LONGEST_MESSAGE],
                        at=at or Interval(0.0, float("inf")),
                        offset=offset,
                    )
                )
