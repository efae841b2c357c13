# Restart durability: run repeated rolling restarts. After each round, every replica must contain all acknowledged writes.
#
# Risk (medium): restarts every node repeatedly, with many failovers.
#
# Each round writes keys, restarts every node (the leader of the chosen Raft group first) and reads each node's local data.
#
#   -e rounds=10            number of rounds (default: 10)
#   -e group=offset_0       Raft group whose leader is stopped first (default: the first Raft group)
#   -e writes_per_round=3   writes per round, in addition to the continuous workload (default: 3)
#   -e stop_signal=TERM     signal that stops a node: INT or TERM, see `raft_stop` (default: auto)
#   -e stop_grace=25        seconds that a node is given to exit (default: 25)
- name: "Restart durability: the state machine under repeated restarts"
  hosts: "{{ raft_group | default('raft') }}"
  gather_facts: false
  vars:
    rounds: 10
    group: "{{ raft.groups[0] }}"
    writes_per_round: 3
    stop_signal: auto
    stop_grace: 25
  drill:
    id: f-state-machine
    suite: {level: thorough, vars: {rounds: 2}}
    evidence:
      stops: "{{ (rounds | int) * (groups[raft_group | default('raft')] | length) }}"
      leader_stops: "{{ rounds | int }}"
      acknowledged_writes: "{{ 20 * (rounds | int) }}"
      acknowledged_during: "{{ 3 * (rounds | int) }}"
  tasks:
    - name: "Write, restart every node and read the data back"
      include_tasks: steps/state-machine-round.yml
      loop: "{{ range(1, (rounds | int) + 1) | list }}"
      loop_control: {loop_var: round}
