"""Computes the result of a validation from its stored record and the journals of its runs."""

import datetime as dt
import math
from collections.abc import Callable, Iterable, Sequence
from typing import Final
lazy from pathlib import Path

from msgspec.structs import replace

from raftfleet.domain.claims import Holds
from raftfleet.domain.drill_names import listed_name
from raftfleet.domain.limits import LOST_WRITES
from raftfleet.domain.recommendations import distinct
from raftfleet.errors import ExitCode, JournalError
from raftfleet.journal import Journal, read_journal
from raftfleet.journal.events import RunError
from raftfleet.journal.run_folder import REPORT
from raftfleet.judge.analysis.measurements import longest
from raftfleet.judge.analysis.roles import SERVING
from raftfleet.judge.analysis.scope import combined_scope
from raftfleet.judge.history.extract import entries_of
from raftfleet.judge.report.table_cells import result_cells
from raftfleet.judge.report.verdict_cluster import cluster_rows
from raftfleet.judge.report.verdict_lines import caveat_rows
from raftfleet.judge.verdict import Severity, Verdict, judge
from raftfleet.judge.verdict.drill_outcomes import offered_entries
from raftfleet.util.reasons import Cause
from raftfleet.util.suggestions import runnable
lazy from raftfleet.domain.values import Interval
lazy from raftfleet.journal.events.drills import Acceptance

from .baseline import changes_since, comparable_drills
from .outcomes import (
    AttemptResult,
    Bounds,
    ClusterResult,
    DrillResult,
    Objective,
    Outcome,
    Problem,
    Result,
)
from .record import Attempt, ClusterPlan, PlannedDrill, Validation, blocker

__all__ = [
    "Attempts",
    "attempt_result",
    "attempt_results",
    "drill_result",
    "is_impossible",
    "is_pending",
    "result_of",
]

_MAX_ATTEMPTS: Final = 2
_PERMANENT: Final = frozenset(
    {Cause.ADAPTER_INCOMPLETE, Cause.AFTER_START_IMPOSSIBLE, Cause.FAULT_SKIPPED, Cause.INHERENT}
)
"""The causes with which a second attempt would be aborted too."""
_APPLICATION_MISSING: Final = {
    "outcome": Outcome.INCONCLUSIVE,
    "reason": "the application stopped writing in an earlier attempt, and did not write before this one",
    "hint": "restart the application, and start a new validation",
}


class Attempts:
    """Computes and caches the result of each drill run that `raftfleet validate` stored in a directory."""

    def __init__(self, folder: Path) -> None:
        self._folder = folder
        self._known: dict[tuple[str, str], AttemptResult] = {}

    def __call__(self, attempt: Attempt) -> AttemptResult:
        """Return the outcome and the measurements of one finished run of a drill."""
        key = attempt.run, attempt.error
        if key not in self._known:
            self._known[key] = self._read(attempt)
        return self._known[key]

    def _read(self, attempt: Attempt) -> AttemptResult:
        try:
            if attempt.run:
                return attempt_result(read_journal(self._folder / attempt.run), attempt)
            reason = "the run was interrupted"
        except JournalError as error:
            reason = error.message
        outcome = Outcome.INCONCLUSIVE if attempt.error else Outcome.NOT_RUN
        return AttemptResult(outcome=outcome, run=attempt.run, reason=attempt.error or reason)


def attempt_result(journal: Journal, attempt: Attempt) -> AttemptResult:
    """Evaluate the journal of one run of a drill. A violation counts even if the run was cut short."""
    judgement = judge(journal)
    results = judgement.summary
    summary, final = results.whole, results.final
    problems = tuple(
        Problem(
            f.check,
            f.severity,
            f.message,
            runnable(f.hint, results.argv, attempt.run),
            f.explains,
            f.abort_causes,
            f.is_repeat,
        )
        for f in summary.look_at
    )
    code = ExitCode.INTERRUPTED if results.exit_code is None else results.exit_code
    reasons = [(p.message, p.hint) for p in problems if p.severity is not Severity.WARNING]
    errors = [(error.message, error.hint or "") for error in journal.of(RunError)]
    errors += [(attempt.error, "")] if attempt.error else []
    if judgement.verdict is Verdict.FAIL:
        outcome = Outcome.FAILED
    elif code == ExitCode.INTERRUPTED and not attempt.error:
        reason = "the run is still in progress" if journal.running else "the run was interrupted"
        outcome, reasons = Outcome.NOT_RUN, [(reason, "")]
    elif judgement.verdict is Verdict.PASS and code == ExitCode.PASSED:
        outcome, reasons = Outcome.PASSED, [("", "")]
    else:
        outcome = Outcome.INCONCLUSIVE
        reasons = [*errors, *reasons, (f"the run ended with exit code {int(code)}", "")]
    drills, scope = judgement.drills, summary.features.scope
    expected = [failover.predicted.hi for failover in summary.failovers if failover.predicted]
    limits = {"failover": summary.failover_limit, "outage": summary.outage_limit}
    outage = longest(summary.measurements, "outage", counted=True)
    application = summary.features.contribution.application_outage

    def counted(key: str) -> Bounds | None:
        worst = longest(summary.measurements, key, counted=True)
        return _bounds(worst.bounds) if worst else None

    refused = any(Cause.AUDIT_REFUSAL in error.causes for error in journal.of(RunError))
    gaps = [drill.missing_evidence for drill in drills]
    gaps += [finding.message for finding in judgement.findings if finding.severity is Severity.GAP]
    entries = entries_of(judgement, journal)
    return AttemptResult(
        outcome=outcome,
        run=attempt.run,
        report=f"{attempt.run}/{REPORT}" if drills else "",
        reason=reasons[0][0],
        hint=reasons[0][1],
        seconds=round(journal.events[-1].t - journal.events[0].t, 3) if journal.events else 0.0,
        failover=counted("failover"),
        handover=summary.only_handovers,
        untimed_failover=not all(isinstance(c, Holds) for c in summary.unchanged_leaders),
        expected_failover=max(filter(math.isfinite, expected), default=None),
        outage=counted("outage"),
        outage_of=outage.owner.label if outage else "",
        undecided_limits=tuple(limit.key for limit in summary.limits if limit.is_undecided),
        reduced_limits=tuple(key for key, limit in limits.items() if limit and limit.excludes_time),
        exit=counted("exit"),
        exits={node: _bounds(took) for node, took in summary.exit_latencies.items()},
        latency=counted("latency"),
        time_to_redundancy=counted("time_to_redundancy"),
        time_to_detection=counted("time_to_detection"),
        data_loss=counted("data_loss"),
        data_loss_writes=counted(LOST_WRITES),
        cells=result_cells(summary) if drills else {},
        lost_writes=summary.loss.count,
        loss=summary.loss if drills else None,
        messaging=scope.messaging,
        endpoints=scope.endpoints,
        standard_client=scope.standard,
        has_application=scope.has_application,
        application_stopped=bool(application and math.isinf(application.bounds.hi)),
        problems=problems,
        assistance=summary.features.contribution.assistance,
        caveats=tuple((row.about, row.text) for row in caveat_rows(results)),
        recommendations=judgement.recommendations,
        samples=tuple(sample for entry in entries for sample in entry.run.samples),
        state=entries[0].state if entries else {},
        missing_evidence=next(filter(None, gaps), attempt.error),
        verified_writes=any(drill.verified_writes for drill in drills),
        ended=journal.events[-1].wall if journal.events else 0.0,
        to_restore=cluster_rows(final)[0].text if final and final.needs_action else "",
        refused=refused and outcome is Outcome.INCONCLUSIVE,
        roles=tuple(sorted({role for drill in drills for role in drill.roles})),
    )


def _bounds(interval: Interval) -> Bounds:
    return round(interval.lo, 6), round(interval.hi, 6) if math.isfinite(interval.hi) else None


def _severity(bounds: Bounds) -> tuple[float, float]:
    return math.inf if bounds[1] is None else bounds[1], bounds[0]


def is_impossible(attempt: AttemptResult) -> bool:
    """Return whether a run showed that its drill cannot run until the user changes something."""
    causes = {cause for problem in attempt.problems for cause in problem.abort_causes}
    return attempt.refused or (
        attempt.outcome is Outcome.INCONCLUSIVE and not _PERMANENT.isdisjoint(causes)
    )


def attempt_results(
    drill: PlannedDrill, evaluate: Callable[[Attempt], AttemptResult]
) -> list[AttemptResult]:
    """Return the result of each attempt. After the application has stopped, a pass needs its writes."""
    results: list[AttemptResult] = []
    for result in map(evaluate, drill.attempts):
        is_missing = any(r.application_stopped for r in results) and not result.has_application
        is_unproven = is_missing and result.outcome is Outcome.PASSED
        results.append(replace(result, **_APPLICATION_MISSING) if is_unproven else result)
    return results


def is_pending(drill: PlannedDrill, evaluate: Callable[[Attempt], AttemptResult]) -> bool:
    """Return whether a drill has to run: for the first time, or again after it was inconclusive."""
    outcomes = [result.outcome for result in attempt_results(drill, evaluate)]
    impossible = any(is_impossible(evaluate(attempt)) for attempt in drill.attempts)
    decided = Outcome.PASSED in outcomes or Outcome.FAILED in outcomes or impossible
    return not (
        drill.inapplicable or decided or outcomes.count(Outcome.INCONCLUSIVE) >= _MAX_ATTEMPTS
    )


def result_of(
    name: str,
    validation: Validation,
    evaluate: Callable[[Attempt], AttemptResult],
    *,
    running: bool = False,
) -> Result:
    """Compute the overall result of `raftfleet validate` from its plan and the results of its runs.

    ``name`` is the name of its directory, and ``evaluate`` returns the result of one run. The
    current date is not used, so the result stays the same when it is computed again later.
    """
    if running:  # the reason why drills have not run
        validation = replace(
            validation, failed_fast=validation.failed_fast or "it has not finished yet"
        )
    clusters = tuple(_cluster_result(plan, validation, evaluate) for plan in validation.clusters)
    baseline = validation.baseline
    return Result(
        name=name,
        level=validation.level,
        started=validation.started,
        verdict=Verdict.worst(cluster.verdict for cluster in clusters),
        clusters=clusters,
        interrupted=validation.interrupted,
        running=running,
        needs_opt_in=validation.needs_opt_in,
        baseline=baseline.name if baseline else "",
        changes=tuple(changes_since(baseline.clusters, clusters)) if baseline else (),
        compared=comparable_drills(baseline.clusters, clusters) if baseline else 0,
    )


def _cluster_result(
    plan: ClusterPlan, validation: Validation, evaluate: Callable[[Attempt], AttemptResult]
) -> ClusterResult:
    drills = tuple(drill_result(drill, plan, validation, evaluate) for drill in plan.drills)
    outcomes = {drill.outcome for drill in drills}
    problem = blocker(plan, validation.clusters) or _unusable_clients(drills)
    if (audit := plan.audit) and (audit.errors or audit.is_inconclusive):
        why = audit.errors[0] if audit.errors else f"{audit.why_incomplete} (see `raftfleet audit`)"
        problem = problem or f"the audit is incomplete: {why}"
    failed = any(drill.outcome is Outcome.FAILED and not drill.accepted for drill in drills)
    if failed or (plan.audit and plan.audit.fails):
        verdict = Verdict.FAIL
    elif problem or outcomes & {Outcome.INCONCLUSIVE, Outcome.NOT_RUN}:
        verdict = Verdict.INCONCLUSIVE
    else:
        verdict = Verdict.PASS
    observed = [advice for drill in drills if drill.final for advice in drill.final.recommendations]
    return ClusterResult(
        name=plan.name,
        product=plan.product,
        verdict=verdict,
        drills=drills,
        objectives=tuple(
            _objective(name, limit, drills, plan.roles) for name, limit in plan.limits.items()
        ),
        problem=problem,
        recommendations=distinct([*observed, *plan.recommendations]),
        audit=plan.audit,
        roles_not_faulted=_not_faulted(plan.roles, drills),
    )


def _not_faulted(roles: Iterable[str], drills: Iterable[DrillResult]) -> tuple[str, ...]:
    decided = (drill for drill in drills if drill.outcome in {Outcome.PASSED, Outcome.FAILED})
    faulted = {role for drill in decided for role in drill.completed[-1].roles}
    return tuple(role for role in roles if role not in faulted)


def _unusable_clients(drills: Sequence[DrillResult]) -> str:
    """Describe the messaging clients that drills gave up because they could not send, or return ""."""
    names = combined_scope(drill.final.messaging for drill in drills if drill.final).given_up
    if not names:
        return ""
    return (
        f"message delivery was not tested with {', '.join(names)} in at least one drill, because "
        "no message could be sent. Correct the client's settings in `raft_messaging`, or leave it "
        "out with `--messaging OTHER_CLIENTS` or `--no-messaging`"
    )


def drill_result(
    drill: PlannedDrill,
    plan: ClusterPlan,
    validation: Validation,
    evaluate: Callable[[Attempt], AttemptResult],
) -> DrillResult:
    """Return the outcome of a drill on one cluster, and whether its failure is accepted."""
    attempts = tuple(attempt_results(drill, evaluate))
    final = next((a for a in reversed(attempts) if a.outcome is not Outcome.NOT_RUN), None)
    if final is None:
        outcome = Outcome.NOT_APPLICABLE if drill.inapplicable else Outcome.NOT_RUN
        reason = drill.inapplicable or plan.problem or validation.failed_fast
        return DrillResult(
            drill=drill.name,
            outcome=outcome,
            reason=reason or "the validation was interrupted",
            attempts=attempts,
            irrelevant=drill.irrelevant,
        )
    entries = [entry for entry in plan.accepted if entry.drill == drill.name]
    today = dt.datetime.fromtimestamp(validation.started, tz=dt.UTC).date()
    valid = [entry for entry in entries if entry.expires >= today]
    uncovered = [
        problem
        for problem in final.problems
        if problem.severity is Severity.VIOLATION and not _covering(valid, {problem.check})
    ]
    if final.outcome is Outcome.FAILED and not uncovered and final.missing_evidence:
        return DrillResult(
            drill=drill.name,
            outcome=Outcome.INCONCLUSIVE,
            reason=final.missing_evidence,
            hint=next((p.hint for p in final.problems if p.severity is Severity.GAP), ""),
            attempts=attempts,
            note=f"the failure of {', '.join(sorted(final.violated))} is accepted, but missing evidence cannot be accepted",
        )
    return DrillResult(
        drill=drill.name,
        outcome=final.outcome,
        reason=uncovered[0].message if uncovered else final.reason,
        hint=uncovered[0].hint if uncovered else final.hint,
        attempts=attempts,
        accepted=() if uncovered else _covering(valid, final.violated),
        note=_acceptance_note(entries, final, {problem.check for problem in uncovered}),
        offered=offered_entries(
            listed_name(drill.name), (p.check for p in uncovered), validation.started
        ),
    )


def _covering(entries: Sequence[Acceptance], checks: set[str]) -> tuple[Acceptance, ...]:
    """Return the entries of `accepted_failures` that excuse a failure of any of these checks."""
    return tuple(entry for entry in entries if checks and entry.check in {"", *checks})


def _acceptance_note(
    entries: Sequence[Acceptance], final: AttemptResult, uncovered: set[str]
) -> str:
    if entries and final.outcome is Outcome.PASSED:
        return "the drill passed, so its entry in `accepted_failures` may no longer be needed"
    if expired := _covering(entries, uncovered):
        return f"this failure was accepted only until {expired[0].expires}: {expired[0].reason}"
    return ""


def _objective(
    name: str, limit: float, drills: Sequence[DrillResult], roles: Sequence[str]
) -> Objective:
    measured: list[tuple[Bounds, str, bool]] = [
        (bounds, drill.drill, bounds[0] > limit)
        for drill in drills
        if (bounds := getattr(drill.final, name, None))
    ]
    if not measured:
        return Objective(name=name, limit=limit, status="unknown")
    # A missed limit is shown with the longest time that is certain, even if another has no end.
    worst, drill_name, missed = max(
        measured, key=lambda entry: (entry[2], entry[2] * entry[0][0], _severity(entry[0]))
    )
    # A drill without a failover or an outage has met those limits. A kill does not test an exit.
    testing = [d for d in drills if name != "exit" or (d.final and d.final.exit)]
    untested = _not_faulted((role for role in roles if role in SERVING), testing)
    undecided = [d.drill for d in drills if d.final and name in d.final.undecided_limits]
    if undecided and not missed and _severity(worst)[0] <= limit:
        worst, drill_name = (0.0, None), undecided[0]
    is_met = _severity(worst)[0] <= limit and not untested
    status = "missed" if missed else "met" if is_met else "unknown"
    finals = (drill.final for drill in drills if drill.final)
    has_client = any(f.has_application or f.endpoints or f.messaging.tested for f in finals)
    return Objective(
        name=name,
        limit=limit,
        status=status,
        worst=worst,
        drill=drill_name,
        untested=untested,
        only_on_nodes=name == "outage" and not has_client,
        excludes_time=any(
            d.final and name in d.final.reduced_limits for d in drills if d.drill == drill_name
        ),
    )
