# promtool test rules config/prometheus/tests/*.yml
rule_files:
  - ../rules/alerts.yml
evaluation_interval: 1m

tests:
  - name: a failed drill fires immediately, once for all export methods, and resolves when it passes
    interval: 1m
    input_series:
      - series: raftfleet_drill_verdict{cluster="raft",drill="a-remove",verdict="fail",job="node",instance="c:9100"}
        values: 0 1 1 0
      - series: raftfleet_drill_verdict{cluster="raft",drill="a-remove",verdict="fail",job="raftfleet",instance="c:9870"}
        values: 0 1 1 0
      - series: raftfleet_drill_verdict{cluster="raft",drill="a-remove",verdict="pass",job="node",instance="c:9100"}
        values: 1 0 0 1
    alert_rule_test:
      - alertname: RaftfleetDrillFailed
        eval_time: 0m
        exp_alerts: []
      - alertname: RaftfleetDrillFailed
        eval_time: 1m
        exp_alerts:
          - exp_labels: {severity: critical, cluster: raft, drill: a-remove, verdict: fail}
            exp_annotations:
              summary: Drill a-remove failed on raft
              description: A check found a violation. Run `raftfleet report --details` for details. The metric raftfleet_drill_findings counts violations by check.
      - alertname: RaftfleetDrillFailed
        eval_time: 3m
        exp_alerts: []

  - name: an inconclusive run does not resolve a failure
    interval: 1m
    input_series:
      - {series: 'raftfleet_drill_verdict{cluster="raft",drill="crash",verdict="fail"}', values: 1 0 0 0}
      - {series: 'raftfleet_drill_verdict{cluster="raft",drill="crash",verdict="inconclusive"}', values: 0 1 1 0}
      - {series: 'raftfleet_drill_verdict{cluster="raft",drill="crash",verdict="pass"}', values: 0 0 0 1}
    promql_expr_test:
      - {expr: 'count(ALERTS{alertname="RaftfleetDrillFailed"})', eval_time: 2m, exp_samples: [{value: 1}]}
      - {expr: ALERTS, eval_time: 3m}

  - name: a suspension fires until it is lifted
    interval: 1m
    input_series:
      - {series: 'raftfleet_serve_drills_suspended{cluster="raft"}', values: 1 0}
    alert_rule_test:
      - alertname: RaftfleetDrillsSuspended
        eval_time: 0m
        exp_alerts:
          - exp_labels: {severity: critical, cluster: raft}
            exp_annotations:
              summary: Scheduled drills on raft are suspended
              description: A drill found damage or tripped a health probe. The log of `raftfleet serve` names the run. Repair the cluster, then delete its file in `.raftfleet/serve/` to resume drills.
      - {alertname: RaftfleetDrillsSuspended, eval_time: 1m}

  - name: values from before a downtime of Prometheus do not fire before the first scrape
    interval: 1m
    input_series:
      - {series: 'cluster:raftfleet_seen_timestamp_seconds:last{cluster="raft"}', values: _x10 1}
      - {series: 'cluster:raftfleet_audit_due_timestamp_seconds:last{cluster="raft"}', values: _x10 1}
    promql_expr_test:
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 14m}
      - {expr: 'count(ALERTS{alertstate="firing"})', eval_time: 16m, exp_samples: [{value: 2}]}

  - name: a drill without enough evidence is a warning
    interval: 1m
    input_series:
      - series: raftfleet_drill_verdict{cluster="raft",drill="a-remove",verdict="inconclusive"}
        values: 0 1
    alert_rule_test:
      - alertname: RaftfleetDrillInconclusive
        eval_time: 0m
        exp_alerts: []
      - alertname: RaftfleetDrillInconclusive
        eval_time: 1m
        exp_alerts:
          - exp_labels: {severity: warning, cluster: raft, drill: a-remove, verdict: inconclusive}
            exp_annotations:
              summary: Drill a-remove was inconclusive on raft
              description: The drill ran, but did not collect enough evidence to pass or fail. Run `raftfleet report --details` to see what is missing.

  - name: a write outage above the drill's limit exceeds the budget
    interval: 1m
    input_series:
      - series: raftfleet_outage_counted_min_seconds{cluster="raft",drill="a-remove"}
        values: 10 41
      - series: raftfleet_outage_budget_seconds{cluster="raft",drill="a-remove"}
        values: 40 40
    alert_rule_test:
      - alertname: RaftfleetFailoverBudgetBroken
        eval_time: 0m
        exp_alerts: []
      - alertname: RaftfleetFailoverBudgetBroken
        eval_time: 1m
        exp_alerts:
          - exp_labels: {severity: critical, cluster: raft, drill: a-remove, budget: outage}
            exp_annotations:
              summary: "Failover on raft exceeded its outage budget in drill a-remove (value 41)"
              description: "The label `budget` gives the reason. failover: a failover took longer than the drill's limit (value in seconds). outage: writes stalled for longer than the drill's limit (value in seconds). timing: the election took longer than expected from the cluster's configuration (value in seconds). watch: no leader had been elected when observation ended (the value counts these failovers). Run `raftfleet report --details` for details."

  - name: a failover above the drill's limit exceeds the budget
    interval: 1m
    input_series:
      - {series: 'raftfleet_failover_counted_min_seconds{cluster="raft",drill="crash"}', values: 4 5}
      - {series: 'raftfleet_failover_budget_seconds{cluster="raft",drill="crash"}', values: 4 4}
    promql_expr_test:
      - {expr: ALERTS, eval_time: 0m}
      - {expr: 'count(ALERTS{alertname="RaftfleetFailoverBudgetBroken",budget="failover"})', eval_time: 1m, exp_samples: [{value: 1}]}

  - name: an observation gap or a planned loss of quorum does not exceed the budget
    interval: 1m
    input_series:
      - series: raftfleet_outage_longest_seconds{cluster="raft",drill="a-remove"}
        values: "41"
      - series: raftfleet_outage_counted_min_seconds{cluster="raft",drill="a-remove"}
        values: "3"
      - series: raftfleet_outage_budget_seconds{cluster="raft",drill="a-remove"}
        values: "40"
    alert_rule_test:
      - alertname: RaftfleetFailoverBudgetBroken
        eval_time: 0m
        exp_alerts: []

  - name: a failover that is slower than expected exceeds the budget
    interval: 1m
    input_series:
      - series: raftfleet_failover_last_seconds{cluster="raft",drill="a-remove",group="data",cause="stop"}
        values: 45 50
      - series: raftfleet_failover_counted_min_seconds{cluster="raft",drill="a-remove"}
        values: 33 49
      - series: raftfleet_failover_predicted_max_seconds{cluster="raft",drill="a-remove",group="data",cause="stop"}
        values: 40.75 40.75
    alert_rule_test:
      - alertname: RaftfleetFailoverBudgetBroken
        eval_time: 0m
        exp_alerts: []
      - alertname: RaftfleetFailoverBudgetBroken
        eval_time: 1m
        exp_alerts:
          - exp_labels: {severity: critical, cluster: raft, drill: a-remove, group: data, cause: stop, budget: timing}
            exp_annotations:
              summary: "Failover on raft exceeded its timing budget in drill a-remove (value 50)"
              description: "The label `budget` gives the reason. failover: a failover took longer than the drill's limit (value in seconds). outage: writes stalled for longer than the drill's limit (value in seconds). timing: the election took longer than expected from the cluster's configuration (value in seconds). watch: no leader had been elected when observation ended (the value counts these failovers). Run `raftfleet report --details` for details."

  - name: a drill that passed does not exceed the budget
    interval: 1m
    input_series:
      - {series: 'raftfleet_failover_last_seconds{cluster="kafka",drill="crash",group="(dynamic)"}', values: 23 23}
      - {series: 'raftfleet_failover_predicted_max_seconds{cluster="kafka",drill="crash",group="(dynamic)"}', values: 12 12}
      - {series: 'raftfleet_drill_verdict{cluster="kafka",drill="crash",verdict="pass"}', values: 1 0}
    promql_expr_test:
      - {expr: ALERTS, eval_time: 0m}
      - {expr: count(ALERTS), eval_time: 1m, exp_samples: [{value: 1}]}

  - name: a failover that never completed exceeds the budget
    interval: 1m
    input_series:
      - series: raftfleet_drill_censored_failovers{cluster="raft",drill="a-remove",group="data",cause="stop"}
        values: _ _ 1
    alert_rule_test:
      - alertname: RaftfleetFailoverBudgetBroken
        eval_time: 1m
        exp_alerts: []
      - alertname: RaftfleetFailoverBudgetBroken
        eval_time: 2m
        exp_alerts:
          - exp_labels: {severity: critical, cluster: raft, drill: a-remove, group: data, cause: stop, budget: watch}
            exp_annotations:
              summary: "Failover on raft exceeded its watch budget in drill a-remove (value 1)"
              description: "The label `budget` gives the reason. failover: a failover took longer than the drill's limit (value in seconds). outage: writes stalled for longer than the drill's limit (value in seconds). timing: the election took longer than expected from the cluster's configuration (value in seconds). watch: no leader had been elected when observation ended (the value counts these failovers). Run `raftfleet report --details` for details."

  - name: a forced exit fires as long as it is the drill's latest
    interval: 1m
    input_series:
      - series: raftfleet_drill_unclean_exits{cluster="raft",drill="c-shutdown",class="forced"}
        values: _ 1 1 stale
    alert_rule_test:
      - alertname: RaftfleetExitForced
        eval_time: 0m
        exp_alerts: []
      - alertname: RaftfleetExitForced
        eval_time: 1m
        exp_alerts:
          - exp_labels: {severity: warning, cluster: raft, drill: c-shutdown, class: forced}
            exp_annotations:
              summary: A node of raft did not shut down gracefully in drill c-shutdown (forced)
              description: "forced: the node's watchdog terminated the process, or its log shows no orderly shutdown. none: the process was still running after the grace period. Check the node's log in the run directory."
      - alertname: RaftfleetExitForced
        eval_time: 3m
        exp_alerts: []

  - name: an accepted failure fires only after its acceptance has expired
    interval: 1m
    input_series:
      - {series: 'raftfleet_drill_verdict{cluster="raft",drill="crash",verdict="fail",job="node"}', values: 1x3}
      - {series: 'raftfleet_drill_accepted_until_timestamp_seconds{cluster="raft",drill="crash",job="node"}', values: 90x3}
      - {series: 'raftfleet_drill_censored_failovers{cluster="raft",drill="crash",group="data",cause="kill"}', values: 1x3}
      - {series: 'raftfleet_drill_unclean_exits{cluster="raft",drill="crash",class="none"}', values: 1x3}
    promql_expr_test:
      - {expr: ALERTS, eval_time: 0m}
      - {expr: count(ALERTS), eval_time: 2m, exp_samples: [{value: 3}]}

  - name: an incomplete series fires only once its next result is overdue
    interval: 1m
    input_series:
      - {series: 'raftfleet_drill_verdict{cluster="raft",drill="crash",verdict="inconclusive"}', values: 1x3}
      - {series: 'raftfleet_drill_pending_until_timestamp_seconds{cluster="raft",drill="crash"}', values: 90x3}
    promql_expr_test:
      - {expr: ALERTS, eval_time: 1m}
      - {expr: count(ALERTS), eval_time: 2m, exp_samples: [{value: 1}]}

  - name: a failed observation fires for four days, and is never stale
    interval: 1m
    input_series:
      - {series: 'raftfleet_drill_verdict{cluster="raft",drill="observe",verdict="fail"}', values: 1x3}
      - {series: 'raftfleet_drill_stale_after_seconds{cluster="raft",drill="observe"}', values: 0x3}
      - {series: 'raftfleet_drill_last_start_timestamp_seconds{cluster="raft",drill="observe"}', values: -345510x3}
      - {series: 'raftfleet_drill_last_success_timestamp_seconds{cluster="raft",drill="observe"}', values: -999999x3}
    promql_expr_test:
      - {expr: count(ALERTS), eval_time: 1m, exp_samples: [{value: 1}]}
      - {expr: ALERTS, eval_time: 2m}
      - {expr: "count(cluster_drill:raftfleet_drill_muted:group)", eval_time: 2m, exp_samples: [{value: 1}]}

  - name: a regression fires while it is open, and names its cause
    interval: 1m
    input_series:
      - series: 'raftfleet_timing_regression_ratio{cluster="raft",drill="crash",measure="failover",change="slower since 2026-12-14: a new version"}'
        values: 2.91 stale
    alert_rule_test:
      - alertname: RaftfleetTimingRegressed
        eval_time: 0m
        exp_alerts:
          - exp_labels: {severity: warning, cluster: raft, drill: crash, measure: failover, change: "slower since 2026-12-14: a new version"}
            exp_annotations:
              summary: "The failover time of raft in drill crash is 2.9x slower since 2026-12-14: a new version"
              description: "Run `raftfleet history` for details. The alert ends when the timing recovers, or when you accept the regression with `raftfleet history accept`."
      - alertname: RaftfleetTimingRegressed
        eval_time: 1m
        exp_alerts: []

  - name: a node that stays down
    interval: 1m
    input_series:
      - series: raftfleet_node_left_down{cluster="raft",node="n1"}
        values: 0x20
      - series: raftfleet_node_left_down{cluster="raft",node="n2"}
        values: 0 1x20
    alert_rule_test:
      - alertname: RaftfleetNodeLeftDown
        eval_time: 5m
        exp_alerts: []
      - alertname: RaftfleetNodeLeftDown
        eval_time: 6m
        exp_alerts:
          - exp_labels: {severity: critical, cluster: raft, node: n2}
            exp_annotations:
              summary: A run stopped n2 of raft and left it down
              description: "Run `raftfleet heal -i INVENTORY` to start the nodes that an interrupted run left stopped."

  - name: a node that is silent and not known to be down
    interval: 10s
    input_series:
      - series: raftfleet_observer_silence_seconds{cluster="raft",node="n1"}
        values: 0 10 20 30 40 50 60
      - series: raftfleet_node_standing{cluster="raft",node="n1",standing="unknown"}
        values: 0 1 1 1 1 1 1
      - series: raftfleet_observer_silence_seconds{cluster="raft",node="n2"}
        values: 0 10 20 30 40 50 60
      - series: raftfleet_node_standing{cluster="raft",node="n2",standing="unknown"}
        values: 0 0 0 0 0 0 0
      - series: raftfleet_node_standing{cluster="raft",node="n2",standing="down"}
        values: 0 1 1 1 1 1 1
    alert_rule_test:
      - alertname: RaftfleetObserverBlind
        eval_time: 10s
        exp_alerts: []
      - alertname: RaftfleetObserverBlind
        eval_time: 2m
        exp_alerts:
          - exp_labels: {severity: warning, cluster: raft, node: n1}
            exp_annotations:
              summary: Observation gap on n1 of raft
              description: "A node that is not known to be down gives no status response, or the nodes were observed for less than 95% of a drill. Events in that time may have been missed. Check the node, the network path to it and the load on the controller."

  - name: a drill that was not observed for long enough
    interval: 30s
    input_series:
      - series: raftfleet_drill_watched_ratio{cluster="raft",drill="a-remove"}
        values: 1 1 0.5 0.5 0.5
    alert_rule_test:
      - alertname: RaftfleetObserverBlind
        eval_time: 30s
        exp_alerts: []
      - alertname: RaftfleetObserverBlind
        eval_time: 2m
        exp_alerts:
          - exp_labels: {severity: warning, cluster: raft, drill: a-remove}
            exp_annotations:
              summary: Observation gap on raft in drill a-remove
              description: "A node that is not known to be down gives no status response, or the nodes were observed for less than 95% of a drill. Events in that time may have been missed. Check the node, the network path to it and the load on the controller."

  - name: a group without a leader
    interval: 1m
    input_series:
      - series: raftfleet_raft_has_leader{cluster="raft",group="data"}
        values: 1 0 0 0 1
    alert_rule_test:
      - alertname: RaftfleetNoLeader
        eval_time: 2m
        exp_alerts: []
      - alertname: RaftfleetNoLeader
        eval_time: 3m
        exp_alerts:
          - exp_labels: {severity: critical, cluster: raft, group: data}
            exp_annotations:
              summary: data of raft has no leader
              description: No node is reported as leader of this Raft group by a majority of the live voters. Run `raftfleet status -i INVENTORY` to see the state of each node.
      - alertname: RaftfleetNoLeader
        eval_time: 4m
        exp_alerts: []

  - name: only a critical finding that is not accepted fires, and it resolves when it is fixed
    interval: 1m
    input_series:
      - series: raftfleet_audit_finding_nodes{cluster="raft",rule="quorum-in-one-zone",result="critical"}
        values: 2 stale
      - {series: 'raftfleet_audit_errors{cluster="raft"}', values: 0 0}
      - series: raftfleet_audit_finding_nodes{cluster="raft",rule="quorum-on-one-host",result="accepted"}
        values: 3 3
      - series: raftfleet_audit_finding_nodes{cluster="raft",rule="disk-space",result="warning"}
        values: 1 1
    alert_rule_test:
      - alertname: RaftfleetAuditCritical
        eval_time: 0m
        exp_alerts:
          - exp_labels: {severity: critical, cluster: raft, rule: quorum-in-one-zone, result: critical}
            exp_annotations:
              summary: The audit of raft has the critical finding quorum-in-one-zone
              description: One ordinary event would stop the service or lose data. Run `raftfleet audit -i INVENTORY` for the evidence and the fix.
      - alertname: RaftfleetAuditCritical
        eval_time: 1m
        exp_alerts: []

  - name: a certificate fires 30 days before it expires, also without another audit
    interval: 1m
    input_series:
      - series: raftfleet_certificate_expiry_timestamp_seconds{cluster="raft",node="n1",source="port 2379"}
        values: 2592090x3
    alert_rule_test:
      - alertname: RaftfleetCertificateExpiring
        eval_time: 1m
        exp_alerts: []
      - alertname: RaftfleetCertificateExpiring
        eval_time: 2m
        exp_alerts:
          - exp_labels: {severity: warning, cluster: raft, node: n1, source: port 2379}
            exp_annotations:
              summary: The certificate in port 2379 on n1 of raft expires within 30 days
              description: Renew the certificate, and reload or restart one node at a time. Within 14 days it also becomes a critical finding.

  - name: an audit is stale after its due time
    interval: 1m
    input_series:
      - series: raftfleet_audit_due_timestamp_seconds{cluster="raft"}
        values: 60x7
    alert_rule_test:
      - alertname: RaftfleetAuditStale
        eval_time: 1m
        exp_alerts: []
      - alertname: RaftfleetAuditStale
        eval_time: 7m
        exp_alerts:
          - exp_labels: {severity: warning, cluster: raft}
            exp_annotations:
              summary: The audit of raft has been overdue for 6m 0s
              description: The findings and certificate dates are outdated. Check the job that runs `raftfleet audit`, or the log of `raftfleet serve`. If audits run less often, set `--stale-after`.
