"""How many acknowledged writes each failover lost, and how old they were.

What no node has any more is seen in their stores. Where a key was written again later, only the order
shows it: what a new leader has is the beginning of what the old one had, so it lacks whatever came
after the first write that it lacks. It also lacks what the old one acknowledged from then on by itself.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from raftfleet.journal import events as ev
from raftfleet.record import Record

if TYPE_CHECKING:
    from collections.abc import Collection, Iterator, Mapping

    from .allowed_losses import AllowedLosses
    from .takeovers import Takeover
    from .window import Window
    from .write_history import WriteHistory

__all__ = ["FailoverLoss", "failover_losses"]


class FailoverLoss(Record, frozen=True):
    """The writes that were lost in a takeover, or by a power failure: at most one of each key, the last.

    ``oldest`` is how many seconds before the old leader was lost the first of them was acknowledged, 0 if
    that was later. ``allowed``: that is within the limit.
    """

    takeover: Takeover
    count: int
    oldest: float
    allowed: bool


def failover_losses(
    window: Window, history: WriteHistory, losses: AllowedLosses, gone: Collection[ev.WriteEnded]
) -> Iterator[FailoverLoss]:
    """Yield what each takeover lost; ``gone`` are the writes that all stores lack."""
    if not (losses.power_cuts or losses.takeovers):
        return
    last = {write.key: write for write in window.of(ev.WriteEnded) if write.outcome == "ok"}
    missing = {(write.key, write.value) for write in gone}
    for one in losses.power_cuts:
        if times := [write.t for write in gone if losses.lost_with(write) is one]:
            yield FailoverLoss(one, len(times), max(0.0, one.lost.lo - min(times)), allowed=True)
    kept = [write.t for write in last.values() if (write.key, write.value) not in missing]
    for one in losses.takeovers:
        lost = {(w.key, w.value): w.t for w in gone if losses.lost_with(w) is one}
        since = min([one.ahead, *lost.values()])
        since = max([since, *(t for t in kept if t <= one.lost.lo)])
        lost |= _overwritten(one, history, min(since, one.t))
        if lost:
            oldest = max(0.0, one.lost.lo - min(lost.values()))
            yield FailoverLoss(one, len(lost), oldest, oldest <= losses.limit)


def _overwritten(
    one: Takeover, history: WriteHistory, since: float
) -> Mapping[tuple[str, str], float]:
    """Return the writes since then that the old leader was the last to acknowledge before the new one."""
    found: dict[tuple[str, str], float] = {}
    for writes in history.registers():
        before: ev.WriteEnded | None = None
        for write in writes:
            if write.outcome != "ok":
                continue
            by = write.legs[-1].via if write.legs else write.via
            if by != one.new and write.t <= (one.rejoined if by == one.old else one.t):
                before = write
            elif before is not None:
                if before.sent >= since:
                    found[before.key, before.value] = before.t
                before = None
    return found
