"""The terms for the path from the applications to a cluster that both halves use."""

import enum
from typing import Final

__all__ = ["KEEPALIVED", "LOSE_PROXY", "LeadsTo"]

KEEPALIVED: Final = "keepalived"
LOSE_PROXY: Final = "lose-proxy"
"""The kind of the fault that stops a proxy."""


class LeadsTo(enum.StrEnum):
    """What accepts the connections to an address that can be virtual."""

    PROXY = "proxy"
    """A proxy that forwards them to any host."""
    NODE = "node"
    """The node on the address's host, directly or through a pooler."""
    OTHER = "other"
    """An unknown program. The address has connections, or keepalived manages it."""
    UNKNOWN = "unknown"
    """Nothing shows that the address is used."""
