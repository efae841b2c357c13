"""The journal events that connect a run with the history of its cluster."""

import enum
from typing import Final

from msgspec import field

from raftfleet.domain.audit import AuditFinding
from raftfleet.domain.state.definitions import StartPassword
from raftfleet.domain.state.deletions import DeletionEvidence, EvictionCounters
from raftfleet.domain.state.user_data import Activity, DataState, Usage

from .events import Event

__all__ = [
    "REGRESSION_CHECK",
    "EvictionsRead",
    "FaultsPermitted",
    "HistoryUnavailable",
    "Moment",
    "RegressionOpen",
    "RisksFound",
    "StateRecorded",
    "TimingsCompared",
]

REGRESSION_CHECK: Final = "no-regression"
"""The name of the check that reports each `RegressionOpen`."""


class Moment(enum.StrEnum):
    """When a state was read. The state at a gate is recorded only if it stopped the drill."""

    BEFORE = "before"
    GATE = "gate"
    AFTER = "after"
    RESTORED = "restored"
    """After a procedure, in the other cluster into which it has restored a backup."""


class StateRecorded(Event, frozen=True, kw_only=True, tag="history.state"):
    """The state of the cluster, for comparison with a later state of this drill or with other runs.

    Attributes:
        state: The nodes' configuration and the drill's variables, as a `analysis.settings_state.State`.
        activity: The objects that shrank or disappeared while this state was read repeatedly.
        usage: The objects that are in use. It is None in a first state, and until release 1.6.0.
        down: The nodes that ran before the drill, and have no process now.
        rejecting: The last error of each node that served writes before the drill, and still
            rejected them when the wait for it ended.
        absent: The nodes of the inventory that are not expected to run.
        unchecked: The reason for each audit rule that could not be evaluated on every node.
        failing_rules: The rules of which a new finding is a violation.
        expected_losses: The value of `raft_expected_losses`.
        accepted_losses: The objects whose loss `accepted_failures` or `accepted_findings` accepts.
        compares: The value of `raft_compare_state`.
        wiped: Whether the drill has wiped every node since its first state.
        evidence: The replicas' evidence about an apparent loss, if it was collected.
        start_passwords: The passwords that each node's next start would set, in the first state.
        restarted: The nodes that have stopped or started since the first state. It is recorded
            only if a password has changed.
        start_commands: The user's commands that these nodes run when they stop or start.
    """

    state: dict[str, dict[str, dict[str, str | None]]]
    fail_on_regression: bool = False
    moment: Moment = Moment.BEFORE
    data: DataState = DataState()
    activity: tuple[Activity, ...] = ()
    usage: Usage | None = None
    down: tuple[str, ...] = ()
    rejecting: dict[str, str] = field(default_factory=dict)
    absent: tuple[str, ...] = ()
    findings: tuple[AuditFinding, ...] = ()
    unchecked: dict[str, str] = field(default_factory=dict)
    failing_rules: tuple[str, ...] = ()
    expected_losses: tuple[str, ...] = ()
    accepted_losses: tuple[str, ...] = ()
    compares: bool = True
    wiped: bool = False
    evidence: DeletionEvidence | None = None
    start_passwords: dict[str, tuple[StartPassword, ...]] = field(default_factory=dict)
    restarted: tuple[str, ...] = ()
    start_commands: tuple[str, ...] = ()


class EvictionsRead(Event, frozen=True, kw_only=True, tag="history.evictions"):
    """The counters of the nodes that can evict any key, before the first write and after a read-back.

    ``missing`` has the test keys that no node had at the end of that ``round``. ``ended`` has the
    last sample of each process that no longer responds. ``uncounted`` estimates the most keys that
    these processes can have evicted after their last samples. ``commands`` has the user's tasks and
    hooks that ran in the drill, if any client has sent a deletion.
    """

    round: int
    missing: tuple[str, ...]
    before: dict[str, EvictionCounters]
    after: dict[str, EvictionCounters]
    ended: tuple[EvictionCounters, ...] = ()
    uncounted: int = 0
    commands: tuple[str, ...] = ()


class RisksFound(Event, frozen=True, kw_only=True, tag="audit.risks"):
    """The audit before a drill reported findings whose effect the drill can trigger."""

    findings: tuple[AuditFinding, ...]


class FaultsPermitted(Event, frozen=True, kw_only=True, tag="audit.permitted"):
    """The drill runs despite a finding, because `accepted_findings` gives up its ``items``."""

    rule: str
    items: tuple[str, ...]


class HistoryUnavailable(Event, frozen=True, kw_only=True, tag="history.unavailable"):
    """The run could not be added to the history, so it was not checked for regressions."""

    reason: str


class TimingsCompared(Event, frozen=True, kw_only=True, tag="history.compared"):
    """The history had enough runs to compare each of a drill's ``timings``, and none has regressed.

    ``drill_seq`` is the ``seq`` of the drill's `DrillStarted` event.
    """

    drill_seq: int
    timings: int


class RegressionOpen(Event, frozen=True, kw_only=True, tag="history.regression"):
    """After this run was added, the history had an open regression for one of its drills.

    Attributes:
        drill_seq: The ``seq`` of the drill's `DrillStarted` event.
        cluster: The cluster's label in the history.
    """

    drill_seq: int
    cluster: str
    measure: str
    text: str
