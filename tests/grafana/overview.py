"""The overview dashboard, which shows the clusters that need attention."""

from __future__ import annotations

from typing import TYPE_CHECKING

from tests.grafana import status
from tests.grafana.panels import GREY, numbers, points
from tests.grafana.queries import first_of, labelled, run_timings
from tests.grafana.tables import (
    AGE,
    CHANGE,
    CLUSTER_LINK,
    REPORT_LINK,
    VERDICT,
    Column,
    rows,
    verdict_matrix,
)

if TYPE_CHECKING:
    from collections.abc import Iterator

    from grafana_foundation_sdk.cog.builder import Builder
    from grafana_foundation_sdk.models.dashboard import Panel


def _tile(
    title: str, problem: str, query: str, colour: str, *, evidence: str, gaps: dict[str, str]
) -> Builder[Panel]:
    """Return the number of clusters in ``query``. It is 0 only with ``evidence`` and without gaps."""
    gaps = {"cluster not reporting": status.SILENT, **gaps}
    unknown, looks = status.states({(reason, GREY): gap for reason, gap in gaps.items()}, by="")
    return numbers(
        title,
        f"The number of clusters with {problem}. If none is known but results are missing, the tile is grey and gives the reason.",
        {
            "clusters": f"count(group by (cluster) ({query}))\nor {unknown}\nor 0 * group({evidence})"
        },
        {0: "green", 1: colour},
        looks=looks,
        size=(5, 3),
        missing="no results",
    )


def _tiles() -> Iterator[Builder[Panel]]:
    outdated = {"results outdated": f"{status.OVERDUE} or {status.OUTDATED}"}
    yield _tile(
        "Failing",
        "a failed drill that is not in accepted_failures",
        status.FAILING,
        "red",
        evidence=status.verdict(".+"),
        gaps={"drill inconclusive": status.verdict("inconclusive"), **outdated},
    )
    yield _tile(
        "Critical findings",
        "a critical audit finding",
        status.CRITICAL,
        "red",
        evidence=status.AUDITED,
        gaps={
            "cluster not audited": f"{status.REPORTING} unless on (cluster) {status.AUDITED}",
            "audit overdue": status.AUDIT_OVERDUE,
            "audit incomplete": status.AUDIT_INCOMPLETE,
        },
    )
    yield numbers(
        "Not reporting",
        "The number of clusters whose metrics have disappeared. Check their exporters, or retire them as described in docs/guides/prometheus.md.",
        {"clusters": f"count(group by (cluster) {status.SILENT}) or 0 * group{status.REPORTING}"},
        {0: "green", 1: "orange"},
        size=(4, 3),
        missing="no results",
    )
    yield _tile(
        "Overdue",
        "a drill that has not run in time",
        status.OVERDUE,
        "orange",
        evidence=status.DUE,
        gaps={"no schedule": f"{status.OUTDATED} or {status.STARTED} unless on () {status.DUE}"},
    )
    yield _tile(
        "Slower",
        "an open regression",
        status.SLOWER,
        "orange",
        evidence=status.COMPARED,
        gaps={"too few results": status.NOT_COMPARED, **outdated},
    )


def _regressions() -> Builder[Panel]:
    reasons = f"{status.NOT_COMPARED} or {labelled(status.SILENT, 'comparison', 'not reporting')}"
    reasons += " or " + labelled(
        f"{status.OVERDUE} or {status.OUTDATED}", "comparison", "results outdated"
    )
    unknown = first_of(
        {-1: labelled(reasons, "change", "${1}", "comparison", "(.*)")}, "cluster, change"
    )
    factors = f"max by (cluster, drill, measure, change) ({status.SLOWER}) or {unknown}"
    return rows(
        "Open regressions",
        "A regression is listed until the timing recovers, or until it is accepted with `raftfleet history accept`. A cluster is listed as unknown if some of its timings could not be compared.",
        [
            CLUSTER_LINK,
            Column("drill", 150),
            Column("measure", 90),
            Column(
                "factor",
                90,
                factors,
                "suffix:x",
                colours={0: "orange"},
                looks={-1: ("unknown", GREY)},
                extra={"decimals": 1},
            ),
            CHANGE,
        ],
        order=("-factor", "cluster"),
        size=(24, 8),
    )


def overview() -> Iterator[Builder[Panel]]:
    """Yield the panels of the overview."""
    yield from _tiles()
    yield status.clusters("Clusters", 9)
    for title, measure in (("Failover time", "failover"), ("Exit latency", "exit")):
        yield points(
            title,
            "One point per run of a drill, with a link to its report. Failed runs are large and red.",
            run_timings(measure, "cluster", ""),
        )
    runs = f'raftfleet_drill_run_info{{verdict!="pass"}} {status.NOT_ACCEPTED} {status.NOT_RETIRED}'
    # A refused drill has no run, and the last run of a failed series can have passed.
    runs += f" or on (cluster, drill) {status.verdict('fail|inconclusive')} {status.NOT_ACCEPTED}"
    started = (
        f"group by (cluster, drill, verdict, report) ({runs})"
        f" * on (cluster, drill) group_left () max by (cluster, drill) ({status.STARTED})"
    )
    yield rows(
        "Drills that did not pass",
        "The drills whose latest run failed or was inconclusive, except accepted failures.",
        [
            CLUSTER_LINK,
            Column("drill"),
            VERDICT,
            Column("started", 130, f"{started} - time()", AGE),
            REPORT_LINK,
        ],
        order=("verdict", "-started"),
        size=(12, 6),
    )
    overdue = f"min by (cluster, drill) ({status.OVERDUE})"
    yield rows(
        "Overdue drills",
        "The drills that have not run within their schedule, or within --stale-after.",
        [
            CLUSTER_LINK,
            Column("drill"),
            Column("overdue for", 130, overdue, AGE, colours={0: "orange"}),
        ],
        order=("-overdue for",),
        size=(12, 6),
    )
    yield _regressions()
    latest = "raftfleet_drill_verdict == 1"
    late = labelled(
        f"{latest} and on (cluster, drill) {status.OVERDUE}", "verdict", "overdue", pattern="pass"
    )
    unverified = labelled(
        f"{latest} and on (cluster, drill) {status.UNVERIFIED}",
        "verdict",
        "unverified",
        pattern="pass",
    )
    yield verdict_matrix(
        "Last verdict by cluster and drill",
        "The latest verdict of each drill on the clusters that are reporting. A pass is unverified if no write was checked for loss.",
        f"group by (drill, cluster, verdict) ({late} or on (cluster, drill) {unverified} or on (cluster, drill) {latest})",
    )
