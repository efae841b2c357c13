"""The result of a validation. These types are also the format of `result.json`."""

import enum
from collections import Counter
from collections.abc import Iterable

import msgspec

from raftfleet.domain.audit import Audit
from raftfleet.domain.drill_names import listed_name
from raftfleet.domain.recommendations import Recommendation
from raftfleet.domain.state.settings_state import State
from raftfleet.errors import ExitCode
from raftfleet.journal.events.drills import Acceptance
from raftfleet.judge.analysis.contribution import DataLoss
from raftfleet.judge.analysis.scope import MessagingScope
from raftfleet.judge.history.samples import Sample
from raftfleet.judge.verdict import Severity, Verdict

__all__ = [
    "AttemptResult",
    "Bounds",
    "Change",
    "ClusterResult",
    "DrillResult",
    "Objective",
    "Outcome",
    "Problem",
    "Result",
    "tally",
]

type Bounds = tuple[float, float | None]
"""The lower and upper bound of a duration in seconds. None means that there is no upper bound."""


class Outcome(enum.StrEnum):
    """Whether a drill passed on one cluster, failed, was inconclusive, did not apply or did not run."""

    PASSED = "passed"
    FAILED = "failed"
    INCONCLUSIVE = "inconclusive"
    NOT_APPLICABLE = "not applicable"
    NOT_RUN = "not run"

    @property
    def text(self) -> str:
        """The word for tables, which is the same as for the verdict of a single drill."""
        return {Outcome.PASSED: "pass", Outcome.FAILED: "fail"}.get(self, self.value)


class Problem(msgspec.Struct, frozen=True):
    """A violation, a gap in the evidence or a warning that a check reported in a drill.

    ``explains`` marks the warning that quotes the most probable cause from the nodes' logs.
    ``abort_causes`` has each `Cause` of the abort, if the problem is that the drill was aborted.
    ``is_repeat`` marks a symptom that an earlier problem states.
    """

    check: str
    severity: Severity
    message: str
    hint: str = ""
    explains: bool = False
    abort_causes: tuple[str, ...] = ()
    is_repeat: bool = False


class AttemptResult(msgspec.Struct, frozen=True, kw_only=True):
    """The outcome and the measurements of one run of a drill in `raftfleet validate`.

    An interrupted run has the outcome ``not run``, unless it had already found a violation.

    Attributes:
        run: The name of the run directory, or "" if the run ended before it had one.
        report: The relative path of the run's HTML report, or "" if it has none.
        reason: Why the run did not pass.
        failover: The slowest failover, without the time in which the drill left no quorum.
        handover: Whether each failover ended before the old leader had exited.
        untimed_failover: Whether a leader was replaced, or may have been, without a measured failover.
        expected_failover: The longest failover that the cluster's election timeouts predict.
        outage: The longest write outage, without the time in which the drill left no quorum.
        outage_of: The client that had this outage, such as "endpoint app", or "" for the nodes.
        exit: The longest exit latency after a request to shut down.
        exits: The longest exit latency of each node, slowest node first.
        latency: The p99 write latency that counts against `max_latency`, if that limit is set.
        data_loss: The longest period whose acknowledged writes were lost.
        data_loss_writes: The most acknowledged writes that one client lost.
        time_to_redundancy: The longest time from a crash or reboot until full redundancy.
        time_to_detection: The longest time from a fault until an alert fired.
        lost_writes: The number of acknowledged writes that were lost, even if the cluster's
            configuration allows the loss. It is only a lower bound unless ``is_read_back``.
        cells: The text of the drill's own table for its failover, outage, loss, exits and further
            timings. They include the time in which the drill left no quorum.
        loss: The worst result for the test data of any client and for the user's data.
        endpoints: The client endpoints whose measurements ``outage``, ``data_loss`` and
            ``lost_writes`` include. It is empty if the run measured only directly on the nodes.
        standard_client: The name in ``endpoints`` that stands for the standard client, or "".
        has_application: Whether the outage of the user's application was measured.
        application_stopped: Whether the application was not seen to write after the recovery.
        messaging: The messaging clients whose stalls and lost messages these three include, and
            those that the run left out.
        assistance: raftfleet's repairs that a real incident would not get, as a sentence, or "".
        caveats: The (label, text) of each result line that reports a problem with an endpoint, a
            messaging client, `kubectl`, a health probe or the write rate.
        samples: The timings that `--baseline` compares. Results of 1.1.0 have none.
        state: The versions and settings of the cluster, which `--baseline` also compares.
        refused: Whether the drill did not start, because the audit predicted lasting damage.
        roles: The roles of the nodes into which faults were injected, such as "leader".
        undecided_limits: The limits that applied but could not be checked, such as "outage".
        reduced_limits: The limits that were compared with less than the duration in ``cells``.
        missing_evidence: Why the run would be inconclusive even without its violations, or "".
        verified_writes: Whether any acknowledged write or message was checked for loss.
        ended: The Unix time of the run's last event.
        to_restore: How the run left the cluster, if the user has to restore it, or "".
    """

    outcome: Outcome
    run: str = ""
    report: str = ""
    reason: str = ""
    hint: str = ""
    seconds: float = 0.0
    failover: Bounds | None = None
    handover: bool = False
    untimed_failover: bool = False
    expected_failover: float | None = None
    outage: Bounds | None = None
    outage_of: str = ""
    exit: Bounds | None = None
    exits: dict[str, Bounds] = {}
    latency: Bounds | None = None
    data_loss: Bounds | None = None
    data_loss_writes: Bounds | None = None
    time_to_redundancy: Bounds | None = None
    time_to_detection: Bounds | None = None
    lost_writes: int = 0
    cells: dict[str, str] = {}
    loss: DataLoss | None = None
    endpoints: tuple[str, ...] = ()
    standard_client: str = ""
    has_application: bool = False
    application_stopped: bool = False
    messaging: MessagingScope = MessagingScope()
    problems: tuple[Problem, ...] = ()
    assistance: str = ""
    caveats: tuple[tuple[str, str], ...] = ()
    recommendations: tuple[Recommendation, ...] = ()
    samples: tuple[Sample, ...] = ()
    state: State = {}
    refused: bool = False
    roles: tuple[str, ...] = ()
    undecided_limits: tuple[str, ...] = ()
    reduced_limits: tuple[str, ...] = ()
    missing_evidence: str = ""
    verified_writes: bool = True
    ended: float = 0.0
    to_restore: str = ""

    @property
    def is_read_back(self) -> bool:
        """Whether the writes were read back completely, so that ``lost_writes`` of 0 means no loss."""
        return self.data_loss is not None and self.data_loss[1] is not None

    @property
    def violated(self) -> set[str]:
        """The names of the checks that found a violation."""
        return {p.check for p in self.problems if p.severity is Severity.VIOLATION}


class DrillResult(msgspec.Struct, frozen=True, kw_only=True):
    """The outcome of one drill on one cluster, with all its attempts in order.

    ``accepted`` holds the entries of `accepted_failures` that together cover the drill's failure.
    ``note`` reports an entry that has expired or is no longer needed. ``irrelevant`` is true if
    the drill does not apply, and the user neither named it nor could make it applicable.
    ``offered`` has the entries that would accept its remaining violations.
    """

    drill: str
    outcome: Outcome
    reason: str = ""
    hint: str = ""
    attempts: tuple[AttemptResult, ...] = ()
    accepted: tuple[Acceptance, ...] = ()
    note: str = ""
    irrelevant: bool = False
    offered: tuple[str, ...] = ()

    @property
    def name(self) -> str:
        """The drill's descriptive name."""
        return listed_name(self.drill)

    @property
    def completed(self) -> list[AttemptResult]:
        """The runs of this drill that reached a verdict, rather than being interrupted."""
        return [attempt for attempt in self.attempts if attempt.outcome is not Outcome.NOT_RUN]

    @property
    def final(self) -> AttemptResult | None:
        """The attempt that determined the outcome, or None if no attempt reached a verdict."""
        return next(reversed(self.completed), None)

    @property
    def refused(self) -> bool:
        """Whether the drill did not start, because the audit predicted lasting damage."""
        return bool(self.final and self.final.refused)

    @property
    def label(self) -> str:
        """The outcome for display, such as "fail (accepted)" or "pass (retried)"."""
        if self.refused:
            return "refused"
        remarks = ["accepted"] * bool(self.accepted) + ["retried"] * (len(self.completed) > 1)
        return f"{self.outcome.text} ({', '.join(remarks)})" if remarks else self.outcome.text


class Objective(msgspec.Struct, frozen=True, kw_only=True):
    """A limit that the user set for a cluster, such as `max_failover`, and whether the drills met it.

    ``name`` is a key of `limits:`, such as ``failover`` or ``exit``. ``limit`` is in seconds,
    except that it is a number of writes for the name ``data_loss_writes``.
    ``status`` is ``met``, ``missed`` or ``unknown``. ``worst`` is the worst measured value, and ``drill``
    names the drill that measured it. ``untested`` has the roles on which writes depend, but for which
    no drill measured the value. The limit is then not ``met``. ``only_on_nodes`` is true if no
    drill measured the outage of the application or of another client. ``excludes_time`` is true if
    ``worst`` leaves out time in which the drill left no quorum.
    """

    name: str
    limit: float
    status: str
    worst: Bounds | None = None
    drill: str = ""
    untested: tuple[str, ...] = ()
    only_on_nodes: bool = False
    excludes_time: bool = False


class ClusterResult(msgspec.Struct, frozen=True, kw_only=True):
    """The results of the drills on one cluster.

    ``problem`` explains why the cluster could not be drilled further, why no drill ran, or which
    messaging client could not send. A cluster with a problem does not pass. ``audit`` is None if
    the cluster was not audited. ``roles_not_faulted`` has the roles that no conclusive drill targeted.
    """

    name: str
    product: str
    verdict: Verdict
    drills: tuple[DrillResult, ...]
    objectives: tuple[Objective, ...] = ()
    problem: str = ""
    recommendations: tuple[Recommendation, ...] = ()
    audit: Audit | None = None
    roles_not_faulted: tuple[str, ...] = ()

    @property
    def to_restore(self) -> str:
        """How the last run left the cluster, if the user has to restore it, or ""."""
        attempts = [attempt for drill in self.drills for attempt in drill.attempts]
        return max(attempts, key=lambda attempt: attempt.ended).to_restore if attempts else ""


class Change(msgspec.Struct, frozen=True):
    """A difference between this result of `raftfleet validate` and an earlier one (`--baseline`).

    ``kind`` is ``regressed``, ``improved``, ``not compared``, or ``changed`` for a version or a
    setting. ``drill`` is empty if the difference concerns the whole cluster.
    """

    kind: str
    cluster: str
    drill: str
    text: str


class Result(msgspec.Struct, frozen=True, kw_only=True):
    """The overall result of `raftfleet validate`: its verdict, and the outcomes on each cluster.

    Attributes:
        name: The name of the directory that holds its runs and reports.
        started: The start time as Unix time.
        needs_opt_in: For each drill that was left out as risky, the `--allow` values that it needs.
        baseline: The name of the earlier result (`--baseline`) that ``changes`` refers to, or "".
        compared: The number of drills that are conclusive both here and in the baseline.
        already_complete: Whether `--continue` had nothing left to run, so that this is an old result.
        running: Whether another process is still running the validation.
    """

    name: str
    level: str
    started: float
    verdict: Verdict
    clusters: tuple[ClusterResult, ...]
    interrupted: bool = False
    needs_opt_in: dict[str, tuple[str, ...]] = {}
    baseline: str = ""
    changes: tuple[Change, ...] = ()
    compared: int = 0
    already_complete: bool = False
    running: bool = False

    @property
    def exit_code(self) -> ExitCode:
        """The exit code of `raftfleet validate`."""
        if self.interrupted:
            return ExitCode.INTERRUPTED
        codes = {Verdict.PASS: ExitCode.PASSED, Verdict.FAIL: ExitCode.DRILL_FAILED}
        return codes.get(self.verdict, ExitCode.INCONCLUSIVE)


def tally(clusters: Iterable[ClusterResult]) -> str:
    """Count the relevant drills of these clusters by outcome, as in "7 passed, 1 failed (accepted)"."""
    counts = Counter(
        "refused" if drill.refused else f"{drill.outcome}{' (accepted)' * bool(drill.accepted)}"
        for cluster in clusters
        for drill in cluster.drills
        if not drill.irrelevant
    )
    order = [f"{outcome}{suffix}" for outcome in Outcome for suffix in ("", " (accepted)")]
    return ", ".join(f"{counts[label]} {label}" for label in [*order, "refused"] if counts[label])
