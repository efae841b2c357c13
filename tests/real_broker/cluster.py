"""Run the real broker on three sandbox hosts, and drill it through the command line."""

import json
import os
import re
import shutil
import subprocess
import sys
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import NamedTuple

import pytest

from raftfleet import sandbox
from raftfleet.errors import RaftfleetError
from raftfleet.journal import Journal, read_journal
from raftfleet.judge.verdict import judge
from raftfleet.sandbox.model import Init
lazy from raftfleet.judge.verdict.summary import DrillSummary

lazy from .expectations import Expected

__all__ = [
    "ACCEPTING",
    "BROKER",
    "DISK_MB",
    "NEEDS_BROKER",
    "SIMULATOR",
    "Cluster",
    "Drilled",
    "copy_libraries",
    "judged",
    "running_cluster",
]

ROOT = Path(__file__).parents[2]
BROKER = Path(path) if (path := os.environ.get("RAFTFLEET_TEST_BROKER")) else None
"""The `broker-server` binary of the real RobustMQ, if the environment provides it."""
NEEDS_BROKER = pytest.mark.skipif(BROKER is None, reason="RAFTFLEET_TEST_BROKER is not set")
SIMULATOR = Path("simulator")
DISK_MB = 1500
ACCEPTING = "--extra-vars=accepted_defects=stale-cache,exit-during-start"
"""Accepts the known defects that `drill full` can find."""
_VARIABLES = """ansible_user: root
    robustmq_binary: "{program}"
    robustmq_simulator_defects: [snapshot-imports-nothing, cache-gap]"""
_SUPERVISE = """u=/etc/systemd/system/robustmq-{host}.service; mkdir $u.d &&
    printf '[Service]\\nRestart=on-failure\\n' >$u.d/restart.conf && systemctl enable -q $u"""


class Drilled(NamedTuple):
    """A finished drill with its expectation, run directory and verdict summary."""

    expected: Expected
    folder: Path
    answers: DrillSummary

    @property
    def is_right(self) -> bool:
        """Whether the drill has the expected verdict for the expected reason."""
        return self.expected.is_met(self.answers)

    @property
    def in_words(self) -> str:
        """A table cell: "yes", or "NO" followed by the expected verdict."""
        if self.is_right:
            return "yes"
        same = self.answers.verdict is self.expected.verdict
        return f"NO: {'for another reason' if same else self.expected.verdict}"


def copy_libraries(binary: Path, name: str) -> None:
    """Copy a binary's shared libraries to the hosts of the sandbox ``name`` that cannot see them."""
    listing = subprocess.run(["ldd", binary], capture_output=True, text=True, check=False).stdout
    for library in re.findall(r"=> (/\S+)", listing):
        for host in sandbox.load(name).hosts:
            if not os.path.lexists(target := Path(f"{host.root}{library}")):
                target.parent.mkdir(parents=True, exist_ok=True)
                shutil.copy(library, target)


def judged(journal: Journal) -> DrillSummary:
    """Judge the run of one drill."""
    return judge(journal).summary.whole


class Cluster:
    """Three hosts that run the broker. Data is wiped after every drill that applies."""

    def __init__(self, folder: Path) -> None:
        self._folder = folder
        self._used = False
        self._command: subprocess.Popen[bytes] | None = None

    def raftfleet(self, *words: str, screen: str) -> int:
        """Run a raftfleet command, write its output to the file ``screen``, and return its exit code."""
        argv = [sys.executable, "-m", "raftfleet", *words, "-i", "hosts.yml"]
        environment = {**os.environ, "PYTHONPATH": str(ROOT), "NO_COLOR": "1"}
        with (self._folder / screen).open("wb") as output:
            self._command = subprocess.Popen(
                argv, cwd=self._folder, env=environment, stdout=output, stderr=output
            )
            return self._command.wait()

    def give_up(self) -> None:
        """Kill the running command. Its residue disappears with the sandbox."""
        if self._command:
            self._command.kill()

    def drill(self, expected: Expected, number: int = 1) -> Drilled:
        """Run and judge a drill. A drill without a run directory is judged on an empty journal."""
        name = f"{expected.slug}-{number}"
        variables = [word for variable in expected.variables for word in ("-e", variable)]
        clean = ["--clean"] if self._used else []
        self._used = expected.applies
        self.raftfleet(
            "drill", expected.drill, "--runs", name, *clean, *variables, screen=f"{name}.log"
        )
        run = (self._folder / name / "latest").resolve()
        return Drilled(expected, run, judged(read_journal(run) if run.exists() else Journal()))


@contextmanager
def running_cluster(
    name: str, folder: Path, program: Path, *, supervised: bool = False, **more: object
) -> Iterator[Cluster]:
    """Create sandbox hosts, start the broker on them, and remove them afterwards.

    If the simulator is used instead, it reproduces the broker's known defects. ``more`` holds
    further inventory variables. If ``supervised``, systemd starts a node at boot and after a crash.
    """
    folder.mkdir(parents=True, exist_ok=True)
    if program != SIMULATOR:
        program = program.resolve()
    if supervised:
        more["raft_service_manager"] = "systemd"
    init = Init.SYSTEMD if supervised else Init.PLAIN
    with sandbox.running(name, disk_mb=DISK_MB, init=init) as hosts:
        if program != SIMULATOR:
            copy_libraries(program, name)
        variables = _VARIABLES.format(program=program)
        variables += "".join(f"\n    {key}: {json.dumps(value)}" for key, value in more.items())
        text = hosts.inventory().replace("ansible_user: root", variables, 1)
        (folder / "hosts.yml").write_text(text)
        cluster = Cluster(folder)
        if code := cluster.raftfleet("up", screen="up.log"):
            raise RaftfleetError(
                f"the broker did not start: exit code {code}", hint=f"read {folder / 'up.log'}"
            )
        for host in hosts.hosts if supervised else ():
            command = hosts.ssh_argv(host.name, [_SUPERVISE.format(host=host.name)])
            subprocess.run(command, stdin=subprocess.DEVNULL, check=True)
        yield cluster
