# Hanging disk: block the leader's disk syncs until another node is elected. Writes must resume on the new leader.
#
# Risk (medium): blocks the leader's disk; writes can stall throughout.
#
# The process keeps running. A leader that still sends heartbeats while its disk hangs stalls all writes.
#
#   -e "victim='leader of offset_0'"  target the leader of this Raft group (default: leader)
#   -e seconds=40                    duration of the fault in seconds (default: until another leader is elected)
- name: "Hanging disk: block the disk syncs of {{ victim }} until another node is elected"
  hosts: "{{ raft_group | default('raft') }}"
  gather_facts: false
  vars:
    victim: leader
    seconds: ""
  drill:
    id: hanging-disk
    suite: {level: thorough, vars: {seconds: 45}}   # long enough for leases to expire
    requires: [frequent-syncs]
    evidence: {acknowledged_during: 5}
  tasks:
    - name: "Block the disk syncs of {{ victim }}"
      raft_disk:
        node: "{{ victim }}"
        seconds: "{{ seconds | default(omit, true) }}"
      register: hanging

    - name: Wait for failover if the node was a leader
      raft_wait:
        for: failover
        node: "{{ hanging.node }}"

    - name: Write new values through the other nodes
      raft_write:
        kind: register
        count: 10
        node: "{{ raft.nodes | difference([hanging.node]) }}"
      ignore_errors: true   # all of these writes can fail; the checks judge the stall from the continuous workload
