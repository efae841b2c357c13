"""The difference between two recorded states. The gate and the checks both use it."""

from collections.abc import Iterator
from typing import Final

from msgspec.structs import replace

from raftfleet.domain.claims import Claim, Violated
from raftfleet.domain.state.data_activity import name_pattern
from raftfleet.domain.state.data_changes import (
    HEALTH,
    Circumstances,
    DataChange,
    Effect,
    compare_with_claims,
)
from raftfleet.journal.history_events import Moment, StateRecorded
lazy from raftfleet.domain.audit import AuditFinding
lazy from raftfleet.domain.run_kinds import RunKind
lazy from raftfleet.domain.state.deletions import Key
lazy from raftfleet.domain.state.user_data import DataState, Usage

from .attribution import Attribution
from .definition_changes import compare_definitions
from .password_changes import compare_passwords
from .renames import new_names, with_names

__all__ = ["DAMAGE", "apparent_losses", "changes_between", "compare_states", "new_findings"]

DAMAGE: Final = (Effect.LOST, Effect.DEGRADED, Effect.UNREADABLE)
"""The effects after which no further node is touched."""


def changes_between(before: StateRecorded, after: StateRecorded, kind: RunKind) -> list[DataChange]:
    """Return how the nodes and the user's objects differ, beginning with the nodes that are down."""
    return compare_states(before, after, kind)[0]


def apparent_losses(before: DataState, after: DataState, usage: Usage | None = None) -> set[Key]:
    """Return the objects that have lost data, regardless of the cause and of the user's exceptions."""
    before, given = with_names(before, new_names(before, after)), Circumstances(usage=usage)
    changes = compare_with_claims(before, after, given)[0]
    changes += compare_definitions(before.definitions, after.definitions, given)[0]
    return {change.key for change in changes if change.key}


def compare_states(
    before: StateRecorded, after: StateRecorded, kind: RunKind
) -> tuple[list[DataChange], list[Claim]]:
    """Return the differences between two states, and the claims that they support."""
    # Another cluster has its own identifiers.
    names = {} if after.moment is Moment.RESTORED else new_names(before.data, after.data)
    earlier = with_names(before.data, names)
    circumstances = Circumstances(
        elapsed=after.t - before.t + max((a.seconds for a in before.activity), default=0),
        earlier=before.activity,
        later=after.activity,
        usage=after.usage,
        expected=before.expected_losses,
        accepted=before.accepted_losses,
        absent=after.absent,
        strict=not kind.records_changes,
        restored=after.moment is Moment.RESTORED,
        wiped=after.wiped,
        doubt=Attribution(earlier, after.data, after.evidence).doubt if after.evidence else None,
    )
    changes, claims = compare_with_claims(earlier, after.data, circumstances)
    further = compare_definitions(earlier.definitions, after.data.definitions, circumstances)
    renames = [
        DataChange(Effect.CHANGED, f"the {' '.join(key)} was renamed to {name}")
        for key, name in names.items()
    ]
    # Counts change all the time, so a summary shows the changed definitions first.
    passwords = compare_passwords(before, after)
    changes = renames + passwords[0] + further[0] + changes
    claims += further[1] + passwords[1]
    down = [DataChange(Effect.DEGRADED, f"{node} is not running", node) for node in after.down]
    rejecting = [
        DataChange(Effect.DEGRADED, f"{node} no longer accepts writes: {error}", node)
        for node, error in after.rejecting.items()
    ]
    changes = sorted(changes + rejecting, key=lambda change: [*Effect].index(change.effect))
    if broken := down or rejecting:
        claims = [Violated(HEALTH, broken[0].text), *(c for c in claims if c.subject != HEALTH)]
    return [*down, *(change for change in changes if change.node not in after.down)], claims


def new_findings(before: StateRecorded, after: StateRecorded) -> Iterator[AuditFinding]:
    """Yield the findings that are new or have become critical, each with only its new items.

    A finding that has only moved to another node, together with a role, is not new. Neither is
    an object that has replaced another of the same name pattern.
    """
    earlier = {finding.rule: finding for finding in before.findings}
    for finding in after.findings:
        if finding.nodes and {*finding.nodes} <= {*after.absent, *after.down}:
            continue
        old = earlier.get(finding.rule)
        if old is None or (finding.critical and not old.critical):
            yield finding
            continue
        replaced = {*map(name_pattern, {*old.items} - {*finding.items})}
        added = {*finding.items} - {*old.items}
        if items := tuple(sorted(item for item in added if name_pattern(item) not in replaced)):
            yield replace(finding, items=items)
        elif finding.critical and len({*finding.nodes} - {*before.absent}) > len(old.nodes):
            yield finding
