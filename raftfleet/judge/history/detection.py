"""Finds the lasting changes in a series of timings, one run at a time.

A `Detector` keeps a bounded number of samples, so adding a run takes the same time in a history of
any length. A reported change never disappears or moves when later runs are added.
"""

import math
from itertools import accumulate
from statistics import median
from typing import Final

import msgspec

from .samples import Sample
from .significance import (
    Criteria,
    Outcome,
    compare_samples,
    is_relevant,
    level,
    logarithms,
    ratio_of,
)

__all__ = ["RUNS_TO_COMPARE", "Detector", "Reading", "Shift"]

_CHANGE: Final = Criteria(alpha=1e-4, rank_alpha=2e-4, samples=6, margin=1.05)
"""Strict, because every series is tested again after every run. See tests/bench/bench_detection.py."""
_RECOVERY: Final = Criteria(alpha=1e-3, rank_alpha=0.01, samples=4, margin=0.6)
"""For a return to the level before a regression, which can have lasted only a few runs."""
_FIRST: Final = 50
"""The samples that are kept from the start of a level, so that a slow drift cannot go unnoticed."""
_LATEST: Final = 30
_CONFIRMATIONS: Final = 2
"""The runs that are needed on each side, because a single slow run is not a lasting change."""
RUNS_TO_COMPARE: Final = 2 * _CONFIRMATIONS
"""The fewest runs in which any change can be detected."""
_NEARLY: Final = 0.8
_RECOVERED_WITHIN: Final = 1.2


class Reading(msgspec.Struct, frozen=True, array_like=True, gc=False):
    """A sample, with the name and start of its run. Runs with equal states have the same ``state``."""

    run: str
    at: float
    state: int
    sample: Sample


class Shift(msgspec.Struct, kw_only=True):
    """A change of level between two consecutive readings. See `model.Change` for the fields.

    ``before`` and ``after`` are medians of midpoints, and ``upper`` has those of the upper bounds.
    """

    last_before: Reading
    first_after: Reading
    slower: bool
    detected: float
    before: float
    after: float
    runs_before: int
    runs_after: int
    recovered: float | None = None
    upper: tuple[float, float] | None = None

    @property
    def medians(self) -> tuple[float, float]:
        """The medians to report. Releases up to 1.6 stored only those of the midpoints."""
        if self.upper:
            return self.upper
        faster, slower = sorted((self.before, self.after))
        is_undetected = not (self.last_before if self.slower else self.first_after).sample.lo
        faster *= 2 if is_undetected and 2 * faster < slower else 1
        return (faster, slower) if self.slower else (slower, faster)


class Detector(msgspec.Struct):
    """The changes of one series. ``readings`` are the first and latest of the ``count`` since then."""

    shifts: list[Shift] = []
    readings: list[Reading] = []
    count: int = 0

    @property
    def total(self) -> int:
        """The number of readings that were added."""
        return self.count + sum(shift.runs_before for shift in self.shifts)

    def add(self, reading: Reading) -> None:
        """Add the series' next reading, and update ``shifts``."""
        self.readings.append(reading)
        self.count += 1
        del self.readings[_FIRST:-_LATEST]
        if len(self.readings) >= RUNS_TO_COMPARE:
            self._find_shift()
        current = [kept.sample for kept in self.readings]
        for shift in self._recovered_at(level(current)):
            shift.recovered = reading.at
        self._update_latest(current, self.count)

    def _recovered_at(self, seconds: float) -> list[Shift]:
        """Return the regressions that a level of ``seconds`` would end.

        After a confirmed improvement, it is enough that the remaining slowdown is not relevant.
        """
        improved = any(not latest.slower for latest in self.shifts[-1:])
        lasting = (shift for shift in self.shifts if shift.slower and shift.recovered is None)
        return [
            shift
            for shift in lasting
            if ratio_of(shift.before, seconds) <= _RECOVERED_WITHIN
            or (improved and not is_relevant(shift.before, seconds))
        ]

    def _update_latest(self, samples: list[Sample], runs: int) -> None:
        """Refine the size of the latest change, for as long as the change lasts."""
        for latest in self.shifts[-1:]:
            seconds = level(samples)
            if latest.recovered is None and (seconds > latest.before) == latest.slower:
                latest.after, latest.runs_after = seconds, runs
                latest.upper = latest.upper and (latest.upper[0], _upper(samples))

    def _find_shift(self) -> None:
        best, size = self._best_split(), len(self.readings)
        if self._differs(best):
            self._shift_at(best)
        elif size >= 2 * _CHANGE.samples and self._differs(size - _CHANGE.samples):
            self._shift_at(max(best, size - _CHANGE.samples))
        elif self._differs(size - _CONFIRMATIONS):
            self._shift_at(size - _CONFIRMATIONS)

    def _sides(self, split: int) -> tuple[list[Sample], list[Sample]]:
        samples = [reading.sample for reading in self.readings]
        return samples[:split], samples[split:]

    def _differs(self, split: int) -> bool:
        before, after = self._sides(split)
        criteria = _RECOVERY if self._recovered_at(level(after)) else _CHANGE
        return compare_samples(before, after, criteria) in {Outcome.SLOWER, Outcome.FASTER}

    def _shift_at(self, split: int) -> None:
        earlier, later = self._sides(split)
        before, after, runs = level(earlier), level(later), len(later)
        self._update_latest(earlier, self.count - runs)
        self.shifts.append(
            Shift(
                last_before=self.readings[split - 1],
                first_after=self.readings[split],
                slower=after > before,
                detected=self.readings[-1].at,
                before=before,
                after=after,
                runs_before=self.count - runs,
                runs_after=runs,
                upper=(_upper(earlier), _upper(later)),
            )
        )
        self.readings, self.count = self.readings[split:], runs

    def _best_split(self) -> int:
        """Return the index at which a new level most probably begins.

        Noise blurs that index, so a run with a changed cluster state wins if it fits nearly as well.
        """
        readings, size = self.readings, len(self.readings)
        sums = [0.0, *accumulate(logarithms(reading.sample.per_election for reading in readings))]
        fit = {
            split: abs(sums[split] - sums[-1] * split / size) / math.sqrt(split * (size - split))
            for split in range(max(_CONFIRMATIONS, size - _LATEST + 1), size - _CONFIRMATIONS + 1)
        }
        good = _NEARLY * max(fit.values())
        explained = [
            s for s in fit if readings[s].state != readings[s - 1].state and fit[s] >= good
        ]
        return max(explained or fit, key=fit.__getitem__)


def _upper(samples: list[Sample]) -> float:
    return median([sample.hi for sample in samples])
