# Rolling restart: restart every node in turn. A stopped leader stays down until a new leader is elected.
#
# Risk (medium): restarts every node; writes can stall at each failover.
#
#   -e rounds=3             number of rounds (default: 1)
#   -e stop_signal=TERM     signal that stops a node: INT or TERM, see `raft_stop` (default: auto)
#   -e stop_grace=25        seconds that a node is given to exit (default: 25)
- name: "Rolling restart: stop and restart every node in turn"
  hosts: "{{ raft_group | default('raft') }}"
  gather_facts: false
  vars:
    rounds: 1
    stop_signal: auto
    stop_grace: 25
  drill:
    id: d-rolling
    suite: {level: standard}
    evidence:
      stops: "{{ (rounds | int) * (groups[raft_group | default('raft')] | length) }}"
      leader_stops: "{{ rounds | int }}"
      acknowledged_writes: 20
      acknowledged_during: 3
  tasks:
    - name: "Stop and restart a node"
      include_tasks: steps/stop-and-restart.yml
      loop: "{{ raft.nodes * (rounds | int) }}"
      loop_control: {loop_var: node_to_stop}
