"""`returns-unassisted`: after a crash or reboot, every node must return by itself, with its data.

It applies to every drill with `raft_crash`, `raft_reboot` or `raft_reset_host`, whether or not it is
listed under `expects:`. It includes the nodes of other clusters on a rebooted host. The time until
all of them have caught up must not exceed `max_time_to_redundancy`. Another service that ran on a
rebooted host, but is not enabled, is a warning.
"""

from collections.abc import Iterator
from typing import Final

from raftfleet.judge.analysis.limits import meets
from raftfleet.judge.checks.finding import Check, Examines, Finding, Severity
from raftfleet.judge.checks.missing_evidence import HINT_RERUN
from raftfleet.judge.checks.traits import Excuse, Precedence, Stage, Traits
lazy from raftfleet.domain.values import NodeReturn
lazy from raftfleet.journal.events import ReturnAwaited
lazy from raftfleet.judge.analysis.drill import DrillFacts

from .result import Incident, Recovery

__all__ = ["RETURNS_UNASSISTED"]

_NAME: Final = "returns-unassisted"


def _judge(window: DrillFacts) -> Iterator[Finding]:
    for incident in window.result(Recovery).incidents:
        for outcome in incident.awaited.nodes:
            yield from _node(incident.awaited, outcome)
        if not incident.failed:
            yield from _limit(window, incident)


def _node(awaited: ReturnAwaited, outcome: NodeReturn) -> Iterator[Finding]:
    who = f"{outcome.node} of {outcome.cluster}" if outcome.cluster else outcome.node
    node, after = None if outcome.cluster else outcome.node, f"after the {awaited.incident}"
    if not outcome.observed:
        text = f"it is unknown whether {who} returned {after}: {outcome.cause}"
        yield Finding(_NAME, Severity.GAP, text, node, stated=True, hint=HINT_RERUN)
    elif outcome.lost_data or outcome.ready is None:
        text = f"{who} did not return by itself within {awaited.timeout:.0f} s {after}: {outcome.cause}"
        if outcome.lost_data:
            text = f"{who} did not have its data {after}: {outcome.lost_data}"
        yield Finding(
            _NAME,
            Severity.VIOLATION,
            text,
            node,
            t=awaited.t,
            stated=True,
            hint=outcome.hint,
            has_cause=True,
            names_fault=True,
        )
    if units := ", ".join(outcome.other_units):
        text = f"{units} ran on the host of {who}, but did not start {after}"
        hint = f"run `systemctl enable {' '.join(outcome.other_units)}`"
        yield Finding(_NAME, Severity.WARNING, text, node, hint=hint)


def _limit(window: DrillFacts, incident: Incident) -> Iterator[Finding]:
    limit, took = window.drill.budget.get("time_to_redundancy"), incident.redundant
    if limit is None or (is_met := meets(took, limit)):
        return
    source = window.drill.limit_source("time_to_redundancy", limit)
    text = f"full redundancy took at least {took.lo:.1f} s after the {incident.name} ({source})"
    if is_met is False:
        hint = "shorten the supervisor's restart delay or the boot, or raise the limit"
        yield Finding(_NAME, Severity.VIOLATION, text, t=incident.awaited.t, stated=True, hint=hint)
    else:
        text += "; it is unknown whether that exceeded the limit"
        yield Finding(_NAME, Severity.GAP, text, stated=True, hint=HINT_RERUN)


RETURNS_UNASSISTED = Check(
    _NAME,
    _judge,
    hint="run `raftfleet audit`, which checks restart policies and what starts at boot",
    examines=Examines(
        "returned node",
        lambda window: sum(len(each.awaited.nodes) for each in window.result(Recovery).incidents),
        absent="no node was left to return by itself",
        action="add a `raft_crash` or `raft_reboot` task",
    ),
    traits=Traits(
        Stage.PROCESS,
        Excuse.RECOVERY,
        own_node=Excuse.SLOWDOWN,
        rank=3,
        precedence=Precedence.NODE_NOT_BACK,
    ),
)
