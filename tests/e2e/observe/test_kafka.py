"""`raftfleet observe` on Kafka, whose margin also depends on the in-sync replicas."""

from __future__ import annotations

import json
from typing import TYPE_CHECKING

import pytest

from tests.e2e.conftest import only_in_soak
from tests.products.kafka.cluster import TIMEOUTS, Application, client_config, kafka_fleet

from .independent_client import check_outage
from .workstation import Workstation

if TYPE_CHECKING:
    from pathlib import Path

pytestmark = [pytest.mark.hosts, only_in_soak]

SHORT_BACKOFF = {"retry.backoff.max.ms": 100, "reconnect.backoff.max.ms": 100}
"""By default, the backoff alone makes the stalls of two producers differ by a second or more."""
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
    with kafka_fleet(tmp_path, raft_messaging={"kafka": TIMEOUTS | SHORT_BACKOFF}) as fleet:
        station, config = Workstation(fleet), client_config(fleet) | SHORT_BACKOFF
        fleet.write("await_in_sync.py", AWAIT_IN_SYNC)
        fleet.write("client.json", json.dumps(config))
        careful = station.observe_script(CAREFUL)
        assert careful.nodes("restarted") == ["n1", "n2", "n3"]
        assert careful.was_careful
        application = Application(config, "orders")
        with application.running():
            hasty = station.observe_script(HASTY, "--max-outage 2s", code=3)
        assert hasty.margin["spare_nodes"] < 0
        stall = hasty.drill["messaging"][0]["producer_stall"]
        check_outage(stall, application.longest_stall("producer"))
