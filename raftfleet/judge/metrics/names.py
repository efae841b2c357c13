"""The definitions of all metrics: name, type, labels and help text.

Metrics use base units, such as seconds. To keep cardinality bounded, run names are not used as
labels, except for the latest run and in a fixed-length list of recent runs on a Pushgateway.
Exemplars also carry run names. Only gauges have a `node` label, so that the series of a removed
node can disappear.
"""

from raftfleet.features import provided
from raftfleet.util.lazy_mapping import LazyMapping

from .definition import EXIT_BUCKETS, LONG_BUCKETS, FeatureMetrics, Kind, Metric

__all__ = ["FIRST_OBSERVED", "LABELS", "METRICS", "TABLE"]


_LABELS = {
    "cluster": "the cluster's name: `raft_cluster` in the inventory, or else its inventory group",
    "drill": "the id of the drill",
    "title": "the descriptive name of the drill, followed by its id in parentheses if that differs",
    "group": "a Raft group, or `(dynamic)` for all queues and partitions together",
    "node": "a node, by its name in the inventory; only on gauges",
    "cause": "stop, kill, crash, or the kind of fault (pause, partition...); for a rejoin also gone or start",
    "class": "the class of an exit: graceful, slow, forced, killed, crashed, none, unknown",
    "result": "of a write: ok, refused, unknown, skipped; of a run: the name of its exit code, or cut_short; of an audit rule: critical, warning, accepted, passed, unchecked",
    "verdict": "of a drill: pass, fail, inconclusive; of log lines: benign, note, problem, unknown",
    "check": "the check that reported a finding",
    "rule": "the name of an audit rule",
    "source": "the file or port of a certificate",
    "severity": "violation, gap or warning",
    "status": "of a task on a host: ok, changed, failed, skipped, unreachable, ignored, rescued",
    "phase": "of a failover: exit, detection, election, agreement, write; of a drill: steady, broken, healed; of latency: before, during, after, or whole without a fault",
    "endpoint": "the name of a client endpoint or messaging client, or direct for writes to the nodes themselves",
    "connection": "through a client endpoint: pooled (long-lived) or new; messages for a messaging client; otherwise direct",
    "kind": "of evidence (a key of a drill's `evidence:`), of members (voter, learner), of faults, of timings (only timings of one kind are compared)",
    "measure": "a timing in the history: failover, exit, outage or rejoin",
    "change": "the direction and date of a timing's change, and what changed in the cluster at that time",
    "comparison": "`compared`, or the reason why a regression of a timing could not be detected",
    "level": "error, warn, info, debug, trace, other",
    "role": "leader, follower, candidate, learner, stopped",
    "standing": "alive, stopping, down, unknown",
    "run_id": "the name of a run directory; only for the latest run, in exemplars and on a Pushgateway",
    "started": "the start of a drill in ISO 8601, at which a dashboard draws the run",
    "report": "the URL of a run's report, from `--report-url`",
    "address": "the address of a node's ports",
    "machine": "the SSH address of a node's host",
    "version": "the version of raftfleet",
    "system": "the product under test",
    "build": "the product's build, if known; `simulator` if any node is simulated",
    "reason": "the reason for a failure or a skipped run, from a fixed set of values",
    "pause_reason": "the `reason` of a pause in serve.yml",
    "schedule": "a schedule of `raftfleet serve`, by its name",
    "page": "a page of `raftfleet serve`, or `other` for unknown paths",
    "code": "an HTTP status",
}

_CLUSTER = ("cluster",)
_DRILL = ("cluster", "drill")
_FAILOVER = (*_DRILL, "group", "cause")
_TIMING = (*_DRILL, "measure", "kind")
_RUN = (*_DRILL, "verdict", "run_id", "report")
_EXIT = (*_DRILL, "class")
_NODE = ("cluster", "node")
_HOST = (*_NODE, "system", "address", "machine")
_RAFT = ("cluster", "group", "node")

C, G, H, I = Kind.COUNTER, Kind.GAUGE, Kind.HISTOGRAM, Kind.INFO  # noqa: E741 - abbreviations for the table below

# fmt: off
_TABLE = {
    "Runs": (
        Metric("raftfleet_build", I, ("version",),
               help="The version of raftfleet that produced these metrics."),
        Metric("raftfleet_run", I, (*_CLUSTER, "run_id", "version"),
               help="The latest run that is included in these metrics."),
        Metric("raftfleet_cluster", I, (*_CLUSTER, "system", "build"),
               help="The product and build of the cluster under test."),
        Metric("raftfleet_node", I, _HOST,
               help="The nodes of the cluster in its latest run."),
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
        Metric("raftfleet_run_position_seconds", G, _CLUSTER,
               help="Unix time by which the latest run is ordered among the cluster's runs. "
                    "Absent unless a controller's clock was wrong."),
        Metric("raftfleet_run_last_completion_timestamp_seconds", G, _CLUSTER, kept=True,
               help="Unix time at which a run last ended, regardless of its result."),
        Metric("raftfleet_task_results", C, (*_CLUSTER, "status"),
               help="Number of playbook task results, counted per host, by status."),
        Metric("raftfleet_node_left_down", G, _NODE, kept=True,
               help="1 if a drill stopped the node and left it down although it should be "
                    "running, else 0."),
        Metric("raftfleet_compact_omitted_series", G, _CLUSTER,
               help="Number of series that a dashboard would show, but that exceed the limit of "
                    "--compact-metrics."),
    ),
    "Drills": (
        Metric("raftfleet_drill", I, (*_DRILL, "system", "build"),
               help="The product and build that the drill's latest run tested."),
        Metric("raftfleet_drill_title", I, (*_DRILL, "title"),
               help="The name under which dashboards show the drill."),
        Metric("raftfleet_drill_run", I, _RUN,
               help="The drill's latest run, with the URL of its report."),
        Metric("raftfleet_drill_run_start_timestamp_seconds", G, _RUN,
               help="Unix time at which the drill's latest run started. Each run is a new series."),
        Metric("raftfleet_drill_run_timing_seconds", G, (*_RUN, "started", "measure", "kind"),
               help="Timings of the drill's latest run, as in `raftfleet history`. Each run is a "
                    "new series. An inconclusive run has no timings."),
        Metric("raftfleet_drill_first_timestamp_seconds", G, _DRILL, kept=True,
               first_observation_of="raftfleet_drill_duration_seconds",
               help="Unix time of the first run that the drill's counters include."),
        Metric("raftfleet_drills", C, (*_DRILL, "verdict"),
               help="Number of drills, by verdict."),
        Metric("raftfleet_drill_verdict", G, (*_DRILL, "verdict"),
               help="1 for the drill's latest verdict, 0 for the other verdicts."),
        Metric("raftfleet_drill_unverified", G, _DRILL,
               help="1 if the drill's latest run passed without any verified write. Absent "
                    "otherwise."),
        Metric("raftfleet_drill_duration_seconds", H, _DRILL, buckets=LONG_BUCKETS,
               help="Duration of drills."),
        Metric("raftfleet_drill_last_duration_seconds", G, _DRILL,
               help="Duration of the drill's latest run."),
        Metric("raftfleet_drill_last_start_timestamp_seconds", G, _DRILL, kept=True,
               help="Unix time at which the drill last started."),
        Metric("raftfleet_drill_position_seconds", G, _DRILL,
               help="Unix time by which the drill's latest run is ordered among its runs. "
                    "Absent unless a controller's clock was wrong."),
        Metric("raftfleet_drill_last_completion_timestamp_seconds", G, _DRILL, kept=True,
               help="Unix time at which the drill last ran to completion, regardless of its "
                    "verdict."),
        Metric("raftfleet_drill_last_success_timestamp_seconds", G, _DRILL, kept=True,
               help="Unix time at which the drill last passed."),
        Metric("raftfleet_drill_stale_after_seconds", G, _DRILL, kept=True,
               help="Longest expected time between two runs of the drill, from --stale-after or "
                    "a schedule. 0 if the drill is not expected to run again."),
        Metric("raftfleet_drill_due_timestamp_seconds", G, _DRILL,
               help="Unix time at which the drill becomes overdue. Absent if the drill is not "
                    "expected to run again."),
        Metric("raftfleet_drill_accepted_until_timestamp_seconds", G, _DRILL,
               help="Unix time until which accepted_failures covers the failure of the drill's "
                    "latest run."),
        Metric("raftfleet_drill_pending_until_timestamp_seconds", G, _DRILL,
               help="Unix time by which the next result of a running series is due. Until then, "
                    "its inconclusive verdict raises no alert."),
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
               help="Duration of the Raft group's latest failover (upper bound of the measured "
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
        Metric("raftfleet_drill_censored_failovers", G, _FAILOVER,
               help="Number of failovers in the drill's latest run in which no leader had been "
                    "elected when observation ended. Absent if there were none."),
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
                    "0 if no outage was detected."),
        Metric("raftfleet_outage_longest_min_seconds", G, _DRILL,
               help="Lower bound of the longest write outage. It is below "
                    "raftfleet_outage_longest_seconds only if there were observation gaps, or "
                    "if the controller was far from the hosts."),
        Metric("raftfleet_outage_counted_min_seconds", G, _DRILL,
               help="Lower bound of the longest write outage, excluding time in which the drill "
                    "itself had broken the quorum. Compare it with "
                    "raftfleet_outage_budget_seconds."),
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
    "Nodes": (
        Metric("raftfleet_exit_latency_seconds", H, _EXIT, buckets=EXIT_BUCKETS,
               help="Time from the signal to the exit of a node's process, by exit class."),
        Metric("raftfleet_exit_latency_first_timestamp_seconds", G, _EXIT, kept=True,
               first_observation_of="raftfleet_exit_latency_seconds",
               help="Unix time of the first observation in raftfleet_exit_latency_seconds."),
        Metric("raftfleet_exit_latency_last_seconds", G, _EXIT,
               help="Time from the signal to the latest process exit, by exit class (upper bound of "
                    "the measured range)."),
        Metric("raftfleet_exit_latency_node_seconds", G, (*_DRILL, "node"),
               help="Duration of the node's slowest shutdown in the drill's latest run (upper bound "
                    "of the measured range). Excludes kills and crashes."),
        Metric("raftfleet_exit_budget_seconds", G, _DRILL,
               help="The drill's limit for the duration of a shutdown, if it has one."),
        Metric("raftfleet_drill_unclean_exits", G, _EXIT,
               help="Number of shutdowns in the drill's latest run with the class forced or none. "
                    "Absent if there were none."),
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
                    "(upper bound of the measured range)."),
        Metric("raftfleet_rejoins_censored", C, (*_DRILL, "cause"),
               help="Number of times that a node had not caught up when it was stopped again or "
                    "observation ended."),
        Metric("raftfleet_log_lines", C, (*_DRILL, "level", "verdict"),
               help="Number of lines in the nodes' logs, by level and by the verdict of the "
                    "matching log rule."),
    ),
    "History": (
        Metric("raftfleet_history_runs", G, _DRILL, kept=True,
               help="Number of runs of the drill from which the other history gauges are computed."),
        Metric("raftfleet_history_timings", G, (*_DRILL, "comparison"), kept=True,
               help="Number of the drill's timings, by whether the history can detect their "
                    "regressions."),
        Metric("raftfleet_timing_seconds", G, (*_TIMING, "statistic"), kept=True,
               help="Median (p50) and 95th percentile (p95) of a timing, over the runs since its "
                    "latest change, and over at most 30 runs. Each run counts with its upper bound."),
        Metric("raftfleet_timing_regression_ratio", G, (*_TIMING, "change"), kept=True,
               help="Factor by which a timing has become slower. The series ends when the timing "
                    "recovers or the regression is accepted."),
        Metric("raftfleet_timing_change_timestamp_seconds", G, (*_TIMING, "change"), kept=True,
               help="Unix time of the first run after a timing changed, for the cluster's latest "
                    "30 changes."),
    ),
    "Audits": (
        Metric("raftfleet_audit_timestamp_seconds", G, _CLUSTER,
               help="Unix time of the latest audit."),
        Metric("raftfleet_audit_due_timestamp_seconds", G, _CLUSTER,
               help="Unix time at which the next audit becomes overdue. Absent if no further "
                    "audit is expected."),
        Metric("raftfleet_audit_node", I, _HOST,
               help="The nodes of the cluster in its latest audit."),
        Metric("raftfleet_audit_rules", G, (*_CLUSTER, "result"),
               help="Number of rules in the latest audit, by result."),
        Metric("raftfleet_audit_finding_nodes", G, (*_CLUSTER, "rule", "result"),
               help="Number of nodes that a finding of the latest audit affects. The series ends "
                    "when the finding is fixed, or when its rule cannot be checked."),
        Metric("raftfleet_audit_rule_unchecked", G, (*_CLUSTER, "rule"),
               help="1 for each rule that the latest audit could not check on every node."),
        Metric("raftfleet_audit_errors", G, _CLUSTER,
               help="Number of hosts and nodes that the latest audit could not reach, plus its "
                    "internal errors."),
        Metric("raftfleet_certificate_expiry_timestamp_seconds", G, (*_NODE, "source"),
               help="Unix time at which the first certificate in a file, or in the chain that a "
                    "port serves, expires."),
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
                    "leaderless products, 1 if any node accepts writes. Absent if a node that "
                    "cannot be observed can be the leader."),
        Metric("raftfleet_node_standing", G, (*_NODE, "standing"),
               help="1 for the node's current process state (alive, stopping, down or unknown), 0 "
                    "for the other states."),
        Metric("raftfleet_observer_coverage_ratio", G, _NODE,
               help="Fraction of the status polls in the last second to which the node responded. "
                    "Absent if a responsive node was not polled in that second."),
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
        Metric("raftfleet_serve_drills_suspended", G, _CLUSTER,
               help="1 while scheduled drills are suspended because one of them found damage or "
                    "tripped a health probe, else 0."),
        Metric("raftfleet_serve_pause_end_timestamp_seconds", G, ("cluster", "pause_reason"),
               help="Unix time at which the pause of scheduled drills ends. Absent without a "
                    "pause, and +Inf if the pause is invalid."),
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
                    "overlap (with another schedule), paused, or probe (a health probe or damage ended a drill)."),
    ),
}
# fmt: on


def _of_features() -> list[FeatureMetrics]:
    return provided("metrics", FeatureMetrics)


LABELS = LazyMapping(
    lambda: _LABELS | {name: text for each in _of_features() for name, text in each.labels.items()}
)
"""The meaning of each label."""

TABLE = LazyMapping(lambda: _TABLE | {each.topic: each.metrics for each in _of_features()})
"""All metrics, grouped by topic."""

METRICS = LazyMapping(lambda: {metric.name: metric for each in TABLE.values() for metric in each})
"""All metrics, by name."""

FIRST_OBSERVED = LazyMapping(
    lambda: {
        metric.first_observation_of: name
        for name, metric in METRICS.items()
        if metric.first_observation_of
    }
)
"""The name of the gauge that holds the time of a histogram's first observation, by histogram."""
