"""Measure how long `kubectl apply` failed through each Kubernetes API server.

A failure period is measured between the times at which the successful requests before and after it
were sent.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Self

from raftfleet.analysis.feature_results import FeatureResult
from raftfleet.journal import events as ev
from raftfleet.journal.values import Interval
from raftfleet.record import Record

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

    from raftfleet.analysis.window import Window

__all__ = ["ApiServers", "AppliedChanges"]


class AppliedChanges(Record, frozen=True):
    """How long `kubectl apply` failed, and how slow it was, through one Kubernetes API server.

    Attributes:
        of_all: The server is the cluster-wide address that clients use, instead of one node's API
            server.
        failed: The duration of the longest period in which every request failed, if there was one.
        recovered: That period ended before the drill did.
        reason: The first error of that period.
        slowest: The latency of the slowest successful request, or None if none succeeded.
    """

    server: str
    of_all: bool
    failed: Interval | None
    recovered: bool
    reason: str
    slowest: float | None


class ApiServers(FeatureResult, frozen=True):
    """The results of `kubectl apply` through each Kubernetes API server."""

    servers: tuple[AppliedChanges, ...] = ()

    @classmethod
    def of(cls, drill: Window) -> Self:
        """Measure the API servers in one drill."""
        return cls(tuple(_applied_changes(drill)))

    @classmethod
    def combined(cls, results: Sequence[Self]) -> Self:
        """Return the worst result of each API server over several drills."""
        worst: dict[str, AppliedChanges] = {}
        for changes in (changes for result in results for changes in result.servers):
            known = worst.get(changes.server)
            if known is None or _seconds_failed(changes) > _seconds_failed(known):
                worst[changes.server] = changes
        return cls(tuple(worst.values()))


def _seconds_failed(changes: AppliedChanges) -> float:
    return changes.failed.hi if changes.failed else 0.0


def _applied_changes(window: Window) -> Iterator[AppliedChanges]:
    """Yield the failure duration and latency of `kubectl apply` for each Kubernetes API server.

    The result for the cluster's shared API address comes before those for individual nodes.
    """
    servers: dict[str, list[ev.ChangeApplied]] = {}
    for event in window.of(ev.ChangeApplied):
        servers.setdefault(event.server, []).append(event)
    nodes = window.after.nodes
    for server in sorted(servers, key=lambda name: (name in nodes, name)):
        sent = sorted(servers[server], key=lambda event: event.sent)
        spells = list(_failure_periods(sent, window.end))
        failed, recovered, reason = max(spells, default=(None, True, ""), key=_length)
        took = [event.t - event.sent for event in sent if not event.reason]
        of_all, slowest = server not in nodes, max(took, default=None)
        yield AppliedChanges(server, of_all, failed, recovered, reason, slowest)


def _failure_periods(
    sent: Sequence[ev.ChangeApplied], end: float
) -> Iterator[tuple[Interval, bool, str]]:
    """Yield (duration, whether it ended, first error) for each streak of failed requests."""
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
