"""Discovers the clusters that run now, and computes the content of `init`'s file for them."""

from __future__ import annotations

import dataclasses
from contextlib import ExitStack
from functools import partial
from typing import TYPE_CHECKING, Any

from msgspec.structs import replace

from raftfleet.errors import UsageError
from raftfleet.inventory import Host
from raftfleet.inventory.yaml_loader import load_yaml
from raftfleet.project.clusters import DEFAULT_GROUP
from raftfleet.project.project_file import parse_project_file
from raftfleet.session.session import Session
from raftfleet.transport import destination
from raftfleet.util.record import Record

from .cluster import find_clusters
from .command_line import (
    free_group,
    hosts_to_search,
    inventories_for,
    temporary_inventory,
    with_command_line,
)
from .conflicts import warn_about_conflicts
from .coordinator import STORE
from .environment import name_clusters, without_coordinators
from .init_file import without_selection
from .naming import identify
from .other_databases import other_databases
from .project_entries import entry_text, project_entries
from .proxies.search import with_endpoints
from .recorded import read_project_clusters, read_standalone_clusters, stored_variables
from .search import unreachable
from .standalone_entries import login_in, standalone_entries
from .standard_client import with_standard_client
from .yaml_edit import changes, edited

if TYPE_CHECKING:
    from collections.abc import Collection, Iterator, Mapping, Sequence

    from raftfleet.inventory import Inventory

    from .init_file import InitFile
    from .naming import RunningCluster
    from .recorded import RecordedCluster
    from .yaml_edit import Change

__all__ = ["Request", "Survey", "is_ignored", "survey"]


class Request(Record, frozen=True, kw_only=True):
    """What the command line asks a discovery to do.

    Attributes:
        names: Host patterns, or the SSH destinations for a standalone inventory.
        added: The SSH destinations of `--add` for a project file.
        login: The SSH settings of the command line.
        for_audit: Whether to accept degraded clusters, and to skip what only drills need.
    """

    names: Sequence[str] = ()
    added: Sequence[str] = ()
    login: Mapping[str, Any] = {}
    for_audit: bool = False


class Survey(Record, frozen=True, kw_only=True):
    """The running clusters, and their entries in `init`'s file.

    Attributes:
        document: The file's present content.
        section: The keys that lead to the entries in the document.
        keys: The key of each running cluster's entry, by cluster name.
        entries: The new content of these entries. None removes an entry.
        blocks: The text of the new entries, with comments.
        left_out: For each cluster that could not be discovered, the reason.
    """

    file: InitFile
    clusters: tuple[RunningCluster, ...]
    document: Mapping[str, Any]
    section: tuple[str, ...]
    keys: Mapping[str, str]
    entries: Mapping[str, Any]
    blocks: Mapping[str, str]
    notes: tuple[str, ...]
    advice: tuple[str, ...]
    left_out: tuple[str, ...]

    def updated(self, skipped: Collection[str] = ()) -> tuple[str, list[Change]]:
        """Return the file's new text and its changes. The ``skipped`` clusters stay as they are."""
        old = _section(self.document, self.section)
        keys = {self.keys[name] for name in skipped}
        new = {**old, **{key: entry for key, entry in self.entries.items() if key not in keys}}
        new = {key: entry for key, entry in new.items() if entry or key not in self.entries}
        if not self.file.is_standalone:
            new = {key: _with_valid_link(entry, new) for key, entry in new.items()}
        blocks = {
            (*self.section, key): text
            for key, text in self.blocks.items()
            if key in new and new[key] == self.entries[key]
        }
        document = _with_section(self.document, self.section, new)
        text = edited(self.file.text, document, blocks, str(self.file.path))
        return text, [*changes(old, new)]


def survey(file: InitFile, request: Request) -> Survey:
    """Discover the clusters on the hosts, using what the file already has for them."""
    options, document = (
        file.options,
        load_yaml(text=file.text, file=str(file.existing or file.path)),
    )
    section = ("all", "children") if file.is_standalone else ("clusters",)
    stored, recorded = _section(document, section), _recorded(file, document)
    ignored = () if file.is_standalone else parse_project_file(file.path, document).ignored
    login = login_in(recorded[0].written) if file.is_standalone and recorded else {}
    with ExitStack() as stack:
        sources = options.inventories
        if file.is_standalone:
            destinations = _destinations(recorded, request.names)
            sources = stack.enter_context(inventories_for(options, destinations, file.path))
            defaults = login_in(recorded[0].nodes[0].variables) if recorded else {}
            options = dataclasses.replace(options, connection={**defaults, **options.connection})
        session = stack.enter_context(
            Session(dataclasses.replace(options, inventories=sources, cluster=None))
        )
        inventory, patterns = session.inventory, () if file.is_standalone else request.names
        hosts, skipped = hosts_to_search(session, patterns, options.cluster)
        hosts = _with_recorded_logins(hosts, recorded, request, inventory)
        group = free_group(inventory, options)
        found, left_out = find_clusters(
            session,
            hosts,
            group,
            skipped=skipped,
            partial=request.for_audit,
            stored=partial(stored_variables, recorded),
            ignored=partial(is_ignored, inventory, ignored),
        )
        if file.is_standalone and found[0].silent and not request.for_audit:
            raise unreachable(found[0].silent)
        is_complete = not (left_out or any(host.variables.get("raft_system") for host in hosts))
        notes = [*other_databases(found)] if is_complete and not request.for_audit else []
        pairs = without_coordinators(found)
        proposed, proxies = with_endpoints(
            hosts, [cluster for cluster, _ in pairs], keeps_hosts=not file.is_standalone
        )
        if not request.for_audit:
            proposed = [with_standard_client(cluster, group) for cluster in proposed]
        named, advice = name_clusters(session, [*zip(proposed, (u for _, u in pairs), strict=True)])
        given = {k: v for k, v in request.login.items() if k == "ansible_become"}
        named = [
            replace(
                entry,
                cluster=with_command_line(
                    without_selection(options.extra_vars),
                    given,
                    entry.cluster,
                    inventory,
                    portable=not file.is_standalone,
                ),
            )
            for entry in named
        ]
        declared = () if file.is_standalone else session.fleet.clusters
    clusters = identify(named, recorded, declared, uses_history=not request.for_audit)
    clusters = _selected(clusters, options.cluster, inventory, can_rename=not (declared or request.for_audit))
    warn_about_conflicts(member for running in clusters for member in running.cluster.nodes)
    if file.is_standalone:
        keys, entries, blocks = standalone_entries(stored, clusters, {**request.login, **login})
    else:
        clusters = _with_choices(clusters, recorded, inventory, request, file)
        entries = project_entries(inventory, clusters, recorded)
        keys = {running.name: running.name for running in clusters}
        entries = _without_declared(entries, clusters)
        blocks = {c.name: entry_text(c, entries[c.name]) for c in clusters if c.name in entries}
    missing = [r for r in recorded if all(r is not running.record for running in clusters)]
    searched = {host.name for host in hosts}
    for record in () if options.cluster else missing:
        if not record.nodes:
            entries[record.name] = None
        elif searched & {node.host for node in record.nodes}:
            left_out.append(
                f"the cluster {record.name} of {file.path} was not found on its hosts, and stays in "
                "the file. If it no longer exists, remove its entry or its inventory group"
            )
    return Survey(
        file=file,
        clusters=(*clusters,),
        document=document,
        section=section,
        keys=keys,
        entries=entries,
        blocks=blocks,
        notes=(*proxies, *notes),
        advice=(*advice,),
        left_out=(*left_out,),
    )


def is_ignored(inventory: Inventory, ignored: Collection[str], host: Host, product: str) -> bool:
    """Return whether the key `ignore` names a product, a host or one of the host's groups."""
    groups = inventory.hosts[host.name].groups if host.name in inventory.hosts else ()
    return not {product, host.name, *groups}.isdisjoint(ignored)


def _recorded(file: InitFile, document: Mapping[str, Any]) -> list[RecordedCluster]:
    if file.existing is None:
        return []
    if file.is_standalone:
        groups = _section(document, ("all", "children"))
        return read_standalone_clusters(file.with_sources(file.existing), groups)
    if not file.is_converted:
        return read_project_clusters(file.with_sources(file.existing))
    with temporary_inventory(file.text, ".yml", file.existing) as path:
        return read_project_clusters(file.with_sources(path))


def _destinations(recorded: Sequence[RecordedCluster], typed: Sequence[str]) -> list[str]:
    """Return the hosts to search for a standalone inventory. A node's name stands for its host."""
    hosts = {node.name: node.host for cluster in recorded for node in cluster.nodes}
    groups = {cluster.group: [node.host for node in cluster.nodes] for cluster in recorded}
    groups["all"] = [*hosts.values()]
    named = (groups.get(name) or [hosts.get(name, name)] for name in typed or ["all"])
    return [*dict.fromkeys(host for names in named for host in names)]


def _with_recorded_logins(
    hosts: Sequence[Host],
    recorded: Sequence[RecordedCluster],
    request: Request,
    inventory: Inventory,
) -> list[Host]:
    """Give hosts the SSH settings that the file has for them, and add those outside the inventory."""
    known = {host.name: host for host in hosts}
    coordinators = {cluster.entry.coordinator for cluster in recorded if cluster.entry}
    for cluster in recorded:
        is_searched = any(node.host in known for node in cluster.nodes)
        for node in cluster.nodes:
            login = {k: v for k, v in node.variables.items() if k.startswith("ansible_")}
            if host := known.get(node.host):
                if cluster.entry:
                    login = {
                        k: v for k, v in login.items() if k in {*cluster.written, *node.written}
                    }
                else:  # a typed USER@HOST:PORT overrides the file
                    login |= host.own_variables
                variables = {**host.variables, **login}
                known[node.host] = dataclasses.replace(host, variables=variables)
            elif (
                cluster.entry
                and is_searched
                and cluster.name not in coordinators  # which is found through the cluster's nodes
                and node.host not in inventory.hosts
            ):
                known[node.host] = Host(node.host, login)
    return [*known.values(), *_added_hosts(known, request.added)]


def _added_hosts(known: Mapping[str, Host], destinations: Sequence[str]) -> Iterator[Host]:
    like = next(iter(known.values())).variables
    addresses = {*known, *(host.variables.get("ansible_host") for host in known.values())}
    for user, address, port in (destination(text, "") for text in destinations):
        if address not in addresses:
            login = {"ansible_user": user, "ansible_port": port and int(port)}
            own = {name: value for name, value in login.items() if value}
            yield Host(address, {**login_in(like), **own}, own_variables=own)


def _selected(
    clusters: Sequence[RunningCluster],
    wanted: str | None,
    inventory: Inventory,
    *,
    can_rename: bool,
) -> list[RunningCluster]:
    """Return the cluster that `--cluster` names together with its coordinator, or else all clusters.

    If there is only one cluster and it is new, the option names it.
    """
    coordinators = {running.coordinator for running in clusters}
    main = [running for running in clusters if running.name not in coordinators]
    chosen = [
        running
        for running in clusters
        if wanted in {None, running.name, running.alias, running.record and running.record.group}
    ] or [running for running in main if running.cluster.system.name == wanted]
    if chosen:
        names = {name for running in chosen for name in (running.name, running.coordinator)}
        return [running for running in clusters if running.name in names]
    if len(main) == 1 and can_rename and not main[0].record:
        return [replace(c, name=str(wanted)) if c is main[0] else c for c in clusters]
    if wanted in inventory.groups:  # only that group was searched
        return [*clusters]
    raise UsageError(
        f"no cluster named {wanted!r} was found on the hosts",
        hint=f"pass one of the clusters that were found to `--cluster`: {', '.join(c.name for c in clusters)}",
    )


def _with_choices(
    clusters: Sequence[RunningCluster],
    recorded: Sequence[RecordedCluster],
    inventory: Inventory,
    request: Request,
    file: InitFile,
) -> list[RunningCluster]:
    """Apply the group of the command line to a single cluster, and make a project's first the default."""
    coordinators = {running.coordinator for running in clusters}
    main = [running for running in clusters if running.name not in coordinators]
    if len(main) != 1:
        return [*clusters]
    first = main[0]
    typed = [
        name for name in (*request.names, file.options.cluster or "") if name in inventory.groups
    ]
    if (
        len(typed) == 1
        and typed[0] != "all"
        and {*inventory.groups[typed[0]].hosts} == {*first.hosts}
    ):
        first = replace(first, pattern=typed[0])
    aliases = {
        first.name: file.options.extra_vars.get("raft_group") or DEFAULT_GROUP,
        first.coordinator: STORE,
    }
    chosen = [first if running is main[0] else running for running in clusters]
    return [
        running
        if recorded or running.declared or aliases[running.name] == running.name
        else replace(running, alias=str(aliases[running.name]))
        for running in chosen
    ]


def _without_declared(
    entries: Mapping[str, dict[str, Any]], clusters: Sequence[RunningCluster]
) -> dict[str, Any]:
    """Drop the entries that would add nothing to the user's inventory."""
    declared = {running.name for running in clusters if running.declared and not running.record}
    complete = {name for name in declared if not {"vars", "nodes"} & entries[name].keys()}
    links = {running.name: running.coordinator for running in clusters if running.coordinator}
    needed = {name for pair in links.items() if not {*pair} <= complete for name in pair}
    return {name: entry for name, entry in entries.items() if name not in complete - needed}


def _with_valid_link(entry: Mapping[str, Any], entries: Collection[str]) -> Mapping[str, Any]:
    return {k: v for k, v in entry.items() if k != "coordinator" or v in entries}


def _section(document: Any, keys: Sequence[str]) -> Mapping[str, Any]:
    return _section((document or {}).get(keys[0]), keys[1:]) if keys else document or {}


def _with_section(document: Any, keys: Sequence[str], value: Any) -> Any:
    if not keys:
        return value
    return {**document, keys[0]: _with_section(document.get(keys[0]) or {}, keys[1:], value)}
