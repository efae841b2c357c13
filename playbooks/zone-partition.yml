# Zone partition: drop all traffic except SSH between one zone (`raft_zone`) and the other zones, in all clusters.
#
# Risk (high): partitions one zone, with everything that runs in it.
#
# The selected cluster must keep serving, and every affected cluster must recover afterwards.
#
#   -e victim=follower          target the zone of this node (default: leader)
#   -e zone=a                   target this zone instead
#   -e allow_quorum_loss=true   inject the fault even if a cluster would lose its quorum (default: false)
- name: "Zone partition: {{ target }}"
  hosts: "{{ raft_group | default('raft') }}"
  gather_facts: false
  vars:
    victim: leader
    zone: ""
    target: "zone {{ zone or 'of ' ~ victim }}"
    allow_quorum_loss: false
  drill:
    id: zone-partition
    suite: {level: thorough, exclusive: true}
    requires: [zones]
    expects: [standard, leader-moves, failover-in-interval]    # even without a quorum
    evidence: {acknowledged_during: 5}
    allow_quorum_loss: "{{ allow_quorum_loss }}"
  tasks:
    - name: "Partition {{ target }}"
      raft_partition:
        node: "{{ target }}"
      register: lost

    - import_tasks: steps/survive-and-heal.yml
