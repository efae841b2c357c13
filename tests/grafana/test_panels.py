"""The values, colours, order and links that the panels show, with data from a real Prometheus.

One Prometheus holds all scenarios. They are months apart, so that a dashboard shows only one.
"""

import json
import re
from collections.abc import Callable, Iterator
from contextlib import closing
from typing import Any
lazy from pathlib import Path

import pytest
from prometheus_client.parser import text_string_to_metric_families

from raftfleet.commands.serve.past_drills import PastDrills
from raftfleet.domain.drill_names import listed_name
from raftfleet.domain.export_options import ExportOptions
from raftfleet.domain.values import NodeReturn, Role
from raftfleet.features.messaging.events import DrainEnded
from raftfleet.journal.events import ClusterDescribed, ReturnAwaited
from raftfleet.judge.history import history_path, read_history
from raftfleet.judge.metrics.audit_samples import audit_metrics
from raftfleet.judge.metrics.backfill import write_openmetrics
from raftfleet.judge.metrics.compact import compacted
from raftfleet.judge.metrics.http_server import MetricsServer
from raftfleet.judge.results.exports import Exports
from raftfleet.judge.verdict import judge
from raftfleet.testing.journal import Story
from tests.bench.tsdb_block import write_day
from tests.features.alerts.story import with_alert
from tests.features.endpoints.story import EndpointStory
from tests.features.messaging.story import MessagingStory
from tests.grafana.fleet import (
    DAY,
    LAST_NIGHT,
    NO_COMPACTION,
    REPORTS,
    audit,
    dated,
    scrape_time,
    write_fleet,
    write_recorded_run,
)
from tests.grafana.test_dashboard import DASHBOARDS
from tests.grafana.viewer import SCRIPTS, viewer
from tests.judge.metrics.servers import fetch, prometheus, promtool
from tests.judge.metrics.test_publication import add_history
from tests.judge.metrics.test_pushed_totals import pushgateway
from tests.requirements import need, unavailable
from tests.simulator.processes import free_ports
lazy from raftfleet.journal import Journal

type Show = Callable[..., dict[str, Any]]
OVERVIEW, CLUSTER, DETAILS = "raftfleet", "raftfleet-cluster", "raftfleet-details"
TILES = ("Failing", "Critical findings", "Not reporting", "Overdue", "Slower")
MORNING = scrape_time(LAST_NIGHT) + 7 * 3600
EXPORTED, BACKFILLED, ORDINARY, INCIDENT, FIRST_STATE = 130, 170, 190, 210, 250
"""The nights of the other scenarios."""
NOT_MEASURED = "Not measured in this time range"

HEALTHY = {
    'cluster_info{system="etcd"}': 1,
    'drill_verdict{drill="crash",verdict="pass"}': 1,
    'drill_last_start_timestamp_seconds{drill="crash"}': -3600,
    'drill_due_timestamp_seconds{drill="crash"}': DAY,
    'drill_run_timing_seconds{drill="crash",measure="failover",started="2025-01-01",report="/"}': 3,
    'history_timings{drill="crash",comparison="compared"}': 1,
    'audit_rules{result="critical"}': 0,
    "audit_errors{}": 0,
}
"""The series of a healthy cluster. Timestamps are relative to the scrape."""
FAILED, GONE = {'drill_verdict{drill="b",verdict="fail"}': 1}, dict.fromkeys(HEALTHY)
STATES = {
    # name: (changed series, a part of the cluster's row, the colours of the tiles)
    "healthy": (
        {},
        "pass [green] | pass [green] | no regression [green]",
        "green green green green green",
    ),
    "silent": (GONE, "not reporting [grey] | unknown [grey]", "grey grey orange grey grey"),
    "failed and silent": (
        GONE | {'cluster_drill:raftfleet_drill_failed:last{drill="b"}': 1},
        "fail, not reporting [red]",
        "red grey orange grey grey",
    ),
    "retired": (
        GONE | {"cluster:raftfleet_retired:group{}": 1},
        None,
        "green green green green green",
    ),
    "inconclusive": (
        {'drill_verdict{drill="b",verdict="inconclusive"}': 1},
        "inconclusive [yellow] | pass [green] | too few results [grey]",
        "grey green green green grey",
    ),
    "no verified write": (
        {'drill_unverified{drill="crash"}': 1},
        "pass, unverified [grey]",
        "green green green green green",
    ),
    "accepted": (
        FAILED | {'drill_accepted_until_timestamp_seconds{drill="b"}': DAY},
        "accepted failure [blue]",
        "green green green green grey",
    ),
    "no election": (
        FAILED | {'drill_censored_failovers{drill="b"}': 2},
        "no leader [red]",
        "red green green green grey",
    ),
    "faster drill over its limit": (
        FAILED
        | {'failover_counted_min_seconds{drill="b"}': 2, 'failover_budget_seconds{drill="b"}': 1},
        "2 s | 1 s | 200% [red]",
        "red green green green grey",
    ),
    "one old run": (
        {
            'drill_last_start_timestamp_seconds{drill="crash"}': -9 * DAY,
            'drill_due_timestamp_seconds{drill="crash"}': None,
        },
        "no recent drill [grey]",
        "grey green green grey grey",
    ),
    "paused": (
        {'serve_pause_end_timestamp_seconds{pause_reason="change freeze"}': 3 * DAY},
        "pass [green]",
        "green green green grey green",
    ),
    "unchecked rule": (
        {'audit_rules{result="unchecked"}': 1},
        "incomplete [grey]",
        "green grey green green green",
    ),
    "only audited": (
        {name: None for name in HEALTHY if "audit" not in name},
        "no drill results [grey] | pass [green]",
        "green green green green green",
    ),
}

INCIDENT_START = scrape_time(INCIDENT) // 600 * 600
_NODE = 'group="data",node="n1"'
LIVE = {
    # the values before, during and after a 40 s loss of the leader
    'raft_has_leader{group="data"}': (1, 0, 1),
    f'raft_role{{{_NODE},role="candidate"}}': (0, 1, 0),
    'node_standing{node="n1",standing="down"}': (0, 1, 0),
    f"raft_term{{{_NODE}}}": (4, 5, 5),
    f"raft_last_log_index{{{_NODE}}}": (100, 130, 130),
    f"raft_last_applied_index{{{_NODE}}}": (100, 100, 130),
    f'raft_members{{{_NODE},kind="voter"}}': (3, 2, 3),
    'observer_coverage_ratio{node="n1"}': (1, 0.25, 1),
    'drill_active{drill="crash"}': (0, 1, 0),
    'faults_active{kind="partition"}': (None, 1, None),
}


def eventful_run() -> Journal:
    """Return a failed run that has data for every panel."""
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


def exposition(cluster: str, series: dict[str, Any], at: int) -> str:
    """Return the OpenMetrics lines of a scrape. A series whose value is None does not exist."""
    text = ""
    for name, value in series.items():
        if value is not None:
            labelled = name.replace("{", f'{{cluster="{cluster}",').replace(",}", "}")
            text += labelled if ":" in name else f"raftfleet_{labelled}"
            text += f" {value + at * ('timestamp' in name)} {at}\n"
    return text


def write_scrape(data: Path, night: int, text: str) -> None:
    series = {
        tuple(
            sorted(p for p in (("__name__", sample.name), *sample.labels.items()) if p[1])
        ): sample.value
        for family in text_string_to_metric_families(text)
        for sample in family.samples
    }
    write_day(data, scrape_time(night), series)


def night_of(state: str) -> int:
    return FIRST_STATE + 40 * [*STATES].index(state)


def incident() -> Iterator[str]:
    for second in range(0, 1800, 5):
        if not 200 <= second < 500:  # missed scrapes are not a loss of the leader
            phase = (second >= 830) + (second >= 870)
            series = {name: values[phase] for name, values in LIVE.items()}
            yield exposition("raft", series, INCIDENT_START + second)
    yield "# EOF\n"


def exported(directory: Path) -> Iterator[str]:
    """Yield the metrics of the same run and audit for four clusters, each named after its export."""
    with pytest.MonkeyPatch.context() as patch, pushgateway() as gateway:
        for cluster, destination in {
            "full": {"textfile_dir": directory},
            "textfile": {"textfile_dir": directory, "compact_metrics": True},
            "pushgateway": {"push_gateway": gateway, "compact_metrics": True},
            "serve": {},
        }.items():
            patch.setenv("RAFTFLEET_HISTORY", str(directory / f"{cluster}.sqlite"))
            add_history(journal := dated(eventful_run(), cluster, EXPORTED))
            exports = Exports(ExportOptions(report_url=REPORTS, **destination), directory)
            run = judge(journal), journal
            for push in exports.pushes(exports.count(*run), *run):
                push()
            exports.deliver_audit(audit(cluster, EXPORTED, 3))
        yield fetch(f"{gateway}/metrics").decode()
        yield from (file.read_text() for file in directory.glob("*.prom"))
        past = PastDrills(exports.state("serve"), history_path(), {}, 0)
        served = past.metric_values(journal.of(ClusterDescribed)[0])
        served.add(audit_metrics(audit("serve", EXPORTED, 3)))
        with closing(MetricsServer(port := free_ports(1), lambda: compacted(served)).start()):
            yield fetch(f"http://127.0.0.1:{port}/metrics").decode()


@pytest.fixture(scope="module")
def directory(tmp_path_factory: pytest.TempPathFactory) -> Path:
    return tmp_path_factory.mktemp("panels")


@pytest.fixture(scope="module")
def show(directory: Path) -> Iterator[Show]:
    need("promtool", "prometheus-pushgateway")
    if not (SCRIPTS / "node_modules/@grafana/data").exists():
        unavailable("run: make set-up")
    data = directory / "data"
    write_fleet(directory)
    write_recorded_run(directory, ORDINARY)
    write_scrape(data, EXPORTED, "".join(exported(directory)))
    for state, (changes, *_) in STATES.items():
        for night, series in ((night_of(state) - 5, HEALTHY), (night_of(state), HEALTHY | changes)):
            at = scrape_time(night)
            write_scrape(
                data, night, exposition("changed", series, at) + exposition("other", HEALTHY, at)
            )
    journal = dated(eventful_run(), "backfilled", BACKFILLED)
    write_openmetrics(judge(journal), journal, directory / "run.om")
    (directory / "incident.om").write_text("".join(incident()))
    for file in directory.glob("*.om"):
        promtool("tsdb", "create-blocks-from", "openmetrics", file, data)
    with (
        prometheus(directory, free_ports(1), flags=NO_COMPACTION) as server,
        viewer(server.url) as show,
    ):
        yield show


def without_links(rows: list[str]) -> list[str]:
    return [re.sub(r" <.*?>", "", row) for row in rows]


def report(run: str) -> str:
    return f"<{REPORTS.format(run=run)}>"


def test_nothing_is_green_without_data(show: Show) -> None:
    panels = [show(uid, scrape_time(-1)) for uid in (OVERVIEW, CLUSTER, DETAILS)]
    assert "green" not in json.dumps(panels)
    assert {panels[0][title] for title in TILES} == {"no results [grey]"}


def test_a_first_run_is_shown_at_once_and_proves_no_trend(show: Show) -> None:
    overview, cluster, details = (
        show(uid, scrape_time(0) + 1) for uid in (OVERVIEW, CLUSTER, DETAILS)
    )
    point = [scrape_time(0) - 60, f"1.30 s {report('20250101-orders-a-remove')}"]
    assert overview["Failover time"]["orders"] == cluster["Failover time"]["stop-node"] == [point]
    assert details["Failover by group"]["stop data stop-node"][0][1] == "1.30 s"
    assert (
        "pass [green] | not audited [grey] | too few results [grey] | 1.30 s"
        in cluster["Status"][1]
    )
    assert [overview[title] for title in TILES] == [
        "0 [green]",
        "cluster not audited [grey]",
        "0 [green]",
        "no schedule [grey]",
        "too few results [grey]",
    ]
    assert without_links(overview["Open regressions"])[1:] == [
        "orders | unknown [grey] | fewer than 4 comparable runs"
    ]


def test_the_overview_lists_the_worst_cluster_first(show: Show) -> None:
    panels = show(OVERVIEW, MORNING)
    assert [panels[title] for title in TILES] == 2 * ["1 [red]"] + 3 * ["1 [orange]"]
    assert without_links(panels["Clusters"]) == [
        "cluster | verdict | audit | trend | failover | limit | used | exit | limit | used | app outage | last run | product",
        "payments | fail [red] | pass [green] | no regression [green] | 6.70 s | 5 s | 134% [red] | 1.33 s | 2 s | 66% | 12.5 s | 7 hours ago | patroni 4.0.5",
        "secrets | pass [green] | critical finding [red] | no regression [green] | 1.60 s | 5 s | 32% | 586 ms | 2 s | 29% | none | 7 hours ago | vault 1.19.0",
        "queues | not reporting [grey] | unknown [grey] | unknown [grey] | unknown [grey] | - [grey] | - [grey] | unknown [grey] | - [grey] | - [grey] | - [grey] | 3 days ago | -",
        "sessions | overdue [orange] | not audited [grey] | outdated [grey] | 2.70 s | 5 s | 54% | 57.2 ms | 2 s | 3% | - [grey] | 1 week ago | redis 7.4.2",
        "orders | pass [green] | pass [green] | slower [orange] | 3.00 s | 5 s | 60% | 346 ms | 2 s | 17% | - [grey] | 7 hours ago | etcd 3.5.21",
        "events | pass [green] | pass [green] | no regression [green] | 902 ms | 5 s | 18% | 377 ms | 2 s | 19% | - [grey] | 7 hours ago | nats 2.11.1",
    ]
    assert panels["Clusters"][1].startswith("payments </d/raftfleet-cluster?var-cluster=payments&")
    _, failed = panels["Drills that did not pass"]
    assert failed.endswith(
        f"fail [red] | 7 hours ago | open {report('20250331-payments-a-remove')}"
    )
    assert without_links(panels["Overdue drills"])[1:] == ["sessions | stop-node | 3 days [orange]"]
    cause = "slower since 2025-03-22: the version changed from 3.5.17 to 3.5.21 on n1, n2 and n3"
    assert without_links(panels["Open regressions"])[1:] == [
        f"orders | stop-node | failover | stop | 2.7 x [orange] | {cause}",
        f"orders | stop-node | outage | nodes | 2.3 x [orange] | {cause}",
        "queues | - [grey] | - | - [grey] | unknown [grey] | not reporting",
        "sessions | - [grey] | - | - [grey] | unknown [grey] | results outdated",
    ]
    assert panels["Last verdict by cluster and drill"][:2] == [
        "drill | events | orders | payments | secrets | sessions",
        "stop-node | pass [green] | pass [green] | fail [red] | pass [green] | overdue [orange]",
    ]


def test_each_of_ninety_runs_is_one_point_with_the_value_in_the_history(
    show: Show, directory: Path
) -> None:
    panels = show(CLUSTER, MORNING, days=90, cluster="orders")
    titles = {
        "failover": "Failover time",
        "exit": "Exit latency",
        "outage": "Longest outage of any client",
        "rejoin": "Time to rejoin",
    }
    history = read_history(directory / "history.sqlite").select(cluster="orders")
    assert [len(series.points) for series in history.series] == 4 * [90] + 4 * [14]
    for series in history.series:
        graph = panels[titles[series.measure]]
        name = listed_name(series.drill)
        shown = sorted(graph[name] + graph.get(f"{name} fail", []))
        for (at, text), point in zip(shown, series.points, strict=True):
            number, unit, *colour, link = text.split()
            assert float(number) / {"s": 1, "ms": 1000}[unit] == pytest.approx(
                point.seconds, rel=0.01
            )
            assert (at, link) == (point.run.started, report(point.run.id))
            assert colour == ["[red]"] * (point.run.verdict == "fail")
    assert {text for _, text in panels["Failover time"]["stop-node limit"]} == {"5 s"}
    assert [
        (at + 60, text.partition(" since")[0]) for at, text in sorted(panels["annotations"])
    ] == [
        (scrape_time(70), "stop-node (a-remove) failed"),
        (scrape_time(80), "stop-node (a-remove): failover (stop) is slower"),
        (scrape_time(80), "stop-node (a-remove): outage (nodes) is slower"),
    ]
    _, *runs = panels["All runs"]
    assert (len(runs), runs) == (104, sorted(runs, reverse=True))
    assert (
        runs[0]
        == f"2025-03-31 02:10 | stop-node | pass [green] | open {report('20250331-orders-a-remove')}"
    )
    assert panels["Changes"][1].startswith(
        "2025-03-22 02:10 | stop-node | failover | stop | slower since"
    )
    assert (
        without_links(panels["Latest runs"])[1]
        == "stop-node | pass [green] | 7 hours ago | 7 hours ago | 3 days | - [grey] | open"
    )
    assert panels["Percentiles"][1:4] == [
        "stop-node | exit | leader | 202 ms | 227 ms | - [grey]",
        "stop-node | failover | stop | 3.25 s | 3.70 s | 2.7 x [orange]",
        "stop-node | outage | nodes | 3.56 s | 3.99 s | 2.3 x [orange]",
    ]
    assert panels["Time until a certificate expires"] == "6 months [green]"


def test_an_expired_certificate_is_red_and_an_unchecked_rule_is_grey(show: Show) -> None:
    panels = show(CLUSTER, MORNING, cluster="secrets")
    assert panels["Time until a certificate expires"] == "expired [red]"
    assert panels["Findings of the latest audit"][1:] == [
        "critical [red] | certificate-expiry | 2",
        "unchecked [grey] | disk-space | - [grey]",
    ]
    assert panels["Audit rules"][1:] == ["passed | 2", "critical | 1", "unchecked | 1"]


@pytest.mark.parametrize("state", STATES)
def test_the_state_of_a_cluster_beside_a_healthy_cluster(show: Show, state: str) -> None:
    _, cells, colours = STATES[state]
    panels = show(OVERVIEW, scrape_time(night_of(state)) + 60)
    _, *rows, other = panels["Clusters"]
    assert STATES["healthy"][1] in other
    assert [cells in row for row in rows] == [True] * bool(cells), rows
    assert " ".join(panels[title].rpartition("[")[2][:-1] for title in TILES) == colours


def test_without_the_rules_timings_and_verdicts_appear_but_no_state_is_green(show: Show) -> None:
    panels = show(OVERVIEW, MORNING, rules=False)
    assert [panels[title] for title in TILES] == [
        *2 * ["1 [red]"],
        "needs alerts.yml [grey]",
        *2 * ["1 [orange]"],
    ]
    rows = dict(row.split(" | ", 1) for row in without_links(panels["Clusters"][1:]))
    assert next(iter(rows)) == "payments"
    assert re.match(r"fail \[red\] .* 6.70 s .* 1.33 s", rows["payments"])
    assert rows["secrets"].startswith("last run passed [grey] | critical finding [red]")
    assert rows["queues"].startswith("unknown [grey]")
    assert len(panels["Failover time"]["orders"]) == 29
    for state in STATES:
        panels = show(OVERVIEW, scrape_time(night_of(state)) + 60, rules=False)
        assert "green" not in str([panels[title] for title in (*TILES, "Clusters")]), state


def test_an_ordinary_drill_fills_every_open_panel_of_the_details(show: Show) -> None:
    panels = show(DETAILS, scrape_time(ORDINARY) + 60)
    shown = [panel["title"] for panel in DASHBOARDS[DETAILS]["panels"] if panel["type"] != "row"]
    assert [title for title in shown if isinstance(panels[title], str)] == []
    assert "a-remove" not in json.dumps(panels)


def test_compact_metrics_show_the_same_with_every_export_method(show: Show) -> None:
    def panels_of(cluster: str) -> dict[str, Any]:
        at = scrape_time(EXPORTED) + 3600
        panels = show(DETAILS, at, cluster=cluster) | show(CLUSTER, at, cluster=cluster)
        for title in ("Write latency", "Write throughput"):
            panels[title] = {
                name: values for name, values in panels[title].items() if "during" in name
            }
        return {
            title: json.dumps(content, sort_keys=True).replace(cluster, "NAME")
            for title, content in panels.items()
        }

    full = panels_of("full")
    assert "fail [red] | critical finding [red] | slower [orange]" in full["Status"]
    assert "violation [red]" in full["Findings"]
    for method in ("textfile", "pushgateway", "serve"):
        assert panels_of(method) == full


def test_a_backfilled_run_is_in_every_graph(show: Show) -> None:
    for uid in (CLUSTER, DETAILS):
        panels = show(uid, scrape_time(BACKFILLED) + 60)
        empty = {title for title, content in panels.items() if content in (NOT_MEASURED, "No data")}
        # The lag is sampled at the graph's steps, and the run had no application.
        assert empty <= {"Index lag", "Outage of the application"}


def test_a_short_incident_is_shown_at_a_range_of_seven_days(show: Show) -> None:
    panels = show(DETAILS, INCIDENT_START + 1799, cluster="raft")
    expected = {
        ("Roles", "data n1 candidate"): {"in this role [blue]"},
        ("Nodes", "n1 down"): {"in this state [blue]"},
        ("Terms", "data n1"): {"4", "5"},
        ("Leaders", "data"): {"leader [green]", "none [red]"},
        ("Members", "data voter min"): {"2", "3"},
        ("Observer coverage", "n1"): {"100%", "25%"},
        ("Active drills and faults", "drill crash"): {"0", "1"},
        ("Active drills and faults", "faults partition"): {"1"},
    }
    assert {key: {text for _, text in panels[key[0]][key[1]]} for key in expected} == expected
    assert panels["Time without a leader"] == "40 s [red]"
    assert {text for _, text in panels["annotations"]} == {
        "a drill ran",
        "partition",
        "n1 is down",
        "data: a new term",
    }
    zoomed = show(DETAILS, INCIDENT_START + 850, days=0.1, cluster="raft")
    assert zoomed["Index lag"]["data n1"][-1][1] == "30"
