"""Reads the configuration of one running node from its host and from its API."""

from __future__ import annotations

import dataclasses
from contextlib import suppress
from typing import TYPE_CHECKING, Any, Final

from msgspec.structs import replace

from raftfleet.cluster import (
    FOREIGN,
    ExternalCommands,
    access_to,
    find_setup,
    is_externally_managed,
    make_nodes,
    supervisor_of,
)
from raftfleet.cluster.host_shell import HostShell
from raftfleet.cluster.node_network import read_network
from raftfleet.errors import RaftfleetError, TaskError
from raftfleet.record import Record
from raftfleet.systems.protocol import AccessError

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping

    from raftfleet.cluster import RunningNode
    from raftfleet.inventory import Host
    from raftfleet.systems import Node, System
    from raftfleet.transport import Transport

__all__ = ["FoundNode", "found_node", "query_node"]

_STATUS_TIMEOUT: Final = 5.0


class FoundNode(Record, frozen=True):
    """A cluster node that `raftfleet init` discovered on ``host``.

    Attributes:
        added: The variables to write to the new inventory.
        setup: The node's settings as read from the host. The inventory does not need to set them.
        runs: A description of how the node is started, such as the name of its systemd unit.
        voters: The ids of the voters that the node reports. Empty if it did not respond.
        version: The product version, or empty if the node does not report it.
        silence: The error message if the node did not respond.
        unsure: Whether default settings are assumed because the node could not be queried.
    """

    name: str
    host: Host
    added: Mapping[str, Any]
    setup: Mapping[str, Any]
    node: Node
    transport: Transport
    runs: str
    voters: frozenset[str] = frozenset()
    version: str = ""
    silence: str = ""
    unsure: bool = False


def found_node(
    system: System, group: str, host: Host, name: str, running: RunningNode, transport: Transport
) -> FoundNode:
    """Read a node's configuration from its host, and query the node for the cluster's membership."""
    configured = is_externally_managed(host.variables)
    if not (configured or running.variables):
        raise TaskError(
            f"{name}: {running.program} runs {running.place}, so raftfleet does not know how to stop "
            "and start it",
            hint=f"specify the commands and try again: -e '{{{ExternalCommands.variable}: {{start: COMMAND, "
            "stop: COMMAND, pid: COMMAND}}'",
        )
    discovered = {
        key: value
        for key, value in running.variables.items()
        if not (configured and key in FOREIGN)
    }
    added: dict[str, Any] = {"raft_system": system.name, **discovered}
    variables = {**added, **host.variables}
    setup = find_setup(system, group, name, variables, transport)
    (node,) = make_nodes(system, {name: setup})
    member = FoundNode(
        name,
        host,
        {key: value for key, value in added.items() if key not in host.variables},
        {key: value for key, value in setup.items() if key not in variables},
        node,
        transport,
        str(supervisor_of(system, node, group)),
    )
    try:
        return query_node(system, member)
    except (AccessError, RaftfleetError) as error:
        silent = replace(_with_settings(system, member), silence=str(error))
    for route in _other_routes(system, group, member):
        with suppress(AccessError, RaftfleetError):
            routed = dataclasses.replace(node, variables={**node.variables, **route})
            return query_node(system, replace(member, added={**member.added, **route}, node=routed))
    return silent


def _other_routes(system: System, group: str, member: FoundNode) -> Iterator[dict[str, str]]:
    """Yield the `api_*` variables of other ways to reach a node that does not respond directly.

    The node's name may resolve only in ssh_config, a firewall may block its port, or it may listen
    only on another address than its SSH address.
    """
    node = member.node
    through = {} if "api_via" in node.variables else {"api_via": "ssh"}
    if through:
        yield through
    if "api_address" in node.variables:
        return
    supervisor, port = supervisor_of(system, node, group), system.ports(node)[0].number
    try:
        network = read_network(
            HostShell(node, group, member.transport, supervisor=supervisor), [port]
        )
    except RaftfleetError:
        return
    yield from (
        {**through, "api_address": address} for address in network.bound_to(port) if address
    )


def query_node(system: System, member: FoundNode) -> FoundNode:
    """Query a node for its voters, version and settings, and return ``member`` with them added."""
    access = access_to(member.node, system.ports(member.node), member.transport)
    try:
        views = system.status(access, timeout=_STATUS_TIMEOUT).values()
        version = system.version(access, timeout=_STATUS_TIMEOUT)
    finally:
        access.close()
    voters = frozenset(voter for view in views for part in view.voters or () for voter in part)
    return replace(_with_settings(system, member), voters=voters, version=version)


def _with_settings(system: System, member: FoundNode) -> FoundNode:
    """Query a running node for its settings, and return a copy of ``member`` that includes them.

    Variables that the node already has are not overwritten. If the query fails, the copy has
    ``unsure`` set. Settings have their own query, which can succeed even if the node refuses status
    requests.
    """
    node = member.node
    access = access_to(node, system.ports(node), member.transport)
    try:
        reported = system.own_settings(access, timeout=_STATUS_TIMEOUT)
    except (AccessError, RaftfleetError):
        return replace(member, unsure=True)
    finally:
        access.close()
    missing = {name: value for name, value in reported.items() if name not in node.variables}
    node = dataclasses.replace(node, variables={**node.variables, **missing})
    return replace(member, node=node, setup={**member.setup, **missing})
