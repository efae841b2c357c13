"""Finds out which of the user's objects an application writes to."""

from collections.abc import Iterator, Sequence
from itertools import pairwise

from raftfleet.domain.state.data_activity import level
from raftfleet.domain.state.user_data import DataObject, DataState, Usage
from raftfleet.features.clients.events import WriteCounters, WritesCounted
lazy from raftfleet.journal import Recorder

__all__ = ["UsageEvidence"]

type _Readings = Sequence[tuple[float, DataState]]


class UsageEvidence:
    """Combines the product's write counters from before the first fault with readings of the objects."""

    def __init__(self, before: DataState, readings: _Readings, recorder: Recorder) -> None:
        self._before = {entry.key: entry for entry in before.objects}
        counted = _counted_names(recorder) if before.objects else None
        named = [e for e in before.objects if counted and counted & {e.name, e.parent} - {""}]
        # A counter of the whole cluster or of a command does not show which object was written.
        names = {name for entry in named for name in (entry.name, entry.parent) if name}
        self._is_complete = counted is not None and counted <= names
        self._written = {entry.key for entry in named}
        if not self._is_complete:
            self._written |= {new.key for _, new in _changes(readings)}

    def given(self, readings: _Readings) -> Usage:
        """Return the usage after further readings, in which a decrease can be the damage itself."""
        grown = {new.key for old, new in _changes(readings) if level(new) >= level(old)}
        written = self._written if self._is_complete else self._written | grown
        shrunk = (
            entry.key
            for entry in readings[-1][1].objects
            if not entry.is_estimated and level(entry) < level(self._before.get(entry.key))
        )
        return Usage(
            written=frozenset(written.intersection(shrunk)),
            is_complete=self._is_complete and grown <= written,
        )


def _counted_names(recorder: Recorder) -> set[str] | None:
    """Return the counters that grew before the drill's own writes began, or None if that is unknown."""
    journal, drill = recorder.journal(), recorder.cluster_state.drill
    start = drill.seq if drill else 0
    counters = next((event for event in journal.of(WriteCounters) if event.seq > start), None)
    if counters is None or counters.unknown:
        return None
    readings = (event for event in journal.of(WritesCounted) if start < event.seq < counters.seq)
    return {name for reading in readings for name in reading.counts}


def _changes(readings: _Readings) -> Iterator[tuple[DataObject, DataObject]]:
    """Yield two consecutive readings of an object whenever its lasting items or its position differ."""
    for (_, earlier), (_, later) in pairwise(readings):
        objects = {entry.key: entry for entry in earlier.objects}
        for new in later.objects:
            old = objects.get(new.key)
            if old and (level(old), old.position) != (level(new), new.position):
                yield old, new
