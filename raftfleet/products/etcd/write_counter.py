"""Counts the revisions that the application creates, without reading its keys or any value.

Every transaction that changes a key raises the revision by one. The versions of raftfleet's keys at
the same revision show how many of these transactions were its own.
"""

import re
from collections import defaultdict
from operator import sub
from typing import Final

import msgspec

from raftfleet.util.waiting import sleep
lazy from raftfleet.systems.protocol import Access, CounterName

from .gateway import Status, call
from .store import prefix_range

__all__ = ["RevisionCounter"]

_PREFIX: Final = "raftfleet-"
_CONFIG_MAPS: Final = "/registry/configmaps/default/raftfleet-"
_METRICS: Final = (b"etcd_debugging_server_lease_expired_total", b"etcd_mvcc_delete_total")
_KEYS_PER_SECOND: Final = 20_000
"""etcd loads each key of a range, which takes about 1 µs. This rate keeps that below 3 % of a core."""
_LONGEST_PAUSE: Final = 1.0
_PAUSE_AFTER_METRICS: Final = 0.1
"""It keeps `/metrics` below 3 % of a core. A longer pause would widen the range of an outage."""


class _Key(msgspec.Struct, frozen=True):
    key: str
    create_revision: int
    version: int


class _Range(msgspec.Struct, frozen=True):
    """The keys that have changed, and the number of all keys in the range."""

    kvs: list[_Key] = []
    count: int = 0


class RevisionCounter:
    """The application's writes that one member has applied since it became the leader."""

    def __init__(self, at: Access) -> None:
        self._at = at
        is_kubernetes = at.node.variables.get("kubernetes_config")
        self._prefixes = [_PREFIX, _CONFIG_MAPS] if is_kubernetes else [_PREFIX]
        self._revision = self._own_keys = self._early_expirations = self._writes = 0
        self._versions: dict[str, int] = defaultdict(int)
        self._metrics: list[int] = []
        self._pause = 0.0

    def read(self, timeout: float) -> dict[CounterName, int]:
        """Return the counter, or nothing if the member is not the leader. Raises `AccessError`."""
        sleep(min(self._pause + self._own_keys / _KEYS_PER_SECOND, _LONGEST_PAUSE))
        self._pause = 0.0
        status = call(self._at, "maintenance/status", {}, Status, timeout=timeout)
        header = status.header
        if status.leader != header.member_id or header.revision < self._revision:
            self._revision = self._own_keys = 0
            return {}
        if not self._revision:
            self._metrics = self._read_metrics(timeout)
        if header.revision > self._revision:
            ranges = [self._changes(prefix, header.revision, timeout) for prefix in self._prefixes]
            if self._revision:
                self._count(header.revision - self._revision - self._own_writes(ranges), timeout)
            self._revision, self._own_keys = header.revision, sum(each.count for each in ranges)
            self._versions |= {key.key: key.version for each in ranges for key in each.kvs}
        return {"": self._writes}

    def _changes(self, prefix: str, revision: int, timeout: float) -> _Range:
        options = {"keys_only": True, "serializable": True, "min_mod_revision": self._revision + 1}
        body = {**prefix_range(prefix), **options, "revision": revision}
        return call(self._at, "kv/range", body, _Range, timeout=timeout)

    def _own_writes(self, ranges: list[_Range]) -> int:
        """Return the number of puts and deleted keys since the previous reading."""
        keys = [key for each in ranges for key in each.kvs]
        updated = [key.key for key in keys if key.create_revision <= self._revision]
        puts = sum(key.version for key in keys) - sum(self._versions[key] for key in updated)
        created = len(keys) - len(updated)
        return puts + self._own_keys + created - sum(each.count for each in ranges)

    def _count(self, revisions: int, timeout: float) -> None:
        """Add the revisions of other clients, except those in which an expired lease deleted its keys."""
        expirations = 0
        if revisions > 0:
            metrics = self._read_metrics(timeout)
            # A lease without keys expires without a revision.
            expirations = max(0, min(map(sub, metrics, self._metrics, strict=True)))
            self._metrics, self._pause = metrics, _PAUSE_AFTER_METRICS
        remainder = revisions - expirations - self._early_expirations
        self._writes += max(0, remainder)
        # The metrics are newer than the revision, so they can include the next reading's expirations.
        self._early_expirations = min(expirations, max(0, -remainder))

    def _read_metrics(self, timeout: float) -> list[int]:
        text = self._at.request("client", "GET", "/metrics", timeout=timeout).body
        matches = (re.search(rb"\n%b (\S+)" % name, text) for name in _METRICS)
        return [int(float(match[1])) if match else 0 for match in matches]
