# Pause of the main process: pause the leader's main process, such as Patroni, while its database keeps running.
#
# Risk (high): can create two leaders, whose data diverges permanently.
#
# Another node takes over, and nothing tells the old leader's database to stop accepting writes. The nodes can
# diverge for good. This drill applies only to systems whose nodes run several processes.
#
#   -e victim=follower      target node: leader, follower, any or a node name (default: leader)
- name: "Pause of the main process: pause only the main process of {{ victim }}"
  hosts: "{{ raft_group | default('raft') }}"
  gather_facts: false
  vars:
    victim: leader
  drill:
    id: pause-main-process
    suite: {level: thorough, opt_in: [damage-data]}
    requires: [several-processes]
    expects: [standard, split-brain]
    evidence: {acknowledged_during: 5}
  tasks:
    - name: "Pause the main process of {{ victim }}"
      raft_pause:
        node: "{{ victim }}"
        main_only: true
      register: lost

    - when: lost is changed
      block:
        - name: Wait for failover if the node was a leader
          raft_wait:
            for: failover
            node: "{{ lost.nodes }}"

        - name: Try to write through the database of the paused node
          raft_write:
            kind: register
            count: 10
            node: "{{ lost.nodes }}"
          failed_when: false        # the checks judge the writes

    - import_tasks: steps/survive-and-heal.yml
