"""Patroni's audit rules on a real cluster: each weakness, its damage and its fix."""

from __future__ import annotations

import json
import shlex
from contextlib import contextmanager
from typing import TYPE_CHECKING

import pytest

from tests.audit.helpers import findings_of
from tests.e2e.by_hand.hosts import empty_hosts, only
from tests.e2e.conftest import only_in_soak
from tests.products.etcd.test_layouts import start_etcd
from tests.products.sql import NO_RESTART, audit_of, check_unprivileged, findings
from tests.requirements import need

if TYPE_CHECKING:
    from collections.abc import Iterator
    from pathlib import Path

    from tests.e2e.by_hand.hosts import Hosts

pytestmark = [pytest.mark.hosts, only_in_soak]

FILE = "/etc/patroni/config.yml"
DATA = "/var/lib/postgresql/orders"
CONFIG = """\
scope: orders
name: {host}
restapi: {{listen: "0.0.0.0:8008", connect_address: "{address}:8008"}}
etcd3: {{hosts: "{etcd}"}}
bootstrap:
  dcs:
    ttl: 10
    loop_wait: 1
    retry_timeout: 4
    postgresql:
      use_pg_rewind: true
      parameters:
        shared_buffers: 32MB
        max_wal_size: 128MB
        min_wal_size: 32MB
        wal_keep_size: 128MB
        wal_level: logical
        archive_mode: "on"
        archive_command: "true"
  initdb: [data-checksums]
postgresql:
  listen: 0.0.0.0:5432
  connect_address: {address}:5432
  data_dir: /var/lib/postgresql/orders
  bin_dir: /usr/lib/postgresql/15/bin
  authentication:
    superuser: {{username: postgres, password: madeup}}
    replication: {{username: replicator, password: madeup}}
  pg_hba: [local all all peer, host all all 0.0.0.0/0 md5, host replication replicator 0.0.0.0/0 md5]
watchdog: {{mode: "off"}}
"""
CURL = "curl -sSf --noproxy '*' http://127.0.0.1:8008"
STREAMING = "SELECT count(*) = 2 FROM pg_stat_replication WHERE state = 'streaming'"
HAS_SLOT = "SELECT count(*) = 1 FROM pg_replication_slots WHERE slot_name = 'cdc'"
STOP_REPLICATION = "SELECT 'kill -STOP ' || string_agg(pid::text, ' ') FROM pg_stat_replication"


def psql(query: str) -> str:
    return f"cd /; runuser -u postgres -- timeout 4 psql -XAtc {shlex.quote(query)}"


def until_true(hosts: Hosts, host: str, query: str) -> None:
    hosts.until(host, f"{psql(query)} | grep -x t", 90)


def configure(hosts: Hosts, **settings: object) -> None:
    for host in hosts:  # some nodes can be down
        hosts.on(host, f"{CURL}/config -XPATCH -d {shlex.quote(json.dumps(settings))} || true")


def archive_with(hosts: Hosts, command: str) -> None:
    configure(hosts, postgresql={"parameters": {"archive_command": command}})
    for host in hosts:
        until_true(hosts, host, f"SELECT current_setting('archive_command') = '{command}'")


def leader(hosts: Hosts) -> str:
    hosts.until("n1", f"{CURL}/cluster | grep '\"leader\"'")
    return only(hosts, lambda host: "yes" in hosts.on(host, f"{CURL}/primary && echo yes || true"))


def settled(hosts: Hosts) -> tuple[str, str, str]:
    """Wait until both replicas stream, and return the primary and the replicas."""
    primary = leader(hosts)
    until_true(hosts, primary, STREAMING)
    first, second = (host for host in hosts if host != primary)
    for host in (first, second):
        hosts.until(host, f"{CURL}/replica")
    return primary, first, second


def switch_over(hosts: Hosts, old: str, new: str) -> None:
    body = shlex.quote(json.dumps({"leader": old, "candidate": new}))
    hosts.until(old, f"{CURL}/switchover -d {body}", 60)
    until_true(hosts, new, STREAMING)


def drill_switchover(hosts: Hosts, new: str, *options: str, code: int) -> str:
    output = hosts.drill("switchover", "-e", f"to={hosts.addresses[new]}", *options)
    assert output.code == code, output.text
    return output.text


def crash(hosts: Hosts, host: str) -> None:
    hosts.on(host, "systemctl kill --signal KILL patroni")


def check_no_promotion(hosts: Hosts, *replicas: str) -> None:
    """Wait until the lock has expired, and each replica has declined it in three more loops."""
    for host in replicas:
        hosts.until(host, f"{CURL}/patroni | grep cluster_unlocked")
        seen = json.loads(hosts.on(host, f"{CURL}/patroni"))["dcs_last_seen"]
        last_seen = f"{CURL}/patroni | grep -o 'last_seen\": [0-9]*' | cut -d' ' -f2"
        hosts.until(host, f"[ $({last_seen}) -gt {seen + 3} ]")
    for host in replicas:
        assert hosts.on(host, psql("SELECT pg_is_in_recovery()")) == "t"


def recover(hosts: Hosts, crashed: str) -> str:
    """Wait for a promotion, start the crashed node again, and return the new primary."""
    other = next(host for host in hosts if host != crashed)
    members = f"{CURL}/cluster | tr '{{' '\\n' | grep -v '\"{crashed}\"'"
    hosts.until(other, f'{members} | grep \'"leader", "state": "running"\'', 60)
    hosts.on(crashed, "systemctl restart patroni")
    hosts.until(crashed, f"{CURL}/replica")
    return settled(hosts)[0]


@contextmanager
def cluster(folder: Path, size: int = 3) -> Iterator[Hosts]:
    need("curl", "etcd", "patroni", "/usr/lib/postgresql/15/bin/postgres")
    with empty_hosts(folder, "audit-pg", "-n", str(size), "--disk-mb", "1024") as made:
        start_etcd(made, options="ETCD_ELECTION_TIMEOUT=2500\nETCD_HEARTBEAT_INTERVAL=250\n")
        etcd = ",".join(f"{address}:2379" for address in made.addresses.values())
        for host, address in made.addresses.items():
            made.put(host, FILE, CONFIG.format(host=host, address=address, etcd=etcd))
            made.put(host, "/etc/systemd/system/patroni.service.d/down.conf", NO_RESTART)
            made.on(host, "install -d -o postgres /var/lib/postgresql /run/postgresql")
            made.on(host, "systemctl daemon-reload; systemctl enable -q --now patroni")
        for host in made:
            made.until(host, f"{CURL}/health")
        until_true(made, leader(made), STREAMING.replace("2", str(size - 1)))
        output = made.init()
        assert output.code == 0, output.text
        yield made


@pytest.fixture(scope="module")
def hosts(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Hosts]:
    with cluster(tmp_path_factory.mktemp("patroni")) as made:
        yield made


def test_an_unprivileged_login(hosts: Hosts) -> None:
    check_unprivileged(hosts, "patroni", "slot-lost-in-failover")


def test_a_replica_that_is_down_is_only_a_warning(hosts: Hosts) -> None:
    _, replica, _ = settled(hosts)
    crash(hosts, replica)
    try:
        audit = findings_of(audit_of(hosts.fleet, "patroni"))
    finally:
        hosts.on(replica, "systemctl restart patroni")
    assert audit["node-down"].nodes == (hosts.addresses[replica],)
    assert [rule for rule, finding in audit.items() if finding.critical] == []


@pytest.mark.proves("patroni", "slot-lost-in-failover")
def test_a_switchover_loses_slots_unlogged_tables_and_the_archive(hosts: Hosts) -> None:
    old, new, _ = settled(hosts)
    hosts.on(old, "install -d -o postgres /var/backups/wal")
    archive_with(hosts, "cp %p /var/backups/wal/%f")
    create_slot = psql("SELECT pg_create_logical_replication_slot('cdc', 'pgoutput')")
    hosts.on(old, f"{psql('CREATE UNLOGGED TABLE carts AS SELECT 1')}; {create_slot}")
    before = findings(hosts, "patroni")
    assert before["slot-lost-in-failover"].critical
    assert before["unlogged-tables"].items == ("postgres.carts",)
    assert len(before["archive-command-unusable"].nodes) == 2
    assert "archiving-fails" not in before

    assert "--ignore-finding slot-lost-in-failover" in drill_switchover(hosts, new, code=2)
    assert hosts.on(old, psql(HAS_SLOT)) == "t"
    ignored = "raft_ignore_findings=slot-lost-in-failover,unlogged-tables"
    assert "archiving-fails" in drill_switchover(hosts, new, "-e", ignored, code=3)
    assert hosts.on(new, psql(HAS_SLOT)) == "f"
    assert hosts.on(new, psql("SELECT count(*) FROM carts")) == "0"
    assert findings(hosts, "patroni")["archiving-fails"].nodes == (hosts.addresses[new],)

    archive_with(hosts, "true")
    configure(hosts, slots={"cdc": {"database": "postgres", "plugin": "pgoutput"}})
    for host in hosts:
        until_true(hosts, host, HAS_SLOT)
    hosts.on(new, psql("CREATE TABLE wakes_the_archiver (); SELECT pg_switch_wal()"))
    until_true(hosts, new, "SELECT last_archived_time > last_failed_time FROM pg_stat_archiver")
    settled(hosts)
    assert not {"slot-lost-in-failover", "archiving-fails"} & findings(hosts, "patroni").keys()
    switch_over(hosts, new, old)
    assert hosts.on(old, psql(HAS_SLOT)) == "t"
    configure(hosts, slots=None)
    hosts.on(old, psql("DROP TABLE carts"))
    until_true(hosts, old, f"SELECT NOT ({HAS_SLOT})")


def test_a_drill_fails_if_the_new_primary_is_not_configured_to_archive(hosts: Hosts) -> None:
    old, new, _ = settled(hosts)
    reload = psql("SELECT pg_reload_conf()")
    command = psql("ALTER SYSTEM SET archive_command = 'test -f %p'")
    hosts.on(old, f"{command}; {reload}")
    try:
        assert "primary-does-not-archive" in drill_switchover(hosts, new, code=3)
    finally:
        hosts.on(old, f"{psql('ALTER SYSTEM RESET ALL')}; {reload}")


@pytest.mark.proves("patroni", "no-spare-synchronous-standby")
def test_commits_hang_without_the_only_listed_standby(hosts: Hosts) -> None:
    primary, standby, _ = settled(hosts)

    def commits_after_crash(table: str) -> bool:
        crash(hosts, standby)
        until_true(hosts, primary, "SELECT count(*) = 1 FROM pg_stat_replication")
        response = hosts.on(primary, f"{psql(f'CREATE TABLE {table} ()')} || true")
        hosts.on(standby, "systemctl restart patroni")
        settled(hosts)
        return response == "CREATE TABLE"

    def wait_for(names: str) -> None:
        configure(hosts, postgresql={"parameters": {"synchronous_standby_names": names or None}})
        until_true(
            hosts, primary, f"SELECT current_setting('synchronous_standby_names') = '{names}'"
        )

    wait_for(standby)
    assert findings(hosts, "patroni")["no-spare-synchronous-standby"].critical
    assert not commits_after_crash("hangs")
    wait_for("ANY 1 (n1, n2, n3)")
    assert "no-spare-synchronous-standby" not in findings(hosts, "patroni")
    assert commits_after_crash("commits")
    wait_for("")


def test_weaknesses_of_the_next_restart(hosts: Hosts) -> None:
    primary, first, second = settled(hosts)
    hosts.give_certificates("/etc/tls", "postgres")
    tls = "ssl = on\nssl_cert_file = '/etc/tls/server.crt'\nssl_key_file = '/etc/tls/server.key'\n"
    hosts.put(primary, f"{DATA}/postgresql.auto.conf", tls, append=True)
    hosts.on(primary, psql("SELECT pg_reload_conf()"))
    for host in (first, second):
        hosts.on(host, f"cp {FILE} /root/config.yml")
    hosts.put(first, FILE, " broken: [\n", append=True)
    hosts.on(second, f"sed -i '/^postgresql:/a\\  parameters: {{work_mem: 70MB}}' {FILE}")
    hosts.on(second, f"sed -i '/replicator, password/s/madeup/mistyped/' {FILE}")
    try:
        audit = findings_of(audit_of(hosts.fleet, "patroni"))
    finally:
        for host in (first, second):
            hosts.on(host, f"cp /root/config.yml {FILE}")
        hosts.on(primary, f"{psql('ALTER SYSTEM RESET ALL')}; {psql('SELECT pg_reload_conf()')}")
    assert "/etc/tls/server.crt, port 5432" in audit["certificate-expiry"].items
    assert audit["invalid-configuration"].nodes == (hosts.addresses[first],)
    assert "work_mem" in audit["pending-changes"].items
    assert audit["peer-login-fails"].nodes == (hosts.addresses[second],)
    assert "mistyped" not in (hosts.fleet.folder / "audit.json").read_text()


def test_unsafe_settings_and_missing_scripts(hosts: Hosts) -> None:
    primary, *replicas = settled(hosts)
    weak = {"callbacks": {"on_role_change": "/opt/move-address"}, "use_pg_rewind": False}
    configure(hosts, postgresql=weak | {"parameters": {"fsync": "off"}})
    hosts.on(primary, psql("ALTER ROLE replicator NOLOGIN"))
    hosts.on(primary, psql("SELECT pg_terminate_backend(pid) FROM pg_stat_replication"))
    until_true(hosts, primary, "SELECT current_setting('fsync') = 'off'")
    try:
        audit = findings(hosts, "patroni")
    finally:
        hosts.on(primary, psql("ALTER ROLE replicator LOGIN"))
        sound = {"callbacks": None, "use_pg_rewind": True, "parameters": {"fsync": None}}
        configure(hosts, postgresql=sound)
    assert audit["fsync-off"].items == ("fsync",)
    assert audit["script-unusable"].items == ("on_role_change",)
    assert {*audit["replica-not-streaming"].nodes} == {hosts.addresses[host] for host in replicas}
    assert "cannot-rewind" in audit


@pytest.mark.proves("patroni", "failover-paused")
def test_a_paused_cluster_promotes_no_replica(hosts: Hosts) -> None:
    primary, *replicas = settled(hosts)
    configure(hosts, pause=True)
    for host in hosts:
        hosts.until(host, f"{CURL}/patroni | grep '\"pause\": true'")
    assert findings(hosts, "patroni")["failover-paused"].critical
    crash(hosts, primary)
    check_no_promotion(hosts, *replicas)
    configure(hosts, pause=None)
    assert recover(hosts, primary) in replicas
    assert "failover-paused" not in findings(hosts, "patroni")


@pytest.mark.proves("patroni", "no-failover-candidate")
def test_replicas_with_nofailover_are_not_promoted(hosts: Hosts) -> None:
    primary, *replicas = settled(hosts)
    for host in replicas:
        hosts.on(host, f"echo 'tags: {{nofailover: true}}' >>{FILE}; systemctl reload patroni")
        hosts.until(host, f"{CURL}/patroni | grep nofailover")
    assert findings(hosts, "patroni")["no-failover-candidate"].critical
    crash(hosts, primary)
    check_no_promotion(hosts, *replicas)
    for host in replicas:
        hosts.on(host, f"sed -i /^tags/d {FILE}; systemctl reload patroni")
    assert recover(hosts, primary) in replicas
    assert "no-failover-candidate" not in findings(hosts, "patroni")


@pytest.mark.proves("patroni", "asynchronous-replication")
def test_asynchronous_replication_loses_an_acknowledged_write(hosts: Hosts) -> None:
    def write_and_crash(table: str) -> tuple[bool, bool]:
        """Return whether a write during a stall of replication is acknowledged, and survives."""
        primary = settled(hosts)[0]
        hosts.on(primary, f"{psql(STOP_REPLICATION)} | sh")
        response = hosts.on(primary, f"{psql(f'CREATE TABLE {table} ()')} || true")
        crash(hosts, primary)
        exists = psql(f"SELECT to_regclass('{table}') IS NOT NULL")
        return response == "CREATE TABLE", hosts.on(recover(hosts, primary), exists) == "t"

    no_loss = ("-e", "max_data_loss=0")
    assert findings(hosts, "patroni", *no_loss)["asynchronous-replication"].critical
    assert write_and_crash("first") == (True, False)
    configure(hosts, synchronous_mode=True)
    hosts.until("n1", f"{CURL}/cluster | grep sync_standby")
    assert "asynchronous-replication" not in findings(hosts, "patroni", *no_loss)
    assert write_and_crash("second") == (False, False)
