"""Starts and stops each drill's write workload, reads the written keys back and deletes them."""

from __future__ import annotations

import os
from contextlib import closing, suppress
from functools import partial
from typing import TYPE_CHECKING, Final

from raftfleet.clock import Deadline
from raftfleet.cluster.api.direct_address import direct_address
from raftfleet.cluster.concurrently import on_each
from raftfleet.cluster.drill_messaging import DrillMessaging
from raftfleet.cluster.selection import view_of
from raftfleet.errors import NodeError, TaskError, UnreachableError
from raftfleet.journal import phrases
from raftfleet.journal.agreement import awaits_quorum
from raftfleet.systems.protocol import needed
from raftfleet.workload.endpoints.traffic import EndpointTraffic
from raftfleet.workload.traffic import Rates, Traffic

if TYPE_CHECKING:
    import threading
    from collections.abc import Callable, Mapping, Sequence

    from raftfleet.cluster.cluster import Cluster
    from raftfleet.cluster.waits import Waits
    from raftfleet.journal import ClusterState
    from raftfleet.workload.endpoints.settings import Endpoint
    from raftfleet.workload.verification import Verification

__all__ = ["DrillWrites"]

_BEFORE: Final = 5
"""How many writes each node has to acknowledge before the first fault is injected."""
_BASELINE: Final = 3
"""How many writes a node has to acknowledge before it counts as serving clients again."""
_FIRST_WRITES: Final = 20.0
_LAST_WRITES: Final = 5.0


class DrillWrites:
    """Runs the workload of successive drills. ``traffic`` is the current workload, if any."""

    def __init__(self, cluster: Cluster, waits: Waits, stop: threading.Event) -> None:
        self.traffic: Traffic | None = None
        self.endpoints: Callable[[], Sequence[Endpoint]] = tuple
        """Returns the client endpoints through which each drill also writes."""
        self.messaging = DrillMessaging(cluster, stop)
        self._through: dict[str, EndpointTraffic] = {}
        self._cluster = cluster
        self._waits = waits
        self._stop = stop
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
            locate=partial(direct_address, cluster.system, accesses),
        )
        self.traffic.start()
        self._waits.first_statuses()  # the next wait ignores nodes whose status is outdated
        missing = self.traffic.await_acknowledged(_BEFORE, _FIRST_WRITES)
        return missing or self._begin_endpoints(self.traffic)

    def begin_messaging(self, *, needed: bool) -> str | None:
        """Start the drill's producers and consumers.

        If ``needed`` is false, they start only if the user asked for them. Returns a description of
        the problem if no message was acknowledged and the drill has no key-value writes either.
        Otherwise returns None.
        """
        problem = self.messaging.begin(needed=needed)
        if self.messaging.is_running:
            self._waits.raise_if_interrupted()
            self._waits.agreement(None)  # the new partitions can be Raft groups
        return problem if self.traffic is None else None

    @property
    def only_messages(self) -> bool:
        """Whether the current drill sends messages, on a product that has no key-value writes."""
        return self.messaging.is_running and self._cluster.system.writes is None

    def _begin_endpoints(self, traffic: Traffic) -> str | None:
        """Start writing through each client endpoint. Return a message if one does not work."""
        cluster = self._cluster
        self._through = {
            endpoint.name: EndpointTraffic(
                endpoint,
                cluster.recorder,
                cluster.clock,
                # The checks of the nodes' data must not find these keys under their own prefix.
                prefix=f"raftfleet-{self._token}-e{self._drills}-{number}-",
                wait_timeout=cluster.settings.wait_timeout,
                stop=self._stop,
            )
            for number, endpoint in enumerate(self.endpoints(), 1)
        }
        problems = [
            f"endpoint {name} {phrases.ENDPOINT_UNUSABLE}: {problem}"
            for name, through in self._through.items()  # in turn, as they may create the same table
            if (problem := through.begin())
        ]
        traffic.on_pause = self._set_paused
        if self._through:
            self._waits.raise_if_interrupted()
        return "; ".join(problems) or None

    def _set_paused(self, paused: bool) -> None:  # noqa: FBT001 - a callback
        self._on_endpoints(lambda each: each.set_paused(paused))
        self.messaging.set_paused(paused)

    def _on_endpoints(self, act: Callable[[EndpointTraffic], None]) -> None:
        """Call ``act`` for the workloads of all client endpoints in parallel."""
        for error in on_each(self._through, lambda name: act(self._through[name])).values():
            raise error

    def _await_endpoints(self, without: str = "") -> None:
        """Wait until writes succeed again through each client endpoint, such as a load balancer.

        ``without`` names a node that is still unavailable. A timeout raises no error. It is
        recorded in the journal, where the drill's checks find it.
        """
        self._on_endpoints(lambda each: each.await_recovery(without))
        self._waits.raise_if_interrupted()

    def observe_for(self, seconds: float) -> None:
        """Keep the workload running for ``seconds``, to reveal delayed effects of the faults.

        The period begins once all started nodes are up. It is extended by a few seconds if a live
        node has acknowledged too few writes in it. If an outage begins in it, it is extended until
        writes resume or the wait times out.
        """
        with suppress(NodeError, UnreachableError):  # the checks report a node that is not up
            self._waits.ready()
        before = self.traffic.acknowledged() if self.traffic else {}
        self._waits.sleep_for(seconds, "delayed effects of the faults")
        if self.traffic and self.traffic.under_way:
            if self._cluster.recorder.cluster_state.live():  # a drill can leave every node down
                self.traffic.await_acknowledged(_BASELINE, _LAST_WRITES, before)
            self._await_end_of_late_outage(self.traffic, before)
            if self._through and self._has_quorum():
                self._await_endpoints()
        if self.messaging.is_running and self._has_quorum():
            self.messaging.await_delivery()
        self._waits.raise_if_interrupted()

    def _await_end_of_late_outage(self, traffic: Traffic, at_start: Mapping[str, int]) -> None:
        """Wait for one more acknowledged write, in case an outage began in the observation period.

        ``at_start`` holds each node's number of acknowledged writes when that period began.
        """
        before, view = sum(traffic.acknowledged().values()), view_of(self._cluster)
        is_faulty = view.down or self._cluster.recorder.cluster_state.faults
        if is_faulty or before == sum(at_start.values()):
            return

        def unmet(_: ClusterState) -> str | None:
            resumed = sum(traffic.acknowledged().values()) > before
            return None if resumed else "no write was acknowledged"

        self._waits.until(unmet, "the next acknowledged write", None)

    def await_writes_without(self, victim: str, timeout: float | None) -> str | None:
        """Wait until writes succeed through nodes other than the fault's target, ``victim``.

        Returns None on success, or a message on timeout. In a leader-based system, one acknowledged
        write is enough. In a leaderless system, every remaining node has to acknowledge writes.
        Client endpoints and messages are awaited too, because the target's return would hide a
        missing failover.
        """
        missing = self._await_writes_without(victim, timeout)
        if not missing and self.messaging.is_running and self._has_quorum():
            undelivered = self.messaging.await_delivery(victim)
            self._waits.raise_if_interrupted()
            missing = undelivered if self.only_messages else None
        return missing

    def _await_writes_without(self, victim: str, timeout: float | None) -> str | None:
        traffic, cluster_state = self.traffic, self._cluster.recorder.cluster_state
        others = [
            node
            for node in cluster_state.live()
            if node != victim and node not in cluster_state.isolated
        ]
        others = [node for node in others if traffic and node in traffic.vias]
        if traffic is None or not traffic.under_way or not others:
            return None
        before = traffic.acknowledged()
        if cluster_state.leaderless:
            within = self._cluster.settings.wait_timeout if timeout is None else timeout
            missing = [
                traffic.await_acknowledged(_BASELINE, within, before, node) for node in others
            ]
            self._waits.raise_if_interrupted()
            if not any(missing):
                self._await_endpoints(victim)
            return "; ".join(filter(None, missing)) or None

        def unmet(_: ClusterState) -> str | None:
            now = traffic.acknowledged()
            taken = any(now[name] > before.get(name, 0) for name in others)
            return None if taken else f"no write through {', '.join(others)} was acknowledged"

        met = self._waits.until(unmet, f"a write without {victim}", timeout)
        if met:
            self._await_endpoints(victim)
        return None if met else unmet(cluster_state)

    def end(self) -> None:
        """Stop writing, and wait for writes in flight."""
        self.messaging.end()
        if self.traffic is not None and self.traffic.under_way:
            self.traffic.end()

    def drain_messages(self) -> None:
        """Wait until each acknowledged message has arrived or is certainly lost, and disconnect."""
        if self.messaging.is_running:
            self.messaging.drain(has_quorum=self._has_quorum())
            self.messaging.disconnect()

    def forget(self, *, keep_data: bool) -> None:
        """Discard the finished workload, and delete its keys unless ``keep_data`` is set."""
        if self.messaging.is_running:
            self.messaging.forget(keep_data=keep_data, has_quorum=self._has_quorum())
        self._on_endpoints(lambda each: each.close(keep_data=keep_data))
        traffic, self.traffic, self._through = self.traffic, None, {}
        if traffic is not None:
            with closing(traffic):
                if not keep_data:
                    traffic.remove()

    def recovery(self, node: str, timeout: float | None) -> str | None:
        """Wait until a node acknowledges new writes and has caught up with the leader.

        Returns None on success, or a message on timeout. New writes are required because a node
        with failed storage can keep reporting a healthy status.
        """
        wanted = self._cluster.settings.wait_timeout if timeout is None else timeout
        deadline = Deadline.after(wanted, self._cluster.clock)
        if self.traffic and self.traffic.under_way:
            before = self.traffic.acknowledged()
            missing = self.traffic.await_acknowledged(_BASELINE, wanted, before, node)
            self._waits.raise_if_interrupted()
            if missing:
                return missing
        if self.only_messages:
            missing = self.messaging.await_delivery(unjudged_timeout=wanted)
            self._waits.raise_if_interrupted()
            if missing:
                return missing
        return self._waits.converged(deadline.left, [node]) or self._waits.agreement(deadline.left)

    def burst(self, kind: str, count: int, names: Sequence[str]) -> int:
        """Send ``count`` writes as fast as possible, and return how many were acknowledged.

        Raises `TaskError` if no write workload is running, or if the system does not support this
        ``kind`` of write.
        """
        self._waits.raise_if_interrupted()
        if self.only_messages:
            acknowledged = self.messaging.burst(count, names)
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
        if self.only_messages:  # a replica's messages cannot be read without consuming them
            self.messaging.set_paused(True)
            try:
                return {}, self._await_rest(timeout)
            finally:
                self.messaging.set_paused(False)
        traffic = self._writing()
        with traffic.paused():
            problem = self._await_rest(timeout)
            if self._through and not traffic.under_way and self._has_quorum():
                self._on_endpoints(EndpointTraffic.read_back)
            down = view_of(self._cluster).down
            return traffic.read_back([n for n in self._cluster.names if n not in down]), problem

    def _await_rest(self, timeout: float | None) -> str | None:
        """Wait until all live nodes have caught up. Return a warning if their data may be outdated."""
        if alone := self.without_quorum():
            return f"read without a quorum, possibly outdated: local data of {' and '.join(alone)}"
        return self._waits.agreement(timeout) or self._waits.converged(timeout)

    def without_quorum(self) -> list[str]:
        """Return the live nodes whose Raft groups have too few running voters for a quorum."""
        cluster_state = self._cluster.recorder.cluster_state
        return [name for name in cluster_state.live() if awaits_quorum(cluster_state, name)]

    def _has_quorum(self) -> bool:
        return bool(view_of(self._cluster).up) and not self.without_quorum()

    def _writing(self) -> Traffic:
        if self.traffic is None:
            raise TaskError(
                "this task needs a drill with a write workload, but no workload is running",
                hint="to start the workload, add `expects: [writes-survive]` or "
                "`evidence: {acknowledged_writes: 1}` under `drill:`",
            )
        return self.traffic
