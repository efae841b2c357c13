"""Starts and stops each drill's write workload, reads the written keys back and deletes them."""

import os
from collections.abc import Callable, Collection, Mapping, Sequence
from contextlib import closing, suppress
from functools import partial
from typing import Final, Protocol
lazy import threading

from raftfleet.domain.cluster.agreement import awaits_quorum, disagreement
from raftfleet.errors import NodeError, TaskError, UnreachableError
from raftfleet.systems.protocol import Access, System, needed
from raftfleet.util.clock import Clock, Deadline
from raftfleet.util.reasons import Cause, causes_of
from raftfleet.util.threads import alongside
lazy from raftfleet.domain.cluster.cluster_state import ClusterState
lazy from raftfleet.journal import Recorder

from .participants import Participants, Producer
lazy from .load.plan import Address
lazy from .rates import Rates
lazy from .traffic import Traffic
lazy from .verification import Verification

__all__ = ["DrillWrites"]

_BEFORE: Final = 5
"""How many writes each node has to acknowledge before the first fault is injected."""
_BASELINE: Final = 3
"""How many writes a node has to acknowledge before it counts as serving clients again."""
_FIRST_WRITES: Final = 20.0
_LAST_WRITES: Final = 5.0


class _Settings(Protocol):
    @property
    def wait_timeout(self) -> float: ...


class _Cluster(Protocol):
    """The part of `raftfleet.cluster.Cluster` that the workload uses."""

    system: System
    recorder: Recorder
    clock: Clock

    @property
    def names(self) -> tuple[str, ...]: ...
    @property
    def settings(self) -> _Settings: ...
    def access(self, name: str) -> Access: ...


class _Waits(Protocol):
    """The part of `raftfleet.cluster.waits.Waits` that the workload uses."""

    def agreement(self, timeout: float | None, *, follow_progress: bool = False) -> str | None: ...
    def converged(
        self,
        timeout: float | None,
        nodes: Sequence[str] | None = None,
        *,
        follow_progress: bool = False,
    ) -> str | None: ...
    def ready(self) -> str | None: ...
    def first_statuses(self) -> None: ...
    def sleep_for(
        self, seconds: float, what: str, until: Callable[[ClusterState], bool] | None = None
    ) -> bool: ...
    def until(
        self, unmet: Callable[[ClusterState], str | None], what: str, timeout: float | None
    ) -> bool: ...
    def until_recovered(
        self,
        unmet: Callable[[ClusterState], str | None],
        what: str,
        timeout: float | None,
        *,
        follow_progress: bool,
    ) -> bool: ...
    def raise_if_interrupted(self) -> None: ...


class DrillWrites:
    """Runs the workload of successive drills. ``traffic`` is the current workload, if any.

    ``down`` returns the nodes that are down. ``locate`` returns the address at which the controller
    can connect to a node's port without SSH, if there is one.
    """

    def __init__(
        self,
        cluster: _Cluster,
        waits: _Waits,
        stop: threading.Event,
        down: Callable[[], Sequence[str]],
        locate: Callable[[System, Mapping[str, Access], str, int], Address | None],
    ) -> None:
        self.traffic: Traffic | None = None
        self.participants = Participants()
        """The parts that features take in the current drill."""
        self._cluster = cluster
        self._waits = waits
        self._stop = stop
        self._down = down
        self._locate = locate
        self._token = os.urandom(3).hex()
        self._drills = 0

    def begin(self, rates: Rates, verification: Verification | None = None) -> str | None:
        """Start the write workload, and wait until every node has acknowledged a few writes.

        Returns None on success. On timeout, returns a message that names the nodes with too few
        writes.
        """
        self._drills += 1
        cluster = self._cluster
        accesses = {name: cluster.access(name) for name in cluster.names}
        self.traffic = Traffic(
            cluster.system,
            accesses,
            cluster.recorder,
            cluster.clock,
            prefix=f"raftfleet-{self._token}-{self._drills}-",
            rates=rates,
            stop=self._stop,
            verification=verification,
            locate=partial(self._locate, cluster.system, accesses),
        )
        self.participants.prepare(self.traffic)
        self.traffic.start()
        self._waits.first_statuses()  # the next wait ignores nodes whose status is outdated
        state = cluster.recorder.cluster_state
        # A check that a drill lists can need the time before the fault for its evidence.
        is_plain = state.drill is not None and not (state.drill.expects or state.drill.forbids)
        ahead = is_plain and state.run_kind.controls_faults and not self.traffic.needs_baseline
        problem = self.traffic.await_acknowledged(_BEFORE, _FIRST_WRITES, ahead=ahead)
        self.traffic.nodes.begin(cluster.recorder.cluster_state)
        return problem

    @property
    def remaining_budget(self) -> int | None:
        """How many more writes `write_budget` allows while a node is down, or None for any number."""
        return self.traffic.budget.room if self.traffic else None

    @property
    def has_acknowledged(self) -> bool:
        """Whether any direct write of the current drill has been acknowledged."""
        return self.traffic is not None and any(self.traffic.acknowledged().values())

    @property
    def only_messages(self) -> bool:
        """Whether the current drill sends messages, on a product that has no key-value writes."""
        return self._producer is not None

    @property
    def _producer(self) -> Producer | None:
        producer = self.participants.find(Producer)
        return (
            producer
            if producer and producer.is_running and not self._cluster.system.writes
            else None
        )

    def await_started_nodes(self) -> None:
        """Wait until all started nodes are up. The checks report a node that is not."""
        with suppress(NodeError, UnreachableError):
            self._waits.ready()

    def observe_for(
        self,
        seconds: float,
        *,
        elapsed: float = 0.0,
        until_agreement: bool = False,
        is_ready: Callable[[], bool] = lambda: True,
    ) -> bool:
        """Keep the workload running for ``seconds``, to reveal delayed effects of the faults.

        The period is extended by a few seconds if a live node has acknowledged too few writes in it.
        If an outage begins in it, it is extended until writes resume or the wait times out.

        If writes succeed and ``is_ready`` returns true, the ``elapsed`` seconds since the last fault
        count towards the period, and with ``until_agreement`` it ends as soon as all nodes agree.
        Returns whether it ended early.
        """
        before = self.traffic.acknowledged() if self.traffic else {}
        began = self._cluster.clock.monotonic()

        def is_over(state: ClusterState) -> bool:
            if not is_ready() or (self.traffic and self.traffic.acknowledged() == before):
                return False
            if until_agreement:
                return not (state.faults or disagreement(state, nodes=self._cluster.names))
            return self._cluster.clock.monotonic() >= began + seconds - elapsed

        until = is_over if elapsed or until_agreement else None
        is_early = self._waits.sleep_for(seconds, "delayed effects of the faults", until)
        live = self._cluster.recorder.cluster_state.live()  # a drill can leave every node down
        if self.traffic and self.traffic.under_way:
            if live:
                self.traffic.await_acknowledged(_BASELINE, _LAST_WRITES, before, ahead=is_early)
            self._await_end_of_late_outage(self.traffic, before)
            if (
                self._cluster.system.drops_writes
                and not self._cluster.recorder.cluster_state.faults
            ):
                counts = self.traffic.acknowledged()
                serving = [name for name in counts if counts[name] - before[name] >= _BASELINE]
                self.traffic.abandon(serving, began)
        self._waits.raise_if_interrupted()
        return is_early

    def _await_end_of_late_outage(self, traffic: Traffic, at_start: Mapping[str, int]) -> None:
        """Wait for one more acknowledged write, in case an outage began in the observation period.

        ``at_start`` holds each node's number of acknowledged writes when that period began.
        """
        before = sum(traffic.acknowledged().values())
        is_faulty = self._down() or self._cluster.recorder.cluster_state.faults
        if is_faulty or before == sum(at_start.values()):
            return

        def unmet(_: ClusterState) -> str | None:
            resumed = sum(traffic.acknowledged().values()) > before
            return None if resumed else "no write was acknowledged"

        self._waits.until(unmet, "the next acknowledged write", None)

    def await_serving(
        self, since: float, timeout: float, absent: Collection[str] = ()
    ) -> dict[str, str]:
        """Wait until each node that served writes at first acknowledges a write sent after ``since``.

        Returns the last error of each node that still rejects writes after ``timeout`` seconds.
        """
        traffic, recorder = self.traffic, self._cluster.recorder
        state = recorder.cluster_state
        if not (traffic and traffic.is_writing) or state.faults or traffic.nodes.is_outage(state):
            return {}
        if not (pending := {*traffic.nodes.unproven(state, since, absent)}):
            return {}
        traffic.write_ahead(pending)

        def unmet(state: ClusterState) -> str | None:
            # A node can miss a status poll, so only an acknowledged write ends the wait for it.
            unproven = traffic.nodes.unproven(state, since, absent)
            pending.difference_update({*state.live()} - {*unproven})
            names = ", ".join(sorted(pending - {*self._down()})) if traffic.is_writing else ""
            return f"no write through {names} was acknowledged" if names else None

        what = "every node to serve writes again"
        if self._waits.until_recovered(unmet, what, timeout, follow_progress=True):
            return {}
        return traffic.nodes.rejecting(recorder.cluster_state, pending)

    def writing_without(self, victim: str) -> list[str]:
        """Return the available nodes other than ``victim`` through which the workload is writing."""
        traffic, cluster_state = self.traffic, self._cluster.recorder.cluster_state
        if traffic is None or not traffic.under_way:
            return []
        away = {victim, *cluster_state.isolated}
        return [node for node in cluster_state.live() if node in traffic.vias and node not in away]

    def await_writes_without(self, victim: str, timeout: float | None) -> str | None:
        """Wait until writes succeed through nodes other than the fault's target, ``victim``.

        Returns None on success, or a message on timeout. In a leader-based system, one acknowledged
        write is enough. In a leaderless system, every remaining node has to acknowledge writes.
        """
        traffic, cluster_state = self.traffic, self._cluster.recorder.cluster_state
        others = self.writing_without(victim)
        if traffic is None or not others:
            return None
        before = traffic.acknowledged()
        if cluster_state.leaderless:
            within = self._cluster.settings.wait_timeout if timeout is None else timeout
            missing = [
                traffic.await_acknowledged(_BASELINE, within, before, node) for node in others
            ]
            self._waits.raise_if_interrupted()
            return "; ".join(filter(None, missing)) or None

        def unmet(_: ClusterState) -> str | None:
            now = traffic.acknowledged()
            taken = any(now[name] > before.get(name, 0) for name in others)
            return None if taken else f"no write through {', '.join(others)} was acknowledged"

        met = self._waits.until(unmet, f"a write without {victim}", timeout)
        return None if met else unmet(cluster_state)

    def end(self) -> None:
        """Stop writing, and wait for writes in flight."""
        if self.traffic is not None and self.traffic.under_way:
            self.traffic.end()

    def forget(self, *, keep_data: bool) -> None:
        """Discard the finished workload, and delete its keys unless ``keep_data`` is set."""
        traffic, self.traffic = self.traffic, None
        if traffic is not None:
            with closing(traffic):
                if not keep_data:
                    traffic.remove()

    def recovery(
        self, node: str, timeout: float | None, *, follow_progress: bool = False
    ) -> str | None:
        """Wait until a node acknowledges new writes and has caught up with the leader.

        Returns None on success, or a message on timeout. New writes are required because a node
        with failed storage can keep reporting a healthy status. With ``follow_progress``, the
        timeout starts again whenever the node advances.
        """
        # A node can reject writes until it has caught up.
        if follow_progress and (
            lag := self._waits.converged(timeout, [node], follow_progress=True)
        ):
            return lag
        wanted = self._cluster.settings.wait_timeout if timeout is None else timeout
        deadline = Deadline.after(wanted, self._cluster.clock)
        if self.traffic and self.traffic.under_way:
            before = self.traffic.acknowledged()
            missing = self.traffic.await_acknowledged(_BASELINE, wanted, before, node)
            self._waits.raise_if_interrupted()
            if missing:
                return missing
        if producer := self._producer:
            missing = producer.await_progress(wanted)
            self._waits.raise_if_interrupted()
            if missing:
                return missing
        return self._waits.converged(deadline.left, [node]) or self._waits.agreement(
            deadline.left, follow_progress=follow_progress
        )

    def burst(self, kind: str, count: int, names: Sequence[str]) -> int:
        """Send ``count`` writes as fast as possible, and return how many were acknowledged.

        Raises `TaskError` if no write workload is running, or if the system does not support this
        ``kind`` of write.
        """
        self._waits.raise_if_interrupted()
        if producer := self._producer:
            acknowledged = producer.burst(count, names)
            self._waits.raise_if_interrupted()
            return acknowledged
        traffic, system = self._writing(), self._cluster.system
        kinds = needed(system.writes, "writes", system).kinds
        if kind not in kinds:
            raise TaskError(
                f"the write workload for {system.name} does not support the kind of write `{kind}`",
                hint=f"set the task's `kind` to one of the supported kinds: {', '.join(kinds)}",
            )
        vias = [name for name in names if name in traffic.vias]
        if not vias:
            raise TaskError(
                f"cannot write through {', '.join(names)}: only voters that store data accept writes, and a learner or witness does not",
                hint=f"set the task's `node` to one of: {', '.join(traffic.vias)}",
            )
        acknowledged = traffic.burst(kind, count, vias)
        self._waits.raise_if_interrupted()
        return acknowledged

    def read_back(self, timeout: float | None) -> tuple[dict[str, int], str | None]:
        """Check that every live node's local data contains the workload's acknowledged writes.

        Writing is paused meanwhile. If there is a quorum, the nodes first get time to catch up with
        the leader. Returns a pair: the number of missing writes per node, and a warning if the data
        may be outdated (otherwise None).
        """
        if producer := self._producer:  # a replica's messages cannot be read without consuming them
            producer.set_paused(True)
            try:
                return {}, self._await_rest(timeout)
            finally:
                producer.set_paused(False)
        traffic = self._writing()
        with traffic.paused():
            problem = self._await_rest(timeout)
            if Cause.RECOVERY_UNFINISHED in causes_of(problem or ""):
                return (
                    {},
                    problem,
                )  # the reads would slow the node, and miss writes that it will get
            if traffic.under_way or not self.has_quorum():
                return self._read_live_nodes(traffic), problem
            with alongside(self.participants.read_back):
                return self._read_live_nodes(traffic), problem

    def _read_live_nodes(self, traffic: Traffic) -> dict[str, int]:
        down = self._down()
        return traffic.read_back([name for name in self._cluster.names if name not in down])

    def _await_rest(self, timeout: float | None) -> str | None:
        """Wait until all live nodes have caught up. Return a warning if their data may be outdated."""
        if len(self._down()) == len(self._cluster.names):
            return "no node is up"
        if alone := self.without_quorum():
            return f"read without a quorum, possibly outdated: local data of {' and '.join(alone)}"
        return self._waits.agreement(timeout) or self._waits.converged(timeout)

    def without_quorum(self) -> list[str]:
        """Return the live nodes whose Raft groups have too few running voters for a quorum."""
        cluster_state = self._cluster.recorder.cluster_state
        return [name for name in cluster_state.live() if awaits_quorum(cluster_state, name)]

    def has_quorum(self) -> bool:
        """Return whether every running node has a quorum, and at least one node is running."""
        return len(self._down()) < len(self._cluster.names) and not self.without_quorum()

    def _writing(self) -> Traffic:
        if self.traffic is None:
            raise TaskError(
                "this task needs a drill with a write workload, but no workload is running",
                hint="run it in a play with `drill:`, and list `writes-survive` under `expects:` so that the workload is required",
            )
        return self.traffic
