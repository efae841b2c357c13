"""Numbers and intervals in JSON output. JSON has no infinity, so it is written as null."""

from __future__ import annotations

import math
from typing import TYPE_CHECKING, Annotated

import msgspec

if TYPE_CHECKING:
    from raftfleet.journal.values import Interval

__all__ = ["PAIR", "Seconds", "json_interval", "json_number"]

PAIR = msgspec.Meta(min_length=2, max_length=2)
Seconds = Annotated[list[float | None], PAIR]


def json_interval(interval: Interval | None) -> list[float | None] | None:
    """Return the lower and the upper bound of a measurement, or None if there is none."""
    return None if interval is None else [json_number(interval.lo), json_number(interval.hi)]


def json_number(value: float) -> float | None:
    """Return a number with six decimal places, or None if it is infinite."""
    return round(value, 6) if math.isfinite(value) else None
