"""etcd on another port, with client certificates, and with a restricted user."""

import json
from collections.abc import Iterator
lazy from pathlib import Path

import pytest

from tests.audit.helpers import findings_of
from tests.e2e.by_hand.hosts import Hosts, empty_hosts
from tests.e2e.results import recorded_errors
from tests.products.audited_hosts import audit
from tests.products.etcd.adapter.versions import VERSIONS
from tests.products.etcd.cluster import (
    AS_USER,
    CLIENT_CERTIFICATES,
    PASSWORD,
    TLS,
    Cluster,
    leader_of,
    secured_fleet,
    start_etcd,
)
from tests.products.public_layout import check_layout, public_layout
from tests.requirements import need
lazy from tests.e2e.conftest import Fleet

SECURE_CLIENT = "etcdctl --endpoints https://127.0.0.1:12379 --cacert /etc/etcd/ca.crt"


def check_crash(hosts: Hosts, etcdctl: str) -> None:
    hosts.on("n1", f"{etcdctl} put ours 1")
    hosts.crash(lambda: leader_of(hosts, etcdctl))
    for host in hosts:
        assert hosts.on(host, f"{etcdctl} get '' --prefix --consistency s").split() == ["ours", "1"]
    result = audit(hosts.fleet)
    assert result.unchecked_in_scope == ()
    assert "/etc/etcd/server.crt, port 12379" in findings_of(result)["certificate-expiry"].items


@pytest.fixture
def hosts(tmp_path: Path) -> Iterator[Hosts]:
    need("etcd", "etcdctl")
    with empty_hosts(tmp_path, "etcd") as made:
        yield made


def test_tls_and_a_password(hosts: Hosts) -> None:
    """The members' configuration does not name their CA."""
    listener = "import socket, time; s = socket.create_server(('', 7199)); time.sleep(600)"
    hosts.put("n2", "/opt/otherdb.py", listener)
    hosts.on("n2", "systemd-run -q python3 /opt/otherdb.py")
    hosts.until("n2", "ss -ltn | grep :7199")
    nothing = hosts.init()
    assert nothing.code == 2, nothing.text
    assert f"listening on {hosts.addresses['n2']}: otherdb.py (TCP 7199)" in nothing.unwrapped
    assert "docs/extending/write-a-description.md" in nothing.text

    hosts.give_certificates("/etc/etcd", "etcd")
    start_etcd(hosts, TLS, 12379)
    hosts.on("n1", f"{SECURE_CLIENT} user add root:madeup && {SECURE_CLIENT} auth enable")
    denied = hosts.init()
    assert denied.code == 4, denied.text
    assert "etcd_user" in denied.text
    assert not hosts.fleet.inventory.exists()

    hosts.credentials(etcd_user="root", etcd_password="madeup")
    check_crash(hosts, f"{SECURE_CLIENT} --user root:madeup")

    wrong_port = hosts.drill("crash", "-e", "etcd_client_port=2379")
    assert wrong_port.code == 6, wrong_port.text
    assert "(connection refused)" in wrong_port.unwrapped
    assert "`etcd_client_port`" in wrong_port.text
    assert (
        "agreement of all live nodes" not in (hosts.fleet.runs / "latest/journal.jsonl").read_text()
    )

    bare = hosts.fleet.write(
        "bare.ini",
        "[raft]\n"
        + "".join(
            f"{address} raft_node_id={host[1]}\n" for host, address in hosts.addresses.items()
        ),
    )
    hosts.credentials()
    assumed = hosts.fleet.run("status", "-i", bare)
    assert assumed.code == 5, assumed.text
    assert "do not run robustmq, the default product. Found: etcd on" in assumed.unwrapped


def test_client_certificates(hosts: Hosts) -> None:
    hosts.give_certificates("/etc/etcd", "etcd")
    start_etcd(hosts, TLS + CLIENT_CERTIFICATES, 12379)
    check_crash(hosts, f"{SECURE_CLIENT} --cert /etc/etcd/server.crt --key /etc/etcd/server.key")


@pytest.fixture(params=VERSIONS)
def secured(request: pytest.FixtureRequest, tmp_path: Path) -> Iterator[Fleet]:
    with secured_fleet(tmp_path, request.param) as fleet:
        yield fleet


def test_a_restricted_etcd_user_can_run_drills(secured: Fleet) -> None:
    drills = ("drill", "a-remove", "crash", "-i", secured.inventory, "-e", "victim=leader")
    output = secured.run(*drills, *AS_USER, "--debug")
    assert output.code == 0, output.text
    assert [failover["cause"] for failover in secured.summary()["failovers"]] == ["stop", "kill"]
    assert all(drill["watches"]["resumed"] for drill in secured.summary()["drills"])
    written = [path for path in secured.runs.rglob("*") if path.is_file()]
    assert "debug.log" in {path.name for path in written}
    assert PASSWORD not in output.text
    assert [path for path in written if PASSWORD.encode() in path.read_bytes()] == []

    on_host = {"api_cert_file": "", "api_key_file": "", "api_host_cert_file": "/etc/cert.pem"}
    on_host["api_host_key_file"] = "/etc/key.pem"
    output = secured.run("drill", "crash", *drills[3:], *AS_USER, "-e", json.dumps(on_host))
    assert output.code == 0, output.text
    assert secured.summary()["drills"][0]["watches"]["resumed"], "the hosts relay the watches"

    output = secured.run(*drills, "-e", "etcd_user=drills", "-e", "etcd_password=wrong")
    assert "etcd rejected the user name or password of 'drills'" in recorded_errors(secured)
    assert output.code != 0


def test_the_public_layout(tmp_path) -> None:
    (newest := Cluster("3.7")).install()
    with public_layout(tmp_path, "etcd", binary=newest.binary) as hosts:
        check_layout(hosts)
