"""Drills work on hosts whose only Python is 3.6, as on RHEL 8. `make portability` runs this."""

import os
import shutil
import subprocess
from collections.abc import Iterator
from pathlib import Path
from shlex import quote

import pytest

from raftfleet.transport.old_python import for_old_python
from tests.portability.test_host_scripts import PACKAGE, SCRIPTS, SNIPPETS

from .conftest import REPOSITORY, Fleet, shipped_fleet
from .test_heal import hosts_of

PREFIX = os.environ.get("RAFTFLEET_TEST_PYTHON36", "")
"""The directory of a Python 3.6 installation."""

pytestmark = [pytest.mark.hosts, pytest.mark.skipif(not PREFIX, reason="make portability runs it")]

# Records the first words of each script, to show that the drill did not fall back to Perl or sh.
PYTHON3 = """#!/bin/sh
printf '%s\\n' "$*" | head -c 300 >>/run/python3.log
exec /usr/python36/bin/python3.6 "$@"
"""


def python36_archive() -> bytes:
    """Return a tar archive of the parts of `PREFIX` that a host needs."""
    parts = ["bin/python3.6", "lib/python3.6"]
    parts += [f"lib/{path.name}" for path in Path(PREFIX).glob("lib/lib[zsc][.srs]*.so*")]
    return subprocess.check_output(["tar", "-c", "-C", PREFIX, *parts])


@pytest.fixture(scope="module")
def old_hosts(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Fleet]:
    with shipped_fleet(tmp_path_factory.mktemp("python36"), "etcd", systemd=False) as fleet:
        archive = python36_archive()
        for host in hosts_of(fleet):
            install = (
                "mkdir /usr/python36 && tar -xC /usr/python36 && rm /usr/bin/python3 && "
                f"printf %s {quote(PYTHON3)} >/usr/bin/python3 && chmod 755 /usr/bin/python3 && "
                "python3 -V"
            )
            ssh = fleet.argv("sandbox", "ssh", "--name", fleet.name, host.name, install)
            assert subprocess.check_output(ssh, input=archive).startswith(b"Python 3.6.")
        yield fleet


@pytest.mark.parametrize(
    ("drill", "script"),
    [
        ("a-remove", "Signals a process on a host"),
        ("clock-jump", "Shifts the wall clock"),
        ("power-loss", "Simulates a power loss"),
        ("slow-link", "Delays and randomly drops"),
    ],
)
def test_a_drill_runs_its_script(old_hosts: Fleet, drill: str, script: str) -> None:
    short = ("-e", "seconds=3") if drill in {"clock-jump", "slow-link"} else ()
    output = old_hosts.run("drill", drill, "-i", old_hosts.inventory, *short)
    assert output.code == 0, output.text
    logs = [(host.root / "run/python3.log").read_text() for host in hosts_of(old_hosts)]
    assert script in "".join(logs)


def test_a_described_system_is_queried(old_hosts: Fleet) -> None:
    folder = old_hosts.folder / "systems"
    folder.mkdir()
    shutil.copy(REPOSITORY / "tests/systems/described/etcd.yml", folder)
    try:
        output = old_hosts.run("status", "-i", old_hosts.inventory)
    finally:
        shutil.rmtree(folder)
    assert output.code == 0, output.text
    assert (
        "sys.version_info < (3, 6)" in (hosts_of(old_hosts)[0].root / "run/python3.log").read_text()
    )


@pytest.mark.parametrize("name", SNIPPETS)
def test_python_code_in_a_shell_script_runs(name: str) -> None:
    words = ["true"] if name.startswith("waiter") else ["at", "1"]
    subprocess.run([f"{PREFIX}/bin/python", "-c", SNIPPETS[name], *words], check=True)


@pytest.mark.parametrize("name", SCRIPTS)
def test_a_script_compiles(name: str) -> None:
    """This is all that can be checked for the dnf script, whose library needs the system's Python."""
    code = "import sys; compile(sys.stdin.buffer.read(), 'script', 'exec')"
    source = for_old_python((PACKAGE / name).read_text())
    subprocess.run([f"{PREFIX}/bin/python", "-c", code], input=source.encode(), check=True)
