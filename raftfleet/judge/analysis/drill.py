"""The facts that checks need about one drill, such as its failovers and outages.

Each fact is computed from the journal on first use.
"""

from collections.abc import Callable, Iterator, Mapping, Sequence
from functools import cached_property
from typing import Any, cast

from raftfleet.domain.cluster.cluster_state import ClusterState
from raftfleet.domain.values import Interval
from raftfleet.features import provided_classes
from raftfleet.journal.error_events import is_thread_failure
from raftfleet.journal.events import NodeStarted
from raftfleet.journal.fold import fold
lazy from raftfleet.journal.reader import Span

from .allowed_losses import AllowedLosses
from .data_resets import Emptied, emptied, unrecorded_generations
from .evictions import eviction_policy
from .failovers import LeadershipChanges, leadership_changes
from .failsafe import FailsafeOutage, failsafe_outages
from .fault_periods import FaultPeriod, fault_periods
from .feature_results import FeatureResult, FeatureResults, Substitute, WorkloadResult
from .log_lines import LogLines, log_lines
from .lost_load import with_lost_load
from .lost_writes import StoresChecked, check_stores
from .observation_gaps import ObservationGaps
from .outages import Outage, outages
from .rejoins import catch_ups
from .replica_reads import ReadRound, rounds
from .spans import joined, within
from .stale_leaders import StaleLeader, stale_leaders
from .takeovers import Takeover, takeovers
from .window import Window
from .write_paths import WritePath, direct_path
lazy from .run import Run

__all__ = ["DrillFacts", "drills_of"]


class DrillFacts(Window, frozen=True, dict=True, weakref=True):
    """One drill's journal events, plus facts derived from them such as failovers and outages."""

    @cached_property
    def _derived(self) -> dict[object, Any]:
        return {}

    def derived[T](self, derive: Callable[[DrillFacts], T]) -> T:
        """Return ``derive(self)``, which is computed only once."""
        if derive not in self._derived:
            self._derived[derive] = derive(self)
        return cast("T", self._derived[derive])

    def result[R: FeatureResult](self, kind: type[R]) -> R:
        """Return the result of one feature, such as ``drill.result(Watches)``."""
        return self.derived(kind.of)

    @cached_property
    def features(self) -> FeatureResults:
        """The results of all features."""
        kinds = provided_classes("result", FeatureResult)
        return FeatureResults({kind: self.result(kind) for kind in kinds})

    @cached_property
    def workloads(self) -> Sequence[WorkloadResult]:
        """The results of the features that run their own clients."""
        return [self.result(kind) for kind in provided_classes("result", WorkloadResult)]

    @cached_property
    def _substitute(self) -> Substitute | None:
        return next(filter(None, (workload.substitute(self) for workload in self.workloads)), None)

    @property
    def has_only_messages(self) -> bool:
        """Whether the drill is judged by its messages, because it has no key-value writes."""
        return self._substitute is not None

    @cached_property
    def observation_gaps(self) -> ObservationGaps:
        """The periods in which nodes that should have been reachable did not respond to polls."""
        return ObservationGaps(self)

    @cached_property
    def acknowledged(self) -> Sequence[float]:
        """The sorted times at which writes were acknowledged, or messages if the drill has no writes."""
        return self._substitute.acknowledged if self._substitute else super().acknowledged

    @cached_property
    def outages(self) -> tuple[Outage, ...]:
        """The periods without an acknowledged write, for each node and for the whole cluster.

        For a drill without key-value writes, these are the stalls of its producers and consumers.
        """
        if self._substitute:
            return self._substitute.outages
        return tuple(outages(self, self.observation_gaps, self.stale_leaders))

    @cached_property
    def failsafe_outages(self) -> tuple[FailsafeOutage, ...]:
        """The periods in which a leader in failsafe mode could not reach its DCS.

        The DCS is the configuration store that holds the leader lock. In failsafe mode, the leader
        must keep accepting writes without it.
        """
        return tuple(failsafe_outages(self, self.observation_gaps))

    def excluded_from_limits(self, lo: float, hi: float) -> Interval:
        """Return how many seconds between ``lo`` and ``hi`` do not count against time limits.

        These are the seconds in which injected faults left the cluster without a quorum, so that it
        could neither elect a leader nor accept writes. The result is a range, because a node may
        have returned before raftfleet could observe it.
        """
        tolerated = [outage.fault for outage in self.failsafe_outages]
        late = [span for spans in self.observation_gaps.late_returns.values() for span in spans]
        at_most = self.without_quorum(lo, hi, tolerated=tolerated)
        doubtful = joined(within(late, lo, hi))
        in_doubt = sum(self.without_quorum(*span, tolerated=tolerated) for span in doubtful)
        return Interval(0.0 if self.holes else max(0.0, at_most - in_doubt), at_most)

    @cached_property
    def fault_periods(self) -> Sequence[FaultPeriod]:
        """The periods in which a fault was active or a node was down."""
        return fault_periods(self)

    @cached_property
    def write_paths(self) -> Sequence[WritePath]:
        """The drill's direct writes, its writes through each client endpoint, and its messages."""
        others = (path for workload in self.workloads for path in workload.paths(self))
        return (*direct_path(self, self.observation_gaps), *others)

    @cached_property
    def emptied(self) -> tuple[Emptied, ...]:
        """The nodes that were wiped, or started with empty data, during the drill."""
        return tuple(emptied(self))

    @cached_property
    def leadership_changes(self) -> LeadershipChanges:
        """The failovers and other leadership changes of the drill."""
        return leadership_changes(self, self.observation_gaps)

    @cached_property
    def caught_up(self) -> Mapping[int, Interval]:
        """The time at which each restarted process had caught up with the leaders' logs.

        The key is the `NodeProcess.index` of the process.
        """
        return catch_ups(self)

    @cached_property
    def read_rounds(self) -> list[ReadRound]:
        """The results of reading the test data back from the nodes.

        The reads are grouped into rounds, and each round reads a node at most once.
        """
        return rounds(self)

    @cached_property
    def log_lines(self) -> Sequence[LogLines]:
        """The nodes' log lines, with similar lines of the same node grouped together."""
        return tuple(log_lines(self))

    @cached_property
    def allowed_losses(self) -> AllowedLosses:
        """The acknowledged writes that the system's configuration allows it to lose."""
        may_lose = self.cluster.may_lose if self.cluster else None
        changes = takeovers(self, self.leadership_changes) if may_lose else []
        may_forget = self.cluster.may_forget if self.cluster else None
        power_cuts = [
            Takeover("", ", ".join(fault.targets), "", fault.confirmed, fault.confirmed.hi)
            for fault in self.faults
            if fault.kind == "power-off" and fault.confirmed
        ]
        eviction, starts = eviction_policy(self), [event.at.lo for event in self.of(NodeStarted)]
        return AllowedLosses(may_lose, changes, may_forget, power_cuts, eviction, starts=starts)

    @cached_property
    def stores_checked(self) -> StoresChecked:
        """The lost writes and other defects found by comparing each node's data with the writes sent."""
        checked = check_stores(
            self, self.read_rounds, self.run.writes, self.allowed_losses, self.leadership_changes
        )
        return with_lost_load(checked, self, self.read_rounds, self.allowed_losses)

    @cached_property
    def stale_leaders(self) -> tuple[StaleLeader, ...]:
        """The periods in which a failed or replaced leader acknowledged writes that are lost."""
        return tuple(stale_leaders(self, self.leadership_changes, self.stores_checked))


def drills_of(run: Run, first: int = 0, until: int | None = None) -> Iterator[DrillFacts]:
    """Yield the facts (failovers, outages and so on) of each drill in a run, in order.

    ``first`` and ``until`` select drills by position, as in a slice. Finish checking each drill
    before requesting the next, because advancing the iterator adds the next drill's writes to
    `Run.writes`, which all drills share.
    """
    events, cluster_state, position = run.journal.events, ClusterState(), 0
    for number, span in enumerate(run.journal.spans[:until]):
        between = events[position : span.start]
        run.writes.add(between)
        facts = _facts(run, span, fold(between, cluster_state))
        run.writes.add(facts.events)
        if number < first:
            cluster_state = fold(facts.events, facts.before)
        else:
            yield facts
            cluster_state = facts.after
        run.writes.add(facts.afterwards)
        cluster_state, position = fold(facts.afterwards, cluster_state), span.until
        del facts  # keeps only one drill in memory


def _facts(run: Run, span: Span, before: ClusterState) -> DrillFacts:
    # Measurements are unreliable once a background thread has died, and no further drill follows.
    for index, event in run.journal.notable_between(span.start, span.end or span.until):
        if is_thread_failure(event):
            span = span._replace(end=None, until=index + 1)
            break
    recorded = run.journal.events[span.start : span.until]
    facts = DrillFacts(run, span, recorded, before)
    if not facts.drill.run_kind.excuses_own_damage:
        return facts
    generations = unrecorded_generations(facts, facts.emptied)
    return DrillFacts(run, span, recorded, before, generations) if generations else facts
