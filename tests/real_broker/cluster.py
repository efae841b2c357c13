"""The real broker on three sandbox hosts, and drills on it by the command line, as users run them."""

from __future__ import annotations

import os
import subprocess
import sys
from contextlib import contextmanager
from pathlib import Path
from typing import TYPE_CHECKING, NamedTuple

from raftfleet import sandbox
from raftfleet.checks import judge
from raftfleet.errors import RaftfleetError
from raftfleet.journal import Journal, read_journal
from raftfleet.report.verdict_summary import summarize_verdict

if TYPE_CHECKING:
    from collections.abc import Iterator

    from raftfleet.report.verdict_summary import DrillSummary

    from .expectations import Expected

__all__ = ["BROKER", "SIMULATOR", "Cluster", "Drilled", "judged", "running_cluster"]

ROOT = Path(__file__).parents[2]
BROKER = Path(path) if (path := os.environ.get("RAFTFLEET_TEST_BROKER")) else None
"""The `broker-server` binary of the real RobustMQ, if the environment provides it."""
SIMULATOR = Path("simulator")
_DISK_MB = 1500
_VARIABLES = """ansible_user: root
    robustmq_binary: "{program}"
    robustmq_simulator_defects: [snapshot-imports-nothing, cache-gap]"""


class Drilled(NamedTuple):
    """A drill that was run: what was expected of it, its run folder, and the answers about it."""

    expected: Expected
    folder: Path
    answers: DrillSummary

    @property
    def is_right(self) -> bool:
        """Whether it came to the verdict that is right."""
        return self.expected.is_met(self.answers)

    @property
    def in_words(self) -> str:
        """The same for people: yes, or what would be right."""
        if self.is_right:
            return "yes"
        same = self.answers.verdict is self.expected.verdict
        return f"NO: {'for another reason' if same else self.expected.verdict}"


def judged(journal: Journal) -> DrillSummary:
    """Judge the run of one drill."""
    return summarize_verdict(judge(journal), journal).whole


class Cluster:
    """Three hosts with the broker; every drill but the first begins with emptied data."""

    def __init__(self, folder: Path) -> None:
        self._folder = folder
        self._used = False
        self._command: subprocess.Popen[bytes] | None = None

    def raftfleet(self, *words: str, screen: str) -> int:
        """Run a command of raftfleet, its output into a file, and return its exit code."""
        argv = [sys.executable, "-m", "raftfleet", *words, "-i", "hosts.yml"]
        environment = {**os.environ, "PYTHONPATH": str(ROOT), "NO_COLOR": "1"}
        with (self._folder / screen).open("wb") as output:
            self._command = subprocess.Popen(
                argv, cwd=self._folder, env=environment, stdout=output, stderr=output
            )
            return self._command.wait()

    def give_up(self) -> None:
        """End the command that is under way; what it leaves behind goes with the hosts."""
        if self._command:
            self._command.kill()

    def drill(self, expected: Expected, number: int = 1) -> Drilled:
        """Run a drill and judge it; one that left no run is judged as an empty one."""
        name = f"{expected.slug}-{number}"
        variables = [word for one in expected.variables for word in ("-e", one)]
        clean = ["--clean"] if self._used else []
        self._used = True
        self.raftfleet(
            "drill", expected.drill, "--runs", name, *clean, *variables, screen=f"{name}.log"
        )
        run = (self._folder / name / "latest").resolve()
        return Drilled(expected, run, judged(read_journal(run) if run.exists() else Journal()))


@contextmanager
def running_cluster(name: str, folder: Path, program: Path) -> Iterator[Cluster]:
    """Make hosts, start the broker on them, and remove them at the end.

    The simulator has the defects that the broker has.
    """
    folder.mkdir(parents=True, exist_ok=True)
    if program != SIMULATOR:
        program = program.resolve()
    with sandbox.running(name, disk_mb=_DISK_MB) as hosts:
        variables = _VARIABLES.format(program=program)
        text = hosts.inventory().replace("ansible_user: root", variables, 1)
        (folder / "hosts.yml").write_text(text)
        cluster = Cluster(folder)
        if code := cluster.raftfleet("up", screen="up.log"):
            raise RaftfleetError(
                f"the broker did not start: exit code {code}", hint=f"read {folder / 'up.log'}"
            )
        yield cluster
