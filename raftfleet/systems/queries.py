"""Queries to a node over HTTP, over TCP or through a client program, and their responses.

A query's text is sent verbatim. The caller must quote any values in it.
"""

from __future__ import annotations

from dataclasses import dataclass
from typing import TypeAlias

__all__ = ["MARK", "HttpQuery", "ProgramQuery", "Query", "Response", "TcpQuery"]

MARK = "@raftfleet-mark@"
"""Placeholder in `ProgramQuery.mark` for the end marker, which is unique to each query."""


@dataclass(frozen=True, slots=True)
class HttpQuery:
    """An HTTP request to a port of the node."""

    port: int
    path: str
    method: str = "GET"
    body: str = ""
    headers: tuple[tuple[str, str], ...] = ()


@dataclass(frozen=True, slots=True)
class TcpQuery:
    """Text to send to a TCP port of the node.

    The response is complete when its end matches the regular expression ``until``. If ``until`` is
    empty, it is complete when the node closes the connection. ``login`` is sent first on every new
    connection. If ``hosts`` is set, the query goes to the first reachable host in it instead of the
    node. For protocols that start in plain text, ``greeting`` is the end of the banner that the
    node sends before the TLS handshake.
    """

    port: int
    send: str
    until: str = ""
    login: str = ""
    hosts: tuple[str, ...] = ()
    greeting: str = ""


@dataclass(frozen=True, slots=True)
class ProgramQuery:
    """A query that is sent through a long-running client program, such as psql, on the node's host.

    The text is written to the program's standard input, followed by the command ``mark``. That
    command must make the program print the string `MARK` on a line of its own, which ends the
    response. The response is the standard output up to that line, followed by the standard error.

    ``user`` runs the program, and defaults to the SSH login user. ``login`` is sent once, when the
    program starts.
    """

    program: tuple[str, ...]
    send: str
    mark: str
    user: str = ""
    login: str = ""


Query: TypeAlias = HttpQuery | TcpQuery | ProgramQuery


@dataclass(frozen=True, slots=True)
class Response:
    """A node's response to a query. ``status`` is the HTTP status, or 0 for other queries.

    The query was sent after ``asked`` and the response arrived before ``answered``. Both are
    seconds on the controller's monotonic clock. ``error`` is the reason for a failed query if no
    exception is raised for it (see `Access.latest`).
    """

    text: str
    status: int
    asked: float
    answered: float
    error: str = ""
