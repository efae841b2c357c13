"""Sends writes of one kind through one node at a fixed rate, and records each write."""

from __future__ import annotations

import logging
import threading
from concurrent.futures import ThreadPoolExecutor
from typing import TYPE_CHECKING

from raftfleet.journal import events as ev
from raftfleet.record import Record

if TYPE_CHECKING:
    from collections.abc import Callable

    from raftfleet.clock import Clock
    from raftfleet.journal import Recorder

    from .client import WriteClient
    from .keys import Keys

__all__ = ["Missed", "Schedule", "Writer"]

_log = logging.getLogger(__name__)


_REPORT_AFTER = 1.0
"""While writes are being skipped, the journal is updated after at most this many seconds."""


class Missed(Record, frozen=True):
    """Consecutive scheduled writes that the workload skipped, and the ``reason`` why.

    ``intended`` and ``until`` are the start and end of the period in which they were due.
    """

    intended: float
    until: float
    count: int
    reason: str


class Schedule:
    """Schedules a writer's requests: one every ``period`` seconds, beginning at ``start``.

    Times are on the controller's monotonic clock. At most ``most`` writes are in flight, so the
    caller has to report each finished write with `done`.
    """

    def __init__(self, start: float, period: float, most: int) -> None:
        self.next = start
        self.period = period
        self._most = most
        self._in_flight = 0
        self._missed: list[float] = []
        self._reason = ""

    def take(self, now: float, *, free: int | None = None) -> tuple[list[float], list[Missed]]:
        """Return the writes that are due by ``now``, as (due times of writes to send, skipped writes).

        A write is skipped if too many are in flight, or if sending it would exceed ``free``, the
        number of writes that the caller can start now.
        """
        sent: list[float] = []
        missed: list[Missed] = []
        while self.next <= now:
            slot, self.next = self.next, self.next + self.period
            if self._in_flight < self._most and (free is None or len(sent) < free):
                missed += self._report_missed()
                sent.append(slot)
                self._in_flight += 1
            else:
                self._reason = f"{self._in_flight} writes were in flight"
                self._missed.append(slot)
        if self._missed and now - self._missed[0] >= _REPORT_AFTER:
            missed += self._report_missed()
        return sent, missed

    def done(self) -> None:
        """Note that a write has finished."""
        self._in_flight -= 1

    @property
    def under_way(self) -> int:
        """The number of writes in flight."""
        return self._in_flight

    def end(self) -> list[Missed]:
        """Return the skipped writes that `take` has not returned yet. Call this when writing stops."""
        return self._report_missed()

    def _report_missed(self) -> list[Missed]:
        if not self._missed:
            return []
        missed = Missed(self._missed[0], self._missed[-1], len(self._missed), self._reason)
        self._missed = []
        return [missed]


class Writer:
    """Sends writes through the node ``via`` at a fixed rate. It can be stopped and started again.

    At most ``most`` writes are in flight, and each times out after ``timeout`` seconds.
    ``on_ended`` is called after every write.
    """

    def __init__(
        self,
        name: str,
        kind: str,
        via: str,
        keys: Keys,
        client: WriteClient,
        recorder: Recorder,
        clock: Clock,
        *,
        prefix: str,
        most: int,
        timeout: float,
        on_ended: Callable[[str, ev.WriteEnded], None],
    ) -> None:
        self.name = name
        self.kind = kind
        self.via = via
        self.acknowledged = 0
        self.defect: Exception | None = None
        self._keys = keys
        self._client = client
        self._recorder = recorder
        self._clock = clock
        self._prefix = prefix
        self._most = most
        self._timeout = timeout
        self._on_ended = on_ended
        self._wakeup = threading.Condition()
        self._ending = False
        self._starts = 0
        self._journal_name = name
        self._thread: threading.Thread | None = None

    # --- on schedule -------------------------------------------------------------------------

    def begin(self, period: float, after: float = 0.0) -> None:
        """Start sending a write every ``period`` seconds, beginning in ``after`` seconds."""
        self._ending = False
        self._open(period)
        self._thread = threading.Thread(
            target=self._run, args=(period, after), name=f"write: {self._journal_name}", daemon=True
        )
        self._thread.start()

    def end(self) -> None:
        """Stop sending and wait for writes in flight. Re-raise any write thread's exception."""
        with self._wakeup:
            self._ending = True
            self._wakeup.notify_all()
        if self._thread is not None:
            self._thread.join()
            self._thread = None
        if self.defect is not None:
            raise self.defect

    def _open(self, period: float) -> None:
        self._starts += 1
        self._journal_name = self.name if self._starts == 1 else f"{self.name} ({self._starts})"
        self._recorder.record(
            ev.WriterStarted(
                writer=self._journal_name,
                kind=self.kind,
                via=self.via,
                period=period,
                prefix=self._prefix,
            )
        )

    def _run(self, period: float, after: float) -> None:
        schedule = Schedule(self._clock.monotonic() + after, period, self._most)
        with ThreadPoolExecutor(self._most, self._journal_name) as pool:
            while not self._ending:
                self._send_due(schedule, pool)
            with self._wakeup:
                while schedule.under_way:
                    self._clock.wait(self._wakeup, self._timeout)
        self._record_missed(schedule.end())
        self._recorder.record(ev.WriterStopped(writer=self._journal_name))

    def _send_due(self, schedule: Schedule, pool: ThreadPoolExecutor) -> None:
        with self._wakeup:
            slots, missed = schedule.take(self._clock.monotonic())
        self._record_missed(missed)
        for slot in slots:
            pool.submit(self._send, schedule, slot)
        with self._wakeup:
            left = schedule.next - self._clock.monotonic()
            if left > 0 and not self._ending:
                self._clock.wait(self._wakeup, left)

    def _send(self, schedule: Schedule, slot: float) -> None:
        try:
            self._write(slot)
        except Exception as error:  # noqa: BLE001 - kept, and raised by `end`
            _log.exception("a writer failed")
            self.defect = self.defect or error
        finally:
            with self._wakeup:
                schedule.done()
                self._wakeup.notify_all()

    def _write(self, slot: float) -> ev.WriteEnded | None:
        """Send the write that was scheduled for the time ``slot``, and record its outcome.

        If every key already has a write in flight, the write is recorded as skipped and None is
        returned.
        """
        taken = self._keys.take()
        if taken is None:
            self._record_missed([Missed(slot, slot, 1, "every key was in use")])
            return None
        key, value = taken
        result = self._client.write(self.via, self.kind, key, value, timeout=self._timeout)
        ended = self._recorder.record(
            ev.WriteEnded(
                t=result.ended,
                writer=self._journal_name,
                via=self.via,
                key=key,
                value=value,
                sent=result.sent,
                outcome=result.outcome,
                intended=slot,
                reason=result.reason,
                legs=result.legs,
            )
        )
        self.acknowledged += result.outcome == "ok"
        self._on_ended(self.kind, ended)
        self._keys.release(key, result.outcome)
        return ended

    def _record_missed(self, missed: list[Missed]) -> None:
        for slots in missed:
            self._recorder.record(
                ev.WriteSkipped(
                    writer=self._journal_name,
                    via=self.via,
                    intended=slots.intended,
                    until=slots.until,
                    count=slots.count,
                    reason=slots.reason,
                )
            )

    # --- bursts ------------------------------------------------------------------------------

    def burst(self, count: int, stopping: Callable[[], bool]) -> int:
        """Send ``count`` writes one after another; return how many were acknowledged."""
        self._open(0.0)
        acknowledged = 0
        for _ in range(count):
            if stopping():
                break
            ended = self._write(self._clock.monotonic())
            acknowledged += ended is not None and ended.outcome == "ok"
        self._recorder.record(ev.WriterStopped(writer=self._journal_name))
        return acknowledged
