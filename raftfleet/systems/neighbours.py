"""Validates a cluster's nodes against each other.

Each node must advertise an address that its peers can reach. Nodes on the same machine must not use
the same ports or directories.
"""

from __future__ import annotations

import ipaddress
from dataclasses import dataclass
from itertools import combinations, product
from typing import TYPE_CHECKING

from .setting_errors import mark_at, setting_error

if TYPE_CHECKING:
    from collections.abc import Sequence
    from pathlib import PurePosixPath

    from raftfleet.journal.values import Port

    from .protocol import Node

__all__ = ["Neighbour", "check_addresses", "check_machines"]

_STEP = 1000
_HIGHEST = 0xFFFF


@dataclass(frozen=True, slots=True)
class Neighbour:
    """The ports and directories that a node uses, each paired with the setting that configures it.

    ``home_setting`` is the setting for the node's home directory. Unlike its other directories, the
    home is allowed to contain the homes of other nodes.
    """

    node: Node
    ports: Sequence[tuple[str, Port]]
    directories: Sequence[tuple[str, PurePosixPath]]
    home_setting: str

    @property
    def uses(self) -> dict[tuple[str, int], str]:
        """A map from (protocol, port number) to the setting that configures the port."""
        return {(port.protocol, port.number): setting for setting, port in self.ports}


def check_addresses(nodes: Sequence[Node]) -> None:
    """Raise `UsageError` if a node advertises an address that other machines cannot reach."""
    machines = {node.identity.machine for node in nodes}
    for node in nodes:
        address = node.identity.address
        if _is(address, "is_unspecified") or not address:
            raise setting_error(
                f"{node.name}: the other nodes cannot reach a node at {address or 'no address'!r}",
                mark_at(node.variables, "ansible_host", of_value=True),
                "set ansible_host, or raft_address, to the machine's own address",
            )
        if len(machines) > 1 and (_is(address, "is_loopback") or address == "localhost"):
            raise setting_error(
                f"{node.name} advertises {address}, which on every machine means that machine "
                f"itself, but the nodes are on {len(machines)} machines",
                mark_at(node.variables, "ansible_host", of_value=True),
                "set raft_address to an address the other machines can reach",
            )


def _is(address: str, what: str) -> bool:
    try:
        return bool(getattr(ipaddress.ip_address(address), what))
    except ValueError:
        return False


def check_machines(every: Sequence[Neighbour]) -> None:
    """Raise `UsageError` if two nodes on one machine use the same port or directory."""
    for one, other in combinations(every, 2):
        if one.node.identity.machine == other.node.identity.machine:
            _check_ports(one, other, every)
            _check_directories(one, other)


def _check_ports(one: Neighbour, other: Neighbour, every: Sequence[Neighbour]) -> None:
    mine, theirs = one.uses, other.uses
    both = [use for use in mine if use in theirs]
    if not both:
        return
    protocol, number = both[0]
    more = f" (and {len(both) - 1} more ports)" if len(both) > 1 else ""
    raise setting_error(
        f"{one.node.name} and {other.node.name} are on one machine "
        f"({one.node.identity.machine}) and both use {protocol} port {number}{more}: "
        f"{mine[both[0]]} of {one.node.name}, {theirs[both[0]]} of {other.node.name}",
        mark_at(other.node.variables, "raft_port_offset"),
        _offset_hint(other, every),
    )


def _offset_hint(other: Neighbour, every: Sequence[Neighbour]) -> str:
    """Suggest the smallest round offset that avoids all ports of the machine's other nodes."""
    machine = other.node.identity.machine
    taken = {
        use
        for one in every
        if one is not other and one.node.identity.machine == machine
        for use in one.uses
    }
    shift = int(str(other.node.variables.get("raft_port_offset") or 0))
    bases = [(protocol, number - shift) for protocol, number in other.uses]
    for offset in range(_STEP, _HIGHEST, _STEP):
        moved = {(protocol, number + offset) for protocol, number in bases}
        if not moved & taken and max(number for _, number in moved) <= _HIGHEST:
            return f"set raft_port_offset: {offset} for {other.node.name}"
    return "give each node a different raft_port_offset"


def _check_directories(one: Neighbour, other: Neighbour) -> None:
    home = one.home_setting
    for (name, path), (name_there, there) in product(one.directories, other.directories):
        if (path == there or (name != home and there.is_relative_to(path))) or (
            name_there != home and path.is_relative_to(there)
        ):
            raise setting_error(
                f"{one.node.name} and {other.node.name} are on one machine "
                f"({one.node.identity.machine}) and share a directory: "
                f"{name} of {one.node.name} is {path}, {name_there} of {other.node.name} is {there}",
                mark_at(other.node.variables, name_there),
                f'{home}: "{other.node.home}/{{{{ inventory_hostname }}}}" keeps them apart',
            )
