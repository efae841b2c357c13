"""`split-brain`: a leader must not acknowledge writes after it has been replaced.

A leader may miss its replacement if it is partitioned, or if its failover agent (such as Patroni)
has died. Any writes that it acknowledges from then on are discarded when it rejoins.

The system's configuration can allow such writes for some seconds, and then only later writes are
violations. If the configuration allows them without a time limit, the check only reports a note.
Those seconds do not apply while the failover agent is paused or killed, because nothing demotes the leader.

The check applies to every drill, whether or not the drill lists it under `expects:`.
Under `raftfleet observe`, it reports two nodes that acknowledge writes as leaders at the same time. A
write through a silent former leader counts there only if a coordinator chooses the leader.

In a product without a leader, such as Galera, it reports nodes that have formed a second cluster. They
acknowledge writes, although they have no member in common with other nodes that do so too.
"""

import math
from bisect import bisect_right
from collections.abc import Iterator, Mapping
from itertools import combinations, islice
from typing import NamedTuple

from raftfleet.domain.values import GroupStatus, Role, describe_group
from raftfleet.journal import events as ev
from raftfleet.judge.analysis.failovers import Outcome
lazy from raftfleet.judge.analysis.drill import DrillFacts

from .finding import Check, Examines, Finding, Severity
from .traits import Excuse, Precedence, Stage, Trait, Traits

__all__ = ["SPLIT_BRAIN"]

_NAME = "split-brain"
_SIMULTANEOUS = 1.0
"""Two leaders must overlap for this many seconds, because a status can be slightly outdated."""
_HINT_BOOTSTRAP = (
    "stop the second cluster now, and back up its data, because a rejoin discards its writes. Before "
    "you start it again, find what has bootstrapped it, such as a boot script"
)


class _Tenure(NamedTuple):
    """A period in which a node reported that it accepts writes. A peer also reports its members."""

    node: str
    start: float
    end: float
    members: tuple[str, ...]


def _judge(window: DrillFacts) -> Iterator[Finding]:
    # An observed node can be silent and still forward writes, unless its product never forwards them.
    can_forward = window.drill.run_kind.infers_absences and not window.after.votes.elsewhere
    findings = [] if can_forward else list(_after_replacement(window))
    yield from findings
    if window.after.leaderless:
        yield from islice(_second_clusters(window), 1)
    if window.drill.run_kind.infers_absences:
        reported = {finding.node for finding in findings}
        yield from (f for f in _simultaneous_leaders(window) if f.node not in reported)


def _examined(window: DrillFacts) -> int:
    replaced = any(not each.dynamic for each in window.leadership_changes.of(Outcome.ELECTED))
    return len(window.of(ev.WriteEnded)) if replaced else 0


def _second_clusters(window: DrillFacts) -> Iterator[Finding]:
    for earlier, later, lo, hi, *_ in _concurrent_writers(window, Role.PEER):
        second, first = sorted((later, earlier), key=lambda tenure: len(tenure.members))
        text = (
            f"{' and '.join(second.members)} formed a second cluster beside {' and '.join(first.members)}. "
            f"For {hi - lo:.1f} s, both clusters acknowledged writes that the other did not receive"
        )
        yield Finding(
            _NAME,
            Severity.VIOLATION,
            text,
            second.node,
            t=lo,
            stated=True,
            hint=_HINT_BOOTSTRAP,
            has_cause=True,
        )


def _simultaneous_leaders(window: DrillFacts) -> Iterator[Finding]:
    """Yield a finding for each node that acknowledged writes as leader while another did too.

    This needs no knowledge of the fault, so it also finds a partition that a procedure made.
    """
    group = next(iter(window.after.fixed_groups), "")
    may_lose = window.cluster.may_lose if window.cluster else None
    for first, second, lo, hi, by_old, by_new in _concurrent_writers(window, Role.LEADER):
        old, began, new = first.node, first.start, second.node
        text = (
            f"{describe_group(group)}: {old} and {new} were both leader for {hi - lo:.1f} s, and"
            f" acknowledged {len(by_old)} and {len(by_new)} writes in that time"
        )
        losses = window.allowed_losses
        takeovers = [each for each in losses.takeovers if each.old == old and began < each.t <= hi]
        if may_lose and max(by_old) <= max(map(losses.until, takeovers), default=-math.inf):
            text += f", as the configuration allows: {may_lose.why}"
            yield Finding(_NAME, Severity.WARNING, text, old, group, lo)
        else:
            yield Finding(_NAME, Severity.VIOLATION, text, old, group, lo, stated=True)


def _concurrent_writers(
    window: DrillFacts, role: Role
) -> Iterator[tuple[_Tenure, _Tenure, float, float, list[float], list[float]]]:
    """Yield each pair of nodes with this role that acknowledged writes independently of each other.

    The pair is followed by the start and end of that period, and the times of each node's writes.
    """
    group, *others = window.after.fixed_groups or ("",)
    if others:  # writes do not record their Raft group
        return
    acknowledged: Mapping[str, list[tuple[float, float]]] = {}
    for first, second in combinations(_tenures(window, group, role), 2):
        lo, hi = second.start, min(first.end, second.end)
        is_one_cluster = first.node == second.node or {*first.members} & {*second.members}
        if is_one_cluster or hi - lo < _SIMULTANEOUS:
            continue
        acknowledged = acknowledged or _acknowledged(window)
        by_first, by_second = (
            [t for sent, t in acknowledged.get(tenure.node, ()) if lo < sent <= t < hi]
            for tenure in (first, second)
        )
        if by_first and by_second and min(by_second) < max(by_first):
            yield first, second, lo, hi, by_first, by_second


def _tenures(window: DrillFacts, group: str, role: Role) -> list[_Tenure]:
    """Return the periods in which nodes reported this role, in the order of their start."""
    current: dict[str, _Tenure] = {}
    tenures = []

    def report(node: str, since: float, t: float, status: GroupStatus | None) -> None:
        members = status.sees or () if status and role is Role.PEER else ()
        holds = status and status.role is role and (role is Role.LEADER or node in members)
        if node in current and not (holds and current[node].members == members):
            tenures.append(current.pop(node)._replace(end=since))
        if holds:
            current.setdefault(node, _Tenure(node, t, window.end, members))

    for view in (view for view in window.opening if view.group == group):
        report(view.node, view.since, view.t, view.status)
    for event in window.events:
        if isinstance(event, ev.StatusSeen) and group in event.groups:
            report(event.node, event.since, event.t, event.groups[group])
        elif isinstance(event, ev.StatusMissed):
            report(event.node, event.since, event.t, None)
    return sorted([*tenures, *current.values()], key=lambda tenure: tenure.start)


def _after_replacement(window: DrillFacts) -> Iterator[Finding]:
    failovers = window.leadership_changes.of(Outcome.ELECTED)
    acknowledged = _acknowledged(window) if failovers else {}
    may_lose = window.cluster.may_lose if window.cluster else None
    allowed = may_lose.why if may_lose and may_lose.seconds is None else ""
    for failover in failovers:
        # Writes do not record their Raft group, and the node may still lead other dynamic ones.
        if failover.t is None or failover.new_leader == failover.victim or failover.dynamic:
            continue
        victim, group, replaced = failover.victim, failover.group, failover.t
        # If the election was seen late, the node may have returned and left again in the meantime.
        away_at = failover.counted_from.hi if failover.unobserved else replaced
        since, until = (
            max(replaced, failover.counted_from.hi),
            _alone_until(window, victim, away_at),
        )
        requests = acknowledged.get(victim, [])
        first = bisect_right(requests, (since, since))
        may = 0.0 if allowed else _allowed_until(window, victim, replaced)
        unmanaged = _unmanaged_until(window, victim, replaced)
        late = [t for _, t in requests[first:] if t < unmanaged or may < t < until]
        if late:
            text = (
                f"{describe_group(group)}: {victim} acknowledged {len(late)} writes after {failover.new_leader} had"
                f" replaced it as leader, the last {late[-1] - replaced:.1f} s later"
                + (f", as the configuration allows: {allowed}" if allowed else "")
            )
            severity = Severity.NOTE if allowed else Severity.VIOLATION
            yield Finding(
                _NAME,
                severity,
                text,
                victim,
                group,
                replaced,
                stated=not allowed,
                untested=allowed and "the configuration allows it",
            )


def _unmanaged_until(window: DrillFacts, node: str, t: float) -> float:
    """Return when a node that was paused or killed before the time ``t`` could run again, or 0."""
    # The time of an observed node's restart is not known precisely enough.
    kinds = {"pause"} if window.drill.run_kind.infers_absences else {"pause", "kill"}
    absences = (a for a in window.absences if a.node == node and a.kind in kinds and a.lo <= t)
    return max((absence.back for absence in absences), default=0.0)


def _allowed_until(window: DrillFacts, node: str, replaced: float) -> float:
    losses = window.allowed_losses
    taken = [
        takeover for takeover in losses.takeovers if (takeover.old, takeover.t) == (node, replaced)
    ]
    return max((losses.until(takeover) for takeover in taken), default=0.0)


def _acknowledged(window: DrillFacts) -> Mapping[str, list[tuple[float, float]]]:
    """Return, for each node, the send and response times of the writes that it acknowledged."""
    by_node: dict[str, list[tuple[float, float]]] = {}
    for write in window.of(ev.WriteEnded):
        if write.outcome == "ok":
            last = write.legs[-1] if write.legs else None
            via, sent = (last.via, last.sent) if last else (write.via, write.sent)
            by_node.setdefault(via, []).append((sent, last.answered if last else write.t))
    return {via: sorted(requests) for via, requests in by_node.items()}


def _alone_until(window: DrillFacts, node: str, t: float) -> float:
    """Return until when a deposed leader was certainly isolated from all other nodes.

    It cannot have forwarded a write to its successor in that time, so it acknowledged any write on
    its own. Returns ``t`` if the node had not been down or isolated by time ``t``.
    """
    others = window.after.nodes.keys() - {node}
    away = (
        absence
        for absence in window.absences
        if absence.node == node
        and absence.lo <= t
        and absence.kind != "hanging-disk"  # a hanging disk does not block forwarding
    )
    return max(
        (absence.back for absence in away if not absence.peers or absence.peers >= others),
        default=t,
    )


SPLIT_BRAIN = Check(
    _NAME,
    _judge,
    hint="check the fencing: a leader must stop accepting writes when it cannot confirm its leadership",
    examines=Examines(
        "write", _examined, absent="no leader was replaced while writes were sent", continuous=True
    ),
    traits=Traits(
        Stage.FENCING,
        Excuse.HOLE | Excuse.UNLISTED_RELAY,
        flags=Trait.DAMAGE | Trait.DATED_AT_ONSET,
        precedence=Precedence.TWO_LEADERS,
    ),
)
