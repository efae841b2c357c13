"""Detection of watchdog devices. Regular files stand in for the devices, so no test can reset a machine."""

import os
import subprocess
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path, PurePosixPath

import pytest

from raftfleet.cluster.hosts.host_shell import HostShell
from raftfleet.cluster.inspection.watchdogs import Watchdog, Watchdogs
from raftfleet.cluster.supervisors import external_supervisor
from raftfleet.domain.values import NodeIdentity
from raftfleet.systems import Node, system_named
from raftfleet.transport import LocalOptions, make_transport
lazy from tests.testing.test_project import Make

needs_root = pytest.mark.skipif(os.geteuid() != 0, reason="it needs root")
NOBODY = 65534
IDLE = "echo ready; read -r _"
HOLDS_STAND_IN = (
    f"mount -t tmpfs tmpfs /dev && : >/dev/watchdog1 && exec 3</dev/watchdog1 && {IDLE}"
)


@contextmanager
def running(*command: str | Path) -> Iterator[int]:
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE) as process:
        assert process.stdout is not None
        assert process.stdout.readline() == b"ready\n"
        yield process.pid


def watchdog_of(pid: int, system_name: str, state: Path, **variables: str) -> Watchdog | None:
    system = system_named(system_name)
    commands = {"start": "true", "pid": f"echo {pid}"}
    identity = NodeIdentity(name="n1", id="1", address="127.0.0.1", machine="local")
    node = Node(identity, PurePosixPath("/"), {"raft_commands": commands, **variables})
    transport = make_transport("n1", LocalOptions())
    supervisor = external_supervisor(system, node, "raft")
    shell = HostShell(node, "raft", transport, root=str(state), supervisor=supervisor)
    return Watchdogs().of(system, shell)


@needs_root
def test_an_open_device_is_detected_for_any_product(tmp_path: Path) -> None:
    with running("unshare", "--mount", "sh", "-c", HOLDS_STAND_IN) as pid:
        watchdog = watchdog_of(pid, "etcd", tmp_path)
        assert watchdog == Watchdog("n1", "holds the watchdog device /dev/watchdog1", allowed=False)
        watchdog = watchdog_of(pid, "etcd", tmp_path, allow_host_reset="true")
        assert watchdog is not None
        assert watchdog.allowed
    with running("sh", "-c", IDLE) as pid:
        assert watchdog_of(pid, "etcd", tmp_path) is None


@pytest.mark.parametrize(
    ("config", "device"),
    [
        ({}, "/dev/watchdog"),
        ({"watchdog": None}, "/dev/watchdog"),
        ({"watchdog": {"mode": "Required", "device": "/dev/watchdog1"}}, "/dev/watchdog1"),
        ({"watchdog": {"mode": "off"}}, ""),
        ({"watchdog": {"mode": False}}, ""),  # YAML reads an unquoted `off` as false
    ],
)
def test_patroni_uses_the_device_unless_its_mode_is_off(
    config: dict[str, object], device: str
) -> None:
    assert system_named("patroni").watchdog_device(config) == device


def test_files_of_a_configuration_directory_are_merged_in_order(tmp_path: Path) -> None:
    device = tmp_path / "stand-in"
    (tmp_path / "a.yml").write_text(f"watchdog: {{mode: off, device: {device}}}")
    with running("sh", "-c", IDLE, tmp_path) as pid:
        device.touch()
        assert watchdog_of(pid, "patroni", tmp_path / "state") is None
        (tmp_path / "b.yml").write_text("watchdog: {mode: automatic}")
        assert f"{device} while it is leader" in str(
            watchdog_of(pid, "patroni", tmp_path / "state")
        )
        device.unlink()
        assert watchdog_of(pid, "patroni", tmp_path / "state") is None


@needs_root
@pytest.mark.parametrize(
    ("owner", "group", "mode", "opens"),
    [(0, 0, 0o660, False), (NOBODY, 0, 0o600, True), (0, 7, 0o660, True), (0, 7, 0o640, False)],
)
def test_a_device_counts_only_if_the_nodes_user_can_write_to_it(
    tmp_path: Path, owner: int, group: int, mode: int, opens: bool
) -> None:
    device, config = tmp_path / "stand-in", tmp_path / "patroni.yml"
    config.write_text(f"watchdog: {{device: {device}}}")
    device.touch()
    os.chown(device, owner, group)
    device.chmod(mode)
    user = ("setpriv", f"--reuid={NOBODY}", f"--regid={NOBODY}", "--groups=7,8")
    with running(*user, "sh", "-c", IDLE, config) as pid:
        assert (watchdog_of(pid, "patroni", tmp_path / "state") is not None) is opens


INVENTORY = """
    raft:
      vars: {raft_system: nats, raft_service: nats, raft_audit: false}
      hosts:
        n1: {ansible_host: 127.0.0.1}
        n2: {ansible_host: 127.0.0.2}
        n3: {ansible_host: 127.0.0.3}
"""


@pytest.mark.parametrize(
    ("words", "is_needed"),
    [
        ("crash", True),
        ("freeze-leader", True),
        ("hanging-disk -e victim=leader", True),
        ("crash -e allow_host_reset=true", False),
        ("crash --allow reset-hosts", False),
        ("crash -e victim=n2", False),
        ("d-rolling", False),
    ],
)
def test_the_plan_asks_for_consent_only_to_faults_that_would_reset_the_host(
    fleet_project: Make, monkeypatch: pytest.MonkeyPatch, words: str, is_needed: bool
) -> None:
    watchdog = Watchdog("n1", "holds the watchdog device", allowed="allow_host_reset" in words)
    monkeypatch.setattr("raftfleet.session.preflight.find_watchdogs", lambda _: {"n1": watchdog})
    for check in ("refusals", "privileges_missing_for", "unsupported_faults"):
        monkeypatch.setattr(f"raftfleet.session.preflight.Preflight.{check}", lambda *_: {})
    monkeypatch.setattr("raftfleet.commands.drill_plan.query_settings", lambda _: [])
    monkeypatch.setattr("raftfleet.commands.drill_plan._report_access", lambda *_: [])
    project = fleet_project({"hosts.yml": INVENTORY})
    for host in ("n1", "n2", "n3"):
        project.fake(host)
    victim = () if words == "d-rolling" else ("-e", "victim=leader")
    ran = project.run("drill", *victim, *words.split(), "--plan")
    assert ("`--allow reset-hosts` is needed" in ran.check().out) is is_needed
