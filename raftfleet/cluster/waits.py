"""Waits for conditions on the cluster state, and reports the unmet condition on timeout."""

import math
from collections.abc import Callable, Collection, Mapping, Sequence
from contextlib import suppress
lazy import threading

from raftfleet.domain.cluster.agreement import (
    behind,
    describe_status,
    disagreement,
    lag,
    unmarked,
    watermarks,
)
from raftfleet.domain.cluster.cluster_state import (
    ISOLATING,
    SETTLES,
    ClusterState,
    Leader,
    ProcessState,
)
from raftfleet.domain.cluster.dynamic_groups import has_no_successor, is_out_of_service, some_of
from raftfleet.domain.cluster.product_terms import in_product_terms, is_whole_cluster
from raftfleet.domain.values import Role, describe_group
from raftfleet.errors import InterruptedRun
from raftfleet.util.clock import Deadline
from raftfleet.util.reasons import joined
from raftfleet.util.record import Record
from raftfleet.util.waiting import sleep
lazy from raftfleet.journal.progress import Progress

from .recovery.replicas import PromotionLag
lazy from .cluster import Cluster

type _Probe = Callable[[float], Sequence[Progress]]

__all__ = ["Failover", "Waits", "failover", "silent_nodes"]

_FIRST_STATUS = 5.0
_LEARNERS_LISTED = 2.0


class Failover(Record, frozen=True):
    """The progress of a failover after a fault was injected into a leader.

    ``moved`` maps Raft groups to their newly elected leaders. ``back`` lists the Raft groups that
    the old leader still leads, for example because it recovered before an election. ``waiting``
    maps the remaining Raft groups to the reason why they have not failed over yet.
    """

    moved: Mapping[str, Leader]
    back: tuple[str, ...]
    waiting: Mapping[str, str]

    @property
    def pending_reason(self) -> str | None:
        """A description of the Raft groups that have not failed over yet, or None."""
        return some_of(self.waiting.values(), 3, "; ") or None


def failover(
    cluster_state: ClusterState, victim: str, led: Mapping[str, int], *, now: float | None = None
) -> Failover:
    """Return which Raft groups have elected a new leader since the fault on the node ``victim``.

    ``led`` maps the groups that this node led before the fault to their terms.
    """
    if cluster_state.leaderless:
        return Failover({}, (), _blocked_groups(cluster_state, victim, now))
    moved, back, waiting = {}, [], {}
    returned = set(cluster_state.live(now)).difference(cluster_state.isolated)
    for group, term in sorted(led.items()):
        if not cluster_state.holds(victim, group) or has_no_successor(cluster_state, group):
            continue  # it was deleted, or has to wait until the node returns
        leader = cluster_state.leader(group, now)
        view = cluster_state.views(group, now).get(victim)
        if leader and cluster_state.vote(leader.node, leader.term) > cluster_state.vote(
            victim, term
        ):
            moved[group] = leader
        elif (
            view is not None
            and (victim in returned or _remains_leader(cluster_state, victim, now))
            and _leads(view.role, view.term, term)
        ):
            back.append(group)
        else:
            shown = "; ".join(
                f"{n} {describe_status(s)}" for n, s in cluster_state.views(group, now).items()
            )
            waiting[group] = (
                f"{describe_group(group)} has no leader after term {term}: {shown or 'no node answers'}"
            )
    return Failover(moved, tuple(back), waiting)


def _blocked_groups(cluster_state: ClusterState, victim: str, now: float | None) -> dict[str, str]:
    """Return, by replication group, why a leaderless cluster has not recovered from losing a node.

    For example, a surviving node still lists the lost node (``victim``) as a member.
    """
    staying = set(cluster_state.live(now)).difference(cluster_state.isolated, [victim])
    if victim in cluster_state.live(now) and victim not in cluster_state.isolated:
        return {}  # it is back
    blocked: dict[str, str] = {}
    for group in cluster_state.groups:
        for name, status in cluster_state.views(group, now).items():
            if name in staying and status.role is not Role.PEER:
                blocked[group] = f"{name} accepts no writes without {victim}"
            elif name in staying and victim in (status.sees or ()):
                blocked[group] = f"{name} has not yet detected that {victim} is gone"
    return blocked


def _remains_leader(cluster_state: ClusterState, victim: str, now: float | None) -> bool:
    """Return whether to stop waiting for a failover from the partitioned leader ``victim``.

    Some products are allowed to keep their leader during some kinds of partition. The wait then
    ends once a failover would have completed, given the cluster's timeouts. Like the checks, it
    counts from the time by which the partition had certainly taken effect.
    """
    timing = cluster_state.cluster.timing if cluster_state.cluster else None
    faults = [fault for fault in cluster_state.faults.values() if victim in fault.targets]
    if (
        timing is None
        or victim in cluster_state.silent_hosts
        or not all(cluster_state.votes.may_keep(fault.kind) for fault in faults)
    ):
        return False
    isolating = [fault.fault for fault in faults if fault.kind in ISOLATING]
    since = min((cluster_state.confirmed.get(f, math.inf) for f in isolating), default=math.inf)
    return (cluster_state.t if now is None else now) - since > timing.reaction


def _leads(role: Role | None, term: int | None, before: int) -> bool:
    return role is Role.LEADER and term == before


class _HopelessError(Exception):
    """Ends a wait that cannot succeed. The journal records its message."""


def _with_listed_leader(
    unmet: Callable[[ClusterState], str | None],
) -> Callable[[ClusterState], str | None]:
    """Return a condition that ends its wait once a member outside the inventory is the leader."""

    def checked(state: ClusterState) -> str | None:
        reason = unmet(state)
        if reason and state.unlisted and state.has_unlisted_leader:
            raise _HopelessError(f"the leader is not in the inventory: {reason}")
        return reason

    return checked


class Waits:
    """Waits for cluster conditions. Most waits return None on success or a message on timeout.

    ``timeout`` is in seconds and defaults to the cluster's `wait_timeout`. In a wait for recovery,
    the default starts again whenever a node advances, and so does a given timeout with
    ``follow_progress``. Once ``stop`` is set, all waits raise `InterruptedRun`. Without ``stop`` they
    cannot be interrupted.
    """

    def __init__(self, cluster: Cluster, stop: threading.Event | None = None) -> None:
        self._cluster = cluster
        self._recorder = cluster.recorder
        self._stop = stop
        self._awaited_in_vain: set[object] = set()

    def agreement(
        self, timeout: float | None = None, *, follow_progress: bool = False
    ) -> str | None:
        """Wait until all live nodes report the same cluster state, and could replace the leader.

        Returns None on success, or a description of the disagreement on timeout.
        """
        promotion = PromotionLag()

        def unmet(cluster_state: ClusterState) -> str | None:
            lagging = promotion.unmet(cluster_state)
            return disagreement(cluster_state) or lagging

        probe = self._probe(timeout, follow_progress, lambda: promotion.lagging)
        if self._until_recovered(unmet, "agreement of all live nodes", timeout, probe):
            self._cluster.recovery.complete()
            return None
        return self._explained(unmet(self._recorder.cluster_state) or "they did not agree in time")

    def settled(self, timeout: float) -> str | None:
        """Wait until all live nodes agree, and have applied every entry that any node has applied now.

        Unlike `agreement`, this allows no lag for recent entries. It therefore finds a replica that
        is ahead of its leader as soon as the writes have stopped. Returns None on success, or a
        description of the disagreement on timeout.
        """
        clock = self._cluster.clock
        with self._cluster.observing():
            self._cluster.await_fresh_status()
            began = clock.monotonic()

            def unmet(cluster_state: ClusterState) -> str | None:
                now = clock.monotonic()
                return disagreement(cluster_state, now=now, settles=min(SETTLES, now - began))

            if self._until_recovered(unmet, "all live nodes to converge", timeout):
                return None
            return unmet(self._recorder.cluster_state)

    def failover(self, victim: str, timeout: float | None = None) -> str | None:
        """Wait for a failover away from ``victim``, the leader into which a fault was injected.

        Returns None once every Raft group that it led has a new leader. Returns a message on
        timeout, or if ``victim`` turns out to be still the leader in its old term.
        """
        led = self._cluster.led_before_fault(victim)
        named = sorted(g for g in led if not is_whole_cluster(g, self._cluster.system.name))
        self.until(
            _with_listed_leader(lambda state: failover(state, victim, led).pending_reason),
            f"failover of {some_of(named, 2)}, which {victim} led"
            if named
            else f"failover from {victim}",
            timeout,
        )
        progress = failover(self._recorder.cluster_state, victim, led)
        back = [
            f"{describe_group(group)} is led by {victim} as before, in its old term"
            for group in progress.back
        ]
        text = some_of([*back, *progress.waiting.values()], 3, "; ")
        return in_product_terms(self._recorder.cluster_state, text) or None

    def converged(
        self,
        timeout: float | None = None,
        nodes: Sequence[str] | None = None,
        *,
        follow_progress: bool = False,
    ) -> str | None:
        """Wait until these nodes (default: all running nodes) have caught up with the leader.

        The target is the leader's log index at the start of the wait, so ongoing writes do not move
        it. Returns None on success, or a message on timeout.
        """
        marks: dict[str, int] = {}

        def unmet(cluster_state: ClusterState) -> str | None:
            if not marks:
                indices = watermarks(cluster_state)
                if (without := unmarked(cluster_state, indices)) or not indices:
                    named = f" ({some_of(without)})" if cluster_state.dynamic else ""
                    return f"not every group has a leader that reports its log index{named}"
                marks.update(indices)
            down = cluster_state.nodes_in_state(ProcessState.DOWN)
            names = (
                [node for node in cluster_state.nodes if node not in down]
                if nodes is None
                else nodes
            )
            late = behind(cluster_state, marks, names)
            return "; ".join(f"{name}: {what}" for name, what in late.items()) or None

        with self._cluster.observing():
            self._cluster.await_fresh_status()  # the last status may be older than the last write
            description = "all live nodes" if nodes is None else ", ".join(nodes)
            probe = self._probe(timeout, follow_progress)
            met = self._until_recovered(unmet, f"{description} to catch up", timeout, probe)
        return None if met else self._explained("a node is still behind its leader")

    def leaders(self, timeout: float | None = None) -> str | None:
        """Wait until every Raft group has a leader that a majority of its nodes recognizes.

        Returns None on success, or a message on timeout.
        """

        def unmet(cluster_state: ClusterState) -> str | None:
            without = [
                group
                for group in cluster_state.groups
                if not (cluster_state.leader(group) or is_out_of_service(cluster_state, group))
            ]
            return f"no leader for {some_of(without)}" if without else None

        if self.until_recovered(_with_listed_leader(unmet), "a leader of every group", timeout):
            return None
        return unmet(self._recorder.cluster_state) or "a leader was elected too late"

    def answers(self, nodes: Sequence[str], timeout: float | None = None) -> str | None:
        """Wait until these nodes respond to status polls, for every Raft group.

        Returns None on success, or a message on timeout.
        """

        def unmet(cluster_state: ClusterState) -> str | None:
            silent = [
                name
                for name in nodes
                if name not in cluster_state.live()
                or set(cluster_state.fixed_groups) - cluster_state.node(name).groups.keys()
            ]
            return f"no status from {', '.join(silent)}" if silent else None

        met = self.until_recovered(unmet, f"the first status of {', '.join(nodes)}", timeout)
        return None if met else f"{', '.join(nodes)} did not answer in time"

    def ready(self, timeout: float | None = None) -> str | None:
        """Wait until every started node is up. Return a message if some still wait for a quorum."""
        waiting = self._cluster.await_ready(timeout=timeout, stop=self._stop)
        self.raise_if_interrupted()
        return f"{', '.join(waiting)} not up: waiting for a quorum" if waiting else None

    def disagreement(self) -> str | None:
        """Return a message if any node is missing, lags or disagrees about the cluster state.

        A lagging node first gets time to catch up, because a write may be in progress.
        """
        names = self._cluster.names
        if lag(self._recorder.cluster_state, names):
            what = "every node to apply the latest entries"
            self.until(lambda cluster_state: lag(cluster_state, names), what, SETTLES)
        return disagreement(self._recorder.cluster_state, nodes=names)

    def first_statuses(self, without: Collection[str] = ()) -> None:
        """Wait briefly for a status from every running node that is not listed in ``without``.

        Outside a drill, a process that has not responded since such a wait is not awaited again.
        """

        def silent(cluster_state: ClusterState) -> dict[object, str]:
            nodes = (cluster_state.node(n) for n in silent_nodes(cluster_state) if n not in without)
            return {(node.name, node.incarnation, node.heard): node.name for node in nodes}

        def unmet(cluster_state: ClusterState) -> str | None:
            skipped = () if cluster_state.drill else self._awaited_in_vain
            names = [name for key, name in silent(cluster_state).items() if key not in skipped]
            return f"no status from {', '.join(names)}" if names else None

        with self._cluster.observing():
            if any(
                node.silent_since is not None
                for node in self._recorder.cluster_state.nodes.values()
            ):
                self._cluster.await_fresh_status()  # allow a first poll in flight to finish
            self.until(unmet, "the first status of every running node", _FIRST_STATUS)
            self._awaited_in_vain = set(silent(self._recorder.cluster_state))
            if _misses_a_learner(self._recorder.cluster_state):
                self.until(_misses_a_learner, "all nodes to list the learners", _LEARNERS_LISTED)

    def sleep_for(
        self, seconds: float, what: str, until: Callable[[ClusterState], bool] | None = None
    ) -> bool:
        """Sleep for ``seconds``, or raise `InterruptedRun` if the run is interrupted meanwhile.

        ``what`` describes the purpose of the wait in the journal. Returns whether the condition
        ``until`` has ended the wait early.
        """
        clock, is_met = self._cluster.clock, None
        with self._recorder.waiting(what, seconds):
            if until is None:
                sleep(seconds, clock, self._stop)
            else:
                deadline = Deadline.after(seconds, clock)
                is_met = self._recorder.until(lambda s: until(s) or None, deadline, self._stop)
        self.raise_if_interrupted()
        return bool(is_met)

    def until(
        self, unmet: Callable[[ClusterState], str | None], what: str, timeout: float | None
    ) -> bool:
        """Wait for a condition on the cluster state, and return whether it was met in time.

        The callback ``unmet`` receives the cluster state. It returns None if the condition is met,
        and an explanation otherwise. ``what`` names the wait in the journal.
        """
        try:
            met = self.find(
                lambda cluster_state: True if unmet(cluster_state) is None else None,
                what,
                timeout,
                last_seen=lambda cluster_state: unmet(cluster_state) or "",
            )
        except _HopelessError:
            return False
        return met is True

    def until_recovered(
        self,
        unmet: Callable[[ClusterState], str | None],
        what: str,
        timeout: float | None,
        *,
        follow_progress: bool = False,
    ) -> bool:
        """Wait like `until`, for a condition that depends on nodes that are still recovering."""
        return self._await(unmet, what, timeout, self._probe(timeout, follow_progress))

    def _probe(
        self,
        timeout: float | None,
        follow_progress: bool,  # noqa: FBT001 - passed through
        lagging: Callable[[], Collection[str]] = tuple,
    ) -> _Probe | None:
        is_fixed = timeout is not None and not follow_progress
        return None if is_fixed else self._cluster.progress.probe(lagging=lagging)

    def _until_recovered(
        self,
        unmet: Callable[[ClusterState], str | None],
        what: str,
        timeout: float | None,
        probe: _Probe | None = None,
    ) -> bool:
        """Wait for recovery, but only for the other nodes once a node has been given up.

        A ``timeout`` above the default still applies to all nodes, because the user has chosen it.
        """
        began, awaited = self._cluster.clock.monotonic(), self._cluster.awaited_nodes
        is_patient = timeout is not None and timeout > self._cluster.settings.wait_timeout
        marks: dict[str, int] = {}
        if awaited.given_up:
            with self._cluster.observing():
                self._cluster.await_fresh_status()  # the last status may be older than the last write

        def checked(cluster_state: ClusterState) -> str | None:
            reason = unmet(cluster_state)
            if reason and (obstacle := awaited.obstacle(began)):
                raise _HopelessError(f"{obstacle}: {reason}")
            left_out = awaited.given_up if reason and not is_patient else {}
            if left_out and _have_others_converged(cluster_state, left_out, marks):
                raise _HopelessError(reason)
            return reason

        return self._await(_with_listed_leader(checked), what, timeout, probe)

    def _await(
        self,
        unmet: Callable[[ClusterState], str | None],
        what: str,
        timeout: float | None,
        probe: _Probe | None,
    ) -> bool:
        cluster, recorder = self._cluster, self._recorder
        seconds = cluster.settings.wait_timeout if timeout is None else timeout
        with cluster.observing() as check:

            def is_met(cluster_state: ClusterState) -> bool | None:
                check()
                return unmet(cluster_state) is None or None

            began, deadline = cluster.clock.monotonic(), cluster.recovery.deadline(seconds, probe)
            with suppress(_HopelessError), recorder.waiting(what, seconds) as wait:
                while not recorder.until(
                    is_met, Deadline.after(min(deadline.left, 1.0), cluster.clock), self._stop
                ):
                    if self._stopped or deadline.passed:
                        state = recorder.cluster_state
                        deadline.record_expiry(wait, in_product_terms(state, unmet(state) or ""))
                        break
            if not wait.met and deadline.has_stalled and seconds >= cluster.settings.wait_timeout:
                cluster.awaited_nodes.timed_out(began, seconds)
        self.raise_if_interrupted()
        cluster.recovery.raise_if_unfinished()
        return wait.met

    def _explained(self, problem: str) -> str:
        return joined([problem, self._cluster.recovery.unfinished])

    def find[T](
        self,
        look: Callable[[ClusterState], T | None],
        what: str,
        timeout: float | None,
        *,
        last_seen: Callable[[ClusterState], str],
    ) -> T | None:
        """Poll the nodes until the callback ``look`` returns a value, and return that value.

        Returns None on timeout. Both callbacks receive the cluster state. The journal names the
        wait ``what``, and describes the final state with the text that ``last_seen`` returns.
        """
        with self._cluster.observing() as check:

            def checked(cluster_state: ClusterState) -> T | None:
                check()
                return look(cluster_state)

            result = self._recorder.wait_for(
                checked,
                what=what,
                timeout=self._cluster.settings.wait_timeout if timeout is None else timeout,
                last_seen=lambda state: in_product_terms(state, last_seen(state)),
                stop=self._stop,
            )
        self.raise_if_interrupted()
        return result

    @property
    def _stopped(self) -> bool:
        return self._stop is not None and self._stop.is_set()

    def raise_if_interrupted(self) -> None:
        """Raise `InterruptedRun` if the run was interrupted, for example by Ctrl-C."""
        if self._stopped:
            raise InterruptedRun("interrupted by a signal")


def _have_others_converged(
    state: ClusterState, left_out: Collection[str], marks: dict[str, int]
) -> bool:
    """Return whether the other running nodes agree, and have reached the positions in ``marks``.

    The first call stores the leaders' current positions in ``marks``.
    """
    for group, index in watermarks(state).items():
        marks.setdefault(group, index)
    others = state.nodes.keys() - {*left_out, *state.nodes_in_state(ProcessState.DOWN)}
    return not (others and (disagreement(state, nodes=others) or behind(state, marks, others)))


def _misses_a_learner(cluster_state: ClusterState) -> str | None:
    """Return a message if one node lists a member as a voter while another lists it as a learner.

    In some products only one node reports that a member is a learner. Statuses that were read
    before that node's status still show the member as a voter.
    """
    for group in cluster_state.fixed_groups:
        views = cluster_state.views(group)
        learners = {name for status in views.values() for name in status.learners or ()}
        for name, status in views.items():
            if any(learners.intersection(voters) for voters in status.voters or ()):
                return f"{name} lists a learner as a voter"
    return None


def silent_nodes(cluster_state: ClusterState) -> list[str]:
    """Return the running nodes that have not recently reported a status for every Raft group.

    Paused and partitioned nodes are omitted, because they are not expected to respond.
    """
    down = cluster_state.nodes_in_state(ProcessState.DOWN)
    unknown = (
        set(cluster_state.nodes_in_state(ProcessState.UNKNOWN)) - cluster_state.isolated.keys()
    )
    return [
        name
        for name, node in cluster_state.nodes.items()
        if name not in down
        and (name in unknown or set(cluster_state.fixed_groups) - node.groups.keys())
    ]
