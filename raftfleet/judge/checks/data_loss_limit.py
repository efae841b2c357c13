"""Compares a loss of acknowledged writes with the user's `max_data_loss`, or with the default limit."""

import math
from typing import Final

from raftfleet.domain.claims import Evidence
from raftfleet.domain.limits import LOST_WRITES
from raftfleet.domain.values import Interval
from raftfleet.journal.events import DrillStarted, RestoreAwaited
from raftfleet.judge.analysis.measurements import Measurement, loss_measurements
lazy from raftfleet.judge.analysis.drill import DrillFacts

__all__ = ["exceeded_loss_limit", "has_loss_limit", "measured_loss"]

_DEFAULT: Final = 1.0
"""The seconds of writes that a client is allowed to lose, if no limit is configured."""


def has_loss_limit(drill: DrillStarted) -> bool:
    """Return whether the user has limited the data loss, as a duration or as a number of writes."""
    return "data_loss" in drill.budget or LOST_WRITES in drill.budget


def exceeded_loss_limit(drill: DrillStarted, writes: int, seconds: float, unbounded: float) -> str:
    """Return where the limit was set if this loss exceeds it, or else "".

    ``writes`` is the number of writes that one client lost in the drill. ``seconds`` is the period
    whose writes it lost in one failover. The default limit applies only to ``unbounded``, which is
    the part of that period that affects an application and that no setting of the product limits.
    """
    if unbounded > _DEFAULT and not (has_loss_limit(drill) or "writes-survive" in drill.disables):
        return f"limit {_DEFAULT:g} s, unless you set `max_data_loss`"
    if (limit := drill.budget.get(LOST_WRITES)) is not None and writes > limit:
        return drill.stated.get(LOST_WRITES, f"limit {limit:g} writes")
    if (limit := drill.budget.get("data_loss")) is not None and (limit == 0 or seconds > limit):
        return drill.limit_source("data_loss", limit)
    return ""


def measured_loss(window: DrillFacts) -> tuple[Measurement, ...]:
    """Return the loss of direct writes, or nothing if the drill did not have to read them back."""
    stores = window.stores_checked
    forbidden = max(stores.lost.values(), default=0)
    lost = max(forbidden + stores.lost_as_configured, sum(loss.count for loss in stores.failovers))
    is_verified = stores.looked_for and not stores.not_read
    # The source of a restore does not have to survive.
    is_optional = window.drill.leaves == "down" or window.of(RestoreAwaited)
    if not window.writes_via or (is_optional and not (is_verified or lost)):
        return ()
    span = max((loss.span for loss in stores.failovers), default=0.0)
    seconds = Interval(span, span if is_verified and not forbidden else math.inf)
    return loss_measurements("writes-survive", seconds, lost, Evidence(stores.looked_for, "write"))
