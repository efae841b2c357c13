"""`raft_stop`: stop nodes with a signal, and measure the time of the exit on the host."""

from collections.abc import Mapping
from typing import Any

from raftfleet.cluster import RaftView, select
from raftfleet.errors import PrerequisiteError, UnreachableError
from raftfleet.faults import Stop, inject
from raftfleet.faults.stop import AUTO, SIGNALS, signal_for
from raftfleet.faults.stop_quorum import stop_together, voters_to_stop_together
from raftfleet.playbook.module import Argument, ModuleContext, Result, Status
from raftfleet.util.reasons import Cause, FaultSkipped
lazy from raftfleet.faults.across_clusters import AcrossClusters

from .fault_module import fault_arguments
from .host_wide import HostWideModule
from .proxies import NO_STANDBY, PROXIES, fail_proxies

__all__ = ["RaftStop"]


class RaftStop(HostWideModule):
    """Stop nodes with a signal, one at a time and leaders last, and wait for each to exit.

    In a drill, the task fails if stopping the nodes would break the quorum of any Raft group. A
    node that is still running after ``grace`` seconds is listed in the drill's report, but does not
    fail the task.

    Outside a drill, an unreachable host does not prevent the nodes on other hosts from being
    stopped. The task then ends as unreachable if a target node is on that host.

    A Kafka node needs the controller quorum to shut down. If the task ends that quorum outside a
    drill, it stops the voters last and concurrently. A voter that is still waiting for the quorum
    after ``grace`` seconds is killed.

    Arguments:
        node: The target nodes (required). Nodes that are already down are skipped. ``proxies``
            selects each proxy that has a standby instead, as in the drill `lose-proxy`: it stays down
            until the application works without it, and is started again before the next one.
        signal: The signal to send. The default, ``auto``, is INT for a node that raftfleet deployed,
            and the product's signal for a node that was started by hand. A unit, a container, a pod
            and a `stop` command in `raft_commands` send their own signal in place of INT and TERM.
        grace: The seconds that a node is given to exit (default 25).

    The result has the keys `nodes` (the target nodes), `node` (the first of them) and `groups` (the
    Raft groups of which that node was leader). `exited` is true if all processes exited. Check mode
    changes nothing, and reports "changed" if a node would be stopped.
    """

    name = "raft_stop"
    arguments = fault_arguments(
        signal=Argument(default=AUTO, choices=SIGNALS),
        grace=Argument("float", default=25.0),
    )

    def look(self) -> RaftView:
        """Return which nodes are up and which are leaders, to resolve the task's `node` argument.

        A drill that must preserve the quorum needs current data, so the nodes are queried now.
        Otherwise the last known state is returned, so that one unreachable host does not prevent
        stopping the other nodes.
        """
        return self.control.look() if self.control.guarded else self.control.view

    def inject_fault(
        self, view: RaftView, arguments: Mapping[str, Any], context: ModuleContext
    ) -> Result:
        """Stop the selected nodes, or the proxies."""
        if arguments["node"] == PROXIES and PROXIES not in view.nodes:
            return fail_proxies(self.control, context) or self.skipped(NO_STANDBY, Cause.INHERENT)
        return super().inject_fault(view, arguments, context)

    def inject_across_clusters(self, fault: AcrossClusters, arguments: Mapping[str, Any]) -> bool:
        """Stop nodes that can belong to several clusters, as for `node: zone NAME`.

        Return whether their processes exited.
        """
        return fault.stop(arguments.get("signal", "KILL"), arguments["grace"])

    def inject_into_cluster(
        self, view: RaftView, arguments: Mapping[str, Any], context: ModuleContext
    ) -> Result:
        """Stop the selected nodes one at a time."""
        control = self.control
        silent = {} if control.guarded else control.look_at_reachable()
        view = view if control.guarded else control.view
        chosen = set(select(view, arguments["node"]))
        if not (control.undoes_faults or context.check_mode) and control.keep_down(
            chosen.intersection(view.down)
        ):
            control.look_at_reachable()  # a host may have just restarted its node automatically
            view = control.view
        up = (node for node in view.leaders_last if node in chosen and node in view.up)
        wanted = self.within_limit(node for node in up if node not in silent)
        led = list(view.led_by(wanted[0])) if wanted else []
        signal, grace = arguments.get("signal", "KILL"), arguments["grace"]  # `raft_kill` has none
        alive = []
        stopping = [] if context.check_mode else list(wanted)
        if stopping[1:] and not control.guarded:  # a refusal must not leave some nodes stopped
            control.check_quorum(stopping)
        together = voters_to_stop_together(control, view, stopping) if signal != "KILL" else []
        for node in (node for node in stopping if node not in together):
            context.progress(f"stopping {node}")
            try:
                with_all = arguments.get("control_plane", False)
                if not inject(control, Stop(node, signal, grace, with_all=with_all)):
                    alive.append(node)
            except PrerequisiteError as error:
                if not control.declare_inconclusive(
                    FaultSkipped(f"stop of {node}", error.as_reason())
                ):
                    raise
                wanted.remove(node)
                if not wanted:
                    values = {"node": node, "nodes": [], "groups": [], "exited": False}
                    return Result(Status.SKIPPED, error.message, values=values)
        stuck, killed = stop_together(control, together, signal, grace, context.progress)
        alive += stuck
        signal = signal_for(control, alive[0], signal) if alive else signal
        notes = {
            f"still alive {grace:g} s after SIG{signal}": alive,
            "killed, because a graceful shutdown needs a quorum": killed,
        }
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
            msg="; ".join(f"{note}: {', '.join(nodes)}" for note, nodes in notes.items() if nodes),
            values=values,
            acted_on=tuple(wanted),
            timed_out=bool(alive),
        )
