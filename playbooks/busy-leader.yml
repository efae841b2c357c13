# Busy leader: put the leader's host under heavy CPU load. No acknowledged write may be lost.
#
# Risk (high): slows everything on one host; the leader can change.
#
# A leader change during the fault is allowed.
#
#   -e victim=follower      target node: leader, follower, "leader of GROUP", any or a node name (default: leader)
#   -e percent=90           share of each core to consume, at most 90 (default: 80)
#   -e cores=1              number of cores to load (default: all)
#   -e seconds=60           duration of the fault in seconds (default: 20)
- name: "Busy leader: {{ percent }}% CPU load on the host of {{ victim }}"
  hosts: "{{ raft_group | default('raft') }}"
  gather_facts: false
  vars:
    victim: leader
    percent: 80
    cores: "{{ omit }}"
    seconds: 20
  drill:
    id: busy-leader
    suite: {level: thorough}
    requires: [separate-controller]
  tasks:
    - name: "Load the CPUs on the host of {{ victim }} for {{ seconds }} s"
      raft_cpu_load:
        node: "{{ victim }}"
        percent: "{{ percent }}"
        cores: "{{ cores }}"
        seconds: "{{ seconds }}"

    - name: Wait until all nodes agree
      raft_wait:
        for: agreement
