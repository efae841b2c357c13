"""`split-votes` (warning): a failover should need only one election.

Each additional election lengthens both the failover and its expected range.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from .finding import Check, Finding, Severity

if TYPE_CHECKING:
    from collections.abc import Iterator

    from raftfleet.analysis.drill import DrillFacts

__all__ = ["SPLIT_VOTES"]


def _judge(window: DrillFacts) -> Iterator[Finding]:
    for one in window.leadership_changes.failovers:
        if one.elections > 1:
            text = f"{one.group}: it took {one.elections} elections to elect {one.new_leader}"
            yield Finding("split-votes", Severity.WARNING, text, one.victim, one.group, one.t)


SPLIT_VOTES = Check(
    "split-votes",
    _judge,
    hint="if this happens often, widen the range of the randomised election timeout",
)
