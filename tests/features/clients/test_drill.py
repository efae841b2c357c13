"""A drill finds and awaits simulated clients on a fake clock, and its journal is then judged."""

import json
import math
import threading
from collections import Counter
from collections.abc import Callable, Sequence
from types import SimpleNamespace
from typing import Any
from unittest.mock import MagicMock, Mock

import pytest
from msgspec.structs import replace

from raftfleet.cluster.related.topology import Topology
from raftfleet.domain.cluster.cluster_state import ClusterState
from raftfleet.domain.values import Interval, NodeIdentity
from raftfleet.features.clients import census as census_module
from raftfleet.features.clients import run as run_module
from raftfleet.features.clients.application import Application
from raftfleet.features.clients.census import Census
from raftfleet.features.clients.events import ClientsFound
from raftfleet.features.clients.participant import DrillClients
from raftfleet.features.clients.result import CHECK, ApplicationClients
from raftfleet.features.clients.settings import Settings
from raftfleet.features.clients.sockets import SocketWatcher
from raftfleet.features.clients.write_counter import WriteCounter
from raftfleet.journal.events import NodeStarted, WriteEnded
from raftfleet.judge.history.extract import entries_of
from raftfleet.judge.metrics import run_metrics
from raftfleet.judge.report.summary_json import judgement_json
from raftfleet.judge.report.table_cells import result_cells
from raftfleet.judge.report.verdict_lines import result_rows
from raftfleet.judge.verdict import Severity, judge
from raftfleet.judge.verdict.certain import is_unproven
from raftfleet.systems.protocol import ClientSession, Rejections
from raftfleet.testing.journal import Story
from raftfleet.transport import Exited
lazy from raftfleet.cluster.related.client_path import Proxy

APP, SENTINEL, CONTROLLER, NODE_HOST = (f"192.0.2.{last}" for last in range(1, 5))
TICK = 0.25
UNKNOWN = "it is unknown whether the application's writes resumed"


class World:
    """Three nodes, of which only the leader accepts writes. Each client sends a request per tick.

    A client is a function that returns the nodes that it uses now. ``hidden`` has the writes per
    tick to each object that come through a proxy, and so from no address of their own.
    """

    def __init__(
        self,
        monkeypatch: pytest.MonkeyPatch,
        settings: Settings | None = None,
        proxies: Sequence[Proxy] = (),
        **budget: float,
    ) -> None:
        stated = dict.fromkeys(budget, "the inventory")
        self.story = Story().running().drill("terms-monotonic", budget=budget, stated=stated)
        self.hidden: dict[str, Callable[[], int]] = {}
        self.accepted, self.reconnecting, self.unreadable = Counter(orders=0), set(), set()
        self.killed = math.inf
        self.leader, self.queries = "n1", 0
        self.readers: dict[str, Callable[[], list[str]]] = {}
        self.writers: dict[str, Callable[[], list[str]]] = {}
        self.rejected = Counter[str]()
        self.pooler_log: list[str] = []
        monkeypatch.setattr(SocketWatcher, "start", lambda *_: None)
        monkeypatch.setattr(Census, "_own_processes", lambda _: ())
        monkeypatch.setattr(Census, "_published_ports", lambda *_: {})
        monkeypatch.setattr(census_module, "inventory_names", lambda _: {APP: "app1"})
        monkeypatch.setattr(census_module, "controller_addresses", lambda _: set())
        monkeypatch.setattr(census_module, "own_client_hosts", lambda _: set())
        clock = SimpleNamespace(monotonic=self.story.clock.monotonic, wait=self._wait)
        system = SimpleNamespace(
            asked_by_host=True,
            messaging={},
            writes=None,
            switchover=SimpleNamespace(takes_candidate=True),
            rejection_kinds=("read_only", "access") if proxies else ("read_only",),
            logs_rejections=False,
            shared_counters=(),
            client_ports=lambda _: [7000],
            votes=lambda _: SimpleNamespace(hosts=(SENTINEL,)),
            sessions=self._sessions,
            counted_rejections=self._counters,
        )
        cluster: Any = SimpleNamespace(
            system=system,
            clock=clock,
            names=self.story.nodes,
            nodes=[
                SimpleNamespace(name=name, identity=NodeIdentity(name, name, name, name))
                for name in self.story.nodes
            ],
            process=lambda _: MagicMock(**{"shell.transport.run": self._log}),
            access=lambda name: name,
            settings=SimpleNamespace(wait_timeout=60.0),
        )
        stop, recorder = threading.Event(), self.story.recorder
        run: Any = SimpleNamespace(
            fleet=None,
            connections=SimpleNamespace(unconnected=None),
            clock=clock,
            recorder=recorder,
            signals=SimpleNamespace(stop=stop),
            related=SimpleNamespace(topology=lambda: Topology(()), selected_name="raft"),
        )
        control: Any = SimpleNamespace(
            cluster=cluster,
            system=system,
            recorder=recorder,
            writes=SimpleNamespace(has_quorum=lambda: True),
            waits=SimpleNamespace(raise_if_interrupted=lambda: None),
        )
        drill: Any = SimpleNamespace(leaves="up")
        census = Census(run, cluster, settings or Settings(), lambda: proxies)
        self.watcher = census.watcher
        for sockets in self.watcher.nodes.values():
            host = {"addresses": [NODE_HOST], "login_from": CONTROLLER}
            sockets.receive(b"host " + json.dumps(host).encode(), self.story.now)
        self.counter = WriteCounter(cluster, recorder)
        application = Application(self.counter, control, stop)
        self.participant = DrillClients(census, application, control, drill, stop)
        self.waited = 0.0

    def _sessions(self, node: str, **_: float) -> list[ClientSession]:
        assert node in self.story.nodes  # a pooler that rejects logins has no sessions to list
        self.queries += 1
        return [
            ClientSession(SENTINEL, internal=True, suspect=True),
            ClientSession(NODE_HOST, suspect=True),
            ClientSession(APP, "shop", suspect=False),
        ]

    def _counters(self, node: str, **_: float) -> list[Rejections]:
        self.queries += 1
        return [Rejections("read_only", "READONLY", self.rejected[node])]

    def _log(self, *_: object, **__: float) -> Exited:
        lines = (f"{self.story.now} C-0x1: shop/app@192.0.2.4:5 {line}" for line in self.pooler_log)
        return MagicMock(Exited, stdout="\n".join(lines).encode())

    def _wait(self, _condition: object, seconds: float) -> None:
        self.waited += max(seconds, TICK)
        self.let(seconds)

    def let(self, seconds: float) -> None:
        for _ in range(max(1, round(seconds / TICK))):
            now = self.story.let(TICK).now
            for node, sockets in self.watcher.nodes.items():
                clients = (self.readers | self.writers) if node in self.story.up else {}
                peers = {
                    address: [1, 1, now - 0.001, int(address in self.reconnecting)]
                    for address in clients
                    if node in clients[address]()
                }
                self.rejected[node] += len(peers.keys() & self.writers) * (node != self.leader)
                self._count(node, len(peers.keys() & self.writers))
                sample = {"since": now - TICK, "now": now, "listens": True, "peers": peers}
                sockets.receive(b"sample " + json.dumps(sample).encode(), now)

    def _count(self, node: str, direct: int) -> None:
        if node in self.unreadable or node not in self.story.up:
            self.counter.unread[node] = "timed out"
            return
        if node == self.leader:
            self.accepted.update({name: writes() for name, writes in self.hidden.items()})
            self.accepted["orders"] += direct
        now = self.story.now
        self.counter.unread.pop(node, None)
        self.counter.add(node, Interval(now, now), {**self.accepted} if node == self.leader else {})

    def is_out(self, seconds: float) -> bool:
        return self.killed < self.story.now < self.killed + seconds

    def line(self, about: str) -> str:
        rows = result_rows(judge(self.story.journal()).summary)
        return next(row.text for row in rows if row.about == about)

    def crash(self, after_census: Callable[[], object] = lambda: None) -> Any:
        """Run the drill `crash`, and return its judgement."""
        self.let(1)
        with self.participant.observing(lambda: None):
            after_census()
            self.killed = self.story.now
            self.story.stop("n1", "KILL", took=0.01, status=None, lines=())
            self.let(4)
            self.leader = "n2"
            self.story.elect("n2", term=2)
            self.participant.await_recovery("n1")
            self.story.start("n1").elect("n2", term=2)
            self.let(12)
            self.participant.drain(verify=True)
        return judge(self.story.end().journal()).drills[0]


def outcomes(drill: Any) -> dict[str, str]:
    return {f.client.label: f.outcome for f in drill.features[ApplicationClients].fates}


def severities(drill: Any) -> list[Severity]:
    return [finding.severity for finding in drill.findings if finding.check == CHECK]


@pytest.fixture(name="world")
def new_world(monkeypatch: pytest.MonkeyPatch) -> World:
    return World(monkeypatch)


def test_a_drill_without_other_clients_waits_for_nothing_and_sends_no_query(world: World) -> None:
    world.readers[NODE_HOST] = lambda: ["n1", "n2", "n3"]
    drill = world.crash(lambda: world.writers.update({CONTROLLER: lambda: ["n1", "n2", "n3"]}))
    assert (outcomes(drill), severities(drill), world.waited, world.queries) == ({}, [], 0, 0)
    assert world.line("clients") == "no application writes were counted before the fault"


def test_an_application_on_the_controller_can_fail_the_drill(world: World) -> None:
    world.writers[CONTROLLER] = lambda: ["n1"]
    assert outcomes(world.crash()) == {f"{CONTROLLER} (controller)": "rejected"}


def test_a_single_request_from_the_controller_is_raftfleets_own(world: World) -> None:
    until = world.story.now + 0.6
    world.readers[CONTROLLER] = lambda: ["n1"] * (world.story.now < until)
    assert (outcomes(world.crash()), world.waited) == ({}, 0)


def test_a_sentinel_is_no_client(world: World) -> None:
    world.readers[SENTINEL] = lambda: ["n1", "n2", "n3"]
    assert (outcomes(world.crash()), world.waited) == ({}, 0)


def test_a_client_that_follows_the_leader_writes_again(world: World) -> None:
    world.writers[APP] = lambda: [world.leader]
    result = world.crash().features[ApplicationClients]
    assert result.fates[0].client.description == "app1 as shop on n1"
    assert 3 < result.outage.lo <= 4.3 <= result.outage.hi < 5
    assert (
        world.line("clients")
        == "4 application writes/s before the fault, 4/s after it; app1 connected"
    )
    assert world.waited < 7


@pytest.mark.parametrize(("limit", "expected"), [(15, [Severity.VIOLATION]), (30, [])])
def test_the_outage_behind_a_proxy_counts_against_the_limit(monkeypatch, limit, expected) -> None:
    world = World(monkeypatch, outage=limit)
    world.readers[APP] = lambda: ["n1", "n2", "n3"]  # the health checks
    world.hidden["shop"] = lambda: 3 * (not world.is_out(18))
    world.hidden["audit"] = lambda: 3
    drill = world.crash()
    outage = drill.features[ApplicationClients].outage
    assert 16.5 < outage.lo <= 18 <= outage.hi < 19
    assert [f.severity for f in drill.findings if f.client == "the application"] == expected
    assert "s for the application" in world.line("outage").partition(";")[0]
    assert severities(drill) == []


def test_a_write_that_is_counted_late_does_not_shorten_the_outage(world: World) -> None:
    world.hidden["shop"] = lambda: int(not world.is_out(18) or world.is_out(10) > world.is_out(9.5))
    assert world.crash().features[ApplicationClients].outage.hi >= 18


def test_an_application_that_keeps_reconnecting_without_a_write_fails(world: World) -> None:
    world.readers[APP] = lambda: [world.leader]
    world.hidden["shop"] = lambda: int(not world.is_out(999))
    drill = world.crash(lambda: world.reconnecting.add(APP))
    (violation,) = drill.of(Severity.VIOLATION)
    assert violation.message.endswith(
        "60 s after the cluster had recovered, and app1 keeps reconnecting"
    )


@pytest.mark.parametrize("reconnecting", [set(), {APP}], ids=["a reader", "a health check"])
def test_an_application_that_has_died_is_inconclusive(monkeypatch, reconnecting) -> None:
    world = World(monkeypatch, outage=15)
    world.readers[APP], world.reconnecting = lambda: [world.leader], reconnecting
    world.hidden["shop"] = lambda: int(not world.is_out(999))
    world.hidden["cron"] = lambda: int(world.story.now % 60 < TICK)
    drill = world.crash()
    assert (severities(drill), drill.of(Severity.VIOLATION)) == ([Severity.GAP], ())
    assert drill.features.halted == "the application no longer writes"
    assert "is met" not in world.line("outage")


def test_the_usual_rate_of_new_connections_covers_the_whole_observation(world: World) -> None:
    world.readers[APP], world.reconnecting = lambda: [world.leader], {APP}
    world.let(30)  # a slow audit
    assert 4 <= world.crash().features[ApplicationClients].fates[0].client.connects < 4.1


def halts_the_run(world: World, monkeypatch: pytest.MonkeyPatch) -> bool:
    """Return whether the two drills after this world's drill are refused."""
    monkeypatch.setattr(run_module, "Census", Mock())
    monkeypatch.setattr(run_module, "DrillClients", lambda *_, is_halted: is_halted)
    monkeypatch.setattr(run_module.ClientsRun, "_settings", Settings())
    run = run_module.ClientsRun(Mock(recorder=world.story.recorder, is_unproven=is_unproven))
    control, refusals = Mock(**{"system.counts_writes": False}), set()
    for _ in range(2):
        with run.watching(control):
            world.story.drill("terms-monotonic")
            refusals.add(run.join(control, Mock()))
            world.story.end()
    (is_refused,) = refusals
    return is_refused


def test_a_halted_run_injects_no_further_fault(world: World) -> None:
    world.participant._is_halted = True
    with world.participant.observing(lambda: None) as obstacle:
        assert obstacle == "the application did not recover from an earlier drill of this run"


def test_an_accepted_reader_does_not_keep_the_run_going(monkeypatch) -> None:
    world = World(monkeypatch, Settings(accepted={"192.0.2.9": "OPS-1"}))
    world.writers[APP] = lambda: ["n1"] * (world.leader == "n1")
    world.readers["192.0.2.9"] = lambda: ["n1", "n2", "n3"]
    assert severities(world.crash()) == [Severity.GAP]
    assert halts_the_run(world, monkeypatch)


def test_a_rejected_client_halts_the_run_although_others_write(world: World, monkeypatch) -> None:
    world.writers[APP], world.hidden["shop"] = lambda: ["n1"], lambda: 3
    assert severities(world.crash())[0] is Severity.VIOLATION
    assert halts_the_run(world, monkeypatch)


@pytest.mark.parametrize("seconds", [25, 55])
def test_a_long_pause_after_an_error_is_not_blamed_on_the_failed_host(world: World, seconds):
    world.hidden["shop"] = lambda: int(not world.is_out(seconds))
    world.hidden["audit"] = lambda: int(not world.is_out(seconds + 1))
    drill = world.crash()
    assert severities(drill) == []
    assert drill.features[ApplicationClients].outage.lo <= seconds + 1


def test_a_dead_application_keeps_only_one_node_down_for_a_minute(world: World) -> None:
    world.participant._application._timeout = 1800
    world.hidden["shop"] = lambda: int(not world.is_out(999))
    world.let(4)
    with world.participant.observing(lambda: None):
        world.killed, waits = world.story.now, []
        for node in ("n2", "n3"):
            world.story.stop(node, "KILL", took=0.01, status=None, lines=())
            world.waited = 0
            world.participant.await_recovery(node)
            waits.append(round(world.waited))
            world.story.start(node)
    assert waits == [60, 20]


def test_a_deposed_node_that_accepts_writes_is_not_kept_away_for_long(world: World) -> None:
    world.writers[APP] = lambda: ["n1"]
    world.let(4)
    with world.participant.observing(lambda: None):
        world.story.fault("partition", "n1").elect("n2", term=2)
        world.waited = 0
        world.participant.await_recovery("n1")
    assert 20 <= world.waited < 30


def test_writes_that_cannot_be_read_are_neither_good_nor_bad(world: World) -> None:
    world.writers[APP] = lambda: [world.leader]
    drill = world.crash(lambda: (world.unreadable.add("n2"), world.reconnecting.add(APP)))
    (finding,) = (finding for finding in drill.findings if finding.check == CHECK)
    assert (finding.severity, finding.message[-15:]) == (Severity.GAP, "(n2: timed out)")


@pytest.mark.parametrize(
    ("writes", "warning"),
    [
        (lambda world: 3 * ("n1" in world.story.up), "came back only after n1 did"),
        (lambda world: 3 * (not world.is_out(999)), "have not resumed, although others have"),
        (lambda world: 1 if world.is_out(999) else 5, "have fallen from 20.0 to 4.0 per second"),
    ],
)
def test_writes_that_return_only_in_part_are_a_warning(world: World, writes, warning: str) -> None:
    world.hidden = {"shop": lambda: writes(world), "audit": lambda: 1}
    (finding,) = (finding for finding in world.crash().findings if finding.check == CHECK)
    assert finding.severity is Severity.WARNING
    assert finding.message.startswith(f"the application's writes (shop) {warning}")


def test_a_former_leader_stays_deposed_while_no_status_arrives(world: World, monkeypatch) -> None:
    world.let(1)
    monkeypatch.setattr(ClusterState, "leaders", lambda _: {})
    for count in (1, 2):
        world.counter.add("n2", Interval(world.story.now, world.story.now), {"orders": count})
    assert world.counter.counts().written("orders") == []


def test_a_successor_counts_before_its_election_is_reported(world: World) -> None:
    world.let(1)
    world.story.stop("n1", "KILL", took=0.01, status=None, lines=())
    for count in (1, 2):
        world.counter.add("n2", Interval(world.story.now, world.story.now), {"shop": count})
    assert len(world.counter.counts().written("shop")) == 1


def test_raftfleets_writes_to_the_same_counter_do_not_hide_the_outage(world: World) -> None:
    world.counter.counters = replace(world.counter.counters, own={"shop": (1, 1)})

    def writes() -> int:
        now = world.story.now
        if not world.is_out(18):
            return 1
        if now > world.killed + 5:  # raftfleet's own write, between two readings
            write = {"writer": "w", "via": "n2", "key": "k", "value": "1", "outcome": "ok"}
            world.story.record(WriteEnded(sent=now - 0.1, t=now - 0.05, **write))
        return int(now > world.killed + 5)

    world.hidden["shop"] = writes
    outage = world.crash().features[ApplicationClients].outage
    assert 16.5 < outage.lo <= 18 <= outage.hi < 19
    (start,) = world.story.journal().of(NodeStarted)[-1:]
    assert start.t > world.killed + 18  # the failed node was kept down until the application wrote


@pytest.mark.parametrize(
    ("accepted", "severity"), [(APP, Severity.NOTE), ("192.0.2.9", Severity.GAP)]
)
def test_silence_is_accepted_only_if_the_client_that_has_stopped_is(
    monkeypatch, accepted, severity
) -> None:
    world = World(monkeypatch, Settings(accepted={accepted: "OPS-1"}))
    world.writers[APP] = lambda: ["n1"] * (world.leader == "n1")
    world.readers["192.0.2.9"] = lambda: ["n1", "n2", "n3"]
    assert severities(world.crash()) == [severity]


def test_an_accepted_client_does_not_excuse_another_that_has_stopped(monkeypatch) -> None:
    world = World(monkeypatch, Settings(accepted={APP: "OPS-1"}))
    world.writers = dict.fromkeys((APP, "192.0.2.9"), lambda: ["n1"] * (world.leader == "n1"))
    assert severities(world.crash()) == [Severity.GAP]


def test_a_single_burst_before_the_fault_is_no_application(world: World) -> None:
    ends_at = world.story.now + 1.5
    world.hidden["import"] = lambda: 500 * (world.story.now < ends_at)
    assert severities(world.crash()) == []
    assert world.line("clients") == f"{UNKNOWN} (they were too rare or irregular before the fault)"


@pytest.mark.parametrize("period", [2, 30])
def test_the_outage_of_a_rare_writer_that_has_died_is_unknown(world: World, period: int) -> None:
    began = world.story.now + 0.5
    world.readers[APP] = lambda: [world.leader]
    world.hidden["cron"] = lambda: int(
        not world.is_out(999) and (world.story.now - began + 1.1) % period < TICK
    )
    assert severities(world.crash()) == []
    assert "is unknown" in world.line("clients").partition(";")[0]


@pytest.mark.parametrize("cycles", [1, 99], ids=["idle", "busy"])
def test_members_that_each_write_every_ten_seconds_raise_no_alarm(monkeypatch, cycles) -> None:
    """Patroni's members update their keys in the DCS like this, but only while the WAL advances."""
    world = World(monkeypatch, outage=5)
    began = world.story.now

    def writes() -> int:
        cycle, tick = divmod(round((world.story.now - began) / TICK), round(10 / TICK))
        return int(cycle < cycles and tick * TICK in {1, 2.25, 3.5})

    world.readers[APP], world.hidden["keys"] = lambda: [world.leader], writes
    drill = world.crash()
    assert (severities(drill), drill.of(Severity.VIOLATION)) == ([], ())


@pytest.mark.parametrize(
    ("writes", "is_coordinator", "is_unused"),
    [(0, False, True), (1, False, False), (1, True, True)],
)
def test_only_an_application_delays_the_fault_and_keeps_the_period(
    world: World, monkeypatch, writes: int, *, is_coordinator: bool, is_unused: bool
) -> None:
    monkeypatch.setattr(Census, "is_coordinator", is_coordinator)
    until, traffic = world.story.now + 1, SimpleNamespace()
    world.hidden["keys"] = lambda: writes * (world.story.now < until)
    assert severities(world.crash(lambda: world.participant.prepare(traffic))) == []
    assert (traffic.is_unused, world.waited == 0) == (is_unused, is_unused)
    assert world.participant.has_own_timers is not is_unused
    world.participant._found = ClientsFound(unknown={"n1": "its connections cannot be listed"})
    assert world.participant.has_own_timers


def test_a_pause_that_began_before_the_fault_is_no_outage(monkeypatch) -> None:
    world = World(monkeypatch, outage=10)
    began = world.story.now
    world.hidden["import"] = lambda: int(not 4 < world.story.now - began < 24)
    assert world.crash(lambda: world.let(5)).features[ApplicationClients].outage is None


def test_writes_that_end_before_the_fault_are_unknown(world: World, monkeypatch) -> None:
    ends_at = world.story.now + 4
    world.hidden["import"] = lambda: int(world.story.now < ends_at)
    assert severities(world.crash(lambda: world.let(5))) == []
    assert world.line("clients") == f"{UNKNOWN} (they had stopped before the first fault)"
    assert not halts_the_run(world, monkeypatch)


def test_a_pinned_writer_fails_at_the_recovery_timeout(world: World) -> None:
    world.writers[APP] = lambda: ["n1"]
    world.readers["192.0.2.9"] = lambda: ["n1", "n2", "n3"]
    drill = world.crash()
    (violation,) = drill.of(Severity.VIOLATION)
    assert "app1 worked before the fault, but n1 still rejected it 60 s after" in violation.message
    assert "`raftfleet drill switchover -e to=n1`" in violation.hint


def test_a_writer_that_moves_before_the_recovery_timeout_passes(world: World) -> None:
    moves_at = world.story.now + 125
    world.writers[APP] = lambda: ["n1" if world.story.now < moves_at else "n2"]
    drill = world.crash()
    assert (outcomes(drill), {*severities(drill)}) == ({"app1": "connected"}, {Severity.WARNING})
    assert drill.features[ApplicationClients].outage.lo > 70


def test_a_writer_that_gives_up_after_its_rejections_is_inconclusive(world: World) -> None:
    ends_at = world.story.now + 85
    world.writers[APP] = lambda: ["n1"] * (world.story.now < ends_at)
    drill = world.crash()
    assert (outcomes(drill), severities(drill)) == ({"app1": "connected"}, [Severity.GAP])


def test_a_pinned_reader_is_a_warning(world: World) -> None:
    world.readers[APP] = lambda: ["n1"]
    drill = world.crash()
    assert (outcomes(drill), severities(drill)) == ({"app1": "pinned"}, [Severity.WARNING])


def test_a_pinned_client_and_its_late_writes_are_one_warning(world: World) -> None:
    world.readers[APP] = lambda: ["n1"]
    world.hidden["shop"] = lambda: int("n1" in world.story.up)
    (warning,) = (finding for finding in world.crash().findings if finding.check == CHECK)
    assert warning.message.startswith("the client app1 came back only when n1 did")


def test_a_health_check_that_writes_to_every_node_is_no_finding(world: World) -> None:
    world.writers[APP] = lambda: ["n1", "n2", "n3"]
    assert severities(world.crash()) == []
    assert world.waited < 9


def test_a_reader_that_ends_is_not_seen_again(world: World) -> None:
    world.readers[APP] = lambda: ["n1"] * (world.leader == "n1")
    drill = world.crash()
    assert (outcomes(drill), severities(drill)) == ({"app1": "not seen again"}, [])


def test_a_rejected_client_that_appears_late_is_a_warning(world: World) -> None:
    drill = world.crash(lambda: world.writers.update({APP: lambda: ["n1"]}))
    assert (outcomes(drill), severities(drill)) == ({}, [Severity.WARNING])


@pytest.mark.parametrize("client", ["app1", APP, "192.0.2.0/24"])
def test_an_accepted_client_is_not_awaited(monkeypatch: pytest.MonkeyPatch, client: str) -> None:
    world = World(monkeypatch, Settings(accepted={client: "OPS-1"}))
    world.writers[APP] = lambda: ["n1"]
    assert severities(world.crash()) == [Severity.NOTE]
    assert world.waited < 15


def test_the_outage_is_exported_without_addresses(world: World) -> None:
    world.writers[APP] = lambda: [world.leader]
    world.crash()
    journal = world.story.journal()
    judgement = judge(journal)
    values = run_metrics(judgement, journal).values
    assert [*values["raftfleet_application_outage_max_seconds"].values()] == [
        pytest.approx(4.8, abs=0.1)
    ]
    assert APP not in str(values)
    (entry,) = entries_of(judgement, journal)
    assert ("outage", "the application") in [(s.measure, s.kind) for s in entry.run.samples]
    assert judgement_json(judgement)["drills"][0]["application_outage"][1] == pytest.approx(
        4.8, abs=0.1
    )
    assert result_cells(judgement.summary.whole)["outage"].endswith("(application)")
