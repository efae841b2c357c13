"""Kafka's bundled recommendation is applied to a real cluster, and has to prevent the loss."""

from __future__ import annotations

from typing import TYPE_CHECKING

import pytest
from confluent_kafka.admin import AdminClient, NewTopic

from tests.products.kafka.cluster import client_config, client_options, delete_topic, kafka_fleet

from .conftest import only_in_soak
from .test_recommendations import Drill, apply_recommendation

if TYPE_CHECKING:
    from pathlib import Path

    from .conftest import Fleet

pytestmark = [pytest.mark.hosts, only_in_soak]

LAST_REPLICA_LOSES_POWER = """
- hosts: n2
  gather_facts: false
  drill:
    id: last-replica
    expects: [converges]
    evidence: {acknowledged_writes: 10}
    allow_quorum_loss: true
    watch: 1
  tasks:
    - raft_stop: {node: n1}
    - name: Put the earlier messages on disk, as the kernel does within 30 s
      command: sync
    - pause: {seconds: 3}
    - raft_power_off: {node: n2}
    - raft_start: {node: down}
    - raft_wait: {for: agreement}
"""
ADVICE = "change `min.insync.replicas` from 1 to 2"


def plan(kafka: Fleet) -> str:
    output = kafka.run("drill", "crash", "--plan", "--rehearse", "-i", kafka.inventory)
    assert output.code == 0, output.text
    return output.unwrapped


def lost_with_the_last_replica(kafka: Fleet) -> int:
    """Return the messages lost from a topic that inherits the cluster's `min.insync.replicas`."""
    # With three replicas on three controllers, only a controller without a quorum could reduce
    # the in-sync replicas to one.
    options = client_options(replicas=2, partitions=6, min_insync_replicas="cluster")
    kafka.write("options.json", options)
    kafka.write("last-replica.yml", LAST_REPLICA_LOSES_POWER)
    drill = Drill(kafka, "last-replica.yml -e @options.json")
    (result,) = drill.summary["drills"][0]["messaging"]
    assert result["drain"] in {"complete", "exhausted"}
    return int(result["lost"] + result["lost_as_configured"])


def test_min_insync_replicas(tmp_path: Path) -> None:
    """Kafka 4.1 reads this setting from its properties file only when the cluster is created."""
    with kafka_fleet(tmp_path, version="3.7.0", kafka_min_insync_replicas=1) as kafka:
        admin = AdminClient(client_config(kafka))
        admin.create_topics([NewTopic("two-replicas", 1, 2)])["two-replicas"].result()
        assert ADVICE not in plan(kafka)
        delete_topic(client_config(kafka), "two-replicas")
        assert ADVICE in plan(kafka)
        assert lost_with_the_last_replica(kafka)
        kafka.write("options.json", client_options(min_insync_replicas="cluster"))
        apply_recommendation(kafka, "-e @options.json", kafka_min_insync_replicas=2)
        assert "change `min.insync.replicas`" not in plan(kafka)
        assert not lost_with_the_last_replica(kafka)
