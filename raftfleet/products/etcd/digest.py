"""Reads the hash of a member's entire key-value store up to a revision (etcd's HashKV).

Revisions are the same on all members. Hashes up to the same revision must therefore be equal,
provided that the members compacted their history at the same revision.
"""

import json
import time

import msgspec

from raftfleet.systems.protocol import Access, AccessError, StoreDigest
from raftfleet.util.clock import time_left

from .gateway import Status, call, read_peer_port
from .login import post

__all__ = ["read_digest", "read_file_size", "read_revision", "read_size"]

_OK = 200


class _Sizes(msgspec.Struct, frozen=True, rename="camel"):
    db_size: int = 0
    db_size_in_use: int = 0


class _Hash(msgspec.Struct, frozen=True):
    hash: int
    compact_revision: int = 0


def read_revision(at: Access, *, timeout: float) -> int:
    """Return the latest revision that this node has applied."""
    return call(at, "maintenance/status", {}, Status, timeout=timeout).header.revision


def read_size(at: Access, *, timeout: float) -> int:
    """Return the member's database size in bytes, excluding free pages if etcd reports them."""
    sizes = call(at, "maintenance/status", {}, _Sizes, timeout=timeout)
    return sizes.db_size_in_use or sizes.db_size


def read_file_size(at: Access, *, timeout: float) -> int:
    """Return the size of the member's database file in bytes, including free pages."""
    return call(at, "maintenance/status", {}, _Sizes, timeout=timeout).db_size


def read_digest(at: Access, revision: int, *, timeout: float) -> StoreDigest:
    """Return the hash of the member's key-value data up to a revision.

    If the client port refuses the request, the peer port is tried. That is necessary for etcd 3.4,
    for learners, and for users without the root role when authentication is enabled.
    """
    until = time.monotonic() + timeout
    body = json.dumps({"revision": revision}).encode()
    response = post(at, "maintenance/hashkv", body, timeout=timeout)
    content = response.body
    if response.status != _OK:
        left = time_left(until)
        content = read_peer_port(at, "/members/hashkv", timeout=left, body=body)
    try:
        result = msgspec.json.decode(content, type=_Hash, strict=False)
    except msgspec.MsgspecError, RecursionError:
        excerpt = content[:80].decode("utf-8", "replace").strip()
        raise AccessError(
            f"cannot compare the node's data up to revision {revision} with the other nodes: etcd's HashKV request returned {repr(excerpt) if excerpt else 'an empty response'}"
        ) from None
    return StoreDigest(max(0, result.compact_revision), revision, f"{result.hash:08x}")
