"""`raftfleet demo` makes a cluster, runs drills, and removes everything unless told otherwise."""

from __future__ import annotations

import math
import os
import re
import signal
from typing import TYPE_CHECKING

import pytest

from raftfleet import sandbox
from raftfleet.journal import read_journal
from tests.grafana.test_dashboard import FILLED, QUERIES, silent
from tests.metrics.servers import prometheus, promtool
from tests.simulator.processes import free_ports

from .conftest import Fleet, need_hosts, only_in_soak
from .test_drills import new_run, until_event

if TYPE_CHECKING:
    from collections.abc import Iterator
    from pathlib import Path

pytestmark = pytest.mark.hosts

GROUPS = ("metadata_0", "offset_0", "data_0")
NOT_IN_A_DEMO = {
    "Writes: Outages: C",  # the demo's drills set no outage limit
    "Writes: Write latency: B",  # the demo sets no latency limit
    "Environment: Failover time by cluster and version: B",  # and no failover limit
    "Environment: Failover time against the objective: B",
    "Environment: Failover time against the objective: C",
    "Writes: Outage through client endpoints: A",  # the demo has no endpoint
    "Writes: Stalls of producers and consumers: A",  # and sends no messages
    "Writes: Lost, duplicated and reordered messages: A",
    "annotation Faults",  # the demo pauses and partitions nothing
}


@pytest.fixture
def folder(tmp_path: Path) -> Iterator[Fleet]:
    need_hosts()
    name = f"demo-{os.getpid()}"
    yield Fleet(name, tmp_path, tmp_path / ".raftfleet" / f"{name}.yml")
    sandbox.down(name)


def test_the_demo_reports_its_results_and_leaves_a_usable_cluster_with_keep(
    folder: Fleet, monkeypatch: pytest.MonkeyPatch
) -> None:
    output = folder.run("demo", "--keep", "--name", folder.name)
    assert output.code == 0, output.text
    drills = re.findall(r"^(\S+) .* pass ", output.text, re.MULTILINE)
    assert drills == [
        "a-remove",
        "a-remove",
        "b-rejoin",
        "d-rolling",
        "f-state-machine",
        "c-shutdown",
    ]
    assert "verdict: PASS  6 drills (6 pass) on simulated robustmq" in output.text
    summary = folder.summary()
    assert summary["simulated"] == ["n1", "n2", "n3"]
    assert {failover["group"] for failover in summary["failovers"]} == set(GROUPS)
    for failover in summary["failovers"]:
        assert None not in failover["seconds_after_exit"]
    assert [exit_["class"] for exit_ in summary["exits"]] == ["graceful"] * 15
    assert summary["evidence"]["acknowledged_writes"] > 150
    assert len(summary["timelines"]) >= 4
    assert (folder.runs / "latest" / "raftfleet.prom").exists()
    assert str(folder.inventory.relative_to(folder.folder)) in output.text
    assert panels_without_data(folder, monkeypatch) == NOT_IN_A_DEMO
    assert folder.run("status", "-i", folder.inventory).code == 0
    assert folder.run("drill", "a-remove", "-i", folder.inventory).code == 0
    assert folder.run("down", "-i", folder.inventory).code == 0
    down = folder.run("status", "-i", folder.inventory)
    assert down.code == 2, down.text


def panels_without_data(folder: Fleet, monkeypatch: pytest.MonkeyPatch) -> set[str]:
    """Return the dashboard queries for which Prometheus finds no data in the latest run."""
    run = folder.runs / "latest"
    promtool(
        "tsdb", "create-blocks-from", "openmetrics", run / "metrics.om", folder.folder / "data"
    )
    drills = "|".join(drill["drill"] for drill in folder.summary()["drills"])
    chosen = {"$cluster": folder.name, "$drill": drills, "$group": "|".join(GROUPS)}
    for name, value in chosen.items():
        monkeypatch.setitem(FILLED, name, value)
    events = read_journal(run).events
    with prometheus(folder.folder, free_ports(1)) as server:

        def shows(expression: str) -> bool:
            found = server.range(expression, events[0].wall, events[-1].wall + 1)
            return any(
                not math.isnan(value) for series in found.values() for value in series.values()
            )

        return set(silent(shows, QUERIES))


@only_in_soak
def test_an_interrupted_demo_removes_its_hosts(folder: Fleet) -> None:
    process = folder.start("demo", "--name", folder.name)
    run = new_run(folder, set(), seconds=60)
    until_event(run, "node.exited", process)
    assert sandbox.exists(folder.name)
    os.kill(process.pid, signal.SIGINT)
    output, _ = process.communicate(timeout=90)
    assert process.returncode == 130, output
    assert not sandbox.exists(folder.name)
