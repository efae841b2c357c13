"""What a product reports about the applications that use it: writes, sessions and rejections."""

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass
from typing import Protocol

lazy from raftfleet.domain.values import Port

lazy from .access import Access, Node

__all__ = ["ClientSession", "CounterName", "Rejections", "SessionCapability"]

type CounterName = str | tuple[str, int]
"""The name of an object, such as a database or a queue, or a topic's name with a partition's number."""


@dataclass(frozen=True, slots=True)
class ClientSession:
    """One connection to a node, as the product lists it.

    Attributes:
        address: The IP address from which it comes.
        internal: Whether it belongs to the cluster itself, such as a replica or a Sentinel.
        suspect: Whether its latest command is of a kind that the node has rejected, or None if
            that is unknown.
    """

    address: str
    login: str = ""
    internal: bool = False
    suspect: bool | None = None


@dataclass(frozen=True, slots=True)
class Rejections:
    """A number of requests that a node has rejected with the same error.

    Attributes:
        kind: ``read_only`` for writes to a node that is not the leader, or ``access`` for a denied
            login or permission.
        text: The product's error, without any query or data.
        address: The client's IP address, if the product reports it.
    """

    kind: str
    text: str
    count: int = 1
    address: str = ""
    login: str = ""


class SessionCapability(Protocol):
    """The optional members of an adapter with which drills follow the user's own applications.

    Without them, a drill still sees the applications' connections in the hosts' socket tables.
    """

    counts_writes: bool = False
    """Whether `counted_writes` is implemented."""
    shared_counters: tuple[str, ...] = ()
    """The counters to which each of raftfleet's own writes to a node adds 1. Drills subtract those."""
    rejection_kinds: tuple[str, ...] = ()
    """The values of `Rejections.kind` that `counted_rejections` and `logged_rejections` can return."""
    logs_rejections: bool = False
    """Whether `logged_rejections` is implemented."""

    def ports(self, node: Node) -> Sequence[Port]:
        """Return the ports that the node listens on."""
        ...

    def client_ports(self, node: Node) -> Sequence[int]:
        """Return the TCP ports that applications connect to.

        The default is the port named ``client``, or else all TCP ports of the node's own process.
        """
        own = [port for port in self.ports(node) if port.protocol == "tcp" and not port.beside]
        return [port.number for port in [port for port in own if port.name == "client"] or own]

    def counted_writes(self, at: Access, *, timeout: float) -> Mapping[CounterName, int]:
        """Return counters that grow with each write that this node accepts from an application.

        Only one node reports a write, and without delay. A node that accepts no writes, such as a replica,
        returns no counters. Drills call this four times a second, so it has to be cheap, and must
        read no data. Raises `AccessError`.
        """
        del at, timeout
        return {}

    def sessions(self, at: Access, *, timeout: float) -> Sequence[ClientSession] | None:
        """Return the node's connections, or None if the product does not list them.

        It is called only if a host other than the nodes is connected. Raises `AccessError`.
        """
        del at, timeout
        return None

    def counted_rejections(self, at: Access, *, timeout: float) -> Sequence[Rejections]:
        """Return the node's counters of rejected requests since its start. Raises `AccessError`."""
        del at, timeout
        return ()

    def logged_rejections(self, lines: Iterable[str]) -> Iterable[Rejections]:
        """Return an entry for each line of a node's log that reports a rejected request."""
        del lines
        return ()

    def leadership_advice(self, node: Node) -> str:
        """Return how to make a node the leader, as an instruction such as "run `COMMAND`", or "".

        It is used only if `switchover` cannot name the new leader.
        """
        del node
        return ""
