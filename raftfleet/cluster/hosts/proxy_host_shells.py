"""Lets fault scripts run on hosts that have a proxy but no node."""

from collections.abc import Callable, Iterable
from dataclasses import replace

from raftfleet.cluster.locking.fence import Fence
from raftfleet.cluster.locking.lock import ClusterLock
from raftfleet.domain.values import NodeIdentity
from raftfleet.journal import Recorder
lazy from raftfleet.cluster.cluster import Cluster
lazy from raftfleet.cluster.related.client_path import PathHost

from .host_shell import HostShell

__all__ = ["ProxyHostShells"]


class ProxyHostShells:
    """Gives each such host a lock of its own, whose expiry makes the host undo its faults."""

    def __init__(self, cluster: Cluster, find: Callable[[str], PathHost]) -> None:
        self._cluster, self._find = cluster, find
        self._shells: dict[str, HostShell] = {}
        self._locks: dict[str, ClusterLock] = {}

    def shell(self, name: str) -> HostShell:
        """Return the shell of a host."""
        if name not in self._shells:
            cluster, host = self._cluster, self._find(name)
            identity = NodeIdentity(name, name, host.address, host.address)
            node = replace(cluster.nodes[0], identity=identity, variables=host.variables)
            fence = Fence() if cluster.lock else None
            self._shells[name] = HostShell(node, cluster.name, host.transport, fence=fence)
        return self._shells[name]

    def lock(self, names: Iterable[str]) -> None:
        """Lock these hosts until `release`. Raises `LockHeldError` if another run has locked one."""
        main, clock = self._cluster.lock, self._cluster.clock
        for name in names:
            shell = self.shell(name)
            if main and shell.fence and name not in self._locks:
                lock = ClusterLock([shell], shell.fence, main.holder, Recorder(None, clock), clock)
                lock.acquire()
                self._locks[name] = lock

    def release(self) -> None:
        """Unlock all hosts."""
        while self._locks:
            self._locks.popitem()[1].release()
