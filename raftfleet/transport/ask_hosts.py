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
from raftfleet.util.threads import submit

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator, Sequence
    from contextlib import AbstractContextManager

    from raftfleet.transport.protocol import Transport
    from raftfleet.transport.wrapper import TransportCall
    from raftfleet.util.clock import Clock

__all__ = ["SILENT_HOST_TIMEOUT", "UnreachableTransport", "ask_all"]

SILENT_HOST_TIMEOUT: Final = 1.0
"""Minimum seconds that read-only commands wait for an unresponsive host."""

_SLOWDOWN_FACTOR: Final = 3
_POLL_INTERVAL: Final = 0.1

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
    """Query hosts in parallel, and yield (host, result) as each query finishes.

    ``reach(host)`` connects to a host, and ``ask(host)`` then returns its result. If either raises
    a `RaftfleetError`, that error is the host's result. Other exceptions propagate.

    Once one host has connected, a host that connects much more slowly gets an `UnreachableError` as
    its result. The limit is ``timeout`` seconds or three times the slowest successful connection,
    whichever is longer. The abandoned attempt continues in the background. ``ask`` has no time
    limit.
    """
    parallel_query = _ParallelQuery(reach, ask, clock, hosts)
    for _ in range(min(max_parallel, len(hosts))):
        submit("ask hosts", parallel_query.work)  # it hands every error to `take_results`
    while parallel_query.open:
        yield from parallel_query.take_results()
        yield from parallel_query.abandon_unresponsive(timeout)


class UnreachableTransport(WrappedTransport):
    """A stand-in transport for an unreachable host, which fails without trying to connect again."""

    def __init__(self, within: Transport, error: UnreachableError) -> None:
        super().__init__(within)
        self._error = error

    def _using(self, use: TransportCall) -> AbstractContextManager[None]:
        del use
        raise type(self._error)(self._error.as_reason(), hint=self._error.hint)


class _ParallelQuery(Generic[T]):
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
        self._changed = threading.Condition()
        self._queue = list(hosts)[::-1]
        self._began: dict[str, float] = {}  # when each pending connection attempt started
        self._slowest: float | None = None
        self._results: dict[str, T | Exception] = {}

    def work(self) -> None:
        """Connect to and query hosts from the queue until it is empty."""
        while True:
            with self._changed:
                if not self._queue:
                    return
                host = self._queue.pop()
                self._began[host] = self._clock.monotonic()
            result: T | Exception
            try:
                self._reach(host)
                with self._changed:
                    took = self._clock.monotonic() - self._began.pop(host)
                    self._slowest = max(took, self._slowest or 0.0)
                result = self._ask(host)
            except Exception as error:  # noqa: BLE001 - re-raised in the caller's thread
                result = error
            with self._changed:
                self._began.pop(host, None)
                self._results[host] = result
                self._changed.notify_all()

    def take_results(self) -> Iterator[tuple[str, T | RaftfleetError]]:
        """Yield (host, result) for each finished query, waiting up to 0.1 s if there is none."""
        with self._changed:
            if not self._results:
                self._clock.wait(self._changed, _POLL_INTERVAL)
            results, self._results = self._results, {}
        for host in results.keys() & self.open:
            self.open.discard(host)
            result = results[host]
            if isinstance(result, Exception) and not isinstance(result, RaftfleetError):
                raise result
            yield host, result

    def abandon_unresponsive(self, timeout: float) -> Iterator[tuple[str, UnreachableError]]:
        """Stop waiting for hosts that take too long to connect, and yield (host, error) for each.

        The limit is ``timeout`` seconds or three times the slowest successful connection, whichever
        is longer. There is no limit until one host has connected.
        """
        with self._changed:
            if self._slowest is None:
                return
            now, limit = self._clock.monotonic(), max(timeout, _SLOWDOWN_FACTOR * self._slowest)
            waited = {host: now - self._began[host] for host in self.open & self._began.keys()}
            late = sorted(host for host, seconds in waited.items() if seconds > limit)
        for host in late:
            self.open.discard(host)
            yield (
                host,
                UnreachableError(
                    f"{host} does not answer: no connection after {waited[host]:.1f} s, although other "
                    "hosts have connected",
                    hint="check that the host is up and sshd is running. If the host is only slow, raise "
                    "the timeout with -T SECONDS",
                ),
            )
