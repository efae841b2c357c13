"""The table of `raftfleet runs`: one row per run, read from each run's summary.json."""

from __future__ import annotations

import json
import math
from contextlib import suppress
from typing import TYPE_CHECKING, Any

from msgspec.structs import replace

from raftfleet.journal import has_drill, list_runs
from raftfleet.journal.run_folder import SUMMARY, is_validation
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
    simulator instead of the real product. ``cluster`` is empty if the run's summary does not name it.
    ``validation`` names the directory of the validation to which the run belongs, if any.
    """

    folder: Path
    verdict: str
    failover: Interval | None = None
    group: str = ""
    simulated: bool = False
    cluster: str = ""
    validation: str = ""


def run_rows(runs: Path) -> list[RunRow]:
    """Return a row for each run in the directory ``runs``, oldest first.

    The runs of a validation are listed individually, whereas a series has a single row.
    """
    rows = []
    for folder in list_runs(runs):
        if is_validation(folder):
            rows += [replace(_row(run), validation=folder.name) for run in list_runs(folder)]
        else:
            rows.append(_row(folder))
    return rows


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
    simulated, cluster = bool(summary.get("simulated")), str(summary.get("cluster", ""))
    return RunRow(folder, str(summary["verdict"]), slowest, group, simulated, cluster)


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
