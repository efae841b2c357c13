"""The journal events about virtual addresses and proxies."""

from raftfleet.domain.client_path import LeadsTo
from raftfleet.journal.events import Event

__all__ = ["AddressesHeld", "PathAwaited", "PathFound"]


class PathFound(Event, frozen=True, kw_only=True, tag="path.found"):
    """The addresses that can be virtual, each with what it leads to.

    ``hosts`` has the nodes on each observed host.
    """

    addresses: dict[str, LeadsTo]
    hosts: dict[str, tuple[str, ...]]


class AddressesHeld(Event, frozen=True, kw_only=True, tag="path.addresses"):
    """A host's virtual addresses changed after ``since``. They are None if it did not respond."""

    host: str
    since: float
    addresses: tuple[str, ...] | None


class PathAwaited(Event, frozen=True, kw_only=True, tag="path.awaited"):
    """The clients and the virtual addresses have had their time to fail over, until ``t``.

    Attributes:
        without: The node or the proxy that is still down, or "" at the end of the drill.
        is_proxy: Whether that is a proxy, such as "HAProxy on n1".
        addresses: The virtual addresses through which the clients of that proxy arrive.
        timed_out: The addresses that were awaited in vain.
        serving: The nodes that accept writes.
    """

    without: str = ""
    is_proxy: bool = False
    addresses: tuple[str, ...] = ()
    timed_out: tuple[str, ...] = ()
    serving: tuple[str, ...] = ()
