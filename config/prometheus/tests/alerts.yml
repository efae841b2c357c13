# promtool test rules config/prometheus/tests/*.yml
rule_files:
  - ../rules/alerts.yml
evaluation_interval: 1m

tests:
  - name: a failed drill is told at once, by whatever ways it comes, and forgotten when it passes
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
              description: A check found a violation. `raftfleet analyze latest` says which, raftfleet_drill_findings counts them.
      - alertname: RaftfleetDrillFailed
        eval_time: 3m
        exp_alerts: []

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
              summary: Drill a-remove proved nothing on raft
              description: It ran, but evidence is missing. `raftfleet analyze latest` names it.

  - name: writes that stand still longer than the drill allows break its budget
    interval: 1m
    input_series:
      - series: raftfleet_outage_longest_seconds{cluster="raft",drill="a-remove"}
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
              summary: "Failover on raft took 41 in drill a-remove: over its budget (outage)"
              description: "outage: writes stood still longer than the drill allows. timing: longer than the system's own timing promises. watch: nobody led when watching ended (the value counts these)."

  - name: an observation gap or a planned loss of quorum does not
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

  - name: a failover that is longer than promised breaks its budget
    interval: 1m
    input_series:
      - series: raftfleet_failover_last_seconds{cluster="raft",drill="a-remove",group="data",cause="stop"}
        values: 33 50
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
              summary: "Failover on raft took 50 in drill a-remove: over its budget (timing)"
              description: "outage: writes stood still longer than the drill allows. timing: longer than the system's own timing promises. watch: nobody led when watching ended (the value counts these)."

  - name: and one that nobody completed
    interval: 1m
    input_series:
      - series: raftfleet_failovers_censored_total{cluster="raft",drill="a-remove",group="data",cause="stop"}
        values: 0 0 1
    alert_rule_test:
      - alertname: RaftfleetFailoverBudgetBroken
        eval_time: 1m
        exp_alerts: []
      - alertname: RaftfleetFailoverBudgetBroken
        eval_time: 2m
        exp_alerts:
          - exp_labels: {severity: critical, cluster: raft, drill: a-remove, group: data, cause: stop, budget: watch}
            exp_annotations:
              summary: "Failover on raft took 1 in drill a-remove: over its budget (watch)"
              description: "outage: writes stood still longer than the drill allows. timing: longer than the system's own timing promises. watch: nobody led when watching ended (the value counts these)."

  - name: a forced exit is told as long as it is the drill's latest
    interval: 1m
    input_series:
      - series: raftfleet_exit_latency_last_seconds{cluster="raft",drill="c-shutdown",class="forced"}
        values: _ 20.1 20.1 stale
      - series: raftfleet_exit_latency_last_seconds{cluster="raft",drill="c-shutdown",class="graceful"}
        values: 1 1 1 1
    alert_rule_test:
      - alertname: RaftfleetExitForced
        eval_time: 0m
        exp_alerts: []
      - alertname: RaftfleetExitForced
        eval_time: 1m
        exp_alerts:
          - exp_labels: {severity: warning, cluster: raft, drill: c-shutdown, class: forced}
            exp_annotations:
              summary: A node of raft did not stop by itself in drill c-shutdown (forced)
              description: "forced: its watchdog ended it, or its log lacks the lines of a shutdown. none: it was alive when its grace was over."
      - alertname: RaftfleetExitForced
        eval_time: 3m
        exp_alerts: []

  - name: a node that did not exit has no latency and is told all the same
    interval: 1m
    input_series:
      - series: raftfleet_exits_total{cluster="raft",drill="c-shutdown",class="none"}
        values: 0 1
      - series: raftfleet_exits_total{cluster="raft",drill="c-shutdown",class="killed"}
        values: 0 1
    alert_rule_test:
      - alertname: RaftfleetExitForced
        eval_time: 1m
        exp_alerts:
          - exp_labels: {severity: warning, cluster: raft, drill: c-shutdown, class: none}
            exp_annotations:
              summary: A node of raft did not stop by itself in drill c-shutdown (none)
              description: "forced: its watchdog ended it, or its log lacks the lines of a shutdown. none: it was alive when its grace was over."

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
              description: "`raftfleet heal -i INVENTORY` starts what dead runs left stopped."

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
              summary: No status of n1 of raft
              description: "A node that is not known to be down does not answer, or a drill was watched for less than 95 % of its time: what happened meanwhile is not in evidence."

  - name: a drill that nobody watched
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
              summary: No status of raft in drill a-remove
              description: "A node that is not known to be down does not answer, or a drill was watched for less than 95 % of its time: what happened meanwhile is not in evidence."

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
              description: No node leads it that a majority of the live voters names.
      - alertname: RaftfleetNoLeader
        eval_time: 4m
        exp_alerts: []
