"""The optional adapter component that lets the load generator write to a product at high rates.

The load generator is a separate process with an event loop, so it cannot call an adapter's blocking
methods. The adapter supplies a `Codec` instead, which builds requests and interprets responses.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Protocol, TypeAlias

from .queries import HttpQuery, TcpQuery

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from .protocol import Access, WriteOutcome

__all__ = ["Codec", "FastWrites", "Request"]

Request: TypeAlias = HttpQuery | TcpQuery
"""A request of the load generator. All requests to one node use the same port and protocol."""


class Codec(Protocol):
    """Builds the load generator's requests to one node and interprets the responses, without I/O.

    A codec is pickled and sent to the load generator's process. Keys and values contain only
    letters, digits, "-" and "_". A response is passed as its HTTP status (0 for TCP) and its body.
    """

    @property
    def batch(self) -> int:
        """The maximum number of keys in one request to read or delete keys."""
        ...

    def write(self, key: str, value: str) -> Request:
        """Return the request that stores a value under a key."""
        ...

    def write_outcome(self, status: int, body: bytes) -> WriteOutcome:
        """Return whether a response acknowledges a write, refuses it, or leaves its outcome unknown."""
        ...

    def read(self, keys: Sequence[str]) -> Request:
        """Return the request that reads keys from the node's local data."""
        ...

    def values(self, keys: Sequence[str], status: int, body: bytes) -> Mapping[str, str]:
        """Return the value of each key that a read found. Raise `AccessError` if the read failed."""
        ...

    def remove(self, keys: Sequence[str]) -> Request:
        """Return the request that deletes keys. It must also succeed for keys that do not exist."""
        ...

    def remove_outcome(self, status: int, body: bytes) -> WriteOutcome:
        """Return `Ack` if a response confirms that keys were deleted."""
        ...


class FastWrites(Protocol):
    """An optional adapter component for write rates that one thread per write cannot reach."""

    def codec(self, at: Access) -> Codec | None:
        """Return the load generator's codec for a node, or None if it cannot write to that node.

        This is called several times per second and must not send a request. A codec that differs
        from the previous result replaces it, for example after an authentication token was renewed.
        """
        ...

    def quota(self, at: Access, *, timeout: float) -> int | None:
        """Return the `System.data_size` in bytes at which a node starts to reject writes.

        Returns None if the product has no storage quota. Raises `AccessError`.
        """
        ...
