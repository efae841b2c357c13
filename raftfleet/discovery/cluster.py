"""Discovers a running cluster: its nodes, their configuration and how they are started."""

from __future__ import annotations

import dataclasses
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from typing import TYPE_CHECKING, Any, Final, TypeVar

from msgspec.structs import replace

from raftfleet.cluster import (
    FOREIGN,
    ExternalCommands,
    access_to,
    find_setup,
    is_externally_managed,
    make_nodes,
    running_nodes,
    supervisor_of,
)
from raftfleet.errors import RaftfleetError, TaskError, UnreachableError, UsageError
from raftfleet.record import Record
from raftfleet.systems import system_names
from raftfleet.systems.protocol import AccessError

if TYPE_CHECKING:
    from collections.abc import Callable, Collection, Mapping, Sequence

    from raftfleet.cluster import RunningNode
    from raftfleet.inventory import Host
    from raftfleet.session.fleet import Fleet
    from raftfleet.session.session import Session
    from raftfleet.systems import Node, System
    from raftfleet.systems.protocol import Access
    from raftfleet.transport import Transport

__all__ = ["FoundCluster", "FoundNode", "check_one_cluster", "find_cluster", "query_node"]

_STATUS_TIMEOUT: Final = 5.0
Item = TypeVar("Item")
Found = TypeVar("Found")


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


class FoundCluster(Record, frozen=True):
    """The result of searching a set of hosts for a running cluster.

    ``without`` names the hosts on which no node runs. ``silent`` holds the connection error of each
    unreachable host.
    """

    system: System
    nodes: tuple[FoundNode, ...]
    without: tuple[str, ...]
    silent: tuple[UnreachableError, ...] = ()

    def accesses(self) -> dict[str, tuple[Access, Transport]]:
        """Return a mapping from node name to the objects that reach the node's API and its host."""
        return {
            member.name: (
                access_to(member.node, self.system.ports(member.node), member.transport),
                member.transport,
            )
            for member in self.nodes
        }


def find_cluster(
    session: Session, hosts: Sequence[Host], group: str, *, named: str = ""
) -> FoundCluster:
    """Discover the cluster that runs on ``hosts``, without changing anything.

    ``group`` is the inventory group name to use for the cluster. ``named`` is a suffix for the node
    names, which keeps them unique if two clusters share a host. Templates in the hosts' variables
    must already be evaluated.

    Raises `TaskError` unless the hosts run exactly one cluster. Raises `UnreachableError` if a host
    is unreachable and the other hosts do not run all members of the cluster.
    """
    configured = filter(None, (host.variables.get("raft_system") for host in hosts))
    programs = _programs(session.fleet, next(configured, None))
    transports = session.connections.connect_all(hosts, session.silent_host_timeout(hosts))
    answers = _in_parallel(hosts, lambda host: running_nodes(transports[host.name], programs))
    silent = [result for result in answers if isinstance(result, UnreachableError)]
    running = {
        host: result
        for host, result in zip(hosts, answers, strict=True)
        if not isinstance(result, UnreachableError)
    }
    if not any(running.values()):
        if silent:
            raise _unreachable(silent)
        raise TaskError(
            f"no node runs on {', '.join(host.name for host in hosts)}: there is no process called "
            f"{' or '.join(programs)}",
            hint="start the cluster first. If /proc is mounted with hidepid, log in as root",
        )
    system = _only_system(
        [programs[process.program] for processes in running.values() for process in processes]
    )
    selected = [
        (host, f"{name}{named}", process)
        for host, processes in running.items()
        for name, process in _named(
            host, [p for p in processes if p.program in _programs_of(system)]
        )
    ]
    results = _in_parallel(
        selected, lambda item: found_node(system, group, *item, transports[item[0].name])
    )
    nodes = tuple(map(_raise_if_unreachable, results))
    without = tuple(host.name for host, nodes_there in running.items() if not nodes_there)
    cluster = FoundCluster(system, nodes, without, tuple(silent))
    check_one_cluster(cluster)
    return cluster


def _named(host: Host, processes: Sequence[RunningNode]) -> list[tuple[str, RunningNode]]:
    """Choose an inventory name for each node process on a host.

    If the host runs one node, the node gets the host's name. If it runs several, each is named
    HOST-NODE. If the inventory already specifies how to start a node on this host, the host is
    assumed to run only one.
    """
    if len(processes) == 1 or (processes and is_externally_managed(host.variables)):
        return [(host.name, processes[0])]
    return [(f"{host.name}-{process.name}", process) for process in processes]


def _programs(fleet: Fleet, wanted: object) -> dict[str, System]:
    """Return the process names to search for on the hosts, each mapped to its product's adapter.

    If ``wanted`` (the value of `raft_system`) is set, only that product is included.
    """
    if not wanted:
        systems: dict[str, System] = {}
        for name in system_names(fleet.system_folders):
            with suppress(UsageError):  # a broken adapter must not prevent discovery of the others
                systems |= _programs_of(fleet.find_system(name))
        return systems
    system = fleet.find_system(wanted)
    if programs := _programs_of(system):
        return programs
    raise UsageError(
        f"the adapter of {system.name} does not support discovery",
        hint=f"write the inventory by hand, with raft_system: {system.name}, {' or '.join(FOREIGN)}, "
        "and the variables of the adapter",
    )


def _programs_of(system: System) -> dict[str, System]:
    return dict.fromkeys(system.discovery.programs, system) if system.discovery else {}


def _in_parallel(
    items: Sequence[Item], act: Callable[[Item], Found]
) -> list[Found | UnreachableError]:
    """Call ``act`` on all items in parallel, and return each result or `UnreachableError`."""

    def tried(item: Item) -> Found | UnreachableError:
        try:
            return act(item)
        except UnreachableError as error:
            return error

    with ThreadPoolExecutor(len(items), "init") as pool:
        return list(pool.map(tried, items))


def _raise_if_unreachable(result: Found | UnreachableError) -> Found:
    if isinstance(result, UnreachableError):
        raise result
    return result


def _only_system(running: Collection[System]) -> System:
    """Return the adapter of the one product to test, given all products found on the hosts.

    A product that only elects another product's leader, such as Redis Sentinel, is ignored. Raises
    `TaskError` if more than one product is left to choose from.
    """
    systems = {system.name: system for system in running}
    beside = {name for system in systems.values() for name in system.choosers}
    systems = {name: system for name, system in systems.items() if name not in beside} or systems
    if len(systems) > 1:
        first, *_ = names = sorted(systems)
        raise TaskError(
            f"several systems run on these hosts: {' and '.join(names)}",
            hint=f"choose one, for example with -e raft_system={first}",
        )
    return next(iter(systems.values()))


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
    if "api_via" in setup:
        return silent
    # Retry through SSH: the name may resolve only in ssh_config, or a firewall may block the port.
    through = {"api_via": "ssh"}
    with suppress(AccessError, RaftfleetError):
        node = dataclasses.replace(node, variables={**node.variables, **through})
        return query_node(system, replace(member, added={**member.added, **through}, node=node))
    return silent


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


def _unreachable(silent: Sequence[UnreachableError]) -> UnreachableError:
    hint = next((error.hint for error in silent if error.hint), None)
    return UnreachableError("\n".join(error.message for error in silent), hint=hint)


def check_one_cluster(cluster: FoundCluster) -> None:
    """Raise an error unless all nodes report the same voters and every voter was discovered."""
    nodes, silent = cluster.nodes, cluster.silent
    clusters: dict[frozenset[str], list[str]] = {}
    for member in nodes:
        if member.voters:
            clusters.setdefault(member.voters, []).append(member.name)
    if len(clusters) > 1 or len({member.node.identity.id for member in nodes}) < len(nodes):
        views = "; ".join(
            f"{', '.join(names)} report the voters {', '.join(sorted(voters))}"
            for voters, names in clusters.items()
        )
        raise TaskError(
            f"these nodes are not one cluster: {views}",
            hint="pass only the hosts of one cluster, or select its systemd unit with -e raft_service=NAME",
        )
    known = {member.node.identity.id for member in nodes}
    voters = frozenset().union(*clusters)
    missing = sorted(voters - known)
    if silent and (missing or not clusters):
        raise _unreachable(silent)
    if missing:
        hint = "pass their hosts too, because a drill needs access to every member"
        if not voters & known:
            hint = f"raft_node_id in the inventory ({', '.join(sorted(known))}) must match the member names"
        elif cluster.without:
            hint = f"no node runs on {', '.join(cluster.without)}: start it"
        raise TaskError(
            f"the cluster has members that run on none of these hosts: {', '.join(missing)}",
            hint=hint,
        )
