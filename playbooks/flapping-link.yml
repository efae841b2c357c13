# Flapping link: the link between a follower and the leader fails again and again; both still reach the others.
#
# A follower that misses its leader asks for votes, and may take over: `leader-undisturbed` warns of it.
#
#   -e times=5              how often the link fails
#   -e seconds=2            for how long each time
#   -e victim=n2            which follower
- name: "Flapping link: {{ victim }} and the leader lose each other {{ times }} times"
  hosts: "{{ raft_group | default('raft') }}"
  gather_facts: false
  vars:
    victim: follower
    times: 5
    seconds: 2
  drill:
    id: flapping-link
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
      - stores-equal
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
