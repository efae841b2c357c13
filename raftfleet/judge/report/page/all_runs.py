"""The `index.html` of a runs directory: a list of all runs and a chart of their failover times."""

import re
from datetime import UTC, datetime
from typing import Final
lazy from pathlib import Path

from msgspec.structs import asdict

from raftfleet.domain.drill_names import listed_name
from raftfleet.journal.run_folder import REPORT
from raftfleet.judge.report.run_list import RunRow, run_rows
from raftfleet.util.record import Record
lazy from raftfleet.domain.values import Interval

from .render import render

__all__ = ["all_runs_page"]

_NAME: Final = re.compile(r"(\d{8}T\d{6}Z)-(.*)-[0-9a-f]{4}")


class _Run(Record, frozen=True):
    """One run in the index.

    ``began`` is in Unix time. ``what`` names the drills. ``page`` is the relative path of the
    run's report, or "" if it has none. ``validation`` is the relative path of the report of the
    validation to which the run belongs, or "".
    """

    name: str
    what: str
    began: float
    verdict: str
    failover: Interval | None
    failover_text: str
    group: str
    exit: str
    page: str
    simulated: bool
    cluster: str
    validation: str

    @property
    def when(self) -> str:
        """The start time of the run in UTC, formatted for display."""
        return datetime.fromtimestamp(self.began, tz=UTC).strftime("%Y-%m-%d %H:%M")


def all_runs_page(runs: Path) -> str:
    """Return an HTML page that lists the drill runs in the directory ``runs``, newest first."""
    rows = [_run(row) for row in reversed(run_rows(runs)) if row.verdict]
    return render("index.html", "all_runs.js", runs=rows, points=[asdict(row) for row in rows])


def _run(row: RunRow) -> _Run:
    folder = row.folder
    if named := _NAME.fullmatch(folder.name):
        stamp = datetime.strptime(named[1], "%Y%m%dT%H%M%SZ").replace(tzinfo=UTC).timestamp()
    else:  # the directory was renamed
        stamp = folder.stat().st_mtime
    drills = named[2] if named else folder.name
    parent = f"{row.validation}/" if row.validation else ""
    drills = re.sub(rf"^({re.escape(row.cluster)}[-.])+", "", drills)
    ids = drills.removesuffix("-series")
    drills = drills.replace(ids, listed_name(ids))
    return _Run(
        name=folder.name,
        what=f"{drills} (simulated)" if row.simulated else drills,
        began=stamp,
        verdict=row.verdict,
        failover=row.failover,
        failover_text=row.failover_text,
        group=row.group,
        exit=row.exit_text,
        page=f"{parent}{folder.name}/{REPORT}" if (folder / REPORT).is_file() else "",
        simulated=row.simulated,
        cluster=row.cluster,
        validation=f"{parent}{REPORT}" if parent and (folder.parent / REPORT).is_file() else "",
    )
