"""Records the state of the cluster at the start of each drill."""

from __future__ import annotations

from concurrent.futures import Future, ThreadPoolExecutor
from contextlib import contextmanager
from typing import TYPE_CHECKING

from raftfleet.errors import UsageError
from raftfleet.inventory.booleans import as_boolean
from raftfleet.journal.history_events import StateRecorded
from raftfleet.session.cluster_variables import cluster_variable
from raftfleet.session.feature_run import FeatureRun
from raftfleet.workload.participants import Participant

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator

    from raftfleet.cluster import Control
    from raftfleet.drills.declaration import Declaration
    from raftfleet.journal import Recorder

__all__ = ["HistoryRun"]


class HistoryRun(FeatureRun):
    """Records what a later change of a timing can be attributed to."""

    def check(self) -> None:
        """Raise `UsageError` if `raft_fail_on_regression` is not a boolean."""
        self._fails()

    def join(self, control: Control, drill: Declaration) -> Participant:
        """Return the participant that reads the cluster's state."""
        from .read_state import read_state  # noqa: PLC0415 - only for drills

        fails, given = self._fails(), self.run.options.extra_vars
        return _Recording(
            self.run.recorder,
            lambda: StateRecorded(
                state=read_state(control.cluster, drill, given), fail_on_regression=fails
            ),
        )

    def _fails(self) -> bool:
        value, _ = cluster_variable(self.run.fleet, "raft_fail_on_regression")
        fails = value is not None and as_boolean(value)
        if fails is None:
            raise UsageError(f"`raft_fail_on_regression` must be true or false, not {value!r}")
        return fails


class _Recording(Participant):
    """Works in the background while the drill waits for its first writes."""

    _event: Future[StateRecorded]

    def __init__(self, recorder: Recorder, read: Callable[[], StateRecorded]) -> None:
        self._recorder, self._read = recorder, read

    @contextmanager
    def observing(self, undo: Callable[[], object]) -> Iterator[str]:
        from raftfleet.history import history_path  # noqa: PLC0415 - only for drills
        from raftfleet.history.stored_runs import mark_unfinished  # noqa: PLC0415

        del undo
        with ThreadPoolExecutor(2, "history") as pool:
            self._event = pool.submit(self._read)
            if folder := self._recorder.folder:  # the end of the run reports an unusable history
                pool.submit(mark_unfinished, history_path(), folder)
            yield ""

    def begin(self) -> str:
        self._recorder.record(self._event.result())
        return ""
