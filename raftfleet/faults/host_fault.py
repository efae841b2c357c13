"""The faults that scripts on the hosts inject and undo; see `raftfleet.cluster.host_faults`."""

from __future__ import annotations

from pathlib import Path
from typing import TYPE_CHECKING, ClassVar, Self

from raftfleet.cluster.host_shell import with_includes

if TYPE_CHECKING:
    from collections.abc import Sequence

    from raftfleet.cluster import Control
    from raftfleet.cluster.host_faults import FaultPlan

__all__ = ["HostFault", "functions_of", "lacking_with_data", "neighbour"]


def functions_of(*scripts: str) -> str:
    """Return shell scripts of this folder as one: what several kinds share, and that of the kind."""
    here = Path(__file__).parent
    texts = ((here / f"{name}.sh").read_text(encoding="utf-8") for name in scripts)
    return with_includes("".join(texts))


def neighbour(control: Control, target: str) -> str:
    """Return another node on the host of this one; empty when there is none."""
    machine = control.node(target).identity.machine
    others = (one for one in control.nodes if one.name != target)
    return next((one.name for one in others if one.identity.machine == machine), "")


def lacking_with_data(control: Control, plan: FaultPlan) -> str:
    """Return what is not known of the nodes' folders, or what their hosts lack."""
    for name, given in plan.variables.items():
        if not given["data"]:
            system = control.system.name
            return f"{name}: nothing says where it keeps its data: name the folder in `data` of the description of {system}"
    return control.host_faults.lacking(plan)


class HostFault:
    """A kind of fault that is described by a `FaultPlan`."""

    kind: ClassVar[str]
    targets: tuple[str, ...]

    @classmethod
    def of_all(cls, nodes: Sequence[str]) -> Self:
        """Return some fault of this kind, of all these nodes, to ask their hosts what they lack for it."""
        return cls(nodes)

    def __init__(self, nodes: Sequence[str]) -> None:
        self.targets = tuple(nodes)

    def plan(self, control: Control) -> FaultPlan:
        """Return what is to be done on which hosts."""
        raise NotImplementedError

    @classmethod
    def lacking(cls, control: Control, node: str) -> str:
        """Return what a node's host lacks for any fault of this kind."""
        return control.host_faults.lacking(cls.of_all([node]).plan(control))

    def missing(self, control: Control) -> str:
        """Return what the hosts lack for it."""
        return control.host_faults.lacking(self.plan(control))

    def inject(self, control: Control) -> bool:
        """Inject it; return whether it is in effect."""
        return control.host_faults.inject(self.plan(control))

    @classmethod
    def injected(cls, control: Control) -> tuple[str, ...]:
        """Return the nodes that have it."""
        return control.host_faults.nodes_with(cls.kind)

    @classmethod
    def undo(cls, control: Control, nodes: Sequence[str]) -> None:
        """Undo it on these nodes, and on those that have it together with them."""
        control.host_faults.undo(cls.kind, nodes)
