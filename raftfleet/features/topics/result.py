"""The longest outage of each of the application's topics and queues in a drill."""

import math
from collections import defaultdict
from collections.abc import Iterable, Iterator, Sequence
from functools import cache
from typing import Final, Self

from msgspec.structs import replace

from raftfleet.domain.claims import Evidence, UnknownClaim
from raftfleet.domain.cluster.cluster_state import SETTLES
from raftfleet.domain.cluster.dynamic_groups import needed_to_write, newest_status, some_of
from raftfleet.domain.limits import SHORTEST_SEEN
from raftfleet.domain.values import Interval, majority
from raftfleet.judge.analysis.client_outages import excluded_in
from raftfleet.judge.analysis.feature_results import FeatureResult
from raftfleet.judge.analysis.measurements import Measurement, Owner
from raftfleet.judge.analysis.outage_meter import OutageMeter, Pause
from raftfleet.judge.analysis.outages import outage_cause
from raftfleet.judge.analysis.roles import DATA_LEADER
from raftfleet.judge.analysis.spans import TimeSpan, joined, longest_of, within, without
from raftfleet.util.record import Record
lazy from raftfleet.judge.analysis.drill import DrillFacts

from .analysis import Periods, downtimes, leaderships, more_than, reassigned
from .domain import is_of_application, is_of_drill
from .events import DataLeaderSelected, TopicsListed, TopicsMoved

__all__ = ["TOO_FEW_REPLICAS", "TopicOutage", "Topics", "merged"]

TOO_FEW_REPLICAS: Final = "too few replicas"
_NO_LEADER: Final = "no leader"
_NOT_IN_SYNC: Final = "no leader, or too few in-sync replicas"


class TopicOutage(Record, frozen=True):
    """The longest time for which some partitions or queues could accept no message.

    Attributes:
        lasted: Its bounds in seconds. There is no upper bound if it outlasted the drill.
        counted: Its bounds without the time in which the drill left the cluster no quorum.
        cause: The fault to which it is attributed, such as "kill of n1", or "".
    """

    names: tuple[str, ...]
    reason: str
    lasted: Interval
    counted: Interval
    start: float
    cause: str


class Topics(FeatureResult, frozen=True):
    """The availability of the application's partitions, queues and streams.

    Attributes:
        observed: The names of those whose leaders were observed.
        unobserved: The names of the others that can fail over. Their elections are not measured.
        problems: Why a node's topics could not be listed.
        faulted_leaders: The drill's target nodes that led some of them.
    """

    outages: tuple[TopicOutage, ...] = ()
    observed: tuple[str, ...] = ()
    unobserved: tuple[str, ...] = ()
    problems: tuple[str, ...] = ()
    faulted_leaders: tuple[str, ...] = ()

    @classmethod
    def of(cls, drill: DrillFacts) -> Self:
        """Measure the topics and queues in one drill."""
        problems = tuple(f"{e.node}: {e.problem}" for e in drill.of(TopicsListed) if e.problem)
        topics, moves = _topics(drill), drill.of(TopicsMoved)
        leaders = _faulted_leaders(drill, topics)
        if not topics:
            return cls(problems=problems, faulted_leaders=leaders)
        measure, polled = _Measurement(drill), {name for move in moves for name in move.names}
        return cls(
            tuple(filter(None, [*map(measure.outage, topics), *map(measure.election, moves)])),
            tuple(topic.name for topic in topics if topic.observed or topic.name in polled),
            tuple(t.name for t in topics if t.spare and not (t.observed or t.name in polled)),
            problems,
            leaders,
        )

    @property
    def claims(self) -> list[UnknownClaim]:
        """The topics whose elections were not measured."""
        names = some_of(sorted({*self.unobserved}), 3)
        reason = "their leaders were not observed"
        return (
            [UnknownClaim(f"elections of {names}", reason, minor=True)] if self.unobserved else []
        )

    @property
    def faulted_roles(self) -> Sequence[str]:
        """The data leader, if a target node had that role."""
        return (DATA_LEADER,) if self.faulted_leaders else ()

    def in_brief(self) -> Self:
        """Return the result with one outage for each reason."""
        return replace(self, outages=tuple(merged(self.outages)), observed=())

    def measurements(self, drill: DrillFacts) -> Iterator[Measurement]:
        """Yield the longest outage of any topic or queue."""
        del drill
        names = {*self.observed, *(name for outage in self.outages for name in outage.names)}
        if names or self.problems:
            yield Measurement(
                "outage",
                "topics-available",
                longest_of(outage.counted for outage in self.outages) or Interval(0.0, 0.0),
                Evidence(len(names), "topic"),
                Owner("your topics and queues", "topics"),
                missing="the topics and queues could not be listed" if self.problems else "",
                total=longest_of(outage.lasted for outage in self.outages),
            )


def merged(outages: Iterable[TopicOutage]) -> list[TopicOutage]:
    """Return one outage for each reason, with all names and the longest duration. The worst is first."""
    by_reason = defaultdict(list)
    for outage in sorted(outages, key=lambda outage: -outage.counted.lo):
        by_reason[outage.reason].append(outage)
    return [
        replace(
            similar[0],
            names=tuple(sorted({name for outage in similar for name in outage.names})),
            lasted=longest_of(outage.lasted for outage in similar) or similar[0].lasted,
            counted=longest_of(outage.counted for outage in similar) or similar[0].counted,
        )
        for similar in by_reason.values()
    ]


class _Topic(Record, frozen=True):
    """A partition or queue with replicas on ``nodes``, of which it can lose ``spare``."""

    name: str
    nodes: tuple[str, ...]
    spare: int
    observed: bool
    assigned: bool = False


def _topics(drill: DrillFacts) -> list[_Topic]:
    """Return the application's topics from the status, and from the nodes' lists if it omits them."""
    state, listings, topics = drill.after, drill.of(TopicsListed), []
    # A Raft group that the complete lists omit is internal, such as RabbitMQ's stream coordinator.
    is_complete = listings and not any(listing.problem for listing in listings)
    listed = {name for listing in listings for name in listing.replicas}
    moved = reassigned(drill)
    for name, group in state.dynamic.items():
        is_internal = is_complete and name not in listed and name in drill.before.dynamic
        if group.created < drill.end - SETTLES and not is_internal:
            # Without `min.insync.replicas`, only the loss of all replicas is certain to stop it.
            is_known = not (group.assigned and newest_status(state, name).min_in_sync_unknown)
            spare = len(group.replicas) - (needed_to_write(state, name) if is_known else 1)
            if name in moved:  # only its leaders are evidence
                spare = len(group.replicas)
            observed = is_known and state.nodes.keys() >= {*group.replicas}
            topics.append(_Topic(name, group.replicas, spare, observed, group.assigned))
    holders = defaultdict(list)
    for listing in listings:
        for name, count in listing.replicas.items():
            if name not in state.dynamic:
                holders[name, count].append(listing.node)
    for (name, count), nodes in holders.items():
        topics.append(_Topic(name, tuple(nodes), count - majority(count), observed=False))
    own = {*state.own_partitions}
    return [topic for topic in topics if not is_of_drill(topic.name) and topic.name not in own]


def _faulted_leaders(drill: DrillFacts, topics: Iterable[_Topic]) -> tuple[str, ...]:
    names = {topic.name for topic in topics if is_of_application(topic.name)}
    selected = {event.node for event in drill.of(DataLeaderSelected) if event.count}
    return tuple(
        left.node
        for left in drill.leadership_changes.departed
        if left.node in selected or names.intersection(left.groups)
    )


class _Measurement:
    """Measures the topics of one drill. Thousands of them share a few placements and periods."""

    def __init__(self, drill: DrillFacts) -> None:
        self._drill = drill
        self._meter = OutageMeter(drill.observation_gaps.suspensions)
        self._down = downtimes(drill)
        self._led = leaderships(drill, self._down)
        self._excluded = cache(excluded_in(drill))
        self._short = cache(self._short_of_replicas)
        self._cause = cache(lambda lo, hi: outage_cause(drill, lo, hi))

    def outage(self, topic: _Topic) -> TopicOutage | None:
        """Return the longest outage of a topic, or None if it had none."""
        drill, short = self._drill, self._short(topic.nodes, topic.spare)
        certain, possible, start = short.certain, short.possible, drill.start
        if topic.observed:
            led, always = self._led[topic.name], [(-math.inf, math.inf)]
            # It can have been created, or the cluster started, during the drill.
            start = max(start, min((lo for lo, _ in led.certain), default=start))
            gaps = [gap for n in topic.nodes for gap in drill.observation_gaps.nodes.get(n, ())]
            certain = joined([*certain, *without(always, [*led.possible, *gaps])])
            possible = joined([*possible, *without(always, led.certain)])
        certain, possible = (within(spans, start, drill.end) for spans in (certain, possible))
        if not possible:
            return None
        lo, hi = max(certain or possible, key=lambda span: span[1] - span[0])
        if _longest(within(short.certain, lo, hi)) > SHORTEST_SEEN:
            reason = TOO_FEW_REPLICAS
        else:
            reason = _NOT_IN_SYNC if topic.assigned else _NO_LEADER
        is_unended = any(b >= drill.end and b - a > SHORTEST_SEEN for a, b in certain)
        outages = [
            self._meter.measure(
                Pause(a, b), within(certain, a, b), is_open=is_unended and b >= drill.end
            )
            for a, b in joined([*possible, *certain])
        ]
        lasted = longest_of(outage.duration() for outage in outages) or Interval(0.0, 0.0)
        counted = longest_of(outage.duration(self._excluded) for outage in outages) or lasted
        return TopicOutage((topic.name,), reason, lasted, counted, lo, self._cause(lo, hi))

    def election(self, move: TopicsMoved) -> TopicOutage | None:
        """Return how long the slowest polled topics had no leader, or None if theirs stayed up."""
        down, moved = self._down[move.node], move.moved or math.inf
        began = max((lo for lo, _ in down.possible if lo < min(moved, move.t)), default=None)
        if began is None:
            return None
        leaderless = within(down.certain, began, move.pending)
        lasted = self._meter.measure(Pause(began, moved), leaderless).duration()
        cause = self._cause(began, move.t)
        return TopicOutage(move.slowest, _NO_LEADER, lasted, lasted, began, cause)

    def _short_of_replicas(self, nodes: tuple[str, ...], spare: int) -> Periods:
        down = [self._down[node] for node in nodes if node in self._down]
        return Periods(
            more_than(spare, (node.certain for node in down)),
            more_than(spare, (node.possible for node in down)),
        )


def _longest(spans: Sequence[TimeSpan]) -> float:
    return max((hi - lo for lo, hi in spans), default=0.0)
