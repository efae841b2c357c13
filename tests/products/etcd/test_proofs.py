"""Proves etcd's critical audit rules on Debian's package. Each test ends with a healthy cluster."""

from __future__ import annotations

from typing import TYPE_CHECKING

import pytest

from tests.audit.helpers import findings_of
from tests.e2e.by_hand.hosts import empty_hosts
from tests.e2e.conftest import only_in_soak
from tests.products.audited_hosts import (
    assert_critical,
    assert_fit_for_production,
    assert_passes,
    audit,
)
from tests.products.etcd.cluster import start_etcd
from tests.requirements import need

if TYPE_CHECKING:
    from collections.abc import Iterator

    from tests.e2e.by_hand.hosts import Hosts

pytestmark = [pytest.mark.hosts, only_in_soak]

FILE = "/etc/default/etcd"
UNDO = f"cp {FILE}.good {FILE}"
RESTART = "systemctl stop etcd; systemctl reset-failed; systemctl start --no-block etcd"
WRITE = "etcdctl --command-timeout 4s put key value"


@pytest.fixture(scope="module")
def hosts(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Hosts]:
    need("etcd", "etcdctl")
    with empty_hosts(tmp_path_factory.mktemp("etcd"), "etcd-audit") as made:
        start_etcd(made, options="ETCD_PRE_VOTE=true\nETCD_AUTO_COMPACTION_RETENTION=1h\n")
        for host in made:
            made.on(host, f"cp {FILE} {FILE}.good")
        assert made.init().code == 0
        yield made


def restart(hosts: Hosts, *names: str) -> None:
    """Restart members, and wait until each of them accepts a write."""
    for host in names:
        hosts.on(host, RESTART)
    for host in names:
        hosts.until(host, WRITE, 40)


def accepts_write(hosts: Hosts, host: str) -> bool:
    return hosts.on(host, f"{WRITE} 2>/dev/null || true") == "OK"


def test_a_cluster_for_production(hosts: Hosts) -> None:
    assert {*findings_of(assert_fit_for_production(hosts.fleet))} <= {"known-defects"}


@pytest.mark.parametrize(
    ("line", "message"),
    [
        ("ETCD_ELECTION_TIMEOUT=1s", "election-timeout=1s"),
        ("ETCD_HEARTBEAT_INTERVAL=500", "five times"),
        ("ETCD_AUTO_COMPACTION_RETENTION=1d", "auto-compaction-retention=1d"),
        ("DAEMON_ARGS=--prevote", "not defined: -prevote"),
        ("DAEMON_ARGS=--pre-vote", "both as a flag and as an environment variable"),
    ],
)
def test_settings_that_etcd_rejects(hosts: Hosts, line: str, message: str) -> None:
    hosts.on("n2", f"echo {line} >>{FILE}")
    findings = findings_of(audit(hosts.fleet))
    status = hosts.on("n2", f"systemctl restart etcd 2>/dev/null; echo $?; {UNDO}")
    restart(hosts, "n2")
    assert message in findings["invalid-configuration"].evidence[0].text
    assert status != "0"


@pytest.mark.proves("etcd", "quota-exceeded-after-restart", "alarm-active")
def test_a_lower_quota_on_one_member_stops_all_writes(hosts: Hosts) -> None:
    hosts.on("n1", "head -c 700000 /dev/zero | base64 | etcdctl put large")
    hosts.on("n2", f"echo ETCD_QUOTA_BACKEND_BYTES=500000 >>{FILE}")
    assert_critical(hosts.fleet, "quota-exceeded-after-restart")
    hosts.on("n2", "systemctl restart etcd")
    hosts.until("n1", f"{WRITE} 2>&1 | grep 'database space exceeded'", 30)
    findings = findings_of(audit(hosts.fleet))
    assert findings["alarm-active"].critical
    assert findings["backend-quota"].nodes == (hosts.addresses["n2"],)

    hosts.on("n2", f"{UNDO}; systemctl restart etcd")
    hosts.until("n2", "etcdctl alarm disarm", 30)
    assert {"quota-exceeded-after-restart", "alarm-active"} <= {*audit(hosts.fleet).passed}
    restart(hosts, "n2")


@pytest.mark.proves("etcd", "data-not-found-at-restart")
def test_members_cannot_rejoin_with_another_data_directory(hosts: Hosts) -> None:
    for host in ("n2", "n3"):
        hosts.on(host, f"echo ETCD_DATA_DIR=/var/lib/etcd/other >>{FILE}")
    assert_critical(hosts.fleet, "data-not-found-at-restart")
    for host in ("n2", "n3"):
        hosts.on(host, RESTART)
        hosts.until(host, "journalctl -u etcd | grep 'has already been bootstrapped'", 30)
    assert not accepts_write(hosts, "n1")

    for host in ("n2", "n3"):
        hosts.on(host, UNDO)
    restart(hosts, "n2", "n3")
    assert_passes(hosts.fleet, "data-not-found-at-restart")


@pytest.mark.proves("etcd", "absent-voter")
def test_a_member_that_never_started_uses_up_the_redundancy(hosts: Hosts) -> None:
    url = f"http://{hosts.addresses['n1']}:2390"
    hosts.until("n1", f"etcdctl member add n4 --peer-urls {url}", 30)
    assert_critical(hosts.fleet, "absent-voter")
    hosts.on("n3", "systemctl stop etcd")
    assert not accepts_write(hosts, "n1")

    restart(hosts, "n3")
    remove = "etcdctl member remove $(etcdctl member list | grep unstarted | cut -d, -f1)"
    hosts.until("n1", remove, 30)
    assert_passes(hosts.fleet, "absent-voter")
    hosts.on("n3", "systemctl stop etcd")
    hosts.until("n1", WRITE, 30)
    restart(hosts, "n3")


@pytest.mark.proves("etcd", "force-new-cluster")
def test_a_member_with_force_new_cluster_leaves_the_cluster(hosts: Hosts) -> None:
    data = "/var/lib/etcd/default"
    hosts.on("n3", f"echo ETCD_FORCE_NEW_CLUSTER=true >>{FILE}")
    assert_critical(hosts.fleet, "force-new-cluster")
    hosts.on("n3", f"systemctl stop etcd; cp -a {data} {data}.good")
    restart(hosts, "n3")
    hosts.on("n3", "etcdctl put diverged 1")
    assert hosts.on("n3", "etcdctl member list | wc -l") == "1"
    hosts.until("n1", "! systemctl is-active etcd", 30)

    hosts.on("n3", f"systemctl stop etcd; {UNDO}; rm -r {data}; mv {data}.good {data}")
    restart(hosts, *hosts)
    assert hosts.on("n1", "etcdctl get diverged") == ""
    assert_passes(hosts.fleet, "force-new-cluster")
    restart(hosts, "n3")
    assert hosts.on("n3", "etcdctl member list | wc -l") == "3"
