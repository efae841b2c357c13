"""Losses that the configuration allows in a power failure are warnings; others are violations."""

import re

import pytest
from msgspec.structs import replace

from raftfleet.domain.values import MayLose
from raftfleet.journal import Journal
from raftfleet.journal import events as ev
from raftfleet.judge.verdict import Severity, judge
from raftfleet.testing.journal import Story, with_changes

lazy from .conftest import Ask

NODES = ("n1", "n2", "n3")


def blackout(may_forget: MayLose | None, *, before: float = 1) -> Journal:
    """All nodes lose their power ``before`` seconds after a write, and it is gone from every node."""
    story = Story().running().drill("writes-survive").writer("n1").write("kept", "1").let(9)
    story.write("lost", "1").let(before)
    for node in NODES:
        story.fault("power-off", node)
    story.let(2)
    for node in NODES:
        story.undo("power-off", node)
        del story.stored[node]["lost"]

    def change(event: ev.Event) -> ev.Event:
        if isinstance(event, ev.ClusterDescribed):
            return replace(event, may_forget=may_forget)
        if isinstance(event, ev.StoreRead):
            return replace(event, values=event.values | {"lost": None})
        return event

    return with_changes(story.let(1).read().let(1).end().journal(), change)


def test_losing_writes_that_are_synced_lazily_is_a_warning(ask: Ask) -> None:
    (finding,) = ask("writes-survive", blackout(MayLose("it syncs every 5 s", 5)))
    assert finding.severity is Severity.WARNING
    assert re.search(r"\b1 of 2 .*missing from every node", finding.message)
    assert "before n1 lost power, as the configuration allows" in finding.message
    assert finding.message.endswith("it syncs every 5 s")


@pytest.mark.parametrize(("age", "severity"), [(0.5, Severity.WARNING), (2, Severity.VIOLATION)])
def test_a_system_that_never_syncs_is_allowed_to_lose_one_second(
    ask: Ask, age: float, severity: Severity
) -> None:
    finding = ask("writes-survive", blackout(MayLose("fsync is off"), before=age))[0]
    assert finding.severity is severity
    assert "fsync is off" in finding.hint


@pytest.mark.parametrize(
    ("may_forget", "before"), [(None, 1), (MayLose("it syncs every 5 s", 5), 7)]
)
def test_losing_writes_that_had_to_be_synced_is_a_violation(
    ask: Ask, may_forget: MayLose | None, before: float
) -> None:
    (finding,) = ask("writes-survive", blackout(may_forget, before=before))[:1]
    assert finding.severity is Severity.VIOLATION
    assert "n1 is missing" in finding.message


@pytest.mark.parametrize("targets", [NODES, ("n1",)])
@pytest.mark.parametrize(
    ("keys", "count"),
    [
        ("register lost register register", 3),
        ("lost register kept register", 1),
        ("lost register kept lost register", 3),
        ("kept register register", 0),
    ],
)
def test_overwritten_writes_count_if_the_end_of_the_log_was_lost(
    keys: str, count: int, targets: tuple[str, ...]
) -> None:
    """Only the key `register` is written again after the power failure, which causes no failover."""
    story = Story().running().drill("writes-survive").writer("n1")
    lost = []
    for number, key in enumerate(keys.split()):
        name = key if key == "register" else f"{key}{number}"
        story.write(name, str(number)).let(0.2)
        lost += [name] if key == "lost" else []
    story.fault("power-off", "n1", targets=targets).let(2).undo("power-off", "n1").let(1)
    for store in story.stored.values():
        for name in lost:
            del store[name]
    story.write("register", "8").write("register", "9")

    def change(event: ev.Event) -> ev.Event:
        if isinstance(event, ev.ClusterDescribed):
            return replace(event, may_forget=MayLose("it syncs every 5 s", 5))
        if isinstance(event, ev.StoreRead):
            return replace(event, values=event.values | dict.fromkeys(lost))
        return event

    journal = with_changes(story.let(1).read().let(1).end().journal(), change)
    stores = judge(journal).drills[0].stores
    assert (stores.lost_as_configured, stores.defects) == (count, [])
