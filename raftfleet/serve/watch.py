"""Watch one cluster for as long as the daemon runs, whatever happens to its nodes and hosts.

This uses the same observer as drills, at a longer period. The journal is in memory and keeps only
the newest events: Prometheus keeps the rest, and drills have run folders. Nothing is changed here:
the cluster lock is read and never taken, and hosts refuse changes without it.
"""

from __future__ import annotations

import logging
import threading
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, suppress
from typing import TYPE_CHECKING, Self

from raftfleet.clock import Deadline
from raftfleet.cluster import Cluster, Holder, LockStatus
from raftfleet.errors import RaftfleetError, UnreachableError
from raftfleet.journal import Recorder, disagreement
from raftfleet.metrics import Live

from .log import ClusterLog
from .retry import RetryingTransport, reason_of

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from raftfleet.clock import Clock
    from raftfleet.journal import ClusterState
    from raftfleet.systems import Node, System
    from raftfleet.transport import Transport


__all__ = ["Watch"]

_log = logging.getLogger(__name__)

KEPT = 1000
"""Events of a watch that stay in memory."""

_TIMEOUT = 2.0
_HOST_CHECK_SECONDS = 15.0
_OLDEST = 10.0
_FORKS = 20
_JOIN = 15.0


class Watch:
    """Watches the nodes of one inventory group from `__enter__` to `__exit__`.

    ``period`` is seconds between two polls of a node, ``root`` overrides where hosts keep their
    records. While `paused` is set hosts are not asked about processes: a running drill does that.
    `trouble` holds the nodes whose hosts cannot be reached, with one of `retry.REASONS` (or
    ``failed``) and the error.
    """

    def __init__(
        self,
        group: str,
        system: System,
        nodes: Sequence[Node],
        transports: Mapping[str, Transport],
        clock: Clock,
        *,
        period: float,
        root: str = "",
    ) -> None:
        self.group = group
        self.recorder = Recorder(None, clock, keep=KEPT)
        self.paused = threading.Event()
        self.recorder.subscribe(ClusterLog(self.recorder))
        self.live = Live(self.recorder, clock)
        self.trouble: dict[str, tuple[str, str]] = {}
        self._clock = clock
        self._transports = {
            name: RetryingTransport(transport, clock) for name, transport in transports.items()
        }
        self.cluster = Cluster(
            *(group, system, nodes, self._transports, self.recorder, clock),
            period=period,
            timeout=max(_TIMEOUT, period),
            root=root,
            holder=Holder.ourselves("serve", clock.wall()),
        )
        self._wakeup = threading.Condition()
        self._ending = False
        self._hosts_checked = False
        self._stack = ExitStack()
        self._thread = threading.Thread(target=self._check_hosts, name="hosts", daemon=True)

    @property
    def system(self) -> System:
        """The adapter of the product."""
        return self.cluster.system

    @property
    def names(self) -> tuple[str, ...]:
        """The nodes' names."""
        return self.cluster.names

    @property
    def cluster_state(self) -> ClusterState:
        """The current picture of the cluster."""
        return self.recorder.cluster_state

    @property
    def ready(self) -> bool:
        """Whether every host was checked once; by then every node had time to answer."""
        return self._hosts_checked

    @property
    def age(self) -> float:
        """Seconds since the observer last recorded anything; it records something every second."""
        return max(0.0, self._clock.monotonic() - self.cluster_state.t)

    @property
    def alive(self) -> bool:
        """Whether the watch is still working."""
        return self._thread.is_alive() and self.age < _OLDEST

    # --- whether a drill may begin -------------------------------------------------------------

    def unsteady(self) -> str | None:
        """Return why the cluster is not in a steady state, None when it is."""
        return disagreement(self.cluster_state, nodes=self.names, now=self._clock.monotonic())

    def locked(self) -> str | None:
        """Return who holds the cluster lock, None when nobody does.

        Raises `UnreachableError` for a host that does not answer, or did not at the last check.
        """
        for _, message in list(self.trouble.values()):
            raise UnreachableError(message)
        lock = self.cluster.lock
        seen = lock.look().values() if lock else ()
        for one in seen:
            if isinstance(one, LockStatus) and one.held and not one.holder.is_dead(lock.holder):  # type: ignore[union-attr]
                return one.describe()
        for one in seen:
            if isinstance(one, RaftfleetError):
                raise UnreachableError(one.message, hint=one.hint)
        return None

    # --- checking hosts ------------------------------------------------------------------------

    def __enter__(self) -> Self:
        self.cluster.describe()
        self._stack.enter_context(self.cluster.observing())
        self._thread.start()
        return self

    def __exit__(self, *_: object) -> None:
        with self._wakeup:
            self._ending = True
            self._wakeup.notify_all()
        for transport in self._transports.values():
            transport.close()  # ends commands that are running
        self._thread.join(_JOIN)
        # Errors of pollers were logged when they happened.
        with suppress(RaftfleetError, RuntimeError):
            self._stack.close()
        for transport in self._transports.values():
            transport.close()

    def _check_hosts(self) -> None:
        """Check every host periodically: this also notices when one is back."""
        while not self._ending:
            if not self.paused.is_set():
                with ThreadPoolExecutor(min(_FORKS, len(self.names)), "hosts") as pool:
                    list(pool.map(self._check_host, self.names))
                self._hosts_checked = True
            self._sleep(_HOST_CHECK_SECONDS)

    def _sleep(self, seconds: float) -> None:
        """Wait so many seconds, or until the watch ends."""
        deadline = Deadline.after(seconds, self._clock)
        with self._wakeup:
            while not (self._ending or deadline.passed):
                self._clock.wait(self._wakeup, deadline.left)

    def _check_host(self, name: str) -> None:
        try:
            self.cluster.process(name).reconcile()
        except UnreachableError as error:
            self._note_trouble(name, reason_of(error), error)
        except RaftfleetError as error:
            self._note_trouble(name, "failed", error)
        else:
            if self.trouble.pop(name, None):
                _log.info("host is back", extra={"node": name})

    def _note_trouble(self, name: str, reason: str, error: RaftfleetError) -> None:
        before = self.trouble.get(name)
        self.trouble[name] = (reason, error.message)
        if before is None or before[0] != reason:
            hint = {"hint": error.hint} if error.hint else {}
            _log.warning(
                "host cannot be asked",
                extra={"node": name, "reason": reason, "error": error.message, **hint},
            )
