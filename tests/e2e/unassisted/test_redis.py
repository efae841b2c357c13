"""Drills without assistance on Redis from Debian's packages, with a Sentinel on each host."""

from __future__ import annotations

from typing import TYPE_CHECKING

import pytest

from tests.e2e.by_hand.hosts import empty_hosts
from tests.e2e.conftest import only_in_soak
from tests.requirements import need

from .helpers import fails, passes

if TYPE_CHECKING:
    from collections.abc import Iterator

    from tests.e2e.by_hand.hosts import Hosts

pytestmark = [pytest.mark.hosts, only_in_soak]

SERVER = """
bind 0.0.0.0
protected-mode no
appendonly yes
repl-diskless-sync-delay 0
min-replicas-to-write 1
min-replicas-max-lag 2
"""
SENTINEL = """
sentinel monitor orders {master} 6379 2
sentinel down-after-milliseconds orders 3000
sentinel failover-timeout orders 8000
"""


@pytest.fixture(scope="module")
def hosts(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Hosts]:
    need("redis-sentinel")
    with empty_hosts(tmp_path_factory.mktemp("redis"), "unassisted-redis") as made:
        master = made.addresses["n1"]
        for host in made:
            follows = "" if host == "n1" else f"replicaof {master} 6379\n"
            made.put(host, "/etc/redis/redis.conf", SERVER + follows, append=True)
            made.put(host, "/etc/redis/sentinel.conf", SENTINEL.format(master=master), append=True)
            made.on(
                host,
                "sed -i /mymaster/d /etc/redis/sentinel.conf; chown -R redis /etc/redis; "
                "install -d -o redis -g redis /var/lib/redis /var/log/redis; systemctl enable -q --now redis-server",
            )
        made.until("n1", "redis-cli info replication | grep -c state=online | grep 2")
        for host in made:
            made.on(host, "systemctl enable -q --now redis-sentinel")
        for host in made:
            made.until(host, "redis-cli -p 26379 info sentinel | grep slaves=2,sentinels=3")
        assert made.init().code == 0
        yield made


@pytest.mark.parametrize(
    "drill", ["crash-restart", "reboot", "silent-host", "rolling-reboot", "cold-start"]
)
def test_a_healthy_cluster_passes(hosts: Hosts, drill: str) -> None:
    passes(hosts.fleet, drill)


def test_a_sentinel_that_is_not_enabled_fails_the_reboot_of_its_host(hosts: Hosts) -> None:
    hosts.on("n2", "systemctl disable -q redis-sentinel")
    victim = f"victim={hosts.addresses['n2']}"
    repairs = fails(
        hosts.fleet,
        "reboot",
        "-e",
        victim,
        cause="redis-sentinel.service does not start at boot",
        timeout=15,
    )
    assert [action.split()[0] for action in repairs] == ["restarted"]
    hosts.on("n2", "systemctl is-active redis-sentinel && systemctl enable -q redis-sentinel")


def test_a_crash_that_would_empty_the_cluster_is_refused_unless_allowed(hosts: Hosts) -> None:
    fleet = hosts.fleet
    for host in hosts:
        hosts.on(
            host,
            "redis-cli config set appendonly no save '' && redis-cli config rewrite && rm -f /var/lib/redis/dump.rdb",
        )
    refused = fleet.run("drill", "crash-restart", "-i", fleet.inventory)
    assert (refused.code, "--ignore-finding" in refused.unwrapped) == (2, True), refused.text
    allowed = fleet.run(
        "validate",
        "--drill",
        "crash-restart",
        "--allow",
        "damage-data",
        "-i",
        fleet.inventory,
        timeout=300,
    )
    assert allowed.code == 3, allowed.text
    assert "writes-survive" in allowed.unwrapped or "missing" in allowed.unwrapped, allowed.text
