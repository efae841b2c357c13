"""The shipped descriptions read ports, TLS files and log files from a node's configuration."""

from dataclasses import replace
from fnmatch import fnmatch
from typing import Any

import pytest

from raftfleet.errors import UsageError
from raftfleet.systems import system_named
from raftfleet.systems.described.config_formats import parse_config
from raftfleet.systems.protocol import RunningProcess


def discovered(system: str, command: str, files: dict[str, str], **more: Any) -> dict[str, object]:
    """Return the variables of a node with this command line, on a host that has these files."""
    discovery = system_named(system).discovery
    assert discovery
    arguments = [more.pop("title")] if "title" in more else command.split()
    process = RunningProcess(arguments, more, folder="/srv", started_with=command.split())
    for _ in range(3):
        wanted = discovery.config_files(process)
        read = {path: text for path, text in files.items() if any(fnmatch(path, w) for w in wanted)}
        process = replace(process, files={**process.files, **read})
    return dict(discovery.variables(process))


@pytest.mark.parametrize("system", ["patroni", "redis", "galera", "nats", "zookeeper"])
def test_unreadable_files_leave_the_defaults(system: str) -> None:
    assert discovered(system, f"{system} /etc/db.conf", {}).items() <= {("redis_port", 6379)}


PATRONI = """
log: {dir: /var/log/patroni}
restapi: {listen: "10.0.0.1:8009", certfile: tls/server.crt, keyfile: /tls/key, cafile: /tls/ca.crt}
etcd3: {hosts: ["10.0.0.1:12379"]}
postgresql: {listen: "*:5433", data_dir: /data, parameters: {unix_socket_directories: "."}}
"""


def test_patroni_with_tls_and_a_log_file() -> None:
    assert discovered("patroni", "python3 /bin/patroni /p.yml", {"/p.yml": PATRONI}) == {
        "patroni_port": 8009,
        "patroni_postgresql_port": 5433,
        "patroni_store_port": 12379,
        "patroni_socket_dir": "/data/.",
        "patroni_logs": "/var/log/patroni/patroni.log",
        "api_address": "10.0.0.1",
        "api_scheme": {"api": "https"},
        "api_ca_file": "/tls/ca.crt",
        "api_host_ca_file": "/tls/ca.crt",
        "api_server_cert_file": "/srv/tls/server.crt",
        "api_host_key_file": "/tls/key",
    }


def test_patroni_with_a_directory_and_environment_variables() -> None:
    files = {"/conf/a.yml": PATRONI, "/data/postmaster.pid": "7\n/data\n0\n6000\n/tmp/pg\n*\n"}
    environment = {
        "PATRONI_RESTAPI_LISTEN": "0.0.0.0:9",
        "PATRONI_RESTAPI_VERIFY_CLIENT": "required",
    }
    variables = discovered("patroni", "patroni /conf", files, **environment)
    assert "api_address" not in variables
    assert variables["patroni_port"] == 9
    assert variables["patroni_postgresql_port"] == 6000
    assert variables["patroni_socket_dir"] == "/tmp/pg"
    assert variables["api_host_cert_file"] == "/srv/tls/server.crt"


@pytest.mark.parametrize(
    ("settings", "host"),
    [
        ("listen: '10.0.0.1,127.0.0.1:5432'", None),
        ("listen: '[fd00::1]:5432'", "fd00::1"),
        ("listen: db1", "db1"),
        ("listen: db1, use_unix_socket: true, parameters: {unix_socket_directories: /s}", "/s"),
    ],
)
def test_patronis_own_login_to_postgresql(settings: str, host: str | None) -> None:
    login = "authentication: {superuser: {username: admin, password: 1234}}"
    files = {"/p.yml": f"postgresql: {{{settings}, {login}}}"}
    variables = discovered("patroni", "patroni /p.yml", files)
    assert (variables["patroni_sql_user"], variables["patroni_password"]) == ("admin", "1234")
    assert variables.get("patroni_sql_host") == host
    variables = discovered("patroni", "patroni /p.yml", files, PATRONI_SUPERUSER_PASSWORD="other")
    assert variables["patroni_password"] == "other"


def test_postgresql_without_a_socket_is_reached_over_tcp() -> None:
    files = {"/p.yml": PATRONI, "/data/postmaster.pid": "7\n/data\n0\n6000\n\n*\n"}
    assert discovered("patroni", "patroni /p.yml", files)["patroni_socket_dir"] == "localhost"


def test_redis_with_tls_in_an_included_file() -> None:
    files = {
        "/r.conf": "port 6379\n# tls-port 1\ninclude /tls.conf\n",
        "/tls.conf": 'port 0\ntls-port 6380\ntls-cert-file "/r.crt"\ntls-auth-clients no\n',
    }
    assert discovered("redis", "redis-server /r.conf", files, title="redis-server *:6380") == {
        "redis_port": 6380,
        "api_scheme": {"redis": "https"},
        "api_server_cert_file": "/r.crt",
    }


@pytest.mark.parametrize(
    ("command", "more"),
    [
        ("redis-server", {"title": "redis-server *:7000 [cluster]"}),
        ("redis-server /cluster.conf", {}),
        ("redis-server --cluster-enabled yes", {}),
    ],
)
def test_redis_cluster_is_refused(command: str, more: dict[str, str]) -> None:
    with pytest.raises(UsageError, match="Redis Cluster"):
        discovered("redis", command, {"/cluster.conf": "cluster-enabled yes\n"}, **more)


def test_a_sentinel_has_the_name_of_its_master() -> None:
    files = {"/s.conf": "port 5000\nsentinel monitor orders 10.0.0.1 6379 2\nsentinel myid 1\n"}
    assert discovered("redis-sentinel", "redis-sentinel /s.conf", files) == {
        "redis_sentinel_port": 5000,
        "redis_sentinel_name": "orders",
        "redis_sentinel_logs": "output",
    }


def test_zookeeper_finds_its_own_entry_in_the_dynamic_configuration() -> None:
    files = {
        "/zoo.cfg": "tickTime=500\ndataDir=/zk\ndynamicConfigFile=/dynamic\n",
        "/dynamic": "server.1=a:1:2;3\nserver.2=[2001:db8:1:2::2]:2889:3889:participant;0.0.0.0:2182\n",
        "/zk/myid": "2\n",
    }
    assert discovered("zookeeper", "java -cp x QuorumPeerMain /zoo.cfg", files) == {
        "zookeeper_client_port": 2182,
        "zookeeper_quorum_port": 2889,
        "zookeeper_election_port": 3889,
        "zookeeper_members": "[2001:db8:1:2::2]:2889 a:1",
        "zookeeper_data_dir": "/zk",
        "zookeeper_tick_time": 500,
    }


def test_zookeeper_with_a_static_configuration() -> None:
    files = {"/zoo.cfg": "clientPort=2182\ndataDir=/zk\nserver.1=a:1:2\n", "/zk/myid": "1"}
    command = "java -Dzookeeper.log.dir=/log -Dzookeeper.root.logger=INFO,ROLLINGFILE Main /zoo.cfg"
    variables = discovered("zookeeper", command, files)
    assert variables["zookeeper_client_port"] == 2182
    assert variables["zookeeper_logs"] == "/log/zookeeper*.log"


def test_galera_follows_included_directories() -> None:
    files = {
        "/etc/mysql/my.cnf": "[client-server]\nsocket = /a.sock\n!includedir /etc/mysql/conf.d/\n",
        "/etc/mysql/conf.d/z.cnf": "[mysqld]\nsocket=/b.sock\n",
    }
    assert discovered("galera", "mariadbd", files) == {"galera_socket": "/b.sock"}


def test_nats_with_an_included_file_and_options() -> None:
    files = {
        "/etc/n.conf": "listen: 0.0.0.0:4333\nhttps_port=8333\ninclude ./tls.conf\ncluster { port: 6333 }",
        "/etc/./tls.conf": 'tls {\n cert_file: "/n.crt"\n verify: false\n}',
    }
    assert discovered("nats", "nats-server -c /etc/n.conf -l /n.log", files) == {
        "nats_port": 4333,
        "nats_monitoring_port": 8333,
        "nats_cluster_port": 6333,
        "nats_logs": "/n.log",
        "api_scheme": {"client": "https", "monitoring": "https"},
        "api_server_cert_file": "/n.crt",
    }


@pytest.mark.parametrize(
    ("text", "config"),
    [
        ("a: 1, b = x # c: 2\n// d: 3\ne:4", {"a": "1", "b": "x", "e": "4"}),
        ('listener "tcp" {\n address = "[::]:1"\n}', {"listener": {"tcp": {"address": "[::]:1"}}}),
        (
            "a {b: [\n x://h:1\n {c: 2}]} d: [::1]:5",
            {"a": {"b": ["x://h:1", {"c": "2"}]}, "d": "[::1]:5"},
        ),
        ('{"a": {"b": 1}, "c": "x"}', {"a": {"b": "1"}, "c": "x"}),
        ("listen: localhost:4222\nhttp: :8222", {"listen": "localhost:4222", "http": ":8222"}),
        ("a { b: [", {"a": {"b": []}}),
    ],
)
def test_nested_blocks_are_parsed(text: str, config: dict[str, object]) -> None:
    assert parse_config("blocks", [text]) == config


def test_zookeeper_ignores_a_malformed_number() -> None:
    files = {"/zoo.cfg": "tickTime=500\nsyncLimit=5s\n"}
    assert discovered("zookeeper", "java Main /zoo.cfg", files) == {"zookeeper_tick_time": 500}
