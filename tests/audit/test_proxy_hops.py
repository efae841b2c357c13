"""The audit asks running proxies for their servers, and compares the hops of all hosts."""

import re
import shlex
import socket
import subprocess
from base64 import b64encode
from dataclasses import dataclass, field
from fnmatch import fnmatch
lazy from pathlib import Path

import pytest

from raftfleet.audit.proxies.hosts import read_proxies
from raftfleet.domain.audit import Gap, Hazard
from raftfleet.transport import Command, Exited
from raftfleet.util.waiting import wait_until
from tests.discovery.test_proxies import VIP, OneProcess

from .helpers import findings_of
from .test_proxies import (
    ADDRESSES,
    ALL,
    CHECK,
    DEFAULTS,
    MISSES,
    PRIMARY,
    audit_hosts,
    listen,
    outcomes,
    servers,
)

DOWN, BOOT, ALONE, LOGINS = (
    "proxy-down",
    "proxy-not-started-at-boot",
    "proxy-without-standby",
    "proxy-logins-differ",
)
COMMANDS = {
    "haproxy": "/usr/sbin/haproxy -f /haproxy.cfg -S /master.sock",
    "pgbouncer": "/usr/sbin/pgbouncer /pgbouncer.ini",
    "keepalived": "/usr/sbin/keepalived -f /keepalived.conf",
}
POOLER = "[databases]\n* = host=127.0.0.1\n[pgbouncer]\nlisten_addr = *\nauth_file = /users\n"
FILES = {
    "/haproxy.cfg": listen(PRIMARY, DEFAULTS, servers(1, 2, 3, port=6432)),
    "/pgbouncer.ini": POOLER,
    "/keepalived.conf": VIP,
    "/users": '"app" "made-up-word"\n',
}
STOPPED = {"ActiveState": "inactive", "UnitFileState": "disabled"}
DISABLED = {"UnitFileState": "disabled"}


def encoded(text: str) -> str:
    return b64encode(text.encode()).decode()


@dataclass
class Host:
    """Responds to the scripts. ``units`` has the unusual properties of each program, or None without a unit."""

    units: dict = field(default_factory=lambda: {name: {} for name in COMMANDS})
    files: dict = field(default_factory=lambda: {**FILES})
    statistics: str = ""
    pacemaker: bool = False
    acts: list[str] = field(default_factory=list)
    host = "host"

    def run(self, command: Command, *, timeout: float) -> Exited:  # noqa: ARG002
        act, arguments = re.match(r"act=(\w+); set -- (.*)", command.line).groups()
        self.acts.append(act)
        lines = getattr(self, f"_{act}")(*shlex.split(arguments))
        return Exited(status=0, stdout="\n".join(lines).encode())

    def _list(self, *_):
        for pid, (name, unit) in enumerate(self.units.items(), 1):
            if "ActiveState" not in (unit or {}):
                yield f"process {pid} {name} {encoded(COMMANDS[name].replace(' ', chr(0)))}"
                reloaded = COMMANDS[name].replace(" ", " -sf 7 8 -x sockpair@4 ", 1)
                yield f"process 1{pid} {name} {encoded(reloaded.replace(' ', chr(0)))}"
            if unit is not None and "UnitFileState" not in unit:
                yield "enabled yes"

    def _units(self, *_):
        yield "pacemaker yes" * self.pacemaker
        for pid, (name, unit) in enumerate(self.units.items(), 1):
            properties = {
                "Id": f"{name}.service",
                "MainPID": 0 if "ActiveState" in (unit or STOPPED) and unit != {} else pid,
                "ActiveState": "active",
                "SubState": "",
                "ExecStart": f"{{ path=/x ; argv[]={COMMANDS[name].split()[0]} $OPTIONS ; pid=0 }}",
                "Environment": f'"OPTIONS={COMMANDS[name].partition(" ")[2]}"',
            } | (STOPPED if unit is None else unit)
            text = "\n".join(f"{key}={value}" for key, value in properties.items())
            yield f"unit {'no' if 'UnitFileState' in properties else 'yes'} {encoded(text)}"

    def _read(self, _pid, pattern):
        for path, text in self.files.items():
            if fnmatch(path, pattern):
                yield "denied" if text is None else f"file {encoded(path)} {encoded(text)}"

    def _resolve(self, *_):
        return ()

    def _ask(self, *_):
        yield f"response {encoded(self.statistics)}"


def stack(**changes: dict) -> dict[str, Host]:
    """Return three nodes' hosts, each with all three programs, and the changed units of some hosts."""
    hosts = {name: Host() for name in ("n1", "n2", "n3")}
    for name, units in changes.items():
        hosts[name].units |= units
    return hosts


def audit(hosts: dict[str, Host], **options):
    return audit_hosts({name: Host({}) for name in ADDRESSES} | hosts, **options)


@pytest.mark.covers(DOWN, BOOT, ALONE, LOGINS)
def test_a_healthy_stack_passes_and_is_no_hop_of_another_cluster() -> None:
    result = audit(stack())
    assert (outcomes(result), len(result.passed)) == ({}, 7)
    other = audit(stack(n2=dict.fromkeys(COMMANDS, STOPPED)), system="etcd")
    assert (outcomes(other), other.passed) == ({}, ())


def test_a_host_without_proxies_gets_one_command() -> None:
    installed = {"n1": Host(dict.fromkeys(COMMANDS, STOPPED))}
    assert (outcomes(audit(installed)), installed["n1"].acts) == ({}, ["list"])


def test_a_default_configuration_and_a_retired_proxy_are_no_hops() -> None:
    defaults = {
        "/haproxy.cfg": "global\n",
        "/pgbouncer.ini": "[pgbouncer]\nlisten_addr = localhost",
    }
    units = {"haproxy": {}, "pgbouncer": DISABLED, "keepalived": {"ActiveState": "inactive"}}
    retired = Host(dict.fromkeys(COMMANDS, STOPPED))
    result = audit({"n1": Host(units, defaults), "n2": retired})
    assert (outcomes(result), result.passed) == ({}, ())
    assert result.facts.shared.values["proxy_endpoints"] == []


@pytest.mark.parametrize(
    ("units", "text", "refuses"),
    [
        ({"keepalived": STOPPED}, "keepalived on n3 is stopped (keepalived.service)", ()),
        ({"haproxy": {"ActiveState": "failed"}}, "HAProxy on n3 has failed", ()),
        ({"haproxy": {"ActiveState": "activating", "SubState": "auto-restart"}}, "has failed", ()),
        ({"pgbouncer": STOPPED}, "PgBouncer on n3 is stopped", (Hazard.FAILOVER,)),
    ],
)
def test_a_hop_that_is_down_is_the_only_finding(units: dict, text: str, refuses: tuple) -> None:
    result = audit(stack(n3=units))
    assert outcomes(result) == {DOWN: "critical"}
    (finding,) = result.findings
    assert text in finding.observations[0]
    assert (finding.nodes, finding.refuses) == (("n3",), refuses)
    assert f"systemctl enable --now {next(iter(units))}.service" in finding.fix


def test_the_only_proxy_is_found_although_it_has_failed() -> None:
    host = Host(
        {"haproxy": {"ActiveState": "failed"}}, {"/haproxy.cfg": listen(PRIMARY, DEFAULTS, ALL)}
    )
    assert outcomes(audit({"n2": host})) == {DOWN: "critical"}


def test_a_program_that_is_not_installed_on_one_host() -> None:
    hosts = stack()
    del hosts["n3"].units["haproxy"], hosts["n2"].units["pgbouncer"]
    findings = findings_of(audit(hosts))
    assert findings[DOWN].critical
    assert "keepalived on n3 can take 192.0.2.100, but no HAProxy" in findings[DOWN].observations[0]
    assert "no node or known proxy listens on 192.0.2.2:6432" in findings[MISSES].observations[0]
    assert "start the pooler" in findings[MISSES].fix


@pytest.mark.parametrize(
    ("unit", "expected"),
    [(DISABLED, "critical"), ({"UnitFileState": "transient"}, "warning"), (None, "unchecked")],
)
def test_a_hop_has_to_start_at_boot(unit: dict | None, expected: str) -> None:
    """A container has no unit of its own, and the stopped unit of the package has the same files."""
    result = audit(stack(n2={"keepalived": unit}))
    assert outcomes(result) == {BOOT: expected}
    assert not result.unchecked_in_scope


@pytest.mark.parametrize("starter", ["pacemaker", "notify"])
def test_a_hop_that_is_started_on_demand_is_unchecked_unless_it_has_failed(starter: str) -> None:
    hosts = stack(n1={"haproxy": DISABLED}, n2={"haproxy": STOPPED}, n3={"haproxy": STOPPED})
    assert outcomes(audit(hosts)) == {DOWN: "critical", BOOT: "critical"}
    for host in hosts.values():
        host.pacemaker = starter == "pacemaker"
        host.files["/keepalived.conf"] = VIP.replace("{\n", f"{{\n {starter} /opt/script\n", 1)
    result = audit(hosts)
    assert outcomes(result) == {DOWN: "unchecked", BOOT: "unchecked"}
    assert not result.unchecked_in_scope
    hosts["n3"].units["haproxy"] = STOPPED | {"ActiveState": "failed"}
    assert outcomes(audit(hosts))[DOWN] == "critical"
    hosts["n1"].units["haproxy"] = hosts["n3"].units["haproxy"] = {}
    assert outcomes(audit(hosts)) == {DOWN: "critical"}


def balancer(config: str = listen(PRIMARY, DEFAULTS, ALL), *states: str) -> Host:
    """Return a host with HAProxy. Each of ``states`` is the status and the check's result of a server."""
    rows = [f"db,s{n},{state},1,192.0.2.{n}:5432" for n, state in enumerate(states, 1) if state]
    statistics = "\n".join(["# pxname,svname,status,check_status,weight,addr", *rows])
    return Host({"haproxy": {}}, {"/haproxy.cfg": config}, statistics)


def test_a_hop_without_a_standby() -> None:
    assert outcomes(audit({"lb1": balancer()})) == {ALONE: "warning"}
    assert outcomes(audit({"lb1": balancer()}, machine="shared")) == {}
    assert outcomes(audit({"lb1": balancer(), "lb2": balancer()})) == {}
    sidecar = balancer(listen(PRIMARY, DEFAULTS, ALL).replace(":5000", "127.0.0.1:5000"))
    assert outcomes(audit({"lb1": sidecar})) == {}
    hosts = stack()
    del hosts["n2"].units["keepalived"], hosts["n3"].units["keepalived"]
    assert "keepalived on n1" in findings_of(audit(hosts))[ALONE].items


UP, FAILS, REFUSED = "UP,L7OK", "DOWN,L7STS", "DOWN,L4CON"
OPAQUE = " option external-check\n"
TWO = servers(1, 2)


@pytest.mark.parametrize(
    ("check", "lines", "states", "expected", "text"),
    [
        (OPAQUE, ALL, (UP, FAILS, FAILS), {}, ""),
        (OPAQUE, ALL, (UP, REFUSED, REFUSED), {}, ""),
        (OPAQUE, ALL, (FAILS, UP, UP), {}, ""),
        (OPAQUE, ALL, ("UP 1/3,INI",) * 3, {CHECK: "unchecked"}, ""),
        (OPAQUE, ALL, (UP, FAILS, UP), {CHECK: "warning"}, "reports n1, n3 as up"),
        (OPAQUE, TWO, (UP, FAILS), {MISSES: "critical"}, "has no server for n3"),
        (OPAQUE, TWO, (), {MISSES: "warning", CHECK: "unchecked"}, "has no server for n3"),
        (PRIMARY, TWO, (FAILS, UP), {MISSES: "critical"}, "has no server for n3"),
        (PRIMARY, ALL, (UP, FAILS), {MISSES: "critical"}, "has not loaded it"),
        (PRIMARY, TWO, (UP, FAILS, FAILS), {MISSES: "critical"}, "a restart removes it"),
        (PRIMARY, ALL, (UP, FAILS, "MAINT,"), {MISSES: "critical"}, "that is disabled"),
        (PRIMARY, ALL, (UP, FAILS, REFUSED), {MISSES: "warning"}, "cannot connect"),
        (OPAQUE, " server s1 n1:5432 resolvers dns\n", (UP,), {MISSES: "unchecked"}, ""),
        (PRIMARY, TWO + " server s3 $THIRD\n", (UP, FAILS, FAILS), {}, ""),
        (PRIMARY, TWO + " server s3 192.0.2.3:5432 disabled\n", (UP, FAILS, FAILS), {}, ""),
    ],
)
def test_the_running_proxy_decides(check, lines, states, expected: dict, text: str) -> None:
    host = balancer(listen(check, DEFAULTS, lines), *states)
    result = audit({"lb1": host, "lb2": host})
    assert outcomes(result) == expected
    assert all(text in finding.observations[0] for finding in result.findings)


def test_a_name_for_reads_exempts_nothing() -> None:
    host = balancer(
        listen(OPAQUE, DEFAULTS, TWO, name="db").replace(
            "listen db", "frontend pg_ro\n bind :1\n default_backend db\nbackend db"
        )
    )
    assert outcomes(audit({"lb1": host, "lb2": host}))[MISSES] == "unchecked"
    host.statistics = balancer("", UP, FAILS).statistics
    assert outcomes(audit({"lb1": host, "lb2": host})) == {MISSES: "critical"}


def test_a_listener_in_front_of_an_unknown_pooler_is_unchecked() -> None:
    result = audit({"lb1": balancer(FILES["/haproxy.cfg"])})
    assert outcomes(result)[MISSES] == "unchecked"
    assert {entry.gap for entry in result.unchecked} == {Gap.OUT_OF_SCOPE}


SCRAM = '"app" "SCRAM-SHA-256$4096:{}$stored:server"\n'


@pytest.mark.parametrize(
    ("current", "other", "settings", "expected"),
    [
        ('"app" "made-up-word"\n"b" "c"', '; old\n"b" "c"\n"app"  "made-up-word" ""', "", None),
        ('"app" "made-up-word"', '"app" "made-up-old"', "", "critical"),
        ('"app" "made-up-word"', "", "", "critical"),
        (SCRAM.format("made-up-1"), SCRAM.format("made-up-2"), "", "critical"),
        (SCRAM.format("made-up-1"), '"app" "made-up-word"', "", "warning"),
        ("", '"app" "made-up-word"', "", "warning"),
        ('"app" "made-up-word"', '"app" "made-up-old"', "admin_users = app", "warning"),
        ('"app" "made-up-word"', "", "auth_user = lookup", None),
        ('"lookup" "made-up-word"', "", "auth_user = lookup\nadmin_users = lookup", "critical"),
        ('"app" "made-up-word"', None, "", "unchecked"),
    ],
)
def test_the_logins_of_poolers(current, other, settings: str, expected: str | None) -> None:
    hosts = stack()
    for name, host in hosts.items():
        host.files |= {
            "/users": other if name == "n3" else current,
            "/pgbouncer.ini": POOLER + settings,
        }
    result = audit(hosts)
    assert outcomes(result) == ({LOGINS: expected} if expected else {})
    for finding in result.findings:
        assert (finding.items, bool(finding.refuses)) == (("PgBouncer on n3",), finding.critical)
    assert "made-up" not in str(result)


def test_the_databases_of_poolers() -> None:
    hosts = stack()
    hosts["n2"].files["/pgbouncer.ini"] = POOLER.replace("* =", "other =")
    assert "it has no database *" in findings_of(audit(hosts))[LOGINS].observations[0]


@pytest.mark.needs("haproxy")
@pytest.mark.parametrize("socket_of", ["master", "worker"])
def test_a_real_haproxy_reports_its_servers_after_a_large_file(
    tmp_path: Path, socket_of: str
) -> None:
    with socket.create_server(("127.0.0.1", 0)) as node, socket.socket() as closed:
        closed.bind(("127.0.0.1", 0))
        up, down = node.getsockname(), closed.getsockname()
        path = tmp_path / "haproxy.cfg"
        loaded = (
            f"global\n stats socket {tmp_path}/s\n" * (socket_of == "worker")
            + f"#{'-' * 99}\n" * 11_000
            + f"listen db\n bind {tmp_path}/db\n default-server check inter 50 fall 1\n"
            + f" server up 127.0.0.1:{up[1]}\n server down 127.0.0.1:{down[1]}\n"
        )
        path.write_text(loaded)
        options = ["-W", "-S", f"{tmp_path}/m,mode,600"] * (socket_of == "master")
        with subprocess.Popen(["haproxy", "-db", "-q", "-f", path, *options]) as proxy:
            try:
                assert wait_until((tmp_path / "db").exists, 20, 0.05)
                path.write_text(f"{loaded} server new 127.0.0.1:1\n bind 127.0.0.1:5000\n")

                def backend():
                    host = read_proxies("lb1", "127.0.0.1", OneProcess(proxy.pid))
                    return host.listeners["HAProxy"][0].backend

                assert wait_until(
                    lambda: backend().results == ((up, "passes"), (down, "unreachable")), 20, 0.05
                )
                assert backend().unused == ((("127.0.0.1", 1), "unloaded"),)
            finally:
                proxy.terminate()
