"""Generate the Grafana dashboard.

`python -m tests.grafana.dashboard` rewrites config/grafana/dashboards/raftfleet.json.
"""

from __future__ import annotations

import json
from pathlib import Path
from typing import TYPE_CHECKING, Any

from grafana_foundation_sdk.builders import dashboard as build
from grafana_foundation_sdk.cog.encoder import JSONEncoder
from grafana_foundation_sdk.models import dashboard as model

from tests.grafana.audit import audit
from tests.grafana.overview import SIMULATED, VERDICTS, overview
from tests.grafana.panels import SOURCE, heat, lines, numbers, parts, row, rows, states
from tests.grafana.queries import (
    CLUSTER,
    DRILL,
    FAILOVER,
    RAFT,
    extreme,
    last,
    latest,
    peak,
    quantile,
    state,
    step_increase,
    within,
)

if TYPE_CHECKING:
    from collections.abc import Iterator

    from grafana_foundation_sdk.cog.builder import Builder

FILE = Path(__file__).parents[2] / "config" / "grafana" / "dashboards" / "raftfleet.json"
PHASES = ("exit", "detection", "election", "agreement", "write")
ROLES = {
    "leader": "green",
    "follower": "blue",
    "candidate": "orange",
    "learner": "purple",
    "stopped": "red",
    "peer": "green",
    "waiting": "yellow",
}
STANDINGS = {"alive": "green", "stopping": "orange", "down": "red", "unknown": "purple"}


def _drills() -> Iterator[Builder[model.Panel]]:
    by = "cluster, drill"
    yield numbers(
        "Drills by last verdict",
        "The number of drills by the verdict of their last run.",
        {
            "{{verdict}}": f"sum by (verdict) ({latest('raftfleet_drill_verdict', f'{by}, verdict', DRILL)})"
        },
        unit="short",
        colours=VERDICTS,
    )
    yield numbers(
        "Last failover",
        "Time from the loss of a Raft group's leader to the next election. Shows the slowest of the drills' latest failovers.",
        {"{{group}}": latest("raftfleet_failover_last_seconds", "group", FAILOVER)},
    )
    yield numbers(
        "Longest outage of the last run",
        "The longest time in which no node acknowledged a write.",
        {"{{drill}}": latest("raftfleet_outage_longest_seconds", "drill", DRILL)},
    )
    columns = {
        "verdict": (f"{last('raftfleet_drill_verdict', f'{by}, verdict', DRILL)} == 1", ""),
        "last success": (
            _ago("raftfleet_drill_last_success_timestamp_seconds", by),
            "dateTimeFromNow",
        ),
        "last run": (_ago("raftfleet_drill_last_start_timestamp_seconds", by), "dateTimeFromNow"),
        "duration": (last("raftfleet_drill_last_duration_seconds", by, DRILL), "s"),
        "longest outage": (last("raftfleet_outage_longest_seconds", by, DRILL), "s"),
        "observed": (last("raftfleet_drill_watched_ratio", by, DRILL), "percentunit"),
    }
    text = "The last verdict of each drill. A drill that has never passed has no last success."
    yield rows("Drills", text, columns, {"verdict": VERDICTS})
    verdicts = state("raftfleet_drill_verdict", "verdict", tuple(VERDICTS), by, DRILL)
    yield states(
        "Verdicts",
        "Each drill's verdict over time. It is shown until the drill runs again.",
        {"{{drill}}": verdicts},
        VERDICTS,
    )
    findings = peak("raftfleet_drill_findings", f"{by}, check, severity", DRILL)
    none = f"0 * {peak('raftfleet_drill_last_duration_seconds', by, DRILL)}"
    yield lines(
        "Findings",
        "The number of findings in each drill's latest run, by check and severity.",
        {"{{drill}} {{check}} {{severity}}": f"{findings} or on (cluster, drill) {none}"},
        unit="short",
    )
    yield lines(
        "Time to detection",
        "The time from a drill's fault until each alert of raft_alerts fired (lower bound), and the alert's deadline. An alert that never fired is at or above its deadline.",
        {
            "{{drill}} {{alert}}": peak(
                "raftfleet_time_to_detection_min_seconds", f"{by}, alert", DRILL
            ),
            "{{drill}} {{alert}} deadline": peak(
                "raftfleet_alert_deadline_seconds", f"{by}, alert", DRILL
            ),
        },
        dashed=".* deadline",
    )
    yield lines(
        "Time to full redundancy",
        "The time from a crash or reboot until every node was back by itself and had caught up (lower bound), and the limit. If a node did not return, it is the time that the drill waited.",
        {
            "{{drill}}": peak("raftfleet_time_to_redundancy_min_seconds", by, DRILL),
            "{{drill}} limit": peak("raftfleet_time_to_redundancy_budget_seconds", by, DRILL),
        },
        dashed=".* limit",
    )


def _ago(metric: str, by: str) -> str:
    """Return a query for a timestamp metric in milliseconds, as Grafana expects."""
    return f"1000 * {last(metric, by, DRILL)}"


def _failovers() -> Iterator[Builder[model.Panel]]:
    by, histogram = "cluster, group, cause", "raftfleet_failover_seconds"
    least = extreme("min", "raftfleet_failover_predicted_min_seconds", by, FAILOVER)
    most = peak("raftfleet_failover_predicted_max_seconds", by, FAILOVER)
    expected = {"{{group}} {{cause}} expected max": most}
    yield lines(
        "Failover by group",
        "The latest failover of every drill, and the range expected from the cluster's configuration.",
        {
            "{{group}} {{cause}} {{drill}}": peak(
                "raftfleet_failover_last_seconds", f"{by}, drill", FAILOVER
            ),
            **expected,
            "{{group}} {{cause}} expected min": least,
        },
        dashed=".*expected.*",
        size=(12, 9),
    )
    yield lines(
        "Failover quantiles",
        "Quantiles over all drills within the window, separately for each cause. The maximum is rounded up by at most 10%. Failovers that never completed (censored) are excluded, so check their count too.",
        {
            "{{group}} {{cause}} p50": quantile(0.5, histogram, by, FAILOVER),
            "{{group}} {{cause}} p95": quantile(0.95, histogram, by, FAILOVER),
            "{{group}} {{cause}} max": quantile(1, histogram, by, FAILOVER),
            **expected,
        },
        dashed=".*expected.*",
        size=(12, 9),
    )
    yield heat(
        "Failovers",
        "The number of failovers by duration.",
        f"sum by (le) ({step_increase(f'{histogram}_bucket', FAILOVER, '$__interval', aligned=False)})",
        (12, 9),
    )
    phases = last("raftfleet_failover_phase_last_seconds", f"{by}, drill, phase", FAILOVER)
    yield parts(
        "Phases of the latest failovers",
        "exit: signal to process exit. detection: until a higher term. election: until a new leader. agreement: until a majority reports it. write: until the first acknowledged write.",
        f'label_join({phases}, "failover", " ", "drill", "group", "cause")',
        "failover",
        ("phase", PHASES),
    )
    yield lines(
        "Phases over time",
        "The duration of each failover phase over time, taking the maximum over drills and Raft groups.",
        {"{{phase}}": peak("raftfleet_failover_phase_last_seconds", "phase", FAILOVER)},
        stacked=True,
    )
    kinds = {"censored": "censored", "not exercised": "not_exercised", "split votes": "split"}
    yield lines(
        "Unmeasured failovers and split votes",
        "Counts within the window. Censored: no leader had been elected when observation ended. Not exercised: the old leader came back first, or there was no quorum.",
        {
            f"{{{{group}}}} {{{{cause}}}} {name}": within(
                f"raftfleet_failovers_{kind}_total", by, FAILOVER
            )
            for name, kind in kinds.items()
        },
        unit="short",
    )


def _writes() -> Iterator[Builder[model.Panel]]:
    by = "cluster, drill"
    budget = peak("raftfleet_outage_budget_seconds", by, DRILL)
    yield lines(
        "Outages",
        "The time in which no node acknowledged a write, and the drill's limit if it has one.",
        {
            "{{drill}} longest": peak("raftfleet_outage_longest_seconds", by, DRILL),
            "{{drill}} p95": quantile(0.95, "raftfleet_outage_seconds", by, DRILL),
            "{{drill}} limit": budget,
        },
        dashed=".* limit",
    )
    yield lines(
        "Writes within the window",
        "The number of writes by result. Skipped writes could not be sent.",
        {"{{result}}": within("raftfleet_writes_total", "result", DRILL)},
        unit="short",
    )
    yield lines(
        "Outage through client endpoints",
        "The longest time without an acknowledged write through each endpoint (lower bound), on pooled and on new connections.",
        {
            "{{drill}} {{endpoint}} {{connection}}": peak(
                "raftfleet_endpoint_outage_min_seconds", f"{by}, endpoint, connection", DRILL
            )
        },
        size=(24, 8),
    )
    yield from _messages()
    yield from _latency()


def _messages() -> Iterator[Builder[model.Panel]]:
    by, series = "cluster, drill, workload", "{{drill}} {{workload}}"
    yield lines(
        "Stalls of producers and consumers",
        "The longest time in which a producer had no message acknowledged, or a subscription received none (lower bound). Clients of a faulty node are left out.",
        {
            f"{series} {{{{side}}}}": peak(
                "raftfleet_messaging_stall_min_seconds", f"{by}, side", DRILL
            )
        },
        size=(12, 8),
    )
    yield lines(
        "Lost, duplicated and reordered messages",
        "The messages of each drill's latest run that were not delivered exactly once and in order. Redeliveries and late messages do not fail a drill.",
        {
            f"{series} {{{{anomaly}}}}": peak(
                "raftfleet_messaging_anomalies", f"{by}, anomaly", DRILL
            )
        },
        unit="short",
        size=(12, 8),
    )


def _latency() -> Iterator[Builder[model.Panel]]:
    by, series = "cluster, drill, endpoint", "{{drill}} {{endpoint}}"
    latency = peak("raftfleet_latency_seconds", f"{by}, phase, statistic", DRILL)
    yield lines(
        "Write latency",
        "Latency before, during and after a fault, for direct writes and each client endpoint. A p99 needs 100 writes. The dashed line is the drill's limit for the p99.",
        {
            f"{series} {{{{phase}}}} {{{{statistic}}}}": latency,
            "{{drill}} limit": peak("raftfleet_latency_budget_seconds", "cluster, drill", DRILL),
        },
        size=(8, 8),
        dashed=".* limit",
    )
    yield lines(
        "Time until latency is back to baseline",
        "Counted from the start of the fault. There is no value if latency did not return within the drill.",
        {series: peak("raftfleet_latency_recovery_seconds", by, DRILL)},
        size=(8, 8),
    )
    yield lines(
        "Write throughput",
        "Acknowledged writes per second before, during and after a fault.",
        {
            f"{series} {{{{phase}}}}": extreme(
                "min", "raftfleet_throughput_writes_per_second", f"{by}, phase", DRILL
            )
        },
        unit="wps",
        size=(8, 8),
    )


def _nodes() -> Iterator[Builder[model.Panel]]:
    by, histogram = "cluster, class", "raftfleet_exit_latency_seconds"
    bound = peak("raftfleet_exit_bound_seconds", "cluster", CLUSTER)
    yield lines(
        "Exit latency by class",
        "Time from the signal to the process exit, over all drills within the window. The dashed line is the limit for a graceful exit.",
        {
            "{{class}} last": peak("raftfleet_exit_latency_last_seconds", by, DRILL),
            "{{class}} p50": quantile(0.5, histogram, by, DRILL),
            "{{class}} p95": quantile(0.95, histogram, by, DRILL),
            "bound": bound,
        },
        dashed=".* bound",
    )
    yield lines(
        "Exits within the window",
        "The number of exits by class. forced: the node's watchdog terminated the process. none: the process did not exit after the signal.",
        {"{{class}}": within("raftfleet_exits_total", "class", DRILL)},
        unit="short",
    )
    by, histogram = "cluster, cause", "raftfleet_rejoin_seconds"
    yield lines(
        "Rejoin",
        "Time from the start of a node until it was ready and had caught up.",
        {
            "{{cause}} last": peak("raftfleet_rejoin_last_seconds", by, DRILL),
            "{{cause}} p50": quantile(0.5, histogram, by, DRILL),
            "{{cause}} p95": quantile(0.95, histogram, by, DRILL),
        },
    )
    yield lines(
        "Nodes that did not catch up",
        "The number of restarted nodes within the window that had not caught up when they were stopped again or observation ended.",
        {"{{cause}}": within("raftfleet_rejoins_censored_total", by, DRILL)},
        unit="short",
    )


def _live() -> Iterator[Builder[model.Panel]]:
    by = "cluster, group, node"
    roles = state("raftfleet_raft_role", "role", tuple(ROLES), by, RAFT)
    yield states(
        "Roles",
        "The role that each node reports in each Raft group. If it changed within an interval, a role other than leader is shown.",
        {"{{group}} {{node}}": roles},
        ROLES,
    )
    nodes = state("raftfleet_node_standing", "standing", tuple(STANDINGS), "cluster, node", CLUSTER)
    yield states(
        "Nodes", "The worst state of each node in each interval.", {"{{node}}": nodes}, STANDINGS
    )
    yield lines(
        "Terms",
        "The term that each node reports. An increase indicates an election.",
        {"{{group}} {{node}}": peak("raftfleet_raft_term", by, RAFT)},
        unit="short",
    )
    ahead = last("raftfleet_raft_last_log_index", "cluster, group", RAFT)
    applied = last("raftfleet_raft_last_applied_index", by, RAFT)
    lag = f"({ahead} - on (cluster, group) group_right () {applied})"
    yield lines(
        "Index lag",
        "The number of entries by which a node's applied index is behind the longest log in its Raft group.",
        {"{{group}} {{node}}": f"max_over_time({lag}[$__interval:15s]) or {lag}"},
        unit="short",
    )
    leads = "1 + " + extreme("min", "raftfleet_raft_has_leader", "cluster, group", RAFT)
    yield states(
        "Leaders",
        "Whether a majority of the live voters reports the same leader. An interval is red if any scrape in it found no leader.",
        {"{{group}}": leads},
        {"none": "red", "leader": "green"},
        (12, 6),
    )
    yield lines(
        "Members",
        "The minimum and maximum number of voters and learners that the nodes report.",
        {
            f"{{{{group}}}} {{{{kind}}}} {word}": extreme(
                word, "raftfleet_raft_members", "cluster, group, kind", RAFT
            )
            for word in ("min", "max")
        },
        unit="short",
        size=(12, 6),
    )
    yield lines(
        "Observer coverage",
        "The lowest fraction of status polls per second to which each node responded.",
        {"{{node}}": extreme("min", "raftfleet_observer_coverage_ratio", "cluster, node", CLUSTER)},
        unit="percentunit",
        size=(12, 6),
    )
    faults = peak("raftfleet_faults_active", "cluster, kind", CLUSTER)
    none = f"0 * {peak('raftfleet_cluster_info', 'cluster', CLUSTER)}"
    yield lines(
        "Active drills and faults",
        "Drills are 1 while they run. Faults show the number of injected faults that have not been undone.",
        {
            "drill {{drill}}": peak("raftfleet_drill_active", "cluster, drill", DRILL),
            "faults {{kind}}": f"{faults} or on (cluster) {none}",
        },
        unit="short",
        size=(12, 6),
    )


def _annotations() -> Iterator[tuple[build.AnnotationQuery, str]]:
    """Yield each annotation query with the template of its text."""
    term = peak("raftfleet_raft_term", "cluster, group", RAFT)
    before = f"max by (cluster, group) (raftfleet_raft_term{{{RAFT}}} offset $__interval)"
    lowest = extreme("min", "raftfleet_raft_term", "cluster, group", RAFT)
    down = f'{CLUSTER},standing=~"stopping|down"'
    for name, expression, text, colour in (
        (
            "Drills",
            f"{peak('raftfleet_drill_active', 'cluster, drill', DRILL)} == 1",
            "drill {{drill}}",
            "blue",
        ),
        (
            "Faults",
            f"{peak('raftfleet_faults_active', 'cluster, kind', CLUSTER)} > 0",
            "{{kind}}",
            "red",
        ),
        (
            "Nodes down",
            f"{peak('raftfleet_node_standing', 'cluster, node, standing', down)} == 1",
            "{{node}} is {{standing}}",
            "orange",
        ),
        ("Simulated", f"{SIMULATED} == 1", "{{cluster}} is simulated", "yellow"),
        ("Elections", f"{term} > ({before} >= 0 or {lowest})", "{{group}}: a new term", "purple"),
    ):
        query = build.AnnotationQuery().name(name).datasource(SOURCE).enable(True)
        yield query.expr(expression).icon_color(colour), text
    tagged = build.AnnotationTarget().limit(1000).match_any(False).tags(["raftfleet"]).type("tags")
    grafana = model.DataSourceRef(type_val="grafana", uid="-- Grafana --")
    query = (
        build.AnnotationQuery()
        .name("Sent by raftfleet runs")
        .datasource(grafana)
        .enable(True)
        .hide(False)
    )
    yield query.target(tagged).icon_color("green"), ""


def _variables() -> Iterator[Builder[model.VariableModel]]:
    yield build.DatasourceVariable("datasource").label("data source").type("prometheus")
    for name, metric in {
        "cluster": "raftfleet_cluster_info",
        "drill": f"raftfleet_drill_verdict{{{CLUSTER}}}",
        "group": f"raftfleet_failovers_censored_total{{{DRILL}}}",
    }.items():
        asked: dict[str, object] = {
            "query": f"label_values({metric}, {name})",
            "refId": "PrometheusVariableQueryEditor-VariableQuery",
        }
        variable = build.QueryVariable(name).label(name).datasource(SOURCE).query(asked)
        variable = variable.refresh(model.VariableRefresh.ON_TIME_RANGE_CHANGED)
        everything = model.VariableOption(selected=True, text=["All"], value=["$__all"])
        variable = variable.multi(True).include_all(True).all_value(".*").current(everything)
        yield variable.sort(model.VariableSort.ALPHABETICAL_ASC)
    usual = model.VariableOption(selected=True, text="28d", value="28d")
    windows = build.CustomVariable("window").label("window").values("1d,7d,28d,90d,365d")
    yield windows.current(usual)
    hourly = model.VariableOption(selected=True, text="1h", value="1h")
    resolutions = build.CustomVariable("resolution").label("resolution").values("1m,10m,1h,6h")
    yield resolutions.current(hourly)


def dashboard() -> dict[str, Any]:
    """Return the dashboard's JSON model."""
    made = build.Dashboard("raftfleet").uid("raftfleet").tags(["raftfleet"]).readonly()
    made = made.description(
        "Failovers, exits and outages in drills, and the live state of the cluster under test."
    )
    made = made.time("now-7d", "now").refresh("1m").timezone("browser")
    made = made.tooltip(model.DashboardCursorSync.CROSSHAIR)
    for variable in _variables():
        made = made.with_variable(variable)
    texts = {}
    for query, text in _annotations():
        made = made.annotation(query)
        texts[query.build().name] = text
    for title, panels in {
        "Environment": overview(),
        "Audit": audit(),
        "Drills": _drills(),
        "Failovers": _failovers(),
        "Writes": _writes(),
        "Nodes": _nodes(),
        "Live": _live(),
    }.items():
        made = made.with_row(row(title))
        for panel in panels:
            made = made.with_panel(panel)
    content: dict[str, Any] = json.loads(JSONEncoder().encode(made.build()))
    for place, panel in enumerate(content["panels"], 1):
        panel["id"] = place
    for annotation in content["annotations"]["list"]:
        if "expr" in annotation:  # the SDK has no builder for this Prometheus field
            annotation["textFormat"] = texts[annotation["name"]]
    return content


def rendered() -> str:
    """Return the content of the dashboard file."""
    return JSONEncoder(sort_keys=True, indent=2).encode(dashboard()) + "\n"


if __name__ == "__main__":
    FILE.parent.mkdir(parents=True, exist_ok=True)
    FILE.write_text(rendered())
