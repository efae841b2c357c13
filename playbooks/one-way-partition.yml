# One-way partition: drop the leader's outbound traffic to its peers. It still receives their traffic.
#
#   -e direction=in                  the leader's traffic to drop: in or out (default: out)
#   -e victim="leader of offset_0"   target the leader of this Raft group (default: leader)
- name: "One-way partition: drop the {{ direction }}bound traffic of {{ victim }}"
  hosts: "{{ raft_group | default('raft') }}"
  gather_facts: false
  vars:
    victim: leader
    direction: out
  drill:
    id: one-way-partition
    suite: {level: standard}
    expects:
      - leader-moves
      - failover-in-interval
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
      - reads-current
      - acknowledged-by-majority
      - cache-agrees
      - node-list-complete
      - logs-clean
    evidence:
      partitions: 1
      failovers: 1
      acknowledged_writes: 10
      acknowledged_before: 5
      acknowledged_during: 5
      acknowledged_after: 5
      nodes_read: "{{ groups[raft_group | default('raft')] | length }}"
      groups_seen: 1
      watched_percent: 90
      log_lines: 10
  tasks:
    - name: "Drop the {{ direction }}bound traffic of {{ victim }}"
      raft_partition:
        node: "{{ victim }}"
        direction: "{{ direction }}"
      register: isolated

    - name: Wait for failover if the node was a leader
      raft_wait:
        for: failover
        node: "{{ isolated.node }}"

    - name: Write new values through the other nodes
      raft_write:
        kind: register
        count: 10
        node: "{{ raft.nodes | difference([isolated.node]) }}"
