"""Terminal output of a repeated drill (`--repeat`): a line per run, and the overall verdict."""

import math
from collections import Counter
from collections.abc import Iterator
lazy from pathlib import Path

from raftfleet.domain.drill_names import listed_name
from raftfleet.judge.analysis.percentiles import CERTAINTY, Percentile, values_needed
from raftfleet.judge.verdict import Severity, Verdict
from raftfleet.judge.verdict.series import Series, kind_of
from raftfleet.util.record import Record
from raftfleet.util.redaction import one_line
lazy from raftfleet.judge.checks import Finding

from .finding_labels import FINDING_LABELS, check_tag
from .series_results import series_rows
from .text import aligned, seconds, wrapped
lazy from .terminal import Terminal

__all__ = ["Spread", "headline", "problems", "show_run_of_series", "show_series", "spread"]

_COLOURS = {Verdict.PASS: "green", Verdict.INCONCLUSIVE: "yellow", Verdict.FAIL: "red"}
_WEIGHT = (Severity.VIOLATION, Severity.GAP, Severity.WARNING)
_TEXT = 70


def show_run_of_series(series: Series, each: float, out: Terminal) -> None:
    """Print the latest result of a repeated drill, and an estimate of the time remaining.

    ``each`` is the expected duration of one run in seconds.
    """
    if series.stopped:
        return  # the final verdict reports why the series stopped
    run, left = series.runs[-1], series.wanted - len(series.runs)
    verdict = run.judgement.verdict
    parts = [f"{len(series.runs)} of {series.wanted}", str(verdict)]
    parts += [f"{what} {seconds(run.longest(what))}" for what in series.measures]
    total, counted = run.longest("outage", counted=False), run.longest("outage")
    if total and counted and total.hi > counted.hi:
        parts.append(f"total {seconds(total)}")
    if left:
        parts.append(f"{math.ceil(left * each / 60)} min left")
    out.line("  ".join(parts), "" if verdict is Verdict.PASS else _COLOURS[verdict])
    if verdict is not Verdict.PASS:
        out.line(f"  {run.judgement.run}")


def show_series(series: Series, folder: Path, out: Terminal) -> None:
    """Print the verdict of a repeated drill, with percentiles, result lines and findings."""
    out.line()
    out.line(headline(series), f"bold {_COLOURS[series.judgement().verdict]}")
    for what in series.measures:
        rows = [(row.name, row.seconds, row.note) for row in spread(series, what)]
        whose = ["(each run's longest, of the nodes or of any client)"] * (what == "outage")
        for number, line in enumerate([*aligned(rows), *whose] if rows else ["none was measured"]):
            out.parts((f"{'' if number else what:<10}", "dim"), (line, ""))
    notable = (row for row in series_rows(series) if not row.is_unremarkable)
    for about, text, verdict, *_ in notable:
        colour = "" if verdict is Verdict.PASS else _COLOURS[verdict]
        for more, line in enumerate(wrapped(one_line(text), _TEXT)):
            out.parts((f"{'' if more else about:<10}", "dim"), (line, colour))
    for severity, text in problems(series):
        colour = "red" if severity is Severity.VIOLATION else "yellow"
        for more, line in enumerate(wrapped(text, _TEXT)):
            out.parts((f"{'' if more else FINDING_LABELS[severity]:<10}", "dim"), (line, colour))
    page = folder / "report.html"
    out.parts((f"{'report':<10}", "dim"), (str(page if page.exists() else folder), ""))


def headline(series: Series) -> str:
    """Return the `verdict:` line of a repeated drill, with the number of runs per verdict."""
    judgement = series.judgement()
    names = dict.fromkeys(listed_name(drill.drill) for drill in judgement.drills)
    drills = " ".join(names) or "no run"
    cluster = next((run.cluster for run in series.runs if run.cluster), None)
    on = f" on {cluster.product}" if cluster else ""
    counts = Counter(run.judgement.verdict for run in series.runs)
    words = {Verdict.PASS: "passed", Verdict.FAIL: "failed", Verdict.INCONCLUSIVE: "inconclusive"}
    parts = [f"{counts[verdict]} {word}" for verdict, word in words.items() if counts[verdict]]
    counted = f"{len(series.runs)} of {series.wanted} runs"
    runs = ": ".join(filter(None, [counted, ", ".join(parts)]))
    return f"verdict: {str(judgement.verdict).upper()}  {one_line(f'{drills}{on}')}, {runs}"


class Spread(Record, frozen=True):
    """One row in the table of a repeated drill's durations, for a percentile or for the maximum."""

    name: str
    seconds: str
    note: str


def spread(series: Series, what: str) -> Iterator[Spread]:
    """Yield table rows with the percentiles and the maximum of a duration over repeated runs.

    ``what`` is one of `Series.measures`. Each run contributes its longest value.
    """
    for percentile in series.percentiles(what):
        name, limit = f"p{percentile.percent:g}", _limit(series, what, percentile)
        if percentile.known:
            more = f"{CERTAINTY * 100:g}% CI {seconds(percentile.between)}{limit}"
            yield Spread(name, seconds(percentile.seconds), more)
        else:
            yield Spread(
                name, "?", f"needs at least {values_needed(percentile.percent)} runs{limit}"
            )
    measured = [(took, run) for run in series.runs if (took := run.longest(what))]
    if measured:
        worst, run = max(measured, key=lambda pair: (pair[0].hi, pair[0].lo))
        none = len(series.runs) - len(measured)
        others = f"; none was measured in {none} runs" if none else ""
        yield Spread("worst", seconds(worst), f"in {run.judgement.run}{others}")
        totals = [total for run in series.runs if (total := run.longest(what, counted=False))]
        longest = max(totals, key=lambda total: (total.hi, total.lo), default=worst)
        if longest.hi > worst.hi:
            yield Spread(
                "total",
                seconds(longest),
                "including time in which the drill itself had broken the quorum",
            )


def _limit(series: Series, what: str, percentile: Percentile) -> str:
    """Describe whether a percentile over repeated runs meets the user's time limits."""
    met = "could not be checked" if series.unmeasured(what) else "is met"
    words = {True: met, False: "is EXCEEDED", None: "is undecided"}
    return "".join(
        f"; your limit of {limit.seconds:g} s {words[percentile.within(limit.seconds)]}"
        for limit in series.limits
        if (limit.what, limit.percent) == (what, percentile.percent)
    )


def problems(series: Series) -> list[tuple[Severity, str]]:
    """Return (severity, message) for the problems found in repeated runs, most severe first.

    If a check reports a problem in several runs, they share one message that gives their number.
    """
    described = [(finding.severity, _in_words(finding)) for finding in series.findings]
    first: dict[tuple[str, ...], tuple[str, Finding]] = {}
    runs: Counter[tuple[str, ...]] = Counter()
    for judged in (run.judgement for run in series.runs):
        findings = [
            *judged.findings,
            *(finding for drill in judged.drills for finding in drill.findings),
        ]
        for finding in findings:
            first.setdefault(kind_of(finding), (judged.run, finding))
        runs.update({*map(kind_of, findings)})
    for key, (run, finding) in first.items():
        where = f"in {run}" if runs[key] == 1 else f"in {runs[key]} runs, first in {run}"
        described.append((finding.severity, f"{where}: {_in_words(finding)}"))
    shown = [problem for problem in described if problem[0] in _WEIGHT]
    return sorted(shown, key=lambda problem: _WEIGHT.index(problem[0]))


def _in_words(finding: Finding) -> str:
    hint = f"; {finding.hint}" if finding.hint else ""
    return one_line(f"{finding.message} {check_tag(finding)}{hint}")
