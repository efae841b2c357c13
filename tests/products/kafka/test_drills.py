"""Drills on Kafka, whose measurements are compared with those of independent clients."""

from collections.abc import Collection
from typing import Any

import pytest
from confluent_kafka import Consumer, TopicPartition
from confluent_kafka.admin import AdminClient

from raftfleet.domain.state.data_changes import Circumstances, Effect, compare_data
from raftfleet.errors import ExitCode
from raftfleet.features.messaging.events import MessagingDescribed
from raftfleet.journal import read_journal
from tests.e2e.clean_drills import check_clean_drills
from tests.products.kafka.cluster import (
    DEFAULT_SESSION,
    USER_TOPIC,
    Application,
    Cluster,
    client_options,
    create_topics,
    delete_topic,
    offsets_partition,
    send,
    stored_payloads,
    topics,
)
from tests.products.waiting import eventually
lazy from tests.e2e.conftest import Fleet

CLEAN_DRILLS = (
    "freeze-leader",
    "a-remove -e victim=leader",
    "isolate-leader",
    "crash -e victim=follower",
    "d-rolling",
    "one-way-partition",
    "isolate-follower -e seconds=8",
    "b-rejoin",
)
FAST_REFRESH = {"topic.metadata.refresh.interval.ms": 500, "metadata.max.age.ms": 900_000}
"""Without this, the time of each consumer's next refresh decides when it finds a new leader."""


def messages(
    fleet: Fleet, drill: str, violated: Collection[str] = (), **options: object
) -> dict[str, Any]:
    """Run a drill that passes all checks except ``violated``, and return its messaging results."""
    settings = client_options(**options)
    output = fleet.run("drill", drill, "-i", fleet.inventory, "-e", settings, timeout=300)
    print(output.text[output.text.rfind("verdict:") :])  # noqa: T201 - shown on failure
    assert output.code in {0, ExitCode.DRILL_FAILED}, output.text
    findings = fleet.summary()["findings"]
    assert {each["check"] for each in findings if each["severity"] == "violation"} <= {*violated}
    (result,) = fleet.summary()["drills"][0]["messaging"]
    assert result["acknowledged"] > 20
    return result


def test_lost_messages_are_those_that_an_independent_consumer_misses(cluster: Cluster) -> None:
    # The old leader keeps acknowledging, so its producer never moves and delivery does not recover.
    options = {
        "acks": 1,
        "client": "tests.products.kafka.cluster:KeepingClient",
        "recovery_timeout": "12s",
    }
    violated = {"message-flow", "messages-delivered"}
    result = messages(cluster.fleet, "isolate-leader", violated, **options)
    lines = [
        line.split() for line in (cluster.fleet.folder / "acknowledged").read_text().splitlines()
    ]
    (topic,), config = {topic for topic, _ in lines}, cluster.config
    missing = {bytes.fromhex(payload) for _, payload in lines} - stored_payloads(config, topic)
    delete_topic(config, topic)
    print(f"an independent consumer misses {len(missing)} of {len(lines)}")  # noqa: T201
    assert missing
    assert (result["lost"], result["lost_as_configured"]) == (0, len(missing))


@pytest.mark.parametrize(
    ("drill", "refresh"),
    [("crash", FAST_REFRESH), ("isolate-leader", FAST_REFRESH | DEFAULT_SESSION)],
)
def test_stalls_agree_with_an_independent_client(
    cluster: Cluster, drill: str, refresh: dict[str, int]
) -> None:
    config = cluster.config
    application = Application(config | refresh, f"orders-{drill}")
    with application.running():
        result = messages(cluster.fleet, drill, **refresh)
    assert (result["lost"], result["lost_as_configured"], result["undelivered"]) == (0, 0, 0)
    assert result["drain"] == "complete"
    moved = {failover["group"] for failover in cluster.fleet.summary()["failovers"]}
    assert "controller" in moved
    assert moved & {partition["name"] for partition in result["partitions"]}
    (described,) = read_journal((cluster.fleet.runs / "latest").resolve()).of(MessagingDescribed)
    coordinator = offsets_partition(described.prefix + described.subscriptions[0])
    stalls = {
        n: round(application.longest_stall(name), 1) for n, name in application.groups.items()
    }
    print(f"consumer stalls by coordinator: {stalls}; the drill's is {coordinator}")  # noqa: T201
    for side, client in (("producer", "producer"), ("consumer", application.groups[coordinator])):
        (lo, hi), measured = result[f"{side}_stall"], application.longest_stall(client)
        print(f"{side}: {lo:.1f}-{hi:.1f} s, independently {measured:.1f} s")  # noqa: T201
        # The library looks for a new leader about once a second, with a random delay.
        assert lo - 2 < measured < hi + 2
    assert topics(config) == {"__consumer_offsets", USER_TOPIC}


@pytest.mark.parametrize("drill", CLEAN_DRILLS)
def test_clean_drills_raise_no_alarm(cluster: Cluster, drill: str) -> None:
    session = DEFAULT_SESSION if drill.startswith(("isolate", "one-way")) else {}
    check_clean_drills(cluster.fleet, "-e", client_options(**session), drills=[drill])
    cluster.check_user_data()


def test_the_state_shows_each_kind_of_damage(cluster: Cluster) -> None:
    config, names = cluster.config, ("aged", "deleted", "purged", "recreated")
    admin, consumer = AdminClient(config), Consumer(config | {"group.id": "shipping"})
    create_topics(config, {name: ([1, 2, 3], {}) for name in names})
    send(config, names[:1], b"x", age=7 * 86_400 - 600)
    send(config, names[1:], b"x")
    consumer.commit(offsets=[TopicPartition(USER_TOPIC, 0, 1)], asynchronous=False)
    consumer.close()
    before = cluster.audit().facts.data

    admin.delete_consumer_groups(["shipping"])["shipping"].result()
    records = [TopicPartition(name, 0, 1) for name in ("aged", "purged")]
    for future in admin.delete_records(records).values():
        future.result()
    for name in ("deleted", "recreated"):
        delete_topic(config, name)
    create_topics(config, {"recreated": ([1, 2, 3], {})})
    expected = [
        "message counts of 1 partition (aged-0): expiry or consumers can explain",
        "the consumer group shipping/invoices is gone",
        "the partition purged-0 had 1 message",
        "the partition recreated-0 had 1 message",
        "the topic deleted is gone",
    ]

    def is_reported() -> bool:
        changes = compare_data(before, cluster.audit().facts.data, Circumstances(strict=True))
        texts = sorted(change.text for change in changes if change.effect is not Effect.CHANGED)
        print(*texts, sep="\n")  # noqa: T201 - shown on failure
        return len(texts) == len(expected) and all(
            map(str.startswith, texts, expected, strict=False)
        )

    eventually(is_reported, 10)
    for name in {*names} - {"deleted"}:
        delete_topic(config, name)
