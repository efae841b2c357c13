# Isolate follower: partition a follower temporarily. Its return should not depose the leader.
#
# An isolated follower can start one election after another, each with a higher term. After it reconnects, that term can
# depose a healthy leader, even 30 s later. The drill keeps observing after the fault, and the check `leader-undisturbed`
# reports this as a warning.
#
#   -e seconds=10           duration of the partition in seconds (default: 10)
#   -e victim=n2            target node (default: a follower)
- name: "Isolate follower: partition {{ victim }} for {{ seconds }} s"
  hosts: "{{ raft_group | default('raft') }}"
  gather_facts: false
  vars:
    victim: follower
    seconds: 10
  drill:
    id: isolate-follower
    suite: {level: standard}
    expects:
      - leader-moves
      - leader-undisturbed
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
      - acknowledged-by-majority
      - cache-agrees
      - node-list-complete
      - logs-clean
    evidence:
      partitions: 1
      acknowledged_writes: 10
      acknowledged_before: 5
      acknowledged_during: 5
      acknowledged_after: 5
      nodes_read: "{{ groups[raft_group | default('raft')] | length }}"
      groups_seen: 1
      watched_percent: 90
      log_lines: 10
  tasks:
    - name: "Partition {{ victim }} from the other nodes"
      raft_partition:
        node: "{{ victim }}"
        seconds: "{{ seconds }}"

    - name: Wait until every node has caught up
      raft_wait:
        for: converged
