"""Changes of membership that the drill made, and how long a node that was replaced was no voter."""

from __future__ import annotations

import math
from typing import TYPE_CHECKING, NamedTuple

from raftfleet.journal import events as ev
from raftfleet.journal.agreement import behind, watermarks
from raftfleet.journal.values import Interval, MemberState
from raftfleet.record import Record

if TYPE_CHECKING:
    from collections.abc import Iterator

    from raftfleet.journal.cluster_state import ClusterState

    from .window import Window

__all__ = ["MemberChange", "Replacement", "member_changes", "replacements"]


class MemberChange(NamedTuple):
    """The drill changed what a node is: from the first request until it was a voter (again)."""

    node: str
    lo: float
    hi: float


class Replacement(Record):
    """A node that the drill removed from its cluster, and when it was what again.

    ``caught_up`` is when the learner had applied what the leaders had when it first answered. All
    but ``removed`` are None when that was not seen.
    """

    node: str
    removed: Interval
    learner: Interval | None = None
    caught_up: Interval | None = None
    voter: Interval | None = None


def member_changes(window: Window) -> Iterator[MemberChange]:
    """Yield the changes of a drill; one that did not end has no end."""
    began: dict[str, float] = {}
    for _, event in window.notable:
        if isinstance(event, ev.MemberChangeIntent):
            began.setdefault(event.node, event.t)
        elif isinstance(event, ev.MemberChanged) and event.to is MemberState.VOTER:
            yield MemberChange(event.node, began.pop(event.node, event.t), event.t)
    yield from (MemberChange(node, lo, math.inf) for node, lo in began.items())


def replacements(window: Window) -> list[Replacement]:
    """Return every node that the drill removed, in order."""
    found: list[Replacement] = []
    latest: dict[str, Replacement] = {}
    marks: dict[str, dict[str, int]] = {}
    for event, _, after, _ in window.steps if window.of(ev.MemberChanged) else ():
        match event:
            case ev.MemberChanged(to=MemberState.ABSENT):
                latest[event.node] = one = Replacement(event.node, event.at)
                found.append(one)
                marks.pop(event.node, None)
            case ev.MemberChanged() if event.node in latest:
                setattr(latest[event.node], event.to.value, event.at)
            case ev.StatusSeen() if event.node in latest:
                one = latest[event.node]
                if one.learner and not one.caught_up and _has_caught_up(after, event.node, marks):
                    one.caught_up = Interval(max(event.since, one.learner.lo), event.t)
            case _:
                pass
    return found


def _has_caught_up(
    cluster_state: ClusterState, node: str, marks: dict[str, dict[str, int]]
) -> bool:
    """Whether a learner has applied what the leaders had when it first answered."""
    if node not in marks:
        now = watermarks(cluster_state)
        if now.keys() != {*cluster_state.groups}:
            return False
        marks[node] = now
    return not behind(cluster_state, marks[node], [node])
