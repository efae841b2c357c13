"""The output of tasks on a cluster: the hosts acted on, and waits that timed out."""

from __future__ import annotations

import io
from typing import TYPE_CHECKING, cast

import pytest

from raftfleet.modules.raft import raft_modules
from raftfleet.report import LiveConsole, Terminal
from raftfleet.shipped import shipped
from tests.modules.raft.test_raft import Scene
from tests.playbook.conftest import Stage

if TYPE_CHECKING:
    from pathlib import Path

    from raftfleet.cluster import Control

HOSTS = "raft: {hosts: {n1: {}, n2: {}, n3: {}}}\n"


def shown(folder: Path, control: Scene, task: str) -> str:
    """Run a task and return its console output, including the recap."""
    stage = Stage(folder)
    stage.write("hosts.yml", HOSTS)
    for module in raft_modules(lambda: cast("Control", control)).values():
        stage.add(module)
    ran = stage.run(f"- hosts: raft\n  gather_facts: false\n  tasks:\n    - {task}\n")
    assert ran.exit_code == 0
    paper = io.StringIO()
    with LiveConsole(Terminal(paper)) as console:
        for event in ran.events:
            console(event)
    lines = paper.getvalue().splitlines()
    return "\n".join(line for line in lines if line and "***" not in line)


@pytest.mark.parametrize(
    ("task", "expected"),
    [
        ("raft_stop: {node: n2}", "changed: [n1 -> n2]"),
        ("raft_kill: {node: n2}", "changed: [n1 -> n2]"),
        ("raft_stop: {node: n1}", "changed: [n1]"),
        ("raft_stop: {node: [n1, n2]}", "changed: [n1 -> n2, n1]"),
        ("raft_start: {node: down}", "changed: [n1 -> n3]"),
        ("raft_wipe: {node: n3}", "ok: [n1 -> n3]"),
        ("raft_write: {count: 1, node: n2}", "changed: [n1 -> n2]"),
        ("raft_heal: {}", "changed: [n1 -> n2]"),
    ],
)
def test_the_host_that_was_acted_on_is_shown(tmp_path: Path, task: str, expected: str) -> None:
    assert shown(tmp_path, Scene(down=("n3",)), task).splitlines()[0] == expected


@pytest.mark.parametrize(
    ("task", "expected"),
    [
        ("raft_wait: {for: agreement}", "[n1] => condition not met: n3 is behind"),
        ("raft_read_back: {}", "[n1] => n3 is behind; n2 is missing 3 of the acknowledged writes"),
        ("raft_stop: {node: n3}", "[n1 -> n3] => still alive 25 s after SIGINT: n3"),
    ],
)
def test_a_wait_that_timed_out_is_not_shown_as_ok(tmp_path: Path, task: str, expected: str) -> None:
    output = shown(tmp_path, Scene(missing="n3 is behind"), task)
    assert output.splitlines()[0] == f"timed out: {expected}"
    assert "ok=0 " in output
    assert "timed_out=1" in output


def test_a_wait_that_was_met_is_ok(tmp_path: Path) -> None:
    output = shown(tmp_path, Scene(), "raft_wait: {for: agreement}")
    assert output.startswith("ok: [n1]\n")
    assert "timed" not in output


@pytest.mark.parametrize(
    ("playbook", "missing", "code"),
    [("start.yml", None, 0), ("start.yml", "n3 is behind", 2), ("stop.yml", None, 2)],
)
def test_up_and_down_fail_if_their_wait_times_out(
    tmp_path: Path, playbook: str, missing: str | None, code: int
) -> None:
    stage, control = Stage(tmp_path), Scene(missing=missing)  # its nodes never exit
    stage.write("hosts.yml", HOSTS)
    for module in raft_modules(lambda: cast("Control", control)).values():
        stage.add(module)
    assert stage.run(shipped("playbooks", playbook).read_text()).exit_code == code
