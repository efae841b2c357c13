"""The real RobustMQ passes `build-check`, except for its known defect."""

from __future__ import annotations

import os
from typing import TYPE_CHECKING

import pytest

from .cluster import BROKER, NEEDS_BROKER, running_cluster

if TYPE_CHECKING:
    from pathlib import Path

pytestmark = [pytest.mark.hosts, pytest.mark.release_check, NEEDS_BROKER]


def test_the_build_has_no_regression(tmp_path: Path) -> None:
    options = ("--clean", "--fail-fast", "-e", "accepted_defects=snapshot-empty")
    with running_cluster(f"build-{os.getpid()}", tmp_path, BROKER) as cluster:
        code = cluster.raftfleet("drill", "build-check", *options, screen="drill.log")
    assert code == 0, (tmp_path / "drill.log").read_text()
