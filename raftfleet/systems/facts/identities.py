"""Lists each product's `identities`, and finds those that several nodes or hosts share."""

from __future__ import annotations

import re
from typing import TYPE_CHECKING, Any, TypeAlias

if TYPE_CHECKING:
    from collections.abc import Iterable, Mapping

__all__ = [
    "galera",
    "literal",
    "rabbitmq",
    "redis",
    "sentinel",
    "shared_by_hosts",
    "shared_by_nodes",
]

Json: TypeAlias = "Mapping[str, Any]"


def literal(settings: Json, *names: str) -> dict[str, str]:
    """Return those of the settings whose values mean the same on every host, unlike `$HOST` or `default`."""
    values = {name: str(settings[name]) for name in names if settings.get(name) is not None}
    return {
        name: value
        for name, value in values.items()
        if re.fullmatch(r"(?!default$|-1$|localhost|0[.]0[.]0[.]0)[\w.:@/\[\]-]+", value)
    }


def galera(planned: Json, planned_provider: Json) -> dict[str, str]:
    """Return the address at which the node receives state transfers. Nodes on one host differ in their ports."""
    address = planned.get("wsrep_node_address", "")
    if {"base_port", "gmcast.listen_addr", "ist.recv_addr"} & planned_provider.keys():
        address = ""
    return literal({"wsrep_node_address": address}, "wsrep_node_address")


def rabbitmq(next_identity: Json | None) -> dict[str, str]:
    """Return the node's name if it includes a host."""
    name = (next_identity or {}).get("name", "")
    return {"NODENAME": name} if "@" in name else {}


def redis(named_files: Json) -> dict[str, str]:
    """Return the address that a server announces as a replica."""
    ports = map(named_files.get, ("replica-announce-port", "tls-port", "port"))
    port = next((port for port in ports if port and port != "0"), 6379)
    hosts = literal(named_files, "replica-announce-ip")
    return {name: f"{host}:{port}" for name, host in hosts.items()}


def sentinel(text: str) -> dict[str, str]:
    """Return the ID that a Sentinel has stored."""
    stored = re.findall(r'(?im)^\s*sentinel\s+myid\s+"?(\w+)', text)
    return {"sentinel myid": stored[-1]} if stored else {}


def shared_by_nodes(nodes: Iterable[Json], fact: str) -> list[Json]:
    """Return the `name`, the `value` and the `nodes` of each entry of a fact that several nodes have."""
    owners: dict[tuple[str, str], list[str]] = {}
    for node in nodes:
        for name, value in (node[fact] or {}).items():
            owners.setdefault((name, str(value)), []).append(node["node"])
    return [
        {"name": name, "value": value, "nodes": names}
        for (name, value), names in owners.items()
        if len(names) > 1
    ]


def shared_by_hosts(nodes: Iterable[Json], fact: str, host: str) -> list[list[str]]:
    """Return each list of nodes that have the same value of a fact, although their fact ``host`` differs."""
    owners: dict[str, list[Json]] = {}
    for node in nodes:
        owners.setdefault(node[fact], []).append(node)
    return [
        [node["node"] for node in sharing]
        for value, sharing in owners.items()
        if value and len({node[host] for node in sharing}) > 1
    ]
