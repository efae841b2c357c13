"""The dashboard for one cluster: its timings in each run, its drills and its audit."""

from __future__ import annotations

from typing import TYPE_CHECKING

from tests.grafana.overview import VERDICTS
from tests.grafana.panels import lines, numbers, rows
from tests.grafana.queries import CLUSTER, DRILL, last, peak

if TYPE_CHECKING:
    from collections.abc import Iterator

    from grafana_foundation_sdk.cog.builder import Builder
    from grafana_foundation_sdk.models.dashboard import Panel

_CHANGES = last("raftfleet_timing_change_timestamp_seconds", "drill, measure, change", DRILL)
ANNOTATIONS = {
    "Changes": (f"1000 * {_CHANGES}", "{{drill}}: {{measure}} is {{change}}", "orange"),
    "Simulated": (
        f"{peak('raftfleet_cluster_simulated', 'cluster', CLUSTER)} == 1",
        "{{cluster}} is simulated",
        "yellow",
    ),
}
"""The query, text and colour of each annotation."""


def _against_limit(metric: str, limit: str) -> dict[str, str]:
    return {
        "{{drill}}": peak(metric, "drill", DRILL),
        "{{drill}} limit": last(limit, "drill", DRILL),
    }


def timings() -> Iterator[Builder[Panel]]:
    """Yield the panels of the row "Timings". A run's value is shown until the drill runs again."""
    yield lines(
        "Failover time",
        "The slowest failover of each run (lower bound). The dashed line is max_failover.",
        _against_limit(
            "raftfleet_failover_counted_min_seconds", "raftfleet_failover_budget_seconds"
        ),
        dashed=".* limit",
    )
    yield lines(
        "Exit latency",
        "Each node's slowest shutdown in each run, from the signal to the process exit. The dashed line is max_exit.",
        {
            "{{drill}} {{node}}": peak("raftfleet_exit_latency_node_seconds", "drill, node", DRILL),
            "{{drill}} limit": last("raftfleet_exit_budget_seconds", "drill", DRILL),
        },
        dashed=".* limit",
        logarithmic=True,
    )
    yield lines(
        "Write outage",
        "The longest time in each run in which no node acknowledged a write (lower bound). The dashed line is max_outage.",
        _against_limit("raftfleet_outage_counted_min_seconds", "raftfleet_outage_budget_seconds"),
        dashed=".* limit",
    )
    yield lines(
        "Time to rejoin",
        "The time from the last start of a node in each run until it was ready and had caught up.",
        {"{{drill}}": peak("raftfleet_rejoin_last_seconds", "drill", DRILL)},
    )
    by = "drill, measure, kind"
    yield rows(
        "Percentiles",
        "Over the runs since the timing last changed, and over at most 30 runs.",
        {
            "median": (last("raftfleet_timing_seconds", by, f'{DRILL},statistic="p50"'), "s"),
            "p95": (last("raftfleet_timing_seconds", by, f'{DRILL},statistic="p95"'), "s"),
            "open regression": (last("raftfleet_timing_regression_ratio", by, DRILL), "suffix:x"),
        },
        {},
        size=(12, 9),
        red_above={"open regression": 1},
    )
    yield rows(
        "Changes",
        "The latest changes of timings, and what changed in the cluster at the same time.",
        {"first run": (f"1000 * {_CHANGES}", "dateTimeAsIso")},
        {},
        size=(12, 9),
    )


def _time(metric: str) -> tuple[str, str]:
    """Return a column for a timestamp metric. Grafana expects milliseconds."""
    return f"1000 * {last(metric, 'drill', DRILL)}", "dateTimeFromNow"


def drills() -> Iterator[Builder[Panel]]:
    """Yield the panels of the row "Drills"."""
    yield rows(
        "Latest runs",
        "The latest run of each drill, with a link to its report.",
        {
            "run": (last("raftfleet_drill_run_info", "drill, verdict, report", DRILL), ""),
            "last run": _time("raftfleet_drill_last_start_timestamp_seconds"),
            "last success": _time("raftfleet_drill_last_success_timestamp_seconds"),
            "due": _time("raftfleet_drill_due_timestamp_seconds"),
            "failure accepted until": _time("raftfleet_drill_accepted_until_timestamp_seconds"),
        },
        {"verdict": VERDICTS},
        size=(24, 9),
    )
    runs = f"last_over_time(raftfleet_drill_run_info{{{DRILL}}}[$__range])"
    yield rows(
        "All runs",
        "The runs in the displayed range, with links to their reports.",
        {"run": (f"group by (run_id, drill, verdict, report) ({runs})", "")},
        {"verdict": VERDICTS},
        size=(16, 9),
    )
    yield rows(
        "Findings",
        "The findings of each drill's latest run.",
        {"count": (last("raftfleet_drill_findings", "drill, check, severity", DRILL), "none")},
        {"severity": {"violation": "red", "gap": "yellow"}},
        size=(8, 9),
    )


def audit() -> Iterator[Builder[Panel]]:
    """Yield the panels of the row "Audit"."""
    yield rows(
        "Findings of the latest audit",
        "Each finding with the number of nodes that it affects. `raftfleet audit` shows its evidence and its fix.",
        {"nodes": (last("raftfleet_audit_finding_nodes", "rule, result", CLUSTER), "none")},
        {"result": {"critical": "red", "warning": "yellow"}},
        size=(10, 8),
    )
    yield lines(
        "Audit rules that did not pass",
        "The number of findings, and of rules that could not be checked. An unchecked rule usually needs a privilege.",
        {"{{result}}": last("raftfleet_audit_rules", "result", f'{CLUSTER},result!="passed"')},
        unit="none",
        size=(8, 8),
    )
    yield numbers(
        "Time until a certificate expires",
        "The first expiry among the certificates that the nodes serve or have on disk.",
        {"expiry": f"min(raftfleet_certificate_expiry_timestamp_seconds{{{CLUSTER}}}) - time()"},
        size=(6, 8),
    )
