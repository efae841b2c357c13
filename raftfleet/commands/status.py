"""Collects the information that `raftfleet status` shows.

This includes each node's state, the run that currently has the cluster locked, and the faults that
killed runs left behind.
"""

import shlex
from collections.abc import Collection, Iterator

from raftfleet.cluster import (
    Control,
    LockStatus,
    denials,
    diagnose_statuses,
    is_setup_missing,
    status_errors,
)
from raftfleet.cluster.inspection.hidden_processes import HIDDEN_NODE
from raftfleet.cluster.membership.unlisted import compare_membership
from raftfleet.domain.cluster.agreement import reported_problem, stalled_replicas
from raftfleet.domain.cluster.cluster_state import ClusterState, ProcessState
from raftfleet.domain.cluster.takeover import describe_arbitrators, failover_obstacles, no_failover
from raftfleet.domain.diagnosis import Diagnosis, diagnoses_of
from raftfleet.domain.values import MemberState
from raftfleet.errors import ExitCode, worst
from raftfleet.util.record import Record
lazy from raftfleet.session.session import Session

__all__ = ["ClusterStatus", "advice_for_stuck_nodes", "look_at_cluster"]


class ClusterStatus(Record, frozen=True):
    """The result of querying a cluster for `raftfleet status`.

    ``cluster_state`` is None if no node could be read. ``diagnoses`` explains why nodes could not be
    read. ``notes`` holds further lines for the user, for example about another run that is in
    progress or a replica that is stuck. `runnable` has to complete the commands in them.
    """

    cluster_state: ClusterState | None
    diagnoses: tuple[Diagnosis, ...]
    notes: tuple[str, ...]
    exit_code: ExitCode

    @property
    def unread(self) -> list[str]:
        """The nodes that could not be read."""
        return sorted({node for diagnosis in self.diagnoses for node in diagnosis.messages})


def look_at_cluster(session: Session) -> ClusterStatus:
    """Query every node and host once, and return the cluster's status."""
    control = session.control()
    control.cluster.describe(with_advice=False)
    silent = control.look_at_reachable()
    before = session.recorder.cluster_state
    unlisted = compare_membership(control.cluster, session.fleet.command_to_add_hosts)
    trouble = control.waits.disagreement()
    diagnoses = (*diagnoses_of(silent), *(_diagnose_nodes(control, silent) if trouble else ()))
    names, down = control.cluster.names, before.nodes_in_state(ProcessState.DOWN)
    notes = [f"warning: {unlisted}"] if unlisted else []
    if hidden := [name for name in names if control.cluster.process(name).hidden]:
        notes.append(f"{', '.join(hidden)}: {HIDDEN_NODE}")
    if len(down) == len(names):
        notes.append("no node is up: start them with `raftfleet up`")
    else:
        notes += _failover_notes(control, diagnoses, agrees=not trouble)
        notes += _arbitrators(control)
    notes += [
        *_advice_for_unready_nodes(control),
        *_lock_and_residue(control),
        *advice_for_stuck_nodes(control, before),
    ]
    is_healthy = trouble is None and not reported_problem(session.recorder.cluster_state)
    code = ExitCode.PASSED if is_healthy else ExitCode.TASK_FAILED
    if silent:
        code = worst(error.exit_code for error in silent.values())
    is_seen = len(silent) < len(names) and len(down) < len(names)
    cluster_state = session.recorder.cluster_state if is_seen else None
    return ClusterStatus(cluster_state, diagnoses, tuple(notes), code)


def _diagnose_nodes(control: Control, unreachable: Collection[str]) -> tuple[Diagnosis, ...]:
    """Return why nodes on reachable hosts deny access, or return no status."""
    accesses = {name: at for name, at in control.accesses().items() if name not in unreachable}
    # The object that has a product's leader can only be looked up with the login of the writes.
    denied = denials(control.system, accesses, writes=control.system.setup is not None)
    explained = {*unreachable, *(node for diagnosis in denied for node in diagnosis.messages)}
    unknown = control.recorder.cluster_state.nodes_in_state(ProcessState.UNKNOWN)
    errors = status_errors(control.cluster, [name for name in unknown if name not in explained])
    return (*denied, *diagnose_statuses(control.cluster, errors))


def _failover_notes(
    control: Control, diagnoses: Collection[Diagnosis], *, agrees: bool
) -> Iterator[str]:
    """Yield why the cluster has no leader, or could not elect another.

    A node that could not be read can be the leader or its successor. Only the reports of the other
    nodes are repeated in that case.
    """
    state, setup = control.recorder.cluster_state, control.system.setup
    unread = {node for diagnosis in diagnoses for node in diagnosis.messages}
    if not unread:
        yield from failover_obstacles(state)
        if setup and not agrees and is_setup_missing(control.cluster):
            yield f"there is no leader, because {setup.name} does not exist: each drill creates it"
    elif not unread.issuperset(state.live()) and (why := no_failover(state)):
        yield f"the nodes that could be read would not fail over: {why}"


def _arbitrators(control: Control) -> Iterator[str]:
    """Yield a note if the cluster has voting members whose status raftfleet cannot read."""
    if control.system.votes(control.nodes[0]).arbitrators is None:
        return
    for name in control.recorder.cluster_state.live()[:1]:
        if count := control.system.votes(control.cluster.settings.as_running(name)).arbitrators:
            yield describe_arbitrators(count)


def advice_for_stuck_nodes(control: Control, before: ClusterState) -> Iterator[str]:
    """Yield a restart suggestion for each lagging replica that has stopped applying entries.

    ``before`` is an earlier cluster state, which is compared with the current state.
    """
    for name in stalled_replicas(before, control.recorder.cluster_state, control.cluster.names):
        limit = f"--limit {shlex.quote(name)}"
        restart = f"`raftfleet down {limit} && raftfleet up {limit}`"
        yield f"{name} lags and has stopped applying entries; a restart may help: {restart}"


def _advice_for_unready_nodes(control: Control) -> Iterator[str]:
    step = control.system.after_start
    unready = control.recorder.cluster_state.not_ready()
    if step and (names := [*filter(control.cluster.after_start.is_owed, unready)]):
        yield f"to run the step `{step.name}` on {', '.join(names)}: `raftfleet heal`"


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
        now = "`raftfleet heal` starts it" if down else "it is up again"
        if residue.fault:
            now = "`raftfleet heal` undoes it"
        if residue.removed:
            back = control.members.state(residue.node) is MemberState.VOTER
            now = "it is a voter again" if back else "`raftfleet heal` adds it again"
        yield f"{residue.describe()} ({now})"
