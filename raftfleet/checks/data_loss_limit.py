"""Compares a loss of acknowledged writes with the user's `max_data_loss`."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

if TYPE_CHECKING:
    from raftfleet.journal.events import DrillStarted

__all__ = ["LOST_WRITES", "exceeded_loss_limit", "has_loss_limit"]

LOST_WRITES: Final = "data_loss_writes"
"""The key of `max_data_loss` among a drill's limits, if it is a number of writes."""


def has_loss_limit(drill: DrillStarted) -> bool:
    """Return whether the user has limited the data loss, as a duration or as a number of writes."""
    return "data_loss" in drill.budget or LOST_WRITES in drill.budget


def exceeded_loss_limit(drill: DrillStarted, writes: int, seconds: float) -> str:
    """Return where the limit was set if this loss exceeds it, or else "".

    ``writes`` is the number of writes that one client lost in the drill. ``seconds`` is the period
    whose writes it lost in one failover.
    """
    if (limit := drill.budget.get(LOST_WRITES)) is not None and writes > limit:
        return drill.stated.get(LOST_WRITES, f"limit {limit:g} writes")
    if (limit := drill.budget.get("data_loss")) is not None and (limit == 0 or seconds > limit):
        return drill.limit_source("data_loss", limit)
    return ""
