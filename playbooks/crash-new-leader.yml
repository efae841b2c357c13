# Crash of a new leader: kill the leader, then kill its successor as soon as it is elected.
#
# Risk (high): kills two nodes, which breaks a quorum of three.
#
# A three-node cluster has no quorum until the first node is restarted. No acknowledged write may be lost.
#
#   -e "victim='leader of offset_0'"  kill the leaders of this Raft group (default: leader)
- name: "Crash of a new leader: kill {{ victim }}, then its successor right after its election"
  hosts: "{{ raft_group | default('raft') }}"
  gather_facts: false
  vars:
    victim: leader
  drill:
    id: crash-new-leader
    suite: {level: thorough}
    allow_quorum_loss: true
    expects: [standard, leader-moves]
    evidence: {kills: 2, leader_stops: 2, acknowledged_during: 1}
  tasks:
    - name: "Kill {{ victim }}"
      raft_kill:
        node: "{{ victim }}"
      register: first

    - name: Kill the next leader right after its election
      raft_kill:
        node: "{{ victim }}"
        while: newly elected
      register: stopped

    - name: End the play if no leader was elected
      meta: end_play
      when: stopped is skipped

    - name: "Start {{ first.node }} again"
      raft_start:
        node: "{{ first.node }}"

    - name: "Wait for failover from {{ stopped.node }}"
      raft_wait:
        for: failover
        node: "{{ stopped.node }}"

    - import_tasks: steps/restart.yml
