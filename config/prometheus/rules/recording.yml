# Rules are named level:metric:operations. The window is four weeks, because a daily drill yields few
# samples. Failovers are kept apart by Raft group and cause, because their distributions differ.
#
# Counters and histograms are summed over instances, so export each cluster's metrics in only one way.
# Duplicates would inflate the counts, but not the quantiles and ratios.
groups:
  - name: raftfleet
    interval: 1m
    rules:
      - record: cluster_group_cause:raftfleet_failover_seconds_bucket:increase28d
        expr: sum without (instance, job, drill) (increase(raftfleet_failover_seconds_bucket[28d]))
      - record: cluster_group_cause:raftfleet_failover_seconds_count:increase28d
        expr: sum without (instance, job, drill) (increase(raftfleet_failover_seconds_count[28d]))
      - record: cluster_group_cause:raftfleet_failover_seconds:p50_28d
        expr: histogram_quantile(0.5, cluster_group_cause:raftfleet_failover_seconds_bucket:increase28d)
      # With fewer than 59 samples, a 95th percentile has no upper confidence bound. Check the count too.
      - record: cluster_group_cause:raftfleet_failover_seconds:p95_28d
        expr: histogram_quantile(0.95, cluster_group_cause:raftfleet_failover_seconds_bucket:increase28d)
      - record: cluster_group_cause:raftfleet_failovers_censored_per_failovers:ratio_increase28d
        expr: |
          sum without (instance, job, drill) (increase(raftfleet_failovers_censored_total[28d]))
          / (
            sum without (instance, job, drill) (increase(raftfleet_failovers_censored_total[28d]))
            + (
              cluster_group_cause:raftfleet_failover_seconds_count:increase28d
              or 0 * sum without (instance, job, drill) (increase(raftfleet_failovers_censored_total[28d]))
            )
          )

      - record: cluster_class:raftfleet_exit_latency_seconds_bucket:increase28d
        expr: sum without (instance, job, drill) (increase(raftfleet_exit_latency_seconds_bucket[28d]))
      - record: cluster_class:raftfleet_exit_latency_seconds:p50_28d
        expr: histogram_quantile(0.5, cluster_class:raftfleet_exit_latency_seconds_bucket:increase28d)
      - record: cluster_class:raftfleet_exit_latency_seconds:p95_28d
        expr: histogram_quantile(0.95, cluster_class:raftfleet_exit_latency_seconds_bucket:increase28d)

      - record: cluster_drill:raftfleet_outage_seconds_bucket:increase28d
        expr: sum without (instance, job) (increase(raftfleet_outage_seconds_bucket[28d]))
      - record: cluster_drill:raftfleet_outage_seconds:p95_28d
        expr: histogram_quantile(0.95, cluster_drill:raftfleet_outage_seconds_bucket:increase28d)

      - record: cluster_drill:raftfleet_drills_passed_per_drills:ratio_increase28d
        expr: |
          sum without (instance, job, verdict) (increase(raftfleet_drills_total{verdict="pass"}[28d]))
          / sum without (instance, job, verdict) (increase(raftfleet_drills_total[28d]))

      # The number of entries by which the slowest responding node is behind the longest log.
      - record: cluster_group:raftfleet_raft_index_lag:max
        expr: |
          max without (instance, job, node) (raftfleet_raft_last_log_index)
          - min without (instance, job, node) (raftfleet_raft_last_applied_index)
