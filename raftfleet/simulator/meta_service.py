"""One node's meta service: the Raft-backed metadata store that is served on the gRPC port.

Only the leader of a Raft group accepts writes. Other nodes reject them and name the leader. Reads
are served from the local state machine and can be stale.
"""

from __future__ import annotations

import asyncio
import time
from functools import partial
from typing import TYPE_CHECKING

from .deadline import DeadlineError, within
from .defects import RECENT, STALE
from .errors import RefusedError
from .store import TENANT_LIMITS

if TYPE_CHECKING:
    from collections.abc import Callable

    from .broker_cache import Pusher
    from .group import Group
    from .liveness import HeartbeatTracker
    from .log_file import LogFile
    from .store import Store
    from .values import Json

__all__ = ["DATA", "METADATA", "MetaService"]

METADATA, DATA = "metadata_0", "data_0"
SERVICES = "meta_service::raft::services"
MIN_VOTERS = 2
"""A voter cannot be removed from a Raft group that has this many voters or fewer."""


class MetaService:
    """The RPC handlers of the meta service, which is the broker's Raft-backed metadata store."""

    def __init__(
        self,
        groups: dict[str, Group],
        store: Store,
        *,
        node_log: LogFile,
        pusher: Pusher,
        presence: HeartbeatTracker,
        write_timeout: float,
    ) -> None:
        self.groups = groups
        self.store = store
        self._log = node_log
        self._pusher = pusher
        self._presence = presence
        self._write_timeout = write_timeout
        self._joining = asyncio.Lock()
        self._stale_data: dict[str, str] | None = None
        self._saved_data: tuple[float, dict[str, str]] = (float("-inf"), {})
        self._methods: dict[str, Callable[[Json], Json]] = {
            **{method: partial(self._raft, method) for method in ("vote", "append", "snapshot")},
            "ClusterStatus": lambda _: self.status(),
            "ListTenant": lambda _: list(self.store.tenants.values()),
            "NodeList": lambda _: list(self.store.nodes.values()),
            "GetResourceConfig": lambda _: None,
            "Summary": lambda _: self._summary(),
            "Heartbeat": presence.record_heartbeat,
            "UpdateCache": pusher.cache.update,
            "Set": self.set,
            "Delete": self.delete,
            "CreateTenant": self._create_tenant,
            "UpdateTenant": self._update_tenant,
            "DeleteTenant": self._delete_tenant,
            "CreateTopic": self._create_topic,
            "CreateShard": self._create_shard,
            "CreateUser": self._create_user,
            "RegisterNode": self._register_node,
            "RemoveNode": self.remove_node,
            "JoinCluster": self._join,
            "LeaveCluster": self._leave,
        }

    def dispatch(self, method: str, body: Json) -> Json:
        """Run the handler of an RPC method, and return its result or an awaitable result.

        Raises `RefusedError` if the method is unknown or the handler rejects the request.
        """
        handler = self._methods.get(method)
        if handler is None:
            raise RefusedError(f"unknown method {method}")
        return handler(body)

    # -- reads -----------------------------------------------------------------------------

    def value(self, key: str) -> str:
        """Return the value of a key, or "" if it does not exist."""
        return (self.store.keys if self._stale_data is None else self._stale_data).get(key, "")

    def serve_stale(self) -> None:
        """Simulate the bug ``stale-reads``: briefly serve reads from a frozen copy of the data."""
        if self._stale_data is None:
            self._stale_data = dict(self.store.keys)
            asyncio.get_running_loop().call_later(STALE, self._stop_serving_stale)

    def save_for_stale_reads(self) -> None:
        """Save a copy of the key-value data when this node loses leadership.

        The simulated bug ``old-answers`` serves reads from this copy if the node is re-elected
        soon.
        """
        self._saved_data = asyncio.get_running_loop().time(), dict(self.store.keys)

    def serve_saved(self) -> None:
        """Simulate the bug ``old-answers``: a re-elected leader briefly serves outdated reads.

        The reads return the data from the moment at which the node last lost leadership. The bug
        only occurs if that was less than 8 seconds ago.
        """
        loop, (when, values) = asyncio.get_running_loop(), self._saved_data
        if self._stale_data is None and loop.time() - when < RECENT:
            self._stale_data = values
            loop.call_later(STALE, self._stop_serving_stale)

    def _stop_serving_stale(self) -> None:
        self._stale_data = None

    def status(self) -> Json:
        """Return this node's status (term, leader, log indexes) in each Raft group, by name."""
        return {name: group.status() for name, group in self.groups.items()}

    def _summary(self) -> Json:
        return {"topics": sorted(self.store.topics), "users": sorted(self.store.users)}

    def _raft(self, method: str, body: list[Json]) -> Json:
        return self._group(body[0]).answer(method, body[1:])

    def _group(self, name: str) -> Group:
        if name not in self.groups:
            raise RefusedError(f"raft group {name} does not exist")
        return self.groups[name]

    # -- writes ----------------------------------------------------------------------------

    async def set(self, body: Json) -> None:
        """Set a key by committing the write in the Raft group that stores metadata."""
        await self._write({"do": "set", **body})

    async def delete(self, body: Json) -> None:
        """Delete a key by committing the deletion in the Raft group that stores metadata."""
        await self._write({"do": "delete", **body})

    async def _create_tenant(self, body: Json) -> None:
        name = body["tenant_name"]
        tenant = {
            "tenant_name": name,
            "desc": body.get("desc") or "",
            "config": {**TENANT_LIMITS, **(body.get("config") or {})},
            "create_time": int(time.time()),
        }
        # As in the broker, even a follower checks its local data first.
        if name in self.store.tenants:
            raise RefusedError(f"Tenant {name} already exists")
        await self._write({"do": "create_tenant", "tenant": tenant})
        self._pusher.push("tenant", name, tenant)

    async def _update_tenant(self, body: Json) -> None:
        self._require_leader()
        name = body["tenant_name"]
        old = self.store.tenants.get(name)
        if old is None:
            raise RefusedError(f"Tenant {name} not found")
        tenant = {**old, "desc": body.get("desc") or old["desc"]}
        tenant["config"] = {**old["config"], **(body.get("config") or {})}
        await self._write({"do": "update_tenant", "tenant": tenant})
        self._pusher.push("tenant", name, tenant)

    async def _delete_tenant(self, body: Json) -> None:
        self._require_leader()
        name = body["tenant_name"]
        if name in self.store.tenants:
            await self._write({"do": "delete_tenant", "tenant_name": name})
            self._pusher.push("tenant", name, None)

    async def _create_topic(self, body: Json) -> None:
        self._require_leader()
        if body["topic"] not in self.store.topics:
            await self._write({"do": "create_topic", **body})
            await self._write({"do": "create_segment", **body})
            self._pusher.push("topic", body["topic"], body)

    async def _create_shard(self, body: Json) -> None:
        self.groups[DATA].require_leader()
        if body["topic"] not in self.store.shards:
            await self._write({"do": "create_shard", **body}, DATA)

    async def _create_user(self, body: Json) -> None:
        self._require_leader()
        if body["user"] not in self.store.users:
            await self._write({"do": "create_user", **body})

    async def _register_node(self, body: Json) -> None:
        node = {**body, "register_time": int(time.time())}
        await self._write({"do": "register_node", "node": node})
        self._presence.mark_alive(node["node_id"])
        self._pusher.push("node", node["node_id"], node)

    async def remove_node(self, body: Json) -> None:
        """Remove a broker from the list of registered brokers, and from every broker's cache."""
        await self._write({"do": "remove_node", **body})
        self._pusher.push("node", body["node_id"], None)

    async def _write(self, command: Json, group: str = METADATA) -> Json:
        writing = self.groups[group].write(command)
        try:
            return await within(self._write_timeout, writing)
        except DeadlineError:
            raise RefusedError(f"raft write timed out after {self._write_timeout:g}s") from None

    def _require_leader(self) -> None:
        self.groups[METADATA].require_leader()

    # -- membership ------------------------------------------------------------------------

    async def _join(self, body: Json) -> None:
        """Add a node as a voter to every Raft group. This node must be the leader of them all."""
        node, address = body["node_id"], body["rpc_addr"]
        async with self._joining:
            for name, group in self.groups.items():
                step = "add_learner"
                try:
                    await group.add_learner(node, address)
                    step = "change_membership"
                    voters = group.core.membership.voters | {node}
                    await group.change_voters(tuple(voters), retain=True)
                except RefusedError as error:
                    text = f"[{name}] {step} failed for node {node}: {error.message}"
                    raise RefusedError(text) from error
        self._log.info(SERVICES, f"Node {node} ({address}) successfully joined the cluster")

    async def _leave(self, body: Json) -> None:
        """Remove a node from every Raft group.

        Raises `RefusedError` if any Raft group would be left with fewer than two voters. If the
        leader removes itself, it steps down and the remaining voters hold an election.
        """
        node = body["node_id"]
        members = [g for g in self.groups.values() if node in g.core.membership.voters]
        for group in members:
            number = len(group.core.membership.voters)
            if number <= MIN_VOTERS:
                raise RefusedError(
                    f"[{group.name}] refuse to remove node {node}: only {number} voters, removing "
                    "one would break quorum (need >= 3 voters to safely remove one)"
                )
        if not members:
            text = f"Node {node} is not a member of any shard, nothing to remove"
            self._log.info(SERVICES, text)
            return
        async with self._joining:
            for name, group in self.groups.items():
                try:
                    left = group.core.membership.voters - {node}
                    await group.change_voters(tuple(left), retain=False)
                except RefusedError as error:
                    step = f"change_membership failed while removing node {node}"
                    raise RefusedError(f"[{name}] {step}: {error.message}") from error
                self._log.info(SERVICES, f"[{name}] Node {node} removed from membership")
        self._log.info(SERVICES, f"Node {node} successfully left the cluster")
