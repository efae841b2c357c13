"""The checks that compare a cluster with its state before. They apply to every drill and procedure."""

import glob
import math
from collections.abc import Iterator
from typing import Final

from msgspec.structs import replace

from raftfleet.domain.state.data_changes import HEALTH, Effect
from raftfleet.domain.suggested_entries import suggested_entry
from raftfleet.features.state.domain import new_findings
from raftfleet.features.state.result import WHOLE_STATE, StateChanges, first_and_last, in_one_line
from raftfleet.judge.checks.finding import Check, Examines, Finding, Severity
from raftfleet.judge.checks.selection import enforced_checks
from raftfleet.judge.checks.traits import Excuse, Stage, Traits
lazy from raftfleet.journal.history_events import StateRecorded
lazy from raftfleet.judge.analysis.drill import DrillFacts

from .discarded import discarded_writes
from .triggered import triggered_findings

__all__ = ["CLUSTER_RESTORED", "NO_NEW_FINDINGS", "USER_DATA_SURVIVES"]

_REPORT_NODES_DOWN: Final = ({"starts", "bystanders-alive"}, {"ends-healthy"})
_HINT_CLIENT: Final = "check your application's logs: one drill cannot tell a scheduled job from a reaction to the fault"
_HINT_EXPECTED: Final = "restore the data from a backup. If the procedure is meant to delete it, pass `--expect-loss NAME`"


def _findings(
    drill: DrillFacts, check: Check, effect: Effect, severity: Severity, hint: str = ""
) -> Iterator[Finding]:
    """Yield one finding for all changes with this effect, at the gate and at the end."""
    result, states = drill.result(StateChanges), first_and_last(drill)
    changes = [change for change in result.changes if change.effect is effect]
    if changes := changes or [change for change in result.stopped_by if change.effect is effect]:
        text = in_one_line([change.text for change in changes])
        if result.stopped_by:
            text = f"the drill was stopped before its next fault, because {text}"
        node, t = changes[0].node or None, states[1].t if states else None
        hint = changes[0].advice if all(change.advice for change in changes) else hint
        yield Finding(check.name, severity, text, node, t=t, stated=True, hint=hint)


def _restored(drill: DrillFacts) -> Iterator[Finding]:
    result = drill.result(StateChanges)
    is_reported = result.down and any(
        checks <= {*enforced_checks(drill)} for checks in _REPORT_NODES_DOWN
    )
    if is_reported and not result.stopped_by:
        return
    # An aborted drill can have been unable to undo its faults, which is no defect of the cluster.
    is_aborted = bool(drill.ended and drill.ended.aborted and not result.stopped_by)
    yield from _findings(
        drill, CLUSTER_RESTORED, Effect.DEGRADED, Severity.GAP if is_aborted else Severity.VIOLATION
    )
    if not is_aborted:
        yield from _findings(drill, CLUSTER_RESTORED, Effect.UNREADABLE, Severity.GAP)


def _hint_with_entry(drill: DrillFacts) -> str:
    result = drill.result(StateChanges)
    lost = (c for c in (*result.changes, *result.stopped_by) if c.effect is Effect.LOST)
    items = tuple(dict.fromkeys(glob.escape(change.key[1]) for change in lost if change.key))
    entry = items and suggested_entry(
        drill.events[-1].wall, drill="*", check=USER_DATA_SURVIVES.name, items=items
    )
    return f"{USER_DATA_SURVIVES.hint}: {entry}" if entry else ""


def _survives(drill: DrillFacts) -> Iterator[Finding]:
    hint = _hint_with_entry(drill) if drill.drill.run_kind.records_changes else _HINT_EXPECTED
    result = drill.result(StateChanges)
    doubt = next((c.doubt for c in (*result.changes, *result.stopped_by) if c.doubt), "")
    for finding in _findings(drill, USER_DATA_SURVIVES, Effect.LOST, Severity.VIOLATION, hint):
        cause = doubt and f". It was not attributed to a client, because {doubt}"
        yield replace(finding, message=finding.message + cause)
    yield from discarded_writes(drill, USER_DATA_SURVIVES.name)
    if result.deleted:
        text = f"deleted by a client: {in_one_line(result.deleted)}. {_time_of_deletion(drill)}"
        yield Finding(
            USER_DATA_SURVIVES.name, Severity.WARNING, text, hint=_HINT_CLIENT, urgent=True
        )
    if passwords := [c for c in result.changes if c.advice and c.effect is Effect.CHANGED]:
        text = in_one_line([change.text for change in passwords])
        yield Finding(USER_DATA_SURVIVES.name, Severity.WARNING, text, hint=passwords[0].advice)


def _time_of_deletion(drill: DrillFacts) -> str:
    """Relate a deletion to the first fault. It lies between the two readings of the state."""
    states, faults = first_and_last(drill), drill.fault_periods
    if not (states and faults):
        return "This happened during the drill, which can have triggered it"
    before, after = states
    earliest = before.t - max((activity.seconds for activity in before.activity), default=0.0)
    first, which = faults[0], "first fault" if faults[1:] else "fault"
    return (
        f"This happened between {math.ceil(first.start - earliest)} s before and "
        f"{math.ceil(after.t - first.start)} s after the {which} ({first.name}), "
        f"so {'a' if faults[1:] else 'the'} fault can have triggered it"
    )


def _no_new_findings(drill: DrillFacts) -> Iterator[Finding]:
    yield from triggered_findings(drill, NO_NEW_FINDINGS.name)
    if not (states := first_and_last(drill)):
        return
    (before, after), name, run = states, NO_NEW_FINDINGS.name, drill.drill.run_kind.name
    for finding in new_findings(before, after):
        severity, origin = Severity.VIOLATION, f"is new after the {run}"
        if finding.rule in before.unchecked:
            severity, origin = Severity.WARNING, f"could not be checked before the {run}"
        elif (
            after.absent and finding.kind == "placement"
        ):  # `ends-healthy` judges a smaller cluster
            severity = Severity.WARNING
        text = (
            f"the finding {finding.rule} on {', '.join(finding.nodes)} {origin}: "
            f"{'; '.join(finding.observations)}. Effect: {finding.consequence}"
        )
        if finding.rule in after.failing_rules:
            yield Finding(name, severity, text, t=after.t, stated=True, hint=finding.short_fix)
    yield from _of_exempt_nodes(drill, before, after)
    for rule, reason in () if after.down or after.absent else after.unchecked.items():
        if rule not in before.unchecked:
            text = f"the audit rule {rule} could not be checked after the {run}: {reason}"
            yield Finding(name, Severity.WARNING, text, untested=f"{rule}: {reason}")


def _of_exempt_nodes(
    drill: DrillFacts, before: StateRecorded, after: StateRecorded
) -> Iterator[Finding]:
    """Warn of the earlier findings on nodes that pass the health check without keeping up."""
    new = {finding.rule for finding in new_findings(before, after)}
    for finding in after.findings:
        is_exempt = finding.nodes and {*finding.nodes} <= {*drill.after.witnesses}
        if is_exempt and finding.rule in after.failing_rules and finding.rule not in new:
            text = (
                f"the finding {finding.rule} on {', '.join(finding.nodes)} existed before the "
                f"{drill.drill.run_kind.name}: {'; '.join(finding.observations)}. "
                f"Effect: {finding.consequence}"
            )
            name = NO_NEW_FINDINGS.name
            yield Finding(name, Severity.WARNING, text, hint=finding.short_fix, urgent=True)


def _rules(drill: DrillFacts) -> int:
    states = first_and_last(drill)
    return len({*states[1].failing_rules} - {*states[1].unchecked}) if states else 0


CLUSTER_RESTORED = Check(
    "cluster-restored",
    _restored,
    hint="stop no other node until this is repaired. If the cluster only needs more time, raise `raft_state_timeout`",
    gap_hint="check the nodes with `raftfleet status` before you stop any of them",
    halts=True,
    lasting=True,
    examines=Examines(
        "cluster state",
        lambda drill: len(first_and_last(drill) or ()),
        absent="the state was not read before and after",
        parts=lambda drill: [
            c for c in drill.result(StateChanges).claims if c.subject in {HEALTH, WHOLE_STATE}
        ],
    ),
    traits=Traits(Stage.RECOVERY, Excuse.RECOVERY, own_node=Excuse.SLOWDOWN, rank=6),
)
"""`cluster-restored`: every node must be as healthy as before, and the user's objects as redundant.

A node that served writes before the faults must serve them again.

It is checked after each step of a drill, which otherwise touches no further node, and at the end of
a drill or procedure. See [the cluster state](../concepts/cluster-state.md).
"""

USER_DATA_SURVIVES = Check(
    "user-data-survives",
    _survives,
    hint="restore the data from a backup. If your application has deleted it, add it to `accepted_failures`",
    halts=True,
    lasting=True,
    examines=Examines(
        "object",
        lambda drill: sum(drill.result(StateChanges).compared),
        absent="no object of the user was compared",
        parts=lambda drill: [c for c in drill.result(StateChanges).claims if c.subject != HEALTH],
    ),
    traits=Traits(Stage.DATA, Excuse.LOSS, rank=1),
)
"""`user-data-survives`: no table, topic or other object of the user is missing or has lost items.

A missing account, a password that a restart has replaced, and a sequence that went back are losses too.
Expiry, retention and the application's own deletions [are not losses](../concepts/cluster-state.md).
The application's writes that a former leader accepted and then discarded have to stay within the
[limit for data loss](../concepts/verdicts.md#data-loss).
"""

NO_NEW_FINDINGS = Check(
    "no-new-findings",
    _no_new_findings,
    hint="run `raftfleet audit` for the current findings",
    examines=Examines("audit rule", _rules, absent="no audit rule was checked before and after"),
    traits=Traits(Stage.CLIENTS, Excuse.HOLE | Excuse.NODE_FAULT),
)
"""`no-new-findings`: a drill causes no new finding of the audit rules that depend on roles.

An example is WAL archiving that stopped with a promotion. An observed procedure also fails for any
new critical finding. A finding that existed before is a warning if the drill has
[triggered its effect](../concepts/cluster-state.md#triggered-findings).
"""
