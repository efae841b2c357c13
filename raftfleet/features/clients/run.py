"""Looks for the application's own clients during a plan, an audit and a drill."""

import datetime as dt
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from functools import cached_property
from typing import Final

from raftfleet.project.cluster_variables import cluster_variable
from raftfleet.project.proxy_hosts import PROXY_HOSTS
from raftfleet.session.feature_run import FeatureRun, RunContext
from raftfleet.workload.participants import Participant
lazy from raftfleet.cluster import Control
lazy from raftfleet.drills.declaration import Declaration
lazy from raftfleet.drills.plan.dry_run import DryRun
lazy from raftfleet.playbook import Playbook

from .events import ClientsFollowed, ClientsFound
lazy from .application import Application
lazy from .census import Census
lazy from .participant import DrillClients
lazy from .settings import Settings, read_settings
lazy from .write_counter import WriteCounter

__all__ = ["ClientsRun"]

_GLANCE: Final = 0.6
"""The seconds for which a plan or an audit looks for clients with short connections."""


class _UnobservedClients(Participant):
    @property
    def has_own_timers(self) -> bool:
        """True, because an application may use the cluster."""
        return True


class ClientsRun(FeatureRun):
    """Observes the writes and the connections to the nodes, unless `raft_clients` is false."""

    def __init__(self, run: RunContext) -> None:
        super().__init__(run)
        self._census: Census | None = None
        self._counter: WriteCounter | None = None
        self._is_halted = False

    @cached_property
    def _settings(self) -> Settings:
        today = dt.datetime.fromtimestamp(self.run.clock.wall(), dt.UTC).date()
        return read_settings(self.run.fleet, today)

    def check(self) -> None:
        """Raise `UsageError` if a setting is invalid."""
        _ = self._settings

    @contextmanager
    def watching(self, control: Control) -> Iterator[None]:
        """Observe the connections during the `with` block."""
        if not self._settings.enabled:
            yield
            return
        # A drill that was refused for this reason has no finding of its own.
        if not self._is_halted and (journal := self.run.recorder.journal()).of(ClientsFollowed):
            self._is_halted = self.run.is_unproven(journal, "clients-recover")
        path = control.path
        census = self._census = Census(
            self.run, control.cluster, self._settings, lambda: path.get().proxies
        )
        try:
            yield
        finally:
            counter, self._census, self._counter = self._counter, None, None
            census.watcher.close()
            if counter:
                counter.stop()

    def admit(self, control: Control, playbook: Playbook, predict: Callable[[], DryRun]) -> None:
        """Start to count writes, so that the application's usual rate is known after the audit."""
        del playbook, predict
        self._start_counting(control)

    def _start_counting(self, control: Control) -> None:
        if self._census and not self._counter and control.system.counts_writes:
            self._counter = WriteCounter(control.cluster, self.run.recorder)
            self._counter.start()

    def observations(self) -> dict[str, str]:
        """Return the clients that use the cluster, and the nodes whose clients are unknown.

        A client on another host can be a proxy, which an audit examines only if its host is named.
        """
        if self._census is None:
            return {}
        found = self._census.take(at_least=_GLANCE)
        text = ". Also, ".join(filter(None, [found.text, found.unknown_text]))
        lines = {"clients": text} if text else {}
        # The clients of a cluster on one host are mostly on that host, which is examined.
        is_remote = found.clients and len({n.identity.machine for n in self.run.fleet.nodes}) > 1
        if is_remote and cluster_variable(self.run.fleet, PROXY_HOSTS)[0] is None:
            lines["proxies"] = (
                "not examined on the clients' hosts. If a client is a load balancer or a pooler, "
                f"audit its host together with the nodes, or list it in `{PROXY_HOSTS}`"
            )
        return lines

    def join(self, control: Control, drill: Declaration) -> Participant:
        """Return the participant that follows the clients."""
        if self._census is None:
            self.run.recorder.record(ClientsFound(disabled=True))
            return _UnobservedClients()
        self._start_counting(control)
        stop = self.run.signals.stop
        application = Application(self._counter, control, stop)
        return DrillClients(
            self._census, application, control, drill, stop, is_halted=self._is_halted
        )
