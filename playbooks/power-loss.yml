# Power loss: kill a node and discard its unsynced data. The other nodes must keep serving, and the node must recover.
#
#   -e victim=follower      target node: leader, follower, "leader of GROUP", any or a node name (default: leader)
#
# The node's data must be on a dedicated ext4 or XFS file system.
- name: "Power loss: cut the power of {{ victim }}"
  hosts: "{{ raft_group | default('raft') }}"
  gather_facts: false
  vars:
    victim: leader
  drill:
    id: power-loss
    suite: {level: thorough, opt_in: [damage-data]}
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
      - applied-within-log
      - bystanders-alive
      - progress
      - replicas-equal
      - writes-survive
      - cache-agrees
      - node-list-complete
    evidence:
      power_cuts: 1
      failovers: "{{ 1 if victim == 'leader' else 0 }}"
      acknowledged_writes: 10
      acknowledged_before: 5
      acknowledged_during: 1
      acknowledged_after: 5
      nodes_read: "{{ groups[raft_group | default('raft')] | length }}"
      groups_seen: 1
      watched_percent: 90
  tasks:
    - name: "Cut the power of {{ victim }}"
      raft_power_off:
        node: "{{ victim }}"
      register: stopped

    - name: Wait for failover if the node was a leader
      raft_wait:
        for: failover
        node: "{{ stopped.node }}"

    - import_tasks: steps/restart.yml
