"""`writes-survive`: what was acknowledged is in every node's own store, and stays there.

A write whose outcome is unknown may be there or not; it is followed up. But a value that was read
once and is gone later is lost, whatever the outcome of its write was. What a failover may lose, as the
system is configured, is a warning.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from raftfleet.analysis.replica_reads import ReadRound, keys_by_name, last_values

from .finding import Check, Finding, Severity

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

    from raftfleet.analysis.drill import DrillFacts
    from raftfleet.analysis.failover_losses import FailoverLoss
    from raftfleet.analysis.write_history import WriteHistory

__all__ = ["WRITES_SURVIVE"]

_NAME = "writes-survive"
_LONG = 1.0
"""Seconds from which on the lag of a new leader is named as the reason."""
_CLOSER = (
    "monitor the replication lag, and configure the leader to refuse writes when it is too high"
)
_SYNCED = "if this loss is not acceptable, configure the system to sync each write before it acknowledges it"
_STRICTER = "if this loss is not acceptable, configure the system to wait for its replicas"


def _judge(window: DrillFacts) -> Iterator[Finding]:
    stores = window.stores_checked
    for defect in stores.defects:
        yield Finding(_NAME, Severity.VIOLATION, defect.text, defect.node, t=defect.t)
    losses = window.allowed_losses
    for one in stores.beyond_limit:
        most = (
            "the configuration allows a loss of" if losses.promised else "a healthy replica lags by"
        )
        text = f"{_how_many([one], window)}{_lag([one])}; {most} at most {losses.limit:g} s"
        new, t = one.takeover.new, one.takeover.t
        yield Finding(_NAME, Severity.VIOLATION, text, new, t=t, hint=_CLOSER)
    if lost := [one for one in stores.allowed if one.takeover.new]:
        text = f"{_how_many(lost, window)}, as the configuration allows: {losses.why}{_lag(lost)}"
        yield Finding(_NAME, Severity.WARNING, text, hint=_STRICTER)
    if lost := [one for one in stores.allowed if not one.takeover.new]:
        text = f"{_how_many(lost, window)}, as the configuration allows: {losses.why_forgotten}"
        yield Finding(_NAME, Severity.WARNING, text, hint=_SYNCED)
    for name, reason in stores.not_read.items():
        text = f"the local data of {name} was not verified: {reason}"
        yield Finding(_NAME, Severity.GAP, text, name)
    if not stores.looked_for:
        text = "no acknowledged write was verified on any node"
        hint = "run writers during the drill, so that there are writes to verify"
        yield Finding(_NAME, Severity.GAP, text, hint=hint)
    yield from _followed_up(window.run.writes, window.read_rounds)


def _how_many(lost: Sequence[FailoverLoss], window: DrillFacts) -> str:
    count, first = sum(one.count for one in lost), max(lost, key=lambda one: one.oldest)
    text = f"{count} of {len(window.acknowledged)} acknowledged writes are missing from every node"
    if first.oldest:
        ended = "failed" if first.takeover.new else "lost power"
        text += f", the oldest from {first.oldest:.1f} s before {first.takeover.old} {ended}"
    return text


def _lag(lost: Sequence[FailoverLoss]) -> str:
    """Name the new leader that was behind most, if that was long enough to matter."""
    most = max((one.takeover for one in lost), key=lambda one: one.behind)
    if most.behind < _LONG:
        return ""
    return f"; {most.new} was {most.behind:.1f} s behind when it was elected"


def _followed_up(history: WriteHistory, read: list[ReadRound]) -> Iterator[Finding]:
    outcomes = history.count_unknown_outcomes(last_values(read), keys_by_name(read))
    total = sum(outcomes.values())
    if total:
        parts = ", ".join(f"{count} {outcome}" for outcome, count in outcomes.items() if count)
        text = f"{total} writes had an unknown outcome. Reading them back showed: {parts}"
        yield Finding(_NAME, Severity.NOTE, text)


WRITES_SURVIVE = Check(
    _NAME, _judge, hint="copy the nodes' data directories as evidence before you wipe anything"
)
