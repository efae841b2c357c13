"""Quorum rules for systems whose leader is elected by a coordinator (a DCS or Sentinels)."""

import re

import pytest
from msgspec.structs import replace

from raftfleet.cluster.waits import failover
from raftfleet.domain.values import Chooser, Interval, Role, Votes
from raftfleet.journal.events import FaultConfirmed, FaultIntent, StoreLed
from raftfleet.judge.checks.finding import Finding
from raftfleet.judge.verdict import Severity, judge
from raftfleet.judge.verdict.causes import causes
from raftfleet.testing.journal import Story

lazy from .conftest import Ask

STORE = Votes(Chooser.STORE, replicas=0)
LONG = 8.0
"""Longer than a failover of the told system may take."""


def story(votes: Votes, *expects: str, nodes: tuple[str, ...] = ("n1", "n2")) -> Story:
    told = Story(nodes)
    described = told.recorder.cluster_state.cluster
    assert described
    told.record(replace(described, votes=votes))
    return told.running().drill(*(expects or ("leader-moves",)), evidence={"failovers": 1})


@pytest.mark.parametrize("healed", [True, False])
def test_a_leader_that_still_reaches_the_dcs_may_remain_leader(ask: Ask, *, healed: bool) -> None:
    cluster = story(STORE).fault("partition", "n1", peers=["n2"]).let(LONG).say("n1", last_log=12)
    if healed:
        cluster.undo("partition", "n1").let(1).say("n1", last_log=13)
    journal = cluster.end().journal()
    (found,) = ask("leader-moves", journal)
    assert found.severity is Severity.NOTE
    assert "n1 correctly remained leader" in found.message
    (drill,) = judge(journal).drills
    assert drill.evidence["failovers"] == 1


def test_a_leader_that_gives_up_has_to_be_replaced(ask: Ask) -> None:
    cluster = story(STORE).fault("partition", "n1", peers=["n2"]).let(2)
    cluster.say("n1", role=Role.FOLLOWER, leader="").let(LONG)
    (found,) = ask("leader-moves", cluster.end().journal())
    assert found.severity is Severity.VIOLATION
    assert "no leader was elected to replace n1" in found.message


@pytest.mark.parametrize("check", ["writes-survive", "reads-current"])
def test_a_missing_failover_explains_damage_only_with_a_coordinator(ask: Ask, check: str) -> None:
    def first_causes(votes: Votes) -> list[str]:
        cluster = story(votes, nodes=("n1", "n2", "n3")).stop("n1", "KILL").let(LONG)
        damage = Finding(check, Severity.VIOLATION, "a key is missing", "n2", t=cluster.now)
        findings = [damage, *ask("leader-moves", cluster.end().journal())]
        return [finding.check for finding in causes(findings)]

    assert first_causes(Votes(Chooser.WATCHERS, replicas=0)) == ["leader-moves"]
    assert first_causes(Votes()) == ["leader-moves", check]


def test_sentinels_that_never_fail_over_are_a_violation(ask: Ask) -> None:
    """A leader does not notice that it has lost them, so its own word says nothing."""
    watched = story(Votes(Chooser.WATCHERS, replicas=0)).fault("partition", "n1", peers=["n2"])
    (found,) = ask("leader-moves", watched.let(LONG).end().journal())
    assert found.severity is Severity.VIOLATION


@pytest.mark.parametrize("injection", [0.0, 0.5, 3.0])
def test_the_drill_waits_long_enough_to_show_that_the_leader_remains(
    ask: Ask, injection: float
) -> None:
    """The partition ends with the wait for a failover, however long its injection took."""
    cluster = story(STORE)
    began = cluster.now
    cluster.record(FaultIntent(fault="partition-n1", kind="partition", targets=("n1",)))
    cluster.let(injection)
    cluster.record(FaultConfirmed(fault="partition-n1", at=Interval(began, cluster.now)))
    for index in range(10, 200):
        cluster.let(0.1).say("n1", last_log=index)
        if failover(cluster.recorder.cluster_state, "n1", {"data": 1}).back:
            break
    else:
        pytest.fail("the wait did not end")
    cluster.undo("partition", "n1").let(1).say("n1", last_log=200)
    (found,) = ask("leader-moves", cluster.end().journal())
    assert "n1 correctly remained leader" in found.message


def test_watchers_elsewhere_keep_a_leader_that_only_they_reach(ask: Ask) -> None:
    apart = Votes(Chooser.WATCHERS, replicas=0, hosts=("10.0.0.3",))
    (kept,) = ask("leader-moves", story(apart).fault("partition", "n1").let(LONG).end().journal())
    assert kept.severity is Severity.NOTE
    (lost,) = ask("leader-moves", story(apart).fault("lose-store", "n1").let(LONG).end().journal())
    assert lost.severity is Severity.VIOLATION


def test_an_outage_reports_that_the_dcs_had_no_leader(ask: Ask) -> None:
    cluster = story(STORE, "progress").writer("n1", period=0.5).write("k", "1").let(0.5)
    cluster.record(StoreLed(since=cluster.now, leader=""))
    cluster.write("k", "2", "refused").let(40)
    cluster.record(StoreLed(since=cluster.now, leader="e1"))
    cluster.write("k", "3").let(0.5)
    (found,) = [
        finding for finding in ask("progress", cluster.end().journal()) if "n1" in finding.message
    ]
    assert re.search(r"DCS .*no leader for 40\.0 s", found.message)


@pytest.mark.parametrize(
    ("store_led_after", "expected"),
    [(None, {Severity.VIOLATION}), (2, {Severity.VIOLATION}), (3, set()), (5, set())],
)
def test_a_failover_may_take_as_much_longer_as_the_store_needs_for_its_own(
    ask: Ask, store_led_after: float | None, expected: set[Severity]
) -> None:
    """The told system promises 6.75 s at most, 2 of them for the store: which had a leader after 5."""
    cluster = story(STORE, "failover-in-interval")
    described = cluster.recorder.cluster_state.cluster
    assert described
    assert described.timing
    cluster.record(replace(described, timing=replace(described.timing, store_within=2.0)))
    cluster.record(StoreLed(since=cluster.now, leader="e1"))
    cluster.let(1).stop("n1", "KILL", status=-9, lines=[])
    if store_led_after is not None:
        cluster.let(store_led_after).record(StoreLed(since=cluster.now - 0.1, leader="e2"))
    cluster.let(9 - (store_led_after or 0)).elect("n2", term=2).let(1)
    found = ask("failover-in-interval", cluster.end().journal())
    assert {finding.severity for finding in found} == expected


def test_one_of_two_nodes_can_take_over(ask: Ask) -> None:
    cluster = story(STORE).stop("n1", "KILL", status=-9, lines=[]).let(LONG)
    (found,) = ask("leader-moves", cluster.end().journal())
    assert found.severity is Severity.VIOLATION  # nobody did


@pytest.mark.parametrize(
    ("votes", "severity", "text"),
    [
        (STORE, Severity.NOTE, "does not wait for any replica"),
        (
            Votes(Chooser.STORE, 1),
            Severity.VIOLATION,
            "while it could reach fewer than 1 other nodes",
        ),
        (Votes(), Severity.VIOLATION, "while it could reach no majority"),
    ],
)
def test_the_write_quorum_decides_which_nodes_may_acknowledge(
    ask: Ask, votes: Votes, severity: Severity, text: str
) -> None:
    name = "acknowledged-by-majority"
    cluster = story(votes, name).fault("partition", "n1", peers=["n2"]).let(1).write("k", "1")
    (found,) = ask(name, cluster.let(0.5).undo("partition", "n1").end().journal())
    assert found.severity is severity
    assert text in found.message


def test_one_replica_is_enough_in_a_large_cluster(ask: Ask) -> None:
    nodes, name = ("n1", "n2", "n3", "n4", "n5"), "acknowledged-by-majority"
    cluster = story(Votes(Chooser.STORE, 1), name, nodes=nodes)
    cluster.fault("partition", "n1", peers=["n2", "n3", "n4"]).let(1).write("k", "1").let(1)
    assert ask(name, cluster.undo("partition", "n1").end().journal()) == []


def test_an_old_term_counts_only_if_the_node_keeps_it_or_a_node_is_leader_in_it(ask: Ask) -> None:
    def restarted(term: int, role: Role = Role.FOLLOWER) -> list[Severity]:
        cluster = story(STORE, "terms-monotonic").elect("n1", term=5).let(1)
        cluster.say("n1", role=role, leader="", term=4).let(1)
        cluster.say("n1", role=Role.FOLLOWER, leader="n2", term=term).let(1)
        return [found.severity for found in ask("terms-monotonic", cluster.end().journal())]

    assert restarted(6) == []
    assert restarted(4) == [Severity.VIOLATION]
    assert restarted(6, Role.LEADER) == [Severity.VIOLATION]


def test_a_leader_that_loses_its_lock_with_the_store_was_not_disturbed_by_a_node(ask: Ask) -> None:
    def moved(check: str, *, storeless: bool, back: bool) -> list[Severity]:
        cluster = story(STORE, check, nodes=("n1", "n2", "n3")).let(1)
        if back:
            cluster.fault("partition", "n3").let(1).undo("partition", "n3")
        cluster.record(StoreLed(since=cluster.now, leader="" if storeless else "e1"))
        cluster.let(1).elect("n2", term=5).let(LONG)
        return [found.severity for found in ask(check, cluster.end().journal())]

    assert Severity.VIOLATION in moved("leader-moves", storeless=False, back=False)
    assert Severity.VIOLATION not in moved("leader-moves", storeless=True, back=False)
    assert Severity.WARNING in moved("leader-moves", storeless=True, back=False)
    assert moved("leader-undisturbed", storeless=True, back=True) == [Severity.WARNING]
