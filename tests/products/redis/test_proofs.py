"""The audit rules of Redis on a real cluster: each weakness, its damage and its fix."""

from __future__ import annotations

from contextlib import contextmanager
from dataclasses import replace
from typing import TYPE_CHECKING

import pytest

from tests.audit.helpers import findings_of
from tests.e2e.by_hand.hosts import empty_hosts
from tests.e2e.conftest import only_in_soak
from tests.products.sql import audit_of, check_sound
from tests.requirements import need

if TYPE_CHECKING:
    from collections.abc import Iterator
    from pathlib import Path

    from raftfleet.journal.audit import AuditFinding
    from tests.e2e.by_hand.hosts import Hosts

pytestmark = [pytest.mark.hosts, only_in_soak]

CONFIG = "/etc/redis/redis.conf"
SERVER = """
bind 0.0.0.0
requirepass madeup
masterauth madeup
appendonly yes
maxmemory 100mb
min-slaves-to-write 1
repl-diskless-sync-delay 0
"""
SENTINEL = """
sentinel monitor mymaster {master} 6379 2
sentinel auth-pass mymaster madeup
sentinel down-after-milliseconds mymaster 3000
sentinel failover-timeout mymaster 4000
"""
SERVERS = "{}\n{}\n{}\n[raft:vars]\nraft_system=redis\nraft_service=redis-server\n"
CLI = "redis-cli -a madeup --no-auth-warning"
SENTINEL_CLI = "redis-cli -p 26379"
SECOND_ATTEMPT = "grep -c new-epoch | grep -v '^[01]$'"
USABLE = "grep -A1 -x flags | grep -cx slave"
PRIORITY_0 = "grep -A1 priority | grep -cx 0"
APPLICATION = "redis-cli --user shop --pass secret --no-auth-warning"
NEW_USER = "acl setuser shop on '>secret' '~*' +@all"


class Redis:
    """Three servers with a Sentinel each, under Debian's units."""

    def __init__(self, hosts: Hosts) -> None:
        self.hosts = hosts

    def run(self, host: str, *commands: str) -> str:
        return self.hosts.on(host, "; ".join(f"{CLI} {command}" for command in commands))

    def everywhere(self, *commands: str) -> None:
        for host in self.hosts:
            self.run(host, *commands)

    def settle(self) -> tuple[str, str, str]:
        """Wait for complete replication, and return the master and the two replicas."""
        named = f"$({SENTINEL_CLI} sentinel get-master-addr-by-name mymaster | head -1)"
        for host in self.hosts:
            self.hosts.until(
                host,
                f"{CLI} -h {named} info replication | grep -c state=online | grep 2 && "
                f"{SENTINEL_CLI} sentinel replicas mymaster | {USABLE} | grep 2 && "
                f"{SENTINEL_CLI} sentinel ckquorum mymaster | grep 'OK 3' && "
                f"{CLI} info persistence | grep -cE 'aof_rewrite_(in_progress|scheduled):0' | grep 2",
                60,
            )
        address = self.hosts.on("n1", f"echo {named}")
        master, first, second = sorted(self.hosts, key=lambda h: self.hosts.addresses[h] != address)
        return master, first, second

    def findings(self, *options: str) -> dict[str, AuditFinding]:
        return findings_of(audit_of(self.hosts.fleet, "redis", *options))

    def crash(self, host: str) -> None:
        """Kill a server, and wait until its unit has restarted it and the replicas follow."""
        pid = self.hosts.on(host, "systemctl show -p MainPID --value redis-server")
        self.hosts.on(host, f"kill -9 {pid}")
        self.hosts.until(host, f"{CLI} info server | grep process_id | grep -vw {pid}")
        self.settle()

    def order_survives_crash(self) -> bool:
        master, *replicas = self.settle()
        assert self.run(master, "set order 1") == "OK"
        for replica in replicas:
            self.hosts.until(replica, f"{CLI} get order | grep 1")
        self.crash(master)
        (copies,) = {self.run(host, "exists order") for host in self.hosts}
        self.run(self.settle()[0], "del order")
        return copies == "1"

    def fails_over(self, master: str, other: str, outcome: str = "grep switch-master") -> bool:
        """Stop a host's services until ``outcome`` succeeds on a Sentinel's status and log."""
        log, units = "/var/log/redis/redis-sentinel.log", "redis-server redis-sentinel"
        self.hosts.on(other, f": >{log}")
        self.hosts.on(master, f"systemctl stop {units}")
        report = f"{SENTINEL_CLI} sentinel ckquorum mymaster | cat - {log}"
        self.hosts.until(other, f"grep -E 'down master|switch' {log} && {report} | {outcome}", 60)
        address = self.hosts.on(other, f"{SENTINEL_CLI} sentinel get-master-addr-by-name mymaster")
        self.hosts.on(master, f"systemctl start {units}")
        return address.split()[0] != self.hosts.addresses[master]

    def sentinels(self, command: str) -> None:
        for host in self.hosts:
            self.hosts.on(host, f"{SENTINEL_CLI} sentinel {command}")


@contextmanager
def redis_cluster(folder: Path, name: str) -> Iterator[Redis]:
    need("redis-sentinel")
    with empty_hosts(folder, name) as hosts:
        master = hosts.addresses["n1"]
        for host in hosts:
            follows = "" if host == "n1" else f"replicaof {master} 6379\n"
            hosts.put(host, CONFIG, SERVER + follows, append=True)
            hosts.on(host, "sed -i /mymaster/d /etc/redis/sentinel.conf")
            hosts.put(host, "/etc/redis/sentinel.conf", SENTINEL.format(master=master), append=True)
            for unit in ("redis-server", "redis-sentinel"):
                unlimited = "[Unit]\nStartLimitIntervalSec=0\n"
                hosts.put(host, f"/etc/systemd/system/{unit}.service.d/test.conf", unlimited)
            hosts.on(host, "install -d -o redis -g redis /var/lib/redis /var/log/redis")
            hosts.on(host, "chown -R redis /etc/redis; systemctl daemon-reload")
            hosts.on(host, "systemctl enable -q --now redis-server")
        for host in hosts:
            hosts.on(host, "systemctl enable -q --now redis-sentinel")
        cluster = Redis(hosts)
        cluster.settle()
        hosts.credentials(redis_password="madeup")
        output = hosts.init()
        assert output.code == 0, output.text
        yield cluster


@pytest.fixture(scope="module")
def redis(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Redis]:
    with redis_cluster(tmp_path_factory.mktemp("redis"), "audit-re") as cluster:
        yield cluster


def test_a_cluster_that_follows_the_guide_has_no_finding(redis: Redis) -> None:
    check_sound(redis.hosts.fleet, "redis-sentinel")
    check_sound(redis.hosts.fleet, "redis")
    assert "madeup" not in (redis.hosts.fleet.folder / "audit.json").read_text()
    redis.everywhere("config rewrite")
    assert redis.findings() == {}


def test_warnings_about_the_next_start_and_the_other_role(redis: Redis) -> None:
    master, first, second = redis.settle()
    hosts, names = redis.hosts, redis.hosts.addresses
    redis.run(master, "config set masterauth ''", "config set maxmemory 200mb")
    hosts.put(first, CONFIG, "apendonly yes\ninclude /etc/redis/gone.conf\n", append=True)
    hosts.on(first, "chmod 500 /var/lib/redis; systemctl disable -q redis-sentinel")
    redis.run(first, "config set stop-writes-on-bgsave-error no", "bgsave")
    hosts.until(first, f"{CLI} info persistence | grep rdb_last_bgsave_status:err")
    hosts.on(second, "chmod 440 /etc/redis/sentinel.conf; chmod 550 /etc/redis")
    try:
        found = redis.findings()
        of_sentinels = findings_of(audit_of(hosts.fleet, "redis-sentinel"))
        without_store = hosts.fleet.write(
            "servers.ini", "[raft]\n" + SERVERS.format(*names.values())
        )
        found |= findings_of(audit_of(replace(hosts.fleet, inventory=without_store), "redis"))
        hosts.on(second, "! systemctl restart redis-sentinel")
        assert "ERR" in redis.run(second, "config rewrite")
    finally:
        redis.run(master, "config set masterauth madeup", "config set maxmemory 100mb")
        hosts.on(first, f"sed -i '/apendonly\\|gone.conf/d' {CONFIG}; chmod 750 /var/lib/redis")
        hosts.on(first, "systemctl enable -q redis-sentinel")
        redis.run(first, "save", "config set stop-writes-on-bgsave-error yes")
        hosts.on(second, "chmod 640 /etc/redis/sentinel.conf; chmod 770 /etc/redis")
        hosts.on(second, "systemctl restart redis-sentinel")
    assert {"data-not-writable", "sentinel-directory-not-writable"} <= of_sentinels.keys()
    assert "`masterauth` is not set" in found["replication-login"].evidence[0].text
    assert {"masterauth", "maxmemory"} <= {*found["pending-changes"].items}
    assert "maxmemory" in found["settings-differ"].items
    expected = {
        "replication-login": master,
        "invalid-configuration": first,
        "missing-file": first,
        "persistence-fails": first,
        "sentinel-does-not-return": first,
        "sentinel-configuration-not-writable": second,
        "configuration-not-rewritable": second,
    }
    for rule, host in expected.items():
        assert found[rule].nodes == (names[host],)


@pytest.mark.proves(
    "redis", "restart-empties-cluster", "restart-rolls-back-cluster", "appendonly-not-saved"
)
@pytest.mark.parametrize(
    ("rule", "commands"),
    [
        ("restart-empties-cluster", ["config set save '' appendonly no", "config rewrite"]),
        (
            "restart-rolls-back-cluster",
            ["config set save '3600 1' appendonly no", "config rewrite"],
        ),
        (
            "appendonly-not-saved",
            ["config set save '' appendonly no", "config rewrite", "config set appendonly yes"],
        ),
    ],
)
def test_a_crash_of_the_master_loses_a_key_on_all_servers(
    redis: Redis, rule: str, commands: list[str]
) -> None:
    redis.everywhere(*commands, "save")
    redis.settle()
    assert redis.findings("-e", "max_data_loss=5")[rule].critical
    assert not redis.order_survives_crash()
    redis.everywhere("config set appendonly yes", "config rewrite")
    redis.settle()
    assert rule not in redis.findings("-e", "max_data_loss=5")
    assert redis.order_survives_crash()


@pytest.mark.proves("redis", "acl-users-differ", "acl-users-not-saved", "maxmemory")
def test_a_client_is_refused_after_a_failover_or_a_restart(redis: Redis) -> None:
    hosts, rules = redis.hosts, ("acl-users-differ", "acl-users-not-saved", "maxmemory")
    master, *replicas = redis.settle()

    def connect(host: str) -> None:
        hosts.on(host, f"systemd-run -q {APPLICATION} blpop nothing 100")
        hosts.until(host, f"{CLI} client list | grep user=shop")

    redis.run(master, NEW_USER, "setrange large 5000000 x")
    connect(master)
    for replica in replicas:
        redis.run(replica, "config set maxmemory 3mb")
    found = redis.findings()
    assert [found[rule].critical for rule in rules] == [True] * 3
    redis.crash(master)
    assert "WRONGPASS" in hosts.on(master, f"{APPLICATION} ping 2>&1 || true")
    assert redis.fails_over(master, replicas[0])
    master, *replicas = redis.settle()
    assert "WRONGPASS" in hosts.on(master, f"{APPLICATION} ping 2>&1 || true")
    assert "OOM" in redis.run(master, "set order 1")

    redis.everywhere(NEW_USER, "config set maxmemory 100mb", "config rewrite")
    connect(master)
    assert redis.findings().keys().isdisjoint(rules)
    redis.crash(master)
    assert redis.fails_over(master, replicas[0])
    for host in redis.settle():
        assert hosts.on(host, f"{APPLICATION} ping") == "PONG"
    assert redis.run(redis.settle()[0], "set order 1") == "OK"


@pytest.mark.proves("redis", "sentinel-quorum", "failover-unavailable", "replica-not-promotable")
def test_no_replica_is_promoted(redis: Redis) -> None:
    hosts, (master, first, second) = redis.hosts, redis.settle()
    redis.sentinels("set mymaster quorum 3")
    assert redis.findings()["sentinel-quorum"].critical
    assert not redis.fails_over(master, first, "grep NOQUORUM")
    master, first, second = redis.settle()
    redis.sentinels("set mymaster quorum 2")

    for replica in (first, second):
        redis.run(replica, "config set replica-priority 0")
    assert redis.findings()["replica-not-promotable"].critical
    for host in hosts:  # the Sentinels read the priority every 10 s
        hosts.until(host, f"{SENTINEL_CLI} sentinel replicas mymaster | {PRIORITY_0} | grep 2")
    assert not redis.fails_over(master, first, SECOND_ATTEMPT)
    master, first, second = redis.settle()
    redis.everywhere("config set replica-priority 100")

    for host in (master, second):
        hosts.on(host, "systemctl stop redis-sentinel")
    hosts.until(first, f"{SENTINEL_CLI} sentinel ckquorum mymaster | grep NOQUORUM")
    assert redis.findings()["failover-unavailable"].critical
    assert not redis.fails_over(master, first, "grep NOQUORUM")
    hosts.on(second, "systemctl start redis-sentinel")
    master, first, second = redis.settle()

    assert not any(finding.critical for finding in redis.findings().values())
    assert redis.fails_over(master, first)


@pytest.mark.proves("redis", "promotion-command-unavailable")
def test_a_disabled_command_prevents_every_promotion(redis: Redis) -> None:
    hosts, (master, *replicas) = redis.hosts, redis.settle()
    rule, restart = "promotion-command-unavailable", "systemctl restart redis-server"
    for replica in replicas:
        hosts.on(replica, f"""echo 'rename-command CONFIG ""' >>{CONFIG}; {restart}""")
    redis.settle()
    assert redis.findings()[rule].critical
    assert not redis.fails_over(master, replicas[0], SECOND_ATTEMPT)
    for replica in replicas:
        hosts.on(replica, f"sed -i /^rename-command/d {CONFIG}; {restart}")
    master, *replicas = redis.settle()
    assert rule not in redis.findings()
    assert redis.fails_over(master, replicas[0])
