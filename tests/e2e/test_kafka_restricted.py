"""Kafka 3.7.0 on combined nodes with SASL, ACLs and a separate disk for the metadata log."""

from __future__ import annotations

from typing import TYPE_CHECKING

import pytest
from confluent_kafka.admin import (
    AclBinding,
    AclOperation,
    AclPermissionType,
    AdminClient,
    NewTopic,
    ResourcePatternType,
    ResourceType,
)

from tests.audit.helpers import stored_audits
from tests.products.kafka.cluster import client_config, kafka_fleet

from .conftest import only_in_soak

if TYPE_CHECKING:
    from collections.abc import Iterator

    from .conftest import Fleet

pytestmark = [pytest.mark.hosts, only_in_soak]

LOGIN = 'org.apache.kafka.common.security.plain.PlainLoginModule required user_ops="made-up-7";'
CONFIG = {
    "metadata.log.dir": "/opt/kafka-metadata",
    "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
    "super.users": "User:ANONYMOUS",
    "allow.everyone.if.no.acl.found": "true",
    "listeners": "PLAINTEXT://:9092,CONTROLLER://{{ ansible_host }}:9093,APP://:9094",
    "advertised.listeners": "PLAINTEXT://{{ ansible_host }}:9092,APP://{{ ansible_host }}:9094",
    "listener.security.protocol.map": "PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,APP:SASL_PLAINTEXT",
    "sasl.enabled.mechanisms": "PLAIN",
    "listener.name.app.plain.sasl.jaas.config": LOGIN,
}
DISKS = """
- hosts: n2
  gather_facts: false
  tasks:
    - raft_power_off: {node: n2}
    - shell: "! touch /opt/written && ! touch /var/lib/written"
    - raft_start: {node: n2}
"""


@pytest.fixture(scope="module")
def kafka(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Fleet]:
    login = {"kafka_user": "ops", "kafka_password": "made-up-7"}
    folder, roles = tmp_path_factory.mktemp("kafka"), ("broker,controller",) * 3
    with kafka_fleet(folder, roles, "3.7.0", kafka_config=CONFIG, **login) as fleet:
        yield fleet


def test_a_listener_with_sasl_is_recognized_without_the_properties_file(kafka: Fleet) -> None:
    output = kafka.run("drill", "crash", "-i", kafka.inventory, "-e", '{"kafka_client_sasl": ""}')
    assert output.code
    assert "set `kafka_user`, `kafka_password` and `kafka_client_sasl: PLAIN`" in output.unwrapped


def test_a_topic_without_describe_configs_has_an_unknown_minimum(kafka: Fleet) -> None:
    admin = AdminClient(client_config(kafka))
    admin.create_topics([NewTopic("orders", 1, 3)])["orders"].result()
    topic = (ResourceType.TOPIC, "orders", ResourcePatternType.LITERAL)
    rule = AclBinding(*topic, "User:ops", "*", AclOperation.DESCRIBE, AclPermissionType.ALLOW)
    admin.create_acls([rule])[rule].result()
    kafka.up()
    journal = (kafka.runs / "latest/journal.jsonl").read_text()
    assert '"min_in_sync_unknown":"cannot read `min.insync.replicas`' in journal
    kafka.run("audit", "-i", kafka.inventory, "--json", kafka.folder / "audit.json")
    audit = stored_audits(kafka.folder / "audit.json")["kafka"]
    needs = {unchecked.rule: unchecked.needs for unchecked in audit.unchecked}
    assert "DescribeConfigs" in needs["topic-needs-all-replicas"]


def test_a_power_loss_affects_both_file_systems(kafka: Fleet) -> None:
    output = kafka.run("play", kafka.write("disks.yml", DISKS), "-i", kafka.inventory, timeout=300)
    assert output.code == 0, output.text


def test_down_stops_combined_nodes(kafka: Fleet) -> None:
    kafka.up()
    output = kafka.run("down", "-i", kafka.inventory)
    assert output.code == 0, output.text
    assert "killed" not in output.text


def test_down_kills_a_node_that_waits_for_a_lost_quorum(kafka: Fleet) -> None:
    kafka.up()
    for options in (["--limit", "n1,n2"], []):
        output = kafka.run("down", "-i", kafka.inventory, *options)
        assert output.code == 0, output.text
    assert "n3 is still running after 30.0 s n3 exited with status -9" in output.unwrapped
