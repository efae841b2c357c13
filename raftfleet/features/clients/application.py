"""Learns how the application writes before the fault, and waits until it does so again."""

from collections.abc import Callable
from typing import Final

from msgspec.structs import replace

from raftfleet.util.waiting import Stop, wait_until
lazy from raftfleet.cluster import Control

from .census import BASELINE
from .domain.writes import Pace, State, state_of
from .events import WriteCounters, WritesAwaited
from .write_counter import PERIOD, WriteCounter

__all__ = ["Application"]

_PATIENCE: Final = 20.0
"""The seconds to wait for writes that can be missing without a failure of the drill."""
_LONGEST_BACKOFF: Final = 60.0
_LONGEST_BASELINE: Final = 10.0
_FIRST_READING: Final = 5.0


class Application:
    """The application's writes during one drill. ``counter`` is None if the product has none."""

    def __init__(self, counter: WriteCounter | None, control: Control, stop: Stop) -> None:
        self._counter, self._control, self._stop = counter, control, stop
        self._recorder, self._clock = control.recorder, control.cluster.clock
        self._timeout = control.cluster.settings.wait_timeout
        self._missed: dict[str, tuple[str, ...]] = {}
        self.paces: list[Pace] = []
        self.is_counted = self.has_written = False
        """Whether all counters were read before the fault, and whether any had increased."""

    def _wait(self, condition: Callable[[], bool], timeout: float) -> None:
        wait_until(condition, timeout, PERIOD / 2, self._clock, self._stop)

    def learn(self, *, has_clients: bool, only_coordinates: bool = False) -> None:
        """Record the usual writes. Without any, and without clients, the counting ends here.

        If the cluster ``only_coordinates`` other clusters, their occasional writes are not awaited.
        """
        if (counter := self._counter) is None:
            reason = f"{self._control.system.name} has no counter of accepted writes"
            self._recorder.record(WriteCounters(unknown=reason))
            return
        live = self._recorder.cluster_state.live()
        self._wait(lambda: counter.first.keys() >= {*live}, _FIRST_READING)
        began = max(counter.first.values(), default=0.0)

        def is_known() -> bool:
            now, counts = self._clock.monotonic(), counter.counts()
            has_writes = any(r.counts for readings in counts.by_node.values() for r in readings)
            self.has_written = has_writes and not only_coordinates
            if self.has_written:
                return now >= began + BASELINE and bool(counts.paces(now))
            return now >= began + (BASELINE if has_clients else PERIOD)

        self._wait(is_known, _LONGEST_BASELINE)
        counter.record()
        now, counts = self._clock.monotonic(), counter.counts()
        self.paces = counts.paces(now)
        unread = {node: "it did not respond" for node in live if node not in counter.first}
        unread |= self._unread(counter)
        unknown = next((f"{node}: {reason}" for node, reason in unread.items()), "")
        self._recorder.record(replace(counter.counters, t=now, unknown=unknown))
        self.is_counted = not unknown
        if not (has_clients or self.paces):
            counter.stop()

    def _unread(self, counter: WriteCounter) -> dict[str, str]:
        live = self._recorder.cluster_state.live()
        return {node: reason for node, reason in counter.unread.copy().items() if node in live}

    def await_writes_without(self, node: str, is_unavailable: Callable[[], bool]) -> None:
        """Keep a failed node away until the application writes, because its return would hide a defect."""
        if names := self.silent_without(node, is_unavailable):
            self._missed[node] = names

    def silent_without(self, part: str, is_unavailable: Callable[[], bool]) -> tuple[str, ...]:
        """Wait for writes while a node or a proxy is down, and return the objects that have none.

        An application that writes nothing can be in a backoff, so it gets more time, but only once.
        It does not while a deposed node accepts writes, because each further second loses data.
        """
        if not ((counter := self._counter) and self.paces):
            return ()
        began = self._clock.monotonic()

        def silent() -> list[str]:
            counts, paces = counter.counts(began), self.paces if is_unavailable() else ()
            return [pace.name for pace in paces if not counts.written(pace.name)[1:]]

        def is_losing() -> bool:
            since = self._clock.monotonic() - BASELINE
            recent = counter.counts(since).by_node[part]
            return since > began + _PATIENCE and any(r.is_deposed and r.counts for r in recent)

        timeout = _PATIENCE if self._missed else min(self._timeout, _LONGEST_BACKOFF)
        with self._recorder.waiting(
            f"the application to write without {part}", timeout + _PATIENCE
        ):
            self._wait(lambda: len(silent()) < len(self.paces) or is_losing(), timeout)
            self._wait(lambda: not silent(), _PATIENCE * (len(silent()) < len(self.paces)))
        return tuple(silent())

    def is_settled(self, since: float) -> bool:
        """Return whether further waiting would not change the result for the time after ``since``."""
        if not (self._counter and self.paces):
            return True
        now, counts = self._clock.monotonic(), self._counter.counts(since)
        states = {state_of(pace, counts.written(pace.name), now)[0] for pace in self.paces}
        limit = self._timeout if states == {State.SILENT} else _PATIENCE
        return states == {State.WRITING} or now >= since + limit

    def finish(self, since: float, *, verify: bool) -> None:
        """Wait for the usual writes after ``since`` if ``verify`` is true, and stop counting."""
        if verify and not self.is_settled(since):
            with self._recorder.waiting("the application to write again", self._timeout):
                self._wait(lambda: self.is_settled(since), self._timeout)
        if counter := self._counter:
            is_complete = verify and self.is_settled(since)  # an interrupted wait proves nothing
            now, unread = self._clock.monotonic(), self._unread(counter)
            counter.stop()
            if self.paces and is_complete:
                awaited = WritesAwaited(t=now, since=since, missed=self._missed, unread=unread)
                self._recorder.record(awaited)
