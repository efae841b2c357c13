"""Two Redis servers whose three Sentinels run on separate hosts."""

from __future__ import annotations

import os
import shutil
from contextlib import contextmanager
from typing import TYPE_CHECKING

import pytest
import yaml

from raftfleet import sandbox
from tests.e2e.conftest import REPOSITORY, Fleet, only_in_soak, sandbox_hosts
from tests.products.sql import check_sound

if TYPE_CHECKING:
    from collections.abc import Iterator
    from pathlib import Path

pytestmark = pytest.mark.hosts


@contextmanager
def redis_pair(folder: Path) -> Iterator[Fleet]:
    """Run the cluster with the bundled inventory's settings, adapted to two servers."""
    if shutil.which("redis-sentinel") is None:
        pytest.skip("Redis is not installed: apt-get install redis-server redis-sentinel")
    name = f"redis-pair-{os.getpid()}"
    with sandbox_hosts(folder, name, "--hosts", "5", systemd=True) as (made, text):
        hosts = yaml.safe_load(text)["all"]["vars"]
        shipped = yaml.safe_load((REPOSITORY / "inventory/redis-sandbox.yml").read_text())
        settings = shipped["all"]["children"]["raft"]["vars"]
        settings["redis_min_replicas"] = 0  # after a failover the new leader has no replica
        addresses = [host.address for host in sandbox.load(name).hosts]
        sentinels = {
            "raft_system": "redis-sentinel",
            "raft_service": "redis-sentinel@raftfleet",
            "raft_role": "redis",
        }
        groups = {
            "raft": (addresses[:2], "n", {**settings, "redis_sentinels": addresses[2:]}),
            "store": (addresses[2:], "s", {**settings, **sentinels}),
        }
        children = {
            group: {
                "vars": variables,
                "hosts": {f"{name}{i}": {"ansible_host": a} for i, a in enumerate(members, 1)},
            }
            for group, (members, name, variables) in groups.items()
        }
        inventory = {"all": {"vars": hosts, "children": children}}
        made.inventory.write_text(yaml.safe_dump(inventory, sort_keys=False))
        for more in (["-e", "raft_group=store"], []):
            output = made.run("up", "-i", made.inventory, *more)
            assert output.code == 0, output.text
        yield made


@pytest.fixture(scope="module")
def pair(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Fleet]:
    with redis_pair(tmp_path_factory.mktemp("redis-pair")) as made:
        yield made


@only_in_soak
@pytest.mark.parametrize(
    "drill", ["a-remove", "crash", "isolate-leader", "lose-store", "store-quorum-loss"]
)
def test_drills_pass(pair: Fleet, drill: str) -> None:
    victim = [] if drill == "store-quorum-loss" else ["-e", "victim=leader"]
    output = pair.run("drill", drill, "-i", pair.inventory, *victim)
    assert output.code == 0, output.text


@pytest.mark.parametrize("system", ["redis", "redis-sentinel"])
def test_the_audit_finds_no_weakness(pair: Fleet, system: str) -> None:
    check_sound(pair, system)


def test_init_finds_the_sentinels(pair: Fleet) -> None:
    hosts = yaml.safe_load(pair.inventory.read_text())["all"]
    groups = hosts["children"]
    bare = {"all": {"vars": hosts["vars"], "hosts": groups["raft"]["hosts"]}}
    output = pair.run("init", "-i", pair.write("bare.yml", yaml.safe_dump(bare)), "-o", "found.yml")
    assert output.code == 0, output.text
    discovered = yaml.safe_load((pair.folder / "found.yml").read_text())["all"]["children"]
    sentinels = sorted(host["ansible_host"] for host in groups["store"]["hosts"].values())
    assert discovered["raft"]["vars"]["redis_sentinels"] == sentinels
    assert list(discovered["store"]["hosts"]) == sentinels
    assert discovered["store"]["vars"]["raft_system"] == "redis-sentinel"
    status = ("status", "-i", "bare.yml", "-i", "found.yml", "-e", "raft_group=store")
    output = pair.run(*status)
    assert output.code == 0, output.text
