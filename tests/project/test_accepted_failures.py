"""Every run with a drill records the cluster's `accepted_failures`, so that alerts can use them."""

from __future__ import annotations

from typing import TYPE_CHECKING

import pytest

from raftfleet.journal.events import DrillStarted, FailuresAccepted
from raftfleet.session import RunOptions, Session

if TYPE_CHECKING:
    from pathlib import Path

INVENTORY = """
raft:
  hosts: {n1: {ansible_connection: local, raft_node_id: 1}}
  vars:
    raft_system: etcd
    accepted_failures: [{drill: crash, reason: known, expires: DATE}]
"""


@pytest.mark.parametrize(("date", "drills"), [("2099-01-01", ["crash"]), ("soon", [])])
def test_valid_entries_are_recorded_and_others_cause_a_warning(
    tmp_path: Path,
    monkeypatch: pytest.MonkeyPatch,
    capsys: pytest.CaptureFixture[str],
    date: str,
    drills: list[str],
) -> None:
    monkeypatch.chdir(tmp_path)
    (inventory := tmp_path / "hosts.yml").write_text(INVENTORY.replace("DATE", date))
    with Session(RunOptions(inventories=[inventory])) as session:
        session.recorder.record(DrillStarted(drill="crash", expects=()))
        events = session.conclude().journal.of(FailuresAccepted)
    assert [entry.drill for event in events for entry in event.entries] == drills
    assert ("is not a date" in capsys.readouterr().err) == (not drills)
