# Lose store: partition the leader from the DCS that holds its leader lock (such as etcd) until another node is elected.
#
# The leader must step down before its successor is promoted, or both accept writes. Some systems keep the leader as long as
# all other nodes confirm it, as Patroni does with failsafe_mode.
#
#   -e victim=n1            target node (default: leader)
- name: "Lose store: partition {{ victim }} from the DCS until another node is elected"
  hosts: "{{ raft_group | default('raft') }}"
  gather_facts: false
  vars:
    victim: leader
  drill:
    id: lose-store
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
      - logs-clean
    evidence:
      faults: 1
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
    - name: "Partition {{ victim }} from the DCS"
      raft_lose_store:
        node: "{{ victim }}"
      register: cut

    - name: Wait for failover if the node was a leader
      raft_wait:
        for: failover
        node: "{{ cut.node }}"

    - name: Write new values through the other nodes
      raft_write:
        kind: register
        count: 10
        node: "{{ raft.nodes | difference([cut.node]) }}"
