"""The messaging checks find each planted anomaly, and accept what the settings allow."""

import random
from typing import Any

import pytest
from msgspec.structs import replace

from raftfleet.domain.values import MayLose
from raftfleet.features.messaging import events as ev
from raftfleet.features.messaging.checks.findings import INTEGRITY_CHECKS
from raftfleet.features.messaging.result import Messaging
from raftfleet.journal.events import ClusterDescribed, CoverageSampled, WritesSkipped
from raftfleet.judge.verdict import CHECKS, Severity, Verdict, judge
from raftfleet.testing.journal import Story, with_changes
from tests.features.messaging.story import ACKS_1, ERROR, MessagingStory, drill
lazy from raftfleet.features.messaging.analysis.workloads import MessagingResult
lazy from raftfleet.journal import Journal


def problems(journal: Journal) -> dict[str, tuple[Severity, str]]:
    """Return the severity and message of each check that found more than a note."""
    (judged,) = judge(journal).drills
    findings = [finding for finding in judged.findings if finding.severity is not Severity.NOTE]
    return {finding.check: (finding.severity, finding.message) for finding in reversed(findings)}


def only(journal: Journal, check: str, severity: Severity = Severity.VIOLATION) -> str:
    """Return the message of the only check that found a problem."""
    found = problems(journal)
    assert {name: worst for name, (worst, _) in found.items()} == {check: severity}
    return found[check][1]


def result(journal: Journal) -> MessagingResult:
    return judge(journal).drills[0].features[Messaging].clients[0]


def test_a_product_without_key_value_writes_passes_on_its_messages() -> None:
    (judged,) = judge(MessagingStory().works().end()).drills
    assert judged.verdict is Verdict.PASS
    assert judged.evidence["acknowledged_writes"] == 80


def test_a_drill_that_lists_a_messaging_check_but_sends_no_messages_is_inconclusive() -> None:
    assert {"message-flow", "messages-delivered", *INTEGRITY_CHECKS} < CHECKS.keys()
    journal = Story().running().drill("message-order").end().journal()
    assert "sent no messages" in only(journal, "message-order", Severity.GAP)


def test_a_product_whose_only_workload_could_not_run_is_inconclusive() -> None:
    story = drill()
    story.record(ev.MessagingOmitted(workloads=("bus",), reason="its library is not installed"))
    severity, message = problems(story.end().journal())["message-flow"]
    assert (severity, "not installed" in message) == (Severity.GAP, True)


def test_a_skipped_standard_client_is_a_warning() -> None:
    story = drill()
    story.record(ev.MessagingOmitted(workloads=("bus",), reason="no login", standard=True))
    story.record(WritesSkipped(reason="no login"))
    assert "no login" in only(story.end().journal(), "message-flow", Severity.WARNING)


# --- loss ----------------------------------------------------------------------------------------


def test_an_acknowledged_message_that_is_never_delivered_fails() -> None:
    journal = MessagingStory().works().run(1, losing={"p1"}).end("exhausted")
    assert only(journal, "messages-delivered") == (
        "messaging client bus: 10 of 100 acknowledged messages were lost (the first is p1 #21 in orders-0), "
        "although the settings guarantee delivery: acks=all"
    )


@pytest.mark.parametrize(
    ("bounds", "severity"),
    [
        ({}, Severity.GAP),
        ({"messages": 5}, Severity.GAP),
        ({"seconds": 1}, Severity.GAP),
        ({"messages": 100}, Severity.VIOLATION),
        ({"seconds": 3600}, Severity.VIOLATION),
    ],
    ids=str,
)
def test_a_loss_is_inconclusive_only_if_the_drill_can_have_reached_a_limit_of_the_broker(
    bounds: dict[str, int], severity: Severity
) -> None:
    bus = MessagingStory()
    bus.record(
        ev.RetentionLimited, limits=(ev.RetentionLimit(setting="a policy applies", **bounds),)
    )
    message = only(
        bus.works().run(1, losing={"p1"}).end("exhausted"), "messages-delivered", severity
    )
    assert ("a policy applies" in message) == (severity is Severity.GAP)


def test_a_limit_of_the_broker_does_not_matter_without_a_loss() -> None:
    bus = MessagingStory()
    bus.record(ev.RetentionLimited, limits=(ev.RetentionLimit(setting="a policy applies"),))
    assert not problems(bus.works().end())


def test_every_subscription_must_receive_every_message() -> None:
    bus = MessagingStory(fan_out=True).works()
    journal = bus.receive(bus.send(), "c1").end("exhausted")
    assert "only s2 missed them" in only(journal, "messages-delivered")


def test_a_message_with_an_unknown_outcome_may_be_missing() -> None:
    assert problems(MessagingStory().works().run(0.3, "p1").end()) == {}


@pytest.mark.parametrize(
    ("limits", "severity"),
    [
        ({}, Severity.WARNING),
        ({"data_loss": 2}, Severity.WARNING),
        ({"data_loss": 0.5}, Severity.VIOLATION),
        ({"data_loss_writes": 11}, Severity.WARNING),
        ({"data_loss_writes": 10}, Severity.VIOLATION),
        ({"data_loss": 0}, Severity.VIOLATION),
    ],
)
def test_an_allowed_loss_fails_only_beyond_the_limit(limits: Any, severity: Severity) -> None:
    bus = MessagingStory(drill(**limits), **ACKS_1).works().run(1, losing={"p1"})
    bus.send("p1")
    bus.log_end["orders-0"] -= 1  # a new leader reuses the offset of a lost message
    journal = bus.end("exhausted")
    assert "11 of 101 acknowledged" in only(journal, "messages-delivered", severity)


def test_without_a_limit_a_loss_of_more_than_one_second_fails() -> None:
    bus = MessagingStory(**ACKS_1).works().run(2, losing={"p1"})
    assert "unless you set `max_data_loss`" in only(bus.end("exhausted"), "messages-delivered")


def test_a_power_failure_may_lose_messages_if_the_cluster_does_not_sync_them() -> None:
    bus = MessagingStory().works().run(0.3, losing={"p1"})
    bus.story.fault("power-off", "n3").undo("power-off", "n3")
    journal = bus.end("exhausted")
    only(journal, "messages-delivered")
    unsynced = with_changes(
        journal,
        lambda e: (
            replace(e, may_forget=MayLose(why="no fsync", seconds=None))
            if isinstance(e, ClusterDescribed)
            else e
        ),
    )
    assert "no fsync" in only(unsynced, "messages-delivered", Severity.WARNING)


def test_a_message_that_arrives_during_the_drain_is_late_and_not_lost() -> None:
    bus = MessagingStory(offsets=False).works()
    held = bus.send()
    bus.wait().begin_drain().receive(held, redelivered=True)
    bus.send()  # a message of the drain itself, which is still in flight at its end
    journal = bus.end_drain()
    assert problems(journal) == {}
    assert result(journal).losses.late == 1


@pytest.mark.parametrize("outcome", ["timeout", "interrupted"])
def test_an_incomplete_drain_is_inconclusive(outcome: str) -> None:
    bus = MessagingStory().works().run(0.3, losing={"p1"})
    journal = bus.end(outcome, unfinished=(("s", "orders-0"),))
    assert "may be delayed or lost" in only(journal, "messages-delivered", Severity.GAP)
    assert result(journal).lost == 0


def test_delivery_that_never_worked_is_not_blamed_on_the_fault() -> None:
    bus = MessagingStory(drill(outage=1, data_loss=0)).run(2, losing={"p1", "p2"})
    bus.record(ev.DeliveryChecked, since=2.0, timeout=2.0, problem="s received nothing")
    bus.story.fault("partition", "n3").undo("partition", "n3")
    journal = bus.wait(problem="s received nothing").begin_drain().end_drain("exhausted")
    assert only(journal, "message-flow", Severity.GAP) == (
        "messaging client bus: delivery did not work even before the first fault: s received nothing"
    )


# --- offsets, phantoms, duplicates and order -----------------------------------------------------


def truncated(**guarantees: Any) -> Journal:
    bus = MessagingStory(**guarantees).works()
    bus.receive(bus.send("p1")).log_end["orders-0"] -= 1
    return bus.end()


def test_a_delivered_message_that_is_overwritten_is_lost() -> None:
    found = problems(truncated())
    assert found["message-offsets"] == (
        Severity.VIOLATION,
        "messaging client bus: 1 offset held more than one message: offset 40 of orders-0 held p1 #21 and then p1 #22",
    )
    assert "1 had been delivered before the log was truncated" in found["messages-delivered"][1]
    assert "truncated" in only(truncated(**ACKS_1), "messages-delivered", Severity.WARNING)


@pytest.mark.parametrize(
    ("outcome", "changes", "text"),
    [
        ("refused", {}, f"p1 #21, which had been refused ({ERROR})"),
        ("unknown", {"number": 99}, "p1 #99, which was never sent"),
        ("unknown", {"partition": "other"}, "which was sent to orders-0, from other"),
    ],
)
def test_a_message_that_was_not_accepted_must_not_be_delivered(
    outcome: str, changes: dict[str, object], text: str
) -> None:
    bus = MessagingStory().works()
    journal = bus.receive(bus.send("p1", outcome), **changes).end()
    assert text in only(journal, "no-phantom-messages")


def test_a_corrupt_message_fails() -> None:
    bus = MessagingStory().works()
    bus.record(ev.UnexpectedMessage, consumer="c1", subscription="s", partition="q", payload="x")
    assert "unknown payload 'x'" in only(bus.end(), "no-phantom-messages")


def test_a_message_in_flight_when_the_journal_ends_is_no_phantom() -> None:
    bus = MessagingStory().works()
    bus.receive(bus.send("p1", "unknown"), number=22)
    assert "no-phantom-messages" not in problems(bus.story.journal(ended=False))


def test_a_redelivery_is_reported_and_passes() -> None:
    bus = MessagingStory().works()
    send = bus.send()
    journal = bus.receive(send, "c1").run(0.2).receive(send, "c2").end()
    assert problems(journal) == {}
    assert result(journal).redelivered == 1


def test_a_redelivery_counts_even_if_the_first_delivery_never_arrived() -> None:
    bus = MessagingStory().works()
    journal = bus.receive(bus.send(), redelivered=True).end()
    assert problems(journal) == {}
    assert result(journal).redelivered == 1


@pytest.mark.parametrize("idempotent", [True, False])
def test_a_message_at_two_offsets_fails_only_under_idempotence(idempotent: bool) -> None:
    bus = MessagingStory(no_duplicates=idempotent).works()
    send = bus.send()
    journal = bus.receive(send).run(0.1).receive(send, offset=bus.append()).end()
    (duplicate,) = result(journal).anomalies.duplicated
    assert duplicate.text == "p1 #21 is at the offsets 40 and 43 of orders-0"
    assert list(problems(journal)) == ["no-duplicate-messages"] * idempotent


def swapped(*, first: str = "ok", by: str = "c2", redelivered: bool = False, **how: Any) -> Journal:
    bus = MessagingStory(**{"offsets": False} | how).works()
    earlier, later = bus.send("p1", first), bus.send("p1")
    return bus.receive(later, "c2").receive(earlier, by, redelivered=redelivered).end()


def test_a_reordered_message_fails() -> None:
    assert only(swapped(), "message-order").endswith(
        "c2 received p1 #21 after p1 #22 from orders-0"
    )


@pytest.mark.parametrize(
    "excuse",
    [
        {"first": "unknown"},
        {"by": "c1"},
        {"redelivered": True},
        {"ordered": False},
        {"offsets": True},
    ],
    ids=str,
)
def test_a_message_may_arrive_late_for_a_reason(excuse: dict[str, Any]) -> None:
    assert problems(swapped(**excuse)) == {}


def test_offsets_show_a_reordering_across_competing_consumers() -> None:
    bus = MessagingStory().works()
    earlier, later = bus.send(offset=41), bus.send(offset=40)
    journal = bus.receive(later, "c1").receive(earlier, "c2").end()
    assert "p1 #21 is at offset 41 of orders-0, after p1 #22" in only(journal, "message-order")


# --- stalls, latency and recovery ----------------------------------------------------------------


def test_stalls_are_measured_per_partition() -> None:
    journal = MessagingStory(drill(outage=3), partitions=2).works().run(2, "orders-1").end()
    assert problems(journal) == {}
    calm, stalled = result(journal).partitions
    assert max(bounds.hi for bounds in calm.longest.values()) == pytest.approx(0.1)
    for bounds in stalled.longest.values():
        assert (bounds.lo, bounds.hi) == pytest.approx((1.91, 2.1))
    assert calm.latency
    assert (calm.latency.p50.lo, calm.latency.max.hi) == pytest.approx((0.02, 0.02))


def test_a_producer_stall_beyond_the_limit_fails() -> None:
    journal = MessagingStory(drill(outage=1)).works().run(2, "p1").end()
    assert only(journal, "message-flow") == (
        "messaging client bus: the producer p1 had no message acknowledged in orders-0 for at least 1.9 s, "
        f"over the limit (max_outage 1s); last error: {ERROR}"
    )


def delayed(story: Story, *, stalled_controller: bool = False) -> Journal:
    """Return a drill in which two messages take four seconds from acknowledgement to delivery."""
    bus = MessagingStory(story).works()
    sends, began = [bus.send("p1"), bus.send("p2")], story.now
    story.let(4)
    for send in sends:
        bus.receive(send)
    if not stalled_controller:
        return bus.end()
    return with_changes(
        bus.end(),
        lambda e: (
            replace(e, t=began) if isinstance(e, CoverageSampled) and began < e.t < began + 4 else e
        ),
    )


def test_a_consumer_stall_and_latency_count_against_their_limits() -> None:
    assert "the subscription s received no message" in only(
        delayed(drill(outage=2)), "message-flow"
    )
    assert "bus messages in the drill was 4000.0 ms" in only(delayed(drill(latency=1)), "latency")
    assert problems(delayed(drill(outage=5, latency=1))) == {}


@pytest.mark.parametrize("limit", ["outage", "latency"])
def test_a_stalled_controller_causes_no_violation(limit: str) -> None:
    journal = delayed(drill(**{limit: 2}), stalled_controller=True)
    assert judge(journal).verdict is Verdict.INCONCLUSIVE


def test_clients_of_a_partitioned_node_do_not_count_against_the_limits() -> None:
    bus = MessagingStory(drill(outage=1, latency=0.5), pinned=True).works()
    bus.story.fault("partition", "n1")
    bus.run(3, "p1").story.undo("partition", "n1")
    journal = bus.end()
    assert problems(journal) == {}
    (stall,) = result(journal).stalls
    assert (stall.node, stall.on_faulty_node, stall.cause) == ("n1", True, "partition of n1")


def test_a_competing_consumer_may_stay_idle_after_its_node_has_returned() -> None:
    bus = MessagingStory(pinned=True).works()
    bus.receive(bus.send(), "c1").story.fault("partition", "n1")
    bus.run(1).story.undo("partition", "n1")
    journal = bus.run(3).end()
    assert problems(journal) == {}
    (stall,) = result(journal).stalls
    assert (stall.client, stall.bounds.lo) == ("c1", pytest.approx(1, abs=0.01))


def test_time_without_a_quorum_does_not_count_against_the_limit() -> None:
    bus = MessagingStory(drill(outage=1), pinned=True).works()
    bus.story.fault("partition", "n1").fault("partition", "n2")
    bus.run(3, "p1", "p2").story.undo("partition", "n1").undo("partition", "n2")
    journal = bus.run(0.5, "p1", "p2").end()
    assert problems(journal) == {}
    outage = result(journal).outage
    assert outage
    assert outage.lo == pytest.approx(3.41)


def test_clients_that_never_recover_fail() -> None:
    bus = MessagingStory().works().wait("p1", problem="p1 had no message acknowledged")
    assert only(bus.begin_drain().end_drain(), "message-flow") == (
        "messaging client bus: delivery did not recover within 2 s after the faults: p1 had no message acknowledged"
    )


@pytest.mark.parametrize(("seconds", "severity"), [(1.5, Severity.GAP), (3, Severity.VIOLATION)])
def test_a_stall_that_lasts_to_the_end_does_not_pass(seconds: float, severity: Severity) -> None:
    journal = MessagingStory().works().wait().run(seconds, "p1").begin_drain().end_drain()
    assert "s of the drill" in only(journal, "message-flow", severity)


# --- a correct broker ----------------------------------------------------------------------------


class CorrectQueue:
    """A queue with competing consumers that loses nothing, but times out, requeues and redelivers."""

    def __init__(self, bus: MessagingStory, rng: random.Random) -> None:
        self.bus, self.rng = bus, rng
        self.ready: list[tuple[ev.MessageSent, bool]] = []
        self.in_transit: list[ev.MessageSent] = []
        self.prefetched: dict[str, list[tuple[ev.MessageSent, bool]]] = {"c1": [], "c2": []}

    def store(self, send: ev.MessageSent) -> None:
        offset = self.bus.append(send.partition) if self.bus.has_offsets else None
        self.ready.append((replace(send, offset=offset), False))

    def produce(self) -> None:
        rng = self.rng
        outcome = rng.choices(["ok", "unknown", "refused"], [8, 2, 1])[0]
        send = self.bus.send(rng.choice(["p1", "p2"]), outcome, connected=rng.random() < 0.1)
        if outcome == "ok":
            self.ready.append((send, False))
        elif outcome == "unknown" and rng.random() < 0.6:
            self.in_transit.append(send)
        if self.in_transit and rng.random() < 0.3:
            self.store(self.in_transit.pop(rng.randrange(len(self.in_transit))))

    def consume(self, consumer: str, *, reliably: bool = False) -> None:
        buffer, chance = self.prefetched[consumer], 1.0 if reliably else self.rng.random()
        if self.ready and len(buffer) < 4:
            buffer += self.ready[:2]
            del self.ready[:2]
        if buffer and chance > 0.1:
            send, redelivered = buffer[0]
            self.bus.receive(send, consumer, redelivered=redelivered)
            if chance > 0.2:  # otherwise the connection breaks before the acknowledgement
                del buffer[0]
        if chance <= 0.2:
            self.ready[:0] = [(send, True) for send, _ in buffer]
            buffer.clear()

    def drain(self) -> None:
        while self.ready or any(self.prefetched.values()):
            for consumer in self.prefetched:
                self.consume(consumer, reliably=True)


@pytest.mark.parametrize("seed", range(12))
def test_a_correct_broker_never_causes_an_alarm(seed: int) -> None:
    rng = random.Random(seed)
    bus = MessagingStory(offsets=seed % 2 == 0, pinned=seed % 3 == 0).works()
    queue = CorrectQueue(bus, rng)
    for _ in range(150):
        bus.story.let(rng.choice([0.01, 0.01, 0.2]))
        queue.produce()
        queue.consume(rng.choice(["c1", "c2"]))
    queue.drain()
    journal = bus.end()
    assert problems(journal) == {}
    assert result(journal).redelivered
