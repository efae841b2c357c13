"""Poll for a condition until a deadline, and report the last observed state on timeout."""

from __future__ import annotations

import threading
from typing import TYPE_CHECKING

from raftfleet.clock import Clock, Deadline, SystemClock
from raftfleet.errors import SandboxError

if TYPE_CHECKING:
    from collections.abc import Callable

__all__ = ["POLL_INTERVAL", "until"]

POLL_INTERVAL = 0.005
"""The polling interval in seconds."""


def until(
    check: Callable[[], str | None],
    *,
    seconds: float,
    what: str,
    hint: str | None = None,
    clock: Clock | None = None,
) -> None:
    """Call ``check`` repeatedly until it returns None, which means that the condition holds.

    Any other return value describes the current state. After ``seconds``, a SandboxError is raised
    that includes the last description.
    """
    clock = clock or SystemClock()
    deadline = Deadline.after(seconds, clock)
    never_notified = threading.Condition()
    with never_notified:
        while (seen := check()) is not None:
            if deadline.passed:
                raise SandboxError(
                    f"timed out after {seconds:g} s waiting for {what}; last seen: {seen}",
                    hint=hint,
                )
            clock.wait(never_notified, POLL_INTERVAL)
