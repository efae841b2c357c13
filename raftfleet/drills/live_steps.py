"""The steps of a drill on a real cluster, which are recorded in the journal."""

from collections.abc import Callable, Collection, Iterator
from contextlib import contextmanager, nullcontext, suppress
from functools import partial

from raftfleet.cluster import Control, check_access, refusals
from raftfleet.domain.cluster.cluster_state import ProcessState
from raftfleet.errors import (
    AuthenticationError,
    InterruptedRun,
    LockLostError,
    RaftfleetError,
    UnreachableError,
    try_all,
)
from raftfleet.faults import injected, undo, undo_first
from raftfleet.journal.events import (
    DrillEnded,
    DrillStarted,
    LogCollected,
    PeriodShortened,
    WritesAdded,
    WritesSkipped,
)
from raftfleet.util.reasons import Cause, Reason, causes_of, no_steady_state, prefixed
from raftfleet.util.threads import alongside
from raftfleet.workload.participants import Participants

from .convergence import observe_recovery, record_disagreement
from .distance import record_distance
from .observation_period import Actions, period_after_restarts
from .recovery_gate import RecoveryGate
from .recovery_watch import watching_recovery
from .setup import set_up
from .thread_failures import ThreadFailures
lazy from .declaration import Declaration

__all__ = ["LiveSteps"]


class LiveSteps:
    """Carries out the `DrillSteps` of one drill. ``join`` returns the features' parts in it."""

    def __init__(
        self, drill: Declaration, control: Control, join: Callable[[], Participants] = Participants
    ) -> None:
        self.drill = drill
        self._control = control
        self._join = join
        self._kept_faults: Collection[tuple[str, str]] = ()
        self._has_healed = False
        self._actions = Actions()
        self._observed_until = 0.0

    @contextmanager
    def prepared(self) -> Iterator[str]:
        """Lock and observe the cluster, and undo the residue of other runs."""
        control, drill = self._control, self.drill
        control.system.check(control.nodes)
        if reason := control.drill_obstacle:
            control.drill_obstacle = ""
            control.cluster.describe()
            control.recorder.record(self._started())
            yield reason
            return
        check_access(control, writes=drill.writes)
        control.cluster.settings.compare()
        control.acquire_lock()
        if drill.run_kind.controls_faults:
            control.other_clusters.lock_dependents()
        control.cluster.describe()
        read_supervision = partial(control.cluster.supervision, fresh=True)
        with alongside(read_supervision):
            has_undone = undo_first(control)  # which can start dependent units
        if has_undone:
            read_supervision()
        watch = watching_recovery(control) if drill.run_kind.controls_faults else nullcontext()
        with watch, set_up(control, keep=drill.keep_data), control.cluster.observing():
            control.inconclusive_reason = ""
            try:
                yield ""
            except InterruptedRun:
                if self._has_healed and not control.cluster.recovery.unfinished:
                    with suppress(RaftfleetError):
                        observe_recovery(control)
                raise

    def admit(self) -> str:
        """Wait until the cluster is healthy. Return why it is not, or ""."""
        return self._control.await_steady() or ""

    def start(self, unsteady: str) -> str:
        """Record the start of the drill. Return why it cannot continue, or ""."""
        control = self._control
        if not unsteady and control.cluster.settings.unknown:
            control.cluster.settings.compare_running()  # the nodes may have been starting before
            control.cluster.describe()
        control.cluster.sample()  # observation coverage is measured from this sample
        control.recorder.record(self._started())
        record_distance(control.cluster, self.drill.budget)
        self._kept_faults = injected(control)  # they were active before the drill
        if unsteady:
            return no_steady_state(unsteady)
        return control.inconclusive_reason or control.cluster.settings.unknown

    def _started(self) -> DrillStarted:
        control, drill = self._control, self.drill
        evidence = dict(drill.evidence)
        if control.system.forwards_reads and evidence.get("nodes_read"):
            evidence["nodes_read"] = 1  # only the leader's data can be read
        if control.system.messaging and control.system.writes is None:
            evidence.pop("nodes_read", None)  # a replica's messages cannot be read back like keys
        return DrillStarted(
            drill=drill.id,
            expects=drill.expects,
            forbids=drill.forbids,
            evidence=evidence,
            budget=dict(drill.budget),
            watch=drill.watch_seconds(control.reaction),
            leaves=drill.leaves,
            allow_quorum_loss=drill.allow_quorum_loss,
            keep_data=drill.keep_data,
            stated=dict(drill.stated),
            misnamed_limits=drill.misnamed_limits,
            observes=drill.observes,
            known_defects=drill.known_defects,
            accepted_defects=drill.accepted_defects,
            standard=drill.standard,
            disables=drill.disables,
        )

    def join(self) -> Participants:
        """Return the parts that features take in the drill, and make them available to its tasks."""
        participants = self._join()
        participants.append(ThreadFailures(self._control.recorder))
        participants.append(RecoveryGate(self._control))
        self._control.writes.participants = participants
        return participants

    @contextmanager
    def sampling(self) -> Iterator[None]:
        """Record the completeness of the observation, and follow the drill's actions."""
        self._control.recorder.subscribe(self._actions.note)
        try:
            with self._control.cluster.sampling():
                yield
        finally:
            self._control.recorder.unsubscribe(self._actions.note)

    def remember_logs(self) -> str:
        """Mark the ends of the logs. Return a message if the disk of a node is full."""
        recorder = self._control.recorder
        if "returns-to-normal" in self.drill.expects and recorder.journal().of(LogCollected):
            return ""  # that check also covers the starts since the previous drill
        full = self._control.cluster.remember_logs()
        return f"the disk of {', '.join(full)} is full" if full else ""

    def start_writes(self) -> str | None:
        """Start the direct writes, and wait until every node has acknowledged some.

        If the drill did not request them, it continues even if they are impossible.
        """
        control, drill = self._control, self.drill
        if reason := drill.why_no_writes(control.system):
            self._skip_writes(reason)
        elif control.system.writes and drill.writes:
            return control.writes.begin(drill.rates, drill.verification)
        elif control.system.writes:
            self._try_writes()
        return None

    def _try_writes(self) -> None:
        control, drill = self._control, self.drill
        if denied := refusals(control.system, control.accesses(), writes=True):
            self._skip_writes(f"no write access: {denied[0].message}")
            return
        control.recorder.record(WritesAdded())
        with self._tolerating_denial():
            problem = control.writes.begin(drill.rates, drill.verification)
            if problem and not control.writes.has_acknowledged:
                self._skip_writes(f"the initial writes failed: {problem}")

    @contextmanager
    def _tolerating_denial(self) -> Iterator[None]:
        """Give up the writes if a node denies access, unless the drill requested them."""
        try:
            yield
        except AuthenticationError as error:
            if self.drill.writes:
                raise
            self._skip_writes(f"no write access: {error.message}")

    def _skip_writes(self, reason: str) -> None:
        writes = self._control.writes
        self._control.recorder.record(WritesSkipped(reason=reason))
        if writes.traffic is not None:
            with suppress(AuthenticationError):
                writes.end()
            with suppress(AuthenticationError):
                writes.forget(keep_data=self.drill.keep_data)

    def run_tasks(self, tasks: Callable[[], None]) -> str:
        """Run the tasks. Return why they made the drill inconclusive, such as a missing tool."""
        control, drill = self._control, self.drill
        with (
            control.drill_safety(
                guarded=not drill.allow_quorum_loss, undoes_faults=drill.leaves != "down"
            ),
            control.cluster.recovery.ending_tasks(),
        ):
            try:
                tasks()
            finally:
                control.triggers.cancel()  # a pending fault must not fire after the guard is off
        return control.inconclusive_reason

    def heal(self) -> str:
        """Undo the faults that this drill injected. Return an error message, or "" on success."""
        control = self._control
        control.triggers.cancel()
        if control.cluster.lock is not None:
            control.cluster.lock.await_renewal()
        try:
            undo_faults = partial(undo, control, keep=self._kept_faults)
            try_all([control.upgrades.abandon, undo_faults, control.cluster.restore_dependents])
        except RaftfleetError as error:
            with suppress(RaftfleetError):  # without the lock, the hosts undo the faults
                control.host_faults.record_undone_by_hosts()
                if control.stopped:
                    control.cluster.find()
            outcome = self._outcome_of_failed_undo(error)
            return prefixed(outcome, error.as_reason(), *causes_of(outcome))
        self._has_healed = True
        return ""

    def _outcome_of_failed_undo(self, error: RaftfleetError) -> str:
        """Describe the hosts' state. Without a connection or the lock, they undo faults themselves."""
        is_excluded = isinstance(error, LockLostError | UnreachableError)
        if is_excluded or Cause.LOCK_LOST in error.causes:
            residue, unreachable = self._control.cluster.find_residue()
            state = self._control.recorder.cluster_state
            if unreachable:
                return Reason(
                    f"the connection to {', '.join(unreachable)} is lost, so healing is unconfirmed. "
                    "Hosts undo their faults by themselves, which `raftfleet heal` verifies",
                    Cause.UNDO_UNCONFIRMED,
                )
            if not (residue or state.faults or state.nodes_in_state(ProcessState.DOWN)):
                return "the nodes' hosts have undone the faults by themselves"
        return Reason("healing failed", Cause.UNDO_UNCONFIRMED)

    def observe(self) -> None:
        """Keep the workload running for the drill's observation period, unless a node was given up."""
        control, writes = self._control, self._control.writes
        if control.cluster.awaited_nodes.given_up:
            return
        writes.await_started_nodes()
        control.recorder.await_listeners()
        now, seconds = control.now, self.drill.watch_seconds(control.reaction)
        has_timers = writes.participants.has_own_timers
        period = self._actions.period(self.drill, now, has_outside_timers=has_timers)
        with self._tolerating_denial():
            is_early = writes.observe_for(
                seconds,
                elapsed=now - period.since,
                until_agreement=period.ends_early,
                is_ready=self._actions.all_serve_reads,
            )
            if is_early and period.ends_early:
                shorter = period_after_restarts(seconds)
                control.recorder.record(PeriodShortened(seconds=shorter))
                self._observed_until = period.since + shorter

    def finish_observing(self) -> None:
        """Wait for the rest of a shortened observation period, which the verification has overlapped."""
        if self._observed_until and (left := self._observed_until - self._control.now) > 0:
            self._control.waits.sleep_for(left, "the restarted nodes to keep running")

    def stop_writes(self) -> None:
        """Stop the direct writes, and wait for those in flight."""
        with self._tolerating_denial():
            self._control.writes.end()

    def read_back(self) -> None:
        """Read the acknowledged writes back from every node."""
        writes = self._control.writes
        if writes.traffic is not None or writes.only_messages:
            with self._tolerating_denial():
                writes.read_back(None)

    def collect_logs(self) -> None:
        """Collect the lines that the nodes logged during the drill."""
        self._control.cluster.collect_logs()

    def end(self, aborted: str) -> None:
        """Record the end of the drill."""
        self._control.cluster.sample()  # a final sample, even if the drill took less than a second
        self._control.recorder.record(
            DrillEnded(drill=self.drill.id, aborted=str(aborted), causes=causes_of(aborted))
        )

    def forget(self) -> None:
        """Discard the workload, and delete its keys unless the drill sets `keep_data`."""
        self._control.writes.participants = Participants()
        self._control.writes.forget(keep_data=self.drill.keep_data)

    def compare_replicas(self) -> None:
        """Record a warning if the nodes disagree after the clean-up."""
        if not self._control.cluster.recovery.unfinished:
            record_disagreement(self._control)
