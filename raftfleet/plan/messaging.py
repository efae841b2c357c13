"""The steps of a dry run that stand for a drill's messaging workloads."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final, Protocol

from raftfleet.workload.messaging.settings import Selection, Workload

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
        """Add a dry-run step that creates topics or queues and starts producers and consumers.

        The step is added only if the drill requires a workload (``needed``) or the user has asked
        for messaging, as with `--messaging`.
        """
        names = ", ".join(workload.name for workload in self._selection.workloads)
        self.is_running = bool(names) and (needed or self._selection.requested)
        if self.is_running:
            does = f"create topics or queues, and produce and consume messages with {names}"
            self._plan.note("all", does, _SET_UP, "removed at the end, unless keep_data is set")

    def workload(self, name: str) -> Workload:
        """Return the workload of a messaging client. Raises `UsageError` if it cannot run."""
        return self._selection.workload(name)

    def await_replicas(self, workload: Workload, timeout: float | None) -> str:
        """Add a dry-run step that sends messages and waits for the in-sync replicas. Return ""."""
        self.is_running = True
        does = f"send {workload.name} messages, and wait for the in-sync replicas"
        self._plan.note("all", does, timeout or self._plan.wait_timeout)
        return ""

    def sample(self, workload: Workload, node: str, count: int, limit: float) -> str:
        """Add a dry-run step that sends and receives ``count`` messages through ``node``.

        ``limit`` is the allowed latency of one message in seconds, from which the step's duration
        is estimated.
        """
        does = f"send and receive {count} {workload.name} messages"
        self._plan.note(node, does, _SET_UP + count * limit, "their topics are removed afterwards")
        return ""

    def finish(self, *, keep_data: bool) -> None:
        """Record the wait for undelivered messages, and the removal of the topics and queues."""
        if self.is_running:
            self._plan.note("all", "wait for the last messages", self._plan.wait_timeout)
            if not keep_data:
                self._plan.note("all", "remove the topics and queues", _SET_UP)
        self.is_running = False
