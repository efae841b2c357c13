"""Marks each drill in the history as unfinished, until the end of the run adds its results."""

from __future__ import annotations

from concurrent.futures import wait
from contextlib import contextmanager
from typing import TYPE_CHECKING

from raftfleet.util.threads import ThreadPool
from raftfleet.workload.participants import Participant

from .feature_run import FeatureRun

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator
    from pathlib import Path

    from raftfleet.cluster import Control
    from raftfleet.drills.declaration import Declaration

__all__ = ["HistoryRun"]

_TIMEOUT = 2.0
"""The seconds for which a busy history can delay the first fault."""


class HistoryRun(FeatureRun):
    """Lets the history find a run that was killed."""

    def join(self, control: Control, drill: Declaration) -> Participant | None:
        """Return a participant that writes the mark while the drill waits for its first writes."""
        del control, drill
        folder = self.run.recorder.folder
        return _Marker(folder) if folder else None


class _Marker(Participant):
    def __init__(self, folder: Path) -> None:
        self._folder = folder

    @contextmanager
    def observing(self, undo: Callable[[], object]) -> Iterator[str]:
        from raftfleet.judge.history import history_path  # noqa: PLC0415 - only for drills
        from raftfleet.judge.history.stored_runs import mark_unfinished  # noqa: PLC0415

        del undo
        with ThreadPool(1, "history") as pool:
            # The end of the run reports an unusable history.
            self._marked = pool.submit(mark_unfinished, history_path(), self._folder)
            yield ""

    def begin(self) -> str:
        wait([self._marked], _TIMEOUT)
        return ""
