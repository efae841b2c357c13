"""The search path for a task's files."""

from __future__ import annotations

from typing import TYPE_CHECKING

import pytest

from raftfleet.errors import TaskError
from raftfleet.playbook.engine.search_path import SearchPath

if TYPE_CHECKING:
    from pathlib import Path


def test_an_empty_name_is_not_the_folder_itself(tmp_path: Path) -> None:
    with pytest.raises(TaskError, match="is empty"):
        SearchPath((tmp_path,)).find("files", "")
