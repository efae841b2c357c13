"""Resolves the names and addresses in a node's responses to node ids."""

from __future__ import annotations

import threading
from typing import TYPE_CHECKING
from urllib.parse import urlsplit

from .settings import addresses_of

if TYPE_CHECKING:
    from collections.abc import Collection

    from raftfleet.journal.values import Port
    from raftfleet.systems.protocol import Node

__all__ = ["Members"]


class Members:
    """A thread-safe lookup of node ids by id, name, address, or address and port.

    An address that several nodes share resolves to none of them. ``everybody`` lists the ids of all
    nodes, and is empty until the inventory has been validated.
    """

    everybody: tuple[str, ...] = ()

    def __init__(self) -> None:
        self._lock = threading.Lock()
        self._called: dict[str, set[str]] = {}
        self._learners: frozenset[str] = frozenset()

    def add(self, node: Node, ports: Collection[Port]) -> None:
        """Register a node under its id, name, addresses and address:port pairs."""
        one = node.identity
        addresses = {one.name, *addresses_of(node)}
        names = {one.id, *addresses, *(f"{a}:{port.number}" for a in addresses for port in ports)}
        self.learn(one.id, *names)

    def learn(self, node: str, *names: str) -> None:
        """Register additional names for a node."""
        with self._lock:
            for name in names:
                self._called.setdefault(name, set()).add(node)

    @property
    def learners(self) -> tuple[str, ...]:
        """The ids of the nodes that last reported themselves as learners."""
        return tuple(sorted(self._learners))

    def has_vote(self, node: str, *, votes: bool) -> None:
        """Record whether a node is a voter."""
        with self._lock:
            self._learners = self._learners - {node} if votes else self._learners | {node}

    def find(self, called: str) -> str:
        """Return the id of the node that a name, address or URL refers to, or else the input itself."""
        place = urlsplit(called).netloc if "://" in called else called
        with self._lock:
            for name in (called, place, place.rpartition(":")[0]):
                if len(ids := self._called.get(name, ())) == 1:
                    return next(iter(ids))
        return called
