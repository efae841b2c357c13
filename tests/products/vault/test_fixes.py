"""Audits leave no mark on Vault, and following their fixes keeps its secrets and its service."""

from __future__ import annotations

import json
from typing import TYPE_CHECKING, Any

import pytest

from tests.e2e.conftest import only_in_soak
from tests.products.brokers import eventually, hosts_in, quoted
from tests.products.no_mark import assert_audits_leave_no_mark
from tests.products.vault.cluster import cli, vault_fleet
from tests.products.vault.test_proofs import FILE, Vault

if TYPE_CHECKING:
    from collections.abc import Iterator

pytestmark = pytest.mark.hosts

SECRET = {"password": "made-up"}


def send(vault: Vault, path: str, body: object = None, node: str = "n1") -> Any:
    response = json.loads(vault.hosts.on(node, vault.request(path, body)) or "{}")
    assert "errors" not in response
    return response


@pytest.fixture(scope="module")
def vault(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Vault]:
    with vault_fleet(tmp_path_factory.mktemp("vault")) as fleet:
        cluster = Vault(hosts_in(fleet))
        cluster.settle()
        send(cluster, "sys/mounts/shop", {"type": "kv"})
        send(cluster, "shop/database", SECRET)
        yield cluster


def test_audits_leave_no_mark(vault: Vault) -> None:
    send(vault, "sys/auth/userpass", {"type": "userpass"})
    send(vault, "sys/auth/userpass/tune", {"user_lockout_config": {"lockout_threshold": "1"}})
    send(vault, "auth/userpass/users/app", {**SECRET, "token_type": "batch"})

    def snapshot() -> object:
        assert send(vault, "auth/userpass/login/app", SECRET)["auth"]["client_token"]
        paths = ("shop/database", "sys/locked-users", "auth/token/lookup-self", "sys/mounts")
        return [send(vault, path)["data"] for path in (*paths, "auth/token/accessors?list=true")]

    assert_audits_leave_no_mark(vault.hosts.fleet, snapshot)


@only_in_soak
@pytest.mark.proves("vault", "mlock-not-configured")
def test_secrets_survive_the_fixes(vault: Vault) -> None:
    hosts, (active, *standbys) = vault.hosts, vault.settle()
    for node in hosts:
        hosts.on(node, f"sed -i '/disable_mlock/d; /node_id/a performance_multiplier = 1' {FILE}")
    findings = vault.findings()
    assert findings["mlock-not-configured"].critical
    assert "do not stop any node yet" in findings["configuration-changed"].fix
    hosts.on(standbys[0], "! systemctl restart vault")
    hosts.until(standbys[0], "journalctl -u vault | grep 'disable_mlock must be configured'")
    for node in hosts:
        setting = quoted(findings["mlock-not-configured"], "disable_mlock =")
        hosts.put(node, FILE, f"\n{setting}\n", append=True)

    for node in (*standbys, active):
        vault.restart(node)
        vault.unseal(node)
        vault.until_write(node)
        vault.settle()
    assert vault.findings().keys() <= {"manual-unseal", "certificate-expiry"}

    active, _, lost = vault.settle()
    vault.lose(lost)
    eventually(lambda: "autopilot-unhealthy" in vault.findings())
    command = quoted(vault.findings()["autopilot-unhealthy"], "remove-peer", ID=lost)
    cli(hosts.fleet, active, command.removeprefix("vault "), vault.token)
    vault.until_write(active)
    assert send(vault, "shop/database", node=active)["data"] == SECRET
