"""Finds the lasting changes in a series of timings, one run at a time.

A `Detector` keeps a bounded number of samples, so adding a run takes the same time in a history of
any length. A reported change never disappears or moves when later runs are added.
"""

from __future__ import annotations

import math
from itertools import accumulate
from typing import Final

import msgspec

from .samples import Sample
from .significance import Outcome, compare_samples, level, logarithms, ratio_of

__all__ = ["Detector", "Reading", "Shift"]

_ALPHA: Final = 2e-5
"""The significance level. It is low because every series is tested again after every run."""
_ALPHA_OF_RECOVERY: Final = 1e-3
_FIRST: Final = 50
"""The samples that are kept from the start of a level, so that a slow drift cannot go unnoticed."""
_LATEST: Final = 30
_CONFIRMATIONS: Final = 2
"""The runs that are needed on each side, because a single slow run is not a lasting change."""
_NEARLY: Final = 0.8
_RECOVERED_WITHIN: Final = 1.2


class Reading(msgspec.Struct, frozen=True, array_like=True, gc=False):
    """A sample, with the name and start of its run. Runs with equal states have the same ``state``."""

    run: str
    at: float
    state: int
    sample: Sample


class Shift(msgspec.Struct, kw_only=True):
    """A change of level between two consecutive readings. See `model.Change` for the fields."""

    last_before: Reading
    first_after: Reading
    slower: bool
    detected: float
    before: float
    after: float
    runs_before: int
    runs_after: int
    recovered: float | None = None


class Detector(msgspec.Struct):
    """The changes of one series. ``readings`` are the first and latest of the ``count`` since then."""

    shifts: list[Shift] = []
    readings: list[Reading] = []
    count: int = 0

    def add(self, reading: Reading) -> None:
        """Add the series' next reading, and update ``shifts``."""
        self.readings.append(reading)
        self.count += 1
        del self.readings[_FIRST:-_LATEST]
        if len(self.readings) >= 2 * _CONFIRMATIONS:
            self._find_shift()
        if not self.shifts:
            return
        current, latest = level(kept.sample for kept in self.readings), self.shifts[-1]
        for shift in self._unrecovered():
            if ratio_of(shift.before, current) <= _RECOVERED_WITHIN:
                shift.recovered = reading.at
        if latest.recovered is None and (current > latest.before) == latest.slower:
            latest.after, latest.runs_after = current, self.count

    def _unrecovered(self) -> list[Shift]:
        return [shift for shift in self.shifts if shift.slower and shift.recovered is None]

    def _find_shift(self) -> None:
        samples = [reading.sample for reading in self.readings]
        for split in sorted({self._best_split(), len(samples) - _CONFIRMATIONS}):
            before, after = samples[:split], samples[split:]
            outcome = compare_samples(before, after, _ALPHA)
            if outcome is Outcome.UNDECIDED and self._is_recent_regression(level(after)):
                outcome = compare_samples(before, after, _ALPHA_OF_RECOVERY)
            if outcome not in {Outcome.SLOWER, Outcome.FASTER}:
                continue
            shift = Shift(
                last_before=self.readings[split - 1],
                first_after=self.readings[split],
                slower=outcome is Outcome.SLOWER,
                detected=self.readings[-1].at,
                before=level(before),
                after=level(after),
                runs_before=self.count - len(after),
                runs_after=len(after),
            )
            for previous in self.shifts[-1:]:
                if previous.recovered is None:
                    previous.after, previous.runs_after = shift.before, shift.runs_before
            self.shifts.append(shift)
            self.readings, self.count = self.readings[split:], len(after)
            return

    def _is_recent_regression(self, seconds: float) -> bool:
        """Return whether ``seconds`` would undo a regression that has too few runs for `_ALPHA`."""
        return self.count < _LATEST and any(
            ratio_of(shift.before, seconds) <= _RECOVERED_WITHIN for shift in self._unrecovered()
        )

    def _best_split(self) -> int:
        """Return the index at which a new level most probably begins.

        Noise blurs that index, so a run with a changed cluster state wins if it fits nearly as well.
        """
        readings, size = self.readings, len(self.readings)
        sums = [0.0, *accumulate(logarithms(reading.sample.seconds for reading in readings))]
        fit = {
            split: abs(sums[split] - sums[-1] * split / size) / math.sqrt(split * (size - split))
            for split in range(max(_CONFIRMATIONS, size - _LATEST + 1), size - _CONFIRMATIONS + 1)
        }
        good = _NEARLY * max(fit.values())
        explained = [
            s for s in fit if readings[s].state != readings[s - 1].state and fit[s] >= good
        ]
        return max(explained or fit, key=fit.__getitem__)
