"""Tests writing, read-back and clean-up with real threads and in-memory fake nodes."""

import re
import threading
import time
from collections.abc import Callable, Iterator
from pathlib import PurePosixPath

import pytest

from raftfleet.cluster.api.connections import NodeAccess
from raftfleet.domain.values import Incarnation
from raftfleet.journal import Recorder
from raftfleet.journal import events as ev
from raftfleet.systems.protocol import Unknown, WriteOutcome
from raftfleet.testing.system import FakeSystem, toy_node, toy_status
from raftfleet.util.clock import SystemClock
from raftfleet.workload.entry_budget import Pace
from raftfleet.workload.participants import Participant, Participants
from raftfleet.workload.rates import Rates
from raftfleet.workload.read_back import ReadBack
from raftfleet.workload.traffic import Traffic
from raftfleet.workload.verification import Verification
from tests.cluster.bench import events_of

NAMES = ("n1", "n2", "n3")
PREFIX = "raftfleet-test-1-"
SECONDS = 20.0


class Scene:
    """A cluster of three that all answer, and traffic to it."""

    def __init__(self, rates: Rates) -> None:
        self.system = FakeSystem()
        self.system.stores = {name: {} for name in NAMES}
        self.recorder = Recorder(None, SystemClock())
        nodes = [
            toy_node(n, i, PurePosixPath(f"/opt/{i}"), 7000 + i) for i, n in enumerate(NAMES, 1)
        ]
        self.accesses = {node.name: NodeAccess(node, {}) for node in nodes}
        self.stop = threading.Event()
        self.traffic = Traffic(
            self.system,
            self.accesses,
            self.recorder,
            SystemClock(),
            prefix=PREFIX,
            rates=rates,
            stop=self.stop,
        )
        for name in NAMES:
            self.recorder.record(ev.NodeFound(node=name, incarnation=Incarnation(1, 1, 1)))
            self.log_of(name, 1)

    def log_of(self, name: str, index: int) -> None:
        """A node shows how long its log is."""
        view = {"main": toy_status(index=index)}
        self.recorder.record(ev.StatusSeen(node=name, since=0.0, groups=view))

    def all[E](self, kind: type[E]) -> list[E]:
        return events_of(self.recorder, kind)

    def until(self, condition: Callable[[], object], what: str) -> None:
        deadline = time.monotonic() + SECONDS
        while not condition():
            if time.monotonic() > deadline:
                pytest.fail(f"not within {SECONDS} s: {what}")
            time.sleep(0.01)

    def names_of_starts(self) -> list[str]:
        return [event.writer for event in self.all(ev.WriterStarted)]


@pytest.fixture
def scene() -> Iterator[Scene]:
    made = Scene(Rates(total=300.0, creates=60.0))
    yield made
    if made.traffic.under_way:
        made.traffic.end()
    left = [thread.name for thread in threading.enumerate() if thread.name.startswith("write")]
    assert left == []


def test_every_write_and_the_end_of_every_writer_are_recorded(scene: Scene) -> None:
    scene.traffic.start()
    assert scene.traffic.await_acknowledged(5, SECONDS) is None
    scene.traffic.end()
    started, stopped = scene.all(ev.WriterStarted), scene.all(ev.WriterStopped)
    assert {(event.kind, event.via) for event in started} == {
        (kind, via) for kind in ("register", "create") for via in NAMES
    }
    assert {event.writer for event in stopped} == {event.writer for event in started}
    writes = scene.all(ev.WriteEnded)
    assert all(write.outcome == "ok" for write in writes)
    assert all(
        write.key.startswith(PREFIX) and write.intended <= write.sent <= write.t for write in writes
    )
    ends = {event.writer: event.t for event in stopped}
    assert all(write.t <= ends[write.writer] for write in writes)
    assert all(len(write.legs) == (0 if write.via == "n1" else 2) for write in writes)


def test_the_first_writes_of_each_kind_can_be_sent_ahead_of_their_schedule() -> None:
    scene = Scene(Rates(total=0.01, creates=0.002))
    scene.traffic.start()
    try:
        assert scene.traffic.await_acknowledged(5, SECONDS, ahead=True) is None
    finally:
        scene.traffic.end()
    creates = [write.via for write in scene.all(ev.WriteEnded) if "create" in write.writer]
    assert creates
    assert len(creates) == len({*creates})


def test_keys_are_short_however_long_a_nodes_name_is(scene: Scene) -> None:
    """Products limit them, to 128 characters or fewer bytes."""
    name = "ü" * 110
    scene.accesses[name] = NodeAccess(toy_node(name, 4, PurePosixPath("/opt/4"), 7004), {})
    for kind in scene.system.writes.kinds:
        assert scene.traffic.burst(kind, 4, [name, "n1"]) == 4
    keys = {write.key for write in scene.all(ev.WriteEnded)}
    assert len(keys) == 8
    assert max(len(key.encode()) for key in keys) <= 128
    assert scene.traffic.remove() == 0


def test_slots_keep_their_schedule_while_responses_hang(scene: Scene) -> None:
    hanging = threading.Event()

    def hang(node: str, kind: str, *_: str) -> WriteOutcome | None:
        if (node, kind) == ("n3", "create"):
            hanging.wait(SECONDS)
            return Unknown("no answer")
        return None

    scene.system.on_write = hang
    scene.traffic.start()
    scene.until(
        lambda: any(
            event.via == "n3" and "16 writes" in event.reason
            for event in scene.all(ev.WriteSkipped)
        ),
        "n3 skips a slot because too many writes are in flight",
    )

    def ended_via_n1() -> int:
        return sum(event.writer == "create via n1" for event in scene.all(ev.WriteEnded))

    # A busy machine can make any client skip a slot, so assert progress instead of no skips.
    before = ended_via_n1()
    scene.until(lambda: ended_via_n1() > before, "writes through n1 continue")
    hanging.set()
    scene.traffic.end()
    slots = [
        write.intended for write in scene.all(ev.WriteEnded) if write.writer == "create via n3"
    ]
    (period,) = (e.period for e in scene.all(ev.WriterStarted) if e.writer == "create via n3")
    first = min(slots)
    for slot in slots:
        assert abs((slot - first) / period - round((slot - first) / period)) < 0.01


def test_an_abandoned_write_is_unknown_and_does_not_delay_the_end(scene: Scene) -> None:
    hanging, released = [], threading.Event()

    def hang_once(node: str, kind: str, key: str, *_: str) -> None:
        if (node, kind) == ("n3", "create") and not hanging:
            hanging.append((key, threading.current_thread()))
            released.wait(SECONDS)

    scene.system.on_write = hang_once
    scene.traffic.start()
    scene.until(lambda: hanging, "a write hangs")
    ((key, thread),) = hanging
    scene.traffic.abandon(["n3"], time.monotonic())
    scene.traffic.end()
    assert thread.is_alive()
    released.set()
    scene.until(lambda: not any(t.name.startswith("write") for t in threading.enumerate()), "ended")
    assert [write.outcome for write in scene.all(ev.WriteEnded) if write.key == key] == ["unknown"]


def test_reading_back_finds_missing_keys(scene: Scene) -> None:
    scene.traffic.start()
    assert scene.traffic.await_acknowledged(5, SECONDS) is None
    scene.traffic.end()
    created = sorted(scene.traffic.written.created)
    del scene.system.stores["n2"][created[0]]
    register = scene.traffic.written.registers[0]
    scene.system.stores["n3"][register] = "99999"
    assert scene.traffic.read_back(NAMES) == {"n1": 0, "n2": 1, "n3": 0}
    reads = {read.node: read for read in scene.all(ev.StoreRead)}
    assert {read.round for read in reads.values()} == {1}
    assert reads["n2"].lacks.examples == (created[0],)
    assert reads["n1"].asked == len(created)
    assert reads["n3"].values[register] == "99999"
    assert len({read.digest for read in reads.values()}) == 3
    assert (reads["n1"].count, reads["n2"].count) == (
        len(created) + len(scene.traffic.written.registers),
        len(created) + len(scene.traffic.written.registers) - 1,
    )


def test_created_keys_are_read_by_name_where_a_system_cannot_list_them(scene: Scene) -> None:
    assert scene.traffic.burst("create", 6, NAMES) == 6
    gone, other = sorted(scene.traffic.written.created)[:2]
    del scene.system.stores["n2"][gone]
    scene.system.stores["n3"][other] = "changed"
    scene.system.store = None
    reading = ReadBack(
        scene.system,
        scene.accesses,
        scene.recorder,
        SystemClock(),
        prefix="",
        settings=Verification(),
        stop=scene.stop,
    )
    assert reading.read(NAMES, scene.traffic.written) == {"n1": 0, "n2": 1, "n3": 0}
    reads = {read.node: read for read in scene.all(ev.StoreRead)}
    assert reads["n2"].lacks.examples == (gone,)
    assert reads["n3"].values == {other: "changed"}
    assert len({read.digest for read in reads.values()}) == 3


def test_an_unresponsive_node_is_recorded_as_a_missed_read(scene: Scene) -> None:
    scene.system.unreachable = {"n2"}
    scene.traffic.read_back(NAMES)
    (missed,) = scene.all(ev.ReadMissed)
    assert (missed.node, missed.what, missed.round) == ("n2", "store", 1)
    assert {read.node for read in scene.all(ev.StoreRead)} == {"n1", "n3"}


def test_a_write_with_an_unknown_outcome_is_read_back_by_name(scene: Scene) -> None:
    scene.system.on_write = lambda *_: Unknown("the connection broke")
    assert scene.traffic.burst("create", 3, NAMES) == 0
    scene.traffic.read_back(("n1",))
    (read,) = scene.all(ev.StoreRead)
    assert (len(read.values), read.asked) == (3, 0)
    assert set(read.values.values()) == {None}


def test_cleanup_removes_every_key_and_records_it(scene: Scene) -> None:
    assert scene.traffic.burst("create", 20, NAMES) == 20
    assert scene.traffic.burst("register", 20, NAMES) == 20
    assert scene.traffic.remove() == 0
    assert all(not store for store in scene.system.stores.values())
    (removed,) = scene.all(ev.WritesRemoved)
    assert removed.prefix == PREFIX
    assert removed.left.count == 0
    assert removed.count == 20 + len({w.key for w in scene.all(ev.WriteEnded)} - _created(scene))


def _created(scene: Scene) -> set[str]:
    return {write.key for write in scene.all(ev.WriteEnded) if write.key == write.value}


def test_keys_that_cannot_be_removed_are_named(scene: Scene) -> None:
    scene.traffic.burst("create", 2, ("n1",))
    scene.system.leader = "9"
    assert scene.traffic.remove() == 2
    (removed,) = scene.all(ev.WritesRemoved)
    assert (removed.count, removed.left.count) == (0, 2)


@pytest.mark.parametrize(("interrupted", "attempts"), [(False, 3), (True, 1)])
def test_an_interrupted_run_does_not_retry_deletions_that_all_failed(
    scene: Scene, monkeypatch: pytest.MonkeyPatch, attempts: int, *, interrupted: bool
) -> None:
    deletions = []

    def remove(*arguments: object, **_: float) -> WriteOutcome:
        deletions.append(arguments)
        return Unknown("no response")

    assert scene.traffic.burst("create", 1, ("n1",)) == 1
    monkeypatch.setattr(type(scene.system.writes), "remove", remove)
    if interrupted:
        scene.stop.set()
    assert scene.traffic.remove() == 1
    assert len(deletions) == attempts


def test_writers_slow_down_and_stop_when_a_node_misses_too_much() -> None:
    scene = Scene(Rates(total=300.0, creates=60.0, entries=100))
    scene.traffic.start()
    assert scene.traffic.await_acknowledged(2, SECONDS) is None
    scene.recorder.record(ev.NodeFound(node="n3", incarnation=None))
    scene.log_of("n1", 80)
    scene.until(lambda: "create via n1 (2)" in scene.names_of_starts(), "writers go slower")
    slow = {e.writer: e.period for e in scene.all(ev.WriterStarted) if e.writer.endswith("(2)")}
    assert slow["create via n1 (2)"] == pytest.approx(4 * 3 / 60)
    scene.log_of("n1", 101)
    scene.until(lambda: len(scene.all(ev.WriterStopped)) == 12, "writers stop")
    assert scene.traffic.budget.look(scene.recorder.cluster_state) is Pace.STOP
    assert scene.traffic.budget.behind == "n3"
    scene.recorder.record(ev.NodeFound(node="n3", incarnation=Incarnation(2, 2, 2)))
    scene.log_of("n3", 101)
    scene.until(lambda: "create via n1 (3)" in scene.names_of_starts(), "writers go on")
    scene.traffic.end()
    # A busy machine can make writers skip writes, but the slots of a pause must not count as skipped.
    started = {event.writer: event.t for event in scene.all(ev.WriterStarted)}
    assert all(event.intended >= started[event.writer] for event in scene.all(ev.WriteSkipped))


def test_the_budget_pauses_no_client_whose_recovery_is_awaited() -> None:
    scene, paused = Scene(Rates(entries=100)), list[bool]()

    class Failing(Participant):
        def await_recovery(self, without: str = "") -> str:
            scene.recorder.record(ev.NodeFound(node=without, incarnation=None))
            scene.log_of("n1", 200)
            scene.until(lambda: paused[1:], "the direct writes stop")
            return "paused" * paused[-1]

    participants = Participants([Participants([Failing()])])
    participants.prepare(scene.traffic)
    scene.traffic.on_pause.append(paused.append)
    scene.traffic.start()
    scene.until(lambda: scene.traffic.budget._held, "the budget has seen the logs")
    assert participants.await_recovery("n3") == ""
    assert paused[-1]
    assert participants.await_recovery("n3") == ""
    scene.traffic.end()


def test_nothing_is_written_during_a_pause(scene: Scene) -> None:
    scene.traffic.start()
    assert scene.traffic.await_acknowledged(2, SECONDS) is None
    with scene.traffic.paused():
        count = len(scene.all(ev.WriteEnded))
        assert len(scene.all(ev.WriterStopped)) == 6
        scene.traffic.read_back(NAMES)
        assert len(scene.all(ev.WriteEnded)) == count
    scene.until(lambda: len(scene.all(ev.WriteEnded)) > count, "writers go on")


def test_a_node_without_acknowledged_writes_is_named_with_its_last_response(
    scene: Scene,
) -> None:
    scene.system.on_write = lambda node, *_: Unknown("broken") if node == "n2" else None
    scene.traffic.start()
    missing = scene.traffic.await_acknowledged(2, 0.5)
    assert re.fullmatch(r"n2: fewer than 2 [^;]*; [^;]*n2: broken", str(missing))
    assert scene.traffic.await_acknowledged(2, SECONDS, node="n1") is None


def test_the_wait_for_writes_fails_if_no_node_is_live(scene: Scene) -> None:
    for name in NAMES:
        scene.recorder.record(ev.NodeFound(node=name, incarnation=None))
    assert scene.recorder.cluster_state.live() == ()
    missing = scene.traffic.await_acknowledged(2, 0.0)
    assert missing == "n1, n2, n3: fewer than 2 writes acknowledged"


def test_earlier_writes_do_not_count_when_new_ones_are_awaited(scene: Scene) -> None:
    scene.traffic.start()
    assert scene.traffic.await_acknowledged(2, SECONDS) is None
    before = scene.traffic.acknowledged()
    assert scene.traffic.await_acknowledged(2, SECONDS, before) is None
    after = scene.traffic.acknowledged()
    scene.traffic.end()
    assert all(after[name] >= before[name] + 2 for name in NAMES)


def test_an_adapter_error_is_raised_at_the_end(scene: Scene) -> None:
    def broken(*_: str) -> WriteOutcome:
        raise ZeroDivisionError

    scene.system.on_write = broken
    scene.traffic.start()
    with pytest.raises(ZeroDivisionError):
        scene.traffic.end()


def test_acknowledged_writes_are_read_through_every_node(scene: Scene) -> None:
    scene.traffic.start()
    scene.until(lambda: {read.via for read in scene.all(ev.ReadEnded)} == set(NAMES), "reads")
    scene.traffic.end()
    acknowledged = {
        write.key: write.t for write in scene.all(ev.WriteEnded) if write.outcome == "ok"
    }
    for read in scene.all(ev.ReadEnded):
        assert read.values.keys() <= acknowledged.keys()
        assert None not in read.values.values()
