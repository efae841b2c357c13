"""Runs the product's standard client during a drill, or records why it cannot run."""

import os
from collections.abc import Callable
lazy import threading
lazy from concurrent.futures import Future

from raftfleet.domain.cluster.cluster_state import ProcessState
from raftfleet.systems.drivers.library import in_background
from raftfleet.workload.participants import Participant
lazy from raftfleet.cluster import Control
lazy from raftfleet.drills.declaration import Declaration
lazy from raftfleet.systems.protocol import Node
lazy from raftfleet.workload.traffic import Traffic

from .events import EndpointSkipped
from .workload.standard_traffic import StandardTraffic
lazy from .standard_client import StandardClient

__all__ = ["StandardParticipant"]


class StandardParticipant(Participant):
    """Writes with the standard client for as long as the drill writes directly to the nodes.

    ``warn`` receives the reason if the client is configured, but cannot run. ``why_doomed`` returns
    the reason if the cluster's configuration cannot serve the client during a fault.
    """

    def __init__(
        self,
        client: StandardClient,
        control: Control,
        drill: Declaration,
        stop: threading.Event,
        warn: Callable[[str], None],
        why_doomed: Callable[[], str],
    ) -> None:
        self._warn, self._why_doomed = warn, why_doomed
        self._client, self._control, self._drill, self._stop = client, control, drill, stop
        self._is_configured = False
        self._starting: Future[str | None] | None = None
        self._through: StandardTraffic | None = None

    @property
    def keys(self) -> list[str]:
        """The keys that the client may have created."""
        return self._through.keys if self._through else []

    def prepare(self, traffic: Traffic) -> None:
        """Start the client in the background, while the drill waits for its first direct writes."""
        del traffic
        self._starting = in_background(self._start)

    def _start(self) -> str | None:
        cluster, nodes = self._control.cluster, self._control.nodes
        if self._client.declared.publishes and cluster.simulated():
            return "the simulator carries no messages"
        self._is_configured = self._client.is_configured(nodes)
        if obstacle := self._client.obstacle(nodes) or self._why_doomed():
            return obstacle
        self._through = StandardTraffic(
            self._client.endpoint(nodes, self._leader().name, self._drill.budget.get("outage")),
            cluster.recorder,
            cluster.clock,
            prefix=f"raftfleet-{os.urandom(3).hex()}-e0-",
            wait_timeout=cluster.settings.wait_timeout,
            stop=self._stop,
        )
        return self._through.begin()

    def _leader(self) -> Node:
        """Return the leader, or else a node that is live. The node has to accept the client."""
        control, state = self._control, self._control.recorder.cluster_state
        names = (*state.leaders().values(), *state.live(), *control.cluster.names)
        nodes = [control.node(name) for name in names if name in control.cluster.names]
        return self._client.serving(nodes)[0]

    def begin(self) -> str:
        """Wait for the client's first write. If that fails, the drill continues without the client."""
        control = self._control
        if self._starting and (reason := self._starting.result()):
            control.recorder.record(
                EndpointSkipped(
                    endpoint=self._client.name, reason=reason, configured=self._is_configured
                )
            )
            if self._is_configured:
                self._warn(reason)
            self.close()
        elif self._through and control.writes.traffic:
            control.writes.traffic.on_pause.append(self._through.set_paused)
        control.waits.raise_if_interrupted()
        return ""

    def await_recovery(self, without: str = "") -> str:
        """Wait until the client writes again, if the cluster can accept writes.

        Libraries stay on a partitioned or paused node whatever the cluster's configuration. The
        client is therefore required to work without a node only if that node's process has ended.
        """
        writes, state = self._control.writes, self._control.recorder.cluster_state
        is_serving = writes.writing_without(without) if without else writes.has_quorum()
        if not (self._through and is_serving and (traffic := writes.traffic)):
            return ""
        is_down = without in state.nodes_in_state(ProcessState.DOWN) and not state.faults
        if not (is_down and self._client.declared.uses_any_node):
            self._through.await_write(
                without,
                lambda: sum(traffic.acknowledged().values()),
                required=is_down or not without,
            )
            self._control.waits.raise_if_interrupted()
        return ""

    def read_back(self) -> None:
        """Read the client's acknowledged writes back."""
        if self._through:
            self._through.prefer(self._client.server(self._leader()))
            self._through.read_back()

    def close(self) -> None:
        """Disconnect, and delete the keys unless `keep_data` is set."""
        if self._starting:
            self._starting.exception()  # waits for the start
        through, self._through = self._through, None
        if through:
            through.prefer(self._client.server(self._leader()))
            through.close(keep_data=self._drill.keep_data)
