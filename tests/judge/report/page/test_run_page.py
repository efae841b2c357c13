"""The HTML report of a run, tested in a browser."""

import re
from pathlib import Path

import pytest
lazy from playwright.sync_api import Page

from raftfleet.journal import Journal, read_journal
from raftfleet.judge.report.page import run_page
from raftfleet.judge.report.page.timeline import timeline
from raftfleet.judge.verdict import Judgement, judge
from raftfleet.testing.journal import Story
from tests.grafana.fleet import dated, leader_stop
from tests.stored_runs.results import load

lazy from .conftest import Open

RELEASED = Path(__file__).parents[3] / "compatibility" / "run"
STORED = Path(__file__).parents[3] / "stored_runs" / "journals"


@pytest.fixture(scope="module")
def journal() -> Journal:
    return read_journal(RELEASED)


@pytest.fixture(scope="module")
def judgement(journal: Journal) -> Judgement:
    return judge(journal)


@pytest.fixture(scope="module")
def html(journal: Journal, judgement: Judgement) -> str:
    return run_page(judgement, journal)


def view(page: Page) -> tuple[float, float]:
    """What part of the run is shown, as the page's address says."""
    page.wait_for_url(re.compile("#t="))
    page.wait_for_timeout(200)  # it follows the view a moment later
    shown = page.evaluate("new URLSearchParams(location.hash.slice(1)).get('t')")
    lo, hi = map(float, shown.split(".."))
    return lo, hi


def names(page: Page) -> list[str]:
    """The names of the lanes, without what pointing at them shows."""
    shown: list[str] = page.locator("#timeline text.name").evaluate_all(
        "all => all.map((name) => name.firstChild.data)"
    )
    return shown


def test_pointing_at_a_failover_shows_its_exact_interval(
    html: str, judgement: Judgement, open_page: Open
) -> None:
    page = open_page(html)
    page.locator(".plot .leaderless").first.hover()
    shown = page.locator("#about").inner_text()
    elected = [failover.elected for failover in judgement.failovers if failover.elected]
    assert any(f"{failover.lo:.3f} to {failover.hi:.3f} s" in shown for failover in elected)


@pytest.mark.parametrize("seconds", [2, 10])
def test_the_report_has_the_cluster_the_time_of_day_and_an_exceeded_limit(
    seconds: int, open_page: Open
) -> None:
    journal = dated(leader_stop("a-remove", seconds), "payments", 0)
    page = open_page(run_page(judge(journal), journal))
    assert "Cluster payments (n1, n2, n3) · 2025-01-01 02:10:00 UTC" in page.inner_text("header")
    assert "stop-node on payments" in page.title()
    assert "02:10:02" in " ".join(page.locator(".axis text").all_text_contents())
    for drawn in (".exceeded", ".plot .excess", "#failovers td .limit-line"):
        assert page.locator(drawn).count() == (seconds > 5)
    if seconds > 5:
        whole, excess = (
            page.locator(f".plot .{k}").bounding_box() for k in ("leaderless", "excess")
        )
        assert excess["x"] == pytest.approx(whole["x"] + whole["width"] / 2, abs=10)


def test_the_view_zooms_and_moves_by_wheel_drag_and_keys(html: str, open_page: Open) -> None:
    page = open_page(html)
    before = view(page)
    plot = page.locator("#timeline svg")
    plot.hover(position={"x": 600, "y": 200})
    page.keyboard.down("Control")
    page.mouse.wheel(0, -300)
    page.keyboard.up("Control")
    wheeled = view(page)
    assert before[0] < wheeled[0] < wheeled[1] < before[1]
    page.mouse.down()
    page.mouse.move(500, 400)
    page.mouse.up()
    dragged = view(page)
    assert dragged[0] != wheeled[0]
    assert dragged[1] - dragged[0] == pytest.approx(wheeled[1] - wheeled[0], abs=1e-3)
    page.locator("#timeline").focus()
    page.keyboard.press("0")
    assert view(page) == before
    page.keyboard.press("+")
    page.keyboard.press("ArrowRight")
    keyed = view(page)
    assert keyed[1] - keyed[0] == pytest.approx((before[1] - before[0]) / 2, abs=1e-3)


def test_the_legend_shows_the_colour_of_each_leader(html: str, open_page: Open) -> None:
    page = open_page(html)
    fill = "mark => getComputedStyle(mark).fill"
    legend = [
        page.locator(".legend li", has_text=f"{node} is leader").locator("rect").evaluate(fill)
        for node in ("n1", "n2", "n3")
    ]
    assert len(set(legend)) == 3
    drawn = page.locator(".plot .leader").evaluate_all(
        f"all => all.map(mark => [mark.__data__.item.mark.text.split(' ')[0], ({fill})(mark)])"
    )
    assert len({node for node, _ in drawn}) > 1
    assert all(colour == legend[int(node[1]) - 1] for node, colour in drawn)


def test_keys_go_to_the_next_and_previous_event(html: str, open_page: Open) -> None:
    page = open_page(html)
    page.locator("#timeline").focus()
    page.keyboard.press("n")
    first = page.locator("#about").inner_text()
    page.keyboard.press("n")
    assert page.locator("#about").inner_text() != first
    page.keyboard.press("p")
    assert page.locator("#about").inner_text() == first


def test_one_group_can_be_looked_at_alone(html: str, open_page: Open) -> None:
    page = open_page(html)
    assert {"metadata_0", "data_0", "n1"} <= set(names(page))
    page.get_by_label("Group").select_option("data_0")
    assert "metadata_0" not in names(page)
    assert {"data_0", "n1"} <= set(names(page))


def test_a_link_leads_to_a_moment(html: str, open_page: Open) -> None:
    page = open_page(html, "#t=2..3&group=data_0")
    assert view(page) == (2, 3)
    assert "metadata_0" not in names(page)
    page.locator("#failovers a").first.click()
    lo, hi = view(page)
    assert (lo, hi) != (2, 3)
    assert page.locator(".plot .leaderless").count() == 1


def test_text_from_hosts_stays_text(open_page: Open) -> None:
    evil = "</script><script>document.title='taken'</script><img src=x onerror=alert(1)>"
    story = Story(nodes=(evil, "n2", "n3"), groups=("<b>data", "meta")).running()
    story.drill("leader-moves", drill=evil).stop(evil).let(5).elect("n2", term=2)
    story.lines("n2", evil, level="ERROR").let(2)
    journal = story.end().journal()
    page = open_page(run_page(judge(journal), journal))
    assert page.title() != "taken"
    assert page.locator("img, b:has-text('data')").count() == 0
    assert any(name.startswith("</script>") for name in names(page))
    page.locator(".plot .leaderless").first.hover()
    assert evil in page.locator("#about").inner_text()


def test_a_run_without_nodes_has_a_page_too(open_page: Open) -> None:
    journal = Story(nodes=(), groups=()).drill("starts").journal(ended=False)
    page = open_page(run_page(judge(journal), journal))
    assert "INCONCLUSIVE" in page.locator("h1").inner_text()


def test_a_finding_begins_with_its_message_and_shows_no_timestamp(open_page: Open) -> None:
    story = Story().running().drill("exits-graceful").let(12).stop("n1", lines=(), status=7)
    journal = story.let(1).end().journal()
    first = open_page(run_page(judge(journal), journal)).locator(".findings li").first
    assert first.inner_text().split()[:2] == ["violation", "n1"]
    assert first.locator("a").all_inner_texts() == ["show in timeline"]


@pytest.mark.parametrize("returns", [True, False])
def test_the_time_without_a_leader_ends_when_the_old_leader_returns(returns: bool) -> None:
    story = Story().running().drill("leader-moves").stop("n1").let(1)
    journal = (story.start("n1") if returns else story).let(8).end().journal()
    drawn = timeline(judge(journal), journal)
    ends = [mark.end for lane in drawn.lanes for mark in lane.marks if mark.kind == "leaderless"]
    assert {end.hi < drawn.drills[1] - 7 for end in ends} == {returns}


def test_lost_writes_are_not_drawn_as_acknowledged() -> None:
    journal = load(STORED / "redis-isolate-leader-pass.jsonl.xz")
    judgement = judge(journal)
    marks = [mark for lane in timeline(judgement, journal).lanes for mark in lane.marks]
    lost = sum(int(mark.text.split()[0]) for mark in marks if mark.kind == "write lost")
    assert lost == judgement.drills[0].stores.lost_as_configured > 0
