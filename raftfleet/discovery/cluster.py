"""Find the cluster that runs on hosts already: its nodes, what runs them, and how they are set up."""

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
    is_foreign,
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

__all__ = ["FoundCluster", "FoundNode", "asked", "check_one_cluster", "find_cluster"]

_STATUS_TIMEOUT: Final = 5.0
Item = TypeVar("Item")
Found = TypeVar("Found")


class FoundNode(Record, frozen=True):
    """A node that runs on ``host``.

    ``added`` are the variables that an inventory needs for it and does not have, ``setup`` those
    that raftfleet finds out each time. ``runs`` names what runs it. ``voters`` are the ids of all
    voters that it sees, empty when it did not answer; then ``silence`` says why. ``version`` is that of
    its program, empty when it does not say it. ``unsure``: it was asked for its settings in vain, so those
    that no inventory has are only defaults.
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
    """The nodes of one cluster, the hosts without any, and the errors of those that did not answer."""

    system: System
    nodes: tuple[FoundNode, ...]
    without: tuple[str, ...]
    silent: tuple[UnreachableError, ...] = ()

    def accesses(self) -> dict[str, tuple[Access, Transport]]:
        """Return the way to each node's API, and to its host."""
        return {
            one.name: (
                access_to(one.node, self.system.ports(one.node), one.transport),
                one.transport,
            )
            for one in self.nodes
        }


def find_cluster(
    session: Session, hosts: Sequence[Host], group: str, *, named: str = ""
) -> FoundCluster:
    """Find the cluster on these hosts, whose variables are templated; nothing is changed there.

    ``group`` is what the cluster will be called, and ``named`` ends the names of its nodes, where others
    already have those of the hosts. Raises `UnreachableError` for hosts that do not
    answer, unless the cluster is complete without them, and `TaskError` when there is no cluster,
    or not only one.
    """
    said = filter(None, (host.variables.get("raft_system") for host in hosts))
    programs = _programs(session.fleet, next(said, None))
    transports = session.connections.connect_all(hosts, session.silent_host_timeout(hosts))
    answers = _each(hosts, lambda host: running_nodes(transports[host.name], programs))
    silent = [one for one in answers if isinstance(one, UnreachableError)]
    running = {
        host: found
        for host, found in zip(hosts, answers, strict=True)
        if not isinstance(found, UnreachableError)
    }
    if not any(running.values()):
        if silent:
            raise _unreachable(silent)
        raise TaskError(
            f"no node runs on {', '.join(host.name for host in hosts)}: there is no process called "
            f"{' or '.join(programs)}",
            hint="start the cluster first; where /proc is mounted with hidepid, log in as root",
        )
    system = _only_system([programs[one.program] for found in running.values() for one in found])
    own = {
        host: [one for one in found if one.program in _programs_of(system)]
        for host, found in running.items()
    }
    nodes = _each(
        [(host, f"{name}{named}", one) for host in own for name, one in _named(host, own[host])],
        lambda one: found_node(system, group, *one, transports[one[0].name]),
    )
    found = [_raised(one) for one in nodes]
    without = tuple(host.name for host, nodes_there in running.items() if not nodes_there)
    cluster = FoundCluster(system, tuple(found), without, tuple(silent))
    check_one_cluster(cluster)
    return cluster


def _named(host: Host, found: Sequence[RunningNode]) -> list[tuple[str, RunningNode]]:
    """Return the nodes of a host with their names: only one where somebody says what runs it."""
    if len(found) == 1 or (found and is_foreign(host.variables)):
        return [(host.name, found[0])]
    return [(f"{host.name}-{one.name}", one) for one in found]


def _programs(fleet: Fleet, wanted: object) -> dict[str, System]:
    """Return the names of the programs that are nodes, each with its system: the wanted one, or any."""
    if not wanted:
        found: dict[str, System] = {}
        for name in system_names(fleet.system_folders):
            with suppress(UsageError):  # a broken package is in nobody else's way
                found |= _programs_of(fleet.find_system(name))
        return found
    system = fleet.find_system(wanted)
    if programs := _programs_of(system):
        return programs
    raise UsageError(
        f"the adapter of {system.name} has no part discovery, so its nodes cannot be found",
        hint=f"write the inventory yourself: raft_system: {system.name}, {' or '.join(FOREIGN)}, "
        "and the variables of the adapter",
    )


def _programs_of(system: System) -> dict[str, System]:
    return dict.fromkeys(system.discovery.programs, system) if system.discovery else {}


def _each(items: Sequence[Item], act: Callable[[Item], Found]) -> list[Found | UnreachableError]:
    """Act on all at once; return what came of each."""

    def tried(item: Item) -> Found | UnreachableError:
        try:
            return act(item)
        except UnreachableError as error:
            return error

    with ThreadPoolExecutor(len(items), "init") as pool:
        return list(pool.map(tried, items))


def _raised(found: Found | UnreachableError) -> Found:
    if isinstance(found, UnreachableError):
        raise found
    return found


def _only_system(running: Collection[System]) -> System:
    """Return the system of all that runs there, beside the stores that choose its leader."""
    systems = {one.name: one for one in running}
    beside = {name for one in systems.values() for name in one.choosers}
    systems = {name: one for name, one in systems.items() if name not in beside} or systems
    if len(systems) > 1:
        first, *_ = names = sorted(systems)
        raise TaskError(f"{' and '.join(names)} run there", hint=f"choose: -e raft_system={first}")
    return next(iter(systems.values()))


def found_node(
    system: System, group: str, host: Host, name: str, running: RunningNode, transport: Transport
) -> FoundNode:
    """Read the setup of a node, and ask it for its view of the cluster."""
    said = is_foreign(host.variables)
    if not (said or running.variables):
        raise TaskError(
            f"{name}: {running.program} runs {running.place}, so raftfleet does not know how to stop "
            "and start it",
            hint=f"say how, and try again: -e '{{{ExternalCommands.variable}: {{start: COMMAND, "
            "stop: COMMAND, pid: COMMAND}}'",
        )
    own = {key: value for key, value in running.variables.items() if not (said and key in FOREIGN)}
    added: dict[str, Any] = {"raft_system": system.name, **own}
    variables = {**added, **host.variables}
    setup = find_setup(system, group, name, variables, transport)
    (node,) = make_nodes(system, {name: setup})
    one = FoundNode(
        name,
        host,
        {key: value for key, value in added.items() if key not in host.variables},
        {key: value for key, value in setup.items() if key not in variables},
        node,
        transport,
        str(supervisor_of(system, node, group)),
    )
    try:
        return asked(system, one)
    except (AccessError, RaftfleetError) as error:
        silent = replace(_with_settings(system, one), silence=str(error))
    if "api_via" in setup:
        return silent
    # Its name may be known to ssh alone, or a firewall be in between.
    through = {"api_via": "ssh"}
    with suppress(AccessError, RaftfleetError):
        node = dataclasses.replace(node, variables={**node.variables, **through})
        return asked(system, replace(one, added={**one.added, **through}, node=node))
    return silent


def asked(system: System, one: FoundNode) -> FoundNode:
    """Return a node with what it says itself: the voters that it sees, its version, its settings."""
    access = access_to(one.node, system.ports(one.node), one.transport)
    try:
        views = system.status(access, timeout=_STATUS_TIMEOUT).values()
        version = system.version(access, timeout=_STATUS_TIMEOUT)
    finally:
        access.close()
    voters = frozenset(voter for view in views for part in view.voters or () for voter in part)
    return replace(_with_settings(system, one), voters=voters, version=version)


def _with_settings(system: System, one: FoundNode) -> FoundNode:
    """Return a node with the settings that it tells, also where it refuses to tell anything else."""
    node = one.node
    access = access_to(node, system.ports(node), one.transport)
    try:
        told = system.own_settings(access, timeout=_STATUS_TIMEOUT)
    except (AccessError, RaftfleetError):
        return replace(one, unsure=True)
    finally:
        access.close()
    unsaid = {name: value for name, value in told.items() if name not in node.variables}
    node = dataclasses.replace(node, variables={**node.variables, **unsaid})
    return replace(one, node=node, setup={**one.setup, **unsaid})


def _unreachable(silent: Sequence[UnreachableError]) -> UnreachableError:
    hint = next((one.hint for one in silent if one.hint), None)
    return UnreachableError("\n".join(one.message for one in silent), hint=hint)


def check_one_cluster(found: FoundCluster) -> None:
    """Raise an error unless its nodes are one whole cluster, as far as they say."""
    nodes, silent = found.nodes, found.silent
    clusters: dict[frozenset[str], list[str]] = {}
    for one in nodes:
        if one.voters:
            clusters.setdefault(one.voters, []).append(one.name)
    if len(clusters) > 1 or len({one.node.identity.id for one in nodes}) < len(nodes):
        views = "; ".join(
            f"{', '.join(names)} see the voters {', '.join(sorted(voters))}"
            for voters, names in clusters.items()
        )
        raise TaskError(
            f"these nodes are not one cluster: {views}",
            hint="name only the hosts of one of them, or its unit: -e raft_service=NAME",
        )
    known = {one.node.identity.id for one in nodes}
    voters = frozenset().union(*clusters)
    missing = sorted(voters - known)
    if silent and (missing or not clusters):
        raise _unreachable(silent)
    if missing:
        hint = "name their hosts too: a drill has to know every member"
        if not voters & known:
            hint = (
                f"raft_node_id of the inventory ({', '.join(sorted(known))}) has to be their names"
            )
        elif found.without:
            hint = f"no node runs on {', '.join(found.without)}: start it"
        raise TaskError(
            f"the cluster has members that run on none of these hosts: {', '.join(missing)}",
            hint=hint,
        )
