"""Counts the keys below each top-level prefix.

No response contains a value. etcd nevertheless loads the value of each key whose lease it reports,
and it does not report their sizes. A large database is therefore read in very small pages.
"""

import re
import string
from base64 import b64decode, b64encode
from collections import Counter
from itertools import pairwise
from typing import Final

import msgspec

from raftfleet.errors import AuthenticationError
from raftfleet.systems.facts.unknown import UnknownFactError
from raftfleet.util.prefixes import common_prefix
lazy from raftfleet.systems.protocol import Access

from .gateway import Header, call
from .leased_keys import read_leased_keys

__all__ = ["read_key_space", "replicated_log"]

_OWN: Final = b"raftfleet-"
_PREFIX: Final = re.compile(rb"raftfleet-|(/registry/|/)?[!-.0-9;-~]{1,64}[/:]")
"""A key's first component. Kubernetes has one prefix for each kind of resource."""
_WHOLE: Final = "of etcd"
_SMALL_DATABASE: Final = 30_000_000
"""Up to this size in bytes, etcd can afford to load all values."""
_LARGE_PAGES: Final = 500, 40
_SMALL_PAGES: Final = 4, 200
"""The keys in a page, and the maximum number of pages. By default, a value has up to 1.5 MiB."""
_FEW: Final = 10
"""Leases are not read at the keys' revision, so a few keys can have expired in between."""
_MOST_VISITED: Final = 5_000_000
"""etcd visits every key of a range in its index, even to return one page."""
_LARGE: Final = 200_000
"""A range with more keys is split, so that they are not visited again for each prefix."""
_NO_END: Final = b"\0"


class _Key(msgspec.Struct, frozen=True):
    key: str
    lease: int = 0


class _Page(msgspec.Struct, frozen=True):
    header: Header
    kvs: list[_Key] = []
    count: int = 0


class _Status(msgspec.Struct, frozen=True, rename="camel"):
    version: str
    db_size_in_use: int = 0


def read_key_space(at: Access, timeout: float) -> list[dict[str, object]]:
    """Count keys by prefix with `POST /v3/kv/range` on the client port, with `keys_only`.

    Above 30 MB, or 500 keys in a prefix, also send `POST /v3/lease/leases` and `POST /v3/lease/timetolive`.
    """
    try:
        return _Census(at, timeout).objects()
    except AuthenticationError:
        needs = "a role that can read all keys"
        raise UnknownFactError("etcd_user is not permitted to count the keys", needs) from None


def replicated_log(exposition: str) -> dict[str, object]:
    """Return the fact `state_log`, given the member's metrics."""
    return {
        "kinds": ["key space", "key prefix", "user", "role"],
        "drops_empty": True,
        "has_seeded": bool(
            re.search(r"(?m)^etcd_network_snapshot_send_success\S* [1-9]", exposition)
        ),
    }


class _Census:
    """Pages through one revision, and skips the rest of a prefix after a sample of its keys."""

    def __init__(self, at: Access, timeout: float) -> None:
        self._at, self._timeout, self._revision = at, timeout, 0
        self._seen, self._unleased, self._skipped = (Counter[bytes]() for _ in range(3))
        self._leased, self._has_all_leases = set[bytes](), False
        status = call(at, "maintenance/status", {}, _Status, timeout=timeout)
        self._is_small = 0 < status.db_size_in_use <= _SMALL_DATABASE
        self._limit, self._most_pages = _LARGE_PAGES if self._is_small else _SMALL_PAGES
        self._omits_leases = not re.match(r"3\.[0-6]\.", status.version)

    def objects(self) -> list[dict[str, object]]:
        page = self._page(b"\0")
        self._revision, total = page.header.revision, page.count
        pending, visited, previous = [(page, _NO_END)], total, b""
        if not self._is_small:  # a small page is too small a sample of a prefix's leases
            self._leased, self._has_all_leases = read_leased_keys(self._at, self._timeout)
        for _ in range(self._most_pages):
            page, end = pending.pop(0)
            self._count(page.kvs)
            if remaining := page.count - len(page.kvs):
                if visited > _MOST_VISITED:
                    break
                key = b64decode(page.kvs[-1].key)
                prefix = _prefix(key)
                skips = prefix not in {b"", b"/registry/"} and 2 * self._seen[prefix] >= self._limit
                start = _after(prefix) if skips else key + b"\0"
                cuts = _siblings(previous, prefix) if skips and remaining > _LARGE else []
                cuts = [cut for cut in cuts if start < cut and (end == _NO_END or cut < end)]
                parts = [(self._page(a, b), b) for a, b in pairwise([start, *cuts, end]) if a != b]
                counted = sum(part.count for part, _ in parts)
                self._skipped[prefix] += remaining - counted
                pending[:0] = [(part, bound) for part, bound in parts if part.count]
                visited, previous = visited + counted, prefix if skips else previous
            if not pending:
                return self._itemised()
        count = total - self._page(_OWN, _after(_OWN)).count
        is_leased = any(not key.startswith(_OWN) for key in self._leased)
        whole = _object("key space", _WHOLE, count, None if is_leased else count)
        reason = "there are too many keys to count them by prefix, so only their total was read"
        raise UnknownFactError(reason, partial=[whole])

    def _count(self, entries: list[_Key]) -> None:
        if entries and self._omits_leases:
            # From 3.7 on, `keys_only` reads only the index, unless the keys are sorted by value.
            first, last = b64decode(entries[0].key), b64decode(entries[-1].key)
            entries = self._page(first, last + b"\0", sort_target="VALUE").kvs
        for key, lease in sorted((b64decode(entry.key), entry.lease) for entry in entries):
            self._seen[_prefix(key)] += 1
            if lease:
                self._leased.add(key)
            else:
                self._unleased[_prefix(key)] += 1

    def _page(self, start: bytes, end: bytes = _NO_END, **options: str) -> _Page:
        body = {
            "key": b64encode(start).decode(),
            "range_end": b64encode(end).decode(),
            "revision": self._revision,
            "limit": self._limit,
            "keys_only": True,
            "serializable": True,
            **options,
        }
        return call(self._at, "kv/range", body, _Page, timeout=self._timeout)

    def _itemised(self) -> list[dict[str, object]]:
        if self._is_small and any(self._skipped.values()):  # the skipped keys can have leases
            leased_keys, self._has_all_leases = read_leased_keys(self._at, self._timeout)
            self._leased |= leased_keys
        counts = {p: seen + self._skipped[p] for p, seen in self._seen.items() if p != _OWN}
        leased = Counter(map(_prefix, self._leased))
        durable: dict[bytes, int] = {}
        for prefix, count in counts.items():
            remainder = max(count - leased[prefix], self._unleased[prefix])
            if not self._skipped[prefix]:
                durable[prefix] = self._unleased[prefix]
            elif not leased[prefix] or (
                self._has_all_leases and (self._unleased[prefix] or remainder >= _FEW)
            ):
                durable[prefix] = remainder
        prefixes = [
            _object("key prefix", prefix.decode(), count, durable.get(prefix))
            | {"parent": _WHOLE, "temporary": not (self._unleased[prefix] or durable.get(prefix))}
            for prefix, count in counts.items()
            if prefix
        ]
        return [
            _object("key space", _WHOLE, sum(counts.values()), sum(durable.values())),
            *prefixes,
        ]


def _prefix(key: bytes) -> bytes:
    return match[0] if (match := _PREFIX.match(key)) else b""


def _object(kind: str, name: str, count: int, durable: int | None) -> dict[str, object]:
    return {"kind": kind, "name": name, "unit": "keys", "count": count, "durable": durable}


def _siblings(previous: bytes, prefix: bytes) -> list[bytes]:
    """Guess where further prefixes begin, from the position at which the last two differ."""
    stem = common_prefix([previous, prefix])
    is_numbered = prefix[len(stem) :][:1].isdigit()
    characters = string.digits if is_numbered else string.ascii_lowercase
    return [stem + character.encode() for character in characters] if previous else []


def _after(prefix: bytes) -> bytes:
    return prefix[:-1] + bytes([prefix[-1] + 1])
