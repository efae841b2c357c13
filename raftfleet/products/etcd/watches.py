"""Watches on etcd, through the endpoint /v3/watch of its JSON gateway."""

import json
import time
from base64 import b64decode

import msgspec

from raftfleet.systems.protocol import AccessError, CompactedError, StreamingAccess
from raftfleet.systems.watches import Change, ResponseStream
from raftfleet.util.clock import time_left

from .gateway import Header, call
from .login import USER, current_token
from .store import prefix_range

__all__ = ["Watches"]

_REQUIRE_LEADER = {"Grpc-Metadata-hasleader": "true"}
"""Makes a member end its watches when it has no leader. Kubernetes requests this too."""


class _Pair(msgspec.Struct, frozen=True):
    key: str
    mod_revision: int
    value: str = ""


class _Event(msgspec.Struct, frozen=True):
    kv: _Pair
    type: str = "PUT"


class _Result(msgspec.Struct, frozen=True):
    header: Header = Header()
    canceled: bool = False
    cancel_reason: str = ""
    compact_revision: int = 0
    events: list[_Event] = []


class _Message(msgspec.Struct, frozen=True):
    result: _Result | None = None


_MESSAGE = msgspec.json.Decoder(_Message, strict=False)


class Watches:
    """Opens watches on etcd members."""

    def open(
        self, at: StreamingAccess, prefix: str, after: int | None, *, timeout: float
    ) -> _Subscription:
        """Watch the keys that begin with ``prefix``, from the revision that follows ``after``."""
        return _open(at, prefix, after, _REQUIRE_LEADER, timeout)

    def open_leaderless(
        self, at: StreamingAccess, prefix: str, after: int | None, *, timeout: float
    ) -> _Subscription:
        """Open a watch that does not require a leader, which is the default of etcd's clients."""
        return _open(at, prefix, after, {}, timeout)


def _open(
    at: StreamingAccess, prefix: str, after: int | None, headers: dict[str, str], timeout: float
) -> _Subscription:
    until, keys = time.monotonic() + timeout, prefix_range(prefix)
    if at.node.variables.get(USER):
        # A watch reports an expired token as a denied permission. A read needs the same
        # permission, tells the two apart and renews the token.
        read = {**keys, "count_only": True, "serializable": True}
        call(at, "kv/range", read, msgspec.Raw, timeout=timeout)
    token = current_token(at)
    headers = {**headers, **({"Authorization": token} if token else {})}
    start = 0 if after is None else after + 1
    body = json.dumps({"create_request": {**keys, "start_revision": str(start)}}).encode()
    stream = at.stream("client", "/v3/watch", body, headers, timeout=time_left(until))
    try:
        return _Subscription(stream, until)
    except BaseException:
        stream.close()
        raise


class _Subscription:
    """An open watch on one etcd member."""

    def __init__(self, stream: ResponseStream, until: float) -> None:
        self._stream = stream
        self._lines = [*stream.lines(timeout=time_left(until))]
        if not self._lines:
            raise AccessError(
                "etcd did not confirm the watch before the request timed out, so no watch events are received from this node until a later attempt succeeds"
            )
        self.revision = _result(self._lines.pop(0)).header.revision

    def receive(self, *, timeout: float) -> list[Change]:
        """Wait up to ``timeout`` seconds for key changes from the etcd watch, and return them.

        If an error arrives after some changes, the changes are returned and the next call raises
        it.
        """
        lines, self._lines = self._lines or [*self._stream.lines(timeout=timeout)], []
        changes: list[Change] = []
        for position, line in enumerate(lines):
            try:
                changes += _changes(line)
            except AccessError:
                if not changes:
                    raise
                self._lines = lines[position:]
                break
        return changes

    def close(self) -> None:
        """Close the connection, which ends the watch."""
        self._stream.close()


def _changes(line: bytes) -> list[Change]:
    return [
        Change(
            event.kv.mod_revision,
            _decoded(event.kv.key),
            None if event.type == "DELETE" else _decoded(event.kv.value),
        )
        for event in _result(line).events
    ]


def _result(line: bytes) -> _Result:
    """Parse one message of a watch. Raise `AccessError` if it is an error or ends the watch."""
    try:
        result = _MESSAGE.decode(line).result
    except msgspec.MsgspecError, RecursionError:
        result = None
    if result is None:
        raise AccessError(
            f"etcd ended the watch with this response: {line[:200].decode('utf-8', 'replace')}"
        )
    if result.compact_revision:
        raise CompactedError(
            f"the watch cannot resume, because etcd has compacted the revisions below {result.compact_revision}"
        )
    if result.canceled:
        raise AccessError(f"etcd cancelled the watch: {result.cancel_reason or 'no reason given'}")
    return result


def _decoded(text: str) -> str:
    try:
        return b64decode(text).decode("utf-8", "replace")
    except ValueError:
        raise AccessError(
            f"etcd sent a watch event that contains invalid Base64 in its key or value: {text[:80]!r}"
        ) from None
