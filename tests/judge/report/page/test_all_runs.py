"""The HTML index of all runs."""

import json
lazy from pathlib import Path

from raftfleet.judge.report.page import all_runs_page

lazy from .conftest import Open


def kept(runs: Path, name: str, verdict: str, high: float | None, cluster: str = "") -> None:
    """A run folder with its summary and its report."""
    folder = runs / name
    folder.mkdir()
    failover = {"group": "<i>data", "seconds_after_exit": [1.5, high]}
    summary = {"verdict": verdict, "drills": [{}], "failovers": [failover], "cluster": cluster}
    (folder / "summary.json").write_text(json.dumps(summary))
    (folder / "report.html").touch()


def test_every_run_has_a_mark_a_row_and_a_link(tmp_path: Path, open_page: Open) -> None:
    kept(tmp_path, "20261001T120000Z-crash-0001", "pass", 2.0)
    kept(tmp_path, "20261101T120000Z-crash-0002", "fail", None)
    kept(tmp_path, "20261201T120000Z-a-remove-0003", "pass", 2.5)
    (tmp_path / "20261202T120000Z-up-0004").mkdir()
    page = open_page(all_runs_page(tmp_path))
    marks, rows = page.locator("#history a"), page.locator("tbody tr:visible")
    assert (marks.count(), rows.count()) == (3, 3)
    assert rows.first.inner_text().split("\t")[:3] == ["2026-12-01 12:00", "", "stop-node"]
    page.get_by_label("Drill").select_option("crash")
    assert (marks.count(), rows.count()) == (2, 2)
    assert marks.last.get_attribute("href") == "20261001T120000Z-crash-0001/report.html"
    assert "more than 1.50 s, <i>data" in str(page.locator("#history .fail title").text_content())


def test_the_runs_are_filtered_by_cluster_and_drill(tmp_path: Path, open_page: Open) -> None:
    kept(tmp_path, "20261001T120000Z-crash-0001", "pass", 2.0, "east")
    kept(tmp_path, "20261101T120000Z-west-crash-0002", "pass", 2.0, "west")
    kept(tmp_path, "20261201T120000Z-a-remove-0003", "pass", 2.5, "west")
    page = open_page(all_runs_page(tmp_path))
    marks, rows = page.locator("#history a"), page.locator("tbody tr:visible")
    page.get_by_label("Cluster").select_option("west")
    assert (marks.count(), rows.count()) == (2, 2)
    page.get_by_label("Drill").select_option("crash")
    assert (marks.count(), rows.count()) == (1, 1)
    assert marks.get_attribute("href") == "20261101T120000Z-west-crash-0002/report.html"


def test_a_folder_without_runs_has_a_page_too(tmp_path: Path, open_page: Open) -> None:
    assert open_page(all_runs_page(tmp_path)).locator("tbody tr").count() == 0
