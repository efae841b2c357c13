"""Observes which hosts have the virtual addresses, and gives them time to move."""

from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from typing import Final

from raftfleet.cluster.related.client_path import PathHost, additional_addresses
from raftfleet.domain.client_path import KEEPALIVED, LeadsTo
from raftfleet.errors import RaftfleetError
from raftfleet.features.clients.domain.rejections import READ_ONLY
from raftfleet.session.feature_run import FeatureRun
from raftfleet.util.background import Background
from raftfleet.util.waiting import Stop, wait_until
from raftfleet.workload.participants import Participant
lazy from raftfleet.cluster import Control
lazy from raftfleet.drills.declaration import Declaration

from .events import AddressesHeld, PathAwaited, PathFound
lazy from .domain import unavailability

__all__ = ["PathRun"]

_PERIOD: Final = 0.4
_FIRST_READING: Final = 5.0
_LEAST_WAIT: Final = 10.0


class PathRun(FeatureRun):
    """Follows the path in every drill and observation."""

    def join(self, control: Control, drill: Declaration) -> Participant | None:
        """Return the observer of the path."""
        del drill
        return DrillPath(control, self.run.signals.stop)


class DrillPath(Participant):
    """Polls the hosts' kernels for the virtual addresses, if there are any."""

    def __init__(self, control: Control, stop: Stop) -> None:
        self._control, self._stop = control, stop
        self._recorder, self._clock = control.recorder, control.cluster.clock
        self._found = PathFound(addresses={}, hosts={})
        self._awaited: list[str] = []
        self._held: dict[str, AddressesHeld] = {}

    @contextmanager
    def observing(self, undo: Callable[[], object]) -> Iterator[str]:
        """Record every change of the addresses during the drill."""
        del undo
        path, polls = self._control.path.get(), Background("virtual addresses", self._clock)
        if path.addresses:
            managed = {a for hop in path.hops if hop.product == KEEPALIVED for a in hop.addresses}
            hosts = {name: host.nodes for name, host in path.hosts.items()}
            self._found = self._recorder.record(
                PathFound(addresses={**path.addresses}, hosts=hosts)
            )
            for host in path.hosts.values():
                polls.start(self._poll, host, polls)
            self._wait(lambda: len(self._held) == len(hosts), _FIRST_READING)
            held = {a for reading in self._held.copy().values() for a in reading.addresses or ()}
            proxied = {a for a in path.addresses if path.addresses[a] is LeadsTo.PROXY}
            self._awaited = sorted(held & (managed | proxied))
        try:
            yield ""
        finally:
            polls.stop(_PERIOD)

    @property
    def has_own_timers(self) -> bool:
        """Whether a proxy or a virtual address leads to the cluster."""
        return bool(self._found.addresses or self._control.path.get().hops)

    def _wait(self, condition: Callable[[], bool], timeout: float) -> None:
        wait_until(condition, timeout, _PERIOD / 8, self._clock, self._stop)

    def _poll(self, host: PathHost, polls: Background) -> None:
        since = self._clock.monotonic()
        while True:
            sent, held = self._clock.monotonic(), None
            with suppress(RaftfleetError):
                addresses = additional_addresses(host.transport)
                held = tuple(address for address in self._found.addresses if address in addresses)
            if not polls.sleep(0):
                return
            previous = self._held.get(host.name)
            if previous is None or previous.addresses != held:
                reading = AddressesHeld(host=host.name, since=since, addresses=held)
                self._held[host.name] = self._recorder.record(reading)
            if held is None and previous is None:
                return  # it has never worked, and repeated logins can get the controller banned
            since = sent if held is not None else since
            if not polls.sleep(_PERIOD):
                return

    def await_recovery(self, without: str = "") -> str:
        """Keep a node down until the addresses are on working hosts. The clients have had their time."""
        if without and self._found.addresses and self._control.writes.has_quorum():
            self._await(without)
        return ""

    def await_proxy_failover(self, proxy: str) -> str:
        """Keep a proxy down until its addresses are on other hosts."""
        hops = (hop for hop in self._control.path.get().hops if hop.title == proxy)
        addresses = {address for hop in hops for address in hop.addresses}
        return self._await(proxy, tuple(sorted(addresses)))

    def _await(self, without: str, of_proxy: tuple[str, ...] | None = None) -> str:
        timeout = self._control.cluster.settings.wait_timeout

        def unavailable() -> tuple[str, ...]:
            held, faults = self._held.copy().values(), self._recorder.cluster_state.faults.values()
            return tuple(
                address
                for address in self._awaited
                if unavailability(address, held, faults, without * (address in (of_proxy or ())))
            )

        if unavailable():
            # The time in which the clients were awaited counts too.
            now, faults = self._clock.monotonic(), self._recorder.cluster_state.faults.values()
            timeout = max(_LEAST_WAIT, timeout - now + max((f.t for f in faults), default=now))
            # The check decides whether the wait was in vain.
            with self._recorder.waiting(f"the virtual address to work without {without}", timeout):
                self._wait(lambda: not unavailable(), timeout)
        self._control.waits.raise_if_interrupted()
        event = PathAwaited(
            without=without,
            is_proxy=of_proxy is not None,
            addresses=of_proxy or (),
            timed_out=unavailable(),
            serving=self._serving(),
        )
        self._recorder.record(event)
        return f"{event.timed_out[0]} has not moved" if event.timed_out else ""

    def _serving(self) -> tuple[str, ...]:
        state = self._recorder.cluster_state
        only_leader = READ_ONLY in self._control.system.rejection_kinds
        nodes = state.leaders().values() if only_leader else state.live()
        return tuple(node for node in nodes if node not in state.isolated)

    def conclude(self, *, verify: bool) -> None:
        """Mark the end of the application's time to recover."""
        if verify and self._found.addresses:
            self._recorder.record(PathAwaited(serving=self._serving()))
