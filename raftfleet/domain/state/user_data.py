"""Data types for the health of the nodes and for the user's objects, such as tables and topics."""

import re
from collections import defaultdict
from collections.abc import Collection, Iterable
from typing import Final

import msgspec

from .definitions import Definitions

__all__ = [
    "TOTAL",
    "Activity",
    "DataObject",
    "DataState",
    "Eviction",
    "Usage",
    "compacted",
    "plural",
    "with_totals",
]

TOTAL: Final = "total"
"""The kind of an entry that stands for all objects of the kind in its name."""
_UNUSED_FIELDS: Final = re.compile(
    rb'((,null){0,2},false,"",false,""|(?<=,"")),null,null,null,false,null,null\]'
)


class Eviction(msgspec.Struct, frozen=True):
    """The ``items`` of an object that do not expire, on a node that evicts at a memory ``limit``.

    Attributes:
        epoch: A text that changes with each eviction, restart and change of leader. It is empty if
            the node is not the leader.
    """

    limit: int
    items: int
    is_active: bool = False
    epoch: str = ""


class DataObject(msgspec.Struct, frozen=True, array_like=True, omit_defaults=True):
    """One of the user's objects. `raftfleet.audit.keys.OBJECT` describes the fields.

    It is stored as an array, so a new field has to be appended.

    Attributes:
        holders: A bit for each node of `DataState.listed_by` that has a working replica. It is 0
            if one node has listed the objects of the whole cluster.
    """

    kind: str
    name: str
    holders: int = 0
    in_sync: int | None = None
    count: int | None = None
    unit: str = ""
    durable: int | None = None
    size: int | None = None
    epoch: str = ""
    parent: str = ""
    position: int | None = None
    replicas: int | None = None
    temporary: bool = False
    problem: str = ""
    sampled: bool = False
    identity: str = ""
    stored: int | None = None
    item_size: int | None = None
    other_epochs: dict[str, int] | None = None
    exact: bool = False
    lifetime: int | None = None
    eviction: Eviction | None = None

    @property
    def is_estimated(self) -> bool:
        """Whether its counts come from statistics."""
        return self.sampled or (bool(self.epoch) and not self.exact)

    @property
    def unevicted(self) -> int | None:
        """Its items that do not expire, if its node is configured to evict but is not evicting."""
        return self.eviction.items if self.eviction and not self.eviction.is_active else None

    @property
    def by_epoch(self) -> dict[str, int]:
        """The number of its durable items in each epoch in which they were counted."""
        counts = dict(self.other_epochs or {})
        if self.epoch and self.count is not None and self.durable is not None:
            counts[self.epoch] = self.durable
        return counts

    @property
    def key(self) -> tuple[str, str]:
        """Identifies the object in its cluster."""
        return self.kind, self.name

    @property
    def label(self) -> str:
        """The object's name in a sentence, such as "the table orders"."""
        if self.kind == TOTAL:
            return f"the total of all {self.unit}"
        return f"the {self.kind} {self.name}"


class DataState(msgspec.Struct, frozen=True, kw_only=True, omit_defaults=True):
    """The result of the product's health check on each node, and the user's objects.

    Attributes:
        health: The product's error for each node that was checked, or "" if it is healthy.
        listed_by: The nodes whose lists were merged into ``objects``.
        unchecked: Why the health check of a node could not be read.
        unlisted: Why the objects of a node could not be listed, or only in part.
        definitions: The accounts and the SQL schema, or None if they were not read.
    """

    health: dict[str, str] = {}
    objects: tuple[DataObject, ...] = ()
    listed_by: tuple[str, ...] = ()
    unchecked: dict[str, str] = {}
    unlisted: dict[str, str] = {}
    definitions: Definitions | None = None

    @property
    def failed_readings(self) -> int:
        """The number of health checks and lists that could not be read."""
        definitions = self.definitions or Definitions()
        failed = (self.unchecked, self.unlisted, definitions.unlisted)
        return sum(map(len, failed)) + bool(definitions.schema_error)

    @property
    def totalled(self) -> set[str]:
        """The kinds of which only the totals were recorded."""
        return {entry.name for entry in self.objects if entry.kind == TOTAL}

    def holders_of(self, entry: DataObject) -> set[str]:
        """Return the nodes that have listed a working replica of an object."""
        return {node for bit, node in enumerate(self.listed_by) if entry.holders >> bit & 1}


class Activity(msgspec.Struct, frozen=True, array_like=True):
    """The levels of an object in readings that span ``seconds``. See `analysis.data_activity`."""

    kind: str
    name: str
    levels: tuple[int, ...]
    seconds: float

    @property
    def key(self) -> tuple[str, str]:
        """Identifies the object in its cluster."""
        return self.kind, self.name


class Usage(msgspec.Struct, frozen=True, kw_only=True, omit_defaults=True):
    """The evidence about which objects an application writes to.

    Attributes:
        written: The objects that it was seen to write to. A state lists only those that have shrunk.
        is_complete: Whether the product's counters show that it wrote to no other object.
    """

    written: frozenset[tuple[str, str]] = frozenset()
    is_complete: bool = False


def compacted(encoded: bytes) -> bytes:
    """Omit the unused last fields of each `DataObject` from JSON, which msgspec does not do."""
    return _UNUSED_FIELDS.sub(b"]", encoded)


def plural(kind: str) -> str:
    """Return the plural of a kind of object, such as "tables" or "key prefixes"."""
    return f"{kind}es" if kind.endswith("x") else f"{kind}s"


def with_totals(objects: Iterable[DataObject], kinds: Collection[str]) -> tuple[DataObject, ...]:
    """Replace the objects of each of these kinds with one entry that counts them."""
    kept, by_kind = list[DataObject](), defaultdict[str, list[DataObject]](list)
    for entry in objects:
        (by_kind[entry.kind] if entry.kind in kinds else kept).append(entry)
    return (*kept, *(_total(kind, entries) for kind, entries in by_kind.items()))


def _total(kind: str, entries: list[DataObject]) -> DataObject:
    lasting = [entry for entry in entries if not entry.temporary]
    sizes = [entry.size for entry in entries if entry.size is not None]
    degraded = sum(
        bool(e.problem) or (e.in_sync is not None and e.in_sync < (e.replicas or 0))
        for e in lasting
    )
    return DataObject(
        TOTAL,
        kind,
        count=len(entries),
        unit=plural(kind),
        durable=len(lasting),
        size=sum(sizes) if sizes else None,
        problem=f"{degraded} of them are missing a replica" if degraded else "",
    )
