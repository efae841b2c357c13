"""The table of `raftfleet runs`: one row per run, read from each run's summary.json."""

from __future__ import annotations

import json
import math
from contextlib import suppress
from typing import TYPE_CHECKING, Any

from raftfleet.journal import has_drill, list_runs
from raftfleet.journal.run_folder import SUMMARY
from raftfleet.journal.values import Interval
from raftfleet.record import Record

from .text import aligned, one_line, seconds

if TYPE_CHECKING:
    from collections.abc import Sequence
    from pathlib import Path

__all__ = ["RunRow", "run_rows", "run_table"]

_HEAD = ("run", "verdict", "worst failover", "")


class RunRow(Record, frozen=True):
    """One row of the list of runs: the verdict, and the slowest failover with its Raft group.

    ``verdict`` is empty if the run had no drill. ``simulated`` is true if any node ran a
    simulator instead of the real product.
    """

    folder: Path
    verdict: str
    failover: Interval | None = None
    group: str = ""
    simulated: bool = False


def run_rows(runs: Path) -> list[RunRow]:
    """Return a row for each run in the directory ``runs``, oldest first."""
    return [_row(folder) for folder in list_runs(runs)]


def _row(folder: Path) -> RunRow:
    summary: dict[str, Any] = {}
    with suppress(OSError, ValueError):
        summary = json.loads((folder / SUMMARY).read_bytes())
    if not summary:  # the controller was killed, or the run is still in progress
        return RunRow(folder, "unfinished" if has_drill(folder) else "")
    if not summary["drills"]:
        return RunRow(folder, "")
    measured = [
        (Interval(low, math.inf if high is None else high), str(failover["group"]))
        for failover in summary["failovers"]
        for low, high in [failover["seconds_after_exit"]]
    ]
    slowest, group = max(measured, key=lambda pair: pair[0].hi, default=(None, ""))
    return RunRow(folder, str(summary["verdict"]), slowest, group, bool(summary.get("simulated")))


def run_table(rows: Sequence[RunRow]) -> list[str]:
    """Format the rows as the lines of a table with a header."""
    cells = [
        (
            one_line(row.folder.name),
            row.verdict or "-",
            f"{seconds(row.failover)} {row.group}",
            "simulated" if row.simulated else "",
        )
        for row in rows
    ]
    return [line.rstrip() for line in aligned([_HEAD, *cells])]
