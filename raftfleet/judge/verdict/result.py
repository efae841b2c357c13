"""The result of a drill and of a run. Each derives its summary once, and all outputs read that."""

from collections import Counter
from collections.abc import Iterable, Iterator, Mapping, Sequence
from functools import cached_property
from itertools import pairwise
from operator import itemgetter

from msgspec.structs import asdict, replace

from raftfleet.domain.claims import Claim, Holds, UnknownClaim, Violated, unknowns
from raftfleet.domain.drill_names import listed_name
from raftfleet.domain.recommendations import Recommendation, distinct
from raftfleet.errors import ExitCode, worst
from raftfleet.journal.history_events import REGRESSION_CHECK
from raftfleet.judge.analysis.failovers import Failover, Outcome
from raftfleet.judge.analysis.feature_results import FeatureResults
from raftfleet.judge.analysis.loss_origins import merged
from raftfleet.judge.analysis.measurements import APPLICATION
from raftfleet.judge.analysis.outages import Outage, longest_bounds
from raftfleet.judge.analysis.spans import longest_of
from raftfleet.judge.checks.finding import Finding, Severity
from raftfleet.util.record import Record
lazy from raftfleet.journal.events import ClusterDescribed
lazy from raftfleet.judge.analysis.exits import Exit
lazy from raftfleet.judge.analysis.failover_timelines import Timeline
lazy from raftfleet.judge.analysis.lost_writes import StoresChecked
lazy from raftfleet.judge.analysis.operations import Operation
lazy from raftfleet.judge.analysis.rejoins import Rejoin
lazy from raftfleet.judge.analysis.write_rate import WriteRate

from .log_analysis import NodeAnalysis, combined_analyses
from .measure import TIMED
from .measured import Measured
from .request import REQUEST, NotRun
from .summary import DrillSummary, Ending, Limit, VerdictSummary, is_clean
from .verdicts import Verdict
lazy from .limits import LimitResult

__all__ = ["DrillJudgement", "Judgement"]

_A_TO_F = {"a-remove", "b-rejoin", "c-shutdown", "d-rolling", "e-stress", "f-state-machine"}
_NAMED_DRILLS = 2
_WEIGHT = (Severity.VIOLATION, Severity.GAP, Severity.WARNING)


class DrillJudgement(Measured, frozen=True, dict=True):
    """The verdict, findings and measurements of one drill.

    Attributes:
        findings: In the order of `cause_first`, which all outputs keep.
        evidence: Counts of what happened, such as stops and acknowledged writes.
        needed: The minimum counts that the drill requires.
        start: When the drill began, on the controller's clock.
        end: When the drill ended, on the controller's clock.
        ended_at: When the drill ended, as Unix time.
        completed: The drill ran to its end.
        stores: The writes that are missing from the nodes' local data.
        shortest_outage: The shortest outage that the writers could detect, in seconds.
    """

    drill: str
    verdict: Verdict
    findings: tuple[Finding, ...]
    failovers: tuple[Failover, ...]
    exits: tuple[Exit, ...]
    outages: tuple[Outage, ...]
    timelines: tuple[Timeline, ...]
    rejoins: tuple[Rejoin, ...]
    evidence: Mapping[str, int]
    needed: Mapping[str, int]
    start: float
    end: float
    ended_at: float
    completed: bool
    stores: StoresChecked
    shortest_outage: float = 0.0
    target: str = ""
    """The nodes into which the drill injected faults, as short text such as "leader n2"."""
    operations: tuple[Operation, ...] = ()
    damaged: bool = False
    """The journal is missing events on which the measurements of this drill may depend."""
    lost_contact: tuple[str, ...] = ()
    """The nodes that were unexpectedly not responding to status polls when the drill ended."""
    broken_nodes: tuple[str, ...] = ()
    """The nodes that were not back when the drill ended, and that need a repair."""
    started: bool = True
    """False if the drill ended before it changed any node. Its only finding then states why."""
    recommendations: tuple[Recommendation, ...] = ()
    ended_early: bool = False
    """Whether a health probe, the gate or `--fail-fast` ended the drill before its other checks."""
    write_rate: WriteRate | None = None
    roles: tuple[str, ...] = ()
    """The roles of the nodes into which faults were injected, such as "leader"."""
    analyses: tuple[NodeAnalysis, ...] = ()
    """The log analysis of each node, if the drill expects `returns-to-normal`."""
    enforced: tuple[str, ...] = ()
    """The checks whose violations fail the drill."""
    claims: tuple[Claim, ...] = ()
    """Whether each check, limit and comparison holds, is violated or is unknown."""
    limits: tuple[LimitResult, ...] = ()
    """The outcome of each of the user's limits. ``claims`` includes their claims."""
    unchanged_leaders: Claim | None = None
    """The claim that no leader was replaced. It is None if the product has no leaders."""

    @cached_property
    def summary(self) -> DrillSummary:
        """The key results, which all outputs show."""
        return replace(_summarize([self], self.features), drill=self.drill, target=self.target)

    @property
    def missing_evidence(self) -> str:
        """Why the drill would be inconclusive even without its violations, or ""."""
        reasons = [finding.message for finding in self.of(Severity.GAP)]
        if self.ended_early or not (self.started and self.completed):
            reasons.append("the drill did not run to its end")
        undecided = (limit for limit in self.limits if limit.is_undecided)
        reasons += [f"{limit.claim.subject} could not be checked" for limit in undecided]
        return next(iter(reasons), "")

    @property
    def verified_writes(self) -> bool:
        """Whether the acknowledged writes or messages of any client were checked for loss."""
        return bool(self.stores.looked_for) or any(c.data_loss for c in self.features.clients)

    def of(self, severity: Severity) -> tuple[Finding, ...]:
        """Return the findings of one severity."""
        return tuple(finding for finding in self.findings if finding.severity is severity)


class Judgement(Record, frozen=True, dict=True):
    """The results of a run: those of each drill, and the findings about the run as a whole.

    ``exits`` holds every exit of a node's process, during and between drills. ``simulated`` names
    the nodes that ran a simulator instead of the real product. ``cluster`` is the name of the
    tested cluster, or "" if the journal does not record it. ``checksums`` has the SHA-256 of each
    node's binary, as last seen at the start of a drill. ``not_run`` lists the requested drills
    that never started. ``described`` is the latest description of the cluster.
    """

    run: str
    drills: tuple[DrillJudgement, ...]
    findings: tuple[Finding, ...]
    exits: tuple[Exit, ...]
    simulated: tuple[str, ...] = ()
    cluster: str = ""
    checksums: Mapping[str, str] = {}
    not_run: tuple[NotRun, ...] = ()
    described: ClusterDescribed | None = None
    ending: Ending = Ending()

    @cached_property
    def summary(self) -> VerdictSummary:
        """The key results of the run and of each drill, which all outputs show."""
        return _summarize_run(self)

    @property
    def verdict(self) -> Verdict:
        """The worst verdict of the run. A run without drills cannot pass."""
        of_drills = [drill.verdict for drill in self.drills] or [Verdict.INCONCLUSIVE]
        return Verdict.worst([Verdict.of(self.findings), *of_drills])

    @property
    def exit_code(self) -> ExitCode:
        """The exit code for the run's verdict, or 0 if there are no drills and no findings."""
        if not (self.drills or self.findings):
            return ExitCode.PASSED
        return {
            Verdict.PASS: ExitCode.PASSED,
            Verdict.INCONCLUSIVE: ExitCode.INCONCLUSIVE,
            Verdict.FAIL: ExitCode.DRILL_FAILED,
        }[self.verdict]

    def exit_code_after(self, codes: Iterable[ExitCode]) -> ExitCode:
        """Return the exit code of a command whose playbooks or runs ended with ``codes``.

        The error that left a request unfulfilled is more specific than INCONCLUSIVE.
        """
        findings = tuple(finding for finding in self.findings if finding.check != REQUEST)
        return worst([*codes, replace(self, findings=findings).exit_code]) or self.exit_code

    @property
    def has_verdict(self) -> bool:
        """Whether a drill ran or was requested. A run of ordinary playbooks has no verdict."""
        return bool(self.drills or self.not_run)

    @property
    def failovers(self) -> tuple[Failover, ...]:
        """The failovers of all drills."""
        return tuple(failover for drill in self.drills for failover in drill.failovers)

    @property
    def features(self) -> FeatureResults:
        """The results of the optional features, combined over all drills."""
        return FeatureResults.combined([drill.features for drill in self.drills])

    @property
    def broken_nodes(self) -> tuple[str, ...]:
        """The nodes that the last drill which started has left broken."""
        return next((drill.broken_nodes for drill in reversed(self.drills) if drill.started), ())

    @property
    def recommendations(self) -> tuple[Recommendation, ...]:
        """The recommended changes of the product's settings, from all drills."""
        drills = () if self.broken_nodes else self.drills  # the repair comes first
        return distinct(advice for drill in drills for advice in drill.recommendations)


def _summarize_run(judgement: Judgement) -> VerdictSummary:
    whole, cluster = _summarize(judgement.drills, judgement.features), judgement.described
    # A drill's problem is the cause of an unfulfilled request.
    findings = sorted([*judgement.findings, *whole.look_at], key=lambda f: f.check == REQUEST)
    return VerdictSummary(
        run=judgement.run,
        whole=replace(
            whole,
            verdict=judgement.verdict,
            look_at=_by_severity(findings),
            unknown=(*whole.unknown, *_untested_snapshots(judgement)),
        ),
        drills=tuple(drill.summary for drill in judgement.drills),
        cluster=cluster.product if cluster else "",
        nodes=tuple(node.name for node in cluster.nodes) if cluster else (),
        system=cluster.system if cluster else "",
        simulated=judgement.simulated,
        write_rate=_lowest_write_rate(drill.write_rate for drill in judgement.drills),
        recommendations=judgement.recommendations,
        broken_nodes=judgement.broken_nodes,
        not_run=judgement.not_run,
        analyses=combined_analyses(each for drill in judgement.drills for each in drill.analyses),
        **asdict(judgement.ending),
    )


def _untested_snapshots(judgement: Judgement) -> Iterator[UnknownClaim]:
    """Yield a claim if drills A to F ran, and the nodes' logs show no transfer of a snapshot."""
    if (
        {drill.drill for drill in judgement.drills} == _A_TO_F
        and judgement.described
        and "snapshot_received" in judgement.described.markers
        and not any(drill.evidence.get("snapshots_installed") for drill in judgement.drills)
    ):
        yield UnknownClaim("snapshots", "none was sent; run `snapshot-rejoin`")


def _unknowns_of_drills(drills: Sequence[DrillJudgement]) -> Iterator[UnknownClaim]:
    """Yield the unknown claims for a verdict. A claim names its drills unless it concerns all."""
    affected: dict[UnknownClaim, dict[str, None]] = {}
    for drill in drills:
        for claim in unknowns(drill.claims):
            if not claim.minor:
                affected.setdefault(claim, {})[listed_name(drill.drill)] = None
    total = len({drill.drill for drill in drills})
    for claim, names in affected.items():
        where = " and ".join(names) if len(names) <= _NAMED_DRILLS else f"{len(names)} drills"
        partial = replace(claim, reason=f"in {where}, {claim.reason}", scope=f"in {where}")
        yield claim if len(names) == total else partial


def _lowest_write_rate(rates: Iterable[WriteRate | None]) -> WriteRate | None:
    """Return the write rate to report for several drills, or None if none is worth reporting.

    A rate is reported if it fell short, if raftfleet reduced the load, or if it was high enough for the load generator.
    """
    return min(
        (rate for rate in rates if rate and (rate.reason or rate.generated or rate.unavailable)),
        key=lambda rate: (not rate.bottleneck, rate.achieved / rate.requested),
        default=None,
    )


def _summarize(drills: Sequence[DrillJudgement], features: FeatureResults) -> DrillSummary:
    """Return the longest durations and the total counts of one or more drills."""
    changes = [failover for drill in drills for failover in drill.failovers]
    failovers = tuple(f for f in changes if f.outcome in TIMED and f.elected)
    lengths = (((f.elected.hi, f.elected.lo), f) for f in failovers if f.elected)
    outages = [outage for drill in drills for outage in drill.outages if not outage.via]
    exits = tuple(exit_ for drill in drills for exit_ in drill.exits)
    stores, lost = [drill.stores for drill in drills], Counter[str]()
    for checked in stores:
        lost.update(checked.lost)  # each drill writes its own keys
    written = [checked for checked in stores if checked.looked_for or checked.unverified]
    return DrillSummary(
        drill="",
        target="",
        verdict=Verdict.worst(drill.verdict for drill in drills),
        seconds=sum(drill.end - drill.start for drill in drills),
        failovers=failovers,
        slowest=max(lengths, key=itemgetter(0), default=((), None))[1],
        unexpected=tuple(f for f in failovers if f.versus_expected in {"below", "above"}),
        not_replaced=tuple(f for f in changes if f.outcome not in TIMED),
        failover_limit=_worst_limit(drills, "failover"),
        outage=_longest(outages),
        shortest_outage=max((drill.shortest_outage for drill in drills), default=0.0),
        outage_of_one=_longest(o for drill in drills for o in drill.outages if o.via),
        outage_limit=_worst_limit(drills, "outage"),
        limits=tuple(limit for drill in drills for limit in drill.limits),
        features=features,
        latency_limit=_worst_limit(drills, "latency"),
        acknowledged=sum(drill.evidence["acknowledged_writes"] for drill in drills)
        + sum(drill.write_rate.generated for drill in drills if drill.write_rate),
        lost=dict(lost),
        lost_as_configured=sum(checked.lost_as_configured for checked in stores),
        loss_origins=merged(o for s in stores for loss in s.allowed for o in loss.origins),
        oldest_lost=max((loss.oldest for s in stores for loss in s.failovers), default=0.0),
        unread=tuple(dict.fromkeys(node for checked in written for node in checked.not_read)),
        exits=exits,
        exit_limit=_worst_limit(drills, "exit"),
        unclean=tuple(exit_ for exit_ in exits if not is_clean(exit_)),
        look_at=tuple(finding for drill in drills for finding in _look_at(drill)),
        operations=tuple(operation for drill in drills for operation in drill.operations),
        outage_bounds=longest_bounds(outages),
        unobserved_outage=_longest(outage for outage in outages if outage.gaps),
        damaged=any(drill.damaged for drill in drills),
        claims=tuple(claim for drill in drills for claim in drill.claims),
        all_verified=not any(checked.unverified or checked.evicted for checked in stores),
        lost_in_power_failure=any(not loss.takeover.new for s in stores for loss in s.allowed),
        unknown=tuple(_unknowns_of_drills(drills)),
        unchanged_leaders=tuple(claim for drill in drills for claim in _unchanged_leaders(drill)),
        lost_contact=tuple(dict.fromkeys(node for drill in drills for node in drill.lost_contact)),
        measurements=tuple(each for drill in drills for each in drill.measurements),
    )


def _unchanged_leaders(drill: DrillJudgement) -> tuple[Claim, ...]:
    """Return the claim that no leader was replaced, unless the drill's failovers account for it."""
    claim, failovers = drill.unchanged_leaders, drill.failovers
    if isinstance(claim, Violated) and all(f.outcome is Outcome.NOT_EXERCISED for f in failovers):
        return (claim,)
    return (claim,) if claim and not failovers else ()


def _longest(outages: Iterable[Outage]) -> Outage | None:
    return max(outages, key=lambda outage: outage.seconds, default=None)


def _limit(drill: DrillJudgement, key: str) -> Limit | None:
    """Return the result of a time limit, such as "exit", or None if that limit is not set."""
    limit = next((limit for limit in drill.limits if limit.key == key), None)
    if limit is None:
        return None
    limited = [each for each in drill.measurements if each.key == key]
    main = [each for each in limited if each.owner.is_main or each.owner == APPLICATION]
    is_met = isinstance(limit.claim, Holds)
    otherwise = Verdict.FAIL if isinstance(limit.claim, Violated) else Verdict.INCONCLUSIVE
    return Limit(
        seconds=limit.amount,
        verdict=Verdict.PASS if is_met else otherwise,
        counted=longest_of(each.value for each in main),
        total=longest_of(each.total for each in main),
        applied=limit.decisive is not None,
        client=limit.decisive.owner.label if limit.decisive and not is_met else "",
    )


def _worst_limit(drills: Iterable[DrillJudgement], key: str) -> Limit | None:
    """Merge the results of checking a time limit in several drills, or return None if none had one.

    The merged result has the worst verdict and the longest measured durations. Its limit is the
    lowest among the drills with that verdict.
    """
    given = [limit for drill in drills if (limit := _limit(drill, key))]
    if not given:
        return None
    given = [limit for limit in given if limit.applied] or given
    worst = Verdict.worst(limit.verdict for limit in given)
    return replace(
        min((limit for limit in given if limit.verdict is worst), key=lambda limit: limit.seconds),
        counted=longest_of(limit.counted for limit in given),
        total=longest_of(limit.total for limit in given),
    )


def _look_at(drill: DrillJudgement) -> tuple[Finding, ...]:
    """Return a drill's findings in the order of their importance.

    An abort makes a drill miss many required minimums, such as the number of acknowledged writes.
    Only the first of them is kept, because listing all would hide the cause.
    """
    hidden = () if drill.completed else drill.of(Severity.GAP)[1:]
    return _by_severity(f for f in drill.findings if not any(f is h for h in hidden))


def _by_severity(findings: Iterable[Finding]) -> tuple[Finding, ...]:
    """Return the findings without the notes, most severe first. Known defects follow regressions.

    The log line that most probably explains the first finding stays next to that finding.
    """

    def weight(finding: Finding) -> tuple[int, bool]:
        is_prominent = finding.check == REGRESSION_CHECK or finding.urgent or bool(finding.effects)
        is_warning = finding.severity is Severity.WARNING
        is_minor = not is_prominent if is_warning else bool(finding.known_defect)
        return _WEIGHT.index(finding.severity), is_minor

    findings = [finding for finding in findings if finding.severity in _WEIGHT]
    ranked = sorted(findings, key=weight)
    for finding, following in pairwise(findings):
        if finding is ranked[0] and following.explains:
            ranked.remove(following)
            ranked.insert(1, following)
    return tuple(ranked)
