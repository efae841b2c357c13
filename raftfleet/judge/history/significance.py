"""Decides whether two groups of samples differ, for the history, `compare` and `--baseline`.

The medians have to differ by a relevant factor, and by more than the measurement error. In
addition, one of three tests has to rule out chance:

* Student's t-test on the winsorized logarithms of the durations, confirmed by a Mann-Whitney test.
* Every slower sample is many times longer than the median of the faster group.
* Every slower sample is longer than the election timeouts of the faster group can explain.

The last two tests need only one sample in each group.
"""

import enum
import math
from collections.abc import Iterable, Sequence
from statistics import median
from typing import Final

from raftfleet.util.record import Record

lazy from .samples import Sample

__all__ = [
    "Criteria",
    "Outcome",
    "compare_samples",
    "is_relevant",
    "level",
    "logarithms",
    "ratio_of",
]

_RELEVANT_FACTOR: Final = 1.3
_RELEVANT_SECONDS: Final = 0.005
_RESOLUTION: Final = 0.001
_DRASTIC: Final = 10.0
_DRASTIC_EXIT: Final = 5.0
"""Lower than for other timings, because an exit waits for no random timer."""
_STALL: Final = 0.5
"""The seconds that a busy host can add to a single measurement."""
_MOST_RANKED: Final = 100
_OUTLIERS: Final = 2
_MIN_VARIANCE: Final = 0.05**2
_WITH_SPLIT_VOTES: Final = 0.001
"""Scales the significance level for durations that include split votes, which have a heavy tail."""


class Criteria(Record, frozen=True, kw_only=True):
    """How much evidence a difference needs.

    Attributes:
        alpha: The one-sided significance level of the t-test.
        rank_alpha: That of the Mann-Whitney test, which also holds for a timing with two modes.
        samples: The number of samples that the t-test needs in each group.
        factor: The smallest factor between the medians that is reported.
        margin: The smallest difference of the mean logarithms, in standard errors of a unit
            variance. It protects a very steady timing from a few slow runs in a row.
    """

    alpha: float
    rank_alpha: float
    samples: int
    factor: float = _RELEVANT_FACTOR
    margin: float = 0.0


class Outcome(enum.Enum):
    """How the newer of two groups of samples compares with the older."""

    SLOWER = enum.auto()
    FASTER = enum.auto()
    SIMILAR = enum.auto()
    """The medians are close, or within the measurement error."""
    UNDECIDED = enum.auto()
    """The medians differ, but there are too few samples to rule out chance."""


def compare_samples(
    before: Sequence[Sample], after: Sequence[Sample], criteria: Criteria
) -> Outcome:
    """Compare two groups of samples that are not empty."""
    ratio = ratio_of(level(before), level(after))
    fast, slow = (before, after) if ratio > 1 else (after, before)
    if (factor := max(ratio, 1 / ratio)) < criteria.factor:
        return Outcome.SIMILAR
    typical = median(sample.hi for sample in fast)
    if median(sample.lo for sample in slow) <= typical + _RELEVANT_SECONDS:
        return Outcome.SIMILAR
    if _is_obvious(fast, slow, typical) or _is_significant(fast, slow, criteria):
        return Outcome.SLOWER if ratio > 1 else Outcome.FASTER
    return Outcome.UNDECIDED if factor >= _RELEVANT_FACTOR else Outcome.SIMILAR


def is_relevant(before: float, after: float) -> bool:
    """Return whether the median ``after`` exceeds ``before`` by enough to be a regression."""
    return after >= _RELEVANT_FACTOR * before and after > before + _RELEVANT_SECONDS


def level(samples: Iterable[Sample]) -> float:
    """Return the median of the samples' midpoints, in seconds."""
    return median([sample.midpoint for sample in samples])


def ratio_of(before: float, after: float) -> float:
    """Return ``after / before`` for two durations, which can be 0."""
    return max(after, _RESOLUTION) / max(before, _RESOLUTION)


def logarithms(durations: Iterable[float]) -> list[float]:
    """Return the logarithms, with the few most extreme values at each end moved to the next value."""
    values = [math.log(max(seconds, _RESOLUTION)) for seconds in durations]
    ordered, outliers = sorted(values), min(_OUTLIERS, len(values) // 10)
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
    drastic = _DRASTIC_EXIT if slow[0].measure == "exit" else _DRASTIC
    return shortest >= drastic * typical or (was_expected and shortest > expected)


def _is_significant(fast: Sequence[Sample], slow: Sequence[Sample], criteria: Criteria) -> bool:
    """Test the durations per election, and then the whole durations to find more split votes."""
    samples = [*fast, *slow]
    tests = (
        ([sample.per_election for sample in samples], criteria.alpha),
        ([sample.midpoint for sample in samples], criteria.alpha * _WITH_SPLIT_VOTES),
    )
    return min(len(fast), len(slow)) >= criteria.samples and any(
        _t_test(logarithms(durations), len(fast), criteria.margin) <= alpha
        and _rank_test(durations, len(fast)) <= criteria.rank_alpha
        for durations, alpha in tests
    )


def _rank_test(values: Sequence[float], split: int) -> float:
    """Return the exact Mann-Whitney p-value for higher values from the index ``split`` on."""
    fast, slow = values[:split][-_MOST_RANKED:], values[split:][-_MOST_RANKED:]
    inversions = sum(a >= b for a in fast for b in slow)
    # The coefficients of the Gaussian binomial count the orders with each number of inversions.
    orders = [1] + [0] * inversions
    for size in range(1, len(slow) + 1):
        for count in range(inversions, len(fast) + size - 1, -1):
            orders[count] -= orders[count - len(fast) - size]
        for count in range(size, inversions + 1):
            orders[count] += orders[count - size]
    return sum(orders) / math.comb(len(fast) + len(slow), len(slow))


def _t_test(values: Sequence[float], split: int, margin: float) -> float:
    """Return the one-sided p-value for a higher mean from the index ``split`` on, or 1 below ``margin``."""
    groups, freedom = (values[:split], values[split:]), len(values) - 2
    means = [sum(group) / len(group) for group in groups]
    distance = (means[1] - means[0]) / math.sqrt(sum(1 / len(group) for group in groups))
    if distance <= margin:
        return 1.0
    squares = sum((v - mean) ** 2 for group, mean in zip(groups, means, strict=True) for v in group)
    t = distance / math.sqrt(max(squares / freedom, _MIN_VARIANCE))
    # Wallace's approximation converts Student's t to a standard normal deviate.
    z = (8 * freedom + 1) / (8 * freedom + 3) * math.sqrt(freedom * math.log1p(t * t / freedom))
    return math.erfc(z / math.sqrt(2)) / 2
