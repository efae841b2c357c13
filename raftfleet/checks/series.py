"""Judge a series of repeated runs: their combined verdict and their percentiles.

Each run contributes only its slowest failover and its longest outage, because the measurements
within one run are not independent.
"""

from __future__ import annotations

import math
from typing import TYPE_CHECKING

from msgspec.structs import replace

from raftfleet.analysis.percentiles import CERTAINTY, Percentile, percentile, values_needed
from raftfleet.journal.values import Interval
from raftfleet.record import Record

from .failover_in_interval import FAILOVER_IN_INTERVAL
from .finding import Finding, Severity
from .progress import PROGRESS
from .verdict import Judgement

if TYPE_CHECKING:
    from collections.abc import Iterator

    from raftfleet.journal.events import ClusterDescribed

    from .verdict import DrillJudgement

__all__ = ["PercentileLimit", "Series", "SeriesRun"]

_PERCENTS = (50, 95, 99)
_CHECKS = {"failover": FAILOVER_IN_INTERVAL.name, "outage": PROGRESS.name}


class PercentileLimit(Record, frozen=True):
    """A limit, in seconds, on a percentile of the failovers or outages of a series.

    ``what`` is ``failover`` or ``outage``. ``source`` describes where the user set the limit.
    """

    what: str
    percent: float
    seconds: float
    source: str


class SeriesRun(Record, frozen=True):
    """One run of a series. ``left_down`` is true if it stopped the cluster on purpose."""

    judgement: Judgement
    cluster: ClusterDescribed | None
    left_down: bool = False

    def longest(self, what: str) -> Interval | None:
        """Return the run's slowest ``failover`` or longest ``outage``, or None if it has none."""
        found = [one for drill in self.judgement.drills if (one := drill.longest.get(what))]
        return Interval(max(o.lo for o in found), max(o.hi for o in found)) if found else None

    def in_brief(self) -> SeriesRun:
        """Return a small copy with the verdicts, longest durations and first finding per check."""
        drills = tuple(map(_in_brief, self.judgement.drills))
        return replace(self, judgement=replace(self.judgement, drills=drills, exits=()))


class Series(Record, frozen=True):
    """The runs of a drill that is to be repeated ``wanted`` times.

    ``stopped`` is the reason why the last attempted run was not counted. ``brief`` is true if the
    runs were reduced with `SeriesRun.in_brief`.
    """

    name: str
    wanted: int
    limits: tuple[PercentileLimit, ...]
    runs: tuple[SeriesRun, ...]
    stopped: str = ""
    brief: bool = False

    def durations(self, what: str) -> list[Interval]:
        """Return the slowest ``failover`` or longest ``outage`` of each run that has one."""
        found = [run.longest(what) for run in self.runs]
        return [one for one in found if one is not None]

    def percentiles(self, what: str) -> list[Percentile]:
        """Return p50, p95, p99 and each limited percentile, or nothing without measurements."""
        durations = self.durations(what)
        limited = [limit.percent for limit in self.limits if limit.what == what]
        wanted = sorted({*_PERCENTS, *limited}) if durations else ()
        return [percentile(durations, percent) for percent in wanted]

    def judgement(self) -> Judgement:
        """Return one judgement with the drills and findings of all runs and of the series."""
        judged = [run.judgement for run in self.runs]
        findings = [finding for one in judged for finding in one.findings]
        return Judgement(
            self.name,
            tuple(drill for one in judged for drill in one.drills),
            (*self.findings, *findings),
            tuple(exit_ for one in judged for exit_ in one.exits),
            tuple(sorted({node for run in judged for node in run.simulated})),
        )

    @property
    def findings(self) -> tuple[Finding, ...]:
        """The findings about the series as a whole, without those of individual runs."""
        return tuple(self._found())

    def _found(self) -> Iterator[Finding]:
        for limit in self.limits:
            if finding := self._held_to(limit):
                yield finding
        clusters = [run.cluster for run in self.runs if run.cluster]
        builds = {
            one.build for one in clusters if one.build
        }  # the build is unknown if no node responded
        mixed = len({bool(cluster.simulated) for cluster in clusters}) > 1
        if mixed or len(builds) > 1 or any(one.timing != clusters[0].timing for one in clusters):
            text = "the build or the timeouts of the cluster changed between runs"
            yield Finding("series", Severity.GAP, text, hint="start a new series: omit --continue")
        if len(self.runs) < self.wanted:
            why = f": {self.stopped}" if self.stopped else ""
            text = f"{len(self.runs)} of {self.wanted} runs were completed{why}"
            yield Finding("series", Severity.GAP, text, hint="resume the series with --continue")

    def _held_to(self, limit: PercentileLimit) -> Finding | None:
        """Return a finding if a percentile limit is exceeded or cannot be decided."""
        durations = self.durations(limit.what)
        check, what = _CHECKS[limit.what], f"p{limit.percent:g} of the {limit.what}s"
        if not durations:
            text = f"{what} is unknown, because no run measured any ({limit.source})"
            return Finding(check, Severity.GAP, text)
        found = percentile(durations, limit.percent)
        sure = f"{what} is {_in_words(found.between)}"
        if found.within(limit.seconds):
            return None
        if found.within(limit.seconds) is False:
            text = f"{sure}, over the limit ({limit.source}) with {CERTAINTY * 100:g}% confidence"
            return Finding(check, Severity.VIOLATION, text)
        count, needed = len(durations), values_needed(limit.percent)
        if not found.known:
            text = f"{count} runs are too few to estimate {what} ({limit.source}): {needed} are required"
            return Finding(check, Severity.GAP, text, hint=self._more(needed))
        text = f"{sure}, so {count} runs are too few to decide whether it exceeds the limit ({limit.source})"
        return Finding(check, Severity.GAP, text, hint=self._more(2 * count))

    def _more(self, runs: int) -> str:
        """Return a hint with the options that extend the series to this number of runs."""
        return (
            f"resume the series with {f'--repeat {runs} ' if runs > self.wanted else ''}--continue"
        )


def _in_brief(drill: DrillJudgement) -> DrillJudgement:
    first: dict[tuple[Severity, str], Finding] = {}
    for one in drill.findings:
        if one.severity is not Severity.NOTE:
            first.setdefault((one.severity, one.check), one)
    return replace(
        drill,
        findings=tuple(first.values()),
        evidence={},
        needed={},
        failovers=(),
        exits=(),
        outages=(),
        timelines=(),
        rejoins=(),
    )


def _in_words(between: Interval) -> str:
    end = "s or more" if math.isinf(between.hi) else f"to {between.hi:.2f} s"
    return f"{between.lo:.2f} {end}"
