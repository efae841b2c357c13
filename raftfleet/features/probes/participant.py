"""Runs the health probes during one drill."""

from collections.abc import Callable, Iterator
from contextlib import contextmanager

from raftfleet.workload.participants import Participant
lazy from raftfleet.drills.declaration import Declaration

lazy from .monitor import Monitor

__all__ = ["DrillProbes"]


class DrillProbes(Participant):
    """A failing probe prevents the drill. One that exceeds its limit ends the drill and the run."""

    def __init__(self, monitor: Monitor, drill: Declaration) -> None:
        self._monitor = monitor
        self._drill = drill

    @contextmanager
    def observing(self, undo: Callable[[], object]) -> Iterator[str]:
        """Run the probes during the `with` block, which begins when each has succeeded or given up."""
        with self._monitor as monitor:
            if failing := monitor.await_healthy():
                monitor.close()
            else:
                monitor.arm(undo)
            yield failing

    @property
    def has_own_timers(self) -> bool:
        """True, because a probe examines the user's application."""
        return True

    def after_tasks(self) -> str:
        """Return why a probe aborted the tasks, or ""."""
        tripped = self._monitor.disarm()
        if self._drill.leaves == "down" and not tripped:  # the application cannot recover
            self._monitor.close()
        return tripped

    def end(self) -> None:
        """Wait until every probe succeeds again, and stop running them."""
        self._monitor.await_recovery()
