"""A broker's in-memory cache of tenants, nodes and topics, and the RPCs that update it.

Each broker loads its cache at startup. Afterwards, the leader that commits a change pushes the
change to every registered broker. The leader gives up after nine attempts, so an unreachable broker
misses the change. The leader pushes nothing if the client abandoned the write before it was
committed.

Normally a broker also copies tenant and node changes from its own Raft state machine into its
cache, which repairs a missed push. The simulated bug ``cache-gap`` disables this repair, so the
cache stays outdated until the broker restarts.
"""

from __future__ import annotations

import asyncio
from typing import TYPE_CHECKING

from .errors import RefusedError
from .meta_client import GrpcError

if TYPE_CHECKING:
    from .log_file import LogFile
    from .meta_client import MetaClient
    from .values import Json

__all__ = ["Cache", "Pusher"]

WORKERS = 10
BATCH = 100
ROUNDS = 3
PAUSE = 0.05
SETTINGS = 4
"""The number of cluster-wide settings that the broker loads at startup, with one call each."""
NOT_STARTED = "NodeCallManager global sender is not initialized; call start() before send()"


class Cache:
    """One broker's in-memory copy of the cluster's tenants, nodes and topics."""

    def __init__(self) -> None:
        self.tenants: dict[str, Json] = {}
        self.nodes: dict[int, Json] = {}
        self.topics: set[str] = set()
        self._pushed = asyncio.Event()

    async def load(self, meta_client: MetaClient) -> Json:
        """Fill the cache with the cluster's nodes, tenants and topics, or raise `GrpcError`.

        Returns a dict that lists the names of the existing ``topics`` and ``users``.
        """
        nodes = await meta_client.call("NodeList")
        for _ in range(SETTINGS):
            await meta_client.call("GetResourceConfig")
        tenants = await meta_client.call("ListTenant")
        known = await meta_client.call("Summary")
        self.nodes.update({node["node_id"]: node for node in nodes})
        self.tenants.update({tenant["tenant_name"]: tenant for tenant in tenants})
        self.topics.update(known["topics"])
        return known

    async def learn(self, topic: str) -> None:
        """Wait until a topic is in the cache."""
        while topic not in self.topics:
            self._pushed.clear()
            await self._pushed.wait()

    def follow(self, what: str, key: str | int, value: Json) -> None:
        """Copy a change from this node's Raft state machine into the cache.

        ``what`` says whether ``key`` identifies a tenant or a node. A ``value`` of None deletes it.
        """
        self.update([[what, key, value]])

    def update(self, changes: list[Json]) -> None:
        """Apply a list of ``[kind, key, value]`` changes. A value of None deletes the key."""
        for what, key, value in changes:
            if what == "topic":
                self.topics.add(key)
                self._pushed.set()
                continue
            table: dict[Json, Json] = self.tenants if what == "tenant" else self.nodes
            if value is None:
                table.pop(key, None)
            else:
                table[key] = value


class Pusher:
    """Sends tenant, node and topic changes from the leader to every broker's cache, in order.

    Changes that are committed during startup are queued until `start` is called. If ``refuses`` is
    true, the simulator imitates a bug of the real broker: the client of a write during startup
    receives an error, although the write is committed.
    """

    def __init__(
        self, cache: Cache, meta_client: MetaClient, node_log: LogFile, *, refuses: bool = False
    ) -> None:
        self.cache = cache
        self._meta_client = meta_client
        self._log = node_log
        self._refuses = refuses
        self._started = False
        self._early: list[Json] = []
        self._queues: dict[int, asyncio.Queue[Json]] = {}
        self._tasks: list[asyncio.Task[None]] = []

    def start(self) -> None:
        """Start sending cache updates to the brokers, beginning with any queued updates."""
        self._started = True
        for change in self._early:
            self._dispatch(change)
        self._early.clear()

    def stop(self) -> None:
        """Stop the background tasks that send cache updates to the brokers."""
        for task in self._tasks:
            task.cancel()

    def push(self, what: str, key: str | int, value: Json) -> None:
        """Queue a cache update for every registered broker, including this broker.

        ``what`` is the kind of the changed item, such as a tenant. If the simulated bug
        ``cache-gap`` is enabled and the node is still starting up, this raises `RefusedError`
        instead.
        """
        change = [what, key, value]
        if self._started:
            self._dispatch(change)
        elif self._refuses:
            raise RefusedError(NOT_STARTED)
        else:
            self._early.append(change)

    def _dispatch(self, change: Json) -> None:
        for node, record in list(self.cache.nodes.items()):
            if node not in self._queues:
                self._open(node, record["grpc_addr"])
            self._queues[node].put_nowait(change)

    def _open(self, node: int, address: str) -> None:
        self._log.info("node_call::dispatcher", f"Auto-created channel for node {node}")
        queue = self._queues[node] = asyncio.Queue()
        self._tasks.append(asyncio.ensure_future(self._work(address, queue)))
        for number in range(WORKERS):
            text = f"Node consumer worker {number} started for node {node}"
            self._log.info("node_call::consumer", text)
        text = f"Node consumer router started for node {node}, workers={WORKERS}"
        self._log.info("node_call::consumer", text)

    async def _work(self, address: str, queue: asyncio.Queue[Json]) -> None:
        while True:
            batch = [await queue.get()]
            while len(batch) < BATCH and not queue.empty():
                batch.append(queue.get_nowait())
            error = await self._deliver(address, batch)
            if error:
                self._log.error(
                    "node_call::handler",
                    f"Failed to update cache on broker {address} after {ROUNDS} attempts: {error}",
                )

    async def _deliver(self, address: str, batch: list[Json]) -> GrpcError | None:
        error = None
        for number in range(ROUNDS):
            await asyncio.sleep(number * PAUSE)
            try:
                await self._meta_client.call(
                    "UpdateCache", batch, service="BrokerService", only=address
                )
            except GrpcError as failure:
                error = failure
            else:
                return None
        return error
