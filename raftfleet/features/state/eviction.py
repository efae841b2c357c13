"""Records the evidence that a cache has evicted test keys."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from raftfleet.journal.events import StoreRead
from raftfleet.journal.history_events import EvictionsRead

if TYPE_CHECKING:
    from raftfleet.journal import Recorder

    from .reader import StateReader

__all__ = ["EvictionRecorder"]

_BATCH: Final = 25


class EvictionRecorder:
    """Reads the eviction counters before the first write, and after each read-back."""

    def __init__(self, reader: StateReader, recorder: Recorder) -> None:
        self._reader, self._recorder = reader, recorder
        self._before = reader.evictions()

    def after_read_back(self, since: float) -> None:
        """Record the counters, and the keys that no node has any longer."""
        recorded = self._recorder.journal().of(StoreRead) if self._before else ()
        if not (reads := [read for read in recorded if read.sent >= since]):
            return
        missing = {
            read.node: {*read.lacks.examples, *(k for k, v in read.values.items() if v is None)}
            for read in reads
        }
        # Eviction continues during the read-back, so a node that was read earlier had more keys.
        keys = set[str]().union(*missing.values())
        for node, absent in missing.items():
            present = sorted(keys - absent)
            for start in range(0, len(present), _BATCH):
                absent.update(
                    self._reader.missing_keys(node, present[start : start + _BATCH]) or ()
                )
            keys &= absent
        self._recorder.record(
            EvictionsRead(
                round=reads[0].round,
                missing=tuple(sorted(keys)),
                before=self._before,
                after=self._reader.evictions(),
            )
        )
