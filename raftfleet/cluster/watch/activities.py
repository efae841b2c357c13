"""Tails the nodes' logs to detect when an operation, such as a snapshot, begins and ends.

The logs are tailed only if a drill has to inject a fault during such an operation. The complete
logs are collected separately at the end of the drill.
"""

from __future__ import annotations

import threading
from typing import TYPE_CHECKING

from raftfleet.errors import RaftfleetError, TaskError
from raftfleet.journal.conditions import IN_LOGS
from raftfleet.journal.events import NodeActivity
from raftfleet.journal.values import Interval
from raftfleet.util.clock import Deadline

if TYPE_CHECKING:
    from collections.abc import Mapping

    from raftfleet.cluster.node_logs.logs import NodeLogs
    from raftfleet.journal import Recorder
    from raftfleet.transport.protocol import Stream
    from raftfleet.util.clock import Clock

__all__ = ["ActivityWatcher"]

_READ_TIMEOUT = 10.0
_BEGIN = 10.0
_RETRY_AFTER = 0.5
_JOIN = 10.0


class ActivityWatcher:
    """Tails every node's log, and records when operations such as snapshots begin and end.

    ``markers`` holds the log texts that show these events. It runs between `start` and `stop`.
    """

    def __init__(
        self,
        logs: Mapping[str, NodeLogs],
        markers: Mapping[str, str],
        recorder: Recorder,
        clock: Clock,
    ) -> None:
        self._logs = logs
        self._recorder = recorder
        self._clock = clock
        self._lines = [
            (markers[marker], activity, begins)
            for activity, pair in IN_LOGS.items()
            for marker, begins in zip(pair, (True, False), strict=True)
            if marker in markers
        ]
        self._wakeup = threading.Condition()
        self._stopping = False
        self._streams: dict[str, Stream] = {}
        self._problems: dict[str, str] = {}
        self._recorded: set[tuple[str, float, str, bool]] = set()
        self._threads: list[threading.Thread] = []

    def start(self) -> None:
        """Start tailing every node's log, and return once all of the streams are open.

        Calling it again starts no second stream. Raises `TaskError` if a log cannot be tailed.
        """
        with self._wakeup:
            if not self._threads:
                self._begin()
            deadline = Deadline.after(_BEGIN, self._clock)
            while not (deadline.passed or self._streams.keys() == self._logs.keys()):
                self._clock.wait(self._wakeup, deadline.left)
            for node in self._logs.keys() - self._streams.keys():
                why = self._problems.get(node, "its host does not answer")
                raise TaskError(
                    f"the log of {node} cannot be followed: {why}",
                    hint="a task's `while` condition needs this log. Check that the host is reachable (`raftfleet ping`) and that the login user can read the log",
                )

    def _begin(self) -> None:
        self._stopping = False
        for node in self._logs:
            thread = threading.Thread(
                target=self._follow, args=(node,), name=f"log: {node}", daemon=True
            )
            self._threads.append(thread)
            thread.start()

    def stop(self) -> None:
        """Stop tailing the nodes' logs, and end the commands that stream them from the hosts."""
        with self._wakeup:
            self._stopping = True
            self._wakeup.notify_all()
            streams, threads = list(self._streams.values()), self._threads
            self._threads = []
        for stream in streams:
            stream.close()
        for thread in threads:
            thread.join(_JOIN)

    def _follow(self, node: str) -> None:
        while not self._stopping:
            try:
                with self._logs[node].follow() as stream:
                    self._read(node, stream)
            except RaftfleetError as error:
                self._problems[node] = error.message
            with self._wakeup:
                self._streams.pop(node, None)
                if not self._stopping:
                    self._clock.wait(self._wakeup, _RETRY_AFTER)

    def _read(self, node: str, stream: Stream) -> None:
        for line in stream.lines(timeout=_READ_TIMEOUT):
            if self._stopping:
                return
            if line == b"following":
                with self._wakeup:
                    self._streams[node] = stream
                    self._wakeup.notify_all()
            elif line:
                self._record_line(node, line)

    def _record_line(self, node: str, line: bytes) -> None:
        """Record the start or end of an operation, such as a snapshot, if this log line reports one.

        Duplicates are ignored, because the host can send a line twice.
        """
        now = self._clock.monotonic()
        for stamp, at, message in self._logs[node].messages_in(line):
            written = Interval(min(at.lo, now), min(at.hi, now)) if at else Interval(0.0, now)
            for text, activity, begins in self._lines:
                known = (node, stamp, activity, begins)
                if text in message and known not in self._recorded:
                    self._recorded.add(known)
                    self._recorder.record(
                        NodeActivity(node=node, activity=activity, begins=begins, at=written)
                    )
