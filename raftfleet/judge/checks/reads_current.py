"""`reads-current`: a read must not return a value older than the last acknowledged write.

This rule applies to systems that consult a quorum or the leader for each read. If a node serves
reads from its local data instead, they only have to reflect the writes that this node has applied.
If any replica can serve a read, it only has to reflect the writes that all nodes have applied.
A typical cause of stale reads is a deposed leader that keeps serving clients.

If a coordinator chooses the leader, a former leader can serve its outdated local data until it has
resynchronized. The product allows that, so it is only a warning.
"""

from collections import Counter
from collections.abc import Iterator

from msgspec.structs import replace

from raftfleet.journal import events as ev
from raftfleet.judge.analysis.applied import AppliedEntries
from raftfleet.judge.analysis.spans import overlapping
lazy from raftfleet.judge.analysis.drill import DrillFacts

from .finding import Check, Examines, Finding, Severity, count_of
from .standard import WITH_WRITES
from .traits import Excuse, Stage, Traits

__all__ = ["READS_CURRENT"]

_NAME = "reads-current"
_HINT_REPLICA = (
    "find out in logs/ why the node reports a replication position whose data it does not have"
)
_RECORDED = 1.0
"""The journal records a leader's applied index within this many seconds of a write."""


def _judge(window: DrillFacts) -> Iterator[Finding]:
    stale_reads: dict[str, list[tuple[ev.ReadEnded, str]]] = {}
    judged: Counter[str] = Counter()
    reads = window.of(ev.ReadEnded)
    applied = None if all(read.latest for read in reads) else AppliedEntries(window)
    for read in reads:
        for key, value in read.values.items():
            if window.run.writes.last_acknowledged(key, read.sent) is None:
                continue
            judged[read.via] += 1
            if text := _outdated(window, applied, read, key, value):
                stale_reads.setdefault(read.via, []).append((read, text))
    for node, wrong in sorted(stale_reads.items()):
        first, example = wrong[0]
        text = f"{node} returned stale values in {len(wrong)} of {judged[node]} reads"
        if replaced := _replaced(window, node, first.t):
            text += f", {replaced}"
        hint = "" if first.latest else _HINT_REPLICA
        yield Finding(_NAME, Severity.VIOLATION, f"{text}: {example}", node, t=first.t, hint=hint)
    if applied and window.after.votes.elsewhere:
        yield from _before_resynchronization(window, applied)
    if not judged:
        text = "no read of an acknowledged write received a response, so stale reads could not be detected"
        yield Finding(
            _NAME,
            Severity.GAP,
            text,
            hint="`raftfleet report --details` shows the outages; if there are none, raise `write_rate` or lengthen the drill",
        )


def _before_resynchronization(window: DrillFacts, applied: AppliedEntries) -> Iterator[Finding]:
    """Yield a warning for each former leader that served stale local data before it had caught up."""
    stale_reads: dict[str, dict[float, str]] = {}
    for failover in window.leadership_changes.failovers:
        node, replaced = failover.victim, failover.t
        if replaced is None or failover.new_leader in {None, node}:
            continue
        for read in window.of(ev.ReadEnded):
            if read.via != node or read.latest or read.sent < replaced:
                continue
            if applied.has(node, replaced + _RECORDED, read.sent):
                break
            # Ordinary replication lag explains the absence of more recent writes.
            earlier = replace(read, sent=read.sent - _RECORDED)
            for key, value in read.values.items():
                if _outdated(window, None, earlier, key, value):
                    example = _outdated(window, None, read, key, value)
                    stale_reads.setdefault(node, {})[read.t] = example
    # `forbids:` would turn a warning into a violation.
    severity = Severity.NOTE if _NAME in window.drill.forbids else Severity.WARNING
    for node, examples in sorted(stale_reads.items()):
        first = min(examples)
        text = (
            f"the former leader {node} returned stale values in {count_of(len(examples), 'read')}"
            f" before it had resynchronized: {examples[first]}"
        )
        hint = "let clients look up the current leader, and read from a replica only while it is in sync"
        yield Finding(_NAME, severity, text, node, t=first, hint=hint)


def _outdated(
    window: DrillFacts,
    applied: AppliedEntries | None,
    read: ev.ReadEnded,
    key: str,
    value: str | None,
) -> str:
    """Describe why a value that was read is stale, or return an empty string if it is not."""
    writes = window.run.writes
    position = writes.position(key, value)
    if value is not None and position is None:
        return ""  # no client wrote this value, which `writes-survive` reports
    after = -1 if position is None else position
    lost = window.allowed_losses
    if value is None and lost.eviction:
        return ""
    acknowledged = writes.acknowledged(key, after, read.sent)
    newer = next((write for write in acknowledged if not lost.periods_at(write.t)), None)
    if newer is None:
        return ""
    if applied and not read.latest:
        by = newer.t + _RECORDED
        servers = _possible_servers(window, read)
        if by > read.sent or not all(applied.has(node, by, read.sent) for node in servers):
            return ""
        if overlapping(window.observation_gaps.nodes, newer.t, by):
            return ""  # an observation gap may hide which node applied the write first
    have = "missing" if value is None else value
    return (
        f"{key} was {have}, although {newer.value} had been acknowledged {read.sent - newer.t:.2f} s"
        " before the read was sent"
    )


def _possible_servers(window: DrillFacts, read: ev.ReadEnded) -> list[str]:
    if window.cluster and window.cluster.reads_any_replica:
        return [node.name for node in window.cluster.nodes]
    return [read.via]


def _replaced(window: DrillFacts, node: str, t: float) -> str:
    for failover in reversed(window.leadership_changes.failovers):
        if failover.victim == node and failover.new_leader and (failover.t or t) < t:
            return f"although {failover.new_leader} had replaced it as leader of {failover.group}"
    return ""


READS_CURRENT = Check(
    _NAME,
    _judge,
    hint="check that a leader confirms its leadership before it serves a read",
    examines=Examines(
        "read", lambda window: sum(bool(read.values) for read in window.of(ev.ReadEnded))
    ),
    traits=Traits(Stage.CONSISTENCY, Excuse.LOSS, rank=1, needs="writes", standard=WITH_WRITES),
)
