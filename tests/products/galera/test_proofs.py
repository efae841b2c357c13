"""Galera's audit rules on a real cluster: each weakness, its damage and its fix."""

from __future__ import annotations

import shlex
from contextlib import contextmanager
from typing import TYPE_CHECKING

import pytest

from tests.audit.helpers import findings_of
from tests.e2e.by_hand.hosts import empty_hosts
from tests.e2e.conftest import only_in_soak
from tests.products.galera.test_layouts import CONFIG, STATUS
from tests.products.sql import NO_RESTART, audit_of, check_unprivileged, findings
from tests.requirements import need

if TYPE_CHECKING:
    from collections.abc import Iterator
    from pathlib import Path

    from tests.e2e.by_hand.hosts import Hosts

pytestmark = [pytest.mark.hosts, only_in_soak]

PLANTED = "/etc/mysql/mariadb.conf.d/99-planted.cnf"
OPTIONS = 'wsrep_provider_options = "gcache.size=16M; gcache.page_size=16M; {}"'


def sql(hosts: Hosts, host: str, query: str) -> str:
    return hosts.on(host, f"mariadb -Ne {shlex.quote(query)}")


def until_status(hosts: Hosts, host: str, name: str, value: object) -> None:
    hosts.until(host, f"{STATUS.format(name)} | grep -x {value}", 60)


def plant(hosts: Hosts, host: str, *lines: str) -> None:
    hosts.put(host, PLANTED, "\n".join(("[galera]", *lines, "")))


def crash(hosts: Hosts, *crashed: str) -> None:
    for host in crashed:
        hosts.on(host, "systemctl kill --signal KILL mariadb")


def restart(hosts: Hosts, *restarted: str) -> None:
    for host in restarted:
        hosts.on(host, "systemctl restart mariadb")
        until_status(hosts, host, "local_state_comment", "Synced")


def bootstrap(hosts: Hosts, host: str) -> None:
    sql(hosts, host, "SET GLOBAL wsrep_provider_options = 'pc.bootstrap=true'")
    until_status(hosts, host, "cluster_status", "Primary")


@contextmanager
def cluster(folder: Path, *settings: str, size: int = 3) -> Iterator[Hosts]:
    """Start a cluster with ``settings`` in the file `PLANTED`, and with certificates in /etc/tls."""
    need("galera_new_cluster")
    with empty_hosts(folder, "audit-ga", "-n", str(size), "--disk-mb", "1024") as made:
        made.give_certificates("/etc/tls", "mysql")
        members = ",".join(made.addresses.values())
        for host, address in made.addresses.items():
            config = CONFIG.format(members=members, address=address)
            made.put(host, "/etc/mysql/mariadb.conf.d/60-galera.cnf", config, append=True)
            made.put(host, "/etc/systemd/system/mariadb.service.d/down.conf", NO_RESTART)
            made.on(host, "mariadb-install-db --user=mysql --skip-test-db --wsrep-on=OFF")
            plant(made, host, *settings)
            made.on(host, "systemctl daemon-reload; systemctl enable -q mariadb")
            made.on(host, "galera_new_cluster" if host == "n1" else "systemctl start mariadb")
        output = made.init()
        assert output.code == 0, output.text
        yield made


@pytest.fixture(scope="module")
def hosts(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Hosts]:
    with cluster(tmp_path_factory.mktemp("galera")) as made:
        yield made


def test_a_cluster_from_the_vendors_guide_has_no_finding_of_these_rules(hosts: Hosts) -> None:
    assert findings(hosts, "galera").keys() <= {"known-defects"}


def test_an_unprivileged_login(hosts: Hosts) -> None:
    check_unprivileged(hosts, "galera", "unreplicated-tables")


def test_weaknesses_of_the_next_restart(hosts: Hosts) -> None:
    plant(hosts, "n1", "wsrep_sst_auht = sst:mistyped")
    backup = ("wsrep_sst_method = mariabackup", "wsrep_sst_auth = sst:mistyped")
    plant(hosts, "n2", *backup, "wsrep_sst_donor = n1")
    address = f"wsrep_cluster_address = gcomm://{hosts.addresses['n1']}"
    plant(hosts, "n3", address, "ssl_cert = /etc/tls/server.crt", "ssl_key = /etc/tls/gone.key")
    sql(hosts, "n3", "SET GLOBAL wsrep_sync_wait = 1, GLOBAL wsrep_desync = ON")
    try:
        audit = findings_of(audit_of(hosts.fleet, "galera"))
    finally:
        sql(hosts, "n3", "SET GLOBAL wsrep_sync_wait = 0, GLOBAL wsrep_desync = OFF")
        for host in hosts:
            plant(hosts, host)
    assert "wsrep_sst_auht" in audit["invalid-configuration"].evidence[0].text
    assert "the login in wsrep_sst_auth is rejected" in audit["sst-unusable"].items
    assert audit["incomplete-cluster-address"].nodes == (hosts.addresses["n3"],)
    assert audit["missing-file"].items == ("/etc/tls/gone.key",)
    assert audit["certificate-expiry"].items == ("/etc/tls/server.crt",)
    assert audit["settings-differ"].items == ("wsrep_sync_wait",)
    assert audit["single-sst-donor"].nodes == (hosts.addresses["n2"],)
    assert audit["node-not-synced"].nodes == (hosts.addresses["n3"],)
    changed = ("cluster_address", "desync", "sst_donor", "sst_method", "sync_wait")
    assert {*audit["pending-changes"].items} == {f"wsrep_{name}" for name in changed}
    assert "mistyped" not in (hosts.fleet.folder / "audit.json").read_text()


def test_a_mistyped_provider_option_prevents_the_next_restart(hosts: Hosts) -> None:
    plant(hosts, "n1", OPTIONS.format("gcs.fc_limt=32"))
    plant(hosts, "n2", OPTIONS.format("gcs.fc_limit=32; ist.recv_bind=0.0.0.0"))
    finding = findings(hosts, "galera")["invalid-configuration"]
    assert finding.nodes == (hosts.addresses["n1"],)
    hosts.on("n1", "! systemctl restart mariadb")
    plant(hosts, "n1")
    plant(hosts, "n2")
    restart(hosts, "n1")


@pytest.mark.proves("galera", "unreplicated-tables", "memory-tables", "weight-on-one-node")
def test_the_crash_of_one_node_loses_myisam_rows_and_a_weighted_quorum(hosts: Hosts) -> None:
    sql(hosts, "n1", "CREATE DATABASE shop; CREATE TABLE shop.log (id INT)")
    sql(hosts, "n1", "CREATE TABLE shop.orders (id INT PRIMARY KEY) ENGINE MyISAM")
    sql(hosts, "n1", "INSERT INTO shop.orders VALUES (1)")
    sql(hosts, "n1", "CREATE TABLE shop.carts (id INT) ENGINE MEMORY; INSERT shop.carts VALUES (1)")
    sql(hosts, "n1", "SET GLOBAL wsrep_provider_options = 'pc.weight=2'")
    for host in hosts:
        until_status(hosts, host, "cluster_weight", 4)
    before = findings(hosts, "galera")
    assert before["unreplicated-tables"].critical
    assert before["memory-tables"].critical
    assert before["table-without-primary-key"].items == ("shop.log",)
    assert before["weight-on-one-node"].critical
    crash(hosts, "n1")
    until_status(hosts, "n2", "cluster_status", "non-Primary")
    bootstrap(hosts, "n2")
    assert sql(hosts, "n2", "SELECT COUNT(*) FROM shop.orders") == "0"

    restart(hosts, "n1")  # with the weight 1
    assert {sql(hosts, host, "SELECT COUNT(*) FROM shop.carts") for host in hosts} == {"0"}
    sql(hosts, "n1", "DROP TABLE shop.carts")
    sql(hosts, "n1", "DROP TABLE shop.log; CREATE OR REPLACE TABLE shop.orders (id SERIAL)")
    sql(hosts, "n1", "INSERT INTO shop.orders VALUES (1)")
    assert findings(hosts, "galera").keys() <= {"known-defects"}
    crash(hosts, "n1")
    until_status(hosts, "n2", "cluster_size", 2)
    sql(hosts, "n2", "INSERT INTO shop.orders VALUES (2)")
    assert sql(hosts, "n2", "SELECT COUNT(*) FROM shop.orders") == "2"
    restart(hosts, "n1")


@pytest.mark.proves("galera", "bootstrap-left-on", "weight-in-one-zone")
def test_two_nodes_in_one_segment_that_would_bootstrap(hosts: Hosts) -> None:
    plant(hosts, "n3", OPTIONS.format("gmcast.segment=1"))
    restart(hosts, "n3")
    plant(hosts, "n1", "wsrep_cluster_address = gcomm://")
    plant(hosts, "n2", "wsrep_new_cluster")
    before = findings(hosts, "galera")
    assert before["weight-in-one-zone"].critical
    assert before["bootstrap-left-on"].critical
    crash(hosts, "n1", "n2")
    until_status(hosts, "n3", "cluster_status", "non-Primary")
    for host in ("n1", "n2"):
        hosts.on(host, "! systemctl restart mariadb")
        hosts.on(host, "grep 'not be safe to bootstrap' /var/lib/galera/error.log")

    plant(hosts, "n1")
    plant(hosts, "n2", OPTIONS.format("gmcast.segment=2"))
    bootstrap(hosts, "n3")
    restart(hosts, "n1", "n2")
    assert findings(hosts, "galera").keys() <= {"known-defects"}
    crash(hosts, "n1")  # all of segment 0
    until_status(hosts, "n3", "cluster_size", 2)
    assert hosts.on("n3", STATUS.format("cluster_status")) == "Primary"
    restart(hosts, "n1")
