"""Derives whether a client stayed connected. A response can be an error, so it proves no service."""

import enum
from typing import Final

from raftfleet.features.clients.domain.writes import longest_usual_pause
from raftfleet.util.record import Record
lazy from raftfleet.features.clients.events import Client, ClientsFollowed, Rejection
lazy from raftfleet.judge.analysis.drill import DrillFacts

__all__ = ["ClientFate", "Outcome", "fate_of", "keeps_connecting"]

_RECONNECTS: Final = 3
"""A client that opens connections this many times as often as before the fault is retrying."""


class Outcome(enum.StrEnum):
    """What became of a client, from the worst to the best."""

    REJECTED = "rejected"
    PINNED = "pinned"
    UNKNOWN = "unknown"
    NOT_SEEN = "not seen again"
    CONNECTED = "connected"
    IDLE = "idle"


class ClientFate(Record, frozen=True):
    """What became of one client in one drill.

    Attributes:
        node: The node that last responded to it, or that rejects it.
        reason: Why the outcome is unknown.
        rejection: The rejection that still continued at the recovery timeout.
        since: The start of the drill's first fault, if it is rejected.
    """

    client: Client
    outcome: Outcome
    node: str = ""
    reason: str = ""
    rejection: Rejection | None = None
    since: float = 0.0


def fate_of(client: Client, drill: DrillFacts, followed: ClientsFollowed) -> ClientFate:
    """Return a client's outcome, apart from rejections that are attributed to it."""
    if client.pause is None:
        return ClientFate(client, Outcome.IDLE)
    if client.shared:
        reason = "raftfleet or a coordinator connects from the same address"
        return ClientFate(client, Outcome.UNKNOWN, reason=reason)
    spans = followed.spans.get(client.address, {})
    responses = {node: periods[-1].last for node, periods in spans.items() if periods}
    last, node = max(((t, node) for node, t in responses.items()), default=(0.0, ""))
    if followed.t - last <= longest_usual_pause(client):
        is_pinned = [*responses] == [node] and node in followed.missed.get(client.address, ())
        return ClientFate(client, Outcome.PINNED if is_pinned else Outcome.CONNECTED, node)
    has_outlasted = all(last > hi for _, hi in drill.disruptions)
    return ClientFate(client, Outcome.CONNECTED if has_outlasted else Outcome.NOT_SEEN, node)


def keeps_connecting(client: Client, followed: ClientsFollowed) -> bool:
    """Return whether a client retries. A reader or a health check connects as often as before."""
    is_followed = client.pause is not None and not client.shared
    return is_followed and followed.connects.get(client.address, 0) > _RECONNECTS * client.connects
