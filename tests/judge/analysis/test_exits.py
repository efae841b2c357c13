"""Exits are classified by latency, status and log. Missing evidence gives class `unknown`."""

import math
from collections.abc import Iterable

import pytest
from msgspec.structs import replace

from raftfleet.domain.values import Interval
from raftfleet.journal import events as ev
from raftfleet.judge.verdict import Exit, ExitClass, Severity, judge
from raftfleet.testing.journal import GRACEFUL, Story, with_changes
lazy from tests.judge.checks.conftest import Ask


def story() -> Story:
    return Story().running().drill("exits-graceful")


def only_exit(cluster: Story, *, missing: Iterable[str] = ()) -> Exit:
    (exit_,) = judge(cluster.end(missing=missing).journal()).exits
    return exit_


@pytest.mark.parametrize("lines", [GRACEFUL, tuple(reversed(GRACEFUL))])
def test_both_lines_status_0_and_in_time_is_graceful(lines: tuple[str, ...]) -> None:
    exit_ = only_exit(story().stop("n3", lines=lines))
    assert exit_.kind is ExitClass.GRACEFUL
    assert exit_.latency is not None
    assert exit_.latency.lo <= 0.2 <= exit_.latency.hi


def test_a_very_fast_exit_is_graceful() -> None:
    assert only_exit(story().stop("n3", took=0.002)).kind is ExitClass.GRACEFUL


def test_over_the_bound_is_slow() -> None:
    assert only_exit(story().stop("n3", took=2.5)).kind is ExitClass.SLOW


def test_a_signal_during_start_up_may_take_longer_and_is_late() -> None:
    cluster = story().stop("n3").spawn("n3").let(0.5).stop("n3", took=3.9).end().journal()
    _, exit_ = judge(cluster).exits
    assert (exit_.kind, exit_.late) == (ExitClass.GRACEFUL, True)


def test_status_0_without_the_second_line_is_the_watchdog() -> None:
    exit_ = only_exit(story().stop("n3", lines=["shutdown_requested"]))
    assert exit_.kind is ExitClass.FORCED
    assert "stopping now" in exit_.why


def test_status_0_without_any_line_is_never_graceful() -> None:
    assert only_exit(story().stop("n3", lines=[])).kind is ExitClass.FORCED


def test_the_watchdogs_latency_is_forced_whatever_the_log_says() -> None:
    assert only_exit(story().stop("n3", took=20.06)).kind is ExitClass.FORCED


@pytest.mark.parametrize("status", [0, 1])
def test_the_forced_line_is_forced_whatever_the_status(status: int) -> None:
    cluster = story().stop("n3", status=status, lines=[*GRACEFUL, "forced"])
    assert only_exit(cluster).kind is ExitClass.FORCED


def test_an_exit_before_the_signal_handler_is_installed_is_killed_early(ask: Ask) -> None:
    cluster = story().stop("n3", status=-2, lines=[], took=0.01)
    journal = cluster.end().journal()
    (exit_,) = judge(journal).exits
    assert exit_.kind is ExitClass.KILLED
    (finding,) = ask("exits-graceful", journal)
    assert (finding.severity, finding.node) == (Severity.VIOLATION, "n3")
    assert "killed early" in finding.message


def test_a_signal_that_ends_the_process_after_its_shutdown_is_graceful() -> None:
    """As programs do that send themselves the signal again when they are done."""
    assert only_exit(story().stop("n3", status=-2)).kind is ExitClass.GRACEFUL
    assert only_exit(story().stop("n3", status=-2, took=2.5)).kind is ExitClass.SLOW


def test_whether_a_signal_came_too_early_is_not_known_without_the_log(ask: Ask) -> None:
    journal = story().stop("n3", status=-2).end(missing=["n3"]).journal()
    (exit_,) = judge(journal).exits
    assert exit_.kind is ExitClass.UNKNOWN
    (finding,) = ask("exits-graceful", journal)
    assert finding.severity is Severity.GAP


def test_after_sigkill_killed_is_expected_and_needs_no_log(ask: Ask) -> None:
    journal = story().stop("n3", "KILL", status=-9, lines=[]).end(missing=["n3"]).journal()
    (exit_,) = judge(journal).exits
    assert exit_.kind is ExitClass.KILLED
    assert ask("exits-graceful", journal) == []


@pytest.mark.parametrize("status", [1, 101, -11, -9])
def test_any_other_status_or_signal_is_a_crash(status: int) -> None:
    assert only_exit(story().stop("n3", status=status)).kind is ExitClass.CRASHED


@pytest.mark.parametrize(
    ("status", "took", "markers", "kind"),
    [
        (-15, 0.2, {}, ExitClass.GRACEFUL),
        (-15, 2.5, {}, ExitClass.SLOW),
        (1, 0.2, {}, ExitClass.CRASHED),
        (0, 0.2, {}, ExitClass.UNKNOWN),
        (-15, 0.2, {"terminating": "a line that is not there"}, ExitClass.FORCED),
    ],
)
def test_a_status_that_only_a_graceful_exit_has_needs_no_lines(
    status: int, took: float, markers: dict[str, str], kind: ExitClass
) -> None:
    def tell(event: ev.Event) -> ev.Event:
        if isinstance(event, ev.ClusterDescribed):
            return replace(event, markers=markers, exit_status=143)
        return event

    journal = story().stop("n3", status=status, took=took, lines=[]).end().journal()
    (exit_,) = judge(with_changes(journal, tell)).exits
    assert exit_.kind is kind


def only_warnings(event: ev.Event) -> ev.Event | None:
    """Leave out what a log does not show whose level is WARN."""
    is_line = isinstance(event, ev.LogTally | ev.LogLine)
    return None if is_line and event.level == "INFO" else event


@pytest.mark.parametrize(
    ("status", "watchdog", "graceful_status", "kind"),
    [
        (0, None, 0, ExitClass.GRACEFUL),
        (0, 20.0, 0, ExitClass.UNKNOWN),
        (-15, None, 143, ExitClass.GRACEFUL),
        (-15, None, 0, ExitClass.UNKNOWN),
        (1, None, 0, ExitClass.CRASHED),
        (1, None, 1, ExitClass.UNKNOWN),
        (None, None, 0, ExitClass.UNKNOWN),
    ],
)
def test_where_a_log_shows_only_warnings_the_status_decides_or_nothing(
    status: int | None, watchdog: float | None, graceful_status: int, kind: ExitClass
) -> None:
    def tell(event: ev.Event) -> ev.Event | None:
        if isinstance(event, ev.ClusterDescribed):
            markers = {name: text for name, text in event.markers.items() if name != "forced"}
            return replace(event, markers=markers, watchdog=watchdog, exit_status=graceful_status)
        return only_warnings(event)

    told = story().lines("n2", "lost a peer").stop("n3", "TERM", status=status).end().journal()
    (exit_,) = judge(with_changes(told, tell)).exits
    assert exit_.kind is kind


@pytest.mark.parametrize(
    ("status", "kind"),
    [(0, ExitClass.GRACEFUL), (-15, ExitClass.KILLED), (1, ExitClass.CRASHED)],
)
def test_without_a_watchdog_only_status_0_needs_no_lines(status: int, kind: ExitClass) -> None:
    """As PostgreSQL's with `logging_collector`, which are not among those of Patroni."""

    def tell(event: ev.Event) -> ev.Event:
        if isinstance(event, ev.ClusterDescribed):
            graceful = 143 if status < 0 else status
            markers = {name: text for name, text in event.markers.items() if name != "forced"}
            return replace(event, markers=markers, watchdog=None, exit_status=graceful)
        return event

    told = story().stop("n3", "TERM", status=status, lines=[]).end().journal()
    (exit_,) = judge(with_changes(told, tell)).exits
    assert exit_.kind is kind


def test_an_unrequested_exit_is_a_crash_even_with_status_0(ask: Ask) -> None:
    journal = story().gone("n2", status=0).end().journal()
    (exit_,) = judge(journal).exits
    assert (exit_.kind, exit_.latency) == (ExitClass.CRASHED, None)
    assert [f.node for f in ask("exits-graceful", journal)] == ["n2"]


def test_a_crash_just_before_the_stop_signal_is_still_a_crash() -> None:
    cluster = story()
    crashed = Interval(cluster.now, cluster.now + 0.01)
    cluster.let(0.1).signal("n3")
    process = cluster.lives["n3"]
    cluster.record(ev.NodeExited(node="n3", incarnation=process, at=crashed, status=0))
    cluster.up.discard("n3")
    exit_ = only_exit(cluster)
    assert (exit_.kind, exit_.signal) == (ExitClass.CRASHED, "")


def test_a_process_alive_at_the_deadline_is_reported_with_its_ignored_signals(ask: Ask) -> None:
    journal = story().resist("n3", sigign="0000000000000003").end().journal()
    (exit_,) = judge(journal).exits
    assert (exit_.kind, exit_.status) == (ExitClass.NONE, None)
    (finding,) = ask("exits-graceful", journal)
    assert "ignores (SigIgn 0000000000000003)" in finding.message


def test_a_mask_without_the_signal_is_shown_as_it_is() -> None:
    cluster = story().resist("n3", "TERM", sigign="0000000000000003")
    assert only_exit(cluster).why.endswith("(SigIgn 0000000000000003)")


def test_a_second_signal_that_works_is_judged_by_itself() -> None:
    cluster = story().resist("n3").let(1).stop("n3", "TERM")
    journal = cluster.end().journal()
    assert [(e.kind, e.signal) for e in judge(journal).exits] == [
        (ExitClass.NONE, "INT"),
        (ExitClass.GRACEFUL, "TERM"),
    ]


def test_a_missing_log_gives_no_class_and_names_the_file(ask: Ask) -> None:
    journal = story().stop("n3").end(missing=["n3"]).journal()
    (exit_,) = judge(journal).exits
    assert exit_.kind is ExitClass.UNKNOWN
    (finding,) = ask("exits-graceful", journal)
    assert finding.severity is Severity.GAP
    assert "/srv/n3/server.log" in finding.message


def test_an_uncollected_log_gives_class_unknown() -> None:
    def uncollected(event: ev.Event) -> ev.Event | None:
        return None if isinstance(event, ev.LogCollected) and event.node == "n3" else event

    (exit_,) = judge(with_changes(story().stop("n3").end().journal(), uncollected)).exits
    assert exit_.kind is ExitClass.UNKNOWN


def test_unusable_timestamps_give_class_unknown() -> None:
    def unplaced(event: ev.Event) -> ev.Event:
        return replace(event, at=Interval(0, math.inf)) if isinstance(event, ev.LogLine) else event

    (exit_,) = judge(with_changes(story().stop("n3").end().journal(), unplaced)).exits
    assert exit_.kind is ExitClass.UNKNOWN
    assert "clock offset" in exit_.why


def test_without_a_status_only_the_log_proves_that_an_exit_was_graceful() -> None:
    assert only_exit(story().stop("n3", status=None)).kind is ExitClass.GRACEFUL
    exit_ = only_exit(story().stop("n3", status=None, lines=["shutdown_requested"]))
    assert exit_.kind is ExitClass.FORCED
    assert "stopping now" in exit_.why
    (exit_,) = judge(story().stop("n3", status=None).end(missing=["n3"]).journal()).exits
    assert exit_.kind is ExitClass.UNKNOWN


def test_the_lines_of_an_earlier_life_do_not_count_for_a_later_one() -> None:
    cluster = story().stop("n3").let(2).start("n3").let(2).stop("n3", lines=[])
    kinds = [exit_.kind for exit_ in judge(cluster.end().journal()).exits]
    assert kinds == [ExitClass.GRACEFUL, ExitClass.FORCED]


def test_the_lines_of_a_later_life_do_not_count_for_an_earlier_one() -> None:
    cluster = story().stop("n3", lines=[]).spawn("n3").let(0.1).stop("n3", took=0.1)
    kinds = [exit_.kind for exit_ in judge(cluster.end().journal()).exits]
    assert kinds == [ExitClass.FORCED, ExitClass.GRACEFUL]


def test_without_a_stamp_on_the_host_the_latency_comes_from_both_ends() -> None:
    def unstamped(event: ev.Event) -> ev.Event:
        if not isinstance(event, ev.NodeExited):
            return event
        return replace(event, latency=None, at=Interval(event.t - 0.01, event.t))

    (exit_,) = judge(with_changes(story().stop("n3").end().journal(), unstamped)).exits
    assert exit_.latency is not None
    assert exit_.latency.lo < 0.2 <= exit_.latency.hi + 1e-9


@pytest.mark.parametrize(
    ("cluster", "words"),
    [
        (lambda: story().stop("n3", took=2.5), "n3 exited slowly 2.50 s after SIGINT"),
        (lambda: story().stop("n3", lines=[]), "without a complete shutdown"),
        (lambda: story().stop("n3", took=20.06), "its own watchdog"),
        (lambda: story().stop("n3", status=101), "n3 crashed"),
        (lambda: story().resist("n3"), "did not exit"),
    ],
)
def test_every_class_but_graceful_is_a_violation(ask: Ask, cluster: object, words: str) -> None:
    assert callable(cluster)
    (finding,) = ask("exits-graceful", cluster().end().journal())
    assert finding.severity is Severity.VIOLATION
    assert words in finding.message


def test_graceful_exits_say_nothing(ask: Ask) -> None:
    journal = story().stop("n3").let(1).start("n3").let(1).stop("n2", "TERM").end().journal()
    assert ask("exits-graceful", journal) == []


def test_without_an_exit_there_is_nothing_to_judge(ask: Ask) -> None:
    (finding,) = ask("exits-graceful", story().let(2).end().journal())
    assert finding.severity is Severity.GAP
