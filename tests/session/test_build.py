"""`build-check` refuses hosts that have another build, unless it can deploy the inventory's."""

from pathlib import Path
from types import SimpleNamespace

import pytest

from raftfleet.cli import run
from raftfleet.cluster import Control
from raftfleet.cluster.inspection.builds import Builds
from raftfleet.drills.preflight.build import steps_for_build
from raftfleet.errors import ExitCode
from raftfleet.project.shipped_drills import BuildUse, steps_of
from raftfleet.systems import system_named
from tests.systems.described.examples import node

INVENTORY = "raft: {vars: {raft_system: robustmq}, hosts: {n1: {ansible_connection: local, raft_node_id: 1, raft_address: 127.0.0.1}}}"
CHECK = ["drill", "build-check", "-i", "hosts.yml"]


@pytest.fixture(autouse=True)
def _stale_hosts(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)
    Path("hosts.yml").write_text(INVENTORY)
    monkeypatch.setattr("raftfleet.session.preflight.unsupported_faults", lambda *_: {})
    monkeypatch.setattr(
        "raftfleet.cluster.inspection.node_settings.NodeSettings.compare", lambda _: ()
    )
    monkeypatch.setattr(Control, "acquire_lock", lambda _: None)
    monkeypatch.setattr(Builds, "differences", lambda _: ["n1: nothing is deployed"])
    monkeypatch.setattr(
        "raftfleet.session.playbook_runner.PlaybookRunner._play",
        lambda *_, **__: pytest.fail("it ran"),
    )


@pytest.mark.parametrize(
    ("arguments", "code", "hint"),
    [
        ("-e robustmq_binary=/bin/sh", ExitCode.TASK_FAILED, "add `--clean`"),
        ("--clean", ExitCode.TASK_FAILED, "set `robustmq_binary` or `robustmq_release`"),
        ("--clean -e robustmq_release=missing", ExitCode.USAGE, "missing does not exist"),
    ],
)
def test_the_refusal_precedes_every_playbook(
    arguments: str, code: ExitCode, hint: str, capsys: pytest.CaptureFixture[str]
) -> None:
    assert run([*CHECK, *arguments.split()]) == code
    assert hint in "".join(capsys.readouterr())


def test_hand_started_nodes_are_compared_after_their_clean_start() -> None:
    fleet = SimpleNamespace(externally_managed=True, nodes=(), system=system_named("robustmq"))
    steps = steps_for_build(fleet, steps_of(["build-check"], None, clean=True))  # type: ignore[arg-type]
    assert [(step.path.stem, step.build) for step in steps[:3]] == [
        ("clean", None),
        ("start", None),
        ("b-rejoin", BuildUse.REQUIRES),
    ]


def test_a_named_binary_is_compared_before_any_data_is_deleted(tmp_path: Path) -> None:
    (binary := tmp_path / "broker-server").write_bytes(Path("/bin/true").read_bytes())
    binary.chmod(0o755)
    nodes = (node("n1", robustmq_binary=str(binary), raft_node_id=1),)
    fleet = SimpleNamespace(externally_managed=True, nodes=nodes, system=system_named("robustmq"))
    first, *_ = steps_for_build(fleet, steps_of(["build-check"], None, clean=True))
    assert (first.path.stem, first.build) == ("clean", BuildUse.REQUIRES)
