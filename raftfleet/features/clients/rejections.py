"""Counts the requests that the nodes and their poolers reject, from their counters and their logs."""

from collections import Counter
from collections.abc import Callable, Collection, Sequence
from typing import Final, NamedTuple

from raftfleet.cluster.hosts.host_shell import plain
from raftfleet.errors import RaftfleetError
from raftfleet.systems.protocol import AccessError, Rejections
from raftfleet.util.threads import parallel_map
lazy from raftfleet.cluster import Cluster
lazy from raftfleet.cluster.related.client_path import Proxy

from .events import Rejection
from .proxies import pooler_errors

__all__ = ["RejectionCounter"]

_TIMEOUT: Final = 3.0
_LONGEST_TEXT: Final = 200
_MOST_KEPT: Final = 200


class _Key(NamedTuple):
    node: str
    kind: str
    text: str
    address: str
    login: str


class RejectionCounter:
    """Accumulates the growth of the nodes' rejection counts between calls of `read`.

    Attributes:
        totals: The counts at the latest reading. Those of a log begin with the drill.
        unknown: For each node that has never been read, the reason.
    """

    def __init__(
        self, cluster: Cluster, proxies: Callable[[], Sequence[Proxy]], *, with_logs: bool
    ) -> None:
        self._proxies = proxies
        self._cluster, self._with_logs = cluster, with_logs and cluster.system.logs_rejections
        self.totals: Counter[_Key] = Counter()
        self.unknown: dict[str, str] = {}
        self._growth: dict[_Key, tuple[int, int, float]] = {}
        self._lines: dict[str, set[int]] = {}

    def read(self, nodes: Collection[str]) -> None:
        """Read these nodes. The first reading of a node only sets its starting point."""
        for node, counts in zip(nodes, parallel_map(self._counts, nodes), strict=True):
            is_first = self.unknown.get(node) != ""
            if isinstance(counts, str):
                if is_first:
                    self.unknown[node] = counts
                continue
            self.unknown[node], now = "", self._cluster.clock.monotonic()
            for key, total in counts.items():
                if not is_first and (growth := total - self.totals[key]) > 0:
                    count, readings, _ = self._growth.get(key, (0, 0, now))
                    self._growth[key] = (count + growth, readings + 1, now)
                self.totals[key] = total

    def _counts(self, node: str) -> Counter[_Key] | str:
        """Return a node's current counts, or why they cannot be read."""
        system, counts = self._cluster.system, Counter[_Key]()

        def key_of(entry: Rejections, source: str = node) -> _Key:
            text = plain(entry.text)[:_LONGEST_TEXT]
            return _Key(source, entry.kind, text, entry.address, plain(entry.login))

        try:
            for entry in system.counted_rejections(self._cluster.access(node), timeout=_TIMEOUT):
                counts[key_of(entry)] += entry.count
        except (AccessError, RaftfleetError) as error:
            return str(error)
        # A long log is read only in part, so only lines that were not seen before count.
        seen = self._lines.setdefault(node, set())
        for proxy in {p.log: p for p in self._proxies() if p.node == node and p.log}.values():
            for line, entry in pooler_errors(proxy, self._cluster.process(node).shell, _TIMEOUT):
                key = key_of(entry, proxy.label)
                counts[key] = counts.get(key, self.totals[key]) + (hash(line) not in seen)
                seen.add(hash(line))
        if self._with_logs:
            log = self._cluster.uncollected_log(node).splitlines()
            lines = [line for line in log if hash(line) not in seen]
            seen.update(map(hash, lines))
            for entry in system.logged_rejections(lines):
                key = key_of(entry)
                counts[key] = counts.get(key, self.totals[key]) + entry.count
        return counts

    def rejections(self, baseline: RejectionCounter) -> tuple[Rejection, ...]:
        """Return the counts that have grown. ``baseline`` was read before the fault."""
        largest = sorted(self._growth.items(), key=lambda item: -item[1][0])[:_MOST_KEPT]
        return tuple(
            Rejection(*key[:3], *growth, key.address, key.login, is_new=self._is_new(key, baseline))
            for key, growth in largest
        )

    def _is_new(self, key: _Key, baseline: RejectionCounter) -> bool:
        if key.address:  # no other node has rejected this client in the drill
            return not any(
                other.node != key.node and other[3:] == key[3:] and other.kind == key.kind
                for other in self.totals
            )
        if key.node not in self._cluster.names:  # no pooler had logged this error before the fault
            return not any(other[1:] == key[1:] for other in baseline.totals)
        return key in baseline.totals and key not in baseline._growth
