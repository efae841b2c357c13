"""Builds the inventory for a running cluster, without changing anything on its hosts."""

from __future__ import annotations

import dataclasses
import json
import shlex
from contextlib import contextmanager
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import TYPE_CHECKING, Any, Final

from msgspec.structs import replace

from raftfleet.cluster import missing_privileges, refusals
from raftfleet.inventory.vault import is_from_vault
from raftfleet.record import Record
from raftfleet.redaction import is_secret_name
from raftfleet.session.fleet import Fleet
from raftfleet.session.ping import hosts_of
from raftfleet.session.session import Session
from raftfleet.transport import add_defaults, destination

from .cluster import find_cluster
from .coordinator import FoundCoordinator, find_coordinator, with_watchers
from .inventory_file import inventory_text

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping, Sequence

    from raftfleet.cluster import MissingPrivilege
    from raftfleet.errors import RaftfleetError
    from raftfleet.inventory import Inventory
    from raftfleet.session.fleet import Variables
    from raftfleet.session.options import RunOptions

    from .cluster import FoundCluster
    from .node import FoundNode

__all__ = ["Attached", "attach"]

_GROUP: Final = "raft"
"""The default name of the cluster's inventory group."""


class Attached(Record, frozen=True):
    """The result of `raftfleet init`: the discovered cluster and the inventory generated for it.

    Attributes:
        text: The YAML of the new inventory. It is empty if the existing inventory is complete.
        options: The command-line options with which later commands can use the inventory.
        missing: The privileges that drills need but the SSH user does not have.
        refused: The errors, such as a rejected password, from a test request to each node's API.
        store: The external service that elects the leader, such as Redis Sentinel, if any.
    """

    cluster: FoundCluster
    text: str
    options: str
    missing: tuple[MissingPrivilege, ...]
    refused: tuple[RaftfleetError, ...]
    store: FoundCoordinator


def attach(
    options: RunOptions, names: Sequence[str], output: Path, given: Mapping[str, Any]
) -> Attached:
    """Discover a running cluster for `raftfleet init`, and generate the text of its inventory.

    ``names`` are SSH destinations, or host patterns if the user passed `-i`. ``output`` is the path
    where the caller will save the inventory. The inventory includes the `-e` variables and the SSH
    settings from the command line (``given``).

    Raises `UnreachableError` if a node's host is unreachable, and `TaskError` unless the hosts run
    exactly one cluster.
    """
    typed = not options.inventories
    with (
        _inventories(options, names) as inventories,
        Session(dataclasses.replace(options, inventories=inventories)) as session,
    ):
        selected = hosts_of(session, ",".join(names) if names and not typed else "all")
        hosts = [
            dataclasses.replace(host, variables=session.fleet.variables(host)) for host in selected
        ]
        group = _free_group(session.inventory, options)
        cluster = find_cluster(session, hosts, group)
        store = find_coordinator(session, cluster)
        if store.cluster:
            cluster = with_watchers(cluster, store.cluster)
            login = {k: v for k, v in options.extra_vars.items() if k.startswith("ansible_")}
            store = FoundCoordinator(
                _with_variables(login, given, store.cluster, session.inventory)
            )
        cluster = _with_variables(options.extra_vars, given, cluster, session.inventory)
        missing = tuple(
            privilege
            for member in cluster.nodes
            for privilege in missing_privileges(
                cluster.system, group, member.node, member.transport
            )
        )
        refused = tuple(refusals(cluster.system, cluster.accesses(), writes=True))
    paths = list(options.inventories)
    if not (typed or store.cluster or any(member.added for member in cluster.nodes)):
        return Attached(cluster, "", _inventory_options(paths), missing, refused, store)
    if output.parent not in paths:  # otherwise it is loaded with its directory
        paths.append(Path("FILE") if str(output) == "-" else output)
    words = _inventory_options(paths)
    if group != _GROUP and _GROUP in session.inventory.groups:
        words += f" -e raft_group={group}"
    text = inventory_text(cluster, group, words, with_hosts=typed, store=store.cluster)
    _check(options, cluster, group, text)
    return Attached(cluster, text, words, missing, refused, store)


def _inventory_options(inventories: Sequence[Path]) -> str:
    return shlex.join(word for path in inventories for word in ("-i", str(path)))


@contextmanager
def _inventories(options: RunOptions, names: Sequence[str]) -> Iterator[Sequence[Path]]:
    """Yield the inventories given with `-i`, or else a temporary inventory of ``names``."""
    if options.inventories:
        yield options.inventories
        return
    hosts = {}
    for name in names:
        user, address, port = destination(name, "")
        login = {"ansible_user": user, "ansible_port": port and int(port)}
        hosts[address] = {key: value for key, value in login.items() if value}
    with TemporaryDirectory(prefix="raftfleet-init-") as folder:
        path = Path(folder, "hosts.json")
        path.write_text(json.dumps({"all": {"hosts": hosts}}), encoding="utf-8")
        yield [path]


def _with_variables(
    extra: Mapping[str, Any],
    given: Mapping[str, Any],
    cluster: FoundCluster,
    inventory: Inventory,
) -> FoundCluster:
    """Return the cluster with command-line variables added to each node's inventory entry.

    ``extra`` holds the `-e` variables. Secrets among them are not added. ``given`` holds SSH
    settings, which never override a setting that the host already has.
    """
    public = {
        name: _absolute_if_file(name, value)
        for name, value in extra.items()
        if name != "raft_group" and not is_secret_name(name) and not is_from_vault(value)
    }

    def added(member: FoundNode) -> FoundNode:
        host = inventory.hosts.get(member.host.name)
        known = host.variables if host else member.added
        more = {key: value for key, value in add_defaults(known, given).items() if key not in known}
        return replace(member, added={**more, **member.added, **public})

    return replace(cluster, nodes=tuple(map(added, cluster.nodes)))


def _absolute_if_file(name: str, value: Any) -> Any:
    """Make the path in a `*_file` variable absolute, so that it works from any directory."""
    is_path = name.endswith("_file") and isinstance(value, str) and Path(value).is_file()
    return str(Path(value).absolute()) if is_path else value


def _free_group(inventory: Inventory, options: RunOptions) -> str:
    """Return an inventory group name for the cluster that is not taken, such as raft or raft2."""
    wanted = str(options.extra_vars.get("raft_group") or _GROUP)
    names = (wanted, *(f"{wanted}{number}" for number in range(2, 100)))
    return next(name for name in names if name not in inventory.groups)


def _check(options: RunOptions, cluster: FoundCluster, group: str, text: str) -> None:
    """Load the generated inventory ``text`` as a test, and raise `UsageError` if it is invalid."""
    setups = {member.name: member.setup for member in cluster.nodes}

    def known(_: Fleet, variables: Variables) -> Variables:
        return {name: {**setups[name], **values} for name, values in variables.items()}

    with TemporaryDirectory(prefix="raftfleet-init-") as folder:
        path = Path(folder, "hosts.yml")
        path.write_text(text, encoding="utf-8")
        extra = {**options.extra_vars, "raft_group": group}
        paths = [*options.inventories, path]
        assert Fleet(dataclasses.replace(options, inventories=paths, extra_vars=extra), known).nodes  # noqa: S101 - evaluating `nodes` validates them
