"""Heartbeats from brokers to the metadata store, whose leader unregisters dead brokers.

These heartbeats are separate from Raft's, and unregistering a broker does not change Raft
membership. Every broker sends heartbeats to every node of the metadata store. The leader
unregisters a broker after ``heartbeat_timeout_ms`` without a heartbeat. A new leader considers only
the heartbeats that it received itself.
"""

from __future__ import annotations

import asyncio
import random
import time
from typing import TYPE_CHECKING

from .deadline import DeadlineError, within
from .errors import RefusedError
from .meta_client import GrpcError

if TYPE_CHECKING:
    from collections.abc import Awaitable, Callable

    from .log_file import LogFile
    from .meta_client import MetaClient
    from .presets import Preset
    from .store import Store
    from .values import Json

__all__ = ["HeartbeatTracker", "send_heartbeats"]

TARGET = "broker_core::heartbeat"


class HeartbeatTracker:
    """Tracks the time of each broker's last heartbeat, to detect dead brokers.

    Like the real broker, it uses the wall clock. A jump of the leader's clock in either direction
    can therefore make all brokers time out together.
    """

    def __init__(self, store: Store, timeout: float, period: float, node_log: LogFile) -> None:
        self._store = store
        self._log = node_log
        self._timeout = timeout
        self._period = period
        self._last_heartbeat: dict[int, float] = {}

    def record_heartbeat(self, body: Json) -> None:
        """Record a heartbeat, or raise `RefusedError` if the broker is not registered."""
        node = body["node_id"]
        if node not in self._store.nodes:
            raise RefusedError(f"Node {node} does not exist")
        self.mark_alive(node)

    def mark_alive(self, node: int) -> None:
        """Record that a broker is alive at the current time."""
        self._last_heartbeat[node] = time.time()

    def _log_removal(self, node: int, ip: str | None, now: int, last_seen: int) -> None:
        silence = (now - last_seen) % 2**64  # the broker uses unsigned arithmetic
        self._log.info(
            "meta_service::core::heartbeat",
            "Heartbeat of the Node times out and is deleted from the cluster. "
            f"Node ID: {node}, node IP: {ip},now time:{now},report time:{last_seen}, "
            f"diff:{silence}, time_ms:{int(self._timeout * 1000)}",
        )

    async def expire_brokers(
        self, is_leader: Callable[[], bool], remove: Callable[[Json], Awaitable[None]]
    ) -> None:
        """Periodically unregister brokers whose heartbeats timed out, while this node is leader."""
        while True:
            await asyncio.sleep(self._period)
            if not is_leader():
                continue
            registered = list(self._store.nodes)
            random.shuffle(registered)  # imitates hash map order
            for node in registered:
                now = time.time()
                last_seen = self._last_heartbeat.setdefault(node, now)
                if not 0 <= now - last_seen <= self._timeout:
                    ip = self._store.nodes[node].get("node_ip")
                    if await _removed(remove({"node_id": node})):
                        self._log_removal(node, ip, int(now), int(last_seen))
                    self._last_heartbeat.pop(node, None)


async def _removed(removal: Awaitable[None]) -> bool:
    """Await the Raft write that unregisters a dead broker, and return whether it succeeded.

    The write is refused if this node is no longer the leader.
    """
    try:
        await removal
    except RefusedError:
        return False
    return True


async def send_heartbeats(
    meta_client: MetaClient,
    addresses: list[str],
    node: Json,
    *,
    preset: Preset,
    node_log: LogFile,
    register: Callable[[], Awaitable[None]],
) -> None:
    """Send this broker's heartbeat to each metadata node in turn, at a fixed interval, forever.

    All metadata nodes share one timeout per round. If one node hangs, the later nodes in
    ``addresses`` get no heartbeat and can unregister this broker although it is healthy. The broker
    calls ``register`` if it finds that it has been unregistered.
    """
    clock = asyncio.get_running_loop().time
    await asyncio.sleep(preset.retry_pause)  # lets all metadata nodes apply the registration
    due = clock()
    while True:
        due += preset.broker_heartbeat
        try:
            error = await within(
                preset.broker_heartbeat, _send_round(meta_client, addresses, node["node_id"])
            )
        except DeadlineError:
            detail = f"{node['node_id']} ({node['grpc_addr']}), Meta Service may be unresponsive"
            text = f"Heartbeat timeout ({preset.broker_heartbeat:g}s) for node {detail}"
            node_log.error(TARGET, text)
        else:
            if error:
                await _handle_failure(error, node, node_log, register)
        await asyncio.sleep(max(0.0, due - clock()))
        due = max(due, clock())


async def _send_round(meta_client: MetaClient, addresses: list[str], node: int) -> GrpcError | None:
    """Send a heartbeat to each address. Return the last error if all of them fail, else None."""
    acknowledged, last = False, None
    for address in addresses:
        try:
            await meta_client.call("Heartbeat", {"node_id": node}, only=address)
            acknowledged = True
        except GrpcError as error:
            last = error
    return None if acknowledged else last


async def _handle_failure(
    error: GrpcError, node: Json, node_log: LogFile, register: Callable[[], Awaitable[None]]
) -> None:
    number = node["node_id"]
    if "does not exist" not in str(error):
        node_log.error(TARGET, f"Heartbeat failed for node {number} ({node['grpc_addr']}): {error}")
        return
    try:
        await register()
    except GrpcError as failure:
        text = f"Failed to re-register node {number} after heartbeat failure: {failure}"
        node_log.error(TARGET, text)
    else:
        node_log.info(TARGET, f"Node {number} successfully re-registered")
