# One-way partition: drop the leader's outbound traffic to its peers. It still receives their traffic.
#
# Risk (medium): partitions the leader; writes can stall throughout.
#
#   -e direction=in                  the leader's traffic to drop: in or out (default: out)
#   -e "victim='leader of offset_0'"  target the leader of this Raft group (default: leader)
- name: "One-way partition: drop the {{ direction }}bound traffic of {{ victim }}"
  hosts: "{{ raft_group | default('raft') }}"
  gather_facts: false
  vars:
    victim: leader
    direction: out
  drill:
    id: one-way-partition
    suite: {level: standard}
    evidence: {failovers: 1, acknowledged_during: 5}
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
