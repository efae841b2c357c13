# Slow disk: delay every disk sync of the leader temporarily. No acknowledged write may be lost.
#
# Risk (medium): slows the leader's disk; the leader can change.
#
# A leader change during the fault is allowed.
#
#   -e victim=follower      target node: leader, follower, "leader of GROUP", any or a node name (default: leader)
#   -e delay=1              seconds added to each sync (default: 0.2)
#   -e seconds=60           duration of the fault in seconds (default: 20)
- name: "Slow disk: each sync of {{ victim }} takes {{ delay }} s longer"
  hosts: "{{ raft_group | default('raft') }}"
  gather_facts: false
  vars:
    victim: leader
    delay: 0.2
    seconds: 20
  drill:
    id: slow-disk
    suite: {level: thorough}
    requires: [frequent-syncs]
  tasks:
    - name: "Slow down the disk of {{ victim }} for {{ seconds }} s"
      raft_disk:
        node: "{{ victim }}"
        effect: delay
        delay: "{{ delay }}"
        seconds: "{{ seconds }}"

    - name: Wait until all nodes agree
      raft_wait:
        for: agreement
