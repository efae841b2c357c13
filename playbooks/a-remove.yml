# Stop node: stop one node gracefully. The other nodes must keep serving, and elect a new leader if necessary.
#
# Risk (medium): stops one node; writes can stall if it is the leader.
#
#   -e victim=leader        target node: leader, follower, "leader of GROUP", any or a node name (default: follower)
#   -e stop_signal=TERM     signal that stops a node: INT or TERM, see `raft_stop` (default: auto)
#   -e stop_grace=25        seconds that a node is given to exit (default: 25)
#
# The node is restarted at the end of the drill.
- name: "Stop node: stop {{ victim }}"
  hosts: "{{ raft_group | default('raft') }}"
  gather_facts: false
  vars:
    victim: follower
    stop_signal: auto
    stop_grace: 25
  drill:
    id: a-remove
    suite: {level: quick, vars: {victim: leader}}
  tasks:
    - name: "Stop {{ victim }}"
      raft_stop:
        node: "{{ victim }}"
        signal: "{{ stop_signal }}"
        grace: "{{ stop_grace }}"
      register: stopped

    - name: Wait for failover if the node was a leader
      raft_wait:
        for: failover
        node: "{{ stopped.node }}"

    - name: Wait until the remaining nodes agree
      raft_wait:
        for: agreement
