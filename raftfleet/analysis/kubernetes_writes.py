"""How long changes could not be applied through the API servers of Kubernetes.

A request fails or does not when it is sent, so a spell of failures began after the last good request was
sent, and was over when the next good one was.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from raftfleet.journal import events as ev
from raftfleet.journal.values import Interval
from raftfleet.record import Record

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

    from .window import Window

__all__ = ["AppliedChanges", "applied_changes"]


class AppliedChanges(Record, frozen=True):
    """The changes that were sent through one server: a node's, or the address that clients use.

    ``failed`` is the longest time in which every one failed, at first for ``reason``; None if none did.
    ``recovered``: it was over before the drill was. ``slowest`` is how long the slowest change took that
    was applied, None if none was.
    """

    server: str
    of_all: bool
    failed: Interval | None
    recovered: bool
    reason: str
    slowest: float | None


def applied_changes(window: Window) -> Iterator[AppliedChanges]:
    """Yield what became of the changes through each server, that of all clients first."""
    servers: dict[str, list[ev.ChangeApplied]] = {}
    for event in window.of(ev.ChangeApplied):
        servers.setdefault(event.server, []).append(event)
    nodes = window.after.nodes
    for server in sorted(servers, key=lambda one: (one in nodes, one)):
        sent = sorted(servers[server], key=lambda event: event.sent)
        spells = list(_spells(sent, window.end))
        failed, recovered, reason = max(spells, default=(None, True, ""), key=_length)
        took = [event.t - event.sent for event in sent if not event.reason]
        of_all, slowest = server not in nodes, max(took, default=None)
        yield AppliedChanges(server, of_all, failed, recovered, reason, slowest)


def _spells(sent: Sequence[ev.ChangeApplied], end: float) -> Iterator[tuple[Interval, bool, str]]:
    """Yield how long each spell of failures was, whether it was over in the end, and why it began."""
    good, failures = sent[0].sent, []
    for event in sent:
        if event.reason:
            failures.append(event)
            continue
        if failures:
            certain = failures[-1].sent - failures[0].sent
            yield Interval(certain, event.sent - good), True, failures[0].reason
        good, failures = event.sent, []
    if failures:
        certain = failures[-1].sent - failures[0].sent
        yield Interval(certain, max(certain, end - good)), False, failures[0].reason


def _length(spell: tuple[Interval | None, bool, str]) -> float:
    return spell[0].hi if spell[0] else 0.0
