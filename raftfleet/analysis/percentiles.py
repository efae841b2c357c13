"""Percentiles of durations, and how sure so few of them can be.

How many of some independent values lie below a percentile follows the binomial distribution, whatever
is measured. So the chance is known that the percentile lies between two of the sorted values. As each
value is an interval itself, so is what follows from them.
"""

from __future__ import annotations

import math
from typing import TYPE_CHECKING, Final

from raftfleet.journal.values import Interval
from raftfleet.record import Record

if TYPE_CHECKING:
    from collections.abc import Sequence

__all__ = ["CERTAINTY", "Percentile", "percentile", "values_needed"]

CERTAINTY: Final = 0.9
"""How often ``between`` of a `Percentile` holds the true one, at least."""


class Percentile(Record, frozen=True):
    """The duration that so many percent of all do not exceed.

    ``seconds`` is that of the values that were measured. The true one, which ever more values would
    come to, lies in ``between``, whose upper end is infinite where there are too few values.
    """

    percent: float
    seconds: Interval
    between: Interval
    known: bool
    """Whether there are enough values to tell it."""

    def within(self, limit: float) -> bool | None:
        """Whether the true one is at most so many seconds; None when the values do not tell."""
        if self.between.hi <= limit:
            return True
        return False if self.between.lo > limit else None


def percentile(durations: Sequence[Interval], percent: float) -> Percentile:
    """Return a percentile, between 0 and 100, of one or more durations."""
    shortest = sorted(one.lo for one in durations)
    longest = sorted(one.hi for one in durations)
    count = len(durations)
    rank = math.ceil(count * percent / 100) - 1
    known = count >= values_needed(percent)
    below, above = _ranks(count, percent / 100, bounded=known)
    return Percentile(
        percent,
        Interval(shortest[rank], longest[rank]),
        Interval(
            shortest[below - 1] if below else 0.0, longest[above] if above < count else math.inf
        ),
        known,
    )


def values_needed(percent: float) -> int:
    """Return the least number of values that can tell a percentile."""
    share, count = percent / 100, 2
    while 1 - share**count - (1 - share) ** count < CERTAINTY:
        count += 1
    return count


def _ranks(count: int, share: float, *, bounded: bool) -> tuple[int, int]:
    """Return the least and the greatest number of values that lie below a percentile.

    Of all numbers the less likely end is left out as long as the rest is likely enough. ``bounded``: the
    very ends, none and all, go first, because they leave the percentile without a bound.
    """
    chances = [_chance(number, count, share) for number in range(count + 1)]
    first, last = (1, count - 1) if bounded else (0, count)
    left = sum(chances[first : last + 1])
    while left - min(chances[first], chances[last]) >= CERTAINTY:
        left -= min(chances[first], chances[last])
        if chances[first] <= chances[last]:
            first += 1
        else:
            last -= 1
    return first, last


def _chance(number: int, count: int, share: float) -> float:
    """Return the chance that exactly this number of values lies below a percentile."""
    ways = math.lgamma(count + 1) - math.lgamma(number + 1) - math.lgamma(count - number + 1)
    return math.exp(ways + number * math.log(share) + (count - number) * math.log1p(-share))
