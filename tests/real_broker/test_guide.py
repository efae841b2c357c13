"""The guide's first three commands work as printed, on RobustMQ's own cluster configuration."""

import json
import re

import pytest

from raftfleet.errors import ExitCode
from tests.e2e.pages import commands

from .checkout import HOME, maintainers_machine
from .cluster import NEEDS_BROKER

pytestmark = [pytest.mark.hosts, pytest.mark.release_check, NEEDS_BROKER]


def test_an_unchanged_broker_has_only_its_known_defects(tmp_path) -> None:
    with maintainers_machine(tmp_path) as machine:
        audit, init, full = map(machine.type, commands("docs/guides/robustmq.md")[:3])
        print(audit.text, init.text, full.text)  # noqa: T201 - shown if the test fails
        summary = json.loads(machine.path(f"{HOME}/runs/latest/summary.json").read_text())
    assert {*re.findall(r"^critical +(\S+)", audit.text, re.MULTILINE)} == {
        "quorum-on-one-host",
        "not-started-at-boot",
    }
    assert init.code == ExitCode.PASSED
    assert "`runtime.default_topic_replica_num` is 1" in init.unwrapped
    assert full.code == ExitCode.PASSED or "no regression was found" in full.unwrapped
    assert len(summary["drills"]) == 7
    assert "--ignore-finding unreplicated-topics" in full.unwrapped
    assert len(re.findall(r"node\d: \d+ ERROR, \d+ WARN .* CPU at rest \d+%", full.text)) == 3
    assert "every node lists all 3 nodes" in full.text
