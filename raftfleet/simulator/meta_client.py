"""The broker's client for the meta service (its Raft-backed metadata store), with retries.

The client makes at least three attempts to reach a node, and follows at most one redirect to the
leader per attempt. After a redirect, it sends later writes of the same RPC method straight to that
leader, until the leader becomes unreachable. Otherwise it tries the addresses in the ``meta_addrs``
setting in turn.

An attempt times out after 5 s, but this timeout does not cover the redirected request. A request
that is redirected to an unresponsive leader can therefore hang for up to 60 s.
"""

from __future__ import annotations

import asyncio
import re
from typing import TYPE_CHECKING

from .deadline import DeadlineError, within
from .errors import BrokenError, CallError, CallTimeoutError, RefusedError
from .peer_calls import PeerConnections

if TYPE_CHECKING:
    from collections.abc import Sequence

    from .log_file import LogFile
    from .peer_frames import Handler
    from .presets import Preset
    from .values import Json

__all__ = ["GrpcError", "MetaClient"]

UTILS = "grpc_clients::utils"
POOL = "grpc_clients::pool"
TRIES = 3
READS = (
    "ClusterStatus", "GetResourceConfig", "ListTenant", "NodeList", "Summary", "Heartbeat",
    "UpdateCache",
)  # fmt: skip
"""The methods for which the leader's address is not cached."""
GRPC_FAILED = "Grpc call of the node failed,Grpc status was"
EXPIRED = "code: 'The operation was cancelled', message: \"Timeout expired\""
FORWARD = "has to forward request to"
LEADER = re.compile(r'rpc_addr: \\"([^"\\]+)')


class GrpcError(Exception):
    """A call to the broker's metadata store was rejected, or failed on every attempt.

    The admin API returns the error message to its client.
    """


class MetaClient:
    """A client for the broker's metadata store, with retries and redirects to the leader."""

    def __init__(
        self,
        own_address: str,
        addresses: Sequence[str],
        preset: Preset,
        node_log: LogFile,
        *,
        channels: int = 4,
    ) -> None:
        self._own_address = own_address
        self._addresses = list(addresses)
        self._preset = preset
        self._log = node_log
        self._channels = channels
        self._links: dict[tuple[str, str], PeerConnections] = {}
        self._leaders: dict[str, str] = {}
        self.handler: Handler | None = None

    def connections_to(self, address: str, pool: str = "broker") -> PeerConnections:
        """Return the connection pool for a peer address, creating it on first use.

        ``pool`` is ``"raft"`` for Raft RPCs and ``"broker"`` for all other RPCs. Because the pools
        are separate, a node opens no Raft connection until it becomes a candidate or leader.
        """
        key = (address, pool)
        if key not in self._links:
            self._links[key] = PeerConnections(address, self._preset, self._channels)
            text = f"Channel pool created for {address} with {self._channels} channels"
            self._log.info(POOL, f"{text} (lazy connect)")
        return self._links[key]

    async def call(
        self,
        method: str,
        body: Json = None,
        *,
        service: str = "PlacementService",
        only: str | None = None,
    ) -> Json:
        """Call a metadata store RPC with retries. Return its result or raise `GrpcError`.

        The attempts go to the address ``only`` if it is set, and otherwise to each node in turn.
        """
        name = f"{service}/{method}"
        error = GrpcError("no meta service address")
        tries = max(TRIES, 1 if only else len(self._addresses))
        for number in range(tries):
            if number:
                await asyncio.sleep(self._preset.retry_pause)
            address = only or self._address(name, number)
            prefix = f"retry_call {name} attempt {number + 1}"
            try:
                return await self._once(address, method, body, self._preset.call_timeout)
            except (RefusedError, BrokenError) as refusal:
                error = _grpc_error(refusal)
                if not _forwards(refusal):
                    self._rejected(f"{prefix}: {address}", error)
                    raise error from refusal
                result = await self._redirected(prefix, name, address, body, error)
                if result is not None:
                    return result[0]
            except CallError as failure:
                error = self._unreachable(prefix, tries, address, failure)
                self._leaders.pop(name, None)
        raise error

    def _address(self, name: str, number: int) -> str:
        return self._leaders.get(name) or self._addresses[number % len(self._addresses)]

    async def _redirected(
        self,
        prefix: str,
        name: str,
        address: str,
        body: Json,
        refusal: GrpcError,
    ) -> tuple[Json] | None:
        """Follow a redirect to the leader. Return None if the leader is unknown or unreachable."""
        named = LEADER.search(str(refusal))
        if not named:
            text = f"{prefix}: {address} returned a forward error but no leader addr parsed"
            self._log.warn(UTILS, f"{text}: {refusal}")
            return None
        leader = named[1]
        self._log.info(UTILS, f"{prefix}: {address} redirected to leader {leader}")
        self._log.info(POOL, f"Update Leader cache for method={name}, leader={leader}")
        method = name.partition("/")[2]
        if method not in READS:
            self._leaders[name] = leader
        prefix = f"{prefix}: redirected leader {leader}"
        try:
            return (await self._once(leader, method, body, self._preset.channel_timeout),)
        except (RefusedError, BrokenError) as second:
            final = _grpc_error(second)
            self._rejected(prefix, final)
            raise final from second
        except CallTimeoutError as late:
            final = GrpcError(f"{GRPC_FAILED} {EXPIRED}")
            self._rejected(prefix, final)
            raise final from late
        except CallError as failure:
            self._log.warn(UTILS, f"{prefix} unreachable: {self._failure(leader, failure)}")
            self._leaders.pop(name, None)
            return None

    async def _once(self, address: str, method: str, body: Json, timeout: float) -> Json:  # noqa: ASYNC109
        if address != self._own_address or self.handler is None:
            return await self.connections_to(address).call(method, body, timeout)
        try:
            result = self.handler(method, body)
            if asyncio.iscoroutine(result):
                result = await within(timeout, result)
        except DeadlineError:
            raise CallTimeoutError(address) from None
        return result

    def _rejected(self, prefix: str, error: GrpcError) -> None:
        self._log.warn(UTILS, f"{prefix} rejected the request (not retried): {error}")

    def _unreachable(self, prefix: str, tries: int, address: str, failure: CallError) -> GrpcError:
        if isinstance(failure, CallTimeoutError):
            seconds = f"{self._preset.call_timeout:g}s"
            late = f"{prefix}/{tries}: {address} did not respond within {seconds}"
            self._log.warn(UTILS, late)
        error = self._failure(address, failure)
        self._log.warn(UTILS, f"{prefix}: {address} unreachable: {error}")
        return error

    def _failure(self, address: str, failure: CallError) -> GrpcError:
        if isinstance(failure, CallTimeoutError):
            seconds = f"{self._preset.call_timeout:g}s"
            return GrpcError(f"tcp connect error: {address} timed out after {seconds}")
        return _grpc_error(failure)


def _forwards(error: CallError) -> bool:
    return isinstance(error, RefusedError) and FORWARD in error.message


def _grpc_error(error: CallError) -> GrpcError:
    return GrpcError(f"{GRPC_FAILED} {error}")
