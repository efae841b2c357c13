"""Upgrades in a dry run: which node would go from which version to which."""

from __future__ import annotations

from typing import TYPE_CHECKING, Protocol

from msgspec.structs import replace

from raftfleet.cluster import no_way_back

if TYPE_CHECKING:
    from collections.abc import Collection, Sequence

    from raftfleet.cluster import RaftView
    from raftfleet.systems import Node, System

    from .waits import DryRunWaits

__all__ = ["DryRunUpgrades"]

_BRING = 3600.0
_BRINGS = 2.0
"""Seconds that it takes to bring a program, at worst and usually."""


class _Cluster(Protocol):
    """The part of `DryRunCluster` that is used here."""

    system: System
    nodes: tuple[Node, ...]
    view: RaftView
    waits: DryRunWaits

    def node(self, name: str) -> Node: ...
    def note(self, host: str, does: str, worst: float = 0.0, *, usual: float = 0.0) -> None: ...
    def start(self, names: Sequence[str]) -> tuple[str, ...]: ...


class DryRunUpgrades:
    """Stands in for `raftfleet.cluster.upgrades.Upgrades`.

    ``one_way`` says why there would be no way back, and how to accept that.
    """

    def __init__(self, cluster: _Cluster, versions: dict[str, str]) -> None:
        self._cluster = cluster
        self._versions = versions
        self._before = dict(versions)
        self._under_way: dict[str, str] = {}
        self.one_way = ""

    def foresee(self, names: Collection[str], *, one_way: bool, same_version: bool) -> None:
        """Find out whether there is a way back; the steps are shown all the same."""
        del same_version
        nodes = self._cluster.nodes
        new = self._cluster.system.version_to_deploy(nodes[0])
        why = no_way_back(self._cluster.system, self._versions, new)
        if why and {*names} >= {node.name for node in nodes}:
            accept = "" if one_way else "; it needs -e one_way=true"
            self.one_way = f"there is no way back once every node runs {new}: {why}{accept}"

    def begin(self, name: str) -> None:
        """Remember to which version a node is about to go."""
        self._under_way[name] = self._cluster.system.version_to_deploy(self._cluster.node(name))

    def go_back(self, name: str) -> None:
        """Let it go to the version that it had."""
        self._under_way[name] = self._before.get(name, "")

    def harm(self, name: str) -> str:
        """Return what is done to a node that is stopped, if that is an upgrade."""
        if name not in self._under_way:
            return ""
        old, new = self._versions.get(name, ""), self._under_way[name]
        return " ".join(["upgrade", *([old] if old else []), *(["to", new] if new else [])])

    def end(self, name: str, *, back: bool) -> str:
        """Start the node with its new version."""
        cluster = self._cluster
        what = "what it ran before" if back else "its new program or settings"
        cluster.note(name, f"bring {what}", _BRING, usual=_BRINGS)
        cluster.start([name])
        cluster.waits.converged(None, [name])
        cluster.waits.agreement()
        self._versions[name] = version = self._under_way.pop(name, "")
        others = tuple(node for node in cluster.view.upgraded if node != name)
        cluster.view = replace(cluster.view, upgraded=others if back else (*others, name))
        return version
