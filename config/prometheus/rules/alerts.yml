# The same figure may be exported in several ways (textfile, serve, Pushgateway): `max without` makes them one.
groups:
  - name: raftfleet-drills
    rules:
      - alert: RaftfleetDrillFailed
        expr: max without (instance, job) (raftfleet_drill_verdict{verdict="fail"}) == 1
        labels:
          severity: critical
        annotations:
          summary: "Drill {{ $labels.drill }} failed on {{ $labels.cluster }}"
          description: "A check found a violation. `raftfleet analyze latest` says which, raftfleet_drill_findings counts them."

      - alert: RaftfleetDrillInconclusive
        expr: max without (instance, job) (raftfleet_drill_verdict{verdict="inconclusive"}) == 1
        labels:
          severity: warning
        annotations:
          summary: "Drill {{ $labels.drill }} proved nothing on {{ $labels.cluster }}"
          description: "It ran, but evidence is missing. `raftfleet analyze latest` names it."

      - alert: RaftfleetDrillStale
        expr: |
          time() - max without (instance, job) (raftfleet_drill_last_success_timestamp_seconds) > 86400
          or (
            time() - max without (instance, job) (raftfleet_drill_last_start_timestamp_seconds) > 86400
            unless max without (instance, job) (raftfleet_drill_last_success_timestamp_seconds)
          )
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: "Drill {{ $labels.drill }} has not passed on {{ $labels.cluster }} for {{ $value | humanizeDuration }}"
          description: "Either it does not run any more, or it does not pass; of one that never passed the time is since its last start."

      - alert: RaftfleetFailoverBudgetBroken
        expr: |
          label_replace(
            (
              max without (instance, job) (raftfleet_outage_counted_min_seconds)
              or max without (instance, job) (raftfleet_outage_longest_seconds)
            )
            > max without (instance, job) (raftfleet_outage_budget_seconds),
            "budget", "outage", "", ""
          )
          or label_replace(
            max without (instance, job) (raftfleet_failover_last_seconds)
            > max without (instance, job) (raftfleet_failover_predicted_max_seconds),
            "budget", "timing", "", ""
          )
          or label_replace(
            sum without (instance, job) (increase(raftfleet_failovers_censored_total[1d])) > 0,
            "budget", "watch", "", ""
          )
        labels:
          severity: critical
        annotations:
          summary: "Failover on {{ $labels.cluster }} took {{ $value | humanize }} in drill {{ $labels.drill }}: over its budget ({{ $labels.budget }})"
          description: "outage: writes stood still longer than the drill allows. timing: longer than the system's own timing promises. watch: nobody led when watching ended (the value counts these)."

      - alert: RaftfleetExitForced
        expr: |
          max without (instance, job) (raftfleet_exit_latency_last_seconds{class="forced"}) >= 0
          or sum without (instance, job) (increase(raftfleet_exits_total{class=~"forced|none"}[1d])) > 0
        labels:
          severity: warning
        annotations:
          summary: "A node of {{ $labels.cluster }} did not stop by itself in drill {{ $labels.drill }} ({{ $labels.class }})"
          description: "forced: its watchdog ended it, or its log lacks the lines of a shutdown. none: it was alive when its grace was over."

      - alert: RaftfleetNodeLeftDown
        expr: max without (instance, job) (raftfleet_node_left_down) == 1
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: "A run stopped {{ $labels.node }} of {{ $labels.cluster }} and left it down"
          description: "`raftfleet heal -i INVENTORY` starts what dead runs left stopped."

  - name: raftfleet-watching
    rules:
      - alert: RaftfleetObserverBlind
        expr: |
          max without (instance, job) (raftfleet_observer_silence_seconds) > 10
          and on (cluster, node)
          max without (instance, job, standing) (raftfleet_node_standing{standing="unknown"}) == 1
          or max without (instance, job) (raftfleet_drill_watched_ratio) < 0.95
        for: 30s
        labels:
          severity: warning
        annotations:
          summary: "No status of {{ with $labels.node }}{{ . }} of {{ end }}{{ $labels.cluster }}{{ with $labels.drill }} in drill {{ . }}{{ end }}"
          description: "A node that is not known to be down does not answer, or a drill was watched for less than 95 % of its time: what happened meanwhile is not in evidence."

      - alert: RaftfleetNoLeader
        expr: max without (instance, job) (raftfleet_raft_has_leader) == 0
        for: 2m
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.group }} of {{ $labels.cluster }} has no leader"
          description: "No node leads it that a majority of the live voters names."
