"""Searches hosts for the processes of every product that raftfleet knows."""

from collections.abc import Callable, Mapping, Sequence
from contextlib import suppress

from raftfleet.cluster import EXTERNAL_SUPERVISORS, RunningNode, listening_services, running_nodes
from raftfleet.cluster.inspection.hidden_processes import HIDEPID_HINT, HiddenProcessError
from raftfleet.domain.diagnosis import as_error, diagnosis_of, merged
from raftfleet.errors import RaftfleetError, TaskError, UnreachableError, UsageError
from raftfleet.systems import system_names
from raftfleet.util.messages import warn
from raftfleet.util.record import Record
from raftfleet.util.threads import catching, parallel_map
lazy from raftfleet.inventory import Host
lazy from raftfleet.project.fleet import Fleet
lazy from raftfleet.session.session import Session
lazy from raftfleet.systems import System
lazy from raftfleet.transport import Transport

__all__ = ["Search", "in_parallel", "search", "unreachable"]


class Search(Record, frozen=True):
    """The node processes that were found on a set of hosts.

    Attributes:
        running: The node processes on each reachable host.
        systems: The adapter of each product that has a process, by program name.
        transports: The connection to each host, by host name.
        silent: The connection error of each unreachable host, by host name.
    """

    running: Mapping[Host, Sequence[RunningNode]]
    systems: Mapping[str, System]
    transports: Mapping[str, Transport]
    silent: Mapping[str, UnreachableError]

    def processes_of(self, system: System, host: Host) -> list[RunningNode]:
        """Return the processes of one product on a host."""
        return [
            process
            for process in self.running[host]
            if self.systems[process.program].name == system.name
        ]


def search(session: Session, hosts: Sequence[Host]) -> Search:
    """Find the processes of known products on ``hosts``, without changing anything.

    If a host sets `raft_system`, only that product and its coordinators are searched for. If no
    node is found, raises a `TaskError` that lists the services on the hosts, or `UnreachableError`
    if a host is unreachable.
    """
    wanted = next(filter(None, (host.variables.get("raft_system") for host in hosts)), None)
    programs = _programs(session.fleet, wanted)
    transports = session.connections.connect_all(hosts, session.silent_host_timeout(hosts))
    hidden: list[str] = []

    def visible_nodes(host: Host) -> tuple[RunningNode, ...]:
        try:
            return running_nodes(transports[host.name], programs)
        except HiddenProcessError as error:
            hidden.append(error.message)
            return ()

    results = in_parallel(hosts, visible_nodes)
    silent = {
        host.name: result
        for host, result in zip(hosts, results, strict=True)
        if isinstance(result, UnreachableError)
    }
    running = {
        host: result
        for host, result in zip(hosts, results, strict=True)
        if not isinstance(result, UnreachableError)
    }
    systems = {
        process.program: programs[process.program]
        for processes in running.values()
        for process in processes
    }
    required = _programs_of(session.fleet.find_system(wanted)) if wanted else programs
    if systems.keys().isdisjoint(required):
        if hidden and not silent:
            raise HiddenProcessError("\n".join(sorted(hidden)), hint=HIDEPID_HINT)
        raise unreachable([*silent.values()]) if silent else _nothing_found(transports, required)
    for message in sorted(hidden):
        warn(message)
    return Search(running, systems, transports, silent)


def unreachable(silent: Sequence[RaftfleetError]) -> RaftfleetError:
    """Combine the connection errors of several hosts, each of which begins with its host's name."""
    return as_error(merged(diagnosis_of(e.message.split()[0].rstrip(":"), e) for e in silent))


def _nothing_found(
    transports: Mapping[str, Transport], programs: Mapping[str, System]
) -> TaskError:
    """Return the error for hosts that run no known product. It lists their listening services."""
    hosts: dict[str, list[str]] = {}
    results = in_parallel(list(transports.values()), listening_services)
    for name, services in zip(transports, results, strict=True):
        if not isinstance(services, UnreachableError):
            listed = "; ".join(
                f"{program or 'processes of other users'} (TCP {', '.join(map(str, ports))})"
                for program, ports in services.items()
            )
            hosts.setdefault(listed or "nothing except SSH", []).append(name)
    products = ", ".join(sorted({system.name for system in programs.values()}))
    lines = [f"no node runs on {', '.join(transports)}. raftfleet searched for: {products}"]
    lines += [f"listening on {', '.join(names)}: {listed}" for listed, names in hosts.items()]
    return TaskError(
        "\n".join(lines),
        hint="to drill another product, describe it in `systems/NAME.yml` and list its process name "
        "under `programs`: see docs/extending/write-a-description.md",
    )


def _programs(fleet: Fleet, wanted: object) -> dict[str, System]:
    """Return the process names to search for on the hosts, each mapped to its product's adapter.

    If ``wanted`` (the value of `raft_system`) is set, only that product and its coordinators are
    included.
    """
    if not wanted:
        systems: dict[str, System] = {}
        for name in system_names(fleet.system_folders):
            with suppress(UsageError):  # a broken adapter must not prevent discovery of the others
                systems |= _programs_of(fleet.find_system(name))
        return systems
    system = fleet.find_system(wanted)
    if programs := _programs_of(system):
        # A coordinator can run the same binary as the product, as a Redis Sentinel does.
        known = set(system.choosers).intersection(system_names(fleet.system_folders))
        for name in sorted(known):
            programs = _programs_of(fleet.find_system(name)) | programs
        return programs
    raise UsageError(
        f"the adapter of {system.name} does not support discovery, so `raftfleet init` cannot write an inventory for it",
        hint=f"write the inventory by hand (docs/guides/attach.md). Set `raft_system: {system.name}`, the adapter's "
        f"variables, and how the nodes are run: {' or '.join(EXTERNAL_SUPERVISORS)}",
    )


def _programs_of(system: System) -> dict[str, System]:
    return dict.fromkeys(system.discovery.programs, system) if system.discovery else {}


def in_parallel[Item, Found](
    items: Sequence[Item], act: Callable[[Item], Found]
) -> list[Found | UnreachableError]:
    """Call ``act`` on all items in parallel, and return each result or `UnreachableError`."""
    return parallel_map(catching(UnreachableError, act), items)
