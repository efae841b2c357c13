"""Compares two runs and reports which verdicts, findings and durations got worse or better.

Election timeouts are randomized, so a single slower failover proves nothing. Durations are
therefore compared with a one-sided permutation test on their ranks, at the 5% significance level.
Each duration is measured as a lower and an upper bound, and two durations count as equal if these
ranges overlap.
"""

from __future__ import annotations

import math
import random
from itertools import combinations
from statistics import median
from typing import TYPE_CHECKING, Final

from raftfleet.checks import Severity, Verdict
from raftfleet.journal.values import Interval
from raftfleet.record import Record

from .text import one_line, seconds

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

    from raftfleet.checks import DrillJudgement, Judgement
    from raftfleet.journal.events import ClusterDescribed

__all__ = ["Difference", "differences", "not_compared", "why_incomparable"]

_SIGNIFICANCE_LEVEL: Final = 0.05
_MAX_PERMUTATIONS: Final = 20_000
_WORST_FIRST: Final = (Verdict.FAIL, Verdict.INCONCLUSIVE, Verdict.PASS)


class Difference(Record, frozen=True):
    """A difference between two runs of a drill, such as a changed verdict or a slower failover.

    ``worse`` is True for a regression and False for an improvement. It is None if a difference in
    duration is not statistically significant.
    """

    drill: str
    text: str
    worse: bool | None


def why_incomparable(old: ClusterDescribed | None, new: ClusterDescribed | None) -> str:
    """Return why runs on two clusters cannot be compared, such as different products, or ""."""
    if old is None or new is None:
        return ""
    if old.system != new.system:
        return f"the runs tested different products: {old.product} and {new.product}"
    if bool(old.simulated) != bool(new.simulated):
        return f"only one of the runs used a simulator: {old.product} and {new.product}"
    return ""


def not_compared(old: Judgement, new: Judgement) -> Iterator[str]:
    """Yield a message for each drill or measurement that only one of the two runs has."""
    for drill in dict.fromkeys(judged.drill for judged in (*old.drills, *new.drills)):
        before, after = (
            [judged for judged in run.drills if judged.drill == drill] for run in (old, new)
        )
        if not (before and after):
            yield f"{drill}: only in the {'old' if before else 'new'} run"
            continue
        measured = {"old": _measured(before), "new": _measured(after)}
        for what in sorted(measured["old"].keys() ^ measured["new"].keys()):
            run = "old" if what in measured["old"] else "new"
            yield f"{drill}: {what}: {seconds(_median(measured[run][what]))}, only in the {run} run"


def differences(old: Judgement, new: Judgement) -> Iterator[Difference]:
    """Yield the differences in verdicts, findings and durations of the drills that both runs have."""
    for drill in dict.fromkeys(judged.drill for judged in new.drills):
        before = [judged for judged in old.drills if judged.drill == drill]
        after = [judged for judged in new.drills if judged.drill == drill]
        if before:
            yield from _verdicts(drill, before, after)
            yield from _durations(drill, before, after)


def _verdicts(
    drill: str, before: Sequence[DrillJudgement], after: Sequence[DrillJudgement]
) -> Iterator[Difference]:
    was, now = (
        min((judged.verdict for judged in run), key=_WORST_FIRST.index) for run in (before, after)
    )
    # An inconclusive run cannot show that a problem is gone.
    conclusive = all(judged.verdict is not Verdict.INCONCLUSIVE for judged in after)
    worse = _WORST_FIRST.index(now) < _WORST_FIRST.index(was)
    if was is not now and (worse or conclusive):
        yield Difference(drill, f"verdict {now}, was {was}", worse)
    old, new = _problems(before), _problems(after)
    for check in sorted(old.keys() | new.keys()):
        if check not in old or (conclusive and check not in new):
            text = new.get(check) or f"resolved: {old[check]}"
            yield Difference(drill, f"{check}: {one_line(text)}", check in new)


def _problems(drills: Sequence[DrillJudgement]) -> dict[str, str]:
    """Return the message of each check's first violation or warning, keyed by the check's name."""
    messages: dict[str, str] = {}
    for drill in drills:
        for finding in drill.findings:
            if finding.severity in {Severity.VIOLATION, Severity.WARNING}:
                messages.setdefault(finding.check, finding.message)
    return messages


def _durations(
    drill: str, before: Sequence[DrillJudgement], after: Sequence[DrillJudgement]
) -> Iterator[Difference]:
    old, new = _measured(before), _measured(after)
    for what in sorted(old.keys() & new.keys()):
        change = _change(old[what], new[what])
        if change == 0:
            continue
        sizes = f"{len(new[what])} and {len(old[what])}"
        counted = f"medians of {sizes} samples" if sizes != "1 and 1" else "one sample each"
        text = f"{what}: {seconds(_median(new[what]))}, was {seconds(_median(old[what]))}"
        rare = abs(change) <= _SIGNIFICANCE_LEVEL
        yield Difference(drill, f"{text} ({counted})", change > 0 if rare else None)


def _measured(drills: Sequence[DrillJudgement]) -> dict[str, list[Interval]]:
    """Return all measured durations, keyed by a description such as "rejoin"."""
    durations: dict[str, list[Interval]] = {}
    for drill in drills:
        for failover in drill.failovers:
            if failover.elected:
                what = f"failover of {failover.group_label} after {failover.cause}"
                durations.setdefault(what, []).append(failover.elected)
        for outage in drill.outages:
            # A short observation gap in which no write failed does not count as an outage.
            if not outage.via and (outage.confirmed or outage.cause):
                # The cluster may have recovered before the workload sent its next write.
                bounds = outage.bounds
                seen = Interval(max(0.0, bounds.lo - drill.shortest_outage), bounds.hi)
                durations.setdefault("write outage", []).append(seen)
        for exit_ in drill.exits:
            if exit_.latency:
                durations.setdefault(f"exit by {exit_.signal}", []).append(exit_.latency)
        for rejoin in drill.rejoins:
            if rejoin.lasted:
                durations.setdefault("rejoin", []).append(rejoin.lasted)
    return durations


def _median(durations: Sequence[Interval]) -> Interval:
    return Interval(
        median(duration.lo for duration in durations), median(duration.hi for duration in durations)
    )


def _change(old: Sequence[Interval], new: Sequence[Interval]) -> float:
    """Test whether the durations ``new`` differ from ``old``, and return a signed p-value.

    Its magnitude comes from a one-sided permutation test on ranks. It is positive if ``new`` tends
    to be longer and negative if shorter. The special value 0 means that there is no tendency.
    """
    every = [*new, *old]
    longer = [sum((a.lo > b.hi) - (a.hi < b.lo) for b in every) for a in every]
    observed = sum(longer[: len(new)])
    if observed == 0:
        return 0.0
    splits = _splits(longer, len(new))
    as_uneven = sum(total >= observed if observed > 0 else total <= observed for total in splits)
    return math.copysign(max(as_uneven, 1) / len(splits), observed)


def _splits(values: Sequence[int], size: int) -> list[int]:
    """Return the sums of all ways to choose ``size`` of the values, for a permutation test.

    If there are more than 20,000 ways, a reproducible random sample of them is used.
    """
    if math.comb(len(values), size) <= _MAX_PERMUTATIONS:
        return [sum(group) for group in combinations(values, size)]
    chance = random.Random(0)  # noqa: S311 - seeded, so that a comparison is reproducible
    return [sum(chance.sample(values, size)) for _ in range(_MAX_PERMUTATIONS)]
