"""The sequence of a drill, which real runs and `--plan` share. The verdict is computed later."""

from collections.abc import Callable
from typing import Protocol
lazy from contextlib import AbstractContextManager

from raftfleet.errors import InterruptedRun, RaftfleetError
from raftfleet.util.reasons import joined, prefixed
lazy from raftfleet.workload.participants import Participants

lazy from .declaration import Declaration

__all__ = ["DrillSteps", "run_drill"]


class DrillSteps(Protocol):
    """The steps of one drill. `LiveSteps` carries them out, and `PlannedSteps` describes them."""

    drill: Declaration

    def prepared(self) -> AbstractContextManager[str]:
        """Lock and observe the cluster, and undo the residue of other runs.

        The value of the context is the reason why the drill cannot start, or "". With a reason, the
        start is already recorded, and only `end` follows.
        """

    def admit(self) -> str:
        """Return why the cluster is unhealthy, or "". Raise the dry run's or the audit's refusal."""

    def start(self, unsteady: str) -> str:
        """Record the start, given the result of `admit`. Return why the drill cannot continue."""

    def join(self) -> Participants:
        """Return the parts that features take in the drill, and make them available to its tasks."""

    def sampling(self) -> AbstractContextManager[None]:
        """Return a context in which the completeness of the observation is recorded."""

    def remember_logs(self) -> str:
        """Mark the ends of the logs. Return why the drill cannot continue, or ""."""

    def start_writes(self) -> str | None:
        """Start the direct writes, if the drill has any. Return a message if they fail."""

    def run_tasks(self, tasks: Callable[[], None]) -> str:
        """Run the tasks under the quorum guard. Return why they made the drill inconclusive, or ""."""

    def heal(self) -> str:
        """Undo the faults that this drill injected. Return an error message, or "" on success."""

    def observe(self) -> None:
        """Keep the workload running, to reveal delayed effects of the faults."""

    def stop_writes(self) -> None:
        """Stop the direct writes, and wait for those in flight."""

    def read_back(self) -> None:
        """Read the acknowledged writes back from every node."""

    def finish_observing(self) -> None:
        """Wait for the part of the observation period that needs no writes."""

    def collect_logs(self) -> None:
        """Collect the lines that the nodes logged during the drill."""

    def end(self, aborted: str) -> None:
        """Record the end of the drill, with the reason if it was aborted."""

    def forget(self) -> None:
        """Delete the keys of the direct writes, unless the drill sets `keep_data`."""

    def compare_replicas(self) -> None:
        """Check that the nodes agree after the clean-up, so that the next drill can start."""


def run_drill(steps: DrillSteps, tasks: Callable[[], None]) -> None:
    """Run a drill: start the workload, run the tasks, undo the faults and collect the logs.

    The drill first undoes faults left by interrupted runs, and waits until the cluster is healthy
    and accepts writes. If that wait times out, no task runs and the verdict is inconclusive. An
    error is raised if a node rejects the API credentials.

    Cleanup runs even if a task fails. Stopped nodes are restarted (unless the drill declares
    ``leaves: down``), logs are collected, and the keys that the workload wrote are deleted (unless
    ``keep_data`` is set). If the user interrupts the run, `InterruptedRun` is raised after the
    cleanup.
    """
    with steps.prepared() as unprepared:
        if reason := unprepared or steps.start(steps.admit()):
            steps.end(reason)
            return
        features = steps.join()
        try:
            with steps.sampling(), features.observing(steps.heal) as obstacle:
                if obstacle:
                    steps.end(obstacle)
                else:
                    _run_and_heal(steps, features, tasks)
        finally:
            try:
                features.close()
            finally:
                steps.forget()
        if steps.drill.leaves != "down":
            steps.compare_replicas()


def _run_and_heal(steps: DrillSteps, features: Participants, tasks: Callable[[], None]) -> None:
    aborted = "an error interrupted it"
    try:
        reason = steps.remember_logs() or _start_clients(steps, features) or steps.run_tasks(tasks)
        if not reason:
            features.before_undo()
        aborted = reason
    except InterruptedRun as error:
        aborted = error.as_reason()
        raise
    finally:
        halted = features.after_tasks()
        aborted = halted or aborted
        stays_down = steps.drill.leaves == "down" and not halted
        unhealed = "" if stays_down else steps.heal()
        try:
            if not (aborted or features.halted()):
                steps.observe()
                features.await_recovery()
        finally:
            unread = _read_back(steps, features, verify=not (aborted or features.halted()))
            uncollected = _collect_logs(steps)
            steps.end(joined([aborted or features.halted(), unhealed, unread, uncollected]))


def _start_clients(steps: DrillSteps, features: Participants) -> str:
    """Start all clients, and wait until they work. Return why one does not, or ""."""
    error = steps.start_writes() or features.begin()
    return prefixed("the initial writes failed", error) if error else ""


def _read_back(steps: DrillSteps, features: Participants, *, verify: bool) -> str:
    """Stop all clients, and read their data back to detect lost writes.

    ``verify`` is false for an aborted drill, whose data is not read. A node that is still lagging
    does not prevent the reads. Returns an error message, or "" on success.
    """
    try:
        features.end()
        steps.stop_writes()
        features.drain(verify=verify)
        if verify:
            steps.read_back()
            steps.finish_observing()
        features.conclude(verify=verify)
    except RaftfleetError as error:
        return prefixed("reading back failed", error.as_reason())
    return ""


def _collect_logs(steps: DrillSteps) -> str:
    try:
        steps.collect_logs()
    except RaftfleetError as error:
        return prefixed("logs could not be collected", error.as_reason())
    return ""
