"""The load generator's persistent HTTP and TCP connections to a node."""

from __future__ import annotations

import asyncio
import os
import re
import ssl
from typing import TYPE_CHECKING, cast

import httptools

from raftfleet.systems.protocol import AccessError, UnsentError
from raftfleet.systems.queries import TcpQuery

if TYPE_CHECKING:
    from raftfleet.systems.load import Request

    from .plan import Address

__all__ = ["Pool"]

_CONNECT_TIMEOUT = 3.0
_MAX_RESPONSE_SIZE = 16 * 1024 * 1024


class Pool:
    """Sends requests to one port of a node, each on an idle connection or on a new one."""

    def __init__(self, address: Address) -> None:
        self._address = address
        self._tls = address.tls() if address.tls else None
        self._idle: list[_Connection] = []
        self._busy: set[_Connection] = set()

    async def send(self, request: Request, seconds: float) -> tuple[int, bytes]:
        """Send a request, and return the response's HTTP status (0 for TCP) and body.

        Raises `UnsentError` if no connection could be opened, and `AccessError` if no response
        arrives within ``seconds``.
        """
        while self._idle and self._idle[-1].closed:
            self._idle.pop()
        connection = self._idle.pop() if self._idle else await self._connect(request)
        self._busy.add(connection)
        try:
            return await connection.exchange(self._serialized(request), seconds)
        finally:
            self._busy.remove(connection)
            self._idle.append(connection)

    def shorten_timeouts(self, seconds: float, reason: str) -> None:
        """Make the requests in flight fail with ``reason`` unless they end within ``seconds``."""
        for connection in self._busy:
            connection.fail_after(seconds, reason)

    def close(self) -> None:
        """Close all connections."""
        for connection in (*self._idle, *self._busy):
            connection.connection_lost(None)

    async def _connect(self, request: Request) -> _Connection:
        address, until = self._address, request.until if isinstance(request, TcpQuery) else ""
        try:
            async with asyncio.timeout(_CONNECT_TIMEOUT):
                _, connection = await asyncio.get_running_loop().create_connection(
                    lambda: _Connection(until),
                    address.host,
                    address.port,
                    ssl=self._tls,
                    server_hostname=address.name if self._tls else None,
                )
            if isinstance(request, TcpQuery) and request.login:
                await connection.exchange(request.login.encode(), _CONNECT_TIMEOUT)
        except (OSError, AccessError) as error:
            where = f"{address.host}:{address.port}"
            raise UnsentError(f"cannot connect to {where} ({_reason(error)})") from None
        return connection

    def _serialized(self, request: Request) -> bytes:
        if isinstance(request, TcpQuery):
            return request.send.encode()
        name, body = self._address.name, request.body.encode()
        host = f"[{name}]" if ":" in name else name
        headers = "".join([f"{header}: {value}\r\n" for header, value in request.headers])
        return (
            f"{request.method} {request.path} HTTP/1.1\r\nHost: {host}:{self._address.port}\r\n"
            f"{headers}Content-Length: {len(body)}\r\n\r\n"
        ).encode() + body


class _Connection(asyncio.Protocol):
    """A connection with at most one request in flight.

    ``until`` is a regular expression for the end of a response. If it is empty, the protocol is HTTP.
    """

    _transport: asyncio.Transport

    def __init__(self, until: str) -> None:
        self.closed = False
        self._loop = asyncio.get_running_loop()
        self._end = re.compile(f"(?:{until})\\Z".encode()) if until else None
        self._parser = httptools.HttpResponseParser(self)
        self._body = bytearray()
        self._response: asyncio.Future[tuple[int, bytes]] | None = None
        self._timer: asyncio.TimerHandle | None = None

    def exchange(self, request: bytes, seconds: float) -> asyncio.Future[tuple[int, bytes]]:
        """Send a request. The result fails with `AccessError` if no response arrives in time."""
        response = self._response = self._loop.create_future()
        if self.closed:
            self._fail("the node closed the connection")
        else:
            self._timer = self._loop.call_later(seconds, self._fail, "the request timed out")
            self._transport.write(request)
        return response

    def fail_after(self, seconds: float, reason: str) -> None:
        """Shorten the timeout of the request in flight to ``seconds``."""
        if self._timer and self._timer.when() > self._loop.time() + seconds:
            self._timer.cancel()
            self._timer = self._loop.call_later(seconds, self._fail, reason)

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        self._transport = cast("asyncio.Transport", transport)

    def connection_lost(self, exc: Exception | None) -> None:
        self._fail(_reason(exc) if exc else "the node closed the connection")

    def data_received(self, data: bytes) -> None:
        if self._response is None or len(self._body) > _MAX_RESPONSE_SIZE:
            self._fail("the node sent unexpected data")
        elif self._end:
            self._body += data
            if self._end.search(self._body):
                self._complete(0)
        else:
            try:
                self._parser.feed_data(data)
            except (httptools.HttpParserError, httptools.HttpParserUpgrade):
                self._fail("the response is not valid HTTP")

    def on_body(self, part: bytes) -> None:
        self._body += part

    def on_message_complete(self) -> None:
        self._complete(self._parser.get_status_code())
        if not self._parser.should_keep_alive():
            self._fail("the node closed the connection")

    def _complete(self, status: int) -> None:
        if response := self._take_response():
            response.set_result((status, bytes(self._body)))
        self._body.clear()

    def _fail(self, reason: str) -> None:
        self.closed = True
        self._transport.abort()
        if response := self._take_response():
            response.set_exception(AccessError(reason))

    def _take_response(self) -> asyncio.Future[tuple[int, bytes]] | None:
        if self._timer:
            self._timer.cancel()
        response, self._response, self._timer = self._response, None, None
        return response


def _reason(error: Exception) -> str:
    if isinstance(error, TimeoutError):
        return "timed out"
    number = error.errno if isinstance(error, OSError) else None
    if number and number > 0 and not isinstance(error, ssl.SSLError):
        return os.strerror(number).lower()
    return str(error) or "the node closed the connection"
