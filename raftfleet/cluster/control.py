"""`Control` is the interface through which tasks and drills inspect and change a cluster.

Every change requires the cluster lock, which keeps other raftfleet runs away. During a drill,
faults that would break the quorum are refused unless the drill allows quorum loss.
"""

import threading
from collections.abc import Callable, Collection, Iterator, Sequence
from contextlib import contextmanager
from typing import Final, Self

from raftfleet.domain.cluster.takeover import no_failover, no_successor
from raftfleet.domain.values import MemberState, reaction_of
from raftfleet.errors import (
    NodeError,
    PrerequisiteError,
    RaftfleetError,
    TaskError,
    UnreachableError,
    UsageError,
)
from raftfleet.journal.events import UndoIncomplete
from raftfleet.transport import Command
from raftfleet.util.reasons import Cause, Reason, joined
lazy from raftfleet.journal import Recorder
lazy from raftfleet.systems.protocol import Node, System
lazy from raftfleet.transport.protocol import Transport
lazy from raftfleet.workload.drill_writes import DrillWrites

from .api.direct_address import direct_address
from .consent import Consent, Unrestricted, quorum_loss
from .hosts.host_faults import HostFaults
from .inspection.status_check import describe_no_status, status_errors
from .membership.members import Members
from .membership.operations import Operations
from .membership.quorum_guard import check_fault_allowed, is_too_soon, may_stop
from .nodes import user_to_become
from .process.after_start import after_start_obstacle, host_undo_warning
from .process.dependent_nodes import DependentNodes
from .process.stopped_by_others import HOW_TO_PROCEED, describe_stopped_by_others, stopped_by_others
from .process.unassisted import Unassisted
from .process.upgrades import Upgrades
from .recovery.deadline import HINT_LIMIT
from .related.client_path import PathFinder
from .related.other_clusters import OtherClusters
from .selection import RaftView, view_of
from .triggers import Triggers
from .waits import Waits, silent_nodes
lazy from .api.connections import NodeAccess
lazy from .cluster import Cluster

type StopDcsMembers = Callable[[Control, int | None, float], tuple[str, ...]]

__all__ = ["Control"]

_ASK_TIMEOUT: Final = 20.0
_WITHOUT_QUORUM: Final = 5.0


class Control:
    """The interface through which tasks, faults and drills act on a cluster during one run.

    ``limit`` lists the nodes that tasks are allowed to change (None for all nodes). Setting the
    event ``stop`` interrupts the run, so that waits raise `InterruptedRun`. Neither prevents faults
    from being undone.

    Patroni depends on a second cluster, its DCS (configuration store). The callback ``stop_dcs_members``
    stops DCS members. ``neighbour`` returns the
    `Control` of the DCS, or that of the Patroni cluster if this cluster is the DCS.

    If a task declares the current drill inconclusive, the attribute ``inconclusive_reason`` holds the reason.
    """

    def __init__(
        self,
        cluster: Cluster,
        stop: threading.Event,
        *,
        limit: tuple[str, ...] | None = None,
        neighbour: Callable[[], Control | None] = lambda: None,
        stop_dcs_members: StopDcsMembers | None = None,
    ) -> None:
        self.cluster = cluster
        self.consent: Consent = Unrestricted()
        self.waits = Waits(cluster, stop)
        cluster.restarts.interrupted = stop
        self.writes = DrillWrites(cluster, self.waits, stop, lambda: self.view.down, direct_address)
        self.members = Members(cluster, self.waits)
        self.operations = Operations(cluster, self.waits)
        self.upgrades = Upgrades(cluster, self.waits)
        self.path = PathFinder()
        self.host_faults = HostFaults(cluster, lambda: self.path.get())  # noqa: PLW0108
        self.dependent_nodes = DependentNodes(self, neighbour)
        cluster.track_dependents(self.dependent_nodes)
        self.other_clusters: OtherClusters[Control] = OtherClusters(self)
        self.unassisted = Unassisted(
            cluster, lambda name: self.other_clusters.control(name).cluster, stop
        )
        self.triggers = Triggers(cluster, self.waits, self.look)
        self._stop_dcs_members = stop_dcs_members
        self._guarded = False
        self._undoes_faults = False
        self.limit = limit
        self.inconclusive_reason = ""
        self.drill_obstacle = ""
        """Why the next drill cannot start, such as running nodes that return no status."""
        self._stop = stop
        self._claiming = threading.Lock()

    @property
    def live(self) -> Self:
        """This object, for tasks that need more than a dry run can provide (see `TaskControl`)."""
        return self

    @property
    def now(self) -> float:
        """The current time in seconds on the journal's monotonic clock."""
        return self.cluster.clock.monotonic()

    @property
    def guarded(self) -> bool:
        """Whether faults that would break the quorum or leave no eligible leader are refused."""
        return self._guarded

    @property
    def in_drill(self) -> bool:
        """Whether a drill is running, whose checks will judge what the tasks do."""
        return self.recorder.cluster_state.drill is not None

    @property
    def undoes_faults(self) -> bool:
        """Whether a drill is running that undoes its faults when it ends.

        If so, the hosts store an undo script for each new fault, in case raftfleet crashes.
        """
        return self._undoes_faults

    @contextmanager
    def drill_safety(self, *, guarded: bool, undoes_faults: bool) -> Iterator[None]:
        """Set a drill's safety measures for the duration of the `with` block.

        If ``guarded`` is true, faults that would break the quorum are refused. If ``undoes_faults`` is
        true, faults are undone when the drill ends, even if raftfleet crashes.
        """
        self._guarded, self._undoes_faults = guarded, undoes_faults
        try:
            yield
        finally:
            self._guarded = self._undoes_faults = False

    def stop_dcs_members(self, members: int | None, seconds: float) -> tuple[str, ...]:
        """Stop members of the DCS (Patroni's configuration store) for ``seconds``.

        ``members`` is how many to stop. None means enough to break the quorum of the DCS. Returns
        the names of the members that were stopped.
        """
        if self._stop_dcs_members is None:
            raise UsageError(
                f"cannot stop DCS members: no DCS (external configuration store) is configured for the cluster {self.cluster.name}",
                hint="add the DCS hosts to an inventory group named `store`, or set `store_group` to their group",
            )
        return self._stop_dcs_members(self, members, seconds)

    @property
    def nodes(self) -> tuple[Node, ...]:
        """The nodes, in the inventory's order."""
        return self.cluster.nodes

    @property
    def system(self) -> System:
        """The adapter for the product under test."""
        return self.cluster.system

    @property
    def recorder(self) -> Recorder:
        """The recorder of this run's journal."""
        return self.cluster.recorder

    # --- observation -------------------------------------------------------------------------

    @property
    def view(self) -> RaftView:
        """The latest known cluster state, for templates and selectors. It sends no requests."""
        return view_of(self.cluster)

    def view_for_templates(self) -> RaftView:
        """Return the cluster state for playbook templates.

        During a drill, it first waits for a recent status of each running node. Stale statuses on
        an overloaded controller could wrongly show that there is no leader.
        """
        if self.recorder.cluster_state.drill is not None and silent_nodes(
            self.recorder.cluster_state
        ):
            self.waits.first_statuses()
        return self.view

    @property
    def stopped(self) -> tuple[str, ...]:
        """The nodes that this run stopped and that were not restarted, in inventory order."""
        stopped = self.recorder.cluster_state.stopped_by_us
        return tuple(name for name in self.cluster.names if name in stopped)

    @property
    def removed(self) -> tuple[str, ...]:
        """The nodes that this run removed and that have not become voters again."""
        removed = self.recorder.cluster_state.removed
        return tuple(name for name in self.cluster.names if name in removed)

    def look(self) -> RaftView:
        """Refresh every node's process state and status, and return the resulting cluster state.

        Raises an `UnreachableError` that lists the hosts that did not respond.
        """
        failed = self.cluster.find()
        if failed:
            raise UnreachableError(
                "\n".join(error.message for error in failed.values()),
                hint=next((error.hint for error in failed.values() if error.hint), None),
            )
        self.waits.first_statuses()
        return self.view

    def look_at_reachable(self) -> dict[str, RaftfleetError]:
        """Refresh the process state and status of every node whose host is reachable.

        Returns the errors of the other nodes, by node.
        """
        failed = self.cluster.find()
        self.waits.first_statuses(without=failed)
        return failed

    def await_steady(self, view: RaftView | None = None) -> str | None:
        """Wait until the running nodes agree on the leader and the rest of the cluster state.

        Returns None on success, or a message that explains why they do not agree. Externally managed
        nodes also have to be running, unless this run stopped them. ``view`` is a recent result of `look`.
        """
        view = self.look() if view is None else view
        if not view.up:
            return Reason(f"no node is up: {', '.join(view.down)} not running", Cause.NO_NODE_UP)
        if others := stopped_by_others(self.nodes, view.down, self.stopped):
            return f"{describe_stopped_by_others(others)}; {HOW_TO_PROCEED}"
        # Without a quorum of running nodes, no election can complete.
        hopeless = len(view.up) < view.quorum or self._awaits_after_start()
        unsteady = self.waits.agreement(_WITHOUT_QUORUM if hopeless else None)
        if unsteady and (errors := status_errors(self.cluster, self.view.up)):
            unsteady = describe_no_status(self.cluster, errors)
        elif unsteady and view.down:
            unsteady += f" ({', '.join(view.down)} not running)"
        return Reason(unsteady, Cause.NO_NODE_UP) if unsteady and not self.view.up else unsteady

    def _awaits_after_start(self) -> bool:
        """Return whether a running node is not ready because it needs an action like unsealing."""
        step, not_ready = self.system.after_start, self.recorder.cluster_state.not_ready()
        nodes = [node for node in self.cluster.settings.nodes if node.name in not_ready]
        return step is not None and any(step.is_needed(n) or step.obstacle(n) for n in nodes)

    @property
    def reaction(self) -> float:
        """The maximum seconds that the system can take to react to a fault, given its timeouts."""
        return reaction_of(self.cluster.settings.timing)

    def transport(self, name: str) -> Transport:
        """Return the connection to a node's host."""
        return self.cluster.process(name).shell.transport

    def accesses(self) -> dict[str, tuple[NodeAccess, Transport]]:
        """Return each node's API client and the connection to its host."""
        return {
            name: (self.cluster.access(name), self.transport(name)) for name in self.cluster.names
        }

    def node(self, name: str) -> Node:
        """Return a node by name. Raise `UsageError` if the name is unknown."""
        for node in self.nodes:
            if node.name == name:
                return node
        raise UsageError(
            f"{name} is not a node of the cluster {self.cluster.name}",
            hint=f"nodes: {', '.join(self.cluster.names)}",
        )

    def nodes_of_other_users(self, user: str) -> dict[str, str]:
        """Find the nodes on whose hosts raftfleet runs commands as a user other than ``user``.

        Returns a mapping from node name to that other user.
        """
        owners = {}
        for node in self.nodes:
            become = user_to_become(node.variables)
            if become == user:
                continue
            result = self.transport(node.name).run(
                Command("id -un", become=become), timeout=_ASK_TIMEOUT
            )
            if result.ok and result.out.strip() != user:
                owners[node.name] = result.out.strip()
        return owners

    # --- changes -----------------------------------------------------------------------------

    def acquire_lock(self) -> None:
        """Acquire the cluster lock, which a run must hold before it changes the cluster.

        Nothing happens if this run already holds the lock. The lock is kept until the run ends.
        Raises `LockHeldError` if another controller holds it, and `InterruptedRun` if the run was
        interrupted.
        """
        self.waits.raise_if_interrupted()
        if self.cluster.lock is not None:
            with self._claiming:
                self.cluster.lock.acquire(stop=self._stop)

    def release(self) -> None:
        """Release the cluster lock if this run holds it."""
        self.host_faults.release()
        if self.cluster.lock is not None:
            self.cluster.lock.release()

    def start(self, names: Sequence[str], *, timeout: float | None = None) -> tuple[str, ...]:
        """Start nodes one at a time with their deployed settings, and return the nodes started."""
        self.acquire_lock()
        in_drill = self.recorder.cluster_state.drill is not None
        if not in_drill:  # a drill compares settings when it begins
            self.cluster.settings.compare()
        started = self.cluster.start(names, timeout=timeout, stop=self._stop)
        if (unfinished := self.cluster.recovery.unfinished) and not in_drill:
            raise NodeError(unfinished, hint=HINT_LIMIT)
        if self.cluster.settings.missing_timing_hint and not in_drill:
            self.cluster.settings.compare_running()  # running nodes may report the timing
        return started

    def wipe(self, names: Sequence[str]) -> bool:
        """Empty the data directories of nodes that are down; return whether any had content."""
        self.acquire_lock()
        return any(self.cluster.wipe(names).values())

    def keep_down(self, names: Collection[str]) -> bool:
        """Prevent the hosts from restarting the named nodes automatically.

        If a run stops a node and is then interrupted, the host restarts the node once that run's
        cluster lock expires. This method cancels such pending restarts, and returns whether there
        were any.
        """
        chosen = [name for name in names if self.limit is None or name in self.limit]
        left = self.cluster.find_residue()[0] if chosen else ()
        stopped = [residue.node for residue in left if residue.node in chosen and residue.is_stop]
        if stopped:
            self.acquire_lock()
        for name in stopped:
            self.cluster.process(name).keep_down()
        return bool(stopped)

    def check_quorum(self, nodes: Sequence[str]) -> None:
        """Raise `TaskError` if losing these nodes would leave no quorum or no eligible leader.

        Outside a drill, and in a drill that allows quorum loss, the error is raised only if the user
        has not consented. The check first waits for the other nodes to finish an election or to catch up.
        """
        self.waits.raise_if_interrupted()
        if self.guarded:
            self.require_quorum(nodes)
        elif not self.consent.covers(loss := quorum_loss([*self.view.down, *nodes])):
            if self.recorder.cluster_state.cluster is None:
                self.cluster.describe()
                self.look_at_reachable()
            try:
                self.require_quorum(nodes)
            except TaskError:
                self.consent.require(loss)

    def require_quorum(self, nodes: Sequence[str]) -> None:
        """Raise `TaskError` if losing these nodes would leave no quorum or no eligible leader.

        The check always applies, even outside a drill or with `allow_quorum_loss`.
        """
        if is_too_soon(self.recorder.cluster_state, nodes):
            what = f"a quorum and a leader without {', '.join(nodes)}"
            self.waits.until_recovered(
                lambda cluster_state: (
                    may_stop(cluster_state, *nodes) or no_successor(cluster_state, *nodes)
                ),
                what,
                None,
            )
        check_fault_allowed(self.recorder.cluster_state, nodes)

    def check_failover(self, advice: Callable[[], str] = str) -> None:
        """Raise `TaskError` if the cluster reports that no node could replace the leader now.

        ``advice`` returns the fix for the cause, or "" if that is unknown.
        """
        if reason := no_failover(self.recorder.cluster_state):
            raise TaskError(
                f"no fault was injected, because {self.cluster.display_name} would not fail over: {reason}",
                hint=advice()
                or "if the leader failed now, no node would replace it. Restore automatic failover with the product's own tools, and run the drill again",
            )

    def check_restart(self) -> None:
        """Check that restarted nodes can be made ready, if they need an action such as unsealing.

        Raises `PrerequisiteError` if not, for example because the unseal keys are missing.
        Otherwise records a warning that the hosts cannot run that action if raftfleet crashes.
        """
        nodes = self.cluster.settings.nodes
        if obstacle := after_start_obstacle(self.system, nodes):
            raise PrerequisiteError(obstacle)
        if warning := host_undo_warning(self.system, nodes):
            self.recorder.record(UndoIncomplete(text=warning))

    def change_member(self, name: str, to: MemberState, timeout: float | None) -> None:
        """Make a node a learner or a voter, or remove it. Raise `TaskError` on failure."""
        self.acquire_lock()
        self.cluster.change_member(
            name, to, timeout=timeout, stop=self._stop, undo_later=self.undoes_faults
        )

    def declare_inconclusive(self, reason: str) -> bool:
        """Mark the current drill as inconclusive. Return False if no drill is running."""
        if reason not in self.inconclusive_reason:
            self.inconclusive_reason = joined((self.inconclusive_reason, reason))
        return self.recorder.cluster_state.drill is not None
