# Clock jump: shift the leader's wall clock temporarily. No acknowledged write may be lost.
#
# Risk (medium): shifts a node's clock; leases and TTLs can end early.
#
# Only the node's processes see the shifted time. The host's clock does not change. The nodes must converge afterwards.
#
#   -e victim=follower      target node: leader, follower, "leader of GROUP", any or a node name (default: leader)
#   -e ahead=-60            offset in seconds; a negative value sets the clock back (default: 3600)
#   -e seconds=60           duration of the fault in seconds (default: 20)
- name: "Clock jump: the clock of {{ victim }} jumps by {{ ahead }} s"
  hosts: "{{ raft_group | default('raft') }}"
  gather_facts: false
  vars:
    victim: leader
    ahead: 3600
    seconds: 20
  drill:
    id: clock-jump
    suite: {level: thorough}
  tasks:
    - name: "Shift the clock of {{ victim }} for {{ seconds }} s"
      raft_clock_jump:
        node: "{{ victim }}"
        ahead: "{{ ahead }}"
        seconds: "{{ seconds }}"

    - name: Wait until all nodes agree
      raft_wait:
        for: agreement
