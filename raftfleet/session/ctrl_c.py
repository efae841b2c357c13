"""Handles Ctrl-C, SIGTERM and SIGHUP. The first signal stops a run cleanly, the second exits."""

from __future__ import annotations

import os
import signal
import sys
import threading
from contextlib import contextmanager
from typing import TYPE_CHECKING, Any

from raftfleet.errors import ExitCode
from raftfleet.journal import ProcessState
from raftfleet.util.background import Background
from raftfleet.util.messages import say
from raftfleet.util.suggestions import runnable

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

    from raftfleet.journal import Recorder

__all__ = ["SignalHandler", "signals_as_ctrl_c"]

_SIGNALS = (signal.SIGINT, signal.SIGTERM, signal.SIGHUP)


@contextmanager
def signals_as_ctrl_c() -> Iterator[None]:
    """Make SIGINT, SIGTERM and SIGHUP raise `KeyboardInterrupt` inside the ``with`` block.

    Use this between repeated runs. During a run, `SignalHandler` handles these signals.
    """
    before = {number: signal.signal(number, signal.default_int_handler) for number in _SIGNALS}
    try:
        yield
    finally:
        for number, handler in before.items():
            signal.signal(number, handler)


class SignalHandler:
    """Stops a run cleanly on SIGINT, SIGTERM or SIGHUP by setting the ``stop`` event.

    If ``immediately`` is true, the first signal raises `KeyboardInterrupt`. That skips the cleanup,
    so use it only for runs that do not change the cluster.

    The `arm` method installs the handlers for the signals in the attribute ``handled``. It does
    nothing outside the main thread, where Python does not allow signal handlers to be installed.
    """

    def __init__(self, recorder: Recorder, *, immediately: bool = False) -> None:
        self._immediately = immediately
        self.stop = threading.Event()
        self.handled: Sequence[signal.Signals] = _SIGNALS
        self._recorder = recorder
        self._before: dict[int, Any] = {}
        self._halted = self._signalled = False

    def halt(self) -> None:
        """Stop the run as Ctrl-C would, but without counting it as an interruption by the user.

        raftfleet calls this, for example, when a health probe has been failing for too long.
        """
        self._halted = self._halted or not self.stop.is_set()
        self.stop.set()
        self._recorder.wake()

    @property
    def interrupted(self) -> bool:
        """Whether the user has stopped the run. A call of `halt` does not count."""
        return self._signalled or (self.stop.is_set() and not self._halted)

    def arm(self) -> None:
        """Install the signal handlers."""
        if threading.current_thread() is not threading.main_thread():
            return
        for number in self.handled:
            self._before[number] = signal.signal(number, self._received)

    def disarm(self) -> None:
        """Restore the previous signal handlers."""
        for number, handler in self._before.items():
            signal.signal(number, handler)
        self._before.clear()

    def _received(self, number: int, frame: object) -> None:
        del frame
        name = signal.Signals(number).name
        if self.interrupted:
            self._exit_now(name)
        self._signalled = True
        self.stop.set()
        if self._immediately:
            raise KeyboardInterrupt(name)
        drill = self._recorder.cluster_state.drill
        heals = drill is not None and drill.leaves == "running" and drill.run_kind.controls_faults
        more = " and undoing its faults" if heals else ""
        say(f"{name}: stopping the run{more} (repeat to exit immediately)")
        # The handler runs on the main thread, which may hold the journal's lock right now.
        Background("signal").start(self._recorder.wake)

    def _exit_now(self, name: str) -> None:
        """Print which faults remain, and exit the process without cleanup."""
        cluster_state = self._recorder.cluster_state
        stopped = cluster_state.stopped_by_us
        down = [node for node in stopped if cluster_state.node(node).process is ProcessState.DOWN]
        rest = [node for node in stopped if node not in down]
        stays = [f"still stopped: {', '.join(down)}"] if down else []
        stays += [f"stop requested, but possibly still up: {', '.join(rest)}"] if rest else []
        if cluster_state.removed:
            stays += [f"removed from the cluster: {', '.join(cluster_state.removed)}"]
        stays += [
            f"still active: {fault.kind} of {', '.join(fault.targets)}"
            for fault in cluster_state.faults.values()
        ]
        say(f"{name} again: exiting immediately; {'; '.join(stays) or 'nothing was left stopped'}")
        if cluster_state.cluster is not None:
            say("the cluster's health is unknown" + ("" if stays else "; no fault is active"))
        if stays:
            say(runnable("hint: run raftfleet heal -i INVENTORY to restore them", sys.argv))
        os._exit(ExitCode.INTERRUPTED)
