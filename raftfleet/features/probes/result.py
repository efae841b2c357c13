"""Measures for how long each health probe failed during a drill."""

from __future__ import annotations

import math
from itertools import dropwhile, groupby
from typing import TYPE_CHECKING, Self

from raftfleet.analysis.feature_results import FeatureResult
from raftfleet.analysis.spans import longest_of
from raftfleet.journal.values import Interval
from raftfleet.record import Record

from .events import ProbeEnded, ProbeStarted, ProbeTripped

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

    from raftfleet.analysis.window import Window

__all__ = ["ProbeResult", "Probes"]


class ProbeResult(Record, frozen=True):
    """The measurements of one health probe in one drill.

    Attributes:
        limit: For how many seconds the probe was allowed to fail without interruption.
        succeeded: The number of successful attempts. If it is 0, the drill did not start.
        failed: The total time in which the probe failed, or None if it never failed. The upper
            bound is infinite if the probe did not succeed again.
        longest: The longest uninterrupted failure, or None.
        unknown: The seconds in which the probe could not run.
        error: The reason for the last failed attempt.
        why_unknown: The reason for the last attempt that could not run.
        tripped: The journal event that records that the probe exceeded its limit, if it did.
    """

    name: str
    kind: str
    limit: float
    succeeded: int
    failed: Interval | None
    longest: Interval | None
    unknown: float
    error: str
    why_unknown: str
    tripped: ProbeTripped | None

    @property
    def recovered(self) -> bool:
        """Whether the probe succeeded after its last failure, or never failed."""
        return self.failed is None or math.isfinite(self.failed.hi)


class Probes(FeatureResult, frozen=True):
    """The measurements of the health probes, with one item per probe and drill."""

    probes: tuple[ProbeResult, ...] = ()

    @classmethod
    def of(cls, drill: Window) -> Self:
        """Measure the health probes of one drill."""
        return cls(tuple(_results(drill)))

    @property
    def halted(self) -> str:
        """A message that names the first health probe that exceeded its limit, or ""."""
        trips = [probe.tripped for probe in self.probes if probe.tripped]
        first = min(trips, key=lambda trip: trip.seq, default=None)
        return f"the health probe {first.probe} exceeded its limit" if first else ""


def _results(window: Window) -> Iterator[ProbeResult]:
    """Yield the measurements of each health probe of a drill."""
    trips = {trip.probe: trip for trip in window.of(ProbeTripped)}
    for probe in window.of(ProbeStarted):
        recorded = [attempt for attempt in window.of(ProbeEnded) if attempt.probe == probe.probe]
        # The drill begins with the first success, so earlier failures are not its effect.
        attempts = list(dropwhile(lambda attempt: attempt.outcome != "ok", recorded)) or recorded
        failures = list(_failures(attempts))
        total = Interval(sum(f.lo for f in failures), sum(f.hi for f in failures))
        reasons = {attempt.outcome: attempt.reason for attempt in attempts}
        yield ProbeResult(
            name=probe.probe,
            kind=probe.kind,
            limit=probe.limit,
            succeeded=sum(attempt.outcome == "ok" for attempt in attempts),
            failed=total if failures else None,
            longest=longest_of(failures),
            unknown=_seconds(attempts, "unknown"),
            error=reasons.get("failed", ""),
            why_unknown=reasons.get("unknown", ""),
            tripped=trips.get(probe.probe),
        )


def _failures(attempts: Sequence[ProbeEnded]) -> Iterator[Interval]:
    """Yield the duration of each failure of a probe, from its attempts in order.

    A failure lasted at least as long as its failed attempts, and at most from the preceding success
    to the next success.
    """
    successes = [index for index, attempt in enumerate(attempts) if attempt.outcome == "ok"]
    for before, after in zip([-1, *successes], [*successes, len(attempts)], strict=True):
        between = attempts[before + 1 : after]
        if any(attempt.outcome == "failed" for attempt in between):
            bounded = before >= 0 and after < len(attempts)
            at_most = attempts[after].t - attempts[before].sent if bounded else math.inf
            yield Interval(_seconds(between, "failed"), at_most)


def _seconds(attempts: Sequence[ProbeEnded], outcome: str) -> float:
    """Return for how many seconds in total a health probe had this outcome, such as "failed".

    Each streak of such attempts counts from the start of its first to the end of its last.
    """
    streaks = [list(same) for key, same in groupby(attempts, lambda a: a.outcome) if key == outcome]
    return sum(streak[-1].t - streak[0].sent for streak in streaks)
