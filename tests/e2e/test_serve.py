"""`raftfleet serve` is scraped and probed, runs scheduled drills, and handles signals."""

import contextlib
import json
import re
import shutil
import signal
import subprocess
import urllib.error
import urllib.parse
import urllib.request
from collections.abc import Callable, Iterator
from functools import partial
from typing import Any
lazy from pathlib import Path

import pytest

from tests.e2e.conftest import only_in_soak

from .daemon import TIMEOUT, Serving, serving, until
lazy from .conftest import Fleet

pytestmark = pytest.mark.hosts

SCHEDULE = """\
poll_interval: 200ms
drills:
  - {drill: a-remove, name: leaders, every: 10s, vars: {victim: leader}}
"""


@pytest.fixture
def schedule(cluster: Fleet) -> Path:
    return cluster.write("leaders.yml", SCHEDULE)


def test_metrics_show_a_node_going_down_and_coming_back(cluster: Fleet) -> None:
    killing = cluster.write("kill.yml", "- hosts: raft\n  tasks:\n    - raft_kill: {node: n3}\n")
    with serving(cluster) as daemon:
        until(lambda: daemon.value("raftfleet_cluster_steady") == 1, "a steady state", daemon.log)
        assert daemon.value("probe_success", "/probe?target=raft") == 1
        assert daemon.get("/probe?target=192.0.2.1")[0] == 404
        until(
            lambda: daemon.value("raftfleet_audit_rules", result="passed"), "an audit", daemon.log
        )
        killed = cluster.run("play", killing, "-i", cluster.inventory)
        assert killed.code == 0, killed.text
        down = {"node": "n3", "standing": "down"}
        until(lambda: daemon.value("raftfleet_node_standing", **down) == 1, "its end", daemon.log)
        assert daemon.value("raftfleet_cluster_steady") == 0
        assert daemon.value("raftfleet_raft_term", node="n3") is None
        assert daemon.value("probe_success", "/probe?target=raft") == 0
        cluster.up()
        until(lambda: daemon.value("raftfleet_cluster_steady") == 1, "its return", daemon.log)
        assert daemon.end() == 0


def test_a_probe_can_target_a_subgroup_or_another_cluster(cluster: Fleet) -> None:
    text = cluster.inventory.read_text()
    address = re.search(r"n1:\n\s+ansible_host: (\S+)", text)
    assert address
    more = f"""\
    west: {{hosts: {{n2: , n3: }}}}
    lone: {{hosts: {{m1: {{ansible_host: {address[1]}, raft_node_id: 1}}}}}}
    empty: {{}}
"""
    inventory = cluster.write("groups.yml", text.rstrip("\n") + "\n" + more)
    with serving(cluster, inventory=inventory) as daemon:
        until(lambda: daemon.value("probe_success", "/probe?target=west") == 1, "all", daemon.log)
        page = "/probe?target=lone"
        assert daemon.value("raftfleet_raft_term", page, cluster="lone", node="m1")
        status, output = daemon.get("/probe?target=empty")
        assert (status, "no hosts in group 'empty'" in output) == (400, True)


def test_a_wrong_key_is_named_and_nothing_crashes(cluster: Fleet) -> None:
    wrong = cluster.folder / "wrong_key"
    if not wrong.exists():
        subprocess.run(["ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", wrong], check=True)
    text = cluster.inventory.read_text()
    assert text.count("        n2:\n") == 1
    inventory = cluster.write(
        "wrong.yml",
        text.replace(
            "        n2:\n", f"        n2:\n          ansible_ssh_private_key_file: {wrong}\n"
        ),
    )
    with serving(cluster, inventory=inventory) as daemon:
        trouble = {"node": "n2", "reason": "authentication"}
        until(
            lambda: daemon.value("raftfleet_host_trouble", **trouble) == 1, "its name", daemon.log
        )
        assert daemon.value("raftfleet_host_reachable", node="n1") == 1
        assert daemon.value("raftfleet_raft_term", node="n2") is not None
        assert daemon.log().count("host check failed") == 1
        assert daemon.end(signal.SIGINT) == 0


@only_in_soak
def test_a_scheduled_drill_ended_in_the_middle_leaves_all_nodes_running(
    cluster: Fleet, schedule: Path
) -> None:
    with serving(cluster, "--config", schedule) as daemon:
        broken = {"drill": "a-remove", "phase": "broken"}
        until(lambda: daemon.value("raftfleet_drill_phase", **broken) == 1, "a broken cluster")
        daemon.process.send_signal(signal.SIGHUP)  # a reload does not disturb a running drill
        passed = {"schedule": "leaders", "result": "pass"}
        until(
            lambda: daemon.value("raftfleet_schedule_runs_total", **passed), "a drill", daemon.log
        )
        until(lambda: "msg=reloaded" in daemon.log(), "a reload", daemon.log)
        assert daemon.value("raftfleet_drills_total", drill="a-remove", verdict="pass")
        assert daemon.value("raftfleet_failover_last_seconds", drill="a-remove")
        until(lambda: daemon.value("raftfleet_drill_phase", **broken) == 1, "a broken cluster")
        assert daemon.end() == 130
    journal = (cluster.runs / "latest" / "journal.jsonl").read_text().splitlines()
    ended = [event for event in map(json.loads, journal) if event["event"] == "run.ended"]
    assert [event["exit_code"] for event in ended] == [130]
    assert "stop.sh" in (cluster.runs / "latest" / "debug.log").read_text()
    output = cluster.run("status", "-i", cluster.inventory)
    assert output.code == 0, output.text
    assert "all agree" in output.text
    with serving(cluster) as daemon:  # counters survive a restart
        assert daemon.value("raftfleet_drills_total", drill="a-remove", verdict="pass")
        (state,) = (cluster.folder / ".raftfleet" / "metrics").glob("*.json")
        kept = state.read_bytes()
        state.write_text("{broken")
        readable = "raftfleet_serve_state_readable"
        until(lambda: daemon.value(readable) == 0, "the complaint", daemon.log)
        assert daemon.value("raftfleet_raft_term", node="n1")
        state.write_bytes(kept)
        until(lambda: daemon.value(readable) == 1, "the end of it", daemon.log)
        assert daemon.log().count("cannot read the metrics of past drills") == 1


def test_a_scheduled_drill_is_tracked_with_compact_metrics(cluster: Fleet, schedule: Path) -> None:
    with serving(cluster, "--config", schedule, "--compact-metrics") as daemon:
        passed = {"schedule": "leaders", "result": "pass"}
        until(
            lambda: daemon.value("raftfleet_schedule_runs_total", **passed), "a drill", daemon.log
        )
        of_drill = partial(daemon.value, drill="a-remove")
        until(
            lambda: of_drill("raftfleet_timing_seconds", measure="failover"),
            "the history",
            daemon.log,
        )
        assert of_drill("raftfleet_drill_due_timestamp_seconds")
        assert of_drill("raftfleet_drill_stale_after_seconds") == pytest.approx(6 * 3600, abs=10)
        metrics = daemon.get("/metrics")[1]
        assert len(re.findall(r"^\w", metrics, re.MULTILINE)) <= 1000
        (report,) = set(re.findall(r'drill="a-remove",report="http://[^/]+([^"]+)', metrics))
        assert daemon.get_private(report)[0] == 200
        assert daemon.end() in {0, 130}


def test_files_are_checked_without_starting_anything(cluster: Fleet, schedule: Path) -> None:
    output = cluster.run("serve", "-i", cluster.inventory, "--config", schedule, "--check")
    assert output.code == 0, output.text
    assert {"leaders", "stop-node,"} <= {*output.text.split()}
    wrong = cluster.write("typo.yml", SCHEDULE.replace("a-remove", "a-remov"))
    output = cluster.run("serve", "-i", cluster.inventory, "--config", wrong, "--check")
    assert output.code == 5
    assert "typo.yml:3:13" in output.text
    assert "did you mean stop-node?" in output.text
    output = cluster.run("serve", "-i", cluster.inventory, "--listen", ":0")
    assert output.code == 5
    assert "--web-config" in output.text


def test_sighup_reloads_every_file(cluster: Fleet) -> None:
    schedule = cluster.write("reload.yml", SCHEDULE.replace("10s", "6h"))
    inventory = cluster.write("reload-hosts.yml", cluster.inventory.read_text())
    worked = "raftfleet_config_last_reload_successful"
    due = "raftfleet_schedule_next_timestamp_seconds"
    with serving(cluster, "--config", schedule, inventory=inventory) as daemon:
        assert daemon.value(worked) == 1
        assert daemon.value("raftfleet_host_reachable", node="n3") == 1

        schedule.write_text(SCHEDULE.replace("a-remove", "a-remov"))
        daemon.process.send_signal(signal.SIGHUP)
        until(lambda: daemon.value(worked) == 0, "a complaint", daemon.log)
        assert "did you mean stop-node?" in daemon.log()
        assert daemon.value(due, schedule="leaders") is not None

        schedule.write_text(SCHEDULE.replace("10s", "6h").replace("leaders", "nightly"))
        fewer, count = re.subn(r"        n3:\n(?: {10}.*\n)*", "", inventory.read_text())
        assert count == 1
        inventory.write_text(fewer)
        daemon.process.send_signal(signal.SIGHUP)
        until(lambda: daemon.value(worked) == 1, "a reload", daemon.log)
        assert daemon.value(due, schedule="nightly") is not None
        assert daemon.value(due, schedule="leaders") is None
        until(lambda: daemon.value("raftfleet_host_reachable", node="n2"), "n2", daemon.log)
        assert daemon.value("raftfleet_host_reachable", node="n3") is None
        assert daemon.end() == 0


PROMETHEUS = """\
global: {scrape_interval: 1s, scrape_timeout: 1s}
scrape_configs:
  - job_name: raftfleet
    static_configs: [{targets: ["%s"]}]
  - job_name: raftfleet-probe
    metrics_path: /probe
    static_configs: [{targets: [raft]}]
    relabel_configs:
      - {source_labels: [__address__], target_label: __param_target}
      - {source_labels: [__param_target], target_label: target}
      - {target_label: __address__, replacement: "%s"}
"""


_LAST = 'raftfleet_failover_last_seconds{{drill="{}",group="{}",cause="{}"}}'


@pytest.mark.skipif(not shutil.which("prometheus"), reason="run: apt-get install prometheus")
@pytest.mark.release_check
def test_values_scraped_by_prometheus_match_the_journal(
    cluster: Fleet, schedule: Path, tmp_path: Path
) -> None:
    with serving(cluster, "--config", schedule) as daemon, prometheus(tmp_path, daemon) as query:
        query('up{job="raftfleet"} == 1')
        query('probe_success{target="raft"} == 1')
        passed = {"schedule": "leaders", "result": "pass"}
        until(
            lambda: daemon.value("raftfleet_schedule_runs_total", **passed), "a drill", daemon.log
        )
        first = re.findall(r"result=pass \S+ run=(\S+)", daemon.log())[0]
        failovers = cluster.summary(first)["failovers"]
        moved = {
            (failover["drill"], failover["group"], failover["cause"]) for failover in failovers
        }
        assert moved

        def agree(drill: str, group: str, cause: str) -> bool:
            """Return whether the scraped value matches any finished run. Drills keep running."""
            value = query(_LAST.format(drill, group, cause))
            return any(
                failover["seconds_after_exit"][1] == pytest.approx(value, abs=0.002)
                for run in re.findall(r"result=\S+ .*run=(\S+)", daemon.log())
                for failover in cluster.summary(run)["failovers"]
                if failover["group"] == group
            )

        for labels in moved:
            until(
                partial(agree, *labels), f"a run with the latest failover of {labels}", daemon.log
            )


@contextlib.contextmanager
def prometheus(folder: Path, daemon: Serving) -> Iterator[Callable[[str], float]]:
    """Run Prometheus against a daemon, and yield a query function that waits for a result."""
    address = daemon.url.removeprefix("http://")
    config = folder / "prometheus.yml"
    config.write_text(PROMETHEUS % (address, address))
    subprocess.run(["promtool", "check", "config", config], check=True, capture_output=True)
    log = folder / "prometheus.log"
    with log.open("w") as out:
        process = subprocess.Popen(
            ["prometheus", f"--config.file={config}", f"--storage.tsdb.path={folder / 'data'}",
             "--web.listen-address=127.0.0.1:0", "--log.level=info"],
            stderr=out, stdout=out,
        )  # fmt: skip
        try:
            yield _asking(log)
        finally:
            process.terminate()
            process.wait(TIMEOUT)


def _asking(log: Path) -> Callable[[str], float]:
    pattern = re.compile(r'"?Listening on"? address=(\S+)')
    address = until(lambda: pattern.search(log.read_text()), "Prometheus", log.read_text)[1]

    def query(what: str) -> float:
        url = f"http://{address}/api/v1/query?{urllib.parse.urlencode({'query': what})}"

        def look() -> list[Any]:
            with (
                contextlib.suppress(urllib.error.URLError),
                urllib.request.urlopen(url, timeout=TIMEOUT) as answer,
            ):
                return list(json.load(answer)["data"]["result"])
            return []

        (sample, *_) = until(look, what)
        return float(sample["value"][1])

    return query


@only_in_soak
def test_a_drill_in_another_process_is_exported_as_soon_as_it_starts(cluster: Fleet) -> None:
    variables = ("-e", "raft_cluster=beside")
    count = {"cluster": "beside", "drill": "a-remove", "verdict": "pass"}
    with serving(cluster, *variables) as daemon:
        until(lambda: daemon.value("raftfleet_cluster_steady", cluster="beside") == 1, "its name")
        assert daemon.value("raftfleet_drills_total", **count) is None
        with cluster.start("drill", "a-remove", "-i", cluster.inventory, *variables) as drill:
            until(lambda: daemon.value("raftfleet_drills_total", **count) == 0, "0", daemon.log)
            drill.communicate(timeout=TIMEOUT)
        assert drill.returncode == 0
        until(lambda: daemon.value("raftfleet_drills_total", **count) == 1, "1", daemon.log)
        assert daemon.end() == 0


def test_a_scheduled_drill_is_counted_from_0_before_it_ever_ran(cluster: Fleet) -> None:
    schedule = cluster.write("later.yml", SCHEDULE.replace("10s", "6h"))
    with serving(cluster, "-e", "raft_cluster=later", "--config", schedule) as daemon:
        forced = {"cluster": "later", "drill": "a-remove", "class": "forced"}
        assert daemon.value("raftfleet_exits_total", **forced) == 0
        assert daemon.end() == 0
