"""Audits leave no mark on PostgreSQL under Patroni, and its data and service survive their fixes."""

from __future__ import annotations

from typing import TYPE_CHECKING

import pytest

from tests.audit.helpers import findings_of
from tests.e2e.conftest import only_in_soak
from tests.products.no_mark import assert_audits_leave_no_mark
from tests.products.patroni.test_proofs import (
    CURL,
    DATA,
    FILE,
    HAS_SLOT,
    cluster,
    configure,
    leader,
    psql,
    settled,
    switch_over,
    until_true,
)
from tests.products.quoted import quoted
from tests.products.sql import audit_of, findings, recommended

if TYPE_CHECKING:
    from pathlib import Path

    from tests.e2e.by_hand.hosts import Hosts

pytestmark = pytest.mark.hosts

# An ordinary role owns the database, and its functions log each call.
SHOP = r"""
CREATE ROLE shop; ALTER DATABASE postgres OWNER TO shop;
CREATE DATABASE U&"port=1 \000A'";
SET ROLE shop;
CREATE UNLOGGED TABLE carts AS SELECT 1 AS id;
CREATE FUNCTION current_setting(text) RETURNS text LANGUAGE plpgsql AS $$ BEGIN RAISE LOG 'borrowed'; RETURN ''; END $$;
CREATE FUNCTION current_database() RETURNS text RETURN public.current_setting('');
CREATE FUNCTION has_function_privilege(text, text) RETURNS boolean RETURN public.current_setting('') = '';
CREATE TABLE raftfleet (key text PRIMARY KEY, value text CHECK (public.current_setting('') = ''));
ALTER DATABASE postgres SET search_path = public, pg_catalog;
"""
TLS = {"ssl": "on", "ssl_cert_file": "/etc/tls/server.crt", "ssl_key_file": "/etc/tls/server.key"}
MARKS = "journalctl -u patroni | grep -E 'borrowed|authentication failed' || true"
WRITING_FACT = """\
facts: {emptied: {once: true, ask: {sql: DELETE FROM public.carts;}}}
rules: {writes: {about: x, kind: data, when: emptied != '', evidence: "{{ emptied }}", consequence: x, fix: x}}
"""
CHANGES = "SELECT count(*) > 0 FROM pg_logical_slot_peek_changes('cdc', NULL, NULL)"


def test_audits_leave_no_mark_and_run_no_code_of_other_roles(tmp_path: Path) -> None:
    with cluster(tmp_path, size=2) as hosts:
        primary = leader(hosts)
        hosts.give_certificates("/etc/tls", "postgres")
        configure(hosts, postgresql={"parameters": TLS})
        for host in hosts:
            until_true(hosts, host, "SELECT current_setting('ssl') = 'on'")
        hosts.put(primary, "/opt/shop.sql", SHOP)
        hosts.on(primary, "runuser -u postgres -- psql -Xv ON_ERROR_STOP=1 </opt/shop.sql")
        hosts.on(primary, f"sed -i '/replicator, password/s/madeup/mistyped/' {FILE}")

        def snapshot() -> object:
            return hosts.on(primary, psql("SELECT xmin, * FROM carts")), [
                hosts.on(h, MARKS) for h in hosts
            ]

        assert_audits_leave_no_mark(hosts.fleet, snapshot)
        before = snapshot()
        (tmp_path / "audit").mkdir()
        hosts.fleet.write("audit/patroni.yml", WRITING_FACT)
        audit = findings(hosts, "patroni")
        assert "read-only transaction" in audit["writes"].evidence[0].text
        assert audit["unlogged-tables"].items == ("postgres.carts",)
        (refused,) = audit["peer-login-fails"].evidence
        assert "the password of replicator is wrong" in refused.text
        output = hosts.drill("switchover", "--ignore-finding", "unlogged-tables")
        assert "belongs to another role" in output.text, output.text
        assert snapshot() == before
        hosts.on(primary, psql("SELECT current_database()"))
        hosts.until(primary, f"({MARKS}) | grep borrowed")  # the log would have shown a call


def patronictl(hosts: Hosts, command: str) -> None:
    hosts.on("n1", f"PATRONICTL_CONFIG_FILE={FILE} {command} --force")


def fix_slots_and_settings(hosts: Hosts, primary: str) -> None:
    weak = {"use_slots": False, "use_pg_rewind": False, "parameters": {"fsync": "off"}}
    configure(hosts, ttl=30, retry_timeout=15, postgresql=weak, ignore_slots=[{"name": "cdc"}])
    until_true(hosts, primary, "SELECT current_setting('fsync') = 'off'")
    hosts.on(primary, psql("CREATE UNLOGGED TABLE orders AS SELECT 1 AS id"))
    hosts.on(primary, psql("SELECT pg_create_logical_replication_slot('cdc', 'test_decoding')"))
    audit = findings(hosts, "patroni", "-e", "max_data_loss=0")
    assert audit["no-watchdog"].fix.startswith("do not stop any node yet")
    hosts.on(
        primary,
        psql(quoted(audit["unlogged-tables"].fix, "ALTER").replace("...", "orders")),
    )
    hosts.on(primary, psql("INSERT INTO orders VALUES (2)"))
    rules = ("wal-not-retained", "fsync-off", "cannot-rewind", "ttl-too-short")
    fixes = [audit[rule].fix for rule in (*rules, "asynchronous-replication")]
    proposals = recommended("patroni", patroni_ttl=31, patroni_failsafe_mode=False)
    for fix in (*fixes, proposals["ttl"].how, proposals["failsafe-mode"].how):
        patronictl(hosts, quoted(fix, "patronictl edit-config"))
    hosts.until(primary, f"{CURL}/cluster | grep sync_standby")

    assert "restarts all replicas" in findings(hosts, "patroni")["slot-lost-in-failover"].fix
    configure(
        hosts, slots={"cdc": {"type": "logical", "database": "postgres", "plugin": "test_decoding"}}
    )
    for host in hosts:
        until_true(hosts, host, HAS_SLOT)


@only_in_soak
def test_the_data_and_the_service_survive_the_fixes(tmp_path: Path) -> None:
    with cluster(tmp_path) as hosts:
        primary, *replicas = settled(hosts)
        hosts.on(primary, psql("ALTER ROLE replicator NOLOGIN"))
        hosts.on(primary, psql("SELECT pg_terminate_backend(pid) FROM pg_stat_replication"))
        hosts.on(primary, psql("CREATE TABLE customers AS SELECT 1 AS id"))
        fix = findings_of(audit_of(hosts.fleet, "patroni"))["replica-not-streaming"].fix
        hosts.on(primary, psql("ALTER ROLE replicator LOGIN"))
        hosts.on(replicas[0], f"touch {DATA}/original")
        patronictl(hosts, f"{quoted(fix, 'patronictl reinit')} orders {replicas[0]}")
        hosts.until(replicas[0], f"[ ! -e {DATA}/original ]")
        hosts.on(primary, psql("CHECKPOINT"))  # pg_basebackup waits for one
        until_true(hosts, replicas[0], "SELECT count(*) = 1 FROM customers")
        fix_slots_and_settings(hosts, settled(hosts)[0])

        settled(hosts)
        configure(hosts, postgresql={"parameters": {"shared_buffers": "40MB"}})
        for host in hosts:
            hosts.until(host, f"{CURL}/patroni | grep pending_restart")
        assert "patronictl switchover" in findings(hosts, "patroni")["pending-changes"].fix
        for host in (*replicas, primary):
            if host == primary:
                standby = psql(
                    "SELECT application_name FROM pg_stat_replication WHERE sync_state = 'sync'"
                )
                hosts.until(primary, f"{standby} | grep .")
                switch_over(hosts, primary, hosts.on(primary, standby))
            hosts.on(host, "systemctl restart patroni")
            hosts.until(host, f"{CURL}/replica")
            hosts.on(settled(hosts)[0], psql("INSERT INTO orders VALUES (3)"))

        for host in hosts:
            until_true(hosts, host, "SELECT count(*) = 5 FROM orders, customers")
        assert hosts.on(leader(hosts), psql(f"{CHANGES} WHERE data LIKE '%id[integer]:2'")) == "t"
        assert findings(hosts, "patroni").keys() <= {"known-defects", "no-watchdog"}
