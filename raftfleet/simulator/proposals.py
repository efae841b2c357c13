"""Track the log entries that a leader has proposed, so that clients get the results of writes."""

from __future__ import annotations

import asyncio
from typing import TYPE_CHECKING

from .errors import NotLeaderError, RefusedError

if TYPE_CHECKING:
    from .raft_core import Core
    from .raft_lines import RaftLogger
    from .values import Json, LogId

__all__ = ["Proposals"]


class Proposals:
    """The pending proposals of one Raft group, each with a future for its result."""

    def __init__(self, raft_lines: RaftLogger) -> None:
        self._raft_lines = raft_lines
        self._waiting: dict[int, tuple[LogId, asyncio.Future[Json]]] = {}

    def add(self, position: LogId) -> asyncio.Future[Json]:
        """Register a proposed entry and return the future for its result."""
        future: asyncio.Future[Json] = asyncio.get_running_loop().create_future()
        self._waiting[position.index] = (position, future)
        return future

    def applied(self, position: LogId, result: Json) -> None:
        """Deliver an applied entry's result to its waiting client, if this node proposed it."""
        known = self._waiting.get(position.index)
        if known is None or known[0] != position:
            return
        del self._waiting[position.index]
        if known[1].done():
            self._raft_lines.result_unclaimed()
        else:
            known[1].set_result(result)

    def refuse_replaced(self, core: Core, applied: int) -> None:
        """Fail the pending writes whose log entries a new leader has overwritten.

        Each waiting client gets an error that names the new leader.
        """
        replaced = [
            index
            for index, (position, _) in self._waiting.items()
            if index <= applied or not core.log.holds(position)
        ]
        for index in replaced:
            future = self._waiting.pop(index)[1]
            if future.done():
                self._raft_lines.result_unclaimed()
            else:
                address = core.membership.addresses.get(core.leader or 0)
                error = NotLeaderError(core.leader, address)
                future.set_exception(RefusedError(str(error)))
