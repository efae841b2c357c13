# Fast restart: restart the leader before the election timeout expires. It should remain leader in the same term.
#
# Risk (medium): restarts the leader; writes stall until it is back.
#
# Such a restart looks like a successful failover, although no failover was exercised. This drill demonstrates the
# difference. If an election happens before the leader is back, the verdict is inconclusive.
#
#   -e "victim='leader of offset_0'"  target the leader of this Raft group (default: leader)
#   -e stop_signal=TERM              signal that stops a node: INT or TERM, see `raft_stop` (default: auto)
#   -e stop_grace=25                 seconds that a node is given to exit (default: 25)
- name: "Fast restart: stop {{ victim }} and restart it immediately"
  hosts: "{{ raft_group | default('raft') }}"
  gather_facts: false
  vars:
    victim: leader
    stop_signal: auto
    stop_grace: 25
  drill:
    id: fast-restart
    evidence: {leader_stops: 1, leader_returns: 1}
  tasks:
    - name: "Stop {{ victim }}"
      raft_stop:
        node: "{{ victim }}"
        signal: "{{ stop_signal }}"
        grace: "{{ stop_grace }}"
      register: stopped

    - import_tasks: steps/restart.yml
