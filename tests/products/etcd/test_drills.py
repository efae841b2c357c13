"""Drills on etcd 3.4 and 3.6 from the bundled role, with a short election timeout."""

import http.client
import json
import re
import shlex
from base64 import b64encode
from collections.abc import Iterator

import pytest
import requests

from raftfleet import sandbox
from raftfleet.journal import read_journal
from raftfleet.journal.events import OperationSkipped, StoreDigested
from tests.e2e.conftest import FAULT_DRILLS, REPOSITORY, Fleet, only_in_soak
from tests.e2e.operations import maintain, switch_over
from tests.e2e.round_trips import counting_to
from tests.products.audited_hosts import assert_fit_for_production
from tests.products.etcd.cluster import role_fleet

WRITTEN, CHANGED = "written by others", "changed by others"
MOST_REQUESTS = 68
"""`crash` usually has 64 requests and waits in sequence. A few of them depend on the drill's timing."""


def on_both_versions(*marks_for_3_6: pytest.MarkDecorator) -> pytest.MarkDecorator:
    versions = ["3.4", pytest.param("3.6", marks=marks_for_3_6)]
    return pytest.mark.parametrize("etcd", versions, indirect=True, scope="module")


@pytest.fixture(scope="module")
def etcd(
    request: pytest.FixtureRequest, tmp_path_factory: pytest.TempPathFactory
) -> Iterator[Fleet]:
    with role_fleet(tmp_path_factory.mktemp("etcd"), request.param) as fleet:
        fleet.up()
        yield fleet


@on_both_versions(pytest.mark.in_ci)
def test_the_audit_finds_nothing_critical(etcd: Fleet) -> None:
    assert_fit_for_production(etcd)


@on_both_versions(pytest.mark.in_ci)
def test_drills_pass(etcd: Fleet) -> None:
    options = ("-i", etcd.inventory, "-e", "victim=leader")
    output = etcd.run("drill", "a-remove", "fast-restart", *options)
    assert output.code == 0, output.text
    (stopped, _), drills = etcd.summary()["failovers"], etcd.summary()["drills"]
    assert stopped["seconds_after_exit"][0] == 0, "it hands over before it exits"

    requests = etcd.folder / "requests.txt"
    output = etcd.run("drill", "crash", *options, prepare=counting_to(requests))
    assert output.code == 0, output.text
    assert "the round trip of 10 ms to the hosts" in output.unwrapped
    (killed,) = etcd.summary()["failovers"]
    assert (stopped["cause"], killed["cause"]) == ("stop", "kill")
    for drill in (*drills, *etcd.summary()["drills"]):
        assert drill["watches"]["events"], drill
        assert drill["watches"]["resumed"], drill
        tested = {claim["subject"] for claim in drill["claims"] if claim["outcome"] == "holds"}
        assert {"locks-hold", "reads-and-writes-in-order"} <= tested, drill
    sequence = requests.read_text().splitlines()
    assert {"stop.sh", "start.sh"} <= {request.split()[0] for request in sequence}
    assert len(sequence) <= MOST_REQUESTS, "\n".join(sequence)


@on_both_versions(pytest.mark.in_ci)
def test_a_switchover_moves_the_leadership(etcd: Fleet) -> None:
    switch_over(etcd)


@on_both_versions(only_in_soak)
def test_validate_runs_both_planned_operations_but_does_not_compact(etcd: Fleet) -> None:
    drills = ("--drill", "switchover", "--drill", "maintenance")
    output = etcd.run("validate", "-i", etcd.inventory, *drills)
    assert output.code == 0, output.text
    assert "2 passed" in output.unwrapped
    (run, *_) = sorted(etcd.runs.rglob("*maintenance*/journal.jsonl"), reverse=True)
    assert [event.name for event in read_journal(run.parent).of(OperationSkipped)] == ["compact"]


DURING_A_FAULT = """
- hosts: raft
  gather_facts: false
  drill: {id: during, expects: [maintenance-completes], watch: 0}
  tasks:
    - raft_kill: {node: follower}
    - raft_maintenance: {node: leader}
"""


@on_both_versions()
def test_only_a_fixed_release_is_defragmented_during_a_fault(etcd: Fleet) -> None:
    output = etcd.run("drill", etcd.write("during.yml", DURING_A_FAULT), "-i", etcd.inventory)
    assert output.code == 0, output.text
    warning = "as a precaution, because etcd 3.4"
    warned = any(warning in finding["message"] for finding in etcd.summary()["findings"])
    assert warned is ("etcd 3.4" in output.text)


@on_both_versions(only_in_soak)
def test_a_member_with_a_nearly_full_disk_is_not_defragmented(etcd: Fleet) -> None:
    on_n1 = ("sandbox", "ssh", "--name", etcd.name, "n1")
    fill = "fallocate -l $(($(df -k --output=avail /opt | tail -1) - 40000))K /opt/filler"
    assert etcd.run(*on_n1, fill).code == 0
    try:
        for words in (("--plan",), ()):
            output = etcd.run("validate", "--drill", "maintenance", "-i", etcd.inventory, *words)
            assert output.code == 0, output.text
            assert "skipped on n1 as a precaution" in output.unwrapped
    finally:
        etcd.run(*on_n1, "rm /opt/filler")


@on_both_versions(pytest.mark.in_ci)
def test_maintenance_compacts_once_and_then_runs_node_by_node(etcd: Fleet) -> None:
    def oldest_revision_is_kept() -> bool:
        address = sandbox.load(etcd.name).host("n1").address
        request = {"key": "aw==", "revision": 1}
        return requests.post(f"http://{address}:2379/v3/kv/range", json=request, timeout=10).ok

    assert oldest_revision_is_kept()
    assert maintain(etcd) == ["compact", *["defragment"] * 3, *["snapshot"] * 3]
    assert not oldest_revision_is_kept()


@on_both_versions(only_in_soak)
@pytest.mark.parametrize("drill", FAULT_DRILLS)
def test_drills_with_faults_pass(etcd: Fleet, drill: str) -> None:
    output = etcd.run("drill", *shlex.split(drill), "-i", etcd.inventory)
    assert output.code == 0, output.text


@on_both_versions()
def test_without_a_quorum_nothing_is_acknowledged(etcd: Fleet) -> None:
    output = etcd.run("drill", "quorum-loss", "-i", etcd.inventory, "-e", "tries=1")
    assert output.code == 0, output.text


@on_both_versions(only_in_soak)
@pytest.mark.parametrize(
    ("setting", "reason"),
    [
        ("compare_data_max_size=1kB", "exceed compare_data_max_size (1 kB)"),
        ("compare_data=false", "compare_data is false"),
    ],
)
def test_hashing_is_planned_and_can_be_limited_or_switched_off(
    etcd: Fleet, setting: str, reason: str
) -> None:
    drill = ("drill", "b-rejoin", "-i", etcd.inventory, "-e", setting)
    plan = etcd.run(*drill, "--plan")
    assert setting.partition("=")[0] in plan.text
    output = etcd.run(*drill)
    assert output.code == 0, output.text
    assert reason in " ".join(output.text.partition("verdict: PASS")[2].split())
    assert not read_journal(etcd.runs / "latest").of(StoreDigested)


@pytest.mark.parametrize("etcd", ["3.4"], indirect=True, scope="module")
def test_the_drill_of_the_manual_calls_its_fabfile(etcd: Fleet) -> None:
    guide = (REPOSITORY / "docs/extending/write-a-drill.md").read_text()
    blocks = re.findall(r"```\w+\n(.*?)```", guide.partition("### Fabric tasks")[2], re.DOTALL)
    etcd.write("fabfile.py", blocks[0])
    drill = ("drill", etcd.write("application-survives.yml", blocks[1]), "-i", etcd.inventory)
    output = etcd.run(*drill, "-v", "-e", "health_url=http://{{ansible_host}}:2379/health")
    assert output.code == 0, output.text
    assert output.text.count(r'"result": "{\"health\":\"true\"}"') == 2, output.text
    output = etcd.run(*drill, "-e", "health_url=http://{{ansible_host}}:2379/missing")
    assert etcd.summary()["verdict"] == "inconclusive", output.text


def replace_in_database(etcd: Fleet, old: str, new: str) -> None:
    assert etcd.run("down", "-i", etcd.inventory, "-l", "n3").code == 0
    change = f"sed -i 's/{old}/{new}/g' /opt/etcd/data/etcd/member/snap/db"
    assert etcd.run("sandbox", "ssh", "--name", etcd.name, "n3", change).code == 0
    etcd.up()


@on_both_versions(pytest.mark.in_ci)
def test_data_modified_while_a_node_was_down_is_detected(etcd: Fleet) -> None:
    """The modified key was not written by raftfleet, and all Raft indexes are equal."""
    hosts = sandbox.load(etcd.name)
    client = http.client.HTTPConnection(hosts.host("n1").address, 2379, timeout=10)
    pair = {
        name: b64encode(text.encode()).decode() for name, text in (("key", "k"), ("value", WRITTEN))
    }
    client.request("POST", "/v3/kv/put", json.dumps(pair))
    assert client.getresponse().status == 200
    client.close()
    replace_in_database(etcd, WRITTEN, CHANGED)
    output = etcd.run("drill", "b-rejoin", "-i", etcd.inventory)
    findings = etcd.summary()["findings"]
    replace_in_database(etcd, CHANGED, WRITTEN)
    assert output.code == 3, output.text
    (violation,) = [finding for finding in findings if finding["severity"] == "violation"]
    assert (violation["check"], violation["node"]) == ("stores-equal", "n3")
