"""Vault's audit rules on a real cluster: each weakness, its damage and its fix."""

from __future__ import annotations

import json
from typing import TYPE_CHECKING

import pytest

from tests.audit.helpers import findings_of
from tests.e2e.by_hand.hosts import Hosts
from tests.e2e.conftest import only_in_soak
from tests.e2e.test_heal import hosts_of
from tests.products.sql import audit_of
from tests.products.vault.cluster import vault_fleet

if TYPE_CHECKING:
    from collections.abc import Iterator

    from raftfleet.journal.audit import AuditFinding

pytestmark = [pytest.mark.hosts, only_in_soak]

FILE = "/etc/vault.d/vault.hcl"
# The certificate is valid for the hosts' addresses, but not for loopback.
CURL = "curl -sS --noproxy '*' -m 5 --insecure"


class Vault:
    """Three nodes with TLS and a Shamir seal. Requests use curl, which starts faster than the CLI."""

    def __init__(self, hosts: Hosts) -> None:
        credentials = json.loads((hosts.fleet.folder / "init.json").read_text())
        self.hosts, self.token = hosts, credentials["root_token"]
        self.keys = credentials["keys_base64"]

    def request(self, path: str, body: object = None) -> str:
        """Return a shell command that sends a request to the node on the same host."""
        data = "" if body is None else f"-m 30 -X PUT -d '{json.dumps(body)}'"
        return f"{CURL} -H 'X-Vault-Token: {self.token}' {data} https://127.0.0.1:8200/v1/{path}"

    def unseal(self, *nodes: str) -> None:
        shares = "; ".join(self.request("sys/unseal", {"key": key}) for key in self.keys)
        for node in nodes:
            self.hosts.until(node, f"({shares}) | grep 'sealed.:false'", 60)

    def settle(self) -> tuple[str, str, str]:
        """Wait for three healthy voters, and return the active node and the two standbys."""
        state = self.request("sys/storage/raft/autopilot/state")
        self.hosts.until("n1", f"{state} | grep 'failure_tolerance.:1'")
        leader = json.loads(self.hosts.on("n1", self.request("sys/leader")))["leader_address"]
        addresses = self.hosts.addresses
        active, first, second = sorted(addresses, key=lambda node: addresses[node] not in leader)
        return active, first, second

    def findings(self) -> dict[str, AuditFinding]:
        return findings_of(audit_of(self.hosts.fleet, "vault"))

    def until_write(self, node: str) -> None:
        self.hosts.until(
            node, f"{self.request('cubbyhole/order', {'a': 'b'})} -w '%{{http_code}}' | grep -x 204"
        )

    def restart(self, *nodes: str) -> None:
        for node in nodes:
            self.hosts.on(node, "systemctl reset-failed vault; systemctl restart vault")

    def lose(self, node: str) -> None:
        self.hosts.on(node, "systemctl kill --signal KILL vault; systemctl stop vault")


@pytest.fixture(scope="module")
def vault(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Vault]:
    with vault_fleet(tmp_path_factory.mktemp("vault")) as fleet:
        cluster = Vault(Hosts(fleet, {host.name: host.address for host in hosts_of(fleet)}))
        cluster.settle()
        yield cluster


def test_unseal_keys_and_certificates_for_30_days_are_warnings(vault: Vault) -> None:
    audit = audit_of(vault.hosts.fleet, "vault")
    found = findings_of(audit)
    assert audit.unchecked == ()
    assert found.keys() == {"manual-unseal", "certificate-expiry"}
    sources = ("/etc/vault.d/cert.pem", "/etc/vault.d/ca.pem", "port 8200")
    assert all(source in found["certificate-expiry"].evidence[0].text for source in sources)
    stored = (vault.hosts.fleet.folder / "audit.json").read_text()
    assert vault.token not in stored
    assert vault.keys[0] not in stored


def test_an_edited_configuration(vault: Vault) -> None:
    hosts = vault.hosts
    edits = {
        "n1": 's/key.pem/gone.pem/; s/"n1"/"other"/',
        "n2": '$a seal "transit" {}',
        "n3": "$d",
    }
    for host, edit in edits.items():
        hosts.on(host, f"cp -p {FILE} /root; sed -i '{edit}' {FILE}")
    found = vault.findings()
    for host in hosts:
        hosts.on(host, f"cp -p /root/vault.hcl {FILE}")
    expected = {
        "missing-file": "n1",
        "node-id-changed": "n1",
        "seal-changed": "n2",
        "invalid-configuration": "n3",
    }
    for rule, host in expected.items():
        assert found[rule].nodes == (host,)
    assert len(found["configuration-changed"].nodes) == 3


@pytest.mark.proves("vault", "node-sealed", "autopilot-unhealthy")
def test_a_restarted_node_stays_sealed_and_the_next_crash_ends_the_quorum(vault: Vault) -> None:
    hosts, (active, first, second) = vault.hosts, vault.settle()
    vault.restart(first)
    state = vault.request("sys/storage/raft/autopilot/state")
    hosts.until(active, f"{state} | grep 'failure_tolerance.:0'")
    found = vault.findings()
    assert found["node-sealed"].critical
    assert found["autopilot-unhealthy"].critical
    vault.lose(second)
    hosts.until(active, f"{vault.request('cubbyhole/order', {'a': 'b'})} | grep errors", 60)

    vault.restart(second)
    vault.unseal(first, second)
    active, first, second = vault.settle()
    assert vault.findings().keys().isdisjoint({"node-sealed", "autopilot-unhealthy"})
    vault.lose(second)
    vault.until_write(active)
    vault.restart(second)
    vault.unseal(second)


@pytest.mark.proves("vault", "audit-file-not-writable")
def test_no_standby_takes_over_without_the_directory_of_the_audit_log(vault: Vault) -> None:
    hosts, (active, *standbys) = vault.hosts, vault.settle()
    create = "install -d -o vault /var/log/vault"
    hosts.on(active, create)
    device = {"type": "file", "options": {"file_path": "/var/log/vault/audit.log"}}
    assert hosts.on(active, vault.request("sys/audit/file", device)) == ""
    found = vault.findings()
    assert found["audit-file-not-writable"].critical
    assert "single-audit-device" in found
    vault.lose(active)
    for standby in standbys:
        hosts.until(standby, "journalctl -u vault | grep 'post-unseal setup failed'", 90)
    assert "errors" in hosts.on(standbys[0], vault.request("cubbyhole/order", {"a": "b"}))

    for standby in standbys:
        hosts.on(standby, create)
    vault.restart(active)
    vault.unseal(*hosts)
    active, first, _ = vault.settle()
    assert "audit-file-not-writable" not in vault.findings()
    vault.lose(active)
    vault.until_write(first)
