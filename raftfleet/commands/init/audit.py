"""Audits the clusters on a set of hosts for which there is no inventory yet."""

from __future__ import annotations

from dataclasses import replace
from pathlib import Path
from typing import TYPE_CHECKING, Any

from raftfleet.commands.audit import audit_clusters, for_audit
from raftfleet.commands.refused_drills import with_refused_drills
from raftfleet.errors import TaskError, UnreachableError
from raftfleet.session.session import Session
from raftfleet.util.messages import warn

from .cluster import check_one_cluster, find_clusters
from .command_line import (
    free_group,
    hosts_to_search,
    inventories_for,
    select_clusters,
    temporary_inventory,
    with_login,
)
from .conflicts import warn_about_conflicts
from .environment import name_clusters, without_coordinators
from .inventory_file import environment_text
from .proxies.search import with_endpoints

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping, Sequence

    from raftfleet.journal.audit import Audit
    from raftfleet.project.options import RunOptions

    from .cluster import FoundCluster

__all__ = ["audit_hosts"]


def audit_hosts(
    options: RunOptions, names: Sequence[str], given: Mapping[str, Any]
) -> tuple[list[Audit], list[str]]:
    """Discover the running clusters as `raftfleet init` does, and audit them.

    ``names`` are SSH destinations, or host patterns if there is an inventory. ``given`` holds the
    SSH settings of the command line. Unlike `init`, this accepts a cluster that is degraded or
    permits no writes. Returns the audits, and a message for each cluster that was left out.
    """
    typed, wanted = not options.inventories, options.cluster
    # The temporary inventories are next to the user's, so that the same `group_vars` apply.
    last = Path() if typed else options.inventories[-1]
    beside = (last if last.is_dir() else last.parent) / "hosts.yml"
    options = replace(for_audit(options), cluster=None)
    options.inventories = () if typed else options.inventories  # not those of ansible.cfg
    with (
        inventories_for(options, names, beside) as inventories,
        Session(replace(options, inventories=inventories)) as session,
    ):
        hosts, skipped = hosts_to_search(session, () if typed else names, wanted)
        group = free_group(session.inventory, options)
        clusters, left_out = find_clusters(session, hosts, group, skipped=skipped, partial=True)
        pairs = without_coordinators(clusters)
        proxied, _ = with_endpoints(hosts, [cluster for cluster, _ in pairs], keeps_hosts=not typed)
        pairs = [(cluster, used) for cluster, (_, used) in zip(proxied, pairs, strict=True)]
        named, advice = name_clusters(session, pairs)
        named = [
            with_login(e, options, given, session)
            for e in select_clusters(named, wanted, session.inventory.groups)
        ]
    warn_about_conflicts(member for entry in named for member in entry.cluster.nodes)
    for error in clusters[0].unrelated:
        if all(error in cluster.unrelated for cluster in clusters):
            warn(error.message)
    missing = {entry.label: tuple(_not_found(entry.cluster)) for entry in named}
    text = environment_text(named, "", with_hosts=typed)
    with temporary_inventory(text, ".yml", beside) as path:
        options.inventories = [*options.inventories, path]
        return audit_clusters(options, missing, finish=with_refused_drills), [*left_out, *advice]


def _not_found(cluster: FoundCluster) -> Iterator[str]:
    """Yield a message for each reason why the cluster can have more nodes than were discovered."""
    yield from (error.message for error in cluster.absent)
    try:
        if not cluster.is_split:  # that is a finding
            check_one_cluster(cluster)
    except UnreachableError as error:
        if not cluster.absent:
            yield error.message
    except TaskError as error:
        yield error.message
