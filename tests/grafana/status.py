"""The states that a cluster can be in, and the table with one row per cluster.

The series with a colon in their names are recorded by alerts.yml. They hold the last results of a
cluster that has stopped reporting. Without them, such a cluster is still listed for 30 days.
"""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING

from tests.grafana.panels import GREY, Look
from tests.grafana.queries import first_of, labelled, of_selected
from tests.grafana.tables import AGE, CLUSTER_LINK, Column, rows

if TYPE_CHECKING:
    from collections.abc import Iterator

    from grafana_foundation_sdk.cog.builder import Builder
    from grafana_foundation_sdk.models.dashboard import Panel

STARTED = "raftfleet_drill_last_start_timestamp_seconds"
_RECENT = f"{STARTED} > time() - 4 * 86400"
NOT_RETIRED = (
    f"unless on (cluster, drill) (raftfleet_drill_stale_after_seconds == 0 unless {_RECENT})"
)
NOT_ACCEPTED = (
    "unless on (cluster, drill) raftfleet_drill_accepted_until_timestamp_seconds > time()"
)


def verdict(name: str) -> str:
    """Return a query for the drills whose latest verdict matches the regular expression ``name``."""
    return f'(raftfleet_drill_verdict{{verdict=~"{name}"}} == 1 {NOT_RETIRED})'


def _last_known(metric: str) -> str:
    """Return a query for a metric's last value. To save time, only the last day is read in full."""
    return f"(last_over_time({metric}[1d]) or last_over_time({metric}[30d:6h]))"


REPORTING = "(raftfleet_cluster_info or raftfleet_audit_errors)"
SILENT = (
    f"(({_last_known('raftfleet_cluster_info')} or {_last_known('raftfleet_audit_errors')}"
    " or cluster:raftfleet_seen_timestamp_seconds:last > 0)"
    f" unless on (cluster) ({REPORTING} or cluster:raftfleet_retired:group))"
)
FAILING = f"{verdict('fail')} {NOT_ACCEPTED} or cluster_drill:raftfleet_drill_failed:last > 0"
UNVERIFIED = "raftfleet_drill_unverified"
SLOWER = "raftfleet_timing_regression_ratio"
COMPARED = 'raftfleet_history_timings{comparison="compared"}'
NOT_COMPARED = f'raftfleet_history_timings{{comparison!="compared"}} {NOT_RETIRED} or ' + labelled(
    f"{verdict('.+')} unless on (cluster, drill) raftfleet_history_timings",
    "comparison",
    "no timings in the history",
)
DUE = (
    "(raftfleet_drill_due_timestamp_seconds"
    " or on (cluster, drill) cluster_drill:raftfleet_drill_due_timestamp_seconds:last > 0)"
)
OVERDUE = f"time() - {DUE} > 0"
OUTDATED = f"{STARTED} unless on (cluster) ({_RECENT} or {DUE})"
CRITICAL = (
    'raftfleet_audit_finding_nodes{result="critical"}'
    " or cluster_rule:raftfleet_audit_critical_nodes:last > 0"
)
AUDITED = 'raftfleet_audit_rules{result="critical"} == 0'
AUDIT_OVERDUE = "raftfleet_audit_due_timestamp_seconds < time()"
AUDIT_INCOMPLETE = 'raftfleet_audit_errors > 0 or raftfleet_audit_rules{result="unchecked"} > 0'
_ENDLESS = 10**9


def states(cases: dict[Look, str], by: str = "cluster") -> tuple[str, dict[int, Look]]:
    """Return a query for the first of ``cases`` that applies, and the looks of its negative values."""
    looks = {-place: look for place, look in enumerate(cases, 1)}
    return first_of({code: cases[look] for code, look in looks.items()}, by), looks


def _state(name: str, width: int, cases: dict[Look, str]) -> Column:
    query, looks = states(cases)
    return Column(name, width, query, looks=looks, missing="unknown", filled=True)


def _against_limit(measure: str, other_values: str) -> Iterator[Column]:
    """Yield the columns of the slowest drill that exceeds its limit, or else of the slowest drill.

    ``other_values`` selects durations for the runs that have no timing in the history.
    """
    timings = f'raftfleet_drill_run_timing_seconds{{measure="{measure}"}} or {other_values}'
    seconds = f"max by (cluster, drill) (({timings}) {NOT_RETIRED})"
    limits = f"min by (cluster, drill) (raftfleet_{measure}_budget_seconds)"
    slowest = f"topk by (cluster) (1, {seconds} > {limits} or on (cluster) {seconds})"

    def column(name: str, width: int, query: str, unit: str, absent: str = "-") -> Column:
        query = f"max by (cluster) ({query}) or {first_of({-1: REPORTING})}"
        looks = {-1: (absent, GREY), _ENDLESS: ("no leader", "red")}
        return Column(name, width, query, unit, looks=looks)

    yield replace(column(measure, 110, slowest, "s", "not measured"), missing="unknown")
    limit = column(f"{measure} limit", 65, f"{limits} and {slowest}", "s")
    yield replace(limit, extra={"displayName": "limit"})
    used = column(f"{measure} used", 70, f"({slowest} < {_ENDLESS}) / {limits}", "percentunit")
    yield replace(used, colours={0.8: "orange", 1: "red"}, extra={"displayName": "used"})


def _columns() -> Iterator[Column]:
    yield replace(CLUSTER_LINK, width=0)
    verdicts = {
        ("fail", "red"): f"({FAILING}) and on (cluster) {REPORTING}",
        ("fail, not reporting", "red"): FAILING,
        ("not reporting", GREY): SILENT,
        ("inconclusive", "yellow"): verdict("inconclusive"),
        ("overdue", "orange"): OVERDUE,
        ("accepted failure", "blue"): verdict("fail"),
        ("no recent drill", GREY): OUTDATED,
        (
            "pass, unverified",
            GREY,
        ): f"{verdict('pass')} unless on (cluster) ({verdict('pass')} unless on (cluster, drill) {UNVERIFIED})",
        ("pass", "green"): verdict("pass"),
        ("no drill results", GREY): REPORTING,
    }
    yield _state("verdict", 135, verdicts)
    audits = {
        ("critical finding", "red"): CRITICAL,
        ("overdue", "orange"): AUDIT_OVERDUE,
        ("warnings", "yellow"): 'raftfleet_audit_rules{result="warning"} > 0',
        ("incomplete", GREY): AUDIT_INCOMPLETE,
        ("pass", "green"): AUDITED,
        ("not audited", GREY): REPORTING,
    }
    yield _state("audit", 115, audits)
    trends = {
        ("slower", "orange"): SLOWER,
        ("outdated", GREY): f"{OVERDUE} or {OUTDATED}",
        ("no regression", "green"): f"{COMPARED} unless on (cluster) ({NOT_COMPARED})",
        ("too few results", GREY): REPORTING,
    }
    yield _state("trend", 120, trends)
    yield from _against_limit(
        "failover",
        "raftfleet_failover_counted_min_seconds"
        f" or {_ENDLESS} * (raftfleet_drill_censored_failovers > bool 0)",
    )
    yield from _against_limit("exit", "raftfleet_exit_latency_node_seconds")
    earlier = _last_known("raftfleet_run_last_start_timestamp_seconds")
    started = f"max by (cluster) ({STARTED} or {earlier} and on (cluster) {SILENT})"
    yield Column("last run", 125, f"{started} - time()", AGE)
    product = 'label_join(raftfleet_cluster_info or on (cluster) raftfleet_audit_node_info, "product", " ", "system", "build")'
    product = f"topk by (cluster) (1, group by (cluster, product) ({product}))"
    yield Column("products", query=product, hidden=True)
    yield Column("product")
    worst_first = (
        *(FAILING, CRITICAL, SILENT, verdict("inconclusive"), OVERDUE, SLOWER),
        f"{verdict('fail')} or {OUTDATED} or {AUDIT_OVERDUE}",
        f"{REPORTING} unless on (cluster) {verdict('pass')}",
        REPORTING,
    )
    yield Column("rank", query=first_of(dict(enumerate(worst_first))), hidden=True)


def clusters(title: str, height: int, *, only_selected: bool = False) -> Builder[Panel]:
    """Return the table with the state of all clusters, or of the cluster in `$cluster`."""
    columns = [*_columns()]
    if only_selected:
        columns = [replace(column, query=of_selected(column.query)) for column in columns]
    return rows(
        title,
        "The worst result among the latest runs of a cluster's drills. A timing is that of the slowest drill, unless another drill exceeds its limit. Grey means unknown. A pass is unverified if no write was checked for loss.",
        columns,
        order=("rank", "cluster"),
        size=(24, height),
        empty="Prometheus has no metrics from raftfleet",
    )
