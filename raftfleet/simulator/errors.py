"""Errors of simulated nodes and of the RPCs between them, worded like the real broker's.

An RPC without a result raises a subclass of `CallError`. The subclass shows whether the peer was
unreachable, did not respond in time or rejected the request.
"""

from __future__ import annotations

import errno
import os

__all__ = [
    "BROKEN",
    "KEEP_ALIVE",
    "BrokenError",
    "CallError",
    "CallTimeoutError",
    "LogConflictError",
    "NotLeaderError",
    "RefusedError",
    "StartError",
    "UnreachableError",
    "connect_failure",
]

KINDS = {
    errno.ECONNREFUSED: ("ConnectionRefused", "Connection refused"),
    errno.EHOSTUNREACH: ("HostUnreachable", "No route to host"),
    errno.ENETUNREACH: ("NetworkUnreachable", "Network is unreachable"),
}
KEEP_ALIVE = (
    "code: 'The service is currently unavailable', message: \"http2 error\", source: "
    "tonic::transport::Error(Transport, hyper::Error(Http2, KeepAliveTimedOut))"
)
BROKEN = (
    "code: 'Unknown error', message: \"transport error\", source: tonic::transport::Error("
    'Transport, hyper::Error(Io, Custom { kind: BrokenPipe, error: "stream closed because of a '
    'broken pipe" }))'
)


class StartError(Exception):
    """Startup failed. The node logs the message and exits with status 1."""

    def __init__(self, target: str, text: str) -> None:
        super().__init__(text)
        self.target = target


class NotLeaderError(Exception):
    """A node that is not the leader received a request that only the leader can handle.

    The message names the leader, if it is known.
    """

    def __init__(self, leader: int | None, address: str | None) -> None:
        self.leader = leader
        self.address = address
        if leader is None or address is None:
            super().__init__("has to forward request to: None, None")
        else:
            node = f'Node {{ node_id: {leader}, rpc_addr: "{address}" }}'
            super().__init__(f"has to forward request to: Some({leader}), Some({node})")


class LogConflictError(Exception):
    """A leader sent entries that conflict with this node's committed entries.

    Raft allows this only if a node in the cluster has lost data.
    """


class CallError(Exception):
    """An RPC to another node failed. The message imitates the real broker's gRPC status text."""


class UnreachableError(CallError):
    """An RPC failed because the peer could not be reached."""


class BrokenError(UnreachableError):
    """The connection broke during an RPC, so the peer may have executed it."""


class CallTimeoutError(CallError):
    """An RPC timed out. The peer may have executed it, or may still do so."""


class RefusedError(CallError):
    """The peer rejected an RPC. ``message`` holds the reason."""

    def __init__(self, message: str) -> None:
        quoted = message.replace("\\", "\\\\").replace('"', '\\"').replace("\n", "\\n")
        super().__init__(f"code: 'Internal error', message: \"{quoted}\"")
        self.message = message


def connect_failure(address: str, error: OSError) -> UnreachableError:
    """Convert a failed TCP connection attempt into an error worded like the real broker's."""
    number = error.errno or 0
    kind, text = KINDS.get(number, ("Uncategorized", os.strerror(number) if number else str(error)))
    cause = f'Os {{ code: {number}, kind: {kind}, message: "{text}" }}'
    if isinstance(error, TimeoutError) or number == errno.ETIMEDOUT:
        cause = "Custom { kind: TimedOut, error: Elapsed(()) }"
    return UnreachableError(
        "code: 'The service is currently unavailable', message: \"tcp connect error\", source: "
        'tonic::transport::Error(Transport, ConnectError(ConnectError("tcp connect error", '
        f"{address}, {cause})))"
    )
