"""The commands in docs/extending/write-a-description.md work when run in order on the page's example."""

import os
import re
import shlex
import shutil
import subprocess
import sys
from collections.abc import Iterator
lazy from pathlib import Path

import pytest

from tests.e2e.conftest import REPOSITORY, SOAK, Fleet, need_hosts

pytestmark = [pytest.mark.hosts, pytest.mark.release_check]

PAGE = (REPOSITORY / "docs/extending/write-a-description.md").read_text()
EXAMPLE = REPOSITORY / "docs/examples/kv"
COMMANDS = re.findall(r"^\$ raftfleet (.*)$", PAGE, re.MULTILINE)
(LIBRARY,) = re.findall(r"^\$ (pip install .*)$", PAGE, re.MULTILINE)


@pytest.fixture
def fleet(tmp_path: Path) -> Iterator[Fleet]:
    """A copy of the example. Its sandbox is always removed afterwards."""
    need_hosts()
    shutil.copytree(EXAMPLE, tmp_path, dirs_exist_ok=True)
    made = Fleet(f"e2e-any-{os.getpid()}", tmp_path, tmp_path / "hosts.yml")
    yield made
    made.run("sandbox", "down", "--name", made.name)


def test_the_documented_commands_produce_a_verdict(fleet: Fleet) -> None:
    installed = subprocess.run(
        [sys.executable, "-m", *shlex.split(LIBRARY)],
        cwd=fleet.folder,
        capture_output=True,
        text=True,
        check=False,
    )
    assert installed.returncode == 0, installed.stderr
    for line in COMMANDS:
        if line.startswith("drill") and not SOAK:
            continue
        command, _, file = line.replace("--name kv", f"--name {fleet.name}").partition(" > ")
        output = fleet.run(*shlex.split(command))
        assert output.code == 0, output.text
        if file:
            (fleet.folder / file).write_text(output.text)
        if line.startswith("check-system"):
            assert "leader, term 1" in output.text
        print(f"$ raftfleet {line}\n{output.text}")  # noqa: T201 - shown when a later one fails
