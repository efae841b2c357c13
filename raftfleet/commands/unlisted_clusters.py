"""Looks for clusters on the inventory's hosts that `init`'s file does not list."""

import dataclasses
import shlex
from collections import Counter
from contextlib import suppress

from raftfleet.commands.audit import for_audit
from raftfleet.errors import RaftfleetError
from raftfleet.project.fleet import Fleet, offline_fleet
from raftfleet.session.session import Session
from raftfleet.util.messages import warn
lazy from raftfleet.discovery.discover import is_ignored
lazy from raftfleet.discovery.search import search
lazy from raftfleet.project.options import RunOptions

__all__ = ["warn_about_unlisted_clusters"]


def warn_about_unlisted_clusters(options: RunOptions) -> None:
    """Warn about each product that runs on a host which has no such node in the file.

    This lists the hosts' processes, and only if the command covers all clusters of a project file.
    """
    if options.cluster or "raft_group" in options.extra_vars:
        return
    fleet = offline_fleet(options)
    if not (path := fleet.init_file):
        return
    ignored = {name for file in fleet.listed.files for name in file.ignored}
    nodes = Counter((_machine(fleet, node), c.system) for c in fleet.clusters for node in c.hosts)
    places: dict[str, list[str]] = {}
    # The command itself reports the errors of the clusters' hosts.
    with suppress(RaftfleetError), Session(for_audit(options)) as session:
        variables = session.fleet.host_variables
        machines = {
            _machine(fleet, name): host
            for name, host in reversed([*fleet.listed.inventory.hosts.items()])
            if not (host.unreadable or name in fleet.unusable)
            and not is_ignored(fleet.inventory, ignored, host, "")
        }
        hosts = [
            dataclasses.replace(host, variables={**variables.general(host), "raft_system": ""})
            for host in reversed(machines.values())
        ]
        found = search(session, hosts)
        for host, processes in found.running.items():
            running = Counter(found.systems[process.program].name for process in processes)
            for product, count in running.items():
                if product not in ignored and count > nodes[_machine(fleet, host.name), product]:
                    places.setdefault(product, []).append(host.name)
    sources = [
        word for source in options.inventories if source != path for word in ("-i", str(source))
    ]
    for product, names in places.items():
        warn(
            f"{product} runs on {', '.join(names)}, but {path} does not list it there, so it is left "
            f"out. To add it, run `{shlex.join(['raftfleet', 'init', *sources])}`"
        )


def _machine(fleet: Fleet, name: str) -> tuple[str, str]:
    location = fleet.location(name)
    return location["ansible_host"] or name, location["ansible_port"]
