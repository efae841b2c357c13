"""Bars on the HTML timeline for writes and other operations.

Consecutive operations with the same outcome share one bar.
"""

from collections import Counter
from collections.abc import Iterable, Iterator, Mapping
from typing import Final, NamedTuple, Protocol

from msgspec import field

from raftfleet.domain.values import Interval
from raftfleet.judge.report.marks import Mark
from raftfleet.util.record import Record
lazy from raftfleet.judge.analysis.write_paths import SkippedWrites

__all__ = ["Attempt", "WriteRuns", "outcome_bars"]

_PAUSE: Final = 2.0
"""Operations are not merged if the second is more than this many seconds overdue."""
_LATE: Final = 1.0
"""A write with a latency above this many seconds is shown as slow."""
_WORDS: Final = {
    "ok": "acknowledged",
    "late": "acknowledged slowly",
    "lost": "acknowledged, but lost",
    "refused": "refused",
    "unknown": "with unknown outcome",
    "skipped": "not sent",
}


class Attempt(NamedTuple):
    """The timing and outcome of one operation: a write, a read or a health probe's request.

    If ``times`` is above 1, the record stands for that many operations with the same outcome.
    """

    sent: float
    ended: float
    outcome: str
    reason: str
    times: int = 1


class _Run(Record):
    outcome: str
    first: float
    last: float
    ended: float
    count: int = 0
    reasons: Counter[str] = field(default_factory=Counter)


class _Write(Protocol):
    @property
    def sent(self) -> float: ...
    @property
    def t(self) -> float: ...
    @property
    def outcome(self) -> str: ...
    @property
    def reason(self) -> str: ...


class WriteRuns(Record):
    """Groups a run's writes by the node or endpoint that received them, for the HTML timeline."""

    _writes: dict[str, list[Attempt]] = field(default_factory=dict)

    def add(self, via: str, event: _Write, *, is_lost: bool = False) -> None:
        """Record a completed write that was sent to the node or endpoint ``via``."""
        late = event.outcome == "ok" and event.t - event.sent > _LATE
        outcome = "lost" if is_lost else "late" if late else event.outcome
        self._writes.setdefault(via, []).append(Attempt(event.sent, event.t, outcome, event.reason))

    def skipped(self, via: str, event: SkippedWrites, reason: str) -> None:
        """Record scheduled writes that could not be sent to the node or endpoint ``via``."""
        write = Attempt(event.intended, event.until, "skipped", reason, event.count)
        self._writes.setdefault(via, []).append(write)

    @property
    def vias(self) -> list[str]:
        """The names of the nodes or endpoints that writes were sent to."""
        return sorted(self._writes)

    def through(self, via: str) -> Iterator[Mark]:
        """Yield timeline bars for the writes that were sent to the node or endpoint ``via``."""
        return outcome_bars(self._writes.get(via, ()), "write", f"through {via}", _WORDS)


def outcome_bars(
    attempts: Iterable[Attempt],
    noun: str,
    about: str,
    words: Mapping[str, str],
    interval: float = 0.0,
) -> Iterator[Mark]:
    """Yield one timeline bar for each series of operations with the same outcome.

    The tooltip reads like "3 writes through n1 refused". It consists of ``noun``, ``about`` and the
    outcome's entry in ``words``. Outcomes without an entry get no bar. ``interval`` is the usual
    number of seconds between two operations.
    """
    for run in _runs(sorted(attempts), _PAUSE + interval):
        if run.outcome in words:
            counted = f"1 {noun}" if run.count == 1 else f"{run.count} {noun}s"
            reasons = "; ".join(reason[:200] for reason, _ in run.reasons.most_common(2))
            yield Mark(
                kind=f"{noun} {run.outcome}",
                start=Interval(run.first, run.first),
                end=Interval(max(run.last, run.first), max(run.ended, run.last)),
                text=f"{counted} {about} {words[run.outcome]}{f': {reasons}' if reasons else ''}",
            )


def _runs(attempts: list[Attempt], pause: float) -> Iterator[_Run]:
    run: _Run | None = None
    for sent, ended, outcome, reason, count in attempts:
        if run is None or outcome != run.outcome or sent - run.last > pause:
            if run is not None:
                yield run
            run = _Run(outcome, sent, sent, ended)
        run.last, run.ended, run.count = sent, max(ended, run.ended), run.count + count
        if reason:
            run.reasons[reason] += count
    if run is not None:
        yield run
