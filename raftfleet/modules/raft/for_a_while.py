"""Faults that last for a time, or until they are healed."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from raftfleet.errors import PrerequisiteError
from raftfleet.faults import inject
from raftfleet.playbook.module import Argument, Result, Status

if TYPE_CHECKING:
    from collections.abc import Sequence

    from raftfleet.cluster import Control
    from raftfleet.faults import Fault
    from raftfleet.playbook.module import ModuleContext

__all__ = ["SECONDS", "for_a_while"]

SECONDS: Final = Argument("float")


def for_a_while(
    control: Control,
    nodes: Sequence[str],
    fault: Fault,
    seconds: float | None,
    context: ModuleContext,
) -> Result:
    """Inject a fault into nodes, and undo it after some seconds; without them it stays.

    A drill goes on without a fault that a host cannot have, or that shows no effect, and is
    inconclusive. Outside of drills the task fails. In check mode it is skipped where a host cannot have
    the fault.
    """
    first = nodes[0] if nodes else ""
    values = {"node": first, "nodes": list(nodes), "groups": list(control.view.led_by(first))}
    if not nodes:
        return Result(values=values)
    if context.check_mode:
        if missing := fault.missing(control):
            return Result(Status.SKIPPED, missing, values=values)
    else:
        context.progress(f"{fault.kind}: {', '.join(nodes)}")
        what = f"{fault.kind} of {', '.join(nodes)}"
        try:
            seen = inject(control, fault)
        except PrerequisiteError as error:
            if not control.give_up(f"{what} was skipped: {error.message}"):
                raise
            return Result(Status.SKIPPED, error.message, values=values)
        if not seen:
            why = f"{what}: its effect was not seen, so it was undone"
            in_drill = control.give_up(why)
            status = Status.OK if in_drill else Status.FAILED
            return Result(status, why, values=values, timed_out=in_drill)
        if seconds is not None:
            try:
                control.waits.let_pass(seconds, f"the {fault.kind} to end")
            finally:
                fault.undo(control, nodes)
    return Result(Status.CHANGED, values=values, acted_on=tuple(nodes))
