# Lose store: partition the leader from the DCS that holds its leader lock (such as etcd) until another node is elected.
#
# Risk (medium): partitions the leader from the DCS; writes stall.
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
    evidence: {failovers: 1, acknowledged_during: 5}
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
