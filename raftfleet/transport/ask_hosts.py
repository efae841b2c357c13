"""Query several hosts in parallel without waiting long for an unresponsive host.

The controller cannot tell a dead host from a slow host, but the hosts of one inventory are usually
similar. A host is therefore considered dead when connecting to it has taken three times as long as
the slowest successful connection. No host is abandoned until at least one connection has succeeded.
"""

from __future__ import annotations

import threading
from typing import TYPE_CHECKING, Final, Generic, TypeVar

from raftfleet.errors import RaftfleetError, UnreachableError
from raftfleet.transport.fleet import FORKS
from raftfleet.transport.wrapper import WrappedTransport

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator, Sequence
    from contextlib import AbstractContextManager

    from raftfleet.clock import Clock
    from raftfleet.transport.protocol import Transport
    from raftfleet.transport.wrapper import TransportCall

__all__ = ["SILENT_HOST_TIMEOUT", "UnreachableTransport", "ask_all"]

SILENT_HOST_TIMEOUT: Final = 1.0
"""Minimum seconds that read-only commands wait for an unresponsive host."""

_TIMES_THE_SLOWEST: Final = 3
_TURN: Final = 0.1

T = TypeVar("T")


def ask_all(
    hosts: Sequence[str],
    reach: Callable[[str], object],
    ask: Callable[[str], T],
    clock: Clock,
    *,
    timeout: float,
    max_parallel: int = FORKS,
) -> Iterator[tuple[str, T | RaftfleetError]]:
    """Connect to all hosts and query them in parallel, yielding (host, result) as each finishes.

    At most ``max_parallel`` hosts are queried concurrently. A `RaftfleetError` is yielded as the
    host's result. Any other exception is raised.

    Once one host is connected, a host that takes more than ``timeout`` seconds to connect is
    abandoned. Its connection attempt continues in the background until its own deadline. There is
    no time limit on the query of a connected host.
    """
    question = _Question(reach, ask, clock, hosts)
    for _ in range(min(max_parallel, len(hosts))):
        # Daemon threads let the process exit while an abandoned attempt is still running.
        threading.Thread(target=question.work, name="ask hosts", daemon=True).start()
    while question.open:
        yield from question.answers()
        yield from question.silent(timeout)


class UnreachableTransport(WrappedTransport):
    """A placeholder transport for an unreachable host. Every call raises the original error."""

    def __init__(self, within: Transport, error: UnreachableError) -> None:
        super().__init__(within)
        self._error = error

    def _using(self, use: TransportCall) -> AbstractContextManager[None]:
        del use
        raise type(self._error)(self._error.message, hint=self._error.hint)


class _Question(Generic[T]):
    """The shared state of one query that is sent to several hosts in parallel."""

    def __init__(
        self,
        reach: Callable[[str], object],
        ask: Callable[[str], T],
        clock: Clock,
        hosts: Sequence[str],
    ) -> None:
        self.open = set(hosts)
        self._reach = reach
        self._ask = ask
        self._clock = clock
        self._turn = threading.Condition()
        self._unasked = list(hosts)[::-1]
        self._began: dict[str, float] = {}  # when each pending connection attempt started
        self._slowest: float | None = None
        self._results: dict[str, T | Exception] = {}

    def work(self) -> None:
        """Connect to and query hosts from the queue until it is empty."""
        while True:
            with self._turn:
                if not self._unasked:
                    return
                host = self._unasked.pop()
                self._began[host] = self._clock.monotonic()
            result: T | Exception
            try:
                self._reach(host)
                with self._turn:
                    took = self._clock.monotonic() - self._began.pop(host)
                    self._slowest = max(took, self._slowest or 0.0)
                result = self._ask(host)
            except Exception as error:  # noqa: BLE001 - re-raised in the caller's thread
                result = error
            with self._turn:
                self._began.pop(host, None)
                self._results[host] = result
                self._turn.notify_all()

    def answers(self) -> Iterator[tuple[str, T | RaftfleetError]]:
        """Wait up to 0.1 s for finished queries and yield their results."""
        with self._turn:
            if not self._results:
                self._clock.wait(self._turn, _TURN)
            results, self._results = self._results, {}
        for host in results.keys() & self.open:
            self.open.discard(host)
            one = results[host]
            if isinstance(one, Exception) and not isinstance(one, RaftfleetError):
                raise one
            yield host, one

    def silent(self, timeout: float) -> Iterator[tuple[str, UnreachableError]]:
        """Abandon hosts that are much slower to connect than the rest, yielding an error for each."""
        with self._turn:
            if self._slowest is None:
                return
            now, limit = self._clock.monotonic(), max(timeout, _TIMES_THE_SLOWEST * self._slowest)
            waited = {host: now - self._began[host] for host in self.open & self._began.keys()}
            late = sorted(host for host, seconds in waited.items() if seconds > limit)
        for host in late:
            self.open.discard(host)
            yield (
                host,
                UnreachableError(
                    f"{host} does not answer: nothing in {waited[host]:.1f} s, others were faster",
                    hint="does the machine run, and sshd on it? if it is only slow, give it longer: "
                    "-T SECONDS",
                ),
            )
