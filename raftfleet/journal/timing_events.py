"""The journal events that keep measurements precise on distant hosts and on large clusters.

A host's time is in seconds since that host booted. Unlike a time on the controller's clock, it is
not affected by the network delay between the controller and the host.
"""

from __future__ import annotations

from .events import Event
from .values import Interval

__all__ = ["ElectionTimed", "GapWritesStarted", "GapWritesStopped", "HostClocksCompared"]


class ElectionTimed(Event, frozen=True, kw_only=True, tag="status.election_timed"):
    """Status polls sent from a node's own host showed that it became leader of a Raft group.

    ``host_time`` is the time of the election on the host's clock, and ``at`` is the same time on
    the controller's clock.
    """

    node: str
    group: str
    at: Interval
    host_time: Interval


class HostClocksCompared(Event, frozen=True, kw_only=True, tag="host.clocks_compared"):
    """The host of a leader exchanged timestamps directly with the hosts of other nodes.

    ``ahead`` maps each of those nodes to the seconds by which its host's clock was ahead when the
    clock on the host of ``node`` showed ``host_time``.
    """

    node: str
    host_time: float
    ahead: dict[str, Interval]


class GapWritesStarted(Event, frozen=True, kw_only=True, tag="write.gap_writes_started"):
    """The test clients that have just started also send extra writes, to detect short outages.

    Whenever no write has been acknowledged for ``period`` seconds, every node is sent a write.
    """

    period: float


class GapWritesStopped(Event, frozen=True, kw_only=True, tag="write.gap_writes_stopped"):
    """The test clients of a large cluster stop sending. They only wait for writes in flight."""
