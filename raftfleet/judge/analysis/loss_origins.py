"""Determine which former leader acknowledged the writes that a failover lost, and in which state.

The state decides which clients are affected, and which setting prevents the loss.
"""

import enum
from collections import Counter
from collections.abc import Iterable, Sequence

from raftfleet.util.record import Record

lazy from .allowed_losses import AllowedLosses
lazy from .takeovers import Takeover

__all__ = [
    "LossCause",
    "LossOrigin",
    "direct_path",
    "explanation",
    "loss_origins",
    "merged",
    "remedy",
    "sync_remedy",
]

_IN_FLIGHT = 1.0
"""Seconds of tolerance between a change of the old leader's state and its last response."""
_WAIT_FOR_REPLICAS = "configure the system to wait for its replicas"


class LossCause(enum.StrEnum):
    """Why a leader's acknowledged write did not reach its successor."""

    UNREPLICATED = "unreplicated"
    """The leader failed before it had replicated the write. This affects every client."""
    STALE_LEADER = "stale leader"
    """The leader kept running after it was partitioned, paused or replaced."""
    RESTARTED_LEADER = "restarted leader"
    """The node restarted as leader. This affects clients that do not ask the coordinator."""


_EXPLANATIONS = {
    LossCause.UNREPLICATED: "{nodes} failed before it had replicated {writes}",
    LossCause.STALE_LEADER: "{nodes} acknowledged {writes} when it could no longer replicate",
    LossCause.RESTARTED_LEADER: "{nodes} restarted as leader and acknowledged {writes}",
}
_DESTINATIONS = {
    LossCause.UNREPLICATED: "{} just before it failed",
    LossCause.STALE_LEADER: "{} when it could no longer replicate",
    LossCause.RESTARTED_LEADER: "{} after it had restarted as leader",
}


class LossOrigin(Record, frozen=True):
    """The number of lost writes with one cause, and the former leaders that acknowledged them."""

    cause: LossCause
    nodes: tuple[str, ...]
    count: int


def loss_origins(
    losses: AllowedLosses, writes: Iterable[tuple[float, str, int]]
) -> tuple[LossOrigin, ...]:
    """Return the origins of lost writes, the largest first. It omits writes that have none.

    Each entry of ``writes`` has the time of the acknowledgement, the node that sent it or "" if
    that is unknown, and the number of writes.
    """
    return merged(
        LossOrigin(_cause(takeover, t), (takeover.old,), count)
        for t, node, count in writes
        if (takeover := _responsible(losses, t, node))
    )


def merged(origins: Iterable[LossOrigin]) -> tuple[LossOrigin, ...]:
    """Return one origin for each cause, the largest first."""
    counts, nodes = Counter[LossCause](), dict[LossCause, set[str]]()
    for origin in origins:
        counts[origin.cause] += origin.count
        nodes.setdefault(origin.cause, set()).update(origin.nodes)
    return tuple(
        LossOrigin(cause, tuple(sorted(nodes[cause])), count)
        for cause, count in counts.most_common()
    )


def explanation(origins: Sequence[LossOrigin], total: int) -> str:
    """Return the sentences that follow a statement about ``total`` lost writes, or ""."""
    return "".join(
        ". "
        + _EXPLANATIONS[origin.cause].format(
            nodes=" or ".join(origin.nodes),
            writes="them" if origin.count == total > 1 else f"{origin.count} of them",
        )
        for origin in origins
    )


def direct_path(origins: Sequence[LossOrigin], total: int) -> str:
    """Return a clause about where most of ``total`` lost direct writes were sent, or ""."""
    if not origins:
        return ""
    most = origins[0]
    destination = _DESTINATIONS[most.cause].format(" or ".join(most.nodes))
    return f", {f'{most.count} of them ' * (most.count < total)}sent directly to {destination}"


def remedy(origins: Sequence[LossOrigin], losses: AllowedLosses) -> str:
    """Return the product's advice against the most frequent cause, or else general advice."""
    is_stale = bool(origins) and origins[0].cause is not LossCause.UNREPLICATED
    advice = (is_stale and losses.stale_remedy) or losses.remedy or _WAIT_FOR_REPLICAS
    return f"if this loss is not acceptable, {advice}"


def sync_remedy(losses: AllowedLosses) -> str:
    """Return the advice against a loss in a power failure, with the product's setting."""
    advice = "configure the system to sync each write before it acknowledges it"
    return f"if this loss is not acceptable, {advice} ({losses.why_forgotten})"


def _responsible(losses: AllowedLosses, t: float, node: str) -> Takeover | None:
    """Return the failover whose old leader had not rejoined at ``t``, or else the next failover."""
    takeovers = [each for each in losses.takeovers if each.old == node] or losses.takeovers
    for takeover in reversed(takeovers):
        if takeover.lost.lo < t <= takeover.rejoined + _IN_FLIGHT and node != takeover.new:
            return takeover
    return next((each for each in takeovers if 0 <= each.lost.lo - t <= losses.limit), None)


def _cause(takeover: Takeover, t: float) -> LossCause:
    if t >= takeover.restarted:
        return LossCause.RESTARTED_LEADER
    last_response = takeover.lost.hi + _IN_FLIGHT if takeover.has_exited else takeover.lost.lo
    return LossCause.UNREPLICATED if t <= last_response else LossCause.STALE_LEADER
