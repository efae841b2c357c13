"""Check whether a playbook run was interrupted, and sleep in a way that an interruption ends."""

from __future__ import annotations

import threading
from typing import TYPE_CHECKING, Final, Protocol

from raftfleet.errors import InterruptedRun
from raftfleet.util.clock import Deadline

if TYPE_CHECKING:
    from raftfleet.util.clock import Clock

__all__ = ["Stop", "pause", "raise_if_interrupted"]

_POLL: Final = 0.2  # seconds between checks for an interruption


class Stop(Protocol):
    """A flag that signals that the run was interrupted, such as a `threading.Event`."""

    def is_set(self) -> bool:
        """Return True if the run was interrupted."""
        ...


def raise_if_interrupted(stop: Stop) -> None:
    """Raise `InterruptedRun` if the run was interrupted."""
    if stop.is_set():
        raise InterruptedRun("the run was interrupted")


def pause(seconds: float, clock: Clock, stop: Stop) -> None:
    """Sleep for the given time. Raise `InterruptedRun` as soon as the run is interrupted."""
    deadline = Deadline.after(seconds, clock)
    condition = threading.Condition()
    while not deadline.passed:
        raise_if_interrupted(stop)
        with condition:
            clock.wait(condition, min(_POLL, deadline.left))
    raise_if_interrupted(stop)
