"""An existing etcd is discovered and drilled with SSH, sudo and vault passwords, which never leak."""

import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from pathlib import Path
lazy import subprocess

import pytest

from raftfleet import sandbox
from raftfleet.inventory.vault_format import encrypt
from tests.e2e.conftest import Fleet, Output, only_in_soak
from tests.e2e.test_attach import HOSTS, allow, members, rules_on  # noqa: F401 - a fixture
from tests.e2e.test_cut_deploy import eventually
from tests.e2e.test_existing_cluster import on

pytestmark = pytest.mark.hosts

LOGIN, VAULT, VALUE = "login-canary-7d1", "vault-canary-2b9", "value-canary-c44"
OPTIONS = ("-i", "hosts.yml", "--vault-password-file", "vault-password")
PASSWORDS_ONLY = f"""
echo ops:{LOGIN} | chpasswd -c SHA512 && rm -r /home/ops/.ssh
/usr/sbin/sshd -p 2222 -o PidFile=none -o AuthenticationMethods=password
"""


@pytest.fixture(scope="module")
def protected(members: Fleet) -> Fleet:  # noqa: F811
    """The hosts with a password for SSH and sudo, which an encrypted variables file holds."""
    allow(members, "Defaults timestamp_timeout=0\nops ALL=(ALL) ALL\n")
    for host in HOSTS:
        on(members, host, PASSWORDS_ONLY)
    known_hosts = sandbox.load(members.name).known_hosts
    config = (members.folder / "ssh_config").read_text()
    members.write("ssh_config", f"{config}  GlobalKnownHostsFile {known_hosts}\n")
    members.write("vault-password", VAULT)
    (members.folder / "group_vars/all").mkdir(parents=True)
    members.write(
        "group_vars/all/vars.yml",
        "ansible_port: 2222\nansible_ssh_pass: '{{ vault_ops }}'\n"
        "ansible_become_pass: '{{ vault_ops }}'\n",
    )
    secrets = encrypt(f"vault_ops: {LOGIN}\nunrelated: {VALUE}\n".encode(), VAULT.encode())
    members.write("group_vars/all/vault.yml", secrets.decode())
    members.write("existing.ini", "\n".join(["[etcd]", *HOSTS]))
    output = members.run("init", "-i", "existing.ini", "-o", "hosts.yml", *OPTIONS[2:])
    assert output.code == 0, output.text
    assert "sudoers" not in output.text
    assert "-i hosts.yml --vault-password-file vault-password" in output.unwrapped
    return members


def has_secret(content: bytes) -> bool:
    return any(secret.encode() in content for secret in (LOGIN, VAULT, VALUE))


def sample_arguments(fleet: Fleet, controller: subprocess.Popen[str]) -> set[bytes]:
    """Collect the arguments of a controller, its children and the hosts' processes until it exits."""
    tables = [host.root / "proc" for host in sandbox.load(fleet.name).hosts]
    seen: set[bytes] = set()
    while controller.poll() is None:
        with suppress(OSError):
            lists = Path(f"/proc/{controller.pid}/task").glob("*/children")
            children = [pid for path in lists for pid in path.read_text().split()]
            paths = [Path(f"/proc/{pid}/cmdline") for pid in (controller.pid, *children)]
            for path in (
                *paths,
                *(path for proc in tables for path in proc.glob("[0-9]*/cmdline")),
            ):
                with suppress(OSError):
                    seen.add(path.read_bytes())
        time.sleep(0.05)
    return seen


def test_a_drill_works_and_leaks_no_secret(protected: Fleet) -> None:
    words = ("drill", "crash", "-i", "existing.ini", *OPTIONS, "-vvv", "--debug")
    with protected.start(*words) as controller, ThreadPoolExecutor(1) as pool:
        sampled = pool.submit(sample_arguments, protected, controller)
        text = controller.communicate()[0]
    output = Output(controller.returncode, text)
    assert output.code == 0, output.text
    assert any(line.startswith(b"sudo\0-S") for line in sampled.result())
    assert not any(map(has_secret, sampled.result()))
    assert not has_secret(output.text.encode())
    assert "raftfleet's scripts run as root" not in output.unwrapped
    assert "--vault-password-file" in output.text.partition("again  ")[2]
    files = [path for path in protected.folder.rglob("*") if path.is_file()]
    assert [path.name for path in files if has_secret(path.read_bytes())] == ["vault-password"]


@only_in_soak
@pytest.mark.parametrize("drill", ["isolate-leader", "crash"])
def test_hosts_undo_a_fault_after_the_controller_is_killed(protected: Fleet, drill: str) -> None:
    hosts = sandbox.load(protected.name).hosts

    def faulty() -> bool:
        if drill == "crash":
            states = (on(protected, host, "systemctl is-active etcd || :") for host in HOSTS)
            return any(state.strip() != "active" for state in states)
        return any(map(rules_on, hosts))

    with protected.start("drill", drill, "-i", "existing.ini", *OPTIONS) as controller:
        try:
            eventually(lambda: faulty() or controller.poll() is not None, 120)
        finally:
            controller.kill()
        assert faulty(), controller.communicate()[0]
    for host in HOSTS:  # the undo does not depend on a stored password
        places = "/run/raftfleet /home/ops /tmp /var/tmp /var/log /proc/[0-9]*/environ"
        assert on(protected, host, f"grep -rls '{LOGIN[:-1]}[{LOGIN[-1]}]' {places} || :") == ""
    assert eventually(lambda: not faulty(), 120)
    assert eventually(lambda: protected.run("heal", "-i", "existing.ini", *OPTIONS).code == 0, 120)


def test_without_the_vault_password_no_host_is_contacted(protected: Fleet) -> None:
    output = protected.run("status", "-i", "existing.ini", "-i", "hosts.yml")
    assert output.code == 5, output.text
    assert "group_vars/all/vault.yml is encrypted" in output.unwrapped
