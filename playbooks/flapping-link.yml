# Flapping link: repeatedly cut the link between the leader and one follower. Both still reach the other nodes.
#
# A follower that receives no heartbeats starts an election and can depose the leader. The check `leader-undisturbed`
# reports this as a warning.
#
#   -e times=5              number of link failures (default: 5)
#   -e seconds=2            duration of each failure in seconds (default: 2)
#   -e victim=n2            target node (default: a follower)
- name: "Flapping link: cut the link between {{ victim }} and the leader {{ times }} times"
  hosts: "{{ raft_group | default('raft') }}"
  gather_facts: false
  vars:
    victim: follower
    times: 5
    seconds: 2
  drill:
    id: flapping-link
    suite: {level: thorough}
    expects:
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
      - cache-agrees
      - node-list-complete
      - logs-clean
    evidence:
      partitions: "{{ times }}"
      acknowledged_writes: 10
      acknowledged_before: 5
      acknowledged_during: 5
      acknowledged_after: 5
      nodes_read: "{{ groups[raft_group | default('raft')] | length }}"
      groups_seen: 1
      watched_percent: 90
      log_lines: 10
  tasks:
    - name: "Cut the link for {{ seconds }} s"
      raft_partition:
        node: "{{ victim }}"
        others: "{{ raft.leader or 'leader' }}"
        seconds: "{{ seconds }}"
      loop: "{{ range(times | int) }}"

    - name: Wait until every node has caught up
      raft_wait:
        for: converged
