"""Computes the fact `replica_data` of each product, and the advice for replicas that differ."""

from __future__ import annotations

import re
from typing import TYPE_CHECKING, Any, Final, TypeAlias

from raftfleet.journal.replicas import Replica
from raftfleet.systems.facts.unknown import UnknownFactError

from .rabbitmq import queue_name

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

__all__ = [
    "can_replace",
    "etcd",
    "in_earlier_audit",
    "nats",
    "precautions",
    "rabbitmq",
    "redis",
    "robustmq",
    "zookeeper",
]

Json: TypeAlias = "Mapping[str, Any]"

_RECENT_CONTACT: Final = 2 * 10**9
"""Two heartbeats of NATS, in nanoseconds. It is less than the time for which a difference has to persist."""


def can_replace(differences: Sequence[Json], keeps_quorum: bool) -> bool:  # noqa: FBT001 - for templates
    """Return whether exactly one node differs, and the other nodes can supply its data."""
    nodes = {node for difference in differences for node in difference["nodes"]}
    return keeps_quorum and len(nodes) == 1 and all(d["replaceable"] for d in differences)


def precautions(differences: Sequence[Json], keeps_quorum: bool) -> str:  # noqa: FBT001 - for templates
    """Return the steps that precede the replacement of a replica, or those that take its place."""
    if not can_replace(differences, keeps_quorum):
        return (
            "stop no node and delete nothing, because any node can have the only copy of some data. Back up the data "
            "directory of every node. Pause the application's writes, export the data of each node separately, and compare "
            "the exports with your last backup. Load the correct data into a new cluster, verify it, and move the clients"
        )
    (node,) = differences[0]["nodes"]
    return (
        f"back up the data directory of every node, and move the clients off {node}. Check with your application that the "
        f"other nodes have the correct data, and do not continue otherwise. Keep them running, and replace only the data of {node}:"
    )


def _entry(scope: str, position: str | None, counts: Mapping[str, int]) -> Json:
    return {"scope": scope, "position": position, "counts": counts}


def etcd(exposition: str) -> list[Json]:
    """Return the keys and the revision at the applied index, from `/metrics`.

    The revision cannot be the position, because a member that skips an entry also skips a revision.
    """

    def gauge(name: str) -> int:
        if sample := re.search(rf"\n{name} (\S+)", exposition):
            return int(float(sample[1]))
        raise UnknownFactError(f"/metrics does not report {name}")

    index = gauge("etcd_server_proposals_applied_total")  # 0 until the first entry after a start
    counts = {
        "keys": gauge("etcd_debugging_mvcc_keys_total"),
        "revisions": gauge("etcd_debugging_mvcc_current_revision"),
    }
    return [_entry("the key space", f"applied index {index}" if index else None, counts)]


def zookeeper(report: Mapping[str, str], epoch: int | None) -> list[Json] | None:
    """Return the znodes at the last zxid, from the fields of `srvr`."""
    if report.get("Mode") == "standalone":  # its zxids are not those of the ensemble
        return None
    if report.get("Mode") not in {"leader", "follower", "observer"}:
        raise UnknownFactError("the server is not part of a quorum")
    # Until the first write of an epoch, only the leader reports a zxid of that epoch.
    position = f"zxid {max(int(report['Zxid'], 16), (epoch or 0) << 32):#x}"
    if report.get("Zookeeper version", "").startswith("3.4."):  # it has no /zookeeper/config
        position += " of ZooKeeper 3.4"
    return [_entry("the data tree", position, {"znodes": int(report["Node count"])})]


def redis(info: Mapping[str, str]) -> list[Json]:
    """Return the keys without a TTL at the replication offset, from `INFO`.

    Whether a server loads or keeps an expired key depends on its role and its version.
    """
    counts = {"keys without a TTL (db0)": 0}
    for name, value in info.items():
        if re.fullmatch(r"db\d+", name) and (keys := re.match(r"keys=(\d+),expires=(\d+)", value)):
            counts[f"keys without a TTL ({name})"] = int(keys[1]) - int(keys[2])
    # A replica keeps its old offset while a full synchronization replaces its data.
    is_current = info.get("loading") != "1" and info.get("master_link_status", "up") == "up"
    position = f"offset {info['master_repl_offset']} of replication ID {info['master_replid'][:8]}"
    return [_entry("the data set", position if is_current else None, counts)]


def nats(stream_details: Sequence[Json], server_name: str) -> list[Json]:
    """Return the messages of each replicated stream at its last sequence.

    Streams are left out if acknowledgements or the TTLs of single messages delete from them,
    because each server does that at its own pace.
    """
    entries = []
    for stream in stream_details:
        config, state, group = stream.get("config"), stream["state"], stream.get("cluster") or {}
        if not config or config["num_replicas"] < 2:
            continue
        if config["retention"] != "limits" or config.get("allow_msg_ttl"):
            continue
        # Each server expires messages by its own clock.
        first = f"range {state['first_seq']}-" if config.get("max_age") else ""
        position = f"sequence {first}{state['last_seq']} of Raft group {group.get('raft_group')}"
        # A deletion does not advance the sequence, so a partitioned server can have missed one.
        is_current = _has_contact(group, server_name, config["num_replicas"])
        scope, counts = f"the stream {stream['name']}", {"messages": state["messages"]}
        entries.append(_entry(scope, position if is_current else None, counts))
    return entries


def _has_contact(group: Json, server_name: str, size: int) -> bool:
    """Return whether a follower is in contact with its leader, or a leader with its quorum."""
    peers = group.get("replicas") or ()
    recent = [peer["name"] for peer in peers if 0 < peer["active"] < _RECENT_CONTACT]
    leader = group.get("leader")
    return len(recent) >= size // 2 if leader == server_name else leader in recent


def rabbitmq(queues: Sequence[Json]) -> list[Json]:
    """Return the messages of each quorum queue at its applied index, from `replica_data.erl`."""
    return [
        _entry(
            f"the quorum queue {queue_name(queue)}",
            f"index {queue['index']} of term {queue['term']}" if "index" in queue else None,
            {"messages": queue.get("messages", 0)},
        )
        for queue in queues
        if not queue["name"].startswith("raftfleet")
    ]


def robustmq(tenant_count: int, state: Json) -> list[Json]:
    """Return the tenants at the applied index. Nodes with other voters form another cluster."""
    voters = ", ".join(sorted({voter for voters in state["voters"] or () for voter in voters}))
    index = state["last_applied"]
    position = None if index is None else f"applied index {index} of the voters {voters}"
    return [_entry("the metadata", position, {"tenants": tenant_count})]


def in_earlier_audit(nodes: Mapping[str, Json]) -> dict[str, Replica]:
    """Return the replicas in the facts that releases up to 1.2 stored, which are those of RobustMQ."""
    return {
        name: Replica(
            f"applied index {index} of the voters {', '.join(voters)}", {"tenants": count}
        )
        for name, facts in nodes.items()
        if (count := facts.get("tenant_count")) is not None
        and (index := facts.get("applied_index"))
        and (voters := facts.get("membership"))
    }
