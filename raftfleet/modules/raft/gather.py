"""`raft_gather`: make one node the leader of every Raft group."""

from collections import Counter
from collections.abc import Callable, Mapping
from typing import Any

from raftfleet.errors import TaskError
from raftfleet.faults import Stop, inject
from raftfleet.faults.stop import AUTO, SIGNALS, signal_for
from raftfleet.playbook.module import Argument, ModuleContext, Result, Status
lazy from raftfleet.cluster import RaftView

from .base import RaftModule

__all__ = ["RaftGather"]


class RaftGather(RaftModule):
    """Restart leaders until a single node is the leader of every Raft group.

    Some products accept membership changes only through such a node. If no node leads every Raft
    group after ``tries`` restarts, the drill is marked inconclusive and the playbook should end.

    The module restarts the leader with the fewest Raft groups. If that does not help, it restarts
    the leader with the most. This is needed because some products choose a random election timeout
    only at startup, so a node with a long timeout wins no election until it is restarted. Three
    Raft groups on three nodes take two or three restarts on average, and more than 20 once in
    several thousand runs.

    Arguments:
        tries: The maximum number of restarts (default 20). With 0, the module only checks.
        signal: The signal that stops a node, as for `raft_stop`.
        grace: The seconds that a node is given to exit (default 25).

    The result has the keys `met` (whether it succeeded), `node` (the leader) and `nodes` (the
    restarted nodes). Nothing is restarted in check mode, or if there is already a single leader.
    """

    name = "raft_gather"
    arguments = frozendict(
        {
            "tries": Argument("int", default=20),
            "signal": Argument(default=AUTO, choices=SIGNALS),
            "grace": Argument("float", default=25.0),
        }
    )

    def run(self, arguments: Mapping[str, Any], context: ModuleContext) -> Result:
        """Restart leaders until one node is the leader of every Raft group.

        If that does not succeed, the drill is marked as inconclusive.
        """
        restarted: list[str] = []
        self.checked_control(context)
        tries = 0 if context.check_mode else arguments["tries"]
        choose: Callable[..., str] = min
        while (scattered := _describe_split_leadership(self.control.look())) and len(
            restarted
        ) < tries:
            counts = _counts(self.control.view)
            if not counts:
                break
            victim = choose(
                counts, key=lambda node: (counts[node], node == self.control.view.leader)
            )
            self.within_limit([victim])
            self.pass_gate(victim, context)
            context.progress(f"{scattered}: restarting {victim}")
            self._restart(victim, arguments["signal"], arguments["grace"])
            restarted.append(victim)
            most = max(_counts(self.control.view).values(), default=0)
            better = most > max(counts.values())
            choose = min if better or choose is max else max
        if scattered and not context.check_mode:
            self.control.declare_inconclusive(f"no node is leader of every Raft group: {scattered}")
        return Result(
            Status.CHANGED if restarted else Status.OK,
            msg=f"no node is leader of every Raft group: {scattered}" if scattered else "",
            values={
                "met": not scattered,
                "node": "" if scattered else self.control.view.leader,
                "nodes": restarted,
            },
            acted_on=tuple(restarted),
            timed_out=bool(scattered) and not context.check_mode,
        )

    def _restart(self, victim: str, signal: str, grace: float) -> None:
        control = self.control
        signal = signal_for(control, victim, signal)
        if not inject(control, Stop(victim, signal, grace)):
            raise TaskError(
                f"{victim} is still alive {grace:g} s after SIG{signal}. raft_gather was "
                "restarting it, so that one node becomes leader of every Raft group",
                hint="give raft_gather a longer `grace`, or set `signal: KILL`",
            )
        missing = control.waits.failover(victim, None)
        control.start([victim], timeout=None)
        missing = missing or control.waits.converged(None) or control.waits.agreement(None)
        if missing:
            raise TaskError(
                f"the cluster did not recover after {victim} was restarted: {missing}",
                hint="raft_gather restarts nodes until one node is leader of every Raft "
                "group. Check `raftfleet status` and the log of the restarted node",
            )


def _counts(view: RaftView) -> Counter[str]:
    return Counter(leader for leader in view.leaders.values() if leader)


def _describe_split_leadership(view: RaftView) -> str:
    """Return a text such as "n1 leads a, n2 leads b", or "" if one node leads all Raft groups."""
    if len(set(view.leaders.values())) == 1 and view.leader:
        return ""
    return ", ".join(f"{view.leaders[group] or 'no node'} leads {group}" for group in view.groups)
