"""Access to a node that is not there: it answers what was recorded, or what a test says."""

from __future__ import annotations

from typing import TYPE_CHECKING

from raftfleet.systems.protocol import AccessError, Answer, UnsentError

if TYPE_CHECKING:
    from collections.abc import Callable, Mapping, Sequence

    from raftfleet.systems.protocol import Node
    from raftfleet.systems.queries import Query, Response

__all__ = ["RecordedAccess"]


class RecordedAccess:
    """Answers by (port, path); without an answer the connection is refused.

    An answer may be an error to raise, or a list with one answer for each request. What was asked
    is kept in ``requests``, ``headers`` and ``timeouts``. ``said`` answers the questions of `ask`
    and `latest`, which are kept in ``questions``; it may raise an error.
    """

    def __init__(
        self,
        node: Node,
        answers: Mapping[tuple[str, str], Answer | Exception | list[Answer]],
        *,
        over_loopback: bool = True,
        said: Callable[[Query], Response] | None = None,
    ) -> None:
        self.node = node
        self.answers = answers
        self.requests: list[tuple[str, str, str, bytes]] = []
        self.timeouts: list[float] = []
        self.headers: list[Mapping[str, str]] = []
        self.over_loopback = over_loopback
        self.said = said
        self.questions: list[Query] = []

    def request(
        self,
        port: str,
        method: str,
        path: str,
        *,
        timeout: float,
        body: bytes = b"",
        headers: Mapping[str, str] | None = None,
    ) -> Answer:
        """Return the answer for this port and path."""
        self.headers.append(headers or {})
        self.requests.append((port, method, path, body))
        self.timeouts.append(timeout)
        answer = self.answers.get((port, path), AccessError(f"connection to {port} refused"))
        if isinstance(answer, list):
            answer = answer.pop(0)
        if isinstance(answer, Exception):
            raise answer
        return answer

    def ask(self, question: Query, *, timeout: float) -> Response:
        """Return what ``said`` does."""
        self.questions.append(question)
        self.timeouts.append(timeout)
        if self.said is None:
            raise UnsentError("connection refused")
        return self.said(question)

    def latest(self, questions: Sequence[Query], *, timeout: float) -> Sequence[Response]:
        """Ask each question."""
        return [self.ask(one, timeout=timeout) for one in questions]
