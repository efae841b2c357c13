# Crash of one process: kill a supervised process of a node with SIGKILL, such as PostgreSQL under Patroni.
#
# Risk (medium): kills one process; writes can fail until it is back.
#
# The supervisor must restart the process or fail over to another node. This drill applies only to systems whose nodes run
# several processes.
#
#   -e victim=follower      target node: leader, follower, any or a node name (default: leader)
#   -e process=NAME         process to kill (default: the first one that the node's main process supervises)
- name: "Crash of one process: kill a supervised process of {{ victim }}"
  hosts: "{{ raft_group | default('raft') }}"
  gather_facts: false
  vars:
    victim: leader
    process: "{{ omit }}"
  drill:
    id: crash-process
    suite: {level: standard}
  tasks:
    - name: "Kill a process of {{ victim }}"
      raft_kill_process:
        node: "{{ victim }}"
        process: "{{ process }}"
      register: killed

    - name: Wait until the node's Raft groups have a leader
      raft_wait:
        for: failover
        node: "{{ killed.node }}"

    - name: Wait until all nodes agree
      raft_wait:
        for: agreement
