# Host partition: drop all traffic except SSH between one host and the hosts of the other nodes, in all clusters.
#
# Risk (high): partitions one host, with everything that runs on it.
#
# The selected cluster must keep serving, and every affected cluster must recover afterwards.
#
#   -e victim=follower          target the host of this node (default: leader)
#   -e allow_quorum_loss=true   inject the fault even if a cluster would lose its quorum (default: false)
- name: "Host partition: {{ target }}"
  hosts: "{{ raft_group | default('raft') }}"
  gather_facts: false
  vars:
    victim: leader
    target: "host of {{ victim }}"
    allow_quorum_loss: false
  drill:
    id: host-partition
    suite: {level: thorough, exclusive: true}
    requires: [shared-hosts]
    expects: [standard, leader-moves, failover-in-interval]    # even without a quorum
    evidence: {acknowledged_during: 5}
    allow_quorum_loss: "{{ allow_quorum_loss }}"
  tasks:
    - name: "Partition {{ target }}"
      raft_partition:
        node: "{{ target }}"
      register: lost

    - import_tasks: steps/survive-and-heal.yml
