"""The loss and the partition of a zone that holds a Redis server and one of its Sentinels."""

import os
import re
import signal
import time
from collections.abc import Callable, Iterator

import pytest
import yaml

from raftfleet import sandbox
from raftfleet.journal import read_journal
from raftfleet.journal.events import FaultAcrossClusters
from raftfleet.util.clock import Deadline, SystemClock
from tests.e2e.conftest import Fleet, only_in_soak, soak_only
from tests.e2e.daemon import serving
from tests.products.redis.cluster import redis_pair

from .links import nft

pytestmark = [pytest.mark.hosts, pytest.mark.release_check]

ZONES = {"n1": "a", "s1": "a", "n2": "b", "s2": "b", "s3": "c"}


@pytest.fixture(scope="module")
def zoned(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Fleet]:
    with redis_pair(tmp_path_factory.mktemp("zones")) as made:
        zones = {"all": {"hosts": {name: {"raft_zone": zone} for name, zone in ZONES.items()}}}
        made.write("zones.yml", yaml.safe_dump(zones))
        yield made


def inventories(fleet: Fleet) -> tuple[str, ...]:
    return ("-i", str(fleet.inventory), "-i", "zones.yml")


def is_healthy(fleet: Fleet) -> bool:
    names = ("raft", "store")
    return all(fleet.run("status", *inventories(fleet), "--cluster", n).code == 0 for n in names)


def partitioned_hosts(fleet: Fleet) -> int:
    return sum(
        "raftfleet" in nft(host, "list", "tables") for host in sandbox.load(fleet.name).hosts
    )


def wait_until(condition: Callable[[], bool]) -> None:
    clock = SystemClock()
    deadline = Deadline.after(120, clock)
    while not condition():
        assert not deadline.passed
        time.sleep(0.2)


@pytest.mark.parametrize("drill", ["zone-loss", *soak_only("zone-partition")])
def test_redis_survives_the_loss_of_its_leaders_zone(zoned: Fleet, drill: str) -> None:
    limit = ["--max-data-loss=5m"] * (
        drill == "zone-partition"
    )  # of two servers, neither is fenced
    output = zoned.run("drill", drill, *inventories(zoned), *limit)
    assert output.code == 0, output.text
    (fault,) = read_journal(zoned.runs / "latest").of(FaultAcrossClusters)
    (server,), (sentinel,) = fault.nodes["raft"], fault.nodes["store"]
    assert ZONES[server] == ZONES[sentinel]
    wait_until(lambda: is_healthy(zoned))
    assert partitioned_hosts(zoned) == 0


def test_a_zone_with_two_of_three_sentinels_is_refused(zoned: Fleet) -> None:
    moved = zoned.write("moved.yml", "all: {hosts: {s3: {raft_zone: a}}}")
    output = zoned.run("drill", "zone-loss", *inventories(zoned), "-i", moved, "-e", "zone=a")
    assert output.code == 2, output.text
    assert "store: stopping s1, s3 would cost the quorum" in output.unwrapped
    assert not read_journal(zoned.runs / "latest").of(FaultAcrossClusters)


def test_a_cluster_and_its_sentinels_are_never_drilled_at_the_same_time(zoned: Fleet) -> None:
    def drill(name: str, cluster: str, *tasks: dict) -> tuple:
        declared = {"id": name, "expects": ["converges"]}
        play = {
            "hosts": "{{ raft_group | default('raft') }}",
            "gather_facts": False,
            "drill": declared,
            "tasks": [*tasks],
        }
        playbook = zoned.write(f"{name}.yml", yaml.safe_dump([play]))
        return "drill", playbook, *inventories(zoned), "--cluster", cluster

    here = {"delegate_to": "localhost", "run_once": True}
    for first, second in (("raft", "store"), ("store", "raft")):
        began, done = zoned.folder / f"{first}.began", zoned.folder / f"{first}.done"
        hold = (
            {"copy": {"content": "", "dest": str(began)}, **here},
            {"wait_for": {"path": str(done)}, **here},
        )
        with zoned.start(*drill("first", first, *hold)) as run:
            try:
                wait_until(lambda: began.exists() or run.poll() is not None)  # noqa: B023
                assert began.exists(), run.stdout.read()
                refused = zoned.run(*drill("second", second, {"debug": {"msg": "too early"}}))
            finally:
                done.touch()
                run.communicate()
        assert "another controller holds the cluster lock" in " ".join(refused.text.split())
        assert refused.code
    healed = zoned.run("heal", *inventories(zoned))
    assert healed.text.splitlines() == ["store: nothing to heal", "raft: nothing to heal"]


def test_serve_monitors_and_drills_both_clusters(zoned: Fleet) -> None:
    tasks = [{"raft_stop": {"node": "follower"}}, {"raft_start": {"node": "down"}}]
    play = {"hosts": "{{ raft_group | default('raft') }}", "gather_facts": False, "tasks": tasks}
    zoned.write(
        "restart.yml",
        yaml.safe_dump([play | {"drill": {"id": "restart", "expects": ["converges"]}}]),
    )
    drills = [{"drill": "restart.yml", "every": "10s", "cluster": ["raft", "store"]}]
    config = zoned.write("serve.yml", yaml.safe_dump({"audit_every": False, "drills": drills}))
    with serving(zoned, "--config", config) as daemon:
        wait_until(lambda: daemon.log().count('msg="drill ended"') >= 2)
        steps = re.findall(r'msg="drill (begins|ended)" \S+ schedule=(\w+)', daemon.log())[:4]
        assert [step for step, _ in steps] == ["begins", "ended"] * 2
        assert {cluster for _, cluster in steps} == {"raft", "store"}
        for cluster in ("raft", "store"):
            assert daemon.value("raftfleet_drills_total", cluster=cluster, verdict="pass"), (
                daemon.log()
            )
            assert daemon.value("raftfleet_cluster_steady", cluster=cluster) is not None
        assert daemon.end() in {0, 130}


@only_in_soak
def test_the_hosts_restore_both_clusters_if_the_controller_is_killed(zoned: Fleet) -> None:
    tasks = [
        {"raft_partition": {"node": "zone a"}},
        {"raft_kill": {"node": "zone b"}},
        {
            "copy": {"content": "", "dest": str(zoned.folder / "injected")},
            "delegate_to": "localhost",
        },
        {"pause": {"seconds": 150}},
    ]
    drill = {"id": "both", "expects": ["converges"], "allow_quorum_loss": True}
    play = {"hosts": "raft", "gather_facts": False, "drill": drill, "tasks": tasks}
    with zoned.start(
        "drill", zoned.write("both.yml", yaml.safe_dump([play])), *inventories(zoned)
    ) as run:
        try:
            wait_until(lambda: (zoned.folder / "injected").exists() or run.poll() is not None)
            assert partitioned_hosts(zoned) == 2
        finally:
            os.killpg(run.pid, signal.SIGKILL)
    wait_until(lambda: partitioned_hosts(zoned) == 0 and is_healthy(zoned))
