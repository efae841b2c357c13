"""Which messaging clients a drill ran and which it left out, for stating a verdict's scope."""

from __future__ import annotations

from typing import TYPE_CHECKING

from raftfleet.journal.messaging_events import DeliverySampled, MessagingDescribed, MessagingOmitted
from raftfleet.record import Record

if TYPE_CHECKING:
    from collections.abc import Iterable

    from raftfleet.analysis.window import Window

__all__ = ["MessagingScope", "combined_scope", "messaging_scope"]


class MessagingScope(Record, frozen=True):
    """The messaging clients that one or more drills ran, and those of the product that they did not.

    Attributes:
        only_messages: Whether there were no key-value writes, so that the outage and the data loss
            are those of the messages.
        covered: The part of the product that key-value writes reach, if the product names it.
        simulated: Whether the nodes ran a simulator, which carries no messages.
        given_up: The untested clients that a drill started, but that could not send any message.
    """

    tested: tuple[str, ...] = ()
    untested: tuple[str, ...] = ()
    only_messages: bool = False
    covered: str = ""
    simulated: bool = False
    given_up: tuple[str, ...] = ()


def messaging_scope(window: Window) -> MessagingScope:
    """Return which of the product's messaging clients a drill ran."""
    events: list[MessagingDescribed | DeliverySampled] = [*window.of(MessagingDescribed)]
    events += window.of(DeliverySampled)
    omitted, cluster = window.of(MessagingOmitted), window.cluster
    # A drill gives up an optional client that it has started, if that client cannot send.
    omitted_at = {name: event.seq for event in omitted for name in event.workloads}
    tested = tuple(
        dict.fromkeys(e.workload for e in events if e.seq > omitted_at.get(e.workload, 0))
    )
    cannot_write = cluster is not None and "writes" in cluster.inapplicable
    did_not_write = bool(events) and not window.writes_via
    return MessagingScope(
        tested=tested,
        untested=tuple(name for event in omitted for name in event.workloads if name not in tested),
        only_messages=did_not_write or (cannot_write and bool(tested or omitted)),
        covered=next((event.covered for event in omitted), ""),
        simulated=bool(omitted and cluster and cluster.simulated),
        given_up=tuple(dict.fromkeys(e.workload for e in events if e.workload not in tested)),
    )


def combined_scope(scopes: Iterable[MessagingScope]) -> MessagingScope:
    """Return the scope of several drills. A client is tested if any of the drills ran it."""
    each = [scope for scope in scopes if scope.tested or scope.untested]
    tested = dict.fromkeys(name for scope in each for name in scope.tested)
    untested = dict.fromkeys(name for scope in each for name in scope.untested)
    return MessagingScope(
        tested=tuple(tested),
        untested=tuple(name for name in untested if name not in tested),
        only_messages=bool(each) and all(scope.only_messages for scope in each),
        covered=max((scope.covered for scope in each), default=""),
        simulated=any(scope.simulated for scope in each),
        given_up=tuple(dict.fromkeys(name for scope in each for name in scope.given_up)),
    )
