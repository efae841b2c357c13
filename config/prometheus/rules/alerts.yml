# The same metric can be exported in several ways (textfile, serve, Pushgateway). `max without` merges the duplicates.
#
# A metric that disappears is not good news. Each rule named `:last` therefore records the current value, or else
# repeats its own previous value. It records a final 0 once a newer result has arrived or the cluster is retired.
# The range of three days bridges a downtime of Prometheus.
#
# To retire a cluster, record cluster:raftfleet_retired:group in your own rule file: see docs/guides/prometheus.md.
groups:
  - name: raftfleet-drills
    rules:
      # The drills whose results raise no alert: a failure in `accepted_failures` until it expires, and
      # a run that will not be repeated, such as that of `raftfleet observe`, after four days.
      - record: cluster_drill:raftfleet_drill_muted:group
        expr: |
          group without (instance, job) (
            raftfleet_drill_accepted_until_timestamp_seconds > time()
            or raftfleet_drill_stale_after_seconds == 0
              and time() - raftfleet_drill_last_start_timestamp_seconds > 4 * 86400
          )

      # Only a pass resolves a failure. An inconclusive run does not.
      - record: cluster_drill:raftfleet_drill_failed:last
        expr: |
          max without (instance, job) (raftfleet_drill_verdict{verdict="fail"}) == 1
            unless ignoring (verdict) cluster_drill:raftfleet_drill_muted:group
          or on (cluster, drill) (
            last_over_time(cluster_drill:raftfleet_drill_failed:last[3d]) > 0
              unless on (cluster, drill) raftfleet_drill_verdict{verdict="pass"} == 1
              unless on (cluster, drill) cluster_drill:raftfleet_drill_muted:group
              unless on (cluster) cluster:raftfleet_retired:group
            or 0 * (last_over_time(cluster_drill:raftfleet_drill_failed:last[3d]) > 0)
          )

      - alert: RaftfleetDrillFailed
        expr: cluster_drill:raftfleet_drill_failed:last > 0
        labels:
          severity: critical
        annotations:
          summary: "Drill {{ $labels.drill }} failed on {{ $labels.cluster }}"
          description: "A check found a violation. Run `raftfleet report --details` for details. The metric raftfleet_drill_findings counts violations by check."

      - alert: RaftfleetDrillInconclusive
        expr: |
          max without (instance, job) (raftfleet_drill_verdict{verdict="inconclusive"}) == 1
          unless ignoring (verdict) cluster_drill:raftfleet_drill_muted:group
          unless on (cluster, drill) raftfleet_drill_pending_until_timestamp_seconds > time()
        labels:
          severity: warning
        annotations:
          summary: "Drill {{ $labels.drill }} was inconclusive on {{ $labels.cluster }}"
          description: "The drill ran, but did not collect enough evidence to pass or fail. Run `raftfleet report --details` to see what is missing."

      - alert: RaftfleetDrillsSuspended
        expr: max without (instance, job) (raftfleet_serve_drills_suspended) == 1
        labels:
          severity: critical
        annotations:
          summary: "Scheduled drills on {{ $labels.cluster }} are suspended"
          description: "A drill found damage or tripped a health probe. The log of `raftfleet serve` names the run. Repair the cluster, then delete its file in `.raftfleet/serve/` to resume drills."

      - alert: RaftfleetTimingRegressed
        expr: max without (instance, job) (raftfleet_timing_regression_ratio)
        labels:
          severity: warning
        annotations:
          summary: 'The {{ $labels.measure }} time of {{ $labels.cluster }} in drill {{ $labels.drill }} is {{ printf "%.1f" $value }}x {{ $labels.change }}'
          description: "Run `raftfleet history` for details. The alert ends when the timing recovers, or when you accept the regression with `raftfleet history accept`."

      # `serve` exports raftfleet_cluster_steady, and the due time of every drill that is still scheduled.
      - record: cluster_drill:raftfleet_drill_due_timestamp_seconds:last
        expr: |
          max without (instance, job) (raftfleet_drill_due_timestamp_seconds)
          or on (cluster, drill) (
            last_over_time(cluster_drill:raftfleet_drill_due_timestamp_seconds:last[3d]) > 0
              unless on (cluster, drill) raftfleet_drill_verdict
              unless on (cluster) raftfleet_cluster_steady
              unless on (cluster) cluster:raftfleet_retired:group
            or 0 * (last_over_time(cluster_drill:raftfleet_drill_due_timestamp_seconds:last[3d]) > 0)
          )

      - alert: RaftfleetDrillStale
        expr: time() - max without (instance, job) (cluster_drill:raftfleet_drill_due_timestamp_seconds:last > 0) > 0
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: "Drill {{ $labels.drill }} on {{ $labels.cluster }} has been overdue for {{ $value | humanizeDuration }}"
          description: "Check the job that runs the drill, or raftfleet_schedule_skips_total. If the drill runs less often, set `--stale-after`. To retire it, run `raftfleet export RUN --stale-after never` with its latest run."

      # A drill can pass with a failover outside the expected range, and must not page anyone then.
      - alert: RaftfleetFailoverBudgetBroken
        expr: |
          (
            label_replace(
              max without (instance, job) (raftfleet_failover_counted_min_seconds > raftfleet_failover_budget_seconds),
              "budget", "failover", "", ""
            )
            or label_replace(
              max without (instance, job) (raftfleet_outage_counted_min_seconds > raftfleet_outage_budget_seconds),
              "budget", "outage", "", ""
            )
            or label_replace(
              max without (instance, job) (raftfleet_failover_last_seconds > raftfleet_failover_predicted_max_seconds)
              unless on (cluster, drill, group, cause) ( # only the upper bound of the measured range is too high
                raftfleet_failover_predicted_max_seconds
                >= on (cluster, drill) group_left max by (cluster, drill) (raftfleet_failover_counted_min_seconds)
              ),
              "budget", "timing", "", ""
            )
            or label_replace(max without (instance, job) (raftfleet_drill_censored_failovers), "budget", "watch", "", "")
          )
          unless on (cluster, drill) raftfleet_drill_verdict{verdict="pass"} == 1
          unless ignoring (group, cause, budget) cluster_drill:raftfleet_drill_muted:group
        labels:
          severity: critical
        annotations:
          summary: "Failover on {{ $labels.cluster }} exceeded its {{ $labels.budget }} budget in drill {{ $labels.drill }} (value {{ $value | humanize }})"
          description: "The label `budget` gives the reason. failover: a failover took longer than the drill's limit (value in seconds). outage: writes stalled for longer than the drill's limit (value in seconds). timing: the election took longer than expected from the cluster's configuration (value in seconds). watch: no leader had been elected when observation ended (the value counts these failovers). Run `raftfleet report --details` for details."

      - alert: RaftfleetExitForced
        expr: |
          max without (instance, job) (raftfleet_drill_unclean_exits)
          unless ignoring (class) cluster_drill:raftfleet_drill_muted:group
        labels:
          severity: warning
        annotations:
          summary: "A node of {{ $labels.cluster }} did not shut down gracefully in drill {{ $labels.drill }} ({{ $labels.class }})"
          description: "forced: the node's watchdog terminated the process, or its log shows no orderly shutdown. none: the process was still running after the grace period. Check the node's log in the run directory."

      - alert: RaftfleetNodeLeftDown
        expr: max without (instance, job) (raftfleet_node_left_down) == 1
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: "A run stopped {{ $labels.node }} of {{ $labels.cluster }} and left it down"
          description: "Run `raftfleet heal -i INVENTORY` to start the nodes that an interrupted run left stopped."

  - name: raftfleet-audits
    rules:
      # A finding ends when it is accepted, or when an audit without errors has checked its rule.
      - record: cluster_rule:raftfleet_audit_critical_nodes:last
        expr: |
          max without (instance, job) (raftfleet_audit_finding_nodes{result="critical"})
          or on (cluster, rule) (
            last_over_time(cluster_rule:raftfleet_audit_critical_nodes:last[3d]) > 0
              unless on (cluster, rule) raftfleet_audit_finding_nodes{result="accepted"}
              unless (
                last_over_time(cluster_rule:raftfleet_audit_critical_nodes:last[3d])
                and on (cluster) raftfleet_audit_errors == 0
                unless on (cluster, rule) raftfleet_audit_rule_unchecked
              )
              unless on (cluster) cluster:raftfleet_retired:group
            or 0 * (last_over_time(cluster_rule:raftfleet_audit_critical_nodes:last[3d]) > 0)
          )

      - alert: RaftfleetAuditCritical
        expr: cluster_rule:raftfleet_audit_critical_nodes:last > 0
        labels:
          severity: critical
        annotations:
          summary: "The audit of {{ $labels.cluster }} has the critical finding {{ $labels.rule }}"
          description: "One ordinary event would stop the service or lose data. Run `raftfleet audit -i INVENTORY` for the evidence and the fix."

      - alert: RaftfleetCertificateExpiring
        expr: min without (instance, job) (raftfleet_certificate_expiry_timestamp_seconds) - time() < 30 * 86400
        labels:
          severity: warning
        annotations:
          summary: "The certificate in {{ $labels.source }} on {{ $labels.node }} of {{ $labels.cluster }} {{ if lt $value 0.0 }}has expired{{ else }}expires within 30 days{{ end }}"
          description: "Renew the certificate, and reload or restart one node at a time. Within 14 days it also becomes a critical finding."

      - record: cluster:raftfleet_audit_due_timestamp_seconds:last
        expr: |
          max without (instance, job) (raftfleet_audit_due_timestamp_seconds)
          or on (cluster) (
            last_over_time(cluster:raftfleet_audit_due_timestamp_seconds:last[3d]) > 0
              unless on (cluster) raftfleet_audit_errors
              unless on (cluster) cluster:raftfleet_retired:group
            or 0 * (last_over_time(cluster:raftfleet_audit_due_timestamp_seconds:last[3d]) > 0)
          )

      - alert: RaftfleetAuditStale
        expr: time() - max without (instance, job) (cluster:raftfleet_audit_due_timestamp_seconds:last > 0) > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "The audit of {{ $labels.cluster }} has been overdue for {{ $value | humanizeDuration }}"
          description: "The findings and certificate dates are outdated. Check the job that runs `raftfleet audit`, or the log of `raftfleet serve`. If audits run less often, set `--stale-after`."

  - name: raftfleet-watching
    rules:
      # A run with --metrics-port exports none of these metrics, so its end raises no alert.
      - record: cluster:raftfleet_seen_timestamp_seconds:last
        expr: |
          time() * group without (instance, job, drill, verdict) (
            raftfleet_drill_verdict or raftfleet_audit_errors or raftfleet_cluster_steady
          )
          or on (cluster) (
            last_over_time(cluster:raftfleet_seen_timestamp_seconds:last[3d]) > 0
              unless on (cluster) cluster:raftfleet_retired:group
            or 0 * (last_over_time(cluster:raftfleet_seen_timestamp_seconds:last[3d]) > 0)
          )

      # The delay is in `for`, so that a downtime of Prometheus itself does not count.
      - alert: RaftfleetClusterNotReporting
        expr: time() - (cluster:raftfleet_seen_timestamp_seconds:last > 0) > 1
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "Prometheus has received no metrics of {{ $labels.cluster }} for {{ $value | humanizeDuration }}"
          description: "Check `raftfleet serve`, node_exporter and its textfile, or the Pushgateway. If the cluster no longer exists, retire it as described in docs/guides/prometheus.md."

      - alert: RaftfleetObserverBlind
        expr: |
          max without (instance, job) (raftfleet_observer_silence_seconds) > 10
          and on (cluster, node)
          max without (instance, job, standing) (raftfleet_node_standing{standing="unknown"}) == 1
          or max without (instance, job) (raftfleet_drill_watched_ratio) < 0.95
          unless cluster_drill:raftfleet_drill_muted:group
        for: 30s
        labels:
          severity: warning
        annotations:
          summary: "Observation gap on {{ with $labels.node }}{{ . }} of {{ end }}{{ $labels.cluster }}{{ with $labels.drill }} in drill {{ . }}{{ end }}"
          description: "A node that is not known to be down gives no status response, or the nodes were observed for less than 95% of a drill. Events in that time may have been missed. Check the node, the network path to it and the load on the controller."

      - alert: RaftfleetNoLeader
        expr: max without (instance, job) (raftfleet_raft_has_leader) == 0
        for: 2m
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.group }} of {{ $labels.cluster }} has no leader"
          description: "No node is reported as leader of this Raft group by a majority of the live voters. Run `raftfleet status -i INVENTORY` to see the state of each node."

  # The dashboards use these rules. No alert depends on them. A rule can only use the rules above it.
  - name: raftfleet-dashboards
    interval: 1m
    rules:
      # The drills that ran over four days ago, and are not expected to run again.
      - record: cluster_drill:raftfleet_drill_retired:group
        expr: |
          group by (cluster, drill) (
            raftfleet_drill_stale_after_seconds == 0
            unless raftfleet_drill_last_start_timestamp_seconds > time() - 4 * 86400
          )

      - record: cluster_drill_verdict:raftfleet_drill_current:group
        expr: |
          group by (cluster, drill, verdict) (raftfleet_drill_verdict == 1)
          unless on (cluster, drill) cluster_drill:raftfleet_drill_retired:group

      - record: cluster:raftfleet_reporting:group
        expr: group by (cluster) (raftfleet_cluster_info or raftfleet_audit_errors)

      # The subqueries find the clusters that stopped reporting before this file was loaded.
      - record: cluster:raftfleet_silent:group
        expr: |
          group by (cluster) (
            cluster:raftfleet_seen_timestamp_seconds:last > 0
            or last_over_time(raftfleet_cluster_info[30d:6h])
            or last_over_time(raftfleet_audit_errors[30d:6h])
          )
          unless on (cluster) (cluster:raftfleet_reporting:group or cluster:raftfleet_retired:group)

      - record: cluster:raftfleet_failing:group
        expr: |
          group by (cluster) (
            cluster_drill_verdict:raftfleet_drill_current:group{verdict="fail"}
              unless on (cluster, drill) raftfleet_drill_accepted_until_timestamp_seconds > time()
            or cluster_drill:raftfleet_drill_failed:last > 0
          )

      - record: cluster:raftfleet_drill_due_timestamp_seconds:min
        expr: |
          min by (cluster) (
            raftfleet_drill_due_timestamp_seconds
            or on (cluster, drill) cluster_drill:raftfleet_drill_due_timestamp_seconds:last > 0
          )

      # The clusters with an overdue drill, or with neither a schedule nor a run within four days.
      - record: cluster:raftfleet_outdated:group
        expr: |
          group by (cluster) (
            (
              cluster:raftfleet_drill_due_timestamp_seconds:min
              or max by (cluster) (raftfleet_drill_last_start_timestamp_seconds) + 4 * 86400
            ) < time()
          )

      # The reasons why a regression could go unnoticed.
      - record: cluster_comparison:raftfleet_not_compared:group
        expr: |
          group by (cluster, comparison) (
            raftfleet_history_timings{comparison!="compared"}
              unless on (cluster, drill) cluster_drill:raftfleet_drill_retired:group
            or label_replace(
              cluster_drill_verdict:raftfleet_drill_current:group unless on (cluster, drill) raftfleet_history_timings,
              "comparison", "no timings in the history", "", ""
            )
            or label_replace(cluster:raftfleet_silent:group, "comparison", "not reporting", "", "")
            or label_replace(cluster:raftfleet_outdated:group, "comparison", "results outdated", "", "")
          )

      # A `:state` is the number of the first line that applies. The panels map it to a text and a colour.
      - record: cluster:raftfleet_verdict:state
        expr: |
          1 * (cluster:raftfleet_failing:group and cluster:raftfleet_reporting:group)
          or 2 * cluster:raftfleet_failing:group
          or 3 * cluster:raftfleet_silent:group
          or 4 * group by (cluster) (cluster_drill_verdict:raftfleet_drill_current:group{verdict="inconclusive"})
          or 5 * (cluster:raftfleet_outdated:group and cluster:raftfleet_drill_due_timestamp_seconds:min)
          or 6 * cluster:raftfleet_outdated:group
          or 7 * group by (cluster) (cluster_drill_verdict:raftfleet_drill_current:group{verdict="fail"})
          or 8 * group by (cluster) (
            cluster_drill_verdict:raftfleet_drill_current:group unless on (cluster, drill) raftfleet_drill_unverified
          )
          or 9 * group by (cluster) (cluster_drill_verdict:raftfleet_drill_current:group)
          or 10 * cluster:raftfleet_reporting:group

      - record: cluster:raftfleet_audit_incomplete:group
        expr: group by (cluster) (raftfleet_audit_errors > 0 or raftfleet_audit_rules{result="unchecked"} > 0)

      - record: cluster:raftfleet_audit:state
        expr: |
          1 * group by (cluster) (
            raftfleet_audit_finding_nodes{result="critical"} or cluster_rule:raftfleet_audit_critical_nodes:last > 0
          )
          or 2 * cluster:raftfleet_silent:group
          or 3 * (cluster:raftfleet_reporting:group unless on (cluster) raftfleet_audit_rules{result="critical"} == 0)
          or 4 * group by (cluster) (raftfleet_audit_due_timestamp_seconds < time())
          or 5 * (cluster:raftfleet_audit_incomplete:group and on (cluster) raftfleet_audit_rules{result="warning"} > 0)
          or 6 * cluster:raftfleet_audit_incomplete:group
          or 7 * group by (cluster) (raftfleet_audit_rules{result="warning"} > 0)
          or 8 * cluster:raftfleet_reporting:group

      - record: cluster:raftfleet_trend:state
        expr: |
          1 * group by (cluster) (raftfleet_timing_regression_ratio)
          or 2 * cluster:raftfleet_silent:group
          or 3 * cluster:raftfleet_outdated:group
          or 4 * group by (cluster) (cluster_comparison:raftfleet_not_compared:group)
          or 5 * group by (cluster) (raftfleet_history_timings{comparison="compared"})
          or 6 * cluster:raftfleet_reporting:group

      - record: cluster:raftfleet_schedule:state
        expr: |
          1 * (cluster:raftfleet_outdated:group and cluster:raftfleet_drill_due_timestamp_seconds:min)
          or 2 * cluster:raftfleet_silent:group
          or 3 * cluster:raftfleet_outdated:group
          or 4 * group by (cluster) (raftfleet_serve_pause_end_timestamp_seconds)
          or 5 * group by (cluster) (cluster:raftfleet_drill_due_timestamp_seconds:min)
          or 6 * cluster:raftfleet_reporting:group

      # The order of the overview, with the worst cluster first.
      - record: cluster:raftfleet_urgency:state
        expr: |
          1 * cluster:raftfleet_failing:group
          or 2 * (cluster:raftfleet_audit:state == 1)
          or cluster:raftfleet_verdict:state <= 5
          or 6 * group by (cluster) (raftfleet_timing_regression_ratio)
          or 7 * group by (cluster) (cluster:raftfleet_verdict:state <= 7 or cluster:raftfleet_audit:state == 4)
          or 8 * group by (cluster) (cluster:raftfleet_verdict:state > 8)
          or 9 * cluster:raftfleet_reporting:group

      # 1e9 stands for an election that never completed.
      - record: cluster_drill:raftfleet_failover_seconds:max
        expr: |
          max by (cluster, drill) (
            raftfleet_drill_run_timing_seconds{measure="failover"}
            or raftfleet_failover_counted_min_seconds
            or 1e9 * (raftfleet_drill_censored_failovers > bool 0)
          )
          unless cluster_drill:raftfleet_drill_retired:group

      - record: cluster_drill:raftfleet_exit_seconds:max
        expr: |
          max by (cluster, drill) (raftfleet_drill_run_timing_seconds{measure="exit"} or raftfleet_exit_latency_node_seconds)
          unless cluster_drill:raftfleet_drill_retired:group

      # A `:worst` is the slowest drill that exceeds its limit, or else the slowest drill.
      - record: cluster_drill:raftfleet_failover_seconds:worst
        expr: |
          topk by (cluster) (
            1,
            cluster_drill:raftfleet_failover_seconds:max > min by (cluster, drill) (raftfleet_failover_budget_seconds)
            or on (cluster) cluster_drill:raftfleet_failover_seconds:max
          )

      - record: cluster_drill:raftfleet_exit_seconds:worst
        expr: |
          topk by (cluster) (
            1,
            cluster_drill:raftfleet_exit_seconds:max > min by (cluster, drill) (raftfleet_exit_budget_seconds)
            or on (cluster) cluster_drill:raftfleet_exit_seconds:max
          )
