"""Work is done side by side in processes, with the results in order."""

from __future__ import annotations

from typing import TYPE_CHECKING
from unittest.mock import Mock

import pytest

from raftfleet.checks import judge, verdict
from raftfleet.checks.side_by_side import side_by_side
from raftfleet.errors import JournalError
from raftfleet.journal import read_journal
from tests.bench.bench_judging import write

if TYPE_CHECKING:
    from pathlib import Path


def test_what_goes_wrong_in_a_process_is_raised() -> None:
    assert list(side_by_side([1, 2, 4], lambda one: 8 // one)) == [8, 4, 2]
    with pytest.raises(ZeroDivisionError):
        list(side_by_side([1, 0, 4], lambda one: 8 // one))


def test_a_long_run_is_judged_the_same_in_two_processes(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    write(tmp_path / "journal.jsonl", events=1500, drills=4)
    journal = read_journal(tmp_path)
    alone, spy = judge(journal), Mock(wraps=side_by_side)
    monkeypatch.setattr(verdict, "_LONG", 0)
    monkeypatch.setattr(verdict, "can_fork", lambda: True)
    monkeypatch.setattr(verdict, "side_by_side", spy)
    assert repr(judge(journal)) == repr(alone)
    assert (len(alone.drills), spy.call_count) == (4, 1)


def test_an_error_keeps_its_hint() -> None:
    def fail(_: int) -> None:
        raise JournalError("edited", hint="take another copy")

    with pytest.raises(JournalError, match="edited") as raised:
        list(side_by_side([1], fail))
    assert raised.value.hint == "take another copy"
