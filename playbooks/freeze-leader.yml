# Pause leader: pause the leader with SIGSTOP until another node is elected. It must resume as a follower.
#
# The leader's connections stay open, as they do when a virtual machine is suspended or a disk hangs.
#
#   -e victim="leader of offset_0"   target the leader of this Raft group (default: leader)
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
    expects:
      - leader-moves
      - failover-in-interval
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
      pauses: 1
      failovers: 1
      acknowledged_writes: 10
      acknowledged_before: 5
      acknowledged_during: 5
      acknowledged_after: 5
      nodes_read: "{{ groups[raft_group | default('raft')] | length }}"
      groups_seen: 1
      watched_percent: 90
      log_lines: 10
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
