"""What the modules that act on the cluster have in common."""

from __future__ import annotations

from typing import TYPE_CHECKING

from raftfleet.cluster.supervisors import external_supervisor
from raftfleet.errors import TaskError
from raftfleet.modules.base import TaskModule
from raftfleet.playbook.module import Result, Status

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable

    from raftfleet.cluster import Control
    from raftfleet.playbook.module import ModuleContext

__all__ = ["RaftModule"]


class RaftModule(TaskModule):
    """A module that acts on the cluster of the run; it runs once per task by default.

    ``control`` is called when the module runs, so that a playbook can be loaded without a cluster.
    """

    once = True

    def __init__(self, control: Callable[[], Control]) -> None:
        self._control = control

    @property
    def control(self) -> Control:
        """The controls of this run's cluster; `UsageError` when the inventory has none."""
        return self._control()

    def control_as(self, context: ModuleContext) -> Control:
        """Return the controls for a task, which acts as the user that its nodes belong to.

        That user is the same for every command, also those without a playbook (`heal`, `down`) and
        the lock, so the inventory sets it. Raises `TaskError` when the task or its play would
        become another user: every module begins with this, in check mode too.
        """
        control = self.control
        wanted = context.become
        found = control.belonging_to_others(wanted) if wanted is not None else {}
        for node, user in found.items():
            more = "" if wanted == "root" else f", ansible_become_user: {wanted}"
            raise TaskError(
                f"{self.name}: become runs this task as {wanted}, but the node {node} belongs to {user}",
                hint="set it in the inventory, where every command reads it: "
                f"ansible_become: true{more}",
            )
        return control

    def deployable(self, context: ModuleContext) -> Control:
        """Return the controls like `control_as`, for a module that writes files of nodes.

        Raises `TaskError` when others deployed any of them: these are never changed.
        """
        control = self.control_as(context)
        for node in control.nodes:
            if others := external_supervisor(control.system, node, ""):
                raise TaskError(
                    f"{self.name}: others deployed {node.name} ({others}), so raftfleet changes none of "
                    "its files",
                    hint=f"raftfleet can drill it; to have it deployed, take {others.variable} out of the "
                    "inventory",
                )
        return control

    def without(self, part: str) -> Result:
        """Skip a task that needs a part the system's adapter lacks; a drill cannot be judged then."""
        return self.skipped(f"the adapter of {self.control.system.name} has no part {part}")

    def skipped(self, reason: str) -> Result:
        """Skip a task without which a drill cannot be judged."""
        self.control.give_up(f"{self.name}: {reason}")
        return Result(Status.SKIPPED, reason)

    def within_limit(self, nodes: Iterable[str]) -> list[str]:
        """Return the nodes that are about to be changed; `TaskError` when `--limit` excludes any."""
        wanted, limit = list(nodes), self.control.limit
        if limit is not None and (excluded := [node for node in wanted if node not in limit]):
            raise TaskError(
                f"{self.name}: {', '.join(excluded)} would be changed, outside of --limit",
                hint=f"choose among {', '.join(limit)}, or leave out --limit",
            )
        return wanted
