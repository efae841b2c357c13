"""Poll for a condition until a deadline, and report the last observed state on timeout."""

from __future__ import annotations

import threading
from typing import TYPE_CHECKING

from raftfleet.errors import SandboxError
from raftfleet.util.clock import Clock, Deadline, SystemClock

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
    """Poll ``check`` until it returns None, or raise SandboxError after ``seconds``.

    While its condition is not met, ``check`` returns a text that describes the current state. The
    error quotes the last such text, and names the awaited condition with ``what``.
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
