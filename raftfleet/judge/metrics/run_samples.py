"""Compute the metric samples of a whole run from its journal and the results of its checks."""

import datetime as dt
from collections import Counter
from collections.abc import Iterator
from urllib.parse import quote

from msgspec.structs import replace

from raftfleet import __version__
from raftfleet.domain.cluster.cluster_state import ProcessState
from raftfleet.domain.drill_names import listed_name
from raftfleet.errors import ExitCode
from raftfleet.journal.events import (
    ClusterDescribed,
    DrillStarted,
    RunEnded,
    RunStarted,
    TaskResult,
)
from raftfleet.judge.analysis.final_state import final_state
from raftfleet.judge.analysis.overhead import overhead
from raftfleet.judge.history.extract import entries_of
lazy from raftfleet.journal import Journal
lazy from raftfleet.judge.verdict import Judgement

from .definition import Labels, Sample, printable_labels
from .drill_samples import drill_samples
from .names import FIRST_OBSERVED, METRICS
from .values import MetricValues

__all__ = [
    "cluster_name",
    "cluster_of",
    "cluster_samples",
    "node_samples",
    "per_run_samples",
    "run_metrics",
    "samples",
    "setting_samples",
]

_REPORT_URL = "http://127.0.0.1:17400/runs/{run}"
"""The URL at which `raftfleet serve` offers a run's report by default."""


def cluster_name(described: ClusterDescribed | None) -> str:
    """Return the value of the `cluster` label for a cluster, or "" if there is no cluster."""
    return printable_labels([described.cluster or described.system])[0] if described else ""


def cluster_of(journal: Journal) -> str:
    """Return the value of the `cluster` label for the cluster that a journal describes."""
    described = journal.of(ClusterDescribed)
    return cluster_name(described[-1] if described else None)


def cluster_samples(described: ClusterDescribed) -> Iterator[Sample]:
    """Yield the samples that identify a cluster's product, and whether it is simulated."""
    cluster = cluster_name(described)
    yield Sample("raftfleet_cluster", (cluster, *_product_labels(described)), 1)
    yield Sample("raftfleet_cluster_simulated", (cluster,), bool(described.simulated))


def node_samples(described: ClusterDescribed) -> Iterator[Sample]:
    """Yield the samples that list a cluster's nodes and their addresses."""
    for node in described.nodes:
        labels = (cluster_name(described), node.name, described.system, node.address, node.machine)
        yield Sample("raftfleet_node", labels, 1)


def setting_samples(
    judgement: Judgement, journal: Journal, stale_after: float | None, report_url: str | None
) -> Iterator[Sample]:
    """Yield the samples of a run that depend on the options `--stale-after` and `--report-url`."""
    cluster = cluster_of(journal)
    yield from per_run_samples(judgement, journal, report_url)
    for drill in judgement.not_run:
        if stale_after is not None:
            yield Sample("raftfleet_drill_stale_after_seconds", (cluster, drill.drill), stale_after)
    for started in journal.of(DrillStarted):
        if (period := stale_after if started.run_kind.recurs else 0.0) is not None:
            yield Sample("raftfleet_drill_stale_after_seconds", (cluster, started.drill), period)


def per_run_samples(
    judgement: Judgement, journal: Journal, report_url: str | None = None
) -> Iterator[Sample]:
    """Yield the samples whose labels name the run, from which a dashboard draws one point per run.

    The timings repeat the run's labels, because a join over months would double a query's cost.
    """
    report = (report_url or _REPORT_URL).replace("{run}", quote(judgement.run, safe=""))
    for run in {entry.run.drill: entry.run for entry in entries_of(judgement, journal)}.values():
        labels = (cluster_of(journal), run.drill, run.verdict, run.id, report)
        name = listed_name(run.drill)
        title = name if name == run.drill else f"{name} ({run.drill})"
        yield Sample("raftfleet_drill_title", (*labels[:2], title), 1)
        yield Sample("raftfleet_drill_run", labels, 1)
        yield Sample("raftfleet_drill_run_start_timestamp_seconds", labels, run.started)
        started = dt.datetime.fromtimestamp(run.started, dt.UTC).isoformat(timespec="milliseconds")
        for timing in run.samples:
            series = (*labels, started, timing.measure, timing.kind)
            yield Sample("raftfleet_drill_run_timing_seconds", series, timing.hi)


def _product_labels(described: ClusterDescribed) -> tuple[str, str]:
    """Return the values of the metric labels `system` and `build` for a cluster.

    `system` is the product under test. `build` identifies the product's build, or is "simulator" if
    the nodes are simulated.
    """
    return described.system, "simulator" if described.simulated else described.build


def run_metrics(judgement: Judgement, journal: Journal) -> MetricValues:
    """Return a run's metric values. Histogram observations carry the run's name as an exemplar."""
    return MetricValues.of(samples(judgement, journal), judgement.run)


def samples(judgement: Judgement, journal: Journal) -> Iterator[Sample]:
    """Yield all metric samples of a finished run, including those of each of its drills."""
    yield Sample("raftfleet_build", (__version__,), 1)
    described = journal.of(ClusterDescribed)[-1:]
    cluster = cluster_of(journal)
    yield from _run(judgement, journal, cluster)
    for description in described:
        yield from cluster_samples(description)
        yield from node_samples(description)
        yield Sample("raftfleet_exit_bound_seconds", (cluster,), description.exit_bound)
        yield from _left_down(journal, cluster)
    first_observed: dict[tuple[str, Labels], float] = {}
    for sample in _drills(judgement, journal, cluster):
        yield sample
        if gauge := FIRST_OBSERVED.get(sample.metric):
            series = (gauge, sample.labels)
            first_observed[series] = min(sample.at, first_observed.get(series, sample.at))
    for (gauge, labels), at in first_observed.items():
        yield Sample(gauge, labels, at, at)


def _drills(judgement: Judgement, journal: Journal, cluster: str) -> Iterator[Sample]:
    """Yield the metric samples of all drills in a run.

    If the run repeated a drill, every repetition adds to the counters and histograms. Gauges that
    describe the latest drill come only from the last repetition.
    """
    newest = {drill.drill: drill for drill in judgement.drills}
    for description in journal.of(ClusterDescribed)[-1:]:
        for name, drill in newest.items():
            yield Sample(
                "raftfleet_drill", (cluster, name, *_product_labels(description)), 1, drill.ended_at
            )
    for drill, span in zip(judgement.drills, journal.spans, strict=True):
        for sample in drill_samples(drill, journal, span, (cluster, drill.drill)):
            if drill is newest[drill.drill] or not METRICS[sample.metric].expires:
                yield replace(sample, at=sample.at or drill.ended_at)


def _run(judgement: Judgement, journal: Journal, cluster: str) -> Iterator[Sample]:
    for started in journal.of(RunStarted)[:1]:
        version = started.versions.get("raftfleet", "")
        yield Sample("raftfleet_run", (cluster, judgement.run, version), 1)
        yield Sample("raftfleet_run_last_start_timestamp_seconds", (cluster,), started.wall)
        if started.position:
            yield Sample("raftfleet_run_position_seconds", (cluster,), started.position)
            for name in {drill.drill for drill in judgement.drills}:
                yield Sample("raftfleet_drill_position_seconds", (cluster, name), started.position)
    spent = overhead(journal)
    yield Sample("raftfleet_run_last_duration_seconds", (cluster,), spent.wall)
    yield Sample("raftfleet_run_last_overhead_seconds", (cluster,), spent.raftfleet_seconds)
    if journal.cut_short:
        yield Sample("raftfleet_runs", (cluster, "cut_short"), 1)
    for ended in journal.of(RunEnded):
        known = ended.exit_code in set(ExitCode)
        result = ExitCode(ended.exit_code).name.lower() if known else "other"
        yield Sample("raftfleet_runs", (cluster, result), 1)
        name = "raftfleet_run_last_completion_timestamp_seconds"
        yield Sample(name, (cluster,), ended.wall)
    results = Counter(_status(event) for event in journal.of(TaskResult) if event.item is None)
    for status, count in sorted(results.items()):
        yield Sample("raftfleet_task_results", (cluster, status), count)


def _status(event: TaskResult) -> str:
    if event.ignored:
        return "ignored"
    return "rescued" if event.rescued else event.status


def _left_down(journal: Journal, cluster: str) -> Iterator[Sample]:
    """Yield `raftfleet_node_left_down` for each node: 1 if a drill unintentionally left it stopped.

    A node that is down but was not stopped by this run gets no sample. It therefore keeps the value
    from the run that stopped it.
    """
    state, final = journal.last_state, final_state(journal)
    for node in state.cluster.nodes if state.cluster else ():
        alive = state.node(node.name).process in {ProcessState.ALIVE, ProcessState.STOPPING}
        if alive or node.name in state.stopped_by_us:
            is_left = node.name in final.stopped and bool(journal.spans) and not final.leaves_down
            yield Sample("raftfleet_node_left_down", (cluster, node.name), is_left)
