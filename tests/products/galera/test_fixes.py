"""Audits leave no mark on MariaDB Galera, and its data and service survive their fixes."""

from __future__ import annotations

from typing import TYPE_CHECKING

import pytest

from tests.e2e.conftest import only_in_soak
from tests.products.galera.test_proofs import OPTIONS, cluster, plant, restart, sql, until_status
from tests.products.no_mark import assert_audits_leave_no_mark
from tests.products.quoted import quoted
from tests.products.sql import findings, recommended

if TYPE_CHECKING:
    from pathlib import Path

    from tests.e2e.by_hand.hosts import Hosts

pytestmark = pytest.mark.hosts

ORDERS = "CREATE DATABASE shop; CREATE TABLE shop.orders (id SERIAL); INSERT shop.orders VALUES ()"
STATUS_FILE = "/var/lib/galera/status.json"
STRICT = (
    "ssl_cert = /etc/tls/server.crt",
    "ssl_key = /etc/tls/server.key",
    "max_connect_errors = 1",
    "max_password_errors = 1",
    "wsrep_sst_method = mariabackup",
    "wsrep_sst_auth = app:mistyped",
    f"wsrep_status_file = {STATUS_FILE}",
)
COUNTERS = "SHOW GLOBAL STATUS WHERE Variable_name IN ('Aborted_connects', 'wsrep_last_committed')"
REJECTED = "the login in wsrep_sst_auth is rejected"


def test_audits_leave_no_mark(tmp_path: Path) -> None:
    with cluster(tmp_path, *STRICT, size=1) as hosts:
        sql(hosts, "n1", f"{ORDERS}; GRANT SELECT ON shop.* TO app IDENTIFIED BY 'madeup'")
        address = hosts.addresses["n1"]
        hosts.put("n1", "/etc/hosts", f"127.0.0.1 localhost\n{address} n1\n")
        login = f"mariadb -h {address} -P 3307 -uapp -pmadeup -Ne"
        state = f'{login} "SELECT * FROM shop.orders; {COUNTERS}" && grep \'"state"\' {STATUS_FILE}'
        assert_audits_leave_no_mark(hosts.fleet, lambda: hosts.on("n1", state))

        audit = findings(hosts, "galera")
        assert audit["certificate-expiry"].items == ("/etc/tls/server.crt, port 3307",)
        assert REJECTED in audit["sst-unusable"].items
        sql(hosts, "n1", "GRANT RELOAD ON *.* TO app IDENTIFIED BY 'mistyped'")
        problems = findings(hosts, "galera")["sst-unusable"].items
        assert [text.split()[-1] for text in problems if "sst_auth" in text] == ["PROCESS"]


def fix_tables(hosts: Hosts) -> None:
    sql(
        hosts, "n1", "CREATE TABLE shop.log (id INT NOT NULL); INSERT shop.log VALUES (1), (2), (3)"
    )
    for engine in ("MyISAM", "MEMORY"):
        sql(hosts, "n1", f"CREATE TABLE shop.{engine} (id INT PRIMARY KEY) ENGINE {engine}")
        for host in hosts:
            sql(hosts, host, f"INSERT shop.{engine} VALUES ({host[1]})")
    audit = findings(hosts, "galera")
    assert audit["no-automatic-recovery"].fix.startswith("do not stop any node yet")
    add_key = quoted(audit["table-without-primary-key"].fix, "ALTER")
    sql(hosts, "n1", add_key.replace("...", "shop.log") + " (id)")
    for table in (*audit["unreplicated-tables"].items, *audit["memory-tables"].items):
        rows = ", ".join(f"({sql(hosts, host, f'SELECT id FROM {table}')})" for host in hosts)
        sql(
            hosts,
            "n1",
            f"CREATE TABLE shop.new (id INT PRIMARY KEY); INSERT shop.new VALUES {rows}",
        )
        sql(
            hosts,
            "n1",
            f"RENAME TABLE {table} TO shop.old, shop.new TO {table}; DROP TABLE shop.old",
        )


def check_drills_keep_other_objects(hosts: Hosts) -> None:
    view = "CREATE SQL SECURITY INVOKER VIEW raftfleet.raftfleet AS SELECT '' name, '' value"
    sql(hosts, "n1", f"CREATE DATABASE raftfleet; CREATE TABLE raftfleet.notes (id SERIAL); {view}")
    assert "is a view" in hosts.drill("a-remove", victim=hosts.addresses["n3"]).text
    sql(hosts, "n1", "DROP VIEW raftfleet.raftfleet")
    output = hosts.drill("a-remove", victim=hosts.addresses["n3"])
    assert "verdict:" in output.text, output.text
    assert sql(hosts, "n1", "SHOW TABLES FROM raftfleet") == "notes", output.text


@only_in_soak
def test_the_data_and_the_service_survive_the_fixes(tmp_path: Path) -> None:
    weak = "pc.recovery=false; pc.ignore_sb=true; evs.suspect_timeout=PT10S"
    common = ("wsrep_sync_wait = 15", "innodb_flush_log_at_trx_commit = 2")
    with cluster(tmp_path, OPTIONS.format(weak), *common) as hosts:
        sql(hosts, "n1", f"{ORDERS}; SET GLOBAL wsrep_provider_options = 'pc.weight=2'")
        sql(hosts, "n1", "CREATE TABLE shop.files (id SERIAL, content LONGBLOB)")
        sql(hosts, "n1", "REPLACE shop.files VALUES (1, REPEAT(UUID(), 50000));" * 6)
        fix_tables(hosts)

        audit = findings(hosts, "galera")
        online = ("weight-on-one-node", "quorum-ignored", "commits-not-synced")
        for rule in online:
            for host in (host for host in hosts if hosts.addresses[host] in audit[rule].nodes):
                sql(hosts, host, quoted(audit[rule].fix, "SET GLOBAL"))
                until_status(hosts, host, "cluster_weight", 3)
        restarting = ("no-automatic-recovery", "small-gcache", "pending-changes")
        assert all("Synced on all nodes" in audit[rule].fix for rule in restarting)
        timing = {"galera_keepalive_period": 1, "galera_inactive_check_period": 0.5}
        timeout = recommended("galera", galera_suspect_timeout=10, **timing)["suspect-timeout"]
        fixed = OPTIONS.format(f"evs.suspect_timeout={timeout.value}").replace("16M", "64M", 1)
        for host in hosts:
            plant(hosts, host, fixed, common[0])
            restart(hosts, host)
            for writer in hosts:
                until_status(hosts, writer, "local_state_comment", "Synced")
                sql(hosts, writer, "INSERT shop.orders VALUES ()")

        assert findings(hosts, "galera").keys() <= {"known-defects"}
        counts = "".join(
            f"SELECT COUNT(*) FROM shop.{t};" for t in ("orders", "log", "MyISAM", "MEMORY")
        )
        for host in hosts:
            assert sql(hosts, host, counts).split() == ["10", "3", "3", "3"]
        check_drills_keep_other_objects(hosts)
