"""One drill's workload of the product's standard client."""

import re
from collections.abc import Callable
from contextlib import closing
from dataclasses import replace
from typing import Final

from raftfleet.features.endpoints import events as ev
from raftfleet.util.clock import Deadline
from raftfleet.workload.connection import ClientError
from raftfleet.workload.connection_hints import ENDPOINT_SETTINGS, connection_hint

from .connection import Connection
from .traffic import EndpointTraffic
from .writer import EndpointWriter

__all__ = ["StandardTraffic"]

_SETTINGS: Final = {
    key: f"raft_standard_client.{name}" for key, name in ENDPOINT_SETTINGS.items()
} | {"tunnel": "raft_client_via: ssh"}
_TIMEOUTS: Final = 3
"""The number of its timeouts that the client gets to leave a node that does not serve it."""
_REPEATS_FOR: Final = 0.5
_CHECK_INTERVAL: Final = 0.01


class StandardTraffic(EndpointTraffic):
    """Sends one write at a time through one long-lived client, as a thread of an application does."""

    def begin(self) -> str | None:
        """Start the writer, or return why the client does not work. Nothing is retried."""
        self._describe()
        target = self._target
        writer = EndpointWriter("pooled", target, self._connector, self._recorder, self._clock)
        with closing(Connection(target, self._connector)) as connection:
            try:
                connection.open()
                self._writers = [writer]  # from now on, `close` cleans up
                connection.set_up()
                connection.read([f"{target.prefix}unused"])
            except ClientError as error:
                return self._with_hint(str(error))
        self.set_paused(False)
        problem = self._until(
            lambda: self._not_working(0.0),
            Deadline.after(_TIMEOUTS * target.timeout, self._clock),
            is_final=lambda _: bool(writer.last_error),
            interval=_CHECK_INTERVAL,
        )
        return problem and self._with_hint(problem)

    def prefer(self, server: tuple[str, int]) -> None:
        """Read back and clean up through this server, because a fault can have damaged the first."""
        if standard := self._target.standard:
            self._target = replace(self._target, standard=replace(standard, first=server))

    def _with_hint(self, problem: str) -> str:
        hint = connection_hint(problem, self._target, self._connector, _SETTINGS)
        return ". ".join(filter(None, (problem, hint)))

    def _not_working(self, since: float) -> str | None:
        (writer,) = self._writers
        writer.check()
        if writer.last_acknowledged > since or not self._running:
            return None
        return writer.last_error or "no write was acknowledged"

    def await_write(
        self, without: str, direct_writes: Callable[[], int], *, required: bool
    ) -> None:
        """Wait for the next acknowledged write, and record the result.

        ``without`` names a node that is still unavailable. The wait ends after a few timeouts if a
        recovery is not ``required``, or if the count of acknowledged ``direct_writes`` stalls too.
        It ends sooner if the client keeps receiving an error that matches its `stays_after`.
        """
        (writer,), name = self._writers, self._endpoint.name
        since, before = self._clock.monotonic(), direct_writes()
        # A library with exponential backoff can pause for longer than it has been failing.
        backoff = 2 * round(since - writer.last_acknowledged)
        timeout = self._endpoint.recovery_timeout or self._timeout + backoff
        deadline = Deadline.after(timeout, self._clock)
        brief = Deadline.after(min(timeout, _TIMEOUTS * self._target.timeout), self._clock)

        def stays(error: str) -> bool:
            pattern = self._endpoint.stays_after
            is_known = not required and pattern and re.search(pattern, error)
            return bool(is_known) and self._clock.monotonic() > since + _REPEATS_FOR

        writer.write_extra(0.0)
        if self._until(lambda: self._not_working(since), brief, stays, _CHECK_INTERVAL):
            if direct_writes() == before or self._stop.is_set():
                return
            if not required:
                self._recorder.record(ev.EndpointStalled(endpoint=name, without=without))
                return
            with self._recorder.waiting("the standard client to work again", deadline.left) as wait:
                problem = self._until(lambda: self._not_working(since), deadline)
                wait.met, wait.last_seen = not problem, problem or ""
        if self._running and not self._stop.is_set():
            self._recorder.record(
                ev.EndpointAwaited(endpoint=name, since=since, timeout=timeout, without=without)
            )
