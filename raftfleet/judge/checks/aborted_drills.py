"""The findings for a drill that was aborted, had a failed task, or never changed a node."""

from collections.abc import Iterator

from raftfleet.journal import events as ev
from raftfleet.util.reasons import Cause
lazy from raftfleet.judge.analysis.drill import DrillFacts

from .finding import Finding, Severity

__all__ = ["abort_finding", "evidence_gap", "failed_tasks", "why_not_started"]

_NAME = "evidence"


def evidence_gap(text: str, hint: str, group: str | None = None) -> Finding:
    """Return a finding of the check `evidence`, which makes the verdict inconclusive."""
    return Finding(_NAME, Severity.GAP, text, group=group, hint=hint)


def why_not_started(window: DrillFacts) -> list[Finding]:
    """Return a finding with the reason why a drill ended before it changed any node.

    The finding is the only item of the list. The list is empty if the drill changed a node or had
    no error.
    """
    actions = (
        ev.FaultIntent,
        ev.NodeSignalled,
        ev.NodeExited,
        ev.NodeStartIntent,
        ev.MemberChanged,
        ev.OperationBegan,
        ev.UpgradeBegan,
        ev.ProcedureStarted,
    )
    changed = any(result.status == "changed" for result in window.of(ev.TaskResult))
    if window.ended is None or window.holes or changed or any(window.of(kind) for kind in actions):
        return []
    if window.ended.aborted:
        return [abort_finding(window.drill.run_kind.not_started, window.ended)]
    return list(failed_tasks(window))[:1]  # a task that runs once fails for every host


_ABORT_HINTS = {
    Cause.OPERATION_SKIPPED: "`raftfleet drill --list -i INVENTORY` shows which drills apply to the cluster",
    Cause.FAILED_FAST: "run the drill again without `--fail-fast`, so that all evidence is collected",
    Cause.RECOVERY_UNFINISHED: "let the node finish, which `raftfleet status` shows. Then raise `raft_recovery_limit`, and run the drill again",
    Cause.LEFT_DAMAGED: "repair that damage, and run this drill again",
    Cause.ALERT_UNUSABLE: "make the server reachable, or wait until the alert resolves. `--plan --live` reads the alerts without a fault",
    Cause.PROBE_FAILING: "fix the application or the probe. `--plan --live` runs the probes without a fault",
    Cause.PROBE_TRIPPED: "find out why the probe fails without a fault, and run the drill again",
    Cause.ENDPOINT_UNUSABLE: "fix the endpoint, its settings in `raft_endpoints` or its client, and run the drill again",
    Cause.UNLISTED_MEMBERS: "add the missing members to the inventory, and run the drill again",
    Cause.NO_NODE_UP: "start the cluster with `raftfleet up -i INVENTORY`",
    Cause.ADAPTER_INCOMPLETE: "docs/extending/write-an-adapter.md explains how to add the missing part to the adapter",
    Cause.NO_STEADY_STATE: "run `raftfleet status` to see why the cluster is not healthy",
    Cause.AFTER_START_IMPOSSIBLE: "set the variables that the step needs in the inventory, and run the drill again",
    Cause.FAULT_SKIPPED: "if the message names missing tools or privileges, provide them. Otherwise see `raftfleet drill --list -i INVENTORY`",
    Cause.EFFECT_NOT_SEEN: "find out on the host why the fault has no effect, and run the drill again",
    Cause.CONDITION_NOT_SEEN: "find out why the condition did not occur, or raise the task's `within:` timeout",
    Cause.COMMAND_LEFT_RUNNING: "wait for the command to end, and check the cluster with `raftfleet status`",
    Cause.LOCK_LOST: "check the connection to the hosts, then run `raftfleet heal`",
    Cause.INTERRUPTED: "run the drill again for a complete result",
}
"""The next action after an aborted drill. Of several causes, the first in this table applies."""


def abort_finding(summary: str, ended: ev.DrillEnded) -> Finding:
    """Return the finding for a drill that was aborted, with the next action for its cause."""
    hints = (hint for cause, hint in _ABORT_HINTS.items() if cause in ended.causes)
    hint = next(hints, "fix the cause that this message names, and run the drill again")
    text = f"{summary}: {ended.aborted}"
    return Finding(_NAME, Severity.GAP, text, hint=hint, abort_causes=ended.causes)


def failed_tasks(window: DrillFacts) -> Iterator[Finding]:
    """Yield a finding for each failed task. A loop is reported once, by its overall result."""
    names = {task.task: task.name for task in window.of(ev.TaskStarted)}
    for result in window.of(ev.TaskResult):
        failed = result.status in {"failed", "unreachable"}
        if failed and result.item is None and not (result.ignored or result.rescued):
            message = str(result.result.get("msg", "")).partition("\n")[0]
            name = names.get(result.task, f"number {result.task}")
            text = f"the task {name!r} failed on {result.host}: {message}".rstrip(": ")
            yield evidence_gap(text, "fix the cause of the task's error, and run the drill again")
