"""`raftfleet observe` on Redis from Debian's packages, with a Sentinel on each host."""

from __future__ import annotations

from typing import TYPE_CHECKING

import pytest
import redis
from redis.backoff import NoBackoff
from redis.retry import Retry

from tests.e2e.conftest import only_in_soak
from tests.e2e.unassisted.test_redis import hosts  # noqa: F401 - a fixture

from .independent_client import check_outage, longest_gap, writing
from .workstation import Workstation

if TYPE_CHECKING:
    from tests.e2e.by_hand.hosts import Hosts

pytestmark = [pytest.mark.hosts, only_in_soak]

CAREFUL = """
online() { for host in n1 n2 n3; do ssh $host redis-cli info replication; done | grep -c state=online; }
for host in n3 n2 n1; do
  ssh $host systemctl restart redis-server
  until [ "$(online)" = 2 ]; do sleep 0.5; done; sleep 2
done"""
HASTY = """
for host in n3 n2 n1; do ssh $host systemctl stop redis-server; done; sleep 1
for host in n1 n2 n3; do ssh $host systemctl start redis-server; done"""


def write(address: str) -> None:
    with redis.Redis(address, socket_timeout=0.5, retry=Retry(NoBackoff(), 0)) as client:
        client.set("ours", 1)


def test_a_careful_rolling_restart_passes_and_a_hasty_one_does_not(hosts: Hosts) -> None:  # noqa: F811
    station = Workstation(hosts.fleet)
    careful = station.observe_script(CAREFUL, "--max-outage 10s")
    assert careful.nodes("restarted") == [station.addresses[host] for host in ("n3", "n2", "n1")]
    assert careful.was_careful
    with writing(station.addresses.values(), write) as times:
        hasty = station.observe_script(HASTY, "--max-outage 1s", code=3)
    assert hasty.checks() == {"progress"}
    assert hasty.margin["spare_nodes"] < 0
    check_outage(hasty.drill["longest_outage"], longest_gap(times))
