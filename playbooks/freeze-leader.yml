# Pause leader: pause the leader with SIGSTOP until another node is elected. It must resume as a follower.
#
# Risk (medium): pauses the leader; writes stall until the failover.
#
# The leader's connections stay open, as they do when a virtual machine is suspended or a disk hangs.
#
#   -e "victim='leader of offset_0'"  target the leader of this Raft group (default: leader)
#   -e seconds=40                    duration of the fault in seconds (default: until another leader is elected)
- name: "Pause leader: pause {{ victim }} until another node is elected"
  hosts: "{{ raft_group | default('raft') }}"
  gather_facts: false
  vars:
    victim: leader
    seconds: ""
  drill:
    id: freeze-leader
    suite: {level: standard}
    evidence: {failovers: 1, acknowledged_during: 5}
  tasks:
    - name: "Pause {{ victim }}"
      raft_pause:
        node: "{{ victim }}"
        seconds: "{{ seconds | default(omit, true) }}"
      register: paused

    - name: Wait for failover if the node was a leader
      raft_wait:
        for: failover
        node: "{{ paused.node }}"

    - name: Write new values through the other nodes
      raft_write:
        kind: register
        count: 10
        node: "{{ raft.nodes | difference([paused.node]) }}"
