"""Validates the settings that must be unique, or identical, across a RobustMQ cluster.

Nodes on one machine must not share ports or directories. The broker detects a port conflict only
seconds after it has reported that it is ready, and then exits with status 1.
"""

from __future__ import annotations

from itertools import combinations
from typing import TYPE_CHECKING

from raftfleet.systems.neighbours import Neighbour, check_addresses, check_machines
from raftfleet.systems.setting_errors import mark_at, setting_error

from .server_keys import server_keys
from .settings import endpoint, settings_of

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence
    from pathlib import PurePosixPath

    from raftfleet.systems.protocol import Node

    from .settings import Settings

__all__ = ["check_cluster"]

_HOME = "robustmq_home"


def check_cluster(nodes: Sequence[Node]) -> None:
    """Raise `UsageError` for the first setting that prevents these nodes from forming a cluster."""
    every = [settings_of(node, nodes) for node in nodes]
    check_addresses(nodes)
    _check_agreement(every)
    for one in every:
        _check_own_ports(one)
        _check_own_paths(one)
    for one, other in combinations(every, 2):
        _check_identity(one.node, other.node)
    check_machines([_neighbour(one) for one in every])


def _neighbour(one: Settings) -> Neighbour:
    ports = [(key.name, port) for key, port in one.ports()]
    return Neighbour(one.node, ports, [(_HOME, one.node.home), *_paths(one)], _HOME)


def _check_identity(one: Node, other: Node) -> None:
    if one.identity.id == other.identity.id:
        raise setting_error(
            f"{one.name} and {other.name} both have raft_node_id {one.identity.id}",
            mark_at(other.variables, "raft_node_id", of_value=True),
            "give each node a different id, and never reuse one",
        )
    apart = one.identity.machine != other.identity.machine
    if apart and endpoint(one) == endpoint(other):
        raise setting_error(
            f"{one.name} and {other.name} are different machines, but both have the address "
            f"{endpoint(one)}",
            mark_at(other.variables, "ansible_host", of_value=True),
            "set ansible_host, or raft_address, to each machine's own address",
        )


def _check_agreement(every: Sequence[Settings]) -> None:
    names = ["cluster_name", *(key.name for key in server_keys().values() if key.agree)]
    for name in names:
        default = server_keys()[name].default
        values = {one.node.name: one.values.get(name, default) for one in every}
        first = next(iter(values), "")
        for node, value in values.items():
            if value != values[first]:
                raise setting_error(
                    f"the nodes of one cluster must agree on {name}: "
                    f"{first} has {values[first]!r}, {node} has {value!r}",
                    None,
                    "set it once, for the whole group",
                )


def _check_own_ports(one: Settings) -> None:
    seen: dict[tuple[str, int], str] = {}
    for key, port in one.ports():
        use = (port.protocol, port.number)
        if use in seen:
            raise setting_error(
                f"{one.node.name} uses {port.protocol} port {port.number} twice: "
                f"{seen[use]} and {key.name}",
                mark_at(one.node.variables, "robustmq_config"),
                "change one of them in robustmq_config",
            )
        seen[use] = key.name


def _paths(one: Settings) -> Iterator[tuple[str, PurePosixPath]]:
    yield "data_path", one.data_paths[0]
    for path in one.data_paths[1:]:
        yield "storage_runtime.data_path", path
    yield "log.log_path", one.log_path


def _check_own_paths(one: Settings) -> None:
    node, home = one.node.name, one.node.home
    paths = list(_paths(one))
    for name, path in paths[:-1]:
        if home.is_relative_to(path):
            raise setting_error(
                f"{node}: wiping {name} ({path}) would remove the whole install root {home}",
                mark_at(one.node.variables, "robustmq_config"),
                "choose a directory below it, for example ./data/meta",
            )
    for (name, path), (other, inner) in combinations(paths, 2):
        if path.is_relative_to(inner) or inner.is_relative_to(path):
            raise setting_error(
                f"{node}: {name} ({path}) and {other} ({inner}) overlap, "
                "so wiping one would remove the other",
                mark_at(one.node.variables, "robustmq_config"),
                "use separate directories",
            )
