"""The rule by which a measurement meets a limit, and the measurements to which limits apply."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from raftfleet.domain.limits import LOST_WRITES
from raftfleet.journal.values import Interval
from raftfleet.util.record import Record

if TYPE_CHECKING:
    from raftfleet.journal.claims import Evidence

__all__ = ["Measurement", "limit_amount", "limit_name", "loss_measurements", "meets"]

_SINGLE_WRITE: Final = 1e-6
"""The seconds that a single lost write counts for, so that it exceeds a limit of 0."""


def meets(measured: Interval | None, limit: float) -> bool | None:
    """Return whether a measured range meets a limit, or None if that is unknown.

    Only the upper bound can meet a limit, and only the lower bound can exceed it.
    """
    if measured is None or measured.lo <= limit < measured.hi:
        return None
    return measured.lo <= limit


def limit_name(key: str) -> str:
    """Return the name under which users know a key of a drill's limits, such as `max_outage`."""
    return "max_data_loss" if key == LOST_WRITES else f"max_{key}"


def limit_amount(key: str, amount: float) -> str:
    """Return an amount in the unit of a limit, such as "5 s" or "10 writes"."""
    return f"{amount:.0f} write{'s' * (amount != 1)}" if key == LOST_WRITES else f"{amount:g} s"


class Measurement(Record, frozen=True):
    """The worst value in one drill to which a limit applies. Without any, the limit is not tested.

    Attributes:
        key: The key of a drill's limit, such as "outage". With ``own_limit``, a phrase such as "the
            limit of probe shop".
        check: The check that reports a violation of the limit.
        value: The measured range, or None if it could not be measured.
        client: The client that was measured, such as "endpoint app", or "" for the nodes.
        missing: Why ``value`` is absent or does not cover the whole drill, if that is known.
        own_limit: The limit in seconds, if it is a setting of a feature instead of the drill.
        hint: How to obtain the ``missing`` measurement.
    """

    key: str
    check: str
    value: Interval | None
    evidence: Evidence
    client: str = ""
    missing: str = ""
    own_limit: float | None = None
    hint: str = ""


def loss_measurements(
    check: str, seconds: Interval | None, lost: int, evidence: Evidence, client: str = ""
) -> tuple[Measurement, Measurement]:
    """Return a data loss in both units of `max_data_loss`.

    ``seconds`` is None if nothing was verified, and has no upper bound if more can have been lost.
    """
    if seconds and lost:
        seconds = Interval(max(seconds.lo, _SINGLE_WRITE), max(seconds.hi, _SINGLE_WRITE))
    is_complete = seconds is not None and seconds.hi < float("inf")
    count = Interval(lost, lost if is_complete else float("inf"))
    missing = "" if is_complete else "the extent of the data loss is unknown"
    return (
        Measurement("data_loss", check, seconds, evidence, client, missing),
        Measurement(LOST_WRITES, check, count, evidence, client, missing),
    )
