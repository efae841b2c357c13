"""Sends one HTTP request through a TCP connection that originates on the host.

The connection uses the host's DNS, routes and loopback interface, while the HTTP client runs on the
controller. The host therefore needs no curl, wget or Python, responses are parsed the same way for
every host, and no password appears on a command line. The drawbacks are that downloads pass through
the controller and that the host's sshd needs `AllowTcpForwarding`.
"""

from __future__ import annotations

import contextlib
import gzip
import http.client
import time
import urllib.parse
import urllib.request
import zlib
from typing import TYPE_CHECKING, Any, Final

from raftfleet.errors import CertificateError, ForwardingError, TaskError
from raftfleet.record import Record
from raftfleet.transport.deadline_socket import DeadlineSocket
from raftfleet.transport.tls import TlsTunnel

from .connection import authorization, pass_through

if TYPE_CHECKING:
    import ssl
    from collections.abc import Iterator, Mapping
    from email.message import Message

    from raftfleet.modules.on_host import OnHost
    from raftfleet.transport.protocol import Tunnel

    from .connection import Proxies

__all__ = [
    "Answer",
    "NoAnswerError",
    "Request",
    "bare_url",
    "content_of",
    "send_request",
    "values_of",
]


_PORTS: Final = {"http": 80, "https": 443}
_BLOCK: Final = 256 * 1024


class NoAnswerError(Exception):
    """An HTTP request received no complete response. The message gives the reason."""


class Request(Record, frozen=True, kw_only=True):
    """An HTTP request. ``seconds`` is the timeout for connecting and for each read."""

    method: str
    url: str
    headers: Mapping[str, str]
    body: bytes | None
    seconds: float
    tls: ssl.SSLContext

    @property
    def parts(self) -> urllib.parse.SplitResult:
        """The parts of the URL."""
        return urllib.parse.urlsplit(self.url)

    @property
    def server(self) -> tuple[str, int]:
        """The server's host and port. Raises `TaskError` if the URL is not a valid HTTP(S) URL."""
        parts = self.parts
        with contextlib.suppress(ValueError):
            if parts.scheme in _PORTS and parts.hostname:
                return parts.hostname, parts.port or _PORTS[parts.scheme]
        raise TaskError(
            f"{bare_url(self.url)!r} is not a URL that can be requested",
            hint="it starts with http:// or https:// and names a host",
        )


class Answer(Record):
    """An HTTP response whose body has not been read yet."""

    url: str
    status: int
    reason: str
    headers: Message
    response: http.client.HTTPResponse
    _socket: DeadlineSocket
    _seconds: float

    def pieces(self) -> Iterator[bytes]:
        """Yield the body in chunks. Raise `NoAnswerError` if it is incomplete."""
        with _translate_errors():
            while True:
                self._socket.until = time.monotonic() + self._seconds
                # read1 would not detect that a body is shorter than its Content-Length.
                piece = self.response.read(_BLOCK)
                if not piece:
                    break
                yield piece
            if self.response.length:
                raise NoAnswerError(
                    f"the connection ended before the whole answer arrived, {self.response.length} bytes are missing"
                )

    def info(self) -> Message:
        """Return the headers. `http.cookiejar` requires this method."""
        return self.headers


@contextlib.contextmanager
def send_request(host: OnHost, request: Request, proxies: Proxies) -> Iterator[Answer]:
    """Send a request from the host, yield the response, and then close the connection.

    Raise `NoAnswerError` if no response is received, `TaskError` if the host's sshd does not allow
    forwarding, and `raftfleet.errors.UnreachableError` if the host is unreachable.
    """
    seconds = min(request.seconds, host.left)
    until = time.monotonic() + seconds
    proxy = proxies.for_server(request.parts.scheme, request.server)
    with (
        _translate_errors(),
        contextlib.closing(_connected(host, request, proxy, seconds)) as tunnel,
    ):
        sock = DeadlineSocket(tunnel, until)
        connection = http.client.HTTPConnection(*request.server)
        connection.sock = sock  # implements the socket methods that http.client uses
        connection.default_port = _PORTS[request.parts.scheme]
        connection.request(
            request.method, _target(request, proxy), request.body, dict(request.headers)
        )
        sock.until = time.monotonic() + seconds
        response = connection.getresponse()
        yield Answer(
            request.url, response.status, response.reason, response.msg, response, sock, seconds
        )


def _connected(
    host: OnHost, request: Request, proxy: urllib.parse.SplitResult | None, seconds: float
) -> Tunnel:
    """Connect from the host, through the proxy if there is one, and with TLS for https."""
    name, port = request.server
    where = (proxy.hostname or "", proxy.port or _PORTS["http"]) if proxy else (name, port)
    tunnel = host.transport.tunnel(*where, timeout=seconds)
    if request.parts.scheme != "https":
        return tunnel
    try:
        if proxy is not None:
            pass_through(tunnel, f"{name}:{port}", authorization(proxy), seconds)
        return TlsTunnel(tunnel, request.tls, name, f"{name}:{port}", timeout=seconds)
    except BaseException:
        tunnel.close()
        raise


def _target(request: Request, proxy: urllib.parse.SplitResult | None) -> str:
    parts = request.parts
    path = urllib.parse.urlunsplit(("", "", parts.path or "/", parts.query, ""))
    path = urllib.parse.quote(path, safe="%/:=&?~#+!$,;'@()*[]")
    if proxy is None or parts.scheme == "https":
        return path
    return f"{parts.scheme}://{parts.netloc.rpartition('@')[2]}{path}"


def bare_url(url: str) -> str:
    """Return a URL with its credentials removed."""
    with contextlib.suppress(ValueError):
        parts = urllib.parse.urlsplit(url)
        return parts._replace(netloc=parts.netloc.rpartition("@")[2]).geturl()
    return url


@contextlib.contextmanager
def _translate_errors() -> Iterator[None]:
    """Turn errors of the connection into a `NoAnswerError` with a short reason."""
    try:
        yield
    except ForwardingError as error:
        raise TaskError(
            f"{error.message}: requests go through the connection to the host",
            hint="allow it in its sshd_config, or use command: curl -fsS URL",
        ) from error
    except CertificateError as error:
        raise NoAnswerError(error.message) from error
    except TimeoutError as error:
        raise NoAnswerError("timed out") from error
    except http.client.RemoteDisconnected as error:
        raise NoAnswerError("the connection was closed without an answer") from error
    except ConnectionRefusedError as error:
        raise NoAnswerError("connection refused") from error
    except (OSError, http.client.HTTPException) as error:
        message = getattr(error, "strerror", None) or str(error) or type(error).__name__
        raise NoAnswerError(message) from error


def content_of(answer: Answer, *, decompress: bool, most: int) -> bytes:
    """Return the whole body. Raise `TaskError` if it is larger than ``most`` bytes."""
    pieces, size = [], 0
    for piece in answer.pieces():
        size += len(piece)
        if size > most:
            raise TaskError(
                f"the answer is larger than {most} bytes", hint="use get_url, or uri with dest"
            )
        pieces.append(piece)
    content = b"".join(pieces)
    if decompress and answer.headers.get("Content-Encoding", "").lower() == "gzip":
        try:
            return gzip.decompress(content)
        except (OSError, EOFError, zlib.error) as error:
            raise NoAnswerError(f"the answer is not gzip data: {error}") from error
    return content


def values_of(answer: Answer, cookies: Mapping[str, str]) -> dict[str, Any]:
    """Return a response's result values: status, url, msg, cookies and one value per header."""
    values: dict[str, Any] = {}
    for name in answer.headers:
        values[name.lower().replace("-", "_")] = ", ".join(answer.headers.get_all(name) or [])
    if "location" in values:
        values["location"] = urllib.parse.urljoin(answer.url, values["location"])
    length = values.get("content_length", "unknown")
    good = answer.status < 300
    values |= {
        "status": answer.status,
        "url": answer.url,
        "msg": f"OK ({length} bytes)" if good else f"HTTP Error {answer.status}: {answer.reason}",
        "cookies": dict(cookies),
        "cookies_string": "; ".join(f"{name}={value}" for name, value in cookies.items()),
    }
    return values
