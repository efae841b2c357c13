# Isolate leader: partition the leader from its peers until another node is elected. Clients still reach all nodes.
#
# Risk (medium): partitions the leader; writes stall until the failover.
#
# The old leader can consider itself leader for some time. It must not acknowledge writes that are later lost.
#
#   -e "victim='leader of offset_0'"  target the leader of this Raft group (default: leader)
- name: "Isolate leader: partition {{ victim }} until another node is elected"
  hosts: "{{ raft_group | default('raft') }}"
  gather_facts: false
  vars:
    victim: leader
  drill:
    id: isolate-leader
    suite: {level: quick}
    evidence: {failovers: 1, acknowledged_during: 5}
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
