"""Run one drill and record it in the journal. The verdict is computed later from the journal."""

from __future__ import annotations

from contextlib import nullcontext
from functools import partial
from typing import TYPE_CHECKING

from raftfleet.cluster import check_access, using_api_servers
from raftfleet.cluster.supervision import logout_warning
from raftfleet.errors import InterruptedRun, RaftfleetError, try_all
from raftfleet.faults import injected, undo, undo_first
from raftfleet.journal import phrases
from raftfleet.journal.events import DrillEnded, DrillStarted, UndoIncomplete

from .convergence import record_disagreement
from .setup import set_up

if TYPE_CHECKING:
    from collections.abc import Callable, Collection

    from raftfleet.cluster import Control, RaftView

    from .declaration import Declaration
    from .probes.monitor import Monitor

__all__ = ["run_drill"]


def run_drill(
    declaration: Declaration,
    control: Control,
    run_tasks: Callable[[], None],
    precheck: Callable[[RaftView], None] | None = None,
    probes: Monitor | None = None,
) -> None:
    """Run a drill: start the workload, run the tasks, undo the faults and collect the logs.

    The drill first undoes faults left by interrupted runs, and waits until the cluster is healthy
    and accepts writes. If that wait times out, no task runs and the verdict is inconclusive. An
    error is raised if a node rejects the API credentials. ``precheck`` is called with the cluster
    state before the tasks run, and can raise an error to prevent the drill.

    Cleanup runs even if a task fails. Stopped nodes are restarted (unless the drill declares
    ``leaves: down``), logs are collected, and the keys that the workload wrote are deleted (unless
    ``keep_data`` is set). If the user interrupts the run, `InterruptedRun` is raised after the
    cleanup.

    ``probes`` runs the user's health probes. A failing probe prevents the drill from starting. A
    probe that exceeds its limit interrupts the drill, and the rest of the run.
    """
    control.system.check(control.nodes)
    if reason := control.unobservable:
        control.unobservable = ""
        control.cluster.describe()
        control.recorder.record(_started(declaration, control))
        _end(control, declaration, f"{phrases.NO_STEADY_STATE}: {reason}")
        return
    check_access(control, writes=declaration.writes)
    control.cluster.settings.compare()
    control.acquire_lock()
    control.cluster.describe()
    undo_first(control)
    if warning := logout_warning(control.cluster.supervision(fresh=True)):
        control.recorder.record(UndoIncomplete(text=warning))
    with set_up(control, keep=declaration.keep_data), control.cluster.observing():
        control.inconclusive_reason = ""
        unsteady = control.await_steady(precheck)
        if not unsteady and control.cluster.settings.unknown:
            control.cluster.settings.compare_running()  # the nodes may have been starting before
            control.cluster.describe()
        control.cluster.sample()  # observation coverage is measured from this sample
        control.recorder.record(_started(declaration, control))
        if unsteady:
            _end(control, declaration, f"{phrases.NO_STEADY_STATE}: {unsteady}")
            return
        if reason := control.inconclusive_reason or control.cluster.settings.unknown:
            _end(control, declaration, reason)
            return
        try:
            with control.cluster.sampling(), control.watch_dcs(), using_api_servers(control):
                _run_with_probes(declaration, control, run_tasks, probes)
        finally:
            control.writes.forget(keep_data=declaration.keep_data)
        if declaration.leaves != "down":
            record_disagreement(control)


def _run_with_probes(
    declaration: Declaration,
    control: Control,
    run_tasks: Callable[[], None],
    probes: Monitor | None,
) -> None:
    with probes or nullcontext():
        if probes and (failing := probes.await_healthy()):
            probes.close()
            _end(control, declaration, failing)
        else:
            _run_and_heal(declaration, control, run_tasks, probes)


def _run_and_heal(
    declaration: Declaration,
    control: Control,
    run_tasks: Callable[[], None],
    probes: Monitor | None,
) -> None:
    heal = partial(_heal, control, injected(control))
    aborted = "an error interrupted it"
    if probes:
        probes.arm(heal)
    try:
        full = control.cluster.remember_logs()
        if full:
            aborted = f"the disk of {', '.join(full)} is full"
        else:
            aborted = _write_and_run(declaration, control, run_tasks)
    except InterruptedRun as error:
        aborted = error.message
        raise
    finally:
        tripped = probes.disarm() if probes else ""
        aborted = tripped or aborted
        stays_down = declaration.leaves == "down" and not tripped
        if probes and stays_down:  # the application is not expected to recover
            probes.close()
        problems = [aborted, "" if stays_down else heal()]
        try:
            if not aborted:
                control.writes.observe_for(_watch_seconds(declaration, control))
        finally:
            if probes:
                probes.await_recovery()
            problems.append(_read_back(control, at_rest=not aborted))
            problems.append(_collect_logs(control))
            _end(control, declaration, "; ".join(filter(None, problems)))


def _write_and_run(
    declaration: Declaration, control: Control, run_tasks: Callable[[], None]
) -> str:
    """Start the write workload and run the drill's tasks.

    The tasks start only after every node has acknowledged a write. Returns "" normally. If the
    drill was aborted, for example because a host is missing a required tool, returns the reason.
    """
    if declaration.writes and control.system.writes:
        error = control.writes.begin(declaration.rates, declaration.verification)
        if error:
            return f"the initial writes failed: {error}"
    if error := control.writes.begin_messaging(needed=declaration.writes):
        return f"the initial writes failed: {error}"
    with control.drill_safety(
        guarded=not declaration.allow_quorum_loss, undoes_faults=declaration.leaves != "down"
    ):
        try:
            run_tasks()
        finally:
            control.triggers.cancel()  # a pending fault must not fire after the guard is off
    return control.inconclusive_reason


def _started(declaration: Declaration, control: Control) -> DrillStarted:
    evidence = dict(declaration.evidence)
    if control.system.forwards_reads and evidence.get("nodes_read"):
        evidence["nodes_read"] = 1  # only the leader's data can be read
    if control.system.messaging and control.system.writes is None:
        evidence.pop("nodes_read", None)  # a replica's messages cannot be read back like keys
    return DrillStarted(
        drill=declaration.id,
        expects=declaration.expects,
        forbids=declaration.forbids,
        evidence=evidence,
        budget=dict(declaration.budget),
        watch=_watch_seconds(declaration, control),
        leaves=declaration.leaves,
        allow_quorum_loss=declaration.allow_quorum_loss,
        keep_data=declaration.keep_data,
        stated=dict(declaration.stated),
    )


def _watch_seconds(declaration: Declaration, control: Control) -> float:
    return control.reaction if declaration.watch is None else declaration.watch


def _heal(control: Control, before: Collection[tuple[str, str]]) -> str:
    """Undo the faults that this drill injected. Return an error message, or "" on success.

    ``before`` holds the faults that were already active when the drill started, which are kept.
    """
    control.triggers.cancel()
    try:
        undo_faults = partial(undo, control, keep=before)
        try_all([control.upgrades.abandon, undo_faults, control.cluster.restore_dependents])
    except RaftfleetError as error:
        return f"healing failed: {error.message}"
    return ""


def _read_back(control: Control, *, at_rest: bool) -> str:
    """Stop the test writes, and read their keys back from every node to detect lost writes.

    ``at_rest`` is false for an aborted drill, whose keys are not read. A node that is still lagging
    does not prevent the reads. Returns an error message, or "" on success.
    """
    try:
        control.writes.end()
        if at_rest:
            control.writes.drain_messages()
        if at_rest and (control.writes.traffic is not None or control.writes.only_messages):
            control.writes.read_back(None)
    except RaftfleetError as error:
        return f"reading back failed: {error.message}"
    return ""


def _collect_logs(control: Control) -> str:
    try:
        control.cluster.collect_logs()
    except RaftfleetError as error:
        return f"logs could not be collected: {error.message}"
    return ""


def _end(control: Control, declaration: Declaration, aborted: str) -> None:
    control.cluster.sample()  # ensures a final sample even if the drill took less than a second
    control.recorder.record(DrillEnded(drill=declaration.id, aborted=aborted))
