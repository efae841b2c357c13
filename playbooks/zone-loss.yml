# Zone loss: kill the nodes of all clusters in one zone (`raft_zone`), including DCS members and Sentinels.
#
# Risk (high): kills the nodes in one zone, and silences its proxies.
#
# The selected cluster must keep serving, and every affected cluster must recover afterwards. If the zone has a proxy, or
# the cluster has a virtual address, the hosts also drop all packets, so that these fail with them.
#
#   -e victim=follower          target the zone of this node (default: leader)
#   -e zone=a                   target this zone instead
#   -e allow_quorum_loss=true   inject the fault even if a cluster would lose its quorum (default: false)
- name: "Zone loss: {{ target }}"
  hosts: "{{ raft_group | default('raft') }}"
  gather_facts: false
  vars:
    victim: leader
    zone: ""
    target: "zone {{ zone or 'of ' ~ victim }}"
    allow_quorum_loss: false
  drill:
    id: zone-loss
    suite: {level: standard, exclusive: true}
    requires: [zones]
    expects: [standard, leader-moves, failover-in-interval]    # even without a quorum
    evidence: {acknowledged_during: 1}
    allow_quorum_loss: "{{ allow_quorum_loss }}"
  tasks:
    - name: "Kill all nodes: {{ target }}"
      raft_kill:
        node: "{{ target }}"
      register: lost

    - import_tasks: steps/survive-and-heal.yml
