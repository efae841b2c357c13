"""MariaDB Galera, set up by its role and drilled by its description: every node takes writes."""

from __future__ import annotations

from typing import TYPE_CHECKING

import pytest

from tests.e2e.conftest import Fleet, only_in_soak, shipped_fleet, soak_only
from tests.e2e.operations import maintain
from tests.e2e.test_existing_cluster import on
from tests.e2e.test_planted_defects import ALONE, violated
from tests.requirements import need

from .audit_proofs.sql import check_sound

if TYPE_CHECKING:
    from collections.abc import Iterator

pytestmark = pytest.mark.hosts

HOSTS = ("n1", "n2", "n3")
CHANGED = """
- hosts: raft
  gather_facts: false
  drill: {id: changed-node, expects: [writes-survive], watch: 0.5}
  tasks:
    - raft_write: {kind: create, count: 3}
    - command:
        argv: [mariadb, -e, "SET wsrep_on = OFF; UPDATE raftfleet.raftfleet SET value = 'changed' WHERE name LIKE '%-c-%'"]
      when: inventory_hostname == raft.followers[0]
"""


@pytest.fixture(scope="module")
def galera(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Fleet]:
    """A three-node cluster with the settings of the bundled inventory."""
    need("galera_new_cluster")
    with shipped_fleet(tmp_path_factory.mktemp("galera"), "galera") as made:
        yield made


def test_the_audit_finds_nothing_critical(galera: Fleet) -> None:
    check_sound(galera, "galera")


def test_keys_are_read_in_batches(galera: Fleet) -> None:
    output = galera.run("check-system", "galera", "-i", galera.inventory)
    assert "read_many reads several keys with one query" in output.text


def test_a_node_with_changed_data_is_found(galera: Fleet) -> None:
    assert "writes-survive" in violated(galera, str(galera.write("changed.yml", CHANGED)))


@pytest.mark.parametrize(
    "drill",
    [
        "crash",
        *soak_only("a-remove", "b-rejoin", "d-rolling", "fast-restart", "freeze-leader"),
        *soak_only("isolate-leader", "isolate-follower", "flapping-link", "quorum-loss", "mix"),
    ],
)
def test_drills_pass(galera: Fleet, drill: str) -> None:
    galera.up()
    output = galera.run("drill", drill, "-i", galera.inventory, timeout=600)
    assert output.code == 0, output.text


@only_in_soak
def test_maintenance_rebuilds_the_table(galera: Fleet) -> None:
    galera.up()
    assert maintain(galera) == ["optimize"]


@pytest.mark.parametrize("ends", ["stopped in order", "killed"])
@only_in_soak
def test_a_fully_stopped_cluster_restarts_with_all_its_data(galera: Fleet, ends: str) -> None:
    galera.up()
    on(galera, "n1", "mariadb -e 'CREATE DATABASE kept'")
    if ends == "killed":
        for host in HOSTS:
            on(galera, host, "systemctl kill --signal KILL mariadb; systemctl stop mariadb")
    else:
        assert galera.run("drill", "c-shutdown", "-i", galera.inventory).code == 0
    galera.up()
    for host in HOSTS:
        on(galera, host, "mariadb -e 'USE kept'")
    on(galera, "n1", "mariadb -e 'DROP DATABASE kept'")


@only_in_soak
def test_a_node_that_takes_writes_without_a_majority_is_found(galera: Fleet) -> None:
    def ignore_quorum(value: str) -> None:
        options = f"pc.ignore_quorum={value}; pc.ignore_sb={value}"
        for host in HOSTS:
            on(galera, host, f"mariadb -e \"SET GLOBAL wsrep_provider_options = '{options}'\"")

    ignore_quorum("true")
    try:
        assert ALONE in violated(galera, "isolate-leader")
    finally:
        ignore_quorum("false")
