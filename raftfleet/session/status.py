"""Look at a cluster once: every node's own view, who holds the lock, what dead runs left."""

from __future__ import annotations

import shlex
from typing import TYPE_CHECKING

from raftfleet.cluster import LockStatus, refusals
from raftfleet.errors import ExitCode, worst
from raftfleet.journal import ProcessState, failover_obstacles
from raftfleet.journal.agreement import stalled_replicas
from raftfleet.journal.values import MemberState
from raftfleet.record import Record

if TYPE_CHECKING:
    from collections.abc import Iterator

    from raftfleet.cluster import Control
    from raftfleet.errors import RaftfleetError
    from raftfleet.journal import ClusterState

    from .options import RunOptions
    from .session import Session

__all__ = ["ClusterStatus", "advice_for_stuck_nodes", "look_at_cluster"]


class ClusterStatus(Record, frozen=True):
    """What one look showed.

    ``cluster_state`` is None when no node answered. ``errors`` are those of nodes that could not be asked,
    ``notes`` lines about the lock, dead runs and nodes that need help.
    """

    cluster_state: ClusterState | None
    errors: tuple[RaftfleetError, ...]
    notes: tuple[str, ...]
    exit_code: ExitCode


def look_at_cluster(session: Session) -> ClusterStatus:
    """Ask every node and host once."""
    control = session.control()
    control.cluster.describe()
    silent = control.look_at_reachable()
    before = session.recorder.cluster_state
    trouble = control.waits.disagreement()
    refused = refusals(control.system, control.accesses(), writes=False) if trouble else []
    names = control.cluster.names
    notes = []
    if len(before.nodes_in_state(ProcessState.DOWN)) == len(names):
        notes.append(f"no node is up: {_command('up', session.options)} starts them")
    else:
        notes += failover_obstacles(session.recorder.cluster_state)
    notes += [*_leftovers(control), *advice_for_stuck_nodes(control, before, session.options)]
    answered = len(silent) < len(names) and len(before.nodes_in_state(ProcessState.DOWN)) < len(
        names
    )
    errors = (*silent.values(), *refused)
    code = ExitCode.PASSED if trouble is None else ExitCode.TASK_FAILED
    if silent:
        code = worst(error.exit_code for error in silent.values())
    cluster_state = session.recorder.cluster_state if answered else None
    return ClusterStatus(cluster_state, errors, tuple(notes), code)


def advice_for_stuck_nodes(
    control: Control, before: ClusterState, options: RunOptions
) -> Iterator[str]:
    """Yield what to do about nodes that have stopped applying what the others have."""
    for name in stalled_replicas(before, control.recorder.cluster_state, control.cluster.names):
        restart = " && ".join(_command(one, options, "--limit", name) for one in ("down", "up"))
        yield f"{name} lags and applies nothing more; a restart may help: {restart}"


def _command(name: str, options: RunOptions, *more: str) -> str:
    """Return a command line of ours for this cluster."""
    inventories = [word for path in options.inventories for word in ("-i", str(path))]
    return shlex.join(["raftfleet", name, *inventories, *more])


def _leftovers(control: Control) -> Iterator[str]:
    """Yield who holds the cluster lock, and what dead runs left stopped."""
    lock = control.cluster.lock
    seen = lock.look().values() if lock else ()
    holders = {
        one.token: one.describe() for one in seen if isinstance(one, LockStatus) and one.token
    }
    yield from (f"cluster lock: {holder}" for holder in holders.values())
    for one in control.cluster.leftovers()[0]:
        down = control.recorder.cluster_state.node(one.node).process is ProcessState.DOWN
        now = "raftfleet heal starts it" if down else "it is up again"
        if one.fault:
            now = "raftfleet heal undoes it"
        if one.removed:
            back = control.members.state(one.node) is MemberState.VOTER
            now = "it is a voter again" if back else "raftfleet heal puts it back"
        yield f"{one.describe()} ({now})"
