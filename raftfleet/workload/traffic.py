"""The workload of a drill: writes through every node, reads the data back and deletes it.

Writing continues while nodes are stopped and started. If a stopped node falls so far behind that it
would soon need a snapshot, the writers slow down and finally stop. They also pause while the
replicas' data is compared. At high rates, a separate process sends most of the writes (see `load`).
"""

import math
import threading
from collections.abc import Callable, Collection, Iterator, Mapping, Sequence
from contextlib import contextmanager
from functools import partial
from typing import Protocol

from msgspec.structs import replace

from raftfleet.domain.values import MissingKeys
from raftfleet.errors import RaftfleetError
from raftfleet.journal import Recorder
from raftfleet.journal import events as ev
from raftfleet.systems.protocol import Access, System, needed
from raftfleet.util.background import Background
from raftfleet.util.clock import Clock, Deadline
from raftfleet.util.threads import parallel_map
from raftfleet.util.waiting import sleep

from .client import WriteClient, write_timeout
from .entry_budget import EntryBudget, Pace
from .gap_writes import GapWrites
from .keys import MAX_IN_FLIGHT, Creates, Keys, Registers, WrittenKeys
from .load.supervisor import LoadSupervisor
from .node_writer import NodeWriter
from .rates import Rates
from .read_back import ReadBack
from .reader import Reader
from .serving_nodes import ServingNodes
from .verification import Verification
lazy from .load.plan import Locate

__all__ = ["Traffic"]

_CHECK_INTERVAL = 0.2
_COUNT_INTERVAL = 0.02
_AHEAD_IF_BUSY = 0.1
_REMOVE_ATTEMPTS = 3
_LONGEST_NAME = 60
"""Maximum bytes of a node name within a key. Some products limit keys to 128 characters."""


class Companion(Protocol):
    """Clients that write their own keys below the workload's prefix."""

    @property
    def keys(self) -> Sequence[str]:
        """All keys that the clients may have created, which are deleted with the workload's."""

    def begin(self) -> None:
        """Start the clients."""

    def end(self) -> None:
        """Stop the clients, and wait for their requests in flight."""


class Traffic:
    """Runs a drill's writers and readers, and deletes their keys afterwards.

    Every key begins with ``prefix``. Setting the event ``stop`` interrupts long-running calls.
    ``locate`` returns the address of a node's port for the load generator. Call `close` at the end.

    The attribute ``vias`` names the nodes that receive client requests. It excludes witnesses. It
    also excludes learners if the product's learners do not serve clients. ``serving`` holds their API
    clients. ``system`` is the adapter, which pads the values if `write_value_size` is set.
    """

    def __init__(
        self,
        system: System,
        accesses: Mapping[str, Access],
        recorder: Recorder,
        clock: Clock,
        *,
        prefix: str,
        rates: Rates,
        stop: threading.Event,
        verification: Verification | None = None,
        locate: Locate = lambda _node, _port: None,
    ) -> None:
        self.prefix = prefix
        self.written = WrittenKeys()
        self.nodes = ServingNodes()
        self.companions: list[Companion] = []
        """Further clients that run and pause together with the writers."""
        self.on_pause: list[Callable[[bool], None]] = []
        """Each is called with True when the writers stop or pause, and with False when they run."""
        self.on_acknowledged: list[Callable[[ev.WriteEnded], None]] = []
        """Each is called for every acknowledged write, except those of the load generator."""
        self.on_read_back: list[Callable[[float], None]] = []
        """Each is called after a read-back, with the time at which that began."""
        self.has_user_data = False
        """Whether the cluster has data that an application could be deleting."""
        self.is_unused = False
        """Whether the cluster is known to have neither clients nor writes of an application."""
        most = rates.entries
        self._kinds = (writes := needed(system.writes, "writes", system)).kinds
        if rates.only_creates and "create" in self._kinds:
            self._kinds = ("create",)
        # A procedure can keep a node down for any time, and must not throttle the writers.
        if (
            most is None
            and writes.log_keeps is not None
            and recorder.cluster_state.run_kind.controls_faults
        ):
            most = writes.log_keeps // 2
        self.budget = EntryBudget(most)
        state = recorder.cluster_state
        idle = (
            state.witnesses if system.learners_serve_clients else state.witnesses | state.learners
        )
        serving = {name: access for name, access in accesses.items() if name not in idle}
        self.serving = serving
        self.vias = tuple(serving)
        self._accesses = accesses
        self._recorder = recorder
        self._clock = clock
        self._rates = rates
        self._stop = stop
        self._verification = verification or Verification()
        self._load = LoadSupervisor(
            system, serving, recorder, prefix=prefix, rates=rates, locate=locate
        )
        self.system = system = self._load.system
        self.client = WriteClient(
            system,
            accesses,
            clock,
            lambda node: node in recorder.cluster_state.silent_hosts,
            tolerant=state.run_kind.tolerates_access_errors,
        )
        self._reading = ReadBack(
            system,
            accesses,
            recorder,
            clock,
            prefix=prefix,
            settings=self._verification,
            stop=stop,
        )
        self._reader = Reader(system, serving, recorder, clock)
        self._gap_writes = GapWrites(recorder, clock)
        self._bursts = 0
        self._awaits_clients = False
        self._failed: dict[str, str] = {}
        self._lock = threading.RLock()
        self._writers: list[NodeWriter] = []
        self._pace: Pace | None = None
        self.under_way = False
        """Whether writers are running."""
        self._pacer = Background("write: pace", clock, RaftfleetError)

    # --- writing on schedule -----------------------------------------------------------------

    def start(self) -> None:
        """Start writing through every node."""
        self._load.start()
        if self._load.rate:
            total = self._rates.total - self._load.rate
            self._rates = replace(self._rates, total=total, key_count=0)
            self.budget.most = self._rates.entries  # the default would stop the load in seconds
        self._writers = [
            self._writer(f"{kind} via {via}", kind, via)
            for kind in self._kinds
            for via in self.vias
        ]
        self.under_way = True
        self._reader.start()
        self._set_pace(self.budget.look(self._recorder.cluster_state))
        self._pacer.resume().start(self._keep_pace)

    def end(self) -> None:
        """Stop the workload and wait for requests in flight. Raise the error of a thread, if any."""
        self.under_way = False
        try:
            self._pacer.stop()
        finally:
            self._load.end()
            self._set_pace(None)
            self._reader.end()

    def abandon(self, vias: Collection[str], sent_before: float) -> None:
        """Stop waiting for the writes through these nodes that were sent before this time."""
        for writer in self._writers:
            if writer.via in vias:
                writer.abandon(sent_before)

    @contextmanager
    def paused(self) -> Iterator[None]:
        """Pause all writers during the block."""
        with self._lock:
            pace = self._pace
            self._set_pace(None)
            try:
                yield
            finally:
                self._set_pace(pace)

    @property
    def needs_baseline(self) -> bool:
        """Whether the writes before the first fault have to keep to their schedule."""
        return self._rates != Rates() or (self.has_user_data and not self.is_unused)

    @property
    def is_writing(self) -> bool:
        """Whether the writers are neither paused nor stopped by `write_budget`."""
        return self._pace not in {None, Pace.STOP}

    def _writer(self, name: str, kind: str, via: str, keys: Keys | None = None) -> NodeWriter:
        prefix, count = self._key_prefix(kind, via), self._rates.key_count or Registers.COUNT
        return NodeWriter(
            name,
            kind,
            via,
            keys or (Creates(prefix) if kind == "create" else Registers(prefix, count)),
            self.client,
            self._recorder,
            self._clock,
            prefix=prefix,
            most=MAX_IN_FLIGHT,
            timeout=write_timeout(kind),
            on_ended=self._ended,
        )

    def _ended(self, kind: str, write: ev.WriteEnded) -> None:
        self.written.note(kind, write)
        self.nodes.note(write)
        if write.outcome != "ok":
            self._failed[write.via] = write.reason
        else:
            self._failed.pop(write.via, None)
            self._gap_writes.acknowledged()
            for notify in self.on_acknowledged:
                notify(write)
        if kind == "register" and write.outcome == "ok":
            self._reader.acknowledged(write.key)

    def _key_prefix(self, kind: str, via: str) -> str:
        """Return the prefix for keys of this kind that are written through the node ``via``.

        It contains the node's name, or its ID if the name is too long.
        """
        short = len(via.encode()) <= _LONGEST_NAME
        name = via if short else f"node-{self._accesses[via].node.identity.id}"
        return f"{self.prefix}{kind[0]}-{name}-"

    def _keep_pace(self) -> None:
        while self._pacer.sleep(_CHECK_INTERVAL):
            with self._lock:
                self._load.look()
                pace = self.budget.look(self._recorder.cluster_state)
                if self.under_way and self._pace is not None and pace is not self._pace:
                    self._set_pace(pace)

    def _set_pace(self, pace: Pace | None) -> None:
        """Restart every writer at this fraction of its configured rate. None stops the writers."""
        with self._lock:
            acts: list[Callable[[], None]] = [partial(self._load.set_pace, pace and pace.value)]
            if self._pace not in {None, Pace.STOP}:
                self._gap_writes.end()
                acts += [writer.end for writer in self._writers]
                acts += [companion.end for companion in self.companions]
            parallel_map(lambda act: act(), acts)
            self._pace = pace
            self._notify_clients()
            if pace not in {None, Pace.STOP} and pace is not None:
                for companion in self.companions:
                    companion.begin()
                for writer in self._writers:  # staggered, to detect short outages
                    period = self._period(writer.kind) / pace.value
                    writer.begin(period, period * self.vias.index(writer.via) / len(self.vias))
                fastest = min(self._kinds, key=self._period)
                writers = [writer for writer in self._writers if writer.kind == fastest]
                self._gap_writes.begin(writers, self._period(fastest) / pace.value)

    def _notify_clients(self) -> None:
        is_paused = self._pace is None or (self._pace is Pace.STOP and not self._awaits_clients)
        for notify in self.on_pause:
            notify(is_paused)

    @contextmanager
    def awaiting_clients(self) -> Iterator[None]:
        """Exempt the features' clients from `write_budget` during the block.

        A pause would end the wait for a failing client, and so hide its outage. The client adds few
        log entries meanwhile, because the wait ends when its writes succeed.
        """
        earlier = self._awaits_clients
        self._exempt_clients(exempt=True)
        try:
            yield
        finally:
            self._exempt_clients(exempt=earlier)

    def _exempt_clients(self, *, exempt: bool) -> None:
        with self._lock:
            self._awaits_clients = exempt
            if self._pace is Pace.STOP:
                self._notify_clients()

    def _period(self, kind: str) -> float:
        return len(self.vias) / self._rates.of(kind, self._kinds)

    def acknowledged(self) -> dict[str, int]:
        """Return how many writes through each node have been acknowledged."""
        return {name: self.written.acknowledged(name) for name in self.vias}

    def await_acknowledged(
        self,
        each: int,
        timeout: float,
        before: Mapping[str, int] = frozendict(),
        node: str | None = None,
        *,
        ahead: bool = False,
    ) -> str | None:
        """Wait until every running node has acknowledged at least ``each`` writes.

        If ``node`` is given, only that node is awaited. ``before`` maps a node to its number of
        earlier writes, which do not count. Returns None on success. On timeout, returns a message
        that names the nodes with too few writes. With ``ahead``, the writes are sent ahead of their
        schedule, unless a node's latest write has failed.
        """
        deadline = Deadline.after(timeout, self._clock)
        what = f"{each} writes through {node or 'every node'}"
        with self._recorder.waiting(what, timeout) as wait:
            while short := self._nodes_below(each, before, node):
                for writer in self._writers:
                    writer.check()
                errors = self._failed.copy()
                failed = next((name for name in short if errors.get(name)), None)
                last_error = f"; last response from {failed}: {errors[failed]}" if failed else ""
                names = ", ".join(short)
                wait.last_seen = f"{names}: fewer than {each} writes acknowledged{last_error}"
                if deadline.passed or self._stop.is_set():
                    wait.met = False
                    return wait.last_seen
                if ahead and not errors:
                    self.write_ahead(short)
                sleep(min(_COUNT_INTERVAL, deadline.left), self._clock)
            wait.last_seen = ""
        return None

    def write_ahead(self, vias: Collection[str]) -> None:
        """Send an extra write of the most frequent kind, and the first write of any other kind."""
        frequent = min(self._kinds, key=self._period)
        for writer in self._writers:
            if writer.via in vias:
                # A write that a failover has dropped stays in flight until its timeout.
                pause = 0.0 if writer.is_idle else _AHEAD_IF_BUSY
                writer.write_extra(pause if writer.kind == frequent else math.inf)

    def _nodes_below(self, each: int, before: Mapping[str, int], node: str | None) -> list[str]:
        counts = self.acknowledged()
        live = [name for name in self._recorder.cluster_state.live() if name in counts]
        # Without a live node, every node counts. Otherwise the wait would succeed with no write.
        names = (live or self.vias) if node is None else [node]
        return [
            name for name in names if name in counts and counts[name] - before.get(name, 0) < each
        ]

    # --- bursts ------------------------------------------------------------------------------

    def burst(self, kind: str, count: int, vias: Sequence[str]) -> int:
        """Send ``count`` writes through the nodes in ``vias`` as fast as possible.

        Returns how many were acknowledged.
        """
        self._bursts += 1
        shares = [count // len(vias) + (index < count % len(vias)) for index in range(len(vias))]
        writers = [
            self._writer(
                f"burst {self._bursts} of {kind}s via {via}",
                kind,
                via,
                _burst_keys(f"{self._key_prefix(kind, via)}b{self._bursts}-", kind),
            )
            for via in vias
        ]
        share_of = dict(zip(writers, shares, strict=True))
        return sum(parallel_map(lambda w: w.burst(share_of[w], self._stop.is_set), writers))

    # --- read-back and clean-up --------------------------------------------------------------

    def read_back(self, nodes: Sequence[str]) -> dict[str, int]:
        """Read the workload's keys from these nodes; return each node's count of lost writes."""
        witnesses = self._recorder.cluster_state.witnesses
        nodes = [name for name in nodes if name not in witnesses]
        began = self._clock.monotonic()
        lost = self._reading.read(nodes, self.written)
        timeout = self._verification.timeout
        generated = self._load.read_back(nodes, self._reading.round, timeout, self._stop)
        for notify in self.on_read_back:
            notify(began)
        return {name: count + generated.get(name, 0) for name, count in lost.items()}

    @property
    def keys(self) -> set[str]:
        """The workload's keys that can exist, except those of the load generator."""
        return {*self.written.left}.union(*(companion.keys for companion in self.companions))

    def remove(self) -> int:
        """Delete the workload's keys from the cluster, and return how many could not be deleted."""
        generated = self._load.remove()
        for companion in self.companions:
            self.written.add(companion.keys, "register")
        for turn in range(_REMOVE_ATTEMPTS):
            left = self.written.left
            live = self._live_vias()
            if not left or not live:
                break
            deleted = self.client.remove_all(left, live, turn=turn)
            self.written.forget(deleted)
            if self._stop.is_set() and not deleted:
                break
        keys = sorted(self.written.left)
        if self.written.total:
            gone = self.written.total - len(keys)
            rest = keys or self.client.clean_up(self._live_vias())
            self._recorder.record(
                ev.WritesRemoved(prefix=self.prefix, count=gone, left=MissingKeys.of(rest))
            )
        return len(keys) + generated

    def close(self) -> None:
        """End the load generator's process, after which no keys can be read back or deleted."""
        self._load.close()

    def _live_vias(self) -> list[str]:
        return [name for name in self._recorder.cluster_state.live() if name in self.vias]


def _burst_keys(prefix: str, kind: str) -> Keys:
    return Creates(prefix) if kind == "create" else Registers(prefix)
