"""Classifies and formats host names and IP addresses, without resolving them."""

import ipaddress
import re
import socket
from contextlib import suppress
from typing import Final

__all__ = [
    "bracketed",
    "controller_addresses",
    "host_port",
    "is_ip_address",
    "is_loopback",
    "is_unspecified",
]

_OTHER_LOOPBACK: Final = re.compile(r"localhost|127(\.\d+){1,3}", re.IGNORECASE)
"""The forms that resolvers accept and `ipaddress` does not, such as `127.1`."""


def bracketed(host: str) -> str:
    """Return a host as it is written in a URL or before a port: an IPv6 address is in brackets."""
    return f"[{host}]" if ":" in host else host


def host_port(host: str, port: object) -> str:
    """Return `HOST:PORT`, with an IPv6 address in brackets."""
    return f"{bracketed(host)}:{port}"


def is_ip_address(text: str) -> bool:
    """Return whether a text is an IPv4 or IPv6 address, as opposed to a host name."""
    return _parsed(text) is not None


def is_loopback(host: str) -> bool:
    """Return whether a host name or IP address always refers to the local host. It can be in brackets."""
    host = host.strip(" []")
    address = _parsed(host)
    return address.is_loopback if address else _OTHER_LOOPBACK.fullmatch(host) is not None


def is_unspecified(host: str) -> bool:
    """Return whether a host is the wildcard address `0.0.0.0` or `::`."""
    address = _parsed(host)
    return address is not None and address.is_unspecified


def _parsed(text: str) -> ipaddress.IPv4Address | ipaddress.IPv6Address | None:
    try:
        return ipaddress.ip_address(text)
    except ValueError:
        return None


def controller_addresses(nodes: set[str]) -> set[str]:
    """Return the addresses from which this machine would connect to these IP addresses."""
    addresses = set()
    for node in nodes:
        family = socket.AF_INET6 if ":" in node else socket.AF_INET
        # Connecting a UDP socket only selects a route. It sends nothing.
        with suppress(OSError), socket.socket(family, socket.SOCK_DGRAM) as probe:
            probe.connect((node, 9))
            addresses.add(probe.getsockname()[0])
    return addresses
