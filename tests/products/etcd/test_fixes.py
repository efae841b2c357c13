"""Audits leave no mark on etcd, and its data and service survive the advised fixes."""

from __future__ import annotations

import json
from typing import TYPE_CHECKING, Any

import pytest

from tests.audit.helpers import findings_of
from tests.e2e.by_hand.hosts import empty_hosts
from tests.e2e.conftest import only_in_soak
from tests.products.audited_hosts import assert_passes, audit
from tests.products.etcd.cluster import TLS, start_etcd
from tests.products.no_mark import assert_audits_leave_no_mark
from tests.products.quoted import quoted
from tests.requirements import need

if TYPE_CHECKING:
    from collections.abc import Iterator

    from tests.e2e.by_hand.hosts import Hosts

pytestmark = pytest.mark.hosts

FILE, DATA, BACKUP = "/etc/default/etcd", "/var/lib/etcd/default", "/root/backup.db"
CLIENT = "ETCDCTL_ENDPOINTS=https://127.0.0.1:2379 ETCDCTL_CACERT=/etc/etcd/ca.crt"
LOGIN = f"{CLIENT} ETCDCTL_USER=root:madeup"
# An audit that let this --version take effect would start a second member.
WEAK = """\
DAEMON_ARGS=--version=false
ETCD_BCRYPT_COST=4
ETCD_ELECTION_TIMEOUT=2000
ETCD_QUOTA_BACKEND_BYTES=4000000
ETCD_UNSAFE_NO_FSYNC=true
"""
LARGE = f"head -c 300000 /dev/zero | base64 | {LOGIN} etcdctl put"


@pytest.fixture(scope="module")
def hosts(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Hosts]:
    need("etcd", "etcdctl")
    with empty_hosts(tmp_path_factory.mktemp("etcd"), "etcd-fix") as made:
        made.give_certificates("/etc/etcd", "etcd", days=90)
        for host in made:
            unit = "[Service]\nWorkingDirectory=/var/lib/etcd\n"
            made.put(host, "/etc/systemd/system/etcd.service.d/test.conf", unit)
        start_etcd(made, TLS, options=WEAK)
        for command in ("put order 1", "user add root:madeup", "auth enable"):
            made.on("n1", f"{CLIENT} etcdctl {command}")
        made.credentials(etcd_user="root", etcd_password="madeup")
        output = made.init()
        assert output.code == 0, output.text
        yield made


def run(hosts: Hosts, host: str, command: str) -> str:
    return hosts.on(host, f"{LOGIN} {command}")


def status(hosts: Hosts, host: str) -> Any:
    return json.loads(run(hosts, host, "etcdctl endpoint status -w json"))[0]["Status"]


def leader_last(hosts: Hosts) -> list[str]:
    leader = status(hosts, "n1")["leader"]
    return sorted(hosts, key=lambda host: status(hosts, host)["header"]["member_id"] == leader)


def assert_serves(hosts: Hosts, *names: str) -> None:
    for host in names or hosts:
        hosts.until(host, f"{LOGIN} etcdctl put probe 1", 40)
        assert run(hosts, host, "etcdctl get order --consistency s").split() == ["order", "1"]


def test_audits_leave_no_mark(hosts: Hosts) -> None:
    def snapshot() -> object:
        stored = json.loads(run(hosts, "n1", "etcdctl get '' --prefix -w json"))
        files = [hosts.on(host, "ls /var/lib/etcd") for host in hosts]
        return stored["kvs"], stored["header"]["revision"], files

    assert_audits_leave_no_mark(hosts.fleet, snapshot)
    assert_passes(hosts.fleet, "invalid-configuration")


@only_in_soak
def test_compaction_ends_an_alarm(hosts: Hosts) -> None:
    hosts.until("n1", f"{LARGE} large 2>&1 | grep 'database space exceeded'")
    fix = findings_of(audit(hosts.fleet))["alarm-active"].fix
    revision = str(status(hosts, "n1")["header"]["revision"])
    run(hosts, "n1", quoted(fix, "etcdctl snapshot save", FILE=BACKUP))
    run(hosts, "n1", quoted(fix, "etcdctl snapshot status", FILE=BACKUP))
    run(hosts, "n1", quoted(fix, "etcdctl compact", REVISION=revision))
    for host in leader_last(hosts):
        run(hosts, host, quoted(fix, "etcdctl defrag"))
    run(hosts, "n1", quoted(fix, "etcdctl alarm disarm"))
    assert_serves(hosts)
    assert {"alarm-active", "backend-quota"} <= {*audit(hosts.fleet).passed}


@only_in_soak
def test_a_member_without_its_files_is_replaced(hosts: Hosts) -> None:
    member = f"{status(hosts, 'n3')['header']['member_id']:x}"
    hosts.on("n3", f"rm {DATA}/member/snap/db")
    findings = findings_of(audit(hosts.fleet))
    assert findings["pre-vote"].fix.startswith("do not stop any node yet")
    fix, url = findings["data-not-found-at-restart"].fix, f"http://{hosts.addresses['n3']}:2380"
    run(hosts, "n1", quoted(fix, "etcdctl snapshot save", FILE=BACKUP))
    hosts.until("n1", f"{LOGIN} {quoted(fix, 'etcdctl member remove', ID=member)}", 40)
    hosts.on("n3", f"systemctl stop etcd; mv {DATA} {DATA}.old")
    assert_serves(hosts, "n1", "n2")
    add = quoted(fix, "etcdctl member add", NAME="n3", URL=url)
    hosts.until("n1", f"{LOGIN} {add} >/root/added", 40)
    hosts.put("n3", FILE, hosts.on("n1", "grep ^ETCD_ /root/added") + "\n", append=True)
    hosts.on("n3", "systemctl start etcd")
    assert_serves(hosts)
    assert_passes(hosts.fleet, "data-not-found-at-restart")


@only_in_soak
@pytest.mark.parametrize(
    ("rule", "option"), [("absent-voter", ""), ("learner-not-promoted", "--learner")]
)
def test_an_unused_member_is_removed(hosts: Hosts, rule: str, option: str) -> None:
    url = f"http://{hosts.addresses['n1']}:2390"
    hosts.until("n1", f"{LOGIN} etcdctl member add n4 --peer-urls {url} {option}", 40)
    finding = findings_of(audit(hosts.fleet))[rule]
    run(hosts, "n1", quoted(finding.fix, "etcdctl member remove", ID=finding.items[0]))
    assert_serves(hosts)


@only_in_soak
def test_a_rolling_restart_applies_the_advised_settings(hosts: Hosts) -> None:
    hosts.on("n2", f"echo ETCD_QUOTA_BACKEND_BYTES=8000000 >>{FILE}")
    findings = findings_of(audit(hosts.fleet))
    rules = ("pre-vote", "fsync", "pending-changes", "settings-differ")
    assert all("How to restart" in findings[rule].fix for rule in rules)
    settings = ["PRE_VOTE=true", "ELECTION_TIMEOUT=1000", "QUOTA_BACKEND_BYTES=8000000"]
    settings += ["AUTO_COMPACTION_MODE=periodic", "AUTO_COMPACTION_RETENTION=24h"]
    for host in leader_last(hosts):
        hosts.put(host, FILE, "".join(f"ETCD_{line}\n" for line in settings), append=True)
        hosts.on(host, f"sed -i /NO_FSYNC/d {FILE}; systemctl stop etcd")
        assert_serves(hosts, *(other for other in hosts if other != host))
        hosts.on(host, "systemctl start etcd")
        run(hosts, host, quoted(findings["fsync"].fix, "etcdctl endpoint status"))
        assert_serves(hosts, host)
    hosts.fleet.inventory.unlink()  # it records the earlier election timeout
    assert hosts.init().code == 0
    assert findings_of(audit(hosts.fleet)).keys() <= {"known-defects"}
