"""Follows the application's clients through one drill, and waits for them to recover."""

import math
from collections import defaultdict
from collections.abc import Callable, Collection, Mapping, Sequence
from contextlib import AbstractContextManager, nullcontext
from typing import Final

from raftfleet.util.threads import parallel_dict
from raftfleet.util.waiting import Stop, attempts, sleep, wait_until
from raftfleet.workload.participants import Participant
lazy from raftfleet.cluster import Control
lazy from raftfleet.drills.declaration import Declaration
lazy from raftfleet.workload.traffic import Traffic

from .census import BASELINE, Census
from .domain.rejections import ACCESS, QUIET, READ_ONLY, blamed_clients
from .domain.writes import longest_usual_pause
from .events import Client, ClientsFollowed, ClientsFound, RejectionsChecked
from .rejections import RejectionCounter
lazy from .application import Application

__all__ = ["DrillClients"]

GRACE: Final = 10.0
"""The seconds that a client is given to reappear, or to send its first rejected request."""
_LONGEST_GRACE: Final = 30.0
_POLL: Final = 0.1
_READING: Final = 1.0


class DrillClients(Participant):
    """Records the clients and their writes before the fault, and what has become of them afterwards.

    A drill without an application waits for nothing. If ``is_halted`` is true, it injects no fault.
    """

    def __init__(
        self,
        census: Census,
        application: Application,
        control: Control,
        drill: Declaration,
        stop: Stop,
        *,
        is_halted: bool = False,
    ) -> None:
        self._application, self._is_halted = application, is_halted
        self._census, self._control, self._drill, self._stop = census, control, drill, stop
        self._recorder, self._clock = control.recorder, control.cluster.clock
        self._found = ClientsFound()
        self._baseline = RejectionCounter(control.cluster, census.proxies, with_logs=False)
        self._missed: dict[str, list[str]] = defaultdict(list)

    def observing(self, undo: Callable[[], object]) -> AbstractContextManager[str]:
        """Record the clients, before raftfleet's own clients can be mistaken for them."""
        del undo
        if self._is_halted:
            return nullcontext("the application did not recover from an earlier drill of this run")
        found = self._census.take()
        self._found = self._recorder.record(found)
        only_coordinates = self._census.is_coordinator and not (found.clients or found.unknown)
        self._application.learn(has_clients=bool(found.clients), only_coordinates=only_coordinates)
        if found.is_accepted:
            self._application.paces = []
        is_used = found.clients or self._application.paces
        if is_used and ACCESS in self._control.system.rejection_kinds:
            self._baseline.read(self._live())
            if any(key.kind == ACCESS for key in +self._baseline.totals):  # only in the past?
                sleep(BASELINE, self._clock, self._stop)
                self._baseline.read(self._live())
        return nullcontext("")

    @property
    def has_own_timers(self) -> bool:
        """Whether an application uses the cluster, or could, because its connections are not visible."""
        return self._has_clients or self._application.has_written or bool(self._found.unknown)

    @property
    def _has_clients(self) -> bool:
        return bool(self._found.clients or self._census.late() or self._application.paces)

    def prepare(self, traffic: Traffic) -> None:
        """Spare the drill the time in which an application would show its own deletions."""
        traffic.is_unused = self._application.is_counted and not self.has_own_timers

    def _live(self) -> tuple[str, ...]:
        return self._recorder.cluster_state.live()

    @property
    def _followed(self) -> list[Client]:
        return [c for c in self._found.clients if c.pause and not (c.shared or c.accepted)]

    def _last_response(self, address: str, nodes: Collection[str] | None = None) -> float:
        """Return when one of ``nodes`` last responded to a client, or by default any node or proxy."""
        places = self._census.watcher.activity_of(address).items()
        times = (each.last_response for place, each in places if nodes is None or place in nodes)
        return max(times, default=-math.inf)

    def await_recovery(self, without: str = "") -> str:
        """Give the clients of an unavailable node time to move, before that node returns."""
        if not (without and self._control.writes.has_quorum()):
            return ""
        others = [node for node in self._control.cluster.names if node != without]
        began = self._clock.monotonic()

        def is_unavailable() -> bool:
            state = self._recorder.cluster_state
            return without not in state.live() or without in state.isolated

        def waiting() -> list[Client]:
            return [
                client
                for client in self._followed
                if is_unavailable()
                and without not in self._missed.get(client.address, ())
                and not self._census.is_on_host_of(client.address, without)
                and self._last_response(client.address, [without])
                > self._last_response(client.address, others)
            ]

        self._application.await_writes_without(without, is_unavailable)
        grace = max(0.0, began + GRACE - self._clock.monotonic())
        for client in self._await(waiting, f"other clients to work without {without}", grace):
            self._missed[client.address].append(without)
        self._control.waits.raise_if_interrupted()
        return ""

    def await_proxy_failover(self, proxy: str) -> str:
        """Keep a proxy down until the application writes."""
        is_silent = bool(self._application.silent_without(proxy, lambda: True))
        return "the application does not write" * is_silent

    def _await(
        self, waiting: Callable[[], Sequence[Client]], what: str, timeout: float
    ) -> Sequence[Client]:
        """Wait until ``waiting`` returns no client, and return those that remain at the timeout."""
        if not waiting():
            return ()
        with self._recorder.waiting(what, timeout):  # the check decides whether it was in vain
            wait_until(lambda: not waiting(), timeout, _POLL, self._clock, self._stop)
        return waiting()

    def drain(self, *, verify: bool) -> None:
        """Wait for the clients, and record what became of them. raftfleet's own have stopped."""
        since = self._clock.monotonic()
        opened = {client.address: self._opened(client) for client in self._found.clients}
        has_clients = self._has_clients
        verify = verify and self._drill.leaves != "down" and self._control.writes.has_quorum()
        if verify:
            self._await_silent_clients()
            if has_clients and self._found.detects_rejections:
                self._check_rejections(lambda: self._application.is_settled(since))
        self._application.finish(since, verify=verify)
        if has_clients:
            self._recorder.record(self._summary(since, opened))
        self._census.watcher.cancel()
        if has_clients:
            self._control.waits.raise_if_interrupted()

    def _await_silent_clients(self) -> None:
        """Wait as long as a client has been silent, which covers an exponential backoff."""
        began = self._clock.monotonic()

        def waiting() -> list[Client]:
            return [
                client
                for client in self._followed
                for pause in [longest_usual_pause(client)]
                if self._found.t - pause <= self._last_response(client.address) < began - pause
            ]

        silence = max((began - self._last_response(c.address) for c in waiting()), default=0.0)
        self._await(waiting, "other clients to return", min(max(GRACE, silence), _LONGEST_GRACE))

    def _check_rejections(self, is_settled: Callable[[], bool]) -> None:
        """Count rejections until the application writes and no client is blamed, or until a timeout."""
        cluster, nodes = self._control.cluster, self._live()
        counter = RejectionCounter(cluster, self._census.proxies, with_logs=True)
        counter.read(nodes)
        since, before = self._clock.monotonic(), self._requests({})
        timeout, window = cluster.settings.wait_timeout, self._window()
        suspects, harmless = defaultdict[str, set[str]](set), defaultdict[str, set[str]](set)

        def checked() -> RejectionsChecked:
            return RejectionsChecked(
                since=since,
                timeout=timeout,
                leader=self._census.leader,
                rejections=counter.rejections(self._baseline),
                requests=self._requests(before),
                followers=tuple(node for node in nodes if node != self._census.leader),
                suspects={node: (*suspects[node],) for node in suspects},
                harmless={node: (*harmless[node] - suspects[node],) for node in harmless},
                unknown=self._unreadable(counter),
                move_back=self._move_back(),
            )

        with self._recorder.waiting("other clients to be accepted", timeout + QUIET):
            for attempt in attempts(timeout + QUIET, _READING, self._clock, self._stop):
                if attempt == 1:
                    continue
                counter.read(nodes)
                rejecting = {r.node for r in checked().rejections if not r.address} & {*nodes}
                if rejecting and self._clock.monotonic() < since + GRACE:
                    clients = {*before, *self._census.late()}
                    for node, sessions in parallel_dict(self._census.sessions, rejecting).items():
                        known = [s for s in sessions if s.address in clients and not s.internal]
                        suspects[node] |= {s.address for s in known if s.suspect}
                        harmless[node] |= {s.address for s in known if s.suspect is False}
                last, now = self._last_blamed(checked()), self._clock.monotonic()
                is_quiet = now >= max(since + window, last + QUIET)
                if last >= since + timeout or (is_quiet and is_settled()):
                    break
        self._recorder.record(checked())

    def _window(self) -> float:
        """Return for how long to count rejections at least.

        A client that has stayed with a follower can read often, but write only every few seconds.
        """
        leader, recently = self._census.leader, self._clock.monotonic() - GRACE
        followers = [node for node in self._control.cluster.names if leader not in {"", node}]
        of_leader = [c.address for c in self._found.clients if self._found.leader in c.nodes]
        is_left_behind = any(
            self._last_response(address, followers)
            > recently
            >= self._last_response(address, [leader])
            for address in (*of_leader, *self._census.late())
        )
        return GRACE if is_left_behind else BASELINE

    def _last_blamed(self, checked: RejectionsChecked) -> float:
        """Return the time of the latest rejection of a client that the user has not accepted."""
        times = [
            rejection.last
            for rejection in checked.rejections
            if not all(c.accepted for c in blamed_clients(rejection, self._found, checked))
        ]
        return max(times, default=-math.inf)

    def _move_back(self) -> str:
        system, former = self._control.system, self._found.leader
        if former in {"", self._census.leader}:
            return ""
        if system.switchover and system.switchover.takes_candidate:
            return f"run `raftfleet drill switchover -e to={former}`"
        return system.leadership_advice(self._control.cluster.access(former).node)

    def _unreadable(self, counter: RejectionCounter) -> dict[str, str]:
        """Return the nodes whose rejections are unknown, each with the reason."""
        unknown = {node: reason for node, reason in counter.unknown.items() if reason}
        described, leader = self._recorder.cluster_state.cluster, self._census.leader
        if not self._control.system.logs_rejections:
            return unknown
        if described and described.log_translation:
            reason = f"its log is not in English (`{described.log_translation}`)"
            return dict.fromkeys(counter.unknown, reason)
        # Each follower has rejected raftfleet's own writes, which tests that its log is complete.
        proven = {key.node for key in counter.totals if key.kind == READ_ONLY}
        silent = [
            node for node in counter.unknown if leader not in {"", node} and node not in proven
        ]
        return (
            dict.fromkeys(silent, "its log does not show raftfleet's own rejected writes") | unknown
        )

    def _requests(self, before: dict[str, dict[str, int]]) -> dict[str, dict[str, int]]:
        """Return the requests since an earlier result of this method, by address and by node."""
        activities = self._census.watcher.activities()
        return {
            client.address: {
                node: count
                for node, activity in activities[client.address].items()
                if node in self._control.cluster.names  # and not a proxy
                and (count := activity.requests - before.get(client.address, {}).get(node, 0))
            }
            for client in self._found.clients
        }

    def _opened(self, client: Client) -> int:
        return sum(a.opened for a in self._census.watcher.activity_of(client.address).values())

    def _summary(self, since: float, opened: Mapping[str, int]) -> ClientsFollowed:
        seconds, spans, connects = max(self._clock.monotonic() - since, BASELINE), {}, {}
        for client in self._found.clients:
            places = self._census.watcher.activity_of(client.address)
            spans[client.address] = {place: (*each.spans[-1:],) for place, each in places.items()}
            connects[client.address] = (self._opened(client) - opened[client.address]) / seconds
        missed = {address: tuple(nodes) for address, nodes in self._missed.items()}
        return ClientsFollowed(spans=spans, missed=missed, connects=connects)
