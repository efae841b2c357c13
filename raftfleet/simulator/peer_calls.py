"""The client side of RPCs between nodes, multiplexed over a few TCP connections per peer.

During a network partition, these connections behave like the real broker's HTTP/2 connections:

* A call that times out is cancelled, but its connection stays open. If the peer receives the call
  and its cancellation together after the partition heals, it does not execute the call.
* If the sender's own firewall dropped the packets, the first call after the partition succeeds.
  If another host dropped them, TCP's exponential backoff delays the recovery.
* The client sends a keepalive after 30 s of silence, and closes the connection after another 60 s
  without a reply. A leader therefore keeps its connection to a partitioned follower for 90 s.
"""

from __future__ import annotations

import asyncio
import itertools
from typing import TYPE_CHECKING

from .deadline import DeadlineError, within
from .errors import (
    BROKEN,
    KEEP_ALIVE,
    BrokenError,
    CallError,
    CallTimeoutError,
    RefusedError,
    UnreachableError,
    connect_failure,
)
from .peer_frames import PREFACE, PeerProtocol

if TYPE_CHECKING:
    from .presets import Preset
    from .values import Json

__all__ = ["PeerConnection", "PeerConnections"]


class PeerConnection:
    """One RPC connection to a peer, which is opened on demand."""

    def __init__(self, address: str, preset: Preset) -> None:
        self.address = address
        self._preset = preset
        self._numbers = itertools.count()
        self._waiting: dict[int, asyncio.Future[Json]] = {}
        self._wire: PeerProtocol | None = None
        self._connecting: asyncio.Future[PeerProtocol] | None = None
        self._keepalive_sent_at: float | None = None

    async def call(self, method: str, body: Json, timeout: float) -> Json:  # noqa: ASYNC109
        """Send an RPC and return its result, or raise a `CallError`."""
        try:
            return await within(timeout, self._call(method, body))
        except DeadlineError:
            raise CallTimeoutError(f"no answer from {self.address} within {timeout}s") from None

    async def _call(self, method: str, body: Json) -> Json:
        wire = self._wire if self._wire and self._wire.transport else await self._connected()
        number = next(self._numbers)
        future = asyncio.get_running_loop().create_future()
        self._waiting[number] = future
        try:
            wire.send([number, method, body])
            return await future
        except asyncio.CancelledError:
            wire.send([number])
            raise
        finally:
            del self._waiting[number]

    async def _connected(self) -> PeerProtocol:
        if self._connecting is None:
            self._connecting = asyncio.ensure_future(self._connect())
            self._connecting.add_done_callback(self._connect_finished)
        return await asyncio.shield(self._connecting)

    def _connect_finished(self, future: asyncio.Future[PeerProtocol]) -> None:
        self._connecting = None
        if not future.cancelled():
            future.exception()  # waiting callers have already received the error

    async def _connect(self) -> PeerProtocol:
        host, _, port = self.address.rpartition(":")
        wire = PeerProtocol(self._handle_replies, lambda: self._lost(BrokenError(BROKEN)))
        loop = asyncio.get_running_loop()
        connecting = loop.create_connection(lambda: wire, host, int(port))
        try:
            transport, _ = await within(self._preset.connect_timeout, connecting)
        except DeadlineError:
            raise connect_failure(self.address, TimeoutError()) from None
        except OSError as error:
            raise connect_failure(self.address, error) from error
        transport.write(PREFACE)
        self._wire = wire
        self._keepalive_sent_at = None
        loop.call_later(self._preset.keep_alive, self._check_keepalive, wire)
        return wire

    def _check_keepalive(self, wire: PeerProtocol) -> None:
        """Send a keepalive on an idle connection, or close it if a keepalive timed out."""
        if wire.transport is None:
            return
        loop, preset = asyncio.get_running_loop(), self._preset
        now = loop.time()
        if self._keepalive_sent_at is None or wire.last_received >= self._keepalive_sent_at:
            self._keepalive_sent_at = None
            later = wire.last_received + preset.keep_alive
            if now >= later:
                wire.send([])
                self._keepalive_sent_at, later = now, now + preset.keep_alive_timeout
        else:
            later = self._keepalive_sent_at + preset.keep_alive_timeout
            if now >= later:
                for number in self._waiting:  # a resumed peer still reads the earlier calls
                    wire.send([number])
                wire.abort()
                self._lost(UnreachableError(KEEP_ALIVE))
                return
        loop.call_at(max(later, now + 0.001), self._check_keepalive, wire)

    def _handle_replies(self, frames: list[Json]) -> None:
        for frame in frames:
            if not frame:
                continue
            number, error, result = frame
            future = self._waiting.get(number)
            if future is None or future.done():
                continue
            if error is None:
                future.set_result(result)
            else:
                future.set_exception(RefusedError(error))

    def _lost(self, error: CallError) -> None:
        self._wire = None
        for future in self._waiting.values():
            if not future.done():
                future.set_exception(error)


class PeerConnections:
    """A pool of RPC connections to one address, used round-robin."""

    def __init__(self, address: str, preset: Preset, number: int) -> None:
        self._links = [PeerConnection(address, preset) for _ in range(max(1, number))]
        self._round_robin = itertools.cycle(self._links)

    async def call(self, method: str, body: Json, timeout: float) -> Json:  # noqa: ASYNC109
        """Send an RPC over the next connection and return its result, or raise a `CallError`."""
        return await next(self._round_robin).call(method, body, timeout)
