"""Send a Raft group's RPCs: vote requests to all voters, and log entries to each follower.

The leader has at most one request in flight per follower. After a connection failure, it backs off
until the follower responds again. While backing off, it retries unsent entries every half second,
or sends only heartbeats if there are no such entries. A timeout does not cause a backoff.
"""

from __future__ import annotations

import asyncio
import base64
from typing import TYPE_CHECKING

from .errors import CallError, CallTimeoutError, UnreachableError
from .messages import AppendReply, AppendRequest, SnapshotRequest, VoteReply

if TYPE_CHECKING:
    from collections.abc import Callable

    from .messages import VoteRequest
    from .peer_calls import PeerConnections
    from .prometheus_metrics import GroupMeters
    from .raft_core import Core
    from .raft_lines import RaftLogger
    from .values import Json, Snapshot

__all__ = ["Replication"]


class Replication:
    """Sends one Raft group's vote requests, log entries and snapshots to its peers.

    ``after_step`` is a callback that runs after each reply, so that the node can flush its log and
    apply newly committed entries.
    """

    def __init__(
        self,
        core: Core,
        name: str,
        raft_lines: RaftLogger,
        meters: GroupMeters,
        *,
        connections_to: Callable[[str, str], PeerConnections],
        after_step: Callable[[], None],
        contents: Callable[[Snapshot], bytes],
    ) -> None:
        self._core = core
        self._name = name
        self._raft_lines = raft_lines
        self._meters = meters
        self._connections_to = connections_to
        self._after_step = after_step
        self._contents = contents
        self._loop = asyncio.get_running_loop()
        self._followers: dict[int, tuple[asyncio.Event, asyncio.Task[None]]] = {}
        self._votes: set[asyncio.Task[None]] = set()
        self._backing_off: set[int] = set()
        self._stopped = False

    def send(self) -> None:
        """Send the pending vote requests, and wake each follower's replication task."""
        for peer, request in self._core.vote_requests:
            self._votes.add(task := self._loop.create_task(self._request_vote(peer, request)))
            task.add_done_callback(self._votes.discard)
        self._core.vote_requests.clear()
        leadership = self._core.leadership
        for peer in leadership.followers if leadership else ():
            if peer not in self._followers:
                wake = asyncio.Event()
                self._followers[peer] = (wake, self._loop.create_task(self._replicate(peer, wake)))
            self._followers[peer][0].set()

    def stop(self) -> None:
        """Cancel all vote requests and replication tasks."""
        self._stopped = True
        for task in [*self._votes, *(task for _, task in self._followers.values())]:
            task.cancel()

    async def _request_vote(self, peer: int, request: VoteRequest) -> None:
        timeout = self._core.preset.election[0]
        began = self._loop.time()
        address = self._core.membership.addresses.get(peer, "")
        try:
            with self._meters.rpc["vote"].timed():
                response = await self._call(peer, "vote", [request.encode()], timeout)
        except CallError as error:
            limit = timeout if isinstance(error, CallTimeoutError) else None
            self._raft_lines.vote_duration(self._name, address, self._loop.time() - began, limit)
            self._raft_lines.vote_unanswered(peer, address, error, timeout)
            return
        self._raft_lines.vote_duration(self._name, address, self._loop.time() - began, None)
        reply = VoteReply.decode(response)
        self._core.vote_answered(peer, request.vote, reply, self._loop.time())
        self._after_step()

    async def _replicate(self, peer: int, wake: asyncio.Event) -> None:
        number = 0
        # A cancelled task runs until its next await, and could send entries that were never
        # flushed.
        while not self._stopped:
            leadership = self._core.leadership
            request = leadership.request_for(peer) if leadership else None
            if request is None:
                wake.clear()
                await wake.wait()
                continue
            heartbeat = isinstance(request, AppendRequest) and not request.entries
            number += not heartbeat
            try:
                await self._append(peer, request, number)
            except CallError as error:
                if not isinstance(error, CallTimeoutError):
                    self._backing_off.add(peer)
                self._log_failure(peer, error, 0 if heartbeat else number)
                if peer in self._backing_off:
                    await self._back_off(peer, wake)
            else:
                self._backing_off.discard(peer)

    async def _append(
        self, peer: int, request: AppendRequest | SnapshotRequest, number: int
    ) -> None:
        sent = self._loop.time()
        if isinstance(request, SnapshotRequest):
            response = await self._stream(peer, request, number)
        else:
            timeout = self._core.preset.append_timeout
            with self._meters.rpc["append_entries"].timed():
                response = await self._call(peer, "append", [request.encode()], timeout)
        reply = AppendReply.decode(response)
        if reply.higher:
            self._raft_lines.higher_vote(peer, reply.higher, request.vote)
        now = self._loop.time()
        self._core.append_answered(peer, request, reply, sent=sent, now=now)
        self._after_step()

    async def _stream(self, peer: int, request: SnapshotRequest, number: int) -> Json:
        self._raft_lines.snapshots.streaming(request.snapshot, number)
        try:
            contents = base64.b64encode(self._contents(request.snapshot)).decode("ascii")
        except OSError as error:
            raise UnreachableError(f"the snapshot cannot be read: {error}") from error
        timeout = self._core.preset.call_timeout
        with self._meters.rpc["install_snapshot"].timed():
            return await self._call(peer, "snapshot", [request.encode(), contents], timeout)

    def _log_failure(self, peer: int, error: CallError, number: int) -> None:
        milliseconds = int(self._core.preset.append_timeout * 1000)
        self._raft_lines.append_failed(
            peer, error, number, milliseconds, pause=peer in self._backing_off
        )
        self._after_step()

    async def _back_off(self, peer: int, wake: asyncio.Event) -> None:
        leadership = self._core.leadership
        if leadership and leadership.has_unsent(peer):
            await asyncio.sleep(self._core.preset.append_timeout)
        else:
            wake.clear()
            await wake.wait()

    async def _call(self, peer: int, method: str, body: list[Json], timeout: float) -> Json:  # noqa: ASYNC109
        address = self._core.membership.addresses.get(peer, "")
        return await self._connections_to(address, "raft").call(
            method, [self._name, *body], timeout
        )
