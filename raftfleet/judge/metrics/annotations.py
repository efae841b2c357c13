"""Grafana annotations for a run's drills, faults and elections, computed from its journal."""

from collections.abc import Iterator, Sequence

from raftfleet.domain.cluster.cluster_state import ClusterState
from raftfleet.domain.drill_names import listed_name
from raftfleet.domain.values import Role
from raftfleet.journal.events import (
    ClusterDescribed,
    ClusterGeneration,
    Event,
    FaultConfirmed,
    FaultIntent,
    FaultUndone,
    NodeExited,
    NodeSignalled,
    ProcedureStarted,
    StatusSeen,
)
from raftfleet.util.record import Record
lazy from raftfleet.journal import Journal
lazy from raftfleet.judge.verdict import Failover, Judgement

from .run_samples import cluster_name

__all__ = ["Annotation", "marks"]


class Annotation(Record, frozen=True):
    """A graph annotation at ``begin``, or from ``begin`` to ``end``. Both are in Unix time."""

    begin: float
    text: str
    tags: tuple[str, ...]
    end: float | None = None


def marks(judgement: Judgement, journal: Journal) -> tuple[Annotation, ...]:
    """Return the Grafana annotations of a run in chronological order, tagged with the run's name."""
    events = journal.events
    if not events:
        return ()
    # Use a single clock offset for the whole run, as the backfilled metrics do.
    offset = events[0].wall - events[0].t
    remark = "" if journal.of(ProcedureStarted) else " unexpectedly"
    annotations = [*_drills(judgement), *_faults(events, remark), *_elections(judgement, events)]
    described = journal.of(ClusterDescribed)
    cluster = cluster_name(described[-1]) if described else ""
    common = ("raftfleet", *((cluster,) if cluster else ()))
    return tuple(
        Annotation(
            annotation.begin + offset,
            annotation.text,
            (*common, *annotation.tags, judgement.run),
            annotation.end + offset if annotation.end is not None else None,
        )
        for annotation in sorted(annotations, key=lambda annotation: annotation.begin)
    )


def _drills(judgement: Judgement) -> Iterator[Annotation]:
    for drill in judgement.drills:
        text = f"drill {listed_name(drill.drill)}: {drill.verdict}"
        yield Annotation(drill.start, text, ("drill", drill.drill), drill.end)


def _faults(events: Sequence[Event], remark: str) -> Iterator[Annotation]:
    """Yield a Grafana annotation for each stop signal, crash and injected fault.

    The annotation of a signal ends when the process exited. The annotation of a fault ends when the
    fault was undone. ``remark`` follows "exited" for an exit that raftfleet did not cause.
    """
    signals: dict[str, NodeSignalled] = {}
    faults: dict[str, tuple[FaultIntent, float | None]] = {}
    for event in events:
        if isinstance(event, NodeSignalled):
            signals[event.node] = event
        elif isinstance(event, NodeExited):
            gone, signalled = event.at.middle, signals.pop(event.node, None)
            if signalled is None:
                yield Annotation(gone, f"{event.node} exited{remark}", ("fault", "exit"))
            else:
                text = f"{signalled.signal} to {event.node}, until it exited"
                yield Annotation(signalled.at.middle, text, ("fault", "signal"), gone)
        elif isinstance(event, FaultIntent):
            faults[event.fault] = event, None
        elif isinstance(event, FaultConfirmed) and event.fault in faults:
            faults[event.fault] = faults[event.fault][0], event.at.middle
        elif isinstance(event, FaultUndone) and event.fault in faults:
            yield from _fault(*faults.pop(event.fault), event.at.middle)
    for node, signalled in signals.items():
        text = f"{signalled.signal} to {node}, which did not exit"
        yield Annotation(signalled.at.middle, text, ("fault", "signal"))
    for intent, begin in faults.values():
        yield from _fault(intent, begin, None)


def _fault(intent: FaultIntent, begin: float | None, end: float | None) -> Iterator[Annotation]:
    """Yield a Grafana annotation for a fault, or nothing if its injection was never confirmed."""
    if begin is not None:
        text = f"{intent.kind} of {', '.join(intent.targets)}"
        text += f" from {', '.join(intent.peers)}" if intent.peers else ""
        text += "" if end is not None else ", not undone in this run"
        yield Annotation(begin, text, ("fault", intent.kind), end)


def _elections(judgement: Judgement, events: Sequence[Event]) -> Iterator[Annotation]:
    """Yield a Grafana annotation for each leader election during a run.

    The leader at the start of the run gets no annotation. Neither do the leaders of a message
    broker's individual queues or topic partitions, because there are too many of them.
    """
    measured = {
        (failover.group, failover.new_term): failover
        for drill in judgement.drills
        for failover in drill.failovers
    }
    cluster_state, votes = ClusterState(), dict[str, tuple[int, int, str]]()
    for event in events:
        if isinstance(event, ClusterDescribed):
            cluster_state = ClusterState(cluster=event)
        elif isinstance(event, ClusterGeneration):
            votes = {}
        elif isinstance(event, StatusSeen):
            for group, status in event.groups.items():
                is_leader = status.role is Role.LEADER and not cluster_state.is_dynamic(group)
                if not is_leader or status.term is None:
                    continue
                before, vote = votes.get(group), cluster_state.vote(event.node, status.term)
                votes[group] = max(vote, before or vote)
                if before is not None and vote > before:
                    text = f"{group}: {event.node} is leader in term {status.term}"
                    text += _failover_time_text(measured.get((group, status.term)))
                    yield Annotation((event.since + event.t) / 2, text, ("election", group))


def _failover_time_text(failover: Failover | None) -> str:
    """Return the failover time as text to append to the Grafana annotation of an election.

    An example is ", 1.20 s after the exit of n1". Return "" if the failover time was not measured.
    """
    if failover is None or failover.elected is None or failover.unobserved:
        return ""
    seconds = failover.elected.hi
    return f", {seconds:.2f} s after the {failover.counts_from} of {failover.victim}"
