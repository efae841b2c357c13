"""Make a starting node resume its saved cluster, join a running cluster or create a new cluster."""

from __future__ import annotations

import asyncio
from typing import TYPE_CHECKING

from .deadline import DeadlineError, within
from .meta_client import GrpcError

if TYPE_CHECKING:
    from .group import Group
    from .log_file import LogFile
    from .meta_client import MetaClient
    from .settings import Settings

__all__ = ["enter_cluster"]

MANAGER = "meta_service::raft::manager"
GROUP = "meta_service::raft::group"
PROBE = 0.5


async def enter_cluster(
    settings: Settings, groups: dict[str, Group], meta_client: MetaClient, node_log: LogFile
) -> None:
    """Make a starting node a member of a Raft cluster. Raise `GrpcError` if joining fails.

    A node with Raft state on disk resumes from that state. A new node joins through the first peer
    in the ``meta_addrs`` setting that accepts a TCP connection. If no peer does, the node
    bootstraps a single-node cluster.
    """
    node = settings.node
    node_log.info(MANAGER, "Starting Multi-Raft")
    for name, group in groups.items():
        if group.fresh:
            node_log.info(GROUP, f"[{name}] Not yet initialized, waiting for bootstrap or join")
        else:
            node_log.info(GROUP, f"[{name}] Already initialized, rejoining cluster")
    if not all(group.fresh for group in groups.values()):
        node_log.info(MANAGER, f"Node {node} has persisted state, recovering existing cluster")
    else:
        peer = await _reachable_peer(settings, node_log)
        if peer:
            await _join(settings, peer, meta_client, node_log)
        else:
            text = f"No reachable peers, bootstrapping single-node cluster (node {node})"
            node_log.info(MANAGER, text)
            for name, group in groups.items():
                group.initialize(settings.meta_addrs[str(node)])
                node_log.info(GROUP, f"[{name}] Single-node cluster bootstrapped")
    node_log.info(MANAGER, "Multi-Raft started")


async def _reachable_peer(settings: Settings, node_log: LogFile) -> str | None:
    for peer, address in settings.meta_addrs.items():
        if peer == str(settings.node):
            continue
        problem = await _probe(address)
        if problem is None:
            node_log.info(MANAGER, f"Joining cluster via peer {peer} at {address}")
            return address
        text = "connection timed out" if problem == "timeout" else f"not reachable: {problem}"
        node_log.warn(MANAGER, f"Peer {peer} at {address} {text}")
    return None


async def _probe(address: str) -> str | None:
    """Try to connect to an address. Return None on success, otherwise the error text."""
    host, _, port = address.rpartition(":")
    opening = asyncio.get_running_loop().create_connection(asyncio.Protocol, host, int(port))
    try:
        transport, _ = await within(PROBE, opening)
    except DeadlineError:
        return "timeout"
    except ConnectionRefusedError as error:
        return f"Connection refused (os error {error.errno})"
    except OSError as error:
        return f"{error.strerror or error} (os error {error.errno})"
    transport.close()
    return None


async def _join(settings: Settings, peer: str, meta_client: MetaClient, node_log: LogFile) -> None:
    body = {"node_id": settings.node, "rpc_addr": settings.meta_addrs[str(settings.node)]}
    try:
        await meta_client.call("JoinCluster", body, only=peer)
    except GrpcError as error:
        raise GrpcError(f"Failed to join cluster via peer {peer}: {error}") from error
    node_log.info(MANAGER, f"Successfully joined cluster via peer {peer}")
