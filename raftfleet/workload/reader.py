"""Reads back, through one node after another, what has just been acknowledged, as a client would.

A node that was a leader may not know that others lead by now. So reads go to every node that runs,
also to one that is frozen or cut off: what it answers then, or when it is back, shows whether it
answers as if it still led.
"""

from __future__ import annotations

import threading
from collections import Counter, deque
from concurrent.futures import ThreadPoolExecutor
from typing import TYPE_CHECKING

from raftfleet.journal import events as ev
from raftfleet.journal.cluster_state import ProcessState
from raftfleet.systems.protocol import AccessError, needed

if TYPE_CHECKING:
    from collections.abc import Mapping

    from raftfleet.clock import Clock
    from raftfleet.journal import Recorder
    from raftfleet.systems.protocol import Access, System

__all__ = ["Reader"]

_TIMEOUT = 3.0
_UNDER_WAY = 12
"""Reads through a node at once: those that wait in a frozen node are answered when it wakes."""
_PERIOD = 0.05
"""Seconds between two reads through a node, at least."""
_AGO = 24
"""Where nodes answer from their own stores, which may be a little behind, a key is read that was
acknowledged this many writes before."""


class Reader:
    """Reads registers between `start` and `end`; `acknowledged` says which."""

    def __init__(
        self, system: System, accesses: Mapping[str, Access], recorder: Recorder, clock: Clock
    ) -> None:
        self._latest = system.reads is not None
        self._read = (
            system.reads.latest if system.reads else needed(system.writes, "writes", system).read
        )
        self._accesses = accesses
        self._recorder = recorder
        self._clock = clock
        self._lock = threading.Lock()
        self._last = dict.fromkeys(accesses, 0.0)
        self._under_way: Counter[str] = Counter()
        self._keys: deque[str] = deque(maxlen=1 if self._latest else _AGO)
        self._pool: ThreadPoolExecutor | None = None
        self.defect: Exception | None = None

    def start(self) -> None:
        """Read from now on."""
        self._pool = ThreadPoolExecutor(_UNDER_WAY * len(self._accesses), "write: read")

    def end(self) -> None:
        """Stop, and wait until every read has ended; raise a read's error."""
        with self._lock:
            pool, self._pool = self._pool, None
        if pool is not None:
            pool.shutdown()
        if self.defect is not None:
            raise self.defect

    def acknowledged(self, key: str) -> None:
        """Process an acknowledged write to a register: read one through the node whose turn it is."""
        with self._lock:
            self._keys.append(key)
            via = self._next()
            if self._pool is not None and via is not None:
                self._under_way[via] += 1
                self._last[via] = self._clock.monotonic()
                self._pool.submit(self._one, via, self._keys[0])

    def _next(self) -> str | None:
        """Return the node that was read from longest ago, unless all are busy or were just read from."""
        cluster_state = self._recorder.cluster_state
        free = [
            name
            for name, last in self._last.items()
            if self._under_way[name] < _UNDER_WAY
            and self._clock.monotonic() - last >= _PERIOD
            and cluster_state.node(name).process is not ProcessState.DOWN
        ]
        return min(free, key=self._last.__getitem__, default=None)

    def _one(self, via: str, key: str) -> None:
        sent, values, reason = self._clock.monotonic(), {}, ""
        try:
            values = dict(self._read(self._accesses[via], [key], timeout=_TIMEOUT))
        except AccessError as error:
            reason = str(error)
        except Exception as error:  # noqa: BLE001 - kept, and raised by `end`
            self.defect = self.defect or error
            return
        finally:
            with self._lock:
                self._under_way[via] -= 1
        self._recorder.record(
            ev.ReadEnded(via=via, sent=sent, values=values, latest=self._latest, reason=reason)
        )
