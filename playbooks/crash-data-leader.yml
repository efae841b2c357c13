# Crash of the data leader: kill a node that leads partitions, queues or streams of the application. They must get new
# leaders, and the node must recover after a restart.
#
# Risk (medium): kills one node; its partitions and queues fail over.
- name: Crash of the data leader
  hosts: "{{ raft_group | default('raft') }}"
  gather_facts: false
  drill:
    id: crash-data-leader
    suite: {level: quick}
    requires: [data-leaders]
  tasks:
    - name: Select the data leader
      raft_data_leader:
      register: target

    - name: "Kill {{ target.node }}"
      raft_kill:
        node: "{{ target.node }}"
      register: stopped

    - name: Wait for failover
      raft_wait:
        for: failover
        node: "{{ stopped.node }}"

    - import_tasks: steps/restart.yml
