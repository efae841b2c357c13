"""The system user and the built-in Raft DCS of a Patroni process."""

import pytest

from raftfleet.systems import system_named
from raftfleet.systems.protocol import RunningProcess
from tests.systems.described.examples import node


def discovered(config: str = "", user: str = "postgres", **environment: str) -> dict[str, object]:
    files = {"/p.yml": config or "scope: shop"}
    process = RunningProcess(["patroni", "/p.yml"], environment, files=files, user=user)
    return dict(system_named("patroni").discovery.variables(process))


@pytest.mark.parametrize(
    ("user", "home", "expected"),
    [
        ("1000", "/home/patroni", "1000"),
        ("999", "/var/lib/postgresql", None),
        ("26", "/var/lib/pgsql", None),
        ("0", "/root", None),
        ("patroni", "/home/patroni", None),
    ],
)
def test_psql_runs_as_the_user_of_a_container(user: str, home: str, expected: str | None) -> None:
    assert discovered(user=user, HOME=home).get("patroni_user") == expected


@pytest.mark.parametrize(
    ("folder", "files", "expected"),
    [
        ("/srv", {}, "/srv/data/."),
        ("", {"data/postmaster.pid": "7\n/srv/data\n0\n5432\n.\n*\n"}, "/srv/data/."),
        ("", {}, None),
    ],
)
def test_a_relative_socket_directory_is_not_taken_for_a_host_name(
    folder: str, files: dict[str, str], expected: str | None
) -> None:
    config = "postgresql: {data_dir: data, parameters: {unix_socket_directories: .}}"
    process = RunningProcess(
        ["patroni", "/p.yml"], {}, files={"/p.yml": config, **files}, folder=folder
    )
    variables = system_named("patroni").discovery.variables(process)
    assert variables.get("patroni_socket_dir") == expected


@pytest.mark.parametrize(
    ("config", "environment", "nodes", "needed"),
    [
        ("etcd3: {hosts: 'e1:2379,e2:2379,e3:2379'}", {}, 3, 1),
        ("raft: {self_addr: 'a:2221', partner_addrs: ['b:2222', 'c:2223']}", {}, 3, 2),
        ("raft: {self_addr: 'a:2221', partner_addrs: ['a:2221', 'b:1', 'c:1']}", {}, 3, 2),
        ("", {"SELF_ADDR": "a:2221", "PARTNER_ADDRS": "'b:2222','c:2223'"}, 3, 2),
        ("raft: {self_addr: 'a:2221', partner_addrs: ['b:2221', 'controller:2221']}", {}, 2, 1),
        ("raft: {self_addr: 'a:2221', partner_addrs: ['b:2221']}", {}, 2, 2),
        ("", {"SELF_ADDR": "a:2221"}, 1, 1),
    ],
)
def test_the_built_in_raft_needs_a_majority_of_its_members(
    config: str, environment: dict[str, str], nodes: int, needed: int
) -> None:
    variables = discovered(config, **{f"PATRONI_RAFT_{k}": v for k, v in environment.items()})
    assert system_named("patroni").votes(node("n1", **variables)).to_go_on(nodes) == needed
    assert variables["patroni_store_port"] == (2379 if "etcd" in config else 2221)


@pytest.mark.parametrize(
    ("config", "environment", "ports"),
    [
        ("consul: {host: 'c1:8501'}", {}, (8501, 8300)),
        ("consul: {url: 'https://consul.example'}", {}, (8500, 8300)),
        ("consul: {register_service: true}", {}, (8500, 8300)),
        ("", {"PATRONI_CONSUL_HOST": "127.0.0.1:8600"}, (8600, 8300)),
        ("zookeeper: {hosts: ['z1:2182', 'z2:2182']}", {}, (2182, 2888)),
        ("", {"PATRONI_ZOOKEEPER_HOSTS": "'z1','z2'"}, (2181, 2888)),
        ("etcd3: {host: 'e1:2479'}", {}, (2479, None)),
        ("", {}, (None, None)),
    ],
)
def test_the_ports_of_each_dcs_are_found(config, environment, ports) -> None:
    variables = discovered(config, **environment)
    assert (variables.get("patroni_store_port"), variables.get("patroni_store_peer_port")) == ports
