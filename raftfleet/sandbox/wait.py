"""Poll for a condition until a deadline, and report the last observed state on timeout."""

from __future__ import annotations

import threading
from typing import TYPE_CHECKING

from raftfleet.clock import Clock, Deadline, SystemClock
from raftfleet.errors import SandboxError

if TYPE_CHECKING:
    from collections.abc import Callable

__all__ = ["PAUSE", "until"]

PAUSE = 0.005
"""The polling interval in seconds."""


def until(
    look: Callable[[], str | None],
    *,
    seconds: float,
    what: str,
    hint: str | None = None,
    clock: Clock | None = None,
) -> None:
    """Call ``look`` repeatedly until it returns None, which means that the condition holds.

    Any other return value describes the current state. After ``seconds``, a SandboxError is raised
    that includes the last description.
    """
    clock = clock or SystemClock()
    deadline = Deadline.after(seconds, clock)
    nobody = threading.Condition()
    with nobody:
        while (seen := look()) is not None:
            if deadline.passed:
                raise SandboxError(
                    f"{what}: not within {seconds:g} s; last seen: {seen}", hint=hint
                )
            clock.wait(nobody, PAUSE)
