"""The dashboards are up to date, and show the right values with every method of export."""

from __future__ import annotations

import json
import math
import re
import time
from contextlib import closing
from dataclasses import dataclass
from pathlib import Path
from typing import TYPE_CHECKING, Any

import pytest
import yaml

from raftfleet.checks import judge
from raftfleet.features.messaging.events import DrainEnded
from raftfleet.history import history_path
from raftfleet.journal.events import ClusterDescribed, ReturnAwaited
from raftfleet.journal.values import NodeReturn, Role
from raftfleet.metrics import METRICS, TABLE
from raftfleet.metrics.audit_samples import audit_metrics
from raftfleet.metrics.backfill import write_openmetrics
from raftfleet.metrics.compact import OPTIONAL, REQUIRED, compacted
from raftfleet.metrics.http_server import MetricsServer
from raftfleet.project.options import ExportOptions
from raftfleet.results.exports import Exports
from raftfleet.serve.past_drills import PastDrills
from raftfleet.shipped import shipped
from raftfleet.testing.history import START, noisy
from raftfleet.testing.journal import Story
from tests.features.alerts.story import with_alert
from tests.features.endpoints.story import EndpointStory
from tests.features.messaging.story import MessagingStory
from tests.grafana.dashboard import DIRECTORY, rendered
from tests.metrics.servers import Prometheus, prometheus, promtool, running, tool, until
from tests.metrics.test_audit_samples import expiring_certificate
from tests.metrics.test_prometheus_files import ALERTS, wrong_labels
from tests.metrics.test_publication import KNOWN, add_history, failed
from tests.metrics.test_pushed_totals import pushgateway
from tests.metrics.test_state import renamed
from tests.simulator.processes import free_ports

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator

    from raftfleet.journal import Journal

CONFIG = shipped("config", "grafana")
DASHBOARDS: dict[str, Any] = {
    file.stem: json.loads(file.read_text()) for file in sorted(DIRECTORY.glob("*.json"))
}
PANELS = [panel for dashboard in DASHBOARDS.values() for panel in dashboard["panels"]]
FILLED = {
    "$__range": "1h",
    "$__rate_interval": "2m",
    "$__interval": "1m",
    "$cluster": "raft",
    "$drill": ".*",
    "$group": "data|meta",
}


@dataclass(frozen=True)
class Asked:
    """A query of the dashboard, its variables filled in; ``live`` is only there during a run."""

    where: str
    expression: str
    live: bool


def _queries(dashboard: dict[str, Any]) -> Iterator[Asked]:
    heading = ""
    for panel in dashboard["panels"]:
        heading = panel["title"] if panel["type"] == "row" else heading
        for target in panel.get("targets", ()):
            where = f"{heading}: {panel['title']}: {target['refId']}"
            yield Asked(where, target["expr"], heading == "Live")
    for annotation in dashboard["annotations"]["list"]:
        if "expr" in annotation:
            yield Asked(
                f"annotation {annotation['name']}",
                annotation["expr"],
                annotation["name"] != "Changes",
            )
    for variable in dashboard["templating"]["list"]:
        if variable["type"] == "query":
            found = re.fullmatch(r"label_values\((.+), (\w+)\)", variable["query"]["query"])
            assert found
            expression = f"count by ({found[2]}) ({found[1]})"
            yield Asked(f"variable {variable['name']}", expression, live=False)


QUERIES = [
    *{query.where: query for each in DASHBOARDS.values() for query in _queries(each)}.values()
]
BACKFILLED = [
    query
    for query in QUERIES
    if not re.search(r"audit_[fr]|certificate|timing_|_due_|_accepted_|_run_info", query.expression)
]
"""The queries whose metrics are in a run's `metrics.om`."""


def filled(expression: str, variables: dict[str, str] | None = None) -> str:
    """Replace the dashboard's variables in a query. ``variables`` overrides the usual values."""
    overrides = {f"${name}": value for name, value in (variables or {}).items()}
    for name, value in (FILLED | overrides).items():
        expression = expression.replace(name, value)
    assert "$" not in expression
    return expression


# --- the files -------------------------------------------------------------------------------


def test_the_dashboard_file_is_up_to_date() -> None:
    assert {file.name: file.read_text() for file in DIRECTORY.iterdir()} == rendered(), (
        "python -m tests.grafana.dashboard"
    )


@pytest.mark.parametrize("asked", QUERIES, ids=lambda asked: asked.where)
def test_a_query_names_only_what_exists(asked: Asked) -> None:
    assert len(asked.expression) <= 220
    compact = (*map(METRICS.__getitem__, (*REQUIRED, *OPTIONAL)), *TABLE["Audits"])
    assert (
        set()
        < set(re.findall(r"raftfleet_\w+", asked.expression))
        <= {m.series[0] for m in compact}
    )
    assert wrong_labels(asked.expression) == set()
    for names in re.findall(r"(?:by|on) \(([^)]*)\)", asked.expression):
        allowed = {"le", *(label for metric in METRICS.values() for label in metric.labels)}
        assert {name.strip() for name in names.split(",")} <= allowed


def test_a_legend_names_labels_that_its_query_keeps() -> None:
    for panel in PANELS:
        for target in panel.get("targets", ()):
            in_legend = set(re.findall(r"\{\{(\w+)\}\}", target["legendFormat"]))
            kept = {
                name.strip()
                for names in re.findall(r"by \(([^)]*)\)", target["expr"])
                for name in names.split(",")
            }
            assert in_legend <= kept, (panel["title"], target["legendFormat"])


@pytest.mark.parametrize("uid", DASHBOARDS)
def test_panels_have_room_names_and_the_chosen_data_source(uid: str) -> None:
    seen: set[tuple[int, int]] = set()
    panels = [panel for panel in DASHBOARDS[uid]["panels"] if panel["type"] != "row"]
    assert len(panels) <= (20 if uid == "raftfleet-details" else 12)
    assert set(re.findall(r"/d/([\w-]+)", json.dumps(panels))) <= DASHBOARDS.keys()
    for panel in panels:
        at = panel["gridPos"]
        place = {
            (x, y)
            for x in range(at.get("x", 0), at.get("x", 0) + at["w"])
            for y in range(at.get("y", 0), at.get("y", 0) + at["h"])
        }
        assert not place & seen, panel["title"]
        seen |= place
        assert max(x for x, _ in place) < 24
        assert panel["description"]
        assert panel["datasource"] == {"type": "prometheus", "uid": "${datasource}"}
        assert panel["targets"]
    assert len({panel["id"] for panel in DASHBOARDS[uid]["panels"]}) == len(
        DASHBOARDS[uid]["panels"]
    )


def test_what_is_provisioned_is_there() -> None:
    (source,) = yaml.safe_load(
        (CONFIG / "provisioning" / "datasources" / "raftfleet.yml").read_text()
    )["datasources"]
    assert (source["type"], source["url"]) == ("prometheus", "http://127.0.0.1:9090")
    (provider,) = yaml.safe_load(
        (CONFIG / "provisioning" / "dashboards" / "raftfleet.yml").read_text()
    )["providers"]
    assert (provider["type"], provider["options"]["path"]) == ("file", "$RAFTFLEET_DASHBOARDS")
    page = (Path(__file__).parents[2] / "docs/guides/prometheus.md").read_text()
    assert "RAFTFLEET_DASHBOARDS" in page
    for dashboard in DASHBOARDS.values():
        assert f"**{dashboard['title']}**" in page


# --- with a Prometheus -----------------------------------------------------------------------


def told() -> Journal:
    """A run in which all happens that a panel shows."""
    story = Story(groups=("data", "meta")).running()
    story.drill(
        "leader-moves",
        budget={
            "outage": 8.0,
            "failover": 2.0,
            "exit": 3.0,
            "latency": 9.0,
            "time_to_redundancy": 60.0,
        },
        stated={"failover": ""},
    )
    story.writer("n2").writes(1, via="n2").let(3)
    story.stop("n1").writes(1, "unknown", via="n2").let(4)
    story.elect("n2", term=2).writes(1, via="n2").start(
        "n1", term=2, leader="n2", role=Role.FOLLOWER
    )
    story.let(0.5).say("n1").let(1.5)
    returned = (NodeReturn(node="n1", ready=story.now),)
    story.record(ReturnAwaited(incident="crash", since=0.0, timeout=30, nodes=returned))
    with_alert(story, "(FFFFFFF)..", deadline=60).writer_stops("n2")
    messages = MessagingStory(story).works()
    messages.wait().begin_drain().record(DrainEnded, outcome="complete")
    return EndpointStory(story).wait().end()


def silent(shows: Callable[[str], bool], asked: list[Asked]) -> list[str]:
    return [item.where for item in asked if not shows(filled(item.expression))]


def test_a_backfilled_run_is_shown(tmp_path: Path) -> None:
    journal = told()
    file = write_openmetrics(judge(journal), journal, tmp_path / "metrics.om")
    promtool("tsdb", "create-blocks-from", "openmetrics", file, tmp_path / "data")
    with prometheus(tmp_path, free_ports(1)) as server:

        def has_data(expression: str) -> bool:
            graphs = server.range(expression, journal.events[0].wall, journal.events[-1].wall + 2)
            return any(
                not math.isnan(value) for graph in graphs.values() for value in graph.values()
            )

        # The drill has never passed, and its nodes are real.
        assert silent(has_data, BACKFILLED) == ["Drills: Latest runs: C", "annotation Simulated"]


METHODS = ("textfile", "pushgateway", "serve")


@pytest.fixture(scope="module")
def server(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Prometheus]:
    """A Prometheus that scrapes compact metrics of the same runs, with one job for each method.

    The drill `told` has failed and has a regression. The failure of `no-election` is accepted, and
    `passed` is overdue.
    """
    directory, audit = tmp_path_factory.mktemp("scraped"), expiring_certificate()
    passed = (
        Story().running().drill("exits-graceful", drill="passed").stop("n3").let(1).end().journal()
    )
    with pytest.MonkeyPatch.context() as patch, pushgateway() as gateway:
        patch.setenv("RAFTFLEET_HISTORY", str(directory / "history.sqlite"))
        add_history(told())
        options = ExportOptions(
            textfile_dir=directory,
            push_gateway=gateway,
            compact_metrics=True,
            stale_after=86400,
            report_url="http://ci/{run}",
        )
        exports = Exports(options, directory)
        for days, journal in ((3, passed), (0.5, failed(KNOWN)), (0, told())):
            run = renamed(
                journal, f"run {days}", time.time() - days * 86400 - journal.events[-1].wall
            )
            exports.deliver(judge(run), run, tmp_path_factory.mktemp("run"))
        exports.deliver_audit(audit)
        past = PastDrills(exports.state("raft"), history_path(), {}, 0)
        served = past.metric_values(passed.of(ClusterDescribed)[0])
        served.add(audit_metrics(audit))
        port = free_ports(3)
        exporter = [
            tool("prometheus-node-exporter", "prometheus-node-exporter"),
            f"--web.listen-address=127.0.0.1:{port}",
            "--collector.disable-defaults",
            "--collector.textfile",
            f"--collector.textfile.directory={directory}",
        ]
        targets = (f"127.0.0.1:{port}", gateway.removeprefix("http://"), f"127.0.0.1:{port + 1}")
        jobs = [
            {
                "job_name": method,
                "honor_labels": True,
                "static_configs": [{"targets": [target], "labels": {"method": method}}],
            }
            for method, target in zip(METHODS, targets, strict=True)
        ]
        config = json.dumps({"global": {"scrape_interval": "5s"}, "scrape_configs": jobs})
        with (
            running(exporter, f"http://{targets[0]}/metrics"),
            closing(MetricsServer(port + 1, lambda: compacted(served)).start()),
            prometheus(directory, port + 2, config) as scraping,
        ):
            yield scraping


@pytest.mark.parametrize("method", METHODS)
def test_results_are_right_with_compact_metrics(server: Prometheus, method: str) -> None:
    def query(expression: str, at: float) -> dict[str, float]:
        """Query one method's series. A key of the result consists of its label values."""
        selected = re.sub(
            r'(?<!["|])(raftfleet_\w+)(?:\{([^}]*)\})?',
            rf'\1{{method="{method}",\2}}',
            filled(expression),
        )
        series = server.query(selected, at).items()
        return {" ".join(text for _, text in sorted(labels)): value for labels, value in series}

    scraped = until(lambda: query("raftfleet_cluster_info", now := time.time()) and now, "a scrape")
    shown = {asked.where: query(asked.expression, scraped) for asked in QUERIES if not asked.live}
    assert [where for where, series in shown.items() if not series] == []

    drill, about_three = judge(told()).drills[0], pytest.approx(3, rel=0.15)
    change = "slower since 2026-10-21: ttl changed from 10 to 30 on n1, n2 and n3"
    expected = {
        "Overview: Failing: A": {"": 1},
        "Overview: Slower: A": {"": 1},
        "Overview: Overdue: A": {"": 1},
        "Overview: Drills that did not pass: A": {"raft told http://ci/run%200 fail": 1},
        "Overview: Overdue drills: A": {"raft passed": pytest.approx(2 * 86400, rel=0.01)},
        "Overview: Open regressions: A": {f"{change} raft told failover": about_three},
        "Overview: Failover time: A": {"raft": about_three},
        "Overview: Exit latency: A": {"raft": 0.011},
        "Timings: Failover time: B": {"told": 2},
        "Timings: Exit latency: A": pytest.approx(
            {"told n1": 0.2, "no-election n1": 0.2, "passed n3": 0.2}
        ),
        "Timings: Exit latency: B": {"told": 3},
        "Timings: Write outage: A": {"told": drill.longest["outage"].lo},
        "Timings: Write outage: B": {"told": 8},
        "Timings: Percentiles: B": {
            "told kill failover": max(noisy(3.0, 8)),
            "told follower exit": 0.011,
        },
        "annotation Changes": {f"{change} told failover": 1000 * (START + 20 * 86400)},
    }
    assert {where: shown[where] for where in expected} == expected
    assert shown["Timings: Failover time: A"]["told"] == drill.longest["failover"].lo
    for alert in ("RaftfleetTimingRegressed", "RaftfleetDrillStale"):
        assert len(query(ALERTS[alert]["expr"], scraped)) == 1
