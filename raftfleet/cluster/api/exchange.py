"""One HTTP request and its answer, over a connection that may be kept, before a deadline.

Nodes are polled 50 times a second, and `httptools` takes their answers apart in a twentieth of the time that
`http.client` needs. Most answers are the one before, byte for byte, and are not taken apart again.
"""

from __future__ import annotations

import re
from typing import TYPE_CHECKING, Final, NamedTuple

import httptools

from raftfleet.systems.protocol import Answer
from raftfleet.transport.deadline_socket import left

if TYPE_CHECKING:
    from collections.abc import Mapping

    from raftfleet.transport.protocol import Tunnel

__all__ = ["AnswerError", "Exchanged", "exchange", "request"]

_LARGEST = 64 * 1024 * 1024
_PART = 64 * 1024
_WITHOUT_BODY: Final = frozenset({"GET", "HEAD", "DELETE"})
_ENDS_A_WORD: Final = re.compile(r"[\x00-\x20\x7f]")
_ENDS_A_LINE: Final = re.compile(r"[\r\n\x00]")


class AnswerError(Exception):
    """There was no answer, or none that can be understood; says which."""


def request(host: str, method: str, path: str, headers: Mapping[str, str], body: bytes) -> bytes:
    """Return a request; raise `AnswerError` for words that would end its first line, or a header."""
    if _ENDS_A_WORD.search(path):
        raise AnswerError(f"a path cannot have spaces or control characters: {path!r}")
    said = {"Host": host, "Accept-Encoding": "identity"}
    if body or method not in _WITHOUT_BODY:
        said["Content-Length"] = str(len(body))
    lines = [f"{name}: {value}" for name, value in {**said, **headers}.items()]
    if wrong := [line for line in lines if _ENDS_A_LINE.search(line)]:
        raise AnswerError(f"a header cannot have several lines: {wrong[0].partition(':')[0]}")
    return "\r\n".join([f"{method} {path} HTTP/1.1", *lines, "", ""]).encode() + body


class Exchanged(NamedTuple):
    """An answer, whether its connection can be used again, and its bytes if they came at once."""

    answer: Answer
    is_kept: bool
    whole: bytes | None


def exchange(tunnel: Tunnel, sent: bytes, until: float, before: Exchanged | None) -> Exchanged:
    """Send a request and return the answer, which is the one ``before`` if it has the same bytes."""
    tunnel.sendall(sent, timeout=left(until))
    data = first = tunnel.recv(_PART, timeout=left(until))
    if before and first == before.whole:
        return before
    heard = _Heard()
    parser = httptools.HttpResponseParser(heard)
    whole: bytes | None = first
    while data:
        try:
            parser.feed_data(data)
        except (httptools.HttpParserError, httptools.HttpParserUpgrade):
            line = first.partition(b"\n")[0].strip()[:100]
            raise AnswerError(f"bad answer: {line.decode(errors='replace')}") from None
        if max(heard.size, heard.length or 0) > _LARGEST:
            raise AnswerError(f"bad answer: larger than {_LARGEST} bytes")
        if heard.complete:
            break
        data, whole = tunnel.recv(_PART, timeout=left(until)), None
    else:
        heard.ends()
    closes = not heard.complete or heard.headers.get("connection", "").lower() == "close"
    answer = Answer(parser.get_status_code(), heard.headers, b"".join(heard.body))
    is_kept = parser.get_http_version() == "1.1" and not closes
    return Exchanged(answer, is_kept, whole)


class _Heard:
    """What was heard of an answer so far; `httptools` calls it for each part."""

    def __init__(self) -> None:
        self.headers: dict[str, str] = {}
        self.body: list[bytes] = []
        self.size = 0
        self.complete = False
        self._has_headers = False

    @property
    def length(self) -> int | None:
        """How long the body will be, None where that is not said."""
        return int(self.headers["content-length"]) if "content-length" in self.headers else None

    def on_header(self, name: bytes, value: bytes) -> None:
        self.headers[name.decode("latin-1").lower()] = value.decode("latin-1")

    def on_headers_complete(self) -> None:
        self._has_headers = True

    def on_body(self, part: bytes) -> None:
        if not self.complete:
            self.body.append(part)
            self.size += len(part)

    def on_message_complete(self) -> None:
        self.complete = True

    def ends(self) -> None:
        """Take note that the peer closed the connection, which may end an answer of unknown length."""
        if not self._has_headers:
            raise AnswerError("the connection was closed without an answer")
        if self.length is not None or "transfer-encoding" in self.headers:
            of = "" if self.length is None else f" of {self.length}"
            raise AnswerError(f"bad answer: it ends after {self.size}{of} bytes")
