"""Seeded properties of claims: they need their evidence, and more damage never improves a verdict."""

import lzma
import random
import xml.etree.ElementTree as ET
from collections.abc import Callable, Iterable, Iterator, Sequence
from functools import cache
from pathlib import Path
from typing import Any

import pytest
from msgspec.structs import replace

from raftfleet.domain.claims import Holds
from raftfleet.domain.values import RetentionLimit, Role
from raftfleet.features.alerts.events import AlertPolled
from raftfleet.features.clients.events import ClientsFollowed
from raftfleet.features.messaging import events as messaging
from raftfleet.features.path.events import AddressesHeld
from raftfleet.features.watches.events import WatchReceived
from raftfleet.journal import Journal
from raftfleet.journal import events as ev
from raftfleet.journal.reader import parse_journal
from raftfleet.judge.report import junit_xml
from raftfleet.judge.verdict import CHECKS, Verdict, judge
from raftfleet.testing.journal import Story, with_changes
from tests.features.alerts.test_checks import journal as alerted
from tests.features.clients.test_checks import FOLLOWS
from tests.features.clients.test_checks import drill as with_clients
from tests.features.messaging.story import ACKS_1, MessagingStory, drill
from tests.features.path.test_drill import Drill
from tests.features.procedure.observed_story import ObservedStory
from tests.features.procedure.test_restore import restored
from tests.features.recovery.test_checks import crashed
from tests.features.upgrades.test_checks import told, upgrade
from tests.judge.checks.broker_story import BrokerStory, crash
from tests.judge.checks.test_leader_steps_down import partitioned
from tests.judge.checks.test_verdict import good

BASELINE = Path(__file__).parents[2] / "compatibility/baseline"
SEEDS = range(4)
ORDER = (Verdict.PASS, Verdict.INCONCLUSIVE, Verdict.FAIL)


def stored(name: str) -> Journal:
    path = BASELINE / f"{name}.jsonl.xz"
    return parse_journal(lzma.decompress(path.read_bytes()), path)


def with_tasks() -> Journal:
    story = Story().running().drill(budget={"latency": 1.0}).writer("n1").writes(1)
    for kind in ("switchover", "maintenance"):
        story.record(ev.OperationBegan(kind=kind, name="command", node="n1"))
        story.record(ev.OperationEnded(node="n1"))
    shared: dict[str, Any] = {"workload": "bus", "since": story.writes(1).now}
    story.record(messaging.ReplicasAwaited(**shared))
    story.record(messaging.DeliverySampled(node="n1", count=1, limit=1, latencies=(0.1,), **shared))
    return story.writer_stops("n1").end().journal()


def with_topics() -> Journal:
    story = crash(BrokerStory().drill().create_many(3).let(6))
    story.judged()
    return story.journal()


def without_quorum() -> Journal:
    story = Story().running().drill(allow_quorum_loss=True).stop("n2").stop("n3")
    return story.writer("n1").writes(3, "unknown").writer_stops("n1").end().journal()


def stepped_down() -> Journal:
    story = partitioned().let(2).say("n1", role=Role.CANDIDATE, leader=None).let(3)
    return story.undo("partition", "n1").let(1).end().journal()


BUILDERS: dict[str, Callable[[], Journal]] = {
    "core": lambda: good().end().journal(),
    "minority": without_quorum,
    "partition": stepped_down,
    "etcd": lambda: stored("etcd-watches-locks"),
    "tasks": with_tasks,
    "topics": with_topics,
    "messaging": lambda: MessagingStory().works().end(),
    "alerts": lambda: alerted(".(.pF)F."),
    "clients": lambda: with_clients(FOLLOWS),
    "path": lambda: Drill().fault("blackhole").has("n2", True).end(writes=True),
    "upgrade": lambda: upgrade(told(), "n2", "1.1").end().journal(),
    "recovery": lambda: crashed().end().journal(),
    "restore": lambda: restored(range(50)).journal,
    "procedure": lambda: ObservedStory().begin().finish().journal,
}
OF_MESSAGES = "message-flow messages-delivered message-offsets message-order no-phantom-messages no-duplicate-messages"
OF_STATUSES = (
    "membership-agrees membership-unchanged one-leader-per-term terms-monotonic applied-monotonic"
    " applied-within-log leader-moves leader-undisturbed split-brain no-alarms"
)
EVIDENCE: list[tuple[str, Any, str]] = [
    ("core", ev.StatusSeen, f"{OF_STATUSES} failover-in-interval split-votes converges rejoins"),
    ("core", ev.CoverageSampled, OF_STATUSES),
    ("core", ev.WriteEnded, "progress writes-survive split-brain reads-current"),
    ("core", ev.StoreRead, "writes-survive stores-equal"),
    ("core", ev.ReadEnded, "reads-current"),
    ("core", ev.ListingRead, "cache-agrees"),
    ("core", ev.PeersRead, "node-list-complete"),
    ("core", ev.NodeReady, "starts rejoins"),
    ("core", ev.NodeExited, "exits-graceful"),
    ("core", ev.NodeFound, "bystanders-alive"),
    ("core", ev.NodeBusy, "no-busy-loop"),
    ("core", ev.LogCollected, "returns-to-normal"),
    ("minority", ev.WriteEnded, "acknowledged-by-majority"),
    ("partition", ev.StatusSeen, "leader-steps-down"),
    ("partition", ev.FaultConfirmed, "leader-steps-down"),
    ("etcd", ev.LogCollected, "logs-clean"),
    ("core", ev.SharedKeyUsed, "reads-and-writes-in-order"),
    ("etcd", ev.SharedLockUsed, "locks-hold"),
    ("etcd", WatchReceived, "watches-complete"),
    ("tasks", ev.OperationEnded, "switchover-completes maintenance-completes"),
    ("tasks", ev.WriteEnded, "latency"),
    ("tasks", messaging.ReplicasAwaited, "replicas-in-sync"),
    ("tasks", messaging.DeliverySampled, "delivery-sample"),
    ("topics", ev.StatusSeen, "topics-available"),
    ("messaging", messaging.MessageReceived, OF_MESSAGES),
    ("messaging", messaging.MessageSent, OF_MESSAGES),
    ("messaging", messaging.MessagingAwaited, "message-flow"),
    ("alerts", AlertPolled, "alerts"),
    ("clients", ClientsFollowed, "clients-recover"),
    ("path", AddressesHeld, "path-fails-over"),
    ("upgrade", ev.NodeVersion, "upgraded"),
    ("upgrade", ev.UpgradeEnded, "upgraded"),
    ("recovery", ev.ReturnAwaited, "returns-unassisted"),
    ("restore", ev.RestoreRead, "restores"),
    ("restore", ev.WriteEnded, "restores"),
    ("procedure", ev.ProcedureEnded, "procedure-succeeds"),
    ("procedure", ev.RecoveryAwaited, "ends-healthy"),
    ("procedure", ev.CoverageSampled, "safety-margin"),
    ("procedure", ev.StatusSeen, "safety-margin"),
]
"""A journal, a kind of event, and the checks that cannot hold without such events."""


@cache
def healthy(name: str) -> Journal:
    return BUILDERS[name]()


def holding(journal: Journal) -> set[str]:
    return {claim.subject for claim in judge(journal).drills[-1].claims if isinstance(claim, Holds)}


def without(journal: Journal, kinds: Iterable[type], *, listed: Sequence[str]) -> Journal:
    removed = tuple(kinds)

    def change(event: ev.Event) -> ev.Event | None:
        if isinstance(event, ev.DrillStarted):
            return replace(event, expects=tuple(listed))
        return None if isinstance(event, removed) else event

    return with_changes(journal, change)


@pytest.mark.parametrize(
    ("name", "kind", "checks"), EVIDENCE, ids=[f"{row[0]}-{row[1].__name__}" for row in EVIDENCE]
)
def test_removing_the_evidence_removes_the_claim(name: str, kind: type, checks: str) -> None:
    journal, names = healthy(name), checks.split()
    assert {*names} - holding(journal) == set()
    assert {*names} & holding(without(journal, [kind], listed=())) == set()
    cases = ET.fromstring(junit_xml(without(journal, [kind], listed=names))).iter("testcase")
    not_passed = {case.get("name") for case in cases if len(case) and case[0].tag != "system-out"}
    assert {*names} - not_passed == set()


@pytest.mark.parametrize("name", BUILDERS)
@pytest.mark.parametrize("seed", SEEDS)
def test_removing_more_evidence_restores_no_claim(name: str, seed: int) -> None:
    rng, rows = random.Random(seed), [row for row in EVIDENCE if row[0] == name]
    chosen = rng.sample(rows, rng.randint(1, len(rows)))
    kinds = [row[1] for row in (*chosen, *rng.sample(EVIDENCE, 3))]
    journal = without(healthy(name), kinds, listed=rng.sample(sorted(CHECKS), 20))
    assert holding(journal) & {check for row in chosen for check in row[2].split()} == set()


@pytest.mark.parametrize("listed", [(), tuple(CHECKS)])
def test_no_check_holds_in_a_drill_that_observed_nothing(listed: tuple[str, ...]) -> None:
    frame = (ev.RunStarted, ev.ClusterDescribed, ev.DrillStarted, ev.DrillEnded, ev.RunEnded)
    kinds = {type(event) for event in healthy("etcd").events}.difference(frame)
    assert holding(without(healthy("etcd"), kinds, listed=listed)) == set()


@pytest.mark.parametrize("name", BUILDERS)
def test_no_check_holds_in_a_drill_without_an_end(name: str) -> None:
    assert holding(without(healthy(name), [ev.DrillEnded], listed=())) & CHECKS.keys() == set()


def growing(items: Iterable[Any], seed: int) -> Iterator[set[Any]]:
    """Yield ever larger random subsets, from the empty set to all items."""
    rng, shuffled = random.Random(seed), sorted(items)
    rng.shuffle(shuffled)
    for size in sorted({0, 1, *rng.sample(range(len(shuffled)), 2), len(shuffled)}):
        yield set(shuffled[:size])


def assert_only_worsens(journals: Iterable[Journal]) -> None:
    verdicts = [judge(journal).verdict for journal in journals]
    assert verdicts == sorted(verdicts, key=ORDER.index)
    assert (verdicts[0], verdicts[-1]) == (Verdict.PASS, Verdict.FAIL)


@pytest.mark.parametrize("seed", SEEDS)
def test_losing_more_writes(seed: int) -> None:
    journal = healthy("core")

    def losing(lost: set[tuple[str, str]]) -> Journal:
        def change(event: ev.Event) -> ev.Event:
            if not isinstance(event, ev.StoreRead):
                return event
            values = event.values | {key: None for node, key in lost if node == event.node}
            return replace(event, values=values, count=sum(map(bool, values.values())))

        return with_changes(journal, change)

    copies = {(read.node, key) for read in journal.of(ev.StoreRead) for key in read.values}
    assert_only_worsens(map(losing, growing(copies, seed)))


@pytest.mark.parametrize("seed", SEEDS)
@pytest.mark.parametrize("settings", [{}, ACKS_1], ids=["lossless", "lossy"])
def test_losing_more_messages(settings: dict[str, Any], seed: int) -> None:
    bus = MessagingStory(drill(data_loss=1.0), partitions=2, **settings).works()
    journal = bus.end("exhausted")
    receipts = {event.seq for event in journal.of(messaging.MessageReceived)}
    assert_only_worsens(dropping(journal, lost) for lost in growing(receipts, seed))


def dropping(journal: Journal, lost: set[int]) -> Journal:
    return with_changes(journal, lambda event: None if event.seq in lost else event)


@pytest.mark.parametrize("seed", SEEDS)
def test_losing_more_messages_where_one_queue_can_have_overflowed(seed: int) -> None:
    bus = MessagingStory(partitions=2).works()
    limit = RetentionLimit(setting="max-length is 100", messages=100, seconds=0)
    bus.record(messaging.RetentionLimited, limits=(limit,))
    for _ in range(30):
        bus.receive(bus.send(partition="orders-1"))
    journal = bus.end("exhausted")
    receipts = [event.seq for event in journal.of(messaging.MessageReceived)][:80]
    assert_only_worsens(dropping(journal, lost) for lost in growing(receipts, seed))


@pytest.mark.parametrize("seed", SEEDS)
def test_losing_more_watch_events(seed: int) -> None:
    journal = healthy("etcd")
    deliveries = journal.of(WatchReceived)
    # Without a later delivery, the journal cannot show that an event is lost rather than late.
    last = {event.watcher: event.seq for event in deliveries}.values()
    earlier = {event.seq for event in deliveries}.difference(last)
    assert_only_worsens(dropping(journal, lost) for lost in growing(earlier, seed))


@pytest.mark.parametrize("seed", SEEDS)
@pytest.mark.parametrize("limit", [{"data_loss": 3}, {"data_loss_writes": 30}])
def test_restoring_fewer_writes(limit: dict[str, Any], seed: int) -> None:
    losses = list(growing(range(100), seed))
    assert_only_worsens(restored(range(100 - len(lost)), **limit).journal for lost in losses)
    assert_only_worsens(restored({*range(100)} - lost, **limit).journal for lost in losses)


@pytest.mark.parametrize("seed", SEEDS)
def test_an_alert_that_fires_or_resolves_later_or_never(seed: int) -> None:
    delays = [len(polls) for polls in growing(range(8), seed)]
    assert_only_worsens(map(alerted, [*(f".({'.' * n}F)." for n in delays), ".(.........)."]))
    assert_only_worsens(map(alerted, [*(f".(F){'F' * n}." for n in delays), ".(F)FFFFFFFFF"]))


@pytest.mark.parametrize("seed", SEEDS)
def test_a_longer_stall_of_messages_or_one_that_never_ends(seed: int) -> None:
    def stalled(seconds: float) -> MessagingStory:
        return MessagingStory(drill(outage=2.0)).works().run(seconds, "p1")

    ended = [stalled(len(slots) / 10).end() for slots in growing(range(40), seed)]
    assert_only_worsens([*ended, stalled(4).begin_drain().end_drain()])


@pytest.mark.parametrize("seed", SEEDS)
def test_a_node_that_returns_without_its_data_or_never(seed: int) -> None:
    limit = random.Random(seed).choice([None, 4, 60])
    outcomes: list[dict[str, Any]] = [{}, {"lost_data": "its disk was empty"}, {"back": False}]
    assert_only_worsens(crashed(limit=limit, **outcome).end().journal() for outcome in outcomes)
