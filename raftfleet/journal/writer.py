"""Writes events to the journal, and lets callers wait for a condition on the cluster state."""

import fcntl
import logging
import os
import threading
import time
from collections import deque
from collections.abc import Callable, Iterator
from contextlib import ExitStack, contextmanager, suppress
from typing import Self
lazy from pathlib import Path
lazy from types import TracebackType

import msgspec

from raftfleet.domain.cluster.cluster_state import ClusterState
from raftfleet.errors import JournalError
from raftfleet.util.clock import Clock, Deadline
from raftfleet.util.record import Record

from .codec import encode
from .events import Event, TaskResult, TaskStarted, WaitBegan, WaitEnded
from .fold import advance, without_old_terms
from .masking import masked_event
from .reader import JOURNAL, Journal, parse_journal, read_journal
from .status_recorder import StatusRecorder
from .task_output import stored_result

__all__ = ["Recorder", "Wait"]

_log = logging.getLogger(__name__)


_LONGEST_REST = 0.25
_STOP_CHECKED_EVERY = 1.0
"""A waiting thread checks at least this often, in seconds, whether it has been cancelled."""


class Wait(Record):
    """Whether an awaited condition was met and, if not, the state that was last observed.

    The body of a `with Recorder.waiting(...)` block sets the fields of `WaitEnded` here.
    """

    met: bool = True
    last_seen: str = ""
    unfinished: bool = False


class Recorder:
    """Appends events to a run's journal and tracks the cluster state. It is thread-safe.

    Each event is written with a single `write()`, so at most one line is lost if raftfleet is
    killed. If the disk is full, events are buffered in memory instead of failing the run, because
    the run must still undo its faults.

    ``folder`` is the run directory, or None to keep the events in memory. If ``keep`` is set, only
    that many recent events and terms stay in memory, which suits long-running monitoring.
    """

    def __init__(self, folder: Path | None, clock: Clock, *, keep: int | None = None) -> None:
        self.folder = folder
        self._clock = clock
        self._lock = threading.RLock()
        self._changed = threading.Condition(self._lock)
        self._depth = 0
        self._directory: int | None
        self._file: int | None
        self._directory, self._file = (None, None) if folder is None else _open(folder)
        self._unwritten = bytearray()
        self._keep = keep
        self._kept: deque[Event] = deque(maxlen=keep)
        self._cluster_state = ClusterState()
        self._seq = 0
        self._waits = 0
        self._modules: dict[int, str] = {}  # by task
        self._status_recorders: list[StatusRecorder] = []
        self._flushing = self._is_sparse = False
        self._listeners: list[Callable[[Event], None]] = []
        self.broken: list[Exception] = []  # Exceptions that listeners raised.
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
        """Flush buffered events and close the file.

        Raises `JournalError` if the last events cannot be written, for example because the disk is
        full.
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
                    f"cannot write the last events of the journal in {self.folder}: {error.strerror}",
                    hint="free up disk space on the controller; the events written so far are readable",
                ) from None
            finally:
                os.close(self._file)
                if self._directory is not None:
                    os.close(self._directory)
                self._file = None

    @property
    def cluster_state(self) -> ClusterState:
        """The cluster state after all events recorded so far."""
        return self._cluster_state

    def journal(self) -> Journal:
        """Return the events recorded so far, as the `Journal` of a run that is still in progress."""
        self.flush()
        with self._lock:
            if self.folder is None:
                return Journal(tuple(self._kept), live=True)
            unwritten = bytes(self._unwritten)
            if unwritten:
                file = self.folder / JOURNAL
                return parse_journal(file.read_bytes() + unwritten, file, live=True)
        return read_journal(self.folder, live=True)

    def mark_in_progress(self) -> None:
        """Keep other runs from deleting this run's test data, until the journal is closed.

        Only a run that does not hold the cluster lock needs this.
        """
        if self._file is not None:
            with suppress(OSError):  # not every file system has locks
                fcntl.flock(self._file, fcntl.LOCK_EX)

    def subscribe(self, listener: Callable[[Event], None]) -> None:
        """Call ``listener`` with every event from now on, in order.

        A slow listener does not block other threads from recording events. A listener that raises
        an exception is unsubscribed. The exception is added to ``broken``, unless it is an
        `OSError` such as a closed pipe.
        """
        self._listeners.append(listener)

    def unsubscribe(self, listener: Callable[[Event], None]) -> None:
        """Stop calling ``listener`` with events. Does nothing if it is not subscribed."""
        if listener in self._listeners:
            self._listeners.remove(listener)

    def await_listeners(self) -> None:
        """Wait until the listeners have received all events so far. A listener must not call this."""
        self._deliver()
        with self._delivering:
            pass

    def status_recorder(self) -> StatusRecorder:
        """Create a `StatusRecorder` that writes the results of status polls to this journal."""
        made = StatusRecorder(
            self.record, self._clock, lock=_Exclusive(self), is_sparse=lambda: self._is_sparse
        )
        self._status_recorders.append(made)
        return made

    @contextmanager
    def sparsely(self) -> Iterator[None]:
        """Record increasing indexes less often within the block, which can last for hours."""
        self._is_sparse = True
        try:
            yield
        finally:
            self._is_sparse = False

    def record[E: Event](self, event: E) -> E:
        """Append an event, and return it with its sequence number and timestamps set.

        ``t`` and ``wall`` default to the current time. Raises `JournalError` after `close`.
        """
        with _Exclusive(self):
            if not self._flushing:
                self._flush()
            stamped = self._stamped(masked_event(event))
            if isinstance(stamped, TaskStarted):
                self._modules[stamped.task] = stamped.module.rpartition(".")[2]
            self._write(stamped)
            self._cluster_state = advance(self._cluster_state, stamped)
            if self._keep is not None:
                self._cluster_state = without_old_terms(self._cluster_state, self._keep)
            self._changed.notify_all()
            self._outbox.append(self._for_listeners(stamped, event))
        return stamped

    def flush(self) -> None:
        """Write all buffered results of status polls to the journal."""
        with _Exclusive(self):
            self._flush()

    def wake(self) -> None:
        """Wake every thread in `wait_for`, so that it rechecks its condition and its ``stop`` event."""
        with self._changed:
            self._changed.notify_all()

    @contextmanager
    def waiting(
        self, what: str, timeout: float, *, starting: tuple[str, ...] = ()
    ) -> Iterator[Wait]:
        """Record the start and end of a wait in the journal, around a ``with`` block that waits.

        ``what`` describes the awaited condition. The block reports its result by setting ``met``
        and ``last_seen`` on the yielded `Wait`. If the block raises, the condition is recorded as
        not met. ``starting`` names the nodes whose readiness is awaited, if any.
        """
        with self._lock:
            self._waits += 1
            number = self._waits
        self.record(WaitBegan(wait=number, what=what, timeout=timeout, starting=starting))
        wait = Wait()
        try:
            yield wait
        except BaseException as error:
            wait.met, wait.last_seen = False, wait.last_seen or str(error) or type(error).__name__
            raise
        finally:
            self.record(
                WaitEnded(
                    wait=number,
                    met=wait.met,
                    last_seen=str(wait.last_seen),
                    unfinished=wait.unfinished,
                )
            )

    def wait_for[T](
        self,
        predicate: Callable[[ClusterState], T | None],
        *,
        what: str,
        timeout: float,
        last_seen: Callable[[ClusterState], str],
        stop: threading.Event | None = None,
    ) -> T | None:
        """Wait until ``predicate(cluster state)`` returns a value other than None, and return it.

        Return None after ``timeout`` seconds or once the ``stop`` event is set. After setting
        ``stop``, call `wake` to end the wait immediately.
        """
        with self.waiting(what, timeout) as wait:
            result = self.until(predicate, Deadline.after(timeout, self._clock), stop)
            if result is None:
                wait.met, wait.last_seen = False, last_seen(self._cluster_state)
        return result

    def until[T](
        self,
        predicate: Callable[[ClusterState], T | None],
        deadline: Deadline,
        stop: threading.Event | None,
    ) -> T | None:
        """Wait like `wait_for`, but do not record the wait. It can be one part of a longer wait."""
        while True:
            self.flush()
            with self._changed:
                began = time.thread_time()
                result = predicate(self._cluster_state)
                cost = time.thread_time() - began
                if result is not None or deadline.passed or (stop is not None and stop.is_set()):
                    return result
                left = deadline.left if stop is None else min(deadline.left, _STOP_CHECKED_EVERY)
                self._clock.wait(self._changed, left)
            if self._cluster_state.dynamic:  # checking every queue after every event needs a core
                time.sleep(min(_LONGEST_REST, 10 * cost))

    # --- methods that require the lock ---------------------------------------------------------

    def _flush(self) -> None:
        self._flushing = True
        try:
            for status_recorder in self._status_recorders:
                status_recorder.flush()
        finally:
            self._flushing = False

    def _stamped[E: Event](self, event: E) -> E:
        now = self._clock.monotonic()
        t = event.t or now
        wall = event.wall or round(self._clock.wall() - (now - t), 3)
        self._seq += 1
        return msgspec.structs.replace(event, seq=self._seq, t=round(t, 6), wall=wall)

    def _for_listeners(self, masked: Event, original: Event) -> Event:
        """Return the version of an event to show on the terminal, which normally has secrets masked.

        The result of a `debug` task is left unmasked, because a user who prints a secret with
        `debug` wants to see it.
        """
        if isinstance(original, TaskResult) and self._modules.get(original.task) == "debug":
            return msgspec.structs.replace(masked, result=original.result)
        return masked

    def _write(self, event: Event) -> None:
        if self.folder is None:
            self._kept.append(event)
            return
        if self._file is None:
            raise JournalError(
                f"cannot record an event: the journal in {self.folder} is closed",
                hint="its run has already ended. Record events only while the run is in progress",
            )
        if isinstance(event, TaskResult):
            event = stored_result(event, self._modules.get(event.task, ""))
        self._unwritten += encode(event) + b"\n"
        with suppress(OSError):  # the next event retries it, and `close` reports it
            self._write_out()

    def _write_out(self) -> None:
        while self._file is not None and self._unwritten:
            del self._unwritten[: os.write(self._file, self._unwritten)]

    # --- methods that run without the lock -----------------------------------------------------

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
                self.unsubscribe(listener)
                if not isinstance(error, OSError):  # the reader closed the pipe
                    _log.exception("a listener of the journal failed")
                    self.broken.append(error)


class _Exclusive:
    """Holds the `Recorder`'s reentrant thread lock, and passes new events to listeners on release.

    With nested use, only the outermost release calls the listeners.
    """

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


def _open(folder: Path) -> tuple[int, int]:
    """Return descriptors of the run directory, whose lock `is_running` tests, and of a new journal."""
    try:
        folder.mkdir(mode=0o700, parents=True, exist_ok=True)
        flags = os.O_WRONLY | os.O_CREAT | os.O_APPEND | os.O_EXCL | os.O_CLOEXEC
        with ExitStack() as on_error:
            on_error.callback(os.close, directory := os.open(folder, os.O_RDONLY))
            with suppress(OSError):  # not every file system can lock a directory
                fcntl.flock(directory, fcntl.LOCK_EX | fcntl.LOCK_NB)
            file = os.open(folder / JOURNAL, flags, 0o600)
            on_error.pop_all()
            return directory, file
    except FileExistsError:
        raise JournalError(
            f"{folder} already holds a journal", hint="use a separate directory for each run"
        ) from None
    except OSError as error:
        raise JournalError(
            f"cannot create a journal in {folder}: {error.strerror}",
            hint="check the free space and permissions, or choose another directory with `--runs`",
        ) from None
