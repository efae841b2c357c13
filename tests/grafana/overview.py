"""The dashboard's first row, which compares all clusters of an environment."""

from __future__ import annotations

from typing import TYPE_CHECKING

from tests.grafana.panels import lines, matrix, numbers, rows, states
from tests.grafana.queries import CLUSTER, DRILL, RAFT, last, peak

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator

    from grafana_foundation_sdk.cog.builder import Builder
    from grafana_foundation_sdk.models.dashboard import Panel

VERDICTS = {"pass": "green", "inconclusive": "yellow", "fail": "red"}
SIMULATED = peak("raftfleet_cluster_simulated", "cluster", CLUSTER)
_DRILL = "cluster, drill"
_VERSION = "cluster, system, build"


def overview() -> Iterator[Builder[Panel]]:
    """Yield the panels of the row "Environment"."""
    yield states(
        "Real or simulated nodes",
        "Measurements of a simulated cluster do not apply to the real product. Use the cluster variable to exclude it.",
        {"{{cluster}}": f"1 + {SIMULATED}"},
        {"real": "green", "simulated": "orange"},
        size=(24, 3),
    )
    verdicts = " or ".join(
        f'{place} * last_over_time(raftfleet_drill_verdict{{{DRILL},verdict="{verdict}"}}[$__range])'
        for place, verdict in enumerate(VERDICTS, 1)
    )
    yield matrix(
        "Last verdict by cluster and drill",
        "The last verdict of each drill on each cluster. A cell is empty if the drill has not run on that cluster.",
        f"max by ({_DRILL}) ({verdicts}) > 0",
        ("drill", "cluster"),
        VERDICTS,
    )
    yield numbers(
        "Time without a leader",
        "The total time in the displayed range in which a Raft group had no leader, accurate to the scrape interval. It needs live metrics.",
        {
            "{{group}}": "5 * sum_over_time((min by (cluster, group)"
            f" (raftfleet_raft_has_leader{{{RAFT}}}) == bool 0)[$__range:5s])"
        },
        size=(8, 10),
        instant=True,
    )
    yield lines(
        "Failover time by cluster and version",
        "The slowest failover in the latest run of any drill, by the product version that the drill tested. The dashed line is the cluster's strictest limit.",
        {
            "{{system}} {{build}}": _by_version("max", _slowest(peak), peak),
            "limit": f"min by (cluster) ({peak('raftfleet_failover_budget_seconds', _DRILL, DRILL)})",
        },
        dashed=".* limit",
    )
    slowest, limit = _slowest(last), last("raftfleet_failover_budget_seconds", _DRILL, DRILL)
    columns = {
        "slowest failover": ("max", slowest, "s"),
        "limit": ("min", limit, "s"),
        "share of limit": ("max", f"{slowest} / {limit}", "percentunit"),
    }
    # The step is shorter than Prometheus's lookback, and the offset includes the newest run.
    yield rows(
        "Failover time against the limit",
        "The slowest failover of each product version in the displayed range. A share above 100% means that a drill exceeded its limit. It is empty for drills without a failover limit.",
        {
            name: (
                f"{function}_over_time({_by_version(function, query, last)}[$__range:4m] offset -4m)",
                unit,
            )
            for name, (function, query, unit) in columns.items()
        },
        {},
        size=(12, 8),
        red_above={"share of limit": 1},
    )


def _slowest(gauge: Callable[[str, str, str], str]) -> str:
    """Return a query for each drill's slowest failover. Older versions exported only the last."""
    slowest = gauge("raftfleet_failover_counted_min_seconds", _DRILL, DRILL)
    return f"({slowest} or {gauge('raftfleet_failover_last_seconds', _DRILL, DRILL)})"


def _by_version(function: str, per_drill: str, gauge: Callable[[str, str, str], str]) -> str:
    """Return a query that aggregates a value of each drill by the product version that it tested.

    Results that an older version of raftfleet exported have no product version.
    """
    info = gauge("raftfleet_drill_info", f"{_VERSION}, drill", DRILL)
    labelled = f"{info} * on ({_DRILL}) group_left () ({per_drill})"
    return f"{function} by ({_VERSION}) ({labelled} or on ({_DRILL}) ({per_drill}))"
