"""Starts, drains and removes the messaging workloads of each drill."""

from __future__ import annotations

import os
from contextlib import closing
from typing import TYPE_CHECKING, Final

from raftfleet.cluster.concurrently import on_each
from raftfleet.errors import TaskError, UnreachableError, UsageError
from raftfleet.journal.messaging_events import MessagingOmitted, RetentionLimit, RetentionLimited
from raftfleet.systems.protocol import AccessError
from raftfleet.workload.connection import ClientError
from raftfleet.workload.messaging.sample import sample_delivery
from raftfleet.workload.messaging.settings import Selection, Workload
from raftfleet.workload.messaging.traffic import MessagingTraffic
from raftfleet.workload.messaging.workers import Context

if TYPE_CHECKING:
    import threading
    from collections.abc import Callable, Sequence

    from raftfleet.cluster.cluster import Cluster

__all__ = ["DrillMessaging"]

_LOGIN_TIMEOUT: Final = 10.0
_SIMULATED: Final = "the nodes run the simulator, which carries no messages"


class DrillMessaging:
    """Runs the producers and consumers of successive drills, for all messaging clients in parallel."""

    def __init__(self, cluster: Cluster, stop: threading.Event) -> None:
        self.selection: Callable[[], Selection] = Selection
        """Returns the messaging workloads that each drill runs."""
        self._cluster = cluster
        self._stop = stop
        self._token = os.urandom(3).hex()
        self._started = 0
        self._traffic: dict[str, MessagingTraffic] = {}

    @property
    def is_running(self) -> bool:
        """Whether the current drill has a messaging workload."""
        return bool(self._traffic)

    def check_access(self) -> bool:
        """Log in with each messaging client that drills run, on every node. This changes nothing.

        Returns whether there is such a client. Raises `UnreachableError` if a client cannot connect
        or is missing a permission, and `UsageError` if it cannot be loaded.
        """
        workloads = self.selection().workloads
        for workload in workloads:
            self._check_access(workload)
        return bool(workloads)

    def _check_access(self, workload: Workload) -> None:
        cluster = self._cluster
        context = Context(workload, self._new_prefix(), cluster.recorder, cluster.clock)

        def check(node: str) -> None:
            with closing(context.connection(node, _LOGIN_TIMEOUT)) as connection:
                try:
                    connection.check_permissions()
                except ClientError as error:
                    raise UnreachableError(
                        f"{node or cluster.name}: the messaging client {workload.name}, which every drill needs, failed: {error}",
                        hint=context.hint(node, str(error))
                        or "check its settings in `raft_messaging`",
                    ) from None

        for _, error in sorted(on_each(workload.addresses, check).items()):
            raise error

    def begin(self, *, needed: bool) -> str | None:
        """Start the producers and consumers, and wait for the first messages to be delivered.

        If ``needed`` is false, they start only if the user asked for them. Returns a description of
        the problem if the cluster acknowledged no message at all, and otherwise None.
        """
        selection, cluster = self.selection(), self._cluster
        if not (needed or selection.requested):
            return None
        for omitted in selection.omitted:
            cluster.recorder.record(omitted)
        if selection.workloads and cluster.simulated():
            names = tuple(workload.name for workload in selection.workloads)
            reason, covered = _SIMULATED * selection.requested, cluster.system.writes_cover
            cluster.recorder.record(
                MessagingOmitted(workloads=names, reason=reason, covered=covered)
            )
            return None
        for workload in selection.workloads:
            self._add(workload)
        problems = self._on_each(MessagingTraffic.begin)
        usable = any(traffic.can_send for traffic in self._traffic.values())
        for name, problem in problems.items():
            traffic = self._traffic[name]
            if traffic.workload.optional and not (traffic.can_send or self._stop.is_set()):
                traffic.disconnect()
                traffic.remove(has_quorum=True)
                cluster.recorder.record(MessagingOmitted(workloads=(name,), reason=problem))
                del self._traffic[name]
        for traffic in self._traffic.values():
            if traffic.can_send and (limits := self._retention_limits(traffic)):
                name = traffic.workload.name
                cluster.recorder.record(RetentionLimited(workload=name, limits=tuple(limits)))
        return None if usable else _joined(problems)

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
        workload = self.selection().workload(name)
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

    def await_delivery(
        self, without: str = "", unjudged_timeout: float | None = None
    ) -> str | None:
        """Wait until new messages are delivered on all healthy nodes.

        ``without`` names a node that is still unavailable. Returns None on success, and a
        description of the problem on timeout. A timeout normally counts against the drill's
        verdict. It does not if the caller passes its own timeout in seconds as
        ``unjudged_timeout``.
        """
        return _joined(self._on_each(lambda each: each.await_delivery(without, unjudged_timeout)))

    def burst(self, count: int, nodes: Sequence[str]) -> int:
        """Send ``count`` extra messages through ``nodes``, and return how many were acknowledged.

        If several messaging workloads are running, the first that is able to send is used.
        """
        usable = (traffic for traffic in self._traffic.values() if traffic.can_send)
        return next((traffic.burst(count, nodes) for traffic in usable), 0)

    def end(self) -> None:
        """Stop all producers for the rest of the drill."""
        self._on_each(MessagingTraffic.end)

    def drain(self, *, has_quorum: bool) -> None:
        """Stop producing, and wait until each acknowledged message has arrived or is known lost.

        If the cluster has no quorum (``has_quorum``), only the messages in flight are awaited.
        """
        self._on_each(lambda traffic: traffic.drain(has_quorum=has_quorum))

    def disconnect(self) -> None:
        """Stop all producers and consumers, and close their connections."""
        self._on_each(MessagingTraffic.disconnect)

    def forget(self, *, keep_data: bool, has_quorum: bool) -> None:
        """Disconnect all producers and consumers, and delete the drill's topics and queues.

        Nothing is deleted if ``keep_data`` is true or ``has_quorum`` is false.
        """
        try:
            self.disconnect()
        finally:
            if not keep_data:
                self._on_each(lambda traffic: traffic.remove(has_quorum=has_quorum))
            self._traffic = {}


def _joined(problems: dict[str, str]) -> str | None:
    return "; ".join(f"{name}: {problem}" for name, problem in problems.items()) or None
