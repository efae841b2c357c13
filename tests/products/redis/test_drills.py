"""Redis with Sentinel (config/systems/redis.yml) is drilled, and two planted defects are caught."""

from __future__ import annotations

import re
import shutil
from dataclasses import replace
from typing import TYPE_CHECKING

import pytest
import yaml

from tests.e2e.client_loop import RedisServer
from tests.e2e.conftest import REPOSITORY, Fleet, need_hosts, only_in_soak, shipped_fleet
from tests.e2e.many_kills import check_many_kills
from tests.e2e.operations import maintain, switch_over
from tests.e2e.test_existing_cluster import on
from tests.e2e.test_planted_defects import ALONE, violated

if TYPE_CHECKING:
    from collections.abc import Iterator

pytestmark = pytest.mark.hosts

COMMANDS = {
    "start": "redis-server /etc/redis/redis-raftfleet.conf --daemonize yes",
    "pid": "/run/redis-raftfleet/redis-server.pid",
}
HOSTS = ("n1", "n2", "n3")
FAILOVERS = 10
FOLLOW = """
- shell: redis-cli REPLICAOF {{ hostvars[raft.leader].ansible_host }} 6379
  when: inventory_hostname == killed.node
"""
"""Tasks that demote a restarted leader immediately. The Sentinels would take about 10 s."""
CHANGED = """
- hosts: raft
  gather_facts: false
  drill: {id: changed-replica, expects: [writes-survive], watch: 0.5}
  tasks:
    - raft_write: {kind: create, count: 3}
    - shell: |
        redis-cli CONFIG SET replica-read-only no
        redis-cli --scan --pattern 'raftfleet-*-c-*' | while read -r key; do redis-cli SET "$key" changed; done
        redis-cli CONFIG SET replica-read-only yes
      when: inventory_hostname == raft.followers[0]
"""


@pytest.fixture(scope="module")
def redis(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Fleet]:
    """Three hosts without systemd, with the settings of the bundled inventory."""
    need_hosts()
    if shutil.which("redis-sentinel") is None:
        pytest.skip("Redis is not installed: apt-get install redis-server redis-sentinel")
    folder = tmp_path_factory.mktemp("redis")
    started = {"raft_service": None, "raft_commands": COMMANDS}
    with shipped_fleet(folder, "redis", systemd=False, **started) as made:
        yield made


def test_a_replica_with_changed_data_is_found(redis: Fleet) -> None:
    assert "writes-survive" in violated(redis, str(redis.write("changed.yml", CHANGED)))


def test_maintenance_rewrites_only_the_files_that_the_servers_keep(redis: Fleet) -> None:
    on(redis, "n3", "redis-cli CONFIG SET save ''")
    try:
        assert maintain(redis) == [*["bgsave"] * 2, *["bgrewriteaof"] * 3]
    finally:
        on(redis, "n3", "redis-cli CONFIG SET save '3600 1 300 100 60 10000'")


@only_in_soak
def test_a_switchover_promotes_a_replica(redis: Fleet) -> None:
    leader = switch_over(redis)["new_leader"]
    assert "role:master" in on(redis, leader, "redis-cli INFO replication")


@only_in_soak
@pytest.mark.parametrize(
    ("drill", "command", "problem"),
    [
        ("switchover", {"sentinel": "PING"}, "accepted, but n\\d is still the leader"),
        ("switchover", {"sentinel": "SENTINEL FAILOVER other"}, "No such master"),
        ("maintenance", {"redis": "PING"}, "did not report completion"),
        ("maintenance", {"redis": "BGREWRITEAOF now"}, "wrong number of arguments"),
    ],
)
def test_a_command_that_does_nothing_or_returns_an_error_fails_its_drill(
    redis: Fleet, drill: str, command: dict[str, str], problem: str
) -> None:
    description = yaml.safe_load((REPOSITORY / "config/systems/redis.yml").read_text())
    section = description[drill].get("bgrewriteaof", description[drill])
    section |= {"ask": command, "acknowledged": "answer == '+PONG'"}
    inventory = yaml.safe_load(redis.inventory.read_text())
    inventory["all"]["vars"]["raft_system"] = description | {"name": "redis"}
    planted = replace(
        redis, inventory=redis.write("planted.yml", yaml.safe_dump(inventory, sort_keys=False))
    )
    assert violated(planted, drill, ("-e", "within=3")) == {f"{drill}-completes"}
    assert any(re.search(problem, finding["message"]) for finding in redis.summary()["findings"])


@only_in_soak
@pytest.mark.parametrize(
    "drill", ["a-remove", "crash", "d-rolling", "isolate-leader", "freeze-leader", "fast-restart"]
)
def test_drills_pass(redis: Fleet, drill: str) -> None:
    output = redis.run("drill", drill, "-i", redis.inventory, "-e", "victim=leader")
    assert output.code == 0, output.text


@only_in_soak
def test_no_fault_is_injected_before_the_sentinels_have_discovered_the_replicas(
    redis: Fleet,
) -> None:
    for host in HOSTS:
        on(redis, host, "redis-cli -p 26379 SENTINEL RESET mymaster")
    output = redis.run("drill", "crash", "-i", redis.inventory)
    assert output.code == 0, output.text


@only_in_soak
def test_failover_times_agree_with_an_independent_client(redis: Fleet) -> None:
    check_many_kills(redis, RedisServer, FAILOVERS, started=FOLLOW)


@only_in_soak
def test_a_leader_that_accepts_writes_while_partitioned_is_detected(redis: Fleet) -> None:
    """According to the inventory, a leader without replicas rejects writes."""
    for host in HOSTS:
        on(redis, host, "redis-cli CONFIG SET min-replicas-to-write 0")
    checks = violated(redis, "isolate-follower", ("-e", "victim=leader"))
    assert {"split-brain", ALONE} <= checks


@only_in_soak
def test_write_loss_that_the_configuration_allows_is_counted_and_passes(redis: Fleet) -> None:
    """The setting is read from the servers, because the inventory omits it."""
    hosts = yaml.safe_load(redis.inventory.read_text())
    del hosts["all"]["vars"]["redis_min_replicas"]
    silent = redis.write("silent.yml", yaml.safe_dump(hosts))
    for host in HOSTS:
        on(redis, host, "redis-cli CONFIG SET min-replicas-to-write 0")
    output = redis.run("drill", "isolate-leader", "-i", silent)
    assert output.code == 0, output.text
    assert re.search(r"yes, as configured: [1-9]\d* of \d+ acknowledged writes", output.unwrapped)
    (lost,) = [
        finding for finding in redis.summary()["findings"] if finding["severity"] == "warning"
    ]
    assert "as the configuration allows: min-replicas-to-write is 0" in lost["message"]
