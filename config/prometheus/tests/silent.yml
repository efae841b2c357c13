# promtool test rules config/prometheus/tests/*.yml
rule_files:
  - ../rules/alerts.yml
evaluation_interval: 1h

tests:
  - name: a cluster that stops reporting keeps its failures and becomes overdue, until it is retired
    interval: 1h
    input_series:
      - {series: 'raftfleet_drill_verdict{cluster="raft",drill="crash",verdict="fail",job="node"}', values: 1 1}
      - {series: 'raftfleet_drill_due_timestamp_seconds{cluster="raft",drill="crash",job="node"}', values: 86400x1}
      - {series: 'raftfleet_audit_due_timestamp_seconds{cluster="raft",job="node"}', values: 86400x1}
      - {series: 'raftfleet_audit_finding_nodes{cluster="raft",rule="disk-space",result="critical",job="node"}', values: 1 1}
      - {series: 'cluster:raftfleet_retired:group{cluster="raft"}', values: _x101 1}
    alert_rule_test:
      - {alertname: RaftfleetClusterNotReporting, eval_time: 1h}
      - alertname: RaftfleetClusterNotReporting
        eval_time: 3h
        exp_alerts:
          - exp_labels: {severity: warning, cluster: raft}
            exp_annotations:
              summary: Prometheus has received no metrics of raft for 2h 0m 0s
              description: "Check `raftfleet serve`, node_exporter and its textfile, or the Pushgateway. If the cluster no longer exists, retire it as described in docs/guides/prometheus.md."
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 100h
        exp_samples:
          - {labels: '{alertname="RaftfleetClusterNotReporting"}', value: 1}
          - {labels: '{alertname="RaftfleetDrillFailed"}', value: 1}
          - {labels: '{alertname="RaftfleetDrillStale"}', value: 1}
          - {labels: '{alertname="RaftfleetAuditCritical"}', value: 1}
          - {labels: '{alertname="RaftfleetAuditStale"}', value: 1}
      - {expr: ALERTS, eval_time: 101h}
      - {expr: ALERTS, eval_time: 103h}

  - name: a failure that a Pushgateway lost fires until that drill passes, and does not return
    interval: 1h
    input_series:
      - {series: 'raftfleet_drill_verdict{cluster="raft",drill="crash",verdict="fail"}', values: "1"}
      - {series: 'raftfleet_drill_verdict{cluster="raft",drill="crash",verdict="pass"}', values: _ _ 1}
      - {series: 'raftfleet_drill_verdict{cluster="raft",drill="other",verdict="pass"}', values: 1x4}
    promql_expr_test:
      - {expr: count(ALERTS), eval_time: 1h, exp_samples: [{value: 1}]}
      - {expr: ALERTS, eval_time: 2h}
      - {expr: ALERTS, eval_time: 4h}

  - name: a critical finding fires while its rule is unchecked or the audit has errors, and does not return
    interval: 1h
    input_series:
      - {series: 'raftfleet_audit_finding_nodes{cluster="raft",rule="disk-space",result="critical"}', values: "1"}
      - {series: 'raftfleet_audit_rule_unchecked{cluster="raft",rule="disk-space"}', values: _ 1 _ _ 1}
      - {series: 'raftfleet_audit_rule_unchecked{cluster="raft",rule="other"}', values: 1x4}
      - {series: 'raftfleet_audit_errors{cluster="raft"}', values: 0 0 1 0 0}
    promql_expr_test:
      - {expr: count(ALERTS), eval_time: 2h, exp_samples: [{value: 1}]}
      - {expr: ALERTS, eval_time: 3h}
      - {expr: ALERTS, eval_time: 4h}

  - name: the end of a run with --metrics-port raises no alert
    interval: 1h
    input_series:
      - {series: 'raftfleet_cluster_info{cluster="raft"}', values: 1 1}
    promql_expr_test:
      - {expr: ALERTS, eval_time: 3h}
