"""Ctrl-C, SIGTERM and SIGHUP: the first signal ends the run in order, the second at once."""

from __future__ import annotations

import os
import signal
import threading
from contextlib import contextmanager
from typing import TYPE_CHECKING, Any

from raftfleet.errors import ExitCode
from raftfleet.journal import ProcessState

from .messages import say

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

    from raftfleet.journal import Recorder

__all__ = ["SignalHandler", "signals_as_ctrl_c"]

_SIGNALS = (signal.SIGINT, signal.SIGTERM, signal.SIGHUP)


@contextmanager
def signals_as_ctrl_c() -> Iterator[None]:
    """Let all these signals raise `KeyboardInterrupt` while no run handles them, as between two runs."""
    before = {number: signal.signal(number, signal.default_int_handler) for number in _SIGNALS}
    try:
        yield
    finally:
        for number, handler in before.items():
            signal.signal(number, handler)


class SignalHandler:
    """Sets ``stop`` on SIGINT, SIGTERM or SIGHUP; everything that waits checks it.

    ``handled`` may be set to fewer signals before `arm`. ``immediately``: the run changes nothing, so
    the first signal ends it at once. Off the main thread no signals are handled: Python has none
    there.
    """

    def __init__(self, recorder: Recorder, *, immediately: bool = False) -> None:
        self._at_once = immediately
        self.stop = threading.Event()
        self.handled: Sequence[signal.Signals] = _SIGNALS
        self._recorder = recorder
        self._before: dict[int, Any] = {}

    def arm(self) -> None:
        """Handle the signals from now on."""
        if threading.current_thread() is not threading.main_thread():
            return
        for number in self.handled:
            self._before[number] = signal.signal(number, self._received)

    def disarm(self) -> None:
        """Restore the handlers that were there before."""
        for number, handler in self._before.items():
            signal.signal(number, handler)
        self._before.clear()

    def _received(self, number: int, frame: object) -> None:
        del frame
        name = signal.Signals(number).name
        if self.stop.is_set():
            self._exit_now(name)
        self.stop.set()
        if self._at_once:
            raise KeyboardInterrupt(name)
        drill = self._recorder.cluster_state.drill
        heals = drill is not None and drill.leaves == "running"
        more = "; what the drill stopped is started again first" if heals else ""
        say(f"{name}: no new actions{more} (again to leave at once)")
        # The handler runs on the main thread, which may hold the journal's lock right now.
        threading.Thread(target=self._recorder.wake, daemon=True).start()

    def _exit_now(self, name: str) -> None:
        """End the process, and say which nodes stay stopped."""
        cluster_state = self._recorder.cluster_state
        stopped = cluster_state.stopped_by_us
        down = [node for node in stopped if cluster_state.node(node).process is ProcessState.DOWN]
        rest = [node for node in stopped if node not in down]
        stays = [f"still stopped: {', '.join(down)}"] if down else []
        stays += [f"told to stop, and may be up: {', '.join(rest)}"] if rest else []
        if cluster_state.removed:
            stays += [f"removed from the cluster: {', '.join(cluster_state.removed)}"]
        say(f"{name} again: leaving at once; {'; '.join(stays) or 'nothing was left stopped'}")
        if stopped or cluster_state.removed:
            say("hint: raftfleet heal -i INVENTORY starts them")
        os._exit(ExitCode.INTERRUPTED)
