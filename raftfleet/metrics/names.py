"""The definitions of all metrics: name, type, labels and help text.

Metrics use base units, such as seconds. To keep cardinality bounded, run names are not used as
labels, except in one info metric and in a fixed-length list of recent runs on a Pushgateway.
Exemplars also carry run names. Only gauges have a `node` label, so that the series of a removed
node can disappear.
"""

from __future__ import annotations

import enum
from functools import cache

from raftfleet.record import Record

__all__ = [
    "BUCKETS",
    "FIRST_OBSERVED",
    "LABELS",
    "LONG_BUCKETS",
    "METRICS",
    "TABLE",
    "Kind",
    "Metric",
]


_START = 0.05
_RATIO = 1.1


BUCKETS = tuple(_START * _RATIO**step for step in range(80))
"""The histograms' bucket bounds: 0.05 to 93.1 seconds, each 10% above the previous bound.

Quantiles have the same relative error at 35 s as at 0.2 s. Prometheus's default buckets end at
10 s and would hide a failover of half a minute. In 200 simulated sets of 300 failovers, 95% of the
quantiles estimated from these buckets were within 2.5% of the exact value. The worst error was
3.5%.
"""

LONG_BUCKETS = tuple(_START * _RATIO**step for step in range(130))
"""Bucket bounds that continue up to three hours, for the durations of whole drills."""


class Kind(enum.StrEnum):
    """A Prometheus metric type."""

    COUNTER = "counter"
    GAUGE = "gauge"
    HISTOGRAM = "histogram"
    INFO = "info"


_SUFFIXES = {
    Kind.COUNTER: ("_total",),
    Kind.GAUGE: ("",),
    Kind.HISTOGRAM: ("_bucket", "_sum", "_count"),
    Kind.INFO: ("_info",),
}


@cache
def _rounded(buckets: tuple[float, ...]) -> tuple[float, ...]:
    return tuple(float(f"{bound:.4g}") for bound in buckets)


class Metric(Record, frozen=True):
    """The definition of a Prometheus metric.

    * ``name`` omits the type's suffix, such as `_total`.
    * ``buckets`` holds the upper limits (`le`) of a histogram's buckets.
    * ``kept`` applies to a gauge for which a later run of the same drill has no value. If it is
      true, the gauge keeps its old value. Otherwise the gauge is removed.
    * ``first_observation_of`` names a histogram. It marks this metric as the gauge that holds the
      time of that histogram's first observation. PromQL queries use such a gauge to detect a new or
      reset histogram.
    """

    name: str
    kind: Kind
    labels: tuple[str, ...]
    help: str
    kept: bool = False
    buckets: tuple[float, ...] = BUCKETS
    first_observation_of: str = ""

    @property
    def bounds(self) -> tuple[float, ...]:
        """The upper bounds of the histogram's buckets, rounded to four significant digits."""
        return _rounded(self.buckets)

    @property
    def expires(self) -> bool:
        """Whether the metric's series are removed when a newer run has no value for them."""
        return self.kind in {Kind.GAUGE, Kind.INFO} and not self.kept

    @property
    def series(self) -> tuple[str, ...]:
        """The series names that Prometheus sees, including suffixes such as `_total` or `_bucket`."""
        return tuple(self.name + suffix for suffix in _SUFFIXES[self.kind])


LABELS = {
    "cluster": "the cluster's name: `raft_cluster` in the inventory, or else its inventory group",
    "drill": "the id of the drill",
    "group": "a Raft group, or `(dynamic)` for all queues and partitions together",
    "node": "a node, by its name in the inventory; only on gauges",
    "cause": "stop, kill, crash, or the kind of fault (pause, partition...); for a rejoin also gone or start",
    "class": "the class of an exit: graceful, slow, forced, killed, crashed, none, unknown",
    "result": "of a write: ok, refused, unknown, skipped; of a run: the name of its exit code, or cut_short",
    "verdict": "of a drill: pass, fail, inconclusive; of log lines: benign, note, problem, unknown",
    "check": "the check that reported a finding",
    "probe": "a health probe, by its name under `raft_probes`",
    "severity": "violation, gap or warning",
    "status": "of a task on a host: ok, changed, failed, skipped, unreachable, ignored, rescued",
    "phase": "of a failover: exit, detection, election, agreement, write; of a drill: steady, broken, healed; of latency: before, during, after, or whole without a fault",
    "statistic": "of latency: p50, p99, max",
    "endpoint": "the name of a client endpoint or messaging client, or direct for writes to the nodes themselves",
    "connection": "through a client endpoint: pooled (long-lived) or new; messages for a messaging client; otherwise direct",
    "workload": "a messaging client, by its name under `raft_messaging`",
    "side": "of a stall of messages: producer, consumer",
    "anomaly": "of messages: lost, lost_as_configured, undelivered, late, phantom, duplicated, redelivered, reordered, offset_conflicts",
    "kind": "of evidence (a key of a drill's `evidence:`), of members (voter, learner), of faults",
    "level": "error, warn, info, debug, trace, other",
    "role": "leader, follower, candidate, learner, stopped",
    "standing": "alive, stopping, down, unknown",
    "run_id": "the name of a run directory; only in raftfleet_run_info, in exemplars and on a Pushgateway",
    "version": "the version of raftfleet",
    "system": "the product under test",
    "build": "the product's build, if known; `simulator` if any node is simulated",
    "reason": "the reason for a failure or a skipped run, from a fixed set of values",
    "schedule": "a schedule of `raftfleet serve`, by its name",
    "page": "a page of `raftfleet serve`, or `other` for unknown paths",
    "code": "an HTTP status",
}
"""The meaning of each label."""

_CLUSTER = ("cluster",)
_DRILL = ("cluster", "drill")
_FAILOVER = (*_DRILL, "group", "cause")
_PATH = (*_DRILL, "endpoint", "connection")
_WORKLOAD = (*_DRILL, "workload")
_PROBE = (*_DRILL, "probe")
_EXIT = (*_DRILL, "class")
_NODE = ("cluster", "node")
_RAFT = ("cluster", "group", "node")

C, G, H, I = Kind.COUNTER, Kind.GAUGE, Kind.HISTOGRAM, Kind.INFO  # noqa: E741 - abbreviations for the table below

# fmt: off
TABLE: dict[str, tuple[Metric, ...]] = {
    "Runs": (
        Metric("raftfleet_build", I, ("version",),
               help="The version of raftfleet that produced these metrics."),
        Metric("raftfleet_run", I, (*_CLUSTER, "run_id", "version"),
               help="The latest run that is included in these metrics."),
        Metric("raftfleet_cluster", I, (*_CLUSTER, "system", "build"),
               help="The product and build of the cluster under test."),
        Metric("raftfleet_cluster_simulated", G, _CLUSTER,
               help="1 if any node runs a simulator instead of the real product, else 0."),
        Metric("raftfleet_runs", C, (*_CLUSTER, "result"),
               help="Number of runs, by result."),
        Metric("raftfleet_run_last_duration_seconds", G, _CLUSTER,
               help="Wall-clock duration of the latest run."),
        Metric("raftfleet_run_last_overhead_seconds", G, _CLUSTER,
               help="Duration of the latest run, excluding time spent waiting for the cluster."),
        Metric("raftfleet_run_last_start_timestamp_seconds", G, _CLUSTER, kept=True,
               help="Unix time at which the latest run started."),
        Metric("raftfleet_run_last_completion_timestamp_seconds", G, _CLUSTER, kept=True,
               help="Unix time at which a run last ended, regardless of its result."),
        Metric("raftfleet_task_results", C, (*_CLUSTER, "status"),
               help="Number of playbook task results, counted per host, by status."),
        Metric("raftfleet_node_left_down", G, _NODE, kept=True,
               help="1 if a drill stopped the node and left it down although it should be "
                    "running, else 0."),
    ),
    "Drills": (
        Metric("raftfleet_drill", I, (*_DRILL, "system", "build"),
               help="The product and build that the drill's latest run tested."),
        Metric("raftfleet_drill_first_timestamp_seconds", G, _DRILL, kept=True,
               first_observation_of="raftfleet_drill_duration_seconds",
               help="Unix time of the first run that the drill's counters include."),
        Metric("raftfleet_drills", C, (*_DRILL, "verdict"),
               help="Number of drills, by verdict."),
        Metric("raftfleet_drill_verdict", G, (*_DRILL, "verdict"),
               help="1 for the drill's latest verdict, 0 for the other verdicts."),
        Metric("raftfleet_drill_duration_seconds", H, _DRILL, buckets=LONG_BUCKETS,
               help="Duration of drills."),
        Metric("raftfleet_drill_last_duration_seconds", G, _DRILL,
               help="Duration of the drill's latest run."),
        Metric("raftfleet_drill_last_start_timestamp_seconds", G, _DRILL, kept=True,
               help="Unix time at which the drill last started."),
        Metric("raftfleet_drill_last_completion_timestamp_seconds", G, _DRILL, kept=True,
               help="Unix time at which the drill last ran to completion, regardless of its "
                    "verdict."),
        Metric("raftfleet_drill_last_success_timestamp_seconds", G, _DRILL, kept=True,
               help="Unix time at which the drill last passed."),
        Metric("raftfleet_drill_findings", G, (*_DRILL, "check", "severity"),
               help="Number of findings in the drill's latest run: violations, missing evidence "
                    "(gap) and warnings."),
        Metric("raftfleet_findings", C, (*_DRILL, "check", "severity"),
               help="Number of findings in all runs: violations, missing evidence (gap) and "
                    "warnings."),
        Metric("raftfleet_drill_evidence", G, (*_DRILL, "kind"),
               help="Number of events of each kind, such as stops or acknowledged writes, in the "
                    "drill's latest run."),
        Metric("raftfleet_drill_evidence_needed", G, (*_DRILL, "kind"),
               help="Minimum number of events of each kind that the drill requires. With fewer it "
                    "is inconclusive."),
        Metric("raftfleet_evidence", C, (*_DRILL, "kind"),
               help="Number of events in all runs of the drill, by kind, such as stops, failovers "
                    "or acknowledged writes."),
        Metric("raftfleet_drill_watched_ratio", G, _DRILL,
               help="Fraction of the drill's latest run during which the nodes were observed."),
        Metric("raftfleet_drill_active", G, _DRILL,
               help="1 while the drill is running, else 0."),
        Metric("raftfleet_drill_phase", G, (*_DRILL, "phase"),
               help="1 for the drill's current phase, else 0: steady (before the first fault), "
                    "broken (a fault is active) or healed (all faults are undone)."),
    ),
    "Failovers": (
        Metric("raftfleet_failover_seconds", H, _FAILOVER,
               help="Time from the loss of a Raft group's leader to the election of the next "
                    "leader. Excludes failovers that did not complete or were not observed."),
        Metric("raftfleet_failover_first_timestamp_seconds", G, _FAILOVER, kept=True,
               first_observation_of="raftfleet_failover_seconds",
               help="Unix time of the first observation in raftfleet_failover_seconds."),
        Metric("raftfleet_failover_last_seconds", G, _FAILOVER,
               help="Duration of the Raft group's latest failover (midpoint of the measured "
                    "range)."),
        Metric("raftfleet_failover_agreed_seconds", H, _FAILOVER,
               help="Time from the loss of a Raft group's leader until a majority of the live "
                    "voters reported the new leader."),
        Metric("raftfleet_failover_agreed_last_seconds", G, _FAILOVER,
               help="Time until a majority of the live voters reported the new leader, in the "
                    "latest failover."),
        Metric("raftfleet_failover_predicted_min_seconds", G, _FAILOVER,
               help="Lower bound of the latest failover's expected duration, from the cluster's "
                    "configuration and the number of elections."),
        Metric("raftfleet_failover_predicted_max_seconds", G, _FAILOVER,
               help="Upper bound of the latest failover's expected duration, from the cluster's "
                    "configuration and the number of elections."),
        Metric("raftfleet_failover_counted_min_seconds", G, _DRILL,
               help="Lower bound of the slowest failover in the drill's latest run, excluding time "
                    "in which the drill itself had broken the quorum. Compare it with "
                    "raftfleet_failover_budget_seconds."),
        Metric("raftfleet_failover_budget_seconds", G, _DRILL,
               help="The drill's limit for the duration of a failover, if it has one."),
        Metric("raftfleet_failover_phase_last_seconds", G, (*_FAILOVER, "phase"),
               help="Duration of each phase of the latest failover: exit (signal to process "
                    "exit), detection (until a higher term), election (until a new leader), "
                    "agreement (until a majority reports it), write (until the first acknowledged "
                    "write)."),
        Metric("raftfleet_failovers_censored", C, _FAILOVER,
               help="Number of failovers in which no leader had been elected when observation "
                    "ended."),
        Metric("raftfleet_failovers_not_exercised", C, _FAILOVER,
               help="Number of leader losses without a failover, because the old leader came back "
                    "first or there was no quorum."),
        Metric("raftfleet_failovers_split", C, _FAILOVER,
               help="Number of failovers that needed more than one election."),
        Metric("raftfleet_failovers_unobserved", C, _DRILL,
               help="Number of failovers that overlap an observation gap. Their durations are not "
                    "exported."),
    ),
    "Outages": (
        Metric("raftfleet_outage_seconds", H, _DRILL,
               help="Duration of write outages, in which no node acknowledged a write. Excludes "
                    "outages that did not end or were not fully observed."),
        Metric("raftfleet_outage_first_timestamp_seconds", G, _DRILL, kept=True,
               first_observation_of="raftfleet_outage_seconds",
               help="Unix time of the first observation in raftfleet_outage_seconds."),
        Metric("raftfleet_outage_last_seconds", G, _DRILL,
               help="Duration of the drill's latest write outage."),
        Metric("raftfleet_outage_longest_seconds", G, _DRILL,
               help="Longest write outage in the drill's latest run, including observation gaps. "
                    "0 if there was no outage."),
        Metric("raftfleet_outage_longest_min_seconds", G, _DRILL,
               help="Lower bound of the longest write outage. It is below "
                    "raftfleet_outage_longest_seconds only if there were observation gaps."),
        Metric("raftfleet_outage_counted_min_seconds", G, _DRILL,
               help="Lower bound of the longest write outage, excluding time in which the drill "
                    "itself had broken the quorum. Compare it with "
                    "raftfleet_outage_budget_seconds."),
        Metric("raftfleet_health_probe_failed_min_seconds", G, _PROBE,
               help="Lower bound of the time in which a health probe failed in the drill's latest "
                    "run."),
        Metric("raftfleet_health_probe_failed_max_seconds", G, _PROBE,
               help="Upper bound of the time in which a health probe failed in the drill's latest "
                    "run. Absent if the probe did not recover."),
        Metric("raftfleet_health_probe_unknown_seconds", G, _PROBE,
               help="Time in which a health probe could not run in the drill's latest run."),
        Metric("raftfleet_health_probe_limit_seconds", G, _PROBE,
               help="How long a health probe is allowed to go without a success."),
        Metric("raftfleet_health_probe_limit_exceeded", G, _PROBE,
               help="1 if a health probe exceeded its limit in the drill's latest run, else 0."),
        Metric("raftfleet_outage_budget_seconds", G, _DRILL,
               help="The drill's limit for the duration of a write outage, if it has one."),
        Metric("raftfleet_data_loss_budget_seconds", G, _DRILL,
               help="The drill's limit for the period whose acknowledged writes may be lost (RPO), "
                    "if it has one."),
        Metric("raftfleet_outages_censored", C, _DRILL,
               help="Number of write outages that had not ended when the workload stopped."),
        Metric("raftfleet_outages_unobserved", C, _DRILL,
               help="Number of confirmed or possible write outages that overlap an observation "
                    "gap."),
        Metric("raftfleet_writes", C, (*_DRILL, "result"),
               help="Number of writes, by result: ok, refused, unknown, or skipped (could not be "
                    "sent)."),
    ),
    "Latency": (
        Metric("raftfleet_latency_seconds", G, (*_PATH, "phase", "statistic"),
               help="Write latency (p50, p99 or max) before, during or after a fault in the "
                    "drill's latest run. With several faults, the highest value. A p99 needs 100 "
                    "writes."),
        Metric("raftfleet_throughput_writes_per_second", G, (*_PATH, "phase"),
               help="Acknowledged writes per second before, during or after a fault. With "
                    "several faults, the lowest value."),
        Metric("raftfleet_latency_recovery_seconds", G, _PATH,
               help="Longest time from the start of a fault until write latency was back to its "
                    "baseline. Absent if latency did not return after one of the faults."),
        Metric("raftfleet_latency_unrecovered_faults", G, _PATH,
               help="Number of faults in the drill's latest run after which write latency did not "
                    "return to its baseline before the next fault or the end of the drill."),
        Metric("raftfleet_latency_counted_seconds", G, _DRILL,
               help="Highest p99 write latency that counts against the drill's latency limit, if "
                    "it has one. Compare it with raftfleet_latency_budget_seconds."),
        Metric("raftfleet_latency_budget_seconds", G, _DRILL,
               help="The drill's limit for the 99th percentile of write latency, if it has one."),
    ),
    "Client endpoints": (
        Metric("raftfleet_endpoint_outage_min_seconds", G, (*_DRILL, "endpoint", "connection"),
               help="Lower bound of the longest time without an acknowledged write through a "
                    "client endpoint, in the drill's latest run."),
        Metric("raftfleet_endpoint_outage_max_seconds", G, (*_DRILL, "endpoint", "connection"),
               help="Upper bound of the longest time without an acknowledged write through a "
                    "client endpoint. Absent if the outage did not end."),
        Metric("raftfleet_endpoint_recovered", G, (*_DRILL, "endpoint"),
               help="1 if the client endpoint worked again after every fault of the drill's "
                    "latest run, else 0."),
        Metric("raftfleet_endpoint_lost_writes", G, (*_DRILL, "endpoint"),
               help="Number of writes that were acknowledged through a client endpoint in the "
                    "drill's latest run and were missing at its end."),
    ),
    "Messaging": (
        Metric("raftfleet_messaging_acknowledged_messages", G, _WORKLOAD,
               help="Number of messages that the cluster acknowledged in the drill's latest run."),
        Metric("raftfleet_messaging_anomalies", G, (*_WORKLOAD, "anomaly"),
               help="Number of messages that were lost, duplicated, reordered or otherwise not "
                    "delivered exactly once in the drill's latest run."),
        Metric("raftfleet_messaging_stall_min_seconds", G, (*_WORKLOAD, "side"),
               help="Lower bound of the longest stall of a producer or consumer on a healthy "
                    "node, in the drill's latest run."),
        Metric("raftfleet_messaging_stall_max_seconds", G, (*_WORKLOAD, "side"),
               help="Upper bound of the longest stall of a producer or consumer on a healthy "
                    "node. Absent if the stall did not end."),
        Metric("raftfleet_messaging_recovered", G, _WORKLOAD,
               help="1 if messages were delivered again after every fault of the drill's latest "
                    "run, else 0."),
    ),
    "Nodes": (
        Metric("raftfleet_exit_latency_seconds", H, _EXIT,
               help="Time from the signal to the exit of a node's process, by exit class."),
        Metric("raftfleet_exit_latency_first_timestamp_seconds", G, _EXIT, kept=True,
               first_observation_of="raftfleet_exit_latency_seconds",
               help="Unix time of the first observation in raftfleet_exit_latency_seconds."),
        Metric("raftfleet_exit_latency_last_seconds", G, _EXIT,
               help="Time from the signal to the latest process exit, by exit class (midpoint of "
                    "the measured range)."),
        Metric("raftfleet_exits", C, _EXIT,
               help="Number of process exits, by class. The class none counts processes that did "
                    "not exit after a signal."),
        Metric("raftfleet_exit_bound_seconds", G, _CLUSTER,
               help="Maximum duration of a shutdown that counts as graceful."),
        Metric("raftfleet_rejoin_seconds", H, (*_DRILL, "cause"),
               help="Time from the start of a node until it was ready and had caught up."),
        Metric("raftfleet_rejoin_first_timestamp_seconds", G, (*_DRILL, "cause"), kept=True,
               first_observation_of="raftfleet_rejoin_seconds",
               help="Unix time of the first observation in raftfleet_rejoin_seconds."),
        Metric("raftfleet_rejoin_last_seconds", G, (*_DRILL, "cause"),
               help="Time until the most recently started node was ready and had caught up "
                    "(midpoint of the measured range)."),
        Metric("raftfleet_rejoins_censored", C, (*_DRILL, "cause"),
               help="Number of times that a node had not caught up when it was stopped again or "
                    "observation ended."),
        Metric("raftfleet_log_lines", C, (*_DRILL, "level", "verdict"),
               help="Number of lines in the nodes' logs, by level and by the verdict of the "
                    "matching log rule."),
    ),
    "Pushgateway": (
        Metric("raftfleet_pushed_run_start_timestamp_seconds", G, (*_CLUSTER, "run_id"), kept=True,
               help="One series for each recent run that the pushed totals include. The value is "
                    "the Unix time by which the run had started."),
        Metric("raftfleet_pushed_cutoff_timestamp_seconds", G, _CLUSTER, kept=True,
               help="Runs that started up to this Unix time are treated as included in the pushed "
                    "totals, even if they are not listed by name."),
    ),
    "Live": (
        Metric("raftfleet_raft_role", G, (*_RAFT, "role"),
               help="1 for the role that the node reports in the Raft group, 0 for the other "
                    "roles."),
        Metric("raftfleet_raft_term", G, _RAFT,
               help="The Raft group's current term, as reported by the node."),
        Metric("raftfleet_raft_last_log_index", G, _RAFT,
               help="Index of the last entry in the node's log."),
        Metric("raftfleet_raft_last_applied_index", G, _RAFT,
               help="Index of the last log entry that the node has applied."),
        Metric("raftfleet_raft_members", G, (*_RAFT, "kind"),
               help="Number of voters and learners in the Raft group, as reported by the node."),
        Metric("raftfleet_raft_leader_info", G, _RAFT,
               help="1 for the node that reports itself as leader and that a majority of the live "
                    "voters reports as leader."),
        Metric("raftfleet_raft_has_leader", G, (*_CLUSTER, "group"),
               help="1 if a majority of the live voters reports the same leader, else 0. For "
                    "leaderless products, 1 if any node accepts writes."),
        Metric("raftfleet_node_standing", G, (*_NODE, "standing"),
               help="1 for the node's current process state (alive, stopping, down or unknown), 0 "
                    "for the other states."),
        Metric("raftfleet_observer_coverage_ratio", G, _NODE,
               help="Fraction of the status polls in the last second to which the node responded."),
        Metric("raftfleet_observer_silence_seconds", G, _NODE,
               help="Time since the node's last status response."),
        Metric("raftfleet_faults_active", G, (*_CLUSTER, "kind"),
               help="Number of injected faults that have not been undone yet, by kind."),
    ),
    "Serve": (
        Metric("raftfleet_serve_start_timestamp_seconds", G, (),
               help="Unix time at which this `raftfleet serve` process started."),
        Metric("raftfleet_serve_state_readable", G, (),
               help="1 if the stored metrics of past drills could be read during this scrape, "
                    "else 0."),
        Metric("raftfleet_config_last_reload_successful", G, (),
               help="1 if the configuration was valid when it was last loaded (at startup or on "
                    "SIGHUP), else 0."),
        Metric("raftfleet_config_last_reload_success_timestamp_seconds", G, (),
               help="Unix time at which the configuration was last loaded successfully."),
        Metric("raftfleet_serve_requests", C, ("page", "code"),
               help="Number of HTTP requests served, by page and status code."),
        Metric("raftfleet_serve_connections", G, (),
               help="Number of open client connections, including this scrape."),
        Metric("raftfleet_serve_connections_refused", C, ("reason",),
               help="Number of connections closed without a response, by reason: crowded (too "
                    "many connections), slow (timeout) or broken."),
        Metric("raftfleet_cluster_steady", G, _CLUSTER,
               help="1 while all nodes are up and agree on the state of every Raft group, else 0."),
        Metric("raftfleet_observer_age_seconds", G, _CLUSTER,
               help="Time since the cluster observer last recorded an event. It normally records "
                    "one every second."),
        Metric("raftfleet_host_reachable", G, _NODE,
               help="1 if the latest check of the node's host succeeded, else 0."),
        Metric("raftfleet_host_trouble", G, (*_NODE, "reason"),
               help="1 for the reason why the node's host cannot be queried: unreachable, "
                    "authentication, host_key, certificate, forwarding, or failed (unexpected "
                    "response)."),
        Metric("raftfleet_schedule_active", G, ("schedule",),
               help="1 while the schedule's drills are running, else 0."),
        Metric("raftfleet_schedule_next_timestamp_seconds", G, ("schedule",),
               help="Unix time at which the schedule is next due."),
        Metric("raftfleet_schedule_runs", C, ("schedule", "result"),
               help="Number of runs that the schedule started, by result: pass, fail, "
                    "inconclusive, interrupted or error."),
        Metric("raftfleet_schedule_skips", C, ("schedule", "reason"),
               help="Number of scheduled runs that were skipped, by reason: unsteady (cluster not "
                    "healthy), locked (by another controller), unreachable (host), late, "
                    "overlap (with another schedule), or probe (a health probe ended a drill)."),
    ),
}
"""All metrics, grouped by topic."""
# fmt: on

METRICS = {metric.name: metric for metrics in TABLE.values() for metric in metrics}
"""All metrics, by name."""

FIRST_OBSERVED = {
    metric.first_observation_of: name
    for name, metric in METRICS.items()
    if metric.first_observation_of
}
"""The name of the gauge that holds the time of a histogram's first observation, by histogram."""
