"""Decides whether two groups of samples differ, for the history, `compare` and `--baseline`.

The medians have to differ by a relevant factor, and by more than the measurement error. In
addition, one of three tests has to rule out chance:

* Student's t-test on the winsorized logarithms of the durations.
* Every slower sample is an order of magnitude above the faster group.
* Every slower sample is longer than the election timeouts of the faster group can explain.

The last two tests need only one sample in each group.
"""

from __future__ import annotations

import enum
import math
from statistics import median
from typing import TYPE_CHECKING, Final

if TYPE_CHECKING:
    from collections.abc import Iterable, Sequence

    from .samples import Sample

__all__ = ["ENOUGH", "Outcome", "compare_samples", "level", "logarithms", "ratio_of"]

ENOUGH: Final = 4
"""The number of samples that the t-test needs in each group."""
_RELEVANT_FACTOR: Final = 1.3
_RESOLUTION: Final = 0.001
_MAGNITUDE: Final = 10.0
_STALL: Final = 0.5
"""The seconds that a busy host can add to a single measurement."""
_OUTLIERS: Final = 2
_MIN_VARIANCE: Final = 0.05**2


class Outcome(enum.Enum):
    """How the newer of two groups of samples compares with the older."""

    SLOWER = enum.auto()
    FASTER = enum.auto()
    SIMILAR = enum.auto()
    """The medians are close, or within the measurement error."""
    UNDECIDED = enum.auto()
    """The medians differ, but there are too few samples to rule out chance."""


def compare_samples(before: Sequence[Sample], after: Sequence[Sample], alpha: float) -> Outcome:
    """Compare two groups that are not empty. ``alpha`` is the one-sided significance level."""
    ratio = ratio_of(level(before), level(after))
    fast, slow = (before, after) if ratio > 1 else (after, before)
    if max(ratio, 1 / ratio) < _RELEVANT_FACTOR:
        return Outcome.SIMILAR
    typical = median(sample.hi for sample in fast)
    if median(sample.lo for sample in slow) <= typical + _RESOLUTION:
        return Outcome.SIMILAR
    if _is_obvious(fast, slow, typical) or _p_value(fast, slow) <= alpha:
        return Outcome.SLOWER if ratio > 1 else Outcome.FASTER
    return Outcome.UNDECIDED


def level(samples: Iterable[Sample]) -> float:
    """Return the median duration in seconds."""
    return median([sample.seconds for sample in samples])


def ratio_of(before: float, after: float) -> float:
    """Return ``after / before`` for two durations, which can be 0."""
    return max(after, _RESOLUTION) / max(before, _RESOLUTION)


def logarithms(durations: Iterable[float]) -> list[float]:
    """Return the logarithms, with the few most extreme values at each end moved to the next value."""
    values = [math.log(max(seconds, _RESOLUTION)) for seconds in durations]
    ordered, outliers = sorted(values), min(_OUTLIERS, len(values) // (2 * ENOUGH))
    lowest, highest = ordered[outliers], ordered[-1 - outliers]
    return [lowest if v < lowest else highest if v > highest else v for v in values]  # noqa: FURB136 - 3x faster


def _is_obvious(fast: Sequence[Sample], slow: Sequence[Sample], typical: float) -> bool:
    shortest = min(sample.lo / sample.elections for sample in slow)
    # A timing with two modes has been this slow before.
    precedents = sum(sample.hi / sample.elections * _RELEVANT_FACTOR > shortest for sample in fast)
    if precedents > len(fast) // 20 or shortest < typical + _STALL / len(slow) ** 2:
        return False
    expected = max(sample.expected for sample in fast)
    was_expected = median(sample.lo / sample.elections for sample in fast) < expected
    return shortest >= _MAGNITUDE * typical or (was_expected and shortest > expected)


def _p_value(fast: Sequence[Sample], slow: Sequence[Sample]) -> float:
    """Test the durations, and also the durations per election, which split votes do not spread."""
    if min(len(fast), len(slow)) < ENOUGH:
        return 1.0
    samples = [*fast, *slow]
    return min(
        _t_test(logarithms(sample.seconds for sample in samples), len(fast)),
        _t_test(logarithms(sample.seconds / sample.elections for sample in samples), len(fast)),
    )


def _t_test(values: Sequence[float], split: int) -> float:
    """Return the one-sided p-value for a higher mean from the index ``split`` on."""
    groups, freedom = (values[:split], values[split:]), len(values) - 2
    means = [sum(group) / len(group) for group in groups]
    squares = sum((v - mean) ** 2 for group, mean in zip(groups, means, strict=True) for v in group)
    variance = max(squares / freedom, _MIN_VARIANCE) * sum(1 / len(group) for group in groups)
    t = (means[1] - means[0]) / math.sqrt(variance)
    # Wallace's approximation converts Student's t to a standard normal deviate.
    z = (8 * freedom + 1) / (8 * freedom + 3) * math.sqrt(freedom * math.log1p(t * t / freedom))
    return math.erfc(math.copysign(z, t) / math.sqrt(2)) / 2
