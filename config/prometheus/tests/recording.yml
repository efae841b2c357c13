# promtool test rules config/prometheus/tests/*.yml
rule_files:
  - ../rules/recording.yml
evaluation_interval: 1m

tests:
  - name: quantiles of failovers, over drills and apart by group and cause
    interval: 1h
    input_series:
      - series: raftfleet_failover_seconds_bucket{cluster="raft",drill="a",group="data",cause="stop",le="30"}
        values: 0 0 0
      - series: raftfleet_failover_seconds_bucket{cluster="raft",drill="a",group="data",cause="stop",le="33"}
        values: 0 1 2
      - series: raftfleet_failover_seconds_bucket{cluster="raft",drill="a",group="data",cause="stop",le="+Inf"}
        values: 0 1 2
      - series: raftfleet_failover_seconds_bucket{cluster="raft",drill="d",group="data",cause="stop",le="30"}
        values: 0 0 0
      - series: raftfleet_failover_seconds_bucket{cluster="raft",drill="d",group="data",cause="stop",le="33"}
        values: 0 1 2
      - series: raftfleet_failover_seconds_bucket{cluster="raft",drill="d",group="data",cause="stop",le="+Inf"}
        values: 0 1 2
      - series: raftfleet_failover_seconds_bucket{cluster="raft",drill="k",group="data",cause="kill",le="33"}
        values: 0 2 2
      - series: raftfleet_failover_seconds_bucket{cluster="raft",drill="k",group="data",cause="kill",le="+Inf"}
        values: 0 2 2
      - series: raftfleet_failovers_censored_total{cluster="raft",drill="d",group="data",cause="stop"}
        values: 0 1 1
    promql_expr_test:
      - expr: cluster_group_cause:raftfleet_failover_seconds:p50_28d
        eval_time: 2h
        exp_samples:
          - labels: cluster_group_cause:raftfleet_failover_seconds:p50_28d{cluster="raft",group="data",cause="stop"}
            value: 31.5
          - labels: cluster_group_cause:raftfleet_failover_seconds:p50_28d{cluster="raft",group="data",cause="kill"}
            value: 16.5
      - expr: cluster_group_cause:raftfleet_failover_seconds:p95_28d{cause="stop"}
        eval_time: 2h
        exp_samples:
          - labels: cluster_group_cause:raftfleet_failover_seconds:p95_28d{cluster="raft",group="data",cause="stop"}
            value: 32.85
      - expr: round(cluster_group_cause:raftfleet_failover_seconds_count:increase28d{cause="stop"})
        eval_time: 2h
        exp_samples:
          - labels: '{cluster="raft",group="data",cause="stop"}'
            value: 4
      - expr: round(cluster_group_cause:raftfleet_failovers_censored_per_failovers:ratio_increase28d, 0.01)
        eval_time: 2h
        exp_samples:
          - labels: '{cluster="raft",group="data",cause="stop"}'
            value: 0.2

  - name: failovers of which none was completed
    interval: 1h
    input_series:
      - series: raftfleet_failovers_censored_total{cluster="raft",drill="d",group="data",cause="stop"}
        values: 0 1 1
    promql_expr_test:
      - expr: cluster_group_cause:raftfleet_failovers_censored_per_failovers:ratio_increase28d
        eval_time: 2h
        exp_samples:
          - labels: cluster_group_cause:raftfleet_failovers_censored_per_failovers:ratio_increase28d{cluster="raft",group="data",cause="stop"}
            value: 1

  - name: exits by class, outages by drill, and how many drills pass
    interval: 1h
    input_series:
      - series: raftfleet_exit_latency_seconds_bucket{cluster="raft",drill="c",class="graceful",le="1"}
        values: 0 4
      - series: raftfleet_exit_latency_seconds_bucket{cluster="raft",drill="c",class="graceful",le="+Inf"}
        values: 0 4
      - series: raftfleet_outage_seconds_bucket{cluster="raft",drill="a",le="10"}
        values: 0 1
      - series: raftfleet_outage_seconds_bucket{cluster="raft",drill="a",le="+Inf"}
        values: 0 1
      - series: raftfleet_drills_total{cluster="raft",drill="a",verdict="pass"}
        values: 0 3
      - series: raftfleet_drills_total{cluster="raft",drill="a",verdict="fail"}
        values: 0 1
    promql_expr_test:
      - expr: cluster_class:raftfleet_exit_latency_seconds:p50_28d
        eval_time: 1h
        exp_samples:
          - labels: cluster_class:raftfleet_exit_latency_seconds:p50_28d{cluster="raft",class="graceful"}
            value: 0.5
      - expr: cluster_class:raftfleet_exit_latency_seconds:p95_28d
        eval_time: 1h
        exp_samples:
          - labels: cluster_class:raftfleet_exit_latency_seconds:p95_28d{cluster="raft",class="graceful"}
            value: 0.95
      - expr: cluster_drill:raftfleet_outage_seconds:p95_28d
        eval_time: 1h
        exp_samples:
          - labels: cluster_drill:raftfleet_outage_seconds:p95_28d{cluster="raft",drill="a"}
            value: 9.5
      - expr: cluster_drill:raftfleet_drills_passed_per_drills:ratio_increase28d
        eval_time: 1h
        exp_samples:
          - labels: cluster_drill:raftfleet_drills_passed_per_drills:ratio_increase28d{cluster="raft",drill="a"}
            value: 0.75

  - name: the lag of the slowest node
    interval: 1m
    input_series:
      - series: raftfleet_raft_last_log_index{cluster="raft",group="data",node="n1"}
        values: 100
      - series: raftfleet_raft_last_log_index{cluster="raft",group="data",node="n2"}
        values: 90
      - series: raftfleet_raft_last_applied_index{cluster="raft",group="data",node="n1"}
        values: 99
      - series: raftfleet_raft_last_applied_index{cluster="raft",group="data",node="n2"}
        values: 80
    promql_expr_test:
      - expr: cluster_group:raftfleet_raft_index_lag:max
        eval_time: 0m
        exp_samples:
          - labels: cluster_group:raftfleet_raft_index_lag:max{cluster="raft",group="data"}
            value: 20
