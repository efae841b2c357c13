"""`no-alarms` reports the alarms that nodes raise."""

from __future__ import annotations

from typing import TYPE_CHECKING

from raftfleet.checks import Severity
from raftfleet.testing.journal import Story

if TYPE_CHECKING:
    from .conftest import Ask


def test_an_alarm_is_named_once_with_the_nodes_that_raised_it(ask: Ask) -> None:
    story = Story().running().drill("no-alarms")
    assert ask("no-alarms", story.end().journal()) == []
    story = Story().running().drill("no-alarms")
    for node in ("n2", "n1", "n2"):
        story.say(node, alarms=("NOSPACE",)).let(0.5)
    (finding,) = ask("no-alarms", story.end().journal())
    assert finding.severity is Severity.WARNING
    assert finding.message == "Raft group data: n1 and n2 raised the alarm NOSPACE"
