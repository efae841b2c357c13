"""The definitions of the user's limits, and the resolution with which outages are measured."""

from __future__ import annotations

from typing import Final

from raftfleet.util.record import Record

__all__ = ["LOST_WRITES", "PERIODS_SEEN", "SHORTEST_SEEN", "PercentileLimit"]

LOST_WRITES: Final = "data_loss_writes"
"""The key of `max_data_loss` among a drill's limits, if it is a number of writes."""

PERIODS_SEEN: Final = 2
"""A cluster-wide outage is detectable if it lasts this many intervals between test writes.

A single interval is not enough, because a slow write can cause a pause of that length when only one
node is left.
"""

SHORTEST_SEEN: Final = 0.25
"""The shortest detectable outage in seconds. Any write may be this late on a busy machine."""


class PercentileLimit(Record, frozen=True):
    """A limit, in seconds, on a percentile of one duration of a repeated drill.

    ``what`` is ``failover``, ``outage`` or ``exit``. ``source`` describes where it was set.
    """

    what: str
    percent: float
    seconds: float
    source: str
