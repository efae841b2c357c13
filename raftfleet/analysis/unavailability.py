"""Turns the observations of an outage into its duration, and the part that counts against a limit.

Direct writes, clients, probes, messages and topics differ only in how they detect an outage.
"""

from __future__ import annotations

import math
from typing import TYPE_CHECKING, Final, TypeAlias

from raftfleet.journal.values import Interval
from raftfleet.record import Record

from .spans import total, within, without

if TYPE_CHECKING:
    from collections.abc import Callable, Sequence

    from .spans import TimeSpan

__all__ = ["PERIODS_SEEN", "SHORTEST_SEEN", "Excluded", "Unavailability", "earliest_start"]

Excluded: TypeAlias = "Callable[[float, float], Interval]"
"""A function that returns how many seconds between two times do not count against limits."""

PERIODS_SEEN: Final = 2
"""A cluster-wide outage is detectable if it lasts this many intervals between test writes.

A single interval is not enough, because a slow write can cause a pause of that length when only one
node is left.
"""
SHORTEST_SEEN: Final = 0.25
"""The shortest detectable outage in seconds. Any write may be this late on a busy machine."""

_NOTHING: Final = Interval(0.0, 0.0)
_INSTANT: Final = 0.001


class Unavailability(Record, frozen=True):
    """The observations of one outage.

    Attributes:
        certain: The periods in which requests were seen to fail or wait. A recovery can have gone
            unnoticed between two of them, so they add up only if the outage never ended.
        possible: All periods that can belong to the outage.
        open_at: When the observation stopped, if the outage had not ended by then.
        gaps: The periods in which a lost quorum can have returned unnoticed.
        lapses: The observation gaps within ``certain`` that are too short to hide a recovery.
        hidden: Further seconds that the outage can have lasted, as while the controller slept.
    """

    certain: Sequence[TimeSpan]
    possible: Sequence[TimeSpan]
    open_at: float | None = None
    gaps: Sequence[TimeSpan] = ()
    lapses: Sequence[TimeSpan] = ()
    hidden: float = 0.0

    def duration(self, excluded: Excluded = lambda _lo, _hi: _NOTHING) -> Interval:
        """Return the range of the outage's duration, without the ``excluded`` time.

        An outage without an end has an upper bound only if the drill had left no quorum by then.
        """
        parts = [
            max(0.0, hi - lo - total(within(self.lapses, lo, hi)) - excluded(lo, hi).hi)
            for lo, hi in self.certain
        ]
        end = self.open_at
        least = max(parts, default=0.0) if end is None else sum(parts, 0.0)
        if end is not None and (self.gaps or not excluded(end - _INSTANT, end).lo):
            return Interval(least, math.inf)
        excused = sum(excluded(*span).lo for span in without(self.possible, self.gaps))
        return Interval(least, max(least, total(self.possible) - excused) + self.hidden)


def earliest_start(sent: float, acknowledged: float) -> float:
    """Return when an outage can have begun, given the times of the last successful request.

    That request took effect at any time between the two. A latency below the resolution of the
    measurement is ignored, because it also delays the response that ends the outage.
    """
    return sent if acknowledged - sent > SHORTEST_SEEN else acknowledged
