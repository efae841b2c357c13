"""Bars on the HTML timeline for writes. Consecutive writes with the same outcome share one bar."""

from __future__ import annotations

from collections import Counter
from typing import TYPE_CHECKING, Final

from msgspec import field

from raftfleet.journal.values import Interval
from raftfleet.record import Record

from .marks import Mark

if TYPE_CHECKING:
    from collections.abc import Iterator

    from raftfleet.journal import events as ev

__all__ = ["WriteRuns"]

_PAUSE: Final = 2.0
"""Writes that are more than this many seconds apart are not merged."""
_LATE: Final = 1.0
"""A write with a latency above this many seconds is shown as slow."""
_WORDS: Final = {
    "ok": "acknowledged",
    "late": "acknowledged slowly",
    "refused": "refused",
    "unknown": "with unknown outcome",
}


class _Run(Record):
    outcome: str
    first: float
    last: float
    ended: float
    count: int = 0
    reasons: Counter[str] = field(default_factory=Counter)


class WriteRuns(Record):
    """Groups a run's client writes by the node that received them, for the HTML timeline."""

    _writes: dict[str, list[tuple[float, float, str, str, int]]] = field(default_factory=dict)

    def add(self, event: ev.WriteEnded) -> None:
        """Record a completed write."""
        late = event.outcome == "ok" and event.t - event.sent > _LATE
        write = (event.sent, event.t, "late" if late else event.outcome, event.reason, 1)
        self._writes.setdefault(event.via, []).append(write)

    def skipped(self, event: ev.WriteSkipped) -> None:
        """Record scheduled writes that could not be sent."""
        write = (event.intended, event.until, "skipped", event.reason, event.count)
        self._writes.setdefault(event.via, []).append(write)

    @property
    def vias(self) -> list[str]:
        """The names of the nodes that writes were sent to."""
        return sorted(self._writes)

    def through(self, via: str) -> Iterator[Mark]:
        """Yield timeline bars for the writes sent to the node ``via``.

        Consecutive writes with the same outcome share one bar.
        """
        for run in _runs(sorted(self._writes[via])):
            writes = "1 write" if run.count == 1 else f"{run.count} writes"
            became = _WORDS.get(run.outcome, "not sent")
            reasons = "; ".join(reason[:200] for reason, _ in run.reasons.most_common(2))
            yield Mark(
                kind=f"write {run.outcome}",
                start=Interval(run.first, run.first),
                end=Interval(max(run.last, run.first), max(run.ended, run.last)),
                text=f"{writes} through {via} {became}{f': {reasons}' if reasons else ''}",
            )


def _runs(writes: list[tuple[float, float, str, str, int]]) -> Iterator[_Run]:
    run: _Run | None = None
    for sent, ended, outcome, reason, count in writes:
        if run is None or outcome != run.outcome or sent - run.last > _PAUSE:
            if run is not None:
                yield run
            run = _Run(outcome, sent, sent, ended)
        run.last, run.ended, run.count = sent, max(ended, run.ended), run.count + count
        if reason:
            run.reasons[reason] += count
    if run is not None:
        yield run
