"""Losses that the configuration allows are counted in a warning; others are violations."""

import re

import pytest
from msgspec.structs import replace

from raftfleet.domain.values import Chooser, Interval, MayLose, MissingKeys, Role, Votes
from raftfleet.drills.declaration import Declaration, with_limits
from raftfleet.drills.time_limits import named_limit
from raftfleet.journal import Journal
from raftfleet.journal import events as ev
from raftfleet.judge.analysis.allowed_losses import AllowedLosses
from raftfleet.judge.analysis.takeovers import Takeover
from raftfleet.judge.report.table_cells import table_cells
from raftfleet.judge.report.verdict_lines import headline, result_rows
from raftfleet.judge.verdict import Severity, Verdict, judge
from raftfleet.testing.journal import Story, with_changes
lazy from tests.judge.checks.conftest import Ask

ASYNCHRONOUS = MayLose("replicas follow later", seconds=5)
WITHOUT_PROMISE = MayLose("replicas follow whenever they like")


def failover(*lost: str, nodes: tuple[str, ...] = ("n1", "n2", "n3"), before: float = 0.1) -> Story:
    """The leader is killed some seconds ``before`` after these writes, and ``nodes`` lack them then."""
    story = (
        Story().running().drill("writes-survive", "stores-equal").writer("n1").write("kept", "1")
    )
    for key in lost:
        story.write(key, key)
    story.let(before).stop("n1", "KILL").let(4).elect("n2", term=2)
    story.let(1).start("n1", role=Role.FOLLOWER, term=2, leader="n2").let(1)
    for node in nodes:
        for key in lost:
            del story.stored[node][key]
    return story


def configured(story: Story, may_lose: MayLose | None = ASYNCHRONOUS) -> Journal:
    """Read the stores of a cluster that may lose this, and end the drill."""

    def change(event: ev.Event) -> ev.Event:
        if isinstance(event, ev.ClusterDescribed):
            return replace(event, may_lose=may_lose)
        if isinstance(event, ev.StoreRead):  # what is gone everywhere was still asked for
            created = story.acknowledged.keys() - event.values.keys()
            return replace(event, values=event.values | dict.fromkeys(created))
        return event

    return with_changes(story.read().let(1).end().journal(), change)


def test_an_allowed_loss_is_a_warning_with_its_count(ask: Ask) -> None:
    journal = configured(failover("a", "b"))
    (finding,) = ask("writes-survive", journal)
    assert finding.severity is Severity.WARNING
    for value in ("2 of 3", "0.3 s before n1", "replicas follow later"):
        assert value in finding.message
    glance = judge(journal).summary
    assert (glance.whole.lost_as_configured, set(glance.whole.lost.values())) == (2, {0})
    (words,) = [row for row in result_rows(glance) if row.about == "lost"]
    assert words.verdict is Verdict.PASS
    assert re.match(r"yes, as configured: 2 of 3 .* 0\.3 s before the leader", words.text)
    assert table_cells(glance.drills[0])["lost"] == "2 as configured"


@pytest.mark.parametrize(("limit", "exceeded"), [(0, True), (2, True), (4, False)])
def test_an_allowed_loss_fails_the_drill_if_it_exceeds_max_data_loss(
    ask: Ask, limit: float, *, exceeded: bool
) -> None:
    def limited(event: ev.Event) -> ev.Event:
        if isinstance(event, ev.DrillStarted):
            return replace(event, budget={"data_loss": limit}, stated={"data_loss": "the RPO"})
        return event

    journal = with_changes(configured(failover("a", before=3)), limited)
    violations = [f.message for f in ask("writes-survive", journal) if f.severity == "violation"]
    assert len(violations) == exceeded
    assert all(re.search(r"3\.\d s of data was lost \(the RPO\)", text) for text in violations)


@pytest.mark.parametrize(("writes", "exceeded"), [(1, True), (2, False)])
def test_max_data_loss_can_be_a_number_of_writes(ask: Ask, writes: int, *, exceeded: bool) -> None:
    given = {"max_data_loss": named_limit("max_data_loss", f"{writes} writes", "the option")}
    drill = with_limits(Declaration("", (), budget={"data_loss": 0}), {}, given, {})

    def limited(event: ev.Event) -> ev.Event:
        if isinstance(event, ev.DrillStarted):
            return replace(event, budget=dict(drill.budget), stated=dict(drill.stated))
        return event

    journal = with_changes(configured(failover("a", "b")), limited)
    violations = [f.message for f in ask("writes-survive", journal) if f.severity == "violation"]
    assert [text.endswith("(the option)") for text in violations] == [True] * exceeded


def test_created_keys_that_a_reader_missed_are_judged_by_when_they_were_written(ask: Ask) -> None:
    def by_name(event: ev.Event) -> ev.Event:
        if isinstance(event, ev.StoreRead):
            return replace(event, values={}, asked=3, lacks=MissingKeys(2, ("a", "b")))
        return event

    journal = with_changes(configured(failover("a", "b")), by_name)
    assert [finding.severity for finding in ask("writes-survive", journal)] == [Severity.WARNING]
    journal = with_changes(configured(failover("a", "b"), None), by_name)
    found = ask("writes-survive", journal)
    assert [finding.severity for finding in found] == [Severity.VIOLATION] * 3


def test_a_system_that_may_lose_nothing_fails(ask: Ask) -> None:
    found = ask("writes-survive", configured(failover("a"), None))
    assert [(finding.severity, finding.node) for finding in found] == [
        (Severity.VIOLATION, name) for name in ("n1", "n2", "n3")
    ]


def test_a_write_missing_from_only_one_node_is_a_defect_of_that_node(ask: Ask) -> None:
    (finding,) = ask("writes-survive", configured(failover("a", nodes=("n3",))))
    assert (finding.severity, finding.node) == (Severity.VIOLATION, "n3")


def test_a_write_that_was_long_acknowledged_may_not_be_lost(ask: Ask) -> None:
    found = ask("writes-survive", configured(failover("a", before=6)))
    assert {finding.severity for finding in found} == {Severity.VIOLATION}
    found = ask("writes-survive", configured(failover("a", before=6), WITHOUT_PROMISE))
    assert {finding.severity for finding in found} == {Severity.VIOLATION}


@pytest.mark.parametrize(("delay", "severity"), [(1, Severity.WARNING), (6, Severity.VIOLATION)])
def test_a_leader_that_restarts_before_the_election_has_followers_until_then(
    ask: Ask, delay: float, severity: Severity
) -> None:
    story = Story().running().drill("writes-survive").writer("n1").write("kept", "1")
    story.stop("n1", "KILL").let(7).start("n1", role=Role.FOLLOWER, leader=None).let(1)
    story.say("n2", role=Role.LEADER, term=2, leader="n2").say("n3", term=2, leader="n2")
    story.let(delay).write("late", "1").say("n1", role=Role.FOLLOWER, term=2, leader="n2").let(1)
    for store in story.stored.values():
        del store["late"]
    assert {finding.severity for finding in ask("writes-survive", configured(story))} == {severity}


def behind(
    seconds: float, *, had: bool = False, again: bool = True, without_power: tuple[str, ...] = ()
) -> Story:
    """Every half second a key is created and a register written, and replicas stop to receive that.

    Their leader is killed so many ``seconds`` later, and n2 takes over; it ``had`` said that it received
    everything. The registers are written ``again`` after that. The nodes in ``without_power`` have a
    power failure when the leader is killed.
    """
    story = Story().running().drill("writes-survive").writer("n1")
    index = 10
    for number in range(-8, round(2 * seconds)):
        created, register = f"created{number}", f"register{number % 4}"
        story.write(created, created).write(register, str(number))
        index += 2
        story.say("n1", last_log=index, last_applied=index)
        if number < 0:
            story.say("n2", last_log=index, last_applied=index).say(
                "n3", last_log=index, last_applied=index
            )
        else:
            for store in story.stored.values():
                del store[created]
                store[register] = str(-4 + number % 4)
        story.let(0.48)
    if had:
        story.say("n2", last_log=index, last_applied=index)
    if without_power:
        story.fault("power-off", "n1", targets=without_power).undo("power-off", "n1")
    story.stop("n1", "KILL").let(4).elect("n2", term=2)
    for number in range(4 * again):
        story.write(f"register{number}", "100", via="n2")
    story.let(1).start("n1", role=Role.FOLLOWER, term=2, leader="n2")
    for name in story.nodes:
        story.say(name, last_log=index + 9, last_applied=index + 9)
    return story.let(1)


def test_writes_count_as_lost_though_their_keys_were_written_again(ask: Ask) -> None:
    for again in (False, True):
        journal = configured(behind(3, again=again))
        (finding,) = ask("writes-survive", journal)
        assert finding.severity is Severity.WARNING
        count = 32 if again else 28
        assert re.match(rf"12 of {count} .*every node.* oldest from 3\.", finding.message)
        assert headline(judge(journal).summary).startswith(
            "verdict: PASS, 12 writes lost as configured  told on told"
        )


@pytest.mark.parametrize(("age", "severity"), [(0.5, Severity.WARNING), (2, Severity.VIOLATION)])
def test_a_loss_without_a_chosen_bound_is_limited_to_one_second(
    ask: Ask, age: float, severity: Severity
) -> None:
    may_lose = replace(WITHOUT_PROMISE, remedy="set `wait_for_replicas`")
    finding = ask("writes-survive", configured(behind(age), may_lose))[0]
    assert finding.severity is severity
    assert "wait_for_replicas" in finding.hint


@pytest.mark.parametrize(
    ("may_lose", "limit"),
    [
        (WITHOUT_PROMISE, "a healthy replica lags by at most 5 s"),
        (ASYNCHRONOUS, "allows a loss of at most 5 s"),
    ],
)
def test_a_replica_that_was_far_behind_may_not_take_over(
    ask: Ask, may_lose: MayLose, limit: str
) -> None:
    journal = configured(behind(17), may_lose)
    (finding,) = ask("writes-survive", journal)
    assert (finding.severity, finding.node) == (Severity.VIOLATION, "n2")
    assert re.match(r"68 of 88 .*every node", finding.message)
    assert re.search(r"the oldest from 17\.\d s .+; n2 was 17\.\d s behind", finding.message)
    assert finding.message.endswith(limit)
    glance = judge(journal).summary
    assert (glance.whole.lost_as_configured, set(glance.whole.lost.values())) == (0, {68})


@pytest.mark.parametrize(
    ("without_power", "severity"),
    [(("n1", "n2", "n3"), Severity.WARNING), (("n1",), Severity.VIOLATION)],
)
def test_a_new_leader_that_lost_power_is_allowed_to_miss_old_writes(
    ask: Ask, without_power: tuple[str, ...], severity: Severity
) -> None:
    def rarely_syncs(event: ev.Event) -> ev.Event:
        if isinstance(event, ev.ClusterDescribed):
            return replace(event, may_forget=MayLose("it has only a snapshot", 60))
        return event

    journal = with_changes(configured(behind(17, without_power=without_power)), rarely_syncs)
    assert ask("writes-survive", journal)[0].severity is severity


def test_a_replica_that_had_received_a_write_may_not_lose_it(ask: Ask) -> None:
    found = ask("writes-survive", configured(behind(3, had=True, again=False), WITHOUT_PROMISE))
    assert {f.node for f in found if f.severity is Severity.VIOLATION} >= {"n1", "n2", "n3"}


def test_writes_that_a_deposed_leader_accepts_until_it_steps_down_are_counted(ask: Ask) -> None:
    story = Story().running().drill("writes-survive").writer("n1").write("a", "1").let(1)
    story.stop("n1", "KILL").let(4).elect("n2", term=2).let(1)
    story.start("n1", role=Role.FOLLOWER, term=None, leader=None, last_applied=None)
    story.write("a", "2", via="n1").write("b", "2", via="n1").let(1)
    story.say("n1", leader="n2", term=2, last_applied=10).let(1)
    story.write("a", "3", via="n1").write("a", "4", via="n2").write("b", "4", via="n2").let(1)
    (finding,) = ask("writes-survive", configured(story, WITHOUT_PROMISE))
    assert re.match(r"2 of 6 .*every node, as the", finding.message)


@pytest.mark.parametrize(("seconds", "severity"), [(1, Severity.WARNING), (7, Severity.VIOLATION)])
def test_the_allowance_of_a_paused_leader_starts_when_it_resumes(
    ask: Ask, seconds: float, severity: Severity
) -> None:
    story = Story().running().drill("writes-survive").writer("n1").write("kept", "1")
    story.fault("pause", "n1").let(10).elect("n2", term=2).let(1).undo("pause", "n1").let(seconds)
    story.write("late", "1", via="n1").say("n1", role=Role.FOLLOWER, leader="n2", term=2)
    for store in story.stored.values():
        del store["late"]
    assert {finding.severity for finding in ask("writes-survive", configured(story))} == {severity}


@pytest.mark.parametrize(
    ("chosen_by", "seconds", "found"),
    [
        (Chooser.WATCHERS, 1, set()),
        (Chooser.WATCHERS, 7, {Severity.VIOLATION}),
        (Chooser.STORE, 1, {Severity.VIOLATION}),
    ],
)
def test_the_allowance_after_an_outbound_partition_starts_at_the_election(
    ask: Ask, chosen_by: Chooser, seconds: float, found: set[Severity]
) -> None:
    story = Story()
    described = story.recorder.cluster_state.cluster
    assert described
    story.record(replace(described, votes=Votes(chosen_by, replicas=1)))
    story.running().drill("writes-survive").writer("n1").write("kept", "1")
    story.fault("partition-out", "n1", peers=("n2", "n3")).let(9).elect("n2", term=2)
    story.let(seconds).write("late", "1", via="n1").let(0.1).undo("partition-out", "n1").let(1)
    story.say("n1", role=Role.FOLLOWER, leader="n2", term=2)
    for store in story.stored.values():
        del store["late"]
    journal = configured(story)
    for check in ("split-brain", "acknowledged-by-majority"):
        assert {finding.severity for finding in ask(check, journal)} == found
    assert {finding.severity for finding in ask("writes-survive", journal)} == found or {
        Severity.WARNING
    }


def test_nothing_counts_as_lost_when_the_new_leader_had_everything(ask: Ask) -> None:
    assert ask("writes-survive", configured(behind(0), WITHOUT_PROMISE)) == []


def test_without_a_failover_nothing_may_be_lost(ask: Ask) -> None:
    story = Story().running().drill("writes-survive").writer("n1").write("a", "1").let(1)
    for store in story.stored.values():
        del store["a"]
    found = ask("writes-survive", configured(story))
    assert {finding.severity for finding in found} == {Severity.VIOLATION}


@pytest.mark.parametrize("fault", ["kill-process", ""])
def test_a_leader_that_was_replaced_without_having_left_counts_too(ask: Ask, fault: str) -> None:
    story = Story().running().drill("writes-survive").writer("n1").write("a", "1").let(1)
    if fault:
        story.fault(fault, "n1")
    story.let(1).elect("n2", term=2).let(1)
    for store in story.stored.values():
        del store["a"]
    found = ask("writes-survive", configured(story))
    assert {finding.severity for finding in found} == {Severity.WARNING}


def test_a_drill_can_forbid_losses_that_the_configuration_allows() -> None:
    def forbidding(event: ev.Event) -> ev.Event:
        if isinstance(event, ev.DrillStarted):
            return replace(event, forbids=("writes-survive",))
        return event

    journal = configured(failover("a"))
    assert judge(journal).verdict is not Verdict.FAIL
    assert judge(with_changes(journal, forbidding)).verdict is Verdict.FAIL


def test_applied_indices_are_compared_per_term_if_entries_may_be_discarded(
    ask: Ask,
) -> None:
    def discarding(event: ev.Event) -> ev.Event:
        return replace(event, discards=True) if isinstance(event, ev.ClusterDescribed) else event

    story = Story().running().drill("applied-monotonic").say("n3", last_applied=50).let(1)
    journal = story.say("n3", last_applied=40, term=2, leader="n2").let(1).end().journal()
    assert [finding.node for finding in ask("applied-monotonic", journal)] == ["n3"]
    assert ask("applied-monotonic", with_changes(journal, discarding)) == []
    story = Story().running().drill("applied-monotonic").say("n3", last_applied=50).let(1)
    journal = story.say("n3", last_applied=40).let(1).end().journal()
    assert [
        finding.node for finding in ask("applied-monotonic", with_changes(journal, discarding))
    ] == ["n3"]
    story = Story().running().drill("applied-monotonic").say("n3", last_applied=50, history="a")
    journal = story.let(1).say("n3", last_applied=0, history="b").let(1).end().journal()
    assert ask("applied-monotonic", with_changes(journal, discarding)) == []


@pytest.mark.parametrize("again", [False, True])
def test_a_system_that_may_lose_nothing_is_charged_with_every_lost_operation(again: bool) -> None:
    journal = configured(behind(17, again=again), None)
    assert judge(journal).drills[0].stores.lost == {"n1": 68, "n2": 68, "n3": 68}


def test_overwritten_writes_are_not_lost_if_a_later_write_of_the_old_leader_survived() -> None:
    story = Story().running().drill("writes-survive").writer("n1").write("gone", "1")
    story.write("register", "1").write("register", "2").write("kept", "1").let(0.1)
    story.stop("n1", "KILL").let(4).elect("n2", term=2).write("register", "3", via="n2")
    story.let(1).start("n1", role=Role.FOLLOWER, term=2, leader="n2").let(1)
    for store in story.stored.values():
        del store["gone"]
    assert judge(configured(story, None)).drills[0].stores.lost == {"n1": 1, "n2": 1, "n3": 1}


def test_lost_writes_count_if_a_write_with_an_unknown_outcome_replaced_them() -> None:
    story = behind(3, again=False).write("register0", "100", "unknown", via="n2").let(1)
    for store in story.stored.values():
        store["register0"] = "100"
    assert judge(configured(story, WITHOUT_PROMISE)).drills[0].stores.lost_as_configured == 12


@pytest.mark.parametrize(
    ("may_lose", "verdict"), [(None, Verdict.FAIL), (ASYNCHRONOUS, Verdict.INCONCLUSIVE)]
)
def test_an_incomplete_read_proves_a_loss_unless_the_configuration_allows_it(
    may_lose: MayLose | None, verdict: Verdict
) -> None:
    def incomplete(event: ev.Event) -> ev.Event:
        if not isinstance(event, ev.StoreRead):
            return event
        key = {"n1": "a", "n2": "b", "n3": "kept"}[event.node]
        return replace(event, values={key: event.values[key]}, count=None, unread=2)

    judgement = judge(with_changes(configured(failover("a", "b"), may_lose), incomplete))
    assert judgement.verdict is verdict
    assert judgement.drills[0].stores.not_read.keys() == {"n1", "n2", "n3"}


def deposed(*, proof: bool) -> Journal:
    """A replaced leader acknowledges one write within its allowance of 5 s, and two after it.

    The new leader overwrites all three. With ``proof``, the old leader also creates a key after its
    allowance, and that key is missing from every node.
    """
    story = Story().running().drill("writes-survive").writer("n1").write("kept", "1")
    story.fault("pause", "n1").let(10).say("n2", role=Role.LEADER, leader="n2", term=2)
    story.say("n3", leader="n2", term=2).let(1).undo("pause", "n1").let(1)
    story.write("a", "1", via="n1").let(6).write("a", "2", via="n1")
    if proof:
        story.write("created", "1", via="n1")
        for store in story.stored.values():
            del store["created"]
    story.write("a", "3", via="n1").let(1).say("n1", role=Role.FOLLOWER, leader="n2", term=2)
    return configured(story.let(1).write("a", "4", via="n2").let(1))


def test_overwritten_writes_after_a_deposed_leaders_allowance_are_not_allowed() -> None:
    stores = judge(deposed(proof=True)).drills[0].stores
    assert (stores.lost_as_configured, stores.lost) == (1, {"n1": 3, "n2": 3, "n3": 3})
    assert stores.defects[-1].text.startswith("2 acknowledged writes were discarded when n2")


def test_a_late_demotion_is_named_before_the_missing_writes(ask: Ask) -> None:
    first = ask("writes-survive", deposed(proof=True))[0]
    assert first.message.startswith("the old leader n1 acknowledged writes for at least 2.")
    assert "longer than the 5 s that the configuration allows" in first.message


def test_an_inferred_loss_alone_is_not_a_violation(ask: Ask) -> None:
    found = ask("writes-survive", deposed(proof=False))
    assert [finding.severity for finding in found] == [Severity.WARNING]


def lost_after_failover(via: str, *, fails_again: bool = False) -> Story:
    """n2 replaces n1, which then restarts as a leader. A write through ``via`` is lost meanwhile."""
    story = Story().running().drill("writes-survive").writer("n1").write("kept", "1")
    story.stop("n1", "KILL").let(4).elect("n2", term=2).let(10)
    story.start("n1", role=Role.LEADER, term=1, leader="n1").let(8).write("lost", "1", via=via)
    if fails_again:
        story.let(0.1).stop("n2", "KILL").let(4).say("n1", role=Role.FOLLOWER, term=3, leader="n3")
        story.elect("n3", term=3).start("n2", role=Role.FOLLOWER, term=3, leader="n3")
    else:
        story.let(1).say("n1", role=Role.FOLLOWER, term=2, leader="n2")
    for store in story.let(1).stored.values():
        del store["lost"]
    return story


@pytest.mark.parametrize(
    ("via", "fails_again", "severity"),
    [
        ("n1", False, Severity.WARNING),
        ("n2", False, Severity.VIOLATION),
        ("n2", True, Severity.WARNING),
    ],
)
def test_without_a_time_limit_a_failover_excuses_no_write_of_the_new_leader(
    ask: Ask, via: str, severity: Severity, *, fails_again: bool
) -> None:
    journal = configured(lost_after_failover(via, fails_again=fails_again), WITHOUT_PROMISE)
    assert {finding.severity for finding in ask("writes-survive", journal)} == {severity}


def test_a_write_through_an_unknown_node_is_excused_while_a_former_leader_can_accept_it() -> None:
    takeover = Takeover("g", "n1", "n2", Interval(10, 10), 14, rejoined=30)
    losses = AllowedLosses(WITHOUT_PROMISE, [takeover], starts=[20, 60])
    assert [bool(losses.lost_at(t)) for t in (12, 29, 40, 61)] == [True, True, False, True]
    assert losses.lost_at(40, sent=29)
