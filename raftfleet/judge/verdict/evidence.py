"""Check that a drill had enough faults, writes and observations to justify a pass.

Each shortfall is reported as a finding of severity `gap`, which makes the drill inconclusive.
"""

import math
from bisect import bisect_left, bisect_right
from collections.abc import Callable, Iterator, Mapping
from functools import partial
from itertools import pairwise

from raftfleet.domain.check_names import check_name
from raftfleet.domain.cluster.cluster_state import ProcessState
from raftfleet.domain.failover_causes import SWITCHOVER
from raftfleet.domain.values import describe_group
from raftfleet.features import provided
from raftfleet.journal import events as ev
from raftfleet.judge.analysis.data_resets import was_member
from raftfleet.judge.analysis.departures import Departure, departures
from raftfleet.judge.analysis.exits import ExitClass
from raftfleet.judge.analysis.failovers import Outcome
from raftfleet.judge.analysis.lock_lapses import LOCK_SILENCE
from raftfleet.judge.analysis.member_changes import replacements
from raftfleet.judge.analysis.observation_gaps import TICKS_LATE
from raftfleet.judge.analysis.operations import MAINTENANCE
from raftfleet.judge.analysis.spans import within
from raftfleet.judge.checks.aborted_drills import evidence_gap
from raftfleet.judge.checks.all_checks import traits_of
from raftfleet.judge.checks.finding import Counter, Finding, Severity
from raftfleet.judge.checks.missing_evidence import (
    HINT_CONTROLLER,
    HINT_COPY,
    HINT_STATUS,
    HINT_VERSION,
    shortfall,
)
from raftfleet.judge.checks.selection import required_checks
from raftfleet.util.lazy_mapping import LazyMapping
lazy from raftfleet.journal.events import ClusterDescribed
lazy from raftfleet.judge.analysis.drill import DrillFacts

from .incomplete_runs import interruptions
from .interference import interference_findings
from .lost_connection import lost_connections
from .required_evidence import FAULT_COUNTERS, required_evidence

__all__ = [
    "EVIDENCE",
    "adds_up",
    "counted",
    "emptied_notes",
    "evidence_gaps",
    "inapplicable",
]

_NAME = "evidence"
_MOVED = frozenset(Outcome) - {Outcome.NOT_EXERCISED}


def _stops(window: DrillFacts) -> int:
    return sum(bool(exit_.signal) and exit_.kind is not ExitClass.NONE for exit_ in window.exits)


def _kills(window: DrillFacts) -> int:
    return sum(
        exit_.signal == "KILL" and exit_.kind is not ExitClass.NONE for exit_ in window.exits
    )


def _leader_stops(window: DrillFacts) -> int:
    left = window.leadership_changes.departed
    return sum(bool(departure.groups) and not departure.isolated for departure in left)


def _follower_stops(window: DrillFacts) -> int:
    left = window.leadership_changes.departed
    return sum(not departure.groups and not departure.isolated for departure in left)


def _failovers(window: DrillFacts) -> int:
    # Partitioning a leader counts even if the system allows it to stay leader. In a leaderless
    # system, each failed node counts if the other nodes kept accepting writes.
    if window.after.leaderless:
        return sum(_done_without(window, departure) for departure in departures(window))
    changes = window.leadership_changes
    return len(changes.of(Outcome.ELECTED)) + len(changes.retained)


def _done_without(window: DrillFacts, left: Departure) -> bool:
    """Return whether another node acknowledged a write while the node ``left`` was unavailable."""
    back = window.end if left.back is None else left.back
    return any(
        write.outcome == "ok"
        and write.via != left.node
        and left.gone.hi < write.sent <= write.t < back
        for write in window.of(ev.WriteEnded)
    )


def _leader_returns(window: DrillFacts) -> int:
    """Count the leaders that restarted so quickly that they kept their role without an election."""
    changes = window.leadership_changes
    returned = {(failover.victim, failover.group) for failover in changes.of(Outcome.NOT_EXERCISED)}
    returned -= {(f.victim, f.group) for f in changes.failovers if f.outcome in _MOVED}
    return sum(
        bool(departure.groups)
        and all((departure.node, group) in returned for group in departure.groups)
        for departure in changes.departed
        if not departure.isolated
    )


def _starts(window: DrillFacts) -> int:
    return sum(process.ready is not None for process in window.started())


def _faults(window: DrillFacts, kinds: tuple[str, ...] = ("",)) -> int:
    """Count the confirmed faults whose kind begins with one of ``kinds``."""
    return sum(
        fault.confirmed is not None and fault.kind.startswith(kinds) for fault in window.faults
    )


def _operations(window: DrillFacts, kind: str = "") -> int:
    """Count the switchovers and maintenance commands that a drill completed.

    ``kind`` limits the count to "switchover" or "maintenance".
    """
    return sum(each.completed and kind in {"", each.kind} for each in window.operations)


def _acknowledged(window: DrillFacts, lo: float = -math.inf, hi: float = math.inf) -> int:
    times = window.acknowledged
    return bisect_right(times, hi) - bisect_left(times, lo) if lo <= hi else 0


def _time_of_actions(window: DrillFacts) -> tuple[float, float]:
    """Return when the first fault or stop began and when the last one ended."""
    spans = [(absence.lo, absence.hi) for absence in window.absences]
    spans += [(fault.lo, fault.hi) for fault in window.degrading_faults]
    spans += [(operation.lo, operation.hi) for operation in window.operations]
    inside = [(lo, hi) for lo, hi in spans if lo <= window.end and hi >= window.start]
    first = min((lo for lo, _ in inside), default=math.inf)
    return first, max((hi for _, hi in inside), default=math.inf)


def _nodes_read(window: DrillFacts) -> int:
    nodes = {event.node for event in window.of(ev.StoreRead) if not event.unread}
    read = len(nodes | window.after.witnesses) if nodes else 0  # a witness has no data to read
    forwarded = window.cluster is not None and window.cluster.forwards_reads
    return min(read, 1) if forwarded else read  # every read returns the leader's data


def _nodes_seen(window: DrillFacts) -> int:
    nodes = {event.node for event in window.of(ev.StatusSeen)}
    for sample in window.of(ev.CoverageSampled):
        nodes |= {name for name, n in sample.polls.items() if n > sample.misses.get(name, 0)}
    return len(nodes)


def _groups_seen(window: DrillFacts) -> int:
    return len({view.group for view in (*window.opening, *window.status_changes)})


def _watched_percent(window: DrillFacts) -> int:
    """Return the percentage of the drill during which raftfleet was polling the nodes' status."""
    ticks = [event.t for event in window.of(ev.CoverageSampled)]
    length = window.end - window.start
    gaps = (b - a for a, b in pairwise([window.start, *ticks, window.end]))
    lost = sum(gap for gap in gaps if gap > TICKS_LATE)
    return 0 if not ticks else round(100 * (1 - lost / length)) if length > 0 else 100


def _log_lines(window: DrillFacts) -> int:
    return sum(event.lines for event in window.logs if isinstance(event, ev.LogCollected))


def _snapshots_installed(window: DrillFacts) -> int:
    return sum(line.marker == "snapshot_received" for line in window.of(ev.LogLine))


_COUNTERS: Mapping[str, Callable[[DrillFacts], int]] = {
    "acknowledged_writes": _acknowledged,
    "acknowledged_before": lambda window: _acknowledged(window, hi=_time_of_actions(window)[0]),
    "acknowledged_during": lambda window: _acknowledged(window, *_time_of_actions(window)),
    "acknowledged_after": lambda window: _acknowledged(window, lo=_time_of_actions(window)[1]),
    "failovers": _failovers,
    "faults": _faults,
    **{name: partial(_faults, kinds=kinds) for name, kinds in FAULT_COUNTERS.items()},
    "follower_stops": _follower_stops,
    "groups_seen": _groups_seen,
    "kills": _kills,
    "leader_returns": _leader_returns,
    "leader_stops": _leader_stops,
    "log_lines": _log_lines,
    "maintenance_operations": lambda window: _operations(window, MAINTENANCE),
    "nodes_read": _nodes_read,
    "nodes_seen": _nodes_seen,
    "members_replaced": lambda window: sum(
        member.voter is not None for member in replacements(window)
    ),
    "snapshots_installed": _snapshots_installed,
    "starts": _starts,
    "stops": _stops,
    "strikes": lambda window: _faults(window) + _stops(window) + _operations(window),
    "switchovers": lambda window: _operations(window, SWITCHOVER),
    "watched_percent": _watched_percent,
}
EVIDENCE = LazyMapping(
    lambda: {**_COUNTERS, **{each.name: each.count for each in provided("checks", Counter)}}
)
"""The counters for which a drill's `evidence:` can set a minimum, and their counting functions.

Counters:
    acknowledged_writes: All acknowledged writes.
    acknowledged_before: Writes that were acknowledged before the faults.
    acknowledged_during: Writes that were acknowledged during the faults.
    acknowledged_after: Writes that were acknowledged after the faults.
    bad_disks: Hanging, slow or failing disks whose effect was confirmed.
    clock_jumps: Clock jumps whose effect was confirmed.
    cpu_loads: CPU loads whose effect was confirmed.
    failovers: Raft groups that elected a new leader, or whose partitioned leader was allowed to
        keep its role. In a system without a leader, it counts the unavailable nodes whose clients
        wrote through other nodes.
    faults: Faults of any kind whose effect was confirmed, except stops and kills.
    follower_stops: Stops and kills of followers.
    full_disks: Full disks whose effect was confirmed.
    groups_seen: Raft groups that the nodes reported.
    kills: Nodes that were killed.
    leader_returns: Stopped leaders that resumed as leader of the same Raft groups in the same term.
    leader_stops: Stops and kills of leaders.
    log_lines: Log lines that were read.
    maintenance_operations: Completed maintenance commands, counted per node.
    members_replaced: Removed nodes that became voters again.
    nodes_read: Nodes whose local data was read.
    nodes_seen: Nodes that responded.
    partitions: Network partitions whose effect was confirmed.
    pauses: Pauses whose effect was confirmed.
    power_cuts: Power failures whose effect was confirmed.
    process_kills: Kills of one supervised process whose effect was confirmed.
    reboots: Orderly reboots, each of one or more hosts.
    slow_links: Slow links whose effect was confirmed.
    snapshots_installed: Snapshots that a node received and installed, according to its log.
    starts: Starts of nodes.
    stops: Stops of nodes, including kills.
    strikes: The total of faults, stops, kills and planned operations.
    switchovers: Completed switchovers.
    watched_percent: The percentage of the drill's duration for which the nodes were observed.
"""


def adds_up(name: str) -> bool:
    """Return whether it makes sense to sum the named counter over several drills.

    That is true of event counts such as ``stops``, but not of percentages or numbers of nodes.
    """
    return not name.endswith(("_percent", "_seen", "_read"))


def counted(window: DrillFacts) -> dict[str, int]:
    """Return counts of what happened in a drill, such as stops, failovers and acknowledged writes.

    These are compared with the minimums in the drill's `evidence:` setting.
    """
    samples = window.of(ev.CoverageSampled)
    return {
        **{name: count(window) for name, count in EVIDENCE.items()},
        "polls": sum(sum(sample.polls.values()) for sample in samples),
        "missed_polls": sum(sum(sample.misses.values()) for sample in samples),
    }


def evidence_gaps(window: DrillFacts, counts: Mapping[str, int]) -> Iterator[Finding]:
    """Yield a finding for each reason why a drill tested too little to pass.

    Examples are too few acknowledged writes and an aborted run. These findings affect the verdict
    regardless of the checks that the drill lists under `expects:`.
    """
    causes = [*interference_findings(window), *lost_connections(window)]
    aborts = list(interruptions(window))
    # The verdict shows the first finding. A fault that may still be active is the most urgent one.
    is_unhealed = window.after.faults or window.after.nodes_in_state(ProcessState.DOWN)
    yield from aborts + causes if is_unhealed else causes + aborts
    yield from _undone_early(window)
    for name, wanted in required_evidence(window).items():
        have = counts.get(name)
        if have is None:
            yield evidence_gap(
                f"the drill requires `{name}: {wanted}` under `evidence:`, but this version of raftfleet cannot count `{name}`",
                HINT_VERSION,
            )
        elif have < wanted and name == "leader_returns" and (why := _why_no_leader_returns(window)):
            text = f"no leader could keep its leadership across a restart, because {why}"
            yield Finding(_NAME, Severity.NOTE, text)
        elif have < wanted and name == "log_lines" and _may_log_nothing(window, counts):
            text = (
                f"the nodes logged {have} lines, which is normal while no process starts or stops"
            )
            yield Finding(_NAME, Severity.NOTE, text)
        elif have < wanted and name == "log_lines" and _logs_only_warnings(window):
            text = f"the nodes logged {have} lines, because they log only warnings and errors"
            yield Finding(_NAME, Severity.NOTE, text)
        elif have < wanted:
            yield evidence_gap(*shortfall(window, name, have, wanted))
    if window.cluster is None:
        yield evidence_gap(
            "the run's journal does not record which product and nodes were tested", HINT_COPY
        )
    yield from _missing_parts(window)
    yield from _no_expected_range(window)
    if not counts["nodes_seen"]:
        yield evidence_gap(
            "no node responded during the drill",
            "check the nodes with `raftfleet status`, and start them with `raftfleet up`",
        )
    yield from _unseen_groups(window)
    yield from _watch(window)


def _why_no_leader_returns(window: DrillFacts) -> str:
    """Return why a drill cannot test a leader that restarts fast enough to keep its role, or "".

    For example, some products always transfer the leadership before the leader stops.
    """
    timing = window.cluster.timing if window.cluster else None
    if window.after.leaderless:
        return "the system has no leader"
    handed = timing is not None and timing.hands_over
    return "a leader transfers its leadership before it stops" if handed else ""


def _may_log_nothing(window: DrillFacts, counts: Mapping[str, int]) -> bool:
    idle = not (counts["starts"] or counts["stops"] or counts["kills"])
    return idle and window.cluster is not None and not window.cluster.logs_when_idle


def _logs_only_warnings(window: DrillFacts) -> bool:
    read = {event.node for event in window.logs if isinstance(event, ev.LogCollected)}
    return bool(read) and all(map(window.run.logs.silent, read))


def inapplicable(check: str, cluster: ClusterDescribed | None) -> bool:
    """Return whether a check does not apply to the system under test.

    For example, `terms-monotonic` does not apply to a system that has no election terms.
    """
    if cluster is None:
        return False
    if check == "stores-equal" and cluster.forwards_reads:
        return "digests" in (*cluster.lacks, *cluster.inapplicable)
    return traits_of(check).needs in cluster.inapplicable


def _missing_parts(window: DrillFacts) -> Iterator[Finding]:
    cluster = window.cluster
    checks = required_checks(window)
    for part in cluster.lacks if cluster else ():
        if cluster and (needing := [name for name in checks if traits_of(name).needs == part]):
            text = f"the adapter of {cluster.system} does not support {part}, which is required by {', '.join(needing)}"
            why = cluster.why_lacking.get(part)
            yield evidence_gap(
                f"{text}: {why}" if why else text,
                "list these checks under `disables:` and not under `expects:`, or extend the adapter as docs/extending/write-an-adapter.md explains",
            )
    if window.after.leaderless and "failover" in window.drill.stated:
        yield evidence_gap(
            "the failover limit cannot be checked, because the system has no leader",
            "remove the failover limit, and limit the duration of write outages with `max_outage` instead",
        )
    if cluster and (left_out := [name for name in checks if inapplicable(name, cluster)]):
        text = (
            f"these checks do not apply to {cluster.system}: {', '.join(map(check_name, left_out))}"
        )
        yield Finding(_NAME, Severity.NOTE, text)


def _no_expected_range(window: DrillFacts) -> Iterator[Finding]:
    cluster, drill = window.cluster, window.drill
    compared = {"failover-in-interval", "progress"}.intersection(required_checks(window))
    limited = drill.budget.keys() & {"failover", "outage"}
    if cluster and cluster.timing is None and compared and not limited:
        why = cluster.why_lacking.get("timing")
        text = "failovers and outages are measured but not judged, because no `max_failover` or `max_outage` is set and their expected duration is unknown"
        yield Finding(_NAME, Severity.NOTE, f"{text}: {why}" if why else text)


def _undone_early(window: DrillFacts) -> Iterator[Finding]:
    """Yield a finding for each fault that a host undid by itself, earlier than the drill planned.

    As a safety measure, a host undoes its faults when it loses contact with the controller.
    """
    undone = [(f.kind, f.targets, f.hi) for f in window.faults if f.undone_by == "deadman"]
    undone += [
        ("stop", (process.node,), process.began)
        for process in window.present
        if process.restored and window.inside(process.index)
    ]
    gaps = window.observation_gaps
    for kind, nodes, t in undone:
        text = (
            f"the {kind} of {', '.join(nodes)} ended early: the host undid it as a safety measure, as it "
            "had received no lock renewal from raftfleet for too long"
        )
        stalled = gaps.suspensions or within(gaps.late_ticks, t - LOCK_SILENCE, t)
        hint = f"check the SSH connection from this machine to {', '.join(nodes)}"
        yield evidence_gap(text, HINT_CONTROLLER if stalled else hint)


def _unseen_groups(window: DrillFacts) -> Iterator[Finding]:
    seen = {view.group for view in (*window.opening, *window.status_changes)}
    if not seen:
        yield evidence_gap("no node reported its Raft status during the drill", HINT_STATUS)
        return
    for group in window.after.fixed_groups:
        if group not in seen:
            yield evidence_gap(
                f"{describe_group(group)}: no node reported this Raft group",
                HINT_STATUS,
                group=group,
            )


def _watch(window: DrillFacts) -> Iterator[Finding]:
    """Yield a finding if the cluster was observed too briefly after the last fault or restart.

    The drill's `watch:` setting gives the required time, unless the drill has shortened it.
    """
    acted = (
        ev.NodeSignalled,
        ev.NodeStarted,
        ev.NodeExited,
        ev.FaultUndone,
        ev.FaultIntent,
        ev.MemberChanged,
        ev.OperationEnded,
    )
    actions = [event for _, event in window.notable if isinstance(event, acted)]
    if window.cut or not actions:
        return
    watched = window.end - max(event.t for event in actions)
    required = next((e.seconds for e in window.of(ev.PeriodShortened)), window.drill.watch)
    if watched < required - max(0.1, 0.05 * required):
        yield evidence_gap(
            f"the cluster was observed for only {watched:.1f} s after the last action ({required:g} s required)",
            "run the drill again, and do not interrupt it while it waits for delayed effects of its faults",
        )


def emptied_notes(window: DrillFacts) -> Iterator[Finding]:
    """Yield a note for each node whose data was wiped, so that its terms restarted from zero.

    If all nodes lost their data and raftfleet did not wipe them, also yield a finding that makes
    the drill inconclusive.
    """
    for wipe in window.emptied:
        if was_member(window, wipe.node, wipe.t):
            who = "" if wipe.by_raftfleet else " outside raftfleet"
            text = (
                f"the data of {wipe.node} was wiped{who}, so its terms and indices start from zero"
            )
            yield Finding(_NAME, Severity.NOTE, text, wipe.node, t=wipe.t)
    begun = {event.t for event in window.of(ev.ClusterGeneration)}
    for t in sorted({wipe.t for wipe in window.emptied if not wipe.by_raftfleet} & begun):
        text = "all nodes started with empty data, and raftfleet did not wipe them. It is unknown whether they lost the data or it was deleted"
        hint = "find out whether the data directories were deleted or are on temporary storage"
        yield Finding(_NAME, Severity.GAP, text, t=t, hint=hint)
