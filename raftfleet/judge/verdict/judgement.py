"""Run every check on every drill of a journal, and derive the verdict.

The worst result decides: fail, then inconclusive, then pass. A violation fails a drill even if
other evidence is missing.
"""

import gc
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from functools import partial
from itertools import chain

from msgspec.structs import replace

from raftfleet.domain.cluster.product_terms import in_product_terms
from raftfleet.domain.diagnosis import summary_of
from raftfleet.journal.events import (
    ClusterDescribed,
    DrillEnded,
    DrillsRequested,
    RunEnded,
    RunError,
    RunStarted,
)
from raftfleet.judge.analysis.drill import DrillFacts, drills_of
from raftfleet.judge.analysis.failover_timelines import timelines
from raftfleet.judge.analysis.final_state import FinalState, final_state
from raftfleet.judge.analysis.outages import shortest_seen
from raftfleet.judge.analysis.rejoins import rejoin_times
from raftfleet.judge.analysis.roles import faulted_roles
from raftfleet.judge.analysis.run import Run
from raftfleet.judge.analysis.unchanged_leaders import unchanged_leaders
from raftfleet.judge.analysis.write_rate import write_rate
from raftfleet.judge.checks.aborted_drills import why_not_started
from raftfleet.judge.checks.all_checks import CHECKS, traits_of
from raftfleet.judge.checks.finding import Finding, ReportUpstream, Severity
from raftfleet.judge.checks.selection import enforced_checks
from raftfleet.judge.checks.starts import unformed_cluster
from raftfleet.judge.checks.traits import Trait
from raftfleet.judge.checks.unread_data import unread_data
from raftfleet.util.reasons import Cause
lazy from raftfleet.journal.reader import Journal

from .causes import cause_first
from .check_claims import check_claims, nothing_to_check
from .coverage import coverage_gaps
from .early_end import ended_early, without_gaps_of_early_end
from .evidence import counted, emptied_notes, evidence_gaps
from .explained_by_faults import explained_by_faults
from .final_health import health_findings
from .incomplete_runs import damage
from .limits import judge_limits, limit_findings, misnamed_limits
from .log_analysis import analyse_nodes
from .log_hints import log_hints
from .measure import measure
from .new_errors import new_errors
from .parallel import can_fork, in_parallel
from .recommendations import from_drill
from .repairs import about_broken_nodes, repairs
from .request import drills_not_run, request_findings
from .required_evidence import required_evidence
from .result import DrillJudgement, Judgement
from .similar_findings import merge_similar
from .summary import Ending
from .targets import describe_targets
from .trigger_timing import trigger_findings
from .unconfirmed_faults import unconfirmed_fault_findings
from .unlisted_members import unlisted_member_findings
from .unseen_paths import arbitrator_notes, incomplete_partitions
from .verdicts import Verdict
from .weighing import run_checks

__all__ = ["ending_of", "judge"]

_LONG = 100_000
"""A journal with at least this many events is analysed in two processes, to save time."""


def judge(journal: Journal) -> Judgement:
    """Run all checks on a run's journal, and return the verdict, findings and measurements.

    The result depends only on the journal.
    """
    with _without_garbage_collection():
        run = Run(journal)
        drills = tuple(replace(d, target=describe_targets(d, journal)) for d in _drills(run))
    clusters = journal.of(ClusterDescribed)
    simulated = {node for cluster in clusters for node in cluster.simulated}
    not_run, complete = drills_not_run(journal), not any(d.missing_evidence for d in drills)
    requested = next((event.cluster for event in journal.of(DrillsRequested)), "")
    return Judgement(
        journal.run,
        drills,
        (*damage(journal), *request_findings(journal, not_run, drills_complete=complete)),
        tuple(run.exits),
        tuple(sorted(simulated)),
        clusters[-1].cluster if clusters else requested,
        {node: digest for cluster in clusters for node, digest in cluster.checksums.items()},
        not_run,
        clusters[-1] if clusters else None,
        ending_of(journal, drills),
    )


def ending_of(journal: Journal, drills: Sequence[DrillJudgement]) -> Ending:
    """Return how the run with these judged drills ended."""
    run, ended = journal.of(RunStarted), journal.of(RunEnded)
    violated = {f.check for drill in drills for f in drill.of(Severity.VIOLATION)}
    return Ending(
        argv=run[0].argv if run else (),
        exit_code=ended[-1].exit_code if ended else None,
        diagnosis=summary_of(cause for error in journal.of(RunError) for cause in error.causes),
        failed_fast="".join(
            end.aborted for end in journal.of(DrillEnded) if Cause.FAILED_FAST in end.causes
        ),
        waited=run[0].startup + ended[-1].t - run[0].t
        if run and ended and run[0].startup is not None
        else None,
        final=replace(
            final_state(journal),
            damage=drills[-1].features.halted if drills else "",
            has_violation=any(Trait.TIMING not in traits_of(name).flags for name in violated),
        ),
    )


def _drills(run: Run) -> tuple[DrillJudgement, ...]:
    """Judge all drills of a run, in two processes if the journal is long."""

    def judged(part: range) -> tuple[DrillJudgement, ...]:
        windows = zip(drills_of(run, part.start, part.stop), part, strict=True)
        return tuple(_drill(window, final if n == count - 1 else None) for window, n in windows)

    count, final = len(run.journal.spans), final_state(run.journal)
    first = count * 3 // 5  # the second process also has to replay the first part
    if len(run.journal.events) < _LONG or not first or not can_fork():
        return judged(range(count))
    return tuple(chain.from_iterable(in_parallel([range(first), range(first, count)], judged)))


@contextmanager
def _without_garbage_collection() -> Iterator[None]:
    """Pause the garbage collector, which would scan millions of events without freeing any."""
    enabled = gc.isenabled()
    gc.disable()
    try:
        yield
    finally:
        if enabled:
            gc.enable()


def _drill(window: DrillFacts, final: FinalState | None) -> DrillJudgement:
    """Judge one drill. ``final`` is the state after the run, if this is its last drill."""
    counts = counted(window)
    checked = run_checks(window, CHECKS.values())
    coverage = tuple(coverage_gaps(window))
    findings = (
        *misnamed_limits(window),
        *unlisted_member_findings(window),
        *unconfirmed_fault_findings(window),
        *evidence_gaps(window, counts),
        *nothing_to_check(window),
        *coverage,
        *emptied_notes(window),
        *trigger_findings(window),
        *incomplete_partitions(window),
        *arbitrator_notes(window),
        *checked,
        *log_hints(window, checked),
    )
    findings += tuple(new_errors(window, findings))
    findings = tuple(without_gaps_of_early_end(window, explained_by_faults(window, findings)))
    broken = repairs(window)
    findings = tuple(about_broken_nodes(broken, findings))
    findings = tuple(_reworded(window, each) for each in merge_similar(window.after, findings))
    measurements = measure(window)
    limits = tuple(judge_limits(window, measurements, findings))
    findings += tuple(limit_findings(limits, findings))
    unhealthy = tuple(health_findings(window, final, findings)) if final else ()
    for finding in unhealthy:  # it replaces the check's warnings about the same problem
        findings = (_reworded(window, finding), *(f for f in findings if f.check != finding.check))
    violated = Verdict.of(findings) is Verdict.FAIL
    refusal = tuple(unformed_cluster(window)) or (
        () if violated else tuple(why_not_started(window))
    )
    # Everything else that is missing follows from a refusal.
    findings = refusal or cause_first(findings)
    return DrillJudgement(
        drill=window.drill.drill,
        verdict=Verdict.of(findings),
        findings=findings,
        failovers=tuple(window.leadership_changes.failovers),
        exits=window.exits,
        outages=window.outages,
        timelines=timelines(window),
        rejoins=rejoin_times(window, window.caught_up),
        evidence=counts,
        needed=required_evidence(window),
        start=window.start,
        end=window.end,
        ended_at=window.events[-1].wall,
        completed=not window.cut,
        stores=window.stores_checked,
        shortest_outage=shortest_seen(window),
        measurements=measurements,
        operations=window.operations,
        features=window.features,
        started=not refusal,
        ended_early=ended_early(window),
        recommendations=() if refusal or broken else from_drill(window, findings),
        broken_nodes=tuple(each.node for each in broken),
        damaged=bool(window.holes),
        roles=faulted_roles(window),
        write_rate=write_rate(window, window.outages),
        limits=limits,
        unchanged_leaders=window.derived(unchanged_leaders),
        lost_contact=window.observation_gaps.lost_contact,
        analyses=() if refusal else tuple(analyse_nodes(window)),
        enforced=enforced_checks(window),
        claims=(
            *check_claims(window, (*checked, *unhealthy), coverage),
            *unread_data(window),
            *window.features.claims,
            *(limit.claim for limit in limits),
        ),
    )


def _reworded(window: DrillFacts, finding: Finding) -> Finding:
    """Return a finding in the product's terms. A violation's hint begins with its known cause."""
    in_terms = partial(in_product_terms, window.after)
    hint, is_violation = str(in_terms(finding.hint)), finding.severity is Severity.VIOLATION
    cause = is_violation and window.features.probable_cause(finding.check, finding.node)
    # With `known_defects`, log lines identify the defect. A guess could disguise a regression.
    if cause and not window.drill.known_defects:
        is_useful = hint and not isinstance(finding.hint, ReportUpstream)
        hint = f"{cause}. Otherwise: {hint}" if is_useful else cause
    return replace(finding, message=in_terms(finding.message), hint=hint)
