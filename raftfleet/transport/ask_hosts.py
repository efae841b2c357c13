"""Ask several hosts at once, without waiting long for one that does not answer.

A dead host and a slow one look the same from here. But the hosts of one fleet are similar: a host
is taken for dead when it has been silent for three times as long as the slowest of the others
needed. Until the first host has answered, all are waited for.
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
"""Seconds to wait for a silent host where nothing is changed; more if the other hosts are slow."""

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
    """Connect to all hosts and ask them, ``max_parallel`` at a time; yield (host, answer) as they come.

    A `RaftfleetError` takes the place of an answer; anything else that is raised is raised here. A
    host that is not reached within ``timeout`` seconds although others are is given up; the attempt
    goes on until its own deadline. A host that was reached may take any time to answer.
    """
    question = _Question(reach, ask, clock, hosts)
    for _ in range(
        min(max_parallel, len(hosts))
    ):  # daemons, so that the process can end while one still runs
        threading.Thread(target=question.work, name="ask hosts", daemon=True).start()
    while question.open:
        yield from question.answers()
        yield from question.silent(timeout)


class UnreachableTransport(WrappedTransport):
    """Stands in for a host that was given up: every call fails at once with the reason."""

    def __init__(self, within: Transport, error: UnreachableError) -> None:
        super().__init__(within)
        self._error = error

    def _using(self, use: TransportCall) -> AbstractContextManager[None]:
        del use
        raise type(self._error)(self._error.message, hint=self._error.hint)


class _Question(Generic[T]):
    """One question to several hosts; ``open`` are those whose answer is still waited for."""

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
        self._began: dict[str, float] = {}  # of those that were not reached so far
        self._slowest: float | None = None
        self._results: dict[str, T | Exception] = {}

    def work(self) -> None:
        """Ask one host after another until all have been asked."""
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
            except Exception as error:  # noqa: BLE001 - raised where the answers are waited for
                result = error
            with self._turn:
                self._began.pop(host, None)
                self._results[host] = result
                self._turn.notify_all()

    def answers(self) -> Iterator[tuple[str, T | RaftfleetError]]:
        """Wait up to 0.1 s for answers; yield them."""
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
        """Give up hosts that take much longer than the others did; yield them with the reason."""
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
