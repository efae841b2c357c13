"""The steps of a dry run that stand for a drill's messaging workloads."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final, Protocol

from raftfleet.workload.messaging.settings import Selection

if TYPE_CHECKING:
    from collections.abc import Callable

__all__ = ["DryRunMessaging"]

_SET_UP: Final = 30.0


class _Plan(Protocol):
    wait_timeout: float

    @property
    def note(self) -> Callable[..., None]: ...


class DryRunMessaging:
    """Records the start, the final drain and the clean-up of the messaging workloads in a dry run."""

    def __init__(self, plan: _Plan, selection: Selection | None = None) -> None:
        self.is_running = False
        self._plan = plan
        self._selection = selection or Selection()

    def begin(self, *, needed: bool) -> None:
        """Record the start. If the drill has not ``needed`` a workload, the user has to request it."""
        names = ", ".join(workload.name for workload in self._selection.workloads)
        self.is_running = bool(names) and (needed or self._selection.requested)
        if self.is_running:
            does = f"create topics or queues, and produce and consume messages with {names}"
            self._plan.note("all", does, _SET_UP, "removed at the end, unless keep_data is set")

    def finish(self, *, keep_data: bool) -> None:
        """Record the wait for undelivered messages, and the removal of the topics and queues."""
        if self.is_running:
            self._plan.note("all", "wait for the last messages", self._plan.wait_timeout)
            if not keep_data:
                self._plan.note("all", "remove the topics and queues", _SET_UP)
        self.is_running = False
