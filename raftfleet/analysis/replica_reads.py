"""What was read of the nodes' own stores, round by round, and whether it was read at rest.

Two stores may differ while a write is on its way, while a node catches up, or while a group has
no leader. So a difference proves something only when all was at rest; that nothing differs is
proof enough wherever no write was under way.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from msgspec import field

from raftfleet.journal import events as ev
from raftfleet.journal.agreement import behind, watermarks
from raftfleet.journal.cluster_state import ProcessState
from raftfleet.record import Record

if TYPE_CHECKING:
    from collections.abc import Callable, Sequence

    from .window import Step, Window

__all__ = ["ReadRound", "keys_by_name", "last_values", "nodes_not_read", "rounds"]


class ReadRound(Record):
    """One round of reads, at most one of each node.

    ``writes_under_way`` says why the round proves nothing, empty when no write was under way;
    ``catching_up`` names the nodes that may rightly lack something, with the reason. ``stores`` holds
    the complete reads, and ``partial`` the reads that ended early.
    """

    number: int
    begun: float
    ended: float
    stores: dict[str, ev.StoreRead] = field(default_factory=dict)
    partial: dict[str, ev.StoreRead] = field(default_factory=dict)
    listings: dict[str, ev.ListingRead] = field(default_factory=dict)
    digests: dict[str, ev.StoreDigested] = field(default_factory=dict)
    missed: dict[tuple[str, str], str] = field(default_factory=dict)
    writes_under_way: str = ""
    catching_up: dict[str, str] = field(default_factory=dict)

    @property
    def usable(self) -> dict[str, ev.StoreRead]:
        """The reads that can be evidence: none when writes were under way."""
        return {} if self.writes_under_way else self.stores

    @property
    def usable_with_partial(self) -> dict[str, ev.StoreRead]:
        """The reads that can prove a loss. An incomplete read can, but it cannot prove the opposite."""
        return {} if self.writes_under_way else self.stores | self.partial

    def digests_skipped(self) -> dict[str, list[str]]:
        """Return the nodes whose complete data was not compared by digest, grouped by reason."""
        skipped: dict[str, list[str]] = {}
        for (name, what), reason in self.missed.items():
            if what == "digest":
                skipped.setdefault(reason, []).append(name)
        if len({read.since for read in self.digests.values()}) > 1:
            skipped["their histories were compacted at different revisions"] = sorted(self.digests)
        return skipped


def rounds(window: Window) -> list[ReadRound]:
    """Return the rounds of reads of a drill, in order."""
    found: dict[int, ReadRound] = {}
    steps = window.steps
    for index, (event, _, _, _) in enumerate(steps):
        if isinstance(event, ev.StatusSeen):
            continue
        if isinstance(event, ev.StoreDigested) and event.round in found:
            found[event.round].digests[event.node] = event
        if not isinstance(event, ev.StoreRead | ev.ListingRead | ev.ReadMissed) or not event.round:
            continue
        if event.round not in found:
            found[event.round] = _opened(event, steps, index)
        one = found[event.round]
        if isinstance(event, ev.ReadMissed):
            one.missed[event.node, event.what] = event.reason
        else:
            one.begun, one.ended = min(one.begun, event.sent), max(one.ended, event.t)
            if isinstance(event, ev.StoreRead):
                (one.partial if event.unread else one.stores)[event.node] = event
            else:
                one.listings[event.node] = event
    writes = [
        event for event in (window.recorded if found else ()) if isinstance(event, ev.WriteEnded)
    ]
    for one in found.values():
        under_way = sum(write.sent < one.ended and write.t > one.begun for write in writes)
        if under_way and not one.writes_under_way:
            one.writes_under_way = f"{under_way} writes were in flight"
    return list(found.values())


def _opened(
    event: ev.StoreRead | ev.ListingRead | ev.ReadMissed, steps: Sequence[Step], index: int
) -> ReadRound:
    """Open the round that begins with the event, which is the step of this index."""
    begun = event.t if isinstance(event, ev.ReadMissed) else event.sent
    one = ReadRound(event.round, begun, event.t)
    cluster_state = steps[index].before
    # Positions may grow without writes, so what counts is where leaders were when it was asked.
    earlier = (steps[at] for at in range(index - 1, -1, -1))
    asked = next((step.after for step in earlier if step.event.t <= begun), cluster_state)
    marks = watermarks(asked)
    if not (asked.cluster and asked.cluster.discards):
        # Whoever leads may not have been heard since others applied more.
        applied = {group: seen[-1].index for group, seen in asked.marks.items() if seen}
        marks = {group: max(mark, applied.get(group, mark)) for group, mark in marks.items()}
    leaderless = [group for group in cluster_state.groups if group not in marks]
    if leaderless:
        reason = f"{', '.join(leaderless)} had no leader"
        one.catching_up = dict.fromkeys(cluster_state.nodes, reason)
    else:
        lacking = behind(cluster_state, marks, cluster_state.nodes)
        one.catching_up = {n: f"it had not caught up: {what}" for n, what in lacking.items()}
    return one


def nodes_not_read(
    window: Window, read: list[ReadRound], excused: Callable[[ReadRound, str], bool]
) -> dict[str, str]:
    """Return the nodes up at the end of whose store nothing is known since the last action.

    Each comes with the reason, for a gap in evidence. ``excused`` says whether a read
    shows something wrong that a node that is catching up may rightly show.
    """
    last = max([window.start, *(absence.hi for absence in window.returns)])
    late = [one for one in read if one.ended >= last]
    reasons = {}
    for name, node in sorted(window.after.nodes.items()):
        known = any(name in one.usable and not excused(one, name) for one in late)
        if node.process is not ProcessState.DOWN and not known:
            reasons[name] = _reason(name, read, late)
    return reasons


def _reason(name: str, read: list[ReadRound], late: list[ReadRound]) -> str:
    if not read:
        return "no node's data was read"
    if not late:
        return "it was not read after the last node returned"
    one = late[-1]
    if (name, "store") in one.missed:
        return one.missed[name, "store"]
    if name not in one.stores:
        return "it was not read"
    return one.writes_under_way or one.catching_up.get(name, "")


def last_values(read: Sequence[ReadRound]) -> dict[str, tuple[str | None, float]]:
    """Return the last value read of each key at rest, and when."""
    last: dict[str, tuple[str | None, float]] = {}
    for one in read:
        for store in one.usable_with_partial.values():
            for key, value in store.values.items():
                if value is not None or last.get(key, (None, 0.0))[1] < one.begun:
                    last[key] = (value, store.sent)
    return last


def keys_by_name(read: Sequence[ReadRound]) -> frozenset[str]:
    """Return the keys that some store is known to hold because its node's list lacks them."""
    return frozenset(
        name for one in read for listing in one.listings.values() for name in listing.lacks.examples
    )
