"""On a real Prometheus, every recording rule returns the right value for each history.

The expected values are computed from the checks' results, without PromQL or the metrics code.
"""

import math
import re
from collections import Counter
from collections.abc import Iterable, Iterator

import pytest

from raftfleet.judge.metrics.names import METRICS
from raftfleet.judge.verdict import Outcome
from tests.judge.metrics.nights import HISTORIES, NOW, Night, start_of
from tests.judge.metrics.servers import Prometheus, prometheus_with
from tests.judge.metrics.test_prometheus_files import ALERTS, RECORDED

type Values = dict[str, float]
"""A query's result. A key is the values of the labels that differ between series of one cluster."""

_SAME_IN_ALL_SERIES = {"cluster", "drill", "group", "cause"}
_BOUNDS = METRICS["raftfleet_failover_seconds"].bounds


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
        self.failovers = [
            failover.elected.hi
            for failover in failovers
            if failover.elected and failover.outcome is Outcome.ELECTED
        ]
        self.censored = sum(failover.outcome is Outcome.CENSORED for failover in failovers)
        self.exits = [end.latency.hi for drill in drills for end in drill.exits if end.latency]
        self.outages = [
            outage.seconds
            for drill in drills
            for outage in drill.outages
            if outage.ended and not outage.via
        ]
        self.verdicts = Counter(str(drill.verdict) for drill in drills)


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


def test_the_alert_for_a_censored_failover_fires_until_the_next_run(server: Prometheus) -> None:
    def firing(at: int) -> set[str]:
        alerts = map(dict, server.query(ALERTS["RaftfleetFailoverBudgetBroken"]["expr"], at))
        return {labels["cluster"] for labels in alerts if labels["budget"] == "watch"}

    assert firing(start_of(19) - 300) == set()
    assert firing(start_of(19) + 60) >= {"nightly", "restarted", "sparse", "retention"}
    assert firing(start_of(20) + 1200) == set()
