# Rejoin node: start a stopped node. It must recover its data, rejoin as the same member and catch up.
#
# Risk (low): stops a follower unless a node is already down.
#
# If every node is up, the drill first stops a follower. An externally managed node that is already down is started only with
# `-e allow_stopped_nodes=true`.
#
#   -e stop_signal=TERM     signal that stops a node: INT or TERM, see `raft_stop` (default: auto)
#   -e stop_grace=25        seconds that a node is given to exit (default: 25)
- name: "Rejoin node: let a node rejoin"
  hosts: "{{ raft_group | default('raft') }}"
  gather_facts: false
  vars:
    stop_signal: auto
    stop_grace: 25
  drill:
    id: b-rejoin
    evidence: {starts: 1}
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
