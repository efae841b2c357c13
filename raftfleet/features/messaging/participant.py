"""Starts, drains and removes the messaging workloads of one drill."""

import os
from collections.abc import Callable, Sequence
from typing import Final
lazy import threading

from raftfleet.cluster.concurrently import on_each
from raftfleet.domain.values import RetentionLimit
from raftfleet.errors import TaskError, UsageError
from raftfleet.journal.events import WritesAdded, WritesSkipped
from raftfleet.systems.protocol import AccessError
from raftfleet.workload.participants import Producer
lazy from raftfleet.cluster import Control
lazy from raftfleet.drills.declaration import Declaration
lazy from raftfleet.workload.traffic import Traffic

from .domain import label_of
from .events import MessagingOmitted, RetentionLimited
from .workload.sample import sample_delivery
from .workload.traffic import MessagingTraffic
from .workload.workers import Context
lazy from .settings import Selection, Workload

__all__ = ["DrillMessaging"]

_SIMULATED: Final = "the nodes run the simulator, which carries no messages"


class DrillMessaging(Producer):
    """Runs the producers and consumers of one drill, for all messaging clients in parallel."""

    def __init__(
        self, selection: Selection, control: Control, drill: Declaration, stop: threading.Event
    ) -> None:
        self._selection = selection
        self._control = control
        self._cluster = control.cluster
        self._drill = drill
        self._is_requested = drill.writes or selection.requested
        self._stop = stop
        self._token = os.urandom(3).hex()
        self._started = 0
        self._skipped: dict[str, str] = {}
        self._traffic: dict[str, MessagingTraffic] = {}

    @property
    def is_running(self) -> bool:
        """Whether the current drill has a messaging workload."""
        return bool(self._traffic)

    @property
    def has_own_timers(self) -> bool:
        """Whether producers and consumers are running, whose sessions can expire later."""
        return self.is_running

    def prepare(self, traffic: Traffic) -> None:
        """Pause the producers whenever the direct writes pause."""
        traffic.on_pause.append(self.set_paused)

    def begin(self) -> str:
        """Start the producers and consumers, and wait for the first messages to be delivered.

        Unless the drill or the user requests them, they start only in place of direct writes.
        Returns a description of the problem if no requested message was acknowledged and there are
        no direct writes. The drill then injects no fault, because it could verify no data.
        """
        problem = self._start()
        if self.is_running:
            self._control.waits.raise_if_interrupted()
            self._control.waits.agreement(None)  # the new partitions can be Raft groups
        if self._skipped and not self.is_running:
            problem, self.is_skipped = _joined(self._skipped), not self._is_requested
        if problem and not self._is_requested:
            self._cluster.recorder.record(WritesSkipped(reason=problem))
            return ""
        return problem if self._control.writes.traffic is None else ""

    def _start(self) -> str:
        selection, cluster = self._selection, self._cluster
        if not selection.runs_in(self._drill, cluster.system):
            return ""
        for omitted in selection.omitted:
            self._omit(omitted)
        if selection.workloads and cluster.simulated():
            names = tuple(workload.name for workload in selection.workloads)
            reason, covered = _SIMULATED * selection.requested, cluster.system.writes_cover
            cluster.recorder.record(
                MessagingOmitted(workloads=names, reason=reason, covered=covered)
            )
            return ""
        for workload in selection.workloads:
            self._add(workload)
            if not self._is_requested:
                cluster.recorder.record(WritesAdded(client=label_of(workload.name)))
        problems = self._on_each(MessagingTraffic.begin)
        usable = any(traffic.can_send for traffic in self._traffic.values())
        for name, problem in problems.items():
            traffic = self._traffic[name]
            standard = traffic.workload.is_skipped_for(problem)
            optional = standard or traffic.workload.optional or not self._is_requested
            if optional and not (traffic.can_send or self._stop.is_set()):
                traffic.disconnect()
                traffic.remove(has_quorum=True)
                self._omit(MessagingOmitted(workloads=(name,), reason=problem, standard=standard))
                del self._traffic[name]
        for traffic in self._traffic.values():
            if traffic.can_send and (limits := self._retention_limits(traffic)):
                name = traffic.workload.name
                cluster.recorder.record(RetentionLimited(workload=name, limits=tuple(limits)))
        return "" if usable else _joined(problems)

    def _omit(self, omitted: MessagingOmitted) -> None:
        self._cluster.recorder.record(omitted)
        if omitted.standard:
            self._skipped |= dict.fromkeys(omitted.workloads, omitted.reason)

    def _retention_limits(self, traffic: MessagingTraffic) -> Sequence[RetentionLimit]:
        """Return the limits that the broker imposes on a workload's partitions, such as policies."""
        cluster, failure = self._cluster, "no node is running"
        listener = cluster.system.messaging.get(traffic.workload.name)
        if listener is None or listener.limits is None:
            return ()
        for node in cluster.recorder.cluster_state.live():
            try:
                return listener.limits(cluster.access(node), traffic.partitions)
            except AccessError as error:
                failure = f"{node}: {error}"
        return [RetentionLimit(setting=f"its retention limits could not be read ({failure})")]

    def _new_prefix(self) -> str:
        self._started += 1
        return f"raftfleet-{self._token}-m{self._started}-"

    def _add(self, workload: Workload) -> MessagingTraffic:
        cluster = self._cluster
        traffic = self._traffic[workload.name] = MessagingTraffic(
            workload,
            cluster.recorder,
            cluster.clock,
            prefix=self._new_prefix(),
            wait_timeout=cluster.settings.wait_timeout,
            stop=self._stop,
        )
        return traffic

    def workload(self, name: str) -> Workload:
        """Return the workload settings for the messaging client ``name``, such as "kafka".

        Raises `UsageError` if that client cannot run, for example against simulated nodes.
        """
        workload = self._selection.workload(name)
        if self._cluster.simulated():
            raise UsageError(_SIMULATED)
        return workload

    def await_replicas(self, workload: Workload, timeout: float | None) -> str:
        """Wait until each test partition's in-sync replicas are exactly those on running nodes.

        ``workload`` owns the partitions, and is started first if it is not running. Returns "" on
        success, and otherwise a description of the problem.
        """
        if workload.name not in self._traffic and (problem := self._add(workload).begin()):
            return problem
        names = {node.identity.id: node.name for node in self._cluster.settings.nodes}
        return self._traffic[workload.name].await_replicas(names, timeout)

    def sample(self, workload: Workload, node: str, count: int, limit: float) -> str:
        """Send and receive ``count`` test messages through ``node``, using new connections.

        ``limit`` is the allowed p99 latency in seconds, which is recorded for the later checks.
        Returns "" if all messages arrived, and otherwise a description of the problem.
        """
        cluster = self._cluster
        if not workload.addresses.keys() & {"", node}:
            raise TaskError(
                f"{node} does not accept {workload.name} clients",
                hint=f"set the task's `node` to one that does: {', '.join(workload.addresses)}",
            )
        context = Context(workload, self._new_prefix(), cluster.recorder, cluster.clock)
        timeout = workload.recovery_timeout or cluster.settings.wait_timeout
        sampled = sample_delivery(context, node, count, limit, timeout, self._stop)
        return "" if self._stop.is_set() else cluster.recorder.record(sampled).problem

    def _on_each(self, act: Callable[[MessagingTraffic], str | None]) -> dict[str, str]:
        """Call ``act`` with each running messaging workload, in parallel.

        ``act`` returns an error message if it fails. Returns those messages by workload name.
        """
        results: dict[str, str | None] = dict.fromkeys(self._traffic)

        def run(name: str) -> None:
            results[name] = act(self._traffic[name])

        for error in on_each(self._traffic, run).values() if self._traffic else ():
            raise error
        return {name: problem for name, problem in results.items() if problem}

    def set_paused(self, paused: bool) -> None:  # noqa: FBT001 - a callback
        """Stop all producers and wait for their messages in flight, or start them again."""
        self._on_each(lambda traffic: traffic.set_paused(paused))

    def await_recovery(self, without: str = "") -> str:
        """Wait until new messages are delivered on all healthy nodes, if the cluster has a quorum.

        A timeout counts against the drill's verdict. It is returned if there are no direct writes.
        """
        writes = self._control.writes
        if not (self.is_running and writes.has_quorum()):
            return ""
        undelivered = _joined(self._on_each(lambda each: each.await_delivery(without, None)))
        self._control.waits.raise_if_interrupted()
        return undelivered if writes.only_messages else ""

    def await_progress(self, timeout: float) -> str:
        """Wait until new messages are delivered. A timeout does not count against the verdict."""
        return _joined(self._on_each(lambda each: each.await_delivery("", timeout)))

    def burst(self, count: int, nodes: Sequence[str]) -> int:
        """Send ``count`` extra messages through ``nodes``, and return how many were acknowledged.

        If several messaging workloads are running, the first that is able to send is used.
        """
        usable = (traffic for traffic in self._traffic.values() if traffic.can_send)
        return next((traffic.burst(count, nodes) for traffic in usable), 0)

    def end(self) -> None:
        """Stop all producers for the rest of the drill."""
        self._on_each(MessagingTraffic.end)

    def drain(self, *, verify: bool) -> None:
        """Wait until each acknowledged message has arrived or is known to be lost, and disconnect.

        If the cluster has no quorum, only the messages in flight are awaited.
        """
        if verify and self.is_running:
            has_quorum = self._control.writes.has_quorum()
            self._on_each(lambda traffic: traffic.drain(has_quorum=has_quorum))
            self._on_each(MessagingTraffic.disconnect)

    def close(self) -> None:
        """Disconnect all producers and consumers, and delete the drill's topics and queues.

        Nothing is deleted if `keep_data` is set or the cluster has no quorum.
        """
        if not self.is_running:
            return
        has_quorum = self._control.writes.has_quorum()
        try:
            self._on_each(MessagingTraffic.disconnect)
        finally:
            if not self._drill.keep_data:
                self._on_each(lambda traffic: traffic.remove(has_quorum=has_quorum))
            self._traffic = {}


def _joined(problems: dict[str, str]) -> str:
    return "; ".join(f"{name}: {problem}" for name, problem in problems.items())
