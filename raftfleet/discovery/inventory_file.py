"""Write the inventory of a cluster that was found, for people to read and to change."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

import yaml

from raftfleet.cluster import timing_unsaid
from raftfleet.inventory.yaml_loader import plain
from raftfleet.redaction import is_secret_name
from raftfleet.transport import CONNECTION_VARIABLES

if TYPE_CHECKING:
    from collections.abc import Mapping

    from .cluster import FoundCluster, FoundNode

__all__ = ["inventory_text"]

_HEADING = """\
# A cluster of {system} that others deployed; written by raftfleet init.
#
#   raftfleet drill crash -e victim=leader --plan {options}
#
# Without --plan it is done. docs/attach.md says what raftfleet needs on the hosts.
all:
  children:
"""
_STORE = "# What chooses its leader: drills stop that too, and strike it instead with -e raft_group=store."
_SETUP = "# Read from the running nodes each time. What you write here yourself counts more:"
_PROMISE = "# With this timing another node leads {:.1f}-{:.1f} s after a leader is gone."


def inventory_text(
    cluster: FoundCluster,
    group: str,
    options: str,
    *,
    with_hosts: bool,
    store: FoundCluster | None = None,
) -> str:
    """Return an inventory in YAML that ``options`` of a command line use.

    ``with_hosts``: no other inventory says how the hosts are reached. ``store`` is what chooses the leader.
    """
    versions = sorted({one.version for one in cluster.nodes if one.version})
    system = " ".join([cluster.system.name, " and ".join(versions)]).rstrip()
    text = _HEADING.format(system=system, options=options)
    text += _group(cluster, group, with_hosts=with_hosts)
    if store:
        text += _line(_STORE, 4) + _group(store, "store", with_hosts=with_hosts)
    return text


def _group(cluster: FoundCluster, group: str, *, with_hosts: bool) -> str:
    common = _common({one.name: one.added for one in cluster.nodes})
    setups = {one.name: _without_secrets(one.setup) for one in cluster.nodes}
    setup = _common(setups)
    text = _line(f"{group}:", 4) + _line("vars:", 6) + _yaml(common, 8)
    if promise := _promise(cluster):
        text += _line(promise, 8)
    if setup:
        text += _line(_SETUP, 8) + _yaml(setup, 8, "# ")
    text += _line("hosts:", 6)
    for one in cluster.nodes:
        own = {**_connection(one, with_hosts=with_hosts), **_rest(one.added, common)}
        text += _yaml({one.name: None}, 8).replace(": null\n", ":\n")
        text += _yaml(own, 10) + _yaml(_rest(setups[one.name], setup), 10, "# ")
    return text


def _connection(one: FoundNode, *, with_hosts: bool) -> dict[str, Any]:
    """Return how a host is reached, where no other inventory has a host of this name."""
    renamed = one.name != one.host.name
    if not (with_hosts or renamed):
        return {}
    known = one.host.own_variables if with_hosts else one.host.variables
    found = {name: known[name] for name in CONNECTION_VARIABLES if name in known}
    return {"ansible_host": one.host.name, **found} if renamed else found


def _common(variables: Mapping[str, Mapping[str, Any]]) -> dict[str, Any]:
    """Return the variables that all nodes have with the same value."""
    first, *others = variables.values()
    return {
        name: value
        for name, value in first.items()
        if all(name in other and other[name] == value for other in others)
    }


def _without_secrets(variables: Mapping[str, Any]) -> dict[str, Any]:
    return {
        name: _without_secrets(value) if isinstance(value, dict) else value
        for name, value in variables.items()
        if not (is_secret_name(name) or name == "api_ca")
    }


def _rest(variables: Mapping[str, Any], common: Mapping[str, Any]) -> dict[str, Any]:
    return {name: value for name, value in variables.items() if name not in common}


def _promise(cluster: FoundCluster) -> str:
    """Return what the configuration promises of a failover, or how to say it."""
    timing = cluster.system.timing
    node = next((one.node for one in cluster.nodes if not one.unsure), None)
    if node is None:
        return "# What its timing promises is not known: no node tells its settings."
    elections = timing.elections(node) if timing else None
    if elections is None:
        unsaid = timing_unsaid(cluster.system, node)
        return unsaid and f"# {unsaid}"
    within = elections.predict()
    return _PROMISE.format(within.lo, within.hi)


def _yaml(variables: Mapping[str, Any], indent: int, comment: str = "") -> str:
    """Return variables as YAML; what a host said cannot leave its comment."""
    if not variables:
        return ""
    text = yaml.safe_dump(plain(dict(variables)), width=float("inf"), sort_keys=False)
    return "".join(_line(comment + line, indent) for line in text.splitlines())


def _line(text: str, indent: int) -> str:
    return f"{' ' * indent}{text}\n"
