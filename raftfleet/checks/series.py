"""Judges a drill that was repeated: one verdict for all runs, and how their durations are spread.

Each run counts once, with its slowest failover and its longest outage: those of one run may depend on
each other.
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
    """How many seconds so many percent of the runs may take at most, and how that was said.

    ``what`` is limited: ``failover`` or ``outage``.
    """

    what: str
    percent: float
    seconds: float
    source: str


class SeriesRun(Record, frozen=True):
    """One run of a series, the cluster that it had, and whether it left that down on purpose."""

    judgement: Judgement
    cluster: ClusterDescribed | None
    left_down: bool = False

    def longest(self, what: str) -> Interval | None:
        """Return its slowest ``failover`` or its longest ``outage``."""
        found = [one for drill in self.judgement.drills if (one := drill.longest.get(what))]
        return Interval(max(o.lo for o in found), max(o.hi for o in found)) if found else None

    def in_brief(self) -> SeriesRun:
        """Return it with its verdict and longest times, and the first of what each check has against it."""
        drills = tuple(map(_in_brief, self.judgement.drills))
        return replace(self, judgement=replace(self.judgement, drills=drills, exits=()))


class Series(Record, frozen=True):
    """The runs of a drill that is to be repeated ``wanted`` times.

    ``stopped`` says why the last run that was begun is none of them. If it is ``brief``, so are its runs.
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
        """Return the percentiles of these that people know or have limited; none without any."""
        durations = self.durations(what)
        limited = [limit.percent for limit in self.limits if limit.what == what]
        wanted = sorted({*_PERCENTS, *limited}) if durations else ()
        return [percentile(durations, percent) for percent in wanted]

    def judgement(self) -> Judgement:
        """Return all runs judged as one: with all their drills, and what is found of all together."""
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
        """What is found of all runs together, not of one."""
        return tuple(self._found())

    def _found(self) -> Iterator[Finding]:
        for limit in self.limits:
            if finding := self._held_to(limit):
                yield finding
        clusters = [run.cluster for run in self.runs if run.cluster]
        builds = {one.build for one in clusters if one.build}  # no node may have answered
        mixed = len({bool(cluster.simulated) for cluster in clusters}) > 1
        if mixed or len(builds) > 1 or any(one.timing != clusters[0].timing for one in clusters):
            text = "the build or the timeouts of the cluster changed between runs"
            yield Finding("series", Severity.GAP, text, hint="start a new series: omit --continue")
        if len(self.runs) < self.wanted:
            why = f": {self.stopped}" if self.stopped else ""
            text = f"{len(self.runs)} of {self.wanted} runs were completed{why}"
            yield Finding("series", Severity.GAP, text, hint="resume the series with --continue")

    def _held_to(self, limit: PercentileLimit) -> Finding | None:
        """Return what stands against a limit: that it is broken, or that nobody can tell."""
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
        """Say how to have so many runs, if not all that were wanted are enough."""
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
