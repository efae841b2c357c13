"""Base classes for the events of features that the core has to react to."""

from __future__ import annotations

from .events import Event

__all__ = ["Alert", "PartitionsCreated"]


class Alert(Event, frozen=True, kw_only=True):
    """An event that the live output shows in red as soon as it is recorded."""

    @property
    def text(self) -> str:
        """The line to show."""
        raise NotImplementedError


class PartitionsCreated(Event, frozen=True, kw_only=True):
    """A drill creates these partitions or queues, each of which can be a Raft group."""

    partitions: tuple[str, ...]
