"""etcd from Debian's package, set up as in etcd's guides on clustering, TLS and authentication."""

from __future__ import annotations

import json
from typing import TYPE_CHECKING

import pytest

from tests.audit.helpers import findings_of
from tests.e2e.by_hand.hosts import empty_hosts, only
from tests.e2e.conftest import only_in_soak
from tests.products.audited_hosts import audit
from tests.products.etcd.cluster import CLIENT_CERTIFICATES, TLS, start_etcd
from tests.requirements import need

if TYPE_CHECKING:
    from collections.abc import Iterator
    from pathlib import Path

    from tests.e2e.by_hand.hosts import Hosts

pytestmark = pytest.mark.hosts

SECURE_CLIENT = "etcdctl --endpoints https://127.0.0.1:12379 --cacert /etc/etcd/ca.crt"


def check_crash(hosts: Hosts, etcdctl: str) -> None:
    def is_leader(host: str) -> bool:
        status = json.loads(hosts.on(host, f"{etcdctl} endpoint status -w json"))[0]["Status"]
        return bool(status["leader"] == status["header"]["member_id"])

    hosts.on("n1", f"{etcdctl} put ours 1")
    hosts.crash(lambda: only(hosts, is_leader))
    for host in hosts:
        assert hosts.on(host, f"{etcdctl} get '' --prefix --consistency s").split() == ["ours", "1"]
    result = audit(hosts.fleet)
    assert result.unchecked == ()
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
    assert "docs/guides/write-a-description.md" in nothing.text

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


@only_in_soak
def test_client_certificates(hosts: Hosts) -> None:
    hosts.give_certificates("/etc/etcd", "etcd")
    start_etcd(hosts, TLS + CLIENT_CERTIFICATES, 12379)
    check_crash(hosts, f"{SECURE_CLIENT} --cert /etc/etcd/server.crt --key /etc/etcd/server.key")
