"""ZooKeeper of Debian's packages, set up by its role and drilled by its description."""

from __future__ import annotations

from base64 import b64encode
from pathlib import Path
from typing import TYPE_CHECKING

import pytest

from tests.e2e.client_loop import ZooKeeperServer
from tests.e2e.conftest import Fleet, only_in_soak, shipped_fleet, soak_only
from tests.e2e.many_kills import check_many_kills
from tests.e2e.test_existing_cluster import on
from tests.e2e.test_planted_defects import violated
from tests.requirements import need

from .audit_proofs.audited_hosts import assert_fit_for_production

if TYPE_CHECKING:
    from collections.abc import Iterator

pytestmark = pytest.mark.hosts

CLIENT = Path("/usr/lib/zookeeper/bin/cli_mt")
FAILOVERS = 10


@pytest.fixture(scope="module")
def zookeeper(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Fleet]:
    """A three-node cluster with the settings of the bundled inventory and a shorter tick time."""
    need(str(CLIENT))
    folder = tmp_path_factory.mktemp("zookeeper")
    with shipped_fleet(folder, "zookeeper", zookeeper_tick_time=200) as made:
        yield made


def test_the_audit_finds_nothing_critical(zookeeper: Fleet) -> None:
    assert_fit_for_production(zookeeper)


@pytest.mark.parametrize(
    "drill", ["crash", *soak_only("a-remove", "d-rolling", "isolate-leader", "freeze-leader")]
)
def test_drills_pass(zookeeper: Fleet, drill: str) -> None:
    output = zookeeper.run("drill", drill, "-i", zookeeper.inventory, "-e", "victim=leader")
    assert output.code == 0, output.text


@only_in_soak
def test_failover_times_agree_with_an_independent_client(zookeeper: Fleet) -> None:
    check_many_kills(zookeeper, ZooKeeperServer, FAILOVERS)


@only_in_soak
def test_a_server_with_changed_data_is_found(zookeeper: Fleet) -> None:
    """The modified znode was not written by raftfleet."""
    written, changed = "written-by-others", "changed-by-others"
    lines = f"create /other\nset /other {written}\n"
    on(zookeeper, "n1", f"(printf '{lines}'; sleep 1) | {CLIENT} 127.0.0.1:2181 2>&1")
    program = b64encode(Path(__file__).with_name("change_transaction.py").read_bytes()).decode()
    change = f"/var/lib/zookeeper/version-2 {written} {changed}"
    on(
        zookeeper,
        "n3",
        f"systemctl stop zookeeper && echo {program} | base64 -d >/root/change.py && "
        f"python3 /root/change.py {change} && systemctl start zookeeper",
    )
    assert "stores-equal" in violated(zookeeper, "b-rejoin")
