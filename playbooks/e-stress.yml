# Restart stress: run repeated rolling restarts. In each round, also stop the first node while it is recovering.
#
# Risk (medium): restarts every node repeatedly, with many failovers.
#
#   -e rounds=10                    number of rounds (default: 10)
#   -e kill_during_recovery=false   whether to stop the first node again before it has recovered fully
#   -e stop_signal=TERM             signal that stops a node: INT or TERM, see `raft_stop` (default: auto)
#   -e stop_grace=25                seconds that a node is given to exit (default: 25)
- name: "Restart stress: stop and restart under stress"
  hosts: "{{ raft_group | default('raft') }}"
  gather_facts: false
  vars:
    rounds: 10
    kill_during_recovery: true
    stop_signal: auto
    stop_grace: 25
  drill:
    id: e-stress
    suite: {level: thorough, vars: {rounds: 2}}
    evidence:
      stops: "{{ (rounds | int) * ((groups[raft_group | default('raft')] | length) + 1) }}"
      leader_stops: "{{ rounds | int }}"
      acknowledged_writes: "{{ 20 * (rounds | int) }}"
      acknowledged_during: "{{ 3 * (rounds | int) }}"
  tasks:
    - name: "Run a round of restarts"
      include_tasks: steps/stress-round.yml
      loop: "{{ range(1, (rounds | int) + 1) | list }}"
      loop_control: {loop_var: round}
