# Power loss: kill a node and discard its unsynced data. The other nodes must keep serving, and the node must recover.
#
# Risk (high): kills one node and discards its unsynced data.
#
#   -e victim=follower      target node: leader, follower, "leader of GROUP", any or a node name (default: leader)
#
# The node's data must be on a dedicated ext4 or XFS file system.
- name: "Power loss: cut the power of {{ victim }}"
  hosts: "{{ raft_group | default('raft') }}"
  gather_facts: false
  vars:
    victim: leader
  drill:
    id: power-loss
    suite: {level: thorough, opt_in: [damage-data]}
  tasks:
    - name: "Cut the power of {{ victim }}"
      raft_power_off:
        node: "{{ victim }}"
      register: stopped

    - name: Wait for failover if the node was a leader
      raft_wait:
        for: failover
        node: "{{ stopped.node }}"

    - import_tasks: steps/restart.yml
