# Zone loss: kill the nodes of all clusters in one zone (`raft_zone`), including DCS members and Sentinels.
#
# The selected cluster must keep serving, and every affected cluster must recover afterwards.
#
#   -e victim=follower          target the zone of this node (default: leader)
#   -e zone=a                   target this zone instead
#   -e allow_quorum_loss=true   inject the fault even if a cluster would lose its quorum (default: false)
- name: "Zone loss: {{ target }}"
  hosts: "{{ raft_group | default('raft') }}"
  gather_facts: false
  vars:
    victim: leader
    zone: ""
    target: "zone {{ zone or 'of ' ~ victim }}"
    allow_quorum_loss: false
  drill:
    id: zone-loss
    suite: {level: standard, exclusive: true}
    requires: [zones]
    expects:
      - leader-moves
      - failover-in-interval
      - starts
      - rejoins
      - converges
      - membership-agrees
      - membership-unchanged
      - one-leader-per-term
      - terms-monotonic
      - applied-monotonic
      - applied-within-log
      - bystanders-alive
      - progress
      - replicas-equal
      - writes-survive
      - cache-agrees
      - node-list-complete
      - logs-clean
    evidence:
      kills: 1
      leader_stops: "{{ 1 if victim == 'leader' and not zone else 0 }}"
      acknowledged_writes: 10
      acknowledged_before: 5
      acknowledged_during: 1
      acknowledged_after: 5
      nodes_read: "{{ groups[raft_group | default('raft')] | length }}"
      groups_seen: 1
      watched_percent: 90
      log_lines: 10
    allow_quorum_loss: "{{ allow_quorum_loss }}"
  tasks:
    - name: "Kill all nodes: {{ target }}"
      raft_kill:
        node: "{{ target }}"
      register: lost

    - import_tasks: steps/survive-and-heal.yml
