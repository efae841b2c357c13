"""The states that a cluster can be in, and the table with one row per cluster.

The series with a colon in their names are recorded by alerts.yml. Without them, the queries fall
back to exported metrics, which show problems and timings but never a green state.
"""

from collections.abc import Iterator
from dataclasses import replace
from typing import NamedTuple

lazy from grafana_foundation_sdk.cog.builder import Builder
lazy from grafana_foundation_sdk.models.dashboard import Panel

from tests.grafana.panels import GREY, Look
from tests.grafana.queries import of_selected
from tests.grafana.tables import AGE, CLUSTER_LINK, Column, rows

STARTED = "raftfleet_drill_last_start_timestamp_seconds"
VERDICTS = "raftfleet_drill_verdict"
FAILED = f'{VERDICTS}{{verdict="fail"}}'
SLOWER = "raftfleet_timing_regression_ratio"
CRITICAL = 'raftfleet_audit_finding_nodes{result="critical"}'
EXPORTED = "raftfleet_cluster_info or raftfleet_audit_errors"
REPORTING = "cluster:raftfleet_reporting:group"
RETIRED = "cluster:raftfleet_retired:group"
NO_RULES = 99
"""The state of a cluster for which alerts.yml has recorded none."""
NEEDS_RULES = ("needs alerts.yml", GREY)
ENDLESS = 10**9


class State(NamedTuple):
    """The look of a state in the table. ``gap`` is the reason why it keeps a tile from showing 0."""

    text: str
    colour: str
    gap: str = ""


_SILENT = State("unknown", GREY, "cluster not reporting")
STATES = {
    "verdict": {
        1: State("fail", "red"),
        2: State("fail, not reporting", "red"),
        3: _SILENT._replace(text="not reporting"),
        4: State("inconclusive", "yellow", "drill inconclusive"),
        5: State("overdue", "orange", "results outdated"),
        6: State("no recent drill", GREY, "results outdated"),
        7: State("accepted failure", "blue"),
        8: State("pass", "green"),
        9: State("pass, unverified", GREY),
        10: State("no drill results", GREY, "no results"),
    },
    "audit": {
        1: State("critical finding", "red"),
        2: _SILENT,
        3: State("not audited", GREY, "cluster not audited"),
        4: State("overdue", "orange", "audit overdue"),
        5: State("warnings", "yellow", "audit incomplete"),
        6: State("incomplete", GREY, "audit incomplete"),
        7: State("warnings", "yellow"),
        8: State("pass", "green"),
    },
    "trend": {
        1: State("slower", "orange"),
        2: _SILENT,
        3: State("outdated", GREY, "results outdated"),
        4: State("too few results", GREY, "too few results"),
        5: State("no regression", "green"),
        6: State("too few results", GREY, "no results"),
    },
    "schedule": {
        1: State("overdue", "orange"),
        2: _SILENT,
        3: State("no recent drill", GREY, "no schedule"),
        4: State("paused", GREY, "drills paused"),
        5: State("on time", "green"),
        6: State("no schedule", GREY, "no schedule"),
    },
}
"""The meaning of the values of each rule `cluster:raftfleet_NAME:state`."""


def _state(name: str, width: int, fallback: str, no_rules: Look = NEEDS_RULES) -> Column:
    query = f"min by (cluster) (cluster:raftfleet_{name}:state or on (cluster) {fallback})"
    looks = {code: (state.text, state.colour) for code, state in STATES[name].items()}
    looks[NO_RULES] = no_rules
    return Column(name, width, query, looks=looks, missing="unknown", filled=True)


def _against_limit(measure: str) -> Iterator[Column]:
    """Yield the columns of the slowest drill that exceeds its limit, or else of the slowest drill."""
    worst = f"cluster_drill:raftfleet_{measure}_seconds:worst"
    limits = f"min by (cluster, drill) (raftfleet_{measure}_budget_seconds)"

    def column(name: str, width: int, query: str, unit: str, absent: str = "-") -> Column:
        looks = {-1: (absent, GREY), ENDLESS: ("no leader", "red")}
        return Column(name, width, f"max by (cluster) ({query} or -{REPORTING})", unit, looks=looks)

    timing = column(measure, 110, worst, "s", "not measured")
    exported = f'max by (cluster) (raftfleet_drill_run_timing_seconds{{measure="{measure}"}})'
    yield replace(timing, query=f"{timing.query} or {exported}", missing="unknown")
    limit = column(f"{measure} limit", 65, f"{limits} and {worst}", "s")
    yield replace(limit, extra={"displayName": "limit"})
    used = column(f"{measure} used", 70, f"({worst} < {ENDLESS}) / {limits}", "percentunit")
    yield replace(used, colours={0.8: "orange", 1: "red"}, extra={"displayName": "used"})


def _columns() -> Iterator[Column]:
    yield replace(CLUSTER_LINK, width=0)
    verdicts = (
        f'({FAILED} or 4 * {VERDICTS}{{verdict="inconclusive"}} or {NO_RULES} * {VERDICTS}) > 0'
    )
    yield _state("verdict", 135, verdicts, ("last run passed", GREY))
    for name, problem in (("audit", CRITICAL), ("trend", SLOWER)):
        yield _state(name, 125, f"({problem} > bool 0 or {NO_RULES} * raftfleet_cluster_info)")
    yield from _against_limit("failover")
    yield from _against_limit("exit")
    outage = "max by (cluster) (raftfleet_application_outage_min_seconds)"
    yield Column("app outage", 95, outage, "s", looks={0: ("none", "text")})
    # The subquery keeps a cluster listed for 30 days after it has stopped reporting.
    earlier = f"last_over_time({STARTED}[30d:1h]) unless on (cluster) {RETIRED}"
    yield Column("last run", 125, f"max by (cluster) ({STARTED} or {earlier}) - time()", AGE)
    product = 'label_join(raftfleet_cluster_info or on (cluster) raftfleet_audit_node_info, "product", " ", "system", "build")'
    product = f"topk by (cluster) (1, group by (cluster, product) ({product}))"
    yield Column("products", query=product, hidden=True)
    yield Column("product", 120)


def _rank() -> Column:
    earlier = f"last_over_time(raftfleet_cluster_info[30d:1h]) unless on (cluster) {RETIRED}"
    fallback = f"{FAILED} == 1 or 9 + ({EXPORTED} or {earlier})"
    query = f"min by (cluster) (cluster:raftfleet_urgency:state or on (cluster) ({fallback}))"
    return Column("rank", query=query, hidden=True)


def clusters(title: str, height: int, *, only_selected: bool = False) -> Builder[Panel]:
    """Return the table with the state of all clusters, or of the cluster in `$cluster`."""
    columns = [*_columns()]
    if only_selected:
        columns = [replace(column, query=of_selected(column.query)) for column in columns]
    else:
        columns.append(_rank())
    return rows(
        title,
        "The worst result among the latest runs of a cluster's drills. A timing is that of the slowest drill, unless another drill exceeds its limit. A failover that was not observed throughout is shown with its lower bound. The app outage is the longest time without a write of your application (lower bound). Grey means unknown. A pass is unverified if no write was checked for loss. Green states and the limits need the rules in alerts.yml.",
        columns,
        order=() if only_selected else ("rank", "cluster"),
        size=(24, height),
        empty="Prometheus has no metrics from raftfleet",
    )
