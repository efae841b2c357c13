"""Presents a history as a table, JSON or CSV."""

import csv
import time
from collections import Counter
from collections.abc import Iterator
from typing import Any, Final, TextIO

import msgspec
from msgspec.structs import asdict

from raftfleet.domain.claims import Claim, UnknownClaim
from raftfleet.domain.drill_names import listed_name
from raftfleet.judge.history import Change, History, Series, Status
from raftfleet.judge.history.detection import RUNS_TO_COMPARE
from raftfleet.judge.history.regression_claims import (
    regression_claims,
    regressions_text,
    series_claims,
)
from raftfleet.judge.history.samples import factor_text, median_text
from raftfleet.util.redaction import one_line

from .text import aligned

__all__ = ["history_json", "history_lines", "write_csv"]

_BARS: Final = "▁▂▃▄▅▆▇█"
_TREND_RUNS: Final = 20
_CLOSED_SHOWN: Final = 10
_COLUMNS: Final = "time,cluster,drill,run,verdict,product,measure,kind,node,seconds,min,max,limit"


def history_lines(history: History) -> Iterator[str]:
    """Yield a table of the timings, their changes with the causes, and the number of runs."""
    if history.series:
        head = ("cluster", "drill", "measure", "runs", "median", "trend", "")
        rows = map(_row, history.series, series_claims(history), strict=False)
        yield from (line.rstrip() for line in aligned([head, *rows]))
        yield ""
    closed = [change for change in history.changes if change.status is not Status.OPEN]
    if len(closed) > _CLOSED_SHOWN:
        yield f"{len(closed) - _CLOSED_SHOWN} earlier changes are not shown. Use --until or --json.\n"
    by_cause: dict[str, list[Change]] = {}
    for change in sorted([*closed[-_CLOSED_SHOWN:], *history.regressions], key=lambda c: c.at):
        by_cause.setdefault(f"{change.date}, {change.cluster}: {change.cause}", []).append(change)
    for cause, changes in by_cause.items():
        yield one_line(cause)
        for change in changes:
            yield from _change_lines(change)
        yield ""
    latest = {run.cluster: run.product for run in sorted(history.runs, key=lambda run: run.started)}
    for cluster, product in latest.items():
        if "sha256:" in product:
            yield one_line(f"latest build of {cluster}: {product}")
    verdicts = Counter(run.verdict for run in history.runs)
    counts = ", ".join(f"{count} {verdict}" for verdict, count in verdicts.most_common())
    days = sorted(_timestamp(run.started)[:10] for run in history.runs)
    runs = f"runs from {days[0]} to {days[-1]}: {counts}" if days else "no runs in this period"
    yield f"{runs}. Open regressions: {regressions_text(history)}"


def _row(series: Series, claim: Claim) -> list[str]:
    lasting = [change for change in series.changes[-1:] if change.status is not Status.RECOVERED]
    remarks = [
        change.summary + " (accepted)" * (change.status is Status.ACCEPTED)
        for change in series.regressions[-2:] or lasting
    ]
    names = map(one_line, (series.cluster, listed_name(series.drill), series.name))
    figures = (
        str(len(series.points)),
        median_text([point.sample for point in series.current]),
        _trend(series),
    )
    # The last line of the output counts the timings with too few runs.
    if isinstance(claim, UnknownClaim) and series.total >= RUNS_TO_COMPARE:
        remarks = [claim.reason]
    return [*names, *figures, ", another ".join(remarks)]


def _trend(series: Series) -> str:
    """Draw the latest runs. The scale spans at least a factor of three, so that noise stays flat."""
    values = [point.seconds for point in series.points[-_TREND_RUNS:]]
    lowest = min(values)
    step = (max(*values, 3 * lowest, 0.001) - lowest) / (len(_BARS) - 1)
    return "".join(_BARS[round((value - lowest) / step)] for value in values)


def _change_lines(change: Change) -> Iterator[str]:
    status = "open regression" if change.status is Status.OPEN else str(change.status)
    if change.recovered is not None:
        status += f" on {_timestamp(change.recovered)[:10]}"
    elif accepted := change.acceptance:
        status += f" by {accepted.by} on {_timestamp(accepted.at)[:10]}: {accepted.reason}"
    yield "  " + one_line(
        f"{listed_name(change.drill)}, {change.name}: {factor_text(change.ratio)}, {status}"
    )
    for seconds, count, run in (
        (change.before, change.runs_before, f"up to {change.last_before}"),
        (change.after, change.runs_after, f"from {change.first_after}"),
    ):
        yield f"    {change.level_text(seconds)} in {count} runs {one_line(run)}"
    if change.remaining:
        yield f"    {change.level_text(change.remaining)} after a partial recovery"


def _timestamp(at: float) -> str:
    return time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(at))


def history_json(history: History) -> bytes:
    """Return the clusters, the runs with their samples, the series and the changes as JSON."""
    document: dict[str, Any] = {
        "clusters": [{"label": c.label, **asdict(c.identity)} for c in history.clusters],
        "series": [
            {name: getattr(s, name) for name in ("cluster", "drill", "measure", "kind", "median")}
            | {"runs": len(s.points)}
            for s in history.series
        ],
        "changes": [{**asdict(c), "ratio": c.ratio, "text": c.text} for c in history.changes],
        "claims": regression_claims(history),
        "runs": [{**asdict(run), "samples": [*map(asdict, run.samples)]} for run in history.runs],
    }
    return msgspec.json.format(msgspec.json.encode(document))


def write_csv(history: History, out: TextIO) -> None:
    """Write a row for each sample of the history's series, and one for each run without any."""
    writer = csv.writer(out, lineterminator="\n")
    writer.writerow(columns := _COLUMNS.split(","))
    measures = {series.measure for series in history.series}
    for run in history.runs:
        texts = run.cluster, run.drill, run.id, run.verdict, run.product
        start = [_timestamp(run.started), *map(_cell, texts)]
        rows = [
            [
                s.measure,
                _cell(s.kind),
                _cell(s.node),
                round(s.hi, 6),
                s.lo,
                s.hi,
                run.limits.get(s.measure),
            ]
            for s in run.samples
            if s.measure in measures
        ]
        writer.writerows([*start, *row] for row in rows or [[None] * (len(columns) - len(start))])


def _cell(name: str) -> str:
    """Escape a name's control characters, and keep a spreadsheet from evaluating it as a formula."""
    text = one_line(name)
    return f"'{text}" if text.startswith(("=", "+", "-", "@")) else text
