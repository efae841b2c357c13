"""Client for etcd's JSON gateway, which exposes the gRPC API on the client port.

The gateway encodes 64-bit integers as strings, and keys and values as Base64. It omits fields that
are zero, false or empty.
"""

import json
import re
from collections.abc import Mapping

import msgspec

from raftfleet.errors import AuthenticationError, CertificateError, UsageError
from raftfleet.systems.protocol import Access, AccessError
from raftfleet.systems.releases import too_old
from raftfleet.util.reasons import Cause, Reason

from .login import USER, post

__all__ = ["GatewayError", "Header", "Status", "call", "read_peer_port"]


_OK = 200
_NOT_FOUND = 404
_PUT = "kv/put"
_SERVER_VERSION = re.compile(r'"etcdserver":\s*"([^"]+)"')
_NO_USER = "etcdserver: user name is empty"
_NOT_ALLOWED = "etcdserver: permission denied"


class GatewayError(AccessError):
    """An error response from etcd. ``message`` is etcd's error text."""

    def __init__(self, message: str) -> None:
        super().__init__(message)
        self.message = message


class Header(msgspec.Struct, frozen=True):
    """The responding member, and the revision of its store."""

    member_id: int = 0
    revision: int = 0


class Status(msgspec.Struct, frozen=True):
    """The response of ``maintenance/status``."""

    header: Header
    leader: int = 0


class _Error(msgspec.Struct, frozen=True):
    message: str = ""


def call[T](
    at: Access, path: str, body: Mapping[str, object], kind: type[T], *, timeout: float
) -> T:
    """Call a gateway endpoint such as ``kv/put`` and decode the response as ``kind``.

    Raises `GatewayError` for an error response and `AccessError` if there is no usable response.
    Failures that a retry cannot fix raise other errors: `AuthenticationError` if permission is
    denied, and `UsageError` if the gateway is disabled or etcd is too old.
    """
    response = post(at, path, json.dumps(body).encode(), timeout=timeout)
    if response.status == _NOT_FOUND and response.body.startswith(b"404 page"):
        _require_supported_release(at, timeout)
        raise UsageError(
            Reason(
                f"{at.node.name}: etcd's JSON gateway is turned off, but raftfleet needs it",
                Cause.UNSUPPORTED_RELEASE,
            ),
            hint="set enable-grpc-gateway: true in etcd's configuration file (etcd 3.4 turns the gateway off by default when it reads such a file)",
        )
    try:
        if response.status == _OK:
            return msgspec.json.decode(response.body, type=kind, strict=False)
        # etcd 3.4 appends a trailer to the JSON body of an error.
        text, _ = json.JSONDecoder().raw_decode(response.body.decode("utf-8", "replace"))
        message = msgspec.convert(text, _Error).message
    except msgspec.MsgspecError, ValueError, RecursionError:
        shown = response.body[:80].decode("utf-8", "replace")
        raise AccessError(
            f"etcd's API request {path} returned HTTP status {response.status} with {repr(shown) if shown else 'an empty body'}"
        ) from None
    if message == _NO_USER and not at.node.variables.get(USER):
        raise AuthenticationError(
            Reason(
                f"{at.node.name}: etcd requires authentication, but {USER} is not set",
                Cause.LOGIN_MISSING,
            ),
            hint=f"set {USER} and etcd_password in the inventory, or give them with -e @FILE",
        )
    if message == _NOT_ALLOWED:
        raise AuthenticationError(
            f"{at.node.name}: etcd denied the request {_PUT if path == 'kv/txn' else path} to user "
            f"{at.node.variables.get(USER)!r}",
            hint="grant the user `readwrite` on the key prefix `raftfleet-` (`etcdctl role grant-permission`). Membership changes need the root role",
        )
    raise GatewayError(message)


def _require_supported_release(at: Access, timeout: float) -> None:
    """Raise `UsageError` for a release before 3.4, whose gateway has another path."""
    response = at.request("client", "GET", "/version", timeout=timeout)
    match = _SERVER_VERSION.search(response.body.decode("utf-8", "replace"))
    if match and (problem := too_old("etcd", match[1])):
        raise UsageError(
            Reason(f"{at.node.name}: {problem}", Cause.UNSUPPORTED_RELEASE),
            hint="upgrade etcd by one minor release at a time. Debian 11 and Ubuntu 22.04 package only etcd 3.3",
        )


def read_peer_port(at: Access, path: str, *, timeout: float, body: bytes = b"") -> bytes:
    """Send a GET request to etcd's peer port. With TLS, this may require a peer certificate."""
    try:
        return at.request("peer", "GET", path, timeout=timeout, body=body).body
    except CertificateError as error:
        raise AccessError(error.message) from None
