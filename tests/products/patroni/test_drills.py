"""PostgreSQL under Patroni on hosts of a sandbox, as inventory/patroni-sandbox.yml sets it up."""

from __future__ import annotations

import os
from contextlib import contextmanager
from typing import TYPE_CHECKING

import pytest
import requests
import yaml

from raftfleet import sandbox
from raftfleet.errors import SandboxError
from raftfleet.sandbox.tools import require_systemd
from tests.e2e.client_loop import PatroniMember
from tests.e2e.conftest import REPOSITORY, Fleet, need_hosts, only_in_soak
from tests.e2e.daemon import until
from tests.e2e.many_kills import check_many_kills
from tests.e2e.operations import maintain, switch_over
from tests.products.sql import check_sound
from tests.requirements import need

if TYPE_CHECKING:
    from collections.abc import Iterator
    from pathlib import Path

pytestmark = pytest.mark.hosts

FAILOVERS = 10
LOSSES = {"acknowledged-by-majority", "split-brain", "stores-equal", "writes-survive"}
CHANGED_REPLICA = """
- hosts: raft
  gather_facts: false
  drill: {id: changed-replica, expects: [stores-equal], evidence: {nodes_read: 3}}
  tasks:
    - raft_write: {count: 1000, kind: create, node: leader}
    - raft_wait: {for: converged}
    # The first change to a page after a checkpoint replicates the whole page, which would repair the
    # damage. CLUSTER moves these 1000 rows to pages of their own, which nothing changes afterwards.
    - command: >-
        runuser -u postgres -- psql -v ON_ERROR_STOP=1
        -c 'ALTER TABLE raftfleet SET (autovacuum_enabled = off)'
        -c 'CLUSTER raftfleet USING raftfleet_pkey' -c 'SELECT count(*) FROM raftfleet' -c CHECKPOINT
      delegate_to: "{{ raft.leaders.patroni }}"
      run_once: true
    - command: runuser -u postgres -- psql -XAtc "SELECT pg_relation_filepath('raftfleet')"
      delegate_to: "{{ raft.leaders.patroni }}"
      run_once: true
      register: file
    - raft_wait: {for: converged}
    - raft_stop: {node: follower, signal: TERM}
      register: stopped
    - shell: |
        set -e
        cd /var/lib/postgresql/15/patroni
        runuser -u postgres -- /usr/lib/postgresql/15/bin/pg_checksums --disable -D . >&2
        LC_ALL=C sed -i 's/\\(b1-[0-9]*.\\)raftfleet/\\1RAFTFLEET/g' {{ file.stdout }}
        grep -c RAFTFLEET {{ file.stdout }}
      delegate_to: "{{ stopped.node }}"
      run_once: true
    - raft_start: {node: "{{ stopped.node }}"}
"""
NO_TABLE = """
- hosts: raft
  gather_facts: false
  tasks:
    - command: runuser -u postgres -- psql -XAtc "SELECT to_regclass('raftfleet') IS NULL"
      register: gone
      failed_when: gone.stdout != 't'
"""
"""A playbook that checks that the drill's table has been dropped."""


@contextmanager
def patroni_fleet(
    folder: Path, nodes: int = 3, stores: int = 0, **variables: object
) -> Iterator[Fleet]:
    """Run the bundled inventory with ``nodes`` Patroni nodes.

    etcd runs on ``stores`` separate hosts, or on the Patroni hosts if ``stores`` is 0.
    """
    need_hosts()
    need("patroni", "/usr/lib/postgresql/15/bin/postgres", "etcd")
    try:
        require_systemd()
    except SandboxError as error:
        pytest.skip(str(error))
    made = Fleet(f"patroni-{nodes}-{stores}-{os.getpid()}", folder, folder / "hosts.yml")
    options = ("--init", "systemd", "--disk-mb", "1024", "-n", str(nodes + stores))
    output = made.run("sandbox", "up", "--name", made.name, *options)
    assert output.code == 0, output.text
    try:
        text = (REPOSITORY / "inventory/patroni-sandbox.yml").read_text()
        hosts = yaml.safe_load(text.replace("/sandbox/patroni/", f"/sandbox/{made.name}/"))
        groups = hosts["all"]["children"]
        addresses = [host.address for host in sandbox.load(made.name).hosts]
        for group, members in (("raft", addresses[:nodes]), ("store", addresses[-stores:])):
            name = {"raft": "n", "store": "etcd"}[group]
            groups[group]["hosts"] = {
                f"{name}{number}": {"ansible_host": address}
                for number, address in enumerate(members, 1)
            }
        groups["raft"]["vars"] |= variables
        del groups["raft"]["vars"]["patroni_mode"]  # drills read the mode from the cluster
        made.inventory.write_text(yaml.safe_dump(hosts, sort_keys=False))
        for more in (["-e", "raft_group=store"], []):
            output = made.run("up", "-i", made.inventory, *more)
            assert output.code == 0, output.text
        yield made
    finally:
        output = made.run("sandbox", "down", "--name", made.name)
        assert output.code == 0, output.text


@pytest.fixture(scope="module")
def patroni(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Fleet]:
    """Three hosts with Patroni and etcd. The leader lock's TTL is too short to be partition-safe."""
    folder = tmp_path_factory.mktemp("patroni")
    with patroni_fleet(folder, patroni_ttl=5, patroni_retry_timeout=2) as made:
        yield made


def switch(fleet: Fleet, mode: str) -> None:
    """Switch the replication mode, and wait until the cluster has applied it."""
    api = f"http://{sandbox.load(fleet.name).hosts[0].address}:8008"
    waits = mode != "asynchronous"
    settings = {"synchronous_mode": waits, "synchronous_mode_strict": mode == "strict"}
    requests.patch(f"{api}/config", json=settings, timeout=10).raise_for_status()
    until(
        lambda: ("sync_standby" in requests.get(f"{api}/cluster", timeout=10).text) == waits,
        f"{mode} replication",
    )


def test_the_audit_finds_nothing_critical(patroni: Fleet) -> None:
    check_sound(patroni, "patroni")


@only_in_soak
def test_switchover_and_maintenance_lose_no_write(patroni: Fleet) -> None:
    assert maintain(patroni) == ["vacuum", *["checkpoint"] * 3]
    old_leader = switch_over(patroni)["victim"]
    assert switch_over(patroni, "-e", f"to={old_leader}")["new_leader"] == old_leader


@pytest.fixture(params=["synchronous", "strict"])
def synchronous(patroni: Fleet, request: pytest.FixtureRequest) -> Iterator[Fleet]:
    """The same cluster, whose leader waits for a replica before it acknowledges a write."""
    switch(patroni, request.param)
    yield patroni
    switch(patroni, "asynchronous")


@only_in_soak
def test_failover_times_agree_with_an_independent_client(patroni: Fleet) -> None:
    check_many_kills(patroni, PatroniMember, FAILOVERS)


def test_keys_are_read_in_batches(patroni: Fleet) -> None:
    output = patroni.run("check-system", "patroni", "-i", patroni.inventory)
    assert "read_many reads several keys with one query" in output.text


@only_in_soak
def test_a_replica_with_changed_data_is_found(patroni: Fleet) -> None:
    drill = patroni.write("changed.yml", CHANGED_REPLICA)
    output = patroni.run("drill", drill, "-i", patroni.inventory)
    assert output.code == 3, output.text
    violations = [
        finding for finding in patroni.summary()["findings"] if finding["severity"] == "violation"
    ]
    assert "stores-equal" in {finding["check"] for finding in violations}, output.text


@only_in_soak
def test_two_leaders_are_found_when_patroni_alone_is_killed(patroni: Fleet) -> None:
    output = patroni.run(
        "drill",
        "crash",
        "-i",
        patroni.inventory,
        "-e",
        "victim=leader",
        "-e",
        "raft_process=patroni",
    )
    assert output.code == 3, output.text
    checks = {f["check"] for f in patroni.summary()["findings"] if f["severity"] == "violation"}
    assert "split-brain" in checks


@only_in_soak
def test_postgresql_that_is_killed_alone_is_started_again(patroni: Fleet) -> None:
    output = patroni.run("drill", "crash-process", "-i", patroni.inventory)
    assert output.code == 0, output.text
    summary = patroni.summary()
    assert summary["drills"][0]["evidence"]["process_kills"] == 1
    assert summary["outages"]
    output = patroni.run("play", patroni.write("gone.yml", NO_TABLE), "-i", patroni.inventory)
    assert output.code == 0, output.text


@only_in_soak
def test_the_dcs_can_be_drilled_as_a_separate_cluster(patroni: Fleet) -> None:
    output = patroni.run(
        "drill", "crash", "-i", patroni.inventory, "-e", "victim=leader", "-e", "raft_group=store"
    )
    assert output.code == 0, output.text


@pytest.mark.parametrize("drill", ["a-remove", "d-rolling", "freeze-leader", "isolate-leader"])
@only_in_soak
def test_synchronous_replication_loses_no_writes(synchronous: Fleet, drill: str) -> None:
    """Other findings are allowed if the fault also hits etcd: the TTL expires during its election."""
    victim = [] if drill == "d-rolling" else ["-e", "victim=leader"]
    output = synchronous.run("drill", drill, "-i", synchronous.inventory, *victim)
    assert output.code in ({0} if drill == "d-rolling" else {0, 3}), output.text
    violations = [f for f in synchronous.summary()["findings"] if f["severity"] == "violation"]
    took_back = any("became leader again" in finding["message"] for finding in violations)
    if drill != "freeze-leader" or not took_back:  # a known, occasional bug of Patroni 3.0.2
        assert not LOSSES & {finding["check"] for finding in violations}, output.text


@only_in_soak
def test_asynchronous_replication_fails_the_drill_if_strict_mode_is_expected(
    patroni: Fleet,
) -> None:
    output = patroni.run(
        "drill", "isolate-leader", "-i", patroni.inventory, "-e", "patroni_mode=strict"
    )
    assert output.code == 3, output.text
    checks = {f["check"] for f in patroni.summary()["findings"] if f["severity"] == "violation"}
    assert LOSSES & checks, output.text


@only_in_soak
def test_the_log_files_of_postgresql_itself_are_read(patroni: Fleet) -> None:
    """With `logging_collector`, Patroni's output only has PostgreSQL's earliest messages."""
    members = [f"http://{host.address}:8008" for host in sandbox.load(patroni.name).hosts]

    def runs(member: str) -> bool:
        return requests.get(f"{member}/patroni", timeout=10).json()["state"] == "running"

    def waits_for_a_restart(member: str) -> bool:
        return "pending_restart" in requests.get(f"{member}/patroni", timeout=10).text

    def collect(value: str | None) -> None:
        until(
            lambda: all(map(runs, members)), "every server"
        )  # a starting server misses the change
        settings = {"postgresql": {"parameters": {"logging_collector": value}}}
        requests.patch(f"{members[0]}/config", json=settings, timeout=10).raise_for_status()
        until(lambda: all(map(waits_for_a_restart, members)), "the new setting everywhere")
        for member in members:
            requests.post(f"{member}/restart", json={}, timeout=60).raise_for_status()
        until(lambda: not any(map(waits_for_a_restart, members)), "the new setting in use")

    collect("on")
    try:
        output = patroni.run("drill", "a-remove", "-i", patroni.inventory, "-e", "victim=leader")
        assert output.code == 0, output.text
        ended = [exit_ for exit_ in patroni.summary()["exits"] if exit_["class"] == "graceful"]
        assert ended, output.text
        logs = [file.name for file in (patroni.runs / "latest" / "logs").rglob("postgresql-*")]
        assert logs, "none was kept"
    finally:
        collect(None)
