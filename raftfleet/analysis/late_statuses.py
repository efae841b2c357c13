"""Correct the polling statistics for statuses that a host took in time, but that arrived late.

While a status is delayed by the network or by a busy controller, the controller records silence.
The status then arrives with its host's timestamp, which shows that the node was observed.
"""

from __future__ import annotations

from bisect import bisect_right
from itertools import pairwise
from typing import TYPE_CHECKING

from msgspec.structs import replace

from raftfleet.journal import events as ev

if TYPE_CHECKING:
    from collections.abc import Sequence

__all__ = ["with_late_statuses"]

_LATE = 0.25
"""A status is late if it was recorded after an event that is this many seconds newer."""
_CONSECUTIVE = 0.6
"""Two statuses that are at most this many seconds apart are consecutive polls of a host."""


def with_late_statuses(events: Sequence[ev.Event]) -> Sequence[ev.Event]:
    """Return the events without the silences that late statuses disprove. No event changes its index."""
    samples: list[int] = []
    polls: dict[str, list[int]] = {}
    late: set[str] = set()
    now = 0.0
    for index, event in enumerate(events):
        if isinstance(event, ev.StatusSeen):
            polls.setdefault(event.node, []).append(index)
            if event.t < now - _LATE:
                late.add(event.node)
        elif isinstance(event, ev.StatusMissed):
            polls.setdefault(event.node, []).append(index)
            now = event.t
        elif isinstance(event, ev.CoverageSampled):
            samples.append(index)
            now = event.t
    if not late:
        return events
    corrected = list(events)
    for node in late:
        _withdraw_misses(corrected, polls[node])
        _correct_samples(corrected, node, polls[node], samples)
    return corrected


def _withdraw_misses(events: list[ev.Event], polls: Sequence[int]) -> None:
    """Replace each timeout during which the host kept polling by a status without changes."""
    for index, following in pairwise(polls):
        miss, seen = events[index], events[following]
        if (
            isinstance(miss, ev.StatusMissed)
            and isinstance(seen, ev.StatusSeen)
            and not miss.suspended
            and seen.t <= min(miss.t - _LATE, miss.since + _CONSECUTIVE)
        ):
            events[index] = ev.StatusSeen(
                seq=miss.seq,
                t=miss.since,
                wall=miss.wall - (miss.t - miss.since),
                node=miss.node,
                since=miss.since,
                groups={},
            )


def _correct_samples(
    events: list[ev.Event], node: str, polls: Sequence[int], samples: Sequence[int]
) -> None:
    """Recalculate a node's part of each sample that was recorded while its statuses were in transit."""
    statuses = [event for index in polls if isinstance(event := events[index], ev.StatusSeen)]
    responses = sorted(t for status in statuses for t in (status.since, status.t))
    for previous, index in pairwise([0, *samples]):
        sample, after = events[index], bisect_right(polls, index)
        assert isinstance(sample, ev.CoverageSampled)  # noqa: S101 - selected by its type
        in_transit = after < len(polls) and events[polls[after]].t <= sample.t - _LATE
        if not (in_transit or sample.misses.get(node)):  # a miss can have been withdrawn
            continue
        around = polls[max(0, bisect_right(polls, previous) - 1) : after + 1]
        first, last = (bisect_right(responses, t) for t in (events[previous].t, sample.t))
        if not (first and after) or any(
            isinstance(events[poll], ev.StatusMissed) for poll in around
        ):
            continue
        times = [*responses[first - 1 : last], sample.t]
        gap = max((later - earlier for earlier, later in pairwise(times)), default=0.0)
        answered = sample.polls.get(node, 0) - sample.misses.get(node, 0)
        events[index] = replace(
            sample,
            polls={**sample.polls, node: answered or int(last > first)},
            misses={**sample.misses, node: 0},
            gap={**sample.gap, node: min(gap, sample.gap.get(node, gap))},
        )
