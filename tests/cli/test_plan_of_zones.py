"""`--plan` for the loss of a host or zone, in an inventory with several clusters."""

import re
from typing import Any
lazy from pathlib import Path

import pytest
import yaml

from raftfleet.cli import run
from raftfleet.commands.single_points import single_points
from raftfleet.errors import UsageError
from raftfleet.session import RunOptions

THREE_ZONES, TWO_ZONES = "aabbc", "aaabb"


def inventory(zones: str) -> dict[str, Any]:
    """Return Patroni on hosts 1 and 4, its DCS on all five, and a second etcd on hosts 1, 4, 5."""

    def cluster(prefix: str, numbers: str, **variables: str) -> dict[str, Any]:
        hosts = {f"{prefix}{n}": {"ansible_host": f"198.51.100.{n}"} for n in numbers}
        return {"hosts": hosts, "vars": variables}

    groups = {
        "db": cluster("p", "14", raft_system="patroni", raft_service="patroni"),
        "store": cluster("d", "12345", raft_system="etcd"),
        "kv": cluster("k", "145", raft_system="etcd"),
    }
    for host, zone in zip(groups["store"]["hosts"].values(), zones, strict=False):
        host["raft_zone"] = zone
    return groups


class Planner:
    def __init__(self, path: Path, capsys: pytest.CaptureFixture[str]) -> None:
        self.path, self._capsys = path, capsys

    def plan(self, zones: str, *words: str, code: int = 0) -> str:
        self.path.write_text(yaml.safe_dump(inventory(zones), sort_keys=False))
        actual = run(["drill", *words, "--plan", "-v", "-i", str(self.path)])
        printed = "".join(self._capsys.readouterr())
        assert actual == code, printed
        return printed


@pytest.fixture
def planner(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> Planner:
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr("raftfleet.session.preflight.unsupported_faults", lambda *_: {})
    monkeypatch.setattr(
        "raftfleet.session.cluster_access.ClusterAccess.find_setups", lambda _s, _f, v: v
    )
    monkeypatch.setattr("raftfleet.project.fleet.Fleet.externally_managed", False)
    monkeypatch.setattr("raftfleet.session.connections.Connections.connect_all", None)
    monkeypatch.setattr("raftfleet.session.preflight.Preflight.check_failover", lambda *_: None)
    monkeypatch.setattr("raftfleet.commands.drill_plan.query_settings", lambda _: [])
    monkeypatch.setattr("raftfleet.drills.plan.dry_run.is_supervised", lambda _: False)
    return Planner(tmp_path / "hosts.yml", capsys)


def targets(printed: str, action: str) -> list[str]:
    """Return the hosts of the steps whose action matches a pattern, in the order of the plan."""
    rows = [re.split(r"  +", line.strip()) for line in printed.splitlines()]
    return [row[1] for row in rows if row[0].isdecimal() and re.search(action, row[2])]


def test_a_host_loss_kills_and_restarts_the_nodes_of_every_cluster(planner: Planner) -> None:
    printed = planner.plan(THREE_ZONES, "host-loss", "--cluster", "db")
    assert targets(printed, "kill") == ["d1 (store)", "k1 (kv)", "p1"]
    assert targets(printed, "start|etcd") == ["d1 (store)", "p1", "k1 (kv)"]
    assert "would cost" not in printed


def test_a_zone_is_partitioned_once_per_host(planner: Planner) -> None:
    printed = planner.plan(THREE_ZONES, "zone-partition", "--cluster", "db")
    outside = r"198\.51\.100\.4, 198\.51\.100\.3, 198\.51\.100\.5$"
    assert targets(printed, f"partition its host.* from {outside}") == ["d2 (store)", "p1"]
    assert targets(printed, "undo the partition") == ["p1", "d2 (store)"]


@pytest.mark.parametrize("drill", ["zone-loss", "zone-partition"])
def test_the_quorum_of_another_cluster_is_guarded(planner: Planner, drill: str) -> None:
    printed = planner.plan(TWO_ZONES, drill, "--cluster", "kv", code=2)
    assert "store: stopping d1, d2, d3 would cost the quorum" in printed
    assert "losing zone a would cost store its quorum" in printed
    assert not targets(printed, "kill|partition")


def test_any_plan_shows_the_findings_of_the_inventory_without_contacting_a_host(
    planner: Planner,
) -> None:
    printed = planner.plan(TWO_ZONES, "crash", "--cluster", "store")
    assert "critical: quorum-in-one-zone (d1, d2, d3): losing zone a would cost" in printed
    assert "would cost kv" not in printed


def test_the_loss_of_a_quorum_can_be_allowed(planner: Planner) -> None:
    printed = planner.plan(
        TWO_ZONES, "zone-loss", "--cluster", "db", "-e", "allow_quorum_loss=true"
    )
    assert len(targets(printed, "kill")) == 5
    assert targets(printed, "its DCS has no quorum") == ["p4"]


def test_a_zone_drill_needs_zones(planner: Planner) -> None:
    assert "set `raft_zone`" in planner.plan("", "zone-loss", "--cluster", "db", code=6)
    words = ("zone-loss", "--cluster", "db", "-e", "zone=x")
    assert "known zones: a, b, c" in planner.plan(THREE_ZONES, *words, code=2)


def test_single_points_name_the_cluster_and_its_dependents(planner: Planner) -> None:
    groups = inventory(TWO_ZONES)
    groups["kv"]["hosts"]["k4"]["ansible_host"] = "198.51.100.1"
    planner.path.write_text(yaml.safe_dump(groups, sort_keys=False))
    points = single_points(RunOptions(inventories=[planner.path]))
    assert [(p.kind, p.name, p.cluster, p.remaining, p.dependents) for p in points] == [
        ("host", "p1", "kv", 1, ()),
        ("zone", "a", "store", 2, ("db",)),
        ("zone", "a", "kv", 1, ()),
    ]


def test_one_host_cannot_be_in_two_zones(planner: Planner) -> None:
    groups = inventory(THREE_ZONES)
    groups["kv"]["hosts"]["k1"]["raft_zone"] = "b"
    planner.path.write_text(yaml.safe_dump(groups, sort_keys=False))
    with pytest.raises(UsageError, match="d1 and k1 are the same host"):
        single_points(RunOptions(inventories=[planner.path]))
