"""The client workload of a drill: writes, reads, locks, read-back and clean-up.

The names exported here are the interface for a user's own workload (see
docs/guides/write-a-workload.md).
"""

from __future__ import annotations

from importlib import import_module
from typing import TYPE_CHECKING, Any

if TYPE_CHECKING:
    from raftfleet.systems.client import Client, Target
    from raftfleet.systems.messaging import Confirmed, Guarantees, Message, MessagingClient
    from raftfleet.systems.protocol import Ack, Refused, Unknown

__all__ = [
    "Ack",
    "Client",
    "Confirmed",
    "Guarantees",
    "Message",
    "MessagingClient",
    "Refused",
    "Target",
    "Unknown",
]
_MODULES = {
    **dict.fromkeys(("Client", "Target"), "client"),
    **dict.fromkeys(("Confirmed", "Guarantees", "Message", "MessagingClient"), "messaging"),
    **dict.fromkeys(("Ack", "Refused", "Unknown"), "protocol"),
}


def __getattr__(name: str) -> Any:
    """Import the public names lazily, so that a play without a cluster loads no product adapters."""
    if name not in __all__:
        raise AttributeError(f"module {__name__!r} has no attribute {name!r}")
    return getattr(import_module(f"raftfleet.systems.{_MODULES[name]}"), name)
