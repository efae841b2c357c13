"""One drill's workload through one client endpoint, from set-up to read-back and clean-up."""

import threading
from collections.abc import Callable, Sequence
from contextlib import closing
from dataclasses import replace
from typing import Final

from raftfleet.features.endpoints import events as ev
from raftfleet.features.endpoints.domain import IN_A_ROW, works_since
from raftfleet.systems.drivers.library import LibraryClient
from raftfleet.util.clock import Clock, Deadline
from raftfleet.util.waiting import attempts
from raftfleet.workload.connection import ClientError, Connector
from raftfleet.workload.connection_hints import ENDPOINT_SETTINGS, connection_hint, is_rejection
lazy from raftfleet.features.endpoints.settings import Endpoint
lazy from raftfleet.journal import Recorder
lazy from raftfleet.systems.client import Target

from .connection import Connection
from .held_session import HeldSession
from .writer import CONNECTIONS, EndpointWriter

__all__ = ["EndpointTraffic", "remove_keys"]

_START_TIMEOUT: Final = 20.0
_READ_BACK_TIMEOUT: Final = 5.0
"""For how long missing keys are read again, because a lagging replica may serve the reads."""
_BULK_TIMEOUT: Final = 5.0
"""The minimum timeout of a client that sets up, reads back or cleans up."""
_BATCH: Final = 100
_CHECK_INTERVAL: Final = 0.1


def _bulk_connection(target: Target, connector: Connector) -> closing[Connection]:
    timeout = max(target.timeout, _BULK_TIMEOUT)
    return closing(Connection(replace(target, timeout=timeout), connector))


def remove_keys(
    target: Target, connector: Connector, keys: Sequence[str]
) -> ev.EndpointKeysRemoved:
    """Delete a drill's keys through an endpoint, and return the result as a journal event."""
    reason = ""
    for _ in range(3):  # a load balancer may pick a node that is down
        with _bulk_connection(target, connector) as connection:
            try:
                connection.clean_up(keys)
            except ClientError as error:
                reason = str(error)
                if is_rejection(reason):
                    break
            else:
                reason = ""
                break
    return ev.EndpointKeysRemoved(endpoint=target.name, prefix=target.prefix, reason=reason)


class EndpointTraffic:
    """Writes and reads through one client endpoint during a drill, on pooled and on new connections.

    Every key begins with ``prefix``. ``wait_timeout`` is the number of seconds that the endpoint
    gets to recover, unless it has its own setting. Setting the event ``stop`` ends all waits.
    """

    def __init__(
        self,
        endpoint: Endpoint,
        recorder: Recorder,
        clock: Clock,
        *,
        prefix: str,
        wait_timeout: float,
        stop: threading.Event,
    ) -> None:
        self._endpoint = endpoint
        self._target = replace(endpoint.target, prefix=prefix)
        self._recorder = recorder
        self._clock = clock
        self._timeout = endpoint.recovery_timeout or wait_timeout
        self._stop = stop
        self._connector = Connector(
            endpoint.client,
            lambda bug: recorder.record(
                ev.EndpointClientFailed(endpoint=endpoint.name, message=bug)
            ),
            endpoint.transport,
            lambda seconds, reason: recorder.record(
                ev.EndpointTunnelFailed(
                    endpoint=endpoint.name, since=clock.monotonic() - seconds, reason=reason
                )
            ),
        )
        self._writers: list[EndpointWriter] = []
        self._held: HeldSession | None = None
        self._running = False
        self._lock = threading.Lock()

    def _describe(self) -> None:
        endpoint = self._endpoint
        self._recorder.record(
            ev.EndpointDescribed(
                endpoint=endpoint.name,
                address=endpoint.shown_address,
                client=endpoint.client.__name__,
                prefix=self._target.prefix,
                via=endpoint.via,
                standard=self._target.standard is not None,
                advice=tuple(endpoint.advice.items()),
                assumes=endpoint.assumes,
                caveats=tuple(endpoint.caveats.items()),
                write_only=endpoint.write_only,
            )
        )

    def begin(self) -> str | None:
        """Start the writers and wait until the endpoint works. Return the problem if it does not."""
        endpoint = self._endpoint
        self._describe()
        deadline = Deadline.after(_START_TIMEOUT, self._clock)
        with self._recorder.waiting(f"endpoint {endpoint.name} to work", deadline.seconds) as wait:
            problem = self._until(self._set_up, deadline, is_final=is_rejection)
            problem = problem or self._first_operations(deadline)
            if problem and not self._stop.is_set():
                hint = connection_hint(problem, self._target, self._connector, ENDPOINT_SETTINGS)
                problem = ". ".join(filter(None, (problem, hint)))
            problem = self._connector.bug or problem
            wait.met, wait.last_seen = problem is None, problem or ""
        if problem is None:
            self._hold_session()
        return problem

    def _hold_session(self) -> None:
        """Add a session without a timeout, if the writers give up sooner than their library would."""
        client = self._endpoint.client
        waits_forever = issubclass(client, LibraryClient) and client.waits_forever
        if waits_forever and self._target.timeout < self._timeout and not self._target.standard:
            # Its errors measure nothing, so they are not recorded.
            connector = Connector(client, lambda _: None, self._endpoint.transport)
            self._held = HeldSession(self._target, connector, self._clock)
            self._held.start(self._writers[0].acknowledged[0])

    def _record_hung_session(self, without: str) -> None:
        timeout = self._target.timeout
        if self._held and (since := self._held.hanging_since(timeout, self._stop)) is not None:
            self._recorder.record(
                ev.EndpointSessionHung(
                    endpoint=self._endpoint.name, since=since, without=without, timeout=timeout
                )
            )

    def _set_up(self) -> str | None:
        with _bulk_connection(self._target, self._connector) as connection:
            try:
                connection.set_up()
            except ClientError as error:
                return str(error)
        return None

    def _first_operations(self, deadline: Deadline) -> str | None:
        self._writers = [
            EndpointWriter(connection, self._target, self._connector, self._recorder, self._clock)
            for connection in CONNECTIONS
        ]
        self.set_paused(False)
        if problem := self._until(lambda: self._not_working(0.0), deadline):
            return problem
        # A client whose reads miss its own writes would later report every write as lost.
        missing, error = self._missing([writer.acknowledged[0] for writer in self._writers])
        if missing and not error:
            return (
                f"the client's `read` did not return the value of the acknowledged key {missing[0]}"
            )
        return error or None

    def set_paused(self, paused: bool) -> None:  # noqa: FBT001 - a callback
        """Stop the writers and wait for their operations in flight, or start them again."""
        with self._lock:
            if self._writers and self._running == paused:
                self._running = not paused
                if paused:
                    for writer in self._writers:
                        writer.stop_sending()
                for writer in self._writers:
                    writer.end() if paused else writer.begin(1 / self._endpoint.write_rate)

    def await_recovery(self, without: str = "") -> None:
        """Wait until the client endpoint works again or its timeout expires, and record the wait.

        ``without`` names a node that is still down, so the endpoint has to work without that node.
        A timeout raises no error. The drill's checks evaluate the recorded wait later.
        """
        name, since = self._endpoint.name, self._clock.monotonic()
        deadline = Deadline.after(self._timeout, self._clock)
        what = f"endpoint {name} to work {f'without {without}' if without else 'again'}"
        with self._recorder.waiting(what, self._timeout) as wait:
            problem = self._until(lambda: self._running and self._not_working(since), deadline)
            problem = problem or self._await_operations_in_flight(deadline)
            wait.met, wait.last_seen = not problem, problem or ""
        if self._running and not (self._stop.is_set() or self._connector.bug):
            self._recorder.record(
                ev.EndpointAwaited(
                    endpoint=name, since=since, timeout=self._timeout, without=without
                )
            )
            if without and not problem:
                self._record_hung_session(without)

    def _await_operations_in_flight(self, deadline: Deadline) -> str | None:
        """Wait for operations that can hang on old connections while new connections work."""
        if self._target.timeout < self._timeout:
            return None  # the client's timeout ends them
        pending = [(writer, writer.in_flight.copy()) for writer in self._writers]

        def hanging() -> str | None:
            count = sum(len(slots & writer.in_flight) for writer, slots in pending)
            return f"{count} operations have neither a response nor an error" if count else None

        return self._until(hanging, deadline)

    def _not_working(self, since: float) -> str | None:
        for writer in self._writers:
            writer.check()
            if not works_since(writer.reads[:], since):
                return writer.last_error or (
                    f"no operation failed, but fewer than {IN_A_ROW} in a row completed; "
                    "the endpoint is very slow, or the controller is overloaded"
                )
        return None

    def _until(
        self,
        problem_now: Callable[[], str | bool | None],
        deadline: Deadline,
        is_final: Callable[[str], bool] = lambda _: False,
        interval: float = 0.0,
    ) -> str | None:
        """Poll the function ``problem_now`` until it returns a false value, and then return None.

        If the deadline passes or the run stops first, its last result is returned as an error
        message. So is a result for which ``is_final`` is true.
        """
        for _ in attempts(deadline.left, interval or _CHECK_INTERVAL, self._clock, self._stop):
            if not (problem := problem_now()) or self._connector.bug or is_final(str(problem)):
                break
        return str(problem) if problem else None

    def read_back(self) -> None:
        """Read every acknowledged key through the endpoint, and record which of them are missing."""
        if self._endpoint.write_only:
            return
        keys = [key for writer in self._writers for key in writer.acknowledged]
        missing, error = self._missing(keys)
        self._recorder.record(
            ev.EndpointReadBack(
                endpoint=self._endpoint.name, missing=() if error else tuple(missing), reason=error
            )
        )

    def _missing(self, keys: Sequence[str]) -> tuple[list[str], str]:
        """Return the keys that the endpoint does not return, and an error if some were not read."""
        missing, unread, error = dict.fromkeys(keys), set(keys), ""

        def read() -> bool:
            nonlocal error
            wanted = sorted(missing, key=lambda key: key not in unread)
            with _bulk_connection(self._target, self._connector) as connection:
                for start in range(0, len(wanted), _BATCH):
                    batch = wanted[start : start + _BATCH]
                    try:
                        values = connection.read(batch)
                    except ClientError as failure:
                        error = str(failure)
                        break
                    unread.difference_update(batch)
                    for key in batch:
                        if values.get(key) == key:
                            del missing[key]
            return bool(missing)

        def is_final(_: str) -> bool:
            """The standard client reads from the nodes, which have already caught up."""
            return self._target.standard is not None and not unread

        if read():
            self._until(read, Deadline.after(_READ_BACK_TIMEOUT, self._clock), is_final)
        return list(missing), error if unread else ""

    @property
    def keys(self) -> list[str]:
        """The keys that the writers may have created."""
        return [key for writer in self._writers for key in writer.acknowledged + writer.uncertain]

    def close(self, *, keep_data: bool) -> None:
        """Close all connections, and delete the endpoint's keys unless ``keep_data`` is set."""
        self.set_paused(True)
        if self._held:
            self._held.close()
        for writer in self._writers:
            writer.close()
        if self._writers and not keep_data:
            self._recorder.record(remove_keys(self._target, self._connector, self.keys))
