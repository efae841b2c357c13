"""The listeners and virtual addresses that the configuration of a proxy defines."""

from __future__ import annotations

import ipaddress
from typing import Protocol

from raftfleet.util.record import Record

__all__ = ["ConfigError", "Files", "Listener", "Server", "is_address", "is_local", "normalized"]

Server = tuple[str, int]
"""A host name or IP address, and a TCP port."""


class ConfigError(Exception):
    """A proxy's configuration file is missing or cannot be read."""


class Files(Protocol):
    """Reads files on the host of a proxy, as the proxy's process sees them."""

    def __call__(self, pattern: str) -> list[tuple[str, str]]:
        """Return the path and the text of each file that matches a shell pattern.

        Raises `ConfigError` if a file is not readable.
        """
        ...


class Listener(Record, frozen=True):
    """An address on which a proxy accepts connections, and the servers to which it forwards them.

    Attributes:
        address: The bound address, or "" for all addresses of the host.
        port: The TCP port. It is 0 for a virtual IP address, which has no port and no servers.
        read_only: The evidence that the listener selects replicas, or "" if there is none.
        tls: Whether the proxy requires TLS from its clients.
        originates_tls: Whether the proxy itself opens the TLS connections to its servers.
        database: The database that a client has to request in order to reach these servers.
    """

    name: str
    address: str
    port: int = 0
    servers: tuple[Server, ...] = ()
    read_only: str = ""
    tls: bool = False
    originates_tls: bool = False
    database: str = ""


def normalized(address: str) -> str:
    """Return a host name or IP address in canonical form. A wildcard address becomes ""."""
    address = address.strip("[]").lower()
    if not is_address(address):
        return "" if address == "*" else address
    parsed = ipaddress.ip_address(address)
    return "" if parsed.is_unspecified else str(parsed)


def is_address(text: str) -> bool:
    """Return whether a text is an IP address rather than a host name."""
    try:
        ipaddress.ip_address(text)
    except ValueError:
        return False
    return True


def is_local(address: str) -> bool:
    """Return whether a host name or IP address always refers to the local host."""
    return (
        ipaddress.ip_address(address).is_loopback if is_address(address) else address == "localhost"
    )
