"""Makes a run inconclusive if it was aborted or cut short, or if its journal is damaged."""

from __future__ import annotations

from datetime import UTC, datetime
from itertools import pairwise
from typing import TYPE_CHECKING, Final

from msgspec.structs import replace

from raftfleet.journal import events as ev
from raftfleet.util.reasons import Cause

from .finding import Finding, Severity

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator

    from raftfleet.journal.reader import Journal
    from raftfleet.judge.analysis.drill import DrillFacts
    from raftfleet.judge.analysis.window import Window

__all__ = [
    "HINT_COPY",
    "damage",
    "discounted_for_damage",
    "evidence_gap",
    "interruptions",
    "why_not_started",
]

HINT_COPY: Final = "copy the whole run directory again from the machine that ran the drill"
_HINT_CUT = "run `raftfleet up` to start the nodes that are still down, then run the drill again"
_HINT_CUT_OBSERVATION = "the procedure may still be running. When it has ended, delete the test data with `raftfleet heal`"
_NAME = "evidence"

_PROVEN_WHEN_SEEN: Final = frozenset({"applied-within-log", "no-alarms", "one-leader-per-term"})
"""The checks whose findings stay valid if the journal is damaged only after the finding.

All other checks also depend on later events, such as a node becoming ready, the result of a write,
or a collected log.
"""


def discounted_for_damage(window: Window, findings: Iterable[Finding]) -> Iterator[Finding]:
    """Yield a drill's findings, downgrading those that missing journal events could have caused.

    Each affected violation or warning becomes a finding that makes the drill inconclusive.
    """
    for finding in findings:
        if finding.severity in {Severity.VIOLATION, Severity.WARNING} and _in_doubt(
            window, finding
        ):
            yield replace(
                finding,
                severity=Severity.GAP,
                message=f"unconfirmed, because the journal is missing events: {finding.message}",
                hint=HINT_COPY,
            )
        else:
            yield finding


def _in_doubt(window: Window, finding: Finding) -> bool:
    if finding.check in _PROVEN_WHEN_SEEN and finding.t is not None:
        return any(hole.lo <= finding.t for hole in window.holes)
    return bool(window.holes)


def evidence_gap(text: str, hint: str, group: str | None = None) -> Finding:
    """Return a finding of the check `evidence`, which makes the verdict inconclusive."""
    return Finding(_NAME, Severity.GAP, text, group=group, hint=hint)


def _hint_cut(journal: Journal) -> str:
    return _HINT_CUT_OBSERVATION if journal.of(ev.ProcedureStarted) else _HINT_CUT


def interruptions(window: DrillFacts) -> Iterator[Finding]:
    """Yield findings for a drill that was aborted, had a failed task or is missing events."""
    if window.ended is None:
        text = "run cut short: the journal ends in the middle of this drill"
        yield evidence_gap(text, _hint_cut(window.run.journal))
    elif window.ended.aborted:
        yield _abort("the drill did not run to its end", window.ended)
    yield from _failed_tasks(window)
    first, last = window.drill.seq, window.recorded[-1].seq
    for low, high in window.run.journal.holes:
        if low <= last and high >= first:
            yield evidence_gap(f"events {low} to {high} are missing from the journal", HINT_COPY)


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
        return [_abort(window.drill.run_kind.not_started, window.ended)]
    return list(_failed_tasks(window))[:1]  # a task that runs once fails for every host


_ABORT_HINTS = {
    Cause.OPERATION_SKIPPED: "`raftfleet drill --list -i INVENTORY` shows which drills apply to the cluster",
    Cause.FAILED_FAST: "run the drill again without `--fail-fast`, so that all evidence is collected",
    Cause.LEFT_DAMAGED: "repair that damage, and run this drill again",
    Cause.ALERT_UNUSABLE: "make the server reachable, or wait until the alert resolves. `--plan --live` reads the alerts without a fault",
    Cause.PROBE_FAILING: "fix the application or the probe. `--plan --live` runs the probes without a fault",
    Cause.PROBE_TRIPPED: "find out why the probe fails without a fault, and run the drill again",
    Cause.ENDPOINT_UNUSABLE: "fix the endpoint, its settings in `raft_endpoints` or its client, and run the drill again",
    Cause.UNLISTED_MEMBERS: "add the missing members to the inventory, and run the drill again",
    Cause.NO_NODE_UP: "start the cluster with `raftfleet up -i INVENTORY`",
    Cause.ADAPTER_INCOMPLETE: "docs/guides/write-an-adapter.md explains how to add the missing part to the adapter",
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


def _abort(summary: str, ended: ev.DrillEnded) -> Finding:
    hints = (hint for cause, hint in _ABORT_HINTS.items() if cause in ended.causes)
    hint = next(hints, "fix the cause that this message names, and run the drill again")
    text = f"{summary}: {ended.aborted}"
    return Finding(_NAME, Severity.GAP, text, hint=hint, abort_causes=ended.causes)


def _failed_tasks(window: DrillFacts) -> Iterator[Finding]:
    # A task with a loop is reported once, by its overall result.
    names = {task.task: task.name for task in window.of(ev.TaskStarted)}
    for result in window.of(ev.TaskResult):
        failed = result.status in {"failed", "unreachable"}
        if failed and result.item is None and not (result.ignored or result.rescued):
            message = str(result.result.get("msg", "")).partition("\n")[0]
            name = names.get(result.task, f"number {result.task}")
            text = f"the task {name!r} failed on {result.host}: {message}".rstrip(": ")
            yield evidence_gap(text, "fix the cause of the task's error, and run the drill again")


def damage(journal: Journal) -> Iterator[Finding]:
    """Yield findings for a journal that is empty, truncated, unreadable or missing events."""
    if journal.live:
        return
    if not journal.events:
        yield evidence_gap(
            "the journal is empty: its disk was full, or it was not copied", HINT_COPY
        )
    elif journal.cut_short:
        yield evidence_gap(
            f"run cut short: the journal ends {_end(journal)}. Missing: {_what_is_missing(journal)}",
            _hint_cut(journal),
        )
    for number in journal.unreadable:
        yield evidence_gap(f"line {number} of the journal cannot be read", HINT_COPY)
    yield from _holes(journal)
    if journal.torn:
        text = f"the last line of the journal is incomplete ({len(journal.torn)} bytes)"
        yield Finding(_NAME, Severity.NOTE, text)


def _holes(journal: Journal) -> Iterator[Finding]:
    if journal.in_sequence:
        return
    seqs = journal.seqs
    drills = [(seqs[span.start], seqs[span.until - 1]) for span in journal.spans]
    for low, high in journal.holes:
        if not any(low <= last and high >= first for first, last in drills):
            yield evidence_gap(f"events {low} to {high} are missing from the journal", HINT_COPY)
    for before, after in pairwise(seqs):
        if after <= before:
            text = f"the journal's event {after} follows event {before}, so the file contains more than one journal"
            yield evidence_gap(text, HINT_COPY)
            return


def _end(journal: Journal) -> str:
    last = journal.events[-1]
    kind = last.kind if isinstance(last, ev.UnknownEvent) else last.__struct_config__.tag
    return (
        f"at {datetime.fromtimestamp(last.wall, UTC):%H:%M:%S} UTC with event {last.seq} ({kind})"
    )


def _what_is_missing(journal: Journal) -> str:
    run = journal.of(ev.RunStarted)
    asked = f" of `{' '.join(['raftfleet', *run[0].argv[1:]])}`" if run and run[0].argv else ""
    spans = journal.spans
    if not spans:
        return f"the rest{asked or ' of the run'}"
    drill = journal.of(ev.DrillStarted)[-1].drill
    if spans[-1].end is None:
        return f"the rest of drill {drill}, its logs, and the rest{asked or ' of the run'}"
    return f"the part{asked or ' of the run'} after drill {drill}"
