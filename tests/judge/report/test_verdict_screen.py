"""The verdict screen shows the key results and fits into 80 columns and 24 rows."""

import itertools
from collections.abc import Callable
from pathlib import Path
from typing import Any
lazy import io

import pytest
from msgspec.structs import replace

from raftfleet.domain.recommendations import Recommendation
from raftfleet.domain.values import Interval
from raftfleet.journal import Journal
from raftfleet.journal.events import Event, RunEnded, RunStarted
from raftfleet.judge.analysis.contribution import LossKind
from raftfleet.judge.report import show_end
from raftfleet.judge.report.text import cells, duration_range
from raftfleet.judge.report.verdict_lines import result_rows
from raftfleet.judge.report.verdict_screen import show_verdict_screen
from raftfleet.judge.verdict import Finding, Severity, judge
from raftfleet.testing.journal import Story, with_changes
from raftfleet.util.reasons import Cause, Reason
lazy from raftfleet.judge.report import Terminal

FOLDER = Path("runs/20261220T045747Z-a-remove-2378")
COMMAND = ("/opt/bin/raftfleet", "drill", "a-remove", "-e", "victim=leader", "-i", "my hosts.yml")
STATED = {
    "budget": {"failover": 9.0, "outage": 8.0},
    "stated": {"failover": "--max-failover 9s", "outage": "--max-outage 8s"},
}
Show = Callable[..., str]


@pytest.fixture
def show(paper: io.StringIO, terminal: Terminal) -> Show:
    """Print the end of a run; by default, it has to fit on the screen with the prompt."""

    def show(
        story: Story | Journal,
        *argv: str,
        folder: Path = FOLDER,
        verbose: int = 0,
        height: int = 23,
    ) -> str:
        def told(event: Event) -> Event:
            return replace(event, argv=argv or COMMAND) if isinstance(event, RunStarted) else event

        journal = with_changes(story.journal() if isinstance(story, Story) else story, told)
        paper.truncate(paper.seek(0))
        show_end(judge(journal), journal, folder, terminal, verbose=verbose)
        screen = paper.getvalue()
        rows = sum(max(1, -(-cells(line) // 80)) for line in screen.splitlines())
        assert verbose or rows <= height, screen
        return screen

    return show


def failover(story: Story, *, seconds: float = 5.0, stop: dict[str, Any] | None = None) -> Story:
    """The first node is stopped, and the second leads after so many seconds."""
    first, second, *_ = story.nodes
    story.writer(first).writer(second).writes(1, via=first).writes(1, via=second)
    story.stop(first, **(stop or {})).writes(seconds, "refused", via=second)
    story.elect(second, term=2).writes(1, via=second).read()
    return story.writer_stops(second).end()


def test_an_election_during_a_slow_exit_is_not_faster_than_expected(show: Show) -> None:
    story = Story().running().drill("leader-moves", **STATED)
    story.signal("n1")
    story.let(5).elect("n2", term=2).let(15)
    story.gone("n1", status=0, signal="INT", latency=Interval(20, 20.2))
    assert "not comparable" in answer(show(story.end()), "expected")


def answer(screen: str, about: str) -> str:
    """Return an answer without its line breaks."""
    lines = screen.splitlines()
    start = next(n for n, line in enumerate(lines) if line.startswith(f"{about:<10}"))
    more = itertools.takewhile(lambda line: line.startswith(" " * 10), lines[start + 1 :])
    return " ".join(line[10:].strip() for line in [lines[start], *more])


def table_of(screen: str) -> list[str]:
    lines = itertools.dropwhile(lambda line: not line.startswith("drill "), screen.splitlines())
    return [*itertools.takewhile(lambda line: not line.startswith("(outage"), lines)]


def test_the_verdict_gives_the_time_since_the_launch_of_the_command(show: Show) -> None:
    first, *events = failover(Story().running().drill("leader-moves")).journal().events
    ended = RunEnded(seq=events[-1].seq + 1, t=first.t + 30, exit_code=0)
    journal = Journal((replace(first, startup=2.0), *events, ended))
    assert show(journal).splitlines()[1].endswith(", 32 s")


def test_the_verdict_of_a_drill_that_passed(show: Show) -> None:
    story = Story(groups=["a", "b"]).running().drill("leader-moves", **STATED)
    screen = show(failover(story))
    assert screen.splitlines()[1] == "verdict: PASS  told on told, 9 s"
    assert (
        answer(screen, "failover")
        == "4.98-5.00 s, the slowest of 2: n1 -> n2 (group a, fault: stop)"
    )
    assert answer(screen, "expected") == (
        "3.75-6.75 s from the configuration: within range; your limit of 9 s is met"
    )
    assert answer(screen, "outage") == (
        "5.3 s without an acknowledged write on the nodes; your limit of 8 s is met"
    )
    assert answer(screen, "lost") == "none of 30 acknowledged writes"
    assert answer(screen, "report") == str(FOLDER)
    assert answer(screen, "again") == "raftfleet drill a-remove -e victim=leader -i 'my hosts.yml'"
    assert "[check:" not in screen


def test_results_that_show_no_problem_are_left_to_the_report(show: Show) -> None:
    journal = failover(Story().running().drill("leader-moves")).journal()
    rows = {row.about: row.text for row in result_rows(judge(journal).summary)}
    assert rows["exits"] == "n1 exited cleanly in 199-201 ms"
    screen = show(journal)
    labels = [line.split()[0] for line in screen.splitlines()[2:] if line[0] != " "]
    assert labels == [
        "cluster",
        "failover",
        "outage",
        "lost",
        "exits",
        "measured",
        "report",
        "again",
    ]


def test_a_raft_group_that_stands_for_the_cluster_is_not_named(show: Show) -> None:
    story = Story(groups=["raft"]).running().drill("leader-moves", **STATED)
    screen = show(failover(story, seconds=12))
    assert "n1 -> n2 (fault: stop)" in screen
    assert "n2 was elected" in screen
    assert "group" not in screen


def test_a_handover_is_shown_in_milliseconds() -> None:
    shown = [
        duration_range(Interval(*bounds)) for bounds in ((0.02, 0.02), (0, 0.02), (0.011, 0.04))
    ]
    assert shown == ["20 ms", "< 20 ms", "11-40 ms"]


def test_the_verdict_of_a_drill_that_failed(show: Show) -> None:
    story = Story().running().drill("leader-moves", "writes-survive", **STATED)
    story.write("kept", "1").write("lost", "1")
    del story.stored["n3"]["lost"]
    screen = show(failover(story, seconds=12, stop={"lines": (), "status": 7}))
    assert screen.splitlines()[1].startswith("verdict: FAIL  ")
    assert "12.00 s: n1 -> n2 (group data" in answer(screen, "failover")
    assert answer(screen, "expected") == (
        "3.75-6.75 s from the configuration: SLOWER than expected; your limit of 9 s is EXCEEDED"
    )
    assert "your limit of 8 s is EXCEEDED" in answer(screen, "outage")
    assert answer(screen, "lost") == "YES: n3 is missing 1 of 32 acknowledged writes"
    assert answer(screen, "exits") == "n1 crashed: status 7 (exit latency 199-201 ms)"
    assert answer(screen, "failed").startswith("the local data of n3 is missing")
    assert "[check: writes-survive] next: " in answer(screen, "failed")
    assert "next: copy the nodes' data directories" in answer(screen, "failed")


def test_unknown_results_are_shown_as_unknown(show: Show) -> None:
    story = Story().running().drill("exits-graceful", "leader-moves", evidence={"stops": 2})
    screen = show(story.stop("n1").let(1).end(missing=["n1"]))
    assert screen.splitlines()[1].startswith("verdict: INCONCLUSIVE  ")
    assert answer(screen, "failover").startswith("> 1.00 s: n1 -> no new leader")
    assert answer(screen, "expected").endswith("because observation ended first")
    assert answer(screen, "outage").startswith("not known")
    assert answer(screen, "exits").startswith("n1 exited, but it is not known whether cleanly: ")
    assert answer(screen, "missing").startswith("too few stops: 1 ")
    assert "[check: evidence]" in answer(screen, "missing")


def test_a_leader_that_was_back_too_early_is_named(show: Show) -> None:
    story = Story().running().drill("leader-moves").stop("n1").let(1).start("n1").let(1)
    screen = show(story.end())
    assert answer(screen, "failover") == "none: n1 came back before another node was elected"
    assert "failover not exercised" in " ".join(screen.partition("\nmissing   ")[2].split())


def test_the_page_of_a_run_is_named_once_it_is_there(show: Show, tmp_path: Path) -> None:
    story = Story().running().drill("starts").let(1).end()
    (tmp_path / "report.html").touch()
    assert f"{tmp_path}/report.html" in show(story, folder=tmp_path)


def test_a_drill_that_never_began_names_only_why(show: Show) -> None:
    why = "no steady state to begin with: no node is up: n1, n2, n3 not running"
    story = Story().drill("leader-moves", "writes-survive", evidence={"stops": 1})
    screen = show(story.end(aborted=Reason(why, Cause.NO_STEADY_STATE, Cause.NO_NODE_UP)))
    assert answer(screen, "reason") == f"the drill did not start: {why}"
    assert answer(screen, "next") == "start the cluster with `raftfleet up -i 'my hosts.yml'`"


def test_several_drills_have_a_row_each_and_the_worst_of_all_below(show: Show) -> None:
    story = failover(Story().running().drill("leader-moves", drill="first"))
    story.drill("leader-moves", drill="second").stop("n2").let(6).elect("n3", term=3).let(1)
    screen = show(story.end(), height=40)
    rows = [line.split() for line in table_of(screen)]
    assert " ".join(rows[0]) == "drill target verdict failover expected outage lost exits"
    assert rows[1][:7] == ["first", "leader", "n1", "pass", "5.1", "s", "yes"]
    assert rows[1][-3:] == ["none", "201", "ms"]
    assert rows[2][:7] == ["second", "leader", "n2", "pass", "6.1", "s", "yes"]
    assert rows[2][-4:-2] == ["no", "writes"], "a drill without writes cannot have lost any"
    assert "n2 -> n3 (group data, fault: stop, drill: second)" in answer(screen, "failover")


def test_the_table_names_the_targets_and_omits_a_column_to_fit(show: Show) -> None:
    story = Story().running().drill(drill="f-state-machine").stop("n3").let(1).end()
    story.drill(drill="nothing").let(1).end()
    screen = show(story.drill(drill="two").stop("n2").stop("n1").let(1).end())
    head, *rows = table_of(screen)
    assert head.split()[:2] == ["drill", "target"]
    assert "expected" not in head
    assert [row[20:31].strip() for row in rows] == ["follower n3", "-", "2 nodes"]


@pytest.mark.parametrize("drills", [1, 2, 15])
def test_long_names_seven_nodes_and_many_groups_fit(show: Show, drills: int) -> None:
    nodes = [f"n{number}-{'replica' * 9}.example.org" for number in range(7)]
    groups = [f"group-{number}-{'with-a-long-name' * 4}" for number in range(12)]
    story = Story(nodes, groups).running()
    for number in range(drills):
        story.drill("exits-graceful", "writes-survive", drill="drill" * 12, **STATED)
        if not number:
            story.write("lost", "1").stored[nodes[3]].clear()
            failover(story, seconds=12, stop={"lines": (), "status": 7})
        else:
            story.let(1).end()
    extra = [word for n in range(9) for word in ("--reason", f"variable_{n}={'value' * 5}")]
    folder = Path("runs") / ("20261220T045747Z-" + "drill-" * 10 + "2378")
    for argv in ((), ("raftfleet", "drill", *extra), ("raftfleet", "drill", "x" * 150)):
        # A single drill has six results that name a node, and each name exceeds a line.
        screen = show(story, *argv, folder=folder, height=35 if drills == 1 else 50 + drills)
        assert len(table_of(screen)) == (drills + 1 if drills > 1 else 0)
        assert "199-201 ms" in answer(screen, "exits")
        assert str(folder) in screen
        assert "[check: writes-survive]" in answer(screen, "failed")
        assert ("prints it" in screen) == (len(argv) > 3)
    assert (" more: raftfleet report --details" in screen) or drills == 1


def test_the_long_form_comes_before_it_on_request(show: Show) -> None:
    story = failover(Story().running().drill("leader-moves"))
    screen = show(story, verbose=1)
    assert screen.index("DRILL [told]") < screen.index("evidence: ") < screen.index("again     ")
    assert "command: raftfleet drill a-remove -e victim=leader -i 'my hosts.yml'" in screen


def test_text_in_names_is_harmless(show: Show) -> None:
    story = failover(Story(groups=["\x1b[2J"]).running().drill("leader-moves", drill="\x1b[2J"))
    assert "\x1b" not in show(story, "raftfleet", "drill", "\x1b[2J\nverdict: PASS")


def test_a_long_finding_keeps_the_fault_that_explains_it(show: Show) -> None:
    nodes = [f"n{number}-{'replica' * 7}" for number in range(3)]
    story = Story(nodes).running().everybody_listed().drill("node-list-complete")
    story.fault("clock-jump", nodes[0], clock_ahead=3600).peers(nodes[1], *nodes[1:]).let(60)
    screen = answer(show(story.undo("clock-jump", nodes[0]).end()), "failed")
    assert "…" not in screen
    assert f"while the clock of {nodes[0]} was an hour ahead" in screen


@pytest.mark.parametrize("repeats", [1, 12, 30])
def test_a_warning_its_command_and_a_setting_are_never_cut_off(
    paper: io.StringIO, terminal: Terminal, repeats: int
) -> None:
    journal = failover(Story().running().drill("leader-moves", **STATED)).journal()
    summary = judge(journal).summary
    message, hint = "it is slower, " * repeats + "again", "check this, " * repeats + "then accept"
    warning = Finding("no-regression", Severity.WARNING, message, hint=hint)
    texts = dict.fromkeys(Recommendation.__struct_fields__, "on")
    advice = Recommendation(**texts | {"setting": "synchronous_mode_strict"})
    whole = replace(summary.whole, look_at=(warning,))
    show_verdict_screen(
        terminal, replace(summary, whole=whole, recommendations=(advice,) * 9), FOLDER
    )
    assert answer(paper.getvalue(), "warning") == f"{message} [check: no-regression] next: {hint}"
    assert answer(paper.getvalue(), "recommend").startswith(advice.change)


def test_an_exit_by_a_signal_has_no_negative_status(show: Show) -> None:
    screen = show(failover(Story().running().drill(), stop={"status": -2}), verbose=1)
    assert "SIGINT SIGINT" in " ".join(screen.split())
    assert " -2" not in screen


def test_a_refused_drill_leaves_the_writes_of_earlier_drills_verified() -> None:
    story = Story().running().drill("writes-survive").writer("n1").writes(1).writer_stops("n1")
    story.read().end().drill().end(aborted="refused")
    assert judge(story.journal()).summary.whole.loss.kind is LossKind.NONE
