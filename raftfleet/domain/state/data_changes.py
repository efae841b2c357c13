"""Compares the nodes' health and the user's objects in two states of a cluster."""

import enum
from collections import Counter, defaultdict
from collections.abc import Callable, Collection, Iterator, Sequence
from fnmatch import fnmatchcase
from functools import cached_property
from typing import Final

from msgspec.structs import replace

from raftfleet.domain.claims import Claim, Evidence, Holds, UnknownClaim, Violated
from raftfleet.util.record import Record

from .data_activity import explained_drop, is_named_temporary, level, name_pattern
from .data_counts import Counts, durable_counts, evicts_earlier, unevicted_counts, why_not_compared
from .data_rotation import oldest_by_date, rotated_out
from .user_data import TOTAL, Activity, DataObject, DataState, Usage, plural, with_totals
lazy from .deletions import Key

__all__ = [
    "HEALTH",
    "OBJECTS",
    "Circumstances",
    "DataChange",
    "Effect",
    "attributed",
    "compare_data",
    "compare_with_claims",
    "matches",
    "not_compared",
]

HEALTH: Final = "health checks"
OBJECTS: Final = "your objects"
_COUNTS: Final = "item counts"
_NAMED: Final = 5
_FEW: Final = 10
"""An application that writes at all can delete fewer items than this at any time."""
_LOWER_LIMIT: Final = (
    ", because the leader now evicts under a memory limit that did not apply before"
)
_LIFETIME_ERROR: Final = 60
"""The seconds that allow for an outdated estimate of a lifetime, and for the offset of a clock."""


class Effect(enum.StrEnum):
    """What a difference between two states means for the user."""

    LOST = "lost"
    DEGRADED = "degraded"
    UNREADABLE = "unreadable"
    """It could be read before, but not afterwards."""
    NOT_COMPARED = "not compared"
    CHANGED = "changed"


class DataChange(Record, frozen=True):
    """A difference between two states.

    Attributes:
        node: The node, if the difference concerns a whole node.
        unknown: The claim that is left open, if something was not compared.
        key: The object of an apparent loss.
        by_client: Whether the evidence shows that a client has deleted it.
        doubt: Why the evidence does not show that, if any was collected.
        is_tolerated: Whether it is a counted decrease that was declared, or is within a threshold.
        advice: What to do about a changed password. A harmless change with advice is a warning.
    """

    effect: Effect
    text: str
    node: str = ""
    unknown: UnknownClaim | None = None
    key: Key | None = None
    by_client: bool = False
    doubt: str = ""
    advice: str = ""
    is_tolerated: bool = False


class Circumstances(Record, frozen=True, kw_only=True):
    """What can explain a difference between two states.

    Attributes:
        elapsed: The seconds between the states.
        earlier: The application's deletions just after the first state.
        later: Its deletions just before the second state.
        usage: The objects that are in use. Without it, any object can be.
        expected: Patterns for the names of the objects whose loss the user has declared.
        accepted: Further patterns, which do not excuse a loss of replicas.
        absent: The nodes that have left the cluster on purpose.
        strict: Whether a procedure has run, which unlike a drill can delete part of an object.
        restored: Whether the second state is of another cluster, restored from an older backup.
        wiped: Whether the drill has deleted the data of every node on purpose.
        doubt: Returns why a loss cannot be attributed to a client, or "". It is None without evidence.
    """

    elapsed: float = 0.0
    earlier: Sequence[Activity] = ()
    later: Sequence[Activity] = ()
    usage: Usage | None = None
    expected: Sequence[str] = ()
    accepted: Sequence[str] = ()
    absent: Collection[str] = ()
    strict: bool = False
    restored: bool = False
    wiped: bool = False
    doubt: Callable[[Key], str] | None = None


def compare_data(
    before: DataState, after: DataState, circumstances: Circumstances | None = None
) -> list[DataChange]:
    """Return the differences, with the most serious first. A problem in ``before`` is not one."""
    return compare_with_claims(before, after, circumstances or Circumstances())[0]


def compare_with_claims(
    before: DataState, after: DataState, circumstances: Circumstances
) -> tuple[list[DataChange], list[Claim]]:
    """Return the differences, and the claims about the nodes' health and the user's objects."""
    comparison = _Comparison(before, after, circumstances)
    of_nodes, of_objects = [*comparison.health()], [*comparison.objects()]
    changes = [*of_nodes, *comparison.coverage(), *of_objects]
    claims: list[Claim] = [*dict.fromkeys(change.unknown for change in changes if change.unknown)]
    for subject, differences in ((HEALTH, of_nodes), (OBJECTS, of_objects)):
        damage = [c for c in differences if c.effect in {Effect.LOST, Effect.DEGRADED}]
        claims += (Violated(subject, change.text) for change in damage[:1])
    claims += comparison.remaining_claims({claim.subject for claim in claims})
    order = [*Effect]
    return sorted(dict.fromkeys(changes), key=lambda change: order.index(change.effect)), claims


def matches(name: str, pattern: str) -> bool:
    """Return whether a pattern selects an object, with or without its database or other container."""
    name, pattern = name.rstrip("/:"), pattern.rstrip("/:")
    forms = (pattern, f"*[./]{pattern}", f"{pattern}/*")
    return name == pattern or any(fnmatchcase(name, form) for form in forms)


def attributed(loss: DataChange, key: Key, given: Circumstances) -> DataChange:
    """Return an apparent loss, which is harmless if the evidence shows that a client caused it."""
    if given.doubt is None or given.strict:
        return replace(loss, key=key)
    if doubt := given.doubt(key):
        return replace(loss, key=key, doubt=doubt)
    return DataChange(Effect.CHANGED, loss.text, key=key, by_client=True)


class _Comparison:
    def __init__(self, before: DataState, after: DataState, given: Circumstances) -> None:
        self._before, self._after, self._given = before, after, given
        self._totalled = before.totalled | after.totalled
        self._old, self._new = (
            {entry.key: entry for entry in with_totals(state.objects, self._totalled)}
            for state in (before, after)
        )
        self._by_name = {entry.name: entry for entry in self._old.values()}
        # A list that is incomplete for the same reason as before still has the same objects.
        self._unlisted = {
            node: reason
            for node, reason in after.unlisted.items()
            if node not in given.absent
            and not (node in after.listed_by and reason in before.unlisted.values())
        }
        self._explained: dict[tuple[str, str], float] = defaultdict(float)
        for activities, is_earlier in ((given.earlier, True), (given.later, False)):
            for activity in activities:
                drop = explained_drop(activity, given.elapsed, before_faults=is_earlier)
                self._explained[activity.key] = max(self._explained[activity.key], drop)
        self._rotated = rotated_out(self._old, self._new)
        self._dropped_below = Counter[tuple[str, str]]()
        for key, old in self._old.items():
            is_rotated = key in self._rotated and key not in self._new
            had = old.count if old.durable is None and is_rotated else old.durable
            if parent := self._by_name.get(old.parent):
                # A child can be an item of its parent, as a znode is.
                remaining = (self._new[key].durable or 0) if key in self._new else 0
                drop = (had or 0) - remaining + (key not in self._new and parent.kind == old.kind)
                self._dropped_below[old.parent, old.unit] += max(drop, 0)
        self._contents = {
            key: change
            for key, old in self._old.items()
            if (
                change := self._content(old, self._new[key])
                if key in self._new
                else self._missing(old)
            )
        }

    def remaining_claims(self, decided: Collection[str]) -> Iterator[Claim]:
        """Yield the claims for the subjects that have neither damage nor a gap."""
        before, after = self._before, self._after
        if HEALTH not in decided:
            healthy = sum(
                after.health.get(node) == "" for node in {*before.health, *before.unchecked}
            )
            yield _claim(HEALTH, Evidence(healthy, "health check"), "the product reports none")
        if OBJECTS in decided:
            return
        pairs = [(old, self._new[key]) for key, old in self._old.items() if key in self._new]
        reason = "none exists both before and afterwards" if self._old else "the cluster had none"
        if not (before.listed_by and after.listed_by):
            reason = "the product reports none"
        yield _claim(OBJECTS, Evidence(len(pairs), "object"), reason)
        counted = [pair for pair in pairs if _has_items(*pair)]
        if pairs and not counted:
            yield UnknownClaim(_COUNTS, "none were reported", comparison=True, minor=True)
        elif compared := [old for old, new in counted if not why_not_compared(old, new)]:
            noun = "estimated item count" if any(e.is_estimated for e in compared) else "item count"
            yield Holds(_COUNTS, Evidence(len(compared), noun))

    def health(self) -> Iterator[DataChange]:
        before, after = self._before, self._after
        for node, error in sorted(after.health.items()):
            if node in self._given.absent or not (error or before.health.get(node)):
                continue
            if not error:
                yield DataChange(Effect.CHANGED, f"{node} is healthy again", node)
            elif before.health.get(node) or node in before.unchecked:
                text = (
                    f"{node} fails its health check, which it did not pass before either: {error}"
                )
                yield not_compared(HEALTH, text, node=node)
            else:
                yield DataChange(Effect.DEGRADED, f"{node} fails its health check: {error}", node)

    def coverage(self) -> Iterator[DataChange]:
        before, after = self._before, self._after
        for node, reason in after.unchecked.items():
            if before.health.get(node) == "" and node not in self._given.absent:
                text = f"the health of {node} can no longer be checked: {reason}"
                yield not_compared(HEALTH, text, node=node, effect=Effect.UNREADABLE)
            elif node not in self._given.absent:
                yield not_compared(HEALTH, f"a health check could not be read: {reason}", reason)
        for reason in before.unlisted.values():
            yield not_compared(OBJECTS, f"objects could not be listed: {reason}", reason)
        for node, reason in self._unlisted.items():
            if before.listed_by and (node in before.listed_by or node not in before.unlisted):
                text = f"the objects on {node} can no longer be listed: {reason}"
                yield not_compared(OBJECTS, text, node=node, effect=Effect.UNREADABLE)
        for kind in sorted(self._totalled):
            text = f"there are too many objects of the kind `{kind}`, so only their totals were compared"
            yield not_compared(f"individual {plural(kind)}", text, "there are too many", minor=True)

    def objects(self) -> Iterator[DataChange]:
        old_names, new_names = ({name for _, name in keys} for keys in (self._old, self._new))
        missing, added = old_names - new_names, new_names - old_names
        gaps = defaultdict[tuple[str, str, str], list[str]](list)
        for key, old in self._old.items():
            if new := self._new.get(key):
                if change := self._contents.get(key):
                    change = self._unless_expected(old, self._unless_retired(old, change))
                    yield change
                if not (change and change.effect is Effect.LOST) and (gap := _uncompared(old, new)):
                    gaps[old.kind, *gap].append(old.name)
                if text := not old.temporary and self._degradation(old, new):
                    yield self._unless_expected(old, DataChange(Effect.DEGRADED, text))
            elif old.parent not in missing and self._would_be_listed(old):
                yield self._unless_expected(old, self._unless_retired(old, self._contents[key]))
        for key, new in self._new.items():
            if key not in self._old and new.parent not in added and not self._before.unlisted:
                yield DataChange(Effect.CHANGED, f"{new.label} is new")
        for (kind, measure, reason), names in gaps.items():
            subject = f"{measure} of {len(names):,} {plural(kind) if names[1:] else kind}"
            listed = ", ".join(names[:_NAMED]) + (" and others" if names[_NAMED:] else "")
            yield not_compared(subject, f"{subject} ({listed}): {reason}", reason, minor=True)

    def _would_be_listed(self, old: DataObject) -> bool:
        if not self._after.listed_by:
            return False
        holders = set() if self._given.restored else self._before.holders_of(old)
        return bool(holders - self._unlisted.keys()) or not self._unlisted

    def _unless_expected(self, old: DataObject, change: DataChange) -> DataChange:
        if self._given.wiped and change.effect is Effect.LOST:
            reason = "the drill wiped every node"
            return not_compared(OBJECTS, f"{change.text}: {reason}", reason, minor=True)
        names = [old.name]
        while (entry := self._by_name.get(names[-1])) and entry.parent not in {"", *names}:
            names.append(entry.parent)
        patterns = [*self._given.expected] if change.effect is not Effect.CHANGED else []
        patterns += self._given.accepted if change.effect is Effect.LOST else ()
        inside = old.name.rstrip("/") + "/"
        parts = [p for p in patterns if p.startswith(inside) and old.key in self._new]
        is_loss = change.effect is Effect.LOST
        if f"{inside}*" in parts or any(matches(name, p) for name in names for p in patterns):
            return DataChange(Effect.CHANGED, f"{change.text}, as expected", is_tolerated=is_loss)
        if not is_loss:
            return change
        change = attributed(change, old.key, self._given)
        if not change.by_client and (part := self._unmeasured_part(old, parts)):
            reason = f"the declared loss of {part} cannot be measured separately"
            gap = not_compared(old.label, f"{change.text}: {reason}", reason)
            return replace(gap, is_tolerated=True)
        return change

    def _unmeasured_part(self, old: DataObject, parts: Sequence[str]) -> str:
        """Return a declared part of an object that can account for the object's loss, or ""."""
        children = [entry for entry in self._old.values() if entry.parent == old.name]
        for part in parts:
            measured = [child for child in children if matches(child.name, part)]
            # A child can be an item of its parent.
            items = sum((child.durable or 0) + 1 for child in measured if child.unit == old.unit)
            if not measured or 0 < (old.durable or 0) <= items:
                return part
        return ""

    def _missing(self, old: DataObject) -> DataChange:
        text = f"{old.label} is gone" + (f", with {_items(old)}" if old.count else "")
        if self._was_flushed(old, None):
            return DataChange(Effect.LOST, f"{text} that had not expired")
        is_explained = (
            old.temporary or is_named_temporary(old.name) or level(old) <= self._explained[old.key]
        )
        return DataChange(Effect.CHANGED if is_explained else Effect.LOST, text)

    def _was_flushed(self, old: DataObject, new: DataObject | None) -> bool:
        """Return whether a procedure has emptied an object long before its items would have expired."""
        given, has = self._given, new.count if new else 0
        if not given.strict or given.restored or has is None or is_named_temporary(old.name):
            return False
        if new and new.position is not None and has > new.position - (old.position or 0):
            return False  # a log still has some of its earlier items
        if new and _has_kept_long_lived_items(old, new):
            return False
        # A working application has already added a few new items.
        is_emptied = (old.count or 0) - (old.durable or 0) >= _FEW * (has + 1)
        return is_emptied and (old.lifetime or 0) > 2 * given.elapsed + _LIFETIME_ERROR

    def _unless_retired(self, old: DataObject, change: DataChange) -> DataChange:
        """Excuse the loss of an object that the application empties or drops at the end of its life."""
        # The numbered partitions of a topic do not succeed each other.
        is_live_log = old.position is not None and old.key in self._new
        if change.effect is not Effect.LOST or is_live_log:
            return change
        if old.key in self._rotated or _family(old.key) in self._replaced_families:
            return DataChange(Effect.CHANGED, f"rotation: {change.text}")
        # A drill deletes nothing itself, but a procedure can have dropped the wrong object.
        if not self._given.strict and old.key in self._oldest:
            reason = "it was the oldest of a dated series, so retention can have deleted it"
            return not_compared(old.label, f"{change.text}: {reason}", reason)
        return change

    @cached_property
    def _oldest(self) -> set[tuple[str, str]]:
        return oldest_by_date(self._old.values())

    @cached_property
    def _replaced_families(self) -> set[tuple[str, str]]:
        """Return the name patterns under which about as much was created as has disappeared."""
        created = {a.key: max(a.levels) for a in (*self._given.earlier, *self._given.later)}
        for key, new in self._new.items():
            if not new.temporary:
                created[key] = max(level(new), created.get(key, 0))
        gone, fresh = defaultdict(list), defaultdict(list)
        for key in created.keys() - self._old.keys():
            fresh[_family(key)].append(created[key])
        for key, change in self._contents.items():
            if key not in self._new or change.effect is Effect.LOST:
                gone[_family(key)].append(level(self._old[key]))
        return {
            family
            for family, levels in gone.items()
            if len(levels) <= 2 * len(fresh[family])
            and sum(levels) <= 2 * sum(fresh[family]) + _FEW * len(levels)
        }

    def _content(self, old: DataObject, new: DataObject) -> DataChange | None:
        counts = durable_counts(old, new)
        # In a drill, only a client can have deleted items from a leader that kept running.
        if counts is None and self._given.strict:
            counts = unevicted_counts(old, new)
        drop = counts.before - counts.after if counts else level(old) - level(new)
        is_temporary = old.temporary or is_named_temporary(old.name)
        is_explained = is_temporary or 0 < drop <= self._explained[old.key]
        loss = Effect.CHANGED if is_explained else Effect.LOST
        own_drop = drop - self._dropped_below[old.name, old.unit] if counts else 0
        if old.identity and new.identity and old.identity != new.identity:
            return DataChange(loss, f"{old.label} was deleted and created again")
        if counts and not is_explained and self._is_loss(old, new, counts, own_drop):
            cause = _LOWER_LIMIT if evicts_earlier(old, new) else ""
            return DataChange(loss, _durable_resized(old, new, counts) + cause)
        if self._was_flushed(old, new):
            text = f"{old.label} had {_items(old)} that had not expired, and now has {new.count:,}"
            return DataChange(Effect.LOST, text)
        # A restart can reset a size that comes from statistics, which other nodes then contradict.
        is_empty = new.size == 0 and not (new.other_epochs and counts and counts.after)
        if old.size and is_empty and (old.durable or new.position is None):
            had = f"had {_items(old)}, and " if old.count else ""
            return DataChange(
                loss if old.durable else Effect.CHANGED, f"{old.label} {had}is now empty"
            )
        if new.position is not None and new.position < (old.position or 0):
            text = f"{old.label} went back from position {old.position} to {new.position}"
            return DataChange(Effect.CHANGED if self._given.restored else loss, text)
        if counts and own_drop > 0 and not is_temporary:
            return DataChange(Effect.CHANGED, _durable_resized(old, new, counts), is_tolerated=True)
        return _harmless_change(old, new, counts)

    def _is_loss(self, old: DataObject, new: DataObject, counts: Counts, drop: int) -> bool:
        """Return whether neither an application nor an estimate explains ``drop`` missing items."""
        if self._given.strict and drop == counts.before > 0:
            return True
        is_exact = not (old.is_estimated or new.is_estimated or counts.are_bounds)
        usage = self._given.usage
        if is_exact and usage and old.key not in usage.written and old.kind != TOTAL:
            return drop >= (1 if usage.is_complete else _FEW)
        is_static = self._given.strict and not (self._given.restored or self._explained[old.key])
        share = 0.75 if old.sampled else 0.25 if is_static else 0.5
        if evicts_earlier(old, new):
            share = 0.05
        return drop >= _FEW and drop > share * counts.before

    def _degradation(self, old: DataObject, new: DataObject) -> str:
        if new.problem and not old.problem:
            return f"{old.label} is degraded: {new.problem}"
        if self._given.restored or old.kind == TOTAL:
            return ""
        absent = {*self._given.absent}
        had, has = self._before.holders_of(old) - absent, self._after.holders_of(new) - absent
        if len(has | (had & self._unlisted.keys())) < len(had):
            nodes = sorted(had - has - self._unlisted.keys())
            return f"{old.label} has lost its replica on {', '.join(nodes)}"
        if not old.in_sync or (new.in_sync is None and self._unlisted):
            return ""
        needed = min(old.in_sync, old.replicas or old.in_sync)
        if absent:  # a smaller cluster has room for fewer replicas
            nodes_left = len({*self._after.health, *self._after.listed_by} - absent)
            needed = min(needed, nodes_left)
        if (new.in_sync or 0) < needed:
            return f"{old.label} has {new.in_sync or 0} of its {old.in_sync} replicas in sync"
        return ""


def _harmless_change(old: DataObject, new: DataObject, counts: Counts | None) -> DataChange | None:
    is_counted = old.epoch == new.epoch or not old.is_estimated
    if is_counted and old.count is not None and new.count not in {None, old.count}:
        text = f"{old.label} had {_items(old)}, and now has {_number(new, new.count or 0)}"
        return DataChange(Effect.CHANGED, text)
    if counts and counts.before != counts.after and not counts.are_bounds:
        return DataChange(Effect.CHANGED, _durable_resized(old, new, counts))
    if old.size and new.size and new.size < old.size and why_not_compared(old, new):
        text = f"{old.label} has shrunk from {old.size:,} to {new.size:,} bytes"
        return DataChange(Effect.CHANGED, text)
    return None


def _has_kept_long_lived_items(old: DataObject, new: DataObject) -> bool:
    """Return whether the few remaining items account for the earlier average lifetime.

    Items that were added after a flush have only about twice the average remaining lifetime.
    """
    before, after = old.lifetime or 0, new.lifetime or 0
    return after > 3 * before and _FEW * after * (new.count or 0) >= before * (old.count or 0)


def _family(key: tuple[str, str]) -> tuple[str, str]:
    return key[0], name_pattern(key[1])


def not_compared(
    subject: str,
    text: str,
    reason: str = "",
    *,
    node: str = "",
    effect: Effect = Effect.NOT_COMPARED,
    minor: bool = False,
) -> DataChange:
    """Return a change that leaves the claim about ``subject`` open. ``minor`` is that of the claim."""
    claim = UnknownClaim(subject, reason or text, comparison=True, minor=minor)
    return DataChange(effect, text, node, claim)


def _claim(subject: str, evidence: Evidence, otherwise: str) -> Claim:
    return (
        Holds(subject, evidence)
        if evidence.count
        else UnknownClaim(subject, otherwise, comparison=True, minor=True)
    )


def _has_items(old: DataObject, new: DataObject) -> bool:
    return bool(old.unit or new.unit or old.durable) or old.count is not None


def _uncompared(old: DataObject, new: DataObject) -> tuple[str, str] | None:
    """Return a measure of a lasting object that could not be compared, and the reason."""
    if old.temporary:
        return None
    if _has_items(old, new) and (reason := why_not_compared(old, new)):
        return f"{(old.unit or new.unit or 'items').removesuffix('s')} counts", reason
    if old.position is not None and new.position is None and not new.temporary:
        return "positions", "none was reported afterwards"
    if old.identity and not new.identity:
        return "IDs", "none was reported afterwards"
    return None


def _durable_resized(old: DataObject, new: DataObject, counts: Counts) -> str:
    had, has = _items(old, counts.before), _number(old, counts.after)
    if old.count is None and counts.are_bounds:
        had, has = f"at least {had.removeprefix('about ')}", _number(new, counts.after)
    elif counts.are_bounds and counts.after and new.stored is None:
        has = f"at most {has}"
    elif not old.is_estimated and (old.count, new.count) != (counts.before, counts.after):
        had += " that do not expire"
    return f"{old.label} had {had}, and now has {has}"


def _number(entry: DataObject, count: int) -> str:
    return f"about {count:,}" if entry.is_estimated and count else f"{count:,}"


def _items(entry: DataObject, count: int = 0) -> str:
    count, unit = count or entry.count or entry.durable or 0, entry.unit or "items"
    return f"{_number(entry, count)} {unit.removesuffix('s') if count == 1 else unit}"
