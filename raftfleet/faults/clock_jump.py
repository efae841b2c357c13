"""The fault of a node whose clock has jumped."""

from __future__ import annotations

import time
from contextlib import suppress
from email.utils import parsedate_to_datetime
from pathlib import Path
from typing import TYPE_CHECKING, ClassVar, Final

from raftfleet.clock import Deadline, SystemClock
from raftfleet.cluster.host_faults import FaultPlan
from raftfleet.systems.protocol import AccessError

from .host_fault import HostFault, functions_of

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from raftfleet.cluster import Control
    from raftfleet.systems.protocol import Access, Answer
    from raftfleet.systems.queries import Query, Response

__all__ = ["ClockJump"]

_PROGRAM: Final = Path(__file__).with_name("shift_clock.py")
_LATE: Final = 2.5
"""Seconds by which the date of an answer may be late: it has no fractions, and may be a second old."""
_WITHIN: Final = 6.0
_AGAIN: Final = 0.2
_TIMEOUT: Final = 2.0


class ClockJump(HostFault):
    """Put the nodes' clocks forward by ``seconds``, or back; the clocks of their hosts stay right.

    Every answer of a node has a date, by which the jump is seen.
    """

    kind: ClassVar[str] = "clock-jump"

    def __init__(self, nodes: Sequence[str], seconds: int = 1) -> None:
        self.targets = tuple(nodes)
        self.seconds = seconds

    def plan(self, control: Control) -> FaultPlan:
        """Return by how much they jump."""
        program = _PROGRAM.read_text(encoding="utf-8")
        variables = {"program": program, "seconds": str(self.seconds)}
        way = "forward" if self.seconds > 0 else "back"
        does = f"put its clock {way} by {abs(self.seconds)} s, not that of its host"
        return FaultPlan(
            self.kind,
            self.kind,
            self.targets,
            functions_of("node_processes", "clock_jump"),
            dict.fromkeys(self.targets, variables),
            in_effect=lambda: all(self._seen(control, node) for node in self.targets),
            does=dict.fromkeys(self.targets, does),
            clock_ahead=self.seconds,
            unseen=lambda: self._undated(control),
        )

    def _undated(self, control: Control) -> str:
        undated = [node for node in self.targets if _ahead(control, node) is None]
        return (
            f"no answer of {', '.join(undated)} has a date, to see its time by" if undated else ""
        )

    def _seen(self, control: Control, node: str) -> bool:
        """Whether a node shows the new time.

        After a jump back some programs repeat the last date until their clock has caught up. Then
        that date gets older than it could be otherwise.
        """
        deadline = Deadline.after(_WITHIN, SystemClock())
        while True:
            ahead = _ahead(control, node)
            if ahead is not None and (
                ahead >= self.seconds - _LATE if self.seconds > 0 else ahead < -_LATE
            ):
                return True
            if deadline.passed:
                return False
            control.waits.let_pass(_AGAIN, f"{node} to show the new time")


def _ahead(control: Control, node: str) -> float | None:
    """Return by how many seconds the time of a node is ahead of its host's; None without a date."""
    cluster = control.cluster
    shell, dated = cluster.process(node).shell, _Dated(cluster.access(node))
    cluster.clocks.fresh(shell)
    asked = time.monotonic()
    with suppress(AccessError):
        control.system.status(dated, timeout=_TIMEOUT)
    with suppress(ValueError):
        shown = cluster.clocks.of_wall(shell.host, parsedate_to_datetime(dated.date).timestamp())
        return shown.middle - asked if shown else None
    return None


class _Dated:
    """Access to a node that keeps the date of its last answer."""

    def __init__(self, access: Access) -> None:
        self._access = access
        self.node, self.over_loopback = access.node, access.over_loopback
        self.date = ""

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
        """Send a request and return the answer."""
        answer = self._access.request(
            port, method, path, timeout=timeout, body=body, headers=headers
        )
        self.date = answer.headers.get("date", self.date)
        return answer

    def ask(self, question: Query, *, timeout: float) -> Response:
        """Ask the node; such answers have no date."""
        return self._access.ask(question, timeout=timeout)

    def latest(self, questions: Sequence[Query], *, timeout: float) -> Sequence[Response]:
        """Return what the node said last."""
        return self._access.latest(questions, timeout=timeout)
