"""The journal event that lists the topics and queues of a node."""

from __future__ import annotations

from msgspec import field

from raftfleet.journal.events import Event

__all__ = ["TopicsListed"]


class TopicsListed(Event, frozen=True, kw_only=True, tag="topics.listed"):
    """The topics, queues or streams of which a node held a replica when a drill began.

    ``replicas`` has the total number of replicas of each, by name. ``problem`` explains why the
    node's list could not be read.
    """

    node: str
    replicas: dict[str, int] = field(default_factory=dict)
    problem: str = ""
