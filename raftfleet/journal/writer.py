"""The writer: one line per event, folded into the live picture that waits look at."""

from __future__ import annotations

import os
import threading
from collections import deque
from contextlib import contextmanager, suppress
from typing import TYPE_CHECKING, Self, TypeVar

import msgspec

from raftfleet.clock import Deadline
from raftfleet.errors import JournalError
from raftfleet.record import Record

from .cluster_state import ClusterState
from .codec import encode
from .events import Event, WaitBegan, WaitEnded
from .fold import advance, without_old_terms
from .reader import JOURNAL, Journal, parse_journal, read_journal
from .status_recorder import StatusRecorder

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator
    from pathlib import Path
    from types import TracebackType

    from raftfleet.clock import Clock

__all__ = ["Recorder", "Wait"]

T = TypeVar("T")
E = TypeVar("E", bound=Event)

_STOP_CHECKED_EVERY = 1.0
"""Seconds after which a wait looks at its stop signal though no event came: the journal's tick."""


class Wait(Record):
    """A wait under way; its caller sets how it went."""

    met: bool = True
    last_seen: str = ""


class Recorder:
    """Appends events to a journal; any thread may call it.

    ``folder`` is the run folder, or None to keep the events in memory. Each event is one `write()`,
    so a controller that is killed loses at most the line being written. What a full disk does not
    take stays in memory and is written once there is room: a run whose journal cannot be written
    must still heal what it broke. ``keep`` is for watching without end: it is how many of the
    newest events in memory, and of the newest terms in the picture, are kept.
    """

    def __init__(self, folder: Path | None, clock: Clock, *, keep: int | None = None) -> None:
        self.folder = folder
        self._clock = clock
        self._lock = threading.RLock()
        self._changed = threading.Condition(self._lock)
        self._depth = 0
        self._file = None if folder is None else _open(folder)
        self._unwritten = bytearray()
        self._keep = keep
        self._kept: deque[Event] = deque(maxlen=keep)
        self._picture = ClusterState()
        self._seq = 0
        self._waits = 0
        self._status_recorders: list[StatusRecorder] = []
        self._flushing = False
        self._listeners: list[Callable[[Event], None]] = []
        self.broken: list[Exception] = []  # what listeners raised
        self._outbox: deque[Event] = deque()
        self._delivering = threading.Lock()

    def __enter__(self) -> Self:
        return self

    def __exit__(
        self,
        kind: type[BaseException] | None,
        error: BaseException | None,
        trace: TracebackType | None,
    ) -> None:
        self.close()

    def close(self) -> None:
        """Write what is held back and close the file; recording is over.

        Raises `JournalError` when the disk is still full, so that the journal lacks its end.
        """
        self.flush()
        with self._lock:
            if self._file is None:
                return
            try:
                self._write_out()
                os.fsync(self._file)
            except OSError as error:
                raise JournalError(
                    f"the journal in {self.folder} lacks its end: {error.strerror}",
                    hint="make room on the controller's disk; what was written so far is readable",
                ) from None
            finally:
                os.close(self._file)
                self._file = None

    @property
    def cluster_state(self) -> ClusterState:
        """What the events so far say about the cluster."""
        return self._picture

    def journal(self) -> Journal:
        """Return what was recorded so far, as a journal that is not over yet."""
        self.flush()
        with self._lock:
            if self.folder is None:
                return Journal(tuple(self._kept), live=True)
            unwritten = bytes(self._unwritten)
            if unwritten:
                file = self.folder / JOURNAL
                return parse_journal(file.read_bytes() + unwritten, file, live=True)
        return read_journal(self.folder, live=True)

    def subscribe(self, listener: Callable[[Event], None]) -> None:
        """Call ``listener`` with every event from now on, in order.

        It is called without the journal's lock, so a slow one holds up nobody else; one that
        raises is not called again, and ``broken`` holds what it raised, unless
        that was an `OSError`.
        """
        self._listeners.append(listener)

    def status_recorder(self) -> StatusRecorder:
        """Return a writer for what polls see, flushed before every other event."""
        made = StatusRecorder(self.record, self._clock, lock=_Exclusive(self))
        self._status_recorders.append(made)
        return made

    def record(self, event: E) -> E:
        """Append an event and return it as it was written; raise `JournalError` after `close`.

        ``seq`` is given here; ``t`` and ``wall`` are now when left at 0.
        """
        with _Exclusive(self):
            if not self._flushing:
                self._flush()
            stamped = self._stamped(event)
            self._write(stamped)
            self._picture = advance(self._picture, stamped)
            if self._keep is not None:
                self._picture = without_old_terms(self._picture, self._keep)
            self._changed.notify_all()
            self._outbox.append(stamped)
        return stamped

    def flush(self) -> None:
        """Write the indices that are held back."""
        with _Exclusive(self):
            self._flush()

    def wake(self) -> None:
        """Make every wait look at its condition and its stop signal now."""
        with self._changed:
            self._changed.notify_all()

    @contextmanager
    def waiting(self, what: str, timeout: float) -> Iterator[Wait]:
        """Journal a wait for the cluster that is not a condition on the picture.

        The block sets ``met`` and ``last_seen``; leaving it by an exception means not met.
        """
        with self._lock:
            self._waits += 1
            number = self._waits
        self.record(WaitBegan(wait=number, what=what, timeout=timeout))
        wait = Wait()
        try:
            yield wait
        except BaseException as error:
            wait.met, wait.last_seen = False, wait.last_seen or str(error) or type(error).__name__
            raise
        finally:
            self.record(WaitEnded(wait=number, met=wait.met, last_seen=wait.last_seen))

    def wait_for(
        self,
        predicate: Callable[[ClusterState], T | None],
        *,
        what: str,
        timeout: float,
        last_seen: Callable[[ClusterState], str],
        stop: threading.Event | None = None,
    ) -> T | None:
        """Wait until ``predicate`` of the picture returns something, and return that.

        Returns None when ``timeout`` seconds passed or ``stop`` was set first (`wake` makes the
        latter immediate). The picture it was met by is in the journal before the wait's end.
        """
        with self.waiting(what, timeout) as wait:
            found = self._until(predicate, Deadline.after(timeout, self._clock), stop)
            if found is None:
                wait.met, wait.last_seen = False, last_seen(self._picture)
        return found

    def _until(
        self,
        predicate: Callable[[ClusterState], T | None],
        deadline: Deadline,
        stop: threading.Event | None,
    ) -> T | None:
        while True:
            self.flush()
            with self._changed:
                found = predicate(self._picture)
                if found is not None or deadline.passed or (stop is not None and stop.is_set()):
                    return found
                left = deadline.left if stop is None else min(deadline.left, _STOP_CHECKED_EVERY)
                self._clock.wait(self._changed, left)

    # --- below this line the lock is held ----------------------------------------------------

    def _flush(self) -> None:
        self._flushing = True
        try:
            for status_recorder in self._status_recorders:
                status_recorder.flush()
        finally:
            self._flushing = False

    def _stamped(self, event: E) -> E:
        now = self._clock.monotonic()
        t = event.t or now
        wall = event.wall or round(self._clock.wall() - (now - t), 3)
        self._seq += 1
        return msgspec.structs.replace(event, seq=self._seq, t=round(t, 6), wall=wall)

    def _write(self, event: Event) -> None:
        if self.folder is None:
            self._kept.append(event)
            return
        if self._file is None:
            raise JournalError(f"the journal in {self.folder} is closed")
        self._unwritten += encode(event) + b"\n"
        with suppress(OSError):  # the next event retries it, and `close` reports it
            self._write_out()

    def _write_out(self) -> None:
        while self._file is not None and self._unwritten:
            del self._unwritten[: os.write(self._file, self._unwritten)]

    # --- below this line it is not -----------------------------------------------------------

    def _deliver(self) -> None:
        """Pass events to the listeners in order, unless another thread is doing so."""
        while self._outbox and self._delivering.acquire(blocking=False):
            try:
                while self._outbox:
                    self._call_listeners(self._outbox.popleft())
            finally:
                self._delivering.release()

    def _call_listeners(self, event: Event) -> None:
        for listener in tuple(self._listeners):
            try:
                listener(event)
            except Exception as error:  # noqa: BLE001 - a view that breaks must not break the run
                self._listeners.remove(listener)
                if not isinstance(error, OSError):  # the reader closed the pipe
                    self.broken.append(error)


class _Exclusive:
    """The journal's lock; listeners hear what was written when its outermost holder leaves."""

    def __init__(self, recorder: Recorder) -> None:
        self._recorder = recorder

    def __enter__(self) -> None:
        self._recorder._lock.acquire()  # noqa: SLF001 - one class in two parts
        self._recorder._depth += 1  # noqa: SLF001

    def __exit__(self, *error: object) -> None:
        self._recorder._depth -= 1  # noqa: SLF001
        outermost = self._recorder._depth == 0  # noqa: SLF001
        self._recorder._lock.release()  # noqa: SLF001
        if outermost:
            self._recorder._deliver()  # noqa: SLF001


def _open(folder: Path) -> int:
    try:
        folder.mkdir(mode=0o700, parents=True, exist_ok=True)
        flags = os.O_WRONLY | os.O_CREAT | os.O_APPEND | os.O_EXCL | os.O_CLOEXEC
        return os.open(folder / JOURNAL, flags, 0o600)
    except FileExistsError:
        raise JournalError(
            f"{folder} already holds a journal", hint="every run has a folder of its own"
        ) from None
    except OSError as error:
        raise JournalError(f"cannot make a journal in {folder}: {error.strerror}") from None
