"""Vault's audit rules on a real cluster: each weakness, its damage and its fix."""

from __future__ import annotations

import json
from typing import TYPE_CHECKING

import pytest

from tests.audit.helpers import findings_of
from tests.e2e.by_hand.hosts import empty_hosts
from tests.e2e.by_hand.test_vault_by_hand import CONFIG, UNIT
from tests.e2e.conftest import only_in_soak
from tests.e2e.vault import DISK, copy_to_hosts, vault_binary

from .sql import audit_of

if TYPE_CHECKING:
    from collections.abc import Iterator

    from raftfleet.journal.audit import AuditFinding
    from tests.e2e.by_hand.hosts import Hosts

pytestmark = [pytest.mark.hosts, only_in_soak]

FILE = "/etc/vault.d/vault.hcl"
AUTOPILOT = 'autopilot_reconcile_interval = "1s"\n  performance_multiplier = 2'
CURL = "curl -sS --noproxy '*' -m 5 --cacert /opt/vault/tls/ca.crt"


class Vault:
    """Three nodes with TLS and a Shamir seal. Requests use curl, which starts faster than the CLI."""

    def __init__(self, hosts: Hosts) -> None:
        self.hosts = hosts
        self.token = self.key = ""

    def request(self, path: str, body: object = None) -> str:
        """Return a shell command that sends a request to the node on the same host."""
        data = "" if body is None else f"-m 30 -X PUT -d '{json.dumps(body)}'"
        return f"{CURL} -H 'X-Vault-Token: {self.token}' {data} https://127.0.0.1:8300/v1/{path}"

    def unseal(self, *nodes: str) -> None:
        for node in nodes:
            unseal, status = self.request("sys/unseal", {"key": self.key}), "sys/seal-status"
            self.hosts.until(node, f"{unseal}; {self.request(status)} | grep 'sealed.:false'")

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
    binary = vault_binary()
    with empty_hosts(tmp_path_factory.mktemp("vault"), "audit-va", *DISK) as hosts:
        copy_to_hosts(binary, hosts.fleet)
        for host, address in hosts.addresses.items():
            hosts.on(host, "useradd --system vault && install -d -o vault /opt/vault/data")
            config = CONFIG.format(host=host, address=address, first=hosts.addresses["n1"])
            hosts.put(host, FILE, config.replace("performance_multiplier = 2", AUTOPILOT))
            hosts.put(host, "/etc/systemd/system/vault.service", UNIT)
        hosts.give_certificates("/opt/vault/tls", "vault")
        for host in hosts:
            hosts.on(host, "systemctl daemon-reload && systemctl enable -q --now vault")
        cluster = Vault(hosts)
        shares = {"secret_shares": 1, "secret_threshold": 1}
        created = json.loads(hosts.on("n1", cluster.request("sys/init", shares)))
        cluster.token, (cluster.key,) = created["root_token"], created["keys"]
        cluster.unseal(*hosts)
        cluster.settle()
        hosts.credentials(vault_token=cluster.token, vault_unseal_keys=[cluster.key])
        output = hosts.init()
        assert output.code == 0, output.text
        yield cluster


def test_the_deployment_guide_with_short_lived_certificates(vault: Vault) -> None:
    audit = audit_of(vault.hosts.fleet, "vault")
    found = findings_of(audit)
    assert audit.unchecked == ()
    assert found.keys() == {"manual-unseal", "certificate-expiry"}
    files = {"/opt/vault/tls/server.crt", "/opt/vault/tls/ca.crt"}
    assert {*found["certificate-expiry"].items} == {*files, "port 8300"}
    stored = (vault.hosts.fleet.folder / "audit.json").read_text()
    assert vault.token not in stored
    assert vault.key not in stored


def test_an_edited_configuration(vault: Vault) -> None:
    hosts = vault.hosts
    edits = {
        "n1": "s/server.key/gone.key/; s/vault-n1/other/",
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
        assert found[rule].nodes == (hosts.addresses[host],)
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
    hosts.until(active, f"{vault.request('cubbyhole/order', {'a': 'b'})} | grep 'not found'")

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
        hosts.until(standby, "journalctl -u vault | grep 'post-unseal setup failed'")
    assert "errors" in hosts.on(standbys[0], vault.request("cubbyhole/order", {"a": "b"}))

    for standby in standbys:
        hosts.on(standby, create)
    vault.restart(active)
    vault.unseal(*hosts)
    active, first, _ = vault.settle()
    assert "audit-file-not-writable" not in vault.findings()
    vault.lose(active)
    vault.until_write(first)
