"""A virtual machine is hard-reset, and its node recovers all acknowledged writes."""

from __future__ import annotations

from typing import TYPE_CHECKING

import pytest

from tests.e2e.conftest import Fleet, need_hosts, only_in_soak

from . import virtual_machine

if TYPE_CHECKING:
    from pathlib import Path

pytestmark = pytest.mark.hosts

DRILL = """
- hosts: raft
  gather_facts: false
  drill:
    id: reset
    expects: [starts, one-leader-per-term, writes-survive]
    evidence: {power_cuts: 1, acknowledged_before: 5, acknowledged_after: 5, nodes_read: 1}
    allow_quorum_loss: true
  tasks:
    - raft_reset_host: {node: all}
    - raft_wait: {for: leader}
"""


def test_a_host_that_shares_the_controllers_kernel_is_never_reset(cluster: Fleet) -> None:
    output = cluster.run("drill", "host-reset", "-i", cluster.inventory, "--plan")
    assert "lacks a machine of its own: raftfleet runs on it, too" in output.unwrapped


@only_in_soak
def test_a_reset_host_recovers_all_acknowledged_writes(tmp_path: Path) -> None:
    need_hosts()
    virtual_machine.build(tmp_path)
    fleet = Fleet("reset", tmp_path, tmp_path / "hosts.yml")
    with virtual_machine.running(tmp_path) as port:
        fleet.write(
            "hosts.yml",
            f"""
all:
  vars:
    ansible_user: root
    ansible_ssh_private_key_file: {tmp_path}/key
    ansible_ssh_common_args: -o StrictHostKeyChecking=no -o UserKnownHostsFile=/dev/null
    write_rate: 3
  children:
    raft:
      vars: {{raft_system: etcd, raft_service: etcd}}
      hosts: {{n1: {{ansible_host: 127.0.0.1, ansible_port: {port}}}}}
""",
        )
        drill = fleet.write("reset.yml", DRILL)
        output = fleet.run("drill", drill, "-i", fleet.inventory, timeout=600)
    assert output.code == 0, output.text
    assert [exit_["class"] for exit_ in fleet.summary()["exits"]] == ["killed"]
