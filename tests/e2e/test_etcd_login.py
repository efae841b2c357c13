"""Drills on etcd with mutual TLS and a user who is restricted to raftfleet's key prefix."""

from __future__ import annotations

import json
import os
import shutil
import subprocess
from typing import TYPE_CHECKING

import pytest
import yaml

from raftfleet import sandbox
from tests.systems.etcd.versions import VERSIONS, program

from .conftest import SOAK, only_in_soak, sandbox_fleet

if TYPE_CHECKING:
    from collections.abc import Iterator
    from pathlib import Path

    from .conftest import Fleet

pytestmark = pytest.mark.hosts

PASSWORD = "canary-4711"
AS_USER = ("-e", "etcd_user=drills", "-e", f"etcd_password={PASSWORD}")


def certificate(folder: Path, addresses: list[str]) -> None:
    """Write a self-signed certificate for nodes and clients. etcd requires it to have no CN."""
    names = ",".join(f"IP:{address}" for address in addresses)
    made = ("-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:prime256v1", "-nodes")
    files = ("-out", folder / "cert.pem", "-keyout", folder / "key.pem")
    named = ("-subj", "/O=test", "-addext", f"subjectAltName={names}")
    subprocess.run(
        ["openssl", "req", "-x509", *made, *named, *files], check=True, capture_output=True
    )


def settings(folder: Path) -> dict[str, object]:
    """Return inventory variables that require mutual TLS on the client and peer ports."""
    files = {"cert-file": "cert.pem", "key-file": "key.pem", "trusted-ca-file": "cert.pem"}
    config: dict[str, object] = {
        f"{port}{option}": f"/etc/{name}"
        for port in ("", "peer-")
        for option, name in files.items()
    }
    return {
        "raft_system": "etcd",
        "etcd_heartbeat_interval": 20,
        "etcd_election_timeout": 200,
        "etcd_config": config | {"client-cert-auth": True, "peer-client-cert-auth": True},
        "api_scheme": "https",
        "api_ca_file": str(folder / "cert.pem"),
        "api_cert_file": str(folder / "cert.pem"),
        "api_key_file": str(folder / "key.pem"),
    }


@pytest.fixture(params=VERSIONS if SOAK else VERSIONS[-1:])
def secured(request: pytest.FixtureRequest, tmp_path: Path) -> Iterator[Fleet]:
    """A three-node etcd cluster with the users `root` and `drills`."""
    version: str = request.param
    path = program(version)
    if shutil.which("etcdctl") is None:
        pytest.skip("etcdctl is not installed: apt-get install etcd-client")
    with sandbox_fleet(tmp_path, f"login-{version[-1]}-{os.getpid()}") as made:
        addresses = [host.address for host in sandbox.load(made.name).hosts]
        certificate(tmp_path, addresses)
        hosts = yaml.safe_load(made.inventory.read_text())
        binary = {"etcd_binary": "" if version == "3.4" else str(path)}
        hosts["all"]["vars"] |= settings(tmp_path) | binary
        made.inventory.write_text(yaml.safe_dump(hosts))
        files = [
            {"copy": {"src": str(tmp_path / name), "dest": "/etc/"}}
            for name in ("cert.pem", "key.pem")
        ]
        play = [{"hosts": "all", "gather_facts": False, "tasks": files}]
        output = made.run("play", made.write("files.yml", json.dumps(play)), "-i", made.inventory)
        assert output.code == 0, output.text
        made.up()
        for words in (
            "user add root:r00t",
            "user grant-role root root",
            "role add drills",
            "role grant-permission drills --prefix=true readwrite raftfleet-",
            f"user add drills:{PASSWORD}",
            "user grant-role drills drills",
            "auth enable",
        ):
            etcdctl(tmp_path, addresses[0], words)
        yield made


def etcdctl(folder: Path, address: str, words: str) -> None:
    tls = (
        "--cacert",
        folder / "cert.pem",
        "--cert",
        folder / "cert.pem",
        "--key",
        folder / "key.pem",
    )
    subprocess.run(
        ["etcdctl", "--endpoints", f"https://{address}:2379", *tls, *words.split()],
        env={**os.environ, "ETCDCTL_API": "3"},
        check=True,
        capture_output=True,
    )


@only_in_soak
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
    assert "etcd rejected the user name or password of 'drills'" in output.text
    assert output.code != 0
