"""Checks that the hosts have the privileges and tools that the playbooks will need."""

from collections.abc import Callable, Mapping, Sequence
from contextlib import nullcontext, suppress
from itertools import compress
from typing import Final

from raftfleet.errors import UnreachableError
from raftfleet.transport import Command
from raftfleet.transport.sudo import ROOT_IF_PERMITTED
from raftfleet.util.threads import parallel_map
lazy from raftfleet.cluster import (
    Control,
    MissingPrivilege,
    missing_privileges,
)
lazy from raftfleet.cluster.inspection.watchdogs import Watchdog
lazy from raftfleet.cluster.process.own_data import wipe_obstacle
lazy from raftfleet.faults import injected_by
lazy from raftfleet.playbook import Playbook
lazy from raftfleet.systems import Node

__all__ = [
    "all_missing_privileges",
    "by_reason",
    "find_watchdogs",
    "nodes_with_root_scripts",
    "privileges_missing_for",
    "unsupported_faults",
]

_TIMEOUT: Final = 10.0
_USES: Final = {
    "raft_kill": {"kill", "stop"},
    "raft_crash": {"kill"},
    "raft_stop": {"stop"},
    "raft_start": {"start"},
    "raft_heal": {"start"},
}


def privileges_missing_for(
    control: Control, playbooks: Sequence[Playbook]
) -> list[MissingPrivilege]:
    """Return the privileges that these playbooks need but the login user is missing.

    The check changes nothing on the hosts. Unreachable hosts are skipped, because running the playbook
    reports them anyway.
    """
    if any(map(_wipes_nodes, playbooks)) and (refused := _refuse_wipe(control)):
        return refused
    uses = {"ask", "see", "read"}
    for playbook in playbooks:
        needed = set().union(*(_USES.get(name, ()) for name in playbook.modules))
        heals = {"start"} if needed and any(play.extensions for play in playbook.plays) else set()
        uses |= needed | heals
    missing = all_missing_privileges(control, skip_unreachable=True)
    return [privilege for privilege in missing if privilege.use in uses]


def nodes_with_root_scripts(control: Control) -> list[str]:
    """Return the nodes on whose hosts raftfleet runs whole scripts as root through sudo.

    That happens for externally managed nodes if sudo permits all commands. Otherwise only
    individual commands use sudo.
    """

    def runs_as_root(name: str) -> bool:
        shell = control.cluster.process(name).shell
        if shell.user == ROOT_IF_PERMITTED:
            with suppress(UnreachableError):
                command = Command('[ -n "$SUDO_USER" ]', become=shell.user)
                return shell.transport.run(command, timeout=_TIMEOUT).ok
        return False

    names = [
        name for name in control.cluster.names if control.limit is None or name in control.limit
    ]
    return list(compress(names, parallel_map(runs_as_root, names)))


def all_missing_privileges(
    control: Control, *, skip_unreachable: bool = False
) -> list[MissingPrivilege]:
    """Return every privilege that any drill could need and that the login user is missing."""
    nodes = [node for node in control.nodes if control.limit is None or node.name in control.limit]

    def ask(node: Node) -> tuple[MissingPrivilege, ...]:
        with suppress(UnreachableError) if skip_unreachable else nullcontext():
            transport = control.transport(node.name)
            return missing_privileges(control.system, control.cluster.name, node, transport)
        return ()

    return [privilege for missing in parallel_map(ask, nodes) for privilege in missing]


def unsupported_faults(
    control: Callable[[], Control], playbooks: Sequence[Playbook]
) -> dict[tuple[str, str], str]:
    """Return the faults in these playbooks that cannot be injected, with the reason for each.

    The result is keyed by (fault kind, node name). For an unreachable host, the fault kind is "".
    ``control`` is a function that connects to the cluster. It is called only if the playbooks
    inject a fault.
    """
    drills = [book for book in playbooks if any(play.extensions for play in book.plays)]
    if not drills:
        return {}
    kinds = injected_by(frozenset().union(*(drill.modules for drill in drills)))
    if not kinds:
        return {}
    cluster = control()

    def ask(node: Node) -> dict[tuple[str, str], str]:
        try:
            return {
                (kind.kind, node.name): kind.why_unsupported(cluster, node.name) for kind in kinds
            }
        except UnreachableError as error:
            return {
                ("", node.name): f"cannot check which faults its host supports: {error.message}"
            }

    limit = cluster.limit
    nodes = [node for node in cluster.nodes if limit is None or node.name in limit]
    return {key: why for reasons in parallel_map(ask, nodes) for key, why in reasons.items() if why}


def find_watchdogs(control: Control) -> dict[str, Watchdog]:
    """Return the watchdog device (such as /dev/watchdog) of each node, keyed by node name.

    A node is omitted if it has no watchdog or if its host is unreachable.
    """

    def query(node: Node) -> Watchdog | None:
        with suppress(UnreachableError):
            return control.host_faults.watchdog(node.name)
        return None

    return {watchdog.node: watchdog for watchdog in parallel_map(query, control.nodes) if watchdog}


def by_reason(unsupported: Mapping[tuple[str, str], str]) -> list[str]:
    """Group unsupported faults by reason, and return lines of the form "n1, n2: reason"."""
    nodes: dict[str, dict[str, None]] = {}
    for (_, node), why in unsupported.items():
        nodes.setdefault(why.removeprefix(f"{node}: "), {})[node] = None
    return [f"{', '.join(names)}: {why}" for why, names in nodes.items()]


def _wipes_nodes(playbook: Playbook) -> bool:
    """Return whether a playbook stops nodes and wipes their data, as `--clean` does.

    The result is always False for a drill, because whether a drill wipes data depends on its
    variables and is known only at run time.
    """
    drills = any(play.extensions for play in playbook.plays)
    stops = not playbook.modules.isdisjoint({"raft_stop", "raft_kill"})
    return not drills and stops and "raft_wipe" in playbook.modules


def _refuse_wipe(control: Control) -> list[MissingPrivilege]:
    """Return an error for each externally managed node whose data must never be wiped.

    This is checked in advance, because `raft_wipe` would refuse only after the nodes were stopped.
    """
    hint = "omit --clean to run the drill with the existing data"
    obstacles = {node.name: wipe_obstacle(control.system, node) for node in control.nodes}
    return [MissingPrivilege(name, "wipe", why, hint) for name, why in obstacles.items() if why]
