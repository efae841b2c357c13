"""Make the inventory of a cluster that runs already; nothing is changed on its hosts."""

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
from raftfleet.record import Record
from raftfleet.redaction import is_secret_name
from raftfleet.session.fleet import Fleet
from raftfleet.session.ping import hosts_of
from raftfleet.session.session import Session
from raftfleet.transport import add_defaults, destination

from .cluster import find_cluster
from .coordinator import FoundStore, find_store, with_watchers
from .inventory_file import inventory_text

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping, Sequence

    from raftfleet.cluster import MissingPrivilege
    from raftfleet.errors import RaftfleetError
    from raftfleet.inventory import Inventory
    from raftfleet.session.fleet import Variables
    from raftfleet.session.options import RunOptions

    from .cluster import FoundCluster, FoundNode

__all__ = ["Attached", "attach"]

_GROUP: Final = "raft"
"""The group that is taken for the cluster wherever there is one."""


class Attached(Record, frozen=True):
    """The inventory that was made: its ``text``, and the options that use it.

    ``missing`` is what sudo does not allow us yet, ``refused`` what the nodes do not. ``store`` is what
    chooses the leader, where the nodes do not.
    """

    cluster: FoundCluster
    text: str
    options: str
    missing: tuple[MissingPrivilege, ...]
    refused: tuple[RaftfleetError, ...]
    store: FoundStore


def attach(
    options: RunOptions, names: Sequence[str], output: Path, given: Mapping[str, Any]
) -> Attached:
    """Find the cluster on these hosts and return its inventory, as ``output`` is to hold it.

    ``names`` are hosts as ssh takes them, or with an inventory patterns of it. The new inventory also
    gets the variables of `-e`, and ``given`` where no other sets them. Its text is empty when nothing
    is missing. Raises what `find_cluster` raises.
    """
    typed = not options.inventories
    with (
        _inventories(options, names) as inventories,
        Session(dataclasses.replace(options, inventories=inventories)) as session,
    ):
        found = hosts_of(session, ",".join(names) if names and not typed else "all")
        hosts = [
            dataclasses.replace(host, variables=session.fleet.variables(host)) for host in found
        ]
        group = _free_group(session.inventory, options)
        cluster = find_cluster(session, hosts, group)
        store = find_store(session, cluster)
        if store.cluster:
            cluster = with_watchers(cluster, store.cluster)
            login = {k: v for k, v in options.extra_vars.items() if k.startswith("ansible_")}
            store = FoundStore(_with(login, given, store.cluster, session.inventory))
        cluster = _with(options.extra_vars, given, cluster, session.inventory)
        missing = tuple(
            right
            for one in cluster.nodes
            for right in missing_privileges(cluster.system, group, one.node, one.transport)
        )
        refused = tuple(refusals(cluster.system, cluster.accesses(), writes=True))
    paths = list(options.inventories)
    if not (typed or store.cluster or any(one.added for one in cluster.nodes)):
        return Attached(cluster, "", _words(paths), missing, refused, store)
    if output.parent not in paths:  # else it is read with its folder
        paths.append(Path("FILE") if str(output) == "-" else output)
    words = _words(paths)
    if group != _GROUP and _GROUP in session.inventory.groups:
        words += f" -e raft_group={group}"
    text = inventory_text(cluster, group, words, with_hosts=typed, store=store.cluster)
    _check(options, cluster, group, text)
    return Attached(cluster, text, words, missing, refused, store)


def _words(inventories: Sequence[Path]) -> str:
    return shlex.join(word for path in inventories for word in ("-i", str(path)))


@contextmanager
def _inventories(options: RunOptions, names: Sequence[str]) -> Iterator[Sequence[Path]]:
    """Return the inventories to look in: those given, or one of the hosts that were typed."""
    if options.inventories:
        yield options.inventories
        return
    hosts = {}
    for name in names:
        user, address, port = destination(name, "")
        said = {"ansible_user": user, "ansible_port": port and int(port)}
        hosts[address] = {key: value for key, value in said.items() if value}
    with TemporaryDirectory(prefix="raftfleet-init-") as folder:
        path = Path(folder, "hosts.json")
        path.write_text(json.dumps({"all": {"hosts": hosts}}), encoding="utf-8")
        yield [path]


def _with(
    extra: Mapping[str, Any],
    given: Mapping[str, Any],
    cluster: FoundCluster,
    inventory: Inventory,
) -> FoundCluster:
    """Add the ``extra`` variables to the nodes, but no secrets, and those ``given`` that no inventory sets."""
    own = {
        name: _from_anywhere(name, value)
        for name, value in extra.items()
        if name != "raft_group" and not is_secret_name(name)
    }

    def added(one: FoundNode) -> FoundNode:
        host = inventory.hosts.get(one.host.name)
        known = host.variables if host else one.added
        more = {key: value for key, value in add_defaults(known, given).items() if key not in known}
        return replace(one, added={**more, **one.added, **own})

    return replace(cluster, nodes=tuple(map(added, cluster.nodes)))


def _from_anywhere(name: str, value: Any) -> Any:
    """Return a variable as it holds in any folder: the path of a file here becomes absolute."""
    is_path = name.endswith("_file") and isinstance(value, str) and Path(value).is_file()
    return str(Path(value).absolute()) if is_path else value


def _free_group(inventory: Inventory, options: RunOptions) -> str:
    """Return a name for the cluster's group that the inventory does not use yet."""
    wanted = str(options.extra_vars.get("raft_group") or _GROUP)
    names = (wanted, *(f"{wanted}{number}" for number in range(2, 100)))
    return next(name for name in names if name not in inventory.groups)


def _check(options: RunOptions, cluster: FoundCluster, group: str, text: str) -> None:
    """Read the inventory as the next command will; raise `UsageError` for what is wrong with it."""
    setups = {one.name: one.setup for one in cluster.nodes}

    def known(_: Fleet, variables: Variables) -> Variables:
        return {name: {**setups[name], **said} for name, said in variables.items()}

    with TemporaryDirectory(prefix="raftfleet-init-") as folder:
        path = Path(folder, "hosts.yml")
        path.write_text(text, encoding="utf-8")
        extra = {**options.extra_vars, "raft_group": group}
        paths = [*options.inventories, path]
        assert Fleet(dataclasses.replace(options, inventories=paths, extra_vars=extra), known).nodes  # noqa: S101 - they were found
