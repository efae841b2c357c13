# Drill B: start a stopped node. It must recover its data, rejoin as the same member and catch up.
#
# If every node is up, the drill first stops a follower. An externally managed node that is already down is started only with
# `-e allow_stopped_nodes=true`.
#
#   -e stop_signal=TERM     signal that stops a node: INT or TERM (default: INT)
#   -e stop_grace=25        seconds that a node is given to exit (default: 25)
- name: "Drill B: let a node rejoin"
  hosts: "{{ raft_group | default('raft') }}"
  gather_facts: false
  vars:
    stop_signal: INT
    stop_grace: 25
  drill:
    id: b-rejoin
    expects:
      - starts
      - rejoins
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
      - cache-agrees
      - node-list-complete
      - logs-clean
    evidence:
      starts: 1
      acknowledged_writes: 10
      acknowledged_after: 5
      nodes_read: "{{ groups[raft_group | default('raft')] | length }}"
      groups_seen: 1
      watched_percent: 90
      log_lines: 10
  tasks:
    - name: Stop a follower, unless a node is down already
      raft_stop:
        node: follower
        signal: "{{ stop_signal }}"
        grace: "{{ stop_grace }}"
      when: raft.down | length == 0

    - name: Start the stopped nodes
      raft_start:
        node: down

    - name: Wait until every node has caught up with its leader
      raft_wait:
        for: converged

    - name: Wait until all nodes agree
      raft_wait:
        for: agreement
