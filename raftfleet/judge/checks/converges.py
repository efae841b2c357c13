"""`converges`: when the drill ends, all nodes must agree on the state of every Raft group.

They must report the same leader, term and voters. Each node must also have applied all entries that
existed a few seconds before the end. Applied indices are not compared directly, because they differ
while writes continue.

The nodes are compared once more after the drill has deleted its test data, this time without an
allowance for recent entries. A disagreement that remains then is a warning if raftfleet could end it by
recreating its test object. Otherwise it fails the last drill of a run.

A later restart can hide a stalled replica. It is therefore also a violation if a node lags without
applying an entry throughout a wait of a minute or more, and still does so when the drill stops it.
"""

from collections.abc import Iterator

from raftfleet.domain.cluster.agreement import (
    Disagreement,
    group_disagreements,
    lag,
    stalled_replicas,
)
from raftfleet.domain.cluster.cluster_state import SETTLES, ClusterState, ProcessState
from raftfleet.domain.values import reaction_of
from raftfleet.journal import events as ev
from raftfleet.journal.cleanup_events import DisagreementRemained, SetupReplaced
from raftfleet.judge.analysis.log_evidence import missing
from raftfleet.judge.analysis.spans import overlapping
lazy from raftfleet.judge.analysis.drill import DrillFacts

from .finding import Check, Examines, Finding, Severity
from .missing_evidence import HINT_RERUN
from .standard import WHILE_UP
from .traits import Excuse, Stage, Trait, Traits

__all__ = ["CONVERGES"]

_NAME = "converges"
_STALL = 59.0
"""The shortest default timeout of a wait, which starts slightly before the wait is recorded."""


def _judge(window: DrillFacts) -> Iterator[Finding]:
    yield from _stalls_ended_by_stop(window)
    at_end = list(_at_end(window))
    yield from at_end
    if not any(finding.severity is Severity.VIOLATION for finding in at_end):
        yield from _after_clean_up(window)


def _stalls_ended_by_stop(window: DrillFacts) -> Iterator[Finding]:
    waits: dict[int, ClusterState] = {}
    stalled_since: dict[str, ClusterState] = {}
    for event, before, after, _ in window.notable_steps:
        if isinstance(event, ev.WaitBegan):
            waits[event.wait] = after
        elif isinstance(event, ev.WaitEnded) and not event.met and event.wait in waits:
            began = waits[event.wait]
            stalled_since |= dict.fromkeys(_stalled_without_fault(window, began, after), began)
        elif isinstance(event, ev.NodeStopIntent) and event.node in stalled_since:
            node, since = event.node, stalled_since.pop(event.node)
            if node in stalled_replicas(since, before, before.live()):
                text = (
                    f"{node} was stalled until the drill stopped it: {lag(before, before.live())}"
                )
                hint = f"find out in logs/ why {node} applied no entries"
                yield Finding(_NAME, Severity.VIOLATION, text, node, t=since.t, hint=hint)


def _stalled_without_fault(
    window: DrillFacts, began: ClusterState, ended: ClusterState
) -> set[str]:
    """Return the nodes that were seen to lag and to apply nothing during a long, undisturbed wait."""
    is_disturbed = any(lo < ended.t and began.t < hi for lo, hi in window.disruptions)
    if is_disturbed or ended.t - began.t < _STALL:
        return set()
    unobserved = overlapping(window.observation_gaps.nodes, ended.t - SETTLES, ended.t)
    return set(stalled_replicas(began, ended, ended.live())).difference(unobserved)


def _after_clean_up(window: DrillFacts) -> Iterator[Finding]:
    if window.after.has_unlisted_leader:
        return  # the nodes cannot be compared with a leader that was not observed
    replaced = [event.name for event in window.afterwards if isinstance(event, SetupReplaced)]
    hint = (
        "run `raftfleet status`, and repair the cluster: no drill starts while the nodes disagree"
    )
    if replaced:
        hint = (
            f"raftfleet has recreated {replaced[0]}, so that later drills can start. Check whether "
            "your own data has diverged too, and see the product's known defects in docs/products/"
        )
    for event in window.afterwards:
        if isinstance(event, DisagreementRemained):
            text = f"the nodes still disagreed {event.timeout:g} s after the drill's clean-up: {event.text}"
            yield Finding(_NAME, Severity.WARNING, text, hint=hint)


def _at_end(window: DrillFacts) -> Iterator[Finding]:
    cluster_state = window.after
    nodes = [
        name for name, node in cluster_state.nodes.items() if node.process is not ProcessState.DOWN
    ]
    if not nodes:
        yield Finding(
            _NAME,
            Severity.GAP,
            "no node was up when the drill ended, so it is unknown whether the nodes agree on a leader and on their log",
            hint="start the nodes with `raftfleet up`. Then end the drill with a `raft_start` task, or remove `converges` from `expects:`",
        )
        return
    settles = min(SETTLES, window.end - window.start)
    # A missing log may share its cause, such as a full disk, with a node that applies no entries.
    logs = {event.node: missing(event) for event in window.logs if isinstance(event, ev.LogMissing)}
    for group in cluster_state.groups:
        disagreements = group_disagreements(
            cluster_state, group, nodes, now=window.end, settles=settles
        )
        for disagreement in disagreements:
            node = disagreement.nodes[0] if len(disagreement.nodes) == 1 else None
            severity = (
                Severity.VIOLATION if _proven(window, disagreement, settles) else Severity.GAP
            )
            text = f"{disagreement.text}; {logs[node]}" if node in logs else disagreement.text
            if seconds := _overdue_election(window, group):
                severity = Severity.VIOLATION
                text += f". All its replicas have been running for {seconds:.0f} s without a leader"
            yield Finding(
                _NAME, severity, text, node, group, window.end, peers=tuple(disagreement.nodes)
            )
    if not cluster_state.groups:
        yield Finding(
            _NAME,
            Severity.GAP,
            "no node reported its Raft status, so it is unknown whether the nodes agree on a leader and on their log",
            hint=HINT_RERUN,
        )
    if len(nodes) == 1:
        yield Finding(
            _NAME,
            Severity.GAP,
            f"only {nodes[0]} was up when the drill ended, so there is no other node to compare its leader and log with",
            hint="start the other nodes with `raftfleet up`. Then end the drill with a `raft_start` task, or remove `converges` from `expects:`",
        )


def _overdue_election(window: DrillFacts, group: str) -> float:
    """Return for how many seconds a dynamic Raft group, such as a queue, has been without a leader.

    Only the time in which all its replicas were running and observed counts. The result is 0 if the
    Raft group has a leader, or if an election can still be in progress.
    """
    known, gaps = window.after.dynamic.get(group), window.observation_gaps
    if known is None or window.cut or window.after.leader(group):
        return 0.0
    since = window.end
    for event, _, after, _ in reversed(window.notable_steps):
        available = set(after.live()).difference(after.isolated, after.not_ready())
        if group not in after.dynamic or after.leader(group) or not available >= {*known.replicas}:
            break
        since = event.t
    allowed = max(SETTLES, reaction_of(window.cluster.timing if window.cluster else None))
    unobserved = {*overlapping(gaps.nodes, window.end - allowed, window.end)} & {*known.replicas}
    return window.end - since if window.end - since > allowed and not unobserved else 0.0


def _proven(window: DrillFacts, disagreement: Disagreement, settles: float) -> bool:
    """Return whether a disagreement between nodes is certain enough to count as a violation.

    It must have lasted more than ``settles`` seconds, while the Raft group had a leader and the
    nodes were responding and not partitioned.
    """
    cluster_state = window.after
    known = {
        name
        for name in disagreement.nodes
        if cluster_state.process_state(name) is not ProcessState.UNKNOWN
    }
    known -= {name for name in disagreement.nodes if window.observation_gaps.at_end(name)}
    for gaps in (window.observation_gaps.nodes, window.observation_gaps.hosts):
        known -= set(overlapping(gaps, window.end - settles, window.end))
    return (
        not window.cut
        and cluster_state.leader(disagreement.group or "") is not None
        and window.end - disagreement.since > settles
        and known - cluster_state.isolated.keys() == set(disagreement.nodes)
    )


CONVERGES = Check(
    _NAME,
    _judge,
    hint="check the replication to the node that differs. `raftfleet status` shows whether it still does",
    gap_hint=HINT_RERUN,
    examines=Examines(
        "node", lambda window: sum(bool(node.groups) for node in window.after.nodes.values())
    ),
    traits=Traits(
        Stage.RECOVERY,
        Excuse.RECOVERY,
        own_node=Excuse.SLOWDOWN,
        flags=Trait.REPLICATION | Trait.DATED_LATE,
        rank=3,
        standard=WHILE_UP,
    ),
)
