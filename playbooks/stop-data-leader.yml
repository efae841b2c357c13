# Stop of the data leader: gracefully stop a node that leads partitions, queues or streams of the application. They must
# get new leaders, and the node must recover after a restart.
#
# Risk (medium): stops one node; its partitions and queues fail over.
#
#   -e stop_signal=TERM     signal that stops a node: INT or TERM, see `raft_stop` (default: auto)
#   -e stop_grace=25        seconds that a node is given to exit (default: 25)
- name: Stop of the data leader
  hosts: "{{ raft_group | default('raft') }}"
  gather_facts: false
  vars:
    stop_signal: auto
    stop_grace: 25
  drill:
    id: stop-data-leader
    suite: {level: quick}
    requires: [data-leaders]
  tasks:
    - name: Select the data leader
      raft_data_leader:
      register: target

    - name: "Stop {{ target.node }}"
      raft_stop:
        node: "{{ target.node }}"
        signal: "{{ stop_signal }}"
        grace: "{{ stop_grace }}"
      register: stopped

    - name: Wait for failover
      raft_wait:
        for: failover
        node: "{{ stopped.node }}"

    - import_tasks: steps/restart.yml
