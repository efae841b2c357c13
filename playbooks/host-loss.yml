# Host loss: kill the nodes of all clusters on one host, including DCS members and Sentinels.
#
# Risk (high): kills the nodes on one host, and silences its proxies.
#
# The selected cluster must keep serving, and every affected cluster must recover afterwards. If the host has a proxy, or
# the cluster has a virtual address, the host also drops all packets, so that these fail with it.
#
#   -e victim=follower          target the host of this node (default: leader)
#   -e allow_quorum_loss=true   inject the fault even if a cluster would lose its quorum (default: false)
- name: "Host loss: {{ target }}"
  hosts: "{{ raft_group | default('raft') }}"
  gather_facts: false
  vars:
    victim: leader
    target: "host of {{ victim }}"
    allow_quorum_loss: false
  drill:
    id: host-loss
    suite: {level: standard, exclusive: true}
    requires: [shared-hosts]
    expects: [standard, leader-moves, failover-in-interval]    # even without a quorum
    evidence: {acknowledged_during: 1}
    allow_quorum_loss: "{{ allow_quorum_loss }}"
  tasks:
    - name: "Kill all nodes: {{ target }}"
      raft_kill:
        node: "{{ target }}"
      register: lost

    - import_tasks: steps/survive-and-heal.yml
