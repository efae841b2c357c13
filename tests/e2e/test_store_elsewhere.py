"""PostgreSQL under Patroni, with its DCS (etcd) on separate hosts or on the same hosts."""

from __future__ import annotations

import time
from typing import TYPE_CHECKING

import pytest
import requests
import yaml

from raftfleet import sandbox
from raftfleet.journal import read_journal
from raftfleet.journal.events import ClusterDescribed
from tests.e2e.conftest import Fleet, only_in_soak
from tests.e2e.daemon import until
from tests.products.patroni.test_drills import patroni_fleet

if TYPE_CHECKING:
    from collections.abc import Iterator

pytestmark = [pytest.mark.hosts, only_in_soak]

PAIR = (2, 3)
LAYOUTS = (PAIR, (3, 3), (3, 0))
"""Pairs of PostgreSQL nodes and dedicated etcd hosts. With 0, etcd runs on the PostgreSQL hosts."""
DRILLS = ("a-remove", "crash", "isolate-leader", "lose-store", "store-quorum-loss")
AT_ONCE = 30.0
"""Seconds within which a drill must be refused. Starting the workload would take longer."""
DOWN = 60.0
"""Duration of the DCS outage in `store-quorum-loss`, in seconds."""


@pytest.fixture(scope="module")
def layout(
    request: pytest.FixtureRequest, tmp_path_factory: pytest.TempPathFactory
) -> Iterator[Fleet]:
    nodes, stores = request.param
    with patroni_fleet(tmp_path_factory.mktemp("layout"), nodes=nodes, stores=stores) as made:
        yield made


on_a_pair = pytest.mark.parametrize("layout", [PAIR], indirect=True, ids=str, scope="module")


def configure(fleet: Fleet, **settings: object) -> None:
    """Change Patroni's dynamic configuration. For `pause`, wait until both nodes have applied it."""
    first, second, *_ = sandbox.load(fleet.name).hosts
    api = f"http://{first.address}:8008"
    requests.patch(f"{api}/config", json=settings, timeout=10).raise_for_status()
    if "pause" in settings:
        wanted = settings["pause"]
        for host in (first, second):
            node = f"http://{host.address}:8008/patroni"
            until(
                lambda node=node: (
                    requests.get(node, timeout=10).json().get("pause", False) == wanted
                ),
                f"pause: {wanted} on {host.address}",
            )


def longest_outage(fleet: Fleet) -> float:
    """Return the duration of the longest cluster-wide write outage, in seconds."""
    outages = fleet.summary()["outages"]
    return max((outage["seconds"] or 0 for outage in outages if not outage["via"]), default=0)


@on_a_pair
def test_a_leader_hands_over_to_the_only_other_node(layout: Fleet) -> None:
    output = layout.run("drill", "a-remove", "-i", layout.inventory, "-e", "victim=leader")
    assert output.code == 0, output.text


@pytest.mark.parametrize("drill", DRILLS)
@pytest.mark.parametrize("layout", LAYOUTS, indirect=True, ids=str, scope="module")
def test_drills_pass(layout: Fleet, drill: str) -> None:
    victim = [] if drill == "store-quorum-loss" else ["-e", "victim=leader"]
    output = layout.run("drill", drill, "-i", layout.inventory, *victim, timeout=400)
    assert output.code == 0, output.text
    if drill == "store-quorum-loss":  # the primary demotes itself
        assert longest_outage(layout) > DOWN / 2
        assert "the DCS itself had no leader for" in output.unwrapped


@on_a_pair
def test_init_reports_where_etcd_runs(layout: Fleet) -> None:
    """This etcd was deployed by raftfleet, so `init` finds no service manager for it."""
    hosts = yaml.safe_load(layout.inventory.read_text())["all"]
    groups = hosts["children"]
    bare = {"all": {"vars": hosts["vars"], "hosts": groups["raft"]["hosts"]}}
    path = layout.write("bare.yml", yaml.safe_dump(bare))
    output = layout.run("init", "-i", path, "-o", "found.yml")
    assert output.code == 0, output.text
    etcd = ", ".join(sorted(host["ansible_host"] for host in groups["store"]["hosts"].values()))
    assert (
        f"add etcd on {etcd} as the inventory group `store` with raft_system: etcd"
        in output.unwrapped
    )


@on_a_pair
@pytest.mark.parametrize("drill", ["store-quorum-loss", "store-outage"])
def test_with_failsafe_mode_writes_continue_without_the_dcs(layout: Fleet, drill: str) -> None:
    configure(layout, failsafe_mode=True)
    try:
        output = layout.run("drill", drill, "-i", layout.inventory, timeout=400)
        assert output.code == 0, output.text
        assert longest_outage(layout) < DOWN / 2
        described = read_journal(layout.runs / "latest").of(ClusterDescribed)[-1]
        assert described.votes.failsafe is True
    finally:
        configure(layout, failsafe_mode=None)


@on_a_pair
def test_a_demotion_fails_the_drill_if_failsafe_mode_is_expected(layout: Fleet) -> None:
    """The cluster runs without failsafe_mode, so its primary really demotes itself."""
    variables = ("-e", "patroni_failsafe_mode=true", "-e", "seconds=30")
    output = layout.run("drill", "store-outage", "-i", layout.inventory, *variables, timeout=400)
    assert "verdict: FAIL" in output.text, output.text
    assert "stepped down during the DCS outage" in output.unwrapped


@on_a_pair
def test_no_fault_is_injected_into_a_paused_cluster(layout: Fleet) -> None:
    configure(layout, pause=True)
    try:
        for command in (["status"], ["drill", "crash", "--plan"]):
            output = layout.run(*command, "-i", layout.inventory)
            assert "patronictl resume" in output.unwrapped
        began = time.monotonic()
        output = layout.run("drill", "crash", "-i", layout.inventory)
        assert time.monotonic() - began < AT_ONCE
        assert output.code == 2, output.text
        assert "would not fail over: paused" in output.unwrapped
        assert "Kill leader" not in output.text
    finally:
        configure(layout, pause=False)
