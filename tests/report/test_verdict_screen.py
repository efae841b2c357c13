"""A run ends with one screen that answers what people ask first, whatever things are called."""

from __future__ import annotations

import itertools
from collections.abc import Callable
from pathlib import Path
from typing import TYPE_CHECKING, Any

import pytest
from msgspec.structs import replace

from raftfleet.checks import judge
from raftfleet.journal.events import Event, RunStarted
from raftfleet.report import show_end
from raftfleet.report.text import cells
from raftfleet.testing.journal import Story, with_changes

if TYPE_CHECKING:
    import io

    from raftfleet.journal import Journal
    from raftfleet.report import Terminal

FOLDER = Path("runs/20261220T045747Z-a-remove-2378")
COMMAND = ("/opt/bin/raftfleet", "drill", "a-remove", "-e", "victim=leader", "-i", "my hosts.yml")
STATED = {
    "budget": {"failover": 9.0, "outage": 8.0},
    "stated": {"failover": "--max-failover 9s", "outage": "--max-outage 8s"},
}
Show = Callable[..., str]


@pytest.fixture
def show(paper: io.StringIO, terminal: Terminal) -> Show:
    """Print the end of a run; it always fits on the screen, with the prompt."""

    def show(story: Story | Journal, *argv: str, folder: Path = FOLDER, verbose: int = 0) -> str:
        def told(event: Event) -> Event:
            return replace(event, argv=argv or COMMAND) if isinstance(event, RunStarted) else event

        journal = with_changes(story.journal() if isinstance(story, Story) else story, told)
        paper.truncate(paper.seek(0))
        show_end(judge(journal), journal, folder, terminal, verbose=verbose)
        said = paper.getvalue()
        rows = sum(max(1, -(-cells(line) // 80)) for line in said.splitlines())
        assert verbose or rows <= 23, said
        return said

    return show


def failover(story: Story, *, seconds: float = 5.0, stop: dict[str, Any] | None = None) -> Story:
    """The first node is stopped, and the second leads after so many seconds."""
    first, second, *_ = story.nodes
    story.writer(first).writer(second).writes(1, via=first).writes(1, via=second)
    story.stop(first, **(stop or {})).writes(seconds, "refused", via=second)
    story.elect(second, term=2).writes(1, via=second).read()
    return story.writer_stops(second).end()


def answer(said: str, about: str) -> str:
    """Return an answer without its line breaks."""
    lines = said.splitlines()
    start = next(n for n, line in enumerate(lines) if line.startswith(f"{about:<10}"))
    more = itertools.takewhile(lambda line: line.startswith(" " * 10), lines[start + 1 :])
    return " ".join(line[10:].strip() for line in [lines[start], *more])


def test_ten_questions_about_a_drill_that_passed(show: Show) -> None:
    story = Story(groups=["a", "b"]).running().drill("leader-moves", **STATED)
    said = show(failover(story))
    assert said.splitlines()[1] == "verdict: PASS  told on told, 9 s"
    assert answer(said, "failover") == "4.98-5.00 s at worst: a (n1 -> n2, after the stop)"
    assert answer(said, "expected") == (
        "yes: the configuration promises 3.75-6.75 s; your limit of 9 s is kept"
    )
    assert answer(said, "outage") == (
        "5.3 s without a write; your limit of 8 s is kept; through n1 alone > 7.3 s"
    )
    assert answer(said, "lost") == "none of 30 acknowledged writes"
    assert answer(said, "exits") == "n1 ended cleanly in 0.20 s"
    assert answer(said, "report") == str(FOLDER)
    assert answer(said, "again") == "raftfleet drill a-remove -e victim=leader -i 'my hosts.yml'"
    assert "look at" not in said


def test_ten_questions_about_a_drill_that_failed(show: Show) -> None:
    story = Story().running().drill("leader-moves", "writes-survive", **STATED)
    story.write("kept", "1").write("lost", "1")
    del story.stored["n3"]["lost"]
    said = show(failover(story, seconds=12, stop={"lines": (), "status": 7}))
    assert said.splitlines()[1].startswith("verdict: FAIL  ")
    assert "12.00 s at worst: data" in answer(said, "failover")
    assert answer(said, "expected") == (
        "no, slower: the configuration promises 3.75-6.75 s; your limit of 9 s is BROKEN"
    )
    assert "your limit of 8 s is BROKEN" in answer(said, "outage")
    assert answer(said, "lost") == "YES: n3 lacks 1 of 32 acknowledged writes"
    assert answer(said, "exits") == "n1 crashed: status 7"
    assert answer(said, "look at").startswith("writes-survive: the own store of n3 lacks")
    assert "next: keep the data directories" in answer(said, "look at")


def test_what_is_not_known_is_said_to_be_so(show: Show) -> None:
    story = Story().running().drill("exits-graceful", "leader-moves", evidence={"stops": 2})
    said = show(story.stop("n1").let(1).end(missing=["n1"]))
    assert said.splitlines()[1].startswith("verdict: INCONCLUSIVE  ")
    assert answer(said, "failover").startswith("> 1.00 s at worst: data (n1 -> nobody")
    assert answer(said, "expected").startswith("not known, watching ended first")
    assert answer(said, "outage").startswith("not known")
    assert answer(said, "exits").startswith(
        "n1 ended in a way that cannot be told: status 0 proves"
    )
    assert answer(said, "look at").startswith("evidence: too few stops: 1 ")


def test_a_leader_that_was_back_too_early_is_named(show: Show) -> None:
    story = Story().running().drill("leader-moves").stop("n1").let(1).start("n1").let(1)
    said = show(story.end())
    assert answer(said, "failover") == "none: n1 was back before another node led"
    assert "failover not exercised" in answer(said, "look at")


def test_the_page_of_a_run_is_named_once_it_is_there(show: Show, tmp_path: Path) -> None:
    story = Story().running().drill("starts").let(1).end()
    (tmp_path / "report.html").touch()
    assert f"{tmp_path}/report.html" in show(story, folder=tmp_path)


def test_a_drill_that_never_began_names_only_why(show: Show) -> None:
    why = "no steady state to begin with: no node is up: n1, n2, n3 not running"
    story = Story().drill("leader-moves", "writes-survive", evidence={"stops": 1})
    said = show(story.end(aborted=why))
    assert answer(said, "reason") == f"the drill did not start: {why}"
    assert answer(said, "next") == "`raftfleet up -i INVENTORY` starts the cluster"


def test_several_drills_have_a_row_each_and_the_worst_of_all_below(show: Show) -> None:
    story = failover(Story().running().drill("leader-moves", drill="first"))
    story.drill("leader-moves", drill="second").stop("n2").let(6).elect("n3", term=3).let(1)
    said = show(story.end())
    rows = [line.split() for line in said.splitlines()]
    assert rows[2] == ["drill", "verdict", "failover", "expected", "outage", "lost", "exits"]
    assert rows[3][:5] == ["first", "pass", "5.0", "s", "yes"]
    assert rows[3][-2:] == ["none", "clean"]
    assert rows[4][:5] == ["second", "pass", "6.0", "s", "yes"]
    assert "(n2 -> n3, after the stop in second)" in answer(said, "failover")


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
    extra = [word for n in range(9) for word in ("-e", f"variable_{n}={'value' * 5}")]
    folder = Path("runs") / ("20261220T045747Z-" + "drill-" * 10 + "2378")
    for argv in ((), ("raftfleet", "drill", *extra), ("raftfleet", "drill", "x" * 150)):
        said = show(story, *argv, folder=folder)
        assert str(folder) in said
        assert "look at   writes-survive: " in said
        assert ("prints it" in said) == (len(argv) > 3)
    assert (" more: raftfleet analyze" in said) or drills == 1


def test_the_long_form_comes_before_it_on_request(show: Show) -> None:
    story = failover(Story().running().drill("leader-moves"))
    said = show(story, verbose=1)
    assert said.index("DRILL [told]") < said.index("evidence: ") < said.index("again     ")
    assert "command: raftfleet drill a-remove -e victim=leader -i 'my hosts.yml'" in said


def test_text_in_names_is_harmless(show: Show) -> None:
    story = failover(Story(groups=["\x1b[2J"]).running().drill("leader-moves", drill="\x1b[2J"))
    assert "\x1b" not in show(story, "raftfleet", "drill", "\x1b[2J\nverdict: PASS")


def test_what_explains_a_finding_is_not_cut_off(show: Show) -> None:
    nodes = [f"n{number}-{'replica' * 7}" for number in range(3)]
    story = Story(nodes).running().everybody_listed().drill("node-list-complete")
    story.fault("clock-jump", nodes[0], clock_ahead=3600).peers(nodes[1], *nodes[1:]).let(60)
    said = answer(show(story.undo("clock-jump", nodes[0]).end()), "look at")
    assert "…" in said
    assert f"while the clock of {nodes[0]} was an hour ahead" in said
