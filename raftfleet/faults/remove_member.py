"""The fault of a node that was removed from its cluster; putting it back undoes it."""

from __future__ import annotations

from typing import TYPE_CHECKING, ClassVar

from raftfleet.cluster.supervisors import is_foreign
from raftfleet.journal.values import MemberState

if TYPE_CHECKING:
    from collections.abc import Sequence

    from raftfleet.cluster import Control

__all__ = ["RemoveMember"]


class RemoveMember:
    """Remove a node from its cluster, whether it runs or not.

    It has no ``targets``: the voters that remain need no quorum with it. Whether they have one
    without it is what `Members.check_removal` checks.
    """

    kind: ClassVar[str] = "remove-member"
    targets: tuple[str, ...] = ()

    def __init__(self, node: str, timeout: float | None) -> None:
        self.node = node
        self.timeout = timeout

    def missing(self, control: Control) -> str:
        """Return why the node could not be put back, where a drill has to."""
        return self.cannot_put_back(control, self.node) if control.heals else ""

    @staticmethod
    def cannot_put_back(control: Control, node: str) -> str:
        """Return why a node could not be put back: that takes empty data, and a start."""
        system = control.system
        if system.deploy is None:
            return (
                f"nothing could start {node} again: the adapter of {system.name} has no part deploy"
            )
        if is_foreign(control.node(node).variables) or not control.members.may_wipe(node):
            return (
                f"{node} could not be put back: a removed node needs empty data, and raftfleet wipes "
                "only what it deployed"
            )
        return ""

    def inject(self, control: Control) -> bool:
        """Remove it."""
        control.change_member(self.node, MemberState.ABSENT, self.timeout)
        return True

    @classmethod
    def injected(cls, control: Control) -> tuple[str, ...]:
        """Return the nodes that this run removed and that are no voters again."""
        return control.removed

    @classmethod
    def undo(cls, control: Control, nodes: Sequence[str]) -> None:
        """Put them back."""
        for node in nodes:
            control.members.put_back(node)
