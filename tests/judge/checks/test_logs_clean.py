"""A log line fails a drill only if its rule indicates a defect. Other lines are hints."""

import pytest
from msgspec.structs import replace

from raftfleet.domain.log_rules import LineBurst, LogRule, LogVerdict
from raftfleet.journal import Journal
from raftfleet.journal import events as ev
from raftfleet.judge.verdict import DrillJudgement, Finding, Severity, Verdict, judge
from raftfleet.testing.journal import Story, with_changes

NAME = "logs-clean"
CANNOT = "cannot reach n3"


def story(*expects: str, forbids: tuple[str, ...] = ()) -> Story:
    return Story().running().drill(*expects, NAME, forbids=forbids)


def judged(journal: Journal) -> DrillJudgement:
    (drill,) = judge(journal).drills
    return drill


def of_logs(journal: Journal) -> list[Finding]:
    return [finding for finding in judged(journal).findings if finding.check == NAME]


def test_logs_without_anything_to_say_are_clean() -> None:
    assert of_logs(story().let(2).end().journal()) == []


# --- defects ------------------------------------------------------------------------------------


def test_a_line_that_names_a_defect_fails_the_drill_whatever_its_level() -> None:
    cluster = story().lines("n2", "state is broken", rule="defect", level="INFO").let(1)
    drill = judged(cluster.end().journal())
    (finding,) = drill.of(Severity.VIOLATION)
    assert (drill.verdict, finding.check, finding.node) == (Verdict.FAIL, NAME, "n2")
    assert "n2: the state is broken" in finding.message


def test_lines_logged_before_the_drill_are_ignored() -> None:
    cluster = Story().running().lines("n1", "state is broken", rule="defect").let(5).drill(NAME)
    assert of_logs(cluster.let(2).end().journal()) == []


def test_a_defect_counts_also_when_its_line_cannot_be_placed() -> None:
    def unplaced(event: ev.Event) -> ev.Event:
        return (
            replace(event, spells=(LineBurst(-1.0, -1.0, 1),))
            if isinstance(event, ev.LogTally)
            else event
        )

    cluster = story().lines("n1", CANNOT, rule="dead-peer", peer="n3")
    assert of_logs(with_changes(cluster.let(1).end().journal(), unplaced)) == []
    cluster = story().lines("n2", "state is broken", rule="defect")
    journal = with_changes(cluster.let(1).end().journal(), unplaced)
    assert judged(journal).verdict is Verdict.FAIL


# --- all other lines ----------------------------------------------------------------------------


def test_an_error_that_no_rule_knows_fails_nothing_by_itself() -> None:
    cluster = story().stop("n3").lines("n1", "who knows", level="ERROR").let(1).start("n3").let(1)
    journal = cluster.end().journal()
    assert judged(journal).verdict is Verdict.PASS
    assert of_logs(journal) == []


def test_lines_that_healthy_nodes_also_log_are_not_hints() -> None:
    cluster = story("exits-graceful").lines("n1", "who knows", level="ERROR").let(20)
    cluster.stop("n3", took=3).lines("n3", "who knows", level="ERROR").let(1)
    assert of_logs(cluster.end().journal()) == []


def test_a_violation_is_shown_with_the_three_lines_that_are_most_likely_to_explain_it() -> None:
    cluster = story("exits-graceful").let(20).stop("n2").let(1).start("n2").let(1)
    cluster.lines("n3", "long before", level="ERROR").let(50)
    cluster.lines("n3", "a moment before").lines("n2", "of another node", level="ERROR")
    cluster.lines("n3", "late", rule="late").lines("n3", "just before", level="ERROR")
    cluster.stop("n3", took=3).lines("n1", CANNOT, rule="dead-peer", peer="n3", last=5)
    drill = judged(cluster.let(5).end().journal())
    assert [exit_.check for exit_ in drill.of(Severity.VIOLATION)] == ["exits-graceful"]
    *hints, new_error = drill.of(Severity.WARNING)
    assert "new error" in new_error.message
    assert [finding.message.partition("told: ")[2] for finding in hints] == [
        "just before",
        "a moment before",
        "late (it had little time)",
    ]


@pytest.mark.parametrize(
    ("node", "message", "rule", "peer", "after", "expected"),
    [
        ("n1", CANNOT, "dead-peer", "n3", 1, True),
        ("n1", CANNOT, "dead-peer", "n3", 40, True),
        ("n1", CANNOT, "dead-peer", "n3", 90, False),
        ("n1", "cannot reach n2", "dead-peer", "n2", 1, False),
        ("n3", "cannot reach n2", "dead-peer", "n2", 1, True),
        ("n1", "cannot reach a node", "dead-peer", "", 1, True),
        ("n3", "no peer yet", "start-up", "", 1, True),
        ("n1", "no peer yet", "start-up", "", 1, False),
        ("n1", "late", "late", "", 1, True),
        ("n1", "who knows", "", "", 1, False),
    ],
)
@pytest.mark.parametrize("kind", ["stop", "partition", "slow-link"])
def test_a_drill_that_forbids_warnings_fails_for_each_line_that_belongs_to_no_fault(
    kind: str, node: str, message: str, rule: str, peer: str, after: float, expected: bool
) -> None:
    cluster = story(forbids=(NAME,))
    if kind == "stop":
        cluster.stop("n3").let(1).start("n3")
    else:
        cluster.fault(kind, "n3").let(1).undo(kind, "n3")
    cluster.let(after).lines(node, message, rule=rule, peer=peer).let(1)
    found = [
        finding
        for finding in of_logs(cluster.end().journal())
        if finding.severity is Severity.VIOLATION
    ]
    assert bool(found) is not expected


@pytest.mark.parametrize(
    ("setting", "reason"),
    [("lc_messages", "their messages are translated"), (None, "no node reported their language")],
)
@pytest.mark.parametrize("level", ["INFO", "ERROR"])
def test_translated_logs_are_neither_clean_nor_a_violation(setting, reason, level) -> None:
    def translated(event: ev.Event) -> ev.Event:
        is_cluster = isinstance(event, ev.ClusterDescribed)
        return replace(event, log_translation=setting) if is_cluster else event

    def drill(*forbids: str, rule: str = "") -> DrillJudgement:
        cluster = story(forbids=forbids).lines("n1", "das System startet", level=level, rule=rule)
        return judged(with_changes(cluster.let(1).end().journal(), translated))

    assert drill(NAME).verdict is Verdict.INCONCLUSIVE
    (gap,) = drill(NAME).of(Severity.GAP)
    assert gap.message.endswith(reason)
    assert drill().verdict is Verdict.PASS
    assert drill(NAME, rule="defect").verdict is Verdict.FAIL


def test_a_full_disk_is_worth_a_warning_unless_the_drill_filled_it() -> None:
    line = "cannot append: No space left on device (os error 28)"
    (finding,) = of_logs(story().lines("n2", line, level="ERROR").end().journal())
    assert finding.severity is Severity.WARNING
    assert finding.message.startswith("a disk is full: n2")
    cluster = story().fault("fill-disk", "n2").let(2).lines("n2", line, level="ERROR", last=7)
    cluster.lines("n1", f"n2 says: {line}", level="ERROR")
    cluster.lines("n2", line, level="ERROR", rule="defect").let(3).undo("fill-disk", "n2").let(9)
    assert of_logs(cluster.end().journal()) == []


@pytest.mark.parametrize("place", ["", "`logs: harmless:` of its description"])
def test_the_hint_names_the_inventory_variable_and_the_adapters_rule_file(place: str) -> None:
    def described(event: ev.Event) -> ev.Event:
        return (
            replace(event, log_rules_in=place) if isinstance(event, ev.ClusterDescribed) else event
        )

    cluster = story(forbids=(NAME,)).lines("n1", "who knows").let(1)
    (finding,) = of_logs(with_changes(cluster.end().journal(), described))
    assert "add it to `raft_harmless_log_lines` in the inventory" in finding.hint
    assert finding.hint.endswith(place)


def test_lines_that_the_inventory_declares_harmless_are_counted_in_a_note() -> None:
    rule = LogRule("raft_harmless_log_lines: who", LogVerdict.BENIGN, message="who")

    def described(event: ev.Event) -> ev.Event:
        if not isinstance(event, ev.ClusterDescribed):
            return event
        return replace(event, log_rules=(rule, *event.log_rules))

    cluster = story(forbids=(NAME,)).lines("n1", "who knows", rule=rule.name, count=4).let(1)
    (note,) = of_logs(with_changes(cluster.end().journal(), described))
    assert note.severity is Severity.NOTE
    assert note.message.startswith("ignored 4 log lines matching the pattern `who`")


# --- missing logs -------------------------------------------------------------------------------


def test_a_log_that_is_missing_or_was_never_sorted_is_a_gap() -> None:
    (finding,) = of_logs(story().let(1).end(missing=["n2"]).journal())
    assert (finding.severity, finding.node) == (Severity.GAP, "n2")
    assert "no such file" in finding.message

    def unsorted(event: ev.Event) -> ev.Event | None:
        return None if isinstance(event, ev.LogTally) else event

    found = of_logs(with_changes(story().let(1).end().journal(), unsorted))
    assert [(finding.severity, finding.node) for finding in found] == [
        (Severity.GAP, name) for name in ("n1", "n2", "n3")
    ]


@pytest.mark.parametrize(
    ("expects", "severity", "verdict"),
    [
        (NAME, Severity.GAP, Verdict.INCONCLUSIVE),
        ("exits-graceful", Severity.WARNING, Verdict.PASS),
    ],
)
def test_a_truncated_log_is_reported_and_never_counts_as_clean(
    expects: str, severity: Severity, verdict: Verdict
) -> None:
    cluster = Story().running().drill(expects).stop("n3").let(1).start("n3").let(1)
    cluster.record(ev.LogMissing(node="n2", path="/x.log", reason="it grew", truncated=True))
    journal = cluster.end().journal()
    (finding,) = of_logs(journal)
    assert (finding.severity, judged(journal).verdict) == (severity, verdict)
    assert finding.message == "the log /x.log of n2 was truncated: it grew"
    assert "raft_log_max_size" in finding.hint


def test_where_no_line_could_fail_the_drill_a_missing_log_is_no_gap() -> None:
    def without_defects(event: ev.Event) -> ev.Event:
        if not isinstance(event, ev.ClusterDescribed):
            return event
        rules = tuple(rule for rule in event.log_rules if rule.judge is not LogVerdict.PROBLEM)
        return replace(event, log_rules=rules)

    def found(forbids: tuple[str, ...]) -> list[Finding]:
        cluster = story(forbids=forbids).let(1).end(missing=["n2"])
        return of_logs(with_changes(cluster.journal(), without_defects))

    assert found(()) == []
    assert [finding.severity for finding in found((NAME,))] == [Severity.GAP]


def test_unread_output_is_reported_once_but_does_not_hide_the_log() -> None:
    cluster = story().let(1)
    for _ in range(2):
        cluster.record(ev.LogMissing(node="n1", path="stderr", reason="a terminal", output=True))
    drill = judged(cluster.let(1).end().journal())
    (finding,) = (finding for finding in drill.findings if finding.check == NAME)
    assert (drill.verdict, finding.severity) == (Verdict.PASS, Severity.WARNING)
    assert "a panic of n1 could have been missed" in finding.message
