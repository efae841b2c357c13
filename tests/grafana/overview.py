"""The overview dashboard, which shows the clusters that are failing, slower or overdue."""

from __future__ import annotations

from typing import TYPE_CHECKING

from tests.grafana.panels import lines, matrix, numbers, rows

if TYPE_CHECKING:
    from collections.abc import Iterator

    from grafana_foundation_sdk.cog.builder import Builder
    from grafana_foundation_sdk.models.dashboard import Panel

VERDICTS = {"pass": "green", "inconclusive": "yellow", "fail": "red"}
_ACCEPTED = "on (cluster, drill) raftfleet_drill_accepted_until_timestamp_seconds > time()"
_FAILING = f'raftfleet_drill_verdict{{verdict="fail"}} == 1 unless {_ACCEPTED}'
_SLOWER = "raftfleet_timing_regression_ratio"
_OVERDUE = "time() - raftfleet_drill_due_timestamp_seconds > 0"
_CRITICAL = 'raftfleet_audit_finding_nodes{result="critical"}'


def overview() -> Iterator[Builder[Panel]]:
    """Yield the panels of the overview."""
    for title, problem, series, colour in (
        ("Failing", "a failed drill that is not in accepted_failures", _FAILING, "red"),
        ("Slower", "an open regression", _SLOWER, "orange"),
        ("Overdue", "a drill that has not run in time", _OVERDUE, "orange"),
        ("Critical findings", "a critical audit finding", _CRITICAL, "red"),
    ):
        # Without any metrics the panel shows no data, instead of a reassuring 0.
        count = f"count(group by (cluster) ({series})) or 0 * group(raftfleet_cluster_info)"
        text = f"The number of clusters with {problem}."
        yield numbers(title, text, {"clusters": count}, unit="none", size=(6, 4), alarm=colour)
    yield rows(
        "Clusters",
        "Select a cluster to open its dashboard. The timings are the slowest in the latest run of any drill. The build `simulator` marks simulated nodes.",
        {
            "product": ("group by (cluster, system, build) (raftfleet_cluster_info)", ""),
            "last run": (
                "1000 * max by (cluster) (raftfleet_drill_last_start_timestamp_seconds)",
                "dateTimeFromNow",
            ),
            "failover": ("max by (cluster) (raftfleet_failover_counted_min_seconds)", "s"),
            "exit": ("max by (cluster) (raftfleet_exit_latency_node_seconds)", "s"),
            "critical findings": (
                'max by (cluster) (raftfleet_audit_rules{result="critical"})',
                "none",
            ),
        },
        {"build": {"simulator": "orange"}},
        red_above={"critical findings": 1},
    )
    not_passed = f'raftfleet_drill_run_info{{verdict!="pass"}} unless {_ACCEPTED}'
    yield rows(
        "Drills that did not pass",
        "The drills whose latest run failed or was inconclusive, except accepted failures.",
        {"run": (f"group by (cluster, drill, verdict, report) ({not_passed})", "")},
        {"verdict": VERDICTS},
        size=(16, 7),
    )
    yield rows(
        "Overdue drills",
        "The drills that have not run within their schedule, or within --stale-after.",
        {"overdue for": (f"min by (cluster, drill) ({_OVERDUE})", "s")},
        {},
        size=(8, 7),
    )
    yield rows(
        "Open regressions",
        "A regression is listed until the timing recovers, or until it is accepted with `raftfleet history accept`.",
        {"factor": (f"max by (cluster, drill, measure, change) ({_SLOWER})", "suffix:x")},
        {},
    )
    for title, measure in (("Failover time", "failover"), ("Exit latency", "exit")):
        medians = f'raftfleet_timing_seconds{{measure="{measure}",statistic="p50"}}'
        yield lines(
            title,
            "The median of the recent runs, for each cluster's slowest drill.",
            {"{{cluster}}": f"max by (cluster) ({medians})"},
            logarithmic=True,
        )
    yield matrix(
        "Last verdict by cluster and drill",
        "A cell is empty if the drill has not run on that cluster.",
        "group by (drill, cluster, verdict) (raftfleet_drill_verdict == 1)",
        ("drill", "cluster", "verdict"),
        VERDICTS,
    )
