"""`leader-moves`: a failed leader must be replaced, and a healthy leader must not be."""

from collections.abc import Iterator

from msgspec.structs import replace

from raftfleet.domain.failover_causes import LOST, SWITCHOVER
from raftfleet.domain.values import describe_group, reaction_of
from raftfleet.judge.analysis.failovers import DCS_LEADERLESS, Failover, Move, Outcome
lazy from raftfleet.judge.analysis.drill import DrillFacts

from .finding import Check, Examines, Finding, Severity
from .host_loss import host_loss_findings
from .missing_evidence import HINT_GAP, HINT_RERUN
from .standard import AFTER_LEADER_FAULT
from .traits import Excuse, Precedence, Stage, Trait, Traits

__all__ = ["HINT_NO_LEADER", "LEADER_MOVES", "not_exercised"]

_NAME = "leader-moves"
HINT_NO_LEADER = (
    "find the reason in the nodes' logs in logs/, and run `raftfleet audit` for ineligible nodes"
)


def _judge(window: DrillFacts) -> Iterator[Finding]:
    changes = window.leadership_changes
    if not _faults(window):
        yield Finding(
            _NAME,
            Severity.GAP,
            "no node was stopped, paused or partitioned, so failover was not tested",
            hint="add a task such as `raft_kill: {node: leader}` to the drill, or remove `leader-moves` from `expects:`",
        )
    for node, group in changes.unknown:
        text = f"{describe_group(group)}: it is unknown whether {node} was leader when it was stopped, so the failover cannot be judged"
        yield Finding(_NAME, Severity.GAP, text, node, group, hint=HINT_RERUN)
    of_hosts = list(host_loss_findings(_NAME, window))
    yield from of_hosts
    explained = any(finding.severity is Severity.VIOLATION for finding in of_hosts)
    for failover in changes.failovers:
        if not (explained and failover.outcome is Outcome.NO_QUORUM):
            yield from _failover(window, failover)
    for node, group in dict.fromkeys(changes.stranded):
        text = f"{describe_group(group)}: no failover was possible while {node} was unavailable, because the Raft group has too few replicas"
        hint = "give the Raft group three replicas if it must stay available when a node fails"
        yield Finding(_NAME, Severity.WARNING, text, node, group, hint=hint)
    for leader in changes.retained:
        why = "the coordinator that chooses the leader could still reach it"
        if leader.cause == "lose-store":
            why = "it could not reach the DCS, and no other node was elected"
        text = f"{describe_group(leader.group)}: {leader.node} correctly remained leader: {why}"
        yield Finding(_NAME, Severity.NOTE, text, leader.node, leader.group, leader.t)
    for move in changes.moves:
        if not move.returned:
            yield _move(move)


def _faults(window: DrillFacts) -> int:
    return len(window.leadership_changes.departed) + len(window.operations_of(SWITCHOVER))


def _failover(window: DrillFacts, failover: Failover) -> Iterator[Finding]:
    if failover.cause == LOST:
        text = (
            f"{describe_group(failover.group)}: leadership moved from {failover.victim} to {failover.new_leader} "
            f"(term {failover.new_term}) while {failover.victim} was not responding. The cause is unknown"
        )
        yield Finding(_NAME, Severity.GAP, text, failover.victim, failover.group, failover.t)
    if failover.outcome in {Outcome.NOT_EXERCISED, Outcome.NO_QUORUM}:
        missed = not_exercised(_NAME, failover)
        yield replace(missed, severity=Severity.NOTE) if _cut_short(window, failover) else missed
    if failover.outcome is Outcome.CENSORED:
        waited = failover.elected.lo if failover.elected else 0.0
        longest = failover.predicted.hi if failover.predicted else reaction_of(None)
        severity = Severity.GAP if window.cut or waited < longest else Severity.VIOLATION
        text = (
            f"no leader was elected to replace {failover.victim} (Raft group `{failover.group}`, "
            f"term {failover.old_term}) within {waited:.2f} s of its {failover.counts_from}"
        )
        # Replicas that a coordinator has not promoted copy whatever the old leader restarts with.
        is_copied = window.after.votes.elsewhere
        yield Finding(
            _NAME, severity, text, failover.victim, failover.group, explains_damage=is_copied
        )


def _cut_short(window: DrillFacts, failover: Failover) -> bool:
    # Assume that the drill broke the quorum on purpose in the middle of this failover if another
    # Raft group with the same failed leader had already elected a successor.
    return (
        failover.outcome is Outcome.NO_QUORUM
        and window.drill.allow_quorum_loss
        and any(
            other.victim == failover.victim and other.outcome is Outcome.ELECTED
            for other in window.leadership_changes.failovers
        )
    )


def not_exercised(check: str, failover: Failover) -> Finding:
    """Return a finding that explains why an expected failover did not take place."""
    if failover.outcome is Outcome.NO_QUORUM:
        why = "too few voters were left to elect a leader"
        hint = "start the other nodes first, or do not expect a failover in this drill"
    else:
        why = (
            f"{failover.victim} returned before another node was elected (term {failover.old_term})"
        )
        hint = "keep the node down until another node is elected: add the task `raft_wait: {for: failover}`"
    text = f"{describe_group(failover.group)}: failover not exercised: {why}"
    if failover.unobserved and failover.outcome is Outcome.NOT_EXERCISED:
        text = (
            f"{describe_group(failover.group)}: an observation gap hides whether another node "
            f"was leader after {failover.victim}"
        )
        hint = HINT_GAP
    t = failover.counted_from.hi
    return Finding(check, Severity.GAP, text, failover.victim, failover.group, t, hint=hint)


def _move(move: Move) -> Finding:
    # `leader-undisturbed` reports the elections that a returning node caused.
    text = (
        f"{describe_group(move.group)}: leadership moved from {move.old} (term {move.old_term}) to {move.new} "
        f"(term {move.new_term}), although {move.old} had not been stopped"
    )
    if move.unseen:
        text += f"; {' and '.join(move.unseen)} did not respond shortly before"
    severity = Severity.GAP if move.unseen else Severity.VIOLATION
    if move.dcs_leaderless:
        severity = Severity.WARNING
        text += f"; {DCS_LEADERLESS}"
    return Finding(_NAME, severity, text, move.old, move.group, move.t)


LEADER_MOVES = Check(
    _NAME,
    _judge,
    hint=HINT_NO_LEADER,
    examines=Examines(
        "fault", _faults, absent="no node was stopped, paused or partitioned", continuous=True
    ),
    traits=Traits(
        Stage.ELECTION,
        Excuse.OUTAGE | Excuse.QUORUM,
        flags=Trait.OWN_ACTIONS | Trait.FAILOVER,
        rank=1,
        needs="leaders",
        standard=AFTER_LEADER_FAULT,
        precedence=Precedence.NO_LEADER,
    ),
)
