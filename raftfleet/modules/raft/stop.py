"""`raft_stop`: a signal, and the exit measured on the host."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

from raftfleet.cluster import select
from raftfleet.errors import PrerequisiteError, UnreachableError
from raftfleet.faults import Stop, inject
from raftfleet.playbook.module import Argument, Result, Status

from .fault_module import FaultModule, fault_arguments

if TYPE_CHECKING:
    from collections.abc import Mapping

    from raftfleet.cluster import RaftView
    from raftfleet.playbook.module import ModuleContext

__all__ = ["RaftStop"]


class RaftStop(FaultModule):
    """Signal nodes one after another and wait until each is gone, leaders last.

    In a drill the quorum guard comes first: what stays must be a majority of every voter set
    of every group. A node that is still alive when its grace is over is a finding, not a failure.
    Where hosts do not answer the nodes on others are stopped all the same, except in a drill; the
    host is unreachable then if one of its nodes was to be stopped.
    Arguments: ``node`` (whom to stop, wanted), ``signal`` (default INT), ``grace`` (seconds,
    default 25).
    Returns: node (the first), nodes, groups (those the first one led), exited (bool: all gone).
    Check mode: "changed" when something would be stopped. Idempotence: what is down stays down.
    """

    name = "raft_stop"
    arguments = fault_arguments(
        signal=Argument(default="INT", choices=("INT", "TERM", "KILL")),
        grace=Argument("float", default=25.0),
    )

    def look(self) -> RaftView:
        """Return the state of the cluster; `strike` asks again where a host may be silent."""
        return self.control.look() if self.control.guarded else self.control.view

    def strike(
        self, view: RaftView, arguments: Mapping[str, Any], context: ModuleContext
    ) -> Result:
        """Stop each in turn."""
        control = self.control
        silent = {} if control.guarded else control.look_at_reachable()
        view = view if control.guarded else control.view
        chosen = set(select(view, arguments["node"]))
        if not (control.heals or context.check_mode) and control.keep_down(
            chosen.intersection(view.down)
        ):
            control.look_at_reachable()  # a host may have started its node just before
            view = control.view
        up = (node for node in view.leaders_last if node in chosen and node in view.up)
        wanted = self.within_limit(node for node in up if node not in silent)
        led = list(view.led_by(wanted[0])) if wanted else []
        signal, grace = arguments.get("signal", "KILL"), arguments["grace"]  # `raft_kill` has none
        alive = []
        for node in tuple(wanted) if not context.check_mode else ():
            context.progress(f"stopping {node}")
            try:
                with_all = arguments.get("control_plane", False)
                if not inject(control, Stop(node, signal, grace, with_all=with_all)):
                    alive.append(node)
            except PrerequisiteError as error:
                if not control.give_up(f"stop of {node} was skipped: {error.message}"):
                    raise
                wanted.remove(node)
                if not wanted:
                    values = {"node": node, "nodes": [], "groups": [], "exited": False}
                    return Result(Status.SKIPPED, error.message, values=values)
        if lost := [error for node, error in silent.items() if node in chosen]:
            gone = [] if context.check_mode else [node for node in wanted if node not in alive]
            done = f"{', '.join(gone)} stopped; " if gone else ""
            raise UnreachableError(
                done + "\n".join(error.message for error in lost), hint=lost[0].hint
            )
        values = {
            "node": wanted[0] if wanted else "",
            "nodes": wanted,
            "groups": led,
            "exited": not alive,
        }
        return Result(
            Status.CHANGED if wanted else Status.OK,
            msg=f"still alive {grace:g} s after SIG{signal}: {', '.join(alive)}" if alive else "",
            values=values,
            acted_on=tuple(wanted),
            timed_out=bool(alive),
        )
