"""Count the acknowledged writes that each failover lost, and determine their age.

Reading the data back reveals a lost write only if its key was not overwritten later. The other
losses are inferred from the order of writes: once one write is missing from the new leader's log,
all later writes of the old leader are missing too. Writes that the old leader acknowledged after it
was replaced also count as lost. The same inference applies to the end of a log that was lost in a
power failure.
"""

import math
from collections.abc import Collection, Iterator

from msgspec.structs import replace

from raftfleet.journal import events as ev
from raftfleet.util.record import Record

from .allowed_losses import AllowedLosses, acknowledged_by
from .evictions import evicted_keys
from .loss_origins import LossOrigin, loss_origins
lazy from .takeovers import Takeover
lazy from .window import Window
lazy from .write_history import WriteHistory

__all__ = [
    "FailoverLoss",
    "discarded_and_overwritten",
    "failover_losses",
    "is_after_allowance",
    "overwritten_after_allowance",
]


class FailoverLoss(Record, frozen=True):
    """The acknowledged writes that were lost in one leader change or power failure.

    Attributes:
        count: The number of acknowledged operations. Several writes to one key all count.
        oldest: The age of the oldest lost write when the old leader failed, in seconds. It is 0 if
            all lost writes were acknowledged later.
        allowed: Whether the system's configuration allows a write of that age to be lost.
        span: The seconds from the first lost write until the old leader failed, or until the last
            lost write if that came later. This is the data loss that an RPO limits.
        origins: Which former leaders acknowledged the writes of a failover, and in which state.
        writes: The lost writes that were recorded individually.
    """

    takeover: Takeover
    count: int
    oldest: float
    allowed: bool
    span: float = 0.0
    origins: tuple[LossOrigin, ...] = ()
    writes: tuple[ev.WriteEnded, ...] = ()


def _span(takeover: Takeover, times: Collection[float]) -> float:
    return max(takeover.lost.lo, *times) - min(times)


def failover_losses(
    window: Window,
    history: WriteHistory,
    losses: AllowedLosses,
    gone: Collection[ev.WriteEnded],
    recovered: Collection[ev.WriteEnded],
    reported: Collection[tuple[str, str]],
) -> Iterator[FailoverLoss]:
    """Yield the writes lost in each failover or power failure, for systems that allow such loss.

    Args:
        window: The drill's events.
        history: All writes that the clients sent.
        losses: The losses that the configuration allows.
        gone: The writes that are missing from every node.
        recovered: The unacknowledged writes that a later read showed to be applied.
        reported: The (key, value) pairs whose loss was already reported for a single node.
    """
    if not (losses.power_cuts or losses.takeovers):
        return
    lost: dict[Takeover, list[ev.WriteEnded]] = {
        cause: [write for write in gone if losses.lost_with(write) == cause]
        for cause in (*losses.power_cuts, *losses.takeovers)
    }
    kept = _kept(window, gone, recovered)
    counted = {*reported, *map(_identity, gone)}
    for takeover in losses.takeovers:
        since = min([takeover.ahead, *(write.t for write in lost[takeover])])
        since = max([since, *(write.t for write in kept if write.t <= takeover.lost.lo)])
        for write in _overwritten(takeover, history, recovered):
            if write.sent >= min(since, takeover.t) and _identity(write) not in counted:
                counted.add(_identity(write))
                # A new leader that restarted with old data lags because of the power failure.
                cut = losses.lost_with(write)
                is_cut = cut is not None and not cut.new and takeover.new in cut.old.split(", ")
                lost[cut if cut and is_cut else takeover].append(write)
    for cut in losses.power_cuts:
        # A missing write that no surviving write follows proves that the end of the log was lost.
        last_kept = max((write.t for write in kept if write.t <= cut.t), default=window.start)
        since = min((write.t for write in lost[cut] if write.t > last_kept), default=math.inf)
        for write in _overwritten(replace(cut, rejoined=cut.t), history, recovered):
            if write.sent >= since and _identity(write) not in counted:
                counted.add(_identity(write))
                lost[cut].append(write)
    for cause, writes in lost.items():
        if times := [write.t for write in writes]:
            oldest = max(0.0, cause.lost.lo - min(times))
            allowed = not cause.new or oldest <= losses.limit
            acknowledgements = ((write.t, acknowledged_by(write), 1) for write in writes)
            origins = loss_origins(losses, acknowledgements) if cause.new else ()
            span = _span(cause, times)
            yield FailoverLoss(cause, len(times), oldest, allowed, span, origins, tuple(writes))


def discarded_and_overwritten(
    window: Window,
    history: WriteHistory,
    takeover: Takeover,
    gone: Collection[ev.WriteEnded],
    recovered: Collection[ev.WriteEnded],
) -> list[ev.WriteEnded]:
    """Return the writes that a failover lost, but whose keys were overwritten afterwards.

    Reading the data back cannot reveal these losses, so they are inferred. If a write of the old
    leader is missing from every node (it is in ``gone``) and none of its later writes survived,
    then the end of its log was discarded. Without that proof, the result is empty.

    This function is used for systems that must not lose any write.
    """

    def by_old_leader(write: ev.WriteEnded) -> bool:
        alone = acknowledged_by(write) == takeover.old and write.t <= takeover.rejoined
        return write.t <= takeover.lost.lo or alone

    kept = _kept(window, gone, recovered)
    last_kept = max((write.t for write in kept if by_old_leader(write)), default=window.start)
    proofs = [write.t for write in gone if by_old_leader(write) and write.sent >= last_kept]
    if not proofs:
        return []
    since = min(proofs)
    return [
        write
        for write in _overwritten(takeover, history, recovered)
        if write.sent >= since and by_old_leader(write)
    ]


def is_after_allowance(write: ev.WriteEnded, losses: AllowedLosses, takeover: Takeover) -> bool:
    """Return whether a deposed leader acknowledged a write later than the configuration allows."""
    return (
        acknowledged_by(write) == takeover.old
        and losses.until(takeover) < write.t <= takeover.rejoined
        and losses.lost_with(write) is None
    )


def overwritten_after_allowance(
    history: WriteHistory,
    losses: AllowedLosses,
    takeover: Takeover,
    gone: Collection[ev.WriteEnded],
    recovered: Collection[ev.WriteEnded],
) -> list[ev.WriteEnded]:
    """Return the overwritten writes that a deposed leader acknowledged later than it is allowed to.

    The loss of an overwritten write is only inferred, which is not enough to fail a drill. The
    result is therefore empty unless another late write of that leader is missing from every node
    (it is in ``gone``).
    """
    proofs = [write.t for write in gone if is_after_allowance(write, losses, takeover)]
    if not proofs:
        return []
    since = min(takeover.ahead, takeover.t, *proofs)
    return [
        write
        for write in _overwritten(takeover, history, recovered)
        if write.sent >= since and is_after_allowance(write, losses, takeover)
    ]


def _kept(
    window: Window, gone: Collection[ev.WriteEnded], recovered: Collection[ev.WriteEnded]
) -> list[ev.WriteEnded]:
    # Take the last acknowledged write of each key, if that write is known to have survived.
    last = {write.key: write for write in window.of(ev.WriteEnded) if write.outcome == "ok"}
    missing = {_identity(write) for write in gone}
    replaced = {write.key for write in recovered}.union(*evicted_keys(window).values())
    return [
        write
        for write in last.values()
        if _identity(write) not in missing and write.key not in replaced
    ]


def _overwritten(
    takeover: Takeover, history: WriteHistory, recovered: Collection[ev.WriteEnded]
) -> Iterator[ev.WriteEnded]:
    # Find the old leader's acknowledged writes whose keys the new leader wrote again.
    late = {_identity(write) for write in recovered if write.sent > takeover.t}
    for writes in history.registers():
        earlier: list[ev.WriteEnded] = []
        for write in writes:
            node = acknowledged_by(write)
            until = takeover.rejoined if node == takeover.old else takeover.t
            if write.outcome == "ok" and node != takeover.new and write.t <= until:
                earlier.append(write)
            elif write.outcome == "ok" or _identity(write) in late:
                yield from earlier
                earlier = []


def _identity(write: ev.WriteEnded) -> tuple[str, str]:
    return write.key, write.value
