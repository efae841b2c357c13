# Crash: kill a node with SIGKILL. The other nodes must keep serving, and the node must recover after a restart.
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
