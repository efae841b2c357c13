"""Derive the claim of each check from its findings and from the evidence that it examined.

A check that reports nothing has not necessarily passed, because it may have had nothing to examine.
"""

from collections.abc import Iterable, Iterator, Sequence

from raftfleet.domain.check_names import check_name
from raftfleet.domain.claims import Claim, Evidence, Holds, UnknownClaim, Violated, unknowns
from raftfleet.domain.cluster.product_terms import in_product_terms
from raftfleet.judge.checks.aborted_drills import why_not_started
from raftfleet.judge.checks.all_checks import CHECKS
from raftfleet.judge.checks.finding import Check, Finding, Severity
from raftfleet.judge.checks.selection import enforced_checks
lazy from raftfleet.judge.analysis.drill import DrillFacts

from .early_end import ended_early
from .evidence import inapplicable
from .required_evidence import required_evidence
from .weighing import is_skipped_in_observation, untested_checks

__all__ = ["check_claims", "nothing_to_check"]


def nothing_to_check(window: DrillFacts) -> Iterator[Finding]:
    """Yield a finding for each check that a drill lists without the setting or task that it needs."""
    if window.cut:  # the drill is inconclusive already, and may not have reached the task
        return
    drill = window.drill
    for name, check in CHECKS.items():
        examines = check.examines
        if not examines.action or name not in (*drill.expects, *drill.forbids):
            continue
        if examines.is_absent(window) and not required_evidence(window).get(examines.counter):
            key = "expects" if name in drill.expects else "forbids"
            text = (
                f"the check `{check_name(name)}` had nothing to examine, because {examines.absent}"
            )
            hint = f"{examines.action}, or remove `{check_name(name)}` from `{key}:`"
            yield Finding(name, Severity.GAP, text, stated=True, hint=hint)


def check_claims(
    window: DrillFacts, checked: Sequence[Finding], coverage: Sequence[Finding]
) -> Iterator[Claim]:
    """Yield a claim for each check that a drill enforces, or that had something to examine.

    ``checked`` is the result of `run_checks`, and ``coverage`` that of `coverage_gaps`.
    """
    enforced, untested = enforced_checks(window), untested_checks(window)
    incomplete, unobserved = _why_incomplete(window), _first(window, coverage, Severity.GAP)
    for name, check in CHECKS.items():
        findings = [finding for finding in checked if finding.check == name]
        problems = [finding for finding in findings if not finding.untested]
        problem = _first(window, problems, Severity.VIOLATION, Severity.WARNING)
        if problem and name not in window.drill.disables:
            yield Violated(name, problem)
        elif name in untested:
            is_inherent = window.drill.leaves == "down" and name not in window.drill.disables
            yield UnknownClaim(
                name, untested[name], minor=is_inherent and window.drill.allow_quorum_loss
            )
        elif gap := _first(window, findings, Severity.GAP):
            yield UnknownClaim(name, gap, minor=True)  # the verdict shows the finding
        elif reason := _why_irrelevant(window, check):
            if name in enforced or findings:
                yield UnknownClaim(name, reason, minor=True)
        elif reason := incomplete or (unobserved if check.examines.continuous else ""):
            yield UnknownClaim(name, reason, minor=True)
        else:
            yield _from_evidence(window, check, is_enforced=name in enforced)


def _from_evidence(window: DrillFacts, check: Check, *, is_enforced: bool) -> Claim:
    """Return the claim of a check that applied to a complete drill and reported no problem."""
    examines, findings = check.examines, check.findings(window)
    for part in unknowns(examines.parts(window)) if examines.parts else ():
        return UnknownClaim(
            check.name, f"{part.subject}: {part.reason}", part.comparison, minor=True
        )
    count = examines.count(window)
    reason = (
        next((finding.untested for finding in findings if finding.untested), "")
        or ("" if count else f"no {examines.noun} was examined")
        or _first(window, findings, Severity.GAP, Severity.VIOLATION)
    )
    if reason:
        # A note without advice concerns a property that the product's configuration does not have.
        notes = (f for f in findings if f.severity is Severity.NOTE and not f.hint)
        is_inherent = check.name not in window.drill.expects and any(
            f.untested == reason for f in notes
        )
        is_wanted = (is_enforced or examines.configured) and not is_inherent
        return UnknownClaim(check.name, reason, minor=not is_wanted)
    return Holds(check.name, Evidence(count, examines.noun))


def _why_irrelevant(window: DrillFacts, check: Check) -> str:
    """Return why a check does not concern this product or drill, or "" if it does."""
    if window.cluster and inapplicable(check.name, window.cluster):
        return f"it does not apply to {window.cluster.system}"
    if is_skipped_in_observation(window, check):
        return "it does not apply to an observed procedure"
    return check.examines.absent if check.examines.is_absent(window) else ""


def _why_incomplete(window: DrillFacts) -> str:
    """Return why no check can hold in a drill, or ""."""
    if ended_early(window):
        return "the drill was stopped early"
    if window.cut or why_not_started(window):
        return "the drill did not run to its end"
    return "the journal is missing events" if window.holes else ""


def _first(window: DrillFacts, findings: Iterable[Finding], *severities: Severity) -> str:
    """Return the message of the first finding with the earliest of these severities, or ""."""
    matching = (finding for finding in findings if finding.severity in severities)
    first = min(matching, key=lambda finding: severities.index(finding.severity), default=None)
    return in_product_terms(window.after, first.message) if first else ""
