"""Collects the information that `raftfleet status` shows.

This includes each node's state, the run that currently has the cluster locked, and the faults that
killed runs left behind.
"""

from __future__ import annotations

import shlex
from typing import TYPE_CHECKING

from raftfleet.cluster import (
    LockStatus,
    describe_no_status,
    is_setup_missing,
    refusals,
    status_errors,
)
from raftfleet.cluster.inspection.hidden_processes import HIDDEN_NODE
from raftfleet.cluster.membership.unlisted import compare_membership
from raftfleet.errors import ExitCode, worst
from raftfleet.journal import ProcessState, failover_obstacles
from raftfleet.journal.agreement import stalled_replicas
from raftfleet.journal.takeover import describe_arbitrators
from raftfleet.journal.values import MemberState
from raftfleet.util.record import Record

if TYPE_CHECKING:
    from collections.abc import Collection, Iterator

    from raftfleet.cluster import Control
    from raftfleet.errors import RaftfleetError
    from raftfleet.journal import ClusterState
    from raftfleet.project.options import RunOptions
    from raftfleet.session.session import Session

__all__ = ["ClusterStatus", "advice_for_stuck_nodes", "look_at_cluster"]


class ClusterStatus(Record, frozen=True):
    """The result of querying a cluster for `raftfleet status`.

    ``cluster_state`` is None if no node responded. ``errors`` explains why nodes could not be
    queried. ``notes`` holds further lines for the user, for example about another run that is in
    progress or a replica that is stuck.
    """

    cluster_state: ClusterState | None
    errors: tuple[RaftfleetError, ...]
    notes: tuple[str, ...]
    exit_code: ExitCode


def look_at_cluster(session: Session) -> ClusterStatus:
    """Query every node and host once, and return the cluster's status."""
    control = session.control()
    control.cluster.describe()
    silent = control.look_at_reachable()
    before = session.recorder.cluster_state
    unlisted = compare_membership(control.cluster, session.fleet.command_to_add_hosts)
    trouble = control.waits.disagreement()
    refused = refusals(control.system, control.accesses(), writes=False) if trouble else []
    names = control.cluster.names
    notes = [f"warning: {unlisted}"] if unlisted else []
    if hidden := [name for name in names if control.cluster.process(name).hidden]:
        notes.append(f"{', '.join(hidden)}: {HIDDEN_NODE}")
    if len(before.nodes_in_state(ProcessState.DOWN)) == len(names):
        notes.append(f"no node is up: start them with {_command('up', session.options)}")
    else:
        notes += failover_obstacles(session.recorder.cluster_state)
        notes += _arbitrators(control)
        notes += _why_unknown(control, silent) if trouble and not refused else ()
    notes += [
        *_advice_for_unready_nodes(control, session.options),
        *_lock_and_residue(control),
        *advice_for_stuck_nodes(control, before, session.options),
    ]
    answered = len(silent) < len(names) and len(before.nodes_in_state(ProcessState.DOWN)) < len(
        names
    )
    errors = (*silent.values(), *refused)
    code = ExitCode.PASSED if trouble is None else ExitCode.TASK_FAILED
    if silent:
        code = worst(error.exit_code for error in silent.values())
    cluster_state = session.recorder.cluster_state if answered else None
    return ClusterStatus(cluster_state, errors, tuple(notes), code)


def _why_unknown(control: Control, unreachable: Collection[str]) -> Iterator[str]:
    """Yield the reason why running nodes have no status or no role, if there is a known reason."""
    cluster, setup = control.cluster, control.system.setup
    unknown = control.recorder.cluster_state.nodes_in_state(ProcessState.UNKNOWN)
    if errors := status_errors(cluster, [name for name in unknown if name not in unreachable]):
        yield describe_no_status(cluster, errors)
    elif setup and is_setup_missing(cluster):
        yield f"there is no leader, because {setup.name} does not exist: each drill creates it"


def _arbitrators(control: Control) -> Iterator[str]:
    """Yield a note if the cluster has voting members whose status raftfleet cannot read."""
    if control.system.votes(control.nodes[0]).arbitrators is None:
        return
    for name in control.recorder.cluster_state.live()[:1]:
        if count := control.system.votes(control.cluster.settings.as_running(name)).arbitrators:
            yield describe_arbitrators(count)


def advice_for_stuck_nodes(
    control: Control, before: ClusterState, options: RunOptions
) -> Iterator[str]:
    """Yield a restart suggestion for each lagging replica that has stopped applying entries.

    ``before`` is an earlier cluster state, which is compared with the current state.
    """
    for name in stalled_replicas(before, control.recorder.cluster_state, control.cluster.names):
        restart = " && ".join(
            _command(action, options, "--limit", name) for action in ("down", "up")
        )
        yield f"{name} lags and has stopped applying entries; a restart may help: {restart}"


def _advice_for_unready_nodes(control: Control, options: RunOptions) -> Iterator[str]:
    step = control.system.after_start
    names = control.recorder.cluster_state.not_ready()
    if step and any(step.is_needed(control.node(name)) for name in names):
        yield f"to run the step `{step.name}` on {', '.join(names)}: {_command('heal', options)}"


def _command(name: str, options: RunOptions, *more: str) -> str:
    """Return a raftfleet command line that uses this run's inventories and cluster."""
    inventories = [word for path in options.inventories for word in ("-i", str(path))]
    cluster = ["--cluster", options.cluster] if options.cluster else []
    return shlex.join(["raftfleet", name, *inventories, *cluster, *more])


def _lock_and_residue(control: Control) -> Iterator[str]:
    """Yield status lines that show which run has the cluster locked and what killed runs left."""
    lock = control.cluster.lock
    seen = lock.look().values() if lock else ()
    holders = {
        status.token: status.describe()
        for status in seen
        if isinstance(status, LockStatus) and status.token
    }
    yield from (f"cluster lock: {holder}" for holder in holders.values())
    residues, unchecked = control.cluster.find_residue()
    if unchecked:
        yield f"not checked for faults that are still active: {', '.join(unchecked)}"
    for residue in residues:
        down = control.recorder.cluster_state.node(residue.node).process is ProcessState.DOWN
        now = "raftfleet heal starts it" if down else "it is up again"
        if residue.fault:
            now = "raftfleet heal undoes it"
        if residue.removed:
            back = control.members.state(residue.node) is MemberState.VOTER
            now = "it is a voter again" if back else "raftfleet heal adds it again"
        yield f"{residue.describe()} ({now})"
