"""Records what polls see in few events: important changes at once, rising indices less often.

Term, role, leader, voters and anything that goes back are written at once. Indices that only rise
are held back and written at most five times a second, but always before any other event, so that
whatever is read from the journal later finds them in their place.
"""

from __future__ import annotations

import threading
from collections import defaultdict
from typing import TYPE_CHECKING

from msgspec import field

from raftfleet.record import Record

from .events import Event, StatusMissed, StatusSeen
from .fold import same_but_for_indices
from .values import GroupStatus

if TYPE_CHECKING:
    from collections.abc import Callable, Mapping
    from contextlib import AbstractContextManager

    from raftfleet.clock import Clock

__all__ = ["StatusRecorder"]

_HELD_FOR = 0.2
_RENEWED_AFTER = 2.0
"""Seconds after which a node's whole view is written again though nothing changed."""


class _PolledNode(Record):
    """What was polled of a node last, and the rises among it that are not written yet."""

    last: dict[str, GroupStatus] = field(default_factory=dict)
    held: dict[str, GroupStatus] = field(default_factory=dict)
    since: float = 0.0
    t: float = 0.0
    written_at: float = float("-inf")
    renewed: float = float("-inf")
    missing: bool = False


class StatusRecorder:
    """Writes what polls saw. One serves all nodes and may be called from their threads.

    Made by `Recorder.status_recorder`, it shares the journal's lock and is flushed before any other event.
    """

    def __init__(
        self,
        record: Callable[[Event], Event],
        clock: Clock,
        *,
        lock: AbstractContextManager[object] | None = None,
    ) -> None:
        self._record = record
        self._clock = clock
        self._lock = lock or threading.RLock()
        self._nodes: dict[str, _PolledNode] = defaultdict(_PolledNode)

    def saw(
        self, node: str, groups: Mapping[str, GroupStatus], since: float, t: float | None = None
    ) -> None:
        """Take an answer: the poll before it was sent at ``since``, this one was over at ``t``.

        Both are seconds on our monotonic clock: whatever changed did so in ``(since, t]``.
        """
        t = self._clock.monotonic() if t is None else t
        with self._lock:
            polled_node = self._nodes[node]
            is_due = polled_node.missing or t - polled_node.renewed >= _RENEWED_AFTER
            if not (is_due or polled_node.held) and groups == polled_node.last:
                return
            gone = {name: GroupStatus() for name in polled_node.last if name not in groups}
            polled = {**groups, **gone}
            if is_due:
                self._write_all(node, polled_node, polled, since, t)
            else:
                self._write_changes(node, polled_node, polled, since, t)
            polled_node.last = dict(groups)

    def missed(self, node: str, since: float, t: float | None = None, reason: str = "") -> None:
        """Take a poll without an answer; only the first of a row is written.

        ``since`` is when the last answered poll was over.
        """
        t = self._clock.monotonic() if t is None else t
        with self._lock:
            polled_node = self._nodes[node]
            if not polled_node.missing:
                self._write_held(node, polled_node)
                self._record(StatusMissed(node=node, since=since, t=t, reason=reason))
            polled_node.missing = True

    def flush(self) -> None:
        """Write every index that is held back."""
        with self._lock:
            for node, polled_node in self._nodes.items():
                self._write_held(node, polled_node)

    def _write_all(
        self,
        node: str,
        polled_node: _PolledNode,
        groups: dict[str, GroupStatus],
        since: float,
        t: float,
    ) -> None:
        self._write_held(node, polled_node)
        self._write(node, polled_node, groups, since, t)
        polled_node.renewed, polled_node.missing = t, False

    def _write_changes(
        self,
        node: str,
        polled_node: _PolledNode,
        groups: dict[str, GroupStatus],
        since: float,
        t: float,
    ) -> None:
        urgent, advanced = {}, {}
        for name, status in groups.items():
            before = polled_node.last.get(name)
            if (
                before is None
                or not same_but_for_indices(before, status)
                or _went_back(before, status)
            ):
                urgent[name] = status
            elif _indices(before) != _indices(status):
                advanced[name] = status
        if urgent:
            self._write_held(node, polled_node)
            self._write(node, polled_node, {**advanced, **urgent}, since, t)
            return
        if advanced:
            polled_node.since = polled_node.since if polled_node.held else since
            polled_node.held.update(advanced)
            polled_node.t = t
        if t - polled_node.written_at >= _HELD_FOR:
            self._write_held(node, polled_node)

    def _write_held(self, node: str, polled_node: _PolledNode) -> None:
        if polled_node.held:
            held, polled_node.held = polled_node.held, {}
            self._write(node, polled_node, held, polled_node.since, polled_node.t)

    def _write(
        self,
        node: str,
        polled_node: _PolledNode,
        groups: dict[str, GroupStatus],
        since: float,
        t: float,
    ) -> None:
        self._record(StatusSeen(node=node, since=since, t=t, groups=groups))
        polled_node.written_at = t


def _indices(status: GroupStatus) -> tuple[int | None, int | None]:
    return status.last_log, status.last_applied


def _went_back(before: GroupStatus, now: GroupStatus) -> bool:
    """Whether an index went back, or was known on only one side."""
    return any(
        (old is None) != (new is None) or (old is not None and new is not None and new < old)
        for old, new in zip(_indices(before), _indices(now), strict=True)
    )
