"""The key results of a run's drills: failover time, outage, lost writes, exits and findings.

Whatever two outputs show is decided here. `Judgement.summary` holds the result, and the
terminal, HTML, Markdown, JUnit, JSON, `validate` and `raftfleet.drill()` only format it.
"""

import math
from collections.abc import Mapping

from msgspec.structs import replace

from raftfleet.domain.claims import Claim, UnknownClaim, unknowns
from raftfleet.domain.values import Interval
from raftfleet.judge.analysis.contribution import DataLoss, LossKind
from raftfleet.judge.analysis.exits import Exit, ExitClass
from raftfleet.judge.analysis.loss_origins import LossOrigin, direct_path
from raftfleet.judge.analysis.measurements import APPLICATION, Longest, Owner, longest
from raftfleet.judge.analysis.spans import longest_of
from raftfleet.util.record import Record
lazy from raftfleet.domain.recommendations import Recommendation
lazy from raftfleet.judge.analysis.failovers import Failover
lazy from raftfleet.judge.analysis.final_state import FinalState
lazy from raftfleet.judge.analysis.operations import Operation
lazy from raftfleet.judge.analysis.outages import Outage
lazy from raftfleet.judge.analysis.write_rate import WriteRate
lazy from raftfleet.judge.checks.finding import Finding

from .measured import Measured
from .verdicts import Verdict
lazy from .limits import LimitResult
lazy from .log_analysis import NodeAnalysis
lazy from .request import NotRun

__all__ = ["DrillSummary", "Ending", "Limit", "VerdictSummary", "is_clean"]

_PAUSE = 0.5
"""A client's pause of up to this many seconds is no outage, if no direct writes set a threshold."""
_ROUNDING = 0.05


class Limit(Record, frozen=True):
    """The user's limit on a duration, such as the failover time, and the result of checking it."""

    seconds: float
    verdict: Verdict
    counted: Interval | None = None
    """The longest duration, excluding time in which the drill itself had broken the quorum."""
    total: Interval | None = None
    """The longest duration, including time in which the drill itself had broken the quorum."""
    applied: bool = True
    """False if the drill did not test the limit. ``verdict`` is then inconclusive."""
    client: str = ""
    """The client that did not meet the limit, such as "endpoint app", unless the nodes did not."""

    @property
    def excludes_time(self) -> bool:
        """Whether ``counted`` is visibly shorter than ``total``."""
        return bool(self.total and self.counted and self.counted.hi < self.total.hi - _ROUNDING)


class DrillSummary(Measured, frozen=True):
    """The key results of one drill, or of all drills of a run combined."""

    drill: str
    verdict: Verdict
    seconds: float
    failovers: tuple[Failover, ...]
    """The failovers with a measured duration, or with a lower bound if no leader was elected."""
    slowest: Failover | None
    unexpected: tuple[Failover, ...]
    """The failovers whose duration was outside the range expected from the cluster's configuration."""
    not_replaced: tuple[Failover, ...]
    """The cases in which a leader was lost but no failover was measured, e.g. without a quorum."""
    failover_limit: Limit | None
    outage: Outage | None
    """The longest time without an acknowledged write through any node."""
    shortest_outage: float
    """The duration in seconds of the shortest outage that the workload can detect."""
    outage_of_one: Outage | None
    """The longest time without an acknowledged write through one particular node."""
    outage_limit: Limit | None
    latency_limit: Limit | None
    acknowledged: int
    lost: Mapping[str, int]
    """The number of acknowledged writes missing from each node read, except ``lost_as_configured``."""
    lost_as_configured: int
    """The number of writes lost on all nodes in a way that the cluster's configuration allows."""
    loss_origins: tuple[LossOrigin, ...]
    """Which former leaders acknowledged the writes that failovers lost as configured."""
    oldest_lost: float
    """How many seconds before the loss of the leader the oldest lost write was acknowledged."""
    unread: tuple[str, ...]
    """The nodes whose local data could not be read completely."""
    exits: tuple[Exit, ...]
    unclean: tuple[Exit, ...]
    look_at: tuple[Finding, ...]
    """The findings, in this order: each cause with its effects, then missing evidence, then warnings."""
    operations: tuple[Operation, ...]
    outage_bounds: Interval | None
    """The range in which the longest outage lies. It is wide if there were observation gaps."""
    unobserved_outage: Outage | None
    """The longest time without an acknowledged write that overlaps an observation gap."""
    damaged: bool
    """Whether the journal is missing events, so that these results may be incomplete."""
    unchanged_leaders: tuple[Claim, ...]
    """The claim that no leader was replaced, for each drill without a failover."""
    lost_contact: tuple[str, ...]
    """The nodes that were in an observation gap when the drill ended."""
    target: str
    """The nodes into which the drill injected faults, as short text such as "leader n2"."""
    exit_limit: Limit | None
    limits: tuple[LimitResult, ...]
    """The outcome of each limit in each drill."""
    unknown: tuple[UnknownClaim, ...]
    """The claims that the verdict lists as not tested or not compared."""
    claims: tuple[Claim, ...]
    """The outcome of every check, limit and comparison."""
    all_verified: bool
    """Whether every acknowledged write was looked for in the data of some node."""
    lost_in_power_failure: bool
    """Whether a power failure lost writes. ``lost_as_configured`` is then a lower bound."""

    @property
    def losses(self) -> list[DataLoss]:
        """The result for each kind of data that was verified, beginning with the main workload."""
        losses = sorted(self.features.contribution.losses, key=lambda loss: bool(loss.subject))
        return losses if losses and not losses[0].subject else [_direct_loss(self), *losses]

    @property
    def loss(self) -> DataLoss:
        """The worst of ``losses``, with the total number of lost writes and messages."""
        losses = self.losses
        worst = min(losses, key=lambda loss: loss.rank)
        if self.damaged:
            worst = DataLoss(LossKind.UNKNOWN, "the journal is damaged")
        return replace(worst, count=sum(loss.count for loss in losses))

    @property
    def worst_outage(self) -> Longest | None:
        """The outage that tables show, or None if there was only a short pause.

        It is the application's, unless that of the nodes or of another client is certainly longer.
        """
        outage = longest(self.measurements, "outage")
        application = self.features.contribution.application_outage
        if application and application.occurred and outage:
            is_longest = outage.bounds.lo <= application.bounds.hi
            return Longest(application.bounds, APPLICATION) if is_longest else outage
        is_detected = outage and outage.bounds.lo > (self.shortest_outage or _PAUSE)
        return outage if is_detected or self.outage_bounds else None

    @property
    def timings(self) -> dict[str, Longest]:
        """The longest failover, outage and exit latency, and each further value of the history."""
        timings = {}
        if (slowest := self.slowest) and slowest.elected:
            is_open = any(failover.unobserved for failover in self.not_replaced)
            bounds = Interval(slowest.elected.lo, math.inf) if is_open else slowest.elected
            timings["failover"] = Longest(bounds, Owner("", slowest.group))
        for node, took in [*self.exit_latencies.items()][:1]:
            with_unobserved = longest_of([took, self.longest["exit"]]) or took
            timings["exit"] = Longest(with_unobserved, Owner("", node))
        keys = dict.fromkeys(["outage", *(each.key for each in self.measurements if each.tracked)])
        timings |= {key: it for key in keys if (it := longest(self.measurements, key))}
        return timings | ({"outage": outage} if (outage := self.worst_outage) else {})

    @property
    def has_direct_writes(self) -> bool:
        """Whether the main workload consists of key-value writes, and not of messages."""
        return not self.features.scope.messaging.only_messages

    def is_unknown(self, subject: str) -> bool:
        """Return whether the claim of a check, limit or comparison is unknown in any drill."""
        return any(claim.subject == subject for claim in unknowns(self.claims))

    @property
    def exit_latencies(self) -> dict[str, Interval]:
        """The longest exit latency of each node that was asked to shut down, slowest node first."""
        latencies: dict[str, Interval] = {}
        for exit_ in self.exits:
            if took := longest_of([latencies.get(exit_.node), exit_.stop_time]):
                latencies[exit_.node] = took
        return dict(sorted(latencies.items(), key=lambda item: -item[1].hi))

    @property
    def has_failed(self) -> bool:
        """Whether the verdict is FAIL, so that reports show the findings before the measurements."""
        return self.verdict is Verdict.FAIL

    @property
    def only_handovers(self) -> bool:
        """Whether there were failovers, and each ended before the old leader had exited."""
        slowest = self.slowest
        return bool(
            slowest and slowest.counts_from == "exit" and slowest.elected and not slowest.elected.hi
        )


class Ending(Record, frozen=True, kw_only=True):
    """The facts about a single run as a whole. A series of runs has the defaults.

    Attributes:
        argv: The run's command line, if the journal records it.
        exit_code: None if the journal does not record the end of the run.
        diagnosis: Why nodes could not be read, if that ended the run, such as "no login was set".
        failed_fast: Why `--fail-fast` cut a drill short, and any error in restoring the cluster.
        waited: The seconds from the launch of the command to the verdict, if both are recorded.
        final: How the run left the cluster, including the problems that only the checks found.
    """

    argv: tuple[str, ...] = ()
    exit_code: int | None = None
    diagnosis: str = ""
    failed_fast: str = ""
    waited: float | None = None
    final: FinalState | None = None


class VerdictSummary(Ending, frozen=True):
    """The key results of a run: ``drills`` has them per drill, and ``whole`` combines them.

    ``cluster`` is the product and its version, and ``nodes`` are the node names.
    """

    run: str
    whole: DrillSummary
    drills: tuple[DrillSummary, ...]
    cluster: str
    nodes: tuple[str, ...]
    simulated: tuple[str, ...] = ()
    """The nodes that ran a simulator instead of the real product."""
    write_rate: WriteRate | None = None
    """The lowest write rate of a drill, relative to the requested rate, if it is worth reporting."""
    recommendations: tuple[Recommendation, ...] = ()
    system: str = ""
    """The name of the product's adapter."""
    not_run: tuple[NotRun, ...] = ()
    """The requested drills that never started."""
    broken_nodes: tuple[str, ...] = ()
    """The nodes that need a repair. No output then suggests another drill."""
    analyses: tuple[NodeAnalysis, ...] = ()
    """The log analysis of each node, over the drills that expect `returns-to-normal`."""


def _direct_loss(drill: DrillSummary) -> DataLoss:
    of, allowed = f"of {drill.acknowledged} acknowledged writes", drill.lost_as_configured
    age = f", the oldest written {drill.oldest_lost:.1f} s before the leader was lost"
    age *= bool(drill.oldest_lost)
    is_partial = bool(drill.unread) or not drill.all_verified
    if missing := ", ".join(
        f"{node} is missing {'at least ' * (node in drill.unread)}{count}"
        for node, count in drill.lost.items()
        if count
    ):
        more = f"; {allowed} more were lost as the configuration allows" * bool(allowed)
        count = max(drill.lost.values()) + allowed
        return DataLoss(LossKind.LOST, f"{missing} {of}{more}{age}", count, is_partial=is_partial)
    if allowed:
        text = f"{'at least ' * (is_partial or drill.lost_in_power_failure)}{allowed} {of}"
        text += direct_path(drill.loss_origins, allowed) + age
        return DataLoss(LossKind.ALLOWED, text, allowed, is_partial=is_partial)
    if not drill.acknowledged:
        return DataLoss(LossKind.UNTESTED, "no write was acknowledged")
    if not drill.lost:
        text = f"the {drill.acknowledged} acknowledged writes were not verified, because no node's data was read completely after writes stopped"
    elif drill.unread:
        text = f"none {of} on the nodes that were read; {', '.join(drill.unread)} could not be read completely"
    elif is_partial:
        text = f"not all {of} were verified"
    else:
        return DataLoss(LossKind.NONE, f"none {of}")
    return DataLoss(LossKind.UNKNOWN, text)


def is_clean(exit_: Exit) -> bool:
    """Return whether a node's process ended in a way that is no cause for concern.

    That is the case after a graceful shutdown, after a SIGKILL from the drill, and after the drill
    removed the node from the cluster.
    """
    killed = exit_.kind is ExitClass.KILLED and exit_.signal == "KILL"
    return exit_.kind is ExitClass.GRACEFUL or killed or exit_.process.ended_by_removal
