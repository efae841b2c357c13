"""Bugs that can be enabled in a simulated node, to test that drills detect them.

``RAFTFLEET_SIMULATOR_DEFECTS`` is a comma-separated list of their names. The real broker has these
two:

``snapshot-imports-nothing``
    A received snapshot is marked as installed, but its data never reaches the state machine.
``cache-gap``
    A node's cached tenants and nodes miss updates that were not delivered, until it restarts. A
    leader that has just restarted also reports errors for create requests that it has committed.

The real broker does not have these, but drills must detect them in any product:

``early-acks``
    A leader acknowledges a write once it is on its own disk, before a majority has it.
``stale-reads``
    A deposed leader keeps serving ``Get`` from its old data for `STALE` seconds.
``late-syncs``
    A node acknowledges writes before fsync, and syncs only every `SYNCED_EVERY` seconds. A power
    loss discards the unsynced writes.

These are triggered only by a sequence of faults, with the last step within `RECENT` seconds:

``hasty-restart``
    A leader that has just restarted acknowledges writes early, as with ``early-acks``.
``old-answers``
    A deposed leader that is re-elected serves ``Get`` for `STALE` seconds from the data that it
    had when it was deposed.
``skipped-log``
    A node that is started twice in quick succession treats its log as already applied. Those
    entries are missing from its state machine until the next start.
"""

from __future__ import annotations

import difflib
import os
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from collections.abc import Mapping

__all__ = [
    "CACHE_GAP",
    "DEFECTS",
    "EARLY_ACKS",
    "HASTY_RESTART",
    "LATE_SYNCS",
    "OLD_ANSWERS",
    "RECENT",
    "SKIPPED_LOG",
    "SNAPSHOT_IMPORTS_NOTHING",
    "STALE",
    "STALE_READS",
    "SYNCED_EVERY",
    "chosen_defects",
]

SNAPSHOT_IMPORTS_NOTHING = "snapshot-imports-nothing"
CACHE_GAP = "cache-gap"
EARLY_ACKS = "early-acks"
STALE_READS = "stale-reads"
LATE_SYNCS = "late-syncs"
HASTY_RESTART = "hasty-restart"
OLD_ANSWERS = "old-answers"
SKIPPED_LOG = "skipped-log"
DEFECTS = (
    CACHE_GAP,
    EARLY_ACKS,
    HASTY_RESTART,
    LATE_SYNCS,
    OLD_ANSWERS,
    SKIPPED_LOG,
    SNAPSHOT_IMPORTS_NOTHING,
    STALE_READS,
)
RECENT = 8.0
STALE = 2.0
SYNCED_EVERY = 5.0
VARIABLE = "RAFTFLEET_SIMULATOR_DEFECTS"


def chosen_defects(environment: Mapping[str, str] = os.environ) -> frozenset[str]:
    """Return the defects enabled in the environment. Raise SystemExit for an unknown name."""
    names = [name.strip() for name in environment.get(VARIABLE, "").split(",")]
    for name in filter(None, names):
        if name not in DEFECTS:
            near = difflib.get_close_matches(name, DEFECTS, 1)
            hint = f"did you mean {near[0]}?" if near else f"known: {', '.join(DEFECTS)}"
            raise SystemExit(f"{VARIABLE}: no such defect: {name} ({hint})")
    return frozenset(filter(None, names))
