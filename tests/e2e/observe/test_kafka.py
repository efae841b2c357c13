"""`raftfleet observe` on Kafka, whose margin also depends on the in-sync replicas."""

from __future__ import annotations

import json
from typing import TYPE_CHECKING

import pytest

from tests.e2e.conftest import only_in_soak
from tests.e2e.kafka import Application, client_config, kafka_fleet

from .independent_client import AGREEMENT
from .workstation import Workstation

if TYPE_CHECKING:
    from pathlib import Path

pytestmark = [pytest.mark.hosts, only_in_soak]

RETRY_BACKOFF = 1.0
"""The default `retry.backoff.max.ms`, by which the stalls of any two producers can differ."""
AWAIT_IN_SYNC = """\
import json, sys, time
from confluent_kafka.admin import AdminClient
admin = AdminClient(json.load(sys.stdin))
while True:
    cluster = admin.list_topics(timeout=60)
    partitions = [each for topic in cluster.topics.values() for each in topic.partitions.values()]
    if len(cluster.brokers) == 3 and all(len(p.isrs) == len(p.replicas) for p in partitions):
        break
    time.sleep(0.5)
"""
CAREFUL = """
for host in n1 n2 n3; do
  ssh $host systemctl restart kafka; python await_in_sync.py <client.json; sleep 3
done"""
HASTY = "for host in n1 n2; do ssh $host systemctl restart kafka; done"


def test_a_careful_rolling_restart_passes_and_a_hasty_one_does_not(tmp_path: Path) -> None:
    with kafka_fleet(tmp_path) as fleet:
        station, config = Workstation(fleet), client_config(fleet)
        fleet.write("await_in_sync.py", AWAIT_IN_SYNC)
        fleet.write("client.json", json.dumps(config))
        careful = station.observe_script(CAREFUL)
        assert careful.nodes("restarted") == ["n1", "n2", "n3"]
        assert careful.was_careful
        application = Application(config, "orders")
        with application.running():
            hasty = station.observe_script(HASTY, "--max-outage 2s", code=3)
        assert hasty.margin["spare_nodes"] < 0
        shortest, longest = hasty.drill["messaging"][0]["producer_stall"]
        margin = AGREEMENT + RETRY_BACKOFF
        assert shortest - margin <= application.longest_stall("producer") <= longest + margin
