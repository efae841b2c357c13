"""Reads the product's counters of accepted writes on every node, several times a second."""

import logging
import math
import threading
from collections import Counter, deque
from collections.abc import Mapping
from typing import Final

from raftfleet.cluster.hosts.host_shell import plain
from raftfleet.domain.cluster.cluster_state import ProcessState
from raftfleet.domain.values import Interval
from raftfleet.errors import AuthenticationError, RaftfleetError
from raftfleet.systems.protocol import AccessError, CounterName
from raftfleet.util.background import Background
lazy from raftfleet.cluster import Cluster
lazy from raftfleet.journal import Recorder
lazy from raftfleet.journal.events import Event

from .domain.rejections import READ_ONLY
from .domain.writes import Counts, OwnWrite, own_writes
from .events import WriteCounters, WritesCounted

__all__ = ["PERIOD", "WriteCounter"]

_log = logging.getLogger(__name__)
PERIOD: Final = 0.25
_COUNTERS_PER_PERIOD: Final = 500
"""A node with more counters is read less often, which keeps its cost constant."""
_PERIODS_AFTER_DENIAL: Final = 8
"""A login that has worked is retried, because a node that is starting or paused can deny it."""
_TIMEOUT: Final = 3.0
_RECENT: Final = 20_000

type _Values = Mapping[CounterName, int]


class WriteCounter:
    """Polls the counters from `start` to `stop`, and journals the readings from `record` on.

    Attributes:
        first: For each node, when its first reading ended or failed.
        unread: For each node whose latest reading failed, the reason.
    """

    def __init__(self, cluster: Cluster, recorder: Recorder) -> None:
        self._cluster, self._recorder, self._clock = cluster, recorder, cluster.clock
        self.counters = WriteCounters(own=dict.fromkeys(cluster.system.shared_counters, (1, 1)))
        self._background = Background("write counters", cluster.clock)
        self._lock = threading.Lock()
        self._latest: dict[str, tuple[Interval, _Values]] = {}
        self._readings: deque[WritesCounted] = deque(maxlen=_RECENT)
        self._own: deque[OwnWrite] = deque(maxlen=_RECENT)
        self._is_recording, self._leader = False, ""
        self.first: dict[str, float] = {}
        self.unread: dict[str, str] = {}

    def start(self) -> None:
        """Start a thread for each node."""
        for node in self._cluster.names:
            self._background.start(self._poll, node)

    def record(self) -> None:
        """Journal the readings so far, and all later ones."""
        with self._lock:
            self._is_recording = True
            for reading in self._readings:
                self._recorder.record(reading)
        if self.counters.own:
            self._recorder.subscribe(self._note)

    def stop(self) -> None:
        """End the polling. A thread that is waiting for a response ends by itself."""
        self._recorder.unsubscribe(self._note)
        self._background.cancel()
        for node in self.unread.copy():
            now = self._clock.monotonic()
            self.add(node, Interval(now, now), {})
        with self._lock:
            self._is_recording = False

    def counts(self, since: float = 0.0) -> Counts:
        """Return the readings whose writes all came after ``since``."""
        with self._lock:
            readings = [r for r in self._readings if r.before.lo >= since]
        return Counts(self.counters, readings, [w for w in self._own.copy() if w.ended >= since])

    def _note(self, event: Event) -> None:
        self._own.extend(own_writes(event))

    def _poll(self, node: str) -> None:
        system, access = self._cluster.system, self._cluster.access(node)
        while not self._background.stopping:
            sent, periods = self._clock.monotonic(), 1.0
            try:
                values = system.counted_writes(access, timeout=_TIMEOUT)
            except (AccessError, RaftfleetError) as error:
                _log.debug("%s: cannot read its write counters: %s", node, error)
                self.unread[node] = plain(str(error))
                self.first.setdefault(node, sent)
                if isinstance(error, AuthenticationError):
                    if node not in self._latest:
                        return  # repeated denials can lock the login out
                    periods = _PERIODS_AFTER_DENIAL
            else:
                self.add(node, Interval(sent, self._clock.monotonic()), values)
                self.unread.pop(node, None)
                periods = max(periods, len(values) / _COUNTERS_PER_PERIOD)
            self._background.sleep(periods * PERIOD)

    def add(self, node: str, took: Interval, values: _Values) -> None:
        """Compare a node's counters with its previous reading."""
        took = Interval(round(took.lo, 4), round(took.hi, 4))
        with self._lock:
            before, previous = self._latest.get(node, (None, {}))
            self._latest[node] = took, values
            self.first.setdefault(node, took.hi)
            if before is None or not (values or previous):
                return
            counts = Counter[str]()
            kept = {name for name in values if values[name] >= previous.get(name, math.inf)}
            for name in kept:
                if values[name] > previous[name]:
                    counts[_object(name)] += values[name] - previous[name]
            reading = WritesCounted(
                node=node,
                before=before,
                after=took,
                counts={**counts},
                gained=tuple(sorted({*map(_object, values.keys() - kept)})),
                lost=tuple(sorted({*map(_object, previous.keys() - kept)})),
                is_deposed=self._is_deposed(node),
            )
            self._readings.append(reading)
            if self._is_recording:
                self._recorder.record(reading)

    def _is_deposed(self, node: str) -> bool:
        """Return whether only the leader accepts writes for good, and another node is the leader."""
        if READ_ONLY not in self._cluster.system.rejection_kinds:
            return False
        # A leader whose status is late is still the leader.
        state = self._recorder.cluster_state
        self._leader = next(iter(state.leaders().values()), self._leader)
        has_failed = self._leader in {*state.nodes_in_state(ProcessState.DOWN), *state.isolated}
        return self._leader not in {"", node} and not has_failed


def _object(name: CounterName) -> str:
    return plain(name if isinstance(name, str) else name[0])
