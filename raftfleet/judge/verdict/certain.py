"""Finds the violations of a running drill that no later event can excuse."""

from collections.abc import Iterable, Iterator
from typing import Final

from msgspec.structs import replace

from raftfleet.domain.cluster.product_terms import in_product_terms
from raftfleet.judge.analysis.drill import DrillFacts, drills_of
from raftfleet.judge.analysis.log_lines import log_lines
from raftfleet.judge.analysis.member_changes import member_changes
from raftfleet.judge.analysis.run import Run
from raftfleet.judge.checks.all_checks import CHECKS, traits_of
from raftfleet.judge.checks.finding import Finding, Severity
from raftfleet.judge.checks.logs_clean import LOGS_CLEAN, logged_defects
from raftfleet.judge.checks.traits import Trait
lazy from raftfleet.journal import Journal
lazy from raftfleet.journal.events import LogTally

from .causes import cause_first
from .weighing import run_checks

__all__ = ["certain_violations", "is_unproven"]

_AGE: Final = 1.0
"""The seconds in which a related event can still arrive, such as the reason for an exit."""


def certain_violations(journal: Journal, uncollected: Iterable[LogTally] = ()) -> list[Finding]:
    """Return the violations of the latest drill, causes first. After its end, all are certain.

    ``uncollected`` holds the log lines that were read since the drill began.
    """
    window = next(drills_of(Run(journal), len(journal.spans) - 1))
    findings = run_checks(window, CHECKS.values()) if window.ended else _so_far(window, uncollected)
    return [
        replace(finding, message=in_product_terms(window.after, finding.message))
        for finding in cause_first(findings)
        if finding.severity is Severity.VIOLATION
    ]


def is_unproven(journal: Journal, check: str) -> bool:
    """Return whether a check has failed the latest drill, or has made it inconclusive."""
    findings = run_checks(next(drills_of(Run(journal), len(journal.spans) - 1)), [CHECKS[check]])
    return any(finding.severity in {Severity.VIOLATION, Severity.GAP} for finding in findings)


def _so_far(window: DrillFacts, uncollected: Iterable[LogTally]) -> tuple[Finding, ...]:
    logged = logged_defects(window, log_lines(window, uncollected))
    checks = [replace(LOGS_CLEAN, judge=lambda _: logged)]
    checks += (CHECKS[name] for name in CHECKS if Trait.IRREVERSIBLE in traits_of(name).flags)
    if not (window.emptied or any(member_changes(window))):  # otherwise a voter can still return
        checks.append(CHECKS["membership-unchanged"])
    findings = (*run_checks(window, checks), *_over_limits(window))
    return tuple(f for f in findings if f.rule or f.t is None or f.t <= window.end - _AGE)


def _over_limits(window: DrillFacts) -> Iterator[Finding]:
    """Yield the delays beyond the user's limits. A split vote can still excuse any other delay."""
    if "failover" in window.drill.stated:
        yield from (f for f in run_checks(window, [CHECKS["failover-in-interval"]]) if f.stated)
    if "outage" in window.drill.stated:
        latest = window.end - window.drill.budget["outage"] - _AGE
        outages = run_checks(window, [CHECKS["progress"]])
        yield from (f for f in outages if f.stated and f.t is not None and f.t < latest)
