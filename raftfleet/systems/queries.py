"""What a node can be asked, and what it said: over HTTP, over TCP, or through a program on its host.

The text of a question is sent as it is: whoever makes one has quoted the values in it.
"""

from __future__ import annotations

from dataclasses import dataclass
from typing import TypeAlias

__all__ = ["MARK", "HttpQuery", "ProgramQuery", "Query", "Response", "TcpQuery"]

MARK = "@raftfleet-mark@"
"""In `ProgramQuery.mark`: stands for the mark itself, which is another one for each question."""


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
    """A text sent to a port of the node.

    The answer ends where the regular expression ``until`` matches its end, and without one where
    the node closes the connection. ``login`` is sent first on every new connection. With ``hosts`` the
    first of these that can be reached is asked instead of the node. ``greeting`` is the end of what the
    node says by itself before TLS begins, where it does not begin at once.
    """

    port: int
    send: str
    until: str = ""
    login: str = ""
    hosts: tuple[str, ...] = ()
    greeting: str = ""


@dataclass(frozen=True, slots=True)
class ProgramQuery:
    """A text for the standard input of a program on the node's host, which is started once.

    ``mark`` is sent after it and makes the program print the mark (`MARK` in it), in a line of its own:
    the answer is what was printed before, and then what was printed on standard error. ``user`` is the user that runs the program, by default the one we log in as.
    ``login`` is sent first to a program that was just started.
    """

    program: tuple[str, ...]
    send: str
    mark: str
    user: str = ""
    login: str = ""


Query: TypeAlias = HttpQuery | TcpQuery | ProgramQuery


@dataclass(frozen=True, slots=True)
class Response:
    """What a node answered; ``status`` is that of HTTP, 0 for other questions.

    It was asked after ``asked`` and had answered before ``answered``: seconds on our monotonic clock.
    ``error`` says why there is no answer, where that is not raised: see `Access.latest`.
    """

    text: str
    status: int
    asked: float
    answered: float
    error: str = ""
