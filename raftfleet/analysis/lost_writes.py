"""What nodes' own stores lack of what was acknowledged, or of what they had shown before."""

from __future__ import annotations

from typing import TYPE_CHECKING, NamedTuple

from msgspec import field

from raftfleet.record import Record

from .failover_losses import FailoverLoss, failover_losses
from .replica_reads import nodes_not_read

if TYPE_CHECKING:
    from collections.abc import Collection, Iterator

    from raftfleet.journal import events as ev

    from .allowed_losses import AllowedLosses
    from .replica_reads import ReadRound
    from .window import Window
    from .write_history import WriteHistory

__all__ = ["StoreDefect", "StoresChecked", "check_stores"]

_SHOWN = 3
_UNKNOWN_VALUES = "holds values that nobody wrote"


class StoreDefect(NamedTuple):
    """Something wrong with a node's own store; ``lost`` counts the keys that lack a write."""

    node: str
    kind: str
    text: str
    t: float
    lost: int


class StoresChecked(Record):
    """What was found when the nodes' own stores were compared with all that had been written.

    ``defects`` holds the first of each kind and node. ``lost`` says of each node whose store was
    read at rest how many keys lacked a write that had been acknowledged, or read, before: the most
    at any time, and how many writes failovers lost beyond their limit. ``failovers`` is what each of them
    lost on every node, as the system's configuration allows or not. ``not_read`` names the nodes of whose
    store nothing is known in the end, and why. ``looked_for`` is how many writes were looked for.
    """

    defects: list[StoreDefect] = field(default_factory=list)
    lost: dict[str, int] = field(default_factory=dict)
    failovers: list[FailoverLoss] = field(default_factory=list)
    not_read: dict[str, str] = field(default_factory=dict)
    looked_for: int = 0

    @property
    def allowed(self) -> list[FailoverLoss]:
        """What failovers lost within their limit."""
        return [one for one in self.failovers if one.allowed]

    @property
    def lost_as_configured(self) -> int:
        """How many writes these are."""
        return sum(one.count for one in self.allowed)

    @property
    def beyond_limit(self) -> list[FailoverLoss]:
        """What failovers lost that the configuration does not allow."""
        return [one for one in self.failovers if not one.allowed]


def check_stores(
    window: Window, read: list[ReadRound], history: WriteHistory, losses: AllowedLosses
) -> StoresChecked:
    """Compare every store that was read at rest with the writes before."""
    found = StoresChecked()
    excused: set[tuple[int, str]] = set()
    once: dict[str, int] = {}
    gone: dict[tuple[str, str], ev.WriteEnded] = {}
    for one in read:
        lost = (
            _lost_everywhere(one, history, once, losses) if losses.why or losses.power_cuts else {}
        )
        gone |= {(write.key, write.value): write for write in lost.values()}
        for name, store in sorted(one.usable.items()):
            wrong = list(_wrong(name, store, history, once, one.ended, lost))
            if wrong and name in one.catching_up:
                excused.add((one.number, name))
                continue
            asked = max(store.asked, history.acknowledged_among(store))
            found.looked_for = max(found.looked_for, asked)
            found.lost[name] = max(found.lost.get(name, 0), sum(defect.lost for defect in wrong))
            known = {(defect.node, defect.kind) for defect in found.defects}
            found.defects += [defect for defect in wrong if (name, defect.kind) not in known]
        _remember(once, one, history)
    found.failovers = list(failover_losses(window, history, losses, gone.values()))
    beyond = sum(one.count for one in found.beyond_limit)
    found.lost = {name: count + beyond for name, count in found.lost.items()}
    found.not_read = nodes_not_read(window, read, lambda one, name: (one.number, name) in excused)
    return found


def _lost_everywhere(
    one: ReadRound, history: WriteHistory, once: dict[str, int], losses: AllowedLosses
) -> dict[str, ev.WriteEnded]:
    """Return the last write to each key that every node lacks because of a failover."""
    stores = [store for name, store in one.usable.items() if name not in one.catching_up]
    missing = [_missing(store, history, once) for store in stores]
    everywhere = set.intersection(*map(set, missing)) if missing else set()
    return {
        key: missing[0][key][-1]
        for key in everywhere
        if all(losses.lost_with(write) for writes in missing for write in writes[key])
    }


def _missing(
    store: ev.StoreRead, history: WriteHistory, once: dict[str, int]
) -> dict[str, list[ev.WriteEnded]]:
    """Return the writes that a store lacks, by key."""
    found = {key: list(history.acknowledged(key, -1, store.sent)) for key in store.lacks.examples}
    for key, value in store.values.items():
        position = history.position(key, value)
        if value is None or position is not None:
            have, read = -1 if position is None else position, once.get(key, -1)
            found[key] = list(history.acknowledged(key, have, store.sent, read=read))
    return {key: writes for key, writes in found.items() if writes}


def _wrong(
    name: str,
    store: ev.StoreRead,
    history: WriteHistory,
    once: dict[str, int],
    t: float,
    lost_everywhere: Collection[str],
) -> Iterator[StoreDefect]:
    """Yield each kind of defect of a store, without what failovers lost."""
    lacks = [key for key in store.lacks.examples if key not in lost_everywhere]
    if count := store.lacks.count - len(store.lacks.examples) + len(lacks):
        some = _name_a_few(lacks, count)
        text = f"the own store of {name} lacks {count} of {store.asked} acknowledged writes: {some}"
        yield StoreDefect(name, "lacks", text, t, count)
    found: dict[str, list[str]] = {}
    for key, value in sorted(store.values.items()):
        if key in lost_everywhere:
            continue
        kind = _what_is_wrong(key, value, history, history.last_acknowledged(key, store.sent), once)
        if kind:
            found.setdefault(kind, []).append(key)
    for kind, keys in found.items():
        text = f"the own store of {name} {kind}: {_name_a_few(keys, len(keys))}"
        yield StoreDefect(name, kind, text, t, 0 if kind == _UNKNOWN_VALUES else len(keys))


def _what_is_wrong(
    key: str,
    value: str | None,
    history: WriteHistory,
    last_acknowledged: int | None,
    once: dict[str, int],
) -> str:
    position = history.position(key, value)
    if value is not None and position is None and history.knows(key):
        return _UNKNOWN_VALUES
    have = -1 if position is None else position
    if last_acknowledged is not None and have < last_acknowledged:
        return "lacks acknowledged writes"
    if have < once.get(key, -1):
        return "lacks what had been read before"
    return ""


def _remember(once: dict[str, int], one: ReadRound, history: WriteHistory) -> None:
    for store in one.stores.values():
        for key, value in store.values.items():
            position = history.position(key, value)
            if position is not None:
                once[key] = max(position, once.get(key, -1))


def _name_a_few(names: tuple[str, ...] | list[str], count: int) -> str:
    shown = ", ".join(names[:_SHOWN])
    more = count - min(len(names), _SHOWN)
    return f"{shown} and {more} more" if shown and more else shown or f"{more} keys"
