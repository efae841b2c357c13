"""A series: the same drill again and again, each time as a run of its own, and one verdict for all.

The folder of a series holds the folders of its runs, `series.json` with what was asked for, and
`summary.json` and `report.html` about all of them. What they say follows from the journals of the runs,
so a series whose controller died goes on with the next run.
"""

from __future__ import annotations

import gc
from typing import TYPE_CHECKING

import msgspec
from msgspec.structs import replace

from raftfleet.checks import Verdict, judge
from raftfleet.checks.parallel import can_fork, in_parallel
from raftfleet.checks.series import PercentileLimit, Series, SeriesRun
from raftfleet.checks.summary_json import series_json
from raftfleet.errors import ExitCode, JournalError, UsageError
from raftfleet.journal import (
    is_series,
    list_runs,
    make_run_folder,
    read_journal,
    set_latest,
    write_file,
    write_summary,
)
from raftfleet.journal.compression import pack
from raftfleet.journal.events import (
    ClusterDescribed,
    DrillEnded,
    DrillStarted,
    RunEnded,
    RunError,
)
from raftfleet.journal.run_folder import SERIES

from .exports import write_index, write_series_page

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator
    from pathlib import Path

    from raftfleet.checks import Judgement
    from raftfleet.clock import Clock
    from raftfleet.journal import Journal

    from .session import RunResult

__all__ = [
    "Request",
    "begin_series",
    "continue_series",
    "make_one_more",
    "make_runs",
    "read_series",
]

_UNPACKED = 20


class Request(msgspec.Struct, frozen=True, kw_only=True):
    """What was asked for: these drills ``times`` times.

    ``words`` are the options that all runs of a series have in common, by name.
    """

    drills: str
    times: int
    words: dict[str, str]
    limits: tuple[PercentileLimit, ...] = ()


def begin_series(runs: Path, request: Request, clock: Clock) -> Path:
    """Make the folder of a new series and return it."""
    folder = make_run_folder(runs, f"{request.drills}-series", clock)
    write_file(folder / SERIES, msgspec.json.encode(request))
    return folder


def continue_series(runs: Path, request: Request, begin: str = "--repeat 50") -> Path:
    """Return the folder of the latest series of these drills, which is to go on.

    It gets the limits of the request, and its number of runs unless that is 0. Raises `UsageError` when
    there is none, which says how to ``begin`` one, or when its runs were made with other options.
    """
    for folder in reversed(list_runs(runs)):
        before = _request(folder) if is_series(folder) else None
        if before is None or before.drills != request.drills:
            continue
        for name in before.words.keys() | request.words.keys():
            was, now = before.words.get(name, ""), request.words.get(name, "")
            if was != now:
                raise UsageError(
                    f"{folder.name} was made {f'with {name} {was}' if was else f'without {name}'}",
                    hint="go on with the same options, or begin anew: without --continue",
                )
        again = replace(request, times=request.times or before.times)
        write_file(folder / SERIES, msgspec.json.encode(again))
        return folder
    raise UsageError(
        f"there is no series of {request.drills} in {runs} to go on with",
        hint=f"begin one: {begin}",
    )


def _request(folder: Path) -> Request:
    return msgspec.json.decode((folder / SERIES).read_bytes(), type=Request)


def read_series(folder: Path, *, brief: bool = False) -> Series:
    """Judge the runs of a series by their journals; ``brief`` keeps little of each, also of later ones."""
    request = _request(folder)
    runs = list_runs(folder)
    judged = in_parallel(runs, _read_run) if can_fork() else map(_read_run, runs)
    series = Series(folder.resolve().name, request.times, request.limits, (), brief=brief)
    for run in judged:
        series = _with(series, run)
    return series


def make_runs(folder: Path, series: Series, run: Callable[[Series], RunResult]) -> Iterator[Series]:
    """Call ``run`` until there are as many runs as were asked for; yield the series after each.

    It is told what there is so far. The series ends early, and says why, when a run was interrupted or did
    nothing to the cluster, because then the next would not either.
    """
    _write(series, folder)
    while len(series.runs) < series.wanted:
        result = run(series)
        assert result.judgement is not None  # noqa: S101 - a kept run is judged
        series = _with(series, _run_or_why_not(result.journal, result.judgement))
        _write(series, folder)
        set_latest(folder)
        _pack_the_one_before(series, folder)
        gc.collect()  # all that a run was made with is garbage in cycles, which Python rarely looks for
        yield series
        if series.stopped:
            return


def make_one_more(folder: Path, series: Series, run: Callable[[Series], RunResult]) -> Series:
    """Make a run beyond those that were asked for, and return the series with it."""
    request = replace(_request(folder), times=len(series.runs) + 1)
    write_file(folder / SERIES, msgspec.json.encode(request))
    (series,) = make_runs(folder, replace(series, wanted=request.times), run)
    return series


def _write(series: Series, folder: Path) -> None:
    write_summary(folder, series_json(series))
    write_series_page(series, folder)
    write_index(folder.parent)


def _pack_the_one_before(series: Series, folder: Path) -> None:
    """Keep a long series small; the latest run stays as it is, and the first that did not pass."""
    earlier = [run.judgement for run in series.runs[:-1]]
    not_passed = sum(one.verdict is not Verdict.PASS for one in earlier)
    if earlier and (earlier[-1].verdict is Verdict.PASS or not_passed > _UNPACKED):
        pack(folder / earlier[-1].run)


def _with(series: Series, run: SeriesRun | str) -> Series:
    if isinstance(run, str):
        return replace(series, stopped=run)
    before = series.runs[-1].cluster if series.runs else None
    if before and run.cluster and _unstamped(before) == _unstamped(run.cluster):
        run = replace(run, cluster=before)  # it is much of what is kept of a run
    kept = run.in_brief() if series.brief else run
    return replace(series, runs=(*series.runs, kept), stopped="")


def _unstamped(event: ClusterDescribed) -> ClusterDescribed:
    return replace(event, seq=0, t=0.0, u=0.0, wall=0.0)


def _read_run(folder: Path) -> SeriesRun | str:
    try:
        journal = read_journal(folder)
    except JournalError as error:  # its controller died before it wrote anything, for example
        return error.message
    return _run_or_why_not(journal, judge(journal))


def _run_or_why_not(journal: Journal, judgement: Judgement) -> SeriesRun | str:
    """Return a run of a series, or why it does not count as one."""
    if journal.cut_short:
        return "the last was cut short"
    if journal.of(RunEnded)[-1].exit_code == ExitCode.INTERRUPTED:
        return "interrupted"
    errors = [one.aborted for one in journal.of(DrillEnded) if one.aborted]
    errors += [one.message for one in journal.of(RunError)]
    if errors and not any(drill.evidence["strikes"] for drill in judgement.drills):
        return f"the next did not begin: {errors[0]}"
    clusters, drills = journal.of(ClusterDescribed), journal.of(DrillStarted)
    return SeriesRun(
        judgement,
        clusters[-1] if clusters else None,
        left_down=bool(drills) and drills[-1].leaves == "down",
    )
