"""At the dashboard's default range of seven days, every live query shows a 40 s loss of the leader."""

from __future__ import annotations

from typing import TYPE_CHECKING

import pytest

from tests.grafana.test_dashboard import DASHBOARDS, QUERIES, filled
from tests.metrics.servers import Prometheus, prometheus_with

if TYPE_CHECKING:
    from collections.abc import Iterator

STEP = 600
"""Grafana's distance in seconds between the points of a graph over seven days."""
START = 1_700_000_400
INCIDENT = range(START + STEP + 200, START + STEP + 240)
SCRAPE_INTERVAL = 5
_NODE = 'group="data",node="n1"'
SERIES = {
    # name and labels: (before, during and after the incident); None if the series does not exist
    'raft_has_leader{group="data"': (1, 0, 1),
    f'raft_role{{{_NODE},role="leader"': (1, 0, 1),
    f'raft_role{{{_NODE},role="candidate"': (0, 1, 0),
    'node_standing{node="n1",standing="alive"': (1, 0, 1),
    'node_standing{node="n1",standing="down"': (0, 1, 0),
    f"raft_term{{{_NODE}": (4, 5, 5),
    f"raft_last_log_index{{{_NODE}": (100, 130, 130),
    f"raft_last_applied_index{{{_NODE}": (100, 100, 130),
    f'raft_members{{{_NODE},kind="voter"': (3, 2, 3),
    'observer_coverage_ratio{node="n1"': (1, 0.25, 1),
    'drill_active{drill="told"': (0, 1, 0),
    'faults_active{kind="partition"': (None, 1, None),
    'cluster_info{system="told"': (1, 1, 1),
    'cluster_simulated{job="serve"': (0, 0, 0),
}
EXPECTED = {
    # the sum of the graph's points before, just after and long after the incident; None if there is no point
    "Live: Time without a leader: A": (0, 40, 40),
    "Live: Roles: A": (1, 2, 1),
    "Live: Nodes: A": (1, 2, 1),
    "Live: Terms: A": (4, 5, 5),
    "Live: Index lag: A": (0, 0, 0),  # it is sampled, so it only shows a lag that lasts
    "Live: Leaders: A": (1, 0, 1),
    "Live: Members: A": (3, 2, 3),
    "Live: Members: B": (3, 3, 3),
    "Live: Observer coverage: A": (1, 0.25, 1),
    "Live: Active drills and faults: A": (0, 1, 0),
    "Live: Active drills and faults: B": (None, 1, None),
    "annotation Drills": (None, 1, None),
    "annotation Faults": (None, 1, None),
    "annotation Nodes down": (None, 1, None),
    "annotation Simulated": (None, None, None),
    "annotation Elections": (None, pytest.approx(1, rel=0.05), None),
}
LIVE = {query.where: query.expression for query in QUERIES if query.live}


def samples() -> Iterator[str]:
    for at in range(START, START + 3 * STEP + 1, SCRAPE_INTERVAL):
        if at - START in range(STEP - 400, STEP - 100):
            continue  # missed scrapes are not a loss of the leader
        phase = (at >= INCIDENT.start) + (at >= INCIDENT.stop)
        for series, values in SERIES.items():
            if values[phase] is not None:
                yield f'raftfleet_{series},cluster="raft"}} {values[phase]} {at}\n'


@pytest.fixture(scope="module")
def server(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Prometheus]:
    with prometheus_with(tmp_path_factory.mktemp("live"), samples()) as running:
        yield running


def test_every_live_query_has_an_expected_value() -> None:
    assert DASHBOARDS["raftfleet-details"]["time"] == {"from": "now-7d", "to": "now"}
    assert LIVE.keys() == EXPECTED.keys()


@pytest.mark.parametrize("where", LIVE)
def test_an_incident_between_two_points_is_shown(server: Prometheus, where: str) -> None:
    expression = filled(
        LIVE[where], {"__interval": f"{STEP}s", "__rate_interval": f"{STEP + 15}s", "__range": "7d"}
    )
    times = range(START + STEP, START + 3 * STEP + 1, STEP)
    graphs = server.range(expression, times[0], times[-1], STEP).values()
    points = [[graph[at] for graph in graphs if at in graph] for at in times]
    assert tuple(sum(values) if values else None for values in points) == EXPECTED[where]


def test_a_short_lag_is_shown_after_zooming_in(server: Prometheus) -> None:
    assert [*server.query(filled(LIVE["Live: Index lag: A"]), INCIDENT.start).values()] == [30]
