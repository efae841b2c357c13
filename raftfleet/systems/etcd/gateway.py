"""Client for etcd's JSON gateway, which exposes the gRPC API on the client port.

The gateway encodes 64-bit integers as strings, and keys and values as Base64. It omits fields that
are zero, false or empty.
"""

from __future__ import annotations

import json
from typing import TYPE_CHECKING, TypeVar

import msgspec

from raftfleet.errors import AuthenticationError, CertificateError, UsageError
from raftfleet.systems.protocol import AccessError

from .login import USER, post

if TYPE_CHECKING:
    from collections.abc import Mapping

    from raftfleet.systems.protocol import Access

__all__ = ["GatewayError", "call", "read_peer_port"]

T = TypeVar("T")

_OK = 200
_NOT_FOUND = 404
_PUT = "kv/put"
_NO_USER = "etcdserver: user name is empty"
_NOT_ALLOWED = "etcdserver: permission denied"


class GatewayError(AccessError):
    """An error response from etcd. ``message`` is etcd's error text."""

    def __init__(self, message: str) -> None:
        super().__init__(message)
        self.message = message


class _Error(msgspec.Struct, frozen=True):
    message: str = ""


def call(at: Access, path: str, body: Mapping[str, object], kind: type[T], *, timeout: float) -> T:
    """Call a gateway endpoint such as ``kv/put`` and decode the response as ``kind``.

    Raises `GatewayError` for an error response and `AccessError` if there is no usable response.
    Failures that a retry cannot fix raise other errors: `AuthenticationError` if permission is
    denied, and `UsageError` if the gateway is disabled.
    """
    answer = post(at, path, json.dumps(body).encode(), timeout=timeout)
    if answer.status == _NOT_FOUND and answer.body.startswith(b"404 page"):
        raise UsageError(
            f"{at.node.name}: its etcd has the JSON gateway turned off, which raftfleet needs",
            hint="etcd 3.4 does that when it reads a configuration file: set enable-grpc-gateway: true there",
        )
    try:
        if answer.status == _OK:
            return msgspec.json.decode(answer.body, type=kind, strict=False)
        # etcd 3.4 appends a trailer to the JSON body of an error.
        text, _ = json.JSONDecoder().raw_decode(answer.body.decode("utf-8", "replace"))
        message = msgspec.convert(text, _Error).message
    except (msgspec.MsgspecError, ValueError, RecursionError):
        shown = answer.body[:80].decode("utf-8", "replace")
        raise AccessError(f"{path} answered HTTP status {answer.status} with {shown!r}") from None
    if message == _NO_USER and not at.node.variables.get(USER):
        raise AuthenticationError(
            f"{at.node.name}: etcd answers only to its users, and no {USER} is set",
            hint=f"set {USER} and etcd_password in the inventory, or give them with -e @FILE",
        )
    if message == _NOT_ALLOWED:
        raise AuthenticationError(
            f"{at.node.name}: etcd does not allow {_PUT if path == 'kv/txn' else path} to user "
            f"{at.node.variables.get(USER)!r}",
            hint="it needs readwrite on keys that begin with raftfleet-, and the role root to change members",
        )
    raise GatewayError(message)


def read_peer_port(at: Access, path: str, *, timeout: float, body: bytes = b"") -> bytes:
    """Send a GET request to the peer port. With TLS, that port may accept only peer certificates."""
    try:
        return at.request("peer", "GET", path, timeout=timeout, body=body).body
    except CertificateError as error:
        raise AccessError(error.message) from None
