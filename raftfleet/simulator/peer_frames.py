"""The wire format and the server side of RPCs between simulated nodes.

A connection starts with a fixed byte string that identifies the protocol. Each frame after it is a
little-endian u32 length followed by JSON. A call is ``[number, method, body]`` and its reply is
``[number, error or null, result]``. ``[number]`` cancels a call. ``[]`` is a keepalive, and the
reply to it is another ``[]``.
"""

from __future__ import annotations

import asyncio
import json
import struct
from typing import TYPE_CHECKING

from .errors import RefusedError

if TYPE_CHECKING:
    from collections.abc import Awaitable, Callable

    from .values import Json

    Handler = Callable[[str, Json], "Json | Awaitable[Json]"]

__all__ = ["PREFACE", "PeerProtocol", "serve_calls"]

PREFACE = b"raftfleet-peer/1\n"
LENGTH = struct.Struct("<I")


class PeerProtocol(asyncio.Protocol):
    """An asyncio protocol that sends and receives length-prefixed JSON frames between nodes."""

    def __init__(
        self, on_frames: Callable[[list[Json]], None], on_lost: Callable[[], None]
    ) -> None:
        self._on_frames = on_frames
        self._on_lost = on_lost
        self._buffer = bytearray()
        self.transport: asyncio.Transport | None = None
        self.last_received = 0.0

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        """Store the transport, and record the current time as the connection's last activity."""
        self.transport = transport  # type: ignore[assignment]
        self.last_received = asyncio.get_running_loop().time()

    def data_received(self, data: bytes) -> None:
        """Pass all complete frames in the buffer to the ``on_frames`` callback."""
        self.last_received = asyncio.get_running_loop().time()
        buffer = self._buffer
        buffer += data
        frames, start = [], 0
        while len(buffer) - start >= LENGTH.size:
            end = start + LENGTH.size + LENGTH.unpack_from(buffer, start)[0]
            if len(buffer) < end:
                break
            frames.append(json.loads(buffer[start + LENGTH.size : end]))
            start = end
        del buffer[:start]
        if frames:
            self._on_frames(frames)

    def connection_lost(self, exc: Exception | None) -> None:
        """Mark the connection as closed and call the ``on_lost`` callback."""
        del exc
        self.transport = None
        self._on_lost()

    def abort(self) -> None:
        """Abort the connection without calling the ``on_lost`` callback."""
        if self.transport:
            self.transport.abort()
        self.transport = None
        self._on_lost = lambda: None

    def send(self, frame: Json) -> None:
        """Send a frame, or drop it if the connection is closed."""
        payload = json.dumps(frame, separators=(",", ":")).encode()
        if self.transport:
            self.transport.write(LENGTH.pack(len(payload)) + payload)


def serve_calls(handler: Handler) -> PeerProtocol:
    """Return a protocol that serves incoming RPCs with the given handler."""
    return _Calls(handler).wire


class _Calls:
    """The RPCs that a node is executing for one incoming connection.

    If the client cancels a call, the node skips or interrupts it, but does not undo its writes.
    """

    def __init__(self, handler: Handler) -> None:
        self._handler = handler
        self._tasks: dict[int, asyncio.Future[None]] = {}
        self.wire = PeerProtocol(self._arrived, self._lost)

    def _arrived(self, frames: list[Json]) -> None:
        cancelled = {frame[0] for frame in frames if len(frame) == 1}
        for frame in frames:
            if not frame:
                self.wire.send([])
            elif len(frame) == 1:
                self._end(frame[0])
            elif frame[0] not in cancelled:
                self._begin(*frame)

    def _begin(self, number: int, method: str, body: Json) -> None:
        try:
            result = self._handler(method, body)
        except RefusedError as error:
            self.wire.send([number, error.message, None])
            return
        if asyncio.iscoroutine(result):
            self._tasks[number] = task = asyncio.ensure_future(self._finish(number, result))
            task.add_done_callback(lambda _: self._tasks.pop(number, None))
        else:
            self.wire.send([number, None, result])

    async def _finish(self, number: int, result: Awaitable[Json]) -> None:
        try:
            self.wire.send([number, None, await result])
        except RefusedError as error:
            self.wire.send([number, error.message, None])

    def _end(self, number: int) -> None:
        task = self._tasks.pop(number, None)
        if task:
            task.cancel()

    def _lost(self) -> None:
        """Cancel all calls in progress, because their client has disconnected."""
        for number in list(self._tasks):
            self._end(number)
