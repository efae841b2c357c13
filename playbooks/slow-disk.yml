# Slow disk: delay every disk sync of the leader temporarily. No acknowledged write may be lost.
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
    expects:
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
      - cache-agrees
      - node-list-complete
    evidence:
      bad_disks: 1
      acknowledged_writes: 10
      acknowledged_before: 5
      acknowledged_during: 5
      acknowledged_after: 5
      nodes_read: "{{ groups[raft_group | default('raft')] | length }}"
      groups_seen: 1
      watched_percent: 90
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
