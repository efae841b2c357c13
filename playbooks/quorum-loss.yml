# Quorum loss: stop all followers, then restart them. No write may be acknowledged without a quorum, or lost afterwards.
#
# Risk (high): breaks the quorum; all writes fail until it is restored.
#
# The remaining node is allowed to keep reporting itself as leader. It can still be read, but its data may be stale.
#
#   -e tries=2              number of writes to attempt without a quorum (default: 2)
#   -e stop_signal=TERM     signal that stops a node: INT or TERM, see `raft_stop` (default: auto)
#   -e stop_grace=25        seconds that a node is given to exit (default: 25)
- name: "Quorum loss: every follower is down"
  hosts: "{{ raft_group | default('raft') }}"
  gather_facts: false
  vars:
    tries: 2
    stop_signal: auto
    stop_grace: 25
  drill:
    id: quorum-loss
    suite: {level: standard}
    requires: [replicated-writes]
    expects: [standard, acknowledged-by-majority]
    evidence:
      stops: "{{ (groups[raft_group | default('raft')] | length) - 1 }}"
    allow_quorum_loss: true
  tasks:
    - name: "Stop every node but the leader"
      raft_stop:
        node: "{{ raft.followers }}"
        signal: "{{ 'KILL' if raft.stopped_leave else stop_signal }}"    # members that leave gracefully would shrink the quorum
        grace: "{{ stop_grace }}"

    - name: Try to write without a quorum
      raft_write:
        count: "{{ tries }}"
        kind: register
      register: tried
      failed_when: tried.acknowledged > 0

    - name: Read the remaining node's local data
      raft_read_back:

    - name: Start the stopped nodes
      raft_start:
        node: down

    - name: Wait until every Raft group has a leader
      raft_wait:
        for: leader

    - name: Wait until every node has caught up
      raft_wait:
        for: converged

    - name: Wait until all nodes agree
      raft_wait:
        for: agreement
