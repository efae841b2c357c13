"""The Vault driver against a real cluster, through every node."""

from __future__ import annotations

from contextlib import closing
from typing import TYPE_CHECKING

import pytest

from raftfleet import sandbox
from raftfleet.systems import Ack, Refused
from raftfleet.systems.client import Target
from raftfleet.systems.drivers.vault import VaultClient
from tests.products.vault.cluster import cli
from tests.products.vault.test_drills import credentials, vault  # noqa: F401 - a fixture
from tests.systems.drivers.servers import eventually

from .conftest import only_in_soak

if TYPE_CHECKING:
    from .conftest import Fleet

pytestmark = [pytest.mark.hosts, only_in_soak]


def test_it_writes_to_each_kind_of_secrets_engine(vault: Fleet) -> None:  # noqa: F811
    token = credentials(vault)["root_token"]
    cli(vault, "n1", "secrets enable -path=versioned kv-v2", token)

    def client(address: str, **options: object) -> closing[VaultClient]:
        options = {"token": token, "ca_file": vault.folder / "cert.pem", **options}
        return closing(
            VaultClient(Target(name="app", address=address, options=options, timeout=30))
        )

    for host in sandbox.load(vault.name).hosts:
        for path, version in (("", 1), ("/versioned/drills", 2)):
            with client(f"{host.address}{path}", kv_version=version) as opened:
                eventually(lambda: opened.write("k", "v") == Ack())
                assert opened.read(["k", "absent"]) == {"k": "v"}
                opened.clean_up(["k"])
                assert opened.read(["k"]) == {}
        with client(host.address, token="wrong") as opened:
            assert isinstance(opened.write("k", "v"), Refused)
