"""Drills on real SSH hosts pass only if the cluster behaved as expected."""

from __future__ import annotations

import json
import os
import signal
import time
from contextlib import suppress
from typing import TYPE_CHECKING, Any

import pytest

import raftfleet
from raftfleet.journal.run_folder import list_runs

if TYPE_CHECKING:
    from pathlib import Path
    from subprocess import Popen

    from .conftest import Fleet

pytestmark = pytest.mark.hosts

DRILL = """
- name: planted
  hosts: raft
  gather_facts: false
  drill:
    id: planted
    expects: [{expects}]
    watch: 0.5
  tasks:
"""


def events(run: Path) -> list[dict[str, Any]]:
    parsed = []
    for line in (run / "journal.jsonl").read_bytes().split(b"\n"):
        with suppress(ValueError):  # a line that was cut short
            parsed.append(json.loads(line))
    return parsed


def until_event(run: Path, kind: str, process: Popen[str], seconds: float = 60) -> dict[str, Any]:
    """Wait until a running command's journal contains an event of this kind, and return it."""
    deadline = time.monotonic() + seconds
    while time.monotonic() < deadline and process.poll() is None:
        if (run / "journal.jsonl").exists():
            matches = [e for e in events(run) if e["event"] == kind]
            if matches:
                return matches[0]
        time.sleep(0.05)
    process.kill()
    out = process.communicate()[0]
    pytest.fail(f"no {kind} within {seconds} s; output:\n{out}")


def new_run(fleet: Fleet, before: set[str], seconds: float = 30) -> Path:
    """Wait for the run directory of a command that has just started."""
    deadline = time.monotonic() + seconds
    while time.monotonic() < deadline:
        if made := run_names(fleet) - before:
            return fleet.runs / made.pop()
        time.sleep(0.02)
    pytest.fail("no run directory was created")


def run_names(fleet: Fleet) -> set[str]:
    return {run.name for run in list_runs(fleet.runs)}


def test_stopping_the_leader_passes_and_every_group_fails_over_within_the_expected_range(
    cluster: Fleet,
) -> None:
    output = cluster.run("drill", "a-remove", "-i", cluster.inventory, "-e", "victim=leader")
    assert output.code == 0, output.text
    summary = cluster.summary()
    assert summary["verdict"] == "pass"
    assert summary["failovers"], "the leader led at least one group"
    for failover in summary["failovers"]:
        lo, hi = failover["seconds_after_exit"]
        low, high = failover["predicted"]
        assert failover["term"][1] > failover["term"][0]
        assert lo <= high
        assert hi >= low
        assert hi - lo < 1.0
    assert [e["class"] for e in summary["exits"]] == ["graceful"]


def test_a_run_leaves_metrics_and_a_journal_that_gives_the_same_verdict_again(
    cluster: Fleet,
) -> None:
    assert cluster.run("drill", "a-remove", "-i", cluster.inventory).code == 0
    again = cluster.run("analyze", cluster.runs / "latest", "--json")
    assert again.code == 0, again.text
    assert json.loads(again.text) == cluster.summary()
    text = (cluster.runs / "latest" / "raftfleet.prom").read_text()
    assert "raftfleet_exit_latency_seconds_bucket" in text
    seconds = (cluster.runs / "latest" / "metrics.om").read_text()
    assert 'raftfleet_raft_role{cluster="raft",group="data_0",node="n1",role=' in seconds
    assert seconds.endswith("# EOF\n")


def test_a_leader_brought_back_too_early_is_inconclusive(cluster: Fleet) -> None:
    play = cluster.write(
        "early.yml",
        DRILL.format(expects="leader-moves")
        + """
    - raft_stop: {node: leader}
      register: stopped
    - raft_start: {node: "{{ stopped.node }}"}
    - raft_wait: {for: agreement}
""",
    )
    for _ in range(5):
        output = cluster.run("play", play, "-i", cluster.inventory)
        if not cluster.summary()["failovers"]:
            break  # on a busy machine, a new leader may be elected before the restart
    assert output.code == 6, output.text
    assert "not exercised" in output.text


def test_a_missing_log_is_inconclusive_and_named(cluster: Fleet) -> None:
    play = cluster.write(
        "nolog.yml",
        DRILL.format(expects="exits-graceful")
        + """
    - raft_stop: {node: n3}
    - shell: rm -f /opt/robustmq/logs/*
      when: inventory_hostname == "n3"
""",
    )
    output = cluster.run("play", play, "-i", cluster.inventory)
    assert output.code == 6, output.text
    assert "/opt/robustmq/logs" in output.text


def test_with_all_nodes_down_a_drill_never_passes(cluster: Fleet) -> None:
    assert cluster.run("down", "-i", cluster.inventory).code == 0
    output = cluster.run("drill", "a-remove", "-i", cluster.inventory)
    assert output.code in {4, 6}, output.text
    assert cluster.summary()["verdict"] == "inconclusive"


def test_sigkill_leaves_a_journal_that_is_inconclusive(cluster: Fleet) -> None:
    before = run_names(cluster)
    process = cluster.start(
        "drill", "a-remove", "-i", str(cluster.inventory), "-e", "victim=leader"
    )
    run = new_run(cluster, before)
    until_event(run, "node.exited", process)
    os.kill(process.pid, signal.SIGKILL)
    process.communicate()
    output = cluster.run("analyze", run)
    assert output.code == 6, output.text
    assert "cut short" in output.text
    down = cluster.run("status", "-i", cluster.inventory)
    assert down.code != 0, down.text
    cluster.up()
    assert cluster.run("status", "-i", cluster.inventory).code == 0


def test_a_drill_can_be_run_from_python(cluster: Fleet, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(cluster.folder)
    for _ in range(2):  # importing the package `drills` must not shadow the function
        result = raftfleet.drill(
            "crash", inventory=cluster.inventory, victim="leader", max_failover="9s"
        )
    assert result.verdict == "pass", result
    assert result.slowest is not None
    assert result.slowest.cause == "kill"
    assert result.failover_limit is not None
    assert set(result.lost.values()) == {0}
    assert (result.folder / "summary.json").exists()
    assert "start.sh for node" in (result.folder / "debug.log").read_text()
    assert str(result).strip().startswith("verdict: PASS  crash")
