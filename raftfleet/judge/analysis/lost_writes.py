"""Find acknowledged or previously read writes that are missing from the nodes' local data."""

import math
from bisect import bisect_right
from collections.abc import Collection, Iterator, Mapping

from msgspec import field

from raftfleet.util.record import Record
lazy from raftfleet.journal import events as ev

from .allowed_losses import AllowedLosses, acknowledged_by
from .failover_losses import (
    FailoverLoss,
    discarded_and_overwritten,
    failover_losses,
    is_after_allowance,
    overwritten_after_allowance,
)
from .replica_reads import ReadRound, last_values, nodes_not_read
from .takeovers import Takeover, takeovers
lazy from .failovers import LeadershipChanges
lazy from .window import Window
lazy from .write_history import WriteHistory

__all__ = ["StoreDefect", "StoresChecked", "check_stores"]

_SHOWN = 3
_UNKNOWN_VALUES = "holds values that no client wrote"


class StoreDefect(Record, frozen=True):
    """Missing writes or wrong values in one node's local data. ``lost`` counts the missing writes."""

    node: str
    kind: str
    text: str
    t: float
    lost: int


class StoresChecked(Record):
    """The result of comparing the nodes' local data with the history of writes.

    Attributes:
        defects: The first defect of each kind on each node.
        lost: The number of write operations that are missing from each node that was read,
            excluding the losses that the configuration allows.
        failovers: The losses of each failover, for systems that are allowed to lose writes.
        gone: The acknowledged writes that are missing from every node.
        not_read: The nodes that were not read completely at the end, each with the reason.
        looked_for: The number of writes that were verified.
        unverified: The number of writes that were acknowledged after the last read-back, or of
            all acknowledged writes if none was verified.
        evicted: Whether some writes were not verified, because their keys were evicted.
        digests_skipped: Why the nodes' complete data, including that of other clients, was not
            compared. It is empty if the data was compared.
    """

    defects: list[StoreDefect] = field(default_factory=list)
    lost: dict[str, int] = field(default_factory=dict)
    failovers: list[FailoverLoss] = field(default_factory=list)
    gone: list[ev.WriteEnded] = field(default_factory=list)
    not_read: dict[str, str] = field(default_factory=dict)
    looked_for: int = 0
    unverified: int = 0
    digests_skipped: str = ""
    evicted: bool = False

    @property
    def allowed(self) -> list[FailoverLoss]:
        """The failovers that lost writes, but no more than the configuration allows."""
        return [loss for loss in self.failovers if loss.allowed]

    @property
    def lost_as_configured(self) -> int:
        """The number of writes that were lost in a way that the system's configuration allows."""
        return sum(loss.count for loss in self.allowed)

    @property
    def beyond_limit(self) -> list[FailoverLoss]:
        """The failovers that lost writes which were older than the configuration allows."""
        return [loss for loss in self.failovers if not loss.allowed]


def check_stores(
    window: Window,
    read: list[ReadRound],
    history: WriteHistory,
    losses: AllowedLosses,
    changes: LeadershipChanges,
) -> StoresChecked:
    """Return the lost writes and wrong values in each node's data, given the history of writes.

    Only data that was read while no write was in flight is compared.
    """
    checked = StoresChecked()
    excused: set[tuple[int, str]] = set()
    last_read: dict[str, int] = {}
    gone: dict[tuple[str, str], ev.WriteEnded] = {}
    lost: dict[str, set[tuple[str, str]]] = {}
    for read_round in read:
        stores = read_round.usable_with_partial
        missing = {name: _missing(store, history, last_read) for name, store in stores.items()}
        everywhere = _missing_everywhere(read_round, missing)
        evicted = _remove_evicted(read_round, losses, everywhere, missing)
        checked.evicted |= bool(evicted)
        gone |= {
            (write.key, write.value): write for writes in everywhere.values() for write in writes
        }
        explained = evicted | {
            key
            for key in everywhere
            if all(
                losses.lost_with(write) for keys in missing.values() for write in keys.get(key, ())
            )
        }
        forwarded = window.cluster is not None and window.cluster.forwards_reads
        for name, store in sorted(stores.items()):
            unexplained = {k: writes for k, writes in missing[name].items() if k not in explained}
            # A deposed leader can serve reads from its cache instead of forwarding them.
            stale = _returned_by_most(unexplained, stores, missing) if forwarded else set()
            unexplained = {key: unexplained[key] for key in unexplained.keys() - stale}
            wrong = list(
                _wrong(
                    store,
                    history,
                    last_read,
                    read_round.ended,
                    explained | stale,
                    unexplained,
                    forwarded=forwarded,
                )
            )
            if stale:
                wrong.append(_stale_defect(name, sorted(stale), read_round.ended))
            if wrong and name in read_round.catching_up:
                excused.add((read_round.number, name))
                continue
            counts = store.asked, history.acknowledged_among(store)
            asked = sum(counts) - len(evicted) if evicted else max(counts)
            checked.looked_for = max(checked.looked_for, asked)
            named = lost.setdefault(name, set())
            named.update((w.key, w.value) for writes in unexplained.values() for w in writes)
            count = max(len(named), sum(defect.lost for defect in wrong))
            if count or not store.unread:
                checked.lost[name] = max(checked.lost.get(name, 0), count)
            known = {(defect.node, defect.kind) for defect in checked.defects}
            checked.defects += [defect for defect in wrong if (name, defect.kind) not in known]
        _remember(last_read, read_round, history)
    recovered = history.recovered(last_values(read)) if gone or losses.takeovers else []
    counted = {identity for identities in lost.values() for identity in identities}
    allowed = [write for identity, write in gone.items() if identity not in counted]
    checked.gone, hidden = [*gone.values()], 0
    for takeover in takeovers(window, changes) if counted else ():
        checked.defects[:0] = _late_defects(takeover, losses, gone.values())
        writes = (
            overwritten_after_allowance(history, losses, takeover, gone.values(), recovered)
            if losses.why
            else discarded_and_overwritten(window, history, takeover, gone.values(), recovered)
        )
        if more := {(write.key, write.value) for write in writes} - counted:
            counted |= more
            hidden += len(more)
            checked.defects.append(_overwritten_defect(takeover, len(more), read[-1].ended))
    checked.failovers = list(failover_losses(window, history, losses, allowed, recovered, counted))
    hidden += sum(loss.count for loss in checked.beyond_limit)
    if hidden:
        checked.lost = {name: checked.lost.get(name, 0) + hidden for name in lost}
    checked.not_read = nodes_not_read(
        window, read, lambda read_round, name: (read_round.number, name) in excused
    )
    checked.digests_skipped = _digests_skipped(read)
    last = max(
        (each.ended for each in read if each.usable and checked.looked_for), default=-math.inf
    )
    if window.writes_via:
        checked.unverified = len(window.acknowledged) - bisect_right(window.acknowledged, last)
    return checked


def _remove_evicted(
    read_round: ReadRound,
    losses: AllowedLosses,
    everywhere: dict[str, list[ev.WriteEnded]],
    missing: Mapping[str, dict[str, list[ev.WriteEnded]]],
) -> frozenset[str]:
    """Remove the writes that eviction explains from the missing writes, and return their keys."""
    candidates = read_round.evicted.intersection(everywhere)
    for key in candidates:
        # A failover can have lost the last writes, and eviction has removed the earlier value.
        writes = everywhere.pop(key)
        if lost := [w for w in writes if not losses.can_be_evicted(w.t, acknowledged_by(w))]:
            everywhere[key] = lost
        for of_node in missing.values():
            of_node[key] = lost
    return candidates.difference(everywhere)


def _returned_by_most(
    keys: Collection[str],
    stores: Mapping[str, ev.StoreRead],
    missing: Mapping[str, Collection[str]],
) -> set[str]:
    """Return the keys whose writes were read through a majority of the nodes."""
    complete = [missing[name] for name, store in stores.items() if not store.unread]
    return {key for key in keys if 2 * sum(key not in absent for absent in complete) > len(stores)}


def _stale_defect(node: str, keys: list[str], t: float) -> StoreDefect:
    text = (
        f"reads through {node} do not return acknowledged writes that other nodes return:"
        f" {_examples(keys, len(keys))}"
    )
    return StoreDefect(node, "stale", text, t, 0)


def _late_defects(
    takeover: Takeover, losses: AllowedLosses, gone: Collection[ev.WriteEnded]
) -> Iterator[StoreDefect]:
    if late := [write.t for write in gone if is_after_allowance(write, losses, takeover)]:
        text = (
            f"the old leader {takeover.old} acknowledged writes for at least"
            f" {max(late) - losses.until(takeover):.1f} s longer than the {losses.limit:g} s that"
            " the configuration allows, and they were lost"
        )
        yield StoreDefect(takeover.old, "late", text, max(late), 0)


def _overwritten_defect(takeover: Takeover, count: int, t: float) -> StoreDefect:
    text = (
        f"{count} acknowledged writes were discarded when {takeover.new} replaced"
        f" {takeover.old} as leader; their keys were written again later"
    )
    return StoreDefect(takeover.new, "overwritten", text, t, count)


def _digests_skipped(read: list[ReadRound]) -> str:
    skipped = read[-1].digests_skipped() if read else {}
    compared = bool(read and read[-1].digests)
    return "; ".join(
        f"{reason} ({', '.join(names)})" if compared or len(skipped) > 1 else reason
        for reason, names in skipped.items()
    )


def _missing_everywhere(
    read_round: ReadRound, missing: Mapping[str, Mapping[str, list[ev.WriteEnded]]]
) -> dict[str, list[ev.WriteEnded]]:
    """Return the writes, by key, that are missing from all nodes.

    Nodes that were still catching up, or on which the key could not be read, are ignored.
    """
    stores = {
        name: store
        for name, store in read_round.usable_with_partial.items()
        if name not in read_round.catching_up
    }
    everywhere = {}
    for key in {key for name in stores for key in missing[name]}:
        on_nodes = [
            missing[name].get(key, [])
            for name, store in stores.items()
            if not store.unread or key in store.values
        ]
        if writes := min(on_nodes, key=len):
            everywhere[key] = writes
    return everywhere


def _missing(
    store: ev.StoreRead, history: WriteHistory, last_read: dict[str, int]
) -> dict[str, list[ev.WriteEnded]]:
    missing = {key: list(history.acknowledged(key, -1, store.sent)) for key in store.lacks.examples}
    for key, value in store.values.items():
        position = history.position(key, value)
        if value is None or position is not None:
            have, read = -1 if position is None else position, last_read.get(key, -1)
            missing[key] = list(history.acknowledged(key, have, store.sent, read=read))
    return {key: writes for key, writes in missing.items() if writes}


def _wrong(
    store: ev.StoreRead,
    history: WriteHistory,
    last_read: dict[str, int],
    t: float,
    skipped: Collection[str],
    missing: Mapping[str, list[ev.WriteEnded]],
    *,
    forwarded: bool,
) -> Iterator[StoreDefect]:
    """Compare the data that was read from one node with the writes sent, and yield its defects.

    Keys with the same problem, such as a missing write, are reported together. The keys in
    ``skipped`` are ignored, because the caller accounts for them. ``forwarded`` is true
    if the node forwarded the reads to the leader.
    """
    name = store.node
    data = f"the leader's data, read through {name}," if forwarded else f"the local data of {name}"
    missing_keys = [key for key in store.lacks.examples if key not in skipped]
    if count := store.lacks.count - len(store.lacks.examples) + len(missing_keys):
        some = _examples(missing_keys, count)
        text = f"{data} is missing {count} of {store.asked} acknowledged writes: {some}"
        yield StoreDefect(name, "lacks", text, t, count)
    keys_by_kind: dict[str, list[str]] = {}
    for key, value in sorted(store.values.items()):
        if key in skipped:
            continue
        kind = _what_is_wrong(
            key, value, history, history.last_acknowledged(key, store.sent), last_read
        )
        if kind:
            keys_by_kind.setdefault(kind, []).append(key)
    for kind, keys in keys_by_kind.items():
        text = f"{data} {kind}: {_examples(keys, len(keys))}"
        count = sum(len(missing.get(key, ())) for key in keys)
        if count > len(keys):
            text += f" ({count} writes)"
        yield StoreDefect(name, kind, text, t, count)


def _what_is_wrong(
    key: str,
    value: str | None,
    history: WriteHistory,
    last_acknowledged: int | None,
    last_read: dict[str, int],
) -> str:
    position = history.position(key, value)
    if value is not None and position is None and history.knows(key):
        return _UNKNOWN_VALUES
    have = -1 if position is None else position
    if last_acknowledged is not None and have < last_acknowledged:
        return "is missing acknowledged writes"
    if have < last_read.get(key, -1):
        return "is missing values that were read earlier"
    return ""


def _remember(last_read: dict[str, int], read_round: ReadRound, history: WriteHistory) -> None:
    for store in (*read_round.stores.values(), *read_round.partial.values()):
        for key, value in store.values.items():
            position = history.position(key, value)
            if position is not None:
                last_read[key] = max(position, last_read.get(key, -1))


def _examples(names: tuple[str, ...] | list[str], count: int) -> str:
    shown = ", ".join(names[:_SHOWN])
    more = count - min(len(names), _SHOWN)
    return f"{shown} and {more} more" if shown and more else shown or f"{more} keys"
