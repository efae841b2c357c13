# Crash: kill the leader, or another node, with SIGKILL. The other nodes must keep serving, and the node must recover after a restart.
#
# Risk (medium): kills one node; writes stall if it is the leader.
#
#   -e victim=follower      target node: leader, follower, "leader of GROUP", any or a node name (default: leader)
- name: "Crash: kill {{ victim }}"
  hosts: "{{ raft_group | default('raft') }}"
  gather_facts: false
  vars:
    victim: leader
  drill:
    id: crash
    suite: {level: quick}
  tasks:
    - name: "Kill {{ victim }}"
      raft_kill:
        node: "{{ victim }}"
      register: stopped

    - name: Wait for failover if the node was a leader
      raft_wait:
        for: failover
        node: "{{ stopped.node }}"

    - import_tasks: steps/restart.yml
