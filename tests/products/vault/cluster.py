"""Sandbox hosts that have Vault from conda-forge, and access to Vault through its own CLI."""

from __future__ import annotations

import json
import os
import shutil
import subprocess
from contextlib import contextmanager
from typing import TYPE_CHECKING, Any

import yaml

from tests.conda_forge import from_conda_forge
from tests.e2e.conftest import REPOSITORY, sandbox_hosts
from tests.e2e.test_heal import hosts_of
from tests.requirements import need, need_hosts

if TYPE_CHECKING:
    from collections.abc import Iterator
    from pathlib import Path

    from tests.e2e.conftest import Fleet

VERSION = "2.0"
DISK = ("--disk-mb", "700")
"""The sandbox option that leaves room for the binary of 400 MB."""
OFFLINE = "DBUS_SESSION_BUS_ADDRESS=/dev/null SNOWFLAKE_DISABLE_PLATFORM_DETECTION=true"
"""Keeps a driver inside the binary from looking for D-Bus and for cloud metadata services.

The binary runs only on sandbox hosts, which have no route to other networks either.
"""


def vault_binary() -> Path:
    """Return the path of `vault`. Skip the test if Vault or sandbox hosts are unavailable."""
    need_hosts()
    return from_conda_forge(f"vault-{VERSION}", f"vault={VERSION}", program="vault")


def copy_to_hosts(binary: Path, fleet: Fleet) -> None:
    """Install the binary on sandbox hosts, which do not see the tests' cache."""
    for host in hosts_of(fleet):
        shutil.copy(binary, host.root / "usr/local/bin/vault")


@contextmanager
def vault_hosts(folder: Path) -> Iterator[tuple[Fleet, str]]:
    """Create three hosts that have the `vault` binary, and yield them with their inventory text.

    `cert.pem` and `key.pem` in ``folder`` are a self-signed certificate for the hosts and its key.
    """
    need("openssl")
    binary = vault_binary()
    with sandbox_hosts(folder, f"vault-{os.getpid()}", *DISK, systemd=True) as (fleet, text):
        copy_to_hosts(binary, fleet)
        names = ",".join(f"IP:{host.address}" for host in hosts_of(fleet))
        request = "req -x509 -newkey rsa:2048 -nodes -subj /CN=vault -keyout key.pem -out cert.pem"
        command = ["openssl", *request.split(), "-addext", f"subjectAltName={names}"]
        subprocess.run(command, cwd=folder, check=True, capture_output=True)
        yield fleet, text


@contextmanager
def vault_fleet(folder: Path) -> Iterator[Fleet]:
    """Run three nodes with the settings of the bundled inventory, and with TLS."""
    with vault_hosts(folder) as (fleet, text):
        inventory = yaml.safe_load(text)
        shipped = yaml.safe_load((REPOSITORY / "inventory/vault-sandbox.yml").read_text())
        inventory["all"]["vars"] |= shipped["all"]["children"]["raft"]["vars"] | {
            "vault_init_file": str(folder / "init.json"),
            "vault_tls_ca_file": str(folder / "cert.pem"),
            "vault_tls_cert_file": str(folder / "cert.pem"),
            "vault_tls_key_file": str(folder / "key.pem"),
            "vault_raft_settings": {"autopilot_reconcile_interval": "3s"},
            "api_scheme": {"api": "https"},
            "api_ca_file": str(folder / "cert.pem"),
        }
        fleet.inventory.write_text(yaml.safe_dump(inventory))
        fleet.up()
        yield fleet


def cli(fleet: Fleet, node: str, arguments: str, token: str = "") -> Any:
    """Run Vault's CLI on a node's host against that node, and return its JSON output, if any."""
    (host,) = (host for host in hosts_of(fleet) if host.name == node)
    (host.root / "root/.vault-token").write_text(token)
    variables = (
        f"{OFFLINE} VAULT_FORMAT=json VAULT_CLIENT_TIMEOUT=120 "
        f"VAULT_ADDR=https://{host.address}:8200 VAULT_CACERT=/etc/vault.d/cert.pem"
    )
    sealed_is_fine = " || [ $? = 2 ]" if arguments == "status" else ""
    line = f"{variables} vault {arguments}{sealed_is_fine}"
    output = fleet.run("sandbox", "ssh", "--name", fleet.name, node, line)
    assert output.code == 0, output.text
    return json.loads(output.text) if output.text.lstrip().startswith(("{", "[")) else None


def active_node(fleet: Fleet, token: str) -> str:
    """Return the active node, after checking that all three nodes are unsealed voters."""
    statuses = {host.name: cli(fleet, host.name, "status") for host in hosts_of(fleet)}
    assert not any(status["sealed"] for status in statuses.values())
    (active,) = (name for name, status in statuses.items() if status.get("is_self"))
    servers = cli(fleet, active, "operator raft list-peers", token)["data"]["config"]["servers"]
    assert [server["voter"] for server in servers] == [True] * 3
    return active
