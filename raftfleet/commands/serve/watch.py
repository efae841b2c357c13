"""Monitors one cluster for as long as `raftfleet serve` runs, even while nodes or hosts are down.

Nodes are polled in the same way as during a drill, but less often. Only recent events are kept, in
memory, because Prometheus stores the history and each drill writes its own journal.

Monitoring cannot change the cluster. Hosts accept changes only from a run that has locked the
cluster, and the monitor never takes that lock.
"""

import threading
from collections.abc import Mapping, Sequence
from contextlib import ExitStack, suppress
from typing import Self

from raftfleet.cluster import Cluster, Holder, LockStatus
from raftfleet.cluster.membership.unlisted import compare_membership
from raftfleet.domain.cluster.agreement import disagreement
from raftfleet.domain.cluster.cluster_state import SETTLES, ClusterState
from raftfleet.errors import RaftfleetError, UnreachableError
from raftfleet.journal import Recorder
from raftfleet.judge.metrics import Live
from raftfleet.util.background import Background
from raftfleet.util.threads import parallel_map
from raftfleet.util.waiting import wait_until
lazy from raftfleet.systems import Node, System
lazy from raftfleet.transport import Transport
lazy from raftfleet.util.clock import Clock

from .log import ClusterLog, cluster_logger
from .retry import RetryingTransport, reason_of

__all__ = ["ClusterMonitor"]

KEPT = 1000
"""The number of recent events that a watch keeps in memory."""

_TIMEOUT = 2.0
_RECOVERY_SECONDS = 60.0
"""The time that nodes get to rejoin after the lock of a killed run has expired."""

_HOST_CHECK_SECONDS = 15.0
_OLDEST = 10.0
_LOOK = 0.1
_LONGEST_WAIT = 30.0
_FORKS = 20
_JOIN = 15.0


class ClusterMonitor:
    """A context manager that monitors a cluster's nodes in the background for `raftfleet serve`.

    It polls each node's status every ``period`` seconds. It also connects to each host periodically
    to check that the node's process is running. ``root`` overrides the directory in which raftfleet
    keeps its files on the hosts.

    Attributes:
        paused: A `threading.Event` that suspends the process checks while it is set. Set it during
            a drill, because the drill checks the processes itself.
        host_errors: The reason and error message for each node whose host could not be checked,
            such as ``{"n1": ("authentication", "ERROR MESSAGE")}``.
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
        command_to_add_hosts: str = "",
    ) -> None:
        self._command_to_add_hosts = command_to_add_hosts
        self.group = group
        self.recorder = Recorder(None, clock, keep=KEPT)
        self.paused = threading.Event()
        self.live = Live(self.recorder, clock)
        self.host_errors: dict[str, tuple[str, str]] = {}
        self._clock = clock
        self._transports = {
            name: RetryingTransport(transport, clock) for name, transport in transports.items()
        }
        self.cluster = Cluster(
            group,
            system,
            nodes,
            self._transports,
            self.recorder,
            clock,
            period=period,
            timeout=max(_TIMEOUT, period),
            root=root,
            holder=Holder.ourselves("serve", clock.wall()),
        )
        self._log = cluster_logger(self.cluster.display_name)
        self._event_log = ClusterLog(self.recorder, self._log)
        self.recorder.subscribe(self._event_log)
        self._hosts_checked = False
        self._stack = ExitStack()
        self._thread = Background("hosts", clock)

    @property
    def system(self) -> System:
        """The adapter through which raftfleet queries the product that the monitored nodes run."""
        return self.cluster.system

    @property
    def names(self) -> tuple[str, ...]:
        """The names of the monitored nodes."""
        return self.cluster.names

    @property
    def cluster_state(self) -> ClusterState:
        """The most recently observed state of the cluster."""
        return self.recorder.cluster_state

    @property
    def ready(self) -> bool:
        """Whether monitoring has tried to contact every host since startup, successfully or not.

        The `/-/ready` endpoint reports this value. By the time it is true, every node has also had
        time to respond to a status query.
        """
        return self._hosts_checked

    @property
    def age(self) -> float:
        """The age in seconds of the newest monitoring data.

        Data normally arrives every second, so a large value means that monitoring has stalled.
        """
        return max(0.0, self._clock.monotonic() - self.cluster_state.t)

    @property
    def alive(self) -> bool:
        """Whether the background threads that check hosts and poll nodes are still working."""
        return self._thread.running and self.age < _OLDEST

    # --- preconditions for a drill ------------------------------------------------------------

    def health_problem(self) -> str | None:
        """Return why the cluster is unhealthy, such as a node that is down or lagging, or None."""
        state, now = self.cluster_state, self._clock.monotonic()
        # The time since a node's latest poll is not replication lag.
        age = max((now - (state.node(name).heard or now) for name in state.live(now)), default=0.0)
        return disagreement(state, nodes=self.names, now=now, settles=SETTLES + age)

    def lasting_problem(self) -> str | None:
        """Return the cluster's health problem, unless the next polls show that it has ended.

        Directly after a drill or a reload, the latest statuses are outdated or missing.
        """
        seconds = min(self.cluster_state.stale_after, _LONGEST_WAIT)
        wait_until(
            lambda: self._thread.stopping or not self.health_problem(), seconds, _LOOK, self._clock
        )
        return self.health_problem()

    def locked(self) -> str | None:
        """Return a description of the run that has locked the cluster, or None if there is none.

        A run locks the cluster so that two drills cannot run at the same time. Raises
        `UnreachableError` if a host does not respond now or failed its last periodic check.
        """
        for _, message in list(self.host_errors.values()):
            raise UnreachableError(message)
        lock = self.cluster.lock
        if not lock:
            return None
        statuses = lock.look().values()
        for status in statuses:
            if (
                isinstance(status, LockStatus)
                and status.held
                and not status.holder.is_dead(lock.holder)
            ):
                return status.describe()
        for status in statuses:
            if isinstance(status, RaftfleetError):
                raise UnreachableError(status.message, hint=status.hint)
        return None

    def is_disturbed(self) -> bool:
        """Return whether a run, including one that was killed, can still have faults in effect.

        A killed run never releases its lock. Its faults count until shortly after the lock has
        expired, so that a node that stays down is still reported.
        """
        if self.paused.is_set():
            return True
        lock = self.cluster.lock
        if not lock or self.host_errors:  # failed logins are retried only at growing intervals
            return False
        return any(
            status.held or (status.token and -_RECOVERY_SECONDS < status.left <= 0)
            for status in lock.look().values()
            if isinstance(status, LockStatus)
        )

    # --- checking hosts ------------------------------------------------------------------------

    def __enter__(self) -> Self:
        self.cluster.describe()
        self._stack.callback(self.cluster.close)
        self._stack.enter_context(self.cluster.observing())
        self._thread.repeat(_HOST_CHECK_SECONDS, self._check_hosts)
        return self

    def __exit__(self, *_: object) -> None:
        self._thread.cancel()
        self.recorder.unsubscribe(self._event_log)  # an aborted poll is not the node's failure
        for transport in self._transports.values():
            transport.close()  # aborts running commands
        # A thread's error was logged when it occurred, and has already failed the health check.
        with suppress(Exception), self._stack:
            self._thread.join(_JOIN)
        for transport in self._transports.values():
            transport.close()

    def _check_hosts(self) -> None:
        """Check every host, which also detects when a host has recovered."""
        if not self.paused.is_set():
            parallel_map(self._check_host, self.names, limit=_FORKS)
            self._hosts_checked = True
            compare_membership(self.cluster, self._command_to_add_hosts)

    def _check_host(self, name: str) -> None:
        try:
            self.cluster.process(name).reconcile(blocking=True)
        except UnreachableError as error:
            self._note_trouble(name, reason_of(error), error)
        except RaftfleetError as error:
            self._note_trouble(name, "failed", error)
        else:
            if self.host_errors.pop(name, None):
                self._log.info("host is back", extra={"node": name})

    def _note_trouble(self, name: str, reason: str, error: RaftfleetError) -> None:
        previous = self.host_errors.get(name)
        self.host_errors[name] = (reason, error.message)
        if (previous is None or previous[0] != reason) and not self._thread.stopping:
            hint = {"hint": error.hint} if error.hint else {}
            self._log.warning(
                "host check failed",
                extra={"node": name, "reason": reason, "error": error.message, **hint},
            )
