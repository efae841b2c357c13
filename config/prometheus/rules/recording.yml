# Optional rules for your own queries. The dashboards and alerts do not use them, and the 28-day rules
# have no input with --compact-metrics.
#
# Rules are named level:metric:operations. The window is four weeks, because a daily drill yields few
# samples. Failovers are kept apart by Raft group and cause, because their distributions differ.
#
# Counters and histograms are summed over instances, so export each cluster's metrics in only one way.
# Duplicates would inflate the counts, but not the quantiles and ratios.
#
# The `increase28d` rules do not use increase(), which extrapolates, ignores a series' first value, and
# misses a reset after which the value is not lower. They add up the increase in each hour,
# which is the hour's last sample minus a baseline:
#   * The baseline is the last earlier sample, which can be up to a week old. Without one, as at the
#     end of the retention, it is the hour's lowest sample.
#   * There is no baseline if the series is new or was reset. Its `_first_timestamp_seconds` gauge is
#     then recent and has changed, or its value has decreased.
# The negative offset includes the current hour. It needs Prometheus 2.33 or newer.
groups:
  - name: raftfleet
    # These rules read weeks of samples. Keep the interval below Prometheus's lookback of 5 minutes.
    interval: 4m
    rules:
      - record: cluster_group_cause:raftfleet_failover_seconds_bucket:increase28d
        expr: |
          sum_over_time(
            sum without (instance, job, drill) (
              last_over_time(raftfleet_failover_seconds_bucket[1h] offset -1h) - (
                (
                  last_over_time(last_over_time(raftfleet_failover_seconds_bucket[1h])[7d:1h])
                  or min_over_time(raftfleet_failover_seconds_bucket[1h] offset -1h)
                )
                unless ignoring (le) (
                  last_over_time(raftfleet_failover_first_timestamp_seconds[1h] offset -1h) > time() - 7 * 86400
                  unless last_over_time(raftfleet_failover_first_timestamp_seconds[1h] offset -1h)
                    == last_over_time(last_over_time(raftfleet_failover_first_timestamp_seconds[1h])[7d:1h])
                )
              ) >= 0
              or last_over_time(raftfleet_failover_seconds_bucket[1h] offset -1h)
            )[28d:1h]
          )
      - record: cluster_group_cause:raftfleet_failover_seconds_count:increase28d
        expr: sum without (le) (cluster_group_cause:raftfleet_failover_seconds_bucket:increase28d{le="+Inf"})
      - record: cluster_group_cause:raftfleet_failover_seconds:p50_28d
        expr: histogram_quantile(0.5, cluster_group_cause:raftfleet_failover_seconds_bucket:increase28d)
      # With fewer than 59 samples, a 95th percentile has no upper confidence bound. Check the count too.
      - record: cluster_group_cause:raftfleet_failover_seconds:p95_28d
        expr: histogram_quantile(0.95, cluster_group_cause:raftfleet_failover_seconds_bucket:increase28d)
      - record: cluster_group_cause:raftfleet_failovers_censored:increase28d
        expr: |
          sum_over_time(
            sum without (instance, job, drill) (
              last_over_time(raftfleet_failovers_censored_total[1h] offset -1h) - (
                (
                  last_over_time(last_over_time(raftfleet_failovers_censored_total[1h])[7d:1h])
                  or min_over_time(raftfleet_failovers_censored_total[1h] offset -1h)
                )
                unless ignoring (group, cause) (
                  last_over_time(raftfleet_drill_first_timestamp_seconds[1h] offset -1h) > time() - 7 * 86400
                  unless last_over_time(raftfleet_drill_first_timestamp_seconds[1h] offset -1h)
                    == last_over_time(last_over_time(raftfleet_drill_first_timestamp_seconds[1h])[7d:1h])
                )
              ) >= 0
              or last_over_time(raftfleet_failovers_censored_total[1h] offset -1h)
            )[28d:1h]
          )
      - record: cluster_group_cause:raftfleet_failovers_censored_per_failovers:ratio_increase28d
        expr: |
          cluster_group_cause:raftfleet_failovers_censored:increase28d
          / (
            cluster_group_cause:raftfleet_failovers_censored:increase28d
            + (
              cluster_group_cause:raftfleet_failover_seconds_count:increase28d
              or 0 * cluster_group_cause:raftfleet_failovers_censored:increase28d
            )
          )

      - record: cluster_class:raftfleet_exit_latency_seconds_bucket:increase28d
        expr: |
          sum_over_time(
            sum without (instance, job, drill) (
              last_over_time(raftfleet_exit_latency_seconds_bucket[1h] offset -1h) - (
                (
                  last_over_time(last_over_time(raftfleet_exit_latency_seconds_bucket[1h])[7d:1h])
                  or min_over_time(raftfleet_exit_latency_seconds_bucket[1h] offset -1h)
                )
                unless ignoring (le) (
                  last_over_time(raftfleet_exit_latency_first_timestamp_seconds[1h] offset -1h) > time() - 7 * 86400
                  unless last_over_time(raftfleet_exit_latency_first_timestamp_seconds[1h] offset -1h)
                    == last_over_time(last_over_time(raftfleet_exit_latency_first_timestamp_seconds[1h])[7d:1h])
                )
              ) >= 0
              or last_over_time(raftfleet_exit_latency_seconds_bucket[1h] offset -1h)
            )[28d:1h]
          )
      - record: cluster_class:raftfleet_exit_latency_seconds:p50_28d
        expr: histogram_quantile(0.5, cluster_class:raftfleet_exit_latency_seconds_bucket:increase28d)
      - record: cluster_class:raftfleet_exit_latency_seconds:p95_28d
        expr: histogram_quantile(0.95, cluster_class:raftfleet_exit_latency_seconds_bucket:increase28d)

      - record: cluster_drill:raftfleet_outage_seconds_bucket:increase28d
        expr: |
          sum_over_time(
            sum without (instance, job) (
              last_over_time(raftfleet_outage_seconds_bucket[1h] offset -1h) - (
                (
                  last_over_time(last_over_time(raftfleet_outage_seconds_bucket[1h])[7d:1h])
                  or min_over_time(raftfleet_outage_seconds_bucket[1h] offset -1h)
                )
                unless ignoring (le) (
                  last_over_time(raftfleet_outage_first_timestamp_seconds[1h] offset -1h) > time() - 7 * 86400
                  unless last_over_time(raftfleet_outage_first_timestamp_seconds[1h] offset -1h)
                    == last_over_time(last_over_time(raftfleet_outage_first_timestamp_seconds[1h])[7d:1h])
                )
              ) >= 0
              or last_over_time(raftfleet_outage_seconds_bucket[1h] offset -1h)
            )[28d:1h]
          )
      - record: cluster_drill:raftfleet_outage_seconds:p95_28d
        expr: histogram_quantile(0.95, cluster_drill:raftfleet_outage_seconds_bucket:increase28d)

      - record: cluster_drill_verdict:raftfleet_drills:increase28d
        expr: |
          sum_over_time(
            sum without (instance, job) (
              last_over_time(raftfleet_drills_total[1h] offset -1h) - (
                (
                  last_over_time(last_over_time(raftfleet_drills_total[1h])[7d:1h])
                  or min_over_time(raftfleet_drills_total[1h] offset -1h)
                )
                unless ignoring (verdict) (
                  last_over_time(raftfleet_drill_first_timestamp_seconds[1h] offset -1h) > time() - 7 * 86400
                  unless last_over_time(raftfleet_drill_first_timestamp_seconds[1h] offset -1h)
                    == last_over_time(last_over_time(raftfleet_drill_first_timestamp_seconds[1h])[7d:1h])
                )
              ) >= 0
              or last_over_time(raftfleet_drills_total[1h] offset -1h)
            )[28d:1h]
          )
      - record: cluster_drill:raftfleet_drills_passed_per_drills:ratio_increase28d
        expr: |
          sum without (verdict) (cluster_drill_verdict:raftfleet_drills:increase28d{verdict="pass"})
          / sum without (verdict) (cluster_drill_verdict:raftfleet_drills:increase28d)

  - name: raftfleet-live
    interval: 1m
    rules:
      # The number of entries by which the slowest responding node is behind the longest log.
      - record: cluster_group:raftfleet_raft_index_lag:max
        expr: |
          max without (instance, job, node) (raftfleet_raft_last_log_index)
          - min without (instance, job, node) (raftfleet_raft_last_applied_index)
