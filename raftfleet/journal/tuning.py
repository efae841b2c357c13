"""Data types for a product's settings and for the changes that raftfleet can recommend."""

from __future__ import annotations

import enum

import msgspec

__all__ = ["Figure", "Proposal", "Setting", "Symptom"]


class Figure(enum.StrEnum):
    """A measurement of a drill that a change of a product's setting can improve."""

    FAILOVER = "failover"
    OUTAGE = "outage"
    DATA_LOSS = "data_loss"


class Symptom(msgspec.Struct, frozen=True, omit_defaults=True):
    """A result of a drill that a setting explains: a finding of ``check``, or a high ``figure``.

    Attributes:
        over: The seconds that ``figure`` has to exceed if the user has set no limit for it. If it
            is None, only a figure that exceeds the user's limit counts.
        after: The kinds of fault that have to cause the result, such as ``pause``. If it is empty,
            any fault counts.
    """

    check: str = ""
    figure: Figure | None = None
    over: float | None = None
    after: tuple[str, ...] = ()


class Proposal(msgspec.Struct, frozen=True, omit_defaults=True):
    """A better value for a product's setting, and the evidence that justifies recommending it.

    Attributes:
        how: How to apply the value.
        symptom: The result of a drill that justifies the change.
        risk: Why the current value is harmful, if that is known without running a drill.
    """

    value: str
    trade_off: str
    how: str = ""
    symptom: Symptom | None = None
    risk: str = ""


class Setting(msgspec.Struct, frozen=True, omit_defaults=True):
    """The value that a setting of the product has on ``nodes``.

    ``name`` is the product's own name for the setting. ``rule`` is the key under `recommendations`
    that refers to it. ``proposal`` is None if that rule has no better value to offer.
    """

    rule: str
    name: str
    value: str
    nodes: tuple[str, ...] = ()
    proposal: Proposal | None = None
