# Isolate leader: partition the leader from its peers until another node is elected. Clients still reach all nodes.
#
# The old leader can consider itself leader for some time. It must not acknowledge writes that are later lost.
#
#   -e victim="leader of offset_0"   target the leader of this Raft group (default: leader)
- name: "Isolate leader: partition {{ victim }} until another node is elected"
  hosts: "{{ raft_group | default('raft') }}"
  gather_facts: false
  vars:
    victim: leader
  drill:
    id: isolate-leader
    suite: {level: quick}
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
    - name: "Partition {{ victim }} from the other nodes"
      raft_partition:
        node: "{{ victim }}"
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
