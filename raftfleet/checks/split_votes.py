"""`split-votes` (warning): a group had to vote more than once until it had a leader again.

Each further election makes a failover longer, and what the timing predicts of it.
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
