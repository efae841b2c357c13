"""On a real Prometheus, every query of drill results returns the right value for each history.

The expected values are computed from the checks' results, without PromQL or the metrics code.
"""

from __future__ import annotations

import math
import re
from collections import Counter
from typing import TYPE_CHECKING, TypeAlias

import pytest

from raftfleet.checks import Outcome
from raftfleet.metrics import METRICS
from tests.grafana.history import DAY, HISTORIES, HOUR, LIMITS, NOW, History, Night, night, start_of
from tests.grafana.test_dashboard import QUERIES, filled
from tests.metrics.servers import Prometheus, prometheus_with
from tests.metrics.test_prometheus_files import ALERTS, RECORDED

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator

Values: TypeAlias = "dict[str, float]"
"""A query's result. A key is the values of the labels that differ between series of one cluster."""

_SAME_IN_ALL_SERIES = {"cluster", "drill", "group", "cause", "system", "failover"}
_BOUNDS = METRICS["raftfleet_failover_seconds"].bounds
_RESULTS = {
    query.where: query.expression
    for query in QUERIES
    if not (query.live or query.where.startswith("Audit"))
}


@pytest.fixture(scope="module")
def server(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Prometheus]:
    lines = (line for name, history in HISTORIES.items() for line in history.openmetrics(name))
    with prometheus_with(tmp_path_factory.mktemp("history"), lines) as running:
        yield running


def nonzero(values: Values) -> Values:
    return {key: value for key, value in values.items() if value and not math.isnan(value)}


def result(server: Prometheus, expression: str) -> Values:
    return {
        " ".join(value for name, value in sorted(labels) if name not in _SAME_IN_ALL_SERIES): number
        for labels, number in nonzero(server.query(expression, NOW)).items()
    }


def bucket(seconds: float) -> int:
    return next(index for index, bound in enumerate(_BOUNDS) if seconds <= bound)


def quantile(part: float, observations: list[float]) -> float:
    """Return the quantile that Prometheus should estimate by interpolation within a bucket."""
    if not observations:
        return math.nan
    buckets, rank = sorted(map(bucket, observations)), part * len(observations)
    index = buckets[math.ceil(rank) - 1]
    share = (rank - buckets.index(index)) / buckets.count(index)
    return _BOUNDS[index - 1] + share * (_BOUNDS[index] - _BOUNDS[index - 1])


class Totals:
    """The observations of several runs."""

    def __init__(self, nights: Iterable[Night]) -> None:
        self.nights = list(nights)
        drills = [run.drill for run in self.nights]
        failovers = [failover for drill in drills for failover in drill.failovers]
        rejoins = [rejoin.lasted for drill in drills for rejoin in drill.rejoins]
        self.failovers = [
            failover.elected.middle
            for failover in failovers
            if failover.elected and failover.outcome is Outcome.ELECTED
        ]
        self.censored = sum(failover.outcome is Outcome.CENSORED for failover in failovers)
        self.split = sum(failover.elections > 1 for failover in failovers)
        self.exits = [end.latency.middle for drill in drills for end in drill.exits if end.latency]
        self.rejoins = [lasted.middle for lasted in rejoins if lasted]
        self.failed_rejoins = rejoins.count(None)
        self.outages = [
            outage.seconds
            for drill in drills
            for outage in drill.outages
            if outage.ended and not outage.via
        ]
        self.verdicts = Counter(str(drill.verdict) for drill in drills)


def expected_within(totals: Totals) -> dict[str, Values]:
    """Return the right results of the queries that depend on the dashboard's window."""
    writes = sum(run.acknowledged_writes for run in totals.nights)
    return {
        "Failovers: Failover quantiles: A": {"": quantile(0.5, totals.failovers)},
        "Failovers: Failover quantiles: B": {"": quantile(0.95, totals.failovers)},
        "Failovers: Failover quantiles: C": {"": _BOUNDS[bucket(max(totals.failovers))]},
        "Failovers: Unmeasured failovers and split votes: A": {"": totals.censored},
        "Failovers: Unmeasured failovers and split votes: B": {},
        "Failovers: Unmeasured failovers and split votes: C": {"": totals.split},
        "Writes: Outages: B": {"": quantile(0.95, totals.outages)},
        "Writes: Writes within the window: A": {"ok": writes, "unknown": 5 * len(totals.nights)},
        "Nodes: Exit latency by class: B": {"graceful": quantile(0.5, totals.exits)},
        "Nodes: Exit latency by class: C": {"graceful": quantile(0.95, totals.exits)},
        "Nodes: Exits within the window: A": {"graceful": len(totals.nights)},
        "Nodes: Rejoin: B": {"": quantile(0.5, totals.rejoins)},
        "Nodes: Rejoin: C": {"": quantile(0.95, totals.rejoins)},
        "Nodes: Nodes that did not catch up: A": {"": totals.failed_rejoins},
    }


def expected_latest(history: History) -> dict[str, Values]:
    """Return the right results of the queries that show the last run, or the last three days."""
    last = night(max(history.nights))
    drill, totals = last.drill, Totals([last])
    (failover,), (outage,), (timeline,) = drill.failovers, totals.outages, drill.timelines
    assert str(drill.verdict) == "fail", "the last failover exceeds its limit"
    assert failover.elected
    assert failover.predicted
    (moved,) = timeline.groups
    stamps = [timeline.signalled, timeline.gone, moved.raised, moved.elected, moved.agreed]
    times = [stamp.middle for stamp in stamps if stamp]
    times += [first.hi for first in timeline.first_writes.values() if first]
    names = ("exit", "detection", "election", "agreement", "write")
    phases = {name: times[index + 1] - times[index] for index, name in enumerate(names)}
    # A run's result is displayed until the next run, so the run before the range can count too.
    shown = [night(n) for n in history.nights if start_of(n) > NOW - 4 * DAY - HOUR]
    slowest: Values = {}
    for run in shown:
        if run.number not in history.unscraped:
            seconds = run.drill.longest["failover"].lo
            slowest[run.build] = max(seconds, slowest.get(run.build, 0))
    passed = [
        run.drill.ended_at
        for run in map(night, history.nights)
        if str(run.drill.verdict) == "pass" and run.number >= max(history.restarts, default=0)
    ]
    ((around_stop,),) = (path.faults for path in drill.latency)
    latencies = {
        f"direct {phase.name} {statistic}": getattr(phase, statistic) or 0
        for phase in around_stop.phases
        for statistic in ("p50", "p99", "max")
    }
    assert any(latencies.values())
    against_limit = "Environment: Failover time against the limit"
    return {
        "Environment: Real or simulated nodes: A": {"": 1},
        "Environment: Last verdict by cluster and drill: A": {"": 3},
        "Environment: Failover time by cluster and version: A": {"2.0": failover.elected.lo},
        "Environment: Failover time by cluster and version: B": {"": LIMITS["failover"]},
        f"{against_limit}: A": slowest,
        f"{against_limit}: B": dict.fromkeys(slowest, LIMITS["failover"]),
        f"{against_limit}: C": {build: s / LIMITS["failover"] for build, s in slowest.items()},
        "Drills: Drills by last verdict: A": {"fail": 1},
        "Drills: Last failover: A": {"": failover.elected.middle},
        "Drills: Longest outage of the last run: A": {"": outage},
        "Drills: Drills: A": {"fail": 1},
        "Drills: Drills: B": {"": 1000 * max(passed, default=0)},
        "Drills: Drills: C": {"": 1000 * (drill.ended_at - drill.end + drill.start)},
        "Drills: Drills: D": {"": drill.end - drill.start},
        "Drills: Drills: E": {"": outage},
        "Drills: Drills: F": {"": 1},
        "Drills: Verdicts: A": {"": 3},
        "Drills: Findings: A": {"failover-in-interval violation": 1},
        "Drills: Time to detection: A": {},  # these runs expect no alert
        "Drills: Time to detection: B": {},
        "Drills: Time to full redundancy: A": {},  # nor do they leave a node to return by itself
        "Drills: Time to full redundancy: B": {},
        "Failovers: Failover by group: A": {"": failover.elected.middle},
        "Failovers: Failover by group: B": {"": failover.predicted.hi},
        "Failovers: Failover by group: C": {"": failover.predicted.lo},
        "Failovers: Failover quantiles: D": {"": failover.predicted.hi},
        "Failovers: Phases of the latest failovers: A": phases,
        "Failovers: Phases over time: A": phases,
        "Writes: Outage through client endpoints: A": {},  # these runs have no endpoint
        "Writes: Stalls of producers and consumers: A": {},  # and send no messages
        "Writes: Lost, duplicated and reordered messages: A": {},
        "Writes: Outages: A": {"": outage},
        "Writes: Outages: C": {"": LIMITS["outage"]},
        "Writes: Write latency: A": latencies,
        "Writes: Write latency: B": {"": LIMITS["latency"]},
        "Writes: Write throughput: A": {
            f"direct {phase.name}": phase.throughput or 0 for phase in around_stop.phases
        },
        "Writes: Time until latency is back to baseline: A": {
            "direct": around_stop.recovered_after or 0
        },
        "Nodes: Exit latency by class: A": {"graceful": totals.exits[0]},
        "Nodes: Exit latency by class: D": {"": last.exit_bound},
        "Nodes: Rejoin: A": {"": totals.rejoins[0]},
        "variable cluster": {"": 1},
        "variable drill": {"": 3},
        "variable group": {"": 1},
    }


def wrong_results(
    server: Prometheus, expected: dict[str, Values], expressions: dict[str, str]
) -> dict[str, tuple[Values, Values]]:
    """Return the actual and the expected result of each query in which they differ."""
    results = {
        name: (result(server, expressions[name]), nonzero(expected[name])) for name in expected
    }
    return {
        name: (actual, right)
        for name, (actual, right) in results.items()
        if actual != pytest.approx(right, rel=1e-12, abs=1e-9)
    }


def dashboard_queries(cluster: str, days: int = 28) -> dict[str, str]:
    variables = {"cluster": cluster, "window": f"{days}d", "__interval": "10m", "__range": "4d"}
    return {where: filled(expression, variables) for where, expression in _RESULTS.items()}


def test_every_query_has_an_expected_value() -> None:
    history = HISTORIES["nightly"]
    totals = Totals(history.runs_within(7))
    assert all((totals.censored, totals.split, totals.failed_rejoins, totals.verdicts["pass"]))
    tested = {*expected_within(totals), *expected_latest(history), "Failovers: Failovers: A"}
    assert tested == _RESULTS.keys()


@pytest.mark.parametrize("days", [7, 28])
@pytest.mark.parametrize("cluster", HISTORIES)
def test_counts_and_quantiles_within_the_window(
    server: Prometheus, cluster: str, days: int
) -> None:
    history = HISTORIES[cluster]
    # A run is dated by the first scrape that includes it.
    delayed = [night(16), night(17)] if (cluster, days) == ("missed-scrapes", 7) else []
    expected = expected_within(Totals([*delayed, *history.runs_within(days)]))
    assert wrong_results(server, expected, dashboard_queries(cluster, days)) == {}


@pytest.mark.parametrize("cluster", HISTORIES)
def test_latest_results(server: Prometheus, cluster: str) -> None:
    expected = expected_latest(HISTORIES[cluster])
    assert wrong_results(server, expected, dashboard_queries(cluster)) == {}


@pytest.mark.parametrize("cluster", HISTORIES)
def test_the_heatmap_shows_every_failover_once(server: Prometheus, cluster: str) -> None:
    expression = filled(
        _RESULTS["Failovers: Failovers: A"], {"cluster": cluster, "__interval": "2h"}
    )
    start = NOW - 28 * DAY  # not a multiple of the step, as in some time zones
    buckets = server.range(expression, start, NOW, 2 * HOUR)
    failovers = Totals(HISTORIES[cluster].runs_within(28)).failovers
    assert len(buckets) > 60
    for labels, counts in buckets.items():
        bound = float(dict(labels)["le"])
        assert sum(counts.values()) == sum(seconds <= bound for seconds in failovers), bound


def inlined(name: str, cluster: str) -> str:
    """Return a recording rule's query for one cluster, with the rules that it uses written out."""

    def expand(match: re.Match[str]) -> str:
        if match[1] not in RECORDED:
            return f'{match[1]}{{cluster="{cluster}"}}'
        if not match[2]:
            return f"({inlined(match[1], cluster)})"
        label, value = match[2], match[3]
        only = f'label_replace(vector(1), "{label}", "{value}", "", "")'
        return f"({inlined(match[1], cluster)} and on ({label}) {only})"

    return re.sub(
        r'([\w:]*raftfleet_[\w:]+)(?:\{(\w+)="([^"]+)"\})?', expand, RECORDED[name]["expr"]
    )


@pytest.mark.parametrize("cluster", HISTORIES)
def test_recording_rules(server: Prometheus, cluster: str) -> None:
    totals = Totals(HISTORIES[cluster].runs_within(28))
    failover, exits = (
        "cluster_group_cause:raftfleet_failover",
        "cluster_class:raftfleet_exit_latency",
    )
    expected: dict[str, Values] = {
        f"{failover}_seconds_count:increase28d": {"": len(totals.failovers)},
        f"{failover}_seconds:p50_28d": {"": quantile(0.5, totals.failovers)},
        f"{failover}_seconds:p95_28d": {"": quantile(0.95, totals.failovers)},
        f"{failover}s_censored_per_failovers:ratio_increase28d": {
            "": totals.censored / len(totals.nights)
        },
        f"{exits}_seconds:p50_28d": {"graceful": quantile(0.5, totals.exits)},
        f"{exits}_seconds:p95_28d": {"graceful": quantile(0.95, totals.exits)},
        "cluster_drill:raftfleet_outage_seconds:p95_28d": {"": quantile(0.95, totals.outages)},
        "cluster_drill:raftfleet_drills_passed_per_drills:ratio_increase28d": {
            "": totals.verdicts["pass"] / len(totals.nights)
        },
    }
    assert (
        wrong_results(server, expected, {name: inlined(name, cluster) for name in expected}) == {}
    )


def test_the_alert_for_a_censored_failover_fires_for_a_day(server: Prometheus) -> None:
    def firing(at: int) -> set[str]:
        alerts = map(dict, server.query(ALERTS["RaftfleetFailoverBudgetBroken"]["expr"], at))
        return {labels["cluster"] for labels in alerts if labels["budget"] == "watch"}

    assert firing(start_of(19) - 300) == set()
    assert firing(start_of(19) + 60) >= {"nightly", "restarted", "sparse", "retention"}
    assert firing(start_of(20) + 1200) == set()


def test_results_without_a_product_version_are_shown(server: Prometheus) -> None:
    """Older versions of raftfleet export neither the version per drill nor the slowest failover."""
    query = dashboard_queries("nightly")["Environment: Failover time by cluster and version: A"]
    without = re.sub(r"raftfleet_(drill_info|failover_counted_min_seconds)", "missing", query)
    assert result(server, without) == {"": Totals([night(24)]).failovers[0]}
