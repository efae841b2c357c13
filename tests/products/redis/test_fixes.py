"""Audits leave no mark on Redis, and its data and service survive the advised fixes."""

from __future__ import annotations

import shlex
from typing import TYPE_CHECKING

import pytest
import yaml

from tests.audit.helpers import findings_of
from tests.e2e.conftest import REPOSITORY, only_in_soak
from tests.products.no_mark import assert_audits_leave_no_mark
from tests.products.quoted import quoted
from tests.products.redis.test_proofs import CLI, CONFIG, SENTINEL_CLI, redis_cluster
from tests.products.sql import audit_of

if TYPE_CHECKING:
    from collections.abc import Iterator

    from tests.products.redis.test_proofs import Redis

pytestmark = pytest.mark.hosts

TLS = "tls-cert-file {0}/server.crt tls-key-file {0}/server.key tls-ca-cert-file {0}/ca.crt"
SENTINEL_CONFIG = "/etc/redis/sentinel.conf"
DROP_IN = "/etc/systemd/system/redis-server.service.d/restart.conf"
NO_PERSISTENCE = ("config set save '' appendonly no", "config rewrite")
NO_FILES = "rm -rf /var/lib/redis/*"


@pytest.fixture(scope="module")
def redis(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Redis]:
    with redis_cluster(tmp_path_factory.mktemp("redis"), "fix-re") as cluster:
        cluster.hosts.give_certificates("/etc/redis/tls", "redis", days=90)
        # `CONFIG GET *` omits key-load-delay. Leaked connections would reach maxclients.
        settings = f"{TLS.format('/etc/redis/tls')} tls-port 6380 key-load-delay 1 maxclients 20"
        for host in cluster.hosts:
            assert cluster.run(host, f"config set {settings}", "config rewrite") == "OK\nOK"
        assert cluster.run("n1", "set customer 1") == "OK"
        yield cluster


def assert_serves(redis: Redis) -> None:
    assert redis.run(redis.settle()[0], "set probe 1") == "OK"
    assert [redis.run(host, "get customer") for host in redis.hosts] == ["1"] * 3


def configure(redis: Redis, advice: str, **placeholders: str) -> None:
    """Run the quoted `CONFIG SET` and save it, on one server at a time and replicas first."""
    for host in reversed(redis.settle()):
        assert redis.run(host, quoted(advice, "CONFIG SET ", **placeholders)) == "OK"
        redis.hosts.until(host, f"! {CLI} info | grep -E 'aof_rewrite_(in_progress|scheduled):1'")
        assert redis.run(host, quoted(advice, "CONFIG REWRITE")) == "OK"
    assert_serves(redis)


def rolling_restart(redis: Redis, while_stopped: str) -> None:
    """Follow `restart_procedure`."""
    hosts, (master, *replicas) = redis.hosts, redis.settle()
    for host in (*replicas, master):
        hosts.on(host, f"systemctl stop redis-server; {while_stopped}")
        if host == master:
            named = f"$({SENTINEL_CLI} sentinel get-master-addr-by-name mymaster | head -1)"
            hosts.until(host, f"{CLI} -h {named} info replication | grep state=online")
        hosts.on(host, "systemctl start redis-server")
        assert_serves(redis)


def set_restart_policy(redis: Redis, policy: str) -> None:
    for host in redis.hosts:
        redis.hosts.put(host, DROP_IN, f"[Service]\n{policy}\n")
        redis.hosts.on(host, "systemctl daemon-reload")


def test_audits_leave_no_mark(redis: Redis) -> None:
    counters = "rejected_connections|rdb_changes_since|aof_current_size|total_forks"
    commands = ("keys '*'", "get customer", "acl log", f"info | grep -E '{counters}'")

    def snapshot() -> object:
        files = f"cksum {CONFIG} {SENTINEL_CONFIG}"
        return [(redis.run(host, *commands), redis.hosts.on(host, files)) for host in redis.hosts]

    assert {"certificate-expiry", "invalid-configuration"} <= {
        *audit_of(redis.hosts.fleet, "redis").passed
    }
    assert_audits_leave_no_mark(redis.hosts.fleet, snapshot)


@only_in_soak
def test_persistence_is_enabled_before_automatic_restarts(redis: Redis) -> None:
    redis.everywhere(*NO_PERSISTENCE)
    set_restart_policy(redis, "Restart=no")
    for host in redis.hosts:
        redis.hosts.on(host, f"{NO_FILES}; echo appendonly yes >>{CONFIG}")
    findings = redis.findings()
    for finding in findings.values():
        assert "How to restart" not in finding.fix
        assert "Restart=on-failure" not in finding.fix
    redis.everywhere(quoted(findings["pending-changes"].fix, "CONFIG REWRITE"))
    configure(redis, findings["appendonly-not-saved"].fix)
    set_restart_policy(redis, quoted(redis.findings()["not-restarted-after-crash"].fix, "Restart="))
    redis.crash(redis.settle()[0])
    assert_serves(redis)


@only_in_soak
def test_the_advised_limits(redis: Redis) -> None:
    master, replica, _ = redis.settle()
    redis.run(master, "setrange large 5000000 x", "config set min-replicas-to-write 0")
    redis.run(replica, "config set maxmemory 3mb")
    configure(redis, redis.findings()["maxmemory"].fix, BYTES="200mb")
    description = yaml.safe_load((REPOSITORY / "config/systems/redis.yml").read_text())
    for name in ("min-replicas", "max-lag", "appendfsync"):
        configure(redis, description["recommendations"][name]["how"])
    redis.sentinels("set mymaster down-after-milliseconds 5000")
    assert redis.findings().keys() <= {"known-defects"}


@only_in_soak
def test_the_sentinels_get_a_missing_permission(redis: Redis) -> None:
    rule = "promotion-command-unavailable"
    redis.everywhere("acl setuser sentinel on '>madeup' '&*' +@all -config")
    redis.sentinels("set mymaster auth-user sentinel")
    redis.everywhere("client kill user default type normal")
    redis.settle()
    fix = redis.findings()[rule].fix
    redis.everywhere(shlex.join(quoted(fix, "ACL SETUSER").split()), quoted(fix, "CONFIG REWRITE"))
    assert rule not in redis.findings()


@only_in_soak
def test_a_rolling_restart_keeps_the_data_even_if_each_server_starts_empty(redis: Redis) -> None:
    replica = redis.settle()[1]
    redis.hosts.on(replica, f"echo databases 32 >>{CONFIG}; systemctl restart redis-server")
    redis.settle()
    assert "keep it stopped" in redis.findings()["settings-differ"].fix
    rolling_restart(redis, f"echo databases 32 >>{CONFIG}; {NO_FILES}")
    assert "settings-differ" not in redis.findings()


@only_in_soak
def test_the_sentinels_are_reset_and_restarted(redis: Redis) -> None:
    hosts = redis.hosts
    redis.sentinels("set mymaster quorum 3")
    reset = quoted(redis.findings()["sentinel-quorum"].fix, "SENTINEL RESET")
    redis.sentinels("set mymaster quorum 2")
    hosts.on("n2", f"sed -i '/^sentinel monitor/s/6379/6399/' {SENTINEL_CONFIG}")
    fix = findings_of(audit_of(hosts.fleet, "redis-sentinel"))["pending-changes"].fix
    hosts.on("n2", f"{SENTINEL_CLI} {quoted(fix, 'SENTINEL FLUSHCONFIG')}")
    for command in ("systemctl restart redis-sentinel", f"{SENTINEL_CLI} {reset}"):
        for host in hosts:
            hosts.on(host, command)
            redis.settle()
    assert redis.fails_over(*redis.settle()[:2])
    assert_serves(redis)


@only_in_soak
@pytest.mark.proves("redis", "data-path-changed")
def test_a_master_with_another_directory_empties_its_replicas(redis: Redis) -> None:
    master, other = redis.settle()[0], "/var/lib/redis/other"
    change = f"install -d -o redis {other}; echo dir {other} >>{CONFIG}"
    redis.hosts.on(master, change)
    assert redis.findings()["data-path-changed"].critical
    redis.hosts.on(master, f"sed -i '$d' {CONFIG}")
    assert redis.order_survives_crash()
    redis.hosts.on(redis.settle()[0], change)
    assert not redis.order_survives_crash()
    redis.run(redis.settle()[0], "set customer 1")


@only_in_soak
@pytest.mark.proves("redis", "only-copy-in-memory")
def test_a_master_with_the_only_copy_loses_it_at_a_stop(redis: Redis) -> None:
    hosts, (master, *replicas) = redis.hosts, redis.settle()
    no_files = "find /var/lib/redis -type f -delete"
    for replica in replicas:
        hosts.on(replica, "systemctl stop redis-server")
    redis.run(master, *NO_PERSISTENCE)
    hosts.on(master, no_files)
    finding = redis.findings()["only-copy-in-memory"]
    assert finding.critical
    redis.run(master, quoted(finding.fix, "CONFIG SET"))
    hosts.until(master, f"{CLI} info | grep aof_rewrite_in_progress:0")
    redis.run(master, quoted(finding.fix, "CONFIG REWRITE"))
    hosts.on(master, "systemctl restart redis-server")
    assert redis.run(master, "exists customer") == "1"

    redis.run(master, *NO_PERSISTENCE)
    hosts.on(master, "systemctl restart redis-server")
    assert redis.run(master, "exists customer") == "0"
    for replica in replicas:
        hosts.on(replica, "systemctl start redis-server")
