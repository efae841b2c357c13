# promtool test rules config/prometheus/tests/*.yml
rule_files:
  - ../rules/alerts.yml
evaluation_interval: 15m

tests:
  - name: a drill that has not passed for a day is stale
    interval: 5m
    input_series:
      - series: raftfleet_drill_last_success_timestamp_seconds{cluster="raft",drill="a-remove"}
        values: 0x400
      - series: raftfleet_drill_last_start_timestamp_seconds{cluster="raft",drill="a-remove"}
        values: 0x400
    alert_rule_test:
      - alertname: RaftfleetDrillStale
        eval_time: 24h
        exp_alerts: []
      - alertname: RaftfleetDrillStale
        eval_time: 24h15m
        exp_alerts: []
      - alertname: RaftfleetDrillStale
        eval_time: 24h30m
        exp_alerts:
          - exp_labels: {severity: warning, cluster: raft, drill: a-remove}
            exp_annotations:
              summary: Drill a-remove has not passed on raft for 1d 0h 30m 0s
              description: The drill is no longer being run, or it keeps failing. Check its schedule and `raftfleet runs`. If it has never passed, the time is counted from its last start.

  - name: a drill that never passed is stale
    interval: 5m
    input_series:
      - series: raftfleet_drill_last_start_timestamp_seconds{cluster="raft",drill="new"}
        values: 0x400
    alert_rule_test:
      - alertname: RaftfleetDrillStale
        eval_time: 24h
        exp_alerts: []
      - alertname: RaftfleetDrillStale
        eval_time: 25h
        exp_alerts:
          - exp_labels: {severity: warning, cluster: raft, drill: new}
            exp_annotations:
              summary: Drill new has not passed on raft for 1d 1h 0m 0s
              description: The drill is no longer being run, or it keeps failing. Check its schedule and `raftfleet runs`. If it has never passed, the time is counted from its last start.
