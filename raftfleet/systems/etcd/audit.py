"""Reads the facts for `config/audit/etcd.yml` that need more than a GET request."""

from __future__ import annotations

from types import MappingProxyType
from typing import TYPE_CHECKING, Final
from urllib.parse import urlsplit

from .status import read_members

if TYPE_CHECKING:
    from collections.abc import Callable, Mapping

    from raftfleet.systems.protocol import Access

__all__ = ["AUDIT_READERS"]


def _members(at: Access, timeout: float) -> list[dict[str, object]]:
    """Return the member list. IDs are hexadecimal, as in etcd's metrics and in etcdctl."""
    return [
        {
            "id": f"{member.id:x}",
            "name": member.name,
            "learner": member.is_learner,
            "peer_urls": member.peer_urls,
            "tls_ports": [
                {"address": url.hostname, "port": url.port}
                for url in map(urlsplit, (*member.client_urls[:1], *member.peer_urls[:1]))
                if url.scheme == "https"
            ],
        }
        for member in read_members(at, timeout=timeout)
    ]


AUDIT_READERS: Final[Mapping[str, Callable[[Access, float], object]]] = MappingProxyType(
    {"members": _members}
)
