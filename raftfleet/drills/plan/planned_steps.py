"""The steps of a drill in a dry run, which are added to the plan."""

from collections.abc import Callable, Iterator
from contextlib import AbstractContextManager, contextmanager, nullcontext
from typing import Final

from raftfleet.drills.observation_period import can_shorten, period_after_restarts
from raftfleet.faults import undo
from raftfleet.workload.participants import Participants
lazy from raftfleet.drills.declaration import Declaration

from .writes import WRITE_TIMEOUT
lazy from .control import DryRunControl

__all__ = ["PlannedSteps"]

_FIRST_WRITES: Final = 20.0
_COLLECT: Final = 300.0


class PlannedSteps:
    """Describes the `DrillSteps` of one drill, each of which is assumed to succeed.

    ``join`` returns the participants that describe the steps of the features.
    """

    def __init__(
        self,
        drill: Declaration,
        control: DryRunControl,
        join: Callable[[], Participants] = Participants,
    ) -> None:
        self.drill = drill
        self._control, self._cluster = control, control.model
        self._join = join
        self._first_step = len(self._cluster.steps)
        self._writes = not drill.why_no_writes(control.system) and control.system.writes is not None

    @contextmanager
    def prepared(self) -> Iterator[str]:
        """Mark the following steps as part of a drill."""
        self._control.in_drill, self._control.writes.verification = True, self.drill.verification
        try:
            yield ""
        finally:
            self._control.in_drill = False

    def admit(self) -> str:
        """Describe the wait for a healthy cluster."""
        cluster = self._cluster
        cluster.note("all", "query the nodes, and wait until they agree", cluster.wait_timeout)
        return ""

    def start(self, unsteady: str) -> str:
        """Do nothing: a dry run has no journal."""
        return unsteady

    def join(self) -> Participants:
        """Return the features' participants, and make them available to the drill's tasks."""
        participants = self._control.writes.participants = self._join()
        return participants

    def sampling(self) -> AbstractContextManager[None]:
        """Do nothing: a dry run observes no cluster."""
        return nullcontext()

    def remember_logs(self) -> str:
        """Do nothing: a dry run assumes that no disk is full."""
        return ""

    def start_writes(self) -> None:
        """Describe the direct writes."""
        cluster, rates = self._cluster, self.drill.rates
        if not (self._writes and cluster.system.writes):
            return
        generated = cluster.system.fast_writes and rates.generated
        entries = rates.entries or (0 if generated else (cluster.system.writes.log_keeps or 0) // 2)
        self._control.writes.remaining_budget = entries or None
        limit = f", at most {entries} entries while a node is down" if entries else ""
        does = f"write {rates.total:g} times a second through every node{limit}"
        summary = f"start writing test keys, {rates.total:g} times a second"
        removal = "removed at the end, unless keep_data is set"
        cluster.note("all", does, _FIRST_WRITES, removal, summary=summary)

    def run_tasks(self, tasks: Callable[[], None]) -> str:
        """Describe the tasks. The plan continues even if they would make the drill inconclusive."""
        drill = self.drill
        with self._control.drill_safety(
            guarded=not drill.allow_quorum_loss, undoes_faults=drill.leaves != "down"
        ):
            tasks()
            self._control.triggers.cancel()
        return ""

    def heal(self) -> str:
        """Describe how the remaining faults are undone."""
        self._control.triggers.cancel()
        self._control.host_faults.undo_all()
        undo(self._control)
        return ""

    def observe(self) -> None:
        """Describe the observation period."""
        watch = self.drill.watch_seconds(self._cluster.reaction)
        harms = {step.harm for step in self._cluster.steps[self._first_step :]} - {""}
        is_shorter = harms and harms <= {"stop", "kill"} and can_shorten(self.drill)
        usual = period_after_restarts(watch) if is_shorter else watch
        does = "observe the cluster for delayed effects"
        summary = f"observe for {'up to ' * bool(is_shorter)}{watch:.0f} s" * (watch >= 1)
        self._cluster.note("all", does, watch, usual=usual, summary=summary, closing=True)

    def finish_observing(self) -> None:
        """Do nothing: `observe` has described the whole observation period."""

    def stop_writes(self) -> None:
        """Describe the end of the direct writes."""
        if self._writes:
            self._cluster.note("all", "stop writing", WRITE_TIMEOUT)

    def read_back(self) -> None:
        """Describe the verification of the writes."""
        if self._writes:
            self._control.writes.read_back(None)
            self._control.writes.participants.read_back()

    def collect_logs(self) -> None:
        """Describe the collection of the logs."""
        summary = (
            "check the logs" if self.drill.leaves == "down" else "verify the data and the logs"
        )
        self._cluster.note("all", "collect the logs", _COLLECT, summary=summary, closing=True)

    def end(self, aborted: str) -> None:
        """Do nothing: a dry run has no journal."""

    def forget(self) -> None:
        """Describe the removal of the test keys."""
        self._control.writes.participants = Participants()
        self._control.writes.remaining_budget = None
        if self._writes and not self.drill.keep_data:
            does = "remove the test keys"
            self._cluster.note("all", does, WRITE_TIMEOUT, summary=does, closing=True)

    def compare_replicas(self) -> None:
        """Do nothing, because the predicted nodes always agree."""
