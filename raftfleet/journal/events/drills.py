"""Events about drills and their verdicts."""

import datetime as dt

import msgspec

from raftfleet.domain.run_kinds import RunKind, run_kind

from .base import Event

__all__ = [
    "Acceptance",
    "DrillEnded",
    "DrillStarted",
    "FailuresAccepted",
    "FindingMade",
    "LeftoverHealed",
    "PeriodShortened",
    "VerdictGiven",
    "ViolationSeen",
    "WritesAdded",
    "WritesSkipped",
]


class DrillStarted(Event, frozen=True, kw_only=True, tag="drill.started"):
    """A drill started, with these checks and limits. Earlier events are setup and are not checked.

    Attributes:
        drill: The drill's ID.
        expects: The checks that must pass.
        forbids: The checks whose warnings count as violations.
        evidence: The minimum counts, such as of acknowledged writes, that a pass requires.
        budget: Limits in seconds. ``outage`` limits how long writes may stall, and ``failover`` how
            long a Raft group may take to elect a new leader.
        watch: How long the cluster is observed after the last fault is undone.
        leaves: Whether the drill leaves the cluster ``running`` or ``down``.
        allow_quorum_loss: Whether faults are allowed to break the quorum.
        keep_data: Whether the written keys stay in the cluster. None if the journal does not record
            it.
        stated: For each limit that the user set explicitly, how it was set. Such a limit is
            enforced regardless of ``expects``.
        observes: Whether raftfleet only observes a procedure of the user. See ``run_kind``.
        known_defects: The names of the log rules whose problems are not regressions.
        accepted_defects: The names of the log rules whose problems cause only warnings.
        standard: Whether the standard checks and the usual evidence apply, in addition to
            ``expects`` and ``evidence``.
        disables: The checks that the drill switches off.
        misnamed_limits: The warnings about variables that only resemble a limit.
    """

    drill: str
    expects: tuple[str, ...]
    forbids: tuple[str, ...] = ()
    evidence: dict[str, int] = {}
    budget: dict[str, float] = {}
    watch: float = 0.0
    leaves: str = "running"
    allow_quorum_loss: bool = False
    keep_data: bool | None = None
    stated: dict[str, str] = {}
    observes: bool = False
    known_defects: tuple[str, ...] = ()
    accepted_defects: tuple[str, ...] = ()
    standard: bool = False
    disables: tuple[str, ...] = ()
    misnamed_limits: tuple[str, ...] = ()

    @property
    def run_kind(self) -> RunKind:
        """The rules that differ between a drill and an observation."""
        return run_kind(observes=self.observes)

    def limit_source(self, key: str, seconds: float) -> str:
        """Return how the user set a time limit, or only its ``seconds`` if that is not recorded."""
        return self.stated.get(key, f"limit {seconds:g} s")


class WritesAdded(Event, frozen=True, kw_only=True, tag="drill.writes_added"):
    """A client that the drill did not request writes, so that lost data is detected.

    ``client`` is its label in findings, or "" for the direct writes.
    """

    client: str = ""


class WritesSkipped(Event, frozen=True, kw_only=True, tag="drill.writes_skipped"):
    """A drill that does not require writes runs without them."""

    reason: str


class PeriodShortened(Event, frozen=True, kw_only=True, tag="drill.period_shortened"):
    """A drill has only restarted nodes, and they agree again, so that its writes can end.

    ``seconds`` replaces the drill's ``watch``.
    """

    seconds: float


class ViolationSeen(Event, frozen=True, kw_only=True, tag="drill.violation_seen"):
    """A violation became certain while the run was in progress. The verdict does not depend on it."""

    check: str
    message: str


class DrillEnded(Event, frozen=True, kw_only=True, tag="drill.ended"):
    """A drill ended. If it was aborted, ``aborted`` is the message and ``causes`` has each `Cause`."""

    drill: str
    aborted: str = ""
    causes: tuple[str, ...] = ()


class Acceptance(msgspec.Struct, frozen=True, kw_only=True):
    """An entry of `accepted_failures`: a known failure that does not fail `raftfleet validate`.

    It is valid up to and including the day ``expires``. It covers the violations of ``check`` in
    ``drill``, or those of all checks if ``check`` is empty. An entry with ``items`` covers no
    violation. The drill expects the loss of these objects instead.
    """

    drill: str
    reason: str
    expires: dt.date
    check: str = ""
    items: tuple[str, ...] = ()


class FailuresAccepted(Event, frozen=True, kw_only=True, tag="drill.failures_accepted"):
    """The cluster's `accepted_failures` at the time of the run. They do not change a verdict."""

    entries: tuple[Acceptance, ...]


class FindingMade(Event, frozen=True, kw_only=True, tag="check.finding"):
    """A finding that a check reported when the drill was judged at the end of the run."""

    drill: str
    check: str
    severity: str
    message: str
    node: str | None = None
    group: str | None = None
    at: float | None = None
    cause: str = ""


class VerdictGiven(Event, frozen=True, kw_only=True, tag="verdict.given"):
    """The verdict that a drill received at the end of the run."""

    drill: str
    verdict: str


class LeftoverHealed(Event, frozen=True, kw_only=True, tag="cluster.leftover_healed"):
    """raftfleet found, or cleaned up, something that an earlier interrupted run left behind.

    An example is a fault that was still active. ``text`` describes what was found or done.
    """

    text: str
