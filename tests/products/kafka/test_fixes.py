"""Audits leave no mark on Kafka, and following their fixes keeps its messages and its service."""

from __future__ import annotations

import json
import subprocess
from typing import TYPE_CHECKING

import pytest
from confluent_kafka import Producer
from confluent_kafka.admin import AdminClient, NewTopic

from tests.audit.helpers import findings_of
from tests.e2e.conftest import only_in_soak
from tests.products.brokers import certificate_for_new_hosts, eventually, hosts_in, quoted
from tests.products.kafka.cluster import (
    PARTITIONS,
    VERSION,
    client_config,
    delete_topic,
    kafka_fleet,
    kafka_jars,
    stored_payloads,
    topics,
)
from tests.products.no_mark import assert_audits_leave_no_mark
from tests.products.sql import audit_of
from tests.published.releases import maven_jars

if TYPE_CHECKING:
    from collections.abc import Iterator

    from tests.e2e.by_hand.hosts import Hosts

pytestmark = pytest.mark.hosts

TOPICS = {
    "single": ([1], {"min.insync.replicas": "1"}),
    "strict": ([1, 2], {"min.insync.replicas": "2"}),
    "pair": ([2, 3], {}),  # it would refuse writes if a fix raised the default minimum
    "lax": ([1, 2, 3], {"min.insync.replicas": "1", "unclean.leader.election.enable": "true"}),
}
TOOLS = {
    "kafka-configs.sh": "kafka.admin.ConfigCommand",
    "kafka-topics.sh": "org.apache.kafka.tools.TopicCommand",
    "kafka-metadata-quorum.sh": "org.apache.kafka.tools.MetadataQuorumCommand",
    "kafka-reassign-partitions.sh": "org.apache.kafka.tools.reassign.ReassignPartitionsCommand",
}


@pytest.fixture(scope="module")
def hosts(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Hosts]:
    with certificate_for_new_hosts() as pem:
        config = {
            "listeners": "PLAINTEXT://:9092,SSL://:9094,CONTROLLER://{{ ansible_host }}:9093",
            "listener.security.protocol.map": "PLAINTEXT:PLAINTEXT,SSL:SSL,CONTROLLER:PLAINTEXT",
            "advertised.listeners": "PLAINTEXT://{{ ansible_host }}:9092,SSL://localhost:9094",
            "ssl.keystore.type": "PEM",
            "ssl.keystore.location": pem,
            "controlled.shutdown.enable": "false",
        }
        with kafka_fleet(
            tmp_path_factory.mktemp("kafka"),
            kafka_config=config,
            kafka_replication_factor=1,
            kafka_min_insync_replicas=1,
        ) as fleet:
            admin, count = AdminClient(client_config(fleet)), len(PARTITIONS)
            wanted = [
                NewTopic(name, count, replica_assignment=[brokers] * count, config=settings)
                for name, (brokers, settings) in TOPICS.items()
            ]
            for future in admin.create_topics([*wanted, NewTopic("obsolete", 1, 3)]).values():
                future.result()
            cluster = hosts_in(fleet)
            send(cluster, "first")
            yield cluster


def send(hosts: Hosts, payload: str) -> None:
    producer, errors = Producer({**client_config(hosts.fleet), "acks": "all"}), []
    for topic in TOPICS:
        producer.produce(topic, payload, on_delivery=lambda error, _: errors.append(error))
    producer.flush(90)
    assert errors == [None] * len(TOPICS)


def run(hosts: Hosts, command: str) -> str:
    """Run one of Kafka's scripts through its Java class, because Maven has only the jars."""
    script, *arguments = command.split()
    unused = ["zstd-jni", "snappy-java", "rocksdbjni"]
    jars = maven_jars(f"org.apache.kafka:kafka-tools:{VERSION}", without=unused)
    java = ["java", "-XX:TieredStopAtLevel=1", "-cp", f"{kafka_jars()}/*:{jars}/*", TOOLS[script]]
    servers = ["--bootstrap-server", client_config(hosts.fleet)["bootstrap.servers"]]
    return subprocess.check_output([*java, *servers, *arguments], text=True, cwd=hosts.fleet.folder)


def test_audits_leave_no_mark(hosts: Hosts) -> None:
    config = client_config(hosts.fleet)
    assert_audits_leave_no_mark(
        hosts.fleet,
        lambda: (stored_payloads(config, "lax"), topics(config) - {"__consumer_offsets"}),
    )


@only_in_soak
def test_messages_survive_the_fixes(hosts: Hosts) -> None:
    config = client_config(hosts.fleet)
    # Kafka 4.1.0 has failed to restart after a deletion and a change of `min.insync.replicas`.
    delete_topic(config, "obsolete")
    findings = findings_of(audit_of(hosts.fleet, "kafka"))
    for rule in ("topic-not-replicated", "topic-needs-all-replicas"):
        (topic,) = findings[rule].items
        plan = [{"topic": topic, "partition": n, "replicas": [1, 2, 3]} for n in PARTITIONS]
        hosts.fleet.write("plan.json", json.dumps({"version": 1, "partitions": plan}))
        file = "--reassignment-json-file plan.json"
        run(hosts, f"{quoted(findings[rule], 'reassign', RATE=10**6)} {file}")
        verify = f"kafka-reassign-partitions.sh --verify {file}"
        eventually(lambda: "Clearing broker-level throttles" in run(hosts, verify))  # noqa: B023
    findings = findings_of(audit_of(hosts.fleet, "kafka"))
    for rule in ("unclean-leader-election", "topic-acknowledged-by-one-replica"):
        for topic in findings[rule].items:
            run(hosts, quoted(findings[rule], "kafka-configs.sh", TOPIC=topic))

    defaults, shutdown = (
        findings["fragile-topic-defaults"],
        findings["controlled-shutdown-disabled"],
    )
    lines = f"\n{quoted(defaults, 'factor=')}\n{quoted(shutdown, 'enable=')}\n"
    quorum = run(hosts, quoted(defaults, "kafka-metadata-quorum.sh")).splitlines()
    (active,) = (f"n{row.split()[0]}" for row in quorum if "Leader" in row)
    for host in sorted(hosts, key=active.__eq__):
        hosts.put(host, "/etc/kafka/server.properties", f"{lines}broker.rack={host}\n", append=True)
        hosts.on(host, "systemctl stop kafka")
        send(hosts, host)
        hosts.on(host, "systemctl start kafka")
        hosts.until(host, "ss -ltn | grep -q :9092")
        eventually(lambda: "Topic:" not in run(hosts, quoted(defaults, "kafka-topics.sh")))
    for topic in TOPICS:
        assert stored_payloads(config, topic) == {b"first", b"n1", b"n2", b"n3"}
    remaining = findings_of(audit_of(hosts.fleet, "kafka"))
    assert remaining.keys() <= {"known-defects", "not-restarted-after-crash"}
