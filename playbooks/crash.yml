# Crash: kill a node with SIGKILL. The other nodes must keep serving, and the node must recover after a restart.
#
#   -e victim=follower      target node: leader, follower, "leader of GROUP", any or a node name (default: leader)
- name: "Crash: kill {{ victim }}"
  hosts: "{{ raft_group | default('raft') }}"
  gather_facts: false
  vars:
    victim: leader
  drill:
    id: crash
    suite: {level: quick}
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
      leader_stops: "{{ 1 if victim == 'leader' else 0 }}"
      acknowledged_writes: 10
      acknowledged_before: 5
      acknowledged_during: 1
      acknowledged_after: 5
      nodes_read: "{{ groups[raft_group | default('raft')] | length }}"
      groups_seen: 1
      watched_percent: 90
      log_lines: 10
  tasks:
    - name: "Kill {{ victim }}"
      raft_kill:
        node: "{{ victim }}"
      register: stopped

    - name: Wait for failover if the node was a leader
      raft_wait:
        for: failover
        node: "{{ stopped.node }}"

    - import_tasks: steps/restart.yml
