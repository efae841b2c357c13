"""Vault from conda-forge, set up as in HashiCorp's deployment guide for integrated storage."""

from __future__ import annotations

import json
from typing import TYPE_CHECKING, Any

import pytest

from tests.e2e.by_hand.hosts import Hosts, empty_hosts, only
from tests.e2e.conftest import only_in_soak
from tests.products.vault.cluster import DISK, OFFLINE, copy_to_hosts, vault_binary

if TYPE_CHECKING:
    from pathlib import Path

pytestmark = [pytest.mark.hosts, only_in_soak]

CONFIG = """\
cluster_addr  = "https://{address}:8301"
api_addr      = "https://{address}:8300"
disable_mlock = true

listener "tcp" {{
  address            = "0.0.0.0:8300"
  tls_cert_file      = "/opt/vault/tls/server.crt"
  tls_key_file       = "/opt/vault/tls/server.key"
  tls_client_ca_file = "/opt/vault/tls/ca.crt"
}}

storage "raft" {{
  path    = "/opt/vault/data"
  node_id = "vault-{host}"
  performance_multiplier = 2

  retry_join {{
    leader_api_addr     = "https://{first}:8300"
    leader_ca_cert_file = "/opt/vault/tls/ca.crt"
  }}
}}
"""
UNIT = f"""\
[Unit]
Description="HashiCorp Vault - A tool for managing secrets"
ConditionFileNotEmpty=/etc/vault.d/vault.hcl
StartLimitIntervalSec=60
StartLimitBurst=3

[Service]
Type=notify
Environment={OFFLINE}
User=vault
Group=vault
ExecStart=/usr/local/bin/vault server -config=/etc/vault.d/vault.hcl
ExecReload=/bin/kill --signal HUP $MAINPID
KillMode=process
KillSignal=SIGINT
Restart=on-failure
RestartSec=5
TimeoutStopSec=30

[Install]
WantedBy=multi-user.target
"""
POLICY = 'path "sys/storage/raft/configuration" { capabilities = ["read"] }'
CLI = (
    f"{OFFLINE} VAULT_FORMAT=json VAULT_CLIENT_TIMEOUT=120 VAULT_ADDR=https://127.0.0.1:8300 "
    "VAULT_CACERT=/opt/vault/tls/ca.crt vault"
)


def vault(hosts: Hosts, host: str, arguments: str) -> Any:
    return json.loads(hosts.on(host, f"{CLI} {arguments}"))


def test_a_cluster_with_tls_a_restricted_token_and_a_shamir_seal(tmp_path: Path) -> None:
    binary = vault_binary()
    with empty_hosts(tmp_path, "vault", *DISK) as hosts:
        copy_to_hosts(binary, hosts.fleet)
        for host, address in hosts.addresses.items():
            hosts.on(host, "useradd --system vault && install -d -o vault /opt/vault/data")
            config = CONFIG.format(host=host, address=address, first=hosts.addresses["n1"])
            hosts.put(host, "/etc/vault.d/vault.hcl", config)
            hosts.put(host, "/etc/systemd/system/vault.service", UNIT)
        hosts.give_certificates("/opt/vault/tls", "vault")
        for host in hosts:
            hosts.on(host, "systemctl daemon-reload && systemctl enable -q --now vault")
        created = vault(hosts, "n1", "operator init")
        keys = created["unseal_keys_b64"][:3]
        for host in hosts:
            shares = " && ".join(f"{CLI} operator unseal {key}" for key in keys)
            hosts.until(host, f"{shares} && {CLI} status")
        hosts.put("n1", "/root/.vault-token", created["root_token"])
        hosts.until("n1", f"""{CLI} operator raft list-peers | grep -c '"voter": true' | grep 3""")
        hosts.on("n1", f"echo '{POLICY}' | {CLI} policy write raftfleet -")
        token = vault(hosts, "n1", "token create -policy=raftfleet")["auth"]["client_token"]

        denied = hosts.init()
        assert denied.code == 4, denied.text
        assert "vault_token" in denied.text
        hosts.credentials(vault_token=token, vault_unseal_keys=keys, vault_unrelated="secret")
        summary = hosts.crash(
            lambda: only(hosts, lambda host: vault(hosts, host, "status").get("is_self", False))
        )
        assert summary["failovers"][0]["predicted"] == [pytest.approx(1.4), 13]
