"""`init` reads proxy configurations as people save them, and proposes the addresses that take writes."""

import os
import shutil
import subprocess
from dataclasses import replace
from fnmatch import fnmatch
lazy from pathlib import Path

import msgspec
import pytest

from raftfleet.audit.proxies import haproxy, keepalived, pgbouncer
from raftfleet.audit.proxies.hosts import ProxyHost, read_proxies
from raftfleet.audit.proxies.listeners import Backend, ConfigError, Files, Listener, Service
from raftfleet.audit.proxies.routes import ClientPort
from raftfleet.discovery.proxies.endpoints import Proposal, propose
from raftfleet.errors import TaskError
from raftfleet.transport import Command, LocalOptions, make_transport
lazy from raftfleet.transport.protocol import Outcome

ADDRESSES = {"n1": "192.0.2.1", "n2": "192.0.2.2", "lb1": "192.0.2.8", "lb2": "192.0.2.9"}
PORTS = [ClientPort("n1", "n1", 5432), ClientPort("n2", "n2", 5432)]
SERVERS = " server a 192.0.2.1:5432 check port 8008\n server b 192.0.2.2:5432 check port 8008\n"
VIP = "vrrp_instance VI_1 {\n virtual_ipaddress {\n 192.0.2.100/24 dev eth0\n }\n}\n"


def files(texts: dict[str, str]) -> Files:
    return lambda pattern: [item for item in sorted(texts.items()) if fnmatch(item[0], pattern)]


def listeners_of(product: str, text: str) -> tuple[Listener, ...]:
    parser = {"HAProxy": haproxy, "PgBouncer": pgbouncer, "keepalived": keepalived}[product]
    return tuple(parser.listeners([product, "-f", "/c"], files({"/c": text})))


def proposal(ports: list[ClientPort] = PORTS, **configs: dict[str, str]) -> Proposal:
    hosts = [
        ProxyHost(
            name,
            address,
            frozenset({name, address, f"2001:db8::{address[-1]}"}),
            {
                product: listeners_of(product, text)
                for product, text in configs.get(name, {}).items()
            },
            {"db1.example": frozenset({"192.0.2.1"})},
        )
        for name, address in ADDRESSES.items()
    ]
    return propose(hosts, ports, {"n1", "n2"})


def without_backends(listeners) -> list[Listener]:
    return [
        msgspec.structs.replace(listener, backend=Backend(), service=Service())
        for listener in listeners
    ]


def addresses(found: Proposal) -> dict[str, str]:
    return {name: entry["address"] for name, entry in found.endpoints.items()}


PATRONI = f"""\
global
    stats socket /run/haproxy/admin.sock mode 660   # don't remove
defaults
    mode tcp
listen stats
    mode http
    bind *:7000
    stats uri /
listen postgres   # the application's address
    bind *:5000
    option httpchk OPTIONS /primary
{SERVERS}
listen reports
    bind *:5001
    option httpchk
    http-check send meth GET uri /replica?lag=100MB
{SERVERS}
#listen old
#    bind *:5002
listen web
    bind *:80
    server a 192.0.2.1:8080
"""


@pytest.mark.parametrize("newline", ["\n", "\r\n"])
def test_only_the_pool_of_the_primary_is_proposed(newline: str) -> None:
    found = proposal(lb1={"HAProxy": PATRONI.replace("\n", newline)})
    assert found.endpoints == {"postgres": {"address": "192.0.2.8:5000"}}
    assert found.notes == (
        "endpoint postgres: 192.0.2.8:5000, HAProxy on lb1, port 5000 (postgres)",
        (
            "not an endpoint: HAProxy on lb1, port 5001 (reports) selects replicas, which reject "
            "writes: its health check uses /replica"
        ),
    )


@pytest.mark.parametrize(
    ("config", "expected"),
    [
        (f"frontend f\n bind :::5000 v4v6\n default_backend b\nbackend b\n{SERVERS}", ["192.0.2.8:5000"]),
        (f"backend b\n{SERVERS}frontend f\n bind [2001:DB8::8]:1\n use_backend b if x", ["[2001:db8::8]:1"]),
        (f"defaults d\n default_backend b\ndefaults\nfrontend f from d\n bind :1\nbackend b\n{SERVERS}", ["192.0.2.8:1"]),
        (f"listen l\n bind ipv4@192.0.2.8:1,/run/pg.sock,:2\n{SERVERS}", ["192.0.2.8:1", "192.0.2.8:2"]),
        (f"listen l 0.0.0.0:1\n{SERVERS}", ["192.0.2.8:1"]),
        (f'global\n setenv P 7\nlisten l\n bind "${{IP-*}}:$P"\n bind "$UNSET:8"\n{SERVERS}', ["192.0.2.8:7"]),
        ("listen l\n bind :5432\n server a db1.example check", ["192.0.2.8:5432"]),
        ("listen l\n bind :5430\n server a n1:+2", ["192.0.2.8:5430"]),
        ("listen l\n bind :1\n server a 2001:db8:0::1:5432", ["192.0.2.8:1"]),
        ("listen l\n bind :1\n server-template db 3 db1.example:5432", ["192.0.2.8:1"]),
        ("listen l\n bind :1\n server a 198.51.100.1:5432", []),
        ("listen l\n bind :1\n server loop 127.0.0.1:1", []),
        (f"listen l\n disabled\n bind :1\n{SERVERS}", []),
        (f"listen pg_ro\n bind :1\n{SERVERS}", []),
        (f"listen l\n bind :1\n option tcp-check\n tcp-check send ROLE\n tcp-check expect string role:slave\n{SERVERS}", []),
        (f"defaults\n option httpchk /read-only\nlisten l\n bind :1\n{SERVERS}", []),
        (f"listen l\n bind :1\n option httpchk /master\n http-check expect status 503\n{SERVERS}", []),
        (f"listen no-replica\n bind :1\n option httpchk /master\n{SERVERS}", ["192.0.2.8:1"]),
    ],
)  # fmt: skip
def test_forms_of_haproxy(config: str, expected: list[str]) -> None:
    assert list(addresses(proposal(lb1={"HAProxy": config})).values()) == expected


def test_tls_is_proposed_if_clients_have_to_use_it() -> None:
    secure = [ClientPort("n1", "n1", 5432, tls=True)]
    config = (
        f"listen passes\n bind :1\n{SERVERS}listen ends\n bind :2 ssl crt /p\n{SERVERS}"
        f"listen begins\n bind :3\n default-server ssl\n{SERVERS}"
    )
    endpoints = proposal(secure, lb1={"HAProxy": config}).endpoints
    assert [name for name, entry in endpoints.items() if "options" in entry] == ["passes", "ends"]


def test_a_loopback_listener_is_reached_through_its_host() -> None:
    config = {"HAProxy": f"listen local\n bind 127.0.0.1:5000\n{SERVERS}"}
    found = proposal(n1=config, lb1=config)
    assert found.endpoints == {"local": {"address": "127.0.0.1:5000", "via": "n1"}}
    assert "HAProxy on lb1, port 5000 (local) listens only on loopback" in found.notes[-1]


def test_two_load_balancers_are_two_endpoints_unless_they_share_a_virtual_address() -> None:
    alone, shared = {"HAProxy": PATRONI}, {"HAProxy": PATRONI, "keepalived": VIP}
    assert addresses(proposal(lb1=alone, lb2=alone)) == {
        "postgres": "192.0.2.8:5000",
        "postgres-2": "192.0.2.9:5000",
    }
    assert addresses(proposal(lb1=shared, lb2=shared)) == {"postgres": "192.0.2.100:5000"}


def test_a_virtual_address_leads_to_the_nodes_unless_it_serves_another_proxy() -> None:
    assert addresses(proposal(n1={"keepalived": VIP})) == {"VI_1": "192.0.2.100:5432"}
    other = {"keepalived": VIP, "HAProxy": "listen api\n bind :8443\n server a 192.0.2.1:6443"}
    assert proposal(n1=other, lb1={"keepalived": VIP}).endpoints == {}


POOLER = "[databases]\npostgres = host=/run/postgresql\nshop =\n[pgbouncer]\nlisten_addr = *\n"


def test_a_chain_from_a_virtual_address_through_haproxy_and_pgbouncer() -> None:
    node = {"HAProxy": PATRONI.replace("5432", "6432"), "PgBouncer": POOLER, "keepalived": VIP}
    found = proposal(n1={"PgBouncer": POOLER}, n2={"PgBouncer": POOLER}, lb1=node)
    expected = {"postgres": {"address": "192.0.2.100:5000", "options": {"dbname": "shop"}}}
    assert found.endpoints == expected
    assert addresses(proposal(n1=node, n2=node)) == {"postgres": "192.0.2.100:5000"}


def test_a_pooler_that_cannot_follow_a_failover_is_explained() -> None:
    (note,) = proposal(n1={"PgBouncer": POOLER}).notes
    assert note.endswith("(database shop) leads only to the node on its own host")


def test_a_pooler_in_front_of_haproxy_inherits_which_pool_is_read_only() -> None:
    pooler = (
        "[databases]\nshop = host=127.0.0.1 port=5000\nreports = host=localhost port=5001\n"
        "[pgbouncer]\nlisten_addr = 192.0.2.8\n"
    )
    found = proposal(lb1={"PgBouncer": pooler, "HAProxy": PATRONI.replace("*:", "127.0.0.1:")})
    assert found.endpoints == {"shop": {"address": "192.0.2.8:6432", "options": {"dbname": "shop"}}}


def test_the_files_of_pgbouncer() -> None:
    read = files(
        {
            "/p.ini": ";; a\r\n[databases]\r\n;old = host=x\r\n%include /db.ini\r\n[PgBouncer]\r\n"
            "listen_addr = ::1, 192.0.2.8\r\nlisten_port=6000\r\n",
            "/db.ini": "* = host='a,b' password='x port=1' port=5433\n",
        }
    )
    found = pgbouncer.listeners(["pgbouncer", "/p.ini", "-u", "postgres", "-d"], read)
    servers = (("a", 5433), ("b", 5433))
    assert without_backends(found) == [
        Listener("pgbouncer", at, 6000, servers) for at in ("::1", "192.0.2.8")
    ]
    with pytest.raises(ConfigError, match="includes itself"):
        list(pgbouncer.listeners(["pgbouncer", "/p"], files({"/p": "%include /p"})))


def test_the_files_of_keepalived() -> None:
    read = files(
        {
            "/etc/keepalived/keepalived.conf": "! comment {\r\n$VIP=2001:db8::100\r\n"
            'vrrp_script s { script "test a # {" }\r\ninclude conf.d/*.conf\r\ninclude none/*\r\n',
            "/etc/keepalived/conf.d/a.conf": "vrrp_instance db\n{\n unicast_peer { 192.0.2.9 }\n"
            " virtual_ipaddress {\n # 192.0.2.99\n ${VIP}/64\n @lb1 192.0.2.100 }\n}\n",
            "/etc/keepalived/conf.d/b.conf": "virtual_server 192.0.2.100 5432 {\n"
            " real_server 192.0.2.1 5432 { TCP_CHECK { connect_port 1 } }\n}\n"
            "virtual_server fwmark 1 {\n}\n",
        }
    )
    assert without_backends(keepalived.listeners(["keepalived", "--dont-fork", "-D"], read)) == [
        Listener("db", "2001:db8::100"),
        Listener("db", "192.0.2.100"),
        Listener("virtual_server", "192.0.2.100", 5432, (("192.0.2.1", 5432),)),
    ]


class OneProcess:
    """The local machine, on which only one process is visible, and sudo is refused."""

    host = "lb1"

    def __init__(self, pid: int, prefix: str = "") -> None:
        self._pid, self._prefix = pid, prefix

    def run(self, command: Command, *, timeout: float) -> Outcome:
        if command.become:
            raise TaskError("sudo: a password is required")
        line = command.line.replace("/proc/[0-9]*/", f"/proc/{self._pid}/")
        local = make_transport("lb1", LocalOptions())
        return local.run(
            replace(command, line=f"{self._prefix} sh -s"), timeout=timeout, stdin=line.encode()
        )


def test_the_host_script_reads_every_file_of_a_process_and_reports_a_denied_one(
    tmp_path: Path,
) -> None:
    (tmp_path / "conf d").mkdir()
    (tmp_path / "main.cfg").write_text("frontend f\n bind :5000\n default_backend b\n")
    (tmp_path / "conf d/b.cfg").write_text("backend b\n server a 192.0.2.1:5432\n")
    (tmp_path / "conf d/b.cfg.bak").write_text("backend b\n server a 192.0.2.77:5432\n")
    (tmp_path / "haproxy").symlink_to(shutil.which("sh"))
    words = ["./haproxy", "-c", "echo; read line", "-f", "main.cfg", "-f", f"{tmp_path}/conf d"]
    with subprocess.Popen(
        words, cwd=tmp_path, stdin=subprocess.PIPE, stdout=subprocess.PIPE
    ) as fake:
        fake.stdout.readline()
        found = read_proxies("lb1", "192.0.2.8", OneProcess(fake.pid))
        assert found.listeners.keys() == {"HAProxy"}
        assert without_backends(found.listeners["HAProxy"]) == [
            Listener("f", "", 5000, (("192.0.2.1", 5432),))
        ]
        (tmp_path / "main.cfg").chmod(0)
        unprivileged = "setpriv --bounding-set=-all" if os.geteuid() == 0 else ""
        (problem,) = read_proxies("lb1", "192.0.2.8", OneProcess(fake.pid, unprivileged)).problems
    assert problem.startswith(
        "HAProxy runs on lb1, but the login user is not permitted to read main.cfg"
    )
