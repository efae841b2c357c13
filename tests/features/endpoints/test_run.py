"""A session validates `raft_endpoints` before a drill, and lists the endpoints for `--plan`."""

from __future__ import annotations

from typing import TYPE_CHECKING

import pytest

from raftfleet import redaction
from raftfleet.errors import UsageError
from raftfleet.features.endpoints.run import EndpointsRun
from raftfleet.project.shipped_drills import Step
from raftfleet.session import RunOptions, Session
from raftfleet.shipped import shipped

if TYPE_CHECKING:
    from pathlib import Path

INVENTORY = """
raft:
  hosts:
    n1: {ansible_host: 127.0.0.1, ansible_port: 1}
    n2: {ansible_host: 127.0.0.2, ansible_port: 1, %s}
  vars:
    raft_system: etcd
    word: hunter22
    raft_endpoints: {app: {%s}}
"""


@pytest.fixture(autouse=True)
def _isolated(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(redaction, "_concealed", set())
    monkeypatch.chdir(tmp_path)


def endpoints_of(session: Session) -> EndpointsRun:
    return next(feature for feature in session.features if isinstance(feature, EndpointsRun))


def session_with(folder: Path, settings: str, of_n2: str = "") -> Session:
    (folder / "hosts.yml").write_text(INVENTORY % (of_n2, settings))
    return Session(RunOptions(name="test", inventories=[folder / "hosts.yml"], keep=False))


def test_the_plan_lists_an_endpoint_without_its_templated_password(tmp_path: Path) -> None:
    lines: list[str] = []
    with session_with(tmp_path, "address: 'http://u:{{ word }}@127.0.0.1:1'") as session:
        endpoints_of(session).describe(lines.append, rehearse=False)
    assert lines == ["endpoint app: writes and reads at http://127.0.0.1:1 (EtcdClient)"]
    assert redaction.mask_concealed("hunter22") == redaction.HIDDEN


@pytest.mark.parametrize(
    ("settings", "of_n2", "expected"),
    [
        ("adress: '{{ word }}'", "", "'adress' is not a valid key of endpoint app"),
        ("address: '127.0.0.1:1'", "raft_endpoints: {}", "differs between the nodes n1 and n2"),
    ],
)
def test_a_drill_with_an_invalid_endpoint_is_rejected_when_it_is_loaded(
    tmp_path: Path, settings: str, of_n2: str, expected: str
) -> None:
    with session_with(tmp_path, settings, of_n2) as session, pytest.raises(UsageError) as raised:
        session.prepare([Step(shipped("playbooks", "crash.yml"))])
    assert expected in str(raised.value)
