"""Finds the nodes that an earlier drill left stopped on purpose, so that they can be restarted."""

from __future__ import annotations

from typing import TYPE_CHECKING

from raftfleet.errors import JournalError
from raftfleet.journal import fold, read_journal
from raftfleet.journal.events import DrillStarted

if TYPE_CHECKING:
    from pathlib import Path

__all__ = ["nodes_left_down"]


def nodes_left_down(run: Path) -> tuple[str, ...]:
    """Return the nodes that the run in a directory stopped, if its last drill has `leaves: down`.

    Other drills restart their nodes, or leave a record on the hosts from which `heal` does.
    """
    try:
        journal = read_journal(run)
    except JournalError:
        return ()
    drills = journal.of(DrillStarted)
    return fold(journal.events).stopped_by_us if drills and drills[-1].leaves == "down" else ()
