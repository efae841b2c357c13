"""Whether the hosts let us do what playbooks are about to do to nodes that others deployed."""

from __future__ import annotations

from concurrent.futures import ThreadPoolExecutor
from contextlib import nullcontext, suppress
from typing import TYPE_CHECKING, Final

from raftfleet.errors import UnreachableError

if TYPE_CHECKING:
    from collections.abc import Callable, Mapping, Sequence

    from raftfleet.cluster import Control, MissingPrivilege
    from raftfleet.cluster.watchdogs import Watchdog
    from raftfleet.playbook import Playbook
    from raftfleet.systems import Node

__all__ = [
    "all_missing_privileges",
    "by_reason",
    "faults_lacking",
    "find_watchdogs",
    "rights_lacking",
]

_USES: Final = {
    "raft_kill": {"kill", "stop"},
    "raft_stop": {"stop"},
    "raft_start": {"start"},
    "raft_heal": {"start"},
}


def rights_lacking(control: Control, playbooks: Sequence[Playbook]) -> list[MissingPrivilege]:
    """Return the rights that these playbooks need and hosts do not give; no command is run as root.

    Hosts that do not answer are left out: the playbook will say so.
    """
    if any(map(_empties_nodes, playbooks)):
        return _never_emptied(control)
    uses = {"ask", "read"}
    for playbook in playbooks:
        own = set().union(*(_USES.get(name, ()) for name in playbook.modules))
        heals = {"start"} if own and any(play.extensions for play in playbook.plays) else set()
        uses |= own | heals
    missing = all_missing_privileges(control, skip_unreachable=True)
    return [privilege for privilege in missing if privilege.use in uses]


def all_missing_privileges(
    control: Control, *, skip_unreachable: bool = False
) -> list[MissingPrivilege]:
    """Return every privilege that any drill could need and that the login user is missing."""
    from raftfleet.cluster import missing_privileges  # noqa: PLC0415 - only for a cluster

    nodes = [node for node in control.nodes if control.limit is None or node.name in control.limit]

    def ask(node: Node) -> tuple[MissingPrivilege, ...]:
        with suppress(UnreachableError) if skip_unreachable else nullcontext():
            transport = control.transport(node.name)
            return missing_privileges(control.system, control.cluster.name, node, transport)
        return ()

    with ThreadPoolExecutor(len(nodes) or 1, "rights") as pool:
        return [privilege for missing in pool.map(ask, nodes) for privilege in missing]


def faults_lacking(
    control: Callable[[], Control], playbooks: Sequence[Playbook]
) -> dict[tuple[str, str], str]:
    """Return what hosts lack for the faults of drills, by the kind of fault and the node.

    A host that does not answer lacks an answer. ``control`` is called if there are such faults.
    """
    drills = [book for book in playbooks if any(play.extensions for play in book.plays)]
    if not drills:
        return {}
    from raftfleet.faults import injected_by  # noqa: PLC0415 - only for drills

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
            return {("", node.name): f"not asked what its host lacks: {error.message}"}

    limit = cluster.limit
    nodes = [node for node in cluster.nodes if limit is None or node.name in limit]
    with ThreadPoolExecutor(len(nodes) or 1, "lacking") as pool:
        return {key: why for found in pool.map(ask, nodes) for key, why in found.items() if why}


def find_watchdogs(control: Control) -> dict[str, Watchdog]:
    """Return the watchdog devices of the nodes, by node; unreachable hosts are skipped."""

    def query(node: Node) -> Watchdog | None:
        with suppress(UnreachableError):
            return control.host_faults.watchdog(node.name)
        return None

    with ThreadPoolExecutor(len(control.nodes), "watchdog") as pool:
        return {watchdog.node: watchdog for watchdog in pool.map(query, control.nodes) if watchdog}


def by_reason(lacks: Mapping[tuple[str, str], str]) -> list[str]:
    """Return what hosts lack, once for all that lack the same."""
    nodes: dict[str, dict[str, None]] = {}
    for (_, node), why in lacks.items():
        nodes.setdefault(why.removeprefix(f"{node}: "), {})[node] = None
    return [f"{', '.join(names)}: {why}" for why, names in nodes.items()]


def _empties_nodes(playbook: Playbook) -> bool:
    """Whether a playbook stops nodes to empty their data; in a drill its variables decide about that."""
    drills = any(play.extensions for play in playbook.plays)
    return not drills and {"raft_stop", "raft_wipe"} <= playbook.modules


def _never_emptied(control: Control) -> list[MissingPrivilege]:
    """Refuse it before the first node is stopped: `raft_wipe` would refuse it only after that."""
    from raftfleet.cluster import MissingPrivilege, external_supervisor  # noqa: PLC0415 - as above

    found = [(node, external_supervisor(control.system, node, "")) for node in control.nodes]
    return [
        MissingPrivilege(
            node.name,
            "wipe",
            f"others deployed {node.name} ({supervisor}), so its data is never emptied",
            "leave out --clean: such a cluster is drilled as it is",
        )
        for node, supervisor in found
        if supervisor is not None
    ]
