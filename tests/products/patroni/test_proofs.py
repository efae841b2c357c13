"""Proves Patroni's critical audit rules: each weakness causes its damage, and its fix prevents that."""

import json
from collections.abc import Iterator
from contextlib import contextmanager, suppress

import psycopg
import pytest

from raftfleet.journal.events import StopDelayed
from raftfleet.journal.reader import read_journal
from tests.e2e.results import recorded_errors
from tests.products.advice import quoted
from tests.products.patroni.cluster import (
    CREATE_SLOT,
    DECLARED_SLOT,
    FILES,
    HAS_SLOT,
    MISTYPED,
    Cluster,
    patch_config,
    until,
)
from tests.requirements import need

STOP_REPLICATION = "SELECT 'kill -STOP ' || string_agg(pid::text, ' ') FROM pg_stat_replication"
JOURNALS = "*-switchover-*/journal.jsonl"
WRITE = "INSERT INTO visits DEFAULT VALUES"


def drill_switchover(cluster: Cluster, candidate: str, *options: str, code: int) -> str:
    output = cluster.drill("switchover", "-e", f"to={cluster.hosts.addresses[candidate]}", *options)
    assert output.code == code, output.text
    return recorded_errors(cluster.fleet) if code == 2 else str(cluster.fleet.summary()["findings"])


def check_no_promotion(cluster: Cluster, *replicas: str) -> None:
    """Wait until the lock has expired, and each replica has declined it in three more loops."""

    def reported(key: str) -> list[int]:
        return [cluster.api(host).get(key, 0) for host in replicas]

    until(lambda: all(reported("cluster_unlocked")), "the expiry of the lock")
    expired = max(reported("dcs_last_seen"))
    until(lambda: min(reported("dcs_last_seen")) > expired + 3, "three more loops")
    for host in replicas:
        assert cluster.sql(host, "SELECT pg_is_in_recovery()") == "t"


def recover(cluster: Cluster, crashed: str) -> str:
    """Wait for a promotion, start the crashed node again, and return the new primary."""
    primary = until(cluster.leader, "a promotion")
    cluster.restart(crashed)
    cluster.check_user_data()
    return primary


@pytest.mark.proves("all", "stop-would-hang")
def test_a_consumer_that_confirms_nothing_blocks_a_switchover(cluster: Cluster) -> None:
    old, new, _ = cluster.settled()
    cluster.hosts.put(old, "/opt/consumer.py", (FILES / "idle_consumer.py").read_text())
    with cluster.configured(slots=DECLARED_SLOT):
        cluster.until_all(HAS_SLOT)
        cluster.hosts.on(old, "systemd-run -qG --uid postgres /usr/bin/python3 /opt/consumer.py")
        cluster.sql(old, WRITE, WRITE)
        cluster.until_true(old, "SELECT active FROM pg_replication_slots WHERE slot_name = 'cdc'")
        finding = cluster.findings()["stop-would-hang"]
        assert (finding.critical, finding.items) == (True, ("cdc",))

        options = ("--ignore-finding", finding.rule, "-e", f"to={cluster.hosts.addresses[new]}")
        earlier = {*cluster.fleet.runs.glob(JOURNALS)}
        drill = cluster.fleet.start("drill", "switchover", "-i", cluster.fleet.inventory, *options)

        def diagnoses() -> list[StopDelayed]:
            files = {*cluster.fleet.runs.glob(JOURNALS)} - earlier
            journals = (read_journal(file, live=True) for file in files if file.stat().st_size)
            return [event for journal in journals for event in journal.of(StopDelayed)]

        (cause,) = until(diagnoses, "the diagnosis")[0].causes
        assert cluster.leader() is None
        cluster.hosts.on(old, quoted(cause, "kill"))
        until(lambda: cluster.leader() == new, "the promotion")
        print(drill.communicate(timeout=180)[0])  # noqa: T201 - shown if the test fails
        assert "stop-would-hang" not in cluster.findings()


@pytest.mark.proves("patroni", "slot-lost-in-failover")
def test_a_switchover_loses_slots_unlogged_tables_and_the_archive(cluster: Cluster) -> None:
    old, new, _ = cluster.settled()
    cluster.hosts.on(old, "install -d -o postgres /var/backups/wal")
    cluster.set_parameters(archive_command="cp %p /var/backups/wal/%f")
    cluster.sql(old, "CREATE UNLOGGED TABLE carts AS SELECT 1", CREATE_SLOT)
    before = cluster.findings()
    assert before["slot-lost-in-failover"].critical
    assert before["unlogged-tables"].items == ("postgres.carts",)
    assert len(before["archive-command-unusable"].nodes) == 2
    assert "archiving-fails" not in before

    assert "--ignore-finding slot-lost-in-failover" in drill_switchover(cluster, new, code=2)
    assert cluster.sql(old, HAS_SLOT) == "t"
    ignored = "raft_ignore_findings=slot-lost-in-failover,unlogged-tables"
    assert "archiving-fails" in drill_switchover(cluster, new, "-e", ignored, code=3)
    assert cluster.sql(new, HAS_SLOT) == "f"
    assert cluster.sql(new, "SELECT count(*) FROM carts") == "0"
    assert cluster.findings()["archiving-fails"].nodes == cluster.nodes(new)

    cluster.set_parameters(archive_command="true")
    with cluster.configured(slots=DECLARED_SLOT):
        cluster.until_all(HAS_SLOT)
        cluster.archive_pending_wal(new)
        cluster.settled()
        assert not {"slot-lost-in-failover", "archiving-fails"} & cluster.findings().keys()
        cluster.switch_over(old)
        assert cluster.sql(old, HAS_SLOT) == "t"
    cluster.sql(old, "DROP TABLE carts")
    cluster.until_all(f"SELECT NOT ({HAS_SLOT})")


def test_a_drill_fails_if_the_new_primary_is_not_configured_to_archive(cluster: Cluster) -> None:
    old, new, _ = cluster.settled()
    with cluster.altered_system(old, archive_command="test -f %p"):
        assert "primary-does-not-archive" in drill_switchover(cluster, new, code=3)


@pytest.mark.proves("patroni", "no-spare-synchronous-standby")
def test_commits_hang_without_the_only_listed_standby(cluster: Cluster) -> None:
    primary, listed, _ = cluster.settled()

    def commits_without(standby: str, seconds: int) -> bool:
        cluster.crash(standby)
        cluster.until_true(primary, "SELECT count(*) = 1 FROM pg_stat_replication")
        is_acknowledged = cluster.commits(primary, WRITE, seconds)
        cluster.restart(standby)
        return is_acknowledged

    with cluster.configured():
        cluster.set_parameters(synchronous_standby_names="ANY 1 (n1, n2, n3)")
        assert "no-spare-synchronous-standby" not in cluster.findings()
        assert commits_without(listed, seconds=30)

        cluster.set_parameters(synchronous_standby_names=listed)
        finding = cluster.findings()["no-spare-synchronous-standby"]
        assert finding.critical
        assert not commits_without(listed, seconds=4)

        cluster.patronictl(quoted(finding.fix, "patronictl edit-config"))
        cluster.set_parameters(synchronous_standby_names=None)
        assert cluster.findings().keys() <= {*cluster.WARNINGS}
        assert commits_without(cluster.synchronous_standby(), seconds=30)
        cluster.check_user_data()


@pytest.mark.proves("patroni", "failover-paused")
def test_a_paused_cluster_promotes_no_replica(cluster: Cluster) -> None:
    primary, *replicas = cluster.settled()
    cluster.configure(pause=True)
    assert cluster.findings()["failover-paused"].critical
    cluster.crash(primary)
    check_no_promotion(cluster, *replicas)
    patch_config(cluster.hosts.addresses[replicas[0]], pause=None)
    assert recover(cluster, primary) in replicas
    assert "failover-paused" not in cluster.findings()


@pytest.mark.proves("patroni", "no-failover-candidate")
def test_replicas_with_nofailover_are_not_promoted(cluster: Cluster) -> None:
    primary, *replicas = cluster.settled()
    for host in replicas:
        cluster.tag(host, nofailover=True)
    assert cluster.findings()["no-failover-candidate"].critical
    cluster.crash(primary)
    check_no_promotion(cluster, *replicas)
    for host in replicas:
        cluster.tag(host)
    assert recover(cluster, primary) in replicas
    assert "no-failover-candidate" not in cluster.findings()


@pytest.mark.proves("patroni", "asynchronous-replication")
def test_asynchronous_replication_loses_an_acknowledged_write(cluster: Cluster) -> None:
    def write_and_crash(table: str) -> tuple[bool, bool]:
        """Return whether a write during a stall of replication is acknowledged, and survives."""
        primary = cluster.settled()[0]
        cluster.hosts.on(primary, f"{cluster.psql(STOP_REPLICATION)} | sh")
        is_acknowledged = cluster.commits(primary, f"CREATE TABLE {table} ()", seconds=4)
        cluster.crash(primary)
        exists = f"SELECT to_regclass('{table}') IS NOT NULL"
        return is_acknowledged, cluster.sql(recover(cluster, primary), exists) == "t"

    no_loss = ("-e", "max_data_loss=0")
    assert cluster.findings("", *no_loss)["asynchronous-replication"].critical
    assert write_and_crash("first") == (True, False)
    with cluster.configured(synchronous_mode=True):
        assert "asynchronous-replication" not in cluster.findings("", *no_loss)
        assert write_and_crash("second") == (False, False)


@pytest.mark.spoils_cluster
@pytest.mark.proves(
    "patroni", "peer-login-fails", "replica-not-streaming", "script-unusable", "missing-library"
)
def test_unprepared_replicas_delay_a_failover_and_then_lack_data(cluster: Cluster) -> None:
    hosts, (primary, *replicas) = cluster.hosts, cluster.settled()
    library = "SELECT setting || '/hstore.so' FROM pg_config WHERE name = 'PKGLIBDIR'"
    for host in replicas:
        cluster.write_config(host, postgresql=MISTYPED | {"pre_promote": "/opt/fence"})
        hosts.on(host, f"rm {cluster.sql(host, library)}; systemctl restart patroni")
    for host in replicas:
        hosts.until(host, "curl -sSf --noproxy '*' http://127.0.0.1:8008/replica", 90)
    until(
        lambda: {m["state"] for m in cluster.api(primary, "cluster")["members"]} == {"running"},
        "the members",
    )
    findings = cluster.findings()
    for rule in ("peer-login-fails", "replica-not-streaming", "script-unusable", "missing-library"):
        assert findings[rule].critical, rule

    cluster.sql(primary, "CREATE TABLE recent ()")
    cluster.crash(primary)
    attempts = "journalctl -u patroni | grep -c 'Promotion cancelled' || true"
    until(lambda: sum(int(hosts.on(host, attempts)) for host in replicas) > 1, "two attempts")
    assert {cluster.sql(host, "SELECT pg_is_in_recovery()") for host in replicas} == {"t"}
    for host in replicas:
        hosts.on(host, "ln -s /bin/true /opt/fence")
    (promoted,) = until(
        lambda: [h for h in replicas if cluster.api(h).get("role") in {"master", "primary"}],
        "a promotion",
    )
    assert cluster.sql(promoted, "SELECT to_regclass('recent') IS NULL") == "t"
    assert "hstore" in hosts.on(promoted, f"{cluster.psql('TABLE customers')} 2>&1 | grep ERROR")


HAPROXY = """\
defaults
  mode tcp
  timeout connect 1s
  timeout client 1h
  timeout server 1h
listen primary
  bind :{port}
  option httpchk GET /primary
  default-server check port 8008 inter 1s fall 2 rise 1 {options}
"""


@contextmanager
def haproxy(
    cluster: Cluster, host: str, *nodes: str, options: str = "", port: int = 5000, to: int = 5432
) -> Iterator[str]:
    """Run HAProxy on a host with a server for each of ``nodes``, and yield its connection string."""
    need("haproxy")
    hosts = cluster.hosts
    servers = (f"  server s{i} {hosts.addresses[node]}:{to}\n" for i, node in enumerate(nodes))
    name = f"balancer-{port}"
    hosts.put(host, f"/etc/{name}", HAPROXY.format(options=options, port=port) + "".join(servers))
    hosts.on(host, f"systemd-run -qG -u {name} /usr/sbin/haproxy -db -f /etc/{name}")
    login = f"postgresql://postgres:madeup@{hosts.addresses[host]}:{port}/postgres"
    until(lambda: can_write(login), "a write through HAProxy")
    yield login
    hosts.on(host, f"systemctl stop {name}")


def can_write(login: str) -> bool:
    with suppress(psycopg.Error), psycopg.connect(login, connect_timeout=2) as connection:
        return bool(connection.execute(WRITE))
    return False


@pytest.mark.proves("all", "proxy-misses-node")
def test_a_proxy_without_the_new_primary_accepts_no_write(cluster: Cluster) -> None:
    old, new, other = cluster.settled()
    with haproxy(cluster, other, old, old, other) as login:
        finding = cluster.findings()["proxy-misses-node"]
        assert (finding.critical, finding.nodes) == (True, cluster.nodes(new))
        assert "--ignore-finding proxy-misses-node" in drill_switchover(cluster, new, code=2)
        cluster.switch_over(new)
        cluster.settled()
        assert not can_write(login)

    with haproxy(cluster, other, old, new, other, options="on-marked-down shutdown-sessions"):
        rules = {rule for rule in cluster.findings() if rule.startswith("proxy-")}
        assert rules == {"proxy-not-started-at-boot", "proxy-without-standby"}


POOLER = """\
[databases]
* = host=127.0.0.1
[pgbouncer]
listen_addr = *
unix_socket_dir =
auth_type = scram-sha-256
auth_file = /etc/pgbouncer/userlist.txt
"""
BOOT_POOLER = (
    "systemctl kill -s KILL pgbouncer; systemctl stop pgbouncer; systemctl start default.target"
)


def is_refused(login: str) -> bool:
    try:
        psycopg.connect(login, connect_timeout=2).close()
    except psycopg.OperationalError as error:
        return "authentication failed" in str(error)
    return False


@pytest.mark.proves("all", "proxy-down", "proxy-not-started-at-boot", "proxy-logins-differ")
def test_a_new_primary_accepts_no_write_without_a_working_pooler(cluster: Cluster) -> None:
    need("pgbouncer")
    hosts, (old, new, other) = cluster.hosts, cluster.settled()

    def set_password(host: str, password: str) -> None:
        hosts.put(host, "/etc/pgbouncer/pgbouncer.ini", POOLER)
        hosts.put(host, "/etc/pgbouncer/userlist.txt", f'"postgres" "{password}"\n')
        hosts.on(host, "chown -R postgres: /etc/pgbouncer; systemctl restart pgbouncer")

    def critical() -> dict[str, tuple[str, ...]]:
        return {rule: f.nodes for rule, f in cluster.findings().items() if f.critical}

    for host in hosts:
        set_password(host, "outdated" if host == new else "madeup")
        hosts.on(host, "systemctl enable -q pgbouncer")
    with haproxy(cluster, other, old, new, other, to=6432) as login:
        assert critical() == {"proxy-logins-differ": cluster.nodes(new)}
        cluster.switch_over(new)
        until(lambda: is_refused(login), "a refused login at the new primary")
        set_password(new, "madeup")
        until(lambda: can_write(login), "a write with the current password")

        hosts.on(new, "systemctl disable -q pgbouncer")
        # The finding also names the host of HAProxy's transient unit.
        assert critical() == {"proxy-not-started-at-boot": cluster.nodes(new, other)}
        hosts.on(new, BOOT_POOLER)
        assert not can_write(login)
        assert critical() == {"proxy-down": cluster.nodes(new)}
        hosts.on(new, f"systemctl enable -q pgbouncer; {BOOT_POOLER}")
        until(lambda: can_write(login), "a write through the enabled pooler")
        assert critical() == {}
    for host in hosts:
        hosts.on(host, "systemctl disable -q --now pgbouncer")


def test_a_session_hangs_unless_the_proxy_closes_it(cluster: Cluster) -> None:
    *_, host = nodes = cluster.settled()
    cluster.tag(host, nofailover=True)  # a repeated drill must not silence the proxies' host
    closing = "on-marked-down shutdown-sessions"
    with (
        haproxy(cluster, host, *nodes) as keeps,
        haproxy(cluster, host, *nodes, options=closing, port=5001) as closes,
        haproxy(cluster, host, *nodes, options=closing, port=5002),
    ):
        (item,) = cluster.findings()["proxy-keeps-sessions"].items
        addresses = {"keeps": keeps, "closes": closes}
        endpoints = {name: {"address": at, "write_rate": 4} for name, at in addresses.items()}
        output = cluster.drill("silent-host", "-e", json.dumps({"raft_endpoints": endpoints}))
    cluster.tag(host)
    messages = [finding["message"] for finding in cluster.fleet.summary()["findings"]]
    assert "port 5000" in item
    assert [text.split()[1] for text in messages if "left an open session" in text] == ["keeps"]
    assert f"the endpoint {cluster.hosts.addresses[host]}:5002 of HAProxy" in output.unwrapped
    assert output.code == 0, output.text


@pytest.mark.proves("all", "client-locked-out")
def test_a_client_with_an_entry_only_on_the_primary_is_locked_out(cluster: Cluster) -> None:
    old, new, other = cluster.settled()
    with cluster.shop_admitted_on(old) as login:
        with psycopg.connect(login):
            finding = cluster.findings()["client-locked-out"]
            assert (finding.critical, finding.nodes) == (True, cluster.nodes(new, other))
            assert "--ignore-finding client-locked-out" in drill_switchover(cluster, new, code=2)
        cluster.switch_over(new)
        cluster.settled()
        assert not can_write(login)

    with cluster.shop_admitted_on(old, new, other) as login, psycopg.connect(login):
        assert "client-locked-out" in cluster.audit().passed
        cluster.switch_over(old)
        until(lambda: can_write(login), "a write of the application")
