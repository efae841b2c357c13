"""`rejoins`: a restarted node must recover its data and catch up, not join as a new node.

The node has caught up once it has applied all entries that each Raft group's leader had applied
when the node became ready. If a Raft group had no leader then, its next leader sets the target.

A node is allowed to start without data after a power failure if its configuration does not limit
that loss.
"""

from collections.abc import Iterator

from msgspec import field

from raftfleet.domain.cluster.agreement import behind, unmarked, watermarks
from raftfleet.domain.cluster.cluster_state import SETTLES, ClusterState
from raftfleet.domain.cluster.dynamic_groups import some_of
from raftfleet.journal import events as ev
from raftfleet.journal.fold import same_process
from raftfleet.judge.analysis.data_resets import was_member
from raftfleet.judge.analysis.log_evidence import HINT_SILENT, SILENT
from raftfleet.judge.analysis.member_changes import member_changes
from raftfleet.judge.analysis.readiness import abandoned_wait
from raftfleet.judge.analysis.spans import overlapping
from raftfleet.util.record import Record
lazy from raftfleet.judge.analysis.drill import DrillFacts
lazy from raftfleet.judge.analysis.processes import NodeProcess

from .finding import Check, Examines, Finding, Severity
from .missing_evidence import HINT_RERUN
from .standard import AFTER_RESTART
from .traits import Excuse, Precedence, Stage, Trait, Traits

__all__ = ["REJOINS"]

_NAME = "rejoins"
_NOT_LOGGED = "the log does not show whether a node recovered its data"


class _Return(Record):
    """The catch-up progress of a restarted node.

    ``marks`` holds the index that the node has to apply in each Raft group.
    """

    process: NodeProcess
    known: bool
    ready: bool = False
    marks: dict[str, int] = field(default_factory=dict)
    caught_up: bool = False
    lag: str = ""
    leaderless: bool = False


def _judge(window: DrillFacts) -> Iterator[Finding]:
    returns = [rejoin for rejoin in window.derived(_followed) if rejoin.known]
    if not returns:
        yield Finding(
            _NAME,
            Severity.GAP,
            "no node was restarted during the drill, so there is no rejoin to check",
            hint="add `raft_stop` and `raft_start` tasks to the drill, or remove `rejoins` from `expects:`",
        )
    for rejoin in returns:
        yield from _recovery(window, rejoin.process)
        yield from _catching_up(window, rejoin)


def _followed(window: DrillFacts) -> list[_Return]:
    """Return one record per node start in the drill, with how far the node got in catching up."""
    returns: list[_Return] = []
    for event, before, after, _ in window.steps:
        if after.dynamic and after.nodes is before.nodes:
            continue  # no node has changed, and comparing many Raft groups is slow
        if isinstance(event, ev.NodeStarted):
            process = _process(window, event)
            returns.append(_Return(process, known=was_member(window, process.node, process.began)))
        for rejoin in returns:
            if not rejoin.caught_up:
                _look(rejoin, event, after)
    return returns


def _process(window: DrillFacts, event: ev.NodeStarted) -> NodeProcess:
    processes = window.processes[event.node]
    return next(
        process for process in processes if same_process(process.incarnation, event.incarnation)
    )


def _look(rejoin: _Return, event: ev.Event, cluster_state: ClusterState) -> None:
    if isinstance(event, ev.NodeReady) and same_process(
        event.incarnation, rejoin.process.incarnation
    ):
        rejoin.ready = True
    if not rejoin.ready or not same_process(
        cluster_state.node(rejoin.process.node).incarnation, rejoin.process.incarnation
    ):
        return
    for group, mark in watermarks(cluster_state).items():
        rejoin.marks.setdefault(group, mark)
    lagging = behind(cluster_state, rejoin.marks, [rejoin.process.node])
    missing = unmarked(cluster_state, rejoin.marks, rejoin.process.node)
    rejoin.lag = lagging.get(rejoin.process.node, "") or some_of(
        f"{g} has no leader" for g in missing
    )
    rejoin.leaderless = bool(missing) and not lagging
    rejoin.caught_up = bool(rejoin.marks) and not rejoin.lag


def _recovery(window: DrillFacts, process: NodeProcess) -> Iterator[Finding]:
    removed = any(
        change.node == process.node and change.lo < process.began < change.hi
        for change in member_changes(window)
    )
    if process.wiped or removed:
        return  # it had nothing to recover, because a removal discards a node's data too
    following = [other for other in window.processes[process.node] if other.index > process.index][
        :1
    ]
    markers = window.run.logs.markers(process, following)
    if "joining" in markers:
        text = f"{process.node} joined as a new node instead of recovering its data"
        yield Finding(_NAME, Severity.VIOLATION, text, process.node, t=process.began)
        return
    missing = window.run.logs.gap(process.node, process.index, process.began)
    if (missing is None or missing.rotated) and "recovering" in markers:
        return
    if window.cluster and "recovering" not in window.cluster.markers:
        text = f"the logs of {window.cluster.system} do not show whether a node recovered its data"
        yield Finding(_NAME, Severity.NOTE, text)
        return
    if "snapshot_received" in markers and window.cluster and window.cluster.may_forget:
        text = (
            f"{process.node} loaded no local data and received a full copy from the leader: "
            f"{window.cluster.may_forget.why}"
        )
        yield Finding(_NAME, Severity.NOTE, text, process.node, t=process.began)
        return
    if missing is None and ("data_opened" in markers or window.run.logs.silent(process.node)):
        text = f"it is unknown whether {process.node} recovered its data: {SILENT}"
        yield Finding(
            _NAME,
            Severity.NOTE,
            text,
            process.node,
            t=process.began,
            hint=HINT_SILENT,
            untested=_NOT_LOGGED,
        )
        return
    if missing is None and _cut_short(window, process, following):
        text = f"{process.node} was stopped before it logged whether it recovered its data"
        yield Finding(_NAME, Severity.NOTE, text, process.node, t=process.began)
        return
    if missing is None and (reason := _why_nothing_to_recover(window, process)):
        text = f"{process.node} loaded no local data after it lost power, as the configuration allows: {reason}"
        yield Finding(_NAME, Severity.NOTE, text, process.node, t=process.began)
        return
    missing = missing or window.run.logs.overwritten(process.node)
    why = missing.text if missing else f"the log of {process.node} shows neither"
    text = f"it is unknown whether {process.node} recovered its data or joined as a new node: {why}"
    # Without the rotated lines, the node's position and its data still show that it has rejoined.
    severity = Severity.WARNING if missing and missing.rotated else Severity.GAP
    yield Finding(
        _NAME,
        severity,
        text,
        process.node,
        hint=missing.hint if missing else "",
        untested=_NOT_LOGGED,
    )


def _why_nothing_to_recover(window: DrillFacts, process: NodeProcess) -> str:
    """Return why a node is allowed to start without any data, or "" if it is not.

    This applies to its first start after it lost power, if the configuration sets no limit on the
    age of the writes that a power failure can lose.
    """
    may_forget = window.cluster.may_forget if window.cluster else None
    if may_forget is None or may_forget.seconds is not None:
        return ""
    earlier = [
        other.began for other in window.processes[process.node] if other.index < process.index
    ]
    lost_power = any(
        process.node in cut.old.split(", ")
        and max(earlier, default=window.start) <= cut.lost.lo <= process.began
        for cut in window.allowed_losses.power_cuts
    )
    return may_forget.why if lost_power else ""


def _cut_short(window: DrillFacts, process: NodeProcess, following: list[NodeProcess]) -> bool:
    """Return whether a start is exempt from the rule that a node must log loading its old data.

    It is exempt if the node had data, was stopped before it was ready, and was started again. The
    rule is then checked at that later start.
    """
    signalled = process.ending_signal
    return (
        process.started is not None
        and process.started.empty is False
        and signalled is not None
        and not process.ready_before(signalled)
        and any(window.inside(other.index) and not other.wiped for other in following)
    )


def _catching_up(window: DrillFacts, rejoin: _Return) -> Iterator[Finding]:
    node = rejoin.process.node
    if rejoin.caught_up:
        return
    if rejoin.process.ending_signal is not None and window.inside(rejoin.process.exited_index):
        text = f"{node} was stopped again before it had caught up with the leader"
        yield Finding(_NAME, Severity.NOTE, text, node)
        return
    unseen = window.cut or rejoin.process.rebooted or window.observation_gaps.at_end(node)
    if rejoin.leaderless:  # the leader may be a node that is not responding
        unseen = unseen or any(window.observation_gaps.at_end(name) for name in window.after.nodes)
    # After an observation gap, it takes a moment until every node's status is known again.
    just_before = window.end - SETTLES
    unseen = unseen or bool(overlapping(window.observation_gaps.hosts, just_before, window.end))
    severity = Severity.GAP if unseen else Severity.VIOLATION
    if not rejoin.ready and not rejoin.process.over and abandoned_wait(window, rejoin.process):
        text = f"it is unknown whether {node} caught up, because it was not observed to be ready"
        yield Finding(_NAME, Severity.GAP, text, node, hint=HINT_RERUN)
    elif not rejoin.ready:
        if window.observation_gaps.lost(node, rejoin.process.began):
            severity = Severity.GAP
        yield Finding(
            _NAME,
            severity,
            f"{node} did not become ready after its restart",
            node,
            t=rejoin.process.began,
        )
    elif not rejoin.marks:
        text = (
            f"it is unknown whether {node} caught up: no Raft group had a leader to compare it with"
        )
        yield Finding(_NAME, Severity.GAP, text, node, hint=HINT_RERUN)
    else:
        text = f"{node} did not catch up: {rejoin.lag}"
        yield Finding(_NAME, severity, text, node, t=window.end)


REJOINS = Check(
    _NAME,
    _judge,
    hint="check that the node kept its data directory, is still a member, and can receive entries and snapshots from the leader",
    examines=Examines(
        "restart",
        lambda window: sum(each.known and each.caught_up for each in window.derived(_followed)),
        absent="no node was restarted and then seen to catch up",
    ),
    traits=Traits(
        Stage.RECOVERY,
        Excuse.RECOVERY,
        own_node=Excuse.SLOWDOWN,
        flags=Trait.OWN_ACTIONS | Trait.REPLICATION | Trait.DATED_LATE,
        rank=1,
        standard=AFTER_RESTART,
        precedence=Precedence.NODE_NOT_BACK,
    ),
)
