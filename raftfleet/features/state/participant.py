"""Records the cluster's state around a drill, and holds the drill back until it is restored."""

import math
from collections.abc import Callable, Collection, Iterator
from contextlib import ExitStack, contextmanager
from typing import Final
lazy import threading
lazy from concurrent.futures import Future

from msgspec.structs import replace

from raftfleet.cluster.recovery.replicas import recovering, undisturbed
from raftfleet.domain.cluster.cluster_state import ProcessState
from raftfleet.domain.state.data_activity import activity_in
from raftfleet.domain.state.data_changes import DataChange, Effect
from raftfleet.domain.state.replica_comparison import divergences
from raftfleet.errors import TaskError
from raftfleet.faults import injected
from raftfleet.features.replicas.events import ReplicasSampled
from raftfleet.journal import events as ev
from raftfleet.journal.history_events import Moment, StateRecorded
from raftfleet.util.messages import warn_once
from raftfleet.util.reasons import Cause, Reason
from raftfleet.util.threads import ThreadPool
from raftfleet.workload.participants import Participant
lazy from raftfleet.cluster import Control
lazy from raftfleet.domain.state.definitions import StartPassword
lazy from raftfleet.domain.state.user_data import DataState
lazy from raftfleet.drills.declaration import Declaration
lazy from raftfleet.workload.traffic import Traffic

from .domain import DAMAGE, changes_between, new_findings
from .domain.password_changes import compare_passwords
from .eviction import EvictionRecorder
from .evidence import EvidenceCollector
from .exceptions import permitted_losses, unmatched
from .usage import UsageEvidence
lazy from .reader import StateReader
lazy from .settings import StateSettings

__all__ = ["AWAITED", "StateGate"]

AWAITED: Final = "every node to be healthy, and the user's objects to have their replicas"
_PERIOD: Final = 0.5
_READINGS: Final = 5
"""The number of readings before the first fault, if the application is deleting data."""
_KEPT: Final = 40
_WATCH: Final = 10.0
"""The seconds in which the application can show that it has caused an apparent loss."""
_CLEARS_WITHIN: Final = 15.0
"""The seconds that a new finding gets to disappear, because a node can still be changing its role."""


class StateGate(Participant):
    """The gate of one drill.

    Attributes:
        obstacle: Why no further drill is allowed to start, or "".
    """

    _before: StateRecorded
    _configuration: Future[StateRecorded]
    _usage: UsageEvidence

    def __init__(
        self,
        control: Control,
        drill: Declaration,
        reader: StateReader,
        settings: StateSettings,
        stop: threading.Event,
    ) -> None:
        self.obstacle = ""
        self._control, self._drill, self._stop = control, drill, stop
        self._reader, self._settings = reader, settings
        self._timeout = settings.timeout or control.cluster.settings.wait_timeout
        self._kept_faults = injected(control)
        self._running = {*control.view.up}
        self._first: list[tuple[float, DataState]] = []
        self._touched: set[str] = set()
        self._has_begun = self._overlaps = self._has_timed_out = self._is_wiped = False
        self._absent: tuple[str, ...] = ()
        self._evidence = EvidenceCollector(reader)
        self._attributes = (
            settings.attributes_deletions
            and drill.run_kind.records_changes
            and reader.defines("state_log")
        )
        self._resources = ExitStack()
        self._read_until = math.inf
        self._tasks_ended = -math.inf
        self._rejecting: dict[str, str] = {}
        self._start_passwords: Future[dict[str, tuple[StartPassword, ...]]] | None = None
        self._restored_cluster = ""
        self._restored_keys: ev.RestoreRead | None = None

    @contextmanager
    def observing(self, undo: Callable[[], object]) -> Iterator[str]:
        """Read the user's objects before the first write, and the rest in the background."""
        del undo
        if self.obstacle:
            yield Reason(f"after an earlier drill, {self.obstacle}", Cause.LEFT_DAMAGED)
            return
        self._first = [(self._control.now, self._reader.data())]
        self._read_until = self._control.now
        self._control.recorder.subscribe(self._note)
        try:
            with ThreadPool(2, "state") as pool, self._resources:
                self._configuration = pool.submit(self._reader.configuration, after=False)
                if self._first[0][1].definitions and self._reader.defines("start_passwords"):
                    self._start_passwords = pool.submit(self._reader.start_passwords, self._running)
                if self._attributes and self._first[0][1].objects and self._drill.leaves != "down":
                    marker = self._resources.enter_context(self._reader.marker())
                    self._evidence.note_creation("object", marker, self._read_until)
                yield ""
        finally:
            self._control.recorder.unsubscribe(self._note)

    def _note(self, event: ev.Event) -> None:
        self._evidence.note(event)
        if isinstance(event, ev.WaitEnded):
            self._has_timed_out = not event.met
        elif isinstance(event, ev.RecoveryAwaited):
            self._absent = tuple(n for n in self._control.cluster.names if n not in event.members)
        elif isinstance(event, ev.ClusterGeneration):
            self._is_wiped = True
        elif isinstance(event, ev.ProcedureStarted):
            self._restored_cluster = event.read_from
        elif isinstance(event, ev.RestoreRead) and not event.problem:
            self._restored_keys = event

    def prepare(self, traffic: Traffic) -> None:
        """Leave the application time to show its own deletions, unless the cluster is empty."""
        data = self._first[0][1]
        traffic.has_user_data = bool(_has_objects(data) or data.unlisted or data.unchecked)
        if self._reader.defines("state_eviction"):
            evictions = EvictionRecorder(
                self._reader, self._control.recorder, self._evidence.user_commands
            )
            self._resources.enter_context(evictions.sampling())
            traffic.on_read_back.append(evictions.after_read_back)

    def begin(self) -> str:
        """Record the state before the first fault, with the application's own deletions."""
        configuration, readings = self._configuration.result(), self._first
        data = readings[0][1]
        if data.unlisted or data.unchecked or data.objects:
            readings.append((self._control.now, self._reader.data()))
            # A busy node can miss one request.
            data = min((d for _, d in readings), key=lambda d: d.failed_readings)
            if data is not readings[0][1]:
                self._read_until = self._control.now
        while len(readings) < _READINGS and activity_in(readings) and self._pause():
            readings.append((self._control.now, self._reader.data()))
        accepted = self._settings.accepted_losses
        for pattern in unmatched((*self._settings.expected_losses, *accepted), data):
            warn_once(
                f"the declared loss of {pattern!r} has no effect, because no compared object has that name"
            )
        self._before = self._control.recorder.record(
            replace(
                configuration,
                fail_on_regression=self._settings.fail_on_regression,
                expected_losses=self._settings.expected_losses,
                accepted_losses=(*accepted, *permitted_losses(self._control.recorder)),
                compares=self._settings.compares,
                data=data,
                activity=activity_in(readings),
                absent=tuple(n for n in self._control.cluster.names if n not in self._running),
                start_passwords=self._start_passwords.result() if self._start_passwords else {},
            )
        )
        self._usage = UsageEvidence(data, readings, self._control.recorder)
        self._evidence.begin(data, self._read_until)
        self._has_begun = True
        return ""

    def set_overlap(self, *, active: bool) -> None:
        """Suspend the gate while the drill leaves a node to recover in the background."""
        self._overlaps = active

    def before_fault(self, nodes: Collection[str]) -> None:
        """Wait until the previous step's damage is repaired, or raise `TaskError`."""
        control = self._control
        is_same_node = len(self._touched) == 1 and {*nodes} == self._touched
        if is_same_node or not (self._has_begun and self._settings.compares):
            return
        has_faults = injected(control) - self._kept_faults or control.other_clusters.has_faults
        overlaps = self._overlaps or has_faults or control.triggers.armed
        if self._touched and not (overlaps or self.obstacle):
            since = control.now
            state = self._await_restored(Moment.GATE, self._timeout)
            if not self._damage(state):
                self._await_writes(since)
                state = replace(state, rejecting=self._rejecting)
            control.waits.raise_if_interrupted()
            if damage := self._damage(state):
                control.recorder.record(state)
                self.obstacle = damage[0].text
            else:
                self.obstacle = self._compare_replicas(is_final=False)
                if not self.obstacle:
                    self._touched = set()
                    if self._attributes and _has_objects(self._before.data):
                        self._evidence.verify_disturbed(state.data)
        if self.obstacle:
            raise TaskError(f"no further node is touched, because {self.obstacle}")
        self._touched.update(nodes)

    def after_tasks(self) -> str:
        """Return why the gate has stopped the drill, or ""."""
        self._tasks_ended = self._control.now
        return self.obstacle and Reason(
            f"it was stopped, because {self.obstacle}", Cause.GATE_CLOSED
        )

    def await_recovery(self, without: str = "") -> str:
        """Wait until every node serves writes again, once all faults have ended."""
        if not (without or self._restored_cluster or self._drill.leaves == "down"):
            self._await_writes(self._tasks_ended)
        return ""

    def _await_writes(self, since: float) -> None:
        absent = (*self._absent, *self._control.cluster.awaited_nodes.given_up)
        self._rejecting = self._control.writes.await_serving(since, self._timeout, absent)

    def conclude(self, *, verify: bool) -> None:
        """Record the state in which the drill leaves the cluster."""
        record = self._control.recorder.record
        if not self._has_begun or self._drill.leaves == "down" or self._stop.is_set():
            return
        if self._restored_cluster:  # the procedure is allowed to stop or destroy the source
            if self._restored_keys:
                record(self._await_restored(Moment.RESTORED, self._timeout))
                self._compare_replicas(is_final=True)
            return
        if not (verify or self._touched):
            return
        timeout = (
            self._timeout if verify and not self._has_timed_out else min(self._timeout, _WATCH)
        )
        state = self._await_restored(Moment.AFTER, 0 if self.obstacle else timeout)
        state = replace(state, rejecting=self._rejecting)
        if verify:
            state = self._with_configuration(state)
        if self._stop.is_set():
            return
        # The next drill starts a node that is down, and then waits until the cluster is healthy.
        damage = [
            c for c in self._damage(record(state)) if c.effect is Effect.LOST or not state.down
        ]
        difference = "" if self.obstacle else self._compare_replicas(is_final=True)
        self.obstacle = self.obstacle or (damage[0].text if damage else difference)

    def _compare_replicas(self, *, is_final: bool) -> str:
        """Return a persistent difference, or "". The comparison that ends the drill is recorded."""
        if "replicas-agree" in self._drill.disables or not (readings := self._reader.replicas()):
            return ""
        expected = self._running - {*self._absent}
        excused = () if self._restored_keys else readings.unread.keys() - expected
        unread = {node: why for node, why in readings.unread.items() if node not in excused}
        differences = divergences(readings)
        if differences or is_final:
            self._control.recorder.record(
                ReplicasSampled(readings=replace(readings, unread=unread))
            )
        return differences[0].text if differences else ""

    def _await_restored(self, moment: Moment, timeout: float) -> StateRecorded:
        """Read the state until it shows no damage, or has not improved for ``timeout`` seconds.

        The progress of a node that is copying a degraded object is an improvement too.
        """
        control, readings = self._control, list[tuple[float, "DataState"]]()
        state = self._read(moment, readings)
        if not (damage := self._damage(state)) or not self._patience(state, damage, timeout):
            return state
        fewest, since = math.inf, control.now
        cluster = control.cluster
        probe = cluster.progress.probe(
            lambda now: recovering(now) | self._touched & undisturbed(now)
        )
        copying = cluster.recovery.deadline(timeout, probe)
        with control.recorder.waiting(AWAITED, timeout) as wait:
            while damage:
                if len(damage) < fewest:
                    fewest, since = len(damage), control.now
                patience = self._patience(state, damage, timeout)
                is_copying = patience == timeout and not copying.passed and copying.has_advanced
                is_over = control.now - since >= patience and not is_copying
                if is_over or copying.unfinished or not self._pause():
                    copying.record_expiry(wait, damage[0].text)
                    break
                damage = self._damage(state := self._read(moment, readings))
        cluster.recovery.raise_if_unfinished()
        return state

    def _patience(
        self, state: StateRecorded, damage: Collection[DataChange], timeout: float
    ) -> float:
        """Return for how long further readings can change the result."""
        # A changed password does not heal, whatever has caused it.
        effects = {Effect.LOST if change.advice else change.effect for change in damage}
        has_failed_node = state.down or self._control.cluster.awaited_nodes.given_up
        if has_failed_node and state.moment is Moment.AFTER and Effect.LOST not in effects:
            return 0.0  # the drill has already waited for that node
        return min(timeout, _WATCH) if has_failed_node or effects == {Effect.LOST} else timeout

    def _read(self, moment: Moment, readings: list[tuple[float, DataState]]) -> StateRecorded:
        control, down = self._control, list[str]()
        if self._restored_keys:
            data = self._reader.restored_data(self._restored_cluster, self._restored_keys)
        else:
            data = self._reader.data(with_replicas=True)
            nodes = control.recorder.cluster_state.nodes
            expected = sorted(self._running - {*self._absent})
            down = [name for name in expected if nodes[name].process is ProcessState.DOWN]
        readings[:] = [*readings[-_KEPT:], (control.now, data)]
        state = StateRecorded(
            t=control.now,
            state={},
            moment=moment,
            data=data,
            activity=activity_in(readings) if len(readings) > 1 else (),
            down=tuple(down),
            absent=self._absent,
            wiped=self._is_wiped,
        )
        if moment is not Moment.RESTORED:
            state = replace(self._with_restarts(state), usage=self._usage.given(readings))
        if self._attributes and any(c.key and not c.advice for c in self._damage(state)):
            excluded = {*self._absent, *control.recorder.cluster_state.witnesses}
            evidence = self._evidence.collect(data, self._running - excluded, state.usage)
            return replace(state, evidence=evidence)
        return state

    def _with_restarts(self, state: StateRecorded) -> StateRecorded:
        """Add the restarted nodes and their hooks, if they can explain a changed password."""
        if not any(change.advice for change in compare_passwords(self._before, state)[0]):
            return state
        restarted = self._evidence.restarted
        # A procedure is the user's own command, and can be meant to change a password.
        hooks = self._reader.hooks(restarted) if self._drill.run_kind.records_changes else {}
        commands = tuple(f"{hook} on {node}" for node in restarted for hook in hooks.get(node, ()))
        return replace(state, restarted=restarted, start_commands=commands)

    def _with_configuration(self, state: StateRecorded) -> StateRecorded:
        """Add the settings and findings, once no finding is new or their deadline has passed."""
        before = self._before
        patience = 0 if self._damage(state) else min(_CLEARS_WITHIN, self._timeout)
        deadline = self._control.now + patience
        while True:
            read = self._reader.configuration(after=True)
            state = replace(
                state,
                t=self._control.now,
                state=read.state,
                findings=read.findings,
                unchecked=read.unchecked,
                failing_rules=read.failing_rules,
            )
            new = {f.rule for f in new_findings(before, state)} | {*state.unchecked}
            is_worse = new.difference(before.unchecked).intersection(state.failing_rules)
            if not is_worse or self._control.now >= deadline or not self._pause():
                return state

    def _damage(self, state: StateRecorded) -> list[DataChange]:
        changes = changes_between(self._before, state, self._drill.run_kind)
        return [change for change in changes if change.effect in DAMAGE]

    def _pause(self) -> bool:
        """Wait until the next reading is due. Return False if the run was interrupted."""
        return not self._stop.wait(_PERIOD)


def _has_objects(data: DataState) -> bool:
    return any((entry.unit, entry.count) != ("keys", 0) for entry in data.objects)
