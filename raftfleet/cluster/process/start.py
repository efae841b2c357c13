"""Starts nodes one at a time, each after the previous one is up."""

import math
import threading
from collections.abc import Callable, Collection, Iterator, Sequence
from contextlib import AbstractContextManager, contextmanager, nullcontext, suppress

from msgspec import field

from raftfleet.cluster.hosts.pace import back_off
from raftfleet.domain.cluster.agreement import awaits_quorum
from raftfleet.domain.cluster.cluster_state import ClusterState, ProcessState
from raftfleet.domain.values import Incarnation, Port, Role
from raftfleet.errors import InterruptedRun, NodeError, RaftfleetError
from raftfleet.journal.events import NodeReady
from raftfleet.journal.fold import same_process
from raftfleet.util.background import Background
from raftfleet.util.clock import Clock, Deadline
from raftfleet.util.reasons import LAST_LINES
from raftfleet.util.record import Record
from raftfleet.util.waiting import sleep, wait_until
lazy from raftfleet.cluster.awaited_nodes import AwaitedNodes
lazy from raftfleet.cluster.recovery.deadline import RecoveryDeadline
lazy from raftfleet.journal import Recorder
lazy from raftfleet.systems.protocol import System

from .ports import holders, look, used_by_connections
from .processes import ExitRecord, Process, latest_process
lazy from .after_start import AfterStartSteps
lazy from .node_process import NodeProcess

__all__ = ["Readiness", "Starter"]


_MOST_PORTS = 4
_NO_STATUS = "it does not answer"


class Readiness(Record):
    """Checks whether a started node is up: listening on its ports and recognized as a member.

    ``unmet`` describes why the node is not up yet, and is empty once it is. While one of its
    ports is closed, ``other_ports`` lists the unexpected TCP ports that it listens on.
    """

    process: NodeProcess
    system: System
    recorder: Recorder
    steps: AfterStartSteps
    clock: Clock
    unmet: str = "its state is not known yet"
    other_ports: tuple[int, ...] = ()
    _last_not_listening: float | None = None
    _due: float = -math.inf
    _looking: threading.Lock = field(default_factory=threading.Lock)

    def look(self) -> bool:
        """Check once whether the node is up. If so, record that and return True.

        If its process has exited, raises `NodeError` with the exit status, the last output and any
        other processes that occupy its ports. On a slow host, calls in quick succession are skipped.
        """
        with self._looking:
            began = self.clock.monotonic()
            if self.unmet and began >= self._due and not self._look():
                now = self.clock.monotonic()
                self._due = now + back_off(0.0, now - began)
            return not self.unmet

    def _look(self) -> bool:
        incarnation = self.recorder.cluster_state.node(self.process.name).incarnation
        ports = self._ports()
        status = look(self.process.shell, ports)
        process = status.process
        if (
            process is None
            or not process.alive
            or not same_process(process.incarnation, incarnation)
        ):
            raise self._died(incarnation)
        closed = [*status.missing, *status.foreign]
        if closed:
            self._last_not_listening = status.asked_at
        self.other_ports = status.unexpected if status.missing else ()
        self.unmet = self._not_ready(closed)
        if self.unmet:
            return False
        self.unmet, seen_by = _not_a_member(
            self.recorder.cluster_state, self.process.name, self.system
        )
        if self.unmet:
            return False
        self._write(process.incarnation, ports, seen_by)
        return True

    def _not_ready(self, closed: Sequence[Port]) -> str:
        """Return why a started node is not ready for requests yet, or "" if it is ready.

        ``closed`` lists the ports on which the node should listen but does not.
        """
        name = self.process.name
        reason = f"not listening on {_shown(closed)}" if closed else ""
        if why := self.recorder.cluster_state.node(name).not_ready:
            if self.recorder.cluster_state.drill or self.steps.is_owed(name):
                self.steps.request(name)  # its host may have restarted it
            reason = f"it is not ready, because {why}"
        return "; ".join(filter(None, (reason, self.steps.unfinished(name))))

    def _ports(self) -> list[Port]:
        return [port for port in self.system.ports(self.process.shell.node) if not port.beside]

    def _write(
        self, incarnation: Incarnation, ports: Sequence[Port], seen_by: tuple[str, ...]
    ) -> None:
        self.recorder.record(
            NodeReady(
                node=self.process.name,
                incarnation=incarnation,
                listening=tuple(port.name for port in ports),
                seen_by=seen_by,
                since=self._last_not_listening,
            )
        )

    def _died(self, incarnation: Incarnation | None) -> NodeError:
        """Record that a starting node exited; return an error with its status and last output."""
        process = latest_process(self.process.shell, wait=0.5)
        self.process.reconcile()
        if process is not None and not same_process(process.incarnation, incarnation):
            how = "was replaced by another process while it started"
        else:
            how = _end(process)
        return NodeError(f"{self.process.name} {how}\n{self.explain()}")

    def explain(self) -> str:
        """Return diagnostics for a node that did not come up.

        The text quotes the node's last output, and names any other process that occupies its ports.
        """
        status = look(self.process.shell, self._ports())
        lines = [LAST_LINES, self.process.last_output(status.process)]
        lines += holders(self.process.shell, status.foreign)
        return "\n".join(lines)


def _end(process: Process | None) -> str:
    ended = process.ended if process else None
    if process is None or ended is None:
        return "has ended, and its exit status is not known"
    after = ended.at.hi - process.began.lo
    return f"ended {after:.1f} s after its start with {_how(ended)}"


def _how(ended: ExitRecord) -> str:
    return f"exit status {ended.status}" if ended.status >= 0 else f"signal {-ended.status}"


def _shown(ports: Sequence[Port]) -> str:
    some = [f"{port.protocol} {port.number} ({port.name})" for port in ports[:_MOST_PORTS]]
    more = len(ports) - len(some)
    return ", ".join(some) + (f" and {more} more" if more else "")


def _not_a_member(
    cluster_state: ClusterState, node: str, system: System
) -> tuple[str, tuple[str, ...]]:
    """Return why a started node has not joined the cluster, or the nodes that confirm it has.

    The result is (reason, ()) until the node has joined, and ("", live nodes) afterwards. A node
    has joined once the live nodes list it as a voter. A permanent learner has to report a leader.
    """
    stays_learner = (
        system.keeps_learners
        and node in cluster_state.learners
        and node not in cluster_state.removed
    )
    live = cluster_state.live()
    if node not in live:
        return _NO_STATUS, ()
    if not cluster_state.groups:
        return "no node reports a Raft group", ()
    for other in live:
        for group in cluster_state.fixed_groups:
            status = cluster_state.status(other, group)
            if other == node and stays_learner and not (status and status.leader):
                return f"it is a learner and reports no leader of the Raft group `{group}`", ()
            unlisted = status and status.voters is None and status.role is Role.LEARNER
            if unlisted and (other != node or stays_learner):
                continue  # a learner may be unable to list the members
            if status is None or not status.voters:
                return f"{other} reports no voters of the Raft group `{group}`", ()
            if not (stays_learner or all(node in voters for voters in status.voters)):
                return f"{other} does not list it as a voter of the Raft group `{group}`", ()
            if other == node and status.role is Role.WAITING:
                return f"it does not accept writes for the Raft group `{group}` yet", ()
    reason = _without_role(cluster_state, node)
    return reason, () if reason else live


def _without_role(cluster_state: ClusterState, node: str) -> str:
    """Return a reason if a node responds without a role or a log position, unlike the followers.

    Some products report no voters, so this is the only sign that the node has not found its peers.
    """
    for group in cluster_state.fixed_groups:
        status, views = cluster_state.status(node, group), cluster_state.views(group).values()
        is_idle = status and status.role is None and status.last_applied is None
        if is_idle and any(view.role is Role.FOLLOWER for view in views):
            return f"it reports no role in the Raft group `{group}`"
    return ""


_CHECK_EVERY = 0.1
_WATCH_EVERY = 0.5
_JOIN = 15.0
_TIME_WAIT = 62.0
"""The seconds for which a closed connection keeps its source port, with a margin."""
_QUORUM_WAIT = 1.0
"""The seconds to wait for a node that has no quorum before the next node is started."""


def _accepts_writes(cluster_state: ClusterState) -> bool:
    """Return whether any node of a leaderless cluster accepts writes."""
    views = (
        status for group in cluster_state.groups for status in cluster_state.views(group).values()
    )
    return any(status.role is Role.PEER for status in views)


class Starter:
    """Starts nodes one after another, waiting for each to come up.

    After a full shutdown, a node cannot come up until a majority of the voters is running. The next
    node is then started without waiting for it. ``around_launch`` returns a context for the launch
    of the named node.
    """

    def __init__(
        self,
        system: System,
        recorder: Recorder,
        clock: Clock,
        check: Callable[[], None],
        steps: AfterStartSteps,
        awaited: AwaitedNodes | None = None,
        around_launch: Callable[[str], AbstractContextManager[object]] = nullcontext,
    ) -> None:
        self._awaited = awaited
        self._around_launch = around_launch
        self._steps = steps
        self._system = system
        self._recorder = recorder
        self._clock = clock
        self._check = check
        self._pending: dict[str, Readiness] = {}
        self._watched: dict[str, Readiness] = {}  # also the nodes whose wait has failed
        self._bootstrap_node = ""
        self._launching: tuple[str, ...] = ()

    @contextmanager
    def watching(self) -> Iterator[None]:
        """Record the readiness of started nodes during the `with` block, even if no task waits for it."""
        watcher = Background("readiness watcher")
        watcher.start(self._watch, watcher)
        try:
            yield
        finally:
            watcher.stop(_JOIN)

    def _watch(self, watcher: Background) -> None:
        while watcher.sleep(_WATCH_EVERY):
            for name, readiness in list(self._watched.items()):
                with suppress(RaftfleetError):  # the observer records exits and unreachable hosts
                    if name in self._recorder.cluster_state.live():
                        readiness.look()

    @property
    def pending(self) -> tuple[str, ...]:
        """The nodes that were started and are not up, such as those that wait for a quorum."""
        waiting = (name for name, readiness in list(self._pending.items()) if readiness.unmet)
        return tuple(dict.fromkeys((*waiting, *self._launching)))

    def start(
        self,
        process: NodeProcess,
        within: Callable[[], RecoveryDeadline],
        stop: threading.Event | None,
        *,
        begins: bool = False,
    ) -> bool:
        """Start a node and wait until it is up. Return False if it was already running.

        If ``begins`` is true, the node bootstraps the cluster and has to come up without other
        nodes. Raises `NodeError` if it exits or is not up by the deadline that ``within``
        creates. A node that is still advancing at the overall limit is left to finish.
        """
        if process.name in self._recorder.cluster_state.stopped_by_us:  # its launch can have hung
            self._raise_if_futile([process.name], self._clock.monotonic())
        self._bootstrap_node = process.name if begins else ""
        preparation = within()

        def advances() -> bool:
            is_stopped = stop is not None and stop.is_set()
            return not (is_stopped or preparation.passed) and preparation.has_advanced

        try:
            started = self.launch(process, begins=begins, advances=advances)
        except NodeError:
            if not preparation.unfinished:
                self._note_expiry(preparation, self._clock.monotonic(), [process.name])
                raise
            return True
        if not started and self._is_up(process.name):
            return False
        try:
            self._await(within(), stop)
        except BaseException:
            self._pending.pop(process.name, None)
            raise
        return started

    def launch(
        self,
        process: NodeProcess,
        *,
        begins: bool = False,
        advances: Callable[[], bool] | None = None,
    ) -> bool:
        """Start a node and do not wait; return False when it was running already."""
        self._launching = (process.name,)
        try:
            self._await_free_ports(process)
            with self._around_launch(process.name):
                started = process.start(begins=begins, advances=advances)
        finally:
            self._launching = ()
        if started:
            self._steps.request(process.name)
        if started or not self._is_up(process.name):
            self._pending[process.name] = self._watched[process.name] = Readiness(
                process, self._system, self._recorder, self._steps, self._clock
            )
        return started

    def _await_free_ports(self, process: NodeProcess) -> None:
        """Wait until no connection has a node's port. It can be raftfleet's own, and fail the start."""
        ports = self._system.ports(process.shell.node)

        def are_free() -> bool:
            return not used_by_connections(process.shell, ports)

        with suppress(RaftfleetError):  # the start reports it
            if used := ", ".join(map(str, used_by_connections(process.shell, ports))):
                what = f"an outgoing connection to release port {used} of {process.name}"
                with self._recorder.waiting(what, _TIME_WAIT) as wait:
                    wait.met = bool(wait_until(are_free, _TIME_WAIT, _WATCH_EVERY, self._clock))

    def _is_up(self, name: str) -> bool:
        node = self._recorder.cluster_state.node(name)
        return node.ready and not node.not_ready

    def wait(self, within: Callable[[], RecoveryDeadline], stop: threading.Event | None) -> None:
        """Wait until every launched node is up or is waiting for a quorum.

        Raises `NodeError` if a node exits or is not up by the deadline that ``within`` creates.
        """
        if self._pending:
            self._await(within(), stop)

    def forget(self, name: str) -> None:
        """Stop waiting for a started node to come up, because it is about to be stopped again."""
        self._pending.pop(name, None)
        self._watched.pop(name, None)

    def _await(self, deadline: RecoveryDeadline, stop: threading.Event | None) -> None:
        """Wait until each started node is either up or blocked because there is no quorum yet."""
        names = ", ".join(self._pending)
        quorum_deadline: Deadline | None = None
        began = self._clock.monotonic()
        with self._recorder.waiting(
            f"{names} to be up", deadline.seconds, starting=(*self._pending,)
        ) as wait:
            while not self._all_up():
                wait.last_seen = "; ".join(
                    f"{n}: {readiness.unmet}" for n, readiness in self._pending.items()
                )
                self._check()
                if not self._wait_for_others(self._silent_peers()):
                    quorum_deadline = None
                elif quorum_deadline is None:
                    quorum_deadline = Deadline.after(_QUORUM_WAIT, self._clock)
                elif quorum_deadline.passed:
                    wait.met = False
                    return
                if stop is not None and stop.is_set():
                    raise InterruptedRun(
                        f"the run was interrupted while waiting for {names} to start"
                    )
                self._raise_if_futile(self.pending, began)
                if deadline.passed:
                    deadline.record_expiry(wait, wait.last_seen)
                    if deadline.unfinished:
                        return
                    if self._silent_peers() and self._any_down() and self._wait_for_others():
                        return  # the other nodes can still complete the quorum
                    self._note_expiry(deadline, began, self._pending)
                    raise self._timeout_error(deadline, self._clock.monotonic() - began)
                sleep(min(_CHECK_EVERY, deadline.left), self._clock)
            wait.last_seen = ""

    def _raise_if_futile(self, names: Collection[str], began: float) -> None:
        """Raise `NodeError` if a wait for these nodes, which began at ``began``, cannot succeed."""
        if self._awaited is None:
            return
        if why := self._awaited.obstacle(began, names):
            raise NodeError(f"{why}, so it cannot become ready")
        for name, why in self._awaited.given_up.items():
            if name in names:
                raise NodeError(f"{name} cannot start, because {why}")

    def _note_expiry(
        self, deadline: RecoveryDeadline, began: float, names: Collection[str]
    ) -> None:
        if self._awaited and deadline.has_stalled:
            self._awaited.timed_out(began, deadline.seconds, [*names])

    def _silent_peers(self) -> set[str]:
        """Return the other nodes that are running without a fault, but do not respond at present."""
        cluster_state = self._recorder.cluster_state
        running = {
            name for name, node in cluster_state.nodes.items() if node.process is ProcessState.ALIVE
        }
        return running.difference(cluster_state.live(), cluster_state.isolated, self._pending)

    def _any_down(self) -> bool:
        return bool(self._recorder.cluster_state.nodes_in_state(ProcessState.DOWN))

    def _wait_for_others(self, silent: Collection[str] = ()) -> bool:
        """Return whether every node that is not up yet is blocked by a missing quorum.

        The nodes in ``silent`` count towards the quorum, although they do not respond.
        """
        if self._bootstrap_node in self._pending:
            return False
        cluster_state = self._recorder.cluster_state
        if any(self._steps.untried(name) for name in cluster_state.live()):
            return False
        if cluster_state.leaderless and not _accepts_writes(cluster_state):
            # Killed nodes have to return, regardless of how many nodes are running.
            return self._any_down()
        launched = () if self._system.answers_alone else self._pending
        return all(awaits_quorum(cluster_state, name, launched, silent) for name in self._pending)

    def _all_up(self) -> bool:
        for name, readiness in list(self._pending.items()):
            try:
                up = readiness.look()
            except NodeError:
                if name in self._pending:
                    raise
                continue  # a fault triggered by its start stopped it
            if up:
                self._pending.pop(name, None)
        return not self._pending

    def _timeout_error(self, deadline: RecoveryDeadline, waited: float) -> NodeError:
        name, readiness = next(iter(self._pending.items()))
        timeout = round(waited) if deadline.has_advanced else deadline.seconds
        hint = (
            f"check the node on its host, or allow more time (`timeout: {2 * timeout:g}` in the "
            "task, or `raft_start_timeout` in the inventory)"
        )
        is_direct = readiness.process.shell.node.variables.get("api_via") != "ssh"
        if readiness.unmet == _NO_STATUS and is_direct:
            hint += ". The node listens on its ports. If a firewall blocks the controller, set `api_via: ssh`"
        if others := ", ".join(map(str, readiness.other_ports)):
            hint += f". The node listens on tcp {others}. If that replaces the closed port, set the product's variable for that port"
        problem = f"{name} is not up after {timeout:g} s: {deadline.explained(readiness.unmet)}"
        return NodeError(f"{problem}\n{readiness.explain()}", hint=hint)
