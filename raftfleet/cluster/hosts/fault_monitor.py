"""Detects that something other than raftfleet has ended a fault, such as a firewall reload."""

from collections.abc import Callable
from contextlib import suppress
from typing import Final

from raftfleet.domain.values import Interval
from raftfleet.errors import RaftfleetError
from raftfleet.journal import Recorder
from raftfleet.journal import events as ev
from raftfleet.util.background import Background
lazy from raftfleet.util.clock import Clock

from .host_shell import Reply, plain
from .pace import back_off

__all__ = ["FaultMonitor"]

_SHORTEST_PERIOD: Final = 1.0
_LONGEST_PERIOD: Final = 5.0
_PRECISION: Final = 0.1
"""Between those limits, the period of the checks is this fraction of the fault's age."""


class FaultMonitor:
    """Checks periodically that a fault, which was in force at ``since``, still is on every host.

    Attributes:
        interfered: Whether a `FaultInterfered` event was recorded for the fault.
    """

    def __init__(
        self, recorder: Recorder, clock: Clock, intent: ev.FaultIntent, since: float
    ) -> None:
        self._recorder = recorder
        self._clock = clock
        self._intent = intent
        self._since = since
        self._in_force_at = dict.fromkeys((*intent.targets, *intent.also_on), since)
        self._checks = Background("fault monitor", clock)
        self.interfered = False

    def start(self, verify: Callable[[str], Reply], undo: Callable[[], None]) -> None:
        """Call ``verify`` for each target in the background, and ``undo`` after an interference."""
        for node in (*self._in_force_at,):
            self._checks.start(self._poll, node, verify, undo)

    def stop(self) -> None:
        """End the checks. The result of a check in flight is discarded."""
        self._checks.cancel()

    def _poll(self, node: str, verify: Callable[[str], Reply], undo: Callable[[], None]) -> None:
        took = 0.0
        while self._await_next_check(node, took):
            with suppress(RaftfleetError):  # the drill repeats an undo that failed
                reply = verify(node)
                took = reply.received - reply.sent
                with self._checks.changed:  # `stop` waits for it
                    if self._checks.stopping:
                        return
                    self.evaluate(node, reply)
                if self.interfered:
                    undo()

    def _await_next_check(self, node: str, took: float) -> bool:
        age = self._clock.monotonic() - self._since
        period = min(max(_SHORTEST_PERIOD, _PRECISION * age), _LONGEST_PERIOD)
        return self._checks.sleep(back_off(period, took)) and node in self._in_force_at

    def evaluate(self, node: str, reply: Reply) -> None:
        """Record the interference that the output of `fault.sh` on a node's host reports, if any."""
        if node not in self._in_force_at or "unverified" in reply:
            return
        if "in_force" in reply:
            self._in_force_at[node] = reply.sent
            return
        at = Interval(self._in_force_at.pop(node), reply.received)
        if (reason := plain(reply.last("interference"))) and not self._is_expected(node, at.hi):
            self.interfered = True
            self._recorder.record(
                ev.FaultInterfered(node=node, fault=self._intent.fault, at=at, reason=reason)
            )

    def _is_expected(self, node: str, t: float) -> bool:
        """Return whether another action of this run, or a watchdog, can have ended the fault."""
        intent, journal = self._intent, self._recorder.journal()
        if intent.peers:  # firewall rules do not depend on the node's process
            return False
        undone = {event.fault for event in journal.of(ev.FaultUndone) if event.t < intent.t}
        overlaps = any(
            node in other.targets and not other.peers and other.fault not in {intent.fault, *undone}
            for other in journal.of(ev.FaultIntent)
        )
        stopped = any(e.node == node and e.t >= intent.t for e in journal.of(ev.NodeStopIntent))
        timeouts = [e.kills_after for e in journal.of(ev.NodeSupervised) if e.node == node]
        timed_out = any(t - intent.t >= timeout for timeout in timeouts)
        return overlaps or (intent.kind == "pause" and (stopped or timed_out))
