"""Starts, awaits, verifies and removes the writers of a drill's client endpoints."""

import os
from collections.abc import Callable, Sequence
lazy import threading

from raftfleet.cluster.concurrently import on_each
from raftfleet.util.reasons import Cause, Reason, joined
from raftfleet.workload.participants import Participant
lazy from raftfleet.cluster import Control

from .workload.traffic import EndpointTraffic
lazy from .settings import Endpoint

__all__ = ["DrillEndpoints"]


class DrillEndpoints(Participant):
    """Writes through each client endpoint for as long as the drill writes directly to the nodes."""

    def __init__(
        self,
        endpoints: Sequence[Endpoint],
        control: Control,
        stop: threading.Event,
        *,
        keep_data: bool,
    ) -> None:
        self._endpoints = endpoints
        self._control = control
        self._stop = stop
        self._keep_data = keep_data
        self._through: dict[str, EndpointTraffic] = {}

    @property
    def keys(self) -> list[str]:
        """The keys that were written through any endpoint."""
        return [key for through in self._through.values() for key in through.keys]

    @property
    def has_own_timers(self) -> bool:
        """True, because an endpoint leads through a proxy or a library."""
        return True

    def begin(self) -> str:
        """Start writing through each client endpoint. Return a message if one does not work."""
        cluster, traffic = self._control.cluster, self._control.writes.traffic
        if traffic is None:
            return ""
        # The checks of the nodes' data must not find these keys under their own prefix.
        prefix = f"raftfleet-{os.urandom(3).hex()}-e"
        self._through = {
            endpoint.name: EndpointTraffic(
                endpoint,
                cluster.recorder,
                cluster.clock,
                prefix=f"{prefix}{number}-",
                wait_timeout=cluster.settings.wait_timeout,
                stop=self._stop,
            )
            for number, endpoint in enumerate(self._endpoints, 1)
        }
        problems = [
            Reason(
                f"endpoint {name} does not work before any fault: {problem}",
                Cause.ENDPOINT_UNUSABLE,
            )
            for name, through in self._through.items()  # in turn, as they may create the same table
            if (problem := through.begin())
        ]
        traffic.on_pause.append(lambda paused: self._on_each(lambda each: each.set_paused(paused)))
        self._control.waits.raise_if_interrupted()
        return joined(problems)

    def await_recovery(self, without: str = "") -> str:
        """Wait until writes succeed again through each endpoint, if the cluster can accept writes."""
        writes = self._control.writes
        if self._through and (writes.writing_without(without) if without else writes.has_quorum()):
            self._on_each(lambda each: each.await_recovery(without))
            self._control.waits.raise_if_interrupted()
        return ""

    def await_proxy_failover(self, proxy: str) -> str:
        """Wait until writes succeed through each endpoint. The check reports a timeout."""
        self._on_each(lambda each: each.await_recovery(proxy))
        return ""

    def read_back(self) -> None:
        """Read the acknowledged writes back through each endpoint."""
        self._on_each(EndpointTraffic.read_back)

    def close(self) -> None:
        """Close the connections, and delete the keys unless `keep_data` is set."""
        self._on_each(lambda each: each.close(keep_data=self._keep_data))

    def _on_each(self, act: Callable[[EndpointTraffic], None]) -> None:
        """Call ``act`` for the workloads of all client endpoints in parallel."""
        for error in on_each(self._through, lambda name: act(self._through[name])).values():
            raise error
