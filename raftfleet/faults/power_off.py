"""The fault of nodes whose power goes: what they had not synced to their disks is gone."""

from __future__ import annotations

from pathlib import Path
from typing import TYPE_CHECKING, ClassVar, Final

from raftfleet.cluster.concurrently import on_each
from raftfleet.cluster.host_faults import FaultPlan

from .host_fault import HostFault, functions_of, lacking_with_data

if TYPE_CHECKING:
    from collections.abc import Sequence

    from raftfleet.cluster import Control

__all__ = ["PowerOff"]

_GRACE: Final = 10.0
"""Seconds that a killed process may take to end: its last write may have to fail first."""


class PowerOff(HostFault):
    """Cut the power of the nodes' disks at the same moment, and kill the nodes.

    The disks are mounted again by the undo, and the nodes are started then.
    """

    kind: ClassVar[str] = "power-off"

    def missing(self, control: Control) -> str:
        """Return why nobody knows the disks, or why their power cannot be cut without harm to others."""
        return lacking_with_data(control, self.plan(control))

    @classmethod
    def lacking(cls, control: Control, node: str) -> str:
        """Return why this node's disk cannot lose power."""
        return cls([node]).missing(control)

    def plan(self, control: Control) -> FaultPlan:
        """Return the directories whose disks lose power."""
        data = {name: control.cluster.data_folder(name) for name in self.targets}
        here = Path(__file__).parent
        strikes = {
            f"strikes_{language}": (here / f"cut_power.{ending}").read_text(encoding="utf-8")
            for language, ending in (("python", "py"), ("perl", "pl"))
        }
        return FaultPlan(
            self.kind,
            self.kind,
            self.targets,
            functions_of("process", "node_processes", "power_off"),
            {name: {"data": data[name], **strikes} for name in self.targets},
            does={
                name: f"cut the power of the disk of {data[name]}, so that it forgets what was not "
                "synced, and kill the node"
                for name in self.targets
            },
            concurrently=True,
        )

    def inject(self, control: Control) -> bool:
        """Cut the power, then let the processes end that stand still since."""
        if not super().inject(control):
            control.cluster.start(self.targets)
            return False
        led = {name: control.cluster.led.get(name, {}) for name in self.targets}
        failed = on_each(
            self.targets,
            lambda name: control.cluster.stop(name, "KILL", _GRACE, heals=control.heals),
        )
        control.cluster.led |= led  # when the power went, not now
        for error in failed.values():
            raise error
        return True

    @classmethod
    def restore(cls, control: Control, nodes: Sequence[str]) -> None:
        """Mount the disks again, of all that lost power together with these nodes."""
        super().undo(control, nodes)

    @classmethod
    def undo(cls, control: Control, nodes: Sequence[str]) -> None:
        """Mount the disks again and start the nodes."""
        if nodes:
            cls.restore(control, nodes)
            control.cluster.start(nodes)
