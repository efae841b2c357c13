"""The real RobustMQ passes drills A to F on Debian 13, from the inventory of an Ansible project."""

lazy from pathlib import Path

import pytest

from tests.e2e.by_hand.hosts import empty_hosts
from tests.portability.root_file_systems import root_of

from .cluster import ACCEPTING, BROKER, DISK_MB, NEEDS_BROKER, copy_libraries

pytestmark = [pytest.mark.hosts, pytest.mark.release_check, NEEDS_BROKER]

INVENTORY = """\
[brokers]
n1 ansible_host={n1} raft_node_id=1
n2 ansible_host={n2} raft_node_id=2
n3 ansible_host={n3} raft_node_id=3

[raft:children]
brokers

# Nothing listens on this port.
[monitoring]
grafana ansible_host={n1} ansible_port=1
"""
# The project's other roles use these variables. None of the templates can be evaluated without side effects or facts.
FOREIGN_VARIABLES = """\
etcd_data_dir: /var/lib/etcd
redis_user: redis
robustmq_log_retention_days: 14
exporter_address: "{{ ansible_default_ipv4.address }}"
first_broker: "{{ hostvars[groups['brokers'][0]]['ansible_fqdn'] }}"
backup_key: "{{ lookup('password', 'secrets/backup length=12') }}"
"""
ROLE = "- debug: {msg: '{{ robustmq_log_retention_days }}'}\n"


def test_the_drills_pass_beside_the_variables_of_other_roles(tmp_path: Path) -> None:
    root = f"--root={root_of('debian-13')}"
    with empty_hosts(tmp_path, "basic", f"--disk-mb={DISK_MB}", root) as hosts:
        assert hosts.on("n1", ". /etc/os-release; echo $VERSION_ID") == "13"
        copy_libraries(BROKER, hosts.fleet.name)
        config = (tmp_path / "ansible.cfg").read_text()
        for name, text in {
            "ansible.cfg": f"{config}[defaults]\ninventory = inventory/hosts\n",
            "inventory/hosts": INVENTORY.format(**hosts.addresses),
            "group_vars/all.yml": FOREIGN_VARIABLES,
            "group_vars/brokers.yml": f"raft_system: robustmq\nrobustmq_binary: {BROKER}\n",
            "roles/logrotate/tasks/main.yml": ROLE,
        }.items():
            (tmp_path / name).parent.mkdir(parents=True, exist_ok=True)
            (tmp_path / name).write_text(text)
        for command in ("up", "audit", f"drill full --rounds 1 {ACCEPTING}"):
            output = hosts.fleet.run(*command.split(), timeout=1800)
            print(output.text)  # noqa: T201 - shown if the test fails
            assert output.code == 0
        verdicts = [drill["verdict"] for drill in hosts.fleet.summary()["drills"]]
    assert len(verdicts) >= 6
    assert set(verdicts) == {"pass"}
    assert not (tmp_path / "secrets").exists()
