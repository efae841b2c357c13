"""The bundled roles parse, and their templates configure a cluster. The release check deploys them."""

from __future__ import annotations

import pytest

from raftfleet.cli import run
from raftfleet.inventory import load_yaml
from raftfleet.playbook import Scope
from raftfleet.shipped import shipped

EXPECTED = {
    # role: the second node's peers, and its persistent data directory
    "galera": ("gcomm://h1:4567,h2:4567,h3:4567", "datadir = /var/lib/"),
    "kafka": ("voters=1@h1:9093,2@h2:9093,3@h3:9093", "log.dirs=/var/lib/"),
    "nats": ("[ nats://h1:6222 nats://h3:6222 ]", "store_dir: /var/lib/"),
    "patroni": ('- "h1:2379" - "h2:2379" - "h3:2379"', "data_dir: /var/lib/"),
    "rabbitmq": ("nodes.1 = rabbit@h1", "nodes.3 = rabbit@h3", "MNESIA_BASE=/var/lib/"),
    "redis": ("replicaof h1 6379", "monitor mymaster h1 6379 2", "appendonly yes", "dir /var/lib/"),
    "vault": ('addr = "http://h1:8200"', 'addr = "http://h3:8200"', 'path = "/var/lib/'),
    "zookeeper": ("server.1=h1:2888:3888", "server.3=h3:2888:3888", "dataDir=/var/lib/"),
}
ROLES = sorted(path.parent.name for path in shipped("roles").glob("*/templates"))
HOSTS = {
    f"n{number}": {"ansible_host": f"h{number}", "raft_node_id": number} for number in (1, 2, 3)
}
REGISTERED = {
    "rabbitmq_server": {"stdout": "/bin/server"},
    "vault_binary": {"stdout": "/bin/vault"},
}


@pytest.mark.parametrize("role", ROLES)
def test_the_templates_name_the_peers_and_a_persistent_directory(role: str) -> None:
    directory = shipped("roles", role)
    variables = {"inventory_hostname": "n2", "hostvars": HOSTS, **HOSTS["n2"], **REGISTERED}
    variables["groups"] = {"raft": [*HOSTS], "store": [*HOSTS]}
    for path in (*directory.glob("defaults/*.yml"), *directory.glob("vars/*.yml")):
        variables |= load_yaml(path=path)
    inventory = load_yaml(path=shipped("inventory", f"{role}-sandbox.yml"))
    scope = Scope((variables | inventory["all"]["children"]["raft"]["vars"],))
    files = [scope.evaluate(p.read_text(), of_file=True) for p in directory.glob("templates/*")]
    text = " ".join(word for file in files for word in str(file).split())
    assert [setting for setting in EXPECTED[role] if setting not in text] == [], text


@pytest.mark.parametrize("role", ROLES)
def test_the_tasks_pass_the_syntax_check(role: str, tmp_path, monkeypatch) -> None:
    monkeypatch.chdir(tmp_path)
    (tmp_path / "play.yml").write_text(f"- hosts: all\n  roles: [{shipped('roles', role)}]\n")
    assert run(["play", "play.yml", "--syntax-check"]) == 0
