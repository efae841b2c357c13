"""The verdict, journal, reports and metrics of a drill on real hosts agree with each other.

The tests share one run. Add a test here if it only inspects the results of an ordinary drill.
"""

import json
import re
import subprocess
from concurrent.futures import ThreadPoolExecutor, wait
from dataclasses import dataclass
from http.client import HTTPException
from typing import Any
from xml.etree import ElementTree as ET
lazy from pathlib import Path

import pytest

from raftfleet.journal.old_formats import FORMAT
from tests.judge.metrics.servers import fetch, promtool
from tests.simulator.processes import free_ports

from .test_metrics import Values, of, textfile, values
lazy from .conftest import Fleet

pytestmark = pytest.mark.hosts


def lines(fleet: Fleet, *words: str | Path) -> list[dict[str, Any]]:
    """Run a command with `--output jsonl` and return its events. Every line must be JSON."""
    done = subprocess.run(
        fleet.argv(*words, "-i", fleet.inventory, "--output", "jsonl"),
        cwd=fleet.folder,
        capture_output=True,
        text=True,
        timeout=240,
        check=False,
        env=fleet.environment,
    )
    events = [json.loads(line) for line in done.stdout.splitlines()]
    assert events, done.stderr
    assert events[-1]["event"] == "recap"
    assert events[-1]["exit_code"] == done.returncode
    return events


@dataclass(frozen=True)
class Drill:
    """A finished drill, with the events that it printed and the live metrics that it served."""

    fleet: Fleet
    run: Path
    junit: Path
    summary: dict[str, Any]
    events: list[dict[str, Any]]
    scrapes: list[Values]

    def of(self, kind: str) -> list[dict[str, Any]]:
        return [event for event in self.events if event["event"] == kind]


def live_metrics(port: int) -> Values:
    """Return the live metrics that the tests need, or nothing if the port is closed."""
    try:
        page = fetch(f"http://127.0.0.1:{port}/metrics")
    except OSError, HTTPException:
        return {}
    return values(b"".join(re.findall(rb"(?m)^raftfleet_(?:build|drill|raft_has)_.*\n", page)))


@pytest.fixture(scope="module")
def drill(fleet: Fleet) -> Drill:
    """A graceful stop of the leader, with every output turned on."""
    fleet.up()
    port, junit = free_ports(1), fleet.folder / "junit.xml"
    outputs = ("--junit", junit, "--metrics-port", str(port), "--textfile-dir", textfile(fleet)[0])
    scrapes = []
    with ThreadPoolExecutor(1) as pool:
        running = pool.submit(lines, fleet, "drill", "a-remove", "-e", "victim=leader", *outputs)
        while wait([running], timeout=0.1).not_done:
            scrapes.append(live_metrics(port))
    scrapes.append(live_metrics(port))
    events, summary = running.result(), fleet.summary()
    assert events[-1]["exit_code"] == 0, summary["findings"]
    return Drill(fleet, (fleet.runs / "latest").resolve(), junit, summary, events, scrapes)


def test_every_group_fails_over_within_the_expected_range(drill: Drill) -> None:
    summary = drill.summary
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


def test_a_run_leaves_metrics_and_a_journal_that_gives_the_same_verdict_again(drill: Drill) -> None:
    again = drill.fleet.run("report", drill.run, "--json")
    assert again.code == 0, again.text
    assert json.loads(again.text) == drill.summary
    text = (drill.run / "raftfleet.prom").read_text()
    assert "raftfleet_exit_latency_seconds_bucket" in text
    seconds = (drill.run / "metrics.om").read_text()
    assert 'raftfleet_raft_role{cluster="raft",group="data_0",node="n1",role=' in seconds
    assert seconds.endswith("# EOF\n")


def test_the_failover_appears_in_live_metrics_until_the_run_ends(drill: Drill) -> None:
    scrapes = iter(drill.scrapes)  # each state has to follow the previous one
    assert any(1 in of(scrape, "raftfleet_drill_active", drill="a-remove") for scrape in scrapes)
    assert any(0 in of(scrape, "raftfleet_raft_has_leader") for scrape in scrapes)
    assert any(1 in of(scrape, "raftfleet_drill_phase", phase="healed") for scrape in scrapes)
    assert drill.scrapes[-1] == {}


def test_the_exported_metrics_match_the_summary(drill: Drill, tmp_path: Path) -> None:
    _, file = textfile(drill.fleet)
    written = values(file.read_bytes())
    failovers = drill.summary["failovers"]
    assert failovers
    for failover in failovers:
        _, hi = failover["seconds_after_exit"]
        labels = {"drill": "a-remove", "group": failover["group"], "cause": "stop"}
        (last,) = of(written, "raftfleet_failover_last_seconds", **labels)
        assert last == pytest.approx(hi, abs=1e-5)
    for kind in ("raftfleet.prom", "metrics.om"):
        assert (drill.run / kind).is_file()
    promtool("check", "metrics", stdin=file.read_bytes())
    seconds = drill.run / "metrics.om"
    promtool("tsdb", "create-blocks-from", "openmetrics", seconds, tmp_path)


def test_a_drill_writes_json_events_and_junit(drill: Drill, tmp_path: Path) -> None:
    events, junit = drill.events, drill.junit
    assert events[0]["event"] == "run.started"
    verdict = next(event for event in events if event["event"] == "verdict.given")
    assert [event["seq"] for event in events[:-1]] == list(range(1, len(events)))
    cases = {
        case.attrib["name"]: [child.tag for child in case]
        for case in ET.parse(junit).getroot().iter("testcase")
    }
    kinds = {"pass": [], "fail": ["failure"], "inconclusive": ["error"]}
    assert cases[f"verdict: {verdict['drill']}"] == kinds[verdict["verdict"]]
    assert (drill.run / "report.html").is_file()
    assert drill.run.name in (drill.fleet.runs / "index.html").read_text()
    report = drill.fleet.run("report", drill.run, "--junit", tmp_path / "again.xml")
    assert report.code == 0, report.text
    assert (tmp_path / "again.xml").read_text() == junit.read_text()


def test_all_writes_are_read_back_from_every_node_and_removed(drill: Drill) -> None:
    writes = drill.of("write.ended")
    assert {write["via"] for write in writes} == {"n1", "n2", "n3"}
    assert {event["node"] for event in drill.of("read.store")} == {"n1", "n2", "n3"}
    (removed,) = drill.of("write.removed")
    assert removed["count"] == len({w["key"] for w in writes if w["outcome"] != "refused"})
    assert not removed["left"].get("count")
    assert {event["node"] for event in drill.of("node.cpu")} == {"n1", "n2", "n3"}
    assert {event["host"] for event in drill.of("host.clock")} == {"n1", "n2", "n3"}


def test_the_journal_names_the_node_whose_start_was_awaited(drill: Drill) -> None:
    (stopped,) = drill.of("node.exited")
    assert drill.events[0]["format"] == FORMAT
    assert [stopped["node"]] in [wait.get("starting") for wait in drill.of("cluster.wait_began")]


def test_up_writes_json_events(cluster: Fleet) -> None:
    recap = lines(cluster, "up")[-1]
    assert recap["exit_code"] == 0
    assert {counters["changed"] for counters in recap["hosts"].values()} == {0}
